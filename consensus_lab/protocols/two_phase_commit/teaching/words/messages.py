"""How pictures show the messages and timers of two-phase commit.

A `token` travels along a message's line, and `speech` is what its sender says with it.
`on_clock` gives the words beside a running timer.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.two_phase_commit import messages as m

shown(
    m.Begin,
    token=lambda _: Chip(tr("transfer"), "violet", "hollow"),
    speech=lambda _: tr("Make this transfer: change all accounts, or none."),
)
shown(
    m.VoteRequest,
    token=lambda _: Chip(tr("vote?")),
    speech=lambda _: tr("Can you do your part of the transfer?"),
)
shown(
    m.Yes,
    token=lambda _: Chip(tr("yes"), "green", "hollow"),
    speech=lambda _: tr("Yes. I will do what you decide."),
)
shown(
    m.No,
    token=lambda _: Chip(tr("no"), "red", "hollow"),
    speech=lambda _: tr("No, I cannot do my part."),
)
shown(
    m.Commit,
    token=lambda _: Chip(tr("commit"), "green", "solid"),
    speech=lambda _: tr("Commit: make your change final."),
)
shown(
    m.Abort,
    token=lambda _: Chip(tr("abort"), "red", "solid"),
    speech=lambda _: tr("Abort: the transfer is off."),
)


def decisions_passed_on() -> dict[str, tuple[Chip, str]]:
    """A decision from a participant is news, and its receiver may have no account."""
    return {
        "Commit": (
            Chip(tr("commit"), "green", "solid"),
            tr("The decision is to commit."),
        ),
        "Abort": (Chip(tr("abort"), "red", "solid"), tr("The decision is to abort.")),
    }


def presumed_abort() -> tuple[Chip, str]:
    """The Abort of a coordinator that has never decided."""
    token = Chip(tr("abort"), "red", "solid")
    return token, tr("I have no record of this transfer, so abort it.")


def recorded_abort() -> tuple[Chip, str]:
    """The Abort of a coordinator that would answer commit if it had no record."""
    token = Chip(tr("abort"), "red", "solid")
    return token, tr("I do have a record of this transfer, and it says abort.")


def ack_before_crash() -> tuple[Chip, str]:
    """The Ack of a participant that is down by now."""
    token = Chip(tr("earlier: got it"), "green")
    return token, tr("I have received your decision.")


def yes_before_crash() -> tuple[Chip, str]:
    """The Yes of a participant that has since lost it in a crash."""
    token = Chip(tr("old yes"), "green", "hollow")
    return token, tr("(before the crash) Yes. I will do what you decide.")


def promise_with_votes() -> tuple[Chip, str]:
    """The Promise of Paxos Commit, whose board shows no ballots."""
    speech = tr("I promise to follow you. Here is what I know of the banks' votes.")
    return Chip(tr("promise"), "teal"), speech


def new_ballot() -> tuple[Chip, str]:
    """The Prepare of Paxos Commit, where "votes" are those of the participants."""
    speech = tr("Promise to reject older attempts. Which votes do you hold?")
    return Chip(tr("promise?")), speech


shown(
    m.Ack,
    token=lambda _: Chip(tr("got it"), "green"),
    speech=lambda _: tr("I have received your decision."),
)
shown(
    m.DecisionRequest,
    token=lambda _: Chip(tr("outcome?"), "amber"),
    speech=lambda _: tr("Commit or abort? I cannot decide alone."),
)

shown(m.VotesOverdue, on_clock=lambda *_: tr("the wait for votes"))
shown(m.AcksOverdue, on_clock=lambda *_: tr("the wait for acknowledgments"))
shown(m.RequestOverdue, on_clock=lambda *_: tr("the wait for the vote request"))
shown(m.DecisionOverdue, on_clock=lambda *_: tr("the wait for a decision"))

shown(m.Prepared, on_lane=lambda record: f"Prepared {record.tx}")
