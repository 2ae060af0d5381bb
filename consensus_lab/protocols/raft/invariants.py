"""What Raft guarantees: the five properties of the paper's Figure 3, and fresh reads.

Three of the five speak of the past, and read the history that `surroundings.Observed`
announces. Each check returns None if it holds, and otherwise a sentence that says what
violates it.
"""

from collections.abc import Iterator
from itertools import combinations
from typing import Any, cast

from consensus_lab.kernel import Address, Decision, View, invariant, summary
from consensus_lab.kernel.display import NOTHING
from consensus_lab.kernel.service import ANSWERED
from consensus_lab.presentation.picture import restored
from consensus_lab.protocols.raft.messages import (
    Committed,
    Confirmation,
    Elected,
    Entry,
    Overwritten,
    Read,
    ReadReply,
)
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.surroundings import Observed, election_of, entries_of
from consensus_lab.protocols.replicated_log.invariants import (
    Deliveries,
    in_order,
    one_leads,
)
from consensus_lab.protocols.replicated_log.messages import name_of


@invariant(
    "ElectionSafety", "at most one leader is elected in a term", failure="Two leaders"
)
def election_safety(view: View) -> str | None:
    """Compare all elections so far, even if their winners have since lost office."""
    winners: dict[int, Address] = {}
    for leader, election in leaders(view):
        first = winners.setdefault(election.term, leader)
        if first != leader:
            return (
                f"{first} and {leader} have both become leader of term {election.term}"
            )
    return None


@invariant(
    "LeaderAppendOnly",
    "a leader never overwrites or deletes an entry in its log",
    failure="Deleted entry",
)
def leader_append_only(view: View) -> str | None:
    """Look for the event `Overwritten`, which says that a leader removed an entry.

    Moving an entry into a snapshot does not count as removing it.
    """
    changes = announced(view, Overwritten)
    if not changes:
        return None
    leader, change = changes[0]
    return (
        f"{leader} is the leader of term {change.term}, but has "
        f"removed its entry {change.index}"
    )


@invariant(
    "LogMatching",
    "two logs with the same term at an index are identical up to that index",
    failure="Logs do not match",
)
def log_matching(view: View) -> str | None:
    """Compare every two logs. For a server that is down, take the log on its disk."""
    logs = {server: dict(log_of(view, server)) for server in view.cast.servers}
    for (one, log), (other, other_log) in combinations(logs.items(), 2):
        differing = 0  # the first index at which the two logs differ; 0 until then
        for index in sorted(log.keys() & other_log.keys()):
            if not differing and log[index] != other_log[index]:
                differing = index
            if not differing or log[index].term != other_log[index].term:
                continue
            # The terms agree at this index, although the logs differ here or earlier.
            if differing == index:
                return (
                    f"{one} and {other} differ in entry {index} of "
                    f"term {log[index].term}"
                )
            return f"{one} and {other} share entry {index}, but differ at {differing}"
    return None


@invariant(
    "LeaderCompleteness",
    "an entry that is committed in a term "
    "is in the log of every leader of a higher term",
    failure="Lost entry",
)
def leader_completeness(view: View) -> str | None:
    """Look for each committed entry in the log of each leader of a later term.

    By Log Matching, it is enough to compare the index and the term of an entry. The
    first `election.compacted` entries are in the leader's snapshot and are skipped
    here. State Machine Safety checks them when they are applied.
    """
    commits = announced(view, Committed)
    for leader, election in leaders(view):
        term_by_index = dict(enumerate(election.terms, election.compacted + 1))
        for committer, commit in commits:
            if commit.term >= election.term or commit.index <= election.compacted:
                continue
            if term_by_index.get(commit.index) != commit.entry.term:
                return (
                    f"{leader} leads term {election.term} but lacks entry "
                    f"{commit.index}, which {committer} committed"
                )
    return None


@invariant(
    "StateMachineSafety",
    "no two servers apply different entries at the same index",
    failure="Servers disagree",
)
def state_machine_safety(view: View) -> str | None:
    """Compare all commands that were ever applied, including those before a crash."""
    conflict = Deliveries(view.decisions).conflict
    if conflict is None:
        return _conflict_without_command(view)
    # `first` and `second` each have a server, and the commands that it has applied.
    index, first, second = conflict
    position = index - 1  # indexes of the log begin at 1
    before = _name_or_no_op(first.commands[position])
    now = _name_or_no_op(second.commands[position])
    return (
        f"{second.server} applies {now} at index {index}, "
        f"where {first.server} applied {before}"
    )


def _name_or_no_op(command: bytes | None) -> str:
    return name_of(command) if command else "no-op"


def _conflict_without_command(view: View) -> str | None:
    """Find two different entries without a command that were applied at one index.

    The state machine cannot tell such entries apart, for example the no-ops of two
    terms, or two changes of members. So we compare the terms of those that a running
    server has applied with the terms of those that the leaders have committed.
    """
    for leader, commit in announced(view, Committed):
        if commit.entry.command is not None:
            continue
        for server in view.cast.servers:
            applied_terms = dict(blanks_of(view, server))  # by index
            term = applied_terms.get(commit.index)
            if term is not None and term != commit.entry.term:
                theirs = f"{leader} applied an entry of term {commit.entry.term}"
                return (
                    f"{server} applies entry {commit.index} of term {term}, "
                    f"where {theirs}"
                )
    return None


@invariant(
    "FreshReads",
    "a read sees everything that any client was told before the read began",
    failure="Stale read",
)
def fresh_reads(view: View) -> str | None:
    """Check that no read returns an older command than one that was already reported.

    A command is reported to a client by its confirmation, or as the result of a read.
    The rank of a command is its place in the log. A read is stale if its result has a
    lower rank than a command that was reported before the read began.
    """
    commands = _commands_by_rank(view)
    rank_of = {command: rank for rank, command in enumerate(commands)}
    # A report is the rank of a command, and the node that has reported the command.
    no_report = (0, "")
    newest_report = no_report
    report_before_read: dict[tuple[Address, int], tuple[int, Address]] = {}
    # The events come in the order of time, except that those whose order is irrelevant
    # may be swapped. That saves the model checker many states.
    for node, event in view.chronicle_up_to(_order_is_irrelevant):
        if isinstance(event, Read):
            report_before_read.setdefault((node, event.number), newest_report)
        elif isinstance(event, Confirmation):
            confirmed_rank = rank_of.get(event.command, 0)
            newest_report = max(newest_report, (confirmed_rank, node))
        elif isinstance(event, ReadReply):
            read_rank = rank_of.get(event.value, 0)
            required_rank, witness = report_before_read.pop(
                (node, event.number), no_report
            )
            if read_rank < required_rank:
                got = name_of(event.value) if event.value else NOTHING
                told = name_of(commands[required_rank])
                return f"a read at {node} got {got} after {witness} had reported {told}"
            newest_report = max(newest_report, (read_rank, node))
    return None


def _commands_by_rank(view: View) -> list[bytes | None]:
    """The applied commands in the order of the log, without repetitions.

    The list begins with None, which a read returns before the first command.
    """
    commands: list[bytes | None] = [None]
    # For each index of the log, `firsts` has the server that applied it first, with all
    # the `commands` that this server has applied.
    for position, first_to_apply in enumerate(Deliveries(view.decisions).firsts):
        commands.append(first_to_apply.commands[position])
    return list(dict.fromkeys(commands))


def _order_is_irrelevant(one: Decision, other: Decision) -> bool:
    """Whether `fresh_reads` gives the same verdict for both orders of two decisions.

    The order matters only if one begins a read and the other tells a client something.
    """
    classes = {type(one.value), type(other.value)}
    return Read not in classes or classes.isdisjoint({Confirmation, ReadReply})


@invariant(
    "CaughtUp", "every member that is up applies everything that any server has applied"
)
def caught_up(view: View) -> str | None:
    """The members are those of the latest committed configuration."""
    members = _committed_members(view)
    deliveries = Deliveries(view.decisions)
    for member in members:
        last = deliveries.length_at(member)
        if last < len(deliveries.firsts) and member in view.processes:
            return (
                f"{member} has applied only {last} of the {len(deliveries.firsts)} "
                "committed entries"
            )
    return None


def _committed_members(view: View) -> tuple[Address, ...]:
    """The committed configuration with the highest index, or else the initial one."""
    configurations: list[tuple[int, tuple[Address, ...]]] = [
        (commit.index, commit.entry.members)
        for _, commit in announced(view, Committed)
        if commit.entry.members
    ]
    # `view.cast` has the processes as they began. The function `cast` is `typing.cast`.
    initial_server = cast(Server, view.cast.processes[view.cast.servers[0]])
    _, members = max(configurations, default=(0, initial_server.servers))
    return members


# The five properties in Figure 3 of the Raft paper.
FIGURE_3 = (
    election_safety,
    leader_append_only,
    log_matching,
    leader_completeness,
    state_machine_safety,
)
INVARIANTS = (*FIGURE_3, in_order)
EVENTUALLY = (ANSWERED, caught_up, one_leads)  # the goals for the end of a run


# -- what the invariants read ----------------------------------------------------------
# `@summary` lets a view cache a function's result. The fuzzer checks an invariant again
# only if one of the cached results that it uses has changed.


@summary
def announced(view: View, event_class: type) -> tuple[tuple[Address, Any], ...]:
    """All announced events of one class, such as `Elected`, each with its server."""
    return tuple(
        (node, event) for node, event in view.decisions if type(event) is event_class
    )


@summary
def log_of(view: View, server: Address) -> tuple[tuple[int, Entry], ...]:
    """A server's entries with their indexes. If it is down, those on its disk."""
    process = cast(Server, view.processes.get(server) or restored(view, server))
    return tuple(entries_of(process).items())


@summary
def blanks_of(view: View, server: Address) -> tuple[tuple[int, int], ...]:
    """The entries without a command that a server has applied since its last start.

    Each is a pair of its index and its term.
    """
    process = view.processes.get(server)
    return process._applied_blanks if isinstance(process, Observed) else ()


@summary
def leadership_of(view: View, server: Address) -> Elected | None:
    """The term and the log of a server if it leads in this state, and else None."""
    process = cast("Server | None", view.processes.get(server))
    return election_of(process) if process and process.leads else None


def leaders(view: View) -> Iterator[tuple[Address, Elected]]:
    """All leaders so far: those in the history, and then the current ones.

    The history may lack a leader that has just won, because its announcement waits for
    the disk.
    """
    yield from announced(view, Elected)
    for server in view.cast.servers:
        leadership = leadership_of(view, server)
        if leadership:
            yield server, leadership
