"""Python starts with this file when its folder is in PYTHONPATH. Then Linux answers as macOS does, in this process
and in the Pythons that it starts. `make test-macos` runs the quick tests in this way.

macOS has F_FULLFSYNC, refuses a limit of memory, counts memory in bytes, and lacks /proc, the other addresses of
loopback and some functions. Only consensus_lab and its tests read "darwin" in `sys.platform`, because other packages
would load their compiled code for it. The kernel's sockets, kqueue and file names that ignore case are not imitated.
"""

import _socket
import errno
import fcntl
import os
import resource
import select
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
MAPPED = 30 << 30
"""Bytes that every process has mapped on macOS, which refuses a limit below that."""
F_FULLFSYNC = 51
LACKING = {
    os: """
        O_DIRECT O_NOATIME O_PATH O_TMPFILE copy_file_range eventfd fdatasync getrandom getresgid getresuid getxattr
        listxattr memfd_create pidfd_open pipe2 posix_fadvise posix_fallocate removexattr sched_getaffinity
        sched_getscheduler sched_setaffinity sched_setscheduler setns setresgid setresuid setxattr splice unshare
    """,
    fcntl: "F_GETPIPE_SZ F_SETPIPE_SZ",
    resource: "RUSAGE_THREAD prlimit",
    select: "epoll",
    _socket: "MSG_MORE SOCK_CLOEXEC SOCK_NONBLOCK SO_PEERCRED TCP_CORK TCP_KEEPIDLE TCP_QUICKACK TCP_USER_TIMEOUT",
}
ONLY_ON_LINUX = ("/proc/", "/sys/", "/dev/shm/", "/dev/full/")
control, sync, usage_of = fcntl.fcntl, os.fsync, resource.getrusage


class Sys(ModuleType):
    """The class of `sys`, whose `platform` depends on who asks."""

    def __new__(cls, *arguments: Any) -> Any:
        return ModuleType(*arguments)  # importlib makes each module with `type(sys)`

    def __getattr__(self, name: str) -> Any:
        """Without this method, Python 3.14 soon reads `sys.platform` from the dictionary, and skips the property."""
        raise AttributeError(f"module 'sys' has no attribute {name!r}")

    @property
    def platform(self) -> str:
        asker = sys._getframe(1).f_globals.get("__package__") or ""
        real = vars(self)["platform"]
        return "darwin" if real == "linux" and asker.partition(".")[0] in ("consensus_lab", "tests") else real

    @platform.setter
    def platform(self, name: str) -> None:
        vars(self)["platform"] = name


def control_file(descriptor: Any, request: int, argument: Any = 0) -> Any:
    """F_FULLFSYNC does not pass through `os.fsync`, so a test that watches that function sees nothing."""
    return sync(descriptor) or 0 if request == F_FULLFSYNC else control(descriptor, request, argument)


def usage_in_bytes(who: int) -> resource.struct_rusage:
    user, system, kilobytes, *others = usage_of(who)
    return resource.struct_rusage((user, system, kilobytes * 1024, *others))


def refuse_path(path: Any, *_: Any) -> None:
    """psutil may read /proc, for it has another way to the same facts on macOS."""
    if isinstance(path, str | bytes | os.PathLike) and f"{os.fsdecode(path)}/".startswith(ONLY_ON_LINUX):
        frame: Any = sys._getframe()
        while frame and frame.f_globals.get("__package__") != "psutil":
            frame = frame.f_back
        if not frame:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), os.fspath(path))


def refusing_paths(function: Callable[..., Any]) -> Callable[..., Any]:
    """For the functions that raise no audit event."""

    def call(path: Any, **options: Any) -> Any:
        refuse_path(path)
        return function(path, **options)

    for able in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
        if function in able:
            able.add(call)
    return call


def refuse_limit(limit: int, values: tuple[int, int]) -> None:
    if limit in (resource.RLIMIT_DATA, resource.RLIMIT_AS) and 0 <= values[0] < MAPPED:
        raise ValueError("current limit exceeds maximum limit")


def refuse_address(_: Any, address: Any) -> None:
    if isinstance(address, tuple) and str(address[0]).startswith("127.") and address[0] != "127.0.0.1":
        raise OSError(errno.EADDRNOTAVAIL, os.strerror(errno.EADDRNOTAVAIL))


def pass_on(_program: Any, _arguments: Any, _folder: Any, variables: Any) -> None:
    """A child stays on macOS even if it gets a PYTHONPATH of its own."""
    variables = os.environ if variables is None else variables
    folders = [folder for folder in variables.get("PYTHONPATH", "").split(os.pathsep) if folder]
    if HERE not in folders:
        variables["PYTHONPATH"] = os.pathsep.join([*folders, HERE])


BEFORE: dict[str, Callable[..., None]] = {
    **dict.fromkeys(("open", "os.listdir", "os.scandir"), refuse_path),
    "resource.setrlimit": refuse_limit,
    "socket.bind": refuse_address,
    "subprocess.Popen": pass_on,
}


def audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in BEFORE:
        BEFORE[event](*arguments)


for module, names in LACKING.items():
    for name in names.split():
        vars(module).pop(name, None)
os.__all__[:] = [name for name in os.__all__ if hasattr(os, name)]
vars(os).update({name: refusing_paths(getattr(os, name)) for name in ("lstat", "readlink", "stat")})
vars(fcntl).update(F_FULLFSYNC=F_FULLFSYNC, fcntl=control_file)
vars(resource).update(getrusage=usage_in_bytes)
sys.__class__ = Sys
sys.addaudithook(audit)

os.process_cpu_count = os.cpu_count  # Python itself does this on a system without `sched_getaffinity`.
