"""Files, processes and the event loop keep the same promises on every system. `make test-windows` runs these, too."""

import asyncio
import os
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.net.platforms import disk, event_loop, processes, windows

PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}


def python(code: str, *arguments: object) -> list[str]:
    return [sys.executable, "-c", code, *map(str, arguments)]


def test_bytes_are_written_as_they_are_and_at_their_place(tmp_path: Path):
    file = disk.open_file(tmp_path / "log", os.O_RDWR | os.O_CREAT)
    disk.write_all(file, b"\n\x1a")
    disk.resize(file, 6)
    disk.write_all(file, b"\r\n")
    os.close(file)
    disk.sync_path(tmp_path / "log")
    disk.sync_path(tmp_path)
    assert (tmp_path / "log").read_bytes() == b"\n\x1a\r\n\0\0"


def test_a_file_grows_by_zeros_even_if_windows_fills_it_with_old_data(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    def kernel32(name: str, file: int, size: Any = None, *_: object) -> None:
        if name == "SetFilePointerEx":
            os.lseek(file, size.value, os.SEEK_SET)
        else:
            size, end = os.lseek(file, 0, os.SEEK_CUR), os.lseek(file, 0, os.SEEK_END)
            disk.write_all(file, b"old\0\0\0\0\0\0\0\0old"[: size - end])

    monkeypatch.setattr(windows, "_call", kernel32)
    monkeypatch.setattr(windows, "_handle_of", int)
    monkeypatch.setattr(windows, "READ_AT_ONCE", 4)
    file = disk.open_file(tmp_path / "log", os.O_RDWR | os.O_CREAT)
    disk.write_all(file, b"head")
    os.lseek(file, 2, os.SEEK_SET)
    windows.resize(file, 18)
    disk.write_all(file, b"A")
    os.close(file)
    assert (tmp_path / "log").read_bytes() == b"heAd" + bytes(14)


def test_a_lock_keeps_others_out_until_its_process_is_killed_and_lets_them_read(tmp_path: Path):
    (path := tmp_path / "journal").write_bytes(b"records")
    code = "import sys; from consensus_lab.net.platforms.disk import *; lock_file(os.open(sys.argv[1], 2)); input('!')"
    with processes.start_apart(python(code, path), **PIPES) as holder, path.open("r+b") as file:
        assert holder.stdout.read(1) == b"!"
        with pytest.raises(BlockingIOError):
            disk.lock_file(file.fileno())
        assert file.read() == b"records"
        holder.kill()
        holder.wait()
        disk.lock_file(file.fileno())


def test_a_file_is_renamed_onto_another(tmp_path: Path):
    for name in ("new", "old"):
        (tmp_path / name).write_text(name)
    disk.rename(tmp_path / "new", tmp_path / "old")
    assert {file.name: file.read_text() for file in tmp_path.iterdir()} == {"old": "new"}


def test_a_file_is_deleted_although_a_scanner_reads_it_for_a_moment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    with (tmp_path / "log").open("wb") as scanned:
        monkeypatch.setattr(disk.time, "sleep", lambda seconds: scanned.close())
        disk.delete(tmp_path / "log")
    assert not list(tmp_path.iterdir())


def test_children_that_share_a_log_do_not_overwrite_each_other(tmp_path: Path):
    with disk.open_to_append(tmp_path / "log") as first, disk.open_to_append(tmp_path / "log") as second:
        for log, word in ((first, "one"), (second, "two")):
            subprocess.run(python(f"print({word!r})"), stdout=log, check=True)
    assert (tmp_path / "log").read_text().split() == ["one", "two"]


def test_a_child_is_the_process_that_we_kill_and_has_our_environment():
    with processes.start_apart(python("import os, sys; print(ascii((os.getpid(), sys.prefix)))"), **PIPES) as child:
        assert child.stdout.read().decode().strip() == ascii((child.pid, sys.prefix))


@pytest.mark.parametrize(("start", "heard"), [("subprocess.Popen", b""), ("start_apart", b"alive")])
def test_the_end_of_a_group_reaches_grandchildren_unless_they_are_apart(start: str, heard: bytes):
    last_word = python("import os; os.write(1, b'!'); os.read(0, 1); os.write(1, b'alive')")
    last_word[0] = getattr(sys, "_base_executable", sys.executable)
    code = f"from consensus_lab.net.platforms.processes import *; {start}({last_word}, stdin=0, stdout=1).wait()"
    with processes.start_group(python(code), **PIPES) as child:
        assert child.stdout.read(1) == b"!"
        processes.end_group(child)
        if heard:
            child.stdin.close()
        assert child.stdout.read() == heard


def test_the_janitor_removes_a_folder_when_its_input_ends(tmp_path: Path):
    (tmp_path / "servers" / "data").mkdir(parents=True)
    processes.hire_janitor(tmp_path / "servers").communicate()
    assert not list(tmp_path.iterdir())


def test_windows_selector_hears_every_socket_beyond_the_limit_of_one_call(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(event_loop, "SOCKETS_PER_SELECT", 3)

    async def echoes() -> list[bytes]:
        with ExitStack() as stack:
            pairs = [[*map(stack.enter_context, socket.socketpair())] for _ in range(8)]
            waiting, loop = [], asyncio.get_running_loop()
            for near, _ in pairs:
                near.setblocking(False)
                waiting.append(asyncio.create_task(loop.sock_recv(near, 1)))
            for number in reversed(range(8)):
                loop.call_soon(pairs[number][1].send, b"%d" % number)
                await waiting[number]
            return [task.result() for task in waiting]

    heard = event_loop.run_on(event_loop.windows_loop, echoes())
    assert b"".join(heard) == b"01234567"
