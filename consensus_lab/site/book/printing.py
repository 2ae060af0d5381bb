"""Prints the book with Chromium, which draws the boards just as the site shows them."""

import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Collection
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab.installation import install_command
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import tr
from consensus_lab.net.platforms.processes import end_group, start_group
from consensus_lab.site.chapters import chapters
from consensus_lab.site.edition import CHINESE
from consensus_lab.site.sources import BuildFailed

if TYPE_CHECKING:
    from consensus_lab.site.book.galley import Position

BROWSERS = (
    "google-chrome",
    "chromium",
    "chromium-browser",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    "C:/Program Files (x86)/Microsoft/Edge/Application/msedge.exe",
)
FLAGS = ("--headless", "--disable-background-networking", "--no-pdf-header-footer", "--font-render-hinting=none")
BOOK = "book.pdf"
BOOK_LINK_MARKER = "<!-- book -->"
"""Marks the place on the home page for the link to the book."""
MILLIMETERS_PER_POINT = 25.4 / 72
MOST_MINUTES = 20  # the time limit for one print
POLL_SECONDS = 0.5  # the seconds between two checks of whether the PDF is complete


def printer() -> str:
    """Return the path of a browser that can print the book. Raises BuildFailed if anything needed is missing."""
    if not all(map(find_spec, ("bs4", "pypdf"))):
        raise BuildFailed(f"the book needs Beautiful Soup and pypdf: {install_command('book')}")
    for name in BROWSERS:
        if browser := shutil.which(name):
            return browser
    raise BuildFailed("the book is printed by Chrome or Chromium, version 131 or newer; install one of them")


def add_books(site: Path, address: str = "", only: Collection[str] = ()) -> None:
    """Put the book beside the home page of each language, and link to it there.

    `address` is the URL of the published site, if it is known. `only` may select some chapters.
    """
    from consensus_lab.site.book.manuscript import manuscript  # It imports libraries of the optional extra `book`.

    chosen = [chapter for chapter in chapters() if not only or chapter.page in only]
    if not chosen:
        raise BuildFailed("a book needs at least one chapter")
    for language_code, folder in (("en", ""), (CHINESE, f"{CHINESE}/")):
        address_of_edition = f"{address.rstrip('/')}/{folder}" if address else ""
        with speaking(language_code):
            html = manuscript(site / folder, chosen, address_of_edition)
            link = f'<p><a href="{BOOK}">{tr("The book, as a PDF")}</a></p>'
        _print_with_numbers(html, site / folder / BOOK)
        home = site / folder / "index.html"
        home.write_text(home.read_text(encoding="utf-8").replace(BOOK_LINK_MARKER, link), encoding="utf-8")


def _print_with_numbers(html: str, book: Path) -> None:
    """Print the book with its page breaks, and with the page numbers of its index and of its references filled in.

    Chromium cannot tell us where an anchor is, but a PDF can, so we print three times. The first print is a galley,
    from which we choose the page breaks. The second is a draft, from which we read the page numbers. Inserting the
    numbers must not move any text to another page, so that they are still right in the third print. Raises BuildFailed
    if it does.
    """
    from consensus_lab.site.book.galley import Galley  # It imports libraries of the optional extra `book`.

    galley = Galley(html)
    _print(galley.html(), book, "--disable-pdf-tagging")  # Only the last print needs tags for screen readers.
    draft = galley.paginated(anchor_positions(book))
    _print(draft, book, "--disable-pdf-tagging")
    positions = anchor_positions(book)
    printed_numbers: dict[str, int] = {}

    def with_page_number(opening_tag: re.Match[str]) -> str:
        anchor = opening_tag["anchor"]
        if anchor not in positions:
            raise BuildFailed(f"the book wants the page number of #{anchor}, which is not printed")
        printed_numbers[anchor] = positions[anchor].page_number
        return f"{opening_tag[0]}{printed_numbers[anchor]}"

    numbered_html = re.sub(r'data-page-of="(?P<anchor>[^"]+)"[^>]*>', with_page_number, draft)
    _print(numbered_html, book, "--generate-pdf-document-outline")
    final_positions = anchor_positions(book)
    for anchor, number in printed_numbers.items():
        actual_number = final_positions[anchor].page_number
        if actual_number != number:
            raise BuildFailed(f"the book says that #{anchor} is on page {number}, but it has moved to {actual_number}")


def anchor_positions(book: Path) -> dict[str, Position]:
    """Return the position of each anchor that a PDF links to."""
    from pypdf import PdfReader

    from consensus_lab.site.book.galley import Position

    reader = PdfReader(book)
    positions = {}
    for name, destination in reader.named_destinations.items():
        page_index = reader.get_destination_page_number(destination) or 0
        # A PDF measures in points, upward from the bottom of the page.
        points_from_top = reader.pages[page_index].mediabox.height - float(destination.top or 0)
        positions[name.removeprefix("/")] = Position(page_index + 1, points_from_top * MILLIMETERS_PER_POINT)
    return positions


def _print(html: str, book: Path, extra_flag: str) -> None:
    """Print HTML into the PDF file `book`, with one more flag for the browser. Raises BuildFailed."""
    page = book.with_suffix(".html").absolute()
    page.write_text(html, encoding="utf-8")
    book.unlink(missing_ok=True)
    is_root = hasattr(os, "geteuid") and os.geteuid() == 0
    sandbox_flags = ["--no-sandbox"] if is_root else []  # Chromium refuses to start as root with its sandbox.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        command = [printer(), *FLAGS, extra_flag, *sandbox_flags, f"--user-data-dir={profile}"]
        command += [f"--print-to-pdf={book}", page.as_uri()]
        errors = _run_until_printed(command, book)
    page.unlink()
    if not _is_complete(book):
        book.unlink(missing_ok=True)
        raise BuildFailed(f"{command[0]} has not printed the book:\n{errors[-1000:]}")


def _run_until_printed(command: list[str], book: Path) -> str:
    """Run the browser until it exits or the PDF is complete. Return a text that may explain why the PDF is missing.

    On macOS, Chrome can write the file and then never exit, so we watch the file as well as the process.
    """
    with start_group(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as browser:
        try:
            for _ in range(int(MOST_MINUTES * 60 / POLL_SECONDS)):
                with suppress(subprocess.TimeoutExpired):
                    stderr = browser.communicate(timeout=POLL_SECONDS)[1]
                    return stderr.decode(errors="replace")
                if _is_complete(book):
                    return ""
            return f"it did not finish within {MOST_MINUTES} minutes"
        finally:
            end_group(browser)


def _is_complete(book: Path) -> bool:
    return book.exists() and book.read_bytes().rstrip().endswith(b"%%EOF")
