"""The grader in a real browser. All is in one file, so that one tab serves it. CONSENSUS_LAB_BROWSER names another."""

import json

import pytest

from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.grading.lessons import find_lesson, lesson_in, lessons
from consensus_lab.grading.projects.bank import known_bugs
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.grading.workbook import start
from consensus_lab.site.figures import data_script
from tests.cli.test_commands import invoke
from tests.shipped_lessons import copy_lesson
from tests.site.grader.both_places import compare, marks_in, on_command_line, solved
from tests.site.grader.tab import Refused, add_python, tab_on

pytestmark = pytest.mark.long

PING = find_lesson("ping")
SOLVED = PING.read("solution.py")
RULE = "ctx.send(self.server, Request(seat))"
LINE = SOLVED[: SOLVED.index(RULE)].count("\n") + 1
FIRST = {"only": "SendingCaller", "briefly": True, "explain": False}
LEFT_OUT = {"10": 1, "11": 1, "12": 1, "13": 1, "14": 1, "16": 7, "24": 10}
WITH_A_PAGE = [lesson.name for lesson in lessons() if lesson.short != "own-zookeeper"]
LONG_BANKS = ("21_log", "22_store")
NO_WRONG_ANSWERS = slice(0)


def sending(code: str) -> str:
    return SOLVED.replace(RULE, code.replace("\n", "\n        "))


# -- the same marks --------------------------------------------------------------------------------------------------


def pieces_of_the_banks():
    """A long bank has a piece for its solutions and one for the bugs of each stage, so that the soak can resume it."""
    for name in WITH_A_PAGE:
        if name not in LONG_BANKS:
            yield pytest.param(name, "", slice(None), id=name)
            continue
        yield pytest.param(name, "", NO_WRONG_ANSWERS, id=f"{name}-solutions")
        for stage in dict.fromkeys(bug.stage for bug in known_bugs(find_lesson(name)) if bug.stage):
            yield pytest.param(name, stage, slice(None), id=f"{name}-{stage}")


@pytest.mark.soak_only(
    ci_runs="test_a_sample_gets_the_marks_and_first_sentences_of_the_command_line", cases=["00_ping"]
)
@pytest.mark.timeout(3600)
@pytest.mark.parametrize(("name", "stage", "wrong_answers"), list(pieces_of_the_banks()))
def test_the_whole_bank_gets_the_marks_and_first_sentences_of_the_command_line(tab, name, stage, wrong_answers):
    counts, differences = compare(tab, find_lesson(name), only=stage, part=wrong_answers)
    assert not differences, "\n".join(differences)
    assert counts["pass" if wrong_answers == NO_WRONG_ANSWERS else "fail"] > 0
    assert counts["points left out"] == LEFT_OUT.get(name[:2], 0)


@pytest.mark.soak(in_ci=["20-2"], covering="a project; the test above has a lesson")
@pytest.mark.parametrize(("name", "number"), [("03", 2), ("20", 2), ("00", 3), ("24", 1), ("25", 2)])
def test_a_sample_gets_the_marks_and_first_sentences_of_the_command_line(tab, name, number, amount):
    lesson = find_lesson(name)
    wrong_answers = slice(amount(2, soak=3))  # the first one of lesson 03 does no harm, and passes
    counts, differences = compare(tab, lesson, only=lesson.exercise(number).name, part=wrong_answers)
    assert not differences
    assert counts["pass"] > 0 < counts["fail"]


def test_points_that_need_servers_are_counted_apart_and_not_given(tab):
    project = find_lesson("workers")
    verdict = tab.at(project.name).grade(solved(project)[0], only="RealEnsemble")
    assert (verdict["points"], verdict["offered"]["RealEnsemble"]) == ("0 of 0 points", [0, 10])
    assert not verdict["exercises"]


@pytest.fixture(scope="module")
def warm(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patched:
        patched.chdir(folder := tmp_path_factory.mktemp("student"))
        with warm_start(PING.folder / "test_exercise.py", 1) as quick:
            patched.undo()
            yield folder, quick


@pytest.fixture
def installed(warm, monkeypatch):
    """Grades a text as the command line does."""
    monkeypatch.chdir(warm[0])
    return lambda text, **options: on_command_line(PING, {"exercise.py": text}, start=warm[1], **options)


@pytest.mark.soak_only(ci_runs="test_a_sample_gets_the_marks_and_first_sentences_of_the_command_line")
@pytest.mark.parametrize(
    ("text", "number", "points"),
    [
        (SOLVED.replace("ctx.force(", "ctx.append("), 3, "1 of 4 points"),
        (sending("super().send_request(seat, ctx)"), 1, "0 of 2 points"),
    ],
    ids=["unsafe", "borrowed"],
)
def test_learn_grade_and_the_browser_give_one_answer_the_same_points(tab, warm, tmp_path, text, number, points):
    book, exercise = start(PING, tmp_path), PING.exercise(number)
    book.write(text)
    (session := LearnSession(book, exercise, start=warm[1])).grade()
    assert session.report.points == points
    assert f"  {points}\n" in invoke("grade", str(tmp_path), str(number)).output
    assert tab.at(PING.name).grade(text, only=exercise.name)["points"] == points


def test_sets_have_another_order_so_the_comparison_would_notice_marks_that_depend_on_it(tab, installed):
    text = sending("raise ValueError(''.join(set('abcdefghijklm')))")
    here, there = (
        str(sorted(each.items()))
        for each in (installed(text, **FIRST), marks_in(tab.at(PING.name).grade(text, **FIRST)))
    )
    assert here != there
    assert sorted(here) == sorted(there)


AWKWARD = {
    "loop": "while True: pass",
    "memory": "held = []\nwhile True: held.append(bytes(10**8))",
    "recursion": "self.send_request(seat, ctx)",
    "exit": "import os; os._exit(1)",
    "syntax": "if",
    "sleep": "import time; time.sleep(100)",
    "input": "input()",
    "library": "super().send_request(seat, ctx)",
}


@pytest.mark.soak(in_ci=["exit"], covering="code that a worker handles differently from a process")
@pytest.mark.parametrize("kind", AWKWARD)
def test_awkward_code_costs_the_same_tests_and_gets_the_same_sentence(tab, installed, kind):
    text = sending(AWKWARD[kind])
    verdict = tab.at(PING.name).grade(text)
    assert marks_in(verdict) == installed(text)
    assert not verdict["exercises"]["SendingCaller"]["passed"]
    assert verdict["exercises"]["BookingServer"]["passed"]


@pytest.mark.soak(in_ci=["caught limit"], covering="a worker that has to be ended")
@pytest.mark.parametrize(
    ("code", "said"),
    [
        ("again = lambda _: sorted([1], key=again)\nagain(1)", "RecursionError"),
        ("import itertools; sum(itertools.repeat(0))", "calls something that does not return"),
        ("while True:\n try:\n  while True: seat.upper()\n except: pass", "send_request raised TimeLimit"),
    ],
    ids=["full stack", "loop in C", "caught limit"],
)
def test_code_that_ends_the_worker_leaves_the_other_exercises_their_points(tab, code, said):
    verdict = tab.at(PING.name).grade(sending(code))
    assert said in verdict["failures"][0]["sentence"]
    assert [name for name, each in verdict["exercises"].items() if not each["passed"]] == ["SendingCaller"]


@pytest.mark.soak_only(ci_runs="test_code_that_ends_the_worker_leaves_the_other_exercises_their_points")
def test_a_test_that_fills_the_stack_at_every_depth_is_left_to_the_installed_program(tab):
    long_chain = "chain = None\nfor _ in range(20_000): chain = [chain]\ndel chain"
    selected = ["test_exercise.py::TestSendingCaller::test_the_caller_asks_the_server_and_reports_success"]
    (test,) = tab.at(PING.name).grade(sending(long_chain), selected=selected)["tests"]
    assert test["status"] == "unjudged"
    assert "consensus-lab grade 00_ping.zip 1" in test["sentence"]


FALLS_ASLEEP = """
from dataclasses import dataclass

from consensus_lab.protocols.raft.messages import ElectionTimeout
from consensus_lab.protocols.raft.pipelining import PipelinedServer
from consensus_lab.protocols.raft.snapshots import SnapshotServer

@dataclass
class Server(SnapshotServer, PipelinedServer):
    probes = False
    quiet: int = 0

    @property
    def term(self):
        return self.current_term

    def append_entries(self, request, ctx):
        super().append_entries(request, ctx)
        self.quiet = 0 if request.entries else self.quiet + 1
        if self.quiet > 100:
            ctx.cancel_timer(ElectionTimeout())
"""


@pytest.mark.soak_only(
    ci_runs="test_a_dropped_engine_leaves_no_chain_of_states", in_file="tests/check/fuzz/test_campaign.py"
)
def test_a_long_failing_run_whose_states_never_repeat_gets_its_verdict(tab):
    selected = ["test_exercise.py::TestLeader::test_a_majority_goes_on_alone"]
    (test,) = tab.at("21_log").grade(FALLS_ASLEEP, selected=selected)["tests"]
    assert test["status"] == "fail"
    assert "OneLeads" in test["sentence"]


def test_many_short_limits_in_a_row_do_not_count_as_being_stuck(tab):
    code = """import consensus_lab.user_code.time_limit as limits
while limits.processor_time() < 6:
    with limits.time_limit(9):
        for _ in range(99_999): pass
"""
    said = tab.at(PING.name).grade(sending(f"{code}1 / 0"), **FIRST)["failures"][0]["sentence"]
    assert "does not return" not in said


# -- what the page gets ----------------------------------------------------------------------------------------------


def test_a_breakpoint_is_skipped_with_advice_that_fits_a_page(tab):
    verdict = tab.at(PING.name).grade(sending("breakpoint()\n1 / 0"), **FIRST)
    (warning,) = verdict["warnings"]
    assert "this page has no debugger" in warning
    assert "--again" not in str(verdict)


def test_a_failure_has_its_line_and_prints_and_no_command(tab):
    failure = tab.at(PING.name).grade(sending("print('<b>hello')\n1 / 0"), **FIRST)["failures"][0]
    assert (failure["file"], failure["line"]) == ("exercise.py", LINE + 1)
    assert "<b>hello" in failure["details"]
    assert "consensus-lab" not in failure["details"]
    missing = tab.grade(SOLVED.replace("SendingCaller", "Other"), **FIRST)["failures"][0]
    assert missing["sentence"].endswith('"Reset" in the menu puts it back')


def test_each_failure_is_drawn_as_its_own_case_with_the_students_code(tab):
    text = SOLVED.replace("ctx.reply(Done(request.seat))", "ctx.reply(Done('mine'))")
    promise, *stories = tab.at(PING.name).grade(text, only="BookingServer")["failures"]
    assert [each["run"]["title"] for each in (promise, *stories)] == [each["name"] for each in (promise, *stories)]
    assert promise["sentence"] in promise["run"]["trace"]
    drawn = tab.run("return grader.draw(run)", run=promise["run"])
    assert "Done(mine)" in json.dumps(drawn["data"])
    assert drawn["deck"]["rounds"]


def test_each_run_begins_with_a_clean_python(tab):
    assert tab.at(PING.name).grade(f"{SOLVED}\nContext.send = lambda *_: None", **FIRST)["failures"]
    assert not tab.grade(SOLVED, **FIRST)["failures"]


def test_stop_ends_a_call_into_c_and_a_start_and_the_next_run_works(tab):
    files = {"exercise.py": sending("import itertools; sum(itertools.repeat(0))")}
    with pytest.raises(Refused, match="AbortError"):
        tab.at(PING.name).run("return grader.grade(files, { tell: () => grader.stop() })", files=files)
    with pytest.raises(Refused, match="AbortError"):
        tab.run("const run = grader.grade(files); setTimeout(() => grader.stop()); return run", files=files)
    assert not tab.grade(SOLVED, **FIRST)["failures"]


def test_code_reaches_no_storage_and_that_of_a_link_leaves_nothing_behind(tab):
    names = ("postMessage", "indexedDB", "caches", "localStorage", "navigator", "fetch", "Worker", "left")
    text = (
        f"import js\nhas = [name for name in {names} if hasattr(js, name)]\njs.left = 1\nraise OSError(has)\n{SOLVED}"
    )
    for foreign in (True, False):
        (warning,) = tab.at(PING.name).grade(text, foreign=foreign, **FIRST)["warnings"]
        assert "OSError: ['postMessage']" in warning


CHECK_EVERY_SCHEDULE = """
    const ask = (question) => ConsensusLab.python.ask({ figure: "story", ...question });
    const { run, kinds } = await ask({ ask: "open", story: "two-phase-commit/commits", taken: null, edits: {} });
    const faults = Object.fromEntries(kinds.map(({ name }) => [name, name === "timeouts" ? 1 : 0]));
    const bound = { ...faults, engine: "python", seconds: null };
    return await ask({ ask: "search", run, place: { round: 0 }, bound });
"""
"""Presses that button in a figure, which has a Python of its own."""


@pytest.fixture
def aging_tab(tab):
    """A tab whose workers have clocks that `move_clocks` can move forward."""
    tab.visit(PING.name).install_movable_clocks()
    yield tab
    tab.visit(PING.name)


@pytest.mark.soak_only(ci_runs="test_many_short_limits_in_a_row_do_not_count_as_being_stuck")
@pytest.mark.parametrize("ages", [(0.6, 60 * 24), (3, 2 * 24)], ids=["minutes and months", "hours and days"])
def test_grades_and_proofs_do_not_depend_on_how_long_the_tab_has_been_open(aging_tab, ages):
    """C's `clock()` counts microseconds in 32 bits, so it overflows after 36 minutes, and wraps around after 72."""
    reads_the_clocks = f"import time\ntime.process_time(), time.process_time_ns()\n{SOLVED}"
    texts = (SOLVED, reads_the_clocks, sending("pass"))

    def verdicts():
        marks = [marks_in(aging_tab.grade(text, only="SendingCaller")) for text in texts]
        return marks, aging_tab.run(CHECK_EVERY_SCHEDULE)

    at_first = verdicts()
    marks, proof = at_first
    assert [{status for status, _, _ in each.values()} for each in marks] == [{"pass"}, {"pass"}, {"fail"}]
    assert proof["ruling"] == "proved"
    for hours in ages:
        aging_tab.move_clocks(hours)
        assert verdicts() == at_first
        failure = aging_tab.grade("import time\nraise OSError(int(time.monotonic()))", **FIRST)["failures"][0]
        assert int(failure["sentence"].split()[-1]) >= hours * 3600, "Python has not seen the moved clocks"
    endless = aging_tab.grade(sending("while True: pass"), **FIRST)["failures"][0]
    assert "a loop that never ends?" in endless["sentence"]


def test_a_download_opens_again(tab):
    script = """const made = [await grader.folder(files, { passed }), await grader.pack(files, { student: "李 Ada" })];
        return Promise.all(made.map(({ name, blob }) => grader.open([new File([blob], name)])))"""
    files = {"exercise.py": f"{SOLVED}# 座位\n"}
    folder, pack = tab.at(PING.name).run(script, files=files, passed=["SendingCaller"])
    assert folder["files"] == pack["files"] == files
    assert folder["passed"] == ["SendingCaller"]


@pytest.mark.soak_only(ci_runs="test_a_sample_gets_the_marks_and_first_sentences_of_the_command_line")
def test_a_project_says_where_the_file_of_a_used_lesson_comes_from(tab):
    store = find_lesson("store")
    verdict = tab.at(store.name).grade(solved(store)[0]["exercise.py"], only=store.exercises[-1].name)
    assert "Write it on that lesson's page" in verdict["failures"][0]["sentence"]


# -- the start -------------------------------------------------------------------------------------------------------

STORED = """
const done = (request) => new Promise((resolve) => { request.onsuccess = () => resolve(request.result); });
await grader.start();
const database = await done(indexedDB.open("consensus-lab-python"));
const store = database.transaction("snapshots", "readwrite").objectStore("snapshots");
const cursor = await done(store.openCursor()), { mark } = cursor.value;
await done(cursor.update({ ...cursor.value, mark: true, ...(damage ? { memory: new Blob(["oops"]) } : {}) }));
await new Promise((resolve) => { store.transaction.oncomplete = resolve; });
return Boolean(mark);
"""
"""Marks the stored snapshot, and says whether it was marked already."""


def test_a_later_visit_starts_from_the_stored_snapshot(tab):
    tab.at(PING.name).run(STORED, damage=False)
    assert tab.visit(PING.name).run(STORED, damage=False)


@pytest.mark.soak_only(ci_runs="test_a_later_visit_starts_from_the_stored_snapshot")
def test_a_damaged_snapshot_is_replaced(tab):
    tab.at(PING.name).run(STORED, damage=True)
    assert not tab.visit(PING.name).run(STORED, damage=False)


@pytest.mark.soak_only(ci_runs="test_a_later_visit_starts_from_the_stored_snapshot")
def test_a_new_build_with_a_teachers_lesson_replaces_the_snapshot(tab, tmp_path):
    own = lesson_in(copy_lesson(PING, tmp_path / "30_mine"))
    with pytest.raises(Refused, match="built without the grader for this lesson"):
        tab.visit(own.name).grade(SOLVED)
    tab.at(PING.name).run(STORED, damage=False)
    add_python(tab.site, [*lessons(), own])
    assert not tab.visit(PING.name).run(STORED, damage=False)
    assert tab.visit(own.name).grade(SOLVED, **FIRST)["exercises"]["SendingCaller"]["passed"]


def test_firefox_grades_in_chinese_downloads_nothing_huge_and_unpacks_a_figure(bare):
    with tab_on(bare, "firefox") as firefox:
        verdict = firefox.visit(PING.name, "zh").grade(sending("while True: pass"), briefly=True)
        assert sum(size for _, size in firefox.sent) < 15_500_000
        captions = ["多数派"] * 20_000  # These arrive in several chunks.
        unpacking = "return new Promise((done) => { ConsensusLab.receive = (_, data) => done(data); eval(script); })"
        assert firefox.run(unpacking, script=data_script("captions", captions)) == captions
    assert [name for name, each in verdict["exercises"].items() if not each["passed"]] == ["SendingCaller"]
    assert "循环" in verdict["failures"][0]["sentence"]
    assert verdict["failures"][0]["line"] == LINE
    assert verdict["failures"][0]["run"]
