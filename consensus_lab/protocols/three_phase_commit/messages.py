"""The messages, records and timers of three-phase commit.

Skeen, Nonblocking Commit Protocols (1981); Bernstein, Hadzilacos and Goodman (1987),
section 7.5. The phases have the names that most courses use: canCommit, preCommit,
doCommit. The name of a transaction is used only once.
"""

from enum import Enum

from consensus_lab.kernel import message
from consensus_lab.presentation.labels import worded_in
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Begin,
    Commit,
    Prepared,
    Verdict,
)

# These are the same as in two-phase commit, and this module offers them too.
__all__ = ["Abort", "Begin", "Commit", "Prepared", "Verdict"]


class State(Enum):
    """The state of a coordinator (INIT, WAIT, PRECOMMIT, a decision, DONE) or of a
    participant (INIT, READY, ...).

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    INIT = "init"
    WAIT = "wait"  # the coordinator has asked for votes
    # The participant has voted yes and is uncertain. Nobody can have committed.
    READY = "ready"
    PRECOMMIT = "precommit"  # all have voted yes, and nobody can have aborted
    # The node has crashed in READY or PRECOMMIT. It must ask the others for the
    # decision, because they went on without it.
    RECOVERING = "recovering"
    COMMIT = "commit"
    ABORT = "abort"
    DONE = "done"  # all participants know the decision
    # Only with quorums: the participant has promised never to enter PRECOMMIT.
    PREABORT = "preabort"


class Part(Enum):
    """What a participant does in the termination protocol.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    FOLLOWER = "follower"
    # It has asked the participants with lower addresses whether they are up.
    CANDIDATE = "candidate"
    BACKUP = "backup"  # it takes the coordinator's place


# -- phase 1: canCommit ----------------------------------------------------------------


@message
class CanCommit:
    """Coordinator to participant: can you commit?

    In two-phase commit this message is called VoteRequest.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class Yes:
    """Participant to coordinator: my data is locked, and undo and redo are on my disk.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class No:
    """Participant to coordinator: I cannot commit, and have aborted.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


# -- phase 2: preCommit ----------------------------------------------------------------


@message
class PreCommit:
    """Coordinator to participant: all have voted yes. As a record: this node knows
    that.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class PreAck:
    """Participant to coordinator: I know that all voted yes.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


# -- phase 3: doCommit, which is Commit; or Abort, in any phase ------------------------


@message
class Ack:
    """Participant to coordinator: your decision is on my disk, and you may forget the
    transaction.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class DecisionRequest:
    """A node that was in doubt when it crashed, to all others: what was decided?

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


# -- the termination protocol ----------------------------------------------------------


@message
class Election:
    """Candidate to the participants before it: are you up? Then lead.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class Standing:
    """The answer to a candidate: I am up, and come before you.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class StateRequest:
    """Backup to participant: what is your state?

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class StateReport:
    """Participant to backup: this is my state.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str
    state: State


# -- termination with quorums ----------------------------------------------------------


@message
class PreAbort:
    """Backup to participant: promise never to accept PreCommit. As a record: this node
    has promised that.

    Skeen (1982) calls it "prepare to abort". See also Bernstein, Hadzilacos and Goodman
    (1987), section 7.5.
    """

    tx: str


@message
class PreAbortAck:
    """Participant to backup: PreAbort is on my disk.

    Skeen (1982); Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


# -- on disk only ----------------------------------------------------------------------


@message
class Promised:
    """Record of a participant that locks late: it has voted yes, and done nothing else.

    That participant is `variants.LateLockParticipant`.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class End:
    """Record of the coordinator: all have acknowledged the decision.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


# -- another transaction ---------------------------------------------------------------


@message
class Withdraw:
    """Client to participant: empty the account.

    As a record, it says that the money is spent, so the transaction cannot have it.
    This message is not part of the protocol, but it shows what the lock is for.

    Bernstein, Hadzilacos and Goodman (1987), section 3.2.
    """


# -- timers ----------------------------------------------------------------------------


@message
class VotesOverdue:
    """Timer of the coordinator: a vote is missing. Bernstein, Hadzilacos and Goodman
    (1987), section 7.5.
    """

    tx: str


@message
class PreAcksOverdue:
    """Timer of the coordinator or backup: an acknowledgment of PreCommit is missing.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class AcksOverdue:
    """Timer of the coordinator: an acknowledgment of its decision is missing.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class RequestOverdue:
    """Timer of a participant: the coordinator has not asked for its vote.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class PreCommitOverdue:
    """Timer of a participant: it voted yes, and PreCommit has not come.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class CommitOverdue:
    """Timer of a participant: it has received PreCommit, and no decision has come.

    With quorums, it also runs after PreAbort.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class DecisionOverdue:
    """Timer of a node that was in doubt when it crashed: nobody has answered.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class ElectionOverdue:
    """Timer of a candidate: no participant before it has answered.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


@message
class ReportsOverdue:
    """Timer of the backup: a participant has not reported its state.

    Bernstein, Hadzilacos and Goodman (1987), section 7.5.
    """

    tx: str


# -- for screens and checks, not for the rules -----------------------------------------

worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
