"""The page "Debugging an exercise" on its own mistake, and its loop on each kind of case."""

import pickle
import re
import subprocess
import sys
import textwrap
from collections import defaultdict
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.grading.exercise_checks import Refuted, script, storm
from consensus_lab.grading.failing_case import store, stored
from consensus_lab.grading.findings import printed_lines
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import known_bugs
from consensus_lab.grading.workbook import start
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.command_lines import words_of
from consensus_lab.protocols.atomic_commit import cast
from consensus_lab.sim.printing import Printed
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.step_view.widgets.why import _last_step
from consensus_lab.user_code import debugging
from consensus_lab.user_code.user_modules import load_module
from tests.tools.bench.projects_marks import marked

PAGE = Path(__file__).parents[3] / "site/pages/debugging.md"
TIMER = "Question())\n            ctx.set_timer(Overdue(), WAIT_FOR_ANSWER)"
FIRST = "        if self.prepared:\n"


def lab(*words, typed=""):
    command = [sys.executable, "-m", "consensus_lab", *map(str, words)]
    done = subprocess.run(command, input=typed, capture_output=True, encoding="utf-8", timeout=60, check=False)
    return done.returncode, done.stdout + done.stderr


def graded(file, number):
    """What `grade` prints. Only the commands that play a case again need a process of their own."""
    return CliRunner().invoke(main, ["grade", str(file), str(number)]).output


def begun(name, folder):
    lesson = find_lesson(name)
    return start(lesson, folder / lesson.name).exercise, lesson.read("solution.py")


def with_line(text, line):
    return text.replace(FIRST, f"        {line}\n{FIRST}")


def assert_shows(block, output):
    assert re.search(".*".join(re.escape(" ".join(p.split())) for p in block.split("...")), " ".join(output.split()))


@pytest.mark.long
def test_the_page_shows_what_the_commands_print(tmp_path):
    blocks = re.findall(r"```\w+\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)
    rule, first, mark, _, again, debugger, fixed, *_ = blocks
    file, right = begun("20_commit", tmp_path)
    wrong = right.replace(TIMER, "Question())")
    assert textwrap.indent(rule, "    ") in wrong
    file.write_text(with_line(wrong, "breakpoint()"))
    report = graded(file, 2)
    assert_shows(first + "..." + mark + "... Grading skips the breakpoint ... consensus-lab play", report)
    (trace,) = file.parent.glob("*/Loss*.trace")
    code, output = lab("grade", file, 2, "--again", typed="p 42 + __import__('sys').flags.hash_randomization\nq\n")
    assert (code, "(Pdb) 42" in output, "BdbQuit" in output) == (130, True, False)
    assert "interrupted" not in output, "q is the usual way out, and no accident"

    file.write_text(with_line(wrong, 'print("prepared:", self.prepared)\n        ctx.note("late; very")'))
    for code, output in (lab("grade", file, 2, "--again"), lab("replay", trace)):
        assert (code, "differently" in output) == (1, False)
        assert_shows(again + "... still fails: s2 has never", output.replace("note late; very; ", ""))
    _, output = lab("grade", file, 2, "--debug", typed="p self.me, self.verdict\n")
    assert_shows(debugger.replace("p self.me, self.verdict", ""), output)
    assert re.search(
        r"in step (\d+)\. Its cause may lie elsewhere\. s2 has no timer running.*Step \1: fire s2", output, re.DOTALL
    )
    assert re.search(r"To stop earlier at s2, .* \d+ \(vote\)", output)

    file.write_text(with_line(wrong, "ctx.cancel_timer(Overdue())"))
    assert_shows("diverges ... still fails", lab("replay", trace)[1])
    file.write_text(wrong.replace("ctx.reply(Yes())", "pass"))
    assert lab("replay", trace)[0] == 3
    file.write_text(right)
    for code, output in (lab("grade", file, 2, "--again"), lab("replay", trace)):
        assert code == 0
        assert_shows(fixed, output)
        assert "continued without faults" in output


@pytest.mark.soak_only(ci_runs="test_the_page_shows_what_the_commands_print")
@pytest.mark.parametrize(("folder", "language"), [("pages", "en"), ("zh", "zh")])
def test_the_page_shows_the_fate_of_a_lost_entry_as_the_report_does(tmp_path, monkeypatch, folder, language):
    monkeypatch.chdir(tmp_path)
    page = (PAGE.parents[1] / folder / PAGE.name).read_text("utf-8")
    (block,) = (each for each in re.findall(r"```text\n(.*?)```", page, re.DOTALL) if "RequestVote" in each)
    project = find_lesson("21")
    with speaking(language):
        report = marked(project, next(bug for bug in known_bugs(project) if bug.name == "VotesForAnyLog")).report
    assert_shows(re.sub(r"\d+", "N", block), re.sub(r"\d+", "N", report))


@pytest.mark.soak_only(
    ci_runs="test_the_key_d_stops_in_the_rule_and_the_step_view_shows_its_print", cases=["07_znodes-4-add"]
)
@pytest.mark.parametrize(
    ("lesson", "number", "rule"),
    [("03_paxos", 4, "choose_value"), ("07_znodes", 4, "add"), ("20_commit", 1, "count")],
)
def test_a_stored_case_stops_in_the_faulty_rule_and_passes_after_the_fix(tmp_path, lesson, number, rule):
    file, right = begun(lesson, tmp_path)
    file.write_text(re.sub(rf"(def {rule}\(.*\n)", r"\1        print('here'); 1 / 0\n", right))
    code, output = lab("grade", file, number, "--debug", typed="c\n")
    assert code == 1
    assert_shows(f"){rule}() ... (Pdb) ... 1: here ... still fails ... ZeroDivisionError", output)
    (case,) = file.parent.glob("*/*.case")
    assert stored(case, file).case
    assert stored(case, tmp_path / "another.py") is None
    file.write_text(right)
    assert lab("grade", file, number, "--again")[0] == 0


@pytest.mark.long
@pytest.mark.parametrize("judge", [storm, lambda played: script(played, "run for 9 s")], ids=["storm", "script"])
def test_a_storm_and_a_script_leave_their_case(tmp_path, monkeypatch, judge):
    monkeypatch.chdir(tmp_path)
    file, right = begun("20_commit", tmp_path)
    file.write_text(right.replace("ctx.decide(verdict)", "ctx.decide(Abort()); ctx.decide(Commit())"))
    with pytest.raises(Refuted) as failure:
        judge(cast(server=load_module(file).Server))
    store(tmp_path / "a.case", file, "test", sys.modules[__name__], failure.value)
    case = stored(tmp_path / "a.case", file).case
    assert "ATOMIC" in pickle.loads(case)().verdict.sentence
    file.write_text(right)
    assert "no longer fails" in pickle.loads(case)().verdict.sentence


@pytest.mark.long
def test_the_key_d_stops_in_the_rule_and_the_step_view_shows_its_print(tmp_path, capfd):
    book = start(find_lesson("20"), tmp_path / "20_commit")
    file, right = book.exercise, book.lesson.read("solution.py")
    file.write_text(with_line(right.replace(TIMER, "Question())"), 'print("overdue")'))
    session = LearnSession(book, book.lesson.exercise(2))
    session.grade()
    session.press("d", lambda question: True)
    assert_shows(")lose_patience() ... (Pdb)", capfd.readouterr().out)

    (trace,) = file.parent.glob("*/Loss*.trace")
    views = (_last_step(open_session(str(trace), step=step), defaultdict(str)) for step in range(1, 30))
    told, printed = next(lines for lines in views if len(lines) > 1)
    assert "lose_patience" in told.plain
    assert re.fullmatch(r"> s\d: overdue", printed.plain)


def test_what_a_report_leaves_out_is_counted():
    with Printed(lambda: 7) as printed:
        for number in range(5_000):
            print(f"row {number:04}")
    _, before, *shown = printed_lines(printed.text, 7)
    assert_shows("1110 lines before ... --again", before)
    whole_line, notice, *last_lines = (line.removeprefix("   7  ") for line in shown)
    assert whole_line == "row 1110"
    assert notice.startswith(f"... {9 * (4_995 - 1_111)} more characters")
    assert last_lines == [f"row {number}" for number in range(4_995, 5_000)]


@pytest.mark.soak_only(ci_runs="test_the_key_d_stops_in_the_rule_and_the_step_view_shows_its_print")
def test_a_field_that_a_helper_spoils_shows_at_its_step(tmp_path):
    file, right = begun("20_commit", tmp_path)
    file.write_text(right.replace("self.verdict = record", "self.verdict = record if self.prepared else Abort()"))
    assert_shows("Question from s2: s1 sends Abort ... receives Abort from s1", graded(file, 2))
    (trace,) = file.parent.glob("*/Loss*.trace")
    for _, output in (lab("grade", file, 2, "--again"), lab("replay", trace)):
        assert re.search(r"count: force Commit[^=]*= s1: verdict=Abort", output)
        assert "prepared=False" not in output  # it never changes to that
    assert_shows("does not run in step 999 ... )conclude()", lab("grade", file, 2, "--step", 999)[1])
    assert "does not run" not in lab("grade", file, 2, "--debug")[1] + lab("replay", trace, "--step", 1)[1]


@pytest.mark.soak_only(ci_runs="test_the_key_d_stops_in_the_rule_and_the_step_view_shows_its_print")
def test_the_debugger_stops_at_the_lagging_server_by_either_command_and_in_either_language(tmp_path, monkeypatch):
    file, right = begun("21_log", tmp_path)
    learn = "def learn(self, commit, ctx):\n"
    file.write_text(right.replace(learn, f"{learn}        if self.me == self.servers[0]: return\n"))
    typed = "p self.servers.index(self.me)\n"
    assert "CaughtUp" in graded(file, 1)
    _, output = lab("replay", *file.parent.glob("*/*.trace"), "--debug", typed=typed)
    assert_shows("Step ... (Pdb) 0", output)
    step = re.search(r"Step (\d+): (.*)", output)
    monkeypatch.setenv("CONSENSUS_LAB_LANG", "zh")
    _, output = lab("grade", file, 1, "--debug", typed=typed)
    assert_shows(f"这违反了 CaughtUp ... {step[1]} ... {step[2]} ... (Pdb) 0", output)


@pytest.mark.soak_only(ci_runs="test_the_key_d_stops_in_the_rule_and_the_step_view_shows_its_print")
def test_a_generated_case_has_the_step_numbers_of_its_report_and_is_found_without_its_number(tmp_path):
    file, right = begun("04_multi_paxos", tmp_path / "my work")
    file.write_text(right.replace("last.number < request", "last.number != request"))
    steps = re.findall(r"(?m)^ +(\d+)  (s1 says .*)", graded(file, 5))
    assert len(steps) == 3
    _, output = lab("grade", file, "--step", steps[1][0], typed="p self.applied, request.number\nc\n")
    assert_shows("Step {}: {} ... (Pdb) (2, 2)".format(*steps[1]), output)
    assert_shows("...".join(map(" ".join, steps)), output)
    code, output = lab("replay", *file.parent.glob("*/*generated*.trace"))
    assert code == 3
    assert_shows(
        "still fails ... has 3 ... should have 2", lab(*words_of(output.rpartition("consensus-lab ")[2].strip()))[1]
    )


def test_the_debugger_says_so_if_a_case_has_no_step_to_choose(monkeypatch, capsys):
    monkeypatch.setattr(debugging, "_stop", lambda *_: None)
    debugging.debugged(lambda: textwrap.indent("", ""), lambda file: file == textwrap.__file__, step=2)
    assert "no step numbers" in capsys.readouterr().out
