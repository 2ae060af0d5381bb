"""Sets off the titles of chapters and pages where a sentence cites them.

On the site, the color of a link shows where a title begins and ends. On paper, "the worker in What ZooKeeper is for"
would read as a broken sentence, so a title gets italics in English and quotation marks in Chinese.
"""

import re
from pathlib import Path
from urllib.parse import urlsplit

from bs4 import BeautifulSoup, Tag

from consensus_lab.language.sentences import language, tr
from consensus_lab.site.chapters import chapters
from consensus_lab.site.sources import SOURCES, read_yaml

BEFORE_A_TITLE = ("see", "See", "见")
AFTER_A_TITLE = ("一章",)


class Titles:
    """The titles of the built pages in a folder."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._headings: dict[str, str] = {}
        self._menu_titles = {chapter.page: tr(chapter.title) for chapter in chapters()}
        search_terms = read_yaml(SOURCES / f"search.{language()}.yml")
        self._terms = {term for terms in search_terms.values() for term in terms}

    def set_off(self, text: Tag) -> None:
        """Put each link that is a title into a <cite>. The menu's short form of a title becomes the full one."""
        for link in text.select("a[href]:not([href^=http], [href^='#'], em *)"):
            page = urlsplit(str(link["href"])).path.removesuffix(".html").removesuffix(".md")
            words = " ".join(link.text.split())
            heading = self._heading(page)
            is_title = words in (heading, self._menu_titles.get(page)) or _is_name_of_project(words, page, heading)
            if (is_title and not self._may_be_subject(link, words)) or _is_announced(link):
                title = Tag(name="cite")
                title.string = heading if heading and words == self._menu_titles.get(page) else words
                link.clear()
                link.append(title)

    def _may_be_subject(self, link: Tag, words: str) -> bool:
        """Return whether a link may name a chapter's subject rather than the chapter, as in "unlike Paxos"."""
        if link.find_parent(class_="course-opening"):
            return False
        before = link.previous_sibling.text.rstrip() if link.previous_sibling else ""
        begins_sentence = before[-1:] in ("", ".", "?")
        return words in self._terms or (begins_sentence and words.lower() in self._terms)

    def _heading(self, page: str) -> str:
        """Return the main heading of a page, or "" if the page has not been built."""
        if page not in self._headings:
            file = self._folder / f"{page}.html"
            html = file.read_text(encoding="utf-8") if file.is_file() else ""
            heading = re.search(r"<h1.*?</h1>", html, re.DOTALL)
            text = BeautifulSoup(heading[0], "html.parser").text if heading else ""
            self._headings[page] = text.removesuffix("¶").strip()
        return self._headings[page]


def _is_name_of_project(words: str, page: str, heading: str) -> bool:
    """Return whether the words are the name in a heading such as "Project: a replicated log", written as a title."""
    name = re.split(r": |：", heading)[-1]
    return page.startswith("lesson-") and words.casefold() == name.casefold() and not words[:1].islower()


def _is_announced(link: Tag) -> bool:
    """Return whether the words around a link show that it is a title, as in "see Watches"."""
    if link.text[:1].islower() or link.find("code"):
        return False
    before = link.previous_sibling.text if link.previous_sibling else ""
    after = link.next_sibling.text if link.next_sibling else ""
    return before.rstrip().endswith(BEFORE_A_TITLE) or after.lstrip().startswith(AFTER_A_TITLE)
