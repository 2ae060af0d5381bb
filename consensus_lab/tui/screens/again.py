"""The keys that leave the screen for a moment: to repeat the run with the code as it is now, or to debug it."""

import signal
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

import click

from consensus_lab.grading.still_fails import graded_as
from consensus_lab.installation import python_command
from consensus_lab.language.sentences import language, tr

if TYPE_CHECKING:
    from consensus_lab.tui.session import Session


def arguments(session: Session, *, debugs: bool) -> list[str]:
    """The arguments with which `consensus-lab` runs the session's trace again, or debugs it."""
    # If a test of the grader wrote this trace, run that test again. It checks more than a replay of the trace would.
    grader_arguments = graded_as(Path(session.source))
    command = ["grade", *grader_arguments] if grader_arguments else ["replay", session.source]
    if debugs:
        # Within the recorded run, the debugger stops at the viewer's current step. Otherwise it chooses where to stop.
        is_main_branch = session.branch.parent is None  # Any other branch has left the recorded run.
        is_within_trace = is_main_branch and 0 < session.cursor < len(session.recorded)
        command.append(f"--step={session.cursor}" if is_within_trace else "--debug")
    elif grader_arguments:
        command.append("--again")
    return command


def in_terminal(words: list[str]) -> None:
    """Run `consensus-lab` with these arguments, and then wait for a key, so that its output can be read."""
    _run(words)
    click.pause(tr("Press any key to go back."))


def open_screen(words: list[str]) -> None:
    """Run a command that has a screen of its own. Wait for a key only if it fails, so that the reason can be read."""
    if _run(words) != 0:
        click.pause(tr("Press any key to go back."))


def _run(words: list[str]) -> int:
    command = python_command("-m", "consensus_lab", "--lang", language(), *words, with_working_folder=True)
    # Ctrl-C reaches both processes, but is meant only for the child, which may be a debugger.
    old_handler = signal.signal(signal.SIGINT, lambda *_: None)
    try:
        return subprocess.run(command, check=False).returncode
    finally:
        signal.signal(signal.SIGINT, old_handler)
