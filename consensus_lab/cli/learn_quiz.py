"""Asks the questions of a prediction in ``consensus-lab learn``, and plays each story up to its question."""

from collections.abc import Iterator
from dataclasses import dataclass, field

import click

from consensus_lab.board.deck import Deck
from consensus_lab.board.terminal import draw_picture
from consensus_lab.cli import grade_report, in_rows, wrap_line
from consensus_lab.cli.grade_report import rows_of
from consensus_lab.cli.learn_reading import BACK, FORWARD
from consensus_lab.grading.lessons import Exercise
from consensus_lab.grading.stories.questions import Question, Quiz, choices_in, has_news, stories_of, with_choices
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated

LETTERS = "abcdefg"
"""The keys for the choices of a question. There are no more, because h asks for a hint."""
MOST_ROUNDS_IN_FULL = 10
"""If there are more rounds to play, we skip those in which the picture stays the same. They are mostly heartbeats."""
MIN_PICTURE_HEIGHT = 8
MAX_PICTURE_HEIGHT = 18
MIN_CAPTION_HEIGHT = 2
"""A shorter caption is padded, so that the choices below it seldom move from one round to the next."""


@dataclass(kw_only=True)
class PredictionQuiz(Quiz):
    """A multiple-choice exercise: it draws the beginning of a run, and the student predicts its outcome with a key.

    After a right choice, the rest of the run is played. After a wrong one, that would give the answer away. So the
    beginning is played again instead, and the student gets something to think about.
    """

    book: Workbook
    exercise: Exercise
    to_play: list[int] = field(default_factory=list)  # the numbers of the rounds that an animation will show next

    @classmethod
    def of(cls, book: Workbook, exercise: Exercise, previous: PredictionQuiz | None = None) -> PredictionQuiz | None:
        """Return the quiz for an exercise, or None if the exercise cannot be answered by keys.

        The quiz shows its first question without a right answer. But if `previous` is the quiz of the same exercise,
        and the answers in the student's file have not changed, it goes on where it was.
        """
        stories = stories_of(book.lesson, exercise)
        # A story's `claims` are its possible outcomes, and each of them needs a letter.
        if not stories or any(len(story.claims) > len(LETTERS) for story in stories):
            return None
        try:
            choices = choices_in(book.text, exercise)
            if choices is None:
                return None
            if previous is not None and (previous.book, previous.exercise) == (book, exercise):
                quiz = previous
            else:
                quiz = cls([Question(story, story.outcome()) for story in stories], book=book, exercise=exercise)
        except BadInput, AssertionError, ValueError:
            return None  # The file is missing, or a story has a mistake. The grading will report that.

        if quiz is not previous or choices != quiz.choices:
            quiz.choices = choices
            open_indexes = quiz.open_indexes
            quiz.go_to(open_indexes[0] if open_indexes else 0)
        return quiz

    # -- keys --------------------------------------------------------------------------------------------------------

    def press(self, key: str) -> bool:
        """Handle a key, and return whether it was meant for the quiz. Any key stops a story that is playing."""
        self.to_play = []
        # `claims` are the possible outcomes.
        outcome_by_key = dict(zip(LETTERS, self.present.story.claims, strict=False))
        if key in outcome_by_key:
            self._choose(outcome_by_key[key])
        elif key in BACK or key in FORWARD:
            next_round = self.at + 1 if key in FORWARD else self.at - 1
            self.at = min(max(next_round, 0), self.deck.last)  # `at` is the number of the round that is drawn
        elif key == "p":
            self.go_to((self.index - 1) % len(self.questions))
        elif key == "n":
            return self._go_to_next_open()
        else:
            return False
        return True

    def play_on(self) -> None:
        """Show the next round of the story that is playing."""
        self.at = self.to_play.pop(0)

    def go_to(self, index: int) -> None:
        super().go_to(index)
        self.to_play = []

    def _go_to_next_open(self) -> bool:
        """Go to the next open question, and return whether there was one. If not, the key n leaves the exercise."""
        open_indexes = self.open_indexes
        later_indexes = [index for index in open_indexes if index > self.index]
        if later_indexes:
            self.go_to(later_indexes[0])
            return True
        # No later question is open. If the student has answered the current one, wrap around to the first open one.
        # If not, the student is skipping it, and wants to leave the exercise.
        if open_indexes and self.index not in open_indexes:
            self.go_to(open_indexes[0])
            return True
        return False

    def _choose(self, outcome: str) -> None:
        """Write the predicted outcome into the student's file, and begin to animate the story."""
        choices = self.choices | {self.present.story.name: outcome}
        self.book.write(with_choices(self.book.text, self.exercise, choices))
        self.choices = choices

        # A right choice plays on from the question, and a wrong one repeats the story from its start.
        first_round = self.present.beginning.last + 1 if self.is_right else 1
        last_round = self.last_round
        self.to_play = [number for number in rounds_worth_playing(self.deck, first_round) if number < last_round]
        self.to_play.append(last_round)
        self.play_on()

    # -- the screen --------------------------------------------------------------------------------------------------

    def lines(self, width: int, height: int) -> list[str]:
        """Return the story, its picture with a caption, and the choices. The picture shrinks to fit the `height`."""
        story_rows = rows_of(list(self._story_lines()), width)
        choice_rows = rows_of(list(self._choice_lines(width)), width)
        slide = self.deck.slide(self.at)
        caption = wrap_line(f"{self.at}/{slide.last}  {slide.sentence}", width)
        caption_rows = [click.style(row, dim=True) for row in caption.split("\n")]
        while len(caption_rows) < MIN_CAPTION_HEIGHT:
            caption_rows.append("")

        free_rows = height - len(story_rows) - len(choice_rows) - len(caption_rows)
        picture_height = min(max(free_rows, MIN_PICTURE_HEIGHT), MAX_PICTURE_HEIGHT)
        picture_rows = []
        for spans in draw_picture(slide, width - 1, picture_height).lines:
            picture_rows.append(grade_report.styled_line(spans))
        return [*story_rows, *picture_rows, *caption_rows, *choice_rows]

    def _story_lines(self) -> Iterator[str]:
        """Yield a heading with a mark for each question, and the text of the present story."""
        heading = tr("Story {number} of {stories}", number=self.index + 1, stories=len(self.questions))
        marks = " ".join(self._mark(question) for question in self.questions)
        yield f"{click.style(heading, bold=True)}   {marks}"
        story = self.present.story
        yield translated(story.told) or story.name  # `told` is a summary of what happens

    def _mark(self, question: Question) -> str:
        """Return the sign that shows whether a question is unanswered, right or wrong."""
        chosen = self.choices.get(question.story.name)
        if chosen is None:
            return "·"
        return click.style("✓", fg="green") if chosen == question.outcome else click.style("✗", fg="red")

    def _choice_lines(self, width: int) -> Iterator[str]:
        """Yield the question, the outcomes to choose from, and the verdict on the student's choice."""
        story = self.present.story
        chosen = self.choices.get(story.name)
        # Show the story's own question. If it has neither a question nor a text (`told`), ask the default question.
        if story.question or not story.told:
            yield click.style(translated(story.question) or tr("How does it end?"), bold=True)

        labels = []
        for key, claim in zip(LETTERS, story.claims, strict=False):
            label = f"[{key}] {story.in_words(claim)}"
            if claim == chosen:
                label += " ✓" if self.is_right else " ✗"
            labels.append(label)
        yield from in_rows(labels, width)

        if chosen is None:
            yield tr("Press a letter. Your choice is written into your file.")
        elif self.is_right:
            outcome = tr("In the end: {outcome}.", outcome=story.in_words(chosen))
            ending = tr("The run goes on to its end.") if self.to_play else outcome
            yield click.style(tr("Right.") + " ", fg="green", bold=True) + ending
        else:
            yield click.style(tr("No.") + " ", fg="red", bold=True) + story.advice


def rounds_worth_playing(deck: Deck, first_round: int) -> list[int]:
    """Return the rounds from this one to the last. Of many rounds, only those that change the picture are kept."""
    rounds = range(first_round, deck.last + 1)
    if len(rounds) <= MOST_ROUNDS_IN_FULL:
        return list(rounds)
    return [number for number in rounds if number == deck.last or has_news(deck, number)]
