"""Numbers the figures and rules cards of a chapter, and makes its sentences cite them by those numbers.

On the site, a figure stays where its author put it, so the text can say "in the next run" or "in the run above". On
paper a figure may move, so these phrases become "in Figure 3.2". If the paragraph before a figure has no such phrase,
it gets the number in parentheses.
"""

import re
from typing import Literal, NamedTuple

from bs4 import Tag
from bs4.element import NavigableString

from consensus_lab.language.sentences import language, tr

FIGURES = "figure, .rules-card"
"""A CSS selector for everything that gets a number, and that may move away from its place in the text."""


class Pointer(NamedTuple):
    """A phrase that points to a figure by its position."""

    pattern: str
    wording: str  # what the book prints instead, with {} for the label; it may refer to the groups of the pattern
    target: Literal["next", "previous", "next card"]


POINTERS = {
    "en": (
        Pointer(r"\b[Tt]he (?:(?:next|following) figure|figure below)\b", "{}", "next"),
        Pointer(r"(?<=\b[Ii]n )the (?:next|following) (?:run|history)\b", "{}", "next"),
        Pointer(r"\bThe (?:next|following) run(?= shows)", "{}", "next"),
        Pointer(r"\b([Tt]he) (?:next|following) (run|history)\b", r"\1 \2 in {}", "next"),
        Pointer(r"\b[Tt]he (?:following card|card below)\b", "{}", "next card"),
        Pointer(r"\b[Tt]he (?:figure above|previous figure)\b", "{}", "previous"),
        Pointer(r"(?<=\b[Ii]n )the (?:run above|previous run)\b", "{}", "previous"),
        Pointer(r"\b([Tt]he) (run|history) above\b", r"\1 \2 in {}", "previous"),
        Pointer(r"\b([Tt]he) previous run\b", r"\1 run in {}", "previous"),
    ),
    "zh": (
        Pointer(r"下图|下面的图", "{} ", "next"),
        Pointer(r"下面的运行", "{} 的运行", "next"),
        Pointer(r"这张卡片", "{} ", "next card"),
        Pointer(r"上图", "{} ", "previous"),
        Pointer(r"上面的(运行|历史)", r"{} 的\1", "previous"),
    ),
}
"""The pointers of each language. Where several of them match, the first one is used."""
INTRODUCTIONS = {
    "en": (),
    "zh": ((r"下面(还?是)", r"{} \1"), (r"下面", "{} 中"), (r"(?<!\w)图中", "{} 中")),
}
"""Vaguer phrases and their wordings. They count as pointers only in the paragraph directly before a figure."""


def number_figures(text: Tag, chapter_number: int) -> None:
    """Give each figure and card of a chapter a label such as "Figure 3.2", and cite it in the text."""
    for number, figure in enumerate(text.select("figure"), 1):
        label = tr("Figure {number}", number=f"{chapter_number}.{number}")
        _add_label(figure, figure.select("figcaption")[0], label, f"figure-{number}")
    for number, card in enumerate(text.select(".rules-card"), 1):
        label = tr("Card {number}", number=f"{chapter_number}.{number}")
        _add_label(card, card.select(".rules-card-title")[0], label, f"card-{number}")

    for pointer in POINTERS[language()]:
        for string in _prose(text, pointer.pattern):
            if target := _target_of(pointer, string):
                _cite(string, pointer.pattern, pointer.wording, target)
    for figure in text.select(FIGURES):
        _introduce(figure)


def _add_label(figure: Tag, caption: Tag, label: str, spare_id: str) -> None:
    figure["data-label"] = label
    figure["id"] = figure.get("id") or spare_id
    number = Tag(name="b", attrs={"class": "figure-number"})
    number.string = label
    caption.insert(0, number)
    number.insert_after(" ")


def _prose(element: Tag, pattern: str) -> list[NavigableString]:
    """Return the strings that contain the pattern, apart from those in figures, code, headings and links."""
    strings = []
    for string in element.find_all(string=True):
        is_plain_text = type(string) is NavigableString  # A comment, for example, is of a subclass.
        is_match = is_plain_text and re.search(pattern, _on_one_line(string))
        if is_match and not string.find_parent(["figure", "code", "h1", "h2", "h3", "a"]):
            strings.append(string)
    return strings


def _on_one_line(text: str) -> str:
    """Replace line breaks by spaces, because the source of a page may wrap in the middle of a phrase."""
    return re.sub(r" *\n\s*", " ", text)


def _target_of(pointer: Pointer, string: NavigableString) -> Tag | None:
    if pointer.target == "next card":
        return string.find_next("div", class_="rules-card")
    return string.find_next("figure") if pointer.target == "next" else string.find_previous("figure")


def _cite(string: NavigableString, pattern: str, wording: str, figure: Tag) -> None:
    """Replace each match of the pattern by the wording, in which {} becomes a link with the figure's label."""
    link_mark = "\N{OBJECT REPLACEMENT CHARACTER}"
    reworded = re.sub(pattern, wording.replace("{}", link_mark), _on_one_line(string))
    first_part, *other_parts = reworded.split(link_mark)
    parts: list[Tag | str] = [first_part]
    for part in other_parts:
        link = Tag(name="a", attrs={"class": "citation", "href": f"#{figure['id']}"})
        link.string = str(figure["data-label"])
        parts += [link, part]
    string.replace_with(*(part for part in parts if part != ""))  # Beautiful Soup's searches stop at an empty string.


def _introduce(figure: Tag) -> None:
    """Make sure that the last paragraph before a figure cites it."""
    paragraphs = [paragraph for paragraph in figure.find_previous_siblings("p") if paragraph.text.strip()]
    if not paragraphs or paragraphs[0].find("a", class_="citation", href=f"#{figure['id']}"):
        return
    paragraph = paragraphs[0]
    for pattern, wording in INTRODUCTIONS[language()]:
        if strings := _prose(paragraph, pattern):
            _cite(strings[-1], pattern, wording, figure)
            return

    last_string = paragraph.find_all(string=re.compile(r"\S"))[-1]
    final_stop = r"[.:。：]\s*$"
    if re.search(final_stop, last_string) and last_string in _prose(paragraph, final_stop):
        # A colon becomes a period, because the figure does not always follow.
        _cite(last_string, final_stop, tr(" ({figure}).", figure="{}"), figure)
    else:  # The paragraph ends with a question or a quotation.
        new_sentence = NavigableString(" ")
        paragraph.append(new_sentence)
        _cite(new_sentence, " ", tr(" See {figure}.", figure="{}"), figure)
