"""The messages, records and timers of Raft. Those of Figure 2 come first, and then
those of each addition.

Each of the paper's RPCs is two messages here. They lack `candidateId` and `leaderId`,
which a rule reads from `ctx.sender`. Raft talks to its state machine with the same
messages as any replicated log: a command comes in as `Submit`, and is applied as
`Deliver`.
"""

from enum import Enum

from consensus_lab.kernel import Address, message
from consensus_lab.kernel.display import brief
from consensus_lab.presentation.labels import shown, worded_in
from consensus_lab.protocols.replicated_log.application import Restarted
from consensus_lab.protocols.replicated_log.client import (
    Confirmation,
    NewCommand,
    Submitted,
    Unconfirmed,
)
from consensus_lab.protocols.replicated_log.messages import (
    Compact,
    Deliver,
    Install,
    Submit,
)


class State(Enum):
    """What a server is in its current term.
    Ongaro and Ousterhout (2014), section 5.1.
    """

    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"
    PRE_CANDIDATE = "pre-candidate"  # only with PreVote


@message
class Entry:
    """A command, and the term in which a leader received it.
    Ongaro and Ousterhout (2014), section 5.3.
    """

    term: int
    command: bytes | None  # None: a no-op, or a change of members
    members: tuple[Address, ...] = ()  # the new configuration, if it is such a change


@message
class RequestVote:
    """Candidate to all: vote for me in this term.
    Ongaro and Ousterhout (2014), section 5.2.
    """

    term: int
    last_log_index: int
    last_log_term: int


@message
class RequestVoteReply:
    """Voter to candidate: yes or no. Ongaro and Ousterhout (2014), section 5.2."""

    term: int
    vote_granted: bool


@message
class AppendEntries:
    """Leader to follower: these entries come after that one.
    Ongaro and Ousterhout (2014), section 5.3.

    Without entries it is a heartbeat.
    """

    term: int
    prev_log_index: int
    prev_log_term: int
    entries: tuple[Entry, ...]
    leader_commit: int


@message
class AppendEntriesReply:
    """Follower to leader: whether the entries fit.
    Ongaro and Ousterhout (2014), section 5.3.

    The caller of an RPC knows which request is answered, but a message must say it. So
    this reply has an `index`: on success the logs match up to there, and otherwise the
    leader should retry with the entries after it.
    """

    term: int
    success: bool
    index: int


@message
class TermRecord:
    """On disk: the current term, and the vote in it. Ongaro (2014), section 3.8."""

    term: int
    voted_for: Address | None


@message
class LogRecord:
    """On disk: these entries replace the log from this index on.
    Ongaro (2014), section 3.8.
    """

    index: int
    entries: tuple[Entry, ...]


@message
class ElectionTimeout:
    """Timer of a follower or a candidate: there seems to be no leader.
    Ongaro and Ousterhout (2014), section 5.2.
    """


@message
class HeartbeatDue:
    """Timer of a leader: the followers must hear from it again.
    Ongaro and Ousterhout (2014), section 5.2.
    """


# -- snapshots -------------------------------------------------------------------------


@message
class Snapshot:
    """On disk: the state that replaces the log up to an entry.
    Ongaro and Ousterhout (2014), section 7.
    """

    last_included_index: int
    last_included_term: int
    state: bytes
    members: tuple[Address, ...]  # the configuration at that entry


@message
class InstallSnapshot:
    """Leader to follower: I have discarded entries that you lack.
    Ongaro and Ousterhout (2014), section 7.

    The snapshot travels in one piece, and the answer is an `AppendEntriesReply`.
    """

    term: int
    snapshot: Snapshot


@message
class SnapshotChunk:
    """Leader to follower: these bytes of my snapshot begin at this offset.
    Ongaro and Ousterhout (2014), section 7 and Figure 13.

    Without bytes it is a heartbeat. The last chunk is answered like `InstallSnapshot`.
    """

    term: int
    number: int  # counts the chunks for this follower, and is repeated in the reply
    part: Snapshot  # its `state` has only the bytes of this chunk
    offset: int
    total_size: int  # of the whole state


@message
class SnapshotChunkReply:
    """Follower to leader: I have so many bytes of that snapshot.
    Ongaro and Ousterhout (2014), section 7 and Figure 13.
    """

    term: int
    number: int
    last_included_index: int
    received: int


# -- reads -----------------------------------------------------------------------------


@message
class Read:
    """Client to leader: which command was applied last? Ongaro (2014), section 6.4."""

    number: int  # chosen by the client, and repeated in the reply


@message
class ConfirmLeader:
    """Leader to all: a heartbeat whose replies can be told from older ones.
    Ongaro (2014), section 6.4.
    """

    term: int
    round: int  # numbers these heartbeats, and is repeated in the reply


@message
class ConfirmLeaderReply:
    """Follower to leader: whether it still follows. Ongaro (2014), section 6.4."""

    term: int
    success: bool
    round: int


@message
class Readable:
    """For `ctx.decide`: the state machine may answer this read now.
    Ongaro (2014), section 6.4.
    """

    client: Address
    number: int


@message
class ReadReply:
    """State machine to client: the last command, or None if there is none.
    Ongaro (2014), section 6.4.
    """

    number: int  # that of the `Read` which is answered
    value: bytes | None


# -- PreVote ---------------------------------------------------------------------------


@message
class LeaderSilent:
    """Timer of a follower: the shortest election timeout has passed.
    Ongaro (2014), section 4.2.3.
    """


@message
class PreVote:
    """Pre-candidate to all: would you vote for me in this term?
    Ongaro (2014), section 9.6.
    """

    next_term: int
    last_log_index: int
    last_log_term: int


@message
class PreVoteReply:
    """Voter to pre-candidate: yes or no, which binds nobody.
    Ongaro (2014), section 9.6.
    """

    term: int
    vote_granted: bool
    next_term: int


# -- check-quorum ----------------------------------------------------------------------


@message
class QuorumDue:
    """Timer of a leader: a majority must have answered by now.
    Ongaro (2014), section 6.2.
    """


# -- members ---------------------------------------------------------------------------


@message
class AddServer:
    """Administrator to leader: make this server a member.
    Ongaro (2014), section 4.1.
    """

    server: Address


@message
class RemoveServer:
    """Administrator to leader: take this server out of the cluster.
    Ongaro (2014), section 4.1.
    """

    server: Address


@message
class CatchUpDue:
    """Timer of a leader: a server that is to be added must have made progress by now.
    Ongaro (2014), section 4.2.1.
    """


# -- a lost disk -----------------------------------------------------------------------


@message
class Inquiry:
    """A server with an empty disk to all: what can I have promised you?
    After Liskov and Cowling (2012), section 4.3.
    """


@message
class InquiryReply:
    """To a server with an empty disk: this is my term, and here my log ends.
    After Liskov and Cowling (2012), section 4.3.
    """

    term: int
    last_log_index: int
    last_log_term: int


@message
class InquiryDue:
    """Timer of a server with an empty disk: some answers are still missing.
    After Liskov and Cowling (2012), section 4.3.
    """


@message
class RequiredLog:
    """On disk: this server votes only for a log that is at least this up to date.
    It extends the restriction of Ongaro and Ousterhout (2014), section 5.4.1.
    """

    last_log_index: int
    last_log_term: int


# -- the history, which the invariants read --------------------------------------------


@message
class Elected:
    """History: a server has won this term. Ongaro (2014), section 8.1."""

    term: int
    compacted: int  # so many entries were in its snapshot
    terms: tuple[int, ...]  # the terms of the entries after the snapshot


@message
class Committed:
    """History: the leader of this term has committed an entry.
    Ongaro (2014), section 8.1.
    """

    term: int
    index: int
    entry: Entry


@message
class Overwritten:
    """History: the leader of this term has changed or deleted an entry of its log.
    Ongaro (2014), section 8.1.
    """

    term: int
    index: int


# -- for screens and checks, not for the rules -----------------------------------------


def _request_in_short(request: AppendEntries) -> str:
    """The key facts of a request, such as "term 2, entries 3–5, commit 1"."""
    first = request.prev_log_index + 1
    last = request.prev_log_index + len(request.entries)
    if last > first:
        entries = f"entries {first}–{last}"
    elif request.entries:
        entries = f"entry {last}"
    else:
        entries = f"none after {last}"
    return f"term {request.term}, {entries}, commit {request.leader_commit}"


def _reply_in_short(reply: AppendEntriesReply) -> str:
    return f"term {reply.term}, {brief(reply.success)}, index {reply.index}"


# `shown` tells screens how to label a class of messages. `key_fields` stand beside its
# name, and may include the computed text `in_short`. `heartbeat` marks a message as
# routine, so that many rounds of such messages can be shown as one.
shown(
    AppendEntries,
    key_fields=("in_short",),
    in_short=property(_request_in_short),
    heartbeat=property(lambda request: not request.entries),
)
shown(
    AppendEntriesReply,
    key_fields=("in_short",),
    in_short=property(_reply_in_short),
    heartbeat=property(lambda reply: reply.success),
)
shown(ConfirmLeader, Read, key_fields=())
shown(ReadReply, key_fields=("value",))
shown(Elected, RequestVote, key_fields=("term",))
shown(PreVote, key_fields=("next_term",))
shown(HeartbeatDue, QuorumDue, heartbeat=True)
worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
