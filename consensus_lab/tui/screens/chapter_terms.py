"""Finds the chapter of the site that explains a term. The site's own search uses the same lists of terms."""

import re
from functools import cache
from typing import NamedTuple

from consensus_lab.installation import SITE_SOURCES
from consensus_lab.language.sentences import language
from consensus_lab.plugins.chapters import search_words


class Term(NamedTuple):
    text: str
    page: str  # the name of the chapter's file, without .md


def term_in(typed: str) -> Term | None:
    """The longest term that occurs in the typed words, in any language."""
    words = " ".join(search_words(typed))
    found = [term for pattern, term in _terms() if pattern.search(words)]
    # A Chinese character says about as much as the three letters that take the same number of bytes.
    return max(found, key=lambda term: len(term.text.encode()), default=None)


def chapter_title(page: str) -> str:
    """The heading of a chapter, in the reader's language if it is translated."""
    for folder in (language(), "pages"):
        file = SITE_SOURCES / folder / f"{page}.md"
        heading = re.search(r"^# ([^{\n]+)", file.read_text("utf-8"), re.MULTILINE) if file.is_file() else None
        if heading:
            return heading[1].strip()
    return page


@cache
def _terms() -> list[tuple[re.Pattern[str], Term]]:
    """Each term with the pattern that finds it. There are none in a student's kit, which has no site."""
    try:
        import yaml
    except ImportError:  # It comes with mkdocs, without which there is no site to send the reader to.
        return []
    terms = []
    for file in sorted(SITE_SOURCES.glob("search.*.yml")):
        for page, texts in yaml.safe_load(file.read_text("utf-8")).items():
            for text in texts:
                words = " ?".join(map(re.escape, search_words(text)))
                terms.append((re.compile(rf"(?<![a-z0-9]){words}(?![a-z0-9])"), Term(text, page)))
    return terms
