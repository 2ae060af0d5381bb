"""Finds the sources of the site's pages, and reads and extends their front matter.

In a checkout, the sources are in `site/`. An installed wheel has a copy of them inside the package.
"""

import json
import re
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

from consensus_lab.installation import SITE_SOURCES
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import language
from consensus_lab.user_code.user_files import read_text

PACKAGE = Path(__file__).resolve().parents[1]
REPOSITORY = PACKAGE.parent
SOURCES = SITE_SOURCES


class BuildFailed(BadInput):
    """The site cannot be built. The message says what is wrong, on which page and line, and what is allowed."""


def cache_by_language[Result](make: Callable[[str], Result]) -> Callable[[str], Result]:
    """Cache a function of one name, separately for each language, because its result contains translated text."""

    @cache
    def make_in_language(name: str, _language: str) -> Result:
        return make(name)

    return lambda name: make_in_language(name, language())


def read_page(file: Path) -> str:
    """Return the text of a page, however its author's editor has saved it. Raises BuildFailed."""
    try:
        return read_text(file)
    except BadInput as error:
        raise BuildFailed(str(error)) from error


def read_yaml(source: Path | str) -> Any:
    """Parse a YAML file, or a text in YAML. Raises BuildFailed."""
    import yaml  # It comes with mkdocs. Importing it late lets the build say what to install if it is missing.

    text = source if isinstance(source, str) else source.read_text(encoding="utf-8")
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)  # The one in C is much faster, but may be missing.
    try:
        return yaml.load(text, loader)
    except yaml.MarkedYAMLError as error:
        name = "its YAML" if isinstance(source, str) else source.name
        line = f" in line {error.problem_mark.line + 1}" if error.problem_mark else ""
        raise BuildFailed(f"{name} has a mistake{line}: {error.problem}") from None


# -- front matter ------------------------------------------------------------------------------------------------------
# A page may begin with front matter: lines of YAML between two lines of dashes, which mkdocs and the build read.

FRONT = re.compile(r"---\n(.*?)\n---\n", re.DOTALL)


def metadata_of(text: str) -> dict[str, Any]:
    """Return the entries of a page's front matter. The result is empty if it has none."""
    front_matter = FRONT.match(text)
    if not front_matter and text.startswith("---\n"):
        raise BuildFailed("its front matter does not end with a line '---'")
    if not front_matter:
        return {}
    entries = read_yaml(f"\n{front_matter[1]}") or {}  # With the empty line, a mistake has its line in the page.
    if not isinstance(entries, dict):
        raise BuildFailed("its front matter must consist of lines such as 'minutes: 10'")
    return entries


def body_of(text: str) -> str:
    """Return a page without its front matter."""
    return FRONT.sub("", text, count=1)


def with_entry(text: str, key: str, value: object) -> str:
    """Return a page with one more entry in its front matter. An entry that the page already has is not replaced."""
    front_matter = FRONT.match(text)
    if front_matter and re.search(rf"^{key}:", front_matter[1], re.MULTILINE):
        return text
    entry = f"{key}: {json.dumps(value, ensure_ascii=False)}"  # JSON is valid YAML.
    if not front_matter:
        return f"---\n{entry}\n---\n\n{text}"
    body = text[front_matter.end() :]
    return f"---\n{front_matter[1]}\n{entry}\n---\n{body}"


# -- descriptions ------------------------------------------------------------------------------------------------------
# Search engines show the description of a page below its title.

LONGEST = 160
"""Search engines cut off a description that has more characters."""
START_OF_PROSE = re.compile(r"[^\W\d_]|[*`\[]")
"""A paragraph of prose begins with a letter, with emphasis, with code or with a link."""
INLINE_MARKUP = re.compile(r"\[(?P<link_text>[^\]]*)\]\([^)]*\)|[*`]")
END_OF_SENTENCE = re.compile(r"[.?!](?= |$)|[。？！]")


def described(text: str) -> str:
    """Return a page with a description in its front matter. Unless it has one already, that is its first sentences."""
    return with_entry(text, "description", first_sentences(body_of(text)))


def first_sentences(text: str) -> str:
    """Return as many sentences of a page's first paragraph as fit into a description, without their Markdown."""
    one_line = " ".join(_first_paragraph(text).split())
    # The theme puts the description into an HTML attribute without escaping it.
    one_line = one_line.replace('"', "'")
    plain = INLINE_MARKUP.sub(lambda markup: markup["link_text"] or "", one_line)
    ends_that_fit = [end.end() for end in END_OF_SENTENCE.finditer(plain) if end.end() <= LONGEST]
    if ends_that_fit:
        return plain[: ends_that_fit[-1]]
    if len(plain) <= LONGEST:
        return plain
    whole_words = plain[: LONGEST - 1].rsplit(" ", 1)[0]
    return whole_words.rstrip(" ,;:") + "…"


def _first_paragraph(text: str) -> str:
    """Return the first paragraph of prose below the title, or "" if there is none."""
    without_title = re.sub(r"^# .*", "", text, count=1, flags=re.MULTILINE)
    for paragraph in re.split(r"\n\s*\n", without_title):
        if START_OF_PROSE.match(paragraph):
            return paragraph
    return ""
