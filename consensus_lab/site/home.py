"""The live cluster of the home page. The first clicks are computed at build, so they need no Python in the page."""

from __future__ import annotations

from collections.abc import Sequence
from html import escape
from itertools import product
from pathlib import Path

from consensus_lab.grading.lessons import Lesson
from consensus_lab.language.sentences import tr
from consensus_lab.site.browser.cluster import SERVERS, after_clicks
from consensus_lab.site.figures import FOLDER, rounds_script

DEPTH = 3
"""So many clicks are ready. The page starts Python before they are used up."""


def cluster_figure() -> str:
    """The cluster after its first write. `player/home.js` makes it live; without it, this picture stays."""
    first = after_clicks(())
    last = first["rounds"][-1]
    return "\n".join(
        (
            f'<div class="home-cluster" data-files="{FOLDER}/" data-depth="{DEPTH}" data-search-exclude>',
            f'<div class="home-still">{last["wide"]}</div>',
            f'<p class="home-sentence">{escape(last["sentence"])}</p>',
            f"<noscript><p>{tr('With JavaScript you can crash these servers.')}</p></noscript>",
            "</div>",
        )
    )


def cluster_files() -> dict[str, str]:
    """The rounds after each series of clicks, by the path of their file: ``figures/cluster-n3-n1.js``."""
    files = {}
    for clicks in (each for count in range(DEPTH + 1) for each in product(SERVERS, repeat=count)):
        name = "-".join(("cluster", *clicks))
        files[f"{FOLDER}/{name}.js"] = rounds_script(name, after_clicks(clicks))
    return files


def add_to_map(home: Path, own: Sequence[Lesson]) -> None:
    """List a teacher's lessons after the last table of the course's map, so that their points are shown there."""
    if own:
        links = "".join(f'<li><a href="lesson-{each.short}.html">{escape(each.title)}</a></li>' for each in own)
        part = f'### {tr("From your teacher")} {{#own-lessons}}\n\n<ul class="course-path">{links}</ul>\n\n'
        before, end, after = home.read_text(encoding="utf-8").rpartition("|\n\n</div>\n\n")
        home.write_text(before + end + part + after, encoding="utf-8")
