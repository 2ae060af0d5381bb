"""Links from the site's figures and its playground, with and without edited rules.

A link is the JSON that a page gets from its simulator, packed. So these functions ask what the page asks, and
tests/site opens the stored links of each release in a real browser.
"""

import ast
import re
from pathlib import Path
from typing import Any

from tests.released.comparison.release import Release
from tests.released.comparison.runs import Json, Meanings, meaning_of_frames
from tests.released.comparison.versions import Version

ROUNDS_ON_A_FREE_BOARD = 3
PLACE_IN_THE_SOURCE = re.compile(r" \([^()]*\.py, line \d+\)$")  # differs between two checkouts


class Figure:
    """A figure on a page of one version."""

    def __init__(self, version: Version) -> None:
        self._version = version

    def answer(self, question: str, **about: object) -> Any:
        return self._version.call(self._version.root, "product.ask", {"ask": question, "figure": "figure", **about})

    def ask(self, question: str, **about: object) -> Any:
        """For a question that must not fail."""
        answer = self.answer(question, **about)
        assert not (isinstance(answer, dict) and "wrong" in answer), f"{self._version.name}: {answer}"
        return answer

    def link_to(self, story: str, shown: Json, edits: dict[str, str]) -> Json:
        """What "Copy a link" packs at the end of the run that an answer has shown."""
        script = (self._version.root / "site/pages/player/links.js").read_text("utf-8")
        version = int(re.search(r"\bVERSION = (\d+)", script)[1])
        way = self.ask("way", **end_of(shown))
        return {"version": version, **shown.get("edition", {}), "story": story, "edits": edits, **way}

    def meaning_of(self, link: Json) -> Json:
        opened = self.answer("open", **link)
        if "wrong" in opened:
            return {"refused": PLACE_IN_THE_SOURCE.sub("", opened["wrong"])}
        frames = self._all_frames(opened)
        return meaning_of_frames(frames, opened["data"]["invariants"]) | {
            "refused": None,
            "stopped at": opened["stopped"] and opened["stopped"]["choice"],
            "differs from the story at": opened["differs"] and opened["differs"]["step"],
        }

    def _all_frames(self, opened: Json) -> list[Json]:
        """An answer has only the steps around the place in sight."""
        part = opened["data"]
        frames = list(part["frames"]) if part["first"] == 0 else []
        while len(frames) < part["total"]:
            part = self.ask("view", run=opened["run"], place={"step": len(frames)})["data"]
            frames += part["frames"][len(frames) - part["first"] :]
        return frames


def end_of(shown: Json) -> Json:
    return {"run": shown["run"], "place": {"round": shown["deck"]["last"]}}


def _with_meanings(old: Version, links: dict[str, Json]) -> Json:
    then = {name: Figure(old).meaning_of(link) for name, link in links.items()}
    for name, meaning in then.items():
        refusal = meaning["refused"] or ""
        # A story may need the emptied rule in order to start. Today's code then has to refuse it for the same reason.
        cannot_start = name == "emptied" and refusal.startswith("before the first step")
        assert cannot_start or not refusal, f"the release cannot open its own link {name}: {refusal}"
    return {"links": links, "meanings": then}


def _opened_today(kept: Json, today: Version) -> Meanings:
    return kept["meanings"], {name: Figure(today).meaning_of(link) for name, link in kept["links"].items()}


def compare_links(old: Release, today: Version, story: str, folder: Path) -> Meanings:
    return _opened_today(old.answer(_link_to_a_branch, story, folder), today)


def _link_to_a_branch(old: Version, story: str, folder: Path) -> Json:
    """A reader has played a story to its end, has crashed a node there, and has let one more round happen."""
    figure = Figure(old)
    shown = figure.ask("open", story=story, edits={})
    offers = figure.ask("offers", **end_of(shown))["offers"]
    crashes = [offer["choice"] for offer in offers if offer["verb"] == "crash"]
    if crashes:
        shown = figure.ask("take", **end_of(shown), choice=crashes[0])
    shown = _after_rounds(figure, shown, 1)
    return _with_meanings(old, {"branch": figure.link_to(story, shown, {})})


def _after_rounds(figure: Figure, shown: Json, count: int) -> Json:
    for _ in range(count):
        answer = figure.ask("take", **end_of(shown), choice=None)
        if "nothing" not in answer:
            shown = answer
    return shown


def compare_edited_rules(old: Release, today: Version, story: str, folder: Path) -> Meanings:
    return _opened_today(old.answer(_links_with_edits, story, folder), today)


def _links_with_edits(old: Version, story: str, folder: Path) -> Json:
    """A reader has added a comment to every rule that a story uses, and another one has emptied the first of them.

    The first link shows that each old text still runs. It would also pass if edits were ignored, but the second not.
    """
    figure = Figure(old)
    opened = figure.ask("open", story=story, edits={})
    # The editor groups the rules by whether the story uses them. For a recipe it doesn't say so, and all are edited.
    used = [each for each in opened["rules"] if "used" in each["group"].lower()]
    rules = [each["rule"] for each in used or opened["rules"]]
    sources = {rule: figure.ask("source", rule=rule) for rule in rules}
    commented = {rule: f"{source}\n    # edited\n" for rule, source in sources.items()}
    links = {"commented": figure.link_to(story, opened, commented)}
    if rules:
        links["emptied"] = links["commented"] | {"edits": {rules[0]: _emptied(sources[rules[0]])}}
    return _with_meanings(old, links)


def _emptied(source: str) -> str:
    tree = ast.parse(source)
    tree.body[0].body = [ast.Pass()]
    return ast.unparse(tree)


def compare_playground(old: Release, today: Version, case: str, folder: Path) -> Meanings:
    return _opened_today(old.answer(_links_to_free_boards, case, folder), today)


def _links_to_free_boards(old: Version, case: str, folder: Path) -> Json:
    """A reader has made a request on each free board. In the case "variants", the board was set to each variant."""
    figure = Figure(old)
    links = {}
    for board in old.call(folder, "product.free_boards"):
        opened = figure.ask("open", story=board, edits={})
        if case != "variants":
            links[board] = figure.link_to(board, _after_a_request(figure, opened), {})
            continue
        for word, values in opened["settings"]["variants"].items():
            for value in values[1:]:  # the first one is the board's own
                shown = figure.answer("follow", origin={"fresh": True, "variants": [f"{word}={value}"]}, taken=[])
                if "wrong" not in shown:  # a variant may need another one
                    links[f"{board} {word}={value}"] = figure.link_to(board, _after_a_request(figure, shown), {})
    assert links
    return _with_meanings(old, links)


def _after_a_request(figure: Figure, shown: Json) -> Json:
    offers = figure.ask("offers", **end_of(shown))["offers"]
    requests = [offer["choice"] for offer in offers if offer["verb"] == "submit"]
    if requests:
        shown = figure.ask("take", **end_of(shown), choice=requests[0])
    return _after_rounds(figure, shown, ROUNDS_ON_A_FREE_BOARD)
