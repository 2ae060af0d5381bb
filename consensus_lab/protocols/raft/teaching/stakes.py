"""What is at stake in the logs: entries that are missing, and entries that conflict."""

from collections.abc import Iterator
from typing import cast

from consensus_lab.kernel import Address, View, ever_written
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Thought
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.invariants import announced, leaders
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.surroundings import compacted, entries_of
from consensus_lab.protocols.raft.teaching.words.entries import (
    name_of_change,
    short_name,
)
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
    view: View,
    boxes: dict[int, Chip],
    server: Server,
    committed: dict[int, m.Entry],
    overwritten: set[int],
) -> dict[int, Chip]:
    """A server's boxes by index, with red ones where it lacks a committed entry."""
    entries = entries_of(server)
    marked = dict(boxes)
    # A gap behind a conflict would only distract from that conflict.
    agrees = not has_conflict(server, committed)
    for index, entry in committed.items():
        name = _committed_name(view, committed, index)
        own = entries.get(index, entry)
        if agrees and index not in boxes and _is_gap_at_stake(view, server, entry):
            text = tr("lacks {what}", what=name) if name else tr("missing")
            marked[index] = Chip(text, "red", "dashed")
        if own == entry or (own.command is None and _is_empty(entry)):
            continue
        own_name = "" if entry.members else short_name(own, index)
        if index not in overwritten:
            if _is_conflict_at_stake(server, index, entry):
                marked[index] = _conflicting(boxes[index], own_name, name)
        elif _has_ever_stored(view, server.me, index, entry):
            marked[index] = _rewritten(boxes[index], own_name, name)
    for index in range(1, max(marked, default=0)):  # the no-ops before a marked gap
        if index not in marked:
            marked[index] = Chip(tr("none"), "red", "dashed")
    return marked


def has_conflict(server: Server, committed: dict[int, m.Entry]) -> bool:
    """Whether a server has another entry in the place of a committed one."""
    entries = entries_of(server)
    return any(entries.get(index, entry) != entry for index, entry in committed.items())


def with_earlier_commits(
    view: View, boxes: dict[int, Chip], server: Server, committed: dict[int, m.Entry]
) -> dict[int, Chip]:
    """The boxes of a server that is down. Those that it had applied stay filled."""
    last_applied = Deliveries.of(view).length_at(server.me)
    marked = dict(boxes)
    for index, entry in entries_of(server).items():
        if index <= last_applied and committed.get(index) == entry:
            marked[index] = boxes[index]._replace(look="solid")
    return marked


def _committed_name(view: View, committed: dict[int, m.Entry], index: int) -> str:
    """The short name of a committed command, or the name of a change."""
    entry = committed[index]
    if not entry.members:
        return short_name(entry, index)
    old_members = cast(Server, view.cast.fresh(view.cast.servers[0])).members
    for earlier in sorted(committed):
        if earlier < index:
            old_members = committed[earlier].members or old_members
    return name_of_change(old_members, entry.members)


def _is_empty(entry: m.Entry) -> bool:
    return entry.command is None and not entry.members


def _is_gap_at_stake(view: View, server: Server, lacking: m.Entry) -> bool:
    """A gap matters in the newest term's contenders, and where a client may read."""
    if server.state is m.State.FOLLOWER or _is_empty(lacking):
        return False
    if server.leads and lacking.command is not None:
        return True
    others = running(view, Server).values()
    return all(other.current_term <= server.current_term for other in others)


def _is_conflict_at_stake(server: Server, index: int, committed: m.Entry) -> bool:
    """A conflict matters once it is applied, or its server could impose it."""
    is_contender = server.state is not m.State.FOLLOWER
    could_impose = is_contender and server.current_term >= committed.term
    return could_impose or index <= server.commit_index


def _has_ever_stored(view: View, server: Address, index: int, entry: m.Entry) -> bool:
    return any(
        (index, entry) in enumerate(record.entries, record.index)
        for record in ever_written(view, server)
        if isinstance(record, m.LogRecord)
    )


def _conflicting(box: Chip, name: str, committed_name: str) -> Chip:
    """Mark a box that stands in the place of a committed entry."""
    if name and committed_name and name != committed_name:
        text = tr("{own}, not {other}", own=name, other=committed_name)
        return box._replace(text=text, tone="red")
    label = tr("conflict")
    if committed_name and not name and box.text != committed_name:
        label = tr("not {what}", what=committed_name)
    return box._replace(tone="red", label=label, label_topic="")


def _rewritten(box: Chip, name: str, committed_name: str) -> Chip:
    """Mark a box that has replaced a committed entry in this very log."""
    if name and committed_name and name != committed_name:
        text = tr("{own}, was {other}", own=name, other=committed_name)
        return box._replace(text=text, tone="red")
    label = tr("was {what}", what=committed_name) if committed_name else tr("rewritten")
    return box._replace(tone="red", label=label, label_topic="")


def forgotten_commit(view: View, committed: dict[int, m.Entry]) -> dict[Address, Chip]:
    """A fact for the server that made the last commit, if no running one knows it."""
    if not committed:
        return {}
    index = max(committed)
    entry = committed[index]
    name = short_name(entry, index)
    is_known = any(
        index <= server.commit_index and entries_of(server).get(index, entry) == entry
        for server in running(view, Server).values()
    )
    if is_known or not name:
        return {}
    commits = announced(view, m.Committed)
    committer = next(node for node, commit in commits if commit.index == index)
    text = tr("had committed {what}", what=name)
    return {committer: Chip(text, "green", topic="committed")}


def plain_witness(view: View, invariant_name: str) -> str:
    """Say how an invariant is violated, and name entries as their boxes do."""
    if invariant_name == "LeaderCompleteness":
        return _lost_entry(view)
    if invariant_name == "StateMachineSafety":
        return _disagreement(view)
    return ""


def _lost_entry(view: View) -> str:
    # An empty entry is the least telling loss, so it comes last.
    commits = sorted(
        announced(view, m.Committed), key=lambda pair: _is_empty(pair[1].entry)
    )
    for leader, election in leaders(view):
        terms = dict(enumerate(election.terms, election.compacted + 1))
        for committer, commit in commits:
            is_owed = commit.term < election.term and commit.index > election.compacted
            if not is_owed or terms.get(commit.index) == commit.entry.term:
                continue
            committed = committed_entries(view) | {commit.index: commit.entry}
            name = _committed_name(view, committed, commit.index)
            if name and commit.entry.members:
                name = f'"{name}"'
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
    elif count < 0:
        yield Chip(tr("{count} extra", count=-count), "grey", topic="repairs")


def thought_of_deletion(view: View) -> Thought | None:
    """The reason of a server whose last write to disk has made its log shorter."""
    for me, server in running(view, Server).items():
        records = list(view.journal(me))
        last = records.pop() if records else None
        if not isinstance(last, m.LogRecord) or not last.entries:
            continue
        before = cast(Server, view.cast.fresh(me))
        for record in records:
            before.restore(record)
        replaced = entries_of(before).get(last.index)
        was_conflict = replaced is not None and replaced.term != last.entries[0].term
        if was_conflict and server.last_log_index < before.last_log_index:
            text = "My old entry {index} conflicted, so I deleted it and all after it."
            return Thought(me, tr(text, index=last.index))
    return None
