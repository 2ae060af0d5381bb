"""Reports a game (test run) in which a recipe has failed: the method, the case, what happened, and why that is bad.

The game is also played again in the general simulator, a `World`, so that the student can open it on the screen.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import NoReturn
from weakref import WeakKeyDictionary

from consensus_lab.grading.failure import Failure
from consensus_lab.grading.findings import Finding, NeverEnds, Refuted, not_written, plain_reason
from consensus_lab.grading.promises.trial import Broken
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.lines import MARGIN, repeated
from consensus_lab.presentation.comparison import Section
from consensus_lab.sim.pickers import Seeded
from consensus_lab.sim.printing import Printed
from consensus_lab.user_code.breakpoints import breakpoints
from consensus_lab.user_code.debugging import unnoticed
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.zookeeper.teaching.exercises.recipes.game import Game
from consensus_lab.zookeeper.teaching.exercises.recipes.lost_game import LostGame, uncaught_error_plainly, what_happened
from consensus_lab.zookeeper.teaching.exercises.recipes.replay import Replay, is_final
from consensus_lab.zookeeper.teaching.simulation.cast import cast

# A run is described in clauses such as "c1 calls add(5)". Of more than MOST_CLAUSES, we show only the first and last.
MOST_CLAUSES = 8
FIRST_CLAUSES = 4
LAST_CLAUSES = 3

Retell = Callable[[Game, Replay], list[Section]]
"""A function that describes a lost game in place of the usual lines and panels. Text and picture both show this."""


def _as_text(sections: Sequence[Section]) -> Iterator[str]:
    for section in sections:
        yield section.heading
        for item in section.items:
            yield f"{item.label:>{MARGIN - 1}} {item.text}"


@dataclass(frozen=True)
class _CaseFinding(Finding):
    """The report of a failed test run. If there are `sections`, they replace the usual list of the run's steps."""

    sections: tuple[Section, ...] = ()

    def _trail(self) -> Iterable[str]:
        return _as_text(self.sections) if self.sections else super()._trail()


def refute(game: Game, rule: str, retell: Retell | None) -> NoReturn:
    """Fail the test with the report for a game that the recipe has lost. Raises Refuted, or NotWritten.

    `rule` is the name of the method that the report blames. `retell` may describe the run in its own way.
    """
    __tracebackhide__ = True
    error = game.error
    assert error is not None
    case_in_words = _describe_case(game.run.clauses)
    if isinstance(error, NotImplementedError):
        raise not_written(error, case_in_words) from None
    reason = what_happened(error, game.recipe_class) + _class_state_warning(game.recipe_class)

    # Repeat the game in the general simulator, whose steps the report lists and the screen can open.
    client_count = len(game.run.clients) + 1  # The grader's own client counts, too.
    replayed_cast = cast(client_count, recipe=game.recipe_class, caller=game.requirement.caller)
    replay = Replay(replayed_cast)
    # `Printed` files the recipe's output by the running step, and `rule_limit` stops an endless loop.
    with Printed(lambda: len(replay.steps) + 1) as printed, rule_limit(), breakpoints():
        # If the last step has used up the time or the memory, we leave it out, because it would do so again.
        replay.play(game.run, with_last_step=not is_final(error))
    if not _is_repeatable(replay, game):
        raise _without_run(error, game, plain_reason(reason, rule)) from None

    heading = tr("The smallest case that the adversary found, as a run:")
    error_class = NeverEnds if is_final(error) else Refuted
    steps = tuple(replay.steps)
    when = tr("when {steps}", steps=case_in_words)
    finding = _CaseFinding(
        claim=reason,
        how=heading,
        cast=replayed_cast,
        picker=Seeded(1),
        steps=steps,
        kind=error_class,
        rule=rule,
        when=when,
        plain_claim=_plain_claim(error, game.recipe_class),
    )
    if retell and steps:  # the caller has its own way to describe the run
        with breakpoints():
            finding = replace(finding, how="", sections=tuple(retell(game, replay)))
    finding = replace(finding, printed=printed.text, grader=game.run.other)  # `other` is the grader's own client
    finding.refute(LostGame(game, finding.sections))  # raises the error; `grade --again` can repeat this game


def _is_repeatable(replay: Replay, game: Game) -> bool:
    """Whether a second replay takes the same steps. If not, the first one was not the run that has failed either."""
    second = Replay(replay.start.cast)
    with unnoticed(), rule_limit():  # `unnoticed` hides what the recipe prints this time
        second.play(game.run, with_last_step=not is_final(game.error))
    return [step.choice for step in second.steps] == [step.choice for step in replay.steps]


def _without_run(error: BaseException, game: Game, reason: str) -> Refuted:
    """The failure of a recipe whose run cannot be reproduced, so that a picture might contradict the verdict."""
    why_no_run = tr("No run is shown, because your code acts differently each time, as it does if it reads a clock.")
    failure = Failure.of(reason)._replace(
        plain_reason=_plain_claim(error, game.recipe_class),
        advice=why_no_run,
        has_raised=not isinstance(error, Broken),
    )
    return NeverEnds(failure) if is_final(error) else Refuted(failure)


def _plain_claim(error: BaseException, recipe_class: type) -> str:
    """What a screen shows in place of the reason. Empty if the failed check has no plainer words."""
    verdict = error.plain_reason if isinstance(error, Broken) else uncaught_error_plainly(error, recipe_class)
    return verdict + _class_state_warning(recipe_class) if verdict else ""


def _describe_case(all_clauses: list[str]) -> str:
    """Join the clauses as in "A, B (3 times) and C". If there are too many, leave out those in the middle."""
    clauses = []
    for clause, repetitions in groupby(all_clauses):
        clauses.append(repeated(clause, len(list(repetitions))))
    if len(clauses) > MOST_CLAUSES:
        left_out = len(clauses) - FIRST_CLAUSES - LAST_CLAUSES
        clauses[FIRST_CLAUSES:-LAST_CLAUSES] = [tr("{count} more things happen", count=left_out)]

    *earlier, last = clauses
    if not earlier:
        return last
    joined = earlier[0]
    for clause in earlier[1:]:
        joined = tr("{one}, {other}", one=joined, other=clause)
    return tr("{first} and {last}", first=joined, last=last)


# -- recipes that keep state in their class ----------------------------------------------------------------------------
# What a recipe stores in its class outlives a game. A later game may fail because of it, and the reported case may then
# not fail when it is played alone. The report warns of that.

_INITIAL_ATTRIBUTES: WeakKeyDictionary[type, dict[str, str]] = WeakKeyDictionary()


def remember_class_attributes(recipe_class: type) -> None:
    """Remember the attributes that a class has before its first game."""
    _INITIAL_ATTRIBUTES.setdefault(recipe_class, _attributes_as_text(recipe_class))


def _attributes_as_text(recipe_class: type) -> dict[str, str]:
    """Return the `repr` of each attribute, which also reveals a list or dict that was changed in place."""
    return {name: repr(value) for name, value in vars(recipe_class).items() if not name.startswith("__")}


def _class_state_warning(recipe_class: type) -> str:
    """Return sentences to append to the report if the recipe has changed its class, and otherwise ""."""
    initial = _INITIAL_ATTRIBUTES.get(recipe_class, {})
    for name, value in _attributes_as_text(recipe_class).items():
        if initial.get(name) != value:
            return " " + tr(
                "It stores {name} in its class, so all objects share it, including objects from earlier cases with "
                "other nodes. This case may not fail on its own.",
                name=name,
            )
    return ""
