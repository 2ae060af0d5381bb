"""The editor offers the rules of a story, and a changed rule runs in the place of the original."""

import gc
import re

import pytest

from consensus_lab.site.browser import questions
from consensus_lab.site.browser.live_story import as_written
from consensus_lab.site.chapters import chapters
from consensus_lab.site.sources import SOURCES
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.zookeeper.recipes.exactly_once import number
from tests.site.browser.asking import ask, changed, choices, decided, opened, run_of, source

COMMITS, TIMES_OUT = "two-phase-commit/commits", "two-phase-commit/vote-times-out"
LOCK = "zookeeper/exclusive-lock"


@pytest.mark.long
@pytest.mark.parametrize(
    ("story", "rule"),
    [
        ("election/three-servers-start", "Elector.succeeds"),
        ("multi-paxos/hole", "Leader.choose_command"),
        *(("zab/normal", rule) for rule in ("Primary.may_commit", "Primary.propose", "Leader.propose_epoch")),
        *(("zab/normal", rule) for rule in ("Leader.synchronise", "sync_follower", "Learner.submit")),
        (LOCK, "Lock.before"),
        (LOCK, "exclusive"),
        ("zookeeper/four-kinds-of-znode", "PrepRequestProcessor.numbered"),
    ],
)
def test_the_readers_text_runs_in_place_of_a_helper_a_function_or_a_recipe(story: str, rule: str) -> None:
    name = rule.rpartition(".")[2]
    head = "async def" if re.search(rf"async def {name}\b", source(story, rule)) else "def"
    told = opened(story, None, {rule: f"{head} {name}(*all, **named):\n    raise KeyError('mine')"})
    assert "mine" in str(told)
    assert "mine" not in str(opened(story, 3))
    assert ask("source", rule=rule) == source(story, rule)


def test_what_the_garbage_collector_calls_is_no_rule_of_the_story() -> None:
    """It closes the recipes that other stories have left waiting."""
    threshold = gc.get_threshold()
    gc.set_threshold(100, 10**9)
    gc.callbacks.append(lambda phase, info: number("left-0000000001"))
    try:
        rules = opened(COMMITS, 0)["rules"]
    finally:
        gc.callbacks.pop()
        gc.set_threshold(*threshold)
    assert "number" not in {each["rule"] for each in rules}


def test_the_rules_of_a_recipe_replace_the_simulators_own() -> None:
    rules = opened(LOCK, 0)["rules"]
    assert rules[0]["rule"] == "Lock.wait_for_turn"
    assert {each["group"] for each in rules} == {"The recipe"}


def test_an_edited_rule_sends_the_story_another_way_without_its_narration() -> None:
    """The coordinator commits where it should give up."""
    told = changed(TIMES_OUT, "Coordinator.give_up", "Abort(", "Commit(")
    deck = questions._stories["story"].runs[0].deck
    narration = {line for lines in as_written(TIMES_OUT)[0].captions.values() for line in lines}
    assert "Commit" in {type(value).__name__ for _, value in run_of(told).steps[-1].world.decisions}
    assert choices(told)[told["differs"]["step"] - 1].startswith("fire coordinator")
    assert not any(deck.narration(at) for at in range(deck.last + 1))
    assert not any(line in str(told) for line in narration)
    assert decided(opened(TIMES_OUT)) == {"Abort(T1)"}


@pytest.mark.long
def test_a_lock_that_waits_for_nobody_lets_two_clients_in() -> None:
    told = opened(LOCK, None, {"Lock.must_wait_for": "def must_wait_for(self, name):\n    return False"})
    found = ask(
        "search", run=told["run"], place={"step": told["differs"]["step"]}, bound={"timeouts": 0, "engine": "python"}
    )
    assert found["headline"].startswith("Two holders: ")


def test_the_decorator_of_an_edited_rule_says_when_it_runs() -> None:
    text = re.sub(r"@upon\(.*", "@upon(VoteRequest, when=State.ABORT)", source(COMMITS, "Participant.vote"), count=1)
    assert opened(COMMITS, None, {"Participant.vote": text})["differs"]["step"] == 2


def test_super_means_what_it_means_in_the_original() -> None:
    assert "super()" in source("zab/normal", "Peer.receive")
    told = opened("zab/normal", 8, {"Peer.receive": source("zab/normal", "Peer.receive")})
    assert (told["stopped"], told["differs"]) == (None, None)


@pytest.mark.parametrize(
    ("text", "line", "says"),
    [
        ("def other(self): pass", 1, "the method vote is missing; do not rename it"),
        ("", 1, "the method vote is missing"),
        ("def vote(self, message, ctx):\n    if True\n        pass", 2, "SyntaxError"),
        ("def vote(self, message, ctx):\n    x = 1\n    return 1 / 0", 3, "ZeroDivisionError"),
        ("def vote(self, message, ctx):\n    return nobody", 2, "nobody"),
        ("def vote(self, message, ctx):\n    raise SystemExit", 2, "SystemExit"),
    ],
)
def test_a_mistake_in_a_rule_is_reported_with_its_line(text: str, line: int, says: str) -> None:
    told = opened(COMMITS, None, {"Participant.vote": text})
    problem = told.get("stopped") or told
    assert problem["line"] == line
    assert says in problem.get("why", "") + problem.get("wrong", "")


@pytest.mark.long
def test_a_rule_that_never_ends_is_ended() -> None:
    with rule_limit():  # as in the page's worker
        told = opened(
            COMMITS, None, {"Participant.vote": "def vote(self, message, ctx):\n    while True:\n        pass"}
        )
    assert "a loop that never ends?" in told["stopped"]["why"]


@pytest.mark.long
def test_what_the_simulator_puts_around_a_server_is_no_rule():
    homes = {rule.module.removeprefix("consensus_lab.") for rule in as_written("raft/figure-8")[1].values()}
    assert homes == {"protocols.raft.server", "protocols.raft.variants"}


@pytest.mark.long
@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_editor_has_the_rule_that_an_invitation_names(folder):
    invited = []
    for chapter in chapters():
        text = (SOURCES / folder / f"{chapter.page}.md").read_text("utf-8")
        for story, rule in re.findall(r"playground\.md\?board=(\S+?)&rule=([\w.]+)", text):
            assert rule in as_written(story)[1]
            invited.append(rule)
    assert {"ConsistentCopy.refuse", "HastyCaller.give_up"} <= {*invited}


@pytest.mark.long
def test_the_protocols_own_rules_come_before_inherited_ones_and_helpers_come_last():
    groups = [each["group"] for each in opened("zab/normal", 0)["rules"]]
    assert groups.index("Leader: used here") < groups.index("Elector: used here") < groups.index("Leader: other rules")
    assert groups[-1] == "Helpers"
