"""How a picture shows the messages and timers of Paxos.

A `token` travels along a message's line, and `speech` is what its sender would say.
`on_arrow` is its label in a diagram, and `on_clock` names a running timer.
"""

from consensus_lab.kernel.display import brief, message_text
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Look, Tone, tone_number, tone_of
from consensus_lab.protocols.paxos.messages import (
    Accept,
    Accepted,
    Ballot,
    Decided,
    Inquire,
    Nack,
    NothingLearned,
    Overdue,
    Prepare,
    Promise,
    Propose,
    Round,
    State,
)


def _label(sent: Accept | Promise | Accepted, value: object) -> str:
    """The text on the arrow of a message that carries this value.

    Paxos Commit uses the same messages. Its values are sets of the participants that
    have voted yes, and are shown as in ``Accept (yes: p1 p2)``.
    """
    if not isinstance(value, frozenset):
        return message_text(sent)
    participants = " ".join(sorted(value)) or tr("nobody")
    return f"{type(sent).__name__} ({tr('yes')}: {participants})"


def _in_words(value: object) -> str:
    """A value as a speaker names it. That of Paxos Commit is a set of yes voters."""
    if not isinstance(value, frozenset):
        return brief(value)
    return tr("yes: {voters}", voters=" ".join(sorted(value)) or tr("nobody"))


def _value_token(sent: Propose | Decided | Accept) -> Chip:
    return Chip(_in_words(sent.value), tone_of(sent.value, "violet"), "hollow")


def _vote_token(vote: Accepted) -> Chip:
    if isinstance(vote.value, frozenset):
        return Chip(tr("stored"), "violet", "hollow")
    text = tr("voted {value}", value=brief(vote.value))
    return Chip(text, tone_of(vote.value, "violet"), "hollow")


# -- the client and its answer ---------------------------------------------------------

shown(
    Propose,
    token=_value_token,
    speech=lambda sent: tr("Please get {value} chosen.", value=brief(sent.value)),
)
shown(
    Decided,
    token=lambda decided: _value_token(decided)._replace(look="solid"),
    speech=lambda sent: tr("The chosen value is {value}.", value=brief(sent.value)),
)

# -- phase 1 ---------------------------------------------------------------------------


def _prepare_speech(_: Prepare) -> str:
    return tr("Promise to reject ballots lower than mine. Have you voted?")


def _prepare_token(prepare: Prepare) -> Chip:
    return Chip(tr("promise {ballot}?", ballot=brief(prepare.ballot)), "violet")


shown(Prepare, token=_prepare_token, speech=_prepare_speech)


def _promise_label(promise: Promise) -> str:
    # A student's rule may put anything into the promise in place of a vote.
    reported_value = getattr(promise.accepted, "value", None)
    return _label(promise, reported_value)


def _promise_in_diagram(promise: Promise) -> str:
    vote = promise.accepted
    if not isinstance(vote, Accept):
        return _promise_label(promise)
    return tr(
        "Promise {ballot}: voted {value} in {earlier}",
        ballot=brief(promise.ballot),
        value=_in_words(vote.value),
        earlier=brief(vote.ballot),
    )


def _promise_token(promise: Promise) -> Chip:
    vote = promise.accepted
    if isinstance(vote, Accept) and isinstance(vote.value, frozenset):
        return _value_token(vote)
    if isinstance(vote, Accept):
        text = tr("voted {value}", value=brief(vote.value))
        return Chip(text, tone_of(vote.value, "violet"), label=tr("promise:"))
    return Chip(tr("promise"), "teal")


def _promise_speech(promise: Promise) -> str:
    vote = promise.accepted
    if not isinstance(vote, Accept):
        return tr("I promise to reject ballots lower than yours. I have not voted.")
    if isinstance(vote.value, frozenset):
        return tr("I will reject lower ballots. Here are the votes that I hold.")
    return tr(
        "I will reject ballots below yours. I last voted {value}, in {ballot}.",
        value=brief(vote.value),
        ballot=brief(vote.ballot),
    )


shown(
    Promise,
    on_arrow=_promise_label,
    in_diagram=_promise_in_diagram,
    token=_promise_token,
    speech=_promise_speech,
)


def _nack_label(nack: Nack) -> str:
    return f"Nack {brief(nack.ballot)} ({tr('promised')} {brief(nack.promised)})"


def _nack_speech(nack: Nack) -> str:
    return tr(
        "I reject {ballot}, because I have promised {promised}.",
        ballot=brief(nack.ballot),
        promised=brief(nack.promised),
    )


shown(
    Nack,
    on_arrow=_nack_label,
    token=lambda _: Chip(tr("no"), "amber"),
    speech=_nack_speech,
)

# -- phase 2 and learning --------------------------------------------------------------


def _accept_token(accept: Accept) -> Chip:
    """The value, with the ballot that its receiver compares with a promise."""
    token = _value_token(accept)
    if isinstance(accept.value, frozenset):
        return token
    return token._replace(text=f"{brief(accept.ballot)}, {token.text}")


def _accept_speech(accept: Accept) -> str:
    if isinstance(accept.value, frozenset):
        return tr("Store these votes.")
    return tr("Vote for {value} in my ballot.", value=brief(accept.value))


shown(
    Accept,
    on_arrow=lambda accept: _label(accept, accept.value),
    announced_by="proposes",
    token=_accept_token,
    speech=_accept_speech,
)


def _accepted_speech(vote: Accepted) -> str:
    if isinstance(vote.value, frozenset):
        return tr("I have stored the votes.")
    value = brief(vote.value)
    return tr(
        "I voted for {value} in ballot {ballot}.",
        value=value,
        ballot=brief(vote.ballot),
    )


shown(
    Accepted,
    on_arrow=lambda accepted: _label(accepted, accepted.value),
    token=_vote_token,
    speech=_accepted_speech,
)
shown(
    Inquire,
    token=lambda _: Chip(tr("chosen?")),
    speech=lambda _: tr("Please find out which value is chosen."),
)

# -- the same messages as an acceptor's records ----------------------------------------

shown(Prepare, on_lane=lambda kept: f"{tr('promised')} {brief(kept.ballot)}")
shown(Accept, on_lane=lambda vote: tr("voted {value}", value=_in_words(vote.value)))

# -- timers ----------------------------------------------------------------------------

shown(Overdue, on_clock=lambda *_: tr("the time limit of an attempt"))
shown(NothingLearned, on_clock=lambda *_: tr("the wait for a chosen value"))
