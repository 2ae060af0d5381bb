"""What the bubbles and the cards of ZooKeeper's boards say."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.zookeeper.teaching.board import tree_board
from consensus_lab.zookeeper.teaching.simulation import messages as m
from tests.board.what_if.test_branches import branch, gone_on, inject


def boards_of(story):
    deck = deck_of(load_scenario(f"zookeeper/{story}").perform())
    return [tree_board(deck.world(at)) for at in range(deck.last + 1)]


@pytest.mark.parametrize("kind", m.REQUESTS)
def test_every_request_has_a_token_and_speech(kind):
    assert callable(kind.token)
    assert callable(kind.speech)


@pytest.mark.parametrize(
    ("message", "said"),
    [
        (
            m.Exists("/lock/c1__lock__0000000003", watch=True),
            "Does c1's ticket 3 exist? Tell me when that changes.",
        ),
        (m.SetData("/a", b"x", version=2), "Write 'x' to /a, if it has version 2."),
        (m.Reply(("OK", "BADVERSION")), "I did none of it: the version does not match."),
        (m.Reply(("a", "b")), "Here is the list: a, b"),
        (m.Reply((True, m.Stat(1))), "Done."),
        (m.Multi((m.Delete("/a"), m.Create("/a.receipt-c1"))), "Delete /a."),
        (m.Delete("/queue/taken/entry-100-0000000001"), "Remove the mark that says entry-…001 is taken."),
        (m.Connected(0), "Your session has expired."),
    ],
)
def test_a_bubble_says_what_its_message_means(message, said):
    assert message.speech() == said


def scene_of(story, at):
    return deck_of(load_scenario(f"zookeeper/{story}").perform()).scene(at)


@pytest.mark.parametrize(
    ("story", "at", "tokens"),
    [
        ("fencing", 9, ["old reply", "write, ticket 0"]),
        ("storm", 7, ["resumed"]),
        ("storm", 14, ["hello", "session 5"]),
        ("double-barrier", 10, ["empty list", "list?"]),
        ("queue", 5, ["its content", "read"]),  # without the other client's delete of a receipt
    ],
)
def test_an_answer_is_worded_for_its_request(story, at, tokens):
    assert sorted(arrow.token.text for arrow in scene_of(story, at).arrows) == tokens


@pytest.mark.parametrize(("at", "detail"), [(3, "'10' → '11', version 1 → 2"), (4, "'11', version 2")])
def test_only_a_successful_write_shows_what_it_has_replaced(at, detail):
    assert [item.detail for item in scene_of("versions", at).board.body.items.values()] == [detail]


@pytest.mark.parametrize(
    ("story", "at", "node", "fact"),
    [
        ("rights", 3, "c2", "the parent allows it"),
        ("consumer-lost", 2, "c2", "too late: it is taken"),
        ("unique-numbers", 5, "c2", "too late: old version"),
        ("no-herd", 5, "c4", "not woken"),
    ],
)
def test_a_reason_stands_only_beside_the_client_that_it_concerns(story, at, node, fact):
    cards = scene_of(story, at).cards
    assert [card.name for card in cards if any(chip.text == fact for chip in card.standing.facts)] == [node]


def test_the_holder_of_a_lock_stands_out_and_the_others_know_their_places():
    standings = boards_of("exclusive-lock")[3].standings
    assert [name for name, standing in standings.items() if standing.rank == "leader"] == ["c1"]
    assert [standings[name].facts[0].text for name in ("c3", "c2")] == ["second in line", "third in line"]


def test_a_holder_whose_session_has_ended_is_drawn_as_a_failure():
    tones = [board.standings["c1"].tone for board in boards_of("fencing") if board.standings["c1"].rank == "leader"]
    assert (tones[0], tones[-1]) == ("green", "red")


def test_a_client_says_why_it_becomes_the_master_and_why_it_stops():
    deck = deck_of(load_scenario("zookeeper/master-lost").perform())
    bubbles = [deck.scene(at).bubble for at in range(deck.last + 1)]
    thoughts = [
        (bubble.speaker, bubble.text.partition(", so ")[2]) for bubble in bubbles if bubble and bubble.is_thought
    ]
    assert thoughts == [
        ("c1", "I am the master."),
        ("c1", "I stop acting as master."),
        ("zk", "I delete its ticket."),
        ("c2", "I am the master."),
    ]


@pytest.mark.parametrize(
    ("story", "at", "text"),
    [
        ("storm", 17, "c1's old session has expired, so I delete its old ticket."),
        ("watches-after-a-reconnect", 2, "c1's connection is gone, so I drop its watch."),
        ("come-and-gone", 3, "c1's connection is gone, so I drop its watch."),
        ("cut-and-expired", 7, "I heard nothing from c1 for too long, so its session is over."),
    ],
)
def test_the_server_thinks_only_while_it_is_up(story, at, text):
    assert scene_of(story, at).bubble.text == text
    deck = branch(f"zookeeper/{story}", at, "crash zk", rounds=0)
    thought = deck.scene(deck.last).board.thought
    assert thought is None or thought.node != "zk"


def test_the_cut_is_drawn_when_a_client_gives_up_its_connection():
    assert scene_of("cut-and-expired", 6).drawn_cuts == [("c1", "zk")]


def facts_of(board, node):
    return [chip.text for chip in board.standings[node].facts]


def test_a_client_that_meets_its_own_mark_after_a_lost_reply_is_not_too_late():
    deck = branch("zookeeper/consumer-lost", 1, rounds=0)
    while "c1 took …000" not in [item.chip.text for item in tree_board(deck.world(deck.last)).body.items.values()]:
        assert deck.last < 10
        gone_on(deck, 1)
    inject(deck, "reset c1 -> zk")
    gone_on(deck, 10)
    for at in range(deck.last + 1):
        assert "too late: it is taken" not in facts_of(tree_board(deck.world(at)), "c1")


def test_a_restarted_server_does_not_claim_to_save_its_old_snapshot():
    deck = branch("zookeeper/log-and-snapshot", 3, "crash zk", "recover zk", rounds=8)
    thoughts = [deck.scene(at).board.thought for at in range(4, deck.last + 1)]
    assert {thought.text for thought in thoughts if thought} == {"I rebuild my tree from the files on my disk."}


def test_the_server_explains_a_deletion_only_in_the_round_of_the_expiry():
    assert [at for at, board in enumerate(boards_of("consumer-lost")) if board.thought] == [8]


@pytest.mark.parametrize(
    ("story", "at", "node", "fact"),
    [
        ("two-tables", 1, "c1", "waits for the reply"),
        ("two-tables", 3, "c1", "not told yet"),
        ("two-tables", 5, "c1", "its watch is used up"),
        ("two-tables", 6, "c1", "has a watch"),
        ("come-and-gone", 4, "c1", "thinks it has a watch"),
        ("buckets", 2, "c2", "no more pings"),
    ],
)
def test_one_fact_explains_where_a_client_stands_with_the_server(story, at, node, fact):
    assert facts_of(scene_of(story, at).board, node) == [fact]
