"""Shows a turn: the board as the node knows it with its moves, and the verdict on a move. Lectures use this, too."""

from collections.abc import Sequence

from consensus_lab.board.slide import Slide
from consensus_lab.board.terminal import Span, Spot
from consensus_lab.course.turns.files import Turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.outcomes import Outcome, Result, outcome_of
from consensus_lab.course.turns.viewpoint import slide_of
from consensus_lab.language.sentences import translated
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.course.prose import paragraph, prose

SIGNS: dict[Result, tuple[str, str]] = {
    "protocol": ("✓", "green"),
    "violation": ("✗", "red"),
    "stall": ("✗", "red"),
    "no harm found": ("~", "amber"),
}
"""The sign and the tone of each verdict."""


class PlayedTurn:
    """A turn with its picture. The run of a move is played when it is first asked for. Raises BadInput."""

    def __init__(self, turn: Turn) -> None:
        self.moves = turn.moves
        self._moment = moment_of(turn)
        self.slide = slide_of(self._moment)  # its title says who the learner is, and its sentence is the question
        self._outcomes: dict[int, Outcome] = {}

    def outcome(self, index: int) -> Outcome:
        """What follows from the move with this index. Raises BadInput."""
        if index not in self._outcomes:
            self._outcomes[index] = outcome_of(self._moment, self.moves[index])
        return self._outcomes[index]

    def slides(self, index: int) -> list[Slide]:
        """The rounds of a move's run, from the move on. Raises BadInput."""
        outcome = self.outcome(index)
        return [outcome.deck.slide(at) for at in range(outcome.first, outcome.deck.last + 1)]

    def mark(self, index: int) -> Span:
        """The sign of the verdict on a move."""
        sign, tone = SIGNS[self.outcome(index).result]
        return Span(sign, tone, bold=True)


def question_sheet(turn: PlayedTurn, width: int, marks: Sequence[Span] = ()) -> Sheet:
    """The question and the numbered moves. `marks` has a short text after each move, such as its votes."""
    return choices_sheet(turn.slide.sentence, [translated(move.text) for move in turn.moves], width, marks)


def choices_sheet(question: str, choices: Sequence[str], width: int, marks: Sequence[Span] = ()) -> Sheet:
    """A question with a numbered line for each choice. A click on one runs the screen's action `choose(NUMBER)`."""
    sheet = paragraph(question, width, "amber", bold=True)
    widest_mark = max((len(mark.text) + 2 for mark in marks), default=0)
    for number, choice in enumerate(choices, 1):
        row = paragraph(choice, width - widest_mark, label=f" {number}  ")
        if marks and row.lines:
            row.lines[-1] += [Span("  "), marks[number - 1]]
        row.places.append(Spot(0, 0, width, len(row.lines), Pressed(f"choose({number})")))
        sheet.add(row)
    return sheet


def verdict_sheet(outcome: Outcome, width: int) -> Sheet:
    """The verdict on a move, and the author's explanation. They belong below the last picture of its run."""
    sign, tone = SIGNS[outcome.result]
    if tone == "red":
        tone = outcome.deck.slide(outcome.deck.last).frame.failure  # A value of this protocol may be called "red".
    verdict = paragraph(outcome.verdict, width, tone, bold=True, label=f"{sign} ")
    return verdict.add(prose(outcome.why, width, is_tight=True))
