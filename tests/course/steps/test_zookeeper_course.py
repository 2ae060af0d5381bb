"""ZooKeeper's lessons can be done in steps, and its chapters don't print their answers."""

import re

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.replay import story_of
from consensus_lab.course.steps.units import listed_units
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.kernel.cast import quoted
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.presentation.picture import Tree
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.sim import pickers
from consensus_lab.site.workbench.step_html import step_html
from tests.conftest import REPO

LESSONS = {lesson.name: lesson for lesson in lessons() if "07" <= lesson.name[:2] <= "16"}


@pytest.mark.parametrize("name", LESSONS)
def test_every_coding_exercise_has_a_step(name):
    lesson = LESSONS[name]
    in_steps = {step.exercise for step in steps_of(lesson).all}
    assert [exercise.name for exercise in lesson.exercises if exercise.rule and exercise.name not in in_steps] == []


@pytest.mark.parametrize("name", LESSONS)
def test_a_first_attempt_supplies_every_method_of_its_exercise(name):
    """The learner then repairs one method, and need not write another before anything runs."""
    lesson = LESSONS[name]
    for step in steps_of(lesson).all:
        if step.start:
            assert set(step.exercise_in(lesson).rules) <= set(re.findall(r"def (\w+)", step.start)), step.name
            assert "NotImplementedError" not in step.start, step.name


@pytest.mark.parametrize("name", LESSONS)
def test_no_chapter_prints_a_method_that_an_exercise_asks_for(name):
    lesson = LESSONS[name]
    shipped = lesson.load_blanks()
    patterns = []
    for exercise in lesson.exercises:
        for rule in exercise.rules:
            patterns.append(rf"def {rule}\(self")
            for base in getattr(shipped, exercise.name).__mro__[1:]:
                if rule in vars(base):  # A marker may name the method or its whole class.
                    patterns.append(rf"<!-- source: .*\b{base.__name__}(?:\.{rule})? .*")
    pages = {unit.file.page for unit in listed_units()} | {"in-practice"}
    files = [REPO / "site" / folder / f"{page}.md" for folder in ("pages", "zh") for page in sorted(pages)]
    printed = [(file.name, re.findall("|".join(patterns), file.read_text("utf-8"))) for file in files]
    assert [(page, found) for page, found in printed if found] == []


@pytest.mark.parametrize("story", ["a-small-tree", "session-created", "two-tables", "buckets", "processors"])
def test_the_server_stands_to_the_right_of_the_clients(story):
    """Both renderers draw a tree at the right, and the nodes of a diagram in their order."""
    slide = deck_of(story_of(f"zookeeper/{story}")).slide(0)
    if isinstance(slide.scene.board.body, Tree):
        assert "zk" not in slide.frame.nodes
    else:
        assert slide.frame.nodes[-1] == "zk"


@pytest.mark.parametrize(("lesson", "exercise"), [("07_znodes", "CompareAndSet"), ("09_sessions", "ListedWorker")])
def test_a_first_recipe_also_runs_outside_its_step(lesson, exercise):
    solution = find_lesson(lesson).folder / "solution.py"
    world = switched_on(make_cast("zookeeper", [("recipe", quoted(f"{solution}:{exercise}"))]))
    *_, last = pickers.steps_of(world, pickers.Seeded(1), steps=60)
    assert [last.world.processes[client].view.ended for client in ("c1", "c2")] == ["done", "done"]


def test_a_reader_without_a_live_shell_sees_what_its_commands_print():
    assert "&gt; create -s /app/job-\nCreated /app/job-0000000001" in step_html("znodes", "first-znode")
