"""The promises of lesson 04 that are played for every mixture of up to three votes or slots, and one for a crowd."""

from __future__ import annotations

from collections.abc import Iterator

from consensus_lab.grading.promises import pools
from consensus_lab.grading.promises.alone import Alone, Short
from consensus_lab.grading.promises.protocols import multi_paxos
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.protocols.multi_paxos import messages as m
from consensus_lab.protocols.multi_paxos.key_value import Add

OLD, NEW, NEWEST = m.Ballot(9, "s2"), m.Ballot(10, "s1"), m.Ballot(10, "s2")
VOTES = pools.mixtures(
    (m.Accept(OLD, 1, multi_paxos.RED, 0), m.Accept(NEW, 1, multi_paxos.BLUE, 0), m.Accept(NEWEST, 1, m.NOOP, 0))
)
SLOTS = pools.mixtures(("vote", "old vote", "nothing", "decision"))


def proposes_after(trial: Trial, votes: tuple[m.Accept, ...]) -> None:
    """P2c, if the other servers of a majority report these votes for slot 1."""
    size = 2 * len(votes) + 1
    trial.given("with {count} servers", count=size)
    node = multi_paxos.last_server(trial, size)
    ballot = multi_paxos.stands(node, NEWEST.number)
    for server, vote in zip(node.others, votes, strict=False):
        node.hears(server, m.Promise(ballot, (vote,), None))
    multi_paxos.proposes_for_each_slot(trial, node, list(votes), 0)


def learns_from(trial: Trial, slots: tuple[str, ...], outbid: bool) -> None:
    """The server has this for the first slots, and hears that they are chosen.

    If the leader is `outbid`, the server has promised a higher ballot by then. What was chosen stays chosen.
    """
    node = multi_paxos.last_server(trial, 4)
    multi_paxos.learns(trial, node, multi_paxos.COMMANDS, _news(node, slots, outbid))


def _news(node: Alone, slots: tuple[str, ...], outbid: bool) -> Iterator[m.Accept | m.Commit | m.Decisions]:
    numbered = list(enumerate(slots, 1))
    yield from (m.Accept(OLD, slot, multi_paxos.COMMANDS[slot], 0) for slot, has in numbered if has == "old vote")
    yield from (m.Accept(NEW, slot, multi_paxos.COMMANDS[slot - 1], 0) for slot, has in numbered if has == "vote")
    yield from (
        m.Decisions(slot, (multi_paxos.COMMANDS[slot - 1],), slot) for slot, has in numbered if has == "decision"
    )
    if outbid:
        node.hears(NEWEST.proposer, m.Prepare(NEWEST, 1))
    yield m.Commit(NEW, len(slots))


def remembers_every_client(trial: Trial, count: int) -> None:
    """So many clients add 1 each, and then all their requests are chosen again. A table with a limit forgets some."""
    trial.given("when {count} clients add 1 to x, and each request is chosen in two slots", count=count)
    node = multi_paxos.last_server(trial)
    requests = tuple(m.Request(f"c{number}", 1, Add("x", 1)) for number in range(1, count + 1))
    with node.quietly():
        node.hears("s1", m.Decisions(1, requests * 2, 2 * count))
    trial.require(
        node.process.store == {"x": count},
        "the store is {store}, and self.client_table has {known} clients. A request may come again at any time, so no "
        "client may be forgotten.",
        store=Short(node.process.store),
        known=len(node.process.client_table),
    )
