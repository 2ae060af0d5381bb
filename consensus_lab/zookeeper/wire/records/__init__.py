"""Every record of ``zookeeper.jute``, declared once. Each module here corresponds to one module there.

Field names are Apache's, in Python's spelling.
"""

from consensus_lab.zookeeper.wire.records.data import *  # noqa: F403
from consensus_lab.zookeeper.wire.records.persistence import *  # noqa: F403
from consensus_lab.zookeeper.wire.records.proto import *  # noqa: F403
from consensus_lab.zookeeper.wire.records.quorum import *  # noqa: F403
from consensus_lab.zookeeper.wire.records.txn import *  # noqa: F403
