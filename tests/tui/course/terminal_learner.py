"""A learner who takes steps in a real terminal. The steps' own data says what the screen must show."""

import os
import shlex
import signal
import sys
from pathlib import Path

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.methods import method_in
from consensus_lab.course.steps.units import unit_of
from consensus_lab.course.turns.files import load_turn
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.predictions import Story
from consensus_lab.grading.stories.questions import stories_of
from consensus_lab.tui.course.progress import has_rule
from consensus_lab.tui.course.turn import PlayedTurn
from consensus_lab.tui.course.walk import OpenStep, is_rule_last
from tests.conftest import needs
from tests.tui.terminal import Terminal

HALF_A_LINE = "if unfinished("
PLAY = shlex.join([sys.executable, "-m", "consensus_lab", "play"])


class Learner:
    """Presses a key, and waits until the screen shows what that key should bring."""

    def __init__(self, folder: Path, command: str = PLAY, *, will_be_killed: bool = False) -> None:
        self._folder = folder
        self._command = command
        self._starts = 0
        self.will_be_killed = will_be_killed  # once, in the first editor
        self.start()

    def start(self) -> None:
        self._starts += 1
        folder = self._folder / str(self._starts)
        folder.mkdir()
        command = f"exec env -u COLUMNS -u LINES TEXTUAL_ANIMATIONS=none {self._command}"
        self.terminal = Terminal(needs("tmux"), folder, 80, 24, command)

    def kill(self) -> None:
        os.kill(int(self.terminal.run("display-message", "-p", "-t", "lab", "#{pane_pid}")), signal.SIGKILL)
        self.will_be_killed = False
        self.close()

    def close(self) -> None:
        self.terminal.close()

    def sees(self, *texts: str) -> None:
        wanted = [" ".join(text.split()) for text in texts]
        self.terminal.wait(lambda glass: all(text in " ".join(glass.split()) for text in wanted))

    def press(self, key: str, *then: str) -> None:
        self.terminal.keys(key)
        self.sees(*then)

    def paste(self, text: str) -> None:
        self.terminal.run("set-buffer", "--", text)
        self.terminal.run("paste-buffer", "-p", "-t", "lab")


def watch(learner: Learner, page_count: int) -> None:
    """Go from the first page of a run to its last one, and answer its questions."""
    for number in range(1, page_count + 1):
        learner.sees(f" {number}/{page_count}", "q leave")
        if number < page_count:
            learner.terminal.keys("1", "Enter")  # The digit means nothing unless the page has a question.


def try_the_shell(learner: Learner, step: CourseStep) -> None:
    learner.sees("On the server")
    learner.terminal.keys("-l", "get /quiet")  # Outside the shell, several of these letters are commands.
    learner.press("Enter", "Node does not exist")
    for number, command in enumerate(step.shell, 1):
        learner.sees(f"({number} of {len(step.shell)}): {command}")
        learner.terminal.keys("Enter")
    learner.sees("your own", "version 1")
    learner.terminal.keys("Enter")


def take_the_turn(learner: Learner, step: CourseStep) -> None:
    turn = PlayedTurn(load_turn(step.turn))
    indexes = range(len(turn.moves))
    wrong = next(index for index in indexes if turn.outcome(index).is_harmful)
    right = next(index for index in indexes if turn.moves[index].is_protocols)
    for index in (wrong, right):
        learner.sees(turn.slide.title, "choose a move")
        learner.terminal.keys(str(index + 1))
        watch(learner, len(turn.slides(index)) + 1)
        learner.sees(turn.outcome(index).verdict)
        learner.terminal.keys("Enter")


def predict(learner: Learner, stories: tuple[Story, ...]) -> None:
    for number, story in enumerate(stories, 1):
        learner.sees(f"Prediction {number} of {len(stories)}", "choose an answer")
        learner.press(str(story.claims.index(story.outcome()) + 1), "✓ right")
        learner.terminal.keys("Enter")


def write_the_rule(learner: Learner, lesson: Lesson, step: CourseStep, is_thorough: bool) -> None:
    learner.sees("Ctrl-R:", str(Path(lesson.name, "exercise.py")))
    if is_thorough:
        learner.press("C-r", "✗ Your rule")
    if learner.will_be_killed:
        learner.terminal.keys("Enter")
        learner.terminal.keys("-l", HALF_A_LINE)
        learner.sees(HALF_A_LINE)
        learner.kill()
        learner.start()
        learner.sees("Enter: continue", f"{unit_of(lesson, step.name).title}: {step.title}")
        learner.press("Enter", HALF_A_LINE, "Ctrl-R:")
    learner.terminal.keys("F7")
    learner.paste(method_in(lesson.read("solution.py"), step.exercise))
    learner.press("C-r", "✓ Your rule", "Enter: go on")
    learner.terminal.keys("Enter")


def take_the_step(learner: Learner, lesson: Lesson, step: CourseStep, is_thorough: bool) -> None:
    steps = [each.step for each in unit_of(lesson, step.name).main]
    learner.sees(step.title, f"step {steps.index(step) + 1} of {len(steps)}")
    if step.situation:
        learner.terminal.keys("Enter")
    if step.shell:
        try_the_shell(learner, step)
    if step.story:
        page_count = len(OpenStep(step).story_pages)
        if is_thorough or page_count == 1:
            watch(learner, page_count)
        else:
            learner.press("n", f" {page_count}/{page_count}")
        learner.terminal.keys("Enter")
    if step.turn and is_thorough:
        take_the_turn(learner, step)
    elif step.turn:
        learner.sees("choose a move")
        learner.terminal.keys("n")
    finish_the_step(learner, lesson, step, is_thorough)


def finish_the_step(learner: Learner, lesson: Lesson, step: CourseStep, is_thorough: bool) -> None:
    if step.rule and not is_rule_last(step, lesson):
        read_the_rule(learner, step)
    if has_rule(step, lesson):
        write_the_rule(learner, lesson, step, is_thorough)
    elif step.exercise:
        predict(learner, stories_of(lesson, step.exercise_in(lesson)))
    if step.rule and is_rule_last(step, lesson):
        read_the_rule(learner, step)


def read_the_rule(learner: Learner, step: CourseStep) -> None:
    learner.sees("The rule", step.rule.replace("*", "").replace("`", ""))
    learner.terminal.keys("Enter")
