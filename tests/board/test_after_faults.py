"""Pictures and sentences of states that no story reaches: after a restart, a repair or a second fault."""

from types import SimpleNamespace

from consensus_lab.board.deck import deck_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.scenarios.free.typed import request_of
from consensus_lab.sim.reading import read_choice
from consensus_lab.tui.board.menus import losses
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.what_if import what_if
from consensus_lab.tui.opening import open_session
from tests.board.what_if.every_fault import branch_at, inject
from tests.board.what_if.test_branches import END, branch, gone_on


def free(name, *script, **cast):
    """A number in the script is so many rounds, and a text is a fault."""
    deck = branch_at(deck_of(free_board(name, parameters=tuple(cast.items())).perform()), 0)
    for each in script:
        (gone_on if isinstance(each, int) else inject)(deck, each)
    return deck


def scenes(deck):
    return [deck.scene(at) for at in range(deck.last + 1)]


def badges(deck):
    return {card.name: card.badge.text for card in deck.scene(deck.last).cards}


def labels(deck):
    return {arrow.label for scene in scenes(deck) for arrow in scene.arrows}


def test_a_restarted_client_does_not_own_the_node_of_its_old_session():
    deck = free("zookeeper:lock", 4, "crash c1", "recover c1", 5)
    _, old, *_, new = (item for _, item in sorted(deck.scene(deck.last).board.body.items.items()))
    assert (old.owner, old.detail, new.detail) == (None, "", "")
    assert (old.chip.text, new.chip.text) == ("c1's old ticket 0", "c1's ticket 3")
    assert badges(deck) == {"c1": "waits for c2", "c2": "waits for c3", "c3": "waits"}


def test_a_waiting_client_can_expire_while_the_lock_is_held():
    deck = free("zookeeper:slow-lock", 4, "crash c3", 5)
    assert badges(deck) == {"c1": "holds the lock", "c2": "waits for c1", "c3": "✗ down"}
    assert "c1 has done the work" in gone_on(deck, 2).sentence(deck.last)


def test_the_refusal_of_an_expired_session_is_not_labelled_connected():
    assert '"expired"' in labels(free("zookeeper:lock", 4, "partition c1 | zk c2 c3", 9, "heal all", 4))


def test_a_coordinator_of_paxos_commit_does_not_lead_without_a_majority():
    deck = branch("two-phase-commit/paxos-commit", 2, "crash coordinator", "crash b1", rounds=12)
    said = " ".join(map(deck.sentence, range(deck.last + 1)))
    assert deck.scene(deck.last).board.standings["b2"].rank == "contender"
    assert "times out waiting for a majority" in said
    assert "waiting for a vote" not in said


def test_an_elected_vote_shows_the_quorum_that_was_counted():
    deck = free("election", 1, "crash n3", 11, "recover n3", 5, "pause n2", 12)
    standing = deck.scene(deck.last).board.standings["n3"]
    assert (standing.rank, standing.tally.reached, set(standing.tally.counted)) == ("leader", True, {"n1", "n3"})
    assert "Welcome" in labels(deck)


def test_a_duplicate_is_told_when_it_arrives_with_its_original():
    deck = branch("two-phase-commit/commits", 2, "duplicate p1 -> coordinator Yes", rounds=1)
    assert "A duplicate of the Yes message from p1 reaches the coordinator." in deck.sentence(deck.last)


def test_chinese_has_no_space_after_the_coordinator():
    with speaking("zh"):
        deck = branch("two-phase-commit/commits", 2, "crash coordinator", rounds=0)
        assert deck.scene(deck.last).board.note.text == "协调者的磁盘上没有决定。"


def test_a_run_without_clocks_says_why_a_healthy_session_expires():
    deck = free("zookeeper:lock", bare="yes")
    deck.extend([deck.start.step(read_choice("fire zk Expire(1)", deck.start))])
    before, *_, after = scenes(deck)
    assert "no clocks" not in before.board.note.text
    assert "no clocks" in after.board.note.text


def all_said(deck):
    return " ".join(map(deck.sentence, range(deck.last + 1)))


def test_a_message_on_a_connection_is_lost_with_it():
    deck = branch("transactions/commits", 6, rounds=0)
    at = deck.last
    model = SimpleNamespace(world=deck.world(at), deck=deck, at=at, slide=deck.slide(at), shows_diagram=False)
    offer = losses(model).entries[-1]
    inject(deck, offer.choice)
    assert "loses the connection to t1" in deck.sentence(deck.last)


def test_an_event_on_a_connection_that_the_client_has_left_is_not_listed():
    deck = branch("zookeeper/two-tables", 3, "partition c1 | zk c2", rounds=3)
    inject(deck, "heal all")
    items = gone_on(deck, 4).scene(deck.last, details=True).board.body.items
    assert [item.chip.text for item in items.values()].count("NodeDataChanged") == 1


def test_several_slots_are_not_told_as_one():
    deck = branch("multi-paxos/pipeline", 4, "crash s1", rounds=3)
    assert {"Accept (3 slots)", "Accepted (3 slots)"} <= labels(deck)
    assert "in slot 1 (and 2 more records)" in deck.sentence(5)


def test_an_old_message_is_not_told_as_news():
    deck = branch("three-phase-commit/commits", 2, "pause coordinator", rounds=1)
    inject(deck, "resume coordinator")
    assert "p1 and p2 was sent in an earlier state" in gone_on(deck, 1).sentence(deck.last)
    assert "was sent" not in all_said(gone_on(deck, 4)).partition("in an earlier state")[2]
    assert "before the crash" in all_said(branch("two-phase-commit/commits", 2, "crash p1", "recover p1", rounds=1))


def test_a_server_that_joins_hears_of_no_new_epoch():
    deck = branch("zab/normal", 99, "crash n1", "recover n1", rounds=7)
    assert "n3 proposes epoch 1 to n1." in all_said(deck)
    assert any("the next ping at n3" in scene.timer for scene in scenes(deck))


def test_the_next_timer_names_the_client_of_a_session():
    timers = " ".join(scene.timer for scene in scenes(free("zookeeper:slow-lock", 4, "crash c3", 5)))
    assert "the expiry of c3's session" in timers
    assert "Tick" not in timers


def test_adding_a_proposer_asks_for_its_value():
    model = BoardModel(open_session("paxos/one-proposer", step=5))
    line = next(each for each in what_if(model).entries if each.text == "add a proposer").choice()
    line.press("", "pizza")
    line.enter().choice()
    assert model.world.processes["p2"].value == "pizza"
    assert "p3" not in model.world.machines


def test_a_client_that_closes_while_cut_off_hangs_up_and_pings_no_more():
    deck = free("zookeeper", "partition c1 | zk c2")
    inject(deck, request_of("close", "c1", deck.world(deck.last), ()))
    gone_on(deck, 4)
    assert "c1 gets no reply to the close request, and disconnects." in all_said(deck)
    assert deck.scene(deck.last).timer.startswith("a ping or a reconnect at c2,")


def test_the_timer_of_a_sleep_is_named_in_words():
    assert any("the program's sleep at c1" in scene.timer for scene in scenes(free("zookeeper:slow-lock", 8)))


def test_an_arrow_names_the_proposals_that_it_carries():
    world, write = free("zab").world(0), "WriteRequest(session=3, cxid={}, operation=Increment(1))"
    writes = [request_of(write.format(cxid), "n3", world, ()) for cxid in (2, 3, 4)]
    assert {"PROPOSAL 1.2, 1.3", "ACK 1.2, 1.3"} <= labels(branch("zab/normal", 99, *writes[:2], rounds=4))
    assert "PROPOSAL 1.2 … 1.4" in labels(branch("zab/normal", 99, *writes, rounds=4))


def test_a_second_violation_has_a_headline_of_its_own():
    """With its name alone, a reader would take it to have the same cause as the first."""
    deck = branch("raft/any-log-wins", END, rounds=0)
    assert "s3 applies B at index 1, where s1 applied A [StateMachineSafety]." in deck.scene(deck.last).alarm


def test_no_message_is_drawn_on_its_way_over_a_cut_link():
    deck = free("zab", 12, "partition n1 n2 | n3", 20)
    fates = {arrow.fate for scene in scenes(deck) for arrow in scene.arrows if arrow[:2] in scene.cuts}
    assert fates - {"lost"} == {"held"}
