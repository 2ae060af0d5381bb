"""Text that is not saved as UTF-8: which encoding is guessed, and that every command reads the same Python code."""

import inspect
import zipfile
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.language.legacy_encodings import guess_text
from consensus_lab.scenarios.user_files import python_source, python_text, read_text
from consensus_lab.scenarios.user_modules import load_module
from consensus_lab.work.packs import ABOUT, FORMAT, ONE_LESSON
from tests.cli.test_commands import invoke
from tests.work.students import found_in

CHINESE = [
    "张伟", "李娜", "王玥", "陶喆", "陳偉", "欧阳倩", "阿依·古丽", "Email地址", "计科A班", "QQ号", "2026—2027学年", "√",
    "学号，姓名",
]  # fmt: skip
WESTERN = [
    "José", "Müller", "ÉVRARD Paul", "Élise", "N°", "Conceição", "CONCEIÇÃO", "O’Brien", "Muñoz", "María", "Zoë", "Åsa",
    "Søren", "Jääskeläinen", "Weiß", "François", "Ángel", "Özil", "Hélène", "2026–2027", "Núñez",
]  # fmt: skip


@given(st.lists(st.sampled_from(CHINESE), min_size=1, max_size=5))
def test_any_chinese_cells_are_read_from_gbk(cells):
    text = ",".join(cells)
    assert guess_text(text.encode("gbk")) == (text, "GBK")


@given(st.lists(st.sampled_from(WESTERN), min_size=1, max_size=5))
def test_any_western_cells_are_read_from_the_encoding_of_windows(cells):
    text = ";".join(cells)
    assert guess_text(text.encode("cp1252")) == (text, "Windows-1252")


@given(st.lists(st.sampled_from(WESTERN), min_size=4, max_size=8, unique=True))
def test_a_few_western_names_are_enough_to_recognize_a_mac(cells):
    text = ";".join(cells)
    assert guess_text(text.encode("mac_roman")) == (text, "Mac Roman")


@pytest.mark.parametrize("name", ["José", "Müller", "María", "Muñoz", "Roselló"])
def test_one_name_often_is_enough(name):
    assert guess_text(name.encode("mac_roman")) == (name, "Mac Roman")


@pytest.mark.parametrize(
    "data",
    [
        "Мария Иванова\nАнна Петрова".encode("cp1251"),
        "Paweł Wójcik\nMichał Dąbrowski".encode("cp1250"),
        "山田太郎\n佐藤花子".encode("shift_jis"),
        "José\nMüller\nZoë\nSøren\n".encode() + b"\xe9",
        "Ada".encode("utf-16-le"),
    ],
)
def test_other_encodings_are_not_mistaken_for_these(data):
    assert guess_text(data) is None


# -- Python files ------------------------------------------------------------------------------------------------------

IN_CHINESE = 'def seat():\n    """发送请求"""\n    座位 = "靠窗"\n    return 座位\n'
IN_FRENCH = 'def seat():\n    """Réserver"""\n    côté = "fenêtre"\n    return côté\n'
SAVED = [
    ("", IN_CHINESE, "gbk"),
    ("", IN_CHINESE, "utf-16"),
    ("", IN_FRENCH, "cp1252"),
    ("# coding: gbk\n", IN_CHINESE, "gbk"),
    ("#!/usr/bin/env python\n# -*- coding: big5 -*-\n", IN_CHINESE.replace("发送请求", "請求"), "big5"),
    ("# coding: utf-8\n", IN_CHINESE, "gbk"),
    ("# coding: gbk\n", IN_CHINESE, "utf-8-sig"),
    ("# coding: gbk\n", IN_CHINESE, "utf-16"),
    ("# coding: ascii\n", IN_FRENCH, "utf-8"),
    ("# coding: utf-16\n", IN_FRENCH, "utf-8"),
    ("# coding: hex\n", IN_FRENCH, "utf-8"),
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


PIECES = [b"# coding: ", b"gbk", b"utf-7", b"utf-16", b"idna", b"+2AA-", b"\n", b"\r", b"\xef\xbb\xbf", b"\xff\xfe"]


@given(st.lists(st.sampled_from(PIECES) | st.binary(max_size=4), max_size=8).map(b"".join))
def test_a_copy_of_any_python_file_has_the_same_text(data):
    """A sweep grades such a copy, and so does the browser."""
    assert python_text(python_source(data)) == python_text(data)


@pytest.mark.long
def test_an_exercise_in_gbk_earns_the_same_points_alone_and_in_a_class(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    invoke("learn", "start", "00_ping", "lesson")
    blank = 'raise NotImplementedError("Which message goes to self.server?")'
    answer = '"""发送请求"""; 请求 = Request(seat); ctx.send(self.server, 请求)'
    Path("ada.py").write_text(Path("lesson/exercise.py").read_text("utf-8").replace(blank, answer), "gbk")
    assert "2 of 9 points" in invoke("grade", "ada.py", "--strict").output
    assert "2/9" in invoke("sweep", "submissions", "ada.py", "--workers", "1").output
