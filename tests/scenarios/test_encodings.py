"""Python files that are not in UTF-8: every command reads the same code, and no student loses a point or a byte."""

import csv
import inspect
import zipfile
from pathlib import Path

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from consensus_lab.course.work.packs import ABOUT, FORMAT, ONE_LESSON, answers_in
from consensus_lab.course.work.taking import take_answers
from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import portable_text, python_source, python_text, read_text
from consensus_lab.user_code.user_modules import load_module
from tests.cli.test_commands import invoke
from tests.course.work.students import found_in

IN_CHINESE = 'def seat():\n    """发送请求"""\n    座位 = "靠窗"\n    return 座位\n'
IN_FRENCH = 'def seat():\n    """Réserver"""\n    côté = "fenêtre"\n    return côté\n'
SAVED = [
    ("", IN_CHINESE, "utf-16"),
    ("# coding: gbk\n", IN_CHINESE, "gbk"),
    ("#!/usr/bin/env python\n# -*- coding: big5 -*-\n", IN_CHINESE.replace("发送请求", "請求"), "big5"),
    ("# coding: gbk\n", IN_CHINESE, "utf-8-sig"),
    ("# coding: gbk\n", IN_CHINESE, "utf-16"),
    ("# coding: ascii\n", IN_FRENCH, "utf-8"),
    ("# coding: utf-16\n", IN_FRENCH, "utf-8"),
    ("# coding: hex\n", IN_FRENCH, "utf-8"),
    ("# coding: unknown\n", IN_FRENCH, "utf-8"),
    ("# 作者\n# coding: gbk\n", IN_CHINESE, "gbk"),
]


@pytest.mark.parametrize(("declaration", "code", "encoding"), SAVED)
def test_every_reader_of_python_files_sees_the_same_code(tmp_path, declaration, code, encoding):
    file = tmp_path / "ada.py"
    file.write_text(declaration + code, encoding, newline="\r\n")
    with zipfile.ZipFile(tmp_path / "pack.zip", "w") as archive:
        archive.write(file, "exercise.py")
        archive.writestr(ABOUT, f'{{"format": "{FORMAT}", "version": {ONE_LESSON}, "student": "Ada"}}')

    text = read_text(file)
    assert text.endswith(code)
    assert found_in(file).rows[0]["text"] == text
    assert found_in(tmp_path / "pack.zip").rows[0]["text"] == text
    function = load_module(file).seat
    assert f'"{function()}"' in code
    assert inspect.getsource(function) == code


@pytest.mark.parametrize("declaration", ["", "# coding: utf-8\n", "# coding: unknown\n"])
@pytest.mark.parametrize(("word", "encoding"), [("发送请求", "gbk"), ("déjà", "cp1252"), ("Ayşe", "cp1254")])
def test_stray_bytes_do_no_harm_in_comments_and_strings(tmp_path, declaration, word, encoding):
    code = f'def same():  # {word}\n    """{word}"""\n    return "{word}" == f"{word}", r"{word}" != "", b"\\xff"\n'
    file = tmp_path / "ada.py"
    file.write_text(declaration + code, encoding)
    assert load_module(file).same() == (True, True, b"\xff")
    assert portable_text(file).encode(errors="surrogateescape") == file.read_bytes()


PIECES = [b"# coding: ", b"gbk", b"utf-7", b"utf-16", b"idna", b"+2AA-", b"\n", b"\r", b"\xef\xbb\xbf", b"\xff\xfe"]


@given(st.lists(st.sampled_from(PIECES) | st.binary(max_size=4), max_size=8).map(b"".join))
def test_a_copy_of_any_python_file_has_the_same_text(data):
    """A sweep grades such a copy, and so does the browser."""
    text = python_text(data)
    assume("\0" not in text and not text.startswith("\N{BYTE ORDER MARK}"))  # These would look like another encoding.
    assert python_text(python_source(data)) == text


# -- a student's answers -----------------------------------------------------------------------------------------------

PING = find_lesson("ping")
BLANK = 'raise NotImplementedError("Which message goes to self.server?")'
HARMLESS = '"""发送请求"""; ctx.send(self.server, Request(seat))  # 座位'
WITH_A_CHINESE_NAME = "请求 = Request(seat); ctx.send(self.server, 请求)"
WITH_A_BACKSLASH = 'note = "診"; ctx.send(self.server, Request(seat))'  # In GBK, that character ends with a backslash.


@pytest.fixture
def book(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return start(PING, Path("ada"))


def answer(book, code, encoding="gbk", first_line=""):
    book.exercise.write_text(first_line + PING.read("exercise.py").replace(BLANK, code), encoding)


def swept():
    """The output of a sweep, and its only row."""
    output = invoke("sweep", "submissions", ".", "--workers", "1", "--csv", "grades.csv").output
    (row,) = csv.DictReader(Path("grades.csv").read_text("utf-8-sig").splitlines())
    return output, row


@pytest.mark.long
def test_an_exercise_in_gbk_earns_the_same_points_alone_and_in_a_class(book):
    answer(book, HARMLESS)
    assert "2 of 9 points" in invoke("grade", "ada", "--strict").output
    assert float(swept()[1]["score"]) == 2


@pytest.mark.long
@pytest.mark.parametrize("code", [WITH_A_CHINESE_NAME, WITH_A_BACKSLASH], ids=["name", "backslash"])
def test_a_file_that_then_does_not_parse_is_not_judged(book, code):
    answer(book, code)
    cause = "The encoding of exercise.py is not UTF-8"
    graded = invoke("grade", "ada")
    assert (graded.exit_code, cause in graded.output) == (3, True), graded.output
    output, row = swept()
    assert row["score"] == ""
    assert cause in output.partition("To decide:")[2]
    assert cause in invoke("learn", "pack", "ada", "Ada").output


@pytest.mark.long
def test_a_stray_name_outside_of_all_exercises_costs_nothing_and_is_explained(book):
    book.exercise.write_bytes((PING.read("solution.py") + "\n\n变量 = 1\n").encode("gbk"))
    output = " ".join(invoke("grade", "ada").output.split())
    assert "9 of 9 points" in output
    assert "The encoding of exercise.py is not UTF-8" in output


@pytest.mark.long
def test_the_same_holds_for_a_module_of_the_student(book):
    answer(book, "ctx.send(self.server, request_for(seat))", first_line="from helpers import request_for\n")
    Path("ada/helpers.py").write_text("def request_for(座位): ...\n", "gbk")
    output, row = swept()
    assert row["score"] == ""
    assert "The encoding of helpers.py is not UTF-8" in output


@pytest.mark.long
def test_an_ordinary_mistake_beside_an_escape_is_still_judged(book):
    answer(book, r'ctx.send(self.server, b"\xff"', "utf-8")
    assert float(swept()[1]["score"]) == 0


@pytest.mark.parametrize(("word", "encoding"), [("发送请求", "gbk"), ("déjà", "cp1252"), ("José", "mac_roman")])
def test_a_pass_from_the_time_of_guessing_holds_until_the_code_changes(book, word, encoding):
    code = f'"""{word}"""; ctx.send(self.server, Request(seat))'
    answer(book, code, "utf-8")
    book.remember(passed=["SendingCaller"], versions=book.versions)  # Those releases saw the right letters.
    answer(book, code, encoding)
    assert book.passed == {"SendingCaller"}
    answer(book, code.replace("(seat)", "(0)"), encoding)
    assert not book.passed


def test_a_pack_keeps_the_stray_bytes_when_it_adds_the_name_of_the_lesson(book):
    data = "class SendingCaller:\n    座位 = 1\n".encode("gbk")
    book.exercise.write_bytes(data)
    packed = answers_in(book)["exercise.py"]
    assert packed.startswith(b"# Lesson 00_ping")
    assert packed.endswith(data)


def with_the_server_answered(folder) -> Workbook:
    book = start(PING, Path(folder))
    text = book.text
    begin, end = class_block(text, "BookingServer")
    server = text[begin:end].replace("raise NotImplementedError", "print")
    book.write(text[:begin] + server + text[end:])
    return book


def test_a_merge_is_refused_if_it_would_lose_stray_bytes(book):
    answer(book, HARMLESS)
    before = book.exercise.read_bytes()
    with pytest.raises(BadInput, match="save the file with the UTF-8 encoding"):
        take_answers(book, with_the_server_answered("other"), [])
    assert book.exercise.read_bytes() == before


def test_a_merge_takes_an_imported_answer_unless_its_stray_bytes_break_it(book):
    ours = with_the_server_answered("ours")
    answer(book, WITH_A_CHINESE_NAME)
    before = ours.exercise.read_bytes()
    with pytest.raises(BadInput, match="cannot be merged"):
        take_answers(ours, book, [])
    assert ours.exercise.read_bytes() == before
    answer(book, HARMLESS)
    take_answers(ours, book, [])
    assert "ctx.send(self.server, Request(seat))" in ours.text
    assert book.exercise.read_bytes() in [file.read_bytes() for file in ours.backups.iterdir()]


def test_a_merged_file_is_in_the_encoding_that_it_declares(book):
    answer(book, WITH_A_CHINESE_NAME, first_line="# coding: gbk\n")
    take_answers(book, with_the_server_answered("other"), [])
    assert WITH_A_CHINESE_NAME in read_text(book.exercise)
    assert "print(" in book.text
