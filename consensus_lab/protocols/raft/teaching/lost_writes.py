"""Notices when the last copy of a client's write is gone, and says so."""

from collections.abc import Iterator

from consensus_lab.kernel import View
from consensus_lab.presentation.facts import RESULT, Fact, fact
from consensus_lab.presentation.picture import remembered, restored, unwritten
from consensus_lab.protocols.raft.messages import AppendEntries, Entry
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.replicated_log.client import Submitted
from consensus_lab.protocols.replicated_log.messages import Deliver, name_of
from consensus_lab.sim import World


def lost_write_facts(before: View, after: View) -> Iterator[Fact]:
    """Name the commands whose last copy has vanished between two states."""
    vanished = _commands_that_exist(before) - _commands_that_exist(after)
    for _, event in after.decisions:
        # An applied command lives on in a snapshot, and a client that has announced its
        # command keeps sending it.
        if isinstance(event, Deliver | Submitted):
            vanished.discard(event.command)
    for command in sorted(vanished, key=name_of):
        text = "The {what:write|writes} of {what} {what:is|are} lost: no copy is left."
        yield fact(text, RESULT, what=name_of(command))


def _commands_that_exist(view: View) -> set[bytes | None]:
    """The commands in any server's log, in memory or on disk, and those in flight."""
    processes = list(remembered(view).values())
    for node in view.processes:
        if unwritten(view, node):  # A crash would bring back the log that is on disk.
            processes.append(restored(view, node))
    entries: list[Entry] = []
    for process in processes:
        if isinstance(process, Server):
            entries += process.log
    if isinstance(view, World):
        for envelope in view.network.flight:
            if isinstance(envelope.message, AppendEntries):
                entries += envelope.message.entries
    return {entry.command for entry in entries if entry.command is not None}
