"""No figure of the Chinese site has an English sentence: no story, and no turn or run of a step."""

import html
import re
from collections.abc import Iterator

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.site.figures import FOLDER, figure_files, file_stem
from tests.language.sentences.untranslated import english_phrases
from tests.site.packed_scripts import data_in

pytestmark = pytest.mark.long


def texts_in(exported: object) -> Iterator[str]:
    """The captions and the pictures of an exported deck. Its "data" has the steps, which all languages share."""
    if isinstance(exported, str):
        yield exported
    elif isinstance(exported, dict):
        yield from texts_in([value for key, value in exported.items() if key != "data"])
    elif isinstance(exported, list):
        for item in exported:
            yield from texts_in(item)


def english_in(script: str) -> set[str]:
    without_tags = re.sub("<[^>]*>", "\n", "\n".join(texts_in(data_in(script))))
    return english_phrases(html.unescape(without_tags))


def scripts_of_figures(site) -> Iterator[tuple[str, str]]:
    """The name and the text of each script with rounds. The few stories that no page shows are drawn here."""
    for story in scenario_files():
        path = f"{FOLDER}/{file_stem(story)}.rounds.js"
        if (site / path).exists():
            yield story, (site / path).read_text("utf-8")
        else:
            with speaking("zh"):
                files = figure_files(story)
            yield story, files[path]
    of_steps = sorted((site / FOLDER).glob("step.*.js"))
    assert any(file.name.endswith(".turn.js") for file in of_steps)
    for file in of_steps:
        yield file.name, file.read_text("utf-8")


def test_no_story_turn_or_step_has_an_english_phrase(site):
    found = {name: english_in(script) for name, script in scripts_of_figures(site / "zh")}
    assert {name: phrases for name, phrases in found.items() if phrases} == {}
