"""Draws the clicks of a lecture's turn. The module `course.turns.slides` says how the two keys lead through them."""

from consensus_lab.board.slide import Slide
from consensus_lab.board.terminal import Span
from consensus_lab.course.turns.slides import Click, TurnSlide
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.key_row import key_row
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import MARGIN, Sheet
from consensus_lab.tui.course.layout import heading, most_rows, picture_page, words_of
from consensus_lab.tui.course.turn import SIGNS, verdict_sheet
from consensus_lab.tui.quiz import Votes

MARK_WIDTH = 2
"""The columns before a move, for the pointer or the sign of its verdict."""


def picture_of(turn: TurnSlide, click: Click) -> Slide:
    """A round of the move that is played, or else the board as the node knows it."""
    if click.move is None or click.stage == "pointing":
        return turn.picture
    rounds = turn.rounds(click.move)
    return turn.outcomes[click.move].deck.slide(rounds[-1] if click.round is None else rounds[click.round])


def turn_sheet(
    turn: TurnSlide, click: Click, votes: Votes, status: str, window: tuple[int, int], progress: float = 1
) -> Sheet:
    """One click of a turn, in a window of this width and height."""
    width, height = window
    if click.move is None or click.stage == "pointing":
        words = _moves(turn, click, votes, width)
    else:
        words = _words_of_run(turn, click, click.move, width)
    picture = picture_of(turn, click)
    head = heading(turn.title(click), picture.scene.variant, width)
    keys = _keys(turn, click, votes, status, width)
    return picture_page(head, picture, words, keys, width, height, progress=progress)


def _moves(turn: TurnSlide, click: Click, votes: Votes, width: int) -> Sheet:
    """The question or the answer, and below it the moves with their votes."""
    question = Sheet().say(turn.poll.question, width, "amber", bold=True)
    answer = Sheet().say(turn.answer, width, bold=True)
    rows = max(len(question.lines), len(answer.lines))  # so that nothing jumps when the answer comes
    text = answer if click.stage == "answer" else question
    sheet = Sheet().to(rows - len(text.lines)).add(text)
    for index, line in enumerate(votes.answers(width - 2 * MARGIN - MARK_WIDTH)):
        is_pointed_at = index == click.move
        mark = Span("▶" if is_pointed_at else " ")
        if click.stage == "answer":
            sign, tone = SIGNS[turn.outcomes[index].result]
            mark = Span(sign, turn.picture.frame.failure if tone == "red" else tone, bold=True)
        pressed = Pressed(f"vote('{index + 1}')")  # A click on a move does what its digit does.
        sheet.flow([(mark, pressed), (Span(line, filled=is_pointed_at), pressed)], width, gap=1)
    return sheet


def _words_of_run(turn: TurnSlide, click: Click, move: int, width: int) -> Sheet:
    """What has happened in a round, or the verdict. All have the same height, so that the picture does not jump."""
    outcome = turn.outcomes[move]
    verdict = verdict_sheet(outcome, width)
    slides = [outcome.deck.slide(at) for at in turn.rounds(move)]
    rows = max(most_rows(slides, width), len(verdict.lines))
    words = verdict if click.round is None else words_of(slides[click.round], width)
    return words.to(rows)


def _keys(turn: TurnSlide, click: Click, votes: Votes, status: str, width: int) -> Sheet:
    if click.stage == "question":
        return Sheet().say(votes.hint if votes.typing else f"{status}   {votes.hint}", width, "grey")
    next_hint, previous_hint = turn.key_hints(click)
    others = [(previous_hint, "click(-1)")]
    if click.stage != "run":
        others.append((tr("1-{count} play a move", count=len(turn.outcomes)), ""))
    return key_row((next_hint, "click(1)"), [*others, (status, "")], width)
