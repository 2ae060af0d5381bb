"""Runs a submission as the user `nobody`, where the grader is root, as it is on Gradescope.

The process of the tests starts as root, reads the tests and opens its log. Then it gives up root for good, and only
then loads the submission. So the operating system itself keeps the submission away from the hidden tests, the results
and the grader's process.
"""

import importlib.util
import os
import subprocess
import tempfile
from functools import cache
from pathlib import Path

from consensus_lab.grading.lessons import PACKAGE, Lesson
from consensus_lab.installation import python_command
from consensus_lab.language.sentences import tr

NAME = "nobody"
CAN_READ = "import os, sys; sys.exit(not all(os.access(path, os.R_OK) for path in sys.argv[1:]))"
"""A Python program that succeeds if it may read all the paths that it is given."""


def other_user(lesson: Lesson) -> list[int]:
    """The [user id, group id] under which submissions to this lesson can run, or [] if the user cannot be changed."""
    return [] if why_no_other_user(lesson) else _ids()


def why_no_other_user(lesson: Lesson | None = None) -> str:
    """Why submissions cannot run as the unprivileged user "nobody". Empty if they can."""
    if not _has_root():
        return tr("this system cannot run them as another user")
    if os.geteuid() != 0:
        return tr("only root can run them as another user")
    pytest_spec = importlib.util.find_spec("pytest")
    pytest_file = pytest_spec.origin if pytest_spec else None
    # That user must be able to read the standard library, this package, the temporary folder and pytest.
    needed_paths = [os.__file__, str(PACKAGE), tempfile.gettempdir(), pytest_file or "/"]
    if lesson and lesson.modules:  # The lesson has Python files of its own.
        needed_paths.append(str(lesson.folder))
    if not _ids() or not _can_read(*needed_paths):
        return tr("the user nobody cannot read this Python, this package or the lesson")
    return ""


def warning() -> str:
    """A sentence for the teacher who has graded a class; empty if the submissions ran as another user."""
    if not _has_root():  # There is nothing that the teacher could do about it.
        return tr("The submissions ran with your permissions.")
    reason = why_no_other_user()
    if not reason:
        return ""
    return tr("The submissions ran with your permissions: {why}.", why=reason)


def _has_root() -> bool:
    """Whether this system has Unix's users. Windows doesn't."""
    return hasattr(os, "geteuid")


def _ids() -> list[int]:
    """The ids of the user "nobody" and of its group, or an empty list if there is no such user."""
    import pwd  # Windows has no such module.

    try:
        user = pwd.getpwnam(NAME)
    except KeyError:
        return []
    return [user.pw_uid, user.pw_gid]


@cache
def _can_read(*paths: str) -> bool:
    """Whether the user "nobody" can read these paths. To find out, we start a process as that user.

    Only trying is reliable. Python may be installed in root's private home folder, or a container may forbid other
    users.
    """
    user, group = _ids()
    command = python_command("-I", "-S", "-c", CAN_READ, *paths)
    try:
        process = subprocess.run(command, user=user, group=group, extra_groups=[], capture_output=True, check=False)
    except OSError, ValueError, OverflowError:
        return False
    return process.returncode == 0


def let_read(folder: Path) -> None:
    """Let others read the Python files in a temporary folder of ours, if they know their names."""
    folder.chmod(0o711)
    for file in folder.glob("*.py"):
        file.chmod(0o644)


def become(user: int, group: int, home: Path, traces: Path) -> None:
    """Give up root for good. The user gets two folders to write to, and `home` becomes the working folder."""
    for folder in (home, traces):
        folder.mkdir(exist_ok=True)
        os.chown(folder, user, group, follow_symlinks=False)
    os.chdir(home)
    os.environ.update(HOME=str(home), TMPDIR=str(home), USER=NAME, LOGNAME=NAME)
    tempfile.tempdir = None  # This makes `tempfile` read TMPDIR again.
    # The user is changed last, because only root may change the groups.
    os.setgroups([])
    os.setgid(group)
    os.setuid(user)
