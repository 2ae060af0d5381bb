"""Details of typesetting that a style sheet cannot handle alone: the width of listings, emphasis and quotes."""

import re
from unicodedata import east_asian_width

from bs4 import Tag
from bs4.element import NavigableString

from consensus_lab.site.sources import BuildFailed

CODE_POINTS = 7.3
"""The usual size of the type in listings."""
SMALLEST_CODE_POINTS = 6.3
# How many characters of the usual size fit into a line of a listing.
TEXT_COLUMNS = 90
INDENTED_COLUMNS = 82  # inside a list or a box
PAGE_COLUMNS = 110  # if the listing extends into the margin
NEARLY_FITS = 1.05
"""A listing that is too wide by at most this factor gets smaller type instead of extending into the margin."""
# The widths of code inside a sentence, in characters.
LONGEST_UNBROKEN_CODE = 60
LONGEST_UNBROKEN_CODE_IN_ANSWERS = 45  # The answers are set in two columns.
LONGEST_JUSTIFIED_CODE = 19
CHINESE_CHARACTER = re.compile(r"[\u4e00-\u9fff]")


def fit_listings(text: Tag, page: str) -> None:
    """Make room for the longest line of each listing, because a wrapped line of code may no longer be valid.

    A long shell command continues on further lines. A wide listing extends into the margin, and then gets smaller type
    if necessary. Beyond that, a program's output is allowed to wrap, but Python code raises BuildFailed.
    """
    for line in text.select(".language-sh code > span"):
        if _columns(line.text) > PAGE_COLUMNS and "#" not in line.text:
            line.replace_with(*map(_line_of_code, _continued(line.text.rstrip())))
    for listing in text.select(".highlight"):
        code = listing.select("code")[0]
        longest_line = max(code.text.splitlines(), key=_columns, default="")
        needed = max(_columns(longest_line), 1)
        is_indented = listing.parent is not text
        uses_margin = not is_indented and needed > TEXT_COLUMNS * NEARLY_FITS
        available = INDENTED_COLUMNS if is_indented else TEXT_COLUMNS
        if uses_margin:
            available = PAGE_COLUMNS
            listing["data-uses-margin"] = ""
        points = CODE_POINTS * min(1, available / needed)
        if points >= SMALLEST_CODE_POINTS:
            code["style"] = f"font-size: {points:.2f}pt; white-space: pre"
        elif listing.css.match(".language-python"):
            raise BuildFailed(f"{page}: this line of code is too long for the book: {longest_line.strip()}")


def _continued(command: str) -> list[str]:
    """Break a shell command before some of its options, with backslashes, so that it can be typed as it is printed."""
    program, *options = re.split(r" (?=--\w)", command)
    lines = [program]
    for option in options:
        if _columns(f"{lines[-1]} {option} \\") <= TEXT_COLUMNS:
            lines[-1] += f" {option}"
        else:
            lines.append(f"  {option}")
    return [f"{line} \\" for line in lines[:-1]] + lines[-1:]


def _line_of_code(text: str) -> Tag:
    line = Tag(name="span")
    line.string = f"{text}\n"
    return line


def fit_inline_code(text: Tag) -> None:
    """Keep each piece of code in a sentence on one line. A table may still break it at a space.

    Long code that moves to the next line leaves a gap, which justification would spread over the line before it. Its
    paragraph therefore gets a ragged right edge.
    """
    for code in text.select("code:not(pre *, table *)"):
        width = _columns(code.text)
        is_in_answer = code.find_parent("details") is not None
        if width <= (LONGEST_UNBROKEN_CODE_IN_ANSWERS if is_in_answer else LONGEST_UNBROKEN_CODE):
            code["data-unbroken"] = ""
        if width > LONGEST_JUSTIFIED_CODE and (paragraph := code.find_parent("p")):
            paragraph["data-ragged"] = ""


def _columns(line: str) -> float:
    """Return the width of a line of code. A Chinese character is 1 em wide, and a Latin one 0.6 em."""
    return sum(1 / 0.6 if east_asian_width(character) in "WF" else 1 for character in line.rstrip())


def mark_chinese_emphasis(text: Tag) -> None:
    """Mark emphasized Chinese words, which get dots below them. Chinese has no italics, but Latin titles keep them."""
    for emphasis in text.select("em:not(.rules-card *)"):  # The cards use bold type instead.
        if CHINESE_CHARACTER.search(emphasis.text):
            emphasis["class"] = "dotted"


def curl_quotes(text: Tag) -> None:
    """Replace straight quotes by typographic ones, except in code and in drawings."""
    for string in text.find_all(string=re.compile("[\"']")):
        is_plain_text = type(string) is NavigableString  # A comment, for example, is of a subclass.
        if is_plain_text and not string.find_parent(["code", "svg"]):
            # A quote opens after a space or a parenthesis, or before the string's first word. All others close.
            with_opening_quotes = re.sub(r'(?<=[\s(])"|^"(?=\w)', "“", string)
            string.replace_with(with_opening_quotes.replace('"', "”").replace("'", "’"))
