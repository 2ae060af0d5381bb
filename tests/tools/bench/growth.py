"""Times commands and screens at a usual size and at ten times that size, in CPU seconds with their child processes.

A ratio above 10 means that the work grows faster than the input. The time to start is part of both figures, as it is of
a user's wait. A screen is opened, gets some keys, and is timed when it has nothing left to do.

``python -m tests.tools.bench.growth WORD ...`` runs only the cases that have one of these words in their name.

On two shared cores of an AMD EPYC with Python 3.14, no case reached a ratio of 10. Long logs of Multi-Paxos, ZAB and
Raft still cost more for each entry than short ones, because their invariants read whole logs.
"""

import os
import resource
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import chdir
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import psutil

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.scenarios.releases import current_release
from tests.check.linearizability.long_histories import valid_history, with_stale_read
from tests.tools.bench.screen import Terminal

MOST_SECONDS = 20
"""A command is stopped after this much CPU time."""
STEPS_PER_REQUEST = 30
PROGRAM = ["-P", "-m", "consensus_lab"]
RIGHT = b"\x1b[C"
END = b"\x1b[F"
ON_THE_BOARD = (RIGHT, RIGHT, RIGHT, END)


class Case(NamedTuple):
    """In `command`, {n} stands for the size, and {input} for what `make_input` returns for that size."""

    name: str
    size: int
    command: str
    make_input: Callable[[int], str] | None = None
    keys: tuple[bytes, ...] = ()  # A command with keys is a screen.


# -- the inputs --------------------------------------------------------------------------------------------------------


def written(name: str, text: str) -> str:
    Path(name).write_text(text, encoding="utf-8")
    return name


def story(protocol: str, cast: str = "", script: str = "run") -> Callable[[int], str]:
    """Return the maker of a story. {n} in its cast or its script stands for the size.

    {steps} is a number of steps for that many requests. Heartbeats never end, so a run needs a count.
    """
    text = f"title: Growth\nprotocol: {protocol}\ncast: {cast}\n\n{script}\n"
    return lambda size: written("story.txt", text.format(n=size, steps=STEPS_PER_REQUEST * size))


def weighted_zab(size: int) -> str:
    weights = "+".join(str(1 + number % 3) for number in range(size))
    return story("zab", f"servers={size}, weights={weights}", "run 200")(size)


def typed_story(size: int) -> str:
    return story("two-phase-commit", script="pause p1\nresume p1\n" * (size // 2))(size)


def trace(arguments: str, make_story: Callable[[int], str] | None = None) -> Callable[[int], str]:
    """Return the maker of the trace that `run` writes with these arguments."""

    def make(size: int) -> str:
        words = arguments.format(n=size, input=make_story(size) if make_story else "").split()
        subprocess.run([sys.executable, *PROGRAM, "run", *words, "--trace", "run.trace"], capture_output=True)
        return "run.trace"

    return make


def history(model: str, *, is_valid: bool) -> Callable[[int], str]:
    def make(size: int) -> str:
        operations = valid_history(model, size, seed=7)
        if not is_valid:
            operations = with_stale_read(operations, place=0.8)
        lines = [f"{each.client} {each.called}..{each.returned} {each.call} -> {each.answer}" for each in operations]
        return written("history.txt", f"consensus-lab history 1\nmodel: {model}\n\n" + "\n".join(lines))

    return make


def lecture(size: int) -> str:
    slides = "card A point\n  - Its reason\n\nstory paxos/duel 0-4\n\n" * (size // 2)
    return written("talk.lecture", f"consensus-lab lecture 5\nrelease: {current_release()}\ntitle: Growth\n\n{slides}")


def helpers(size: int) -> str:
    return "".join(f"\n\ndef helper_{number}(value):\n    return value + {number}\n" for number in range(size))


def answer_with_helpers(size: int) -> str:
    return written("exercise.py", find_lesson("ping").read("solution.py") + helpers(size))


def lesson_with_helpers(size: int) -> str:
    """A student's folder for Paxos, whose answer has this many further functions."""
    book = start(find_lesson("paxos"), Path("03_paxos"))
    book.write(book.lesson.read("solution.py") + helpers(size))
    return "03_paxos"


def hidden_tests(size: int) -> str:
    tests = [
        f"    def test_{number}(self, exercise):\n        assert exercise.SendingCaller\n" for number in range(size)
    ]
    return written("hidden.py", "class TestSendingCaller:\n" + "".join(tests))


def submissions(size: int) -> str:
    Path("class").mkdir()
    for number in range(size):
        written(f"class/student{number}.py", find_lesson("ping").read("solution.py") + f"\nNUMBER = {number}\n")
    return "class"


def class_list(size: int) -> str:
    return written("class.csv", "name,id\n" + "".join(f"Student {number},{number}\n" for number in range(size)))


def fault_script(size: int) -> str:
    return written("faults.txt", "title: Growth\n\n" + "ask the leader\n" + "wait until nothing is owed\n" * size)


def recipe(_size: int) -> str:
    return written("lock.py", "async def recipe(zk):\n    async with zk.Lock('/lock'):\n        pass\n") + ":recipe"


COMMIT = story("two-phase-commit", "participants={n}", "submit coordinator Begin\nrun")
THREE_PHASES = story("three-phase-commit", "participants={n}, variant=quorum", "submit coordinator Begin\nrun")
PAXOS = story("paxos", "acceptors={n}", "run 400")
RAFT = story("raft", "servers={n}", "run 200")
ZAB = story("zab", "servers={n}", "run 200")
LONG_RAFT = story("raft", "commands={n}", "run {steps}")
LONG_ZAB = story("zab", "writes={n}", "run {steps}")
LONG_MULTI_PAXOS = story("multi-paxos", "calls={n}", "run {steps}")
HEARTBEATS = story("raft", script="run {n}")
ENDLESS_DUEL = "paxos/duel --picker flp --steps {n}"

CASES = (
    Case("run --rounds, two-phase commit, participants", 5, "run {input} --rounds", COMMIT),
    Case("run --rounds, three-phase commit, participants", 5, "run {input} --rounds", THREE_PHASES),
    Case("run --rounds, Paxos, acceptors", 5, "run {input} --rounds", PAXOS),
    Case("run --rounds, Raft, servers", 3, "run {input} --rounds", RAFT),
    Case("run --rounds, ZAB, servers", 3, "run {input} --rounds", ZAB),
    Case("run --rounds, ZAB with weights, servers", 3, "run {input} --rounds", weighted_zab),
    Case("run --rounds, Raft, steps", 300, "run {input} --rounds", HEARTBEATS),
    Case("run --svg, two-phase commit, participants", 5, "run {input} -q --svg run.svg", COMMIT),
    Case("run, lines of a story", 2000, "run {input}", typed_story),
    Case("run, Raft, steps", 1000, "run {input} --json run.json", HEARTBEATS),
    Case("run, Raft, commands", 10, "run {input}", LONG_RAFT),
    Case("run, ZAB, writes", 20, "run {input}", LONG_ZAB),
    Case("run, Multi-Paxos, calls", 10, "run {input}", LONG_MULTI_PAXOS),
    Case("run --picker flp, Paxos, steps", 300, f"run {ENDLESS_DUEL}"),
    Case("replay, Paxos, steps", 300, "replay {input}", trace(ENDLESS_DUEL)),
    Case("replay, ZAB, writes", 20, "replay {input}", trace("{input}", LONG_ZAB)),
    Case("play, two-phase commit, participants", 5, "play {input}", COMMIT, ON_THE_BOARD),
    Case("play, Paxos, acceptors", 5, "play {input}", PAXOS, ON_THE_BOARD),
    Case("play, ZAB, servers", 3, "play {input}", ZAB, ON_THE_BOARD),
    Case("play, ZAB, writes", 10, "play {input}", LONG_ZAB, ON_THE_BOARD),
    Case("play, Paxos, steps", 300, "play {input}", trace(ENDLESS_DUEL), ON_THE_BOARD),
    Case("play, step view, participants", 5, "play {input} --view steps", COMMIT, ON_THE_BOARD),
    Case("play, step view, Raft, steps", 1000, "play {input} --view steps", HEARTBEATS, ON_THE_BOARD),
    Case("play, lecture, slides", 8, "play {input}", lecture, ON_THE_BOARD),
    Case("play --notes, slides", 8, "play {input} --notes", lecture),
    Case("linearizable, valid, calls", 1000, "linearizable {input}", history("register", is_valid=True)),
    Case("linearizable, stale read, calls", 1000, "linearizable {input}", history("register", is_valid=False)),
    Case("linearizable, stale get, calls", 1000, "linearizable {input}", history("kv", is_valid=False)),
    Case("check, states", 20_000, "check zab --crashes 1 --states {n} --workers 1"),
    Case("fuzz, seeds", 50, "fuzz raft --seeds {n} --workers 1"),
    Case("fuzz, steps", 300, "fuzz multi-paxos --seeds 10 --steps {n} --workers 1"),
    Case("sweep seeds, seeds", 200, "sweep seeds paxos --seeds {n} --workers 1"),
    Case("sweep submissions, students", 1, "sweep submissions {input} --csv grades.csv --workers 1", submissions),
    Case("grade, functions in the answer", 100, "grade {input}", answer_with_helpers),
    Case("pytest, functions in the answer", 100, "pytest {input} -k VotingAcceptor", lesson_with_helpers),
    Case("learn list, functions in the answer", 100, "learn list", lesson_with_helpers),
    Case("learn hint, functions in the answer", 100, "learn hint {input} 3", lesson_with_helpers),
    Case("learn pack, functions in the answer", 100, "learn pack --all Ada", lesson_with_helpers),
    Case("learn reset, functions in the answer", 100, "learn reset {input} 3 --yes", lesson_with_helpers),
    Case("learn steps, functions in the answer", 100, "learn steps {input}", lesson_with_helpers, ON_THE_BOARD),
    Case("learn run, functions in the answer", 100, "learn run {input}", lesson_with_helpers, ON_THE_BOARD),
    Case("kit gradescope, hidden tests", 20, "kit gradescope ping kit.zip --tests {input}", hidden_tests),
    Case("lint, functions in the answer", 100, "lint {input}", answer_with_helpers),
    Case("problems, students", 2, "problems paxos --seed 1 --class {input}", class_list),
    Case("problems, problems", 4, "problems paxos --seed 1 --count {n}"),
    Case("contrast, lines", 3, "contrast {input}", fault_script),
    Case("zk run, clients", 10, "zk run {input} --clients {n}", recipe),
)


# -- the measurement ---------------------------------------------------------------------------------------------------


def seconds_of_command(words: list[str]) -> float:
    """Raises RuntimeError if the command refuses its input, because that would be no measurement."""
    with open("output.txt", "w+", encoding="utf-8") as output:
        child = subprocess.Popen(
            [sys.executable, *PROGRAM, *words],
            stdout=output,
            stderr=output,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (MOST_SECONDS, MOST_SECONDS)),
        )
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        if child.returncode == 2:
            output.seek(0)
            raise RuntimeError(output.read().splitlines()[-1])
    return usage.ru_utime + usage.ru_stime


def seconds_of_screen(words: list[str], keys: tuple[bytes, ...]) -> float:
    terminal = Terminal([*PROGRAM, *words], columns=120, rows=40)
    process = psutil.Process(terminal.pid)

    def seconds_when_idle() -> float:
        seconds_before = -1.0
        while True:
            terminal.answer(quiet=0.5, limit=1.0)
            if process.status() == psutil.STATUS_ZOMBIE:
                raise RuntimeError("the screen has ended")
            times = process.cpu_times()
            seconds = times.user + times.system
            if seconds - seconds_before < 0.02 or seconds > MOST_SECONDS:
                return seconds
            seconds_before = seconds

    try:
        seconds = seconds_when_idle()
        for key in keys:
            os.write(terminal.fd, key)
            seconds = seconds_when_idle()
        return seconds
    finally:
        os.kill(terminal.pid, signal.SIGKILL)
        os.waitpid(terminal.pid, 0)
        os.close(terminal.fd)


def seconds_of(case: Case, size: int) -> float:
    with tempfile.TemporaryDirectory() as folder, chdir(folder), patch.dict(os.environ, XDG_CONFIG_HOME=folder):
        made = case.make_input(size) if case.make_input else ""
        words = case.command.format(n=size, input=made).split()
        return seconds_of_screen(words, case.keys) if case.keys else seconds_of_command(words)


def main(*wanted: str) -> None:
    print(f"{'':<48} {'size':>7} {'seconds':>8} {'10 times':>9} {'ratio':>6}")
    for case in CASES:
        if wanted and not any(words in case.name for words in wanted):
            continue
        try:
            usual = seconds_of(case, case.size)
            tenfold = seconds_of(case, 10 * case.size)
        except RuntimeError as error:
            print(f"{case.name:<48} not measured: {error}", flush=True)
            continue
        remark = "  stopped" if tenfold >= 0.9 * MOST_SECONDS else ""
        figures = f"{case.size:>7,} {usual:>8.2f} {tenfold:>9.2f} {tenfold / usual:>6.1f}"
        print(f"{case.name:<48} {figures}{remark}", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
