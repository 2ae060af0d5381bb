"""A report ends with one command. Its screen counts steps as the report does, and has keys for all other commands."""

import re
import shutil
from contextlib import nullcontext
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.language.catalogue import choose
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens.again import arguments
from consensus_lab.tui.screens.failure import FailureScreen
from tests.patience import until
from tests.tui.screens import on_screen, running
from tests.tui.terminal import terminal

PLAY = "import sys; from consensus_lab import tui; tui.run(sys.argv[1], step=int(sys.argv[2]))"
TIMER = "Question())\n            ctx.set_timer(Overdue(), WAIT_FOR_ANSWER)"


@pytest.mark.soak_only(ci_runs="test_the_keys_that_a_failures_picture_offers_repeat_and_debug_its_run")
def test_a_failure_has_one_command_whose_keys_repeat_and_debug_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lesson = find_lesson("20_commit")
    file, right = start(lesson, tmp_path / lesson.name).exercise, lesson.read("solution.py")
    file.write_text(right.replace(TIMER, "Question())"))
    report = CliRunner().invoke(main, ["grade", str(file), "2"]).output
    ((trace, step),) = re.findall(r"consensus-lab play (\S+) --step (\d+)", report)
    assert "--again" not in report

    session = open_session(str(shutil.copy(trace, Path(trace).with_name("copy.trace"))), step=int(step))
    assert f"step {step}/" in page(BoardModel(session), None, 80, 24).plain()
    assert arguments(session, debugs=False) == ["grade", str(file.resolve()), "Loss", "--again"]
    assert arguments(session, debugs=True)[-1] == "--debug"
    session.goto(2)
    assert arguments(session, debugs=True)[-1] == "--step=2"

    with terminal(tmp_path, (80, 24), str(tmp_path / trace), int(step), play=PLAY) as screen:
        screen.wait(lambda text: "A symptom appears" in text and "step through this run" in text)
        screen.keys("Enter")
        screen.wait(lambda text: "A run again" in text and "G debug" in text)
        screen.keys("G")
        screen.wait(lambda text: "(Pdb)" in text)
        screen.keys("q", "Enter")
        screen.wait(lambda text: "Press any key" in text)
        until(screen.takes_single_keys)
        screen.keys("Space")
        screen.wait(lambda text: "G debug" in text)
        file.write_text(right)
        screen.keys("A")
        screen.wait(lambda text: "no longer fails" in text and "Press any key" in text)


def test_any_other_trace_is_replayed_and_its_words_about_disks_are_explained(tmp_path):
    trace = str(tmp_path / "a.trace")
    printed = CliRunner().invoke(main, ["run", "two-phase-commit/commits", "--trace", trace]).output
    assert re.findall(r"^  (force|hold|sync)  ", printed, re.MULTILINE) == ["force", "hold", "sync"]
    assert arguments(open_session(trace), debugs=False) == ["replay", trace]


def graded(tmp_path, lesson, exercise, text, *options):
    """The file with this text, and the words of the command that its report offers."""
    file = start(find_lesson(lesson), tmp_path / "work").exercise
    file.write_text(text, encoding="utf-8")
    report = CliRunner().invoke(main, ["grade", str(file), exercise, *options]).output
    return file, re.findall(r"consensus-lab (play .*)", report)[-1].split()


def board_of(session):
    return " ".join(page(BoardModel(session), None, 100, 40).plain().split())


@pytest.mark.long
@on_screen
async def test_the_board_gives_its_verdict_once_and_follows_the_code_that_was_run_again(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    right = find_lesson("20_commit").read("solution_presumed_commit.py")
    file, (_, trace, _, step) = graded(tmp_path, "20_commit", "1", right.replace("not vote.yes:", "False:"))
    session = open_session(trace, step=int(step))
    verdict = BoardModel(session).slide.scene.brief_alarm[:40]
    assert board_of(session).count(verdict) == 1
    monkeypatch.setattr("consensus_lab.tui.screens.again.in_terminal", lambda words: None)
    async with running(session) as (app, pilot):
        monkeypatch.setattr(app, "suspend", nullcontext)
        assert isinstance(app.screen, FailureScreen)
        await pilot.press("enter", "A")
        assert verdict in board_of(app.session)
        assert "G debug" in board_of(app.session)
        file.write_text(right, encoding="utf-8")
        await pilot.press("A")
        assert verdict not in board_of(app.session)
        assert "the run is now different" in board_of(app.session)
    shutil.rmtree(tmp_path / "work")


@pytest.mark.long
@on_screen
async def test_the_keys_that_a_failures_picture_offers_repeat_and_debug_its_run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    right = find_lesson("20_commit").read("solution_presumed_commit.py")
    _, (_, trace, _, step) = graded(tmp_path, "20_commit", "1", right.replace("not vote.yes:", "False:"))
    commands = []
    monkeypatch.setattr("consensus_lab.tui.screens.again.in_terminal", commands.append)
    for key in "AG":
        async with running(open_session(trace, step=int(step))) as (app, pilot):
            monkeypatch.setattr(app, "suspend", nullcontext)
            assert "A run again   G debug" in app.screen.canvas.sheet.plain()
            await pilot.press(key)
            assert not isinstance(app.screen, FailureScreen), "the picture shows what the old code did"
    assert [words[-1] for words in commands] == ["--again", "--debug"]
    shutil.rmtree(tmp_path / "work")


@pytest.mark.soak_only(ci_runs="test_the_board_gives_its_verdict_once_and_follows_the_code_that_was_run_again")
def test_the_command_keeps_the_language_and_the_board_says_what_a_students_store_did(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("LC_ALL", "CONSENSUS_LAB_LANG"):
        monkeypatch.setenv(name, "en")
    strict = re.sub(r"write.token >= ", "write.token > ", find_lesson("12_locks").read("solution.py"))
    try:
        _, (_, trace, _, step, *language) = graded(tmp_path, "12_locks", "4", strict, "--lang", "zh")
    finally:
        choose("en")
    assert language == ["--lang", "zh"]
    board = board_of(open_session(trace, step=int(step)))
    assert re.search(
        r"A client writes '\w+' to the store with ticket \d+, and the store rejects it\. As recorded: ", board
    )
