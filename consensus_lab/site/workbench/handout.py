"""A handout for a student who has no terminal.

A lesson has one handout, which is written for the terminal. So a teacher's own needs no second text. For the page, a
command that plays a story becomes a button, the commands that the page's buttons replace are dropped, and whatever else
names a command is folded away under "With the installed program".
"""

from __future__ import annotations

import re
import textwrap
from html import escape

from consensus_lab.grading.lessons import Exercise
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import scenario_files
from consensus_lab.site.guides import FENCED

EXTENSIONS = ("admonition", "attr_list", "md_in_html", "tables", "toc", "pymdownx.highlight", "pymdownx.superfences")
PLAY = re.compile(r"consensus-lab play (?P<target>[\w./:-]+) *(?:#.*)?")
REPLACED = re.compile(r"consensus-lab (learn|grade)\b|cd |pytest ")
HOW_TO_WORK = re.compile(r"^## (?:How to work|.*\{#how-to-work\})\n(.*?)(?=^## |\Z)", re.MULTILINE | re.DOTALL)
BY_A_KEY = re.compile(r"^`consensus-lab learn`.*\n(?:.+\n)*\n\| `story\.name`.*(?:\n+\|.*)*", re.MULTILINE)
"""What `choices.for_the_handout` writes. The page asks these questions one by one."""


def as_html(text: str, prefix: str) -> str:
    """Markdown as the page shows it. The page holds the text more than once, so each copy's anchors get a prefix."""
    import markdown  # type: ignore[import-untyped,unused-ignore]  # mkdocs brings it

    parts = HOW_TO_WORK.split(BY_A_KEY.sub("", text))
    text = "".join(_folded(part) if at % 2 else _with_buttons(part) for at, part in enumerate(parts))
    html: str = markdown.markdown(text, extensions=EXTENSIONS)
    html = re.sub(r'(<h\d id=")', rf"\1{prefix}-", html).replace('<a href="#', '<a href="#handout-')
    return re.sub(r'(<a href="[\w-]+)\.md\b', r"\1.html", html)


def _with_buttons(text: str) -> str:
    parts = FENCED.split(text)
    parts[1::2] = map(_commands, parts[1::2])
    parts[::2] = ("\n\n".join(map(_paragraph, prose.split("\n\n"))) for prose in parts[::2])
    return "".join(parts)


def _commands(block: str) -> str:
    first, *lines, last = block.split("\n")
    if first != "```sh":
        return block
    buttons = " ".join(_button(found["target"]) for line in lines if (found := PLAY.fullmatch(line)))
    others = [line for line in lines if not PLAY.fullmatch(line) and not REPLACED.match(line)]
    return f"\n{buttons}\n" + (_folded("\n".join([first, *others, last])) if others else "")


def _paragraph(text: str) -> str:
    def code(found: re.Match[str]) -> str:
        if played := PLAY.fullmatch(found[1]):
            return _button(played["target"])
        return _button(found[1]) if "/" in found[1] and found[1] in scenario_files() else found[0]

    text = re.sub(r"`([^`]+)`", code, text)
    return _folded(text) if "`consensus-lab " in text else text


def _button(target: str) -> str:
    return f'<button type="button" class="work-play" data-play="{escape(target)}">{escape(target)}</button>'


def _folded(text: str) -> str:
    summary = f"<summary>{tr('With the installed program')}</summary>"
    return f'\n\n<details class="work-installed" markdown>{summary}\n\n{text.strip()}\n\n</details>\n\n'


def task_of(exercise: Exercise, readme: str) -> str:
    """The part of a handout about one exercise: the section with its number, or the item of a list with its name."""
    heading = rf"^### (?:\d+\. .*\D)?{exercise.number}\. .*\n((?:(?!###? ).*\n)*)"
    if section := re.search(heading, readme + "\n", re.MULTILINE):
        return section[1]
    item = re.search(rf"^\d+\. \*\*`?{exercise.name}\b.*?\*\*(.*\n(?: .*\n|\n)*)", readme + "\n", re.MULTILINE)
    first, _, rest = (item[1] if item else "").partition("\n\n")
    return f"{first.strip()}\n\n{textwrap.dedent(rest)}"
