"""A new member catches up before it counts.

Adding a server makes the majority larger. If the newcomer has an empty log, or does not
run at all, the cluster may be unable to commit, and then it cannot even undo the
change. So the leader first copies its log to the newcomer, whose copies do not count.

The log keeps growing meanwhile, so the leader copies it in rounds. A round ends when
the newcomer has all that the leader had at the round's beginning. If that has taken
less than an election timeout, little can be left, and the leader appends the change.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.raft.members import MembershipServer
from consensus_lab.protocols.raft.messages import (
    AddServer,
    AppendEntriesReply,
    CatchUpDue,
    State,
)
from consensus_lab.protocols.raft.server import ELECTION_TIMEOUT

MOST_ROUNDS = 10


@dataclass
class CatchUpServer(MembershipServer):
    """A leader that adds a server only when it is up to date.
    Ongaro (2014), section 4.2.1 and Figure 4.1.
    """

    newcomer: Address | None = None  # the server that is catching up
    rounds_begun: int = 0
    round_goal: int = 0  # the round ends when the newcomer has this entry
    is_round_slow: bool = False  # whether it has lasted an election timeout already
    last_progress: int = 0  # the newcomer's match index when the timer was last set

    @property
    def peers(self) -> list[Address]:
        """The newcomer gets entries like a member. `is_majority` does not count it."""
        if self.newcomer is None:
            return super().peers
        return [*super().peers, self.newcomer]

    def add_server(self, request: AddServer, ctx: Context) -> None:
        """Begin to copy the log to the newcomer. The members stay as they are."""
        if self.refuses_change({*self.members, request.server}, ctx):
            return
        self.newcomer = request.server
        self.assume_empty_log(request.server)
        self.begin_round(request.server, ctx)

    def refuses_change(self, members: set[Address], ctx: Context) -> bool:
        """While a newcomer catches up, no other change may begin."""
        if self.newcomer is None:
            return super().refuses_change(members, ctx)
        ctx.refuse(f"is still waiting for {self.newcomer} to catch up")
        return True

    def begin_round(self, newcomer: Address, ctx: Context) -> None:
        """Send the newcomer all that the log has now."""
        self.rounds_begun += 1
        self.round_goal = self.last_log_index
        self.is_round_slow = False
        self.await_progress(newcomer, ctx)
        self.replicate(newcomer, ctx)

    def await_progress(self, newcomer: Address, ctx: Context) -> None:
        self.last_progress = self.match_index[newcomer]
        ctx.set_timer(CatchUpDue(), max(ELECTION_TIMEOUT))

    def count_copy(self, reply: AppendEntriesReply, ctx: Context) -> None:
        """Count the copy, and see whether it ends the newcomer's round."""
        super().count_copy(reply, ctx)
        is_newcomer = ctx.sender == self.newcomer
        if is_newcomer and self.match_index[ctx.sender] >= self.round_goal:
            self.end_round(ctx.sender, ctx)

    def end_round(self, newcomer: Address, ctx: Context) -> None:
        """Make the newcomer a member if this round was quick, or else begin another."""
        if not self.is_round_slow:
            self.end_catch_up(ctx)
            self.append_configuration({*self.members, newcomer}, ctx)
        elif self.rounds_begun < MOST_ROUNDS:
            self.begin_round(newcomer, ctx)
        else:
            self.give_up_newcomer(newcomer, ctx)

    @upon(CatchUpDue, when=State.LEADER)
    def check_progress(self, due: CatchUpDue, ctx: Context) -> None:
        """Give up if the newcomer has stored nothing for a whole election timeout."""
        assert self.newcomer is not None  # the timer runs only while there is one
        if self.match_index[self.newcomer] > self.last_progress:
            self.is_round_slow = True
            self.await_progress(self.newcomer, ctx)
        else:
            self.give_up_newcomer(self.newcomer, ctx)

    def give_up_newcomer(self, newcomer: Address, ctx: Context) -> None:
        """Leave the members as they are. The administrator may ask again later."""
        del self.next_index[newcomer]
        del self.match_index[newcomer]
        self.end_catch_up(ctx)

    def end_catch_up(self, ctx: Context) -> None:
        self.newcomer = None
        self.rounds_begun = self.round_goal = self.last_progress = 0
        self.is_round_slow = False
        ctx.cancel_timer(CatchUpDue())

    def step_down(self, ctx: Context) -> None:
        """Drop the newcomer. The administrator must ask the next leader."""
        if self.newcomer is not None:
            self.end_catch_up(ctx)
        super().step_down(ctx)
