"""A test that leaves something behind fails under its own name, and the tests after it are not affected."""

import pytest

from tests.project.packaging.small_suite import ended, run_suite

pytestmark = pytest.mark.long

TESTS = """
import os
import shutil
from importlib import import_module
from unittest import mock

import pytest

import consensus_lab
from consensus_lab.language import sentences

FOLDER = os.getcwd()
consensus_lab.__path__.append(FOLDER)  # The modules beside this file count as ours.
from consensus_lab import source
from consensus_lab.source import Greeter

def test_function():
    source.greet = lambda: "stand-in"

def test_constant():
    source.LIMIT = 1

def test_method():
    Greeter.greet = lambda self: "stand-in"

def test_library():
    shutil.which = lambda name: "stand-in"

def test_mock():
    mock.patch("consensus_lab.source.greet").start()

def test_copied_function(monkeypatch):
    monkeypatch.setattr(source, "greet", lambda: "stand-in")
    import_module("consensus_lab.first")

def test_copied_constant(monkeypatch):
    monkeypatch.setattr(source, "LIMIT", 1)
    import_module("consensus_lab.second")

def test_copied_in_a_block():
    with mock.patch.object(source, "greet"):
        import_module("consensus_lab.third")

def test_language():
    sentences.speak({"yes": "ja"}, "de")

def test_new_variable():
    os.environ["LEFT_BEHIND"] = "1"

def test_deleted_variable():
    del os.environ["PATH"]

def test_folder(tmp_path):
    os.chdir(tmp_path)

def test_tidy(monkeypatch, tmp_path):
    monkeypatch.setattr(source, "greet", lambda: "stand-in")
    monkeypatch.setenv("LEFT_BEHIND", "1")
    monkeypatch.chdir(tmp_path)
    source.calls += 1

def test_afterwards():
    for name in ("source", "first", "second", "third"):
        module = import_module(f"consensus_lab.{name}")
        assert (module.greet(), module.LIMIT) == ("hello", 100)
    assert Greeter().greet() == "hello"
    assert shutil.which("no such program") is None
    assert sentences.tr("yes") == "yes"
    assert "LEFT_BEHIND" not in os.environ
    assert "PATH" in os.environ
    assert os.getcwd() == FOLDER

@pytest.fixture(scope="module")
def tidy_fixture():
    with mock.patch.object(source, "greet"), mock.patch.dict(os.environ, SHARED="1"):
        yield

def test_with_a_tidy_fixture(tidy_fixture):
    pass
"""
WITH_AN_UNTIDY_FIXTURE = """
import os
import pytest

@pytest.fixture(scope="module")
def untidy_fixture():
    os.environ["OF_A_FIXTURE"] = "1"

def test_shared_fixture(untidy_fixture):
    pass
"""
SOURCE = """
LIMIT = 100
calls = 0

def greet():
    return "hello"

class Greeter:
    def greet(self):
        return "hello"
"""
COMPLAINTS = {
    "test_function": "a stand-in for consensus_lab.source.greet",
    "test_constant": "a stand-in for consensus_lab.source.LIMIT",
    "test_method": "a stand-in for Greeter.greet",
    "test_library": "a stand-in for shutil.which",
    "test_mock": "a stand-in for consensus_lab.source.greet",
    "test_copied_function": "a stand-in for greet in consensus_lab.first",
    "test_copied_constant": "a stand-in for LIMIT in consensus_lab.second",
    "test_copied_in_a_block": "a stand-in for greet in consensus_lab.third",
    "test_language": "the language de",
    "test_new_variable": "the environment variable LEFT_BEHIND",
    "test_deleted_variable": "the environment variable PATH",
    "test_folder": "another working folder",
    "test_shared_fixture": "the environment variable OF_A_FIXTURE",
}


@pytest.fixture(scope="module")
def output(tmp_path_factory: pytest.TempPathFactory) -> str:
    files = {"test_a.py": TESTS, "test_b.py": WITH_AN_UNTIDY_FIXTURE, "source.py": SOURCE}
    for name in ("first.py", "second.py", "third.py"):
        files[name] = "from consensus_lab.source import LIMIT, greet\n"
    return run_suite(tmp_path_factory.mktemp("leaks"), "tests.leaks", files)


@pytest.mark.parametrize("test", COMPLAINTS)
def test_the_guilty_test_is_told_what_it_has_left(output: str, test: str):
    report = output.partition(f" ERROR at teardown of {test} ")[2].splitlines()
    assert COMPLAINTS[test] in report[2]


def test_no_other_test_fails(output: str):
    assert ended(output, "ERROR") == list(COMPLAINTS)
    assert ended(output, "FAILED") == []
    assert "test_afterwards" in ended(output, "PASSED")


def test_our_own_tests_are_guarded(request: pytest.FixtureRequest):
    assert "nothing_left_by_the_test" in request.fixturenames
