"""The table of a contrast: its script is played on every protocol while the site is built."""

from __future__ import annotations

from consensus_lab.grading.stories.questions import markdown_table
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.contrast import load_contrast, rows
from consensus_lab.scenarios.contrast.result import HEADINGS
from consensus_lab.site.sources import BuildFailed


def contrast_table(name: str) -> str:
    """Title, script and table. Raises BuildFailed when an undisturbed decision contradicts its textbook."""
    script = load_contrast(name)
    results = list(rows(script))
    for result in results:
        if not result.costs_as_promised:
            raise BuildFailed(f"{result.player.name} costs {result.cost}, and its formula says {result.player.formula}")
    beats = "\n".join(beat for _, beat in script.beats)
    cells = [map(tr, HEADINGS), *(result.row for result in results)]
    table = markdown_table([list(map(translated, row)) for row in cells])
    return f"### {translated(script.title)}\n\n{translated(script.summary)}\n\n```text\n{beats}\n```\n\n{table}"
