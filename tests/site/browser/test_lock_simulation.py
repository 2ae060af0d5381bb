"""The simulation of "Run my lock" runs the learner's rules, and says what they lead to."""

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.steps.methods import with_method
from consensus_lab.zookeeper.teaching.own_server.site_lock import played

pytestmark = pytest.mark.long

LESSON = find_lesson("locks")
ACTIONS = ["kill-holder", "kill-leader", "pause-holder"]
CREATE = "await self.zk.create(f'{self.path}/{self.zk.me}{self.name}', sequence=True)"


def outcome_of(text: str, folder) -> dict:
    file = folder / "exercise.py"
    file.write_text(text, encoding="utf-8")
    return played(Workbook(LESSON, file), ACTIONS)


def test_the_solution_survives_all_three_faults(tmp_path):
    outcome = outcome_of(LESSON.read("solution.py"), tmp_path)
    assert (outcome["result"], outcome["isHarmful"], outcome["next"]) == ("c3 holds the lock.", False, None)
    assert outcome["moments"][-1]["sentence"] == "The store rejects a write from c2."


@pytest.mark.parametrize(
    ("exercise", "method", "harm"),
    [
        ("ExclusiveLock", "async def before(self):\n    return None", "Two holders: c1 and c2"),
        ("ExclusiveLock", "async def before(self):\n    return 1 / 0", "ZeroDivisionError"),
        ("SturdyLock", f"async def stand_in_line(self):\n    return ({CREATE})[6:]", "still waiting"),
        ("FencedStore", "def takes(self, write):\n    return write.token >= 0", "A stale write: c2"),
        ("FencedStore", "def takes(self, write):\n    return write.token > self.newest", "although it held the lock"),
    ],
    ids=["never-waits", "raises", "persistent-node", "no-fencing", "one-write-only"],
)
def test_a_wrong_rule_does_its_harm_among_the_librarys_other_rules(tmp_path, exercise, method, harm):
    outcome = outcome_of(with_method(LESSON.read("exercise.py"), LESSON, exercise, method), tmp_path)
    assert harm in outcome["result"]
    assert outcome["isHarmful"]
    assert "the library supplies" in outcome["credits"][0]
