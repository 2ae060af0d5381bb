"""A story of the course introduces only topics that exist, because a misspelled one would silently hide its part."""

import pytest

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.topics import CLIENTS, NAMES, SIDES, changed_topics
from consensus_lab.plugins.catalogue import protocols, scenario_files
from consensus_lab.presentation.picture import Board, Tree
from consensus_lab.scenarios.scenario import load_scenario

EMPTY = Board({}, Tree({}))


def topics_drawn(deck):
    for at in range(deck.last + 1):
        scene = deck.scene(at, details=True)
        yield from changed_topics(EMPTY, scene.board)
        for arrow in scene.arrows:
            yield from (arrow.technical_name.lower(), arrow.token.topic.lower(), arrow.token.label_topic.lower())


@pytest.mark.parametrize("protocol", protocols())
def test_each_topic_of_a_story_occurs_in_some_story_of_its_protocol(protocol):
    stories = [load_scenario(name) for name in scenario_files() if name.startswith(f"{protocol}/")]
    decks = [deck_of(story.perform()) for story in stories]
    unknown = {topic for deck in decks for topics in deck.telling.topics.values() for topic in topics}
    unknown |= {topic for deck in decks for topics in deck.telling.hidden_topics.values() for topic in topics}
    unknown -= {CLIENTS, NAMES, SIDES}
    for story, deck in zip(stories, decks, strict=True):
        unknown -= {name.lower() for name in story.words}
        if unknown:
            unknown.difference_update(topics_drawn(deck))
    assert unknown == set()


@pytest.mark.parametrize("opening", ["show term", ""])
def test_a_hidden_topic_returns_with_details_on_a_branch_and_when_it_is_shown_again(tmp_path, opening):
    lines = ["title: Terms", "protocol: raft", "", opening, "fold One.", "run 9", "hide Term", "fold Two.", "run 2"]
    if opening:
        lines += ["show term", "fold Three.", "run 2"]
    file = tmp_path / "story.txt"
    file.write_text("\n".join(lines), "utf-8")
    deck = deck_of(load_scenario(str(file)).perform())

    def has_term(scene):
        return "term" in changed_topics(EMPTY, scene.board)

    assert [at for at in range(1, deck.last + 1) if not has_term(deck.scene(at))] == [2]
    assert has_term(deck.scene(2, details=True))
    branch = Deck(deck.start, deck.steps[:11], deck.telling.up_to(10))
    assert has_term(branch.scene(branch.last))
