"""What a student reads about a first log, which has a fixed leader, no timers and no disk."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.check.fuzz.schedules import SCHEDULES
from consensus_lab.cli import main
from consensus_lab.cli.grade_report import advice
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.runs import survives
from consensus_lab.grading.reports import Report
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.protocols.replicated_log import cast
from consensus_lab.user_code.user_modules import load_module
from tests.tools.bench.projects_audit import attempts_at

pytestmark = pytest.mark.long

FIRST_LOG = '''\
"""Lesson 21_log: a replicated log."""
from dataclasses import dataclass, field
from enum import Enum
from consensus_lab.kernel import Address, Process, Start, Recovered, message, upon
from consensus_lab.protocols.replicated_log import Deliver, Submit

State = Enum("State", "LOOKING FOLLOWING LEADING")

@message
class Append:
    index: int
    command: bytes

@message
class Ack:
    index: int

@message
class Commit:
    index: int

@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    state: State = State.LOOKING
    log: list = field(default_factory=list)
    acked: dict = field(default_factory=dict)
    delivered: int = 0

    @upon(Start)
    @upon(Recovered)
    def start(self, why, ctx):
        self.state = State.LEADING if self.me == self.servers[0] else State.FOLLOWING

    @upon(Submit, when=State.LEADING)
    def propose(self, submit, ctx):
        self.log.append(submit.command)
        ctx.broadcast(self.servers[1:], Append(len(self.log), submit.command))

    @upon(Append)
    def append(self, m, ctx):
        if m.index == len(self.log) + 1:
            self.log.append(m.command)
            ctx.reply(Ack(m.index))

    @upon(Ack)
    def ack(self, m, ctx):
        self.acked[ctx.sender] = m.index
        count = 1 + sum(i >= m.index for i in self.acked.values())
        if m.index > self.delivered and 2 * count > len(self.servers):
            self.up_to(m.index, ctx)
            ctx.broadcast(self.servers[1:], Commit(m.index))

    @upon(Commit)
    def commit(self, m, ctx):
        self.up_to(m.index, ctx)

    def up_to(self, index, ctx):
        while self.delivered < min(index, len(self.log)):
            self.delivered += 1
            ctx.decide(Deliver(self.delivered, self.log[self.delivered - 1]))

'''
LEADER_FORGETS = """\
title: The leader forgets
protocol: replicated-log
cast: servers=3, commands=0, server=exercise.py:Server
submit c1 Burst(s1, 2)
run until s2 decided Deliver(2, b'a2')
crash s1
recover s1
submit c2 NewCommand()
run for 1 s
"""


@pytest.fixture
def book(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workbook:
    monkeypatch.chdir(tmp_path)
    started = start(find_lesson("21_log"), Path())
    started.exercise.write_text(FIRST_LOG, "utf-8")
    return started


def output_of(*arguments: str) -> str:
    return CliRunner().invoke(main, arguments).output


def test_a_stall_without_a_leader_blames_no_rule_that_never_ran(book: Workbook):
    servers = cast(3, server=load_module(book.exercise).Server)
    with pytest.raises(Refuted) as refuted:
        survives(servers, replace(SCHEDULES["calm"], minority_down=True))
    told = str(refuted.value)
    assert re.search(r"No running server is the leader, and s\d has no timer running", told)
    assert "this rule" not in told


def test_a_stage_tells_its_run_once_and_after_the_step_to_begin_at(book: Workbook):
    told = output_of("grade", ".", "4")
    opening, run = told.split("The run with s1")
    assert "The lines of your code that ran in step" in opening
    assert re.search(r"\d\. ✗ s\d crashes", run)
    assert not re.search("What must happen|see above|The run, shortened|grade it alone", told)


def test_several_failed_stages_can_be_graded_one_by_one(book: Workbook):
    results = (*grade(book, only="Leader").results, *grade(book, only="Crashes").results)
    report = Report(book.lesson.name, str(book.exercise), results)
    assert "grade it alone, as in grade . 2." in "\n".join(advice(book, report))


def test_the_board_tells_a_stored_command_from_a_delivered_one(book: Workbook):
    Path("mine.txt").write_text(LEADER_FORGETS, "utf-8")
    rounds = output_of("run", "mine.txt", "--rounds")
    assert "a1 a1" not in rounds
    assert "log: b1 (unsaved)" in rounds


def test_a_scenario_that_names_the_file_as_its_protocol_is_corrected(book: Workbook):
    Path("mine.txt").write_text(LEADER_FORGETS.replace("replicated-log", "exercise.py"), "utf-8")
    told = output_of("run", "mine.txt")
    assert "'protocol: replicated-log'" in told
    assert "'server=exercise.py:Server'" in told


def test_the_first_hint_of_each_stage_leads_to_the_other_protocols(book: Workbook):
    for stage in book.lesson.exercises:
        first_hint = " ".join(book.lesson.hints(stage)[0].split())
        assert f"step {stage.number} of `raft.md`" in first_hint


def test_a_log_without_a_disk_is_not_blamed_for_that_until_a_server_restarts(tmp_path: Path):
    hasty = next(attempt for attempt in attempts_at("21") if attempt.name == "one-ack-still-is-enough")
    book = start(find_lesson("21_log"), tmp_path)
    book.write(hasty.text())
    report = output_of("grade", str(book.exercise), "2")
    assert "only 2 of 5 servers have in their logs" in report
    assert not re.search("no disk|on disk", report)
    assert "SameLog" in report
    assert " 6/15 " in report, "the parts 2.1 and 2.2 keep their points"


def test_a_follower_that_ignores_pings_gets_a_remark_that_costs_no_points(tmp_path: Path):
    restless = next(attempt for attempt in attempts_at("21") if attempt.name == "ping-does-not-reset-the-wait")
    book = start(find_lesson("21_log"), tmp_path)
    book.write(restless.text())
    _, goes_on, *_ = grade(book, only="Leader", briefly=True, explain=False).results
    assert re.search(r"s\d gives up on its leader \d times in 5 s", goes_on.message)
    assert goes_on.earned == goes_on.points
