"""A branch names the cause of what it shows, and blames no fault that came later."""

from tests.board.test_after_faults import free


def test_a_crash_after_a_violation_is_not_blamed_for_it():
    deck = free("clocks", 8, "crash r1", variant="on-arrival")
    assert deck.scene(deck.last).alarm.endswith("[ORDER]")


def test_a_crash_tells_of_the_messages_that_it_loses():
    for name, node, is_lost in (("clocks", "r1", True), ("two-phase-commit", "coordinator", False)):
        deck = free(name, 1, f"crash {node}")
        assert ("lost with the connection" in deck.sentence(deck.last)) is is_lost


def test_two_leaders_miss_the_heartbeats_of_each_other():
    deck = free("multi-paxos", 12, "cut s1 -> s2", "cut s2 -> s1", 9)
    assert deck.sentence(deck.last).endswith("s1 and s2 get no heartbeat from each other.")
