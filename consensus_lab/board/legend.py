"""The colors of a picture, and what each of its marks means.

The legends of both renderers and the screen's help all come from here.
"""

# The start page imports this module, but draws no board.
__lazy_modules__ = [
    "consensus_lab.kernel.display",
    "consensus_lab.presentation.picture",
]

from typing import TYPE_CHECKING, NamedTuple

from consensus_lab.kernel.display import NOTHING
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Grid, Tree

if TYPE_CHECKING:
    from consensus_lab.board.slide import Frame, Scene


COLOURS: dict[str, tuple[str, str]] = {  # on a light background, and on a dark one
    "ground": ("#fdfcf9", "#14181f"),
    "faint": ("#b0b8c4", "#586477"),
    "ink": ("#1d2530", "#e9edf2"),
    "grey": ("#475160", "#b6c0ce"),
    "red": ("#c92f2f", "#ff7a70"),
    "blue": ("#1f62c9", "#6cb2ff"),
    "green": ("#1b7a45", "#5fd394"),
    "amber": ("#a84d08", "#f5bd4f"),
    "teal": ("#08757f", "#4fd0d6"),
    "violet": ("#7444c4", "#bd9cff"),
    "pink": ("#a8327f", "#f79ad3"),
    "olive": ("#5f6b00", "#d3e05a"),
    "brown": ("#7a5236", "#d9b096"),
}
"""The tones of `presentation.picture`, for both renderers."""
FLAT = {"hollow": "[]", "dashed": "╎╎", "gone": "╎╎", "solid": "▐▌", "plain": "  "}
"""The left and the right border of a chip that is drawn in a single line, by its look."""

WORDS = {
    "force": "writes a record, which a crash can lose until the node's next sync",
    "hold": "a message or a decision waits until the node's records are on disk",
    "sync": "the records reach the disk, and what was held goes out",
}
"""The three words about disks that occur in the text of a step, each with its explanation for a page of help."""


class Mark(NamedTuple):
    """A sign that occurs in pictures, with its explanation."""

    sign: str  # as a terminal draws it
    tone: str
    meaning: str  # for the page of help


def marks() -> dict[str, Mark]:
    """The marks that all protocols share, by name."""
    return {
        "token": Mark("( )", "ink", tr("a message; square brackets mean that it carries something to be stored")),
        "faint": Mark("─▶", "grey", tr("a message that is not part of this round's main event")),
        "arrived": Mark("━▶", "ink", tr("a message that arrived in this round")),
        "refused": Mark("━⊘", "amber", tr("a message that arrived and was rejected")),
        "flying": Mark("╌▷", "ink", tr("a message that is still in flight")),
        "lost": Mark("╌✗", "red", tr("a message that was lost")),
        "held": Mark("╌✂", "red", tr("a message that cannot pass while its link is cut")),
        "cut": Mark("(✂)", "red", tr("a cut link; with ✂ at one end, it is cut only in that direction")),
        "tear": Mark("╲╱╲╱", "grey", tr("a partition: no message gets from one side to the other")),
        "counted": Mark("✓s1 ○", "green", tr("s1 is counted, and one more reply is needed")),
        "tally": Mark("[●○]○", "green", tr("the replies so far; the brackets enclose as many as are needed")),
        "star": Mark("★", "ink", tr("a node acts as the leader, or holds a lock")),
        "belief": Mark("☆", "red", tr("a node only believes that it is the leader, or that it holds a lock")),
        "down": Mark("✗", "red", tr("with a word: a node is down, or something has failed")),
        "paused": Mark("‖", "amber", tr("a node is paused: it does nothing, and forgets nothing")),
        "gone": Mark("╎✗╎", "red", tr("a box that was removed in this round")),
        "group": Mark("║ ║", "ink", tr("a group of nodes, such as a majority; a dashed frame is hypothetical")),
        "watches": Mark("◉", "blue", tr("a client watches this znode")),
        "enough": Mark("✓", "green", tr("a quorum is reached, or something has succeeded")),
        "timer": Mark("◷", "amber", tr("a timer: one that has run out, or the next one to do so")),
        "countdown": Mark("█▌··", "grey", tr("the time left until a node's timer expires")),
        "nothing": Mark(NOTHING, "grey", tr("no value, as in a reply that carries no data")),
        "hidden": Mark("‹ › …", "grey", tr("there is more to see in a larger window")),
        "footnote": Mark("*1", "grey", tr("a long text, which is written out below the picture")),
    }


def chips_of(scene: Scene) -> list[Chip]:
    """The chips in the body of a picture that are drawn as boxes."""
    body = scene.board.body
    if isinstance(body, Tree):
        chips = [item.chip for item in body.items.values()]
    elif isinstance(body, Grid):
        chips = list(body.cells.values())
    else:
        chips = []
    return [chip for chip in chips if chip.look != "plain"]


def fate_words() -> dict[str, str]:
    """The words for what has become of a message. One that has arrived needs none."""
    return {"lost": tr("lost"), "held": tr("stuck at the cut"), "refused": tr("rejected"), "flying": tr("in flight")}


def legend_of_cells(board: Board) -> list[Chip]:
    """The entries of a legend that explain cells in sight, except those whose words stand in the cells themselves."""
    if not isinstance(board.body, Grid):
        return []
    cells = board.body.cells.values()
    entries = []
    for entry in board.legend:
        alike = [cell for cell in cells if cell.look == entry.look and entry.tone in ("ink", cell.tone)]
        if any(entry.text not in (cell.label, cell.text) for cell in alike):
            entries.append(entry)
    return entries


def box_in_words(entry: Chip) -> str:
    """An entry of a protocol's legend as plain text, which names the look of its boxes instead of drawing it."""
    if entry.look == "solid":
        return tr("filled box: {meaning}", meaning=entry.text)
    if entry.look == "hollow":
        return tr("outlined box: {meaning}", meaning=entry.text)
    if entry.look == "dashed":
        return tr("dashed box: {meaning}", meaning=entry.text)
    return f"{entry.label} {entry.text}".strip()


def explained(frame: Frame) -> list[Mark]:
    """The entries for a page of help: first the protocol's own legend for its boxes, and then the marks of all
    protocols.

    `frame` has the pictures of the run, from which we collect the protocol's legend.
    """
    legend_chips = [chip for scene in frame.scenes for chip in scene.board.legend]
    boxes = []
    for chip in dict.fromkeys(legend_chips):  # each chip once
        filling = "█" if chip.look == "solid" else " "
        sign = filling.join(FLAT[chip.look])  # the filling stands between the two borders
        boxes.append(Mark(sign, chip.tone, meaning=chip.text))
    return [*boxes, *marks().values()]
