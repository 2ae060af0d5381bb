"""The table of CPU times charges a folder for the processes that its tests start."""

import re
from pathlib import Path

import pytest

from tests.project.packaging.small_suite import run_suite

pytestmark = pytest.mark.long

# The child works until its own CPU clock shows half a second, so the machine's speed and load make no difference.
STARTING_A_CHILD = """
import sys
from subprocess import PIPE, Popen

import pytest

WORK = "import sys, time\\nwhile time.process_time() < 0.5: pass\\nprint(flush=True)\\nsys.stdin.read()"

def start():
    return Popen([sys.executable, "-c", WORK], stdin=PIPE, stdout=PIPE)
"""
ENDED = """
def test_ended():
    start().communicate()
"""
RUNNING = """
@pytest.fixture(scope="session")
def shared():
    with start() as child:
        yield child

def test_running(shared):
    shared.stdout.readline()
"""


def test_a_child_counts_whether_it_has_ended_or_outlives_the_folder(tmp_path: Path):
    files = {
        "tests/first/deep/test_running.py": STARTING_A_CHILD + RUNNING,
        "tests/second/test_ended.py": STARTING_A_CHILD + ENDED,
    }
    output = run_suite(tmp_path, "tests.cpu_time", files, "-p", "xdist.plugin", "-n", "1", "--cpu-times=new/times.tsv")
    seconds = {name: float(number) for number, name in re.findall(r"([\d.]+) s  (tests/\w+)$", output, re.MULTILINE)}
    assert seconds.keys() == {"tests/first", "tests/second"}
    assert min(seconds.values()) >= 0.4
    _heading, *rows = (line.split("\t") for line in (tmp_path / "new/times.tsv").read_text("utf-8").splitlines())
    assert [test.partition("::")[0] for _, _, test in rows] == list(files)
    assert min(float(in_all) for in_all, _, _ in rows) >= 0.4
