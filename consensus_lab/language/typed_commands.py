"""Makes the commands that a screen suggests work in the user's shell, even if `consensus-lab` is not on its PATH.

That is the case after `make lab`, which activates nothing. Sentences, translations and lessons always have the plain
name. It is replaced with the program's path only where a text is shown, so no file, report or built site gets a path.
"""

import filecmp
import os
import re
import shutil
import sysconfig
from contextlib import suppress
from pathlib import Path

from consensus_lab.language.command_lines import is_windows, shell_program

PROGRAM = "consensus-lab"
COMMANDS = (
    "check|completion|contrast|fuzz|grade|kit|learn|lesson|linearizable|lint|new|play|problems|pytest|python|replay"
    "|run|scenarios|site|sweep|zk|--[a-z]+"
)
"""What may follow the name in a command. The name also occurs in sentences, in file formats and in users' paths."""
PASSED_ON = ("pytest", "python")
"""The programs of this installation that also start if `consensus-lab` is put before their names."""
START_OF_A_WORD = r"(?:(?<![\w/\\.-])|(?<=\x1b\[\dm)|(?<=\x1b\[\d\dm))"
"""A place that is not inside a name or a path. The code of a terminal's style ends with a letter, but is no name."""
START_OF_A_COMMAND = re.compile(rf"{START_OF_A_WORD}{PROGRAM}(?= (?:{COMMANDS})(?![\w/\\]))", re.ASCII)


def runnable(text: str, *, from_any_folder: bool = False) -> str:
    """Return a text whose commands the user can type as they stand. See `program_to_type`."""
    if PROGRAM not in text:
        return text
    return START_OF_A_COMMAND.sub(lambda _: program_to_type(from_any_folder=from_any_folder), text)


def program_to_type(name: str = PROGRAM, *, from_any_folder: bool = False) -> str:
    """Return the words that start one of this installation's programs in the user's shell.

    A path from the working folder is short enough for a narrow screen. Ask for one that works `from_any_folder` if
    there is room for it, or if the command is meant for another window.
    """
    installed = shutil.which(name, path=sysconfig.get_path("scripts"))
    on_path = shutil.which(name)
    # Installers put links, copies or wrappers of our own command on the PATH. But another Python's `pytest` won't do.
    if installed is None or on_path == installed or (on_path and name == PROGRAM):
        return name
    if name in PASSED_ON and _is_our_command_on_path():
        return f"{PROGRAM} {name}"  # That is the case after `uv tool install`, whose own folder has a long path.
    program = Path(installed)
    if not from_any_folder:
        with suppress(OSError, ValueError):  # The working folder is deleted, or the program is outside it.
            relative = program.relative_to(Path.cwd())
            return shell_program(os.path.join(relative.parent, relative.name))  # which keeps the dot of ./NAME
    if not is_windows():
        with suppress(RuntimeError, ValueError):  # There is no home folder, or the program is outside it.
            return "~/" + shell_program(program.relative_to(Path.home()))
    return shell_program(program)


def _is_our_command_on_path() -> bool:
    """Return whether the shell's `consensus-lab` starts this installation, and not another one."""
    installed = shutil.which(PROGRAM, path=sysconfig.get_path("scripts"))
    on_path = shutil.which(PROGRAM)
    if installed is None or on_path is None:
        return False
    if is_windows():  # There, uv copies the command, which contains the path of its Python.
        return filecmp.cmp(installed, on_path, shallow=False)
    return os.path.samefile(installed, on_path)
