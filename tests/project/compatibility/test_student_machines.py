"""A student's commands on macOS and Windows. The folders of these names simulate them."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.grading.lessons import find_lesson

pytestmark = pytest.mark.long

on_both = pytest.mark.parametrize("system", ["macos", "windows"])
SCREEN = """
import asyncio
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.opening import open_session

async def step_and_save():
    async with SteppingApp(open_session("lock.py:recipe")).run_test() as pilot:
        await pilot.press("right", "right", "W")
        print(pilot.app.session.cursor, file=open("cursor", "w"), flush=True)

asyncio.run(step_and_save())
"""
IN_A_HURRY = "from consensus_lab.grading.runner import process_limits\nprocess_limits.SPAN_BY_THE_CLOCK = 5.0\n"


def python(system: str, folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    """Run Python there. On Windows, what is printed into a pipe is in GBK, as in China."""
    encoding = "gbk" if system.endswith("windows") else "utf-8"
    surroundings = os.environ | {"PYTHONPATH": str(Path(__file__).parent / system), "PYTHONIOENCODING": encoding}
    return subprocess.run(
        [sys.executable, *words], cwd=folder, env=surroundings, capture_output=True, encoding=encoding, check=False
    )


def lab(system: str, folder: Path, *words: str) -> subprocess.CompletedProcess[str]:
    return python(system, folder, "-m", "consensus_lab", *words)


def graded(system: str, folder: Path, text: str, *words: str) -> tuple[int, str, dict[str, Any]]:
    """The exit code, the output and the report for these answers, saved with the line ends of Windows."""
    (folder / "my answers.py").write_text(text, "utf-8", newline="\r\n")
    done = lab(system, folder, "grade", "my answers.py", *words, "--strict", "--json", "report.json")
    assert done.stderr == ""
    return done.returncode, " ".join(done.stdout.split()), json.loads((folder / "report.json").read_bytes())


@pytest.mark.parametrize(
    ("system", "lesson", "exercise"),
    [
        ("windows", "00", ""),  # rules of a protocol
        ("windows", "01", "7"),  # an adversary
        ("windows", "07", ""),  # parts of the server
        ("windows", "15", ""),  # its disk, and predictions
        ("windows", "12", "1"),  # a recipe, also on a real server
        ("macos", "12", "1"),
    ],
)
@pytest.mark.soak(in_ci=["windows-12-1"], covering="a real server on Windows; `make test-macos` grades a solution, too")
def test_a_solution_gets_all_points(tmp_path: Path, system: str, lesson: str, exercise: str):
    code, _, report = graded(system, tmp_path, find_lesson(lesson).read("solution.py"), exercise)
    assert (code, report["status"], report["left_out"]) == (0, "pass", [])
    extra_credit = sum(test["points"] for test in report["tests"] if test["extra"])
    assert report["score"] == report["max_score"] + extra_credit > 0
    assert lesson != "12" or "real server" in report["rubric"]


def test_without_servers_an_exercise_that_is_left_out_as_a_whole_has_not_passed(tmp_path: Path):
    without_servers = "from consensus_lab.grading.runner import system\nsystem.has_server = bool"
    (tmp_path / "sitecustomize.py").write_text(without_servers)
    code, said, report = graded(str(tmp_path), tmp_path, find_lesson("16").read("solution.py"), "MyEnsemble")
    assert (code, report["status"], report["max_score"]) == (3, "unjudged", 0)
    assert "It needs a real server, which cannot run on this system" in said


@pytest.mark.parametrize("lesson", ["10", "11", "12", "13", "14", "16"])
def test_every_test_with_a_real_server_is_marked(lesson: str):
    marks = [line for line in find_lesson(lesson).read("test_exercise.py").splitlines() if '"real server' in line]
    assert marks
    assert all("server=True" in mark for mark in marks)


def graded_in_a_hurry(tmp_path: Path, rule: str) -> tuple[int, str, dict[str, Any]]:
    """Grade this `send_request` on Windows, whose watchdog is set before the student's file is loaded."""
    (system := tmp_path / "windows").mkdir()
    simulation = (Path(__file__).parent / "windows" / "sitecustomize.py").read_text("utf-8")
    (system / "sitecustomize.py").write_text(simulation + IN_A_HURRY, "utf-8")
    head = '"""Lesson 00_ping"""\n' + find_lesson("00").read("solution.py")
    return graded(str(system), tmp_path, f"{head}\nclass SendingCaller(SendingCaller):\n{rule}", "1")


def test_on_windows_a_machine_that_stalls_once_costs_no_points(tmp_path: Path):
    """There the watchdog follows the wall clock, so it cannot tell a stalled machine from an endless call."""
    mark = str(tmp_path / "has stalled")
    rule = f"""
    def send_request(self, seat, ctx):
        import os, threading
        if not os.path.exists({mark!r}):
            os.mkdir({mark!r})
            threading.Event().wait()
        ctx.send(self.server, Request(seat))
"""
    code, said, report = graded_in_a_hurry(tmp_path, rule)
    assert Path(mark).exists()
    assert (code, report["status"]) == (0, "pass"), said


def test_on_windows_an_endless_call_fails_and_the_report_quotes_for_its_shells(tmp_path: Path):
    rule = "    def send_request(self, *given):\n        __import__('threading').Event().wait()\n"
    code, said, _ = graded_in_a_hurry(tmp_path, rule)
    assert code == 1
    assert "calls something that does not return" in said
    assert 'consensus-lab grade "my answers.py" 1 --again' in said


@pytest.mark.soak(in_ci=["windows-run", "windows-check", "windows-fuzz"], covering="each command without Unix")
@pytest.mark.parametrize(
    ("command", "result"),
    [
        ("run two-phase-commit/commits --trace a.trace", "8 messages"),
        ("check two-phase-commit --crashes 0", "6,363 distinct states"),
        ("fuzz paxos --seeds 2", "2 seeds"),
    ],
    ids=["run", "check", "fuzz"],
)
@on_both
def test_the_commands_of_the_simulator_work(tmp_path: Path, system: str, command: str, result: str):
    done = lab(system, tmp_path, *command.split())
    assert (done.returncode, done.stderr) == (0, "")
    assert result in done.stdout


@pytest.mark.soak(in_ci=["windows"], covering="the system that forbids a colon in the name of a file")
@on_both
def test_the_screen_steps_through_a_recipe_and_saves_it(tmp_path: Path, system: str):
    (tmp_path / "lock.py").write_text("async def recipe(zk):\n    await zk.exists('/lock')\n", "utf-8")
    done = python(system, tmp_path, "-c", SCREEN)
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "cursor").read_text("utf-8") == "2\n"
    assert [file.name for file in tmp_path.glob("*.trace")] == ["lock.py-recipe-1.trace"]
