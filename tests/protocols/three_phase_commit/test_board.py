"""The picture of three-phase commit explains a lonely decision, and names a variant that lacks the termination."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.variants import variant_of
from consensus_lab.plugins.catalogue import scenario_files, settings_of
from consensus_lab.protocols import three_phase_commit
from consensus_lab.site.figures import performed

STORIES = [name for name in scenario_files() if name.startswith("three-phase-commit/")]


def scenes(story):
    deck = deck_of(performed(f"three-phase-commit/{story}"))
    return [deck.scene(at) for at in range(deck.last + 1)]


def thoughts(story):
    return {scene.board.thought[:2] for scene in scenes(story) if scene.board.thought}


@pytest.mark.parametrize("story", STORIES)
def test_a_story_says_so_if_it_lacks_the_termination_protocol(story):
    performance = performed(story)
    lacks_it = settings_of(performance.scenario.cast)["variant"] not in ("termination", "quorum")
    variant = deck_of(performance).scene(0).variant
    assert ("nobody replaces" in variant or "no backup" in variant) == lacks_it


def test_a_restarted_coordinator_says_why_it_asks_and_has_no_star():
    board = scenes("crashes-only")[19].board
    assert board.standings["coordinator"].rank == "member"
    assert board.reworded["coordinator", "DecisionRequest"][1].startswith("I was down.")


def test_a_late_lock_is_named_also_with_the_termination_protocol():
    assert "late lock" in variant_of(three_phase_commit.cast(variant="termination", late_lock=True))


def test_a_participant_explains_only_a_decision_that_nobody_has_told_it():
    assert thoughts("commits") == set()
    assert thoughts("crash-while-telling") == {
        ("p1", "Silence, but I know that all voted yes. I commit."),
        ("p2", "Silence, and I don't know if all voted yes. I abort."),
    }


def test_a_coordinator_explains_a_decision_without_all_confirmations():
    assert thoughts("preack-missing") == {("coordinator", "No reply from p2, but all voted yes. I commit.")}
    assert thoughts("course-aborts") == {("coordinator", "No reply from p2, so I abort.")}


@pytest.mark.parametrize(("story", "is_stuck"), [("quorum-blocks", True), ("quorum-partition", False)])
def test_a_backup_says_so_if_its_reports_allow_neither_outcome(story, is_stuck):
    facts = [fact.text for scene in scenes(story) for card in scene.cards for fact in card.standing.facts]
    assert ("can't decide" in facts) == is_stuck


def test_the_strip_goes_through_the_three_phases_in_order():
    phases = [scene.board.phases.current for scene in scenes("commits")]
    assert phases == sorted(phases)
    assert set(phases) == {0, 1, 2}


def test_a_backup_keeps_the_name_of_its_bank():
    board = scenes("backup-crashes")[8].board
    assert board.badges["p1"].text == "backup"
    assert [fact.text for fact in board.standings["p1"].facts] == ["Ann's bank"]


@pytest.mark.parametrize(
    ("story", "backups"),
    [
        ("backup-finishes", {"p1"}),
        ("backup-commits-at-once", set()),
        ("two-backups", {"p2"}),
        ("counts-reports", set()),
        ("crash-while-telling", set()),
        ("decides-after-a-restart", set()),
    ],
)
def test_only_a_running_elected_backup_with_followers_stays_marked_after_deciding(story, backups):
    cards = scenes(story)[-1].cards
    marked = {card.name for card in cards if card.badge.text == "backup"}
    assert marked == backups


@pytest.mark.parametrize(("story", "at"), [("all-crash", 9), ("all-crash", 12), ("quorum-blocks", 11)])
def test_a_crash_ends_the_role_of_a_backup(story, at):
    (card,) = (card for card in scenes(story)[at].cards if card.name == "p2")
    assert "backup" not in [chip.text for chip in (card.badge, *card.standing.facts)]


def test_a_restarted_coordinator_does_not_claim_the_decision():
    (fact,) = scenes("all-crash")[-1].board.standings["coordinator"].facts
    assert (fact.label, fact.text) == ("knows:", "abort")


def test_no_count_distracts_from_a_backups_proposal():
    assert not any(card.standing.tally for card in scenes("quorum-partition")[7].cards)
