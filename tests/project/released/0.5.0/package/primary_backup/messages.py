"""The messages, records and timers of primary-backup replication."""

from consensus_lab.kernel import message
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown


@message
class Write:
    """Client to primary: store this value."""

    value: str


@message
class Replicate:
    """Primary to backups: store this value. Every node keeps it as its record."""

    value: str


@message
class Acknowledge:
    """Backup to primary: the value is on my disk."""


@message
class Stored:
    """Primary to backups: the value is on every disk. It is also what each node decides."""

    value: str


@message
class Retry:
    """Timer of the primary: some backups have not answered."""


# -- for screens and checks, not for the rules --

shown(Retry, on_clock=lambda timer, process: tr("the wait for the backups"))
