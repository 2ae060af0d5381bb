"""The English sentences that the build of the site puts into its pages."""

from collections.abc import Iterator
from typing import Any

import yaml

from consensus_lab.board import costs
from consensus_lab.check.linearizability import HistoryRuling
from consensus_lab.scenarios.contrast import load_contrast, shipped
from consensus_lab.scenarios.contrast import result as contrast
from consensus_lab.site import statechart
from tests.language.sentences.english import SITE, Sentence, of_code


def of_site() -> Iterator[Sentence]:
    """What the build of the site puts into its pages, and the names in its menu."""
    yield from of_code("site", "problems")
    config = yaml.safe_load((SITE / "mkdocs.yml").read_text(encoding="utf-8"))
    yield Sentence(config["site_description"], "mkdocs.yml")
    yield from (Sentence(palette["toggle"]["name"], "mkdocs.yml") for palette in config["theme"]["palette"])
    yield from (Sentence(words, "mkdocs.yml") for words in config["extra"]["not_found"].values())
    yield from (Sentence(name, "in the menu") for name in _menu(config["nav"]))
    for headings in (contrast.HEADINGS, costs.HEADINGS, statechart.HEADINGS):
        yield from (Sentence(heading, "the head of a table") for heading in headings)
    yield from (Sentence(ruling.value.capitalize(), "a verdict on a history") for ruling in HistoryRuling)
    yield Sentence(f"{{nodes}} {contrast.BY_SNAPSHOT}", "who knows a decision, in the comparison of protocols")
    yield Sentence(costs.EPOCH, "a row of a table of costs")
    for name in shipped():
        script = load_contrast(name)
        yield from (Sentence(text, f"the fault script {name}") for text in (script.title, script.summary))


def _menu(entries: list[Any]) -> Iterator[str]:
    """The names of groups and pages. The lessons name themselves."""
    for entry in entries:
        for name, inside in entry.items() if isinstance(entry, dict) else ():
            yield name
            yield from _menu(inside if isinstance(inside, list) else [])
