"""A stored lecture or link opens on the same moment of its story, although today's story has other rounds."""

import json
from pathlib import Path

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.lectures.reading import read_lecture
from consensus_lab.board.lectures.runs import runs_of
from consensus_lab.scenarios.releases import archive_of
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim.reading import read_choice
from consensus_lab.site.browser.questions import answer
from tests.project.released.history import LAST_RELEASE

STORY = "zookeeper/lost-update"
ROUND = 3
"""Up to 0.6.0, both clients write in this round. Today, the second write has the next round to itself."""


def steps_until_the_round(release: str) -> list[str]:
    """The steps up to the end of the round, as that release's own code has recorded them."""
    story = archive_of(release)["stories"][STORY]
    return story["steps"][: max(story["rounds"][ROUND]) + 1]


@pytest.mark.parametrize("release", ["0.4.0", "0.5.0", "0.6.0"])
def test_today_the_moment_is_in_another_round(release: str):
    today = deck_of(load_scenario(STORY).perform())
    assert today.round_of(len(steps_until_the_round(release))) != ROUND


@pytest.mark.parametrize(("head", "release"), [("1", "0.4.0"), ("2", "0.5.0"), ("3\nrelease: 0.6.0", "0.6.0")])
def test_a_slide_opens_after_the_same_steps(head: str, release: str):
    lecture = read_lecture(f"consensus-lab lecture {head}\ntitle: Mine\nstory {STORY} {ROUND}\n", Path("my.lecture"))
    (run,) = runs_of(lecture)[1]
    taken = run.deck.steps[: run.deck.cursor_of(run.rounds[0])]
    assert [str(step.choice) for step in taken] == steps_until_the_round(release)


@pytest.mark.parametrize(("version", "release"), [(1, "0.4.0"), (2, "0.4.0"), (3, "0.5.0"), (4, "0.6.0")])
def test_a_link_opens_in_the_same_round_after_the_same_steps(version: int, release: str):
    steps = steps_until_the_round(release)
    link = {"version": version, "story": STORY, "edits": {}, "taken": [[step, None] for step in steps]}
    if version == 4:  # The earlier formats imply their release.
        link["release"] = release
    opened = json.loads(answer(json.dumps({"ask": "open", "figure": "figure", **link}), lambda progress: None))
    assert (opened["edition"]["story_release"], opened["stopped"]) == (release, None)
    assert (opened["data"]["total"], opened["deck"]["last"]) == (len(steps), ROUND)


@pytest.mark.long
@pytest.mark.parametrize("name", archive_of(LAST_RELEASE)["stories"])
def test_an_address_with_the_number_of_a_step_leads_to_the_same_step(name: str):
    """An address such as ``paxos.html?step=23#story-duel`` names no release, so it counts in today's story."""
    scenario = load_scenario(name)
    performance = scenario.perform()
    lines = archive_of(LAST_RELEASE)["stories"][name]["steps"]
    assert len(performance.trace) >= len(lines)
    world = performance.start
    for line, step in zip(lines, performance.trace, strict=False):
        # A message may have gained a field, so a line that differs can still mean the same step.
        assert line == str(step.choice) or read_choice(line, world, scenario.words) == step.choice
        world = step.world
