"""Walks the path in a real terminal: from an empty profile, through the tour, to the end of the visit to real servers.
A second walk begins at ZooKeeper, and ends with the learner's lock.

The units' steps drive a walk, and it takes the default choice at every ending. A thorough learner reads every page,
makes a wrong move at every turn, and runs a wrong rule in every exercise. Once, the program is killed in mid-line.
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
from consensus_lab.grading.predictions import Story
from consensus_lab.grading.stories.questions import stories_of
from consensus_lab.grading.workbook import workbook_of
from consensus_lab.steps.files import Step, steps_of
from consensus_lab.steps.methods import method_in
from consensus_lab.steps.own_rules import board_for
from consensus_lab.steps.path import path_lessons, path_units
from consensus_lab.steps.units import unit_named, unit_of
from consensus_lab.tui.steps.progress import has_rule
from consensus_lab.tui.steps.turn import PlayedTurn
from consensus_lab.tui.steps.walk import OpenStep, is_rule_last
from consensus_lab.turns.files import load_turn
from consensus_lab.zookeeper.teaching.own_server.parts import RULES
from tests.conftest import needs
from tests.tui.terminal import Terminal

pytestmark = pytest.mark.long

HALF_A_LINE = "if unfinished("


class Learner:
    """Presses a key, and waits until the screen shows what that key should bring."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._starts = 0
        self.was_killed = False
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
        self.was_killed = True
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


def try_the_shell(learner: Learner, step: Step) -> None:
    learner.sees("On the server")
    learner.terminal.keys("-l", "get /quiet")  # Outside the shell, several of these letters are commands.
    learner.press("Enter", "Node does not exist")
    for number, command in enumerate(step.shell, 1):
        learner.sees(f"Try this ({number} of {len(step.shell)}): {command}")
        learner.terminal.keys("Enter")
    learner.sees("Now try your own commands", "version 1")
    learner.terminal.keys("Enter")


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


def predict(learner: Learner, stories: tuple[Story, ...]) -> None:
    for number, story in enumerate(stories, 1):
        learner.sees(f"Prediction {number} of {len(stories)}", "choose an answer")
        learner.press(str(story.claims.index(story.outcome()) + 1), "✓ right")
        learner.terminal.keys("Enter")


def write_the_rule(learner: Learner, lesson: Lesson, step: Step, is_thorough: bool) -> None:
    learner.sees("Ctrl-R: run your rule", str(Path(lesson.name, "exercise.py")))
    if is_thorough:
        learner.press("C-r", "Your rule fails a test")
    if not learner.was_killed:
        learner.terminal.keys("Enter")
        learner.terminal.keys("-l", HALF_A_LINE)
        learner.sees(HALF_A_LINE)
        learner.kill()
        learner.start()
        learner.sees(f"▸ 2 Continue with {unit_of(lesson, step.name).title}: {step.title}")
        learner.press("Enter", HALF_A_LINE, "Ctrl-R: run your rule")
    learner.terminal.keys("F7")
    learner.paste(method_in(lesson.read("solution.py"), step.exercise))
    learner.press("C-r", "Your rule passes all of its tests", "Enter: go on")
    learner.terminal.keys("Enter")


def take_the_step(learner: Learner, lesson: Lesson, step: Step, is_thorough: bool) -> None:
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


def finish_the_step(learner: Learner, lesson: Lesson, step: Step, is_thorough: bool) -> None:
    if step.rule and not is_rule_last(step, lesson):
        read_the_rule(learner, step)
    if has_rule(step, lesson):
        write_the_rule(learner, lesson, step, is_thorough)
    elif step.exercise:
        predict(learner, stories_of(lesson, step.exercise_in(lesson)))
    if step.rule and is_rule_last(step, lesson):
        read_the_rule(learner, step)


def read_the_rule(learner: Learner, step: Step) -> None:
    learner.sees("The rule", step.rule.replace("*", "").replace("`", ""))
    learner.terminal.keys("Enter")


def take_the_lesson(learner: Learner, lesson: Lesson, *, is_thorough: bool, is_whole: bool) -> list[Step]:
    """Go to a lesson's ending, either through all of its steps or only as far as its first rule. Return those steps."""
    steps = list(steps_of(lesson).main)
    first_rule = next(index for index, step in enumerate(steps) if has_rule(step, lesson))
    taken = steps if is_whole else steps[: first_rule + 1]
    for step in taken:
        take_the_step(learner, lesson, step, is_thorough)
    if taken != steps:
        learner.sees(f"step {len(taken) + 1} of {len(steps)}")
        learner.press("Escape", "n to the end")
        learner.terminal.keys("n")
    learner.sees("What next?", "Your rules that pass their tests")
    assert workbook_of(lesson).passed == {step.exercise for step in taken if step.exercise}, "`learn` sees the work"
    return taken


def run_my_protocol(learner: Learner, lesson: Lesson) -> None:
    learner.sees(f"Enter: {board_for(lesson, None).offer}")
    learner.press("Enter", "with your rules", "esc: back to the steps")
    if lesson == path_lessons()[0]:
        learner.press("s", "Submit which request?")
        learner.press("1", " 1/1")
        learner.press("Right", " 2/2")
    learner.press("Escape", "Enter: Go on to")


def visit_my_zookeeper(learner: Learner) -> str:
    """Press Enter whenever a new button asks for it. Return all that the learner has read, in one line."""
    pages = [learner.terminal.glass()]
    assert button_of(pages[0]) == "Run my ZooKeeper"
    while "What ran in your ZooKeeper" not in pages[-1]:
        learner.terminal.keys("Enter")
        pages.append(learner.terminal.wait(lambda glass: button_of(glass) not in ("", button_of(pages[-1]))))
    print(*pages, sep="\n")  # pytest shows them after a failure
    return " ".join(" ".join(pages).split())


def button_of(glass: str) -> str:
    button = re.search(r"Enter: (.+?)  +\S", glass)  # Another key follows it, unless the row is only half drawn.
    return button[1] if button else ""


@pytest.mark.soak(in_ci=["brisk"], covering="every ending, all of the first lesson, and the rules of the last one")
@pytest.mark.parametrize("pace", ["brisk", "thorough"])
def test_a_beginner_gets_from_an_empty_profile_to_the_own_zookeeper(learner: Learner, pace: str):
    lessons = [unit.whole_lesson for unit in path_units() if unit.whole_lesson]
    take_the_tour(learner)
    written = set()
    for lesson in lessons:
        learner.terminal.keys("Enter")
        is_thorough = pace == "thorough" or lesson == lessons[0]
        taken = take_the_lesson(learner, lesson, is_thorough=is_thorough, is_whole=is_thorough or lesson == lessons[-1])
        written |= {(lesson.name, step.exercise) for step in taken}
        if lesson != lessons[-1]:
            run_my_protocol(learner, lesson)

    learner.sees("Enter: Run my ZooKeeper", "q leave")
    visit = visit_my_zookeeper(learner)
    own_rules = [rule for rule in RULES if (rule.lesson, rule.exercise) in written]
    assert f" {len(own_rules)} of the {len(RULES)} rules" in visit
    for result in ("has survived the death of its leader", "thanks to your may_commit", "has lost a confirmed write"):
        assert result in visit

    learner.press("Enter", "Enter: Go on to “The tree")
    learner.press("Enter", "step 1 of")


def test_a_programmer_gets_from_the_start_page_to_the_own_lock(learner: Learner):
    learner.sees("3 Or begin with ZooKeeper")
    learner.terminal.keys("3")
    for unit in map(unit_named, ("tree", "sessions", "watches", "locks")):
        learner.terminal.keys("Enter")
        for lesson, step in unit.main:
            take_the_step(learner, lesson, step, is_thorough=True)
        learner.sees("What next?", "Enter: Run my lock" if unit.name == "locks" else "Enter: Go on to")
        assert all(step.exercise in workbook_of(lesson).passed for lesson, step in unit.main if step.exercise)

    learner.press("Enter", "Enter: let three clients ask for the lock")
    learner.sees("The lock and the store run your rules")
    learner.press("Enter", "c1 holds the lock", "Enter: kill the holder")
    learner.press("q", f"Enter: Go on to “{unit_named('tree-server').title}”")
