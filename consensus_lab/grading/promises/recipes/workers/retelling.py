"""Tells the steps of a lost game that matter, in sentences, with the numbers of their rounds on the board.

Masters and workers read much, and a run ends when all are idle. So its last steps say little: the cause is a write or
a fault long before, or a read without a watch.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import IntEnum
from typing import Any, NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.grading.promises.recipes.game import Game
from consensus_lab.grading.promises.recipes.promise import Broken
from consensus_lab.grading.promises.recipes.report import Replay, Retold
from consensus_lab.grading.promises.recipes.run import READS, WRITES, Run
from consensus_lab.grading.promises.recipes.workers.cases import start_clause
from consensus_lab.grading.promises.recipes.workers.host import COUNT, Began, Chose, process_of
from consensus_lab.grading.promises.recipes.workers.promises import LEDGERS
from consensus_lab.grading.zookeeper_run import changes, fault_in, paths_of, request_in, watches_of
from consensus_lab.language.sentences import tr
from consensus_lab.sim import Crash, Deliver, Fire, Reset, Submit, World, WorldStep
from consensus_lab.zookeeper.simulation import messages as m

MOST_LINES, LAST_REQUESTS = 20, 5


class Kind(IntEnum):
    """What a line tells, the most important first."""

    FAULT = 0
    WORK = 1  # a task comes, or is given to choose or do
    WRITE = 2
    READ = 3  # or a write that is refused
    START = 4
    SETUP = 5  # an empty, persistent node at the top is created, or exists already


class GameLine(NamedTuple):
    step: int  # from 0
    kind: Kind
    text: str
    client: str = ""
    paths: tuple[str, ...] = ()


def retold(game: Game, replay: Replay) -> Retold:
    """The lines of a report, and the round of each step."""
    deck = Deck(replay.start, replay.steps)
    rounds = {number: at for at, one in enumerate(deck.rounds) for number in one.numbers}
    lines = sorted([*_of_steps(game.run, replay), *_of_notes(game.run, replay)], key=lambda line: line.step)
    is_of_count = isinstance(game.error, Broken) and str(game.error).startswith("COUNTED")
    chosen = _about_the_count(lines) if is_of_count else _most_telling(lines)
    chosen.sort(key=lambda line: (rounds[line.step], lines.index(line)))
    numbered = [f"{rounds[line.step]:>4}. {line.text}" for line in chosen]
    watches = [] if is_of_count else [f"    {watches_of(client, replay.world)}" for client in sorted(game.run.latest)]
    how = tr("What matters in this run, numbered as the board's {count} rounds:", count=deck.last)
    return Retold(how, [*numbered, *([tr("At the end:"), *watches] if watches else [])], rounds)


def _about_the_count(lines: list[GameLine]) -> list[GameLine]:
    """The faults, and all that touches /count or writes a result."""
    return [
        line
        for line in lines
        if line.kind is Kind.FAULT
        or COUNT in line.paths
        or (line.kind is Kind.WRITE and any(path.startswith("/results/") for path in line.paths))
    ][-MOST_LINES:]


def _most_telling(lines: list[GameLine]) -> list[GameLine]:
    """The last requests, and then by kind, the latest first. Of a client's reads of one node only the last counts."""
    requests = [line for line in lines if line.paths]
    last = [line for line in requests[-LAST_REQUESTS:] if line.kind is not Kind.SETUP or line is requests[-1]]
    reads = {(line.client, line.paths): line for line in lines if line.kind is Kind.READ}
    others = [line for line in lines if line.kind is not Kind.READ] + list(reads.values())
    return sorted(others, key=lambda line: (line not in last and line.kind, -line.step))[:MOST_LINES]


def _of_steps(run: Run, replay: Replay) -> Iterator[GameLine]:
    before = replay.start
    for number, step in enumerate(replay.steps):
        match step.choice:
            case Crash() | Reset() | Fire(timer=m.Expire()):
                yield GameLine(number, Kind.FAULT, f"✗ {fault_in(before, step)}")
            case Submit(to=client, request=m.Call(method=role)):
                yield GameLine(number, Kind.START, start_clause(client, role))
            case Deliver(sender=run.other, message=m.Create(path=path)) if path.count("/") == 2:
                comes = "the grader ({client}) creates the task {path}"
                yield GameLine(number, Kind.WORK, tr(comes, client=run.other, path=path))
            case Deliver(sender=client, message=request) if client != run.other and isinstance(request, READS + WRITES):
                line = _of_request(number, client, request, before, step)
                is_setup = request == m.Create(line.paths[0]) and line.paths[0].count("/") == 1
                yield line._replace(kind=Kind.SETUP) if is_setup else line
        before = step.world


def _of_request(number: int, client: str, request: Any, before: World, step: WorldStep) -> GameLine:
    changed = changes(before, step.world)
    kind = Kind.WRITE if changed else Kind.READ
    return GameLine(number, kind, request_in(before, step, client), client, (*paths_of(request), *changed))


def _of_notes(run: Run, replay: Replay) -> Iterator[GameLine]:
    """The calls of `choose` and `do`. The board does not know them, so each gets the round that led to it."""
    for logged, client, note in LEDGERS[run].notes:
        if logged > len(replay.ends):
            return
        named = {"client": client, "task": note.task}
        if isinstance(note, Chose):
            text = tr("{client} calls choose for {task}, and gets {worker}", worker=process_of(note.worker), **named)
        elif isinstance(note, Began):
            text = tr("{client} calls do for {task}", **named)
        else:
            text = tr("{client}'s do for {task} returns", **named)
        steps = range(replay.ends[logged - 1])
        yield GameLine(max((at for at in steps if replay.steps[at].choice.actor == client), default=0), Kind.WORK, text)
