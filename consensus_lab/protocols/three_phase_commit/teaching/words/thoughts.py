"""Why a node of three-phase commit decides, proposes or waits.

A reason is given only if the step bears it out, whoever has written the rule.
"""

from collections.abc import Iterable

from consensus_lab.kernel import View
from consensus_lab.kernel.context import Decide, Effect, Force
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival, Names
from consensus_lab.protocols.reading import addresses, records
from consensus_lab.protocols.three_phase_commit import messages as m
from consensus_lab.protocols.three_phase_commit.participant import SPENT, Participant
from consensus_lab.protocols.three_phase_commit.quorum import QuorumParticipant
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)
from consensus_lab.protocols.two_phase_commit.teaching import board as two_phase
from consensus_lab.protocols.two_phase_commit.teaching.coordinators import word_for


def reason_for_decision(step: Arrival) -> str | None:
    """Explain a decision, unless a participant only obeys or has not voted yes."""
    verdict = verdict_among(step.effects)
    if verdict and step.old.role == "coordinator":
        return _why_coordinator_decides(step, verdict)
    if verdict and step.message != verdict and step.old.state is not m.State.INIT:
        return _why_participant_decides(step, verdict)
    return None


def reaction(step: Arrival) -> str | None:
    """Explain a refused withdrawal or a report, and all that 2PC does."""
    if isinstance(step.message, m.Withdraw) and not step.effects and step.old.lock:
        return tr("The account is locked, so I pay out nothing.")
    if isinstance(step.message, m.StateReport) and isinstance(
        step.new, QuorumParticipant
    ):
        return _conclusion_from_reports(step, step.new)
    return two_phase.reaction(step)


def verdict_among(effects: Iterable[Effect]) -> m.Verdict | None:
    for effect in effects:
        if isinstance(effect, Decide) and isinstance(effect.value, m.Commit | m.Abort):
            return effect.value
    return None


def _have_all_voted_yes(view: View) -> bool:
    participants = addresses(view, Participant)
    return all(records(view, node, m.Prepared | m.Promised) for node in participants)


def _why_coordinator_decides(step: Arrival, verdict: m.Verdict) -> str | None:
    if step.old.state is m.State.RECOVERING and step.message == verdict:
        text = "I was down for a while. Now I know the outcome: {verdict}."
        return tr(text, verdict=word_for(verdict))
    silent = Names(sorted(step.old.participants - step.old.prepared))
    if isinstance(step.message, m.PreAcksOverdue) and silent:
        if isinstance(verdict, m.Abort):
            return tr("No reply from {who}, so I abort.", who=silent)
        if _have_all_voted_yes(step.after):
            return tr("No reply from {who}, but all voted yes. I commit.", who=silent)
    return None


def _why_participant_decides(step: Arrival, verdict: m.Verdict) -> str:
    """If none of the protocol's reasons holds, say only that nobody has told it to."""
    is_written = Force(verdict) in step.effects
    if isinstance(verdict, m.Abort):
        reason = _why_it_aborts(step) if is_written else None
        return reason or tr("I make the decision myself: abort.")
    may_commit = is_written and _have_all_voted_yes(step.after)
    reason = _why_it_commits(step) if may_commit else None
    return reason or tr("I make the decision myself: commit.")


def _why_it_aborts(step: Arrival) -> str | None:
    old = step.old
    match step.message, old:
        case m.PreCommit(), _ if old.value == SPENT:
            return tr("The money is gone. I abort.")
        case m.PreCommitOverdue(), _ if old.state is m.State.READY:
            return tr("Silence, and I don't know if all voted yes. I abort.")
        case m.PreAbortAck(), QuorumParticipant():
            if old.abort_quorum.reached(old.confirmed | {step.sender}):
                return tr("Enough of us have agreed to abort, so I decide: abort.")
        case _, TerminatingParticipant() if _ends_reports(step):
            if {old.state, *step.new.reports.values()} == {m.State.READY}:
                return tr("Nobody in reach knows if all voted yes, so I abort.")
    return None


def _why_it_commits(step: Arrival) -> str | None:
    old = step.old
    match step.message, old:
        case m.CommitOverdue(), _ if old.state is m.State.PRECOMMIT:
            return tr("Silence, but I know that all voted yes. I commit.")
        case m.PreAck(), QuorumParticipant():
            if old.commit_quorum.reached(old.confirmed | {step.sender}):
                return tr("Enough of us know that all voted yes, so we commit.")
        case _, TerminatingParticipant() if _leaves_nobody_in_doubt(step):
            return tr("We know that all voted yes, so we commit.")
    return None


def _ends_reports(step: Arrival) -> bool:
    """Whether an elected backup now has all the reports that it can expect."""
    if isinstance(step.message, m.StateReport):
        return bool(step.new.reports.keys() == step.new.peers)
    return isinstance(step.message, m.ReportsOverdue)


def _leaves_nobody_in_doubt(step: Arrival) -> bool:
    """Whether all who still answer an elected backup have PreCommit."""
    if _ends_reports(step):
        states = set(step.new.reports.values()) or {step.old.state}
        return states == {m.State.PRECOMMIT}
    if isinstance(step.message, m.PreAck):
        return bool(step.old.awaited == {step.sender})
    return isinstance(step.message, m.PreAcksOverdue)


def _conclusion_from_reports(step: Arrival, backup: QuorumParticipant) -> str | None:
    precommitted = backup.reported(m.State.PRECOMMIT)
    has_quorum = backup.abort_quorum.reached(backup.reports)
    if step.sends(m.PreAbort) and has_quorum and not precommitted:
        return tr("As far as I know, someone may have voted no. I propose to abort.")
    if not is_stuck(backup):
        return None
    return tr(
        "I count {commits} for commit (needs {to_commit}) "
        "and {aborts} for abort (needs {to_abort}).",
        commits=len(precommitted),
        to_commit=backup.commit_quorum.needed,
        aborts=len(backup.reported(m.State.PREABORT)),
        to_abort=backup.abort_quorum.needed,
    )


def is_stuck(backup: QuorumParticipant) -> bool:
    """Whether a backup has reports for both outcomes, and a quorum for neither."""
    in_doubt = backup.reported(m.State.READY)
    precommitted = backup.reported(m.State.PRECOMMIT)
    preaborted = backup.reported(m.State.PREABORT)
    if backup.proposal or not precommitted or not preaborted:
        return False
    may_commit = backup.commit_quorum.reached(precommitted | in_doubt)
    return not may_commit and not backup.abort_quorum.reached(preaborted | in_doubt)
