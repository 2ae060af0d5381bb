"""A figure that was taken over goes on as the reader chooses, and shows what the built figure shows."""

from __future__ import annotations

import json
import sys
from typing import Any

import pytest

from consensus_lab.language.catalogue import speaking, translations
from consensus_lab.language.sentences import speak
from consensus_lab.scenarios.export import export
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.browser.questions import answer
from consensus_lab.site.laboratory import SAID

COMMITS = "two-phase-commit/commits"


def ask(what: str, **question: Any) -> Any:
    told: list[str] = []
    return json.loads(answer(json.dumps({"ask": what, "figure": "story", **question}), told.append))


def recorded(story: str) -> dict[str, Any]:
    return export(load_scenario(story).perform())


def opened(story: str, steps: int | None = None, edits: dict[str, str] | None = None) -> Any:
    taken = [(frame["choice"], frame["time"]) for frame in recorded(story)["frames"][:steps]]
    return ask("open", story=story, taken=taken, edits=edits or {})


def edited(story: str, rule: str, source: str, steps: int | None = None) -> Any:
    return opened(story, steps, {rule: source})


def decided(told: Any) -> set[str]:
    return {decision["value"] for frame in told["data"]["frames"] for decision in frame["decisions"]}


def without_narration(frames: list[dict[str, Any]]) -> list[dict[str, Any]]:
    return [{name: value for name, value in frame.items() if name != "captions"} for frame in frames]


@pytest.mark.parametrize("story", [COMMITS, "paxos/promise-forgotten", "election/three-servers-start", "zab/normal"])
def test_a_story_that_is_taken_over_has_the_same_frames(story: str) -> None:
    whole = recorded(story)
    told = opened(story)
    assert told["stopped"] is None
    assert without_narration(told["data"]["frames"]) == without_narration(whole["frames"])


def test_one_step_has_the_frame_that_it_has_in_the_whole_story() -> None:
    frames = recorded(COMMITS)["frames"]
    moment = opened(COMMITS, 5)["moments"][-1]
    taken = ask("take", moment=moment, choice=frames[5]["choice"])
    assert {**taken["frame"], "time": 0, "captions": []} == {**frames[5], "time": 0, "captions": []}


def test_another_choice_at_an_earlier_moment_leaves_the_later_ones_alone() -> None:
    told = opened(COMMITS)
    offers = ask("offers", moment=told["moments"][2])
    assert {offer["verb"] for offer in offers} >= {"deliver", "drop", "duplicate", "crash", "pause", "cut"}
    crash = next(offer for offer in offers if offer["verb"] == "crash" and offer["node"] == "p1")
    assert ask("take", moment=told["moments"][2], choice=crash["choice"])["frame"]["verb"] == "crash"
    assert ask("offers", moment=told["moments"][-1]) == told["offers"]


def test_a_run_continues_until_nothing_can_happen() -> None:
    told = opened(COMMITS, 0)
    moment = told["moments"][-1]
    for _ in range(200):
        step = ask("take", moment=moment, choice=None)
        if step is None:
            break
        moment = step["moment"]
    assert step is None


def test_an_edited_rule_sends_the_story_another_way() -> None:
    """The coordinator commits where it should give up."""
    story = "two-phase-commit/vote-times-out"
    name = "Coordinator.give_up"
    source = next(rule["source"] for rule in opened(story)["rules"] if rule["rule"] == name)
    told = edited(story, name, source.replace("Abort(", "Commit("))
    assert decided(opened(story)) == {"Abort(T1)"}
    assert "Commit(T1)" in decided(told)


def test_a_rule_keeps_its_name() -> None:
    wrong = edited(COMMITS, "Coordinator.give_up", "def other(self): pass")
    assert (wrong["line"], wrong["wrong"]) == (1, "there is no method give_up any more; keep its name")


@pytest.mark.parametrize(
    ("text", "line", "says"),
    [
        ("def vote(self, message, ctx):\n    if True\n        pass", 2, "SyntaxError"),
        ("def vote(self, message, ctx):\n    x = 1\n    return 1 / 0", 3, "ZeroDivisionError"),
        ("def vote(self, message, ctx):\n    return nobody", 2, "nobody"),
    ],
)
def test_a_mistake_in_a_rule_is_reported_with_its_line(text: str, line: int, says: str) -> None:
    told = edited(COMMITS, "Participant.vote", text)
    problem = told.get("stopped") or told
    assert problem["line"] == line
    assert says in problem.get("why", "") + problem.get("wrong", "")


@pytest.mark.skipif(sys.version_info < (3, 12), reason="needs sys.monitoring, which Python 3.12 brought")
def test_a_rule_that_never_ends_is_ended() -> None:
    told = edited(COMMITS, "Participant.vote", "def vote(self, message, ctx):\n    while True:\n        pass")
    assert "does it ever end?" in told["stopped"]["why"]


def test_every_schedule_is_searched_from_the_moment_on() -> None:
    told = opened(COMMITS, 4)
    proved = ask("search", moment=told["moments"][-1], bound={"crashes": 1, "timeouts": 1})
    assert proved["ruling"] == "proved"


def test_a_counterexample_is_one_more_story() -> None:
    source = next(rule["source"] for rule in opened(COMMITS)["rules"] if rule["rule"] == "Coordinator.give_up")
    edited(COMMITS, "Coordinator.give_up", source.replace("Abort(", "Commit("), steps=0)
    found = ask("search", moment=0, bound={"timeouts": 1})
    frames = found["data"]["frames"]
    assert found["ruling"] == "falsified"
    assert frames[-1]["violations"]
    assert all(frame["captions"] for frame in frames)
    assert len(found["moments"]) == len(frames) + 1


@pytest.mark.long
def test_the_sentences_of_an_answer_are_in_the_readers_language():
    """With the catalogues that the site has for the simulator. Choices and names stay as they are."""
    with speaking("zh"):
        speak({english: told for area in SAID for english, told in translations("zh", area).items()}, "zh")
        ask("open", story=COMMITS, taken=[])
        frame = ask("take", moment=0, choice=None)["frame"]
        found = ask("search", moment=0, bound={"crashes": 0, "timeouts": 0})
    assert frame["choice"] == "submit coordinator Begin(T1)"
    assert frame["captions"] == [
        "coordinator 收到客户端的请求 Begin(T1)：它把 VoteRequest(T1) 发给 p1、p2、设置定时器 VotesOverdue(T1)。"
    ]
    assert (found["ruling"], found["finding"]) == ("proved", "在这个范围内已证明")
    assert found["bound"].startswith("范围：")
