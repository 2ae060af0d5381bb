"""Finds the folds with which a saved branch opens with the rounds that it had."""

from collections.abc import Sequence

from consensus_lab.board.deck import Deck
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.narrator.rounds import Round
from consensus_lab.scenarios.narration import Fold
from consensus_lab.sim import Impossible, RuleFailed, WorldStep
from consensus_lab.user_code.time_limit import rule_limit


def folds_to_save(deck: Deck) -> dict[int, Fold]:
    """The folds for the scenario file of this run.

    Such a file has no times, and its reader does not know which rounds a branch has repeated from its story. So a few
    rounds would come out differently. We mark where such a round begins and ends, and fold it if that is not enough.
    """
    steps = _without_times(deck)
    telling = deck.telling.not_followed()._replace(folds=deck.folds, own_steps_from=None, step_count=len(deck.steps))
    while steps:
        at = _first_other_round(deck, Deck(deck.start, steps, telling).rounds)
        if at is None:
            break
        numbers = deck.rounds[at].numbers
        start, end = numbers[0], numbers[-1] + 1
        folds = {cursor: Fold(detail=telling.detail_at(cursor)) for cursor in (start, end)} | dict(telling.folds)
        if folds == telling.folds:
            folds[start] = folds[start]._replace(sentence=deck.sentence(at))
        if folds == telling.folds:
            break
        telling = telling._replace(folds=folds)
    return dict(telling.folds)


def _without_times(deck: Deck) -> list[WorldStep]:
    """The same choices, each as early as it is possible. Empty if that fails, which whoever saves them will report."""
    steps = []
    world = deck.start
    try:
        with rule_limit():
            for original in deck.steps:
                step = world.step(original.choice)
                steps.append(step)
                world = step.world
    except Impossible, RuleFailed, TimeLimit:
        return []
    return steps


def _first_other_round(deck: Deck, reopened: Sequence[Round]) -> int | None:
    """The first round of the branch that has other steps in the file."""
    for at, (round_, other) in enumerate(zip(deck.rounds, reopened, strict=False)):
        if round_.numbers != other.numbers:
            return at if round_.on_branch else None
    return None
