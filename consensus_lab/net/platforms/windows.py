"""The calls of Windows' kernel32 that Python does not offer. Each raises OSError.

The constants have the names of Microsoft's documentation. This module can be imported on any system.
"""

import ctypes
import os
import struct
import subprocess
import sys
import weakref
from collections.abc import Callable, Sequence
from ctypes import c_int64, c_uint32, c_void_p
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

# Opening and renaming files.
GENERIC_WRITE = 0x4000_0000
FILE_APPEND_DATA = 0x4
FILE_READ_ATTRIBUTES = 0x80
FILE_SHARE_ALL = 0x7  # others may read, write and delete the file
OPEN_EXISTING = 3
OPEN_ALWAYS = 4
FILE_FLAG_BACKUP_SEMANTICS = 0x0200_0000  # needed to open a folder
MOVEFILE_REPLACE_EXISTING = 0x1
MOVEFILE_WRITE_THROUGH = 0x8
ERROR_LOCK_VIOLATION = 33

# Processes and jobs. A job is a group of processes that can be ended together.
CREATE_NEW_PROCESS_GROUP = 0x200
CREATE_BREAKAWAY_FROM_JOB = 0x0100_0000
CREATE_NO_WINDOW = 0x0800_0000
JOB_OBJECT_LIMIT_BREAKAWAY_OK = 0x800
JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE = 0x2000
PROCESS_TERMINATE = 0x1
PROCESS_SET_QUOTA = 0x100
EXTENDED_LIMIT_INFORMATION = 9
IS_64_BIT = sys.maxsize > 1 << 32
# In this format, "x" is a zero byte. So there are 16 zeros, the field of flags, and zeros to the structure's end.
EXTENDED_LIMITS = struct.Struct("16xI124x" if IS_64_BIT else "16xI92x")
"""The structure JOBOBJECT_EXTENDED_LIMIT_INFORMATION. We set only its flags, and leave all other fields at zero."""

FUNCTIONS_THAT_RETURN_HANDLES = ("CreateFileW", "CreateJobObjectW", "OpenProcess")
READ_AT_ONCE = 1 << 20  # bytes

_ctypes: Any = ctypes  # on other systems, the type checker does not know the parts of ctypes that are for Windows


@cache
def _kernel32() -> Any:
    """Load the library. ctypes assumes that a result has 32 bits, but a handle is as wide as a pointer."""
    library = _ctypes.WinDLL("kernel32", use_last_error=True)
    for name in FUNCTIONS_THAT_RETURN_HANDLES:
        getattr(library, name).restype = ctypes.c_ssize_t
    return library


def _call(name: str, *arguments: object) -> int:
    """Call a function of kernel32. Raises OSError if it returns 0 or an invalid handle, which signal a failure."""
    result: int = getattr(_kernel32(), name)(*arguments)
    if result in (0, -1):
        raise _ctypes.WinError(_ctypes.get_last_error())
    return result


def _handle_of(descriptor: int) -> c_void_p:
    """Return the Windows handle behind a file descriptor."""
    return c_void_p(import_module("msvcrt").get_osfhandle(descriptor))


# -- files -------------------------------------------------------------------------------------------------------------


def _create_file(path: Path, access: int, disposition: int, flags: int = 0) -> int:
    """Open a file or folder without locking others out, and return its handle."""
    security_attributes = None
    template_file = None
    return _call(
        "CreateFileW", str(path), access, FILE_SHARE_ALL, security_attributes, disposition, flags, template_file
    )


def flush_folder(folder: Path) -> None:
    """Do for a folder what fsync does on other systems. `os.open` refuses to open a folder on Windows."""
    handle = c_void_p(_create_file(folder, GENERIC_WRITE, OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS))
    try:
        _call("FlushFileBuffers", handle)
    finally:
        _call("CloseHandle", handle)


def open_to_append(path: Path) -> int:
    """Return a descriptor that can write only at the end of a file.

    Python's mode "a" merely seeks to the end before it writes, so another process could write in between.
    """
    handle = _create_file(path, FILE_APPEND_DATA | FILE_READ_ATTRIBUTES, OPEN_ALWAYS)
    not_inherited = vars(os)["O_NOINHERIT"]  # the type checker knows this flag only on Windows
    return int(import_module("msvcrt").open_osfhandle(handle, not_inherited))


def move(source: Path, target: Path) -> None:
    """Rename a file, and return when the new name is durable."""
    _call("MoveFileExW", str(source), str(target), MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH)


def resize(descriptor: int, size: int) -> None:
    """Truncate a file or extend it with zeros, and keep its position. The file must also be open for reading.

    `os.ftruncate` would write all new zeros, a page at a time. SetEndOfFile writes nothing, but does not promise what
    the new part holds. So that part is read, which is fast, and overwritten only where it is not zero.
    """
    handle = _handle_of(descriptor)
    position = os.lseek(descriptor, 0, os.SEEK_CUR)
    old_size = os.lseek(descriptor, 0, os.SEEK_END)
    new_position_out = None  # we need not be told the new position
    _call("SetFilePointerEx", handle, c_int64(size), new_position_out, os.SEEK_SET)
    _call("SetEndOfFile", handle)

    os.lseek(descriptor, old_size, os.SEEK_SET)
    while chunk := os.read(descriptor, READ_AT_ONCE):
        zeros = bytes(len(chunk))
        if chunk != zeros:
            os.lseek(descriptor, -len(chunk), os.SEEK_CUR)
            os.write(descriptor, zeros)  # if this writes only a part, the next iteration finds the rest
    os.lseek(descriptor, position, os.SEEK_SET)


def lock(descriptor: int) -> None:
    """Lock a file. Raises BlockingIOError if it is locked already."""
    # Nobody else can read a locked byte, so we lock a single byte far beyond the end of the file, at the offset 2**62.
    # LockFile takes the offset and the length as two halves of 32 bits each.
    offset_low, offset_high = 0, c_uint32(1 << 30)  # 2**30 * 2**32 = 2**62
    length_low, length_high = 1, 0
    try:
        _call("LockFile", _handle_of(descriptor), offset_low, offset_high, length_low, length_high)
    except OSError as error:
        if getattr(error, "winerror", None) == ERROR_LOCK_VIOLATION:
            raise BlockingIOError(*error.args[:2]) from None
        raise


# -- processes ---------------------------------------------------------------------------------------------------------


def start_apart(command: Sequence[str], *, own_console: bool, **options: Any) -> subprocess.Popen[bytes]:
    """Start a process that neither Ctrl-C nor the end of our job reaches.

    The python.exe of a virtual environment only starts the real one, so a kill would return while the real one still
    has its files and ports. Like `multiprocessing`, we start the real one directly if Python tells us where it is.
    """
    real_python = getattr(sys, "_base_executable", sys.executable)
    if command[0] == sys.executable and real_python != sys.executable:
        # This variable tells the real Python which virtual environment it belongs to.
        options["env"] = {**options.get("env", os.environ), "__PYVENV_LAUNCHER__": sys.executable}
        command = [real_python, *command[1:]]
    flags = CREATE_NEW_PROCESS_GROUP
    if own_console:
        flags |= CREATE_NO_WINDOW  # this gives the process a console of its own, which is invisible
    try:
        return subprocess.Popen(command, creationflags=flags | CREATE_BREAKAWAY_FROM_JOB, **options)
    except PermissionError:  # we are in somebody else's job, which lets no process leave
        return subprocess.Popen(command, creationflags=flags, **options)


def make_job(process: subprocess.Popen[bytes]) -> Callable[[], object]:
    """Put a process and its future children into a job, and return a function that kills them all.

    They are killed when the job's handle is closed, so the end of our own process kills them too.
    """
    security_attributes = None
    job_name = None
    job = c_void_p(_call("CreateJobObjectW", security_attributes, job_name))
    close_job = weakref.finalize(process, _call, "CloseHandle", job)
    limits = EXTENDED_LIMITS.pack(JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE | JOB_OBJECT_LIMIT_BREAKAWAY_OK)
    _call("SetInformationJobObject", job, EXTENDED_LIMIT_INFORMATION, limits, len(limits))
    inherit_handle = False
    process_handle = c_void_p(_call("OpenProcess", PROCESS_TERMINATE | PROCESS_SET_QUOTA, inherit_handle, process.pid))
    try:
        _call("AssignProcessToJobObject", job, process_handle)
    finally:
        _call("CloseHandle", process_handle)
    return close_job
