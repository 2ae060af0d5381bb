"""The messages, records and timers of two-phase commit.

Gray, Notes on Data Base Operating Systems (1978), section 5.8.3.3; Bernstein,
Hadzilacos, Goodman (1987), section 7.4. The name of a transaction is used only once: a
coordinator that has forgotten a transaction must not be asked to begin it again.
"""

from enum import Enum

from consensus_lab.kernel import message
from consensus_lab.presentation.labels import worded_in

# Paxos Commit sends these, and its stories find them in this module.
from consensus_lab.protocols.paxos.messages import (
    Accept,
    Accepted,
    Ballot,
    Prepare,
    Promise,
)


class State(Enum):
    """The state of a coordinator or of a participant.

    A coordinator goes through INIT, WAIT, a decision and DONE. A participant goes
    through INIT, READY and a decision.

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    INIT = "init"
    WAIT = "wait"  # the coordinator has asked for votes
    READY = "ready"  # the participant has voted yes, and must not decide alone
    COMMIT = "commit"
    ABORT = "abort"
    DONE = "done"  # all participants know the decision


# -- phase 1: the inquiry --------------------------------------------------------------


@message
class Begin:
    """Client to coordinator: commit this transaction. All participants have done its
    work.

    Bernstein, Hadzilacos and Goodman (1987), section 7.3.
    """

    tx: str


@message
class VoteRequest:
    """Coordinator to participant: can you commit?

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    tx: str


@message
class Yes:
    """Participant to coordinator: undo and redo are on my disk, and I will do what you
    decide.

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    tx: str


@message
class No:
    """Participant to coordinator: I cannot commit, and have rolled back.

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    tx: str


# -- phase 2: the verdict --------------------------------------------------------------


@message
class Commit:
    """Coordinator to participant: commit. As a record: the decision is to commit.

    Bernstein, Hadzilacos and Goodman (1987), section 7.3.
    """

    tx: str


@message
class Abort:
    """Coordinator to participant: roll back. As a record: the decision is to abort.

    Bernstein, Hadzilacos and Goodman (1987), section 7.3.
    """

    tx: str


Verdict = Commit | Abort


@message
class Ack:
    """Participant to coordinator: your decision is on my disk, and you may forget the
    transaction.

    Mohan et al. (1986), section 2.
    """

    tx: str


@message
class DecisionRequest:
    """Participant in doubt to coordinator: what was decided? In cooperative termination
    it asks its peers, too.

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    tx: str


# -- on disk only ----------------------------------------------------------------------


@message
class Prepared:
    """Record of a participant: the value before the transaction (undo) and after it
    (redo). It can restore either.

    Gray (1978), section 5.8.3.3.
    """

    tx: str
    undo: str
    redo: str


@message
class Collecting:
    """Record of the coordinator in presumed commit: it has begun to ask for votes.

    If it recovers and finds no decision after this record, it aborts the transaction.

    Mohan et al. (1986), section 4.
    """

    tx: str


@message
class End:
    """Record of the coordinator: all have acknowledged the decision.

    Mohan et al. (1986), section 2.
    """

    tx: str


# -- timers ----------------------------------------------------------------------------


@message
class VotesOverdue:
    """Timer of the coordinator: a vote is missing.

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    tx: str


@message
class AcksOverdue:
    """Timer of the coordinator: an acknowledgment is missing.

    Mohan et al. (1986), section 2.
    """

    tx: str


@message
class RequestOverdue:
    """Timer of a participant: the coordinator has not asked for its vote.

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    tx: str


@message
class DecisionOverdue:
    """Timer of a participant: it voted yes and hears no decision.

    Bernstein, Hadzilacos and Goodman (1987), section 7.4.
    """

    tx: str


# -- for screens and checks, not for the rules -----------------------------------------

worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
