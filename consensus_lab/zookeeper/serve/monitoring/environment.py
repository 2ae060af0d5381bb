"""The lines of ``envi`` about this machine, under Apache's keys. Keys about Java get the matching values of Python.

This module can't use psutil, because the servers of the pytest fixtures run with only pytest and kazoo installed.
"""

import os
import socket
import sys

from consensus_lab import __version__

APACHE_VERSION = "3.9.5"
"""This server uses the client protocol, file formats and texts of this version of Apache ZooKeeper."""

VERSION = f"{APACHE_VERSION}-consensus-lab-{__version__}, built on 2026-11-24 00:00 UTC"
"""In Apache's form: a number that clients parse, a revision, a date."""

MIB = 1024 * 1024


def environment() -> list[tuple[str, str]]:
    """The keys and values, in Apache's order (Environment.java)."""
    import platform  # few clients ask, so a server starts without these modules
    import tempfile

    return [
        ("zookeeper.version", VERSION),
        ("host.name", socket.getfqdn()),
        ("java.version", f"{platform.python_implementation()} {platform.python_version()}"),
        ("java.vendor", "Python Software Foundation"),
        ("java.home", sys.prefix),
        ("java.class.path", os.pathsep.join(sys.path)),
        ("java.library.path", os.environ.get("LD_LIBRARY_PATH", "")),
        ("java.io.tmpdir", tempfile.gettempdir()),
        ("java.compiler", "<NA>"),
        ("os.name", platform.system()),
        ("os.arch", platform.machine()),
        ("os.version", platform.release()),
        ("user.name", user_name()),
        ("user.home", os.path.expanduser("~")),
        ("user.dir", os.getcwd()),
        ("os.memory.free", f"{sysconf_bytes('SC_AVPHYS_PAGES') // MIB}MB"),
        ("os.memory.max", f"{sysconf_bytes('SC_PHYS_PAGES') // MIB}MB"),
        ("os.memory.total", f"{peak_memory() // MIB}MB"),
    ]


def user_name() -> str:
    import getpass

    try:
        return getpass.getuser()
    except KeyError, OSError, ImportError:  # the user id has no name, as in many containers
        return str(os.getuid()) if hasattr(os, "getuid") else "<NA>"


def sysconf_bytes(name: str) -> int:
    """Return a number of memory pages from `os.sysconf`, in bytes, or 0 if this system does not report it.

    Windows has no sysconf, and macOS does not report its free pages.
    """
    try:
        return os.sysconf(name) * os.sysconf("SC_PAGE_SIZE")
    except AttributeError, ValueError, OSError:
        return 0


def peak_memory() -> int:
    """Return the most memory that this process has used, in bytes, or 0 on Windows."""
    if sys.platform == "win32":
        return 0
    import resource

    bytes_per_unit = 1 if sys.platform == "darwin" else 1024
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * bytes_per_unit


def open_files() -> int:
    """The number of files that this process has open; 0 except on Linux."""
    try:
        return len(os.listdir("/proc/self/fd"))
    except OSError:
        return 0


def max_open_files() -> int:
    """The number of files that this process may have open; 0 on Windows."""
    if sys.platform == "win32":
        return 0
    import resource

    soft_limit, _hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    return soft_limit
