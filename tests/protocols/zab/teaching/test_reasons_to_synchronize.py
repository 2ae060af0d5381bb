"""The board says why a leader has chosen DIFF, TRUNC or SNAP."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.protocols.zab.learner_handler import Sync
from consensus_lab.protocols.zab.messages import SNAP, TRUNC
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Deliver
from consensus_lab.sim.reading import read_choice
from tests.protocols.zab.teaching.test_board import STORIES, deck
from tests.tui.board.test_losing import story_at


def thoughts(told):
    bubbles = (told.scene(at).bubble for at in range(told.last + 1))
    return [f"{bubble.speaker}: {bubble.text}" for bubble in bubbles if bubble and bubble.is_thought]


@pytest.mark.parametrize(
    ("story", "thought"),
    [
        ("late-joiner", "n3: n1's last write, 1.1, is in my log, so a DIFF is enough."),
        ("trunc", "n2: n3's last write, 2.4, is not in my log, so I send TRUNC."),
        ("acknowledged-anew", "n3: n1's last write, 1.1, is not committed yet, so I send TRUNC."),
        ("commit-survives", "n2: n1 has no write from which a DIFF could start, so I send SNAP."),
        ("four-ways", "n5: n3 is at 1.2, too far behind for a DIFF, so I send SNAP."),
        ("proposal-discarded", "n2: I lack n3's write 1.1 and have no older one to truncate to, so I send SNAP."),
        ("too-much-and-too-little", "n2: I lack n3's write 2.4, and TRUNC can't cross epochs, so I send SNAP."),
        ("snapshot-that-cannot-be-cut", "n2: n1 has asked for a snapshot, so I send SNAP."),
    ],
)
def test_the_leader_gives_the_reason_that_applies(story, thought):
    assert thought in thoughts(deck(story))


@pytest.mark.parametrize("story", STORIES)
def test_no_round_about_a_trunc_or_a_snap_lacks_a_thought(story):
    told = deck(story)
    unexplained = []
    for at in range(1, told.last + 1):
        arrived = [step.choice.message for _, step in told.steps_with_worlds(at) if isinstance(step.choice, Deliver)]
        is_about_one = told.rounds[at].opener != "fold" and any(isinstance(each, SNAP | TRUNC) for each in arrived)
        if is_about_one and not told.scene(at).bubble.is_thought:
            unexplained.append(at)
    assert unexplained == []


def test_the_snap_for_a_leader_that_was_cut_off_is_explained():
    model = story_at("zab/one-write", 1)
    for fault in ("partition n3 | n1 n2", "heal all"):
        model.take(read_choice(fault, model.world))
        for _ in range(14):
            model.forward()
    assert any("I send SNAP" in thought for thought in thoughts(model.deck))


def test_a_leader_with_another_rule_is_not_given_our_reason(monkeypatch):
    def always_snap(self, peer):
        sync = Sync(peer, self.history.last_processed)
        sync.open(SNAP(self.history.last_processed, self.history.snapshot().state))
        return sync

    monkeypatch.setattr(Peer, "choose_sync", always_snap)
    told = deck_of(load_scenario("zab/normal").perform())
    assert any("sends SNAP" in told.sentence(at) for at in range(told.last + 1))
    assert not any("SNAP" in thought for thought in thoughts(told))
