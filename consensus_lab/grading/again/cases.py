"""The kinds of cases. Each is a function that plays the student's code once, and says what happened."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.rerun import Verdict, no_longer_fails, rerun, still_fails, verdict_on, who_waits
from consensus_lab.kernel import Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.trace import read
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.debugging import own_steps
from consensus_lab.sim import WorldStep
from consensus_lab.sim.printing import Printed

if TYPE_CHECKING:
    from consensus_lab.grading.promises.trial import Picked


class Played(NamedTuple):
    """A case has `steps` of a world, or `sentences`. What was `printed` is listed by their numbers."""

    verdict: Verdict
    printed: Mapping[int, str]
    steps: Sequence[WorldStep] = ()
    sentences: Sequence[str] = ()
    waiting: str = ""  # the node of a stall
    numbers: Mapping[int, int] = {}  # the steps of those sentences that the report and the screen count


Case = Callable[[], Played]


def case_of(failure: Refuted, trace: str) -> Case | None:
    """The case that a judge has left in its failure. `trace` is the text of its run."""
    match failure.case:
        case Cast() as cast:
            return partial(recorded_run, cast, trace)
        case (Cast() as cast, beats, seed):
            return partial(scripted_run, cast, beats, seed)
        case object(kind=kind, promise=promise, moves=moves):
            return partial(game, kind, promise, moves)
        case object(kind=kind, rule=rule, played=(promise, values), drawn=drawn, picked=picked):
            return partial(rule_case, kind, rule, partial(promise, **values), drawn, picked)
    return None


def recorded_run(cast: Cast, trace: str) -> Played:
    """The cast is that of the test, which may claim more than the one that the trace names."""
    record = read(trace)
    run = rerun(record, cast)
    return Played(verdict_on(run), run.printed, run.trace[: len(record.lines)], waiting=who_waits(run))


def scripted_run(cast: Cast, beats: str, seed: int) -> Played:
    from consensus_lab.grading.exercise_checks import judged_script

    stage, printed, finding = judged_script(cast, beats, seed)
    return Played(still_fails(finding.headline) if finding else no_longer_fails(), printed.text, stage.steps)


def game(kind: type, promise: Any, moves: list[Any]) -> Played:
    from consensus_lab.grading.promises.recipes.game import Game
    from consensus_lab.grading.promises.recipes.report import what_happened

    played = Game(kind, promise)
    with Printed(lambda: len(played.run.clauses)) as printed:
        played.play(moves)
    verdict = still_fails(what_happened(played.error, kind)) if played.error else no_longer_fails()
    return Played(verdict, printed.text, sentences=played.run.clauses)


def rule_case(kind: type, rule: str, promise: Callable[..., object], drawn: list[Any], plan: list[Picked]) -> Played:
    """The case ends where the promise wants more values than it had drawn when it failed."""
    from consensus_lab.grading.promises.trial import Broken, Trial

    sentences: list[str] = []
    numbers: dict[int, int] = {}

    class Told(Trial):
        def given(self, case: str, /, **values: object) -> None:
            super().given(case, **values)
            sentences.append(tr(case, **values))

        def step(self, step: object, /, **values: object) -> None:
            super().step(step, **values)
            sentences.append(tr(str(step), **values))
            numbers[len(sentences)] = self._numbers[-1]

        def now(self) -> tuple[int, str] | None:
            told = {step: sentences[at - 1] for at, step in numbers.items()}
            return (self.clock(), told.get(self.clock(), "…")) if self.clock else None

        def show(self, story: object) -> None:
            """To make its trace would run the rule again."""

    def draws() -> Iterator[Any]:
        yield from drawn
        raise GeneratorExit

    left, verdict = draws(), no_longer_fails()
    trial = Told(kind, rule, lambda pool: next(left), plan)
    own_steps.set(trial.now)
    with Printed(lambda: len(sentences)) as printed, suppress(GeneratorExit):
        try:
            promise(trial)
        except (Exception, Broken, SystemExit, TimeLimit) as error:
            verdict = still_fails(str(trial.failure(error)).partition("\n")[0])
    return Played(verdict, printed.text, sentences=sentences, numbers=numbers)
