"""Python starts with this file when its folder is in PYTHONPATH. It takes from consensus_lab what Windows lacks.

Other packages keep everything: they have code of their own for Windows. Paths and the console are not imitated.
"""

import builtins
import errno
import faulthandler
import os
import signal
import socket
import sys
from types import ModuleType
from typing import Any

MODULES = {"fcntl", "grp", "pty", "pwd", "readline", "resource", "syslog", "termios", "tty", "uvloop"}
NAMES = {
    os: """
        O_CLOEXEC O_DIRECTORY O_DSYNC O_NOFOLLOW O_NONBLOCK O_SYNC chown chroot confstr fchmod fchown
        fdatasync fork forkpty getegid geteuid getgid getgroups getloadavg getpgid getpgrp getpriority getsid
        getuid initgroups killpg lockf major mkfifo mknod nice openpty posix_fadvise posix_fallocate
        posix_spawn pread preadv pwrite pwritev readv register_at_fork sched_getaffinity sched_setaffinity
        sched_yield sendfile setgid setpgid setsid setuid statvfs sync sysconf tcgetpgrp ttyname uname wait
        wait3 wait4 writev WNOHANG
    """,
    signal: """
        ITIMER_PROF ITIMER_REAL ITIMER_VIRTUAL SIGALRM SIGCHLD SIGCONT SIGHUP SIGKILL SIGPIPE SIGQUIT SIGSTOP
        SIGTSTP SIGUSR1 SIGUSR2 SIGWINCH SIGXCPU alarm getitimer pause pthread_kill pthread_sigmask
        set_wakeup_fd setitimer siginterrupt sigpending sigtimedwait sigwait
    """,
    faulthandler: "register unregister",
    socket: "AF_UNIX SO_REUSEPORT recv_fds send_fds",
}
IN_NO_FILE_NAME = set('<>:"|?*')


def without_unix(module: ModuleType) -> ModuleType:
    """The same module with only the names that it has on Windows."""
    left = ModuleType(module.__name__, module.__doc__)
    hidden = NAMES[module].split()
    vars(left).update({name: value for name, value in vars(module).items() if name not in hidden})
    return left


class Sys(ModuleType):
    """`sys` itself, but for the name of the system."""

    platform = "win32"

    def __getattr__(self, name: str) -> Any:
        return getattr(sys, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(sys, name, value)


LIMITED = {module.__name__: without_unix(module) for module in NAMES} | {"sys": Sys("sys")}
import_anything = builtins.__import__


def import_as_on_windows(
    name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
) -> ModuleType:
    ours = ((globals or {}).get("__name__") or "").startswith("consensus_lab")
    if ours and name in MODULES:
        raise ModuleNotFoundError(f"No module named {name!r}", name=name)
    return LIMITED[name] if ours and name in LIMITED else import_anything(name, globals, locals, fromlist, level)


def refuse_file_names(event: str, arguments: tuple[Any, ...]) -> None:
    """No file can be made on Windows that has one of these characters in its name."""
    made = event in ("os.mkdir", "os.rename") or (event == "open" and arguments[2] & os.O_CREAT)
    if made and any(isinstance(name, str) and IN_NO_FILE_NAME & set(name) for name in arguments[:2]):
        raise OSError(
            errno.EINVAL, "The filename, directory name, or volume label syntax is incorrect", str(arguments[0])
        )


builtins.__import__ = import_as_on_windows
sys.addaudithook(refuse_file_names)
