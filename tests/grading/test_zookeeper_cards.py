"""The card of a step on ZooKeeper says what its learner needs, and its starting code has only one fault."""

import re

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.harm import _tests_with_whole_runs
from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.searchable import can_search
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.tasks import RECIPE_LIMITS, available_calls, task_of
from tests.grading.failures import first_failure_of

LESSONS = [lesson for lesson in lessons() if "07" <= lesson.name[:2] <= "16"]
STEPS = {step.name: (lesson, step) for lesson in LESSONS for step in steps_of(lesson).all if step.exercise}


def task(step_name: str, handout: str = "README.md") -> str:
    lesson, step = STEPS[step_name]
    return task_of(step.exercise_in(lesson), lesson.read(handout))


def calls(step_name: str) -> str:
    lesson, step = STEPS[step_name]
    return available_calls(lesson, step.exercise_in(lesson), lesson.read("README.md"))


@pytest.mark.parametrize(
    ("handout", "words"), [("README.md", "warm-up|can skip|extra credit"), ("README.zh.md", "热身|先跳过|附加分")]
)
def test_no_card_speaks_of_skipping_or_of_points(handout, words):
    assert [name for name in STEPS if re.search(words, task(name, handout))] == []


def test_the_card_of_the_trial_is_short():
    assert len(task("real-trial").split()) < 100
    assert calls("real-trial") == ""


@pytest.mark.parametrize(("step_name", "faulty"), [("pending-calls", "disconnected"), ("skip-no-command", "do_next")])
def test_the_task_and_the_hints_begin_with_the_method_that_is_faulty(step_name, faulty):
    lesson, step = STEPS[step_name]
    for handout in ("README.md", "README.zh.md"):
        assert re.findall(r"\*\*`\w+\.(\w+)`", task(step_name, handout))[0] == faulty
    assert lesson.hints(step.exercise_in(lesson))[0].startswith(f"`{faulty}`")


@pytest.mark.parametrize("step_name", ["paused-holder", "readers-share"])
def test_a_rule_that_cannot_await_is_offered_no_requests(step_name):
    assert "await" not in calls(step_name)


def test_exactly_the_recipes_are_told_what_the_simulator_lacks():
    recipes = []
    for name, (lesson, step) in STEPS.items():
        if f"async def {step.exercise_in(lesson).rule}(" in lesson.read("exercise.py") and step.side == "client":
            recipes.append(name)
    assert "compare-and-set" in recipes
    assert [name for name in STEPS if RECIPE_LIMITS in calls(name)] == recipes
    assert [name for name in STEPS if "asyncio" in task(name)] == []
    for name in recipes:
        lesson, _ = STEPS[name]
        assert "Watcher" in vars(lesson.load_blanks()), name


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.name)
def test_hints_name_the_client_as_a_method_must(lesson):
    for file in ("hints.md", "hints.zh.md"):
        assert re.findall(r"(?<![\w.])zk\.\w+", lesson.read(file)) == []


def verdict_on(step_name: str, method: str, folder) -> str:
    lesson, step = STEPS[step_name]
    text = with_method(lesson.read("exercise.py"), lesson, step.exercise, method)
    failure = first_failure_of(lesson, step.exercise, text, folder)
    return failure.error.failure.headline if failure else "passed"


def test_a_recipe_can_use_what_its_card_recommends(tmp_path):
    method = (
        "async def join(self):\n"
        "    await self.zk.sleep(0.1)\n"
        "    await self.zk.create(f'{self.path}/{self.zk.new_name()}', ephemeral=True)\n"
    )
    assert verdict_on("a-session-ends", method, tmp_path) == "passed"


def swapped(start: str, first: str, second: str) -> str:
    assert start.index(first) < start.index(second)
    return start.replace(first, "\0").replace(second, first).replace("\0", second)


POINTER = "await commit_once(self.zk, move_pointer, beside=self.path)"
PARTS = "await commit_once(self.zk, create_parts, beside=self.path)"
REPAIRS = {
    "whole-configuration": lambda start: swapped(start, POINTER, PARTS),
    "lose-no-job": lambda start: swapped(start, "await self.consume()", "await do(element)"),
    "skip-no-command": lambda start: swapped(start, "await self.note(number(name))", "await do(number(name), text)"),
    "one-taker": lambda start: start.replace("pass  #", "continue  #"),
    "step-down": lambda start: re.sub(r" +while .*\n.*state_change\(\)\n", "", start),
    "check-a-write": lambda start: start.replace("return self.tree", "return self.newest.get(path) or self.tree"),
    "a-whole-subtree": lambda start: start.replace("(above)", "(above.rstrip('/') + '/') and path != above"),
}


@pytest.mark.soak(in_ci=["whole-configuration"], covering="a start whose repair once failed on a lost connection")
@pytest.mark.parametrize("step_name", REPAIRS)
def test_a_start_passes_once_the_fault_of_its_story_is_repaired(step_name, tmp_path):
    _, step = STEPS[step_name]
    assert verdict_on(step_name, REPAIRS[step_name](step.start), tmp_path) == "passed"


@pytest.mark.parametrize("step_name", ["whole-configuration", "compare-and-set"])
def test_the_history_of_a_failed_recipe_is_one_list_whether_it_is_short_or_long(step_name, tmp_path):
    lesson, step = STEPS[step_name]
    text = with_method(lesson.read("exercise.py"), lesson, step.exercise, step.start)
    assert first_failure_of(lesson, step.exercise, text, tmp_path).picture.is_history


def test_the_search_for_harm_is_offered_only_where_it_has_runs_to_play():
    offered = [name for name, (lesson, step) in STEPS.items() if can_search(lesson, step.exercise_in(lesson))]
    assert "compare-and-set" in offered
    assert "careful-read" not in offered
    for name in offered:
        lesson, step = STEPS[name]
        assert list(_tests_with_whole_runs(lesson, step.exercise_in(lesson))), name


def test_a_node_is_still_offered_the_messages_of_its_lesson():
    lesson = find_lesson("ensemble")
    assert "REVALIDATE(" in available_calls(lesson, lesson.exercise_named("AnyServer"), lesson.read("README.md"))
    assert calls("older-server") == ""
