"""The functions that keep users' text from acting on a terminal or a spreadsheet."""

import io
import json
import sys

import click
import pytest
from rich.console import Console

from consensus_lab.cli import print_plainer_signs
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import escaped, one_line, shortened, spreadsheet_cell


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("\x1b]0;title\x07", r"\x1b]0;title\x07"),
        ("fail\rpass\x08", r"fail\x0dpass\x08"),
        ("\x9b2J\x7f", r"\u009b2J\u007f"),
        ("a\u202eb\u2066c\u2028", r"a\u202eb\u2066c\u2028"),
        ("caf\udce9\uffff", r"caf\udce9\uffff"),
        ("张三 é ✓\t👩\u200d🎓\r\nnext\n", "张三 é ✓\t👩\u200d🎓\r\nnext\n"),
    ],
)
def test_control_characters_are_spelled_out_and_json_keeps_its_meaning(text: str, shown: str) -> None:
    assert escaped(text) == shown
    assert json.loads(escaped(json.dumps(text, ensure_ascii=False))) == text


def test_a_name_stays_on_its_line() -> None:
    assert one_line("ada\r\n\tbob") == r"ada\x0d\x0a\x09bob"


@pytest.mark.parametrize("text", ["=cmd|x", "+A1", "-2+3", "@SUM(A1)", "\tx", " =1", "\n=1", "＝1"])
def test_a_formula_becomes_text(text: str) -> None:
    assert spreadsheet_cell(text) == f"'{text}"


def test_a_formula_cannot_hide_behind_a_semicolon_or_a_return() -> None:
    assert spreadsheet_cell("ada;=1+1") == "ada;'=1+1"
    assert spreadsheet_cell("\r=1") == r"'\x0d=1"


@pytest.mark.parametrize("value", [-1.5, 3, "-1.5", "+7", "2024001", "", "ada-lovelace", "a@b.org", "x = 1; y"])
def test_numbers_and_plain_text_stay_as_they_are(value: object) -> None:
    assert spreadsheet_cell(value) == value


@pytest.mark.parametrize("quoted", ["x" * 100_000, repr("a b " * 25_000), "a b " * 25_000, "' " * 50_000])
def test_a_long_message_keeps_its_place_and_its_advice(quoted: str) -> None:
    told = str(BadInput(f"a.txt, line 3: {quoted} is no verb; use one of crash, restart"))
    assert len(told) < 1_000
    assert told.startswith("a.txt, line 3: ")
    assert told.endswith(" is no verb; use one of crash, restart")


def test_a_long_list_of_what_is_allowed_stays_whole() -> None:
    message = f"'x' isn't known; use one of {', '.join(f'name{number}' for number in range(100))}, or 'all'"
    assert shortened(message) == message


@pytest.mark.parametrize("encoding", ["utf-8", "ascii"])
def test_a_terminal_gets_our_colours_and_no_other_sequence(encoding: str, monkeypatch: pytest.MonkeyPatch) -> None:
    written = io.BytesIO()
    monkeypatch.setattr("sys.stdout", io.TextIOWrapper(written, encoding, newline=""))
    monkeypatch.setattr("sys.stderr", None)
    print_plainer_signs()
    click.secho("a\x1b[2J\x1b[8m\x07", fg="red", bold=True, color=True)
    assert written.getvalue() == b"\x1b[31m\x1b[1ma\\x1b[2J\\x1b[8m\\x07\x1b[0m\n"


def test_those_who_draw_can_still_move_the_cursor(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = io.StringIO()
    terminal.isatty = lambda: True
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr("sys.stdout", terminal)
    monkeypatch.setattr("sys.stderr", None)
    print_plainer_signs()
    assert sys.stdout is not terminal
    click.clear()
    Console(legacy_windows=False).show_cursor(False)
    assert terminal.getvalue() == "\x1b[2J\x1b[1;1H\x1b[?25l"
