"""A branch names the cause of what it shows, and blames no fault that came later."""

from consensus_lab.board.deck import Deck
from consensus_lab.protocols.multi_paxos.messages import Call, Get
from consensus_lab.sim import Submit
from consensus_lab.tui.board import menus
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import open_session
from tests.board.test_after_faults import badges, free
from tests.board.what_if.every_fault import inject
from tests.board.what_if.test_branches import gone_on


def test_a_crash_after_a_violation_is_not_blamed_for_it():
    deck = free("clocks", 8, "crash r1", variant="on-arrival")
    alarm, _, _ = deck.scene(deck.last).alarm.partition(" This run uses a variant")
    assert alarm.endswith("ORDER (all replicas run the same commands in the same order).")


def test_a_crash_tells_of_the_messages_that_it_loses():
    for name, node, is_lost in (("clocks", "r1", True), ("two-phase-commit", "coordinator", False)):
        deck = free(name, 1, f"crash {node}")
        assert ("lost with the connection" in deck.sentence(deck.last)) is is_lost


def test_two_leaders_miss_the_heartbeats_of_each_other():
    deck = free("multi-paxos", 12, "cut s1 -> s2", "cut s2 -> s1", 9)
    assert deck.sentence(deck.last).endswith("s1 and s2 receive no heartbeat from each other.")


def chosen(story, at, *entries):
    """The screen after these entries of its menus were chosen in a round of a story."""
    model = BoardModel(open_session(story))
    model.go(at)
    for menu, text in entries:
        choice = next(each.choice for each in menu(model).entries if text in each.text)
        choice() if callable(choice) else model.take(choice)
    return model


def told_after(deck, rounds):
    first = deck.last
    gone_on(deck, rounds)
    return " ".join(deck.sentence(at) for at in range(first, deck.last + 1))


def test_a_message_that_waits_for_the_disk_can_be_lost():
    model = chosen("copies/partition-available", 0, (menus.requests, "Write red"))
    [offer] = menus.losses(model).entries
    assert offer.text == "left → right Put 1 left red (once the disk has written)"
    offer.choice()
    assert model.world.journal("left")
    assert not model.world.network.flight
    assert [(each.label, each.fate) for each in model.deck.scene(model.at).arrows] == [("Put red", "lost")]


def test_an_overtaken_message_does_not_label_the_arrow():
    left = menus.crashes, "left"
    deck = chosen("copies/partition-available", 1, (menus.requests, "green → left"), left, left).deck
    deck = Deck(deck.start, deck.steps, deck.telling.not_followed())  # so that the next request does not wait
    inject(deck, "heal all")
    assert "sends red" in told_after(deck, 3)
    assert [each.label for each in deck.scene(deck.last).arrows] == ["Put red"]


def test_a_precommit_is_not_the_cause_of_an_abort():
    assert "too late for p2" in told_after(chosen("three-phase-commit/commits", 3, (menus.timers, "p2")).deck, 4)


def test_a_leader_does_not_confirm_the_ballot_that_it_refused():
    told = told_after(chosen("multi-paxos/normal", 4, (menus.timers, "s2")).deck, 6)
    assert "s3 confirms the vote" in told
    assert "s2 counts its own vote" in told


def test_two_leaders_show_their_ballots():
    deck = free("multi-paxos", 12, "partition s1 | s2 s3 c1", 9)
    assert badges(deck)["s1"] == "old leader"


def test_a_read_is_confirmed_in_sight():
    deck = free("multi-paxos", 20, Submit("c1", Call(Get("x"))), reads="index")
    assert "A majority has confirmed s1" in told_after(deck, 6)
