"""The book: contents with true page numbers, figures as strips, and the answers at the end."""

import re
import shutil
import unicodedata

import pytest
from bs4 import BeautifulSoup
from pypdf import PdfReader

from consensus_lab.site.book import printing
from consensus_lab.site.book.manuscript import manuscript, strip, widget_strip
from consensus_lab.site.build import build
from consensus_lab.site.chapters import chapters
from consensus_lab.site.sources import BuildFailed
from tests.conftest import needs


def test_a_strip_shows_the_question_and_a_later_round():
    panels = BeautifulSoup(strip("voting/ballots"), "html.parser").select(".strip > div")
    assert len({str(panel.svg) for panel in panels}) == 3
    assert [panel.em.text.endswith("?") for panel in panels].index(True) < 2


def test_a_slider_is_printed_in_three_positions():
    panels = BeautifulSoup(widget_strip("one-call"), "html.parser").select(".strip > div")
    assert len({panel.b.text for panel in panels}) == len({str(panel.svg) for panel in panels}) == 3


def test_without_a_browser_the_build_says_so_at_once(tmp_path, monkeypatch):
    monkeypatch.setattr(printing, "BROWSERS", ())
    with pytest.raises(BuildFailed, match="Chrome or Chromium"):
        build(tmp_path, book=True)


@pytest.mark.long
def test_answers_move_to_the_end_and_no_link_is_left_dangling(site):
    chosen = [chapter for chapter in chapters() if chapter.page in ("tree", "sessions")]
    book = BeautifulSoup(manuscript(site, chosen, "https://example.org/course/"), "html.parser")
    assert not book.select("trace-player, board-widget, details.tip, .write-first, button")
    assert "def next_version" in book.select_one("#answers").text
    assert "def next_version" not in book.select_one("#tree").text
    links = {link["href"] for link in book.select("a[href]:not([href^=http])")}
    assert "#sessions" in links
    assert links <= {f"#{element['id']}" for element in book.select("[id]")}


@pytest.mark.long
@pytest.mark.parametrize("edition", ["", "zh"], ids=["en", "zh"])
@pytest.mark.sample("zh")
def test_both_books_are_linked_and_printed_with_true_page_numbers(site, tmp_path, monkeypatch, edition):
    """A book takes two starts of Chromium, so each case prints only its own."""
    needs("chromium")
    unused = shutil.ignore_patterns("*.js", "*.json", "*.wasm", "*.txt", "laboratory", "lesson-*")
    copy = shutil.copytree(site, tmp_path / "course", ignore=unused)
    book, wanted, really_print = copy / edition / "book.pdf", {}, printing._print_with_numbers
    monkeypatch.setattr(printing, "_print_with_numbers", lambda html, file: wanted.update({file: html}))
    printing.add_books(copy, only=["consistency"])
    assert set(wanted) == {copy / "book.pdf", copy / "zh" / "book.pdf"}
    assert all('href="book.pdf"' in file.with_name("index.html").read_text("utf-8") for file in wanted)
    really_print(wanted[book], book)
    pages = [unicodedata.normalize("NFKC", page.extract_text()) for page in PdfReader(book).pages]
    footer, chapter, first, answers = map(int, re.findall(r"\d+", pages[1]))
    assert (first, footer) == (3, 2)
    assert [number for number, page in enumerate(pages, 1) if f"A{chapter}.1" in page][1:] == [answers]
