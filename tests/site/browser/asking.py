"""Asks the simulator of a figure as the page's worker does."""

import json
from typing import Any

from consensus_lab.site.browser import questions
from consensus_lab.site.browser.live_story import LiveRun, as_written
from consensus_lab.site.browser.questions import answer

START, END = {"round": 0}, {"round": 10_000}
ON_A_LAPTOP = {"size": "wide", "details": False}


def ask(what: str, **question: Any) -> Any:
    request = {"ask": what, "figure": "story", "rendition": ON_A_LAPTOP, **question}
    return json.loads(answer(json.dumps(request), lambda progress: None))


def opened(story: str, steps: int | None = None, edits: dict[str, str] | None = None, **more: Any) -> Any:
    """Take a story over, whole or with so many of its steps."""
    taken = [(str(step.choice), step.now / 1e6) for step in as_written(story)[0].trace[:steps]]
    return ask("open", story=story, taken=None if steps is None else taken, edits=edits or {}, **more)


def source(story: str, rule: str) -> str:
    return as_written(story)[1][rule].source


def changed(story: str, rule: str, old: str, new: str, steps: int | None = None) -> Any:
    """Take a story over with a part of one rule replaced."""
    assert old in source(story, rule)
    return opened(story, steps, {rule: source(story, rule).replace(old, new)})


def searched(told: Any, place: dict[str, int], **bound: Any) -> Any:
    """Press "Check every schedule" with the figure's own settings, and these."""
    usual = {kind["name"]: kind["count"] for kind in told["kinds"]}
    return ask("search", run=told["run"], place=place, bound=usual | {"engine": "python", "seconds": None} | bound)


def offered(told: Any, place: dict[str, int]) -> list[dict[str, Any]]:
    return ask("offers", run=told["run"], place=place)["offers"]


def choices(told: Any) -> list[str]:
    return [str(step.choice) for step in run_of(told).steps]


def run_of(told: Any) -> LiveRun:
    return questions._stories["story"].runs[told["run"]]


def decided(told: Any) -> set[str]:
    return {decision["value"] for frame in told["data"]["frames"] for decision in frame["decisions"]}
