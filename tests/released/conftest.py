"""The lessons in the folders of the releases are students': their tests are run by test_programs.py."""

from pathlib import Path

from tests.grading.warm import quickest_start, warm_gradings  # noqa: F401

RELEASES = sorted(Path(__file__).parent.glob("[0-9]*"))

collect_ignore = [release.name for release in RELEASES]
