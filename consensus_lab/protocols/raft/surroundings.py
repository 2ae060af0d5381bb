"""What the simulator puts around Raft's servers.

It adds a state machine, a history for the invariants, and a source of requests. No rule
depends on any of them. The commands and their clients are those of any replicated log.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import CLIENT, Cast, Context, Decide, Send
from consensus_lab.kernel.service import Asked
from consensus_lab.protocols.raft.messages import (
    AddServer,
    Committed,
    Elected,
    Entry,
    Overwritten,
    Read,
    Readable,
    ReadReply,
    RemoveServer,
    Submit,
)
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.replicated_log.application import Application, with_bytes
from consensus_lab.protocols.replicated_log.cast import Log


def compacted(server: Server) -> int:
    """How many entries a server has discarded for its snapshot."""
    return server.last_log_index - len(server.log)


def entries_of(server: Server) -> dict[int, Entry]:
    """The entries that a server holds, by index. Those in its snapshot are missing."""
    return dict(enumerate(server.log, compacted(server) + 1))


def election_of(leader: Server) -> Elected:
    """A leader's term and log, as the history keeps them."""
    terms = tuple(entry.term for entry in leader.log)
    return Elected(leader.current_term, compacted(leader), terms)


class Observed(Application, Server):
    """A server with its state machine, and with a history. Ongaro (2014), section 8.1.

    The paper's properties speak of the past: of every leader that was ever elected, and
    every entry that was ever committed. The specification raft.tla keeps history
    variables for that. This class announces such facts as decisions, which outlast a
    crash. It compares the server before and after each step, so it works with any
    rules.
    """

    # The index and the term of each applied entry that has no command, such as a
    # no-op. The invariants read this, to compare these entries between servers, too.
    _applied_blanks: tuple[tuple[int, int], ...] = ()

    def receive(self, message: Any, ctx: Context) -> bool:
        """Run the server's rule, and announce what the step adds to the history.

        A request may come straight from outside. Then the server announces the request
        and its answer, as a client would.
        """
        if ctx.sender == CLIENT and isinstance(message, Submit | Read):
            ctx.decide(with_bytes(message))
        term_led_before = self.current_term if self.leads else 0  # 0: it did not lead
        old_commit_index = self.commit_index
        old_entries = entries_of(self)

        has_rule = super().receive(message, ctx)

        if self.leads:
            self._note_leader(term_led_before, old_entries, ctx)
        if self.commit_index > old_commit_index:
            # A leader that has removed itself steps down in the step that commits that.
            acted_as_leader = self.leads or term_led_before == self.current_term
            for index, entry in entries_of(self).items():
                if old_commit_index < index <= self.commit_index:
                    if entry.command is None and index <= self.last_applied:
                        # It has applied a no-op or a change of members.
                        self._applied_blanks += ((index, entry.term),)
                    if acted_as_leader:
                        ctx.decide(Committed(self.current_term, index, entry))
        self._answer(ctx)
        return has_rule

    def _note_leader(
        self, term_led_before: int, old_entries: dict[int, Entry], ctx: Context
    ) -> None:
        """Announce that this leader is new, or that it has lost an entry of its log."""
        if term_led_before != self.current_term:
            ctx.decide(election_of(self))
        new_entries = entries_of(self)
        first_index = compacted(self) + 1  # Earlier entries are safe in the snapshot.
        for index, entry in old_entries.items():
            if index >= first_index and new_entries.get(index) != entry:
                ctx.decide(Overwritten(self.current_term, index))
                break

    def _answer(self, ctx: Context) -> None:
        """Answer the reads that the rule has released.

        The state machine is a register, so a read returns the last command. Each answer
        to the outside world is also announced as a decision, for the invariants to see.
        """
        for effect in ctx.effects:
            if type(effect) is Decide and type(effect.value) is Readable:
                read = effect.value
                ctx.send(read.client, ReadReply(read.number, self._last_command()))
        for effect in ctx.effects:
            if type(effect) is Send and effect.to == CLIENT:
                ctx.decide(effect.message)

    def _last_command(self) -> bytes | None:
        """The last applied command. A repeated command counts only the first time."""
        distinct_commands = dict.fromkeys(self._application_log)  # in order, each once
        for command in reversed(distinct_commands):
            if command is not None:
                return command
        return None


@dataclass(frozen=True)
class Requests(Log):
    """The fuzzer's commands, and reads if the servers answer them.
    Ongaro and Ousterhout (2014), section 8.
    """

    # This invariant stays violated once it is, so it is checked only at a run's end.
    lasting: ClassVar[tuple[str, ...]] = ("InOrder",)

    def request(self, cast: Cast, number: int, below: Callable[[int], int]) -> Asked:
        """Draw the next request. `below(n)` is a random number from 0 to n - 1.

        A read, or a command in a cast without clients, goes straight to every server.
        It is lost if none of them leads.
        """
        answers_reads = cast.processes[cast.servers[0]].hears(Read)
        if answers_reads and below(2) == 1:
            return [(server, Read(number)) for server in cast.servers]
        through_a_client = super().request(cast, number, below)
        if through_a_client:
            return through_a_client
        return [(server, Submit(b"w%d" % number)) for server in cast.servers]


@dataclass(frozen=True)
class RequestsAndChanges(Requests):
    """Half of these requests change the members. Ongaro (2014), section 4.1."""

    # Progress is due only when all servers are up, because a minority of all servers
    # may be a majority of the members.
    needs_all: ClassVar[bool] = True

    def request(self, cast: Cast, number: int, below: Callable[[int], int]) -> Asked:
        if below(2) == 1:
            return super().request(cast, number, below)
        removes = below(2) == 1
        member = cast.servers[below(len(cast.servers))]
        change = RemoveServer(member) if removes else AddServer(member)
        return [(server, change) for server in cast.servers]
