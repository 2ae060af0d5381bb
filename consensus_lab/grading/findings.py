"""Builds the `Failure` of a test in which a student's rule fails, and decides which failure a student reads first.

The first line of a message is the plain reason. It is followed by the rule and its case, the last steps, what the rule
printed, the first difference from the library, and the command that opens the screen at that difference.
"""

import ast
import re
import traceback
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

from consensus_lab.grading.difference_from_library import first_difference, own_classes
from consensus_lab.grading.failure import Failure, SavedRun
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.trace import NO_RULE, TESTED, Failed
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.lines import fitting
from consensus_lab.narrator.steps import sentence
from consensus_lab.narrator.values import Detail, written
from consensus_lab.plugins.catalogue import RECIPE, refuse_unrepeatable
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.scenarios.script_runner import Unmet
from consensus_lab.sim import RuleFailed, World, WorldStep, WorldTrace
from consensus_lab.sim.pickers import Picker
from consensus_lab.sim.trace_files import keep, not_kept
from consensus_lab.user_code.breakpoints import breakpoints
from consensus_lab.user_code.time_limit import in_browser

if TYPE_CHECKING:
    from consensus_lab.check.fuzz.counterexample import Counterexample

SHOWN = 12
"""How many of the last steps a message shows. The trace contains all of them."""
WIDTH = 160
"""How many columns the sentence of one step may take."""
ASKED = "The case that was tried:"
"""Introduces the case in the message about a method that is not written yet."""
IT = re.compile("its? |它")
"""The pronoun by which the sentence of a failed check refers to the student's rule, in English or Chinese."""
OPENING = re.compile("(?:the|an?|your?|after|afterwards|when|as) ")
"""The words that are capitalized at the start of a message. Any other word may be the name of a node, such as s1."""
PYTEST_OPERAND = re.compile(r"^ \+  (where|and) +")
PYTEST_DETAIL = re.compile(r" \+ {3,}(where|and) | +Use -v to get more diff$")
OBJECT = re.compile(r"<(?:function )?(?:[\w.]+\.)?(\w+)(?: object)? at 0x[0-9a-fA-F]+>")
"""Matches Python's default text for an object or a function, whose address would differ from run to run."""
PROBE = "__lesson_check__"
"""The command `lesson check` defines a variable of this name in the unsolved exercise.py.

A test that finds the variable there knows that none of the methods is written yet.
"""
omitted_runs: ContextVar[str] = ContextVar("omitted_runs", default="none")
"""The failures that get neither steps nor a trace: "none", those of "unwritten" rules, or "all".

A screen needs the run of an unwritten rule, because a prediction asks about it. Plain pytest needs no such run. For an
untouched file it needs none at all, since a project also fails stages that never reach an unwritten rule.
"""


class Refuted(AssertionError):
    """A check failed.

    `failure` has the parts of its message, `finding` has its run, and `case` is what `grading.failing_case` needs to
    play it again.
    """

    unsafe = False  # True if an invariant was violated. `is_unsafe` can also tell that from the `finding`.
    without_extra = False  # True if a project's optional stage found the run, but it also fails without that feature.
    counterexample: Counterexample | None = None  # A project's failure has its run here, for the picture.

    def __init__(self, message: str | Failure, finding: Finding | None = None, case: Any = None) -> None:
        super().__init__()
        self.describe(message if isinstance(message, Failure) else Failure.of(str(message)))
        self.finding = finding
        self.case = case

    def describe(self, failure: Failure) -> None:
        """Replace what this error says."""
        self.failure = failure
        self.args = (failure.message,)


class SubjectCase(ABC):
    """A failing case that only one subject's own checks can replay, such as a run of a ZooKeeper recipe."""

    @property
    def error(self) -> BaseException | None:
        """The exception that has ended the case, if there is one."""
        return None

    @abstractmethod
    def replay(self) -> Callable[[], Any]:
        """Return a function that plays the case again and returns a `ReplayedCase`. It will be pickled."""

    def advice(self, code: ast.AST, file: Path) -> str:
        """A sentence on what the student's class has left out, or "". `code` is the syntax tree of that class."""
        return ""

    def picture(self, finding: Finding, promise: str, files: Sequence[Path]) -> Comparison | None:
        """The subject's own picture of this failure, or None for the general one.

        `promise` is the test's title. The picture may show lines of the student's `files`, and of no others.
        """
        return None


class NotWritten(Refuted):
    """The method that the student must write still raises the NotImplementedError that it came with."""

    is_begun = False  # whether the student has written code above that raise: see `leftover_raise`


class NeverEnds(Refuted):
    """A rule was still running when its time was up."""


class NotJudged(Refuted):
    """The machine or the grader has kept a test from finishing, so nothing is known about the answer."""


@dataclass(frozen=True)
class Finding:
    """The failure of one run, with everything that its message needs."""

    claim: str  # what went wrong, in words
    how: str  # the sentence that says how the run was made
    cast: Cast  # the nodes of the run, with their invariants
    picker: Picker  # what chose the steps, such as a seeded random generator
    steps: tuple[WorldStep, ...]  # the steps that lead to the failure
    kind: type[Refuted] = Refuted  # the exception to raise
    refutes: str = ""  # the name of the invariant that does not hold, or "expect" for an expectation of the test
    rule: str = ""  # Class.method. If it is empty, the student's rule is looked up in the cast.
    step: int | None = None  # the number of the step that failed; None means the last one
    printed: Mapping[int, str] = field(default_factory=dict)  # what the rules printed, by the number of the step
    raised: RuleFailed | None = None  # the error of a rule in the step after `steps`
    grader: str = ""  # in a run of ZooKeeper: the name of the client that the grader controls, to disturb the others
    given: int | None = None  # the number of setup steps, if the student supplies a schedule or a guess instead of code
    when: str = ""  # the case in words, which is shown in place of the number of the step
    question: str = ""  # what the rule asks the student, if it is not written yet
    unwritten_rule: str = ""  # that rule, as Class.method
    plain_claim: str = ""  # the claim for a screen, beginning with one plain sentence about the mistake

    def refute(self, case: object = None) -> NoReturn:
        """Save the trace, and fail the test with the whole message. `case` lets ``grade --again`` repeat it."""
        __tracebackhide__ = True
        error = case.error if isinstance(case, SubjectCase) else self.raised
        failure = Failure.of(self.headline)._replace(
            plain_reason=self.plain_claim,
            question=self.question,
            unwritten_rule=self.unwritten_rule,
            has_raised=isinstance(error, Exception),
            case=self.failing,
            setting=self._setting,
        )
        omitted = omitted_runs.get()
        if omitted == "all" or (omitted == "unwritten" and self.kind is NotWritten):
            raise self.kind(failure._replace(setting=""), self, case or self.cast) from None
        with breakpoints():  # The student's rules run again.
            failure = self._with_run(failure)
        raise self.kind(failure, self, case or self.cast) from None

    @property
    def _rule_name(self) -> str:
        return self.rule or overridden(self.cast)

    @property
    def headline(self) -> str:
        """The first line of the message, which gives the plain reason."""
        return plain_reason(self.claim, self._rule_name)

    @property
    def failing(self) -> str:
        """The second line, such as ``CountingCoordinator.count_vote fails at step 8.`` Empty if no rule is to blame."""
        rule = self._rule_name
        step = len(self.steps) if self.step is None else self.step
        # If the student supplies a schedule instead of code, `given` is the number of setup steps before it.
        is_before_students_part = step == self.given and not self.when
        if self.kind is NotWritten or not rule or is_before_students_part:
            return ""
        if self.when:  # a description of the case, which is shown in place of a step's number
            return failing(rule, self.when)
        if step:
            return failing(rule, tr("at step {step}", step=step))
        return failing(rule, tr("before the first step"))

    @property
    def _setting(self) -> str:
        """How the run was made. The last words of `how` may announce the steps, and are dropped if there are none."""
        without_announcement = self.how.removesuffix(tr(", after these steps:"))
        if without_announcement != self.how and not self.steps:
            return tr("{happened}.", happened=without_announcement)
        return self.how

    def _with_run(self, failure: Failure) -> Failure:
        """Add the last steps, their output and the saved trace to a failure.

        The trace opens at the step where the student's code first differs from the library's, or else at its end.
        """
        if not self.steps:
            try:
                World.of(self.cast)  # This starts the nodes, only to see whether that is possible.
            except RuleFailed:  # A rule raises during the start, so there is no run to show.
                return failure
        # `given` is set if the student supplies a schedule or a guess. Then there is no code to compare with ours.
        has_students_rule = self.kind is not NotWritten and self.given is None
        if has_students_rule and descriptor(self.cast.protocol).failure_report:
            failure = failure._replace(account=tuple(self._trail()))
        else:
            failure = failure._replace(steps=tuple(self._trail()))
        failure = failure._replace(printed=tuple(printed_lines(self.printed)))

        opening_step = len(self.steps)
        difference = first_difference(self.cast, self.steps, self.raised) if has_students_rule else None
        if difference:
            failure = failure._replace(difference=tuple(difference.lines()))
            opening_step = min(difference.step, opening_step)
        try:
            return failure._replace(run=SavedRun.at(self.keep(), opening_step))
        except (OSError, BadInput) as error:
            return failure._replace(why_unsaved=translated(not_kept(error)))

    def _trail(self) -> Iterable[str]:
        """The lines that describe the last steps. A protocol's descriptor may name its own function for this."""
        if self.given is not None:  # The run begins with this many setup steps, which are not shown.
            has_students_steps = len(self.steps) > self.given
            return trail(self.steps, self.given) if has_students_steps else ()
        subject = descriptor(self.cast.protocol)
        if not subject.failure_report or self.kind is NotWritten:
            return trail(self.steps)
        describe_run = subject.function(subject.failure_report)
        lines: Iterable[str] = describe_run(World.of(self.cast), self.steps, self.grader)
        return lines

    def keep(self) -> Path:
        """Write the run to a trace file, and return the path.

        The last step gets the reason as its caption. The caption has no step number, because the viewer may group
        several steps into one round and number those instead.
        """
        refuse_unrepeatable(self.cast)  # This raises BadInput if a trace could not rebuild these nodes.
        rule = self._rule_name
        caption = self.claim
        if rule and self.kind is not NotWritten and not self.claim.startswith(rule):
            caption = tr("{rule} fails here: {claim}", rule=rule, claim=self.claim)
        captions = {len(self.steps): caption.splitlines()}

        # The trace records what has failed, so that a replay can check it again.
        if self.raised and self.raised.pick:
            # A rule has raised an exception. `pick` has the choice on which it did, and the time.
            failed = Failed.by_raising(*self.raised.pick)
        elif self.refutes in ("", "expect"):  # It is an expectation of the test, and not an invariant.
            failed = Failed(TESTED)
        else:
            failed = Failed(self.refutes)
        return keep(WorldTrace(self.steps), self.cast, self.picker, captions, failed)

    def because(self, claim: str, refutes: str = "expect") -> Finding:
        """A copy of this finding with another reason."""
        return replace(self, claim=claim, refutes=refutes)

    def unwritten(self, error: NotImplementedError) -> Finding:
        """A copy of this finding for a rule that is not written yet, and has raised this error."""
        asked = unwritten(error)
        finding = replace(self, claim=asked.reason, kind=NotWritten)
        return replace(finding, question=asked.question, unwritten_rule=asked.unwritten_rule)


def plain_reason(claim: str, rule: str) -> str:
    """Turn the sentence of a failed check into the first line of a message.

    A check calls the student's method "it", but the message must name that `rule`: "it votes twice" becomes "Voter.vote
    votes twice", and "its answer is late" becomes "Voter.vote's answer is late".
    """
    pronoun = IT.match(claim)
    if rule and pronoun:
        subject = f"{rule}'s" if pronoun[0] == "its " else rule
        return f"{subject} {claim[pronoun.end() :]}"
    if OPENING.match(claim):
        return claim[0].upper() + claim[1:]
    return claim


def failing(rule: str, when: str) -> str:
    """The second line of a message, which says which rule fails, and when."""
    return tr("{rule} fails {when}.", rule=rule, when=when)


def headline(error: BaseException) -> str:
    """The message of a failed check. Any other error is also introduced by its type."""
    import pytest  # It is slow to import, and only callers that already run it come here.

    if type(error) is AssertionError:
        return _of_plain_assert(str(error)) or tr("An assert has failed.")
    is_check = isinstance(error, AssertionError | pytest.fail.Exception)
    return str(error) if is_check else f"{type(error).__name__}: {error}"


def _of_plain_assert(message: str) -> str:
    """Keep what pytest says of an `assert` and of its operands, but not how it has found each object on the way."""
    lines = []
    for line in message.split("\n"):
        is_padding = line.isspace()
        if not is_padding and not PYTEST_DETAIL.match(line):
            lines.append(PYTEST_OPERAND.sub(r"  \1 ", OBJECT.sub(r"\1", line)))
    return "\n".join(lines)


def failure_of(error: BaseException) -> Failure:
    """The parts of whatever has ended a test. A teacher's test may have reworded the error of a check."""
    if isinstance(error, Refuted) and error.failure.message == str(error):
        return error.failure
    has_raised = isinstance(error, Exception) and not isinstance(error, AssertionError)
    return Failure.of(headline(error))._replace(has_raised=has_raised)


def overridden(cast: Cast) -> str:
    """Name the student's code among the nodes of a run, such as "Voter.vote". Empty if there is none."""
    student_classes = list(own_classes(cast).values())
    for parameter in (RECIPE, "part"):  # These parameters take a student's class that is not a process.
        value = cast.parameters.get(parameter)
        if isinstance(value, type) and not value.__module__.startswith(PACKAGE_PREFIX):
            student_classes.append(value)
    return overridden_by(student_classes[0]) if student_classes else ""


def overridden_by(kind: type) -> str:
    """``Class.method`` if a student's class overrides exactly one method of its base, and otherwise ``Class``."""
    base = kind.__mro__[1]  # the direct base class
    overriding = [name for name, member in vars(kind).items() if callable(member) and hasattr(base, name)]
    rules = [name for name in overriding if not name.startswith("__")]
    return f"{kind.__name__}.{rules[0]}" if len(rules) == 1 else kind.__name__


def rule_that_raised(error: BaseException) -> str:
    """Name the method that raised this error, as ``Class.method``."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    return frames[-1].f_code.co_qualname if frames else tr("a rule")


def asks(error: BaseException) -> str:
    """The reason to report for a method that is not written yet.

    Such a method raises NotImplementedError with a question that guides the student, and the reason quotes it.
    """
    return tr("not written yet: {rule} asks: {error}", rule=rule_that_raised(error), error=translated(str(error)))


def unwritten(error: BaseException) -> Failure:
    """The failure of a method that is not written yet, and has raised this error."""
    rule = rule_that_raised(error)
    question = tr("{rule} asks: {error}", rule=rule, error=translated(str(error)))
    return Failure.of(asks(error))._replace(question=question, unwritten_rule=rule)


def not_written(error: NotImplementedError, case: object) -> NotWritten:
    """The failure for a rule that is not written yet, with the case on which it was called."""
    return NotWritten(unwritten(error)._replace(case=f"{tr(ASKED)} {case}" if case else ""))


def trail(steps: tuple[WorldStep, ...], given: int = 0) -> Iterator[str]:
    """Yield a line for each of the last steps, numbered as on the screen. The first `given` steps are never shown."""
    skipped = max(given, len(steps) - SHOWN)
    if skipped:
        yield "     " + tr("... {count} steps before ...", count=skipped)
    for number, step in enumerate(steps[skipped:], skipped + 1):
        rule_note = ""
        if step.rule not in NO_RULE:
            rule_note = "  " + tr("(rule {rule})", rule=step.rule)
        # The values are written with the names of their fields if that fits into the line, and otherwise without.
        wordings = (sentence(step, partial(written, detail=detail)) for detail in (Detail.NAMED, Detail.VALUES))
        yield f"{number:>4}  {fitting(wordings, WIDTH)}{rule_note}"


def printed_lines(printed: Mapping[int, str], most: int = 20) -> Iterator[str]:
    """Yield the last lines that the rules printed, each with the number of its step. Earlier lines are only counted."""
    lines: list[str] = []
    for step, text in printed.items():
        label = step or ""  # Output under step 0 belongs to no step.
        lines += [f"{label:>4}  {line}" for line in text.splitlines()]
    if lines:
        yield tr("It printed:")
    if len(lines) > most:
        omission = tr("... {count} lines before ...", count=len(lines) - most)
        advice = tr("Print less to see them.") if in_browser() else tr("With --again, grade shows them all.")
        yield f"     {omission} {advice}"
    yield from lines[-most:]


# -- the first failure -------------------------------------------------------------------------------------------------
# The first failure that a student reads must say why the code is wrong. Two kinds of tests differ in that respect:
#
# - A *requirement* is a property-based test. It fails with a minimal input and a reason, so it is shown first.
# - A *story* is a scripted run with lines such as ``expect p1 committed``. Such a line gives no reason, so the title
#   of the test and the comment on that line are added to its message.

JUDGES = frozenset({"keeps", "withstands"})  # the names of the functions that check a requirement
SAFETY = frozenset({"safety", "durability"})  # the rubrics whose tests are about safety

title: ContextVar[str] = ContextVar("title", default="")
"""The title of the test that is running, in the student's language. Empty outside the tests of a lesson."""


def is_requirement(test: object) -> bool:
    """Whether a pytest item is a property-based test, which it is if it calls one of the functions in `JUDGES`.

    This must be known before the test runs, so the names in its compiled code are inspected.
    """
    function = getattr(test, "function", None)  # Not every item of pytest is a Python function.
    code = getattr(function, "__code__", None)
    return code is not None and not JUDGES.isdisjoint(code.co_names)


def is_unsafe(error: BaseException, rubric: str) -> bool:
    """Whether this error shows a safety violation. `rubric` is the category of the test that raised it.

    A violated invariant always does, and a missed liveness goal never does. Any other failed check does only if its
    test is in a category such as "safety".
    """
    if getattr(error, "unsafe", False):  # The error may be of any class, and most lack this attribute.
        return True
    if type(error) not in (Refuted, AssertionError):
        return False  # For example, a rule that is missing or never ends has done no harm.
    finding = error.finding if isinstance(error, Refuted) else None
    # `refutes` says what has failed. It is "" or "expect" for a check of the test itself, and otherwise the name of an
    # invariant or of a liveness goal.
    if finding is not None and finding.refutes not in ("", "expect"):
        return finding.refutes in {invariant.name for invariant in finding.cast.invariants}
    return rubric in SAFETY


def in_its_story(error: BaseException | None, line: str) -> str:
    """Explain why a scripted test (a story) has failed at this `line` of its script.

    The sentence says what happened instead, and quotes the title of the test. For an unmet `expect` line, it also says
    what was expected.
    """
    reason = translated(str(error))
    if not isinstance(error, Unmet):  # `Unmet` means that an expectation of the script did not come true.
        reason = tr("the story does not go as written: {reason}", reason=reason)
    story = title.get()  # the title of the test that is running
    if not story:
        return reason
    if not isinstance(error, Unmet) or not error.claim:
        return tr('{found}, so the story "{story}" does not play out as written.', found=reason, story=story)
    comment = line.partition("  # ")[2].strip()  # It says why the story needs the claim.
    claim = f"{error.claim} ({translated(comment)})" if comment else error.claim
    return tr(
        '{found}, so the story "{story}" does not play out as written. It needs {claim} here.',
        found=translated(error.found),
        story=story,
        claim=claim,
    )
