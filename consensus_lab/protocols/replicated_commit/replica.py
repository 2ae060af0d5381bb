"""One server of a group. It runs a state machine on top of a replicated log.

Every message to the group and every timeout first becomes an entry of the log. All
servers apply the entries to their own copy of the state machine, and the leader sends
the messages that result. To the state machine, a change of leader only looks like a
network that loses or repeats a message.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any
from zlib import crc32

from consensus_lab.kernel import (
    Address,
    CancelTimer,
    Context,
    Decide,
    Effect,
    Process,
    Send,
    SetTimer,
    upon,
)
from consensus_lab.kernel.notation import (
    has_fields,
    parse,
    parts_of,
    render,
    vocabulary,
)
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.replicated_commit import messages
from consensus_lab.protocols.replicated_commit.messages import (
    BETWEEN_GROUPS,
    TIMEOUTS,
    Applied,
    Due,
    Input,
)
from consensus_lab.protocols.replicated_log import Deliver
from consensus_lab.protocols.replicated_log.store import OnLog

SUBMIT_AGAIN = 0.3  # seconds after which a timeout is submitted to the log once more
WORDS = vocabulary(messages)


def command_for(entry: Input) -> bytes:
    """An entry as a log stores it, such as ``b"p1 Locked(T1, 70)"``."""
    return f"{entry.sender} {_as_text(entry.content)}".encode()


def _as_text(value: Any) -> str:
    """A value in the notation of traces, but without the names of its fields."""
    if not has_fields(value):
        return render(value)
    arguments = ", ".join(map(_as_text, parts_of(value)))
    return f"{type(value).__name__}({arguments})"


@lru_cache(maxsize=4096)  # Every server of a group reads the same commands.
def input_in(command: bytes) -> Input:
    """The inverse of `command_for`."""
    sender, _, content = command.decode().partition(" ")
    return Input(sender, parse(content, WORDS))


@dataclass(kw_only=True)
class Replica(OnLog):
    """It knows nothing of transactions: `machine` may be any deterministic process."""

    groups: Mapping[str, tuple[Address, ...]]  # the servers of each group
    machine: Process = field(default_factory=Process)
    applied: int = 0  # the index of the last entry that it has applied
    heard: tuple[Input, ...] = ()  # what has arrived here, but is not in the log yet

    # -- into the log ------------------------------------------------------------------

    @upon(BETWEEN_GROUPS)
    def hear(self, message: Any, ctx: Context) -> None:
        """Do not act on a message yet: the leader first submits it to the log."""
        entry = Input(self.group_of(ctx.sender), message)
        self.propose(entry, ctx)

    @upon(Due)
    def time_out(self, due: Due, ctx: Context) -> None:
        """Treat a timeout like a message, because the servers' clocks differ."""
        # The log may lose a command, so keep retrying until the timeout is logged.
        ctx.set_timer(due, SUBMIT_AGAIN)
        self.propose(Input(self.group_of(self.me), due.timer), ctx)

    def propose(self, entry: Input, ctx: Context) -> None:
        if entry not in self.heard:
            self.heard += (entry,)
        if self.leads:
            self.submit(command_for(entry), ctx)

    def receive(self, message: Any, ctx: Context) -> bool:
        """Run any rule, also one of the log, and notice if this server wins the lead.

        A new leader submits what it has heard as a follower, because the old leader may
        have crashed before it could do so.
        """
        has_led = self.leads
        has_rule = super().receive(message, ctx)
        if self.leads and not has_led:
            for entry in self.heard:
                self.submit(command_for(entry), ctx)
        return has_rule

    # -- out of the log ----------------------------------------------------------------

    @upon(Deliver)
    def apply(self, delivered: Deliver, ctx: Context) -> None:
        """Apply a committed entry to the state machine, and perform its effects."""
        self.applied = delivered.index
        if delivered.command is None:
            return  # The log created this entry for its own use.
        entry = input_in(delivered.command)
        # After a restart, the log delivers all old entries again to rebuild the state.
        # This server has not received them as messages, so it doesn't answer again.
        speaks = self.leads and entry in self.heard
        self.heard = tuple(other for other in self.heard if other != entry)
        if isinstance(entry.content, TIMEOUTS):
            ctx.cancel_timer(Due(entry.content))

        effects = self.run(self.machine, entry)
        for effect in effects:
            if speaks or not isinstance(effect, Send):
                self.carry_out(effect, ctx)
        ctx.decide(Applied(delivered.index, crc32(repr(effects).encode())))

    def run(self, machine: Process, entry: Input) -> tuple[Effect, ...]:
        """Run a state machine's rule. It sees the names of groups, not of servers."""
        machine_ctx = Context(self.group_of(self.me), entry.sender)
        machine.receive(entry.content, machine_ctx)
        return machine_ctx.effects

    def carry_out(self, effect: Effect, ctx: Context) -> None:
        """A message goes to all servers of a group, because any of them may lead."""
        match effect:
            case Send(to, sent):
                ctx.broadcast(self.groups.get(to, (to,)), sent)
            case SetTimer(timer, low, high):
                ctx.set_timer(Due(timer), low, high)
            case CancelTimer(timer):
                ctx.cancel_timer(Due(timer))
            case Decide(verdict):
                ctx.decide(verdict)

    def group_of(self, node: Address) -> str:
        """The name of a server's group. A client stands for itself."""
        for name, members in self.groups.items():
            if node in members:
                return name
        return node

    # -- for screens and checks, not for the rules -------------------------------------

    role = "server"
    key_fields = ("leads", "applied")
    board_fields = ("machine", "heard")

    @property
    def needed_quorum(self) -> Majority:
        return Majority(frozenset(self.servers))
