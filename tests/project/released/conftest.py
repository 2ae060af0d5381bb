"""The lessons in the folders of the releases are students': their tests are run by test_folders.py."""

from pathlib import Path

from consensus_lab.scenarios.releases import release_number
from tests.grading.warm import quickest_start, warm_gradings  # noqa: F401

RELEASES = sorted(Path(__file__).parent.glob("[0-9]*"), key=lambda folder: release_number(folder.name))

collect_ignore = [release.name for release in RELEASES]
