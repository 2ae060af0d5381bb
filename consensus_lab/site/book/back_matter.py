"""The glossary, the bibliography, which is made from the site's reading list, and the index."""

import re
from bisect import bisect
from collections.abc import Iterable, Iterator, Mapping, Sequence
from html import escape
from itertools import groupby
from typing import Any, NamedTuple

from bs4 import BeautifulSoup, Tag

from consensus_lab.language.sentences import language, tr
from consensus_lab.site.sources import SOURCES, BuildFailed, read_yaml

PROSE = ":is(h1, h2, h3, p, li, dt, dd, td):not(.course-opening *, .on-the-site, .chapter-number)"
"""A CSS selector for the elements in which the index looks for terms."""
FREQUENT_USE = 3
"""The index lists a chapter that only uses a term, without explaining it, if this many of its paragraphs do."""
MOST_PAGES_PER_TERM = 6
"""The entry for a term lists at most this many pages."""
BETWEEN_AUTHORS = re.compile(r", | and | et al\.|、| 和 | 等|，")
"""What separates or follows the names of a work's authors in the reading list, in either language."""
INITIALS = dict(zip("啊芭擦搭蛾发噶哈击喀垃妈拿哦啪期然撒塌挖昔压匝", "ABCDEFGHJKLMNOPQRSTWXYZ", strict=True))
"""Maps the first Chinese character of each initial letter to that letter, such as 芭 (ba) to B.

The encoding GB 2312 orders the common characters by their pronunciation in Latin letters (pinyin). So all characters
from 芭 up to the next key begin with B.
"""


class _Passage(NamedTuple):
    """A paragraph or heading of a chapter. Its text is stored for speed, because every term is searched in it."""

    element: Tag
    text: str


class _Term(NamedTuple):
    """A term of the index, and where to look for it."""

    name: str
    synonyms: Sequence[str]
    home: str  # the chapter that explains it, or "" if that is unknown
    section: str  # the anchor of the heading in that chapter below which it is explained, or ""
    only_in: Sequence[str] | None  # the chapters in which the word has this meaning, if it has others as well


class _Rank(NamedTuple):
    """How much a chapter matters for a term. As tuples compare field by field, the greater one matters more."""

    is_main_entry: bool  # whether the index prints its page number in bold
    has_term_in_bold: bool
    uses: int


def page_of(anchor: str) -> str:
    """Return a placeholder for the page number of an anchor. `printing` fills it in after a first print."""
    return f'<a href="#{anchor}" data-page-of="{anchor}"></a>'


def sorted_glossary(glossary: Tag) -> str:
    """Return the glossary's definitions under their initials, in the order of the index.

    The site sorts the Chinese glossary by the English terms, but the reader of a book looks a word up by its pinyin.
    """
    terms = sorted(glossary.select("dt"), key=lambda term: alphabetical(term.text))
    html = ""
    for initial, group in groupby(terms, key=lambda term: alphabetical(term.text)[0]):
        definitions = "".join(f"{term}{term.find_next_sibling('dd')}" for term in group)
        html += f'<p class="initial">{initial}</p><dl>{definitions}</dl>'
    return html


def bibliography(reading: Tag, texts: Sequence[Tag]) -> str:
    """Return the bibliography as a numbered list by author, and add citations to the chapters' `texts`.

    `reading` is the site's page of further reading. Each row of its tables has a work and a remark on it.
    """
    rows = sorted(reading.select("tbody tr"), key=lambda row: [name.casefold() for name in _authors(row)])
    entries = ""
    for number, row in enumerate(rows, 1):
        work, remark = row.select("td")
        address = "".join(escape(str(link["href"])) for link in work.select("a[href^=http]"))
        entries += f'<li id="work.{number}">{work.decode_contents()}<p>{remark.text}</p><code>{address}</code></li>'
        title = work.select("em")[0].text
        for text in texts:
            _add_citations(text, title, number)
    return f"<ol>{entries}</ol>"


def _authors(work: Tag) -> list[str]:
    """Return the authors of a work as an index lists them, such as "van Renesse, Robbert". They precede its title."""
    names = work.text.partition(work.select("em")[0].text)[0].strip()
    authors = []
    for name in filter(None, BETWEEN_AUTHORS.split(names)):
        first_name, _, surname = name.strip(" ,").partition(" ")
        if surname:
            authors.append(f"{surname}, {first_name}")
    return authors


def _add_citations(text: Tag, title: str, number: int) -> None:
    """Put a citation such as [7] wherever a chapter has this title in italics."""
    for italics in text.select("em"):
        if italics.text.casefold().split() == title.casefold().split():
            citation = BeautifulSoup(f'&nbsp;<a href="#work.{number}">[{number}]</a>', "html.parser")
            mention = italics.find_parent("a") or italics  # One link cannot be inside another.
            mention.insert_after(citation)


def index(glossary: Tag, texts: Mapping[str, Tag], works: Tag) -> str:
    """Return the HTML of the book's index of terms and people.

    `texts` has the content of each chapter by the name of its page, and `works` is the bibliography.
    """
    passages = {}
    for page, text in texts.items():
        passages[page] = [_Passage(element, element.text) for element in text.select(PROSE)]

    listed = read_yaml(SOURCES / "book-index.yml")
    entries = _entries_of_terms(_homes(glossary, listed[language()]), listed, passages)
    first_work_of: dict[str, str] = {}
    for work in works.select("li"):
        for author in _authors(work):
            first_work_of.setdefault(author, str(work["id"]))
    for person in (*listed["people"], *first_work_of):
        entries[person] = list(_mentions(person, passages))
    for author, work_anchor in first_work_of.items():
        entries[author].append(page_of(work_anchor))

    html = ""
    previous_initial = None
    for term in sorted(entries, key=alphabetical):
        page_numbers = ", ".join(entries[term])
        if not page_numbers:
            continue
        initial, _ = alphabetical(term)
        if initial != previous_initial:
            html += f'<p class="initial">{initial}</p>'
            previous_initial = initial
        html += f"<p>{escape(term)}&ensp;{page_numbers}</p>"
    return html


def _entries_of_terms(
    home_of: Mapping[str, str],
    listed: Mapping[str, Any],
    passages: Mapping[str, Sequence[_Passage]],
) -> dict[str, list[str]]:
    """Return the page numbers of each term. `listed` is the content of book-index.yml."""
    synonyms_of = listed["synonyms"][language()]
    chapters_of = listed["only_in"][language()]
    all_synonyms = {synonym for synonyms in synonyms_of.values() for synonym in synonyms}
    entries = {}
    for name in _distinct_terms(term for term in home_of if term not in all_synonyms):
        home, _, section = home_of[name].partition("#")
        term = _Term(name, synonyms_of.get(name, ()), home, section, chapters_of.get(name))
        entries[name] = list(_page_numbers(term, passages))
        for synonym in term.synonyms:
            # A synonym that begins like its term would stand right next to it.
            if entries[name] and synonym[:2] != name[:2]:
                entries[synonym] = [tr("see {term}", term=f"<cite>{escape(name)}</cite>")]
    return entries


def _homes(glossary: Tag, further_terms: Mapping[str, list[str]]) -> dict[str, str]:
    """Return all terms of the index, each with its home, which is the chapter or section that explains it.

    The terms come from the glossary, from the site's list of search terms, and from `further_terms`, which lists them
    by chapter. A term that is only in the glossary has "" as its home.
    """
    home_of: dict[str, str] = {}
    for glossary_term in glossary.select("dt"):
        without_parenthesis = re.split(r" ?[(（]", glossary_term.text)[0]  # Chinese has a wide parenthesis.
        home_of[without_parenthesis] = ""
    for terms_by_chapter in (read_yaml(SOURCES / f"search.{language()}.yml"), further_terms):
        for page, terms in terms_by_chapter.items():
            home_of |= dict.fromkeys(terms, page)
    return home_of


def _mentions(person: str, passages: Mapping[str, Sequence[_Passage]]) -> Iterator[str]:
    """Yield a placeholder for the page on which each chapter first mentions a person, such as "Lamport, Leslie"."""
    surname = person.partition(",")[0]
    pattern = _pattern_for(surname)
    for chapter, chapter_passages in passages.items():
        for passage in chapter_passages:
            if pattern.search(passage.text):
                yield page_of(_anchor_for(person, pattern, chapter, passage.element))
                break


def _distinct_terms(terms: Iterable[str]) -> list[str]:
    """Keep one of the terms that differ only in case, and drop each plural whose singular is a term, too."""
    by_lowercase = {term.casefold(): term for term in terms}
    distinct = []
    for lowercase, term in by_lowercase.items():
        is_plural = lowercase.endswith("s") and (lowercase[:-1] in by_lowercase or lowercase[:-2] in by_lowercase)
        if not is_plural:
            distinct.append(term)
    return distinct


def alphabetical(term: str) -> tuple[str, bytes]:
    """Return a term's initial, and a key that sorts it there: Latin words first, then Chinese ones by their pinyin."""
    # 调 and 重 have two readings each. Replace them by characters that have only the reading that we need.
    as_pronounced = term.upper().replace("调试", "条试").replace("重复", "虫复")
    sort_key = as_pronounced.encode("gb18030")
    if term[0].isascii():
        initial = term[0].upper() if term[0].isalpha() else "0–9"
        return initial, sort_key
    # This encoding orders characters by their pinyin, so a binary search among the boundaries finds the initial.
    boundaries = [character.encode("gb18030") for character in INITIALS]
    letters = list(INITIALS.values())
    return letters[bisect(boundaries, sort_key) - 1], sort_key


def _pattern_for(*terms: str) -> re.Pattern[str]:
    """Return a pattern that finds any of these terms, or its plural, in a text."""
    longest_first = sorted(terms, key=len, reverse=True)
    return re.compile("|".join(map(_expression_for, longest_first)), re.ASCII)


def _expression_for(term: str) -> str:
    pattern = r"\s+".join(re.escape(word) for word in term.split())
    if term.isascii():
        # Match only whole words. "Multi-Paxos" is not a use of "multi", and "Figure 8.1" is not one of "Figure 8".
        # The pattern allows a plural ending, but no further letter, no ".1", and no hyphen with a capital letter.
        # The name consensus-lab is not a use of "consensus" either.
        pattern = rf"(?<!\w){pattern}(?:e?s)?(?!\w|\.\d|-lab\b|(?-i:-[A-Z]))"
    # BASE is not "base", so only a term in lowercase is also found with capitals.
    return f"(?i:{pattern})" if term.islower() else pattern


def _page_numbers(term: _Term, passages: Mapping[str, Sequence[_Passage]]) -> Iterator[str]:
    """Yield a placeholder for each page number in a term's index entry, and put the anchors for them into the chapters.

    A chapter is listed if it is the term's home, prints the term in bold, or uses it often. Without a home, the first
    chapter that uses the term at all is listed, too.
    """
    home = term.home
    pattern = _pattern_for(term.name, *term.synonyms)
    ranks: dict[str, _Rank] = {}
    anchor_elements: dict[str, Tag] = {}
    for chapter, chapter_passages in passages.items():
        uses = [passage.element for passage in chapter_passages if pattern.search(passage.text)]
        if not uses or (term.only_in is not None and chapter not in term.only_in):
            continue
        in_bold = _bold_occurrences(pattern, uses)
        is_first_use = not home and not anchor_elements  # No earlier chapter has been listed.
        if in_bold or chapter == home or len(uses) >= FREQUENT_USE or is_first_use:
            # The main entry is the term's home. Without a home, it is any chapter that prints the term in bold.
            is_main_entry = (chapter == home) if home else bool(in_bold)
            ranks[chapter] = _Rank(is_main_entry, bool(in_bold), len(uses))
            if chapter == home and term.section:
                anchor_elements[chapter] = _first_use_from(term.section, pattern, chapter_passages)
            else:
                anchor_elements[chapter] = in_bold[0] if in_bold else _best_use(term.name, uses)

    best_chapters = sorted(ranks, key=lambda chapter: ranks[chapter], reverse=True)[:MOST_PAGES_PER_TERM]
    for chapter, anchor_element in anchor_elements.items():
        if chapter not in best_chapters:
            continue
        anchor = _anchor_for(term.name, pattern, chapter, anchor_element)
        # `page_of` is a placeholder, which gets its page number after the first print.
        yield f"<b>{page_of(anchor)}</b>" if ranks[chapter].is_main_entry else page_of(anchor)


def _best_use(term: str, uses: list[Tag]) -> Tag:
    """Return the element that most likely explains a term that a chapter never prints in bold."""
    below_title = [element for element in uses if element.name != "h1"]
    in_headings = [element for element in uses if element.name in ("h2", "h3")]
    # An abbreviation such as 2PC is explained where it first occurs, and not under a heading that uses it.
    candidates = (below_title if term.isupper() else in_headings) or uses
    return candidates[0]


def _first_use_from(section: str, pattern: re.Pattern[str], passages: Sequence[_Passage]) -> Tag:
    """Return the first element that has a term, starting at the heading whose anchor is `section`."""
    has_begun = False
    for passage in passages:
        has_begun = has_begun or passage.element.get("id") == section
        if has_begun and pattern.search(passage.text):
            return passage.element
    raise BuildFailed(f"site/book-index.yml names the section #{section}, but nothing there matches {pattern.pattern}")


def _anchor_for(term: str, pattern: re.Pattern[str], chapter: str, element: Tag) -> str:
    """Return the anchor for a term's occurrence in an element of a chapter, and insert it if necessary."""
    if heading_id := element.get("id"):
        # Use the heading's own anchor. With another one inside it, its bookmark in the PDF would lose a space.
        return f"{chapter}.{heading_id}"
    anchor = f"term.{chapter}.{term.encode().hex()}"  # in hex, because a term may contain any character
    _insert_anchor(element, pattern, anchor)
    return anchor


def _bold_occurrences(pattern: re.Pattern[str], elements: list[Tag]) -> list[Tag]:
    """Return the bold texts and chapter titles in these elements that consist of just the term."""
    candidates: list[Tag] = []
    for element in elements:
        if element.name == "h1":
            candidates.append(element)
        else:
            candidates += element.find_all("strong")
    # The name of a rule is printed like "The commit rule.", so ignore the article and the period.
    return [each for each in candidates if pattern.fullmatch(each.text.removeprefix("The ").rstrip(".。"))]


def _insert_anchor(element: Tag, term: re.Pattern[str], anchor: str) -> None:
    """Wrap the first occurrence of a term in this element in a <span> whose id is `anchor`.

    The anchor goes on the term itself, because a paragraph may span two pages. It must enclose some text, because
    Chromium drops an empty anchor.
    """
    # If a tag cuts the term in two, no single string contains it. Then take the element's first word instead.
    for pattern in (term, re.compile(r"\S+")):
        for string in element.find_all(string=pattern):
            match = next(pattern.finditer(string))
            span = Tag(name="span", attrs={"id": anchor})
            span.string = match[0]
            parts = (string[: match.start()], span, string[match.end() :])
            string.replace_with(*(part for part in parts if part != ""))
            return
