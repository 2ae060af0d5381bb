"""What the adversary tries against masters and workers: calm runs, each single fault at each point, and then chance."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial
from itertools import product

from consensus_lab.grading.projects.runs import seed_offset
from consensus_lab.grading.promises.recipes.adversary import always_lost, by_chance, first_lost
from consensus_lab.grading.promises.recipes.game import ClientMove, Game
from consensus_lab.grading.promises.recipes.promise import ODDITIES, Act, Dice
from consensus_lab.grading.promises.recipes.report import refute
from consensus_lab.grading.promises.recipes.run import READS, WRITES, Run, Step
from consensus_lab.grading.promises.recipes.workers.cases import Case, Costs, Trouble
from consensus_lab.grading.promises.recipes.workers.host import ECHO, MASTER
from consensus_lab.grading.promises.recipes.workers.promises import is_working
from consensus_lab.grading.promises.recipes.workers.retelling import retold

MOST_POINTS = 60
"""Of a longer run only the writes and some other points get a fault, so that a talkative program is graded in time."""
IN_A_ROW = 12
ODD_TASKS = {"t1": ECHO, "t10": ECHO + b" \xff\0:,|/\n", " a:b,c;d|e=f@g#h_i-j.k+l~'\"\\ ": b"job", "t": b""}
"""Names, data and results that are empty, begin alike, or contain whatever a program may use as a separator."""
STATUS_WORDS = ("idle", "IDLE", "free", "FREE", "ready", "busy", "done", "none", "None", "null", "0", "-")
"""Valid names of tasks, which a program may also use to say that a worker has none."""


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
    game = partial(Game, program, case := Case(trouble, Dice(0, 0, ODDITIES)))
    yield game().play((), [*case.starts, *case.tasks])
    yield game().play(case.tasks, case.starts)
    odd: list[Act] = [partial(case.submits, task=name, data=data) for name, data in ODD_TASKS.items()]
    for acts in ([*case.starts, *case.tasks], [*case.tasks, *case.starts], [*case.starts, *odd]):
        yield _with_slow_work(game(), acts)
    for word in STATUS_WORDS if trouble == Trouble() else ():
        yield game().play((), [*case.starts, partial(case.submits, task=word, data=b"job")])
    yield from _each_fault(program, case) if trouble.losses else ()
    if trouble.losses and not trouble.mortal:
        yield from (always_lost(game(), requests) for requests in (WRITES, READS))
    yield from by_chance(program, partial(Case, trouble), trouble.losses, runs, seed_offset())
    yield from (_comings_and_goings if trouble.mortal else _each_write_thwarted)(program, case)


def _comings_and_goings(program: type, case: Case) -> Iterator[Game]:
    """What a process knows gets stale: it regains its role in a later session, or a worker crashes while it reads."""
    acts, victims = list(case.starts), [each for each in case.clients if case.roles[each] == case.trouble.mortal[-1]]
    for at, victim in enumerate(victims[:2] * 4, 1):
        acts += [partial(case.submits, task=f"t{at}", data=b"job"), partial(Run.take, step=Step.EXPIRE, client=victim)]
    yield _with_slow_work(Game(program, case), acts)
    yield Game(program, case).play((), acts)  # a worker that stays in `do` never gets a second session to lose
    unnoticed = _with_slow_work(Game(program, case), case.starts)
    for victim in victims:  # all come back under new names before the master looks again
        unnoticed.make([ClientMove(Step.EXPIRE, victim)]).calm("c1")
    yield unnoticed.play((), case.tasks)
    moves = _with_slow_work(Game(program, case), [*case.starts, *case.spares, case.tasks[0]]).moves
    for (victim, slow), steps in product([("c1", "c2"), ("c2", "c1")] * ("c1" in victims), range(IN_A_ROW)):
        _calm_but_for_work(game := Game(program, case).make([*moves, case.tasks[1]]))
        game.make([ClientMove(Step.CRASH, victim), case.tasks[2], *[ClientMove(Step.GO_ON, slow)] * steps])
        game.calm(slow)  # one of three masters is gone, and the first that remains stalls while all others go on
        yield game.play(())
    places = [at for at, move in enumerate(moves) if move == (Step.GO_ON, "c1") and case.tasks[0] in moves[:at]]
    for place, victim in product(places[:MOST_POINTS], () if "c1" in victims else victims):
        yield _with_slow_work(Game(program, case).make(moves[:place]), [ClientMove(Step.CRASH, victim)])


def _each_write_thwarted(program: type, case: Case) -> Iterator[Game]:
    """Each write of a calm run is lost many times in a row. Without losses, a whole task overtakes it each time."""
    calm, loses = Game(program, case).play((), acts := [*case.starts, case.tasks[0]]), case.trouble.losses
    for place, move in enumerate(calm.moves):
        if place in calm.writes and isinstance(move, ClientMove) and (loses or acts[-1] in calm.moves[:place]):
            game, victim, turn = Game(program, case).make(calm.moves[:place]), move.client, 1
            kind = type(game.run.next_request(victim))
            while game.error is None and turn <= IN_A_ROW and victim in game.run.busy():
                if isinstance(game.run.next_request(victim), kind):
                    task = partial(case.submits, task=f"t{(turn := turn + 1)}", data=b"job")
                    game.make([ClientMove(Step.LOSE_REQUEST, victim) if loses else task]).calm(victim)
                game.move(move)
            yield game.play((), acts)


def _with_slow_work(game: Game, acts: Iterable[ClientMove | Act]) -> Game:
    """No `do` returns before all acts have happened, and all else is calm. Then they return at the same time."""
    for act in acts:
        _calm_but_for_work(game.make([act]))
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
