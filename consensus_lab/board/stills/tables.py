"""The tables of a still. Each shows the protocol's board at the moment of one note, with a row for each node.

A space-time diagram shows what happens, but it cannot line up the logs of several nodes. A table does that.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from consensus_lab.board.slide import bars, words_of
from consensus_lab.kernel import Address
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Grid, Standing, Tally
from consensus_lab.sim import World


class TablePlan(NamedTuple):
    """An author's choice of what a table shows of the board."""

    boxes: bool = True  # the boxes in the rows, such as log entries
    labels: bool = False  # the small word on each box, such as its term
    facts: str = ""  # the topics of the facts beside a node, with spaces between them
    tallies: bool = False


class Box(NamedTuple):
    """A box in a row of a table. That of a snapshot covers several columns."""

    column: int
    columns: int
    chip: Chip


class Row(NamedTuple):
    node: Address
    role: str  # empty for a plain member that is up
    boxes: tuple[Box, ...]
    facts: tuple[Chip, ...]
    tally: Tally | None


class Table(NamedTuple):
    heads: tuple[str, ...]  # one for each column; they may all be empty
    feet: tuple[str, ...]
    rows: tuple[Row, ...]
    title: str = ""  # what the heads are, such as "log index"
    legend: tuple[Chip, ...] = ()  # what the board says of the looks that these boxes have


def table_of(board: Board, world: World, plan: TablePlan, lanes: Iterable[Address]) -> Table:
    """The part of a board that the plan asks for. Raises BadInput if the board has no rows, or none of that."""
    grid = board.body
    if not isinstance(grid, Grid):
        raise BadInput("a table needs a board with a row for each node")
    keys = _columns_with_boxes(grid) if plan.boxes else []
    nodes = list(grid.rows)
    if plan.tallies:  # a proposer or a learner has no row in the grid, but it counts
        nodes += [node for node in lanes if node not in nodes and board.standings.get(node, Standing()).tally]
    nodes = [node for node in nodes if node in world.machines or node in world.cast.groups]
    rows = tuple(_row_of(node, board, grid, world, keys, plan) for node in nodes)
    if not keys:  # where there are logs, an empty row is an empty log, but here it would say nothing
        rows = tuple(row for row in rows if row.role or row.facts or row.tally)
    if not any(row.boxes or row.facts or row.tally for row in rows):
        raise BadInput("a table is empty; check its 'boxes', 'facts' and 'tallies'")
    heads = tuple(grid.columns[key].head.text for key in keys)
    feet = tuple(grid.columns[key].foot.text for key in keys)
    looks = {box.chip.look for row in rows for box in row.boxes}
    legend = tuple(Chip(meaning.text, "grey", meaning.look) for meaning in board.legend if meaning.look in looks)
    return Table(heads, feet, rows, grid.title if keys else "", legend)


def _columns_with_boxes(grid: Grid) -> list[Any]:
    """The keys from the first column with a box to the last. An empty column between them is a hole, and stays."""
    filled = {key for (_, key), chip in grid.cells.items() if chip.look != "plain"}
    return [key for key in sorted(grid.columns) if filled and min(filled) <= key <= max(filled)]


def _row_of(node: Address, board: Board, grid: Grid, world: World, keys: list[Any], plan: TablePlan) -> Row:
    standing = board.standings.get(node, Standing())
    is_group = node in world.cast.groups  # its boxes stand for its servers, and its badge for all of them
    is_up = is_group or world.machines[node].up
    role = ""
    if not is_up:
        role = tr("✗ down")
    elif standing.rank != "member":
        role = board.badges.get(node, Chip()).text

    boxes = []
    for column, count, chip in bars(grid.cells, node, keys):
        if chip.look == "plain":  # a remark on what the node would do, which a reader would take for what it did
            continue
        text = words_of(chip) if plan.labels else chip.text
        boxes.append(Box(column, count, Chip(text, chip.tone, chip.look)))
    facts = tuple(fact for fact in standing.facts if fact.topic in plan.facts.split())
    if is_group and board.badges.get(node, Chip()).text:
        facts = (board.badges[node], *facts)
    tally = standing.tally if plan.tallies and is_up else None
    return Row(node, role, tuple(boxes), facts, tally)


def rows_in_words(table: Table) -> list[str]:
    """A line for each row, such as ``s1 (leader): 1: [x], 2: y``. Brackets mark a solid box."""
    lines = []
    for row in table.rows:
        parts = []
        for box in row.boxes:
            head = table.heads[box.column]
            parts.append(f"{head}: {box_text(box.chip)}" if head else box_text(box.chip))
        parts += words_beside(row)
        name = f"{row.node} ({row.role})" if row.role else row.node
        lines.append(f"{name}: {tr(', ').join(parts)}" if parts else name)
    return lines


def box_text(chip: Chip) -> str:
    """The text of a box, in brackets if it is solid."""
    return f"[{chip.text}]" if chip.look == "solid" else chip.text


def words_beside(row: Row) -> list[str]:
    """The facts and the tally of a row as texts."""
    tally = [row.tally.text] if row.tally else []
    return [*(fact.text for fact in row.facts), *tally]
