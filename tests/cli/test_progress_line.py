"""The progress line: what it draws on a terminal, and that it leaves nothing behind."""

import io
import sys
import threading
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest
from click import unstyle

from consensus_lab.cli import main, progress_line
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.runner.child_process import ChildProcesses
from consensus_lab.grading.runner.events import Events
from consensus_lab.grading.workbook import start

ERASE_LINE, HIDE_CURSOR, SHOW_CURSOR = "\x1b[2K", "\x1b[?25l", "\x1b[?25h"


class Screen(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture
def attach(monkeypatch: pytest.MonkeyPatch) -> Callable[[], Screen]:
    """Makes standard error a terminal. A test calls it, because pytest replaces the stream after the fixtures."""
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(progress_line, "EVERY", 0)

    def attached() -> Screen:
        monkeypatch.setattr("sys.stderr", screen := Screen())
        return screen

    return attached


def test_text_is_drawn_as_it_is_and_erased_also_after_ctrl_c(attach: Callable[[], Screen]):
    screen = attach()
    with pytest.raises(KeyboardInterrupt), ProgressLine() as line:  # noqa: PT012
        line.show("[/bold] :smile: {x}")
        raise KeyboardInterrupt
    assert "[/bold] :smile: {x}" in screen.getvalue()
    assert screen.getvalue().endswith(ERASE_LINE)


@pytest.mark.parametrize(("at_first", "later"), [(7, None), (None, 7)])
def test_a_total_is_shown_with_what_is_done(attach: Callable[[], Screen], at_first: int | None, later: int | None):
    screen = attach()
    with ProgressLine(at_first) as line:
        line.show("first", 2, later)
        line.show("second", 3, later)
        assert all(part in unstyle(screen.getvalue()) for part in ("2/7", "first", "3/7", "second"))


def test_a_fork_or_a_kill_finds_nothing_changed(attach: Callable[[], Screen]):
    screen = attach()
    before = (sys.stdout, sys.stderr, set(threading.enumerate()))
    with ProgressLine(2) as line:
        line.show("working")
        assert (sys.stdout, sys.stderr) == before[:2]
        assert set(threading.enumerate()) <= before[2]
        assert screen.getvalue().rfind(SHOW_CURSOR) > screen.getvalue().rfind(HIDE_CURSOR)


def test_it_is_not_drawn_more_often_than_allowed(attach: Callable[[], Screen], monkeypatch: pytest.MonkeyPatch):
    screen = attach()
    monkeypatch.setattr(progress_line, "EVERY", float("inf"))
    with ProgressLine() as line:
        line.show("first")
        line.show("second")
    assert "first" in screen.getvalue()
    assert "second" not in screen.getvalue()


def test_a_terminal_that_cannot_erase_gets_nothing(attach: Callable[[], Screen], monkeypatch: pytest.MonkeyPatch):
    screen = attach()
    monkeypatch.setenv("TERM", "dumb")
    with ProgressLine() as line:
        line.show("working")
    assert screen.getvalue() == ""


def test_a_pipe_gets_nothing(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("FORCE_COLOR", "1")
    with ProgressLine(2) as line:
        line.show("working")
    assert capsys.readouterr() == ("", "")


def test_a_sweep_shows_how_many_of_its_items_are_done(attach: Callable[[], Screen]):
    screen = attach()
    with pytest.raises(SystemExit, match="0"):
        main(["sweep", "seeds", "two-phase-commit", "--seeds", "3", "--workers", "1", "--batch", "1"])
    assert all(part in unstyle(screen.getvalue()) for part in ("0/3", "1/3", "3/3", "0 failed"))


def test_lint_shows_which_trial_is_running(attach: Callable[[], Screen], monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("consensus_lab.check.lint.targets.trial_elsewhere", lambda *_: [])
    screen = attach()
    with pytest.raises(SystemExit, match="0"):
        main(["lint", "two-phase-commit", "--cast", "participants=1"])
    assert all(part in unstyle(screen.getvalue()) for part in ("0/3", "2/3", "two-phase-commit"))


@pytest.mark.parametrize(
    ("line", "text"),
    [
        ("linearizable multi-paxos/two-leaders", "Searching for a valid order"),
        ("check paxos --cast proposers=2,accept_quorum=1 --timeouts 0 --order walks", "Shortening the failing run"),
        ("fuzz paxos --cast proposers=2,accept_quorum=1", "Shortening the failing run"),
    ],
)
def test_a_search_says_what_it_is_doing(
    line: str, text: str, attach: Callable[[], Screen], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.chdir(tmp_path)
    screen = attach()
    with pytest.raises(SystemExit, match=r"[01]"):
        main(line.split())
    assert text in unstyle(screen.getvalue())


def test_grade_shows_the_exercise_that_is_being_tested(attach: Callable[[], Screen], tmp_path, monkeypatch):
    """No test really runs, because the first news of a process comes only after a second."""
    book = start(find_lesson("ping"), tmp_path / "00_ping")
    screen = attach()

    def run(children: ChildProcesses) -> Events:
        events = run_really(replace(children, orders=replace(children.orders, collects_only=True), tell=None))
        children.tell(replace(events, interrupted=events.collected[2]["id"]))
        children.events = events
        return events

    run_really = ChildProcesses.run
    monkeypatch.setattr(ChildProcesses, "run", run)
    with pytest.raises(SystemExit):
        main(["grade", str(book.exercise)])
    assert "2/9 WaitingCaller" in unstyle(screen.getvalue())


def test_grade_shows_a_lesson_of_an_assignment_even_if_it_is_missing(attach: Callable[[], Screen], tmp_path):
    book = start(find_lesson("ping"), tmp_path / "00_ping")
    screen = attach()
    with pytest.raises(SystemExit, match="1"):
        main(["grade", str(book.exercise.parent), "--unit", "tree"])
    assert "07_znodes" in unstyle(screen.getvalue())


def test_a_bar_can_do_without_an_estimate_of_the_time(attach: Callable[[], Screen]):
    screen = attach()
    with ProgressLine(7, with_time=False) as line:
        line.show("working", 2)
    assert "2/7 working" in unstyle(screen.getvalue())
