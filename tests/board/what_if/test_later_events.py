"""Every later fault, repair and request of a story happens in a branch, or one caption says that it won't."""

import pytest

from consensus_lab.board.following import Following, LeftOut
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.sim import Drop
from consensus_lab.tui.board import menus, what_if
from consensus_lab.tui.board.model import BoardModel
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL
from tests.board.what_if.test_following import branch
from tests.board.what_if.two_properties import Survey, play_until_calm
from tests.tui.board.test_losing import choose, story_at

STORIES_IN_CI = [
    *ONE_OF_EACH_PROTOCOL,
    "two-phase-commit/crash-before-telling",
    "three-phase-commit/backup-crashes",
    "paxos/value-adopted",
    "zab/proposal-discarded",
    "zab/new-leader",
]


@pytest.mark.long
@pytest.mark.soak(in_ci=STORIES_IN_CI, covering="each protocol, and several stories of those that are taught first")
@pytest.mark.parametrize("name", scenario_files())
def test_no_later_event_is_dropped_silently(name, amount):
    survey = Survey(name).check_later_events(every=amount(20, soak=1))
    assert not survey.failures, "\n".join(survey.failures)


def test_the_survey_refutes_branches_that_say_nothing(monkeypatch):
    monkeypatch.setattr(Following, "left_out", lambda self, is_at_rest: LeftOut())
    failures = Survey("paxos/value-adopted").check_later_events(every=10).failures
    assert any("neither happens nor is announced: crash p1" in failure for failure in failures)


def remarks(model: BoardModel) -> list[str]:
    """The headlines that rule something out."""
    headlines = map(model.deck.headline, range(model.deck.last + 1))
    return [headline for headline in headlines if "will not happen" in headline]


def own_choices(model: BoardModel) -> list[str]:
    return [str(step.choice) for step in model.deck.steps[model.deck.telling.own_steps_from :]]


def test_a_connection_that_the_story_breaks_anyway_does_not_save_the_leader():
    model = story_at("zab/proposal-discarded", 2)
    choose(model, next(offer for offer in menus.losses(model).entries if "n3 → n1 PROPOSAL" in offer.text))
    for _ in range(3):
        model.forward()
    assert not model.world.machines["n3"].up
    assert not remarks(model)


def test_the_sentence_names_several_events_and_a_message_that_is_lost_anyway_does_not_count():
    """The story crashes p1, and loses its messages to a2 and a3."""
    deck = branch("paxos/value-adopted", 4, "crash a3", rounds=1).deck
    assert deck.sentence(6).endswith("will not happen: p1 crashes; Accept 1.p1 red from p1 to a2 is lost.")
    assert deck.headline(6).endswith("will not happen: p1 crashes (and 1 more).")


@pytest.mark.usefixtures("has_chinese")
def test_the_caption_is_translated():
    with speaking("zh"):
        assert "不会发生" in branch("paxos/value-adopted", 4, "crash a3", rounds=1).deck.headline(6)


def test_a_crash_that_the_viewer_has_made_earlier_is_not_missed():
    model = branch("paxos/value-adopted", 2, "crash p1", rounds=12)
    assert not any("p1 crashes" in remark.partition("will not happen")[2] for remark in remarks(model))


def test_a_repair_that_the_viewer_has_made_in_other_words_is_not_missed():
    model = branch("zookeeper/cut-and-expired", 6, "heal all", rounds=3)
    assert not any("works again" in remark.partition("will not happen")[2] for remark in remarks(model))


def test_the_loss_of_a_message_that_a_crashed_node_never_sends_is_not_missed():
    deck = branch("raft/figure-8", 8, "crash s1", "recover s5", rounds=1).deck
    events = [event.step.choice for event in deck.ruled_out(deck.last).events]
    assert events
    assert not [event for event in events if isinstance(event, Drop) and event.sender == "s1"]


def test_a_request_to_a_node_that_is_down_waits_for_its_restart():
    model = branch("paxos/value-adopted", 4, "crash p2")
    play_until_calm(model)
    (remark,) = remarks(model)
    assert "Without a repair, this part of the story will not happen: p2 receives" in remark
    choose(model, next(offer for offer in menus.crashes(model).entries if offer.text == "restart p2"))
    play_until_calm(model)
    assert "submit p2 Propose(blue)" in own_choices(model)


def test_a_branch_that_has_no_further_round_says_so_in_its_last_one_and_goes_on_after_a_repair():
    model = branch("ping/server-crashes", 0, "pause caller")
    assert "Without a repair, this part of the story will not happen: the server crashes" in remarks(model)[0]
    choose(model, next(offer for offer in menus.pauses(model).entries if offer.text == "resume caller"))
    play_until_calm(model)
    assert any(choice.startswith("crash server") for choice in own_choices(model))


def test_an_experiment_that_changes_the_cast_says_what_is_left_out():
    model = story_at("paxos/value-adopted", 2)
    what_if.line(model).read("green", "p3")
    play_until_calm(model)
    assert model.deck.start is not model.session.branches[0].start
    (remark,) = remarks(model)
    assert "The run has left the story, so this will not happen: p1 crashes" in remark
