"""How a picture shows the messages and timers of Multi-Paxos.

A `token` travels along a message's line, and `speech` is what its sender would say.
`on_arrow` is its label in a diagram, and `on_clock` names a running timer.
"""

from consensus_lab.kernel import Address
from consensus_lab.kernel.display import brief, message_text
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import (
    Arrival,
    Chip,
    Look,
    Meaning,
    Tone,
    tone_number,
    tone_of,
)
from consensus_lab.protocols.multi_paxos.key_value import Add, Get, Put
from consensus_lab.protocols.multi_paxos.messages import (
    BOTTOM,
    Accept,
    Accepted,
    Ballot,
    Call,
    CatchUp,
    Chosen,
    Command,
    Commit,
    Confirm,
    Confirmed,
    Decisions,
    GrantEnds,
    HeartbeatDue,
    Installed,
    Invoked,
    LeaderSilent,
    LeaseEnds,
    Noop,
    Prepare,
    Promise,
    Redirect,
    Reply,
    Request,
    Returned,
    Snapshot,
    State,
    Unanswered,
    in_short,
)


def command_chip(command: Command, look: Look, ballot: Ballot = BOTTOM) -> Chip:
    """A command in a box, in the color that it names, or else in that of the ballot."""
    text = in_short(command)
    otherwise: Tone = "ink" if ballot == BOTTOM else tone_number(ballot.number)
    return Chip(text, tone_of(text, otherwise), look)


def _slot_and_ballot(slot: int, ballot: Ballot) -> str:
    """``slot 3, 1.s1``, or only the ballot if the slot is 0, which means none yet."""
    if not slot:
        return brief(ballot)
    slot_text = tr("slot {slot}", slot=slot)
    return f"{slot_text}, {brief(ballot)}"


# -- clients ---------------------------------------------------------------------------


def _request_speech(request: Request) -> str:
    match request.operation:
        case Put(key, value):
            return tr("Please set {key} to {value}.", key=key, value=brief(value))
        case Add(key, amount):
            return tr("Please add {amount} to {key}.", amount=amount, key=key)
        case Get(key):
            return tr("What is {key}?", key=key)


def _reply_speech(_: Reply) -> str:
    # A reply doesn't name its operation, and the result of a Put is the old value.
    return tr("Your request is done.")


def _redirect_speech(redirect: Redirect) -> str:
    return tr("I'm not the leader. Ask {leader}.", leader=redirect.leader)


shown(Call, on_arrow=in_short)
shown(
    Request,
    on_arrow=lambda request: f"Request {in_short(request)}",
    token=lambda request: command_chip(request, "hollow"),
    speech=_request_speech,
)
shown(
    Reply,
    on_arrow=lambda _: "Reply",
    token=lambda _: Chip(tr("reply"), "green"),
    speech=_reply_speech,
)
shown(
    Redirect,
    token=lambda sent: Chip(tr("ask {leader}", leader=sent.leader), "amber"),
    speech=_redirect_speech,
)

# -- phase 1 ---------------------------------------------------------------------------


def _prepare_speech(prepare: Prepare) -> str:
    text = "Let me lead, and reject older leaders. My ballot is {ballot}."
    return tr(text, ballot=brief(prepare.ballot))


def _promise_speech(promise: Promise) -> str:
    if promise.snapshot is not None:
        return tr("I promise. Here are my snapshot and my later votes.")
    if not promise.votes:
        return tr("I promise to reject older leaders.")
    if len(promise.votes) > 1:
        slots = tr(", ").join(str(vote.slot) for vote in promise.votes)
        return tr("I promise. I have votes in slots {slots}.", slots=slots)
    vote = promise.votes[0]
    text = "I promise. In slot {slot}, I voted for {command}."
    return tr(text, slot=vote.slot, command=in_short(vote.command))


shown(
    Prepare,
    token=lambda asked: Chip(tr("promise?"), tone_number(asked.ballot.number)),
    speech=_prepare_speech,
)
shown(Promise, token=lambda _: Chip(tr("promise"), "green"), speech=_promise_speech)

# -- phase 2 ---------------------------------------------------------------------------


def _accept_label(accept: Accept) -> str:
    place = _slot_and_ballot(accept.slot, accept.ballot)
    return f"Accept {in_short(accept.command)} ({place})"


def _accept_token(accept: Accept) -> Chip:
    return command_chip(accept.command, "hollow", accept.ballot)


def _accept_speech(accept: Accept) -> str:
    text = "Vote for {command} in slot {slot}."
    return tr(text, command=in_short(accept.command), slot=accept.slot)


shown(Accept, on_arrow=_accept_label, token=_accept_token, speech=_accept_speech)


def _accepted_label(accepted: Accepted) -> str:
    return f"Accepted ({_slot_and_ballot(accepted.slot, accepted.ballot)})"


def _accepted_speech(accepted: Accepted) -> str:
    return tr("I voted for your command in slot {slot}.", slot=accepted.slot)


def named_vote(voter: Address, vote: Accept) -> tuple[Arrival, Meaning]:
    """An Accepted message stands for a command, although it does not carry one."""
    label = _accepted_label(Accepted(vote.ballot, vote.slot))
    text = "I voted for {command} in slot {slot}."
    speech = tr(text, command=in_short(vote.command), slot=vote.slot)
    meaning = Meaning(Chip(tr("voted"), "green"), speech)
    return Arrival(voter, vote.ballot.proposer, label), meaning


shown(
    Accepted,
    on_arrow=_accepted_label,
    token=lambda _: Chip(tr("voted"), "green"),
    speech=_accepted_speech,
)

# -- learning what is chosen -----------------------------------------------------------


def _commit_label(commit: Commit) -> str:
    return f"Commit ({_slot_and_ballot(commit.committed, commit.ballot)})"


def _commit_token(commit: Commit) -> Chip:
    text = tr("chosen") if commit.committed else tr("alive")
    return Chip(text, tone_number(commit.ballot.number))


def _commit_speech(commit: Commit) -> str:
    if not commit.committed:
        return tr("I am the leader, and I am still here.")
    return tr("The log is chosen up to slot {slot}.", slot=commit.committed)


shown(Commit, on_arrow=_commit_label, token=_commit_token, speech=_commit_speech)


def _decisions_speech(decisions: Decisions) -> str:
    text = "Here are the chosen commands, starting at slot {slot}."
    return tr(text, slot=decisions.from_slot)


def _decisions_token(decisions: Decisions) -> Chip:
    if len(decisions.commands) == 1:
        return command_chip(decisions.commands[0], "solid")
    return Chip(tr("{count} slots", count=len(decisions.commands)), look="solid")


shown(
    CatchUp,
    token=lambda _: Chip(tr("chosen?")),
    speech=lambda ask: tr("What was chosen from slot {slot} on?", slot=ask.from_slot),
)
shown(
    Decisions,
    token=_decisions_token,
    speech=_decisions_speech,
)
shown(
    Snapshot,
    token=lambda _: Chip(tr("snapshot"), "grey", "solid"),
    speech=lambda sent: tr("This is the state after slot {slot}.", slot=sent.slot),
)

# -- reads -----------------------------------------------------------------------------

shown(
    Confirm,
    on_arrow=lambda confirm: f"Confirm {brief(confirm.ballot)}",
    token=lambda asked: Chip(tr("still me?"), tone_number(asked.ballot.number)),
    speech=lambda _: tr("Am I still your leader?"),
)
shown(
    Confirmed,
    on_arrow=lambda confirmed: f"Confirmed {brief(confirmed.ballot)}",
    token=lambda _: Chip(tr("yes"), "green"),
    speech=lambda _: tr("Yes, I have promised no higher ballot."),
)

# -- timers ----------------------------------------------------------------------------

shown(HeartbeatDue, on_clock=lambda *_: tr("the next heartbeat"))
shown(LeaderSilent, on_clock=lambda *_: tr("the wait for a leader"))
shown(Unanswered, on_clock=lambda *_: tr("the wait for an answer"))
shown(LeaseEnds, on_clock=lambda *_: tr("the end of one lease period"))
shown(GrantEnds, on_clock=lambda *_: tr("the end of a granted lease"))
