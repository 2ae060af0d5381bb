"""What the adversary tries against masters and workers: calm runs, each single fault at each point, and then chance."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial

from consensus_lab.grading.projects.runs import seed_offset
from consensus_lab.grading.promises.recipes.adversary import always_lost, by_chance, first_lost
from consensus_lab.grading.promises.recipes.game import ClientMove, Game
from consensus_lab.grading.promises.recipes.promise import ODDITIES, Act, Dice
from consensus_lab.grading.promises.recipes.report import refute
from consensus_lab.grading.promises.recipes.run import READS, WRITES, Step
from consensus_lab.grading.promises.recipes.workers.cases import Case, Costs, Trouble
from consensus_lab.grading.promises.recipes.workers.host import MASTER
from consensus_lab.grading.promises.recipes.workers.promises import is_working
from consensus_lab.grading.promises.recipes.workers.retelling import retold

MOST_POINTS = 60
"""Of a longer run only the writes and some other points get a fault, so that a talkative program is graded in time."""


def withstands(program: type, trouble: Trouble, runs: int) -> None:
    """Judge a student's class under this trouble, with so many random `runs`. Raises Refuted and NotWritten."""
    __tracebackhide__ = True
    _wins(program, _games(program, trouble, runs))


def is_thrifty(program: type) -> None:
    """Judge what a task and a change of the master cost. Raises Refuted and NotWritten."""
    __tracebackhide__ = True
    _wins(program, (Game(program, case).play((), case.acts) for case in (Costs(1), Costs(30))))


def _wins(program: type, games: Iterator[Game]) -> None:
    """A failure names the class and no method: the mistake of a master often shows in a worker."""
    __tracebackhide__ = True
    if lost := first_lost(program, games):
        refute(lost, program.__name__, retold)


def _games(program: type, trouble: Trouble, runs: int) -> Iterator[Game]:
    case = Case(trouble, Dice(0, 0, ODDITIES))
    game = partial(Game, program, case)
    yield game().play((), [*case.starts, *case.tasks])
    yield game().play(case.tasks, case.starts)
    yield _with_slow_work(game(), [*case.starts, *case.tasks])
    yield _with_slow_work(game(), [*case.tasks, *case.starts])
    if trouble.losses:
        yield from _each_fault(program, case)
    if trouble.losses and not trouble.mortal:
        yield from (always_lost(game(), requests) for requests in (WRITES, READS))
    yield from by_chance(program, partial(Case, trouble), trouble.losses, runs, seed_offset())


def _with_slow_work(game: Game, acts: Iterable[Act]) -> Game:
    """No `do` returns before all acts have happened, and all else is calm. Then they return at the same time."""
    for act in acts:
        game.move(act)
        _calm_but_for_work(game)
    return game.play(())


def _calm_but_for_work(game: Game, without: str = "") -> None:
    """As `Game.calm`, but a worker that is in `do` stays there."""
    game.calm(without, lambda client: not is_working(game.run.latest[client]))


def _each_fault(program: type, case: Case) -> Iterator[Game]:
    """One task is done calmly. Then the same again for each step, with a fault in its place.

    The victim stands still while the others go on and a second task comes. A third shows whether it is back in order.
    After a master's fault the work is slow, so that the next master finds tasks that are under way.
    """
    first, second, third = case.tasks[:3]
    calm = Game(program, case).play((), [*case.starts, first])
    mortal = case.trouble.mortal[-1:]  # the roles before it had their turn in an earlier stage
    steps = (Step.CRASH, Step.EXPIRE) if mortal else (Step.LOSE_ANSWER, Step.LOSE_REQUEST)
    points = [(place, move.client) for place, move in enumerate(calm.moves) if isinstance(move, ClientMove)]
    points += [(len(calm.moves), client) for client in calm.run.latest]
    points = [(place, client) for place, client in points if not mortal or case.roles[client] in mortal]
    go_on = _calm_but_for_work if mortal == (MASTER,) else Game.calm
    every = 1 + len(points) // MOST_POINTS
    for place, victim in (each for at, each in enumerate(points) if at % every == 0 or each[0] in calm.writes):
        for step in steps if mortal or place in calm.writes else steps[:1]:
            before = calm.moves[:place]
            game = Game(program, case).make([*before, ClientMove(step, victim)])
            for act in (each for each in (*case.starts, first, second) if each not in before):
                go_on(game, victim)
                game.move(act)
            go_on(game, victim)
            yield game.play((), [third])
