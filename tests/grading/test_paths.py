"""The path through a student's code says only what has happened, and changes nothing."""

import runpy
import sys
import textwrap
from pathlib import Path

import pytest

from consensus_lab.grading.pictures.paths import MOST_LINES, PathTracer
from consensus_lab.grading.pictures.values import Reader
from consensus_lab.presentation.comparison import CodePath

LIBRARY = """
class Server:
    reads = 0

    @property
    def last_index(self):
        self.reads += 1
        return 10 + self.reads

    def term_at(self, index):
        if index < 0:
            raise IndexError(index)
        return 7
"""


class Student:
    """Writes a function `rule(server, ...)`, and traces one call of it. Its first statement is in line 2."""

    def __init__(self, folder: Path) -> None:
        self.file = folder / "exercise.py"
        library = folder / "library.py"
        library.write_text(LIBRARY, "utf-8")
        self.server = runpy.run_path(str(library))["Server"]()

    def write(self, body: str, parameters: str = "") -> None:
        lines = textwrap.indent(textwrap.dedent(body).strip(), "    ")
        self.file.write_text(f"def rule(server, {parameters}):\n{lines}\n", "utf-8")
        self.rule = runpy.run_path(str(self.file))["rule"]

    def call(self, write=repr, **arguments) -> CodePath:
        tracer = PathTracer([self.file], write)
        with tracer.tracing():
            self.result = self.rule(self.server, **arguments)
        return tracer.path("Your lines")

    def remarks(self, body: str, **arguments) -> list[tuple[int, str]]:
        self.write(body, ", ".join(arguments))
        return [(line.number, line.remark) for line in self.call(**arguments).lines]


@pytest.fixture
def student(tmp_path: Path) -> Student:
    return Student(tmp_path)


def test_each_condition_has_its_outcome_and_its_values(student):
    body = """
        if new < old:
            return False
        elif (
            new != old  # the mistake
            and votes["s1"]
        ):
            return new > len(votes)
    """
    assert student.remarks(body, new=3, old=2, votes={"s1": True}) == [
        (2, "condition false, with new = 3, old = 2"),
        (4, "condition true, with new = 3, old = 2, votes['s1'] = True"),
        (8, "returns True, with new = 3, len(votes) = 1, votes = {'s1': True}"),
    ]
    assert student.call(new=2, old=2, votes={}).lines[-1][2:4] == (
        'elif (new != old and votes["s1"]):',
        "condition false",
    )


def test_a_property_runs_once_and_no_line_of_the_library_is_shown(student):
    body = """
        if server.last_index > server.term_at(index) or server.last_index:
            pass
    """
    assert student.remarks(body, index=1) == [
        (2, "condition true, with server.last_index = 11, server.term_at(index) = 7, index = 1"),
        (3, ""),
    ]
    assert student.server.reads == 1


def test_a_function_that_python_calls_is_not_taken_for_the_result(student):
    assert student.remarks("best = max(1, 2, key=server.term_at)") == [(2, "")]


def test_a_value_that_the_condition_changes_is_left_out(student):
    body = """
        if queue.pop() and queue:
            pass
    """
    assert student.remarks(body, queue=[1]) == [(2, "condition false")]


def test_a_variable_of_a_comprehension_is_not_confused_with_another(student):
    assert student.remarks("return [n for n in acks if n > least]", n=9, acks=[1, 2], least=1) == [
        (2, "returns [2], with acks = [1, 2], least = 1")
    ]


def test_a_condition_that_raises_is_neither_true_nor_false(student):
    body = """
        try:
            if server.term_at(-1):
                return 1
        except IndexError:
            return 2
    """
    assert student.remarks(body) == [(3, "raises IndexError"), (6, "")]


def test_a_body_in_the_line_of_its_condition_gets_no_outcome(student):
    assert student.remarks("if n > 1: n = 0", n=2) == [(2, "n = 2")]


def test_of_a_loop_only_the_last_pass_is_shown(student):
    body = """
        for row in rows:
            for n in row:
                if n == 1:
                    server.reads += 1
        for n in ():
            pass
        while server.reads < 3:
            server.reads += 1
        while True:
            server.reads += 1
            if server.reads == 5:
                break
    """
    assert student.remarks(body, rows=[[1, 1, 1], [2, 3]]) == [
        (2, "the last of 2 iterations, with row = [2, 3]"),
        (3, "the last of 2 iterations, with n = 3"),
        (4, "condition false, with n = 3"),
        (6, "nothing to loop over"),
        (8, "condition false, with server.reads = 3"),
        (10, "the last of 2 iterations"),
        (11, "before this line, server.reads = 4"),
        (12, "condition true, with server.reads = 5"),
    ]


def test_a_match_says_which_case_was_taken(student):
    body = """
        match n:
            case 1:
                return "one"
            case _:
                return "many"
    """
    assert student.remarks(body, n=2) == [(2, "n = 2"), (3, "condition false"), (5, "condition true"), (6, "")]


def test_a_long_path_keeps_its_decisions_and_says_that_it_is_abridged(student):
    student.write("n = 0\n" * 20 + "if n:\n    pass")
    path = student.call()
    assert len(path.lines) == MOST_LINES
    assert path.lines[-1].code == "if n:"
    assert path.heading == "Your lines (only some of them)"


def test_a_long_path_does_not_stop_before_its_last_line(student):
    student.write("if server:\n    n = 0\n" * 10 + "server.term_at(n)")
    assert student.call().lines[-1].code == "server.term_at(n)"


def test_a_long_path_keeps_the_line_in_which_the_library_changes_a_blamed_field(student):
    decisions = "if self:\n    pass\n" * 10
    student.write(f"{decisions}setattr(self, 'committed', 1)\n{decisions}", "self")
    tracer = PathTracer([student.file], repr, blamed_fields=["committed"])
    student.server.committed = 0
    with tracer.tracing():
        student.rule(None, student.server)
    assert "setattr(self, 'committed', 1)" in [line.code for line in tracer.path("Your lines").lines]


@pytest.mark.parametrize(
    ("value", "text"), [({}, "{}"), ({1: 2}, "{1: 2}"), (set(), "set()"), ({1}, "{1}"), ([], "[]")]
)
def test_a_dict_or_a_set_is_not_written_as_a_list(student, value, text):
    student.write("copy = reports", "reports")
    (line,) = student.call(Reader(taught=(), used=()).known_text, reports=value).lines
    assert line.values == f"reports = {text}"


def test_tracing_ends_in_a_long_loop(student):
    student.write("import sys\nfor n in range(2000):\n    pass\nreturn sys.gettrace()")
    assert student.call() == CodePath()
    assert student.result is None


def test_an_error_of_the_tracer_does_not_reach_the_student(student):
    student.write("return n + 1", "n")
    assert student.call(write=lambda value: 1 / 0, n=1) == CodePath()
    assert student.result == 2


def test_a_file_that_has_changed_has_no_path(student):
    student.write("return n > 1", "n")
    student.file.write_text(student.file.read_text("utf-8").replace(">", "<"), "utf-8")
    assert student.call(n=1) == CodePath()


def test_a_debugger_is_not_displaced(student):
    def debugger(*_):
        return None

    student.write("import sys\nreturn sys.gettrace()")
    sys.settrace(debugger)
    try:
        assert student.call() == CodePath()
        assert student.result is sys.gettrace() is debugger
    finally:
        sys.settrace(None)


class Answer:
    """Suspends a coroutine once, as the answer to a request does."""

    def __init__(self, value: object) -> None:
        self.value = value

    def __await__(self):
        yield
        return self.value


@pytest.mark.parametrize("value", [(1, 2), (1,), (), None, [3]])
def test_a_coroutine_is_followed_across_its_awaits(tmp_path, value):
    file = tmp_path / "exercise.py"
    file.write_text(
        "async def recipe(answer):\n    got = await ask(answer)\n    await answer\n"
        "async def ask(answer):\n    return await answer\n",
        "utf-8",
    )
    recipe = runpy.run_path(str(file))["recipe"]
    earlier = recipe(Answer(value))
    earlier.send(None)
    coroutine = recipe(Answer(value))
    tracer = PathTracer([file], repr)
    for _ in range(2):
        with tracer.tracing():
            coroutine.send(None)
            earlier.close()  # The garbage collector may do this at any time.
    assert [(visit.line().number, visit.answer, visit.is_waiting) for visit in tracer.history] == [
        (2, repr(value), False),
        (5, repr(value), False),
        (3, "", True),
    ]
    assert not any(visit.has_raised for visit in tracer.history)
    coroutine.close()
