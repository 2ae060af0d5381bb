"""Publishes the pictures and other files of a lesson's folder that its handouts link to, if students may have them."""

import posixpath
import re
from urllib.parse import unquote

from consensus_lab.grading.lesson_files import LINKS, NOT_SHOWN_AS_A_LINK
from consensus_lab.grading.lessons import Lesson

FOLDER = "work"
"""The site's folder with the data of the lessons. A lesson's linked files are in a subfolder with its name."""


def with_file_links(lesson: Lesson, markdown: str) -> str:
    """Point the links of a handout at the places that its files have on the site."""
    for start, end, name in sorted(_links_in(lesson, markdown), reverse=True):
        markdown = markdown[:start] + _address_of(lesson, name) + markdown[end:]
    return markdown


def linked_files(lesson: Lesson) -> dict[str, str]:
    """Return the name of each file that the lesson's page links to, by its path relative to that page."""
    files = {}
    for handout in _handouts_on_page(lesson):
        for _start, _end, name in _links_in(lesson, lesson.read(handout)):
            if name not in _handouts_on_page(lesson):
                files[_address_of(lesson, name)] = name
    return files


def contents_of(lesson: Lesson, name: str) -> bytes:
    """Return a linked file as the site has it."""
    if name.lower().endswith((".md", ".markdown")):
        return lesson.read(name).encode("utf-8-sig")  # Most hosts don't tell the browser how a text file is encoded.
    return lesson.shipped_bytes(name)


def _handouts_on_page(lesson: Lesson) -> list[str]:
    """Return the files from which the lesson's page is made, in any language."""
    usual = [name for name in lesson.files if re.fullmatch(r"(README|hints)(\.[\w-]+)?\.md", name)]
    return [*usual, *lesson.guides]


def _address_of(lesson: Lesson, name: str) -> str:
    if name in _handouts_on_page(lesson):
        return f"lesson-{lesson.short}.md" + ("#hints" if name.startswith("hints.") else "")
    # Hosts and browsers disagree on other characters, so "a b.png" becomes "a_20_b.png".
    plain_name = re.sub(r"[^A-Za-z0-9_./-]", lambda character: f"_{ord(character[0]):x}_", name)
    if name.lower().endswith((".md", ".markdown")):
        plain_name += ".txt"  # mkdocs would make a page of it, which no menu has.
    return f"{FOLDER}/{lesson.name}/{plain_name}"


def _links_in(lesson: Lesson, markdown: str) -> set[tuple[int, int, str]]:
    """Return where each link to a file on the lesson's list begins and ends, and the name of that file."""
    shown = NOT_SHOWN_AS_A_LINK.sub(lambda hidden: " " * len(hidden[0]), markdown)
    handed_out = lesson.files
    links = set()
    for pattern in LINKS:
        for link in pattern.finditer(shown):
            path = re.split(r"[#?]", link[1])[0]
            name = posixpath.normpath(unquote(path))
            if name in handed_out:
                # The anchors of a handout change on the page. That of another file, such as #page=3, still holds.
                end = link.end(1) if name.endswith(".md") else link.start(1) + len(path)
                links.add((link.start(1), end, name))
    return links
