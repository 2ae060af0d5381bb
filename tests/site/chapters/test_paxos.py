"""The numbers and results of the chapter on Paxos are those of real runs."""

import re
from pathlib import Path

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.course.steps.files import steps_of
from consensus_lab.grading.lessons import lessons
from consensus_lab.plugins.catalogue import scenario_files, words_of
from consensus_lab.protocols import paxos
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.messages import Accept, Accepted, Decided, Promise
from consensus_lab.protocols.paxos.teaching.widgets import ASKED, VOTERS, after_three_ballots
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Deliver
from consensus_lab.sim.pickers import Seeded

COURSE = Path(__file__).parents[3] / "site"
PAGES = [(COURSE / folder / "paxos.md").read_text("utf-8") for folder in ("pages", "zh")]


def delivered(steps, kind):
    choices = (step.choice for step in steps)
    return [each for each in choices if isinstance(each, Deliver) and isinstance(each.message, kind)]


def stories_in(page):
    """The stories that a page shows, as figures of their own or within steps."""
    (lesson,) = (each for each in lessons() if each.short == "paxos")
    story_of_step = {step.name: step.story for step in steps_of(lesson).all}
    in_steps = [story_of_step[name] for name in re.findall(r"<!-- step: paxos (\S+)", page)]
    return re.findall(r"<!-- trace: (\S+)", page) + [story for story in in_steps if story]


def test_every_story_is_a_figure():
    stories = {name for name in scenario_files() if name.startswith(("voting/", "paxos/"))}
    for page in PAGES:
        assert set(stories_in(page)) == stories


@pytest.mark.parametrize("story", ["paxos/ballots-mixed", "paxos/four-ballots"])
def test_the_worked_example_is_its_run(story):
    run = load_scenario(story).perform()
    proposals = sorted({vote for _, vote in invariants.votes(run.end)}, key=lambda vote: vote.ballot)
    assert [each.value for each in proposals] == ["red", "blue", "red", "blue"]
    assert invariants.chosen(run.end) == (proposals[-1],)
    for proposal in proposals:
        ballot = proposal.ballot
        promised = ", ".join(each.sender for each in delivered(run.trace, Promise) if each.message.ballot == ballot)
        reached = ", ".join(each.to for each in delivered(run.trace, Accept) if each.message == proposal)
        assert all(f"| `{ballot.number}.{ballot.proposer}` | {promised} | {reached} |" in page for page in PAGES)


def test_only_two_promises_can_miss_a_chosen_value():
    hidden = set()
    for voters in VOTERS:
        for asked in ASKED:
            world = after_three_ballots(voters, asked)
            if any(vote.value != world.processes["p3"].proposal.value for vote in invariants.chosen(world)):
                hidden.add((voters, asked))
    assert hidden == {("a1 a2 a3", "a4 a5")}


@pytest.mark.parametrize(
    ("learning", "english", "chinese"),
    [
        ("all", "need {} messages", "{} 条消息"),
        ("distinguished", "5 + 9 = {}", "5 + 9 = {}"),
        ("set", "16 = {}", "16 = {}"),
    ],
)
def test_what_it_costs_to_tell_ten_learners(learning, english, chinese):
    cast = paxos.cast(1, 5, 10, learning=learning)
    stage = Stage(cast.claiming(), Seeded(1), words_of(cast))
    stage.take("submit p1 Propose")
    stage.run(seconds=1)
    count = sum(each.to.startswith("l") for each in delivered(stage.steps, Accepted | Decided))
    assert english.format(count) in PAGES[0]
    assert chinese.format(count) in PAGES[1]


@pytest.mark.long
@pytest.mark.parametrize(
    ("heading", "word"), [("## Fourth attempt", r"ballot|\b\d\b"), ("## The last rule", "promis|prepare|outbid")]
)
def test_no_figure_uses_an_idea_before_the_chapter_derives_it(heading, word):
    stories = stories_in(PAGES[0][: PAGES[0].index(heading)])
    decks = [deck_of(load_scenario(story).perform()) for story in stories]
    slides = [deck.slide(at) for deck in decks for at in range(deck.last + 1)]
    texts = [text for s in slides for text in (s.sentence, s.narration, *(arrow.label for arrow in s.scene.arrows))]
    assert texts
    assert [text for text in texts if re.search(word, text, re.IGNORECASE)] == []
