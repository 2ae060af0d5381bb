"""The sentences under the board of the election, which also describe ZAB's elections.

The board shows a run in rounds, each a group of steps with one picture. A round is
described by its results, such as a changed vote. If it has none, it is described by the
messages that arrived.

A `fact` is a sentence about one server, and `told` merges equal facts about several. So
a verb is written in both forms: ``{who} {who:is|are} elected``.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Disconnected, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    Delivery,
    Event,
    Fact,
    fact,
    told,
)
from consensus_lab.presentation.picture import QUIET
from consensus_lab.protocols.election import messages as m
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import State
from consensus_lab.protocols.election.peer import Peer
from consensus_lab.protocols.reading import running

# Messages and timers are listed by name, because ZAB has classes of its own for them.
CONNECTION_LOSSES = {"Closed", "Disconnected"}
PING_TIMERS = {"Tick", "ReadTimeout"}


def phase(message: object) -> str | None:
    """Return a label for a message. Messages with one label are shown together.

    QUIET ones get no picture of their own. Notifications have no label, so each wave of
    them gets its own picture, and the reader sees the votes change.
    """
    if isinstance(message, m.NotificationTimeout | m.ConnectTimeout):
        return QUIET
    if isinstance(message, m.Follow | m.Welcome | m.Closed | Disconnected):
        return tr("connection")
    return None


def say(event: Event) -> str | None:
    """Describe the results of a round, or else the messages that arrived."""
    facts = list(results(event.before, event.after, event.deliveries))
    if not facts:
        for delivery in event.deliveries:
            facts += arrival(delivery, event)
    return told(facts) or None  # `told` merges equal facts, and writes them out


# -- the results of a round ------------------------------------------------------------


class Change[Server: Elector](NamedTuple):
    """A server with its state before a round (`old`) and after it (`new`)."""

    address: Address
    old: Server
    new: Server


def compared[Server: Elector](
    before: View, after: View, server_class: type[Server]
) -> list[Change[Server]]:
    """Return the old and the new state of each server that is up in both views."""
    old_servers = running(before, server_class)
    return [
        Change(address, old_servers[address], new)
        for address, new in running(after, server_class).items()
        if address in old_servers
    ]


def results(
    before: View, after: View, deliveries: Sequence[Delivery] = ()
) -> Iterator[Fact]:
    """Say who has left a role, whose vote has changed, and who has found a leader.

    The `deliveries` of the round supply the reasons.
    """
    changes = compared(before, after, Elector)
    # Leaders are mentioned first.
    changes.sort(key=lambda change: change.new.state is not State.LEADING)

    # `me` is the address of the server that has changed from `old` to `new`.
    for me, old, new in changes:
        received = [delivery for delivery in deliveries if delivery.to == me]
        if old.state is not State.LOOKING and new.leader != old.leader:
            yield _gave_up_role(me, old, received)
        elif any(_type_name(delivery) in PING_TIMERS for delivery in received):
            # At a ping timer, a leader drops the learners that have not answered.
            yield from _dropped_learners(me, old, new, received)

    for me, old, new in changes:
        if new.state is State.LOOKING:
            if old.state is State.LOOKING:
                yield from _changes_of_vote(me, old, new)
        elif new.leader != old.leader:
            received = [delivery for delivery in deliveries if delivery.to == me]
            yield _found_leader(me, new, received)
        elif _is_established(new) and not _is_established(old) and new.leader != me:
            # It has kept its leader, which has now accepted it as a follower.
            yield fact(
                "{senders} {senders:welcomes|welcome} {who}.",
                senders=new.leader,
                who=me,
            )


def _type_name(delivery: Delivery) -> str:
    return type(delivery.message).__name__


def _is_established(server: Elector) -> bool:
    """Whether a follower has been welcomed by its leader, or a leader has a quorum.

    This is always false for a ZAB server, which has its own phases for that.
    """
    return isinstance(server, Peer) and server.established


def _learners(leader: Any) -> Collection[Address]:
    """The servers that are connected to a leader.

    ZAB's leader has them as the keys of `handlers`, and the election's in `learners`.
    This module cannot name both classes, because ZAB imports the election.
    """
    learners: Collection[Address] = (
        leader.handlers if hasattr(leader, "handlers") else leader.learners
    )
    return learners


def _dropped_learners(
    me: Address, old: Elector, new: Elector, received: Sequence[Delivery]
) -> Iterator[Fact]:
    """Say which learners a leader has dropped because they did not answer in time."""
    lost = set(_learners(old)) - set(_learners(new))
    disconnected = {
        delivery.sender
        for delivery in received
        if _type_name(delivery) in CONNECTION_LOSSES
    }
    for learner in sorted(lost - disconnected):
        # The sentence does not call the learner silent, because under ZAB it may still
        # answer pings and owe only an ACK.
        yield fact(
            "{who} stops waiting for a reply from {senders}, and disconnects.",
            who=me,
            senders=learner,
        )


def _gave_up_role(me: Address, old: Elector, received: Sequence[Delivery]) -> Fact:
    """Say that the server `me` has given up its role, and why.

    {who:has|have} picks the verb for one server or for several.
    """
    if old.leader == me:
        return _stepping_down(me, received)
    # A follower or observer gives up only because of one of its own timers, or because
    # of news about its leader. `causes` has the class names of those.
    causes = {
        _type_name(delivery)
        for delivery in received
        if delivery.sender in (me, old.leader)
    }
    names = {"who": me, "leader": old.leader}
    if causes & CONNECTION_LOSSES:
        return fact(
            "{who} {who:has|have} lost the connection to {leader}, "
            "and {who:looks|look} for a leader.",
            **names,
        )
    if causes & {"ReadTimeout", "LeaderLost"}:
        return fact(
            "{who} {who:has|have} not heard from {leader} for too long, and "
            "{who:looks|look} for a leader.",
            **names,
        )
    return fact(
        "{who} {who:gives|give} up on {leader}, and {who:looks|look} for a leader.",
        **names,
    )


def _stepping_down(me: Address, received: Sequence[Delivery]) -> Fact:
    """Say that the leader `me` has stepped down, and whether it lacked a quorum.

    RESULT marks a fact as important, so that it is kept if the caption gets too long.
    """
    causes = {_type_name(delivery) for delivery in received}
    if causes & {"InitLimit", *PING_TIMERS, *CONNECTION_LOSSES}:
        return fact(
            "{who} {who:has|have} no quorum of followers, and {who:steps|step} down.",
            RESULT,
            who=me,
        )
    return fact(
        "{who} {who:steps|step} down, and {who:looks|look} for a leader.",
        RESULT,
        who=me,
    )


def _found_leader(me: Address, new: Elector, received: Sequence[Delivery]) -> Fact:
    """Say that the server `me` has stopped looking, and how it came to its leader."""
    if new.leader == me:
        return fact("{who} {who:is|are} elected.", RESULT, who=me)
    names = {"who": me, "leader": new.leader}
    if any(delivery.message == m.FinalizeWait() for delivery in received):
        return fact(
            "No better vote has arrived, so {who} {who:settles|settle} on {leader}.",
            **names,
        )
    # A faulty rule may join without a quorum. Recordings of real servers have only the
    # result of an election, and none of its notifications.
    has_heard = any(isinstance(each.message, m.Notification) for each in received)
    if has_heard and not _has_heard_a_quorum(new):
        return fact("{who} {who:joins|join} {leader}.", **names)
    return fact(
        "{who} {who:learns|learn} that a quorum has elected {leader}, "
        "and {who:joins|join}.",
        **names,
    )


def _has_heard_a_quorum(new: Elector) -> bool:
    """Whether the notifications that a server has kept name its leader often enough."""
    notifications = [*new.recvset.items(), *new.out_of_election.items()]
    supporters = {
        sender for sender, heard in notifications if heard.vote.candidate == new.leader
    }
    return new.quorum.reached(supporters)


def _changes_of_vote(me: Address, old: Elector, new: Elector) -> Iterator[Fact]:
    """Say what has changed at a server that is still looking for a leader.

    `old` and `new` are the server before and after. It is {who} in a sentence, and
    {who:moves|move} picks the verb for one server or for several.
    """
    if new.logical_clock > old.logical_clock:
        yield fact(
            "{who} {who:moves|move} on to election round {round}.",
            who=me,
            round=new.logical_clock,
        )
    names = {"who": me, "candidate": new.candidate}
    has_new_candidate = new.candidate != old.candidate and new.proposal != m.NOBODY
    if has_new_candidate and me not in new.quorum.members:
        yield fact(
            "{who} cannot vote, but {who:learns|learn} of the candidate {candidate}.",
            **names,
        )
    elif has_new_candidate:
        yield fact(
            "{who} {who:changes its vote|change their votes} to {candidate}.", **names
        )
    elif new.finalizing and not old.finalizing:
        # A quorum supports its vote, and it only waits for a better one. That is a
        # DETAIL, which is left out first if the caption gets too long.
        yield fact(
            "{who} {who:counts|count} a quorum of votes for {candidate}.",
            DETAIL,
            **names,
        )


# -- the messages of a round without results -------------------------------------------


def arrival(delivery: Delivery, event: Event) -> Iterator[Fact]:
    """Describe a message or a timer that has changed nothing worth mentioning.

    `event` is its round. {who:has|have} picks the verb for one server or for several.
    """
    servers = running(event.before, Elector)
    names = {"senders": delivery.sender, "who": delivery.to}
    match delivery.message:
        case m.Notification(State.LOOKING):
            yield _vote_arrival(delivery, servers.get(delivery.to))
        case m.Notification(_, vote):
            yield fact(
                "{senders} {senders:tells|tell} {who} that {leader} is the leader.",
                leader=vote.candidate,
                **names,
            )
        case m.NotificationTimeout():
            yield fact(
                "{who} {who:has|have} received nothing new, and {who:asks|ask} the "
                "voters again.",
                **names,
            )
        case m.Follow():
            yield _follow_arrival(delivery, servers.get(delivery.sender))
        case m.Welcome():
            yield fact(
                "{who} {who:ignores|ignore} a Welcome that arrives too late.", **names
            )
        case m.ConnectTimeout():
            yield fact(
                "{who} {who:has|have} no reply from the leader, and {who:tries|try} "
                "again.",
                **names,
            )
        case m.Closed() | Disconnected():
            yield fact(
                "{who} {who:notices|notice} that the {senders:connection|connections} "
                "to {senders} {senders:is|are} gone.",
                **names,
            )


def _vote_arrival(delivery: Delivery, receiver: Elector | None) -> Fact:
    """Describe the notification of a looking server.

    `receiver` is the receiver's state before the round, or None if it was down.

    {senders:asks|ask} picks the verb for one sender or for several.
    """
    names = {"senders": delivery.sender, "who": delivery.to}
    if receiver is not None:
        voters = receiver.quorum.members
        # An observer's notification is only a question, and it gets only an answer.
        if delivery.sender not in voters:
            return fact(
                "{senders} {senders:asks|ask} {who} who the leader is.", **names
            )
        if delivery.to not in voters:
            return fact(
                "{senders} {senders:names|name} a candidate to {who}, but no leader.",
                **names,
            )
        is_outdated = delivery.message.election_epoch < receiver.logical_clock
        if receiver.state is State.LOOKING and is_outdated:
            return fact(
                "{who} {who:ignores|ignore} what {senders} sent in an earlier round.",
                **names,
            )
        if receiver.state is State.LOOKING:
            return fact(
                "{who} {who:hears|hear} from {senders}, but "
                "{who:keeps its vote|keep their votes}.",
                **names,
            )
    return fact(
        "{senders:The vote|The votes} from {senders} {senders:reaches|reach} {who}, "
        "whose election is over.",
        **names,
    )


def _follow_arrival(delivery: Delivery, sender: Elector | None) -> Fact:
    """Describe a request to follow, whose `sender` may have moved on since."""
    names = {"senders": delivery.sender, "who": delivery.to}
    if sender is not None and sender.leader == delivery.to:
        return fact("{senders} {senders:asks|ask} to follow {who}.", **names)
    return fact(
        "{who} {who:receives|receive} an outdated request to follow from {senders}.",
        **names,
    )
