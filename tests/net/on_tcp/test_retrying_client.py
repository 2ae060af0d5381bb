"""A client asks again for what its server could not answer for, later, and only if nobody is seen to have done it."""

from typing import Any

from consensus_lab.kernel import Address, Decision
from consensus_lab.net.events import Answered
from consensus_lab.net.on_tcp.cluster import CLIENT_PATIENCE, RetryingClient
from consensus_lab.protocols import zab
from consensus_lab.protocols.zab.messages import ConnectionLoss, Increment, Response, Total, Txn, WriteRequest, Zxid

FIRST, SECOND = (WriteRequest(session, 1, Increment()) for session in (1, 2))
LOST = Answered("n1", "client", ConnectionLoss(1, 1))


class Clock:
    seconds = 0.0

    def __call__(self) -> float:
        return self.seconds


def asked_of_two() -> tuple[RetryingClient, Clock, list[tuple[Address, Any]], list[str]]:
    submitted: list[tuple[Address, Any]] = []
    lines: list[str] = []
    clock = Clock()
    client = RetryingClient(zab.cast(), lambda to, request: submitted.append((to, request)), lines.append, clock)
    client.ask([("n1", FIRST), ("n2", SECOND)])
    return client, clock, submitted, lines


def test_an_answered_request_is_sent_once():
    client, clock, submitted, _ = asked_of_two()
    client.observe(Answered("n1", "client", Response(1, 1, Zxid(1, 1), 1)))
    clock.seconds = 2 * CLIENT_PATIENCE
    client.ask_again(())
    assert not client.is_in_doubt()
    assert submitted == [("n1", FIRST), ("n2", SECOND)]


def test_a_lost_request_is_repeated_after_a_while_and_reported():
    client, clock, submitted, lines = asked_of_two()
    client.observe(LOST)
    client.ask_again(())
    assert (client.is_in_doubt(), len(submitted)) == (False, 2)
    clock.seconds = CLIENT_PATIENCE
    assert client.is_in_doubt()
    client.ask_again(())
    assert (client.is_in_doubt(), submitted[2:]) == (False, [("n1", FIRST)])
    assert lines == [
        "client       repeats WriteRequest 1 to n1: the answer was "
        "ConnectionLoss(session=1, cxid=1), and no node has reported it as done"
    ]


def test_a_request_that_was_done_is_not_repeated():
    client, clock, submitted, _ = asked_of_two()
    client.observe(LOST)
    clock.seconds = CLIENT_PATIENCE
    client.ask_again([Decision("n3", Txn(Zxid(1, 1), 1, 1, Total(1)))])
    assert (client.is_in_doubt(), len(submitted)) == (False, 2)


def test_a_crash_of_another_server_causes_no_uncertainty():
    client, clock, _, _ = asked_of_two()
    client.observe(Answered("n3", "client", ConnectionLoss(1, 1)))
    clock.seconds = CLIENT_PATIENCE
    assert not client.is_in_doubt()
