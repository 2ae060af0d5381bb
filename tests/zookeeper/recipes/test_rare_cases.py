"""An answer loses points if it fails at a lagging server, beside another task, or after its client was closed."""

import pytest

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.promises.judge import keeps_in_each
from consensus_lab.zookeeper.client import NodeExistsError, again
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.teaching.exercises.recipes.old_reads import counts_once_at_a_lagging_server
from tests.zookeeper.recipes.trials_of_data import RepeatsItsWrite

SYNC = "                await again(self.zk.sync, self.path)\n"
CHILDREN = "await again(self.zk.get_children, self.path)"
RETURN_IF_CLOSED = """\
                if self.zk.client_state == "CLOSED":
                    return
"""


class ResendsItsReceipt(Counter):
    """It needs no `sync`, because it learns from a rejected write, and not from a read, that its receipt exists."""

    async def add(self, amount: int) -> int:
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data) + amount
            writes = self.zk.transaction().create(f"{self.path}-{self.zk.new_name()}", ephemeral=True)
            writes.set_data(self.path, b"%d" % total, stat.version)
            receipt, _ = await again(writes.commit)
            if isinstance(receipt, str | NodeExistsError):
                return total


def test_an_answer_is_judged_by_what_it_counts() -> None:
    for kind in (Counter, ResendsItsReceipt):
        keeps_in_each(kind, counts_once_at_a_lagging_server, delayed_write=(1, 2, 3))
    with pytest.raises(Refuted, match="miscounts"):
        keeps_in_each(RepeatsItsWrite, counts_once_at_a_lagging_server, delayed_write=(1, 2, 3))


@pytest.mark.soak(in_ci=["closed", "shared name"], covering="a check of each lesson that a browser must run, too")
@pytest.mark.parametrize(
    ("lesson_name", "exercise", "right", "wrong", "remedy"),
    [
        pytest.param("07_znodes", "Increment", SYNC, "", "call sync", id="counter without sync"),
        pytest.param("11_services", "LastingInstance", RETURN_IF_CLOSED, "", "Return if", id="closed"),
        pytest.param("12_locks", "SturdyLock", SYNC, "", "self.zk.sync", id="lock without sync"),
        pytest.param("12_locks", "SturdyLock", "self.zk.new_name()", "self.zk.me", "new_name()", id="shared name"),
        pytest.param("12_locks", "ExclusiveLock", "await self.line()", CHILDREN, "self.line()", id="deleted node"),
    ],
)
def test_the_solution_with_this_mistake_loses_points(lesson_name, exercise, right, wrong, remedy) -> None:
    lesson = find_lesson(lesson_name)
    solution = lesson.read("solution.py")
    assert right in solution
    report = grade_text(lesson, solution.replace(right, wrong), only=exercise)
    (failure,) = [result for result in report.results if result.status == "fail"]
    assert report.score < report.max_score
    assert failure.rubric != "real server"
    assert remedy in " ".join(failure.message.split())
