"""The data folder of an ensemble's member that has lost its disk, with db.autocreate=false.

Such a member starts, but takes no part in elections (see `quorum.lost_data`). Its file currentEpoch says -1, as on
Apache's server. A learner writes that file last, after the leader's tree and transactions. So a member that crashes
while it fetches them still knows at its next start that it must not vote, whatever else is in its folder by then.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from consensus_lab.zookeeper.quorum.lost_data import NO_EPOCH
from consensus_lab.zookeeper.serve.ensemble.files import ACCEPTED, CURRENT, write_number
from consensus_lab.zookeeper.serve.errors import DiskError
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.recovery import transactions


def note_lost_data(folder: DataDir, *, autocreate: bool) -> bool:
    """Return whether this member must wait for a leader's tree, and keep that on its disk.

    An operator who declares the member new, or turns db.autocreate on, ends the wait. Raises DiskError or DamagedError.
    """
    current = folder.snapshot_dir / CURRENT
    try:
        if autocreate or folder.mark_of_the_new.exists():
            for path in filter(has_no_epoch, (folder.snapshot_dir / ACCEPTED, current)):
                path.unlink()
        elif not folder.snapshots() and next(transactions(folder, 0), None) is None:
            write_number(current, NO_EPOCH)
    except OSError as error:
        raise DiskError(f"{folder.snapshot_dir}: {error.strerror}") from error
    return has_no_epoch(current)


def has_no_epoch(path: Path) -> bool:
    """Return whether this file says -1. `read_epochs` reports one that cannot be read."""
    with suppress(OSError, ValueError):
        return int(path.read_text()) == NO_EPOCH
    return False


def advice(folder: DataDir) -> str:
    """Return what such a member says at its start."""
    return (
        f"{folder.snapshot_dir} has no data, and db.autocreate is false: this server does not vote, and gets the data "
        "as soon as a quorum of the others has a leader; only if the whole ensemble is new, create an empty file "
        f"{folder.mark_of_the_new} and start it again"
    )
