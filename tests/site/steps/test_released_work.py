"""The drafts and the progress that the steps of release 0.7.0 have stored in a browser open whole."""

import json

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import method_in, starting_method
from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.lessons import find_lesson
from tests.conftest import REPO
from tests.site.conftest import look
from tests.site.steps.learner import StepOnPage
from tests.site.steps.test_step import editor_of, store, stored

pytestmark = pytest.mark.long


def test_a_learner_finds_the_drafts_the_moves_and_the_points_again(newcomer, address):
    record = json.loads((REPO / "tests/project/released/0.7.0/browser_work.json").read_bytes())
    look(newcomer, width=390, height=844)  # so that Python does not start
    newcomer.get(f"{address}two-phase-commit.html")
    store(newcomer, record)
    newcomer.refresh()

    assert StepOnPage(newcomer, "after-a-crash").subtitle("exercise") == "Read, but not written"
    assert StepOnPage(newcomer, "count-the-votes").text == "def count_vote(self, yes, ctx):\n    pass  # 还没写完"
    card = StepOnPage(newcomer, "in-doubt")
    assert card.text == method_in(record["files"]["exercise.py"], "DoubtfulParticipant").rstrip()
    assert card.subtitle("turn") == "Try another move"
    card.find(".step-tab[data-part=story][data-done]")

    now = stored(newcomer)
    assert now["steps"] == record["steps"]
    assert now["marks"]["DoubtfulParticipant"]["earned"] == record["marks"]["DoubtfulParticipant"]["earned"] > 0
    # If the lesson has changed since that release, the rule has to pass its tests again.
    is_same_lesson = now["edition"] == record["edition"]
    assert card.subtitle("exercise") == ("Written, and tested" if is_same_lesson else "Not tested yet")


OLD_BLANK = """
class ExclusiveLock(WriteLock):
    async def before(self) -> str | None:
        raise NotImplementedError("Which nodes are before yours?")

    async def wait_until_gone(self, name: str) -> None:
        # With these lines, some clients wait forever. Repair them:
        #     gone = Watcher()
        #     await again(self.zk.exists, f"{self.path}/{name}", watch=gone)
        #     await gone
        raise NotImplementedError("What if the node was deleted?")
"""
STORE_OLD_FILE = """
  const [name, shipped, known] = arguments;
  const { record } = new ConsensusLab.lesson.Work({ edition: "old", exercises: [], shipped });
  ConsensusLab.storage.write(name, { ...record, known, writes: { tab: 1 } });
"""


@pytest.mark.soak_only(ci_runs="test_a_learner_finds_the_drafts_the_moves_and_the_points_again")
def test_an_old_file_gets_the_new_exercise_and_its_old_blank_is_not_taken_for_work(newcomer, address):
    locks, znodes = find_lesson("locks"), find_lesson("znodes")
    new_step = steps_of(znodes).named("compare-and-set")
    shipped = znodes.read("exercise.py")
    old_file = "# my notes\n" + shipped.replace(f"class {new_step.exercise}(", "class Unrelated(")
    known = [exercise.name for exercise in znodes.exercises if exercise.name != new_step.exercise]

    newcomer.get(f"{address}locks.html")
    StepOnPage(newcomer, "wait-in-line")
    newcomer.execute_script(STORE_OLD_FILE, locks.name, OLD_BLANK, [])
    newcomer.execute_script(STORE_OLD_FILE, znodes.name, old_file, known)
    newcomer.refresh()
    assert StepOnPage(newcomer, "wait-in-line").subtitle("exercise") == "2 methods in Python"

    newcomer.get(f"{address}tree.html")
    assert editor_of(newcomer, new_step.name).text == starting_method(znodes, new_step).rstrip()
    text = newcomer.execute_script("return ConsensusLab.storage.all()[arguments[0]].files['exercise.py']", znodes.name)
    assert text.startswith("# my notes")
    assert class_block(text, new_step.exercise)
