"""Finds the files that have passed an exercise which the file to be handed in does not pass.

**Such a rival may be the learner's better copy, or a friend's, so only the learner can choose,** or have the two
combined. The choice holds until one of the files changes.

A rival is judged by its last grading, and its code is never run. The file to be handed in is judged as it is now.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from consensus_lab.course.work.assignments import report_without_work
from consensus_lab.course.work.combining import Combination
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.known_files import Results
from consensus_lab.course.work.written import answered_in
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook

MOST_OFFERED = 4
"""How many rivals a question offers. A teacher may have graded hundreds."""


@dataclass(frozen=True)
class Rivals:
    """The files that compete with the one that would be handed in."""

    offered: list[Workbook]
    further: list[Workbook]  # Their answers have not been read.

    @classmethod
    def of(cls, book: Workbook, folders: Folders) -> Rivals:
        search = folders.search(book.lesson)
        own_path = book.exercise.resolve()
        others = [other for other in search.everything if other.exercise.resolve() != own_path]
        offered: list[Workbook] = []
        further: list[Workbook] = []
        passed = book.passed
        versions = cache(lambda: book.versions)
        unread = set(search.unread)
        for other in others:
            listed = folders.known.entries.get(other.exercise.absolute())
            if other.exercise in unread and listed is not None and _passes_in(listed.results) <= passed:
                continue  # Among very many files, the list alone has to do.
            ahead_in = _passes_in(folders.known.results_of(other)) - passed
            if ahead_in:  # The very same code may have passed there, as in a copy that was made without its progress.
                passing_versions = other.progress.get("versions", {}).items()
                ahead_in -= {name for name, version in passing_versions if versions().get(name) == version}
            if ahead_in and len(offered) == MOST_OFFERED:
                further.append(other)
            elif ahead_in and not ahead_in.isdisjoint(answered_in(other)):
                offered.append(other)
        return cls(offered, further)

    @property
    def all(self) -> list[Workbook]:
        return [*self.offered, *self.further]


def unsettled_rivals(book: Workbook, folders: Folders) -> Rivals | None:
    """The rivals of a file, unless it has none, or the learner has already chosen it over all of them."""
    rivals = Rivals.of(book, folders)
    choice = folders.known.choice_among(book.lesson)
    is_chosen = choice is not None and choice.taken == book.exercise.resolve()
    if choice is not None and is_chosen and all(map(choice.has_considered, rivals.all)):
        return None
    return rivals if rivals.offered else None


def remember_choice(taken: Workbook, folders: Folders, offered: Sequence[Workbook] = ()) -> None:
    """The choice is one against the file that would otherwise count, and against the rivals of both."""
    partners: Sequence[Workbook] = ()
    if isinstance(taken, Combination):
        taken, *partners = taken.sources
    lesson = taken.lesson
    usual = folders.search(lesson).best(to_write=False) or Workbook.as_installed(lesson)
    passed_over = [usual, *offered, *Rivals.of(usual, folders).all, *Rivals.of(taken, folders).all]
    folders.known.note_choice(taken, passed_over, partners)


def _passes_in(results: Results) -> set[str]:
    return {name for name, has_passed in results.items() if has_passed}


# -- what a file is worth ----------------------------------------------------------------------------------------------


def untested_answers(book: Workbook) -> list[str]:
    """The answers that have not been graded as they are now."""
    verdicts = book.verdicts
    return [name for name in answered_in(book) if verdicts[name] == "untested"]


@dataclass(frozen=True)
class Standing:
    """What a file earned when it was last graded."""

    points: float
    passed: list[str]
    is_outdated: bool  # whether an answer has been written or changed since

    @classmethod
    def of(cls, book: Workbook, folders: Folders) -> Standing:
        answered = answered_in(book)
        results = folders.known.results_of(book)
        passed = [name for name in answered if results.get(name)]
        has_progress = book.exercise.name == "exercise.py"
        stored_points = book.progress.get("points", {}) if has_progress else {}
        points = sum(stored_points.get(name, 0) for name in answered)
        without_points = [name for name in passed if name not in stored_points]
        if without_points:  # An exercise that has passed has earned all of its points.
            points += sum(_full_points(book.lesson)[name] for name in without_points)
        if not has_progress:
            return cls(points, passed, is_outdated=len(passed) < len(answered))
        # Every file of a project answers all stages, even those that its author has not reached.
        untested = book.stale if book.lesson.is_project and passed else untested_answers(book)
        return cls(points, passed, is_outdated=bool(untested))


@cache
def _full_points(lesson: Lesson) -> dict[str, float]:
    """What each exercise is worth. It takes a process to find that out, and a question may show several files."""
    names = [exercise.name for exercise in lesson.exercises]
    points: defaultdict[str, float] = defaultdict(float)
    for result in report_without_work(lesson, names).results:
        points[result.exercise] += result.points
    return points


# -- work that is gone -------------------------------------------------------------------------------------------------


def results_now(book: Workbook, folders: Folders, packed: Workbook | None = None) -> Results:
    """The results of a file. Only what its present code passes counts as passed, or what its `packed` copy does."""
    answered = answered_in(book)
    with_points = {name: False for name in folders.known.results_of(book) if name in answered}
    return with_points | dict.fromkeys((packed or book).passed, True)


def lost_work(lesson: Lesson, results: Results | None, folders: Folders) -> dict[Path, Results]:
    """The files whose work is gone, unless a pack with these `results` passes all that they had passed.

    `results` is None if the pack has nothing of this lesson. Files in which the learner has worked come first.
    """
    known = folders.known
    if not known.of_lesson(lesson):
        return {}
    lost = known.lost(lesson, folders.search(lesson).read)
    files = [file for file in lost if results is None or not _covers(results, lost[file])]
    files.sort(key=lambda file: not known.entries[file].is_worked_in)
    return {file: lost[file] for file in files}


def _covers(results: Results, lost: Results) -> bool:
    return all(name in results and (results[name] or not has_passed) for name, has_passed in lost.items())
