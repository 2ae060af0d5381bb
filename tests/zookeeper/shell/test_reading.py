"""A script means the same however it was saved, and a line has the words that zkCli finds in it."""

from io import BytesIO

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.shell.usage import script_lines, words_of


@pytest.mark.parametrize("saved", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
def test_a_script_from_windows_is_read_as_it_was_written(saved: str):
    lines = script_lines(BytesIO("create /a grüß€上\r\nls /".encode(saved)))
    assert [words_of(line) for line in lines] == [["create", "/a", "grüß€上"], ["ls", "/"]]


def test_a_line_in_an_unknown_encoding_is_named():
    with pytest.raises(BadInput, match="line 2 of the script is not UTF-8"):
        list(script_lines(BytesIO(b"ls /\ncreate /\xfc\n")))


def test_a_line_is_given_before_the_next_one_is_read():
    script = BytesIO(b"ls /\nls /a\n")
    assert next(script_lines(script)) == "ls /"
    assert script.read() == b"ls /a\n"


@given(st.lists(st.text("xü# \t'\\")))
def test_any_text_in_quotes_is_one_word(words: list[str]):
    assert words_of(" ".join(f'"{word}"' for word in words)) == words


@given(st.text("xü#{:'\"\\"))
def test_quotes_and_backslashes_inside_a_word_are_kept(rest: str):
    assert words_of(f"set /a x{rest}") == ["set", "/a", f"x{rest}"]
