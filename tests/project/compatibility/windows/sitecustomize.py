"""Python starts with this file when its folder is in PYTHONPATH. It takes from consensus_lab what Windows lacks.

Other packages keep everything: they have code of their own for Windows. Paths and the console are not imitated, and
the calls of kernel32 are replaced by those of Linux that do the same. `make test-windows` runs the real ones.
"""

import builtins
import errno
import faulthandler
import fcntl
import os
import signal
import socket
import subprocess
import sys
from contextlib import suppress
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
LIMITED["signal"].SIGBREAK = signal.SIGQUIT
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


def end_job(process: subprocess.Popen) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)


kernel32 = ModuleType("consensus_lab.net.platforms.windows")
vars(kernel32).update(
    flush_folder=os.stat,
    open_to_append=lambda path: os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644),
    move=os.replace,
    resize=os.ftruncate,
    lock=lambda descriptor: fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB),
    start_apart=lambda command, own_console, **options: subprocess.Popen(command, process_group=0, **options),
    make_job=lambda process: lambda: end_job(process),
)
sys.modules[kernel32.__name__] = kernel32
builtins.__import__ = import_as_on_windows
sys.addaudithook(refuse_file_names)

os.process_cpu_count = os.cpu_count  # Python itself does this on a system without `sched_getaffinity`.
