"""Walks the core path in a real terminal: from an empty profile, through the tour, to the learner's own last protocol.

The lessons' steps drive the walk. It makes a wrong move at every turn, runs a wrong rule in every exercise, and kills
the program halfway, in the middle of a line.
"""

from __future__ import annotations

import os
import re
import shlex
import signal
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from consensus_lab.board.tour import tour_stops
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import workbook_of
from consensus_lab.steps.files import Step, steps_of
from consensus_lab.steps.methods import method_in
from consensus_lab.steps.own_rules import board_for
from consensus_lab.steps.path import has_steps, path_lessons
from consensus_lab.tui.steps.turn import PlayedTurn
from consensus_lab.tui.steps.walk import OpenStep
from consensus_lab.turns.files import load_turn
from tests.conftest import needs
from tests.tui.terminal import Terminal

pytestmark = pytest.mark.long

HALF_A_LINE = "if unfinished("


class Learner:
    """Presses a key, and waits until the screen shows what that key should bring."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._starts = 0
        self.start()

    def start(self) -> None:
        self._starts += 1
        folder = self._folder / str(self._starts)
        folder.mkdir()
        play = shlex.join([sys.executable, "-m", "consensus_lab", "play"])
        command = f"exec env -u COLUMNS -u LINES TEXTUAL_ANIMATIONS=none {play}"
        self.terminal = Terminal(needs("tmux"), folder, 80, 24, command)

    def kill(self) -> None:
        os.kill(int(self.terminal.run("display-message", "-p", "-t", "lab", "#{pane_pid}")), signal.SIGKILL)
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


@pytest.fixture
def learner(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Learner]:
    with closing(Learner(tmp_path_factory.mktemp("tmux"))) as learner:  # The path of a socket must be short.
        yield learner


def take_the_tour(learner: Learner) -> None:
    learner.sees("Press Enter to take the tour")
    stops = tour_stops()
    for number in range(1, len(stops) + 1):
        learner.press("Enter", f" {number}/{len(stops)}")
    learner.press("Enter", "Enter: begin the steps")


def watch(learner: Learner, page_count: int) -> None:
    """Go from the first page of a run to its last one, and answer its questions."""
    for number in range(1, page_count + 1):
        learner.sees(f" {number}/{page_count}", "q leave")
        if number < page_count:
            learner.terminal.keys("1", "Enter")  # The digit means nothing unless the page has a question.


def take_the_turn(learner: Learner, step: Step) -> None:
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


def write_the_rule(learner: Learner, lesson: Lesson, step: Step, is_killed: bool) -> None:
    learner.sees("Ctrl-R: run your rule", str(Path(lesson.name, "exercise.py")))
    learner.press("C-r", "Your rule fails a test")
    learner.press("Enter", "Ctrl-R: run your rule")
    if is_killed:
        learner.terminal.keys("Enter")
        learner.terminal.keys("-l", HALF_A_LINE)
        learner.sees(HALF_A_LINE)
        learner.kill()
        learner.start()
        learner.sees(f"▸ 2 Continue with {lesson.title}: {step.title}")
        learner.press("Enter", HALF_A_LINE, "Ctrl-R: run your rule")
    learner.terminal.keys("C-a")
    learner.paste(method_in(lesson.read("solution.py"), step.exercise))
    learner.press("C-r", "Your rule passes all of its tests", "Enter: go on")
    learner.terminal.keys("Enter")


def take_the_step(learner: Learner, lesson: Lesson, step: Step, is_killed: bool) -> None:
    steps = steps_of(lesson).main
    learner.sees(step.title, f"step {steps.index(step) + 1} of {len(steps)}")
    if step.situation:
        learner.terminal.keys("Enter")
    if step.story:
        watch(learner, len(OpenStep(step).story_pages))
        learner.terminal.keys("Enter")
    if step.turn:
        take_the_turn(learner, step)
    if step.rule:
        learner.sees("The rule", step.rule.replace("*", "").replace("`", ""))
        learner.terminal.keys("Enter")
    if step.exercise:
        write_the_rule(learner, lesson, step, is_killed)


def run_my_protocol(learner: Learner, lesson: Lesson) -> None:
    learner.sees(f"Enter: {board_for(lesson, None).offer}", "Your rules that pass their tests")
    learner.press("Enter", "with your rules", "esc: back to the steps")
    learner.press("s", "Submit which request?")
    menu = learner.terminal.glass().partition("Submit which request?")[2]
    first_request = re.search(r"(\d) \w+ \w+ → ", menu)  # such as "2 Propose red → p1"
    learner.press(first_request[1], " 1/1")
    learner.press("Right", " 2/2")
    learner.press("Escape", "Enter: Go on to")


def test_a_beginner_gets_from_an_empty_profile_to_the_own_paxos(learner: Learner):
    lessons = list(filter(has_steps, path_lessons()))
    with_exercises = [step for lesson in lessons for step in steps_of(lesson).main if step.exercise]
    halfway = with_exercises[len(with_exercises) // 2]
    take_the_tour(learner)
    for lesson in lessons:
        learner.terminal.keys("Enter")
        for step in steps_of(lesson).main:
            take_the_step(learner, lesson, step, is_killed=step == halfway)
        run_my_protocol(learner, lesson)
        written = {step.exercise for step in steps_of(lesson).main if step.exercise}
        assert workbook_of(lesson).passed == written, "`learn` sees the same work"
    learner.sees("Run my Paxos", "ZAB", "Your own ensemble")
