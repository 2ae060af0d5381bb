"""The kinds of things that users keep, and the cases in which each kind is compared."""

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple

from tests.released.comparison import (
    anchors,
    commands,
    handouts,
    kits,
    links,
    runs,
    servers,
    sheets,
    solutions,
    what_ifs,
)
from tests.released.comparison.release import Release
from tests.released.comparison.versions import Version
from tests.released.history import releases_since

COMPARED = releases_since("0.4.0")
"""Every release that had lectures, links and problem sheets. The soak compares them all."""


class Kind(NamedTuple):
    names: Callable[[str], Iterable[str]]  # of its cases in a release
    compare: Callable[[Release, Version, str, Path], runs.Meanings]
    # The files in this folder that decide what a release is asked. A kind without any is never recorded.
    asked_by: tuple[str, ...] = ()


RUNS = ("runs.py", "in_release/product.py")
LINKS = ("links.py", *RUNS)
SOLUTIONS = ("solutions.py", "in_release/product.py")

KINDS = {
    "story": Kind(runs.story_files, runs.compare_story, (*RUNS, "in_release/stored_runs.py")),
    "lecture": Kind(runs.lecture_names, runs.compare_lecture, (*RUNS, "in_release/lectures.py")),
    "what-ifs": Kind(what_ifs.names, what_ifs.compare_what_ifs, ("what_ifs.py", *RUNS, "in_release/what_ifs.py")),
    "link": Kind(runs.story_files, links.compare_links, LINKS),
    "edited-rule": Kind(runs.story_files, links.compare_edited_rules, LINKS),
    "playground": Kind(lambda release: ("boards", "variants"), links.compare_playground, LINKS),
    "solution": Kind(solutions.solution_names, solutions.compare_solution, SOLUTIONS),
    "sheets": Kind(lambda release: sheets.SHEETS, sheets.compare_sheets, ("sheets.py", *RUNS)),
    "anchors": Kind(lambda release: anchors.PAGES, anchors.compare_anchors, ("anchors.py", "in_release/anchors.py")),
    "commands": Kind(
        lambda release: commands.SESSIONS, commands.compare_commands, ("commands.py", "commands.toml", "runs.py")
    ),
    "handout": Kind(handouts.lesson_names, handouts.compare_handout, ("handouts.py", *SOLUTIONS)),
    # Real servers never write the same files twice, and the last two kinds hand today's files to the release.
    "ensemble": Kind(servers.ensemble_names, servers.compare_ensemble),
    "kit": Kind(kits.kit_names, kits.compare_kit),
    "starting-files": Kind(lambda release: ("all",), kits.compare_starting_files),
}


def cases() -> list[str]:
    """Each is written ``KIND:RELEASE:NAME``. Raises LookupError if git history lacks a release."""
    return [f"{kind}:{release}:{name}" for kind in KINDS for release in COMPARED for name in KINDS[kind].names(release)]
