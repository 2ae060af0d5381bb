"""What has reached a server's disk, and what is still on its way there.

The board and its sentences both need this, because a server's memory runs ahead of its
disk, and only what is on the disk survives a crash.
"""

from consensus_lab.kernel import Address, View
from consensus_lab.presentation.picture import unwritten
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.invariants import initial_peers


def is_writing(view: View, server: Address, record_class: type) -> bool:
    """Whether a record of this class is on its way to a server's disk."""
    return any(isinstance(record, record_class) for record in unwritten(view, server))


def last_on_disk(view: View, server: Address) -> m.Zxid:
    """The zxid with which the history on a server's disk ends."""
    for record in reversed(view.journal(server)):
        match record:
            case m.Logged(txn) | m.LoggedRun((*_, txn)):
                return txn.zxid
            case m.Truncated() | m.Snapshot():
                return record.zxid
    # No record has changed the log, so it is still the one that the cast provided.
    return initial_peers(view)[server].history.last_logged
