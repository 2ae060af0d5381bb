"""Python doesn't evaluate a type hint, so one with an undefined name must not break a student's rule anywhere.

A student's file works the same with and without ``from __future__ import annotations``, which earlier releases wrote.
"""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.check.lint import targets
from consensus_lab.cli import main
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.pictures.recording import _named
from consensus_lab.grading.promises.missing_calls import add_advice
from consensus_lab.grading.tasks import available_calls
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.user_code.wrapping import wrap_rules
from tests.grading.lessons import started

HINT = re.compile(r"(?<=: )(?:Context|Request|Address|bool)\b|(?<=-> )None")
"""Some of the type hints of parameters, results and fields in the solutions."""


@pytest.fixture(params=["from __future__ import annotations", ""], ids=["with the line", "without the line"])
def first_line(request: pytest.FixtureRequest) -> str:
    return request.param


def with_undefined_hints(first_line: str, code: str) -> str:
    assert HINT.search(code)
    return f"{first_line}\n{HINT.sub('Misspelled', code)}"


def rule(self, message: Misspelled) -> int:  # noqa: F821
    return message + 1


def test_the_picture_of_a_failure_names_its_arguments():
    assert _named(rule, [1], {}) == {"message": 1}


def test_it_can_be_watched():
    kind = type("Mine", (), {"rule": rule})
    wrap_rules(kind, {"rule": lambda rule, arguments, keywords: rule(*arguments)})
    assert kind().rule(1) == 2


@pytest.mark.long
def test_a_lesson_is_graded_and_its_failure_explained(first_line: str, tmp_path: Path):
    book = started(find_lesson("ping"), tmp_path)
    code = book.lesson.read(SOLUTIONS).replace("ctx.force(Booked(request.seat))", "pass")
    code = code.replace("    def answer(", "    attempts: bool = False\n\n    def answer(")
    book.write(with_undefined_hints(first_line, code))

    report = grade(book, briefly=True)

    assert set(report.passed) == {"SendingCaller", "WaitingCaller"}
    failed = next(result for result in report.results if result.status != "pass")
    assert failed.status == "fail"
    assert failed.message.startswith("Your node did not write Booked(A1) to disk.")
    assert failed.picture is not None


@pytest.mark.long
def test_a_project_is_graded(first_line: str, tmp_path: Path):
    book = started(find_lesson("commit"), tmp_path)
    book.write(with_undefined_hints(first_line, book.lesson.read(SOLUTIONS)))
    assert list(grade(book, only="NoFaults", strict=True).passed) == ["NoFaults"]


PROTOCOL = """
from dataclasses import dataclass
from consensus_lab.kernel import Cast, Process, Start, invariant, message, upon

@message
class Hello:
    sender: Address

@dataclass
class Node(Process):
    greeted: bool = False

    @upon(Start)
    def begin(self, start: Start, ctx: Context) -> None:
        ctx.send("b", Hello(ctx.me))

    @upon(Hello)
    def hear(self, hello: Hello, ctx: Context) -> None:
        self.greeted = True
        ctx.decide(hello.sender)

@invariant("CALM", "nobody decides")
def calm(view: Misspelled) -> None:
    return "somebody decided" if view.decisions else None

def cast(other: type[Misspelled] | None = None, node: type[Node] | None = None) -> None:
    return Cast("own", {name: (node or Node)() for name in "ab"}, invariants=(calm,))

class Mine(Node):
    pass
"""


@pytest.mark.parametrize(
    ("command", "exit_code", "verdict"),
    [("lint mine.py", 0, "nothing found"), ("check mine.py:Mine", 1, "somebody decided")],
    ids=["lint", "check"],
)
def test_a_protocol_is_linted_and_checked(first_line, command, exit_code, verdict, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(targets, "trial_elsewhere", lambda *_: [])  # Further interpreters would take several seconds.
    Path("mine.py").write_text(with_undefined_hints(first_line, PROTOCOL), "utf-8")
    result = CliRunner().invoke(main, command, catch_exceptions=False)
    assert verdict in result.output
    assert result.exit_code == exit_code


RECIPE = """
async def again(call: Callable[..., Misspelled], *arguments: Misspelled): ...

class Mine:
    async def read(self, path): ...

    async def rule(self):
        await again(self.read("/a"))
"""


def test_advice_reads_a_hint_that_names_something_undefined(first_line: str, tmp_path: Path):
    file = tmp_path / "exercise.py"
    file.write_text(first_line + RECIPE, "utf-8")
    failure = Refuted("It failed.")
    add_advice(failure, file, "Mine", load_module(file))
    assert "Pass the function and its arguments separately: again(self.read, '/a')" in str(failure)


BLANKS = """
from dataclasses import dataclass

@dataclass(frozen=True)
class Ticket:
    seat: Misspelled

@dataclass(frozen=True)
class Receipt:
    price: Misspelled

class Office:
    def sell(self, seat): ...

class MyOffice(Office):
    '''Exercise 1: Sell a ticket.'''

    def sell(self, seat: Misspelled) -> Ticket | Misspelled:
        raise NotImplementedError("Which ticket?")
"""


def test_a_task_lists_the_values_that_its_hints_name(first_line: str, tmp_path: Path):
    (tmp_path / "exercise.py").write_text(first_line + BLANKS, "utf-8")
    (tmp_path / "test_exercise.py").write_text("class TestMyOffice:\n    def test_it(self, exercise): ...\n", "utf-8")
    lesson = Lesson(tmp_path)
    calls = available_calls(lesson, lesson.exercise_named("MyOffice"), handout="")
    assert calls == "Messages, records and other values: `Ticket(seat)`"
