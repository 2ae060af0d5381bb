"""Chinese characters take two columns, and a line may end after any of them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from wcwidth import wcswidth

from consensus_lab.board.text import width_of
from consensus_lab.language.line_breaks import CLOSING, beginning, columns, lines, summary_line

STORY = "提议者不问“你愿意接受 red 吗？”，而是问“你愿意参加提案编号 1.p1 吗？你到现在接受过什么？”"
TEXTS = st.text(st.sampled_from("提议者，。（）“” ab1.-é")).map(lambda text: " ".join(text.split()))


@pytest.mark.parametrize("text", ["สมศักดิ์", "Jose\u0301", "שָׁלוֹם", "김민준", "p1 ──► p2 ✓ 🐘", STORY])
def test_a_text_is_as_wide_as_wcwidth_says(text):
    assert columns(text) == width_of(text) == wcswidth(text)


def test_lines_are_filled():
    assert lines(STORY, 40) == [
        "提议者不问“你愿意接受 red 吗？”，而是问",
        "“你愿意参加提案编号 1.p1 吗？你到现在接",
        "受过什么？”",
    ]


@given(TEXTS, st.integers(8, 40))
def test_no_line_is_too_long_and_nothing_is_lost(text, width):
    found = lines(text, width)
    assert all(columns(line) <= width for line in found)
    assert "".join(found).replace(" ", "") == text.replace(" ", "")


def test_no_line_begins_with_a_closing_sign():
    assert not any(line[0] in CLOSING for width in range(12, 60) for line in lines(STORY, width))


@pytest.mark.parametrize("word", ["“Vote”.", "/locks…007", "doesn’t"])
def test_a_quotation_mark_or_an_ellipsis_does_not_split_a_word(word):
    assert lines(f"a {word}", len(word) + 1) == ["a", word]


@pytest.mark.parametrize(("text", "width", "fits"), [("abc", 2, "ab"), ("选定 red", 4, "选定"), ("选定 red", 3, "选")])
def test_the_beginning_of_a_text(text, width, fits):
    assert beginning(text, width) == fits


@pytest.mark.parametrize(
    ("docstring", "summary"),
    [
        (f"{'A long line. ' * 6}\n    It goes on.\n\n    More.", f"{'A long line. ' * 6}It goes on."),
        ("A short line.\n    Another one.", "A short line."),
        (None, ""),
    ],
)
def test_the_summary_of_a_docstring_is_its_first_line_before_it_was_wrapped(docstring, summary):
    assert summary_line(docstring) == summary
