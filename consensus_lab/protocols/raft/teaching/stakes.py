"""What is at stake in the logs: entries that are missing, and entries that conflict."""

from __future__ import annotations

from collections.abc import Iterator

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.invariants import announced, leaders
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.surroundings import compacted, entries_of
from consensus_lab.protocols.raft.teaching.words.messages import short_name
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.replicated_log.invariants import Deliveries


def committed_entries(view: View) -> dict[int, m.Entry]:
    """The entry that was committed first at each index. A bug may commit another."""
    committed: dict[int, m.Entry] = {}
    for _, event in view.decisions:
        if isinstance(event, m.Committed):
            committed.setdefault(event.index, event.entry)
    return committed


def overwritten_indexes(view: View, committed: dict[int, m.Entry]) -> set[int]:
    """Where a second entry is committed, and no running server has the first one."""
    servers = running(view, Server).values()
    logs = [(server, entries_of(server)) for server in servers]
    overwritten = set()
    for index, entry in committed.items():
        is_kept = any(
            index <= compacted(server) or log.get(index) == entry
            for server, log in logs
        )
        if not is_kept and any(index <= server.commit_index for server in servers):
            overwritten.add(index)
    return overwritten


def with_stakes(
    boxes: dict[int, Chip],
    server: Server,
    committed: dict[int, m.Entry],
    overwritten: set[int],
) -> dict[int, Chip]:
    """A server's boxes by index, with red ones where it lacks a committed entry.

    A follower that merely lags gets no mark, because that does no harm.
    """
    entries = entries_of(server)
    wants_to_lead = server.state is not m.State.FOLLOWER
    marked = dict(boxes)
    for index, entry in committed.items():
        name = short_name(entry, index)
        is_empty = entry.command is None and not entry.members
        if index in entries and entries[index] != entry:
            own_name = short_name(entries[index], index)
            label = tr("rewritten") if index in overwritten else tr("conflict")
            marked[index] = _conflicting(boxes[index], own_name, name, label)
        elif index not in boxes and wants_to_lead and not is_empty:
            text = tr("lacks {what}", what=name) if name else tr("missing")
            marked[index] = Chip(text, "red", "dashed")
    return marked


def _conflicting(box: Chip, name: str, committed_name: str, label: str) -> Chip:
    """Mark a box that stands in the place of a committed entry."""
    if name and committed_name and name != committed_name:
        text = tr("{own} (lacks {other})", own=name, other=committed_name)
        return box._replace(text=text, tone="red")
    return box._replace(tone="red", label=label, label_topic="")


def plain_witness(view: View, invariant_name: str) -> str:
    """Say how an invariant is violated, and name entries as their boxes do."""
    if invariant_name == "LeaderCompleteness":
        return _lost_entry(view)
    if invariant_name == "StateMachineSafety":
        return _disagreement(view)
    return ""


def _lost_entry(view: View) -> str:
    for leader, election in leaders(view):
        terms = dict(enumerate(election.terms, election.compacted + 1))
        for committer, commit in announced(view, m.Committed):
            is_owed = commit.term < election.term and commit.index > election.compacted
            if not is_owed or terms.get(commit.index) == commit.entry.term:
                continue
            name = short_name(commit.entry, commit.index)
            if name:
                text = "{leader} was elected without {what}, which was committed"
                return tr(text, leader=leader, what=name)
            text = "{leader} was elected without {other}'s committed entry {index}"
            return tr(text, leader=leader, other=committer, index=commit.index)
    return ""


def _disagreement(view: View) -> str:
    conflict = Deliveries(view.decisions).conflict
    if conflict is None:
        return ""
    index, first, second = conflict
    if first.server == second.server:
        return ""
    text = "{one} and {other} applied different entries at index {index}"
    return tr(text, one=first.server, other=second.server, index=index)


def repair_facts(server: Server, leader: Server) -> Iterator[Chip]:
    """Say what the leader still has to repair in a server's log, if anything."""
    own = entries_of(server)
    for index, entry in entries_of(leader).items():
        if own.get(index, entry) != entry:
            yield Chip(tr("conflict"), "red", "dashed", topic="repairs")
            return
    count = leader.last_log_index - server.last_log_index
    if count > 0:
        yield Chip(tr("{count} behind", count=count), "amber", topic="repairs")
