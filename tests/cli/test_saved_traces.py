"""`replay` and `play` open every trace that `fuzz` or `check` recommends. Of any other trace, the command says so."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.language.command_lines import words_of
from consensus_lab.tui.opening import open_session

SHAPES = Path(__file__).parent / "shapes"
WORDS = """
import enum
from typing import NamedTuple
from consensus_lab.kernel import message

class Color(enum.Enum):
    RED = 1

class Rights(enum.Flag):
    READ = 1
    WRITE = 2

class Point(NamedTuple):
    x: int

@message
class Box:
    content: object

@message
class Hello:
    about: object = None
"""
PROTOCOL = """
from dataclasses import dataclass
from fractions import Fraction
from consensus_lab.kernel import Cast, Process, Service, invariant, message, upon
import words as w
import other_words as o
{imports}

@invariant("SILENT", "nobody decides")
def silent(view):
    return "a has decided" if view.decisions else None

def cast():
    @message
    class Local:
        about: object = None

    @dataclass
    class Greeter(Process):
        @upon({heard})
        def hear(self, hello, ctx):
            if {condition}:
                ctx.decide("hello")

    class Greetings(Service):
        def request(self, cast, number, below):
            return {requests}

    return Cast("greeting", {{"a": Greeter(), "b": Greeter()}}, invariants=(silent,), service=Greetings())
"""
CASES = {
    "a module alias": {},
    "a class alias": {"imports": "from words import Hello as Hi", "requests": "[('a', Hi())]"},
    "a class in a function": {"heard": "Local", "requests": "[('a', Local(below(10**6)))]"},
    "a package": {
        "imports": "import saved_traces_package.words",
        "heard": "saved_traces_package.words.Hello",
        "requests": "[('a', saved_traces_package.words.Hello(below(10**6)))]",
    },
    "nested values": {"requests": "[('a', w.Hello((o.Box(o.Point(below(10**6))), frozenset({o.Color.RED}))))]"},
    "values that have no notation": {"requests": "[('a', w.Hello((Fraction(1, 3), w.Rights(3))))]"},
    "a named tuple": {"heard": "w.Point", "requests": "[('a', w.Point(below(10**6)))]"},
    "another class of that name is imported": {
        "imports": "from other_words import Hello",
        "requests": "[('a', w.Hello(below(10**6)))]",
    },
    "another node gets another class of that name": {"requests": "[('b', o.Hello()), ('a', w.Hello())]"},
    "a nested class has a namesake": {
        "imports": "from words import Color",
        "requests": "[('a', w.Hello((o.Color.RED, below(10**6))))]",
        "condition": "hello.about[0] is o.Color.RED",
    },
    "a number that has no notation": {"requests": "[('a', w.Hello(Fraction(1, 2 + below(10**6))))]"},
}
UNREADABLE = {
    "a value without a notation": {"requests": "[('a', w.Hello(range(below(10**6))))]"},
    "such a value makes a rule raise": {"requests": "[('a', w.Hello(range(below(10**6))))]", "condition": "1 / 0"},
    "one node gets two classes with one text": {"requests": "[('a', o.Hello()), ('a', w.Hello())]"},
}


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "installed"))


def write_protocol(case: dict[str, str]) -> None:
    package = Path("installed", "saved_traces_package")
    package.mkdir(parents=True)
    for file in (Path("words.py"), Path("other_words.py"), package / "words.py"):
        file.write_text(WORDS, encoding="utf-8")
    usual = {"imports": "", "heard": "w.Hello", "condition": "True", "requests": "[('a', w.Hello())]"}
    Path("greeting.py").write_text(PROTOCOL.format_map(usual | case), encoding="utf-8")


def failing(*words: str) -> str:
    """The output of a command that must find a failure."""
    result = CliRunner().invoke(main, words, catch_exceptions=False)
    assert result.exit_code == 1, result.output
    return result.output


def failing_in_a_new_process(*words: str) -> str:
    command = [sys.executable, "-m", "consensus_lab", *words]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stdout + done.stderr


def recommended_traces(output: str) -> list[str]:
    assert "cannot be replayed" not in output
    traces = [words_of(command)[2] for command in re.findall(r"consensus-lab play .*", output)]
    assert traces, output
    return traces


@pytest.mark.long
@pytest.mark.parametrize("case", CASES)
def test_the_request_of_a_service_replays(case: str) -> None:
    write_protocol(CASES[case])
    is_installed = case == "a package"  # an import would leave the package in this process
    run = failing_in_a_new_process if is_installed else failing
    (trace,) = recommended_traces(run("fuzz", "greeting.py", "--seeds", "20"))
    assert "This run still fails: a has decided" in run("replay", trace)
    if not is_installed:
        session = open_session(trace)
        assert session.failure is None
        while session.forward():
            pass
        assert session.world.violations()


@pytest.mark.long
@pytest.mark.parametrize(
    "case", ["a module alias", "a class in a function", "nested values", "another class of that name is imported"]
)
def test_a_request_that_is_too_rare_for_the_samples_replays(case: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.sim.request_reading.SAMPLES", 0)
    write_protocol(CASES[case])
    (trace,) = recommended_traces(failing("fuzz", "greeting.py", "--seeds", "20"))
    assert "This run still fails: a has decided" in failing("replay", trace)


@pytest.mark.long
@pytest.mark.parametrize("case", UNREADABLE)
def test_fuzz_says_that_a_trace_cannot_be_replayed(case: str) -> None:
    write_protocol(UNREADABLE[case])
    output = failing("fuzz", "greeting.py", "--seeds", "20")
    assert re.match(r"Saved as \S+\.trace, but it cannot be replayed: .*line \d+", output.splitlines()[-1]), output
    assert "consensus-lab play" not in output


def test_check_says_so_of_a_cast_that_a_trace_cannot_name() -> None:
    shape = (SHAPES / "greeters.py").read_text(encoding="utf-8").replace("def cast(", "def make(")
    maker = "\nclass Maker:\n    @staticmethod\n    def cast():\n        return make(Wrong)\n"
    Path("made.py").write_text(shape + maker, encoding="utf-8")
    assert "but it cannot be replayed: line 2: there is no protocol" in failing("check", "made.py:Maker")


@pytest.mark.long
@pytest.mark.parametrize("command", ["fuzz --seeds 100 --shortest", "check --crashes 1"], ids=["fuzz", "check"])
@pytest.mark.parametrize("shape", sorted(path.name for path in SHAPES.glob("*.py")))
def test_the_traces_of_every_shape_replay(shape: str, command: str) -> None:
    if (shape, command.split()[0]) == ("no_invariants.py", "check"):
        command = "check --eventually decided"
    if shape == "long_chain.py":
        command = command.replace("--crashes 1", "")
    shutil.copy(SHAPES / shape, shape)
    for trace in recommended_traces(failing(*command.split(), f"{shape}:Wrong")):
        assert re.search("This violates CLAIM|raised IndexError", failing("replay", trace))
