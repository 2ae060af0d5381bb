"""A teacher's comments in a lesson's Markdown files stay with her."""

from pathlib import Path

import pytest

from consensus_lab.course.work.folders import refresh_authors_copy
from consensus_lab.grading.authoring import kits
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.markdown_comments import bytes_without_comments, without_comments
from consensus_lab.grading.workbook import start
from consensus_lab.language.bad_input import BadInput
from consensus_lab.site.handouts import MARKER_KINDS, page
from consensus_lab.site.linked_files import contents_of
from consensus_lab.site.pages import KINDS
from consensus_lab.site.workbench.data import described
from tests.course.steps.own_lesson import append, edit
from tests.course.steps.own_lesson import lesson as lesson


@pytest.mark.parametrize(
    ("text", "rest"),
    [
        ("a <!-- x --> b <!-- y -->c\n", "a  b c\n"),
        ("<!-- x -->\n\n# Title\n", "# Title\n"),
        ("a\r\n  <!-- x\r\n\r\ny -->\r\nb\r\n", "a\r\nb\r\n"),
        ("a\n<!--\n```\nx\n```\n-->\nb\n", "a\nb\n"),
        ("1. Task\n\n    <!-- x -->\n    More\n", "1. Task\n\n    More\n"),
        ("!!! note\n\n    <!-- x -->\n", "!!! note\n\n"),
        ("a\n    <!-- x -->\n", "a\n"),
        ("one ` tick\n\n<!-- x -->\n\nand ` more", "one ` tick\n\n\nand ` more"),
        ("one ` tick\n<!-- `x` -->\n", "one ` tick\n"),
        ("```\ncode\n```\n<!-- x -->\n```\ncode\n```\n", "```\ncode\n```\n```\ncode\n```\n"),
        ("```\nnever closed\n<!-- x -->\n", "```\nnever closed\n"),
        ("a\n\n<!-- never closed\nx\n", "a\n\n"),
        ("a\n<!-- card: the answer is 3 -->\n", "a\n"),
    ],
)
def test_a_comment_is_removed(text: str, rest: str):
    assert without_comments(text) == rest


@pytest.mark.parametrize(
    "text",
    [
        "```html\n<!-- x -->\n```\n",
        "~~~\r\n<!-- x -->\r\n~~~\r\n",
        "````\n```\n<!-- x -->\n```\n````",
        "1. Task\n\n    ```\n    <!-- x -->\n    ```\n",
        "> ```\n> <!-- x -->\n> ```\n",
        "So:\n\n    a\n    <!-- x -->\n",
        "- Task\n\n        <!-- x -->\n",
        "Write `<!-- x -->` or ``a`<!-- y -->``, or \\<!-- z -->.",
        "An arrow <!-- is no comment.",
        "<!-- begin card three-phase-commit quorum -->\nA card\n<!-- end card -->\n<!-- card: paxos -->\n",
    ],
)
def test_code_and_the_markers_of_cards_stay(text: str):
    assert without_comments(text) == text


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "gbk"])
def test_a_file_keeps_its_encoding(encoding: str):
    mark = "\ufeff" if encoding == "utf-16-be" else ""
    data = f"{mark}<!-- 答案 -->\r\n# 投票\r\n".encode(encoding)
    assert bytes_without_comments(data) == f"{mark}# 投票\r\n".encode(encoding)


def test_no_route_hands_out_a_comment(lesson: Lesson, monkeypatch: pytest.MonkeyPatch):
    append(lesson, "README.md", "\n[More](notes/more.MD)\n\n<!-- trace: paxos/one-proposer -->\n")
    for name in ("README.md", "README.zh.md", "hints.md", "notes/more.MD"):
        append(lesson, name, "\nText\n\n<!-- note: private -->\n")
    monkeypatch.setattr(kits, "require_ready", lambda lessons: None)
    kits.github_repository(lesson, Path("repository"), package="consensus-lab")
    refresh_authors_copy(start(lesson, Path("student")))
    files = [*Path("student").rglob("*.*"), *Path("repository").rglob("*.*")]
    assert not [file for file in files if file.suffix.lower() == ".md" and b"<!--" in file.read_bytes()]
    assert b"private" not in contents_of(lesson, "notes/more.MD")
    assert "private" not in page(lesson) + str(described(lesson))
    assert "<!-- trace: paxos/one-proposer -->" in page(lesson)  # The site replaces it with a figure.


def test_a_lessons_page_keeps_every_kind_of_marker():
    assert set(KINDS) == MARKER_KINDS


def test_a_copy_that_still_has_the_comments_is_not_outdated(lesson: Lesson, monkeypatch: pytest.MonkeyPatch):
    append(lesson, "README.md", "\n<!-- private -->\n")
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr("consensus_lab.grading.lessons.bytes_without_comments", lambda data: data)
        book = start(lesson, Path("student"))
        start(lesson, Path("untouched"))
    start(lesson, Path("untouched"))
    readme = Path("student/README.md")
    readme.write_text(readme.read_text("utf-8") + "My note\n", "utf-8")
    assert book.given_files.outdated == ()
    readme.write_text(readme.read_text("utf-8").replace("My note", "<!-- My note -->"), "utf-8")
    edit(lesson, "README.md", "private", "reworded")
    assert book.given_files.outdated == ()
    with pytest.raises(BadInput, match=r"your own README\.md"):
        start(lesson, Path("student"))
    append(lesson, "README.md", "A correction\n")
    assert book.given_files.outdated == ("README.md",)
    assert "My note" in book.update_files()["README.md"].read_text("utf-8")
