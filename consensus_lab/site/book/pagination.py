"""Chooses the page breaks of a chapter, so that the reader can see each figure together with the text that cites it.

A browser fills one page after another, and pushes a figure that does not fit to the next page, even if the reader then
has to turn the leaf. We look at the whole chapter instead. Every possible page has a cost, which grows with its empty
space and with the distance between its figures and their text, and dynamic programming finds the cheapest series of
pages. The text and the figures each keep their order, but a figure may move past the text.

A chapter's layout depends on whether it begins on the left or on the right, so a chapter may get one more page if that
avoids a large gap in the next one.

A spread is a left-hand page together with the right-hand page that faces it. All heights are in millimeters.
"""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

PAGE_HEIGHT = 259.0
"""The height that we fill. A page has 5 mm more, because the margins around a figure change slightly when it moves."""

# The costs are relative to that of an empty page. Space counts quadratically, so a half-empty page costs 25.
EMPTY_PAGE = 100.0
LARGE_GAP = 0.4
"""If more than this share of a page is empty, the reader may think that the chapter has ended."""
BEYOND_LARGE_GAP = 600.0  # for the share beyond that, so a half-empty page costs 60 more
ANY_PAGE = 3.0
FIGURE_ON_NEXT_PAGE = 1.5
FIGURE_BEFORE_ITS_TEXT = 6.0
DISCUSSION_OVERLEAF = 12.0
CITATION_OVERLEAF = 10_000.0
FORBIDDEN = 100_000.0
"""The cost of a break that must not happen. It is finite so that every chapter has a layout."""


class Block(NamedTuple):
    """A piece of text that is never split, such as a paragraph, a heading, or one row of a long table."""

    height: float
    break_cost: float = 0.0  # the cost of beginning a page with this block
    is_continuation: bool = False  # whether it continues a list, table or listing, which no figure can interrupt


class Figure(NamedTuple):
    """A figure or a rules card. Its other fields are indexes of blocks."""

    height: float
    first_citation: int
    place: int  # the block that follows it in the author's order
    is_discussed: bool = False  # whether that block is a paragraph, which we assume to be about the figure


class Break(NamedTuple):
    """The top of a page, described by the numbers of blocks and figures that come before it."""

    blocks: int
    figures: int
    page_number: int  # Right-hand pages have odd numbers.


class Content(NamedTuple):
    """What has to be laid out for one chapter."""

    blocks: Sequence[Block]
    figures: Sequence[Figure]
    pages_before: int  # the pages between the previous chapter and this one, such as the title page of a part


def book_breaks(chapters: Sequence[Content]) -> list[list[Break]]:
    """Return, for each chapter, the top of each of its pages, followed by the top of the page after the chapter."""
    # For each side on which the next page may be, we keep the cheapest layout of the chapters so far.
    cheapest: dict[int, tuple[float, list[list[Break]]]] = {1: (0.0, [])}
    for chapter in chapters:
        candidates = []
        for cost_so_far, layouts in cheapest.values():
            next_page = layouts[-1][-1].page_number if layouts else 1
            for cost, breaks in _layouts(chapter.blocks, chapter.figures, next_page + chapter.pages_before):
                candidates.append((cost_so_far + cost, [*layouts, breaks]))
        cheapest = {}
        for cost, layouts in sorted(candidates):
            cheapest.setdefault(layouts[-1][-1].page_number % 2, (cost, layouts))
    _, best_layouts = min(cheapest.values())
    return best_layouts


def _layouts(blocks: Sequence[Block], figures: Sequence[Figure], first_page: int) -> list[tuple[float, list[Break]]]:
    """Return the cost and the breaks of a chapter's best layout, for each side on which the chapter can end."""
    # What can follow a break depends only on its counts and its side, so we keep the cheapest way to reach each.
    cheapest: dict[tuple[int, int, int], tuple[float, list[Break]]] = {}
    cheapest[0, 0, first_page % 2] = (0.0, [Break(0, 0, first_page)])
    for block_count in range(len(blocks) + 1):
        for figure_count in range(len(figures) + 1):
            for side in (0, 1):
                if (block_count, figure_count, side) not in cheapest:
                    continue
                cost_so_far, breaks = cheapest[block_count, figure_count, side]
                for end, page_cost in _possible_pages(blocks, figures, breaks[-1]):
                    key = (end.blocks, end.figures, end.page_number % 2)
                    cost = cost_so_far + page_cost
                    if key not in cheapest or cost < cheapest[key][0]:
                        cheapest[key] = (cost, [*breaks, end])
    return [layout for key, layout in cheapest.items() if key[:2] == (len(blocks), len(figures))]


def _possible_pages(blocks: Sequence[Block], figures: Sequence[Figure], top: Break) -> Iterator[tuple[Break, float]]:
    """Yield each way to fill the page that begins at `top`, as the top of the next page and the cost."""
    for figure_end in range(top.figures, len(figures) + 1):
        figures_height = sum(figure.height for figure in figures[top.figures : figure_end])
        if figures_height > PAGE_HEIGHT and figure_end - top.figures > 1:
            break
        for block_end in range(top.blocks, len(blocks) + 1):
            height = figures_height + sum(block.height for block in blocks[top.blocks : block_end])
            item_count = (block_end - top.blocks) + (figure_end - top.figures)
            if item_count == 0:
                continue
            if height > PAGE_HEIGHT and item_count > 1:
                break
            # A single item may be taller than a page, in which case the browser has to split it.
            page_count = max(1, math.ceil(height / PAGE_HEIGHT))
            end = Break(block_end, figure_end, top.page_number + page_count)
            cost = ANY_PAGE
            if (block_end, figure_end) != (len(blocks), len(figures)):  # The last page may end anywhere.
                empty_share = page_count - height / PAGE_HEIGHT
                cost += EMPTY_PAGE * empty_share**2 + _cost_of_break(blocks, figures, end)
                cost += BEYOND_LARGE_GAP * max(0.0, empty_share - LARGE_GAP)
            yield end, cost


def _cost_of_break(blocks: Sequence[Block], figures: Sequence[Figure], at: Break) -> float:
    """Return the cost of everything that this break separates."""
    if at.blocks in (0, len(blocks)):
        return FORBIDDEN  # A chapter begins and ends with text.
    next_block = blocks[at.blocks]
    turns_the_leaf = at.page_number % 2 == 0
    cost = next_block.break_cost
    for index, figure in enumerate(figures):
        is_printed = index < at.figures
        is_early = is_printed and at.blocks < figure.place
        is_late = not is_printed and at.blocks > figure.first_citation
        if is_early or is_late:
            has_left_its_place = is_early or at.blocks >= figure.place
            if next_block.is_continuation and has_left_its_place:
                cost += FORBIDDEN
            elif turns_the_leaf:
                cost += CITATION_OVERLEAF
            else:
                cost += FIGURE_BEFORE_ITS_TEXT if is_early else FIGURE_ON_NEXT_PAGE
        elif is_printed and turns_the_leaf and figure.is_discussed and at.blocks == figure.place:
            cost += DISCUSSION_OVERLEAF
    return cost
