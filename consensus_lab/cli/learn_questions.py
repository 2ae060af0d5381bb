"""A prediction in ``consensus-lab learn``: one story at a time is drawn, and the student chooses its end by a key.

After a right choice the rest of the run is played. After a wrong one that would give the answer away, so the story is
played again from its start up to the question, with something to think about.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

import click

from consensus_lab.board.deck import Deck
from consensus_lab.board.terminal import Span, draw_picture
from consensus_lab.cli.learn_failure import rows_of
from consensus_lab.cli.terminal_lines import broken, in_rows
from consensus_lab.grading.choices import choices_in, stories_of, with_choices
from consensus_lab.grading.lessons import Exercise
from consensus_lab.grading.stories.questions import Question, has_news
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.user_files import BadInput

LETTERS = "abcdefg"
"""The keys of the choices. The next letter is that of a hint."""
BACK, FORWARD = ("\x1b[D", "\x1bOD", ","), ("\x1b[C", "\x1bOC", ".")
FEW = 10
"""Of more rounds than these, only those are played in which the picture changes: the others are mostly heartbeats."""
LOWEST, HIGHEST = 8, 18  # lines of the picture
COLOURS = {"red": "red", "blue": "blue", "green": "green", "amber": "yellow", "teal": "cyan"}
COLOURS |= {"violet": "magenta", "pink": "magenta"}


@dataclass
class Questions:
    """The questions of one exercise, the present one, and the round of it that is drawn."""

    book: Workbook
    exercise: Exercise
    questions: list[Question]
    choices: dict[str, str] = field(default_factory=dict)  # as the file has them
    place: int = 0
    at: int = 0
    to_play: list[int] = field(default_factory=list)  # the rounds that come by themselves

    @classmethod
    def of(cls, book: Workbook, exercise: Exercise, before: Questions | None = None) -> Questions | None:
        """At the first open question, or where they were `before`. None unless the exercise can be answered by keys."""
        stories = stories_of(book.lesson, exercise)
        if not stories or any(len(story.claims) > len(LETTERS) for story in stories):
            return None
        is_same = before is not None and (before.book, before.exercise) == (book, exercise)
        try:
            choices = choices_in(book.text, exercise)
            if choices is None:
                return None
            asked = before if before and is_same else cls(book, exercise, [Question(s, s.outcome()) for s in stories])
        except (BadInput, AssertionError, ValueError):  # no file, or a story with a mistake: grading will report it
            return None
        if not is_same or choices != asked.choices:
            asked.choices = choices
            asked._go_to(next(iter(asked.open), 0))
        return asked

    @property
    def present(self) -> Question:
        return self.questions[self.place]

    @property
    def open(self) -> list[int]:
        """The places of the questions that have no right answer yet."""
        return [place for place, question in enumerate(self.questions) if not self._is_right(question)]

    def _is_right(self, question: Question) -> bool:
        return self.choices.get(question.story.name) == question.outcome

    @property
    def deck(self) -> Deck:
        """All that the student may see."""
        return self.present.whole if self._is_right(self.present) else self.present.beginning

    @property
    def _end(self) -> int:
        """The round at which playing stops."""
        return self.present.end if self._is_right(self.present) else self.deck.last

    # -- what happens ------------------------------------------------------------------------------------------------

    def press(self, key: str) -> bool:
        """Handle a key. False if it is not for the questions, as n is after the last one."""
        self.to_play = []
        later = [place for place in self.open if place > self.place]
        if key in tuple(LETTERS[: len(self.present.story.claims)]):
            self._choose(self.present.story.claims[LETTERS.index(key)])
        elif key in (*BACK, *FORWARD):
            self.at = min(max(self.at + (1 if key in FORWARD else -1), 0), self.deck.last)
        elif key == "p":
            self._go_to((self.place - 1) % len(self.questions))
        elif key == "n" and (later or (self.open and self.place not in self.open)):
            self._go_to((later or self.open)[0])
        else:
            return False
        return True

    def play_on(self) -> None:
        """Show the next round."""
        self.at = self.to_play.pop(0)

    def _go_to(self, place: int) -> None:
        self.place, self.to_play = place, []
        self.at = self._end

    def _choose(self, claim: str) -> None:
        choices = self.choices | {self.present.story.name: claim}
        self.book.write(with_choices(self.book.text, self.exercise, choices))
        self.choices = choices
        first = self.present.beginning.last + 1 if self._is_right(self.present) else 1
        self.to_play = [*(at for at in worth_playing(self.deck, first) if at < self._end), self._end]
        self.play_on()

    # -- what is shown -----------------------------------------------------------------------------------------------

    def lines(self, width: int, height: int) -> list[str]:
        """The story, its picture, the choices and the verdict, in so many lines if the picture can be small enough."""
        above, below = rows_of([*self._story()], width), rows_of([*self._asking(width)], width)
        slide = self.deck.slide(self.at)
        caption = broken(f"{self.at}/{slide.last}  {slide.sentence}", width).split("\n")
        room = min(max(height - len(above) - len(below) - max(len(caption), 2), LOWEST), HIGHEST)
        picture = ["".join(map(_styled, line)).rstrip() for line in draw_picture(slide, width - 1, room).lines]
        return [
            *above,
            *picture,
            *(click.style(line, dim=True) for line in caption),
            *[""] * (len(caption) < 2),
            *below,
        ]

    def _story(self) -> Iterator[str]:
        story, marks = self.present.story, " ".join(map(self._mark, self.questions))
        heading = tr("Story {number} of {stories}", number=self.place + 1, stories=len(self.questions))
        yield f"{click.style(heading, bold=True)}   {marks}"
        yield translated(story.told) or story.name

    def _mark(self, question: Question) -> str:
        if question.story.name not in self.choices:
            return "·"
        return click.style("✓", fg="green") if self._is_right(question) else click.style("✗", fg="red")

    def _asking(self, width: int) -> Iterator[str]:
        story = self.present.story
        chosen, is_right = self.choices.get(story.name), self._is_right(self.present)
        if story.question or not story.told:
            yield click.style(translated(story.question) or tr("How does it end?"), bold=True)
        signs = {chosen: " ✓" if is_right else " ✗"}
        offered = zip(LETTERS, story.claims, strict=False)
        yield from in_rows((f"[{key}] {story.in_words(claim)}{signs.get(claim, '')}" for key, claim in offered), width)
        if chosen is None:
            yield tr("Press a letter. Your choice is written into your file.")
        elif is_right:
            outcome = tr("In the end: {outcome}.", outcome=story.in_words(chosen))
            ending = tr("The run goes on to its end.") if self.to_play else outcome
            yield click.style(tr("Right.") + " ", fg="green", bold=True) + ending
        else:
            yield click.style(tr("No.") + " ", fg="red", bold=True) + story.advice

    def keys(self) -> Iterator[str]:
        """Those that only questions have."""
        yield from (tr("←→ rounds"), tr("p previous"))


def worth_playing(deck: Deck, first: int) -> list[int]:
    """The rounds from this one to the last, see `FEW`."""
    rounds = range(first, deck.last + 1)
    if len(rounds) <= FEW:
        return list(rounds)
    changing = [at for at in rounds[:-1] if has_news(deck, at)]
    return [*changing, deck.last]


def _styled(span: Span) -> str:
    if not span.text.strip():
        return span.text
    is_pale = span.tone in ("grey", "faint")
    return click.style(span.text, fg=COLOURS.get(span.tone), bold=span.bold or None, dim=is_pale or None)
