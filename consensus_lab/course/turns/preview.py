"""Prints a turn as the learner will meet it, so that its author can read every frame."""

from collections.abc import Iterator

from consensus_lab.board.slide import Slide
from consensus_lab.board.terminal import draw_picture
from consensus_lab.course.turns.files import Turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.outcomes import outcome_of
from consensus_lab.course.turns.viewpoint import slide_of
from consensus_lab.language.sentences import translated

WIDTH = 78
HEIGHT = 16


def preview(turn: Turn, with_pictures: bool = True) -> Iterator[str]:
    """Yield the lines of the question, and then those of each move's run and verdict. Raises BadInput."""
    moment = moment_of(turn)
    question = slide_of(moment)
    yield f"== {question.title}"
    yield from _picture(question)
    yield question.sentence
    for number, move in enumerate(turn.moves, 1):
        outcome = outcome_of(moment, move)
        yield from ("", f"== {number}. {translated(move.text)}")
        for at in range(outcome.first, outcome.deck.last + 1):
            slide = outcome.deck.slide(at)
            if with_pictures:
                yield from _picture(slide)
            yield f"- {slide.sentence} {slide.narration}".rstrip()
        yield f"=> {outcome.verdict} {outcome.why}".rstrip()


def _picture(slide: Slide) -> Iterator[str]:
    lines = draw_picture(slide, WIDTH, HEIGHT).plain().splitlines()
    yield from (line.rstrip() for line in lines if line.strip())
