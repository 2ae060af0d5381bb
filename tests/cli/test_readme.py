"""What the README, the handouts and the site say to type can be typed, and the page of commands lacks nothing."""

import inspect
import re
import textwrap
from contextlib import suppress

import click
import pytest

from consensus_lab.cli import commands_by_heading, main
from consensus_lab.grading.lessons import lessons
from consensus_lab.protocols.paxos.acceptor import Acceptor
from tests.conftest import REPO
from tests.site.test_build import understand

README = (REPO / "README.md").read_text("utf-8")
CATALOGUE = (REPO / "site" / "pages" / "commands.md").read_text("utf-8")
IN_README = [line.split() for line in re.findall(r"(?:^|`)consensus-lab ([^`\n]+)", README, re.MULTILINE)]
"""The words of each command, whether it stands on a line of its own or in a sentence."""
WITH_PYTEST = [
    *("README.md", "lessons/README.md", "lessons/README.zh.md"),
    *(f"site/{folder}/{page}.md" for folder in ("pages", "zh") for page in ("commands", "in-the-terminal", "install")),
]


def in_tables(text: str) -> list[list[str]]:
    """The words of each command that begins a row."""
    return [line.split() for line in re.findall(r"^\| `consensus-lab ([^`]+)`", text, re.MULTILINE)]


@pytest.mark.parametrize("words", IN_README + in_tables(CATALOGUE), ids=" ".join)
def test_every_command_that_is_shown_is_one_that_the_command_line_has(words, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    understand(main, words)


@pytest.mark.parametrize("folder", sorted((REPO / "lessons").glob("[0-9]*")), ids=lambda folder: folder.name)
def test_every_command_in_a_handout_is_one_that_the_command_line_has(folder, monkeypatch):
    monkeypatch.chdir(folder)
    texts = "\n".join(page.read_text("utf-8") for page in folder.glob("*.md"))
    in_text = re.findall(r"`consensus-lab\s([^`]+)`", texts)
    in_blocks = re.findall(r"^[ $]*consensus-lab ([^#\n]+)", texts, re.MULTILINE)
    assert in_text or in_blocks
    for line in in_blocks:
        understand(main, line.split())
    for line in in_text:
        with suppress(click.MissingParameter):  # a sentence may name a command without its arguments
            understand(main, line.split())


@pytest.mark.parametrize("document", WITH_PYTEST)
def test_pytest_is_given_only_lessons_that_a_fresh_clone_has(document):
    """A copy such as 03_paxos/ exists only after the student has begun that lesson."""
    folders = re.findall(r"pytest ([\w/]*\d\d_\w+)", (REPO / document).read_text("utf-8"))
    assert folders
    assert set(folders) <= {f"lessons/{lesson.name}" for lesson in lessons()}


@pytest.mark.parametrize("heading", commands_by_heading())
def test_the_page_of_commands_shows_every_verb_under_the_heading_that_it_has_in_the_help(heading):
    section = CATALOGUE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    assert set(commands_by_heading()[heading]) - {words[0] for words in in_tables(section)} == set()


def test_the_rule_in_the_readme_is_the_librarys_without_its_docstring():
    source = textwrap.dedent(inspect.getsource(Acceptor.promise))
    without_docstring = re.sub(r' *""".*?"""\n', "", source, flags=re.DOTALL)
    assert f"```python\n{without_docstring}```" in README
