"""Commands, names of files and the language, as Windows has them."""

import locale
import sys
from types import SimpleNamespace

import pytest

from consensus_lab.cli import plainer
from consensus_lab.grading.pytest_plugin.items import trace_name
from consensus_lab.language import catalogue
from consensus_lab.language.command_lines import shell_line, shell_word, words_of

WORDS = {
    r"C:\Users\ada\lock.py:Lock": r"C:\Users\ada\lock.py:Lock",
    r"课程\exercise.py": r"课程\exercise.py",
    r"C:\Program Files\Python\python.exe": r'"C:\Program Files\Python\python.exe"',
    "R&D": '"R&D"',
    "ada's": '"ada\'s"',
    "my folder\\": '"my folder\\\\"',
    'say "no"': '"say ""no"""',
    "": '""',
    r"\\wsl$\Ubuntu\a.py": r'"\\wsl$\Ubuntu\a.py"',
    "100%.py": '"100%.py"',
    "a$(date).py": 'a$"(date).py"',
    "$HOME&b": '$"HOME&b"',
    "%PATH%.py": '%"PATH"%".py"',
    r"C:\my work\$old\a.py": r'C:\my" work"\$"old\a.py"',
    r"C:\(1)\$old": r'C:"\(1)"\$"old"',
    "a$$b": "'a$$b'",
    "(1) $a": "'(1) $a'",
    "ada's`n.py": "'ada''s`n.py'",
    "“锁”‘1’.py": "'“锁”‘‘1’’.py'",
}


def test_a_word_is_quoted_as_cmd_and_powershell_read_it(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(sys, "platform", "win32")
    assert {word: shell_word(word) for word in WORDS} == WORDS


@pytest.mark.parametrize("platform", ["win32", "darwin"])
def test_a_command_is_read_as_it_was_written(monkeypatch: pytest.MonkeyPatch, platform: str):
    monkeypatch.setattr(sys, "platform", platform)
    assert words_of(shell_line(WORDS)) == list(WORDS)


def test_a_small_chart_keeps_its_shape_in_an_encoding_without_bars():
    assert plainer(UnicodeEncodeError("cp1252", "▁▄▆█", 0, 4, "")) == ("_.-^", 4)


def test_long_names_of_traces_are_cut_and_still_differ(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(sys, "platform", "win32")
    names = {trace_name(SimpleNamespace(nodeid=f"a.py::TestA::test_{'long_' * 30}[{case}]")) for case in "ab"}
    assert [len(name) for name in names] == [70, 70]


@pytest.mark.parametrize(
    ("name", "language"),
    [("Chinese (Simplified)_China.936", "zh"), ("zh-CN", "zh"), ("English_United States.1252", "en")],
)
def test_the_language_is_that_of_the_system(monkeypatch: pytest.MonkeyPatch, name: str, language: str):
    for variable in (catalogue.CHOSEN, *catalogue.LOCALE):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setattr(sys, "platform", "win32")
    monkeypatch.setattr(locale, "setlocale", lambda category: name)
    assert catalogue.wanted() == language
