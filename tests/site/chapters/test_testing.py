"""The examples of the pages on testing are run as a reader would run them, and print the reports that they show."""

import os
import re
import shutil
import subprocess
import sys
import textwrap

import pytest
from kazoo.client import KazooClient

from consensus_lab.zookeeper.serve.faults.words import FAULT_WORDS
from consensus_lab.zookeeper.testing import Ensemble, LostAnswerError, Server, server
from tests.conftest import REPO, missing
from tests.site.chapters.printed_examples import both, without_comments
from tests.zookeeper.serve.apache import JAR, JARS
from tests.zookeeper.testing.fresh import SyncingClient
from tests.zookeeper.testing.patient import patient  # noqa: F401 - for all tests here

ENGLISH, CHINESE = (guide + reference for guide, reference in zip(both("testing"), both("fixtures"), strict=True))
EXAMPLE = re.compile(r'^( *)```python title="(\S+)"\n(.*?)^\1```\n(?:\n\1```text\n(.*?)^\1```$)?', re.M | re.S)


def examples(text):
    return {name: (textwrap.dedent(code), textwrap.dedent(shown)) for _, name, code, shown in EXAMPLE.findall(text)}


EXAMPLES = examples(ENGLISH)
JAVA = "test_java.py"
ONE_OF_EACH_KIND = ("test_worker.py", "test_worker_fixed.py", "test_visits_async.py", "test_visits.py", JAVA)
STALE_READ = ("test_price.py", "test_price_fixed.py")


def run_pytest(folder, *arguments):
    """What pytest prints about each failure, and its last lines."""
    for name, (code, _) in EXAMPLES.items():
        (folder / name).write_text(code, encoding="utf-8")
    own = {"CONSENSUS_LAB_LANG": "en", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    path = {"PATH": f"{folder}{os.pathsep}{os.environ['PATH']}", "PYTHONPATH": str(REPO)}
    plugin = ("-p", "consensus_lab.zookeeper.testing.plugin", "-p", "tests.zookeeper.testing.patient")
    command = [sys.executable, "-m", "pytest", *plugin, "-q", "-rA", "--tb=short", "--show-capture=no", *arguments]
    ended = subprocess.run(command, cwd=folder, env=os.environ | own | path, capture_output=True, text=True)
    return ended.stdout + ended.stderr


def write_zkcli(folder):
    """Put Apache's shell into this folder. Returns whether it is installed."""
    java = "java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
    script = folder / "zkCli.sh"
    script.write_text(f'#!/bin/sh\nexec {java} -cp "{JARS}" org.apache.zookeeper.ZooKeeperMain "$@"\n')
    script.chmod(0o755)
    return bool(shutil.which("java")) and JAR.exists()


def test_both_languages_show_the_same_examples():
    assert examples(without_comments(CHINESE)) == examples(without_comments(ENGLISH))
    assert len(EXAMPLES) == ENGLISH.count("```python")
    assert sum(bool(shown) for _, shown in EXAMPLES.values()) == ENGLISH.count("```text")


def test_each_example_that_fails_has_a_fix_that_passes():
    for name in (name for name, (_, shown) in EXAMPLES.items() if shown):
        fix = "test_receipt.py" if name == "test_visits.py" else name.replace(".py", "_fixed.py")
        assert not EXAMPLES[fix][1]


@pytest.mark.soak(in_ci=["some"], covering="one example of each kind")
@pytest.mark.parametrize("names", [ONE_OF_EACH_KIND + STALE_READ, tuple(EXAMPLES)], ids=["some", "all"])
def test_each_example_passes_or_fails_with_the_report_that_is_shown(tmp_path, names):
    has_java = write_zkcli(tmp_path)
    printed = run_pytest(tmp_path, *(name for name in names if name.startswith("test_") and (has_java or name != JAVA)))
    failures = re.split(r"^_+ test_\w+ _+$", printed.partition("short test summary")[0], flags=re.M)[1:]
    for name in names:
        code, shown = EXAMPLES[name]
        if has_java or name != JAVA:
            verdicts = re.findall(rf"^([A-Z]+) {name}::", printed, re.M)
            assert verdicts == ["FAILED" if shown else "PASSED"] * code.count("def test_"), printed
        own = "".join(text for text in failures if f"\n{name}:" in text)
        real = "\n".join(line[4:].rstrip() for line in own.splitlines() if line.startswith("E"))
        lines = [re.escape(line).replace(r"\.\.\.", ".*") for line in shown.splitlines()]
        between = "\n" if code.count("def test_") == 1 else "\n(?:.*\n)*"
        assert re.search(f"^{between.join(lines)}$", real, re.M), real
    if not has_java:
        missing("the example with Java needs Apache ZooKeeper: apt install zookeeper")


def test_the_reference_has_every_call_and_every_typed_word():
    calls = {name for kind in (Server, Ensemble) for name in dir(kind) if not name.startswith("_")}
    for text in both("fixtures"):
        cells = " ".join(re.findall(r"^\| (`.*?) \|", text.split("\n## ")[1], re.M))
        assert set(re.findall(r"`(\w+)", cells)) == calls - {"begin_again", "closed"}
    for text in both("ensemble"):
        assert set(FAULT_WORDS) <= set(re.findall(r"`(\w+)", text.split("\n## ")[2]))


def queue_get(zk, undisturbed):
    queue = zk.Queue("/q")
    with undisturbed():
        queue.put(b"a")
        queue.put(b"b")
    assert queue.get() == b"a"


def queue_put(zk, undisturbed):
    queue = zk.Queue("/q")
    with undisturbed():
        queue.put(b"a")
    zk.retry(queue.put, b"b")
    assert len(queue) == 2


def locking_queue(zk, undisturbed):
    queue = zk.LockingQueue("/q")
    with undisturbed():
        queue.put(b"a")
    assert queue.get() == b"a"
    assert queue.consume()


def repeated_locking_get(zk, undisturbed):
    queue = zk.LockingQueue("/q")
    with undisturbed():
        queue.put(b"a")
    assert zk.retry(queue.get, 2) == b"a"  # None after the two seconds


def semaphore(zk, undisturbed):
    with zk.Semaphore("/s"), undisturbed():
        assert len(zk.get_children("/s")) == 1
    with undisturbed():
        assert zk.get_children("/s") == []


def free_lock(zk, undisturbed):
    assert zk.Lock("/l").acquire(blocking=False)


def free_semaphore(zk, undisturbed):
    assert zk.Semaphore("/s").acquire(blocking=False)


def election(zk, undisturbed):
    led = []
    zk.Election("/e").run(led.append, "once")
    with undisturbed():
        assert (led, zk.get_children("/e")) == (["once"], [])


def party(zk, undisturbed):
    group = zk.Party("/p", "me")
    group.join()
    assert list(group) == ["me"]
    group.leave()
    assert list(group) == []


FOUND = {each: {"wrong result"} for each in (queue_get, queue_put, repeated_locking_get, free_lock, free_semaphore)}
FOUND[locking_queue] = {"ConnectionLoss"}


@pytest.mark.soak(in_ci=["queue_get", "free_lock"], covering="a recipe that fails when an answer is lost")
@pytest.mark.usefixtures("few_objects")
@pytest.mark.parametrize("recipe", [*FOUND, semaphore, election, party], ids=lambda recipe: recipe.__name__)
def test_the_table_of_kazoos_recipes_is_true(recipe):
    def test(hosts):
        zk = SyncingClient(hosts) if recipe in (semaphore, election) else KazooClient(hosts)
        zk.start()
        recipe(zk, zookeeper.undisturbed)

    with server() as zookeeper:
        try:
            tried = zookeeper.lose_each_answer(test)
        except LostAnswerError as error:
            tried = error.tried
    assert tried.cases
    assert {case.outcome() for case in tried.failures} == FOUND.get(recipe, set())
