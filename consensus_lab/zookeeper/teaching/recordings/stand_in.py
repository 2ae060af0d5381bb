"""The process that stands for a real server in the simulator: the `Peer` of the lessons, which can be corrected.

It gets the messages that the real server has recorded, and so nearly always does the same. Where it cannot, as when
the real one runs a user's rule that it lacks, `merging` tells it the real server's own account.
"""

from dataclasses import dataclass
from typing import ClassVar

from consensus_lab.kernel import Address, Context, Disconnected, message, upon
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.zab.learner import LEARNING
from consensus_lab.protocols.zab.messages import Closed, ConnectTimeout, State, Zxid
from consensus_lab.protocols.zab.peer import Peer


@message
class Account:
    """What a real server says of itself. Recordings of format 1 have only the state."""

    state: str
    leader: Address | None = None
    epoch: int | None = None  # its currentEpoch
    zxid: Zxid | None = None  # the last one that it has applied

    def __str__(self) -> str:
        roles = {
            "leading": tr("it is the leader"),
            "following": tr("it follows {leader}", leader=self.leader or "?"),
            "observing": tr("it observes {leader}", leader=self.leader or "?"),
        }
        role = roles.get(self.state, tr("it looks for a leader"))
        if self.zxid is None:
            return role
        return tr("{role}, in epoch {epoch}, at {zxid}", role=role, epoch=self.epoch, zxid=brief(self.zxid))


@message
class RealRole:
    """The real server has this leader now, or has given up its role."""

    leader: Address | None

    def arrival(self, sender: Address, to: Address) -> str:
        return tr("{node} reports a new role" if self.leader else "{node} gives up its role", node=to)

    def round_name(self) -> str:
        return tr("election")


@message
class RealState:
    """The real server's account, which differs from the stand-in's state. None: the two agree again."""

    account: Account | None

    def arrival(self, sender: Address, to: Address) -> str:
        return tr("{node} reports its state", node=to)

    def round_name(self) -> str:
        return tr("report")


@dataclass
class StandIn(Peer):
    """`differs` is the real server's account while the simulator has lost track of that server."""

    stands_in: ClassVar[bool] = True  # the screen must not say that its rules ran on the real server

    differs: Account | None = None

    @upon(Closed, when=State.LEADING)
    @upon(Disconnected, when=State.LEADING)
    def lose_learner(self, reason: Closed | Disconnected, ctx: Context) -> None:
        """Remove a learner, and lead on: a real leader notices only at its next tick that it has no quorum."""
        self.handlers.pop(ctx.sender, None)

    @upon(ConnectTimeout, when=LEARNING)
    def call_again(self, overdue: ConnectTimeout, ctx: Context) -> None:
        """Connect again. How often a real server tries depends on its settings, and it reports when it gives up."""
        self.call(ctx)

    @upon(RealRole)
    def take_role(self, real: RealRole, ctx: Context) -> None:
        """Do as the real server, for a reason that is not recorded, such as a tick without a quorum."""
        if self.state is not State.LOOKING:
            self.give_up("the real server has left this role", ctx)
        if real.leader is not None:
            self.settle(self.proposal._replace(sid=int(real.leader[1:])), ctx)

    @upon(RealState)
    def note_difference(self, real: RealState, ctx: Context) -> None:
        """Keep the real server's account for the board."""
        self.differs = real.account

    @property
    def replica(self) -> tuple[str, ...]:
        """The recorded writes. Of the older ones each server has told another part, so they cannot be compared."""
        return tuple(action for action in super().replica if not action.startswith("old "))

    def agrees_with(self, account: Account) -> bool:
        """Whether this process is in the state that the real server reports."""
        mine = Account(self.state.value, self.leader, self.current_epoch, self.history.last_processed)
        return account in (mine, Account(mine.state))

    @property
    def lost_track(self) -> str:
        """What the board says in place of this process's state. Empty while that is the real server's state."""
        if self.differs is None:
            return ""
        return tr("Lost track of {node}. It says that {account}.", node=f"n{self.sid}", account=str(self.differs))
