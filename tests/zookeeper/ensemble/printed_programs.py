"""Finds the ZooKeeper programs that the chapters print, and runs them through the relay of a case."""

import ast
import asyncio
import io
import re
import subprocess
import textwrap
import threading
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from consensus_lab.site.build import SOURCES
from consensus_lab.zookeeper.client import ConnectionLoss
from tests.conftest import needs
from tests.site.chapters.printed_examples import run_example
from tests.site.chapters.recipe_pages import text_of
from tests.site.chapters.test_in_practice import class_path, need_curator
from tests.zookeeper.ensemble.client_faults import Case
from tests.zookeeper.serve.apache import QUICK

ADDRESS = "127.0.0.1:2181"
LISTING = re.compile(r"^( *)```(python|java)[^\n]*\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
OUTPUT = re.compile(r"\n\n```text\n(.*?)^```$", re.MULTILINE | re.DOTALL)
USES_A_CLIENT = re.compile(r"connect\(|KazooClient\(|await zk\.|:2181")
PAGES_WITH_TESTS = ("fixtures", "testing")
"""Their listings are tests, which start their own servers."""


@dataclass(frozen=True)
class Program:
    page: str
    language: str
    code: str
    shown_output: str | None  # the block below the program, if it has one

    @property
    def uses_kazoo(self) -> bool:
        return "from kazoo.client import" in self.code


def programs_on(page: str, edition: str = "pages") -> list[Program]:
    text = text_of(page, edition)
    programs = []
    for listing in LISTING.finditer(text):
        _, language, code = listing.groups()
        if USES_A_CLIENT.search(code):
            # A Java program shares its output with the Python program in the next tab.
            find_output = OUTPUT.search if language == "java" else OUTPUT.match
            output = find_output(text, listing.end())
            programs.append(Program(page, language, textwrap.dedent(code), output and output[1]))
    return programs


def all_programs(edition: str = "pages") -> dict[str, Program]:
    """The programs by names such as "locks 2", for the second one on that page."""
    programs = {}
    for file in sorted((SOURCES / edition).glob("*.md")):
        if file.stem not in PAGES_WITH_TESTS:
            for number, program in enumerate(programs_on(file.stem, edition), 1):
                programs[f"{file.stem} {number}"] = program
    return programs


def without_comments(program: Program) -> str:
    if program.language == "python":
        return ast.unparse(ast.parse(program.code))
    return re.sub(r" *//.*", "", program.code)


def in_thread(work: Callable[[], Any]) -> asyncio.Future[Any]:
    """Like `asyncio.to_thread`, but a program that hangs can't keep the tests from ending."""
    result: Future[Any] = Future()
    result.set_running_or_notify_cancel()

    def run() -> None:
        try:
            result.set_result(work())
        except Exception as error:
            result.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return asyncio.wrap_future(result)


async def run_python(program: Program, case: Case) -> tuple[str, str | None]:
    """Return what the program prints, and the error with which it has stopped, if any."""
    if "asyncio.run(" not in program.code:  # It continues the earlier examples of its page.
        programs = programs_on(program.page)
        for earlier in programs[: programs.index(program)]:
            await in_thread(partial(run_example, earlier.code, case.servers.leader + case.root, io.StringIO()))
    printed = io.StringIO()
    try:
        await in_thread(partial(run_example, program.code, case.hosts, printed))
    except ConnectionLoss:
        return printed.getvalue(), "ConnectionLoss"
    return printed.getvalue(), None


def compile_java(program: Program, folder: Path) -> list[str]:
    """Return the command that runs the program. It takes the servers from an argument, so one compilation is enough."""
    need_curator()
    (name,) = re.findall(r"public class (\w+)", program.code)
    source = folder / f"{name}.java"
    code = program.code.replace(f'"{ADDRESS}"', "args[0]")
    code = code.replace("acquire(60,", "acquire(0,")  # The limit applies only once it has found a node to wait for.
    source.write_text(code, "utf-8")
    jars = class_path(program.code)
    subprocess.run([needs("javac"), "-cp", jars, str(source)], check=True)
    return [needs("java"), "-Xmx64m", *QUICK, "-cp", f"{jars}:{folder}", name]


async def run_java(command: list[str], case: Case) -> tuple[str, str | None]:
    """Return what the program prints, and the error with which it has stopped, if any."""
    process = await asyncio.create_subprocess_exec(*command, case.hosts, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        printed, errors = await process.communicate()
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()
    if process.returncode == 0:
        return printed.decode(), None
    error = re.search(r'thread "main" \S*?(\w+)Exception\b(?!\$)', errors.decode())
    assert error, errors.decode()
    return printed.decode(), error[1]


class KazooLock:
    """The kazoo program of the chapter on locks. It reports each of its writes, and each time that it pauses."""

    def __init__(self, code: str, case: Case, *, stops_at_first_write: bool = False) -> None:
        self.reports: asyncio.Queue[tuple[int, int] | str] = asyncio.Queue()  # a write is an item and a token
        self.may_go_on = threading.Event()
        if not stops_at_first_write:
            self.may_go_on.set()
        report = partial(asyncio.get_running_loop().call_soon_threadsafe, self.reports.put_nowait)
        self.is_suspended = threading.Event()
        is_suspended = self.is_suspended

        class Event(threading.Event):
            """Of the program's two events, only `connected` is ever cleared or awaited."""

            def clear(self) -> None:
                super().clear()
                is_suspended.set()

            def wait(self, timeout: float | None = None) -> bool:
                if stops_at_first_write and not self.is_set():
                    report("pauses")
                return super().wait(timeout)

        def write(item: int, token: int) -> None:
            report((item, token))
            self.may_go_on.wait()

        self._names: dict[str, Any] = {"__name__": "listing"}
        exec(code.replace(ADDRESS, case.hosts), self._names)
        self._names.update(threading=SimpleNamespace(Event=Event), write=write)
        self.start()

    def start(self) -> None:
        """Call `main`. A later call finds the module's variables as the earlier one has left them."""
        self.ending = in_thread(self._run)

    def _run(self) -> str | None:
        """Return the message with which the program exits, if any."""
        try:
            self._names["main"]()
        except SystemExit as stop:
            return str(stop)
        return None

    def remaining_reports(self) -> list[tuple[int, int] | str]:
        return [self.reports.get_nowait() for _ in range(self.reports.qsize())]
