"""A server with an empty disk first finds out what it may have promised.

Figure 2 assumes that no disk is lost. A server that has lost its disk may have voted,
and a second vote in that term could elect a second leader. It may also have confirmed
an entry, and its vote for a log without that entry could undo a commit.

Every such promise went to another server, whose term and log are at least as new as the
promise. So this server asks for the term and the log end of all others. It votes only
in later terms, and only for logs that are as up to date as the best that it has heard
of. A majority of answers is not enough, because the candidate that holds its forgotten
vote may be the only server that knows of that term.

A disk is also empty at the very first start. Only whoever sets the cluster up can tell
the two apart, and does so by giving the server `Start` or `Recovered`.

The guard assumes that the members never change, and that no second disk is lost before
this server has caught up. It also needs FIFO links, on which no answer from before the
loss can arrive after it.
"""

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address, Context, Recovered, Start, upon
from consensus_lab.protocols.raft.messages import (
    ElectionTimeout,
    Inquiry,
    InquiryDue,
    InquiryReply,
    PreVote,
    RequestVote,
    RequiredLog,
)
from consensus_lab.protocols.raft.server import HEARTBEAT, Server

INQUIRING = (Inquiry, InquiryReply, InquiryDue)
"""The only messages that a server handles while it waits for answers."""


@dataclass
class RejoiningServer(Server):
    """It is safe to start this server with an empty disk.

    Ongaro (2014), section 3.8, lets such a server join only under a new name. Asking
    the others instead is the idea of Liskov and Cowling (2012), section 4.3.
    """

    # Persistent: the term and the index at which a log must end to get its vote.
    required_log: tuple[int, int] = (0, 0)
    unanswered: frozenset[Address] = frozenset()  # the servers that it still waits for
    highest_term: int = 0  # in the answers so far

    # -- asking ------------------------------------------------------------------------

    def begin(self, why: Start | Recovered, ctx: Context) -> None:
        """After a restart with an empty disk, ask the others first."""
        super().begin(why, ctx)
        has_empty_disk = self.current_term == 0 and self.voted_for is None
        if has_empty_disk and isinstance(why, Start):
            # Term 0 has no election. This vote only shows that the disk is not lost.
            self.save_term(0, self.me, ctx)
        elif has_empty_disk and self.peers:
            ctx.cancel_timer(ElectionTimeout())
            ctx.note("its disk is empty, so it waits until all other servers answer")
            self.unanswered = frozenset(self.peers)
            self.inquire(InquiryDue(), ctx)

    def receive(self, message: Any, ctx: Context) -> bool:
        """Neither vote nor store entries until all have answered. A leader that sends
        entries may be one that this server had helped to depose.
        """
        if self.unanswered and not isinstance(message, INQUIRING):
            ctx.refuse("does not yet know what it has promised")
            return False
        return super().receive(message, ctx)

    @upon(InquiryDue)
    def inquire(self, due: InquiryDue, ctx: Context) -> None:
        """Ask the servers that have not answered yet."""
        ctx.broadcast(self.unanswered, Inquiry())
        ctx.set_timer(InquiryDue(), HEARTBEAT)

    @upon(Inquiry)
    def answer_inquiry(self, inquiry: Inquiry, ctx: Context) -> None:
        """Report the term, and the log end that this server demands of a candidate."""
        own_log_end = (self.last_log_term, self.last_log_index)
        log_term, log_index = max(own_log_end, self.required_log)
        ctx.reply(InquiryReply(self.current_term, log_index, log_term))

    @upon(InquiryReply)
    def count_answer(self, reply: InquiryReply, ctx: Context) -> None:
        """Keep the highest term and the best log end. Rejoin when all have answered."""
        if ctx.sender not in self.unanswered:
            return
        self.unanswered -= {ctx.sender}
        self.highest_term = max(self.highest_term, reply.term)
        log_end = (reply.last_log_term, reply.last_log_index)
        self.required_log = max(self.required_log, log_end)
        if not self.unanswered:
            self.rejoin(ctx)

    def rejoin(self, ctx: Context) -> None:
        """Write down the most that this server can have promised, and take part."""
        ctx.cancel_timer(InquiryDue())
        ctx.note(f"all other servers have answered: it joins term {self.highest_term}")
        # The term is written last, because with it the disk no longer counts as empty.
        log_term, log_index = self.required_log
        ctx.force(RequiredLog(log_index, log_term))
        # A vote for itself uses up its vote in that term.
        self.save_term(self.highest_term, self.me, ctx)
        self.reset_election_timer(ctx)

    def restore(self, record: Any) -> None:
        if isinstance(record, RequiredLog):
            self.required_log = (record.last_log_term, record.last_log_index)
        else:
            super().restore(record)

    # -- elections ---------------------------------------------------------------------

    def is_up_to_date(self, request: RequestVote | PreVote) -> bool:
        """Protect the entries that this server may have lost, as well as its own."""
        candidate_log_end = (request.last_log_term, request.last_log_index)
        return candidate_log_end >= self.required_log and super().is_up_to_date(request)

    def start_election(self, timeout: ElectionTimeout, ctx: Context) -> None:
        """A candidate votes for itself, so its own log must pass the same test."""
        if (self.last_log_term, self.last_log_index) >= self.required_log:
            super().start_election(timeout, ctx)
        else:
            self.reset_election_timer(ctx)
