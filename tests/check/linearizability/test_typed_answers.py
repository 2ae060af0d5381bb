"""Histories that programs in other languages have printed, with words such as true, null and ok."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.check.linearizability.history import read
from tests.check.linearizability.test_command import invoke

SPELLINGS = {"True": ["true", "TRUE"], "False": ["false", "FALSE"], "None": ["null", "nil", "NULL", "undefined"]}
CONSTANTS = st.sampled_from([(python, other) for python, others in SPELLINGS.items() for other in others])


def history(model: str, calls: str) -> str:
    """One client makes these calls, one after another."""
    lines = [f"alice {2 * index}..{2 * index + 1} {call}" for index, call in enumerate(calls.split("; "))]
    return "\n".join(["consensus-lab history 1", f"model: {model}", *lines])


@given(st.lists(CONSTANTS, min_size=4, max_size=4))
def test_a_constant_means_the_same_in_any_language(constants: list[tuple[str, str]]) -> None:
    template = "consensus-lab history 1\ninitial: {}\nnil 0..1 cas({}, (1, {}, nullable, 'is true')) -> {}"
    in_python, in_other_language = zip(*constants, strict=True)
    file = read(template.format(*in_other_language))
    assert file == read(template.format(*in_python))
    assert (file.history[0].client, file.history[0].arguments[1][2:]) == ("nil", ("nullable", "is true"))


@pytest.mark.parametrize(
    ("model", "calls", "exit_code"),
    [
        ("register", "cas(nil, 1) -> true; cas(0, 2) -> false; write(3) -> ok; read() -> 3", 0),
        ("register", "write(ok) -> OK; read() -> ok; cas(ok, 1) -> ok", 0),
        ("kv", "get(x) -> null; put(x, true) -> ok; get(x) -> true; delete(x) -> ok; get(x) -> nil", 0),
        ("lock", "try_acquire(a) -> true; release(a) -> ok; acquire(a) -> ok", 0),
        ("queue", "dequeue() -> null; enqueue(1) -> ok; dequeue() -> 1", 0),
        ("register", "cas(0, 1) -> true", 1),
        ("register", "cas(0, 1) -> ok", 1),
        ("register", "write(1) -> ok; read() -> null", 1),
        ("register", "read() -> ok", 1),
        ("register", "read() -> 'null'", 1),
    ],
)
def test_the_spelling_does_not_decide_the_verdict(tmp_path: Path, model: str, calls: str, exit_code: int) -> None:
    shown = invoke(tmp_path, history(model, calls))
    assert shown.exit_code == exit_code, shown.output


@pytest.mark.parametrize(
    ("calls", "cause"),
    [
        ("write(1) -> timeout", "write(1) of alice at 0 has the answer timeout, but write returns nothing"),
        ("write(1) -> 1", "write returns nothing"),
        ("cas(0, 1) -> fail", "cas returns True or False"),
        ("cas(0, 1)", "cas returns True or False"),
        ("write('null'); read() -> null", "line 4: null could be a constant or a text"),
        ("write(nil); read() -> None", "line 3: nil could be a constant or a text"),
    ],
)
def test_an_answer_that_is_not_clear_gets_no_verdict(tmp_path: Path, calls: str, cause: str) -> None:
    shown = invoke(tmp_path, history("register", calls))
    assert (shown.exit_code, cause in shown.output) == (2, True), shown.output


def test_a_title_above_the_header_is_quoted(tmp_path: Path) -> None:
    shown = invoke(tmp_path, "Homework 3\n" + history("register", "write(1)"))
    assert (shown.exit_code, "got 'Homework 3'" in shown.output) == (2, True), shown.output
