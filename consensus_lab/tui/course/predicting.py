"""The page on which a learner predicts how stories end. Each answer is one key, and is stored in exercise.py."""

from functools import partial

from consensus_lab.board.terminal import Span
from consensus_lab.course.steps.methods import body_for_writing, hand_in_notice
from consensus_lab.grading.stories.questions import Question, Quiz, choices_in, stories_of, with_choices
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.tui.board.key_row import key_row
from consensus_lab.tui.board.sheet import STAGE, Sheet
from consensus_lab.tui.course.examiner import ExerciseResult
from consensus_lab.tui.course.keys import bindings_of, prediction_keys
from consensus_lab.tui.course.layout import heading, picture_page
from consensus_lab.tui.course.pages import step_heading
from consensus_lab.tui.course.prose import paragraph
from consensus_lab.tui.course.turn import choices_sheet
from consensus_lab.tui.course.walk import Walk
from consensus_lab.tui.course.writing import ExerciseScreen, WritingScreen
from consensus_lab.tui.screens.help import help_dialog

MOST_ANSWERS = 9
"""Each answer needs a digit."""


def exercise_screen(walk: Walk) -> ExerciseScreen:
    """The page for a step's exercise. A prediction that has the learner's own code gets the editor. Raises BadInput."""
    exercise = walk.step.exercise_in(walk.lesson)
    assert exercise is not None
    stories = stories_of(walk.lesson, exercise)
    if stories and all(len(story.claims) <= MOST_ANSWERS for story in stories):
        book = walk.progress.folders.open(walk.lesson)
        if choices_in(_text_with_class(book, exercise.name), exercise) is not None:
            try:
                questions = [Question(story, story.outcome()) for story in stories]
            except (AssertionError, ValueError) as error:  # A teacher's story has a mistake.
                raise BadInput(str(error)) from None
            return PredictionScreen(walk, book, questions)
    return WritingScreen(walk)


def _text_with_class(book: Workbook, exercise: str) -> str:
    return body_for_writing(book.text, book.lesson, exercise).file_text


class PredictionScreen(ExerciseScreen):
    """Asks one question after the other. Once all answers are right, the exercise's tests give the verdict."""

    BINDINGS = bindings_of(prediction_keys())

    def __init__(self, walk: Walk, book: Workbook, questions: list[Question]) -> None:
        super().__init__(walk)
        self.book = book
        self.quiz = Quiz(questions, self._stored_choices())
        self.notice = walk.progress.folders.news_on(walk.lesson)
        self._cleared: dict[str, str] = {}  # the answers that "Start over" has removed
        self._was_refused = False  # whether a save has failed
        self._goes_on_after_tests = False
        self._show_question(next(iter(self.quiz.open_indexes), 0))

    def on_mount(self) -> None:
        self.call_next(self._test_if_complete)

    def _stored_choices(self) -> dict[str, str]:
        return choices_in(_text_with_class(self.book, self.exercise.name), self.exercise) or {}

    def _show_question(self, index: int) -> None:
        self.quiz.go_to(index)
        self.canvas.scrolled = 0

    # -- keys ----------------------------------------------------------------------------------------------------------

    def action_choose(self, number: int) -> None:
        story = self.quiz.present.story
        if 1 <= number <= len(story.claims) and not self.quiz.is_right:
            self._store({story.name: story.claims[number - 1]})

    def action_start_over(self) -> None:
        answers = self.quiz.choices
        if answers and not self.is_testing and self._store({}, keeps_others=False):
            self._cleared = answers
            self._show_question(0)
            self.notice = tr("You have started over. Ctrl-Z brings your answers back.")

    def action_undo(self) -> None:
        if self._cleared and not self.is_testing and self._store(self._cleared):
            self._cleared = {}

    def _store(self, answers: dict[str, str], *, keeps_others: bool = True) -> bool:
        """Write answers into the file as it is now. Returns whether that has worked."""
        folders = self.walk.progress.folders
        try:
            self.book = folders.writable(self.book, was_refused=self._was_refused)
            if self.exercise in self.book.absent:
                self.book.add_absent()
            if keeps_others:
                answers = self._stored_choices() | answers
            else:
                self.book.back_up(self.book.exercise)
            self.book.write(with_choices(_text_with_class(self.book, self.exercise.name), self.exercise, answers))
        except BadInput as error:
            self.notice = tr("Your last change is not saved: {reason}", reason=error)
            self._was_refused = True
            return False
        self.quiz.choices = answers
        folders.remember(self.book)  # It may have been untouched until now.
        self.notice = folders.move_notice(self.book)
        self._show_question(self.quiz.index)
        self._test_if_complete()
        return True

    def _test_if_complete(self) -> None:
        if self.quiz.open_indexes or self.book.verdicts[self.exercise.name] == "passed":
            return
        try:
            runnable = self.book.runnable()
            self.notice = self.notice or hand_in_notice(self.book.text)
        except BadInput as error:
            self.notice = str(error)
            return
        assert self._examiner is not None
        self.is_testing = True
        self._in_thread(partial(self._examiner.judge, runnable, self.exercise.name), self._take_verdict)

    def _take_verdict(self, verdict: ExerciseResult) -> None:
        self.is_testing = False
        trouble = verdict.store_in(self.book, self.walk.progress.folders)
        if not verdict.has_passed:
            trouble = verdict.failure.shown.headline if verdict.failure else verdict.headline.text
        if trouble:
            self.notice = trouble
        elif self._goes_on_after_tests and self.is_active:
            self.action_leave("next")
        self._goes_on_after_tests = False

    def action_forward(self) -> None:
        if not self.quiz.is_right:
            return
        if self.quiz.index + 1 < len(self.quiz.questions):
            self._show_question(self.quiz.index + 1)
        elif self.quiz.open_indexes:
            self._show_question(self.quiz.open_indexes[0])
        else:
            self.action_skip()

    def action_skip(self) -> None:
        if self.is_testing:
            self._goes_on_after_tests = True  # Leaving now would end the tests before their verdict is stored.
        else:
            self.action_leave("next")

    def action_back(self) -> None:
        if self.quiz.index > 0:
            self._show_question(self.quiz.index - 1)
        else:
            self.action_leave("back")

    def action_round(self, by: int) -> None:
        self.quiz.at = max(0, min(self.quiz.at + by, self.quiz.last_round))

    def action_help(self) -> None:
        self.app.push_screen(help_dialog(prediction_keys()))

    # -- drawing -------------------------------------------------------------------------------------------------------

    def largest_stage(self) -> tuple[int, int] | None:
        return STAGE

    def sheet(self, width: int, height: int) -> Sheet:
        title = tr("Prediction {number} of {count}", number=self.quiz.index + 1, count=len(self.quiz.questions))
        rounds = tr("← → picture {number}/{rounds}", number=self.quiz.at + 1, rounds=self.quiz.last_round + 1)
        head = step_heading(self.walk, width).add(heading(title, rounds, width, "amber"))
        slide = self.quiz.deck.slide(self.quiz.at)
        return picture_page(head, slide, self._words(width), self._keys(width), width, height)

    def _words(self, width: int) -> Sheet:
        story = self.quiz.present.story
        chosen = self.quiz.choices.get(story.name)
        is_at_question = self.quiz.at == self.quiz.present.beginning.last
        slide = self.quiz.deck.slide(self.quiz.at)
        words = paragraph(translated(story.told) if is_at_question else slide.sentence, width)
        mark = Span(tr("✓ right"), "green", bold=True)
        if not self.quiz.is_right:
            mark = Span(tr("✗ your answer"), slide.frame.failure, bold=True)
        marks = [mark if claim == chosen else Span("") for claim in story.claims]
        answers = [story.in_words(claim) for claim in story.claims]
        words.add(choices_sheet(translated(story.question) or tr("How does it end?"), answers, width, marks))
        if chosen in story.claims and not self.quiz.is_right:
            words.say(story.advice, width, bold=True)
        if self.is_testing:
            words.say(tr("The tests are running …"), width, "amber")
        return words.say(self.notice, width, "amber")

    def _keys(self, width: int) -> Sheet:
        if not self.quiz.is_right:
            main = (tr("1-{last}: choose an answer", last=len(self.quiz.present.story.claims)), "")
        elif self.quiz.open_indexes or self.quiz.index + 1 < len(self.quiz.questions):
            main = (tr("Enter: next"), "forward")
        else:
            main = (tr("Enter: go on"), "forward")
        others = [(tr("n skip"), "skip"), (tr("p back"), "back"), (tr("l all steps"), "leave('contents')")]
        if self.quiz.choices:
            others.insert(0, (tr("x start over"), "start_over"))
        return key_row(main, [*others, (tr("q leave"), "app.quit")], width)
