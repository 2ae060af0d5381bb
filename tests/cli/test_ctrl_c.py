"""Ctrl-C prints no traceback, whenever it comes. Each test lets the command send itself the signal at a fixed point."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.cli import all_commands
from tests.patience import PATIENCE

pytestmark = [pytest.mark.long, pytest.mark.skipif(os.name == "nt", reason="it signals a process group")]

SCRIPT = [str(Path(sys.executable).with_name("consensus-lab"))]
MODULE = [sys.executable, "-m", "consensus_lab"]
AT_START = """
import atexit, os, signal, sys

signal.signal(signal.SIGINT, signal.default_int_handler)  # a job in the background inherits that it is ignored

def press():
    open({pressed!r}, "w").close()
    os.killpg(0, signal.SIGINT)  # as a terminal does; the command has a session of its own
    signal.pthread_sigmask(signal.SIG_BLOCK, ())  # runs the handler now

class Wrapped:
    def __set_name__(self, owner, name):
        press()

class Finalised:
    def __del__(self):
        press()

def on_import(is_it, then=press):
    def hear(event, arguments):
        if event == "import" and not os.path.exists({pressed!r}) and is_it(arguments[0]):
            then()
    sys.addaudithook(hear)

{plan}
"""
PLANS = {
    "the first import": "on_import(lambda name: 'consensus_lab' in sys.modules)",
    "the command line": "on_import('click'.__eq__)",
    "the command": "on_import('consensus_lab.kernel.message'.__eq__)",
    "a class is made": "on_import('click'.__eq__, lambda: type('Any', (), {'field': Wrapped()}))",
}


def interrupted(command: list[str], plan: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Run a command that presses Ctrl-C itself, as the plan says."""
    pressed = folder / "pressed"
    pressed.unlink(missing_ok=True)
    (folder / "sitecustomize.py").write_text(AT_START.format(plan=plan, pressed=str(pressed)))
    path = os.pathsep.join(filter(None, [str(folder), os.environ.get("PYTHONPATH")]))
    surroundings = os.environ | {"PYTHONPATH": path, "PYTHONDONTWRITEBYTECODE": "1"}
    options = {"capture_output": True, "text": True, "start_new_session": True, "timeout": PATIENCE}
    done = subprocess.run(command, env=surroundings, cwd=folder, stdin=subprocess.DEVNULL, check=False, **options)
    assert pressed.exists(), "the command never came to that point"
    return done


def is_quiet(done: subprocess.CompletedProcess[str]) -> bool:
    return not any(word in done.stdout + done.stderr for word in ("Traceback", "KeyboardInterrupt", "Fatal"))


@pytest.mark.parametrize("program", [SCRIPT, MODULE], ids=["script", "module"])
@pytest.mark.parametrize("plan", PLANS)
def test_during_the_imports(program: list[str], plan: str, tmp_path: Path) -> None:
    done = interrupted([*program, "scenarios"], PLANS[plan], tmp_path)
    assert is_quiet(done), done.stderr
    assert done.returncode == 130


@pytest.mark.parametrize("plan", ["on_import('click'.__eq__, Finalised)", "atexit.register(press)"])
def test_where_python_cannot_raise_it(plan: str, tmp_path: Path) -> None:
    done = interrupted([*SCRIPT, "--version"], plan, tmp_path)
    assert is_quiet(done), done.stderr


@pytest.mark.parametrize("module", ["consensus_lab.net.on_tcp.role_main", "consensus_lab.site"])
def test_in_the_programs_of_child_processes(module: str, tmp_path: Path) -> None:
    done = interrupted([sys.executable, "-P", "-m", module], PLANS["the first import"], tmp_path)
    assert (is_quiet(done), done.returncode) == (True, 130), done.stderr


def test_while_a_worker_of_a_sweep_starts(tmp_path: Path) -> None:
    """None of our code has run in the worker yet."""
    sweep = [*SCRIPT, "sweep", "seeds", "two-phase-commit", "--seeds", "100000", "--workers", "2"]
    done = interrupted(sweep, "if '--multiprocessing-fork' in sys.orig_argv: press()", tmp_path)
    assert is_quiet(done), done.stderr
    assert done.returncode in (3, 130)


def test_a_program_that_only_imports_the_package_keeps_its_traceback(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text("import consensus_lab.kernel")
    assert not is_quiet(interrupted([sys.executable, "-m", "mine"], PLANS["the command"], tmp_path))


@pytest.mark.soak(in_ci=["run"], covering="the imports of the simulator, which most commands share")
@pytest.mark.parametrize("verb", all_commands())
def test_at_every_tenth_import_of_every_command(verb: str, tmp_path: Path) -> None:
    """The last run counts the imports to their end, and is interrupted at the exit."""
    for nth in range(0, 10_000, 10):
        plan = (
            "later = []\natexit.register(lambda: len(later) > %d or print('no more imports') or press())\n"
            "on_import(lambda name: 'consensus_lab' in sys.modules and (later.append(name) or len(later) > %d))"
        )
        done = interrupted([*SCRIPT, verb, "--help"], plan % (nth, nth), tmp_path)
        assert is_quiet(done), (nth, done.stderr)
        if "no more imports" in done.stdout:
            break
