"""The picture of a failing run of several nodes. Its rows are read from the protocol's own board."""

from collections.abc import Sequence
from typing import NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.style import style_of
from consensus_lab.grading.findings import Finding
from consensus_lab.grading.pictures.rows import State, compared_rows, point_of_failure, without_middle, without_repeats
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.comparison import Action, Comparison, Panel
from consensus_lab.presentation.picture import Board, Chip, Grid, Tree
from consensus_lab.sim import World

MOST_STEPS = 40
"""The middle panel tells at most this many of the last steps of a run."""
LEAST_STEPS = 6
MOST_ROWS = 8


class PanelContent(NamedTuple):
    """What one panel is to show of a run. Its rows may still be abridged."""

    state: State
    actions: Sequence[Action]


def picture_of_run(finding: Finding, opening_step: int, promise: str) -> Comparison:
    """Draw the end of a failing run, from the step at which its trace opens. `promise` is the title of the test."""
    steps = finding.steps
    first = min(opening_step - 1, len(steps) - LEAST_STEPS)
    first = max(first, len(steps) - MOST_STEPS, 0)
    start = steps[first - 1].world if first else World.of(finding.cast)
    end = steps[-1].world if steps else start

    deck = Deck(start, steps[first:])
    happenings = [Action("does", deck.sentence(at)) for at in range(1, deck.last + 1)]
    background = [Action("note", tr("after step {step}", step=first) if first else tr("at the start"))]
    # The requirement is a sentence and no state, because many runs would meet it.
    requirement = Action("does", _requirement_of(finding) or promise, is_marked=True)
    return compared_stretch(
        before=PanelContent(state_of(start), background),
        yours=PanelContent(state_of(end), without_middle([*happenings, point_of_failure()])),
        required=PanelContent({}, [requirement]),
        headline=finding.headline,
    )


def compared_stretch(before: PanelContent, yours: PanelContent, required: PanelContent, headline: str) -> Comparison:
    """Make the picture of a stretch of a whole run. If there are too many rows, those that matter least are dropped."""
    labels = list({**before.state, **yours.state, **required.state})

    def is_dull(label: str) -> tuple[bool, bool]:
        return label not in required.state, before.state.get(label) == yours.state.get(label)

    by_importance = sorted(labels, key=is_dull)
    shown = [label for label in labels if label in by_importance[:MOST_ROWS]]
    missing = {label: (Chip(tr("does not exist"), "grey"),) for label in required.state}
    vanished = {label: (Chip(tr("gone"), "grey"),) for label in before.state}
    after = {**missing, **vanished, **yours.state}
    rows_before, rows_after, rows_required = compared_rows(shown, before.state, after, required.state, required.state)
    background = before.actions if before.actions or rows_before else [Action("note", tr("at the start"))]
    return Comparison(
        subject="",
        before=Panel(tuple(rows_before), without_repeats(background)),
        yours=Panel(tuple(rows_after), without_repeats(yours.actions)),
        required=Panel(tuple(rows_required), tuple(required.actions)),
        reason=headline,
        is_whole_run=True,
    )


def _requirement_of(finding: Finding) -> str:
    """The sentence of the invariant or the goal that the run violates. Empty if another check has failed."""
    for claim in (*finding.cast.invariants, *finding.cast.eventually):
        if claim.name == finding.refutes:
            return translated(claim.sentence)
    return ""


def state_of(world: World) -> State:
    """A row for each node of the protocol's first board, and for each item of its tree."""
    style = style_of(world.cast)
    board = style.board(next(iter(style.boards)), world)
    lanes = board.body.rows if isinstance(board.body, Grid) else ()
    state = {node: _chips_of_node(board, node, world) for node in dict.fromkeys([*lanes, *board.badges])}
    if isinstance(board.body, Tree):
        for path, item in board.body.items.items():
            state["/" + "/".join(path).strip("/")] = (Chip(item.detail or tr("exists")),)
    return {label: chips for label, chips in state.items() if chips}


def _chips_of_node(board: Board, node: str, world: World) -> tuple[Chip, ...]:
    """A node's role and facts, and the cells of its lane."""
    is_down = node in world.machines and node not in world.processes
    chips = [Chip(tr("down")) if is_down else board.badges.get(node, Chip())]
    if node in board.standings:
        facts = board.standings[node].facts
        chips += [fact._replace(text=f"{fact.label} {fact.text}".strip(), label="") for fact in facts if fact.text]
    if isinstance(board.body, Grid):
        for key, column in board.body.columns.items():
            cell = board.body.cells.get((node, key))
            if cell and cell.text and column.topic not in board.details:
                chips.append(_chip_of_cell(cell, column.head, board))
    shown = [chip for chip in chips if chip.text and chip.topic not in board.details]
    return tuple(Chip(chip.text, chip.tone, chip.look, label=chip.label) for chip in shown)


def _chip_of_cell(cell: Chip, head: Chip, board: Board) -> Chip:
    """A cell that can be understood outside its grid. A box in a log gets its index as its label."""
    remark = "" if cell.label_topic in board.details else cell.label
    if cell.look == "plain":  # A word without a box means nothing without the head of its column.
        return cell._replace(text=f"{remark or head.text} {cell.text}".strip(), label="")
    if head.label and not head.text.isdecimal():  # as in "voted red (ballot 1.p1)"
        return cell._replace(text=f"{remark} {cell.text} ({head.label} {head.text})".strip(), label="")
    text = f"{cell.text} ({remark})" if remark else cell.text
    return cell._replace(text=text, label=head.text if head.text.isdecimal() else "")
