"""A story of ZooKeeper gives a true picture on any recipe or part that a learner may write."""

from textwrap import dedent, indent

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.check.explore import explore
from consensus_lab.check.verdict import Falsified
from consensus_lab.course.steps.checking import problems_of
from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.replay import replay, story_of
from consensus_lab.grading.lessons import lessons
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.sim import Crash, Reset

LOCKS = next(lesson for lesson in lessons() if lesson.name == "12_locks")
IMPORTS = """\
from consensus_lab.zookeeper.client import again
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.recipes.naming import Numbers
from consensus_lab.zookeeper.recipes.queues import Queue
"""
LOST_REPLY = """\
title: The reply to a create is lost
protocol: zookeeper
cast: clients=1, recipe=consensus_lab.zookeeper.recipes.locks:Lock

deliver c1 -> zk Create
sync zk
reset c1 -> zk
run for 1 s
"""
GOAL = "c1.recipe_ended = done"


def file_with(folder, base, body):
    file = folder / "mine.py"
    file.write_text(f"{IMPORTS}class Mine({base}):\n{indent(dedent(body), '    ')}\n", encoding="utf-8")
    return file


def lock_replay(folder, *lines):
    story = folder / "story.txt"
    story.write_text(LOST_REPLY, encoding="utf-8")
    method = "\n    ".join(["async def stand_in_line(self):", *lines])
    return replay(
        LOCKS, CourseStep("trial", story=str(story), exercise="Mine", goal=GOAL), file_with(folder, "Lock", method)
    )


def part_replay(folder, story, body):
    return replay(
        LOCKS, CourseStep("trial", story=f"zookeeper/{story}", exercise="Mine"), file_with(folder, "DataTree", body)
    )


@pytest.mark.parametrize("first", ["pass", "await self.zk.get_children('/lock')", "await self.zk.create('/other')"])
def test_the_fault_hits_the_same_write_after_any_other_request(tmp_path, first):
    deck = lock_replay(tmp_path, first, "return await super().stand_in_line()").deck
    index = next(index for index, step in enumerate(deck.steps) if isinstance(step.choice, Reset))
    (lost,) = deck.steps[index - 1].world.network.flight
    assert lost.message.value == "/lock/c1__lock__0000000000"
    assert deck.narration(deck.last) == "This time, the run gets past the point where it was stuck."


@pytest.mark.parametrize("before", ["pass", "await again(self.zk.exists, '/lock')"])
def test_an_error_ends_the_picture_even_before_the_first_request(tmp_path, before):
    run = lock_replay(tmp_path, before, "raise KeyError('mine')")
    assert "KeyError" in run.error
    assert not run.deck.slide(run.deck.last).narration


@pytest.mark.long
@pytest.mark.parametrize("call", ["again(self.zk.exists, '/lock')", "self.zk.sleep(0.5)", "self.zk.sleep(1000)"])
def test_a_recipe_that_never_ends_is_not_called_a_success(tmp_path, call):
    run = lock_replay(tmp_path, f"while True: await {call}")
    assert (run.harm, run.error) == ("", "")
    assert run.deck.narration(run.deck.last).startswith("The run is not past the point where it was stuck. At the end")
    assert run.deck.world(run.deck.last).processes["zk"].view.is_open(1)


@pytest.mark.long
def test_a_loop_without_any_wait_is_stopped(tmp_path):
    assert "the code in c1 raised" in lock_replay(tmp_path, "while True: pass").error


@pytest.mark.parametrize("story", ["rights", "four-kinds-of-znode"])
def test_a_replay_keeps_the_rounds_of_its_story(tmp_path, story):
    original = deck_of(story_of(f"zookeeper/{story}"))
    deck = part_replay(tmp_path, story, "pass").deck
    assert [round_.numbers for round_ in deck.rounds] == [round_.numbers for round_ in original.rounds]


def test_no_word_says_that_a_node_is_deleted_which_a_faulty_tree_keeps(tmp_path):
    deck = part_replay(tmp_path, "cut-and-expired", "def close_session(self, *arguments): pass").deck
    rounds = range(deck.last + 1)
    assert any("but /mine stays in the tree" in deck.sentence(at) for at in rounds)
    assert not any(item.chip.look == "gone" for at in rounds for item in deck.scene(at).board.body.items.values())


def test_the_check_refuses_commands_to_a_client_that_runs_the_learners_recipe():
    step = CourseStep("trial", replay="zookeeper/rights", exercise="SturdyLock")
    (problem,) = problems_of(LOCKS, step, searches=False)
    assert "gives commands to c1, c2, which would also run SturdyLock" in problem


def test_a_simplified_story_refuses_the_faults_that_it_cannot_simulate():
    world = story_of("zookeeper/watches-too-late").start
    assert "simplified" in world.refusal(Crash("zk"))
    assert "simplified" in world.refusal(Reset("c1", "zk"))
    assert world.refusal(Crash("c1")) is None
    with pytest.raises(ValueError, match="simplified"):
        explore(world.cast, crashes=1, engine="python").always()


@pytest.mark.parametrize(
    ("base", "method", "harm"),
    [
        ("Numbers", "async def next(self): return len(await self.zk.get_children('/ids'))", "got the number 0"),
        ("Queue", "async def get(self): return b'job'", "took the element 'job'"),
    ],
)
def test_a_duplicate_is_not_called_two_holders(tmp_path, base, method, harm):
    file = file_with(tmp_path, base, method)
    cast = make_cast("zookeeper", [("recipe", f"{file}:Mine"), ("bare", "yes")])
    with pytest.raises(Falsified, match=f"c1 and c2 both {harm}"):
        explore(cast, engine="python").always()
