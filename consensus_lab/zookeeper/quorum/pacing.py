"""Messages by which a running server tells its process that too much waits in memory for the disk."""

from __future__ import annotations

from consensus_lab.kernel import message


@message
class WriteSoFar:
    """A learner has received megabytes, and is not up to date yet. `in_epoch`: whether NEWLEADER was among them."""

    in_epoch: bool


@message
class DiskStalled:
    """A leader has proposed nothing for syncLimit, because its own disk is far behind."""
