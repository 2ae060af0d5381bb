"""Finds the student's lines that have made the decisive calls of a lost game, for the picture of the failure.

The game is played once more after its verdict, with a tracer for each client. A recipe runs its lines again and again,
so we show each line as it ran last. The blamed client comes first, but the mistake may be in a line that only another
client has run, such as the one that should have woken it. A condition that has made the blamed client wait may have
been right for that client, so we also show what it was for the client that came to it last.
"""

import ast
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress
from enum import Enum
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.grading.pictures.expressions import outermost
from consensus_lab.grading.pictures.outline import calculates
from consensus_lab.grading.pictures.own_code import Statement
from consensus_lab.grading.pictures.paths import PathTracer, Visit
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import CodePath, PathLine
from consensus_lab.user_code.time_limit import time_limit
from consensus_lab.zookeeper.teaching.exercises.pictures import shortened
from consensus_lab.zookeeper.teaching.exercises.recipes.game import Game
from consensus_lab.zookeeper.teaching.exercises.recipes.replay import is_final
from consensus_lab.zookeeper.teaching.exercises.recipes.work import WorkFailed

MOST_LINES = 12
FEW_LINES = 4
"""A shorter path gets further runs of the same lines, such as the calls of a method of one line with other names."""
LINES_BEFORE_OTHERS = 3
"""The lines of the blamed client have this head start over those of the other clients."""
PATIENCE = 1.0  # seconds of CPU time, which leaves some for the rest of the picture


class _ClientTracer(PathTracer):
    longest_value = 72  # enough for the names of three clients that wait for a lock
    most_lines_traced = 5_000  # A client that polls takes 200 steps before it fails.
    most_calls_traced = 200_000

    def outcome_of_error(self, kind: type[BaseException]) -> str:
        # A recipe must cope with any error of its callback, so the name of the grader's own would mislead.
        return tr("raises an error") if kind is WorkFailed else super().outcome_of_error(kind)


class _Ran(NamedTuple):
    """A line that a client has run."""

    client: str
    place: int  # among the lines of all clients
    visit: Visit


def path_of_game(game: Game, files: Sequence[Path]) -> CodePath:
    """The lines in the student's `files` that explain a lost game. There are none if the game cannot be repeated."""
    if is_final(game.error):  # The last step would use up the time or the memory again.
        return CodePath()
    history: list[_Ran] = []
    with suppress(Exception, TimeLimit), time_limit(PATIENCE):
        history = _history(game, files)
    blamed = game.checked_call.client if game.checked_call else ""
    ranked = _by_importance(history, blamed, is_stuck=game.check == "waiting")[:MOST_LINES]
    if not ranked:
        return CodePath()

    known: dict[tuple[str, str], Statement] = {}  # the line that has first shown each value
    lines = []
    for ran in sorted(ranked, key=lambda ran: ran.place):
        line = _line_of(ran, known)._replace(rank=ranked.index(ran))
        if game.check == "waiting" and ran.client == blamed and ran.visit.is_waiting:
            line = line._replace(outcome=tr("still waiting here"))
        lines.append(line)
    return CodePath(tr("The main lines of your code that ran"), tuple(lines))


# -- playing the game again --------------------------------------------------------------------------------------------


def _history(game: Game, files: Sequence[Path]) -> list[_Ran]:
    """All lines that the clients run in a repeat of the game. Empty if that repeat does not fail in the same way."""
    again = Game(game.recipe_class, game.requirement)
    tracers = {name: _ClientTracer(files, _value_text) for name in again.run.clients}
    places: dict[Visit, int] = {}
    for name, client in again.run.clients.items():
        vars(client)["tell"] = _traced(client.tell, tracers[name], places)

    again.make_moves(game.moves[:-1])
    before_last_move = len(places)
    again.make_moves(game.moves[-1:])

    has_same_run = again.run.clauses == game.run.clauses and again.run.tree == game.run.tree
    has_same_error = type(again.error) is type(game.error) and str(again.error) == str(game.error)
    if not has_same_run or not has_same_error or not all(tracer.is_complete for tracer in tracers.values()):
        return []
    history = [_Ran(name, places[visit], visit) for name, tracer in tracers.items() for visit in tracer.history]
    if game.check == "change":  # The write is wrong, so what the clients do after it explains nothing.
        history = [ran for ran in history if ran.place < before_last_move]
    return sorted(history, key=lambda ran: ran.place)


def _traced(
    tell: Callable[[object], object], tracer: PathTracer, places: dict[Visit, int]
) -> Callable[[object], object]:
    """Trace a client's steps, and number its new lines in `places`, which all clients share."""

    def tell_and_trace(message: object) -> object:
        try:
            with tracer.tracing():
                return tell(message)
        finally:
            for visit in tracer.history:
                places.setdefault(visit, len(places))

    return tell_and_trace


def _value_text(value: Any) -> str:
    """Write a value as Python does, but with short sequence numbers. A set is sorted."""
    if isinstance(value, Enum):  # The states of the client's library have names that a lesson may not teach.
        return ""
    if isinstance(value, set | frozenset) and value:
        return "{" + ", ".join(sorted(map(_value_text, value))) + "}"
    return shortened(repr(value))


# -- choosing the lines ------------------------------------------------------------------------------------------------


def _by_importance(history: Sequence[_Ran], blamed: str, *, is_stuck: bool) -> list[_Ran]:
    """The lines that are worth showing, the most important first."""
    seen: set[Hashable] = set()
    own_history = [ran for ran in history if ran.client == blamed]
    own = list(_new_lines(own_history, seen))
    turns = {ran: _turn_of(ran.visit, position) for position, ran in enumerate(own)}
    if is_stuck:
        turns |= {ran: position for position, ran in enumerate(_later_conditions(own, history))}
    for client in dict.fromkeys(ran.client for ran in history):
        for position, ran in enumerate(_new_lines([ran for ran in history if ran.client == client], seen)):
            turns[ran] = LINES_BEFORE_OTHERS + _turn_of(ran.visit, position)

    ranked = sorted(turns, key=lambda ran: (_is_routine(ran.visit), turns[ran]))
    if own and len(ranked) < FEW_LINES:
        ranked += _with_other_values(own, own_history)[: FEW_LINES - len(ranked)]
    return ranked


def _later_conditions(own: Sequence[_Ran], history: Sequence[_Ran]) -> Iterator[_Ran]:
    """Yield the last run of each of a client's `own` conditions, if it has gone the same way for other values."""
    last_runs = {(ran.visit.statement, ran.visit.outcome): ran for ran in history}
    for _, _, visit in own:
        last_run = last_runs[visit.statement, visit.outcome]
        has_same_values = last_run.visit.answer == visit.answer and last_run.visit.line() == visit.line()
        if visit.is_true is not None and not has_same_values:
            yield last_run


def _turn_of(visit: Visit, position: int) -> float:
    """Later lines come first. But a mistake that only shows much later is usually in a calculation or a condition."""
    return position / 3 if calculates(visit) or visit.statement.is_branch else position


def _new_lines(history: Sequence[_Ran], seen: set[Hashable]) -> Iterator[_Ran]:
    """Yield a client's lines, the latest first, except for those that have been `seen` to go the same way."""
    for ran in reversed(history):
        visit = ran.visit
        node = visit.statement.node
        if isinstance(node, ast.While) and isinstance(node.test, ast.Constant):  # `while True` decides nothing.
            continue
        has_several_ways = visit.has_raised or isinstance(node, ast.If)
        way = (visit.statement, visit.outcome if has_several_ways else "")
        if way not in seen:
            seen.add(way)
            yield ran


def _is_routine(visit: Visit) -> bool:
    """Whether a line only prepares a variable, as ``changed = Watcher()`` does, or hands a value to its caller."""
    match visit.statement.node:
        case ast.Assign(value=ast.Call(func=ast.Name(), args=[], keywords=[])):
            return True
        case ast.Assign(value=ast.List(elts=[]) | ast.Dict(keys=[])) | ast.AnnAssign(value=ast.List(elts=[])):
            return True
        case ast.Return(value=ast.Name() | ast.JoinedStr()):
            return visit.caller is not None
    return False


def _with_other_values(chosen: Sequence[_Ran], history: Sequence[_Ran]) -> list[_Ran]:
    """Earlier runs of a client's `chosen` lines in which they have returned something for other values."""
    shown = {ran.visit.line().values for ran in chosen}
    earlier = []
    for ran in reversed(history):
        values = ran.visit.line().values
        if isinstance(ran.visit.statement.node, ast.Return) and values not in shown:
            shown.add(values)
            earlier.append(ran)
    return earlier


def _line_of(ran: _Ran, known: dict[tuple[str, str], Statement]) -> PathLine:
    """A line with its outcome, and with those of its values that are not `known` from other lines above it."""
    visit = ran.visit
    values = []
    parts = [part for part in visit.parts if not any(isinstance(node, ast.Await) for node in ast.walk(part))]
    for code, text in outermost(parts, visit.texts).items():
        if known.setdefault((code, text), visit.statement) is visit.statement:
            values.append(f"{code} = {text}")

    node = visit.statement.node
    outcomes = [visit.outcome]
    is_answer_used = not isinstance(node, ast.Expr | ast.Return)  # A `return` tells its value anyway.
    if visit.answer and is_answer_used:
        outcomes.insert(0, tr("gets {value}", value=visit.answer))
        if isinstance(node, ast.Assign) and isinstance(node.value, ast.Await):
            known[ast.unparse(node.targets[0]), visit.answer] = visit.statement
    return visit.line()._replace(
        function=tr("{client}'s {function}", client=ran.client, function=visit.function),
        outcome=tr("; ").join(filter(None, outcomes)),
        values=visit.listed(values),
    )
