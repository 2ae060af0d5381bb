"""A user's broad handler does not keep the time limit from stopping a loop."""

import signal
import sys
import weakref
from pathlib import Path
from textwrap import indent

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.user_code import time_limit

pytestmark = [pytest.mark.long, pytest.mark.timeout(60, method="thread")]  # the other method raises, too

FILE = """
from contextlib import suppress
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator

def spin():
    while True: pass

def retry(work):
    while True:
        try: work()
        except: pass

class Stubborn(Coordinator):
    def {method}(self, *arguments):
{body}
"""
LOOPS = {
    "once": "try: spin()\nexcept Exception: pass",
    "except Exception": "while True:\n    try: spin()\n    except Exception: pass",
    "bare": "while True:\n    try: spin()\n    except: pass",
    "suppress": "while True:\n    with suppress(BaseException): spin()",
    "nested": "while True:\n    try:\n        while True:\n            try: spin()\n            except: pass\n"
    "    except: pass",
    "in a helper": "retry(lambda: retry(spin))",
}


@pytest.fixture(autouse=True)
def impatient(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time_limit, "PATIENCE", 0.1)
    monkeypatch.chdir(tmp_path)


def failure_of(command: str, body: str, method: str = "count_vote") -> str:
    Path("mine.py").write_text(FILE.format(method=method, body=indent(body, " " * 8)))
    result = CliRunner().invoke(main, [*command.split(), "mine.py:Stubborn"])
    assert (result.exit_code, type(result.exception)) == (1, SystemExit), result.output
    assert (sys.gettrace(), sys.exception()) == (None, None)
    return " ".join(result.output.split())


@pytest.mark.parametrize(
    ("command", "loop"), [*(("check", loop) for loop in LOOPS), ("fuzz --seeds 20 --workers 1", "bare")]
)
def test_a_rule_that_catches_everything_in_a_loop_is_stopped(command: str, loop: str) -> None:
    told = failure_of(command, LOOPS[loop])
    assert "coordinator's rule count_vote raised TimeLimit on Yes(" in told
    assert "is there a loop that never ends?" in told


@pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="needs an interval timer")
def test_a_signal_that_arrives_while_a_rule_is_being_unwound_does_not_save_the_rule(monkeypatch) -> None:
    """On a busy machine, the timer's next signal may come when only the innermost frame has got its tracer."""
    settrace = sys.settrace

    def interrupted_settrace(tracer) -> None:
        monkeypatch.setattr(sys, "settrace", settrace)
        settrace(tracer)
        signal.raise_signal(signal.SIGALRM)

    monkeypatch.setattr(sys, "settrace", interrupted_settrace)
    assert "is there a loop that never ends?" in failure_of("check", LOOPS["bare"])
    assert sys.settrace is settrace


def test_no_limit_strikes_inside_of_the_tracer_that_unwinds_a_rule() -> None:
    """An error there would hide the rule's end from the tracer, which would then stay installed for good."""
    watch = time_limit._Watch(set(), in_all=1.0, roles=(), ticked=None)
    watch.now = 2.0

    class FramesWithASignal(list):
        def clear(self) -> None:
            watch.look(sys._getframe(1))
            super().clear()

    def rule() -> None:
        time_limit._unwind(FramesWithASignal([sys._getframe()]), time_limit.TimeLimit("too long"))

    with pytest.raises(time_limit.TimeLimit):
        rule()
    tracer = sys.gettrace()
    sys.settrace(None)
    assert tracer is None


def test_no_limit_strikes_inside_of_a_finalizer() -> None:
    seen = []
    weakref.finalize(Exception, lambda: seen.append(time_limit._is_collecting(sys._getframe())))()
    assert (seen, time_limit._is_collecting(sys._getframe())) == ([True], False)


def test_a_loop_outside_of_a_step_ends_a_command_with_a_sentence() -> None:
    told = failure_of("check", "spin()", method="rule_for")
    assert "is there a loop that never ends?" in told
    assert "mine.py, line 6" in told
