"""Reads the log of the tests: which tests exist, which ones began, and their results."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Any, TypedDict

from consensus_lab.grading.failure import failure_from_json
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.reports import Result
from consensus_lab.kernel.python_errors import needs_newer_python
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import comparison_from_json

STOPPED = "grading was stopped before this test finished"
NEWER_PYTHON = "not judged: grade this file with Python 3.15. {error}"


class CollectedTest(TypedDict):
    """What is known about a test before it runs. It is logged as JSON, and its keys are fields of `Result`."""

    id: str  # pytest's id
    name: str
    exercise: str  # the name of the class that is tested
    title: str  # the title of the exercise
    points: float
    rubric: str  # the category of the test, such as "safety"
    hidden: bool
    extra: bool  # whether it belongs to an optional stage of a project
    file: str
    line: int


@dataclass
class Ending:
    """The result of a test: as the log has it, or as the grader sets it if its process died or it was never run."""

    status: str  # one of the statuses of a `Result`
    message: str
    suspect: str = ""  # the type of the error, if the grader may be at fault: see `grading.runner.control`
    is_skipped: bool = False  # whether it was not run, because an earlier test failed or ended the process
    unloadable: bool = False  # whether the submission could not be loaded
    failed_line: int = 0  # the line of the statement at which loading has stopped, if that is known
    broke_requirement: bool = False  # whether a property-based test found a wrong answer; a report shows those first
    missing_class: str = ""  # the name of a class that the test asked for and the submission lacks
    processor_time: float = 0.0  # the seconds that the test's process had used when the test ended

    # `Result` explains the remaining fields.
    earned: float = 0.0
    duration: float = 0.0
    written: bool = True
    printed: str = ""
    judged: dict[str, int] = field(default_factory=dict)
    unsafe: bool = False
    without_extra: bool = False
    cut_short: bool = False
    picture: object = None  # a `Comparison`, or the lists that JSON has made of one
    parts: object = None  # a `Failure`, likewise

    @property
    def has_failed(self) -> bool:
        return self.status in ("fail", "error")


@dataclass
class Events:
    """What the logs say about one file of tests. If a process dies, the log of the next one is added."""

    collected: list[CollectedTest] = field(default_factory=list)  # the tests that are worth points
    coverage: list[str] = field(default_factory=list)
    left_out: list[str] = field(default_factory=list)  # a sentence for each test that cannot be run here
    warnings: list[str] = field(default_factory=list)
    offered: dict[str, list[float]] = field(default_factory=dict)  # by exercise: [attainable points, left-out points]
    positions: dict[str, int] = field(default_factory=dict)  # by id: a test's place among all of its exercise
    has_tests: bool | None = None  # whether the file has any; None if pytest did not get that far
    import_error: str = ""  # the line and the error that ended the import of the tests
    interrupted: str | None = None  # the test that had begun when the last log ended
    ended: dict[str, Ending] = field(default_factory=dict)  # the results so far, by the id of the test
    borrowed: set[str] = field(default_factory=set)  # the exercises that called the library's own solution
    suspicious: list[str] = field(default_factory=list)  # signs of cheating, as sentences for the teacher

    def read(self, log: Iterable[dict[str, Any]]) -> None:
        """Add the log of one process."""
        self.interrupted = None
        for event in log:
            match event:
                case {"import_error": error}:
                    self.import_error = error
                case {"collected": collected, "has_tests": has_tests, "left_out": left_out, "offered": offered}:
                    self.collected = self.collected or collected  # Keep the list that the first process has logged.
                    self.has_tests = has_tests
                    self.left_out = left_out
                    self.offered = offered
                    self.positions = event["positions"]
                case {"started": test}:
                    self.interrupted = test  # It stays set only if no "finished" follows.
                case {"finished": test, "ending": ending}:
                    self.ended[test] = Ending(**ending)
                    self.interrupted = None
                case {"warning": warning} if warning not in self.warnings:
                    self.warnings.append(warning)
                case {"coverage": lines}:
                    self.coverage = lines
                case {"borrowed": exercise}:  # the student's code has called the library's solution
                    self.borrowed.add(exercise)
                case {"suspicious": remark}:
                    self.suspicious.append(remark)

    def include(self, other: Events) -> None:
        """Add what another process has found, which has run other tests of the same file."""
        self.collected += other.collected
        self.ended |= other.ended
        self.left_out += other.left_out
        self.warnings += [warning for warning in other.warnings if warning not in self.warnings]
        self.borrowed |= other.borrowed
        self.suspicious += other.suspicious
        self.offered |= other.offered
        self.positions |= other.positions
        self.has_tests = self.has_tests or other.has_tests
        self.import_error = self.import_error or other.import_error

    def end(self, tests: Iterable[str], ending: Ending) -> None:
        """Give these tests a result that the grader has decided, for example because their process has died."""
        for test in tests:
            self.ended[test] = ending

    def excuse_newer_python(self) -> None:
        """An exercise that fails on a feature of a newer Python may well be right, so it is not judged."""
        for test, ending in list(self.ended.items()):
            if ending.has_failed and needs_newer_python(ending.message):
                same_exercise = self.tests_in_same_exercise(test)
                failed = [other for other in same_exercise if self.ended[other].has_failed]
                first_line = ending.message.partition("\n")[0]
                self.end(failed, Ending("unjudged", tr(NEWER_PYTHON, error=first_line)))

    def without_doubtful_results(self) -> Events:
        """A copy in which a failure is not judged yet if a control run, or a run without a broken line, may undo it."""
        ended = {}
        for test, ending in self.ended.items():
            is_doubtful = ending.suspect or ending.unloadable or needs_newer_python(ending.message)
            ended[test] = Ending("unjudged", tr(STOPPED)) if is_doubtful else ending
        return replace(self, ended=ended)

    @property
    def processor_time(self) -> float:
        """The seconds of CPU time that the process of these tests has used."""
        return max((ending.processor_time for ending in self.ended.values()), default=0.0)

    @property
    def has_failed_to_load(self) -> bool:
        """Whether a statement of the submission has kept it from loading."""
        return any(ending.failed_line for ending in self.ended.values())

    @property
    def unfinished(self) -> list[str]:
        """The ids of the tests that have no result yet."""
        return [entry["id"] for entry in self.collected if entry["id"] not in self.ended]

    def tests_in_same_exercise(self, test: str) -> list[str]:
        """The ids of all tests of the same exercise as this one.

        The list is empty if this test is worth no points, because such tests are not in `collected`.
        """
        exercise_by_test = {entry["id"]: entry["exercise"] for entry in self.collected}
        wanted = exercise_by_test.get(test)
        return [other for other, exercise in exercise_by_test.items() if exercise == wanted]

    @property
    def suspects(self) -> dict[str, Ending]:
        """The tests for whose failure the grader may be to blame."""
        return {test: ending for test, ending in self.ended.items() if ending.suspect}


def results_of(lesson: Lesson, runs: Iterable[Events]) -> Iterator[Result]:
    """Yield the result of every test. The third test of the lesson's second exercise gets the number 2.3.

    Within an exercise, the failures of property-based tests are moved to the front, because their messages say best
    what is wrong. They keep their numbers.
    """
    exercise_numbers = {exercise.name: exercise.number for exercise in lesson.exercises}
    last_position: Counter[str] = Counter()  # by exercise
    for events in runs:
        results = []
        for entry in events.collected:
            name = entry["exercise"]
            if name not in exercise_numbers:  # A teacher's tests may have a class that is no exercise of the lesson.
                exercise_numbers[name] = len(exercise_numbers) + 1
            # A test keeps its number if earlier ones were not selected. Hidden tests are numbered after the others.
            last_position[name] = max(last_position[name] + 1, events.positions.get(entry["id"], 0))
            number = f"{exercise_numbers[name]}.{last_position[name]}"
            results.append(_result_of(entry, number, events.ended[entry["id"]], lesson.is_project))
        if lesson.is_project:  # The tests of a stage build on each other, so they keep their order.
            yield from results
            continue
        for _, same_exercise in groupby(results, key=lambda result: result.exercise):
            # The sort is stable, so it only moves the tests in which a property was violated to the front.
            yield from sorted(same_exercise, key=lambda result: events.ended[result.id].broke_requirement, reverse=True)


def _result_of(entry: CollectedTest, number: str, ending: Ending, is_stage: bool) -> Result:
    """Combine the description of a test with the way in which it has ended."""
    earned = min(max(0.0, ending.earned), entry["points"])  # No test earns more than its points, whatever its log says.
    return Result(
        **entry,
        number=number,
        earned=earned,
        status=ending.status,
        message=ending.message,
        duration=ending.duration,
        written=ending.written,
        printed=ending.printed,
        judged=dict(ending.judged),
        unsafe=ending.unsafe,
        without_extra=ending.without_extra,
        cut_short=is_stage and ending.cut_short,
        picture=comparison_from_json(ending.picture),
        parts=failure_from_json(ending.parts),
    )
