"""Finds the comments and docstrings of the code that the pages show."""

from collections.abc import Iterator

from consensus_lab.language.comments import with_translated_comments
from consensus_lab.site.excerpts import located, source_of
from consensus_lab.site.pages import MARKER
from tests.language.sentences.english import SITE, Sentence


def shown_code() -> list[list[str]]:
    """The arguments of each `source` marker."""
    markers = (found for page in sorted(SITE.glob("*/*.md")) for found in MARKER.finditer(page.read_text("utf-8")))
    return [each.split() for each in {found["arguments"]: None for found in markers if found["kind"] == "source"}]


def of_excerpts() -> Iterator[Sentence]:
    for name, path in shown_code():
        yield from (Sentence(text, path) for text in _comments(source_of(located(name, path)[1])))


def _comments(code: str) -> list[str]:
    asked: list[str] = []
    with_translated_comments(code, lambda text: asked.append(text) or text)
    return asked
