"""The picture of a project's failing run begins with one step, tells the run once, and fits every screen."""

import json
import re
from dataclasses import dataclass, field, replace
from pathlib import Path

import click
import pytest

from consensus_lab.board.svg.comparison import NARROW_PICTURE, WIDE_PICTURE, comparison_svg
from consensus_lab.check.claims import Always
from consensus_lab.check.explore import explore
from consensus_lab.cli.fitted_failure import fitted_failure
from consensus_lab.cli.grade_report import exercise_lines, failure_lines, report_pages, rows_of
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.pictures.failures import picture_of
from consensus_lab.grading.pictures.servers import ServerRows
from consensus_lab.grading.pictures.steps import StepWords
from consensus_lab.grading.projects.runs import survives, survives_script
from consensus_lab.grading.projects.searches import _refute_story
from consensus_lab.grading.reports import Result
from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel import Cast, Process, Start, upon
from consensus_lab.narrator.origins import Origins
from consensus_lab.presentation.comparison import comparison_from_json
from consensus_lab.protocols.atomic_commit import cast
from consensus_lab.sim import World
from consensus_lab.user_code.user_modules import load_module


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
    rows = ServerRows(run, StepWords(run))
    assert rows.log("s1", run.start, last_index=None) == ["snapshot"]
    assert len(rows.log("s2", run.start, last_index=None)) == 1 + len(entries)
    assert rows.log("s3", run.start, last_index=None) == []


ANSWER = """\
from dataclasses import dataclass
from consensus_lab.kernel import Process, Start, message, upon
from consensus_lab.protocols.atomic_commit import Abort, Begin

@message
class Tick:
    pass

@message
class Look:
    place: int

@message
class Hello:
    pass

@dataclass
class Server(Process):
    me: str
    servers: tuple
    willing: bool = True
    phase: str = "idle"
    ticks: int = 0
"""
RAISES = """
    @upon(Begin)
    def begin(self, begin, ctx):
        self.phase = None
        ctx.set_timer(Tick(), 0.1)

    @upon(Tick)
    def tick(self, tick, ctx):
        self.ticks += 1
        ctx.set_timer(Tick(), 0.1)
        if self.ticks == 9:
            self.phase.upper()
"""
GIVES_UP = """
    @upon(Start)
    def start(self, start, ctx):
        ctx.set_timer(Tick(), 0.25)

    @upon(Tick)
    def tick(self, tick, ctx):
        ctx.decide(Abort())
"""
FALLS_SILENT = """
    @upon(Begin)
    def begin(self, begin, ctx):
        if set(self.servers) == self.servers:
            ctx.decide(Abort())
"""
FORGETS_ITSELF = """
    votes: frozenset = frozenset()

    @upon(Start)
    @upon(Tick)
    def tick(self, tick, ctx):
        ctx.set_timer(Tick(), 0.25)
        ctx.broadcast([server for server in self.servers if server != self.me], Hello())
        count = len(self.votes)
        if count == len(self.servers):
            ctx.decide(Abort())

    @upon(Hello)
    def hear(self, hello, ctx):
        self.votes |= {ctx.sender}
"""
SENDS_NONSENSE = """
    @upon(Begin)
    def begin(self, begin, ctx):
        place = len(self.servers) + 1
        ctx.send(self.servers[-1], Look(place))

    @upon(Look)
    def look(self, look, ctx):
        self.phase = self.servers[look.place]
"""
FAILED = Result("id", "It decides", "2.1", "Loss", "Loss", 5, 0, "", False, "fail", "Harm.")


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)


def by_fuzzer(servers: Cast):
    survives(servers, "calm", seeds=1)


def by_script(servers: Cast):
    survives_script(servers, "submit s1 Begin\nrun for 2 s")


def by_model_checker(servers: Cast):
    _refute_story(explore(servers, timeouts=9, engine="python").judge(Always(servers.invariants)).story)


def failure_of(rules: str, judge=by_fuzzer) -> Result:
    file = Path("exercise.py").absolute()
    file.write_text(ANSWER + rules, "utf-8")
    with pytest.raises(Refuted) as refuted:
        judge(cast(2, disks=False, punctual=True, server=load_module(file).Server))
    picture = picture_of(refuted.value, FAILED.name, [], find_lesson("20"), file)
    return replace(FAILED, parts=refuted.value.failure, picture=picture)


@pytest.mark.parametrize("judge", [by_fuzzer, by_script, by_model_checker])
def test_an_exception_has_its_lines_and_the_last_changes_other_than_ticks(judge):
    opening, path, values, run, _ = failure_of(RAISES, judge).picture.sections
    assert re.fullmatch(r"s\d raises an exception in step 10\.", opening.heading)
    assert (path.lines[-1].code, path.lines[-1].outcome) == ("self.phase.upper()", "raises AttributeError")
    assert values.changes == (("phase", "None", ""), ("ticks", "8", "9"))
    assert [item.remark for item in run.items if item.is_marked] == ["phase: idle → None"]


def test_an_exception_shows_the_lines_that_made_its_message():
    screen = click.unstyle("\n".join(fitted_failure(failure_of(SENDS_NONSENSE), 80, 10)))
    assert re.search(
        r"look.place\].*s1 made such a message in step 1.*servers\) \+ 1.*Look\(place\)", screen, re.DOTALL
    )


def test_a_needless_timeout_says_when_its_timer_fired():
    assert "0.25 s after it was set" in failure_of(GIVES_UP, by_script).picture.sections[0].in_words()


def test_a_run_without_faults_is_not_blamed_on_a_missing_timer():
    guess, path, *_ = failure_of(FALLS_SILENT).picture.sections
    assert "timer" not in guess.in_words()
    assert path.lines[0].outcome == "condition false"


def test_a_stall_begins_with_the_quorum_that_is_never_reached():
    symptom, path, *others = failure_of(FORGETS_ITSELF).picture.sections
    condition = path.lines[-1]
    assert (condition.code, condition.outcome) == ("if count == len(self.servers):", "condition false")
    assert "count = 1, len(self.servers) = 2" in condition.values
    assert re.search(rf"line {condition.number} ran \d+ times, and was never true", symptom.in_words())
    assert "earlier" not in "".join(section.heading for section in others)


def test_a_condition_that_counts_no_servers_is_not_singled_out():
    first, *_ = failure_of(FORGETS_ITSELF.replace("len(self.servers)", "9")).picture.sections
    assert first.heading.startswith("A symptom appears at")


def test_a_report_tells_its_run_once():
    report = click.unstyle("\n".join(failure_lines(failure_of(RAISES), at_length=True)))
    assert report.count("receives Begin") == 1
    assert "What must happen" not in report


@pytest.mark.parametrize(("width", "height"), [(40, 6), (80, 18)])
def test_the_pages_fit_the_terminal_and_lose_no_row(width, height):
    failure = failure_of(RAISES)
    (whole,) = report_pages(failure, ["The verdict"], width, 200)
    pages = report_pages(failure, ["The verdict"], width, height)
    assert max(len(rows_of(page, width)) for page in pages) <= height
    assert [row for page in pages for row in page[:-1]] == whole


@pytest.mark.parametrize("width", [WIDE_PICTURE, NARROW_PICTURE])
def test_the_sections_survive_json_and_stay_inside_their_svg(width):
    picture = failure_of(GIVES_UP, by_script).picture
    assert comparison_from_json(json.loads(json.dumps(picture))) == picture
    texts = re.findall(r'<text [^>]*?x="(-?\d+)"[^>]* textLength="(\d+)"', comparison_svg(picture, width))
    assert len(texts) > 10
    assert all(0 <= int(left) <= width - int(length) for left, length in texts)


def test_a_stage_ticks_its_passed_tests_and_shows_the_first_failure():
    passed = replace(FAILED, status="pass", message="")
    results = (passed, replace(FAILED, number="2.2"), replace(FAILED, number="2.10"))
    project = Workbook.as_installed(find_lesson("20_commit"))
    lines = exercise_lines(project, results, show_all=False, at_length=True)
    _, tick, failure, _, others = (click.unstyle(line).strip() for line in lines)
    assert (tick, failure) == ("✓ 2.1 It decides", "2.2 It decides")
    assert others.startswith("Also failing: 2.10.")
