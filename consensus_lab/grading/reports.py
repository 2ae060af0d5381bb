"""The report of a grading, and the formats in which other programs read it.

`own` is our JSON format, which has everything. The other formats are for Gradescope and build servers (JUnit XML).
"""

import json
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import asdict, dataclass, field, replace
from itertools import takewhile
from typing import Any
from xml.etree import ElementTree

from consensus_lab.grading.failure import Failure
from consensus_lab.grading.judged import summed
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import Comparison

LONGEST_VALUE = 60
VERSION = 1
LENT = (
    "no points: the library's own rule was used here. Your rule has been deleted, calls the library's rule, or lets "
    "the library play the story or find the schedule"
)
HALVED = "Test {number} is essential: as long as it fails, the other tests of {exercise} earn only half their points."
"""This sentence avoids the word "unsafe", because a rule that merely does nothing may also fail a test of safety."""
LATER_PARTS_HALVED = (
    "Test {number} is essential: as long as it fails, the parts of {exercise} after the first failing one earn only "
    "half their points."
)
FOUND_BY_EXTRA = "The extra stage {number} found this run, but the run does not depend on anything in that stage."
CUT_SHORT = (
    "The extra stage {number} was cut short, so some of its runs were not judged. The project is not done until that "
    "stage runs to completion."
)


@dataclass(frozen=True)
class Result:
    """The result of one test. Its `status` is one of these:

    - "pass", "fail" or "skip";
    - "error": the student's file could not be loaded;
    - "unjudged": the machine or the grader is at fault, or a project's state cannot be simulated;
    - "absent": the file does not have the exercise, for example because it comes from an earlier version.
    """

    id: str
    name: str
    number: str  # the number of the exercise and of the test in it, such as 2.3
    exercise: str
    title: str
    points: float
    earned: float
    rubric: str  # the category of the test, such as "safety"
    hidden: bool  # whether it is one of the teacher's secret tests
    status: str
    message: str
    duration: float = 0.0  # seconds
    file: str = ""
    line: int = 0
    written: bool = True  # False if the student's method has nothing but the NotImplementedError that it came with
    printed: str = ""  # the output of the student's code
    # How much the test has tried, such as {"seeds": 200} for 200 random runs.
    judged: dict[str, int] = field(default_factory=dict, compare=False)
    extra: bool = False  # whether the test belongs to an extra stage, which is an optional part of a project
    unsafe: bool = False  # whether it found a safety violation, which halves the points of its exercise
    # Whether the failure that an extra stage found also occurs without that stage's feature, so that the bug is in
    # the required part of the project.
    without_extra: bool = False
    cut_short: bool = False  # whether a flood, a guard or a limit has ended a project's test before all its checks
    picture: Comparison | None = field(default=None, compare=False)  # of the failure; only a practice run makes one
    parts: Failure | None = field(default=None, compare=False)  # of the `message`, unless that is only a text

    def as_json(self) -> dict[str, Any]:
        """The fields that reports have for each test."""
        fields = asdict(replace(self, picture=None, parts=None))
        del fields["picture"], fields["parts"]
        return fields

    @property
    def failure(self) -> Failure:
        """The parts of the message."""
        return self.parts or Failure.of(self.message)

    @property
    def shown(self) -> Failure:
        """The parts that a student is shown. The steps of a rule that is not written yet would teach nothing."""
        return self.failure.without_answer() if self.written else self.failure._replace(setting="", steps=())

    @property
    def has_leftover_raise(self) -> bool:
        """Whether the student has written the rule, but has left its `raise NotImplementedError` below that code."""
        return self.written and bool(self.failure.unwritten_rule)

    @property
    def exercise_number(self) -> str:
        """The number of the exercise, such as "2" for the test 2.3."""
        return self.number.partition(".")[0]

    @property
    def is_optional(self) -> bool:
        """Whether a project may be complete although this test fails.

        Its stage must be an extra one that has made all its checks, and has found no fault with the required work.
        """
        return self.extra and not (self.unsafe or self.without_extra or self.cut_short)

    @property
    def can_be_repeated(self) -> bool:
        """Whether ``grade --again`` on this test's exercise shows this failure."""
        if self.status != "fail" or not self.written or self.has_leftover_raise or self.hidden:
            return False
        # In two cases the test itself has passed, and the report has failed it afterward. Then nothing can be replayed.
        is_borrowed = self.message == tr(LENT)  # the library's rule has passed the test in place of the student's
        is_copied_from_extra_stage = self.without_extra and not self.extra
        return not is_borrowed and not is_copied_from_extra_stage


@dataclass(frozen=True)
class Report:
    """The results of grading one submission.

    An exercise is `borrowed` if the library solves it instead of the student: the method to write was deleted, or calls
    the library's method. If only a hidden test has noticed that, the exercise is in `borrowed_in_hidden`, and loses
    only the points of hidden tests.

    `max_score` includes the points of an exercise that the file lacks, so nobody gains by deleting one. It excludes the
    tests that are `left_out`, because they cannot run on this machine. It also excludes the optional ("extra") stages
    of a project, whose points are a bonus.
    """

    lesson: str
    submission: str
    results: tuple[Result, ...]
    errors: tuple[str, ...] = ()  # the reasons why tests could not run
    execution_time: float = 0.0  # seconds
    borrowed: tuple[str, ...] = ()
    coverage: tuple[str, ...] = ()  # the coverage of the tests, if it was requested
    left_out: tuple[str, ...] = ()  # a sentence for each test that cannot be run on this machine
    borrowed_in_hidden: tuple[str, ...] = ()
    suspicious: tuple[str, ...] = ()  # how the submission reached for the grader's internals, which costs no points
    versions: dict[str, str] = field(default_factory=dict)  # by exercise: a checksum of its code when grading began
    warnings: tuple[str, ...] = ()  # what costs no points here, but may cause trouble elsewhere
    units: tuple[dict[str, Any], ...] = ()  # for an assignment: each "unit" with its "score" and "max_score"
    typed: str = field(default="", compare=False)  # the argument that names the file in a command, if the user has it
    # A student's own grading skips the further exercises that are untouched: see `decides`.
    skipped: tuple[str, ...] = ()
    main: frozenset[str] = frozenset()  # the exercises of the main steps, if any are skipped

    @property
    def notes(self) -> tuple[str, ...]:
        """The sentences below the points: halved points, tests that could not run, and warnings."""
        cut_short = [result.exercise_number for result in self.results if result.extra and result.cut_short]
        unfinished = [tr(CUT_SHORT, number=number) for number in without_repeats(cut_short)]
        return (*self.halved, *unfinished, *self.left_out, *self.warnings)

    @property
    def halved(self) -> tuple[str, ...]:
        """A sentence for each exercise whose points were halved for a safety violation. Hidden tests are not named."""
        sentences = []
        for name in self.halved_exercises:
            visible = [result for result in self.exercises[name] if not result.hidden]
            first_unsafe = next(result for result in visible if result.unsafe)
            has_full_points = any(result.earned and result.earned == result.points for result in visible)
            sentence = LATER_PARTS_HALVED if has_full_points else HALVED
            sentences.append(tr(sentence, number=first_unsafe.number, exercise=name))
        return tuple(sentences)

    @property
    def halved_exercises(self) -> list[str]:
        """The exercises whose visible tests have lost points for a safety violation."""
        visible = [result for result in self.results if not result.hidden]
        unsafe = without_repeats(result.exercise for result in visible if result.unsafe)
        reduced = {result.exercise for result in visible if 0 < result.earned < result.points}
        return [name for name in unsafe if name in reduced and name not in self.skipped]

    @property
    def score(self) -> float:
        return sum(result.earned for result in self.results)

    @property
    def max_score(self) -> float:
        return sum(result.points for result in self._required)

    @property
    def points(self) -> str:
        """The score in words, such as ``80 of 100 points``. The points of extra stages are mentioned separately."""
        statuses = {result.status for result in self.results} - {"skip"}
        if statuses == {"unjudged"} and not self.score:
            return tr("not judged")
        earned = sum(result.earned for result in self._required)
        points = tr("{score:g} of {max_score:g} points", score=earned, max_score=self.max_score)
        extra = self.score - earned
        return tr("{points}, and {extra:g} extra", points=points, extra=extra) if extra > 0 else points

    @property
    def _required(self) -> tuple[Result, ...]:
        """The results without those of a project's optional stages. If there are no others, all results."""
        return tuple(result for result in self.results if not result.extra) or self.results

    @property
    def status(self) -> str:
        """One of "pass", "fail", "error", "unjudged" and "incomplete".

        A report is incomplete if some exercises are absent and all the others have passed.
        """
        if any(result.status == "unjudged" for result in self.results):
            return "unjudged"  # This comes first, because it means that the points are not final.
        if self.errors:
            return "error"
        statuses = {result.status for result in self.results if self.decides(result)}
        if not statuses:
            # No test has run. That is no success if tests were left out because they cannot run on this machine.
            return "unjudged" if self.left_out else "pass"
        if statuses == {"pass"}:
            return "pass"
        if statuses == {"pass", "absent"}:
            return "incomplete"
        return "fail"

    def decides(self, result: Result) -> bool:
        """Whether the `status` depends on this test. Its points count in any case.

        Once further exercises are skipped, the verdict is on the main steps, and those need their extra exercise, too.
        """
        if result.exercise in self.skipped:
            return False
        return result.exercise in self.main or result in self._required or not result.is_optional

    def skipping(self, untouched: Collection[str], main: frozenset[str]) -> Report:
        """The same report, whose status disregards the failures of these further exercises."""
        skipped = []
        for name, results in self.exercises.items():
            has_only_failed = {result.status for result in results} - {"pass"} == {"fail"}
            if name in untouched and has_only_failed and not results[0].extra:
                skipped.append(name)
        return replace(self, skipped=tuple(skipped), main=main) if skipped else self

    @property
    def absent(self) -> tuple[str, ...]:
        """The exercises that the file does not have."""
        return tuple(name for name, results in self.exercises.items() if results[0].status == "absent")

    @property
    def exercises(self) -> dict[str, tuple[Result, ...]]:
        """The results, grouped by the name of their exercise. Its hidden tests follow its visible ones."""
        groups: dict[str, list[Result]] = {}
        for result in self.results:
            groups.setdefault(result.exercise, []).append(result)
        return {name: tuple(results) for name, results in groups.items()}

    @property
    def passed(self) -> tuple[str, ...]:
        """The exercises whose tests have all passed."""
        names = []
        for name, results in self.exercises.items():
            if all(result.status == "pass" for result in results):
                names.append(name)
        return tuple(names)

    @property
    def again(self) -> dict[str, str]:
        """For each exercise that has failed, the command that repeats its failure."""
        commands = {}
        for result in self.results:
            if self.typed and result.can_be_repeated:  # `typed` is how the user names the graded file in a command
                commands[result.exercise] = f"consensus-lab grade {self.typed} {result.exercise_number} --again"
        return commands

    def way_to_see(self, result: Result) -> list[str]:
        """The lines that tell the student which command shows this failure. Empty if no command does.

        If the failing run was saved as a trace, that is ``play``, which steps through it. Otherwise it is ``grade
        --again``.
        """
        if result.failure.run:
            return [result.failure.run.invitation]
        if result.can_be_repeated and result.exercise in self.again:
            return [
                tr("To rerun only this case (--debug stops where it goes wrong):"),
                f"  {self.again[result.exercise]}",
            ]
        return []

    @property
    def judged(self) -> dict[str, dict[str, int]]:
        """For each exercise that the student's own code has passed, how many runs and faults its visible tests had."""
        counts = {}
        for name in self.passed:
            if name not in self.borrowed:
                visible = [result for result in self.exercises[name] if not result.hidden]
                counts[name] = dict(summed(result.judged for result in visible))
        return counts

    @property
    def lent(self) -> tuple[str, ...]:
        """The exercises in which the library's code, and not the student's, has earned points.

        `borrowed` lists all exercises in which the library's code has run. These are those of them that had points.
        """
        with_points = set()
        for result in self.results:
            were_points_removed = result.message.endswith(tr(LENT))  # by `own_work`
            if result.earned or result.status == "pass" or were_points_removed:  # A warm-up may have 0 points.
                with_points.add(result.exercise)
        return tuple(name for name in self.exercises if name in self.borrowed and name in with_points)

    def strict(self) -> Report:
        """The report for official marks: exercises that the file lacks, or that the library solves, have failed."""
        return self.with_absent_failed().own_work()

    def with_absent_failed(self) -> Report:
        results = [replace(result, status="fail") if result.status == "absent" else result for result in self.results]
        return replace(self, results=tuple(results))

    def own_work(self) -> Report:
        """The same report without points for exercises that the library solves. This is what a student is shown."""
        return replace(self, results=tuple(self._without_borrowed_points(result) for result in self.results))

    def _without_borrowed_points(self, result: Result) -> Result:
        """Turn a result into a failure if its points were earned by the library's code instead of the student's."""
        is_borrowed = result.exercise in self.borrowed
        is_borrowed_in_hidden = result.hidden and result.exercise in self.borrowed_in_hidden
        has_succeeded = result.earned or result.status == "pass"  # A warm-up may have 0 points.
        if has_succeeded and (is_borrowed or is_borrowed_in_hidden):
            return replace(result, earned=0.0, status="fail", message=tr(LENT), parts=None)
        return result

    def rubric(self) -> dict[str, dict[str, float]]:
        """The points earned and the points possible in each category of tests, such as "safety"."""
        totals: dict[str, dict[str, float]] = {}
        for result in self.results:
            row = totals.setdefault(result.rubric or "other", {"earned": 0.0, "points": 0.0})
            row["earned"] += result.earned
            if result in self._required:
                row["points"] += result.points
        return totals


def with_safety_first(results: list[Result], stages_with_parts: Collection[str] = ()) -> tuple[Result, ...]:
    """Halve the points of each exercise in which a test has found a safety violation.

    One unsafe run makes a protocol worthless, but most tests never meet that run and still pass. Halving keeps such an
    exercise below half of its points, and unlike a cap it still rewards each test that passes.

    If only a hidden test has found the violation, only hidden tests are halved. Otherwise the visible points would
    reveal the hidden result.

    A stage with parts is written one part at a time, so a part that is still unwritten often finds a violation. The
    parts that pass before the first failing one therefore keep their full points.
    """
    results = _charged_to_the_main_mark(results)
    finished_parts: list[Result] = []
    for stage in stages_with_parts:
        parts = [result for result in results if result.exercise == stage and not result.hidden]
        finished_parts += takewhile(lambda part: part.status == "pass", parts)
    unsafe = {result.exercise for result in results if result.unsafe}
    visibly_unsafe = {result.exercise for result in results if result.unsafe and not result.hidden}
    adjusted = []
    for result in results:
        halved_exercises = unsafe if result.hidden else visibly_unsafe
        if result.exercise in halved_exercises and result not in finished_parts:
            adjusted.append(replace(result, earned=result.earned / 2))
        else:
            adjusted.append(result)
    return tuple(adjusted)


def _charged_to_the_main_mark(results: list[Result]) -> list[Result]:
    """Move the blame for a failure from an optional stage of a project to the required work.

    An optional ("extra") stage tests an added feature. If its run also fails without that feature, the bug is in the
    required part. The last required test of the same category, safety or progress, is then marked as failed, with the
    same message.
    """
    violations = [result for result in results if result.extra and result.without_extra]
    if not violations:
        return results
    violation = violations[0]
    rubric = "safety" if violation.unsafe else "progress"
    candidates = [result for result in results if result.rubric == rubric and not (result.extra or result.hidden)]
    if not candidates or candidates[-1].status != "pass":
        return results
    charged = candidates[-1]
    note = "  " + tr(FOUND_BY_EXTRA, number=violation.exercise_number)
    parts = violation.failure._replace(notes=(note, *violation.failure.notes))
    failed = replace(charged, status="fail", earned=0.0, unsafe=violation.unsafe, without_extra=True)
    failed = replace(failed, message=parts.message, parts=parts)
    return [failed if result is charged else result for result in results]


def without_repeats(texts: Iterable[str]) -> tuple[str, ...]:
    """These texts in their order, each only the first time that it occurs."""
    return tuple(dict.fromkeys(texts))


# -- the formats -------------------------------------------------------------------------------------------------------


def own(report: Report) -> str:
    """The report in our own JSON format, which leaves nothing out."""
    return _json(
        {
            "format": "consensus-lab-grade",
            "version": VERSION,
            "lesson": report.lesson,
            "submission": report.submission,
            "status": report.status,
            "score": report.score,
            "max_score": report.max_score,
            "rubric": report.rubric(),
            **({"units": list(report.units)} if report.units else {}),
            "tests": [result.as_json() for result in report.results],
            "again": report.again,
            "errors": list(report.errors),
            "borrowed": list(without_repeats(report.borrowed + report.borrowed_in_hidden)),
            "suspicious": list(report.suspicious),
            "absent": list(report.absent),
            **({"skipped": list(report.skipped)} if report.skipped else {}),
            "left_out": list(report.left_out),
            "warnings": list(report.warnings),
            "execution_time": report.execution_time,
        }
    )


def gradescope(report: Report) -> str:
    """The report as Gradescope's results.json."""
    return _json(
        {
            "score": report.score,
            "execution_time": report.execution_time,
            "output": _gradescope_summary(report),
            "output_format": "text",
            "test_output_format": "text",
            "visibility": "visible",
            "stdout_visibility": "hidden",
            "tests": [_gradescope_test(result, report) for result in report.results],
            # These remarks are not reported as a hidden test, because that would hide the total from the student.
            "extra_data": {"suspicious": list(report.suspicious)},
        }
    )


def _gradescope_summary(report: Report) -> str:
    """The text above the tests. Students can read it at once, so it must not reveal the results of hidden tests."""
    visible = replace(report, results=tuple(result for result in report.results if not result.hidden))
    lines = list(report.errors)
    unjudged = [result for result in visible.results if result.status == "unjudged"]
    if unjudged:
        names = "; ".join(result.name for result in unjudged)
        lines.append(tr("Not judged: {unjudged}. Run the autograder again.", unjudged=names))
        lines += without_repeats(result.message for result in unjudged)
    lines.append(visible.points)
    lines += lending(visible)
    lines += report.notes
    if any(result.hidden for result in report.results):
        lines.append(tr("Hidden tests also count. You will see them when the grades are published."))
    return "\n".join(lines)


def lending(report: Report) -> list[str]:
    """A line that names the exercises in which the library's code has earned the points. Empty if there are none."""
    return [tr("Answered by the library's own rule: {lent}", lent=", ".join(report.lent))] if report.lent else []


def suspicion(report: Report) -> list[str]:
    """A line for the teacher if there are signs of cheating, such as an import of the grader. Otherwise no line."""
    return [tr("Look at this submission: {what}", what="; ".join(report.suspicious))] if report.suspicious else []


def _gradescope_test(result: Result, report: Report) -> Mapping[str, object]:
    """One entry in the list of tests of Gradescope's results.json."""
    tags = []
    if result.rubric:
        tags.append(result.rubric)
    if result.exercise in report.lent:
        tags.append("borrowed")
    entry: dict[str, object] = {
        "name": f"{result.title} {result.name}",
        "number": result.number,
        "score": result.earned,
        "max_score": 0.0 if result.extra else result.points,  # the points of an optional stage are a bonus
    }
    if result.status != "unjudged":
        entry["status"] = "passed" if result.status == "pass" else "failed"
    entry["output"] = result.failure.without_answer().message
    entry["output_format"] = "text"
    entry["tags"] = tags
    entry["visibility"] = "after_published" if result.hidden else "visible"
    return entry


def junit(report: Report) -> str:
    """The report as JUnit XML. Each test is a test case that has its points as properties."""
    counts = Counter(_junit_verdict(result) for result in report.results)
    suites = ElementTree.Element("testsuites")
    suite = ElementTree.SubElement(
        suites,
        "testsuite",
        name=report.lesson,
        tests=str(len(report.results)),
        failures=str(counts["failure"]),
        errors=str(counts["error"]),
        skipped=str(counts["skipped"]),
        time=f"{report.execution_time:.3f}",
    )
    remarks = {
        "borrowed": ", ".join(report.lent),
        "left_out": " ".join(report.left_out),
        "suspicious": _printable("; ".join(report.suspicious)),
    }
    _add_properties(suite, {name: text for name, text in remarks.items() if text})
    for result in report.results:
        attributes = {"classname": result.exercise, "name": result.name, "time": f"{result.duration:.3f}"}
        case = ElementTree.SubElement(suite, "testcase", attributes)
        _add_properties(case, {"points": f"{result.points:g}", "earned": f"{result.earned:g}", "rubric": result.rubric})
        verdict = _junit_verdict(result)
        if verdict:
            message = _printable(result.failure.without_answer().message)
            element = ElementTree.SubElement(case, verdict, message=message.partition("\n")[0])
            element.text = message
    ElementTree.indent(suites)
    return ElementTree.tostring(suites, encoding="unicode", xml_declaration=True) + "\n"


def _junit_verdict(result: Result) -> str:
    """The tag of the XML element that says how a test has ended. A test that has passed has none."""
    if result.status == "pass":
        return ""
    if result.status in ("error", "unjudged"):
        return "error"  # A test that was not judged must not let a build pass.
    if result.status == "fail" and not result.is_optional:  # An unfinished extra stage must not fail a build.
        return "failure"
    return "skipped"


def _add_properties(element: ElementTree.Element, values: Mapping[str, str]) -> None:
    if values:
        properties = ElementTree.SubElement(element, "properties")
        for name, value in values.items():
            ElementTree.SubElement(properties, "property", name=name, value=value)


def _printable(text: str) -> str:
    """Replace control characters by question marks, because XML does not allow most of them."""
    return "".join(character if character.isprintable() or character in "\n\t" else "?" for character in text)


def _json(value: Mapping[str, Any]) -> str:
    return json.dumps(value, indent=1, ensure_ascii=False) + "\n"


STRICT = frozenset({"gradescope", "junit"})
"""The formats from which other programs take official marks. By default they are written from `Report.strict`."""

FORMATS: dict[str, Callable[[Report], str]] = {
    "own": own,
    "gradescope": gradescope,
    "junit": junit,
}


def brief(value: object) -> str:
    """A value as Python writes it, short enough for a sentence. A set is sorted, so that it always reads the same."""
    if isinstance(value, bytes | bytearray) and len(value) > LONGEST_VALUE // 4:  # a byte may take 4 characters
        return tr("{start}... ({count} bytes)", start=repr(bytes(value[:8])), count=len(value))
    if value and isinstance(value, set | frozenset):
        members = sorted(repr(member) for member in value)
        text = "{" + ", ".join(members) + "}"
    else:
        text = repr(value)
    if len(text) > LONGEST_VALUE:
        return text[: LONGEST_VALUE - 1] + "…"
    return text
