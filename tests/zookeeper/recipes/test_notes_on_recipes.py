"""An answer that lacks what earlier releases did not ask for keeps its points, and gets a note."""

from __future__ import annotations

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


@pytest.mark.soak(in_ci=["Increment"], covering="one recipe")
@pytest.mark.parametrize(
    ("lesson_name", "exercise", "lines", "remedy"),
    [
        ("07_znodes", "Increment", SYNC, "call sync"),
        ("11_services", "LastingInstance", RETURN_IF_CLOSED, "Return if"),
    ],
    ids=["Increment", "LastingInstance"],
)
def test_the_solution_without_these_lines_gets_a_note(lesson_name: str, exercise: str, lines: str, remedy: str) -> None:
    lesson = find_lesson(lesson_name)
    solution = lesson.read("solution.py")
    assert lines in solution
    report = grade_text(lesson, solution.replace(lines, ""), only=exercise)
    assert {result.status for result in report.results} == {"pass"}
    [note] = report.shortcomings[exercise]
    assert remedy in note
