"""``consensus-lab linearizable``: what it says, draws and refuses; and its exit codes."""

import re
from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from tests.check.linearizability.test_recorded import recorded
from tests.check.linearizability.writing import write

GOLDEN = Path(__file__).parent / "golden"
STALE = """\
consensus-lab history 1
model: register
initial: 0

alice  0..10   write(1)
bob    5..20   write(2)
carol  12..30  read() -> 2
dave   40..50  read() -> 1
carol  60..70  read() -> 2
erin   15..    write(3)
"""


def invoke(tmp_path: Path, text: str, *options: str) -> Result:
    file = tmp_path / "history.txt"
    file.write_text(text)
    return CliRunner().invoke(main, ["linearizable", str(file), *options])


def test_a_violation_is_drawn_with_the_concurrent_operations(
    tmp_path: Path, golden: Callable[[Path, str], None]
) -> None:
    shown = invoke(tmp_path, STALE)
    assert shown.exit_code == 1
    golden(GOLDEN / "stale-read.txt", shown.output)


def test_labels_that_would_make_it_too_wide_become_numbers(tmp_path: Path, golden: Callable[[Path, str], None]) -> None:
    shown = invoke(tmp_path, write(recorded("register-two-leaders-violated")))
    golden(GOLDEN / "two-leaders.txt", shown.output)
    assert max(map(len, shown.output.splitlines()[2:-2])) <= 120


def test_an_impossible_answer_is_reported_with_the_possible_one(tmp_path: Path) -> None:
    shown = invoke(tmp_path, "consensus-lab history 1\nmodel: register\n\nc1  0..10  read() -> 1\n")
    assert shown.exit_code == 1
    assert shown.output.splitlines()[-1] == "c1's read() -> 1 is impossible: it can only answer None."


def test_the_picture_needs_no_other_file(tmp_path: Path) -> None:
    shown = invoke(tmp_path, STALE, "--svg", str(tmp_path / "window.svg"))
    picture = ElementTree.parse(tmp_path / "window.svg").getroot()
    texts = [element.text for element in picture.iter("{http://www.w3.org/2000/svg}text")]
    assert shown.output.endswith(f"Drawn in {tmp_path / 'window.svg'}\n")
    assert {"dave", "read() -> 1"} <= set(texts)


def test_an_order_explains_a_short_history(tmp_path: Path) -> None:
    shown = invoke(tmp_path, STALE.replace("read() -> 1", "read() -> 2"))
    assert shown.exit_code == 0
    assert shown.output.startswith("linearizable (6 operations on a register")
    assert "the register: write(1), write(2), read() -> 2, read() -> 2, read() -> 2\n" in shown.output


def test_a_spent_budget_proves_nothing(tmp_path: Path) -> None:
    shown = invoke(tmp_path, STALE, "--steps", "1")
    assert shown.exit_code == 3
    assert shown.output.startswith("unknown: the register not settled within 1 steps")


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("hello", "a history begins with 'consensus-lab history 1'"),
        (STALE.replace("model: register\n", ""), "does not name its model: add --model with one of kv, register"),
        (STALE.replace("register", "stack"), "has an unknown model 'stack': add --model with one of"),
        (STALE.replace("write(3)", "push(3)"), "a register has no push: it has read(), write(new), cas("),
        (STALE.replace("write(3)", "write([3])"), "write([3]) cannot be judged, unhashable type: 'list': use tuples"),
        (STALE.replace("initial: 0", "initial: [0]"), "the initial state cannot be judged, unhashable type: 'list'"),
        (STALE.replace("bob    5..20", "bob 5-20"), "line 6: expected 'CLIENT  CALLED..RETURNED"),
    ],
)
def test_an_invalid_history_is_refused_in_a_sentence(tmp_path: Path, text: str, why: str) -> None:
    shown = invoke(tmp_path, text)
    assert shown.exit_code == 2
    assert why in shown.output
    assert "Traceback" not in shown.output


def test_other_files_are_refused(tmp_path: Path) -> None:
    shown = CliRunner().invoke(main, ["linearizable", str(tmp_path / "none")])
    assert shown.exit_code == 2
    assert "there is no story" in shown.output
    assert "a history begins with" not in shown.output, "that helps only with a file that exists"


@pytest.mark.parametrize(("read_at", "code"), [("1700000000.000000001", 0), ("1700000000.000000002", 1)])
def test_one_nanosecond_decides_whether_a_read_may_miss_a_write(tmp_path: Path, read_at: str, code: int) -> None:
    text = f"a 1699999999.5..1700000000.000000001 write(1)\nb {read_at}..1700000001 read() -> None\n"
    assert invoke(tmp_path, text, "--model", "register").exit_code == code


def test_decimal_times_give_the_same_drawing_and_are_shown_as_written(tmp_path: Path) -> None:
    in_thousandths = re.sub(r"(\d+)\.\.(\d*)", lambda m: "..".join(n and f"0.{n:0>3}" for n in m.groups()), STALE)
    whole, decimal = (invoke(tmp_path, text).output for text in (STALE, in_thousandths))
    assert "At 30 " in whole
    assert decimal == whole.replace("At 30 ", "At 0.030 ")
