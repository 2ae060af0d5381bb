"""Pictures and sentences of states that no story reaches: after a restart, a repair or a second fault."""

from consensus_lab.board.deck import deck_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.free.boards import free_board
from tests.board.what_if.every_fault import branch_at, inject
from tests.board.what_if.test_branches import branch, gone_on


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
    assert (old.owner, old.detail, new.owner) == (None, "c1's old session", "c1")
    assert badges(deck) == {"c1": "waits for c2", "c2": "waits for c3", "c3": "waits"}


def test_a_waiting_client_can_expire_while_the_lock_is_held():
    deck = free("zookeeper:slow-lock", 4, "crash c3", 5)
    assert badges(deck) == {"c1": "★ holds it", "c2": "waits for c1", "c3": "✗ down"}
    assert "c1 has done the work" in gone_on(deck, 2).sentence(deck.last)


def test_the_refusal_of_an_expired_session_is_not_labelled_connected():
    assert '"expired"' in labels(free("zookeeper:lock", 4, "partition c1 | zk c2 c3", 9, "heal all", 4))


def test_a_coordinator_of_paxos_commit_does_not_lead_without_a_majority():
    deck = branch("two-phase-commit/paxos-commit", 2, "crash coordinator", "crash b1", rounds=12)
    said = " ".join(map(deck.sentence, range(deck.last + 1)))
    assert badges(deck)["b2"] == "candidate"
    assert "too long for a majority" in said
    assert "too long for a vote" not in said


def test_an_elected_vote_shows_the_quorum_that_was_counted():
    deck = free("election", 1, "crash n3", 11, "recover n3", 5, "pause n2", 12)
    cells = deck.scene(deck.last).board.body.cells
    assert badges(deck)["n3"] == "★ leader"
    assert {chip.text for chip in cells.values() if " of " in chip.text} == {"✓ 2 of 3"}
    assert "Welcome" in labels(deck)


def test_a_duplicate_is_told_when_it_arrives_with_its_original():
    deck = branch("two-phase-commit/commits", 2, "duplicate p1 -> coordinator Yes", rounds=1)
    assert "A duplicate of the Yes message from p1 also reaches the coordinator." in deck.sentence(deck.last)


def test_chinese_has_no_space_after_the_coordinator():
    with speaking("zh"):
        deck = branch("two-phase-commit/commits", 2, "crash coordinator", rounds=0)
        assert deck.scene(deck.last).board.note.text == "协调者的磁盘上没有决定。"


def test_a_run_without_clocks_says_why_a_healthy_session_expires():
    before, *_, after = scenes(free("zookeeper:lock", "fire zk Expire(1)", bare="yes"))
    assert "no clocks" not in before.board.note.text
    assert "no clocks" in after.board.note.text
