"""The picture of a project's failing run describes each log truly, and does not repeat the report."""

from dataclasses import dataclass, field
from unittest.mock import Mock

import click
import pytest

from consensus_lab.cli.grade_report import failure_lines
from consensus_lab.grading.failure import Failure
from consensus_lab.grading.pictures.servers import ServerRows
from consensus_lab.grading.pictures.steps import StepWords
from consensus_lab.kernel import Cast, Process, Start, upon
from consensus_lab.narrator.origins import Origins
from consensus_lab.presentation.comparison import Action, Comparison, Panel
from consensus_lab.sim import World


@dataclass
class Server(Process):
    first_snapshot: bytes
    first_entries: tuple[bytes, ...]

    snapshot: object = None
    log: list[bytes] = field(default_factory=list)

    @upon(Start)
    def start(self, event, ctx):
        self.snapshot = (2, self.first_snapshot)
        self.log = list(self.first_entries)


@pytest.mark.parametrize("entries", [(), (b"c",)])
def test_a_log_whose_entries_are_in_a_snapshot_is_not_called_empty(entries):
    servers = {"s1": Server(b"a b", ()), "s2": Server(b"a b", entries), "s3": Server(b"", ())}
    run = Origins(World.of(Cast("log", servers)), [])
    (rows,) = ServerRows(run, StepWords(run)).of_all(list(servers), moments=[0], last_index=None)
    assert [chip.text for chip in rows["log of s1"]] == ["snapshot"]
    assert len(rows["log of s2"]) == 1 + len(entries)
    assert "snapshot" not in [chip.text for chip in rows["log of s3"]]


def test_a_report_tells_each_step_once():
    steps = ["3. s1 crashes", "4. s1 restarts", "7. s2 pauses"]
    panel = Panel(actions=tuple(Action("does", step) for step in steps))
    picture = Comparison("", Panel(), panel, Panel(), is_whole_run=True)
    result = Mock(shown=Failure("Harm.", account=tuple(steps[:2])), picture=picture)
    report = click.unstyle("\n".join(failure_lines(result, at_length=True)))
    assert [report.count(step) for step in steps] == [1, 1, 1]
    assert "steps 3 and 4" in report
