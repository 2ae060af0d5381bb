"""Two runs on two boards. Both go one round at each key, and the first round that differs is marked."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest

from textual.app import ComposeResult
from textual.binding import Binding

from consensus_lab.board.deck import Deck, Telling
from consensus_lab.board.terminal import Span, draw_picture
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.tui.board.canvas import Canvas
from consensus_lab.tui.board.sheet import MARGIN, Line, Sheet, width_of
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.comparison import Comparison
from consensus_lab.tui.screens.dialog import Dialog

SIDE_BY_SIDE = 130
"""From this width on the boards stand side by side. In a narrower window one stands above the other."""
WORDS = 2
"""The lines that are kept for a sentence."""


class TwoBoards:
    """The rounds of both runs, and the round in sight."""

    def __init__(self, comparison: Comparison, board: str = "", decks: Sequence[Deck] = ()) -> None:
        """`decks` are the rounds of both sides, if they have some already. Else one ends where the runs part."""
        self.sessions = (comparison.left, comparison.right)
        self.fault = comparison.fault
        parted = comparison.first_difference
        telling = Telling(captions={} if parted is None else {parted - 1: []}, board=board)
        self.decks = decks or [Deck(side.start, side.steps, telling) for side in self.sessions]
        self.stretches = [range(deck.last + 1) for deck in self.decks]  # the rounds to show
        self.last = max(deck.last for deck in self.decks)
        self.first_difference: int | None = None
        if comparison.first_difference is not None:
            self.first_difference = next((at for at in range(self.last + 1) if self._differ(at)), None)
        self.at = self.first_difference or 0

    def _differ(self, at: int) -> bool:
        if any(at > deck.last for deck in self.decks):
            return True
        steps = ([deck.steps[number] for number in deck.rounds[at].numbers] for deck in self.decks)
        one, other = (sorted((str(step.choice), step.outcome) for step in each) for each in steps)
        return one != other

    def sheet(self, width: int, height: int) -> Sheet:
        parts = [Span(tr("← → rounds"), "grey"), Span(tr("esc closes"), "grey")]
        if self.at == self.first_difference:
            parts.append(Span(f"≠ {tr('the first difference')}", "amber", bold=True))
        elif self.first_difference is not None:
            parts.append(Span(f"] {tr('first difference')}", "grey"))
        if self.fault:
            parts.insert(0, Span(self.fault, "amber", bold=True))
        return self.above(Sheet().flow(((part, None) for part in parts), width), width, height)

    def above(self, foot: Sheet, width: int, height: int) -> Sheet:
        room = height - len(foot.lines)
        whole = self._beside(width, room) if width >= SIDE_BY_SIDE else None
        whole = whole or self._side(0, width, room // 2).add(self._side(1, width, room - room // 2))
        whole.add(foot).pinned = len(foot.lines)
        return whole

    def _beside(self, width: int, height: int) -> Sheet:
        half = width // 2
        left, right = (self._side(place, half - 1, height).lines for place in (0, 1))
        pairs = zip_longest(left, right, fillvalue=Line())
        return Sheet([[*one, Span(" " * (half - 1 - width_of(one)) + "│", "faint"), *other] for one, other in pairs])

    def _side(self, place: int, width: int, height: int) -> Sheet:
        deck, session = self.decks[place], self.sessions[place]
        rounds = self.stretches[place]
        at = min(rounds[0] + self.at, rounds[-1])
        slide = deck.slide(at)
        session.goto(deck.cursor_of(at))
        costs = (counted(session.cost.messages, "message"), counted(session.cost.forced, "forced write"))
        facts = tr(", ").join([tr("round {at}/{last}", at=at, last=deck.last), *costs])
        title = Span(f" {translated(session.title)} ", bold=True, filled=True)
        head = Sheet().flow([(title, None), (Span(facts, "grey"), None)], width)
        has_ended = at == deck.last and self.at >= len(rounds)
        words = Sheet().say(tr("This run has ended.") if has_ended else slide.sentence, width, bold=True)
        words = words.to(max(len(words.lines), WORDS))
        room = height - len(head.lines) - len(words.lines)
        picture = Sheet(list(draw_picture(slide, width - 2 * MARGIN, room).lines)).indented(MARGIN)
        return head.add(picture.to(max(room, len(picture.lines)))).add(words)


class CompareBoards(Dialog[None]):
    """Fills the window. It shows the runs as they are recorded, and changes neither."""

    DEFAULT_CLASSES = "board"
    BINDINGS = [
        Binding("escape,q,m", "dismiss(None)"),
        Binding("right,space,pagedown", "travel(1)"),
        Binding("left,pageup", "travel(-1)"),
        Binding("right_square_bracket", "difference"),
        Binding("home", "travel(-1000000000)"),
        Binding("end", "travel(1000000000)"),
        Binding("down", "scroll(1)"),
        Binding("up", "scroll(-1)"),
    ]

    def __init__(self, boards: TwoBoards, colours: Colours) -> None:
        super().__init__("")
        self.boards = boards
        self.canvas = Canvas(boards.sheet, colours)

    def compose(self) -> ComposeResult:
        yield self.canvas

    def action_travel(self, by: int) -> None:
        self.boards.at = max(0, min(self.boards.at + by, self.boards.last))
        self.canvas.draw()

    def action_difference(self) -> None:
        self.action_travel((self.boards.first_difference or self.boards.at) - self.boards.at)

    def action_scroll(self, by: int) -> None:
        self.canvas.move(by)
