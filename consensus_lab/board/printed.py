"""All rounds of a run as text, for ``run --rounds``."""

import re
from collections.abc import Iterator, Sequence

from consensus_lab.board.deck import Deck
from consensus_lab.board.legend import box_in_words
from consensus_lab.board.scenes import timer_in_words
from consensus_lab.board.terminal import draw_picture
from consensus_lab.board.text import width_of, wrapped
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.scenarios.narration import Poll

HEIGHT = 20
"""The number of lines for a picture. It is what the screen leaves for the picture in a window of 24 lines."""


def printed(deck: Deck, width: int = 78) -> Iterator[str]:
    """Yield a text for each round, which is a group of steps with one picture. The `deck` has a slide for each.

    A round's heading has the number of its last step, for ``play --step``. The protocol's legend comes last.
    """
    open_question: Poll | None = None  # a question to the audience whose answer is not printed yet
    for round_number in range(deck.last + 1):
        slide = deck.slide(round_number)
        heading = tr(
            "round {at} of {last}, up to step {step}",
            at=round_number,
            last=deck.last,
            step=deck.cursor_of(round_number),
        )
        columns_left = width - width_of(heading) - 4  # two dashes and two blanks stand around the heading
        heading_line = f"── {heading} " + "─" * columns_left
        picture = draw_picture(slide, width, HEIGHT).plain().strip("\n")
        picture = re.sub(r"\n{3,}", "\n\n", picture)  # on paper, nothing has to stay in place
        if slide.scene.variant:
            picture = "\n".join([*wrapped(f"({slide.scene.variant})", width), picture])

        narration = f"> {slide.narration}" if slide.narration else ""
        # A printout has no key for details, so it has the note, and the whole alarm beside the picture's brief one.
        alarm = slide.scene.alarm if slide.scene.brief_alarm else ""
        note = deck.scene(round_number, details=True).board.note
        note_text = "" if note.tone == "red" else note.text  # a red note is part of the picture
        paragraphs = [slide.sentence, narration, note_text, alarm, slide.scene.stuck, timer_in_words(slide.scene)]
        if open_question and slide.narration:  # the first narration after a question comes with its answer
            right_answer = open_question.answers[open_question.right]
            paragraphs.append(tr("The right answer: {answer}", answer=right_answer))
            open_question = None
        if slide.question:
            open_question = slide.question
            paragraphs.append(f"? {open_question.question} ({' | '.join(open_question.answers)})")

        if round_number == deck.last:
            paragraphs.append(_legend_of(deck))

        lines = [heading_line, picture, ""]
        for paragraph in paragraphs:
            lines += wrapped(paragraph, width)  # an empty paragraph has no lines
        yield "\n".join(lines) + "\n"


def _needs_color(entry: Chip, legend: Sequence[Chip]) -> bool:
    """Whether only its color, which a printout lacks, tells this box from another one of the legend."""
    is_box = entry.look != "plain"
    return is_box and any(other.look == entry.look and other.tone != entry.tone for other in legend)


def _legend_of(deck: Deck) -> str:
    """The entries that the protocol's legend has in any round, in one sentence. It is empty if there are none.

    A picture explains only the boxes of a grid, and only if it has room. The screen has the rest among its details.
    """
    entries: list[str] = []
    for round_number in range(deck.last + 1):
        legend = deck.scene(round_number).board.legend
        entries += [box_in_words(entry) for entry in legend if not _needs_color(entry, legend)]
    if not entries:
        return ""
    return tr("Legend: {entries}", entries="; ".join(dict.fromkeys(entries)))
