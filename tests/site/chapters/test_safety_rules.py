"""For every known mistake that breaks safety, the main text of a chapter has a sentence that forbids it.

A student who reads only the main text, as the book prints it, must learn every rule that safety needs. Folded boxes,
rules cards, listings and the questions at the end therefore don't count. A rule that only an implementer needs should
not interrupt the derivation. It belongs in a section "Getting the details right", which counts as main text.

Each file in `safety_rules/` accounts for the wrong variants in the files that it lists under `sources`:

- A `[[rule]]` quotes a sentence of a `chapter` in English (`en`) and in Chinese (`zh`), and names the variants that
  this sentence `forbids`. Quotations leave out Markdown's emphasis and the targets of links.
- An `[[other]]` names `variants` that need no such sentence, and says `why`. For example, they only make someone wait.

This matching is model-labelled. The tests check that it is complete and that the sentences are there, but they cannot
check what a sentence means. When you add a wrong variant, read the chapter, and write the sentence if it is missing.
"""

import ast
import re
import tomllib
from functools import cache
from pathlib import Path

import pytest

from consensus_lab.check.wrong_variants import bank
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.descriptor import built_in
from consensus_lab.site.workbench.step_markers import with_rules
from tests.conftest import REPO

TABLES = {
    path.stem: tomllib.loads(path.read_text("utf-8"))
    for path in sorted((Path(__file__).parent / "safety_rules").glob("*.toml"))
}
each_table = pytest.mark.parametrize("name", TABLES)

FILES_WITH_VARIANTS = (
    "consensus_lab/**/teaching/wrong_variants.py",
    # ZooKeeper's package `wrong_variants` needs no table, because a step states the rule for each of its stories.
    "consensus_lab/**/protocol.toml",
    "lessons/[01]*/wrong_answers*.py",
    # In a project, students design a protocol themselves. The tables also cover the projects on the log and the store,
    # as far as their wrong answers are variants of ZAB, Raft and Multi-Paxos, but a new file there needs no table.
    "tests/protocols/*/wrong_rules.py",
)
FOLDERS = {"en": "pages", "zh": "zh"}
OUTSIDE_THE_MAIN_TEXT = (
    r"\A---\n.*?\n---\n",  # the front matter
    r"^```.*?^```",  # code
    r"<!--.*?-->",  # the markers of figures, listings and cards
    r"<details.*?</details>",  # a folded box
    r"^\?\?\?[^\n]*\n(?:(?: {4}[^\n]*)?\n)*",  # a folded box in Markdown's notation, with its indented lines
    r'<span class="screen">.*?</span>',  # words that the book omits
    r"^## [^\n]*(?:Questions|\{#questions).*",  # the questions, which end a chapter
)


def main_text_of(page: str) -> str:
    """Return the main text of a page's Markdown source, in the form of `comparable`."""
    for pattern in OUTSIDE_THE_MAIN_TEXT:
        page = re.sub(pattern, "", page, flags=re.DOTALL | re.MULTILINE)
    without_link_targets = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", page)
    without_quote_marks = re.sub(r"(?m)^> ", "", without_link_targets)
    return comparable(without_quote_marks)


def comparable(text: str) -> str:
    """Remove emphasis and all white space, so that it doesn't matter where the lines are wrapped."""
    return re.sub(r"[*\s]", "", text)


@cache
def main_text(chapter: str, language: str) -> str:
    page = (REPO / "site" / FOLDERS[language] / f"{chapter}.md").read_text("utf-8")
    with speaking(language):
        return main_text_of(with_rules(page))


def variants_in(source: str) -> set[str]:
    """Return the names of the classes in a module, or of the faulty classes and broken casts in a descriptor."""
    text = (REPO / source).read_text("utf-8")
    if source.endswith(".py"):
        return {node.name for node in ast.parse(text).body if isinstance(node, ast.ClassDef)}
    descriptor = tomllib.loads(text)
    classes = {rule.partition(".")[0] for rule in descriptor.get("faulty_rules", [])}
    casts = {cast for cast, title in descriptor.get("variant_titles", {}).items() if title.startswith("Broken")}
    return classes | casts


def excused_in(table: dict) -> list[str]:
    return [variant for group in table.get("other", []) for variant in group["variants"]]


def test_every_file_with_wrong_variants_has_a_table():
    files = {path.relative_to(REPO).as_posix() for pattern in FILES_WITH_VARIANTS for path in REPO.glob(pattern)}
    sources = {source for table in TABLES.values() for source in table["sources"]}
    assert [file for file in sorted(files - sources) if variants_in(file)] == []


@each_table
def test_every_wrong_variant_is_listed_once(name):
    table = TABLES[name]
    known = {variant for source in table["sources"] for variant in variants_in(source)}
    forbidden = [variant for rule in table["rule"] for variant in rule["forbids"]]
    assert sorted(forbidden + excused_in(table)) == sorted(known)


@each_table
@pytest.mark.parametrize("language", FOLDERS)
def test_every_sentence_is_in_the_main_text_of_its_chapter(name, language):
    for rule in TABLES[name]["rule"]:
        sentence = rule[language]
        assert len(sentence) >= 10, f"{sentence!r} is too short to state a rule"
        is_in_main_text = comparable(sentence) in main_text(rule["chapter"], language)
        assert is_in_main_text, f"{rule['chapter']} no longer forbids {rule['forbids']} with: {sentence}"


@pytest.mark.long
@pytest.mark.parametrize("protocol", [name for name in TABLES if name in built_in()])
def test_no_variant_whose_story_violates_an_invariant_is_excused(protocol):
    violating = {variant.name for variant in bank(protocol) if variant.refutes != "expect"}
    assert violating & set(excused_in(TABLES[protocol])) == set()


@pytest.mark.parametrize(
    "hidden",
    [
        '<details class="note" markdown="1"><summary>More</summary>\n\nVote once.\n\n</details>',
        '??? note "Fine print"\n\n    First this.\n\n    Vote once.',
        "```python\n# Vote once.\n```",
        "<!-- Vote once. -->",
        '<span class="screen">Vote once.</span>',
        "## Questions\n\n1. Vote once.",
        "## 思考题 {#questions-to-think-about}\n\n1. Vote once.",
    ],
)
def test_a_sentence_outside_the_main_text_does_not_count(hidden):
    page = f"---\nsummary: Vote once.\n---\n\n> Force *every*\n> [vote](paxos.md).\n\n{hidden}\n"
    assert main_text_of(page) == comparable("Force every vote.")
