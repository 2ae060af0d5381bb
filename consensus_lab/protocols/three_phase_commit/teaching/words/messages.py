"""How pictures show the messages and timers of three-phase commit.

A `token` travels along a message's line, and `speech` is what its sender says with it.
`on_clock` gives the words beside a running timer.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.three_phase_commit import messages as m

shown(
    m.CanCommit,
    token=lambda _: Chip(tr("vote?")),
    speech=lambda _: tr("Can you do your part of the transfer?"),
)
shown(
    m.Yes,
    token=lambda _: Chip(tr("yes"), "green", "hollow"),
    speech=lambda _: tr("Yes, I can do my part."),
)
shown(
    m.No,
    token=lambda _: Chip(tr("no"), "red", "hollow"),
    speech=lambda _: tr("No, I cannot do my part."),
)
shown(
    m.PreCommit,
    token=lambda _: Chip(tr("lean commit"), "teal", "hollow"),
    speech=lambda _: tr("All voted yes. Lean toward commit, but don't commit yet."),
)
shown(
    m.PreAck,
    token=lambda _: Chip(tr("got it"), "teal"),
    speech=lambda _: tr("Got it: all voted yes, so I lean toward commit."),
)
shown(
    m.Ack,
    token=lambda _: Chip(tr("got it"), "green"),
    speech=lambda _: tr("I have received your decision."),
)
shown(
    m.DecisionRequest,
    token=lambda _: Chip(tr("outcome?"), "amber"),
    speech=lambda _: tr("Was it commit or abort?"),
)
shown(
    m.Withdraw,
    token=lambda _: Chip(tr("withdraw"), "amber"),
    speech=lambda _: tr("Pay out all the money in this account."),
)
shown(
    m.Election,
    token=lambda _: Chip(tr("still up?")),
    speech=lambda _: tr("We need a new coordinator. You rank above me: are you up?"),
)
shown(
    m.Standing,
    token=lambda _: Chip(tr("I am up")),
    speech=lambda _: tr("I am up and rank above you, so don't become coordinator."),
)
shown(
    m.StateRequest,
    token=lambda _: Chip(tr("state?")),
    speech=lambda _: tr(
        "No decision has come, so I act as coordinator. What do you know?"
    ),
)
shown(
    m.PreAbort,
    token=lambda _: Chip(tr("lean abort"), "pink", "hollow"),
    speech=lambda _: tr("Lean toward abort, and promise not to support a commit."),
)
shown(
    m.PreAbortAck,
    token=lambda _: Chip(tr("got it"), "pink"),
    speech=lambda _: tr("I lean toward abort, and will not support a commit."),
)


def precommit_of_backup() -> tuple[Chip, str]:
    """A backup names its role, which its node no longer shows after a crash."""
    token = Chip(tr("lean commit"), "teal", "hollow")
    return token, tr("I am the new coordinator. Lean toward commit.")


def question_after_restart() -> tuple[Chip, str]:
    """The DecisionRequest of a node that is recovering from a crash."""
    return Chip(tr("outcome?"), "amber"), tr("I was down. Was it commit or abort?")


def _report_token(report: m.StateReport) -> Chip:
    if report.state is m.State.PRECOMMIT:
        return Chip(tr("for commit"), "teal", "hollow")
    if report.state is m.State.PREABORT:
        return Chip(tr("for abort"), "pink", "hollow")
    return Chip(tr("in doubt"), "grey", "dashed")


def _report_speech(report: m.StateReport) -> str:
    if report.state is m.State.PRECOMMIT:
        return tr("I lean toward commit: I was told that all voted yes.")
    if report.state is m.State.PREABORT:
        return tr("I lean toward abort, and will not support a commit.")
    return tr("I voted yes, and I know nothing more.")


def state_in_words(state: m.State) -> str:
    """What captions and diagrams call the state that a participant reports."""
    words = {m.State.PRECOMMIT: tr("precommit"), m.State.PREABORT: tr("preabort")}
    return words.get(state, tr("in doubt"))


shown(
    m.StateReport,
    on_arrow=lambda report: f"StateReport {report.tx} {state_in_words(report.state)}",
    token=_report_token,
    speech=_report_speech,
)

shown(m.VotesOverdue, on_clock=lambda *_: tr("the wait for votes"))
shown(m.AcksOverdue, on_clock=lambda *_: tr("the wait for acknowledgments"))
shown(m.RequestOverdue, on_clock=lambda *_: tr("the wait for the vote request"))
shown(m.DecisionOverdue, on_clock=lambda *_: tr("the wait for a decision"))
shown(m.PreAcksOverdue, on_clock=lambda *_: tr("the wait for acknowledgments"))
shown(m.PreCommitOverdue, on_clock=lambda *_: tr("the wait for PreCommit"))
shown(m.CommitOverdue, on_clock=lambda *_: tr("the wait for a decision"))
shown(m.ElectionOverdue, on_clock=lambda *_: tr("the wait for a better candidate"))
shown(m.ReportsOverdue, on_clock=lambda *_: tr("the wait for state reports"))
