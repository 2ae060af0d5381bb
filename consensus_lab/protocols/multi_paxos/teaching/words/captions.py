"""The sentences that narrate the rounds of Multi-Paxos.

In a step, one node receives one message: `step.old` is its process before, and
`step.new` afterwards. In a sentence, {who} is that node and {senders} the sender.
Equal facts about several nodes or several values of {what} become one sentence, so a
word has a singular and a plural form, as in {who:votes|vote}. See `presentation.facts`.
"""

from collections.abc import Iterator
from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    Arrival,
    Fact,
    Wording,
    fact,
)
from consensus_lab.protocols.multi_paxos import messages as m
from consensus_lab.protocols.multi_paxos.client import Client
from consensus_lab.protocols.multi_paxos.messages import State, in_short
from consensus_lab.protocols.multi_paxos.server import Server
from consensus_lab.protocols.paxos.teaching.words.captions import (
    is_outdated,
    old_promise,
    refusal,
)
from consensus_lab.protocols.reading import running


def result_of(request: m.Request, reply: m.Reply) -> str:
    """The result of a request as text. It is empty for a Put.

    A Put returns the old value, which a reader would mistake for the one that it wrote.
    """
    if isinstance(request.operation, m.Put):
        return ""
    return tr("no value") if reply.result is None else brief(reply.result)


def _step_facts(step: Arrival) -> Iterator[Fact]:
    """Yield all sentences about one step. Each helper covers some messages."""
    yield from _client_facts(step)
    yield from _phase_1_facts(step)
    yield from _phase_2_facts(step)
    yield from _catch_up_facts(step)
    yield from _heartbeat_facts(step)
    yield from _read_facts(step)
    yield from refusal(step)  # says why a ballot is refused, if one is
    has_granted_lease = getattr(step.old, "granted", False)  # Most servers grant none.
    if isinstance(step.message, m.LeaderSilent | m.Prepare) and has_granted_lease:
        yield step.fact("{who} must wait, as a lease may still be running.")
    if isinstance(step.message, m.Accept) and step.new.applied > step.old.applied:
        yield fact(
            "The Accept also says that the log is chosen up to slot {slot}.",
            slot=step.message.committed,
        )


def _client_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in the life of a request, from the call to its answer.

    {who} is the receiver, and `step.old` its process before the step. {who:gets|get}
    picks the verb for one node or for several.
    """
    message = step.message
    match message:
        case m.Call():
            job = in_short(message)
            yield step.fact("{who} {who:gets|get} a job: {what}.", what=job)
        case m.Request():
            yield step.fact(
                "{senders} {senders:sends|send} {who} the request {what}.",
                what=in_short(message),
            )
            yield from _why_nothing_is_proposed(step)
        case m.Reply() if _is_awaited(message, step.old):
            result = result_of(step.old.request, message)
            yield step.fact(
                "{senders} {senders:answers|answer} {who}: {what}.",
                what=result or tr("done"),
            )
        case m.Reply():
            yield step.fact("{who} {who:ignores|ignore} a late answer from {senders}.")
        case m.Redirect(leader=leader):
            yield step.fact(
                "{senders} {senders:redirects|redirect} {who} to {leader}.",
                leader=leader,
            )
        case m.Unanswered() if len(step.old.servers) > 1:
            yield step.fact(
                "{who} {who:has|have} no reply, and {who:tries|try} the next server."
            )
        case m.Unanswered():
            yield step.fact("{who} {who:has|have} no reply, and {who:asks|ask} again.")


def _is_awaited(reply: m.Reply, client: Client) -> bool:
    return client.request is not None and client.request.number == reply.number


def _why_nothing_is_proposed(step: Arrival) -> Iterator[Fact]:
    """Explain why a server starts nothing new for a request, if that is the case.

    DETAIL and RESULT rank a sentence. If space runs out, details are dropped first.
    """
    server = step.old
    request = step.message
    # A write that leaves the server unchanged must be a repetition. A read does not
    # count, because it may be carried out anew and still change nothing.
    is_repeated = step.old == step.new and not isinstance(request.operation, m.Get)
    if server.state is State.PREPARING:
        yield step.fact("{who} {who:is|are} not the leader yet.", DETAIL)
    elif server.state is not State.LEADING:
        yield step.fact("{who} {who:is|are} not the leader.", DETAIL)
    elif is_repeated and server.is_done(request):
        yield step.fact(
            "{who} {who:recognizes|recognize} the {senders:request|requests} from "
            "{senders}, and {who:does|do} not "
            "apply {senders:it|them} again.",
            RESULT,
        )
    elif is_repeated and request in server.waiting:
        yield step.fact(
            "{who} {who:is|are} already working on the {senders:request|requests} "
            "from {senders}.",
            RESULT,
        )


def _phase_1_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in which a server tries to lead, or another answers it."""
    match step.message:
        case m.LeaderSilent():
            if step.old.state is State.PREPARING:
                yield step.fact("{who} {who:times|time} out waiting for promises.")
            else:
                # It says "current" because an old leader's heartbeats may still arrive.
                yield step.fact(
                    "{who} {who:has|have} not heard from a current leader for a while."
                )
            if step.new.ballot != step.old.ballot:
                new_ballot = brief(step.new.ballot)
                yield step.fact("{who} begins ballot {ballot}.", ballot=new_ballot)
        # A message is outdated if its sender has since promised a higher ballot.
        case m.Prepare(ballot) if is_outdated(step):
            yield step.fact(
                "{who} {who:receives|receive} an old request to promise {ballot}.",
                ballot=brief(ballot),
            )
        case m.Prepare(ballot, from_slot):
            yield step.fact(
                "{senders} asks {who} to promise ballot {ballot}.", ballot=brief(ballot)
            )
            if step.sends(m.Promise):
                yield fact(
                    "Ballot {ballot} covers all slots from {slot} on.",
                    DETAIL,
                    ballot=brief(ballot),
                    slot=from_slot,
                )
        case m.Promise():
            yield from _promise_facts(step, step.message)


def _promise_facts(step: Arrival, promise: m.Promise) -> Iterator[Fact]:
    """Describe a promise that reaches a candidate, and the votes that it reports."""
    # `old_promise` returns a sentence only if the sender has made a higher promise
    # since. Otherwise the usual sentence is used.
    yield old_promise(step) or step.fact(
        "{senders} {senders:promises|promise} {what:ballot|the ballots} {what}.",
        what=brief(promise.ballot),
    )
    for vote in promise.votes:
        yield step.fact(
            "{senders} {senders:reports|report} {what:a vote in slot|votes in slots} "
            "{what}.",
            DETAIL,
            what=vote.slot,
        )


def _phase_2_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in which a proposal or a vote arrives.

    {who} is the receiver, {senders} the sender, and {what} the slot. Equal sentences
    are merged, so {what:slot|slots} picks the words for one slot or for several.
    """
    message = step.message
    match message:
        case m.Accept() if step.sends(m.Accepted):
            yield _vote_fact(step, message)
        case m.Accept(ballot):
            yield step.fact(
                "{senders} asks {who} to vote in ballot {ballot}.", ballot=brief(ballot)
            )
        case m.Accepted(ballot, slot):
            is_from_itself = step.sender == step.to
            if is_from_itself and step.old.leads and step.old.ballot == ballot:
                yield step.fact(
                    "{who} {who:counts its|count their} own "
                    "{what:vote in slot|votes in slots} {what}.",
                    what=slot,
                )
            else:
                yield step.fact(
                    "{senders} {senders:confirms|confirm} "
                    "{what:the vote in slot|the votes in slots} {what}.",
                    what=slot,
                )
            # A leader removes a proposal from `proposals` when it is chosen.
            if slot in step.old.proposals and slot not in step.new.proposals:
                yield step.fact(
                    "{who} {who:has|have} a majority for {what:slot|slots} {what}.",
                    RESULT,
                    what=slot,
                )


def _vote_fact(step: Arrival, accept: m.Accept) -> Fact:
    """Say that the receiver votes for this proposal, or had done so before."""
    command = in_short(accept.command)
    proposal = tr("{command} in slot {slot}", command=command, slot=accept.slot)
    earlier = step.old.votes.get(accept.slot)
    if earlier and (earlier.ballot, earlier.command) == (accept.ballot, accept.command):
        return step.fact(
            "{who} only {who:repeats its vote|repeat their votes} for {what}.",
            what=proposal,
        )
    return step.fact("{who} {who:votes|vote} for {what}.", what=proposal)


def _catch_up_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in which a replica asks for missed decisions, or gets them.

    {who} is the receiver and {senders} the sender. {senders:asks|ask} picks the verb
    for one sender or for several.
    """
    match step.message:
        case m.CatchUp(from_slot):
            yield step.fact(
                "{senders} {senders:asks|ask} {who} "
                "for the decisions from slot {slot} on.",
                slot=from_slot,
            )
        case m.Decisions():
            yield step.fact(
                "{senders} {senders:sends|send} {who} the missing decisions."
            )
        case m.Snapshot(slot):
            yield step.fact(
                "{senders} {senders:sends|send} {who} "
                "a snapshot of the log up to slot {slot}.",
                slot=slot,
            )


def _heartbeat_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in which a heartbeat is due or arrives."""
    match step.message:
        # The heartbeat is a Commit. With slot 0, it says that nothing is chosen yet.
        case m.Commit(committed=slot) if slot:
            yield step.fact(
                "{senders} {senders:tells|tell} {who} "
                "that the log is chosen up to slot {slot}.",
                slot=slot,
            )
        case m.HeartbeatDue() if step.sends(m.Accept):
            yield step.fact(
                "{who} {who:is|are} missing a reply, and {who:asks|ask} again."
            )
        case m.HeartbeatDue() | m.Commit():
            yield step.fact("{senders} {senders:sends|send} a heartbeat.", DETAIL)


def _read_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step that confirms a leader for its reads, or ends a lease."""
    match step.message:
        case m.LeaseEnds() if step.old.holds_lease() and not step.new.holds_lease():
            yield step.fact(
                "{who} no longer {who:holds|hold} a lease, "
                "and must ask a quorum before each read."
            )
        case m.LeaseEnds():
            yield step.fact("A lease timer expires at {who}.", DETAIL)
        case m.GrantEnds():
            yield step.fact(
                "{who} {who:is|are} no longer bound by a lease, "
                "and may promise a new ballot."
            )
        case m.Confirm():
            yield step.fact(
                "{senders} asks {who} whether {leader} is still the leader.",
                leader=step.sender,
            )
        case m.Confirmed(ballot):
            # Either side may have moved on: the sender to a higher ballot, or the
            # receiver (`step.old`) to another ballot or role.
            if is_outdated(step) or step.old.ballot != ballot or not step.old.leads:
                yield step.fact(
                    "{who} {who:receives|receive} an outdated confirmation from "
                    "{senders}."
                )
            else:
                yield step.fact(
                    "{senders} {senders:confirms|confirm} that {leader} is still the "
                    "leader.",
                    leader=step.to,
                )


def _result_facts(before: View, after: View) -> Iterator[Fact]:
    """Describe how a round, the steps of one picture, has changed each server.

    This compares the states before and after the round, and does not look at its steps.
    The cause of a change may be a heartbeat, which the round does not show.
    """
    for address, new in running(after, Server).items():
        old = before.processes.get(address)
        if not isinstance(old, Server):
            continue  # It was down before this round, so there is nothing to compare.
        yield from _leadership_facts(address, old, new)
        if _has_confirmed_a_read(old, new):
            yield fact(
                "A majority has confirmed {who} as leader for the read.", who=address
            )
        yield from _applying_facts(address, old, new)


def _leadership_facts(address: Address, old: Server, new: Server) -> Iterator[Fact]:
    """Say that a server has begun to lead, or has stepped down for a higher ballot."""
    led_before = old.state is State.LEADING
    leads_now = new.state is State.LEADING
    # RESULT marks a sentence as an outcome of the round. `seen` is the highest ballot
    # that a server has heard of.
    if leads_now and not led_before:
        yield fact("Now {who} {who:is the leader|are leaders}.", RESULT, who=address)
    elif led_before and not leads_now and new.seen > old.ballot:
        yield fact(
            "{who} {who:learns|learn} of a higher ballot, and {who:steps|step} down.",
            RESULT,
            who=address,
        )


def _has_confirmed_a_read(old: Any, new: Any) -> bool:
    """Whether a quorum has just confirmed that a server still leads, for its reads.

    `old` and `new` are the server before and after. A server with leases is confirmed
    with every heartbeat, which is not worth saying. The class may be a user's own, so
    it is recognized by its methods.
    """
    if not hasattr(new, "is_confirmed") or hasattr(new, "holds_lease"):
        return False
    return bool(new.is_confirmed(new.round) and not old.is_confirmed(new.round))


def _applying_facts(address: Address, old: Server, new: Server) -> Iterator[Fact]:
    """Say which slots a server has applied in a round, and which it has skipped."""
    new_slots = range(old.applied + 1, new.applied + 1)
    skipped_slots = [slot for slot in new_slots if _is_duplicate(new, slot)]
    for slot in skipped_slots:
        yield fact(
            "{who} {who:skips|skip} slot {slot}, a repeated request.",
            RESULT,
            who=address,
            slot=slot,
        )
    if len(new_slots) == 1 and not skipped_slots:
        yield fact(
            "{who} {who:applies|apply} slot {slot}.",
            RESULT,
            who=address,
            slot=new.applied,
        )
    elif len(new_slots) > 1:
        yield fact(
            "{who} {who:applies|apply} the log up to slot {slot}.",
            RESULT,
            who=address,
            slot=new.applied,
        )


def _is_duplicate(server: Server, slot: int) -> bool:
    """Whether the request in this slot was already carried out in an earlier slot.

    The client table has the last reply to each client, with the slot that produced it.
    """
    request = server.decisions.get(slot)
    if not isinstance(request, m.Request):
        return False
    reply = server.client_table.get(request.client)
    return reply is not None and reply.slot < slot and reply.number >= request.number


def _name_of_record(record: object) -> str | None:
    """What a sentence about a write to disk calls this record."""
    match record:
        case m.Prepare(ballot):
            return tr("the promise for {ballot}", ballot=brief(ballot))
        case m.Accept(slot=slot, command=command):
            value = in_short(command)
            return tr("the vote for {value} in slot {slot}", value=value, slot=slot)
        case m.Request():
            return tr("the request number")
        case m.Snapshot():
            return tr("a snapshot")
    return None


WORDING = Wording(_step_facts, _result_facts, _name_of_record)
