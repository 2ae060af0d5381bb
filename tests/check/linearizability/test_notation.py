"""A history as text: written, read, and refused with the line that is wrong."""

from decimal import Decimal
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.check.linearizability import UNKNOWN, History, Operation
from consensus_lab.check.linearizability.history import CONSTANTS, HistoryFile, read
from consensus_lab.kernel.trace import BadText
from tests.check.linearizability.writing import write

TEXT = """\
consensus-lab history 1
model: register
initial: 0

c1  0..100  write(100)
c2  25..75  read() -> 100
c3  30..60  read() -> ?
c4  40..    cas(100, 7)
"""

TEXTS = st.text(max_size=4).filter(lambda text: text.lower() not in CONSTANTS)  # `write` would not quote such a word
VALUES = st.none() | st.booleans() | st.integers() | TEXTS | st.tuples(st.text(max_size=2))


@st.composite
def operations(draw: st.DrawFn) -> Operation:
    client, called = draw(st.sampled_from(["c1", "client-2", "#3"])), draw(st.integers(-5, 9))
    arguments = tuple(draw(st.lists(VALUES, max_size=3)))
    if draw(st.booleans()):
        return Operation(client.strip("#"), "call", arguments, called)
    return Operation(client.strip("#"), "call", arguments, called, called + 1, draw(VALUES | st.just(UNKNOWN)))


def test_it_reads_as_it_is_written() -> None:
    file = read(TEXT)
    assert write(file) == TEXT
    assert (file.model, file.initial) == ("register", (0,))
    assert file.history[1] == Operation("c2", "read", (), 25, 75, 100)
    assert file.history[2].answer is UNKNOWN
    assert file.history[3].returned is None


@pytest.mark.long
@given(st.lists(operations()).map(tuple))
def test_a_written_history_is_read_back(history: History) -> None:
    assert read(write(HistoryFile(history))).history == history


DIGITS = st.text("0123456789", min_size=1, max_size=35)
TIMES = st.one_of(
    st.integers().map(str),
    st.builds("{}{}.{}".format, st.sampled_from(["", "-"]), DIGITS, DIGITS),
    st.floats(allow_nan=False, allow_infinity=False).map(repr),
)


@given(st.lists(TIMES, min_size=2, max_size=2), st.sampled_from(["..", " .. ", "…", "。。"]))
def test_times_are_read_exactly_and_written_back(times: list[str], dots: str) -> None:
    called, returned = sorted(times, key=Fraction)
    file = read(f"c1 {called}{dots}{returned} read() -> 1\nc2 {returned}{dots} write(1)\n")
    first, second = file.history
    assert (Fraction(first.called), Fraction(first.returned)) == (Fraction(called), Fraction(returned))
    assert (second.called, second.returned) == (first.returned, None)
    assert read(write(file)) == file


@given(st.text("0123456789.,-e… ", max_size=12))
def test_any_interval_is_read_or_refused_with_its_line(interval: str) -> None:
    try:
        outcome = len(read(f"consensus-lab history 1\nc1 {interval} read()\n").history)
    except BadText as error:
        outcome = f"line {error.line}"
    assert outcome in (1, "line 2")


def test_whole_times_stay_whole_numbers() -> None:
    (operation,) = read("c1 10..20.50 read()").history
    assert [repr(operation.called), operation.returned] == ["10", Decimal("20.5")]


def test_comments_and_empty_lines_are_ignored() -> None:
    commented = "consensus-lab history 1\n# a comment\n\nc1 0..1 write('#1') # the first\n"
    assert read(commented).history == (Operation("c1", "write", ("#1",), 0, 1, None),)


@pytest.mark.parametrize(
    ("line", "why"),
    [
        ("c1 read() -> 1", "line 3: expected 'CLIENT  CALLED..RETURNED  VERB"),
        ("c1 5..3 read() -> 1", r"line 3: read\(\) returned at 3, before it was called at 5"),
        ("c1 5.5..5.25 read()", r"line 3: read\(\) returned at 5.25, before it was called at 5.5"),
        ("c1 1...5 read()", "line 3: expected 'CLIENT"),
        ("c1 10,5..20,5 read()", "line 3: the time '10,5' has a comma: write decimals as 10.5"),
        ("c1 900..1,100 read()", "line 3: the time '1,100' has a comma"),
        ("c1 5.. read() -> 1", "line 3: read has the answer 1, but never returned"),
        ("c1 5..6 read(1 +) -> 1", "line 3: cannot read"),
        ("c1 5..6 read() -> Ballot(1)", "line 3: no message is named Ballot"),
    ],
)
def test_an_invalid_line_is_refused(line: str, why: str) -> None:
    with pytest.raises(BadText, match=why):
        read(f"consensus-lab history 1\n\n{line}\n")


def test_another_file_is_refused() -> None:
    with pytest.raises(BadText, match="line 1: not a history: it must begin with 'consensus-lab history 1'"):
        read("consensus-lab trace 1\n")
