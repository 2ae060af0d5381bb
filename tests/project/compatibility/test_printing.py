"""Printing the book comes to an end, although Chrome on macOS may write the PDF and then never exit."""

import shlex
import sys
from pathlib import Path

import psutil
import pytest

from consensus_lab.site.book import printing
from consensus_lab.site.sources import BuildFailed

pytestmark = pytest.mark.long

WHOLE, HALF = b"%PDF-1.4 pages\n%%EOF\n", b"%PDF-1.4 pa"
BROWSER = """
import pathlib, signal, sys
book = next(word for word in sys.argv if word.startswith("--print-to-pdf=")).partition("=")[2]
pathlib.Path(book).write_bytes({written!r})
{then}
"""


@pytest.fixture
def print_with(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Prints with a browser that writes these bytes and then runs this code. The browser must be gone afterwards."""

    def printed(written: bytes, then: str) -> bytes:
        command = shlex.join([sys.executable, "-c", BROWSER.format(written=written, then=then)])
        browser.write_text(f'#!/bin/sh\nexec {command} "$@"\n')  # A path after #! could not have a space.
        browser.chmod(0o755)
        printing._print("<p>text", tmp_path / "book.pdf", "--flag")
        return (tmp_path / "book.pdf").read_bytes()

    browser, before = tmp_path / "browser", set(psutil.Process().children())
    monkeypatch.setattr(printing, "BROWSERS", (str(browser),))
    yield printed
    assert set(psutil.Process().children()) <= before
    assert not (tmp_path / "book.html").exists()


@pytest.mark.parametrize("then", ["", "signal.pause()"])
def test_a_whole_book_is_taken_whether_or_not_the_browser_ends(print_with, then: str):
    assert print_with(WHOLE, then) == WHOLE


def test_a_browser_that_never_finishes_is_ended(print_with, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(printing, "MOST_MINUTES", 0.01)
    with pytest.raises(BuildFailed, match=r"has not printed the book:\nit did not finish within 0\.01 minutes"):
        print_with(HALF, "signal.pause()")


def test_half_a_book_is_refused_with_the_words_of_the_browser(print_with, tmp_path: Path):
    with pytest.raises(BuildFailed, match="has not printed the book:\nout of memory"):
        print_with(HALF, "sys.exit('out of memory')")
    assert not (tmp_path / "book.pdf").exists()
