"""One generated case: what a requirement says about it, and the message if it fails. `judge` shows how it is used."""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from itertools import groupby
from types import FrameType
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from consensus_lab.grading.exercise_checks import begin, perform
from consensus_lab.grading.failure import Failure, SavedRun
from consensus_lab.grading.findings import (
    Finding,
    NeverEnds,
    NotWritten,
    Refuted,
    failing,
    not_written,
    plain_reason,
    printed_lines,
)
from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.common_errors import it_raised
from consensus_lab.grading.reports import brief
from consensus_lab.kernel import Cast, Context
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import files_of
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.sim import RuleFailed
from consensus_lab.sim.pickers import Seeded
from consensus_lab.user_code.debugging import unnoticed

if TYPE_CHECKING:
    from hypothesis.strategies import SearchStrategy

    from consensus_lab.grading.promises.single_node import SingleNode


# The steps of a short case fit into one sentence. With more steps or more characters than these limits allow, the
# sentence has only the last step, and all steps are listed below it.
MOST_IN_A_SENTENCE = 4
LONGEST_STEPS = 130

Sentence = tuple[object, dict[str, object]]
"""A template for `tr` and the values of its placeholders. Most cases pass, so it is filled in only after a failure."""

WRONG_PLURAL = re.compile(r"^(with 1 (server|acceptor)|with the participant(?=s \w+($|, at )))s")
"""Matches a plural that stands for a single thing: "with 1 servers" and "with the participants p1".

The first group is the matched text without the s of the plural.
"""


class Broken(BaseException):
    """The student's code violates the property (the requirement) that a test checks.

    It does not inherit from Exception, so that no `except Exception` in the student's code or the server swallows it.
    The `demands` say what must happen instead, for the picture of a failure that has no `Trial` to keep them.
    Such a failure also brings its own `plain_reason`, which a screen shows in place of the `reason`.
    """

    def __init__(self, reason: object = "", *demands: due.Demand, plain_reason: str = "") -> None:
        super().__init__(reason)
        self.demands = demands
        self.plain_reason = plain_reason


class Picked(NamedTuple):
    """One recorded random choice of a property-based test."""

    place: str  # the function, line and instruction of the test that asked for it
    option: int  # the index of the option that was chosen


class Trial:
    """What a promise is given. `kind` is the student's class. With a `plan`, its picks are not drawn, but repeated.

    A trial stands for one generated case of a property-based test. The function that checks the property is called a
    promise or a requirement. The trial supplies the case's random values and records them, so that the case can be
    played again. It also collects a description of the case, from which `failure` builds the student's message.
    """

    def __init__(
        self, kind: type, rule: str, draw: Callable[[SearchStrategy[Any]], Any], plan: Sequence[Picked] | None = None
    ) -> None:
        self.kind: Any = kind  # the student's class
        self.rule = rule  # the tested method, as Class.method
        self.printed: dict[int, str] = {}  # what the student's code has printed, by step

        # What is needed to play the case again.
        self.played: tuple[Callable[..., object], dict[str, Any]] | None = None  # the requirement and its arguments
        self.picked: list[Picked] = []  # the results of `option`
        self.drawn: list[Any] = []  # the results of `draw`
        self._draw = draw
        self.draw_index: Callable[[int], int] | None = None  # if it is set, `option` asks this instead of `draw`
        self._plan = None if plan is None else list(plan)  # the picks that have not been repeated yet

        # The description of the case.
        self.clock: Callable[[], int] | None = None  # returns how many steps the case's run has taken so far
        self._case: Sentence = ("", {})
        self._steps: list[Sentence] = []
        self._numbers: list[int] = []  # for each of the `_steps`, its number in that run, or 0
        self._story: Callable[[], tuple[Cast, str] | None] | None = None  # see `show`

        # What the picture of a failure needs.
        self.demands: tuple[due.Demand, ...] = ()  # what the failed check has demanded
        self.reason = ""  # the sentences of that check
        self.why = ""  # those of them that explain the requirement, if the check gives them separately
        self.mistake = ""  # the plain sentence with which a screen begins, if the check gives one
        self.facts: list[str] = []  # replaces `facts_of_case`, if the node's state does not tell what matters
        # While a failing case is recorded, this function takes each step of the judged node.
        self.on_step: Callable[[SingleNode, Any, Context], None] | None = None

        # What `first_difference` needs to report an earlier step instead of the one that has failed.
        self.after_step: Callable[[SingleNode], None] | None = None  # is called after each step of the judged node
        self.earlier_failure: Trial | None = None  # the same case, ending with the step that the report is about

    def repeated(self) -> Trial:
        """A new trial that repeats this one's random values and picks. Drawing more raises StopIteration."""
        drawn_values = iter(self.drawn)
        return Trial(self.kind, self.rule, lambda pool: next(drawn_values), self.picked)

    # -- random values -------------------------------------------------------------------------------------------------

    def draw[T](self, pool: SearchStrategy[T]) -> T:
        """Draw one more value. The pool may depend on what has happened in the case so far."""
        value: T = self._draw(pool)
        self.drawn.append(value)
        return value

    def option(self, count: int, caller: FrameType, at_first: int | None = None) -> int:
        """Choose a random index below `count`, for `single_node.pick` and similar functions.

        The choice is recorded with its place in the code of the `caller`. After a failure, the grader looks for a
        simpler case by changing one such choice at a time. With `at_first`, only that search varies the choice, and
        a new case always gets this index.
        """
        place = f"{caller.f_code.co_qualname}:{caller.f_lineno}:{caller.f_lasti}"
        if self._plan is not None:  # This case repeats recorded choices.
            option = _take_planned_option(self._plan, place, count)
        elif at_first is not None:
            option = at_first
        elif self.draw_index is not None:
            option = self.draw_index(count)
        else:
            option = self._draw(indices(count))
        self.picked.append(Picked(place, option))
        return option

    # -- describing the case -------------------------------------------------------------------------------------------

    @property
    def length(self) -> int:
        """The number of steps that a student would have to read."""
        return len(self._steps)

    @property
    def case_text(self) -> str:
        """What the requirement has last said with `given`."""
        return _formatted(self._case)

    def step_texts(self) -> list[str]:
        return [_formatted(step) for step in self._steps]

    def given(self, case: str, /, **values: object) -> None:
        """Describe the case in words that can follow "RULE fails": ``with 3 servers``, ``for the path /a``."""
        self._case = (case, values)

    def step(self, step: object, /, **values: object) -> None:
        """Say what happens next, as a clause: ``c1 deletes /a``. It is turned into text only if the case fails."""
        self._steps.append((step, values))
        # Note how many steps the simulator has taken, so that the message can number this step as its trace does.
        self._numbers.append(self.clock() if self.clock else 0)

    def show(self, story: Callable[[], tuple[Cast, str] | None]) -> None:
        """Offer a way to replay this case in the simulator, so that a student can step through it if it fails.

        `story` returns the nodes and the script for that, or None. It is called only for the smallest failure.
        """
        self._story = story

    # -- judging the case ----------------------------------------------------------------------------------------------

    def require(
        self,
        holds: object,
        otherwise: str,
        /,
        *demands: due.Demand,
        must: str = "",
        plainly: object = "",
        **values: object,
    ) -> None:
        """Fail the case unless `holds` is true. `otherwise` says what happened, and then why that is bad.

        The `demands` say what must happen instead, for the picture of the failure; see the module `due`.
        `must` says that in a clause, such as "deletes {path}". It is a template with the same values.
        """
        if not holds:
            self.fail(otherwise, *demands, must=must, plainly=plainly, **values)

    def fail(
        self, what: str, /, *demands: due.Demand, must: object = "", plainly: object = "", **values: object
    ) -> NoReturn:
        """Fail the case. `what` says what happened, and then why that is bad.

        If `what` is hard to read, say the mistake `plainly` as well, in one translated sentence. A screen then shows
        that sentence, followed by the value `why`.
        """
        self.mistake = str(plainly)
        self.demands = (*demands, due.does(tr(str(must), **values))) if must else demands
        self.reason = tr(what, **values)
        self.why = str(values.get("why", ""))
        raise Broken(self.reason)

    def fail_plainly(self, mistake: str, why: str, *demands: due.Demand, evidence: str = "") -> NoReturn:
        """Fail the case with sentences that are already translated. A screen draws the `evidence`, and omits it."""
        self.mistake = mistake
        self.why = why
        self.demands = demands
        self.reason = joined([mistake, why, evidence])
        raise Broken(self.reason)

    def returns(self, result: object, *kinds: type) -> None:
        """Fail the case unless the rule's result has one of these types."""
        if isinstance(result, kinds):
            return
        type_names = ["None" if kind is type(None) else kind.__name__ for kind in kinds]
        expected = " | ".join(type_names)
        self.demands = (due.returns(due.Words(tr("a value of type {kind}", kind=expected))),)
        if result is None:
            raise Broken(tr("it returned nothing, but its caller needs {kind}. Is a return missing?", kind=expected))
        raise Broken(tr("it returned {result}, but its caller needs {kind}.", result=brief(result), kind=expected))

    # -- the message for a failure -------------------------------------------------------------------------------------

    def failure(self, error: BaseException) -> Refuted:
        """Return the exception that the test should raise, given that this case has ended with this error.

        Its message has the reason in the first line. Indented lines follow with the case, the steps of a long case,
        what the student's code has printed, and the command that opens the case on the screen.
        """
        if isinstance(error, Refuted):
            return error
        cause = error
        if isinstance(error, RuleFailed) and error.__cause__:
            cause = error.__cause__
        if isinstance(cause, NotImplementedError):
            return not_written(cause, self._describe_case())

        if isinstance(cause, Broken):
            reason = str(cause)
        else:
            student_files = files_of(vars(self.kind).values())
            reason = it_raised(cause, student_files)
        headline = plain_reason(reason, self.rule)
        case = self._describe_case()
        case_line = failing(self.rule, case) if case else ""

        failure = Failure.of(headline)._replace(
            has_raised=not isinstance(cause, Broken),
            case=case_line,
            account=tuple(self._numbered_steps()),
            printed=tuple(printed_lines(self.printed)),
        )
        if isinstance(cause, Broken) and self.mistake:
            failure = failure._replace(plain_reason=joined([self.mistake, self.why]))
        is_endless = isinstance(cause, TimeLimit | MemoryError)
        if not is_endless:  # saving a trace runs the student's code again, which would hang again
            failure = failure._replace(run=self._save_trace(joined([failure.plain_reason or headline, case_line])))

        error_class = NeverEnds if is_endless else Refuted
        refuted = error_class(failure, case=self)
        refuted.__context__ = error  # `grading.runner.control` reads the original error
        return refuted

    def _describe_case(self) -> str:
        """Return the words that follow "RULE fails", such as ``with 3 servers, when s2 sends Vote()``."""
        case = self.case_text
        steps = self.step_texts()
        if self._is_long():
            when = tr("in the last of the steps below, when {last}", last=steps[-1])
        elif steps:
            when = tr("when {steps}", steps=tr(", then ").join(_merge_repeats(steps)))
        else:
            when = ""
        if case and when:
            return tr("{case}, {steps}", case=case, steps=when)
        if case or when:
            return case or when
        has_node = self._story is not None  # A test without a node has no steps at all.
        return tr("before the first step") if has_node else ""

    def _is_long(self) -> bool:
        """Whether the steps are too many or too long for one sentence."""
        steps = _merge_repeats(self.step_texts())
        if len(steps) > MOST_IN_A_SENTENCE:
            return True
        characters = sum(len(step) for step in steps)
        return len(steps) > 1 and characters > LONGEST_STEPS

    def _numbered_steps(self) -> Iterator[str]:
        """Yield a line for each step of a long case, and nothing for a short case.

        Each step gets its number in the saved trace, or a dash if it has none. Counting the lines from 1 would confuse
        a student who then opens that trace.
        """
        if not self._is_long():
            return
        numbered_steps = zip(self._numbers, self.step_texts(), strict=True)
        for step, repeats in groupby(numbered_steps, key=lambda numbered_step: numbered_step[1]):
            numbers = [number for number, _ in repeats]
            # Three or more equal steps become one text, such as "s2 sends Vote(), 3 times".
            texts = _merge_repeats([step] * len(numbers))
            if len(texts) < len(numbers):
                numbers = [numbers[-1]]  # a line for several repeats gets the number of the last one
            for number, text in zip(numbers, texts, strict=True):
                yield f"{number or '-':>4}  {text}"

    def _save_trace(self, headline: str) -> SavedRun | None:
        """Replay this case in the simulator, and save its trace.

        Returns None if the test has offered no script with `show`, or if that cannot be played or saved.
        """
        story = self._story() if self._story else None
        if story is None:
            return None
        cast, script = story
        with suppress(Refuted, OSError, BadInput):
            picker = Seeded(1)
            with unnoticed():
                stage = begin(cast, picker)
                with suppress(ScriptError):
                    perform(stage, script)
            steps = tuple(stage.steps)
            # `keep` saves the trace. For every `kind` but NotWritten, it puts the method's name before the caption. Our
            # headline has that name already, so we pass NotWritten although the method is written.
            finding = Finding(claim=headline, how="", cast=cast, picker=picker, steps=steps, kind=NotWritten)
            trace_file = finding.keep()

            opening_step = len(steps)
            if self.clock and self._is_long():
                opening_step = min(self._numbers[-1], len(steps))  # the last step that the message lists
            return SavedRun.at(trace_file, opening_step)
        return None


@cache
def indices(count: int) -> SearchStrategy[int]:
    """The pool from which a pick among `count` options is drawn."""
    from hypothesis.strategies import sampled_from  # Recorded cases don't wait for this slow import.

    return sampled_from(range(count))


def _take_planned_option(plan: list[Picked], place: str, count: int) -> int:
    """Remove the plan's next pick at this place, and return its option. If none is left, return the first option."""
    for index, picked in enumerate(plan):
        if picked.place == place:
            del plan[index]
            # While a case shrinks, there may be fewer options than when the plan was recorded.
            return min(picked.option, count - 1)
    return 0


def _merge_repeats(steps: list[str]) -> list[str]:
    """Replace a step that occurs more than twice in a row with one text, such as ``s2 sends Vote(), 3 times``."""
    merged = []
    for step, group in groupby(steps):
        repeats = list(group)
        if len(repeats) > 2:
            merged.append(tr("{step}, {count} times", step=step, count=len(repeats)))
        else:
            merged += repeats
    return merged


def _formatted(sentence: Sentence) -> str:
    """Translate a sentence and fill in its values. A wrong plural is corrected, as in "with 1 servers"."""
    template, values = sentence
    if not template:
        return ""
    return WRONG_PLURAL.sub(r"\1", tr(str(template), **values))
