"""Measures the chapters of the manuscript, and writes the page breaks that `pagination` chooses into their HTML.

A galley is a trial print in which the text runs on without page breaks. Each block of a chapter has an anchor, and the
PDF records where its anchors are, so the distance between two anchors is the height of a block.
"""

from collections.abc import Iterator, Mapping
from itertools import count, pairwise
from typing import NamedTuple

from bs4 import BeautifulSoup, Tag

from consensus_lab.site.book.citations import FIGURES
from consensus_lab.site.book.pagination import FORBIDDEN, Block, Break, Content, Figure, book_breaks

SHEET_HEIGHT = 5000
"""The height of a chapter's page in the galley, in millimeters. PDF allows little more."""
GALLEY_CSS = (
    f"@page galley {{size: 210mm {SHEET_HEIGHT}mm; margin-block: 0}}"
    "#book > .chapter {page: galley !important}"
    # Drawings and appendices take time to print, and do not affect the heights of the chapters.
    "#book svg *, #book > :is(#answers, #glossary, #bibliography, #index) {display: none}"
)
STAYS_WITH_NEXT = "h1, h2, h3, h4, .chapter-number, .tab, [data-announces=True]"
STAYS_WITH_PREVIOUS = ".moved, .on-the-site, .model-map"
BREAK_COSTS = {
    ".highlight + .language-text": 80.0,  # a program's output
    ".highlight + [data-announces=True]:has(+ .language-text)": 40.0,  # the sentence between a program and its output
    "p + :is(.highlight, .tab, table)": 6.0,
}
"""The cost of beginning a page with an element that belongs to the one before it. The first match counts."""
INSIDE_A_DEFINITION = 15.0
INSIDE_A_PARAGRAPH_OF_CODE = 40.0
"""What it costs in addition to split a listing at an indented line, and where there is no blank line."""
REPEATED_HEADER_HEIGHT = 10.0
"""The room to leave for the header of a table, which the browser repeats if the table continues on another page."""


class _Splitting(NamedTuple):
    """Where a page may end inside a long element."""

    parts: str  # a CSS selector for the parts of the element
    fewest_parts: int  # how many parts must stay together at each end
    cost: float


SPLITTINGS = {
    "ul, ol": _Splitting(":scope > li", fewest_parts=1, cost=2.0),
    "dl": _Splitting(":scope > dt", fewest_parts=1, cost=2.0),
    "table": _Splitting("tbody > tr", fewest_parts=3, cost=15.0),
    ".highlight": _Splitting("code > span", fewest_parts=6, cost=10.0),
}


class Position(NamedTuple):
    """Where an anchor is in a PDF."""

    page_number: int
    depth: float  # millimeters below the top of the page


class _Piece(NamedTuple):
    """The element at which a block or a figure begins."""

    element: Tag
    break_cost: float = 0.0
    is_continuation: bool = False


class _MeasuredChapter(NamedTuple):
    """A chapter's blocks and figures, together with the element of each."""

    content: Content
    block_elements: list[Tag]
    figure_elements: list[Tag]


class Galley:
    """The manuscript of a book, with an anchor on everything that has to be measured."""

    def __init__(self, html: str) -> None:
        self.book = BeautifulSoup(html, "html.parser")
        self.chapters: list[list[_Piece]] = []
        numbers = count()
        for chapter in self.book.select("#book > .chapter"):
            chapter.append(Tag(name="div", attrs={"class": "chapter-end"}))  # It marks the bottom of the last block.
            pieces = list(_pieces_of(chapter))
            for piece in pieces:
                # The ids of lines of code are not unique, because each chapter numbers its own.
                if str(piece.element.get("id", "line-")).startswith("line-"):
                    piece.element["id"] = f"block.{next(numbers)}"
            self.chapters.append(pieces)

    def html(self) -> str:
        """Return the HTML of the trial print."""
        # Chromium records the position of an anchor only if something links to it.
        links = "".join(f'<a href="#{piece.element["id"]}"></a>' for pieces in self.chapters for piece in pieces)
        return str(self.book).replace("</main>", f"</main><style>{GALLEY_CSS}</style>{links}")

    def paginated(self, positions: Mapping[str, Position]) -> str:
        """Return the HTML of the book with its page breaks, given the positions of the anchors in the trial print."""
        measured = []
        previous_page = 0  # the galley's page on which the previous chapter ends
        for pieces in self.chapters:
            tops = [positions[str(piece.element["id"])] for piece in pieces]
            heights = [_distance(top, bottom) for top, bottom in pairwise(tops)]
            *content, end_mark = pieces
            measured.append(_measured(content, heights, pages_before=tops[0].page_number - previous_page - 1))
            previous_page = tops[-1].page_number
            end_mark.element.extract()
        for chapter, breaks in zip(measured, book_breaks([each.content for each in measured]), strict=True):
            _break_into_pages(chapter, breaks)
        return str(self.book)


def _distance(top: Position, bottom: Position) -> float:
    return (bottom.page_number - top.page_number) * SHEET_HEIGHT + bottom.depth - top.depth


def _pieces_of(chapter: Tag) -> Iterator[_Piece]:
    """Yield the figures of a chapter and all the elements with which a page could begin, in their order."""
    must_follow = False
    for element in chapter.find_all(True, recursive=False):
        is_attached = must_follow or element.css.match(STAYS_WITH_PREVIOUS)
        costs = (cost for selector, cost in BREAK_COSTS.items() if element.css.match(selector))
        yield _Piece(element, FORBIDDEN if is_attached else next(costs, 0.0))
        must_follow = element.css.match(STAYS_WITH_NEXT)
        for selector, splitting in SPLITTINGS.items():
            if element.css.match(selector):
                parts = element.select(splitting.parts)
                for index in range(splitting.fewest_parts, len(parts) - splitting.fewest_parts + 1):
                    extra_cost = (
                        _cost_of_splitting_code(parts[index - 1], parts[index]) if _is_line(parts[index]) else 0
                    )
                    yield _Piece(parts[index], splitting.cost + extra_cost, is_continuation=True)


def _is_line(element: Tag) -> bool:
    """Return whether an element is a line of a listing."""
    return element.parent is not None and element.parent.name == "code"


def _cost_of_splitting_code(previous_line: Tag, line: Tag) -> float:
    """Return the extra cost of beginning a page with a line of code. The best place is between two definitions."""
    if not line.text.strip():
        return FORBIDDEN
    cost = INSIDE_A_DEFINITION if line.text.startswith(" ") else 0.0
    if previous_line.text.strip():
        cost += INSIDE_A_PARAGRAPH_OF_CODE
    return cost


def _measured(pieces: list[_Piece], heights: list[float], pages_before: int) -> _MeasuredChapter:
    """Sort the pieces of a chapter into blocks and figures."""
    blocks: list[Block] = []
    block_elements: list[Tag] = []
    figures: list[Figure] = []
    figure_elements: list[Tag] = []
    first_citations: dict[str, int] = {}  # the index of the first block that links to each anchor
    for piece, height in zip(pieces, heights, strict=True):
        element = piece.element
        if element.css.match(FIGURES):
            first_citation = first_citations.get(f"#{element['id']}", len(blocks) - 1)
            following = element.find_next_sibling()
            is_discussed = following is not None and following.name == "p"
            figures.append(Figure(height, first_citation, place=len(blocks), is_discussed=is_discussed))
            figure_elements.append(element)
            continue
        for citation in element.select("a.citation"):
            first_citations.setdefault(str(citation["href"]), len(blocks))
        is_last_piece_of_table = element.name == "tr" and len(element.find_next_siblings()) < 3
        allowance = REPEATED_HEADER_HEIGHT if is_last_piece_of_table else 0.0
        blocks.append(Block(height + allowance, piece.break_cost, piece.is_continuation))
        block_elements.append(element)
    return _MeasuredChapter(Content(blocks, figures, pages_before), block_elements, figure_elements)


def _break_into_pages(chapter: _MeasuredChapter, breaks: list[Break]) -> None:
    """Move a chapter's figures to their pages, and mark the first element of each page."""
    first_elements = [_arrange_page(chapter, top, end) for top, end in pairwise(breaks)]
    for top, element in zip(breaks[1:-1], first_elements[1:], strict=True):
        first_element = _split_listing(element) if _is_line(element) else element
        first_element["data-begins-page"] = str(top.page_number)


def _split_listing(line: Tag) -> Tag:
    """Move a line and all later lines into a listing of their own, and return that.

    If the browser split the listing, it would extend the gray background of the first part to the foot of the page.
    """
    code = line.find_parents("code")[0]
    listing = line.find_parents(class_="highlight")[0]
    rest_of_code = Tag(name="code", attrs=dict(code.attrs))
    rest_of_code.extend([line, *line.next_siblings])
    for earlier_line in reversed(code.find_all("span", recursive=False)):
        if earlier_line.text.strip():
            break
        earlier_line.extract()  # a blank line at the end of the first part

    continuation = Tag(name="div", attrs=dict(listing.attrs))
    continuation["id"] = line.attrs.pop("id")
    continuation.append(rest_of_code)
    rest_of_code.wrap(Tag(name="pre"))
    listing.insert_after(continuation)
    return continuation


def _arrange_page(chapter: _MeasuredChapter, top: Break, end: Break) -> Tag:
    """Move each figure of a page as near to its own place as the page allows. Return the page's first element."""
    blocks, elements, figures = chapter.block_elements, chapter.figure_elements, chapter.content.figures
    first_element = None
    for index in range(top.figures, end.figures):
        place = min(max(figures[index].place, top.blocks), end.blocks)
        blocks[place].insert_before(elements[index].extract())
        if place == top.blocks and first_element is None:
            first_element = elements[index]
    return first_element or blocks[top.blocks]
