"""All that one click shows. The renderers draw a `Slide`, and read nothing else."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import accumulate
from typing import Any, Literal, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import COLOUR_WORD, Board, Chip, Grid, Path, Standing, Tone, Tree
from consensus_lab.scenarios.narration import Poll

Fate = Literal["arrived", "refused", "lost", "flying", "held"]
"""What has become of a message by the end of a round. One that is "held" waits at a cut link."""
DASHED = ("lost", "flying", "held")
"""The fates of the messages that have not arrived. Their arrows are dashed."""
MOST_DRAWN_REPAIRS = 2
"""If more links than this are repaired at once, only words say so."""
FAILURE = "failure"
"""The tone of faults and alarms while a picture is drawn. The renderers replace it with `Frame.failure`."""
Sent = Literal["now", "earlier", "before the pause", "before the crash"]
"""When a message was sent, as far as its speech must say so."""


class Arrow(NamedTuple):
    """A message of this round. `label` is the message with its key facts, and `name` its kind alone.

    A renderer that has no room for the label shows its gist or the name, and cuts no word.
    The sender of a request and the receiver of an answer is ``client``, which is no node.
    Either end may be a node that the board leaves out.
    """

    sender: Address
    to: Address
    label: str
    name: str
    fate: Fate
    slot: int | None = None  # the slot of a log, if the message is about that slot alone
    kind: type | None = None  # the class of the message, which may have several names, such as "yes" and "no"
    token: Chip = Chip()  # what travels along the line; a line has no label
    speech: str = ""  # what the message means in plain words
    is_earlier: bool = False  # it was sent in an earlier round, and is still in flight
    is_routine: bool = False  # it is a heartbeat, or is drawn only as an aside
    is_always_drawn: bool = False  # it belongs to the round of the message that has caused it, as a reply does
    is_surplus: bool = False  # it is an answer that no tally counts, because the others were already enough
    is_faint: bool = False  # it is no part of the round's main event, so it may be left out if there is no room
    sent: Sent = "now"
    plain_label: str = ""  # the label that the token has from its class, unlike a later remark such as "delayed:"
    shorter_tokens: tuple[Chip, ...] = ()  # these stand in for the token on a line that is too short, the best first

    @property
    def technical_name(self) -> str:
        """The name of the message in the protocol's code."""
        return self.kind.__name__ if self.kind else self.name

    @property
    def gist(self) -> str:
        """A shorter label, with an ellipsis in place of the part in parentheses."""
        before_parenthesis, parenthesis, _ = self.label.partition(" (")
        return f"{before_parenthesis} …" if parenthesis else self.label


EventKind = Literal["pause", "return", "timeout", "write", "other"]
"""The events that a picture treats in their own way. A node returns when it restarts or wakes up."""


class NodeEvent(NamedTuple):
    """Something that has happened to a node without any message."""

    text: str
    kind: EventKind = "other"


class Card(NamedTuple):
    """The box that stands for a node in a picture. `badge` is a word or two on its state, such as "down"."""

    name: Address
    role: str
    badge: Chip
    status: Literal["up", "down", "paused"] = "up"
    writing: bool = False  # it has records that are not on its disk yet
    standing: Standing = Standing()
    is_bystander: bool = False  # it takes no part in this round and no sentence names it, so it may fade
    event: str = ""  # what has happened to it in this round without any message, such as "just restarted"
    event_kind: EventKind = "other"
    is_client: bool = False

    @property
    def has_just_stopped(self) -> bool:
        """Whether it has crashed or paused in this round. Its badge shows that, so the event needs no line."""
        return bool(self.event) if self.status == "down" else self.has_event("pause")

    def has_event(self, *kinds: EventKind) -> bool:
        """Whether the card shows an event of one of these kinds."""
        return bool(self.event) and self.event_kind in kinds


class Bubble(NamedTuple):
    """The one speech bubble of a round."""

    speaker: Address
    text: str
    name: str = ""  # the technical name of the message, once it is introduced or the reader asks for details
    is_thought: bool = False
    to: Address = ""  # the receiver of the message whose meaning it gives; empty for a thought


class SideVerdict(NamedTuple):
    """Whether one side of a partition can go on."""

    text: str  # such as "2 of 5: no majority"
    has_quorum: bool


@dataclass(frozen=True)
class Scene:
    """The picture of one round: the protocol's board with its changes marked, and what every protocol has."""

    board: Board
    cards: tuple[Card, ...]  # the nodes that are drawn, in the order of the cast; ``client`` comes first
    arrows: tuple[Arrow, ...] = ()
    cuts: frozenset[tuple[Address, Address]] = frozenset()  # (sender, receiver) of each cut link
    sides: tuple[tuple[Address, ...], ...] = ()  # the groups of nodes, if the cuts are a clean partition
    alarm: str = ""  # the invariants that are violated, as a sentence
    timer: str = ""  # the timer that fires next, in a few words
    stuck: str = ""  # why the run makes no progress, as sentences; empty if there is no such reason
    apart: frozenset[Address] = frozenset()  # the nodes of the side that the partition names first
    bubble: Bubble | None = None
    # One for each of `sides`. There are none if the protocol has no quorum, or if they would give an answer away.
    verdicts: tuple[SideVerdict, ...] = ()
    variant: str = ""  # how this run's protocol is broken or simplified; every picture of the run says so
    details: bool = False  # the reader has asked for details, so the note and the legend are drawn, too
    brief_alarm: str = ""  # `alarm` for a small picture: what has gone wrong, without the names of invariants
    event: str = ""  # says that the network was repaired in this round
    has_old_cuts: bool = False  # the same links were cut in the round before, so they are no news
    new_cuts: frozenset[tuple[Address, Address]] = frozenset()  # those of `cuts` that were made in this round
    idle_cuts: frozenset[tuple[Address, Address]] = frozenset()  # those that are neither drawn nor listed
    repairs: frozenset[tuple[Address, Address]] = frozenset()  # the links that were cut until this round
    resets: frozenset[tuple[Address, Address]] = frozenset()  # the connections that broke in this round
    crashed_leaders: frozenset[Address] = frozenset()  # the nodes that were leading until they crashed in this round
    past_alarm: str = ""  # while no invariant is violated: the sentence about those that were, earlier in the run
    has_old_alarm: bool = False  # the round before had the same alarm, and this round is about something else
    warns_of_variant: bool = False  # the variant is harmful, and not merely simplified or different

    @property
    def drawn_alarm(self) -> str:
        """The words of the alarm. All of them stand only among the details."""
        words = self.brief_alarm if self.alarm and self.brief_alarm and not self.details else self.alarm
        if not words:
            return self.past_alarm
        return tr("As before: {alarm}", alarm=words) if self.has_old_alarm else words

    @property
    def has_loud_alarm(self) -> bool:
        """Whether the alarm is news, and so gets a banner."""
        return bool(self.alarm) and not self.has_old_alarm

    @property
    def drawn_resets(self) -> list[tuple[Address, Address]]:
        """The pair of nodes whose broken connection gets a line, if the picture has no other lines."""
        running = {card.name for card in self.cards if card.status != "down"}
        pairs = {(min(link), max(link)) for link in self.resets if running.issuperset(link)}
        has_other_lines = self.arrows or self.sides or self.drawn_cuts
        return list(pairs) if len(pairs) == 1 and not has_other_lines else []

    @property
    def has_news_of_nodes(self) -> bool:
        """Whether the round is about messages, or about something that has happened to a node."""
        return any(not arrow.is_faint for arrow in self.arrows) or any(card.event for card in self.cards)

    @property
    def drawn_repairs(self) -> list[tuple[Address, Address]]:
        """The pairs of nodes whose link gets a line, because its repair is the only event of the round."""
        if not self.event or self.bubble or self.arrows or self.has_news_of_nodes or self.sides or self.drawn_cuts:
            return []
        drawn = {card.name for card in self.cards}
        whole = [(one, other) for one, other in self.repairs if (other, one) not in self.cuts]
        pairs = {(min(link), max(link)) for link in whole if drawn.issuperset(link) and self._is_real(link)}
        return sorted(pairs) if len(pairs) <= MOST_DRAWN_REPAIRS else []

    def _is_real(self, link: tuple[Address, Address]) -> bool:
        """Two clients have no link to each other, although a partition may put them on different sides."""
        return not {card.name for card in self.cards if card.is_client}.issuperset(link)

    @property
    def listed_cuts(self) -> frozenset[tuple[Address, Address]]:
        """The cut links that this picture may mention."""
        return frozenset(filter(self._is_real, self.cuts - self.idle_cuts))

    @property
    def drawn_cuts(self) -> list[tuple[Address, Address]]:
        """The cut links that get a line. Beside other news, only those that stop a message do."""
        if self.details or not (self.has_news_of_nodes or self.event or (self.bubble and self.has_old_cuts)):
            return sorted(self.listed_cuts)
        clients = {card.name for card in self.cards if card.is_client}
        if self.bubble and self.bubble.speaker in clients and not (self.arrows or self.has_news_of_nodes):
            # A client that gives up waiting does so because of its own cut link.
            return [link for link in sorted(self.listed_cuts) if self.bubble.speaker in link]
        blocking = [{arrow.sender, arrow.to} for arrow in self.arrows if (arrow.sender, arrow.to) in self.cuts]
        return [link for link in sorted(self.cuts) if set(link) in blocking]

    def is_lost_in_crash(self, arrow: Arrow) -> bool:
        """Whether a message is lost because its receiver has crashed in this round. The crash is then the event."""
        crashed = [card.name for card in self.cards if card.status == "down" and card.event]
        return arrow.fate == "lost" and arrow.to in crashed

    def is_cut_off(self, node: Address) -> bool:
        """Whether a partition separates this node from the largest side.

        Of two sides of equal size, the one that the partition names first counts as cut off, as in the caption.
        """
        if not any(node in side for side in self.sides):  # there is no partition, or it is the outside client
            return False
        # The largest side wins. In a tie, the one that is not named first (`apart`) wins, because True > False.
        main_side = max(self.sides, key=lambda side: (len(side), self.apart.isdisjoint(side)))
        return node not in main_side


@dataclass(frozen=True, eq=False)
class Frame:
    """The pictures that share one layout: those of a whole story, or the last few of a very long run.

    A renderer measures all of them once, and caches the result in `layouts`. So nothing jumps between slides: a column
    or an item has its place before it appears, and keeps it after it is gone.
    """

    scenes: tuple[Scene, ...]
    texts: tuple[tuple[str, str], ...] = ()  # the sentence and the narration of each scene
    layouts: dict[Any, Any] = field(default_factory=dict)  # for the renderers to keep what they have measured
    is_whole_story: bool = False  # it has every round of a scripted run, and no round of a viewer's own
    story: Frame | None = None  # if these are the pictures of a branch, those of its story, whose seats they keep
    earlier: Scene | None = None  # if these pictures continue a run, the last one that the reader has seen of it

    @cached_property
    def grids(self) -> list[Grid]:
        return [scene.board.body for scene in self.scenes if isinstance(scene.board.body, Grid)]

    @cached_property
    def trees(self) -> list[Tree]:
        return [scene.board.body for scene in self.scenes if isinstance(scene.board.body, Tree)]

    @cached_property
    def nodes(self) -> list[Address]:
        """The nodes that any scene draws."""
        return list(dict.fromkeys(card.name for scene in self.scenes for card in scene.cards))

    @cached_property
    def rows(self) -> list[str]:
        """The rows of any grid."""
        return list(dict.fromkeys(row for grid in self.grids for row in grid.rows))

    @cached_property
    def keys(self) -> list[Any]:
        """The keys of the columns of any grid, in order."""
        return in_order(dict.fromkeys(key for grid in self.grids for key in grid.columns))

    @cached_property
    def paths(self) -> list[Path]:
        """The paths of any tree, in order."""
        return sorted({path for tree in self.trees for path in tree.items})

    @cached_property
    def failure(self) -> Tone:
        """The color of faults and alarms in these pictures. It is red, unless one of the protocol's values is called
        "red".
        """
        texts = [arrow.label for scene in self.scenes for arrow in scene.arrows]
        texts += [card.badge.text for scene in self.scenes for card in scene.cards]
        texts += [chip.text for grid in self.grids for chip in grid.cells.values()]
        texts += [item.detail for tree in self.trees for item in tree.items.values()]
        return failure_beside(texts)

    def windows(self, widths: Sequence[float], room: float) -> Iterator[tuple[range, bool]]:
        """Scroll a grid whose columns have these `widths` through a window that is only `room` wide.

        For each scene this yields the indexes of the visible columns, and whether a column to their left has changed,
        too. The window stays where it is until something changes outside of it.
        """
        edges = [0, *accumulate(widths)]  # column i reaches from edges[i] to edges[i + 1]
        first = 0  # the index of the leftmost visible column
        previous = Grid((), {}, {})
        for scene in self.scenes:
            grid = scene.board.body if isinstance(scene.board.body, Grid) else previous
            changed_keys = _changed_columns(previous, grid)
            changed = [index for index, key in enumerate(self.keys) if key in changed_keys]
            previous = grid
            if changed:
                # Scroll left to the first change, and then right until the last change fits.
                first = min(first, changed[0])
                right_edge = edges[changed[-1] + 1]
                while first < changed[-1] and right_edge - edges[first] > room:
                    first += 1
            if scene.details and grid.asides:
                first = min(first, self._column_to_keep(grid, changed, default=first))
            visible_count = sum(edge - edges[first] <= room for edge in edges[first + 1 :])
            has_change_on_the_left = any(index < first for index in changed)
            yield range(first, first + visible_count), has_change_on_the_left

    def _column_to_keep(self, grid: Grid, changed: Sequence[int], default: int) -> int:
        """The index of the column that the asides must not push out of sight: the last changed one, or the last."""
        main = [index for index, key in enumerate(self.keys) if key in grid.columns and key not in grid.asides]
        changed_main = [index for index in main if index in changed]
        return max(changed_main or main, default=default)


def in_order(keys: Collection[Any]) -> list[Any]:
    """The keys of some columns, from left to right."""
    try:
        return sorted(keys)
    except TypeError:  # a user's board may mix kinds of keys
        return list(keys)


def _changed_columns(old: Grid, new: Grid) -> set[Any]:
    """The keys of the columns that are new, or that have a cell with another text, tone or look."""
    keys = new.columns.keys() - old.columns.keys()
    for (row, key), chip in new.cells.items():
        old_chip = old.cells.get((row, key))
        if old_chip is None or not _look_alike(old_chip, chip):
            keys.add(key)
    return keys


def _look_alike(one: Chip, other: Chip) -> bool:
    return one.text == other.text and one.tone == other.tone and one.look == other.look


class Slide(NamedTuple):
    """One round of a run, which is the group of steps that one click shows."""

    title: str
    scene: Scene
    frame: Frame
    sentence: str  # says what has happened in this round
    narration: str
    at: int  # the number of this round; round 0 is the start
    last: int  # the number of the last round that is known
    # A word for each round up to this one. Later rounds have none, because it could give away an answer.
    names: Sequence[str]
    question: Poll | None = None  # to be asked before the next round is shown
    # The most important facts of `sentence`, for the back of a hall. It fits one row of 78 cells wherever possible.
    headline: str = ""


def failure_beside(texts: Iterable[str]) -> Tone:
    """The color for failures in a picture with these texts.

    It is red, unless a value in the picture is called "red". Then it is "ink", the color of plain text, so that nobody
    takes that value for a failure.
    """
    return "ink" if "red" in COLOUR_WORD.findall(" ".join(texts)) else "red"


def tone_in(chip: Chip) -> str:
    """The tone in which a chip is drawn. A red chip reports a failure, unless its text names the value "red"."""
    if chip.tone == "red" and "red" not in COLOUR_WORD.findall(chip.text):
        return FAILURE
    return chip.tone


def words_of(chip: Chip) -> str:
    """The label and the text of a chip, in one line."""
    return f"{chip.label} {chip.text}".strip()


def is_at_stake(chip: Chip) -> bool:
    """Whether a chip is red and dashed. One that is red only because it holds the value "red" does not count."""
    return chip.look == "dashed" and tone_in(chip) == FAILURE


def bars(cells: Mapping[tuple[str, Any], Chip], row: str, keys: Sequence[Any]) -> list[tuple[int, int, Chip]]:
    """The boxes in one row of a grid, each as (index of its first column, number of columns, chip).

    `keys` are the keys of the columns to draw. Equal neighboring chips that have `joins` set become one wide box.
    """
    row_bars: list[tuple[int, int, Chip]] = []
    for index, key in enumerate(keys):
        chip = cells.get((row, key))
        if chip is None:
            continue
        if chip.joins and row_bars:
            first, _, previous = row_bars[-1]
            if previous.joins and _look_alike(previous, chip):
                joined = chip._replace(new=chip.new or previous.new)
                row_bars[-1] = (first, index - first + 1, joined)
                continue
        row_bars.append((index, 1, chip))
    return row_bars
