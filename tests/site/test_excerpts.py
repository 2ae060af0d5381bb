"""Code and terms on a page: comments speak the page's language, and a term is marked once."""

import ast
import re

import pytest
from markdown import markdown

from consensus_lab.language.catalogue import speaking
from consensus_lab.language.comments import with_translated_comments
from consensus_lab.site.browser.edited_rules import failure_text, probe_changes
from consensus_lab.site.chapters import chapters
from consensus_lab.site.excerpts import excerpt
from consensus_lab.site.sources import SOURCES
from tests.language.sentences.english_of_excerpts import shown_code

SOURCE = re.compile(r"<!-- source: (\S+) (\S+) -->")
FENCED = re.compile(r"^ *```(\w*)[^\n]*\n(.*?)^ *```$", re.DOTALL | re.MULTILINE)
PROSE = re.compile(r'""".*?"""|# [^\n]*', re.DOTALL)


def chapters_in(folder: str) -> dict[str, str]:
    texts = {each.page: (SOURCES / folder / f"{each.page}.md").read_text("utf-8") for each in chapters()}
    return {page: SOURCE.sub(lambda found: excerpt(*found.groups()), text) for page, text in texts.items()}


@pytest.mark.long
def test_the_python_of_a_chinese_chapter_has_no_english_comment():
    with speaking("zh"):
        pages = chapters_in("zh")
    blocks = [code for text in pages.values() for kind, code in FENCED.findall(text) if kind == "python"]
    comments = [part for code in blocks for text in PROSE.findall(code) for part in text.split("\n\n")]
    assert len(comments) > 50
    assert [text for text in comments if text.isascii() and re.search(r"[a-z]+ [a-z]+ [a-z]+", text)] == []


@pytest.mark.long
def test_translation_leaves_the_code_as_it_is():
    def bare() -> list[str]:
        blocks = (FENCED.search(excerpt(*marker))[2] for marker in shown_code())
        return [re.sub(r"(?s)\"{3}.*?\"{3}|'{3}.*?'{3}", "", ast.unparse(ast.parse(code))) for code in blocks]

    english = bare()
    with speaking("zh"):
        assert bare() == english
        assert "你的规则" in failure_text("a1's rule accept raised KeyError on Accept: 1 (your rule, line 2)")


def test_a_comment_is_translated_whole_and_a_string_is_not():
    code = 'def f():\n    """One.\n\n    Two\n    lines.\n    """\n    # a long\n    # comment\n    return "a # b"  # c'
    wanted = 'def f():\n    """ONE.\n\n    TWO LINES.\n    """\n    # A LONG COMMENT\n    return "a # b"  # C'
    assert (with_translated_comments(code, str.upper), with_translated_comments(code)) == (wanted, code)


def test_a_translated_docstring_hides_no_deleted_line_from_the_check():
    edited = ast.parse('def f():\n    """一"""\n    b()').body
    assert ("f", 3) in probe_changes("f", 'def f():\n    """One"""\n    a()\n    b()', edited)


@pytest.mark.parametrize(("term", "meaning"), [("ballots", "A number"), ("提案编号", "提案编号：一个数")])
def test_a_term_is_marked_once_in_a_section_and_never_in_a_heading(term, meaning):
    section = f"## A {term}\n\n[{term}](x) *first {term}* and {term}.\n\n- ballot\n\n"
    glossary = f"*[ballot]: {meaning}\n*[ballots]: {meaning}"
    page = markdown(section * 2 + glossary, extensions=["toc", "consensus_lab.site.terms"])
    assert (page.count("<abbr"), page.count("first <abbr")) == (2, 2)
    assert re.sub("<.*?>", "", page) == re.sub("<.*?>", "", markdown(section * 2))
