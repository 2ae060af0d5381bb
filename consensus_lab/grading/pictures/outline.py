"""Chooses the lines of a project's rule that a picture shows. A rule and its helpers run more lines than a screen has.

Nobody knows which line is wrong, so each gets a *distance* from the failure, and the nearest lines are kept. The lines
that the report itself speaks of come first. After them, mistakes are likelier in conditions and calculations than in
lines that only call a helper or set a timer. The distances only choose lines, and a report never says anything of them.
"""

import ast
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from consensus_lab.grading.pictures.paths import Visit
from consensus_lab.presentation.comparison import CodePath, PathLine, abridged_heading

MOST_LINES = 10

# The distance of a line is the first of these that describes it.
RAISES = -20.0
CHANGES_BLAMED_FIELD = -10.0
SENDS_OR_SAVES_IN_HASTE = -8.0
BLOCKS_THE_WAY = -5.0
CALCULATES = 1.0
CHANGES_FIELD = 1.3
DECIDES = 1.5
ACTS = 2.0
IS_ROUTINE = 3.0
# These are added to it.
FOR_EACH_CALL = 0.1
FOR_ANOTHER_PROJECT = 4.0  # such as the log below a store, which has its own tests
FOR_FEEDING = 0.1

CALCULATIONS = (ast.Compare, ast.BoolOp, ast.BinOp, ast.IfExp, ast.Slice, ast.comprehension)
SENDS = re.compile(r"\.(send|reply|broadcast)\(")
SAVES = re.compile(r"\.force\(|\bctx\.append\(")
COUNTS = re.compile(r"\b(len|sum)\(")
OF_THE_SERVERS = re.compile(r"majority|quorum|servers|peers|others", re.IGNORECASE)


class Focus(NamedTuple):
    """What the report says of a step."""

    blamed_fields: Collection[str] = ()
    changed_fields: Collection[str] = ()
    obstacle: Visit | None = None  # the condition that has kept the rule from going on
    is_about_haste: bool = False  # whether a message has left before a record was on disk


def outline(visits: Sequence[Visit], heading: str, focus: Focus) -> CodePath:
    """The most telling lines of one step, in their order. A line that runs again with the same values is shown once."""
    distances = {visit: _distance(visit, visits, focus) for visit in visits}
    for condition in (visit for visit in visits if visit.statement.is_branch):
        calculations = filter(calculates, feeders_of(condition, visits))
        for feeder in (*calculations, *_writers_for(condition, visits)):
            distances[feeder] = min(distances[feeder], distances[condition] + FOR_FEEDING)
    if focus.is_about_haste:
        for visit in _sending_and_saving(visits):
            distances[visit] = SENDS_OR_SAVES_IN_HASTE + FOR_EACH_CALL * visit.depth

    distinct: dict[PathLine, Visit] = {}
    latest_first = visits[::-1]
    for visit in sorted(latest_first, key=lambda visit: distances[visit]):
        distinct.setdefault(visit.line(), visit)
    # Further runs of a line, such as a helper's for other arguments, wait until every line has had its turn.
    nearest = list(distinct.values())
    first_runs = {visit.statement: visit for visit in reversed(nearest)}.values()
    kept = sorted(nearest, key=lambda visit: visit not in first_runs)[:MOST_LINES]

    lines = tuple(visit.line()._replace(rank=kept.index(visit)) for visit in visits if visit in kept)
    return CodePath(abridged_heading(heading) if len(kept) < len(visits) else heading, lines)


def lines_that_make(class_name: str, visits: Sequence[Visit]) -> tuple[PathLine, ...]:
    """The line that makes a message of this class, after the last calculation that feeds it.

    There are none if the step makes several such messages, because we cannot tell which of them is meant.
    """
    call = re.compile(rf"\b{re.escape(class_name)}\(")
    makers = [visit for visit in visits if call.search(visit.statement.code)]
    if len(makers) != 1:
        return ()
    feeders = feeders_of(makers[0], visits)
    calculations = [visit for visit in visits[: visits.index(makers[0])] if visit in feeders and calculates(visit)]
    return tuple(visit.line()._replace(values="") for visit in (*calculations[-1:], *makers))


def _sending_and_saving(visits: Sequence[Visit]) -> set[Visit]:
    """The first line that sends and the last that saves, with the calls that lead to only one of them."""
    sending = next((visit for visit in visits if SENDS.search(visit.statement.code)), None)
    saving = next((visit for visit in reversed(visits) if SAVES.search(visit.statement.code)), None)
    return set(_with_callers(sending)) ^ set(_with_callers(saving))


def _with_callers(visit: Visit | None) -> Iterator[Visit]:
    while visit is not None:
        yield visit
        visit = visit.caller


def _distance(visit: Visit, visits: Sequence[Visit], focus: Focus) -> float:
    fields = set(_fields_set_by(visit))
    if visit.has_raised:
        return RAISES - visit.depth
    if fields.intersection(_own_names(focus.blamed_fields)):
        return CHANGES_BLAMED_FIELD
    if visit is focus.obstacle:
        return BLOCKS_THE_WAY

    if _is_routine(visit, visits):
        distance = IS_ROUTINE
    elif calculates(visit):
        distance = CALCULATES
    elif fields.intersection(_own_names(focus.changed_fields)):
        distance = CHANGES_FIELD
    elif visit.statement.is_branch:
        distance = DECIDES
    else:
        distance = IS_ROUTINE if fields else ACTS
    if not visit.is_in_exercise:
        distance += FOR_ANOTHER_PROJECT
    return distance + FOR_EACH_CALL * visit.depth


def _own_names(fields: Iterable[str]) -> set[str]:
    """A field of a part, such as ``log.epoch``, is ``self.epoch`` in the code of that part."""
    return {name for field in fields for name in field.split(".")}


def _nodes_of(visit: Visit) -> Iterator[ast.AST]:
    """Yield all that a line consists of, without the body of an ``if`` or a loop."""
    statement = visit.statement
    is_compound = statement.is_branch or isinstance(statement.node, ast.Match)
    for part in statement.inputs if is_compound else [statement.node]:
        yield from ast.walk(part)


def _fields_set_by(visit: Visit) -> Iterator[str]:
    """Yield the x in ``self.x = ...``, ``self.x[key] = ...`` and a statement such as ``self.x.append(...)``."""
    targets: list[ast.AST] = []
    for node in _nodes_of(visit):
        match node:
            case ast.Attribute(ctx=ast.Store()) | ast.Subscript(ctx=ast.Store() | ast.Del()):
                targets.append(node)
            case ast.Expr(value=ast.Call(func=ast.Attribute(value=owner))):
                targets.append(owner)
    for target in targets:
        while isinstance(target, ast.Subscript):
            target = target.value
        if isinstance(target, ast.Attribute):
            yield target.attr


def calculates(visit: Visit) -> bool:
    """Whether a line does more than to pass values on, or to ask whether one is there."""
    for node in _nodes_of(visit):
        is_test_for_none = isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.Is | ast.IsNot)
        if isinstance(node, CALCULATIONS) and not is_test_for_none:
            return True
    return False


def _is_routine(visit: Visit, visits: Sequence[Visit]) -> bool:
    """Whether a line only leads to other lines, sets a timer, or returns what its caller's line shows anyway."""
    match visit.statement.node:
        case ast.Match() | ast.match_case(guard=None) | ast.Return(value=None | ast.Constant(value=None)):
            return True
        case ast.If(test=ast.Compare(left=ast.Attribute(), comparators=[ast.Attribute(attr=name)])):
            return name.isupper()  # as in `if self.state == State.LOOKING`
        case ast.Expr(value=ast.Call(func=ast.Attribute(attr="set_timer" | "cancel_timer"))):
            return True
        case ast.Expr(value=ast.Call(func=ast.Attribute(attr=name))) if not calculates(visit):
            return any(inner.caller is visit and inner.function.startswith(f"{name}(") for inner in visits)
    return visit.is_told_by_caller


def feeders_of(visit: Visit, visits: Sequence[Visit]) -> list[Visit]:
    """The lines that have given this one its values: those of its helpers, and those that last set its variables."""
    feeders = [visit]
    for fed in feeders:  # The list grows, so the feeders of feeders get their turn.
        unexplained = _variables(fed, ast.Load)
        for earlier in reversed(visits[: visits.index(fed)]):
            is_in_same_call = earlier.caller is fed.caller and earlier.function == fed.function
            explained = unexplained & _variables(earlier, ast.Store) if is_in_same_call else set()
            unexplained -= explained
            if explained and earlier not in feeders:
                feeders.append(earlier)
        feeders += [inner for inner in visits if inner.caller is fed and inner not in feeders]
    return feeders[1:]


def _writers_for(condition: Visit, visits: Sequence[Visit]) -> list[Visit]:
    """The earlier lines of the step that set a field which this condition reads."""
    read = {node.attr for node in _nodes_of(condition) if isinstance(node, ast.Attribute)}
    return [earlier for earlier in visits[: visits.index(condition)] if read.intersection(_fields_set_by(earlier))]


def _variables(visit: Visit, use: type[ast.expr_context]) -> set[str]:
    """The variables that a line reads or sets, apart from those of its own comprehensions."""
    nodes = list(_nodes_of(visit))
    loops = [node.target for node in nodes if isinstance(node, ast.comprehension)]
    inner = {node.id for target in loops for node in ast.walk(target) if isinstance(node, ast.Name)}
    return {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, use)} - inner


# -- conditions that keep a rule from going on -------------------------------------------------------------------------


def blocks_the_way(visit: Visit) -> bool:
    """Whether an ``if`` has skipped its body, or has entered a body that only leaves the rule or the loop's round."""
    node = visit.statement.node
    if not isinstance(node, ast.If) or visit.is_true is None:
        return False
    only_leaves = len(node.body) == 1 and isinstance(node.body[0], ast.Return | ast.Continue | ast.Break)
    return visit.is_true == only_leaves


def last_obstacle(visits: Sequence[Visit]) -> Visit | None:
    """The condition with which a rule has ended, if it could have gone on there."""
    conditions = [visit for visit in visits if visit.is_true is not None and visit.is_in_exercise]
    # The conditions in a helper belong to the condition that has called it.
    outer = [visit for visit in conditions if visit.caller not in conditions]
    return outer[-1] if outer and blocks_the_way(outer[-1]) else None


def tests_a_quorum(condition: Visit, visits: Sequence[Visit]) -> bool:
    """Whether a condition seems to count servers, either itself or in the lines that feed it."""
    code = " ".join(visit.statement.code for visit in (condition, *feeders_of(condition, visits)))
    return bool(COUNTS.search(code) and OF_THE_SERVERS.search(code))
