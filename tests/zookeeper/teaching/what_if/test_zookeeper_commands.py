"""Typed commands behave as in real ZooKeeper, and the board tells how each has ended."""

import pytest

from consensus_lab.kernel import Start
from consensus_lab.zookeeper.teaching.simulation.live_client import LiveClient
from consensus_lab.zookeeper.teaching.simulation.messages import GetData
from tests.board.test_after_faults import all_said, badges, free
from tests.board.what_if.every_fault import inject
from tests.board.what_if.test_branches import gone_on
from tests.board.whole_picture import flaws
from tests.zookeeper.teaching.what_if.test_zookeeper_what_ifs import typed

RESET = "reset c1 -> zk"
EXPIRY = ("pause c1", 3, "resume c1", 3)


def played(*script):
    """A number is so many rounds, a text with a colon in front is a command of c1, and any other is a fault."""
    deck = typed(free("zookeeper"), "c2", "create /a x", 1)
    for each in script:
        if isinstance(each, int):
            gone_on(deck, each)
        elif each.startswith(":"):
            typed(deck, "c1", each[1:], 0)
        else:
            inject(deck, each)
    assert flaws(deck.slide(deck.last)) == []
    return deck


def tree(deck):
    return deck.scene(deck.last).board.body


@pytest.mark.parametrize(
    ("script", "words"),
    [
        ((":get -w /b", 1), "c1 does not find /b, so no watch is set"),
        ((":getAcl /a", 1), "rights of /a: world:anyone:cdrwa"),
        ((":setAcl /a world:anyone:r", 1), "c1 sets the access rights of /a"),
        ((":setAcl / world:anyone:r", 1, ":delete /a", 1), "rights of the parent node forbid it"),
        ((":addWatch /a", 1), "c1 sets a persistent watch on /a and everything below it"),
        ((":sync /a", 1), "answers c1's sync"),
        (("cut zk -> c1", ":get /a", 1), "The answer for c1 cannot arrive now"),
        (("crash zk", 1, ":get /a"), "waits until c1 is connected"),
        ((*EXPIRY, ":get /a"), "fails with SessionExpired"),
        ((":close", 1, ":get /a"), "fails with ConnectionClosed"),
    ],
)
def test_the_outcome_of_a_command_is_told(script, words):
    assert words in all_said(played(*script))


@pytest.mark.parametrize(("loss", "data"), [((RESET,), "'x'"), (("cut zk -> c1", 1, RESET, "heal all"), "'y'")])
def test_a_lost_request_and_a_lost_answer_look_the_same_to_the_client(loss, data):
    deck = played(":set /a y", *loss, 3)
    assert "c1 gets ConnectionLoss" in all_said(deck)
    assert badges(deck)["c1"] == "earlier reply missing"
    assert tree(deck).items["a",].detail.startswith(data)


def test_a_connection_without_open_requests_loses_no_call():
    assert "ConnectionLoss" not in all_said(played(":addauth digest u:p", 1, ":get /a", 1, RESET, 3))


def test_credentials_and_later_watches_outlive_a_connection():
    deck = played(":addauth digest u:p", 1, ":create /b y auth::r", 1, ":get -w /a", 1, RESET, 4, ":get /b", 1)
    assert badges(deck)["c1"] == "a 'x', b 'y'"
    assert len(tree(deck).watches) == 1


def test_a_client_whose_login_has_failed_does_not_connect_again():
    deck = played(":addauth nonsense x", 4)
    assert badges(deck)["c1"] == "login failed"
    assert "c1's session expires" in all_said(deck)


@pytest.mark.parametrize("end", [EXPIRY, (":close", 2)])
def test_watches_end_with_their_session(end):
    body = tree(played(":exists -w /b", 1, *end))
    assert (body.watches, list(body.items)) == ((), [("a",)])


def test_nodes_named_like_zookeepers_own_are_there():
    items = tree(played(":create /zookeepers", 1, ":get -w /zookeeper", 1)).items
    assert items["zookeepers",].detail == items["zookeeper",].detail == ""


def test_two_transactions_in_one_round_are_both_told():
    assert "2 transactions for c1 and c2" in all_said(free("zookeeper:locking-queue", 1))


async def logs_in(zk):
    await zk.add_auth("digest", "u:p")
    await zk.add_auth("digest", "v:q")
    await zk.get("/a")


def test_a_recipe_goes_on_after_its_logins():
    assert LiveClient("c1", logs_in, 1).tell(Start()).sent[2:] == [GetData("/a")]


def test_an_event_on_a_broken_connection_wakes_nobody():
    assert "event for c1 cannot arrive" in all_said(free("zookeeper:queue", "cut zk -> c1", 1, RESET, "heal all", 1))
