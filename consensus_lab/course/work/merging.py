"""Merges an imported copy of a lesson into the local one. The terminal and the site use this for packs and exports.

**Importing loses no text, and keeps the better answer.**

1. A written answer beats an untouched one.
2. A continuation is no conflict. If one copy was continued from the other (`work.ancestry`) and loses none of its
   passes, it is the result, with its modules and its untested drafts.
3. Otherwise more points win. A pass has all the points, so it also beats an answer that has not been tested.
4. A project is compared as a whole, and taken as a whole.
5. A stored verdict counts only for the text that it judged. No teacher's grader ever reads one.
6. On a tie, or without verdicts, the local answer stays.
7. Each story of a prediction, and each game, is an answer of its own (`work.choices`). So the version that these rules
   choose also gets the answers that only the other has, unless it has passed. No verdict holds for such a combination.

The caller keeps each version that is not the result, and `Merged.sentences` tells the student where.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.work.ancestry import Fingerprint, ancestor_with, fingerprint, with_ancestors
from consensus_lab.course.work.moving_answers import Texts, code_of, is_tested_alike, with_answer_of
from consensus_lab.course.work.packs import ANSWERS
from consensus_lab.course.work.written import answered, has_work, rule_names
from consensus_lab.grading.exercise_text import is_code, set_aside_broken
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.projects.used_files import is_of_used_lesson, own_modules
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

ADDED = "Added to your answers in {file}: {names}."
ADDED_WHOLE = "{file} now has the imported work."  # A project has no separate answers.
CONTINUED = "The imported work continues {file}, so it was taken whole."
KEPT = "Yours is kept in {place}."
UNTESTED = "Test {names} again, because the code has changed since the last pass."
OUTDATED = "{file} stays as it is, because it continues the imported work. That earlier version is kept in {place}."
REPLACED = (
    "In {file}, the imported version of {names} did better in its tests, so it replaced yours. "
    "Yours is kept in {place}."
)
STAYED = (
    "In {file}, your version of {names} stays, because the imported one is not known to be better. "
    "That one is kept in {place}."
)
COMBINED = "In {file}, the answers to {names} from both copies were combined. Test them again to get their points."
PARTLY_REPLACED = (
    "Where the copies disagree in {names}, the imported answer was taken, because that copy did better in its tests. "
    "Yours is kept in {place}."
)
PARTLY_STAYED = "Where the copies disagree in {names}, your answer stays. The imported one is kept in {place}."
BLOCKED = (
    "In {file}, the imported version of {names} was not taken, because its helpers or imports could break your "
    "other answers. It is kept in {place}."
)


class StoredResult(NamedTuple):
    passed: bool
    points: float | None = None  # None if it is not known, as when a step has stopped at the first failure


@dataclass(frozen=True)
class Copy:
    """One side of a merge."""

    files: Texts
    verdicts: Mapping[str, StoredResult] = field(
        default_factory=dict
    )  # by exercise, and only those on the present text
    once_passed: frozenset[str] = frozenset()  # the exercises that have passed, perhaps before an edit
    last_failed: frozenset[str] = frozenset()  # those that failed when they were last tested, likewise
    ancestors: Sequence[Fingerprint] = ()

    @property
    def passed(self) -> list[str]:
        return [name for name, verdict in self.verdicts.items() if verdict.passed]

    @classmethod
    def of(cls, book: Workbook) -> Copy:
        """Raises BadInput."""
        paths = {ANSWERS: book.exercise} | {file.name: file for file in own_modules(book.lesson, book.exercise)}
        progress = book.progress
        verdicts = {}
        for name, verdict in book.verdicts.items():
            # The earliest releases did not store which text had passed.
            if verdict == "failed" or (verdict == "passed" and name in progress.get("versions", {})):
                verdicts[name] = StoredResult(verdict == "passed", progress.get("points", {}).get(name))
        files = {name: read_text(file) for name, file in paths.items()}
        tested = frozenset([*progress.get("failed", ()), *progress.get("points", ())])
        return cls(files, verdicts, book.once_passed, tested - book.once_passed, progress.get("ancestors", []))


class Merged(NamedTuple):
    """The new files, and what became of the imported answers. The name ANSWERS stands for a whole file or project."""

    files: Texts
    added: Sequence[str] = ()  # There was no local answer.
    replaced: Sequence[str] = ()
    stayed: Sequence[str] = ()
    blocked: Sequence[str] = ()  # The imported answer is better, but it cannot stand beside the local ones.
    continuation: Literal["ours", "theirs", ""] = ""  # the copy that is the result because it continues the other
    untested: Sequence[str] = ()  # These had passed here, and the continuation has edited code that they run.
    ancestors: Sequence[Fingerprint] = ()  # those of the result
    # These have stories or games from both copies. If the copies disagree on one, it is also in `replaced` or `stayed`.
    combined: Sequence[str] = ()

    def sentences(self, lesson: Lesson, file: str, place_of_ours: str, place_of_theirs: str) -> Iterator[str]:
        """Say what has happened. A place is empty if that version did not have to be kept."""
        if self.continuation == "ours":
            yield tr(OUTDATED, file=file, place=place_of_theirs)
        if self.continuation == "theirs":
            yield tr(CONTINUED, file=file)
            if place_of_ours:
                yield tr(KEPT, place=place_of_ours)
        if self.untested:
            yield tr(UNTESTED, names=rule_names(lesson, self.untested))
        if self.added:
            sentence = ADDED_WHOLE if self.added == [ANSWERS] else ADDED
            yield tr(sentence, file=file, names=rule_names(lesson, self.added))
        if self.combined:
            yield tr(COMBINED, file=file, names=rule_names(lesson, self.combined))
        yield from self._sentences_on_conflicts(lesson, file, place_of_ours, place_of_theirs)
        if not (self.continuation or self.added or self.combined or self.replaced or self.stayed or self.blocked):
            yield tr("{file} already has this work.", file=file)

    def _sentences_on_conflicts(
        self, lesson: Lesson, file: str, place_of_ours: str, place_of_theirs: str
    ) -> Iterator[str]:
        replaced, partly_replaced = self._whole_and_combined(self.replaced)
        stayed, partly_stayed = self._whole_and_combined(self.stayed)
        if partly_replaced:
            yield tr(PARTLY_REPLACED, names=rule_names(lesson, partly_replaced), place=place_of_ours)
        if partly_stayed:
            yield tr(PARTLY_STAYED, names=rule_names(lesson, partly_stayed), place=place_of_theirs)
        if replaced:
            yield tr(REPLACED, file=file, names=rule_names(lesson, replaced), place=place_of_ours)
        if stayed:
            yield tr(STAYED, file=file, names=rule_names(lesson, stayed), place=place_of_theirs)
        if self.blocked:
            yield tr(BLOCKED, file=file, names=rule_names(lesson, self.blocked), place=place_of_theirs)

    def _whole_and_combined(self, names: Sequence[str]) -> tuple[list[str], list[str]]:
        whole = [name for name in names if name not in self.combined]
        combined = [name for name in names if name in self.combined]
        return whole, combined


def merged(lesson: Lesson, steps: Sequence[CourseStep], ours: Copy, theirs: Copy) -> Merged:
    result = _chosen(lesson, steps, ours, theirs)
    if result.stayed or result.blocked or not has_work(theirs.files[ANSWERS], lesson, steps):
        return result._replace(ancestors=ours.ancestors)  # It lacks some of their work, so it does not continue that.
    return result._replace(ancestors=with_ancestors(ours.ancestors, *theirs.ancestors, fingerprint(theirs.files)))


def _chosen(lesson: Lesson, steps: Sequence[CourseStep], ours: Copy, theirs: Copy) -> Merged:
    our_text = ours.files[ANSWERS]
    their_text = theirs.files[ANSWERS]
    their_files = {**ours.files, **theirs.files}
    if their_files == ours.files or not has_work(their_text, lesson, steps):
        return Merged(ours.files)
    our_answers = [] if lesson.is_project else answered(our_text, lesson, steps)
    their_answers = [] if lesson.is_project else answered(their_text, lesson, steps)
    if not has_work(our_text, lesson, steps) or not any(map(is_code, our_text.splitlines())):
        return Merged(their_files, added=their_answers or [ANSWERS])
    # By rule 1, a continuation in which an answer was reset does not erase that answer.
    if set(our_answers) <= set(their_answers) and _continues(lesson, theirs, ours):
        files = _continued_project(ours, theirs) if lesson.is_project else their_files
        unconfirmed = [name for name in ours.passed if name not in theirs.verdicts]
        untested = [name for name in unconfirmed if not is_tested_alike(lesson, name, ours.files, files)]
        return Merged(files, continuation="" if files == ours.files else "theirs", untested=untested)
    if set(their_answers) <= set(our_answers) and _continues(lesson, ours, theirs):
        return Merged(ours.files, continuation="ours")
    if our_answers and their_answers:
        result = _merged_by_exercise(lesson, ours, theirs, our_answers, their_answers)
        return _with_choices_of_both(lesson, ours, theirs, result)
    if _is_better_as_a_whole(lesson, theirs, ours):
        return Merged(their_files, replaced=[ANSWERS])
    return Merged(ours.files, stayed=[ANSWERS])


def _continues(lesson: Lesson, later: Copy, earlier: Copy) -> bool:
    """Whether one copy was continued from another, and loses none of its passes, stories or games."""
    # It reads stories, and the start page does without the simulator.
    from consensus_lab.course.work.choices import lacks_choice_of

    if ancestor_with(earlier.files, later.ancestors) is None:
        return False
    for exercise in lesson.exercises:
        is_complete = exercise.name in later.passed
        if not is_complete and lacks_choice_of(exercise, later.files[ANSWERS], earlier.files[ANSWERS]):
            return False
    return all(_keeps_pass(lesson, name, later, earlier) for name in earlier.passed)


def _keeps_pass(lesson: Lesson, exercise: str, later: Copy, earlier: Copy) -> bool:
    if exercise in later.verdicts:
        return later.verdicts[exercise].passed
    if not lesson.is_project:
        return is_tested_alike(lesson, exercise, earlier.files, later.files, may_add=True)
    # Every edit ends the verdicts on all stages, so a stage counts as lost only if something speaks against it.
    edited = [text for name, text in later.files.items() if text != earlier.files.get(name)]
    return exercise not in later.last_failed and not any(set_aside_broken(text).lost for text in edited)


def _continued_project(ours: Copy, theirs: Copy) -> Texts:
    """All modules of a project are graded, so one that the continuation has deleted goes here, too."""
    ancestor = ancestor_with(ours.files, theirs.ancestors) or {}
    files = {name: text for name, text in ours.files.items() if is_of_used_lesson(name)}
    for name, checksum in fingerprint(theirs.files).items():
        # If the copy of another lesson's file came back unchanged, it would only hide later work on that lesson.
        if not is_of_used_lesson(name) or ancestor.get(name) != checksum:
            files[name] = theirs.files[name]
    return files


def _is_better(theirs: StoredResult | None, ours: StoredResult | None) -> bool:
    if theirs is None or (ours is not None and ours.passed):
        return False
    if theirs.passed:
        return True
    if ours is None or ours.points is None or theirs.points is None:
        return False
    return theirs.points > ours.points


def _is_better_as_a_whole(lesson: Lesson, theirs: Copy, ours: Copy) -> bool:
    # Every edit ends the verdicts on all stages. An old copy must not win just because it has been graded since.
    if not ours.once_passed - ours.verdicts.keys() <= theirs.once_passed:
        return False
    if not ours.verdicts:
        return all(_is_better(theirs.verdicts.get(exercise.name), None) for exercise in lesson.required)
    return _total(theirs, ours) > _total(ours, theirs)


def _total(copy: Copy, other: Copy) -> tuple[float, int]:
    """The points and the passes of a copy. A stage that both have passed is left out, because it is a tie."""
    points = 0.0
    passes = 0
    for name, verdict in copy.verdicts.items():
        if not (verdict.passed and name in other.verdicts and other.verdicts[name].passed):
            points += verdict.points or 0
            passes += verdict.passed
    return points, passes


def _merged_by_exercise(
    lesson: Lesson, ours: Copy, theirs: Copy, our_answers: list[str], their_answers: list[str]
) -> Merged:
    exercises = {exercise.name for exercise in lesson.exercises}
    our_code = {name: code_of(ours.files, name, exercises) for name in our_answers}
    their_code = {name: code_of(theirs.files, name, exercises) for name in their_answers}
    differing = [name for name in their_answers if their_code[name] != our_code.get(name)]
    better = [
        name
        for name in differing
        if name not in our_answers or _is_better(theirs.verdicts.get(name), ours.verdicts.get(name))
    ]

    # Answers share the file's helpers. If taking one would change an answer that stays, we begin again without it.
    taken = list(better)
    while True:
        files = ours.files
        expected = {name: code for name, code in our_code.items() if name not in taken}
        for name in taken:
            files = with_answer_of(files, theirs.files, name, exercises)
            expected[name] = their_code[name]
            if any(code_of(files, other, exercises) != code for other, code in expected.items()):
                taken.remove(name)
                break
        else:
            modules = [name for name, text in ours.files.items() if name != ANSWERS and files[name] != text]
            replaced = [name for name in taken if name in our_answers]
            return Merged(
                files,
                added=[name for name in taken if name not in our_answers],
                replaced=[*replaced, *modules] if replaced else [],
                stayed=[name for name in differing if name not in better],
                blocked=[name for name in better if name not in taken],
            )


def _with_choices_of_both(lesson: Lesson, ours: Copy, theirs: Copy, result: Merged) -> Merged:
    """Add the stories and games that only the version which was not chosen has answered."""
    # It reads stories, and the start page does without the simulator.
    from consensus_lab.course.work.choices import combination

    text = result.files[ANSWERS]
    combined = []
    without_conflict = []
    for exercise in lesson.exercises:
        name = exercise.name
        if name not in (*result.stayed, *result.replaced):
            continue
        chosen, other = (ours, theirs) if name in result.stayed else (theirs, ours)
        if name in chosen.passed:
            continue  # It has every answer right, and an edit would end its pass.
        both = combination(exercise, text, other.files[ANSWERS])
        if both is None or both.text == text:
            continue
        text = both.text
        combined.append(name)
        if not both.has_conflict:
            without_conflict.append(name)
    return result._replace(
        files={**result.files, ANSWERS: text},
        combined=combined,
        replaced=[name for name in result.replaced if name not in without_conflict],
        stayed=[name for name in result.stayed if name not in without_conflict],
    )
