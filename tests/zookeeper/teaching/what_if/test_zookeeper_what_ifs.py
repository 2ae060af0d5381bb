"""The boards of the election, ZAB and ZooKeeper after restarts, lost connections and pauses."""

import pytest

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.scenarios.free import experiments
from consensus_lab.scenarios.free.typed import examples_in
from consensus_lab.sim import Submit, World
from consensus_lab.sim.faults import Crash, Recover
from consensus_lab.zookeeper.recipes.locks import WriteLock
from consensus_lab.zookeeper.teaching.board.tree import tree_board
from consensus_lab.zookeeper.teaching.simulation.called import Caller
from consensus_lab.zookeeper.teaching.simulation.cast import cast
from consensus_lab.zookeeper.teaching.simulation.invariants import sessions_that_live
from consensus_lab.zookeeper.teaching.simulation.messages import Create, CreateMode
from consensus_lab.zookeeper.teaching.typed_commands import request_for
from tests.board.test_after_faults import all_said, badges, free, labels, scenes
from tests.board.what_if.every_fault import Proof, branch_at, inject
from tests.board.what_if.test_branches import branch, gone_on
from tests.board.whole_picture import flaws


def notes(deck):
    return " ".join(scene.board.note.text for scene in scenes(deck))


@pytest.mark.long
@pytest.mark.parametrize(
    ("story", "at", "node"),
    [("election/groups", 3, "n1"), ("zab/crash-in-synchronization", 5, "n1"), ("zookeeper/processors", 5, "c1")],
)
def test_a_quick_restart_is_told_truly(story, at, node):
    proof = Proof(story)
    proof.try_out(branch_at(proof.story, at), at, (Crash(node), Recover(node)))
    assert proof.failures == []


def test_on_a_branch_of_the_checkers_cast_only_silent_sessions_expire():
    deck = free("zookeeper:lock", 18, bare="yes")
    assert set(badges(deck).values()) == {"released the lock"}
    assert "expire" not in all_said(deck)
    inject(deck, "pause c2")
    assert sessions_that_live(gone_on(deck, 3).world(deck.last)) & {1, 2, 3} == {1, 3}


def test_a_star_does_not_vanish_without_a_word():
    assert "c1 is done with the lock, but" in all_said(free("zookeeper:lock", 4, "crash zk", 2))
    assert "gave c1 the lock is lost" in all_said(branch("zookeeper/fencing", 6, "reset c1 -> zk", rounds=0))


def test_a_holder_that_was_told_of_its_expiry_is_not_called_unaware():
    deck = free("zookeeper:slow-lock", 4, "fire zk Expire(1)", 8)
    assert "c1 was told that its session has expired" in notes(deck)


def test_an_old_session_is_shown_and_expires_under_its_own_name():
    deck = branch("zookeeper/buckets", 4, "recover c2", rounds=1)
    assert [fact.text for fact in deck.scene(deck.last).board.standings["c2"].facts] == ["old session is alive"]
    assert flaws(deck.slide(deck.last)) == []
    assert "c1's session expires and c2's old session expires" in all_said(gone_on(deck, 3))


def test_the_nodes_of_the_graders_other_clients_are_not_those_of_c2():
    world = World.of(cast(2, recipe=WriteLock, caller=Caller))
    world = world.take(Submit("c2", Create("/c9__lock__", mode=CreateMode.EPHEMERAL)))
    board = tree_board(world.take(next(each for each in world.moves() if each.verb == "deliver")))
    assert [(item.owner, item.detail) for item in board.body.items.values()] == [(None, "another client's")]


def test_an_observer_is_not_said_to_vote():
    deck = branch("election/observer", 1, "recover n3", rounds=12)
    assert "n4 cannot vote" in all_said(deck)
    assert not any(words in all_said(deck) for words in ("n4 changes its vote", "vote from n4"))
    assert "Follow" in labels(deck)


def test_paused_followers_are_no_quorum():
    assert "n3 cannot reach a quorum" in notes(free("election", 8, "pause n1", "pause n2"))


def test_zab_explains_a_star_without_a_quorum_and_a_zxid_without_a_write():
    deck = branch("zab/trunc", 1000, rounds=3)
    inject(deck, "partition n2 | n1 n3")
    assert "n2 cannot reach a quorum" in notes(deck)
    deck = branch("zab/forwarded-from-newleader-on", 0, "crash n2", rounds=12, follows_story=False)
    inject(deck, "recover n2")
    inject(gone_on(deck, 10), "crash n3")
    assert "n2's vote has zxid 1.0: the start of epoch 1" in notes(gone_on(deck, 3))


def test_a_request_of_an_expired_session_is_ignored():
    deck = free("zookeeper:lock", "partition c1 | zk c2 c3", 16, "heal all", 3)
    assert "The server ignores what c1 sent" in all_said(deck)


def test_an_event_on_an_old_connection_wakes_nobody():
    deck = free("zookeeper:barrier", 2, "pause zk", 1, "resume zk", 3)
    assert "The events for c2 and c3 cannot arrive now" in all_said(deck)
    assert "woken" not in badges(deck).values()


def test_a_watch_that_ends_with_its_session_does_not_fire():
    deck = branch("zookeeper/one-node-as-a-lock", 3, "partition c3 | c1 c2 zk", rounds=1, follows_story=False)
    inject(deck, "heal all")
    inject(gone_on(deck, 10), "partition zk | c1 c2 c3")
    assert "an ephemeral node is deleted" in all_said(gone_on(deck, 3))
    assert "fire" not in notes(deck)


def typed(deck, client, line, rounds):
    inject(deck, Submit(client, request_for(line)))
    return gone_on(deck, rounds)


def test_a_closed_session_is_neither_expired_nor_lost_unawares():
    assert "expires" not in all_said(typed(branch("zookeeper/processors", 1000, rounds=0), "c1", "close", 2))
    assert "c1 has closed its session" in notes(typed(free("zookeeper:slow-lock", 4), "c1", "close", 1))


def test_the_last_example_deletes_the_holders_node():
    deck = free("zookeeper:slow-lock", 4)
    typed(deck, "c2", examples_in(deck.world(deck.last))[-1], 2)
    assert [each.invariant.name for each in deck.world(deck.last).violations()] == ["ALONE"]


def test_a_server_that_has_lost_its_disk_says_why_it_takes_no_client():
    said = all_said(free("zookeeper:slow-lock", 4, "crash zk", "wipe zk", "recover zk", 2))
    assert "zk is restored from a backup" in said
    assert "turns away c1, c2 and c3, who have seen a later zxid" in said


def test_data_that_outlives_a_lost_disk_is_explained():
    assert "n2 is restored from a backup" in all_said(branch("zab/trunc", 1000, "crash n2", "wipe n2", rounds=0))
    assert "backup" not in all_said(branch("zab/normal", 1000, "crash n2", "wipe n2", rounds=0))


def test_a_server_that_has_given_up_no_longer_asks_to_follow():
    assert "n3 receives an outdated request to follow" in all_said(free("election", "pause n3", 7, "resume n3", 2))


def test_a_request_that_has_not_arrived_sets_no_watch():
    assert "c2 asks for a persistent watch" in all_said(typed(free("zookeeper", "pause zk"), "c2", "addWatch /a", 0))


def test_a_client_whose_close_is_lost_does_not_keep_its_session_alive():
    deck = typed(free("zookeeper"), "c1", "close", 0)
    inject(deck, "crash zk")
    inject(deck, "recover zk")
    assert "c1's session expires" in all_said(gone_on(deck, 6))
    assert badges(deck)["c1"] == "closed"


def test_a_client_that_hears_no_answer_is_not_said_to_connect():
    said = all_said(free("zookeeper", "cut zk -> c1", 4))
    assert "lets c1 keep the old session" in said
    assert not any(words in said for words in ("c1 connects", "c1 reconnects"))


def test_two_watches_with_one_event_are_both_told():
    deck = free("zookeeper")
    for line in "create /a", "get -w /a", "ls -w /a":
        typed(deck, "c1", line, 1)
    assert "child watch of c1 fire as one" in all_said(typed(deck, "c2", "delete /a", 1))


def test_the_answer_to_a_read_that_has_waited_is_told():
    deck = free("zab", 8)
    start, steps = deck.start, deck.steps
    for line in "add 2", "read":
        start, kept, new = experiments.carry_out(experiments.typed(line, "n1", start, steps), start, steps)
        steps = [*kept, *new]
    assert "n1 can answer the waiting read: 2" in all_said(gone_on(Deck(start, steps, StoryNarration().up_to(0)), 5))


@pytest.mark.parametrize(("change", "note"), [("delete /a", "2 watches fire"), ("set /a x", "1 watch fires")])
def test_each_of_two_watches_on_one_node_is_counted(change, note):
    deck = free("zookeeper")
    for line in "create /a", "get -w /a", "ls -w /a":
        typed(deck, "c1", line, 1)
    assert scenes(typed(deck, "c2", change, 1))[-1].board.note.text.startswith(note)


@pytest.mark.parametrize("line", ["ls /", "create /b"])
def test_an_empty_read_is_not_taken_for_the_answer_to_a_later_request(line):
    deck = typed(typed(free("zookeeper"), "c1", "create /a", 1), "c1", "get /a", 1)
    assert badges(deck)["c1"] == "has read: empty"
    assert badges(typed(deck, "c1", line, 1))["c1"] != "has read: empty"


def test_an_interrupted_master_is_not_said_to_have_finished():
    deck = free("zookeeper:master", 4, "crash zk", 2, "recover zk", 6)
    assert "c1 has left the election" in all_said(deck)
    assert "c1 has finished" not in all_said(deck)
    assert badges(deck)["c1"] == "has left"


def test_a_late_event_is_named():
    said = all_said(free("zookeeper:barrier", 1, "cut zk -> c2", 3, "heal all", 2))
    assert "event NodeDeleted for /barrier reaches c2" in said


def test_a_server_without_a_leader_is_not_said_to_keep_a_request():
    deck = free("zab", 1)
    read = experiments.typed("read", "n1", deck.start, deck.steps)
    start, kept, new = experiments.carry_out(read, deck.start, deck.steps)
    assert "the client must wait" in all_said(Deck(start, [*kept, *new], StoryNarration().up_to(0)))
