"""Under plain pytest, the debugger stops in a rule but not in our replays of it, and `q` ends the run."""

import os
import pty
import select
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.grading.workbook import Workbook, start
from tests.grading.warm import cold
from tests.patience import PATIENCE

pytestmark = pytest.mark.long
# The first call ends the test as if the rule had quit a debugger, which must count as an ordinary failure.
# Only a replay of that failure can reach the first breakpoint, and only a later test the second.
RULE = """import os, pdb, pytest, sys
        if "generated" not in os.environ["PYTEST_CURRENT_TEST"]:
            breakpoint()
        elif hasattr(sys, "has_failed"):
            pdb.set_trace()
        sys.has_failed = True
        pytest.exit("by the rule")
        raise NotImplementedError"""


def read_until(terminal: int, ending: bytes | None) -> bytes:
    """Read up to this text, or until the program has closed its terminal."""
    output = b""
    with suppress(OSError):  # This is how Linux reports a closed terminal.
        while ending is None or ending not in output:
            is_readable, _, _ = select.select([terminal], [], [], PATIENCE)
            assert is_readable, output
            more = os.read(terminal, 4096)
            if not more:
                break
            output += more
    return output


def test_only_a_real_call_stops_and_only_the_user_ends_the_run(tmp_path):
    book = start(find_lesson("two_phase_commit"), tmp_path / "01_two_phase_commit")
    book.write(book.text.replace("raise NotImplementedError", RULE, 1))
    command = [sys.executable, "-P", "-m", "pytest", "-k", "CountingCoordinator"]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONBREAKPOINT": "", "TERM": "dumb"}
    terminal, inside = pty.openpty()
    streams = {"stdin": inside, "stdout": inside, "stderr": inside}
    process = subprocess.Popen(command, cwd=book.exercise.parent, env=environment, start_new_session=True, **streams)
    os.close(inside)
    try:
        before = read_until(terminal, b"(Pdb)")
        assert b"test_exercise.py F" in before
        assert b")count_vote()" in before
        os.write(terminal, b"q\n")
        after = read_until(terminal, None)
        assert process.wait(PATIENCE) == pytest.ExitCode.INTERRUPTED
        assert b"Quitting debugger" in after
        assert b"1 failed" in after
        assert b"in all" not in after, "the points of the other tests are unknown"
    finally:
        process.kill()
        process.wait()
        os.close(terminal)


def test_a_new_process_of_the_grader_skips_set_trace_although_it_has_not_loaded_pdb(tmp_path: Path):
    lesson = find_lesson("01")
    file = tmp_path / "exercise.py"
    file.write_text(lesson.read(SOLUTIONS) + "\nimport pdb; pdb.set_trace(); assert pdb.Pdb\n", "utf-8")
    report = grade(Workbook(lesson, file), start=cold, only="CountingCoordinator")
    assert report.passed
    assert any(warning.startswith("Grading skips the breakpoint") for warning in report.warnings)
