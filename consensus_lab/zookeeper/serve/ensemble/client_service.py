"""Serves the clients of a server in an ensemble while the server has a role, and none while it has no role.

The service and its ports stay open. Each new role gets a new `LeadingServer` or `LearningServer`. All clients are
disconnected when the role changes. They reconnect with their sessions, perhaps to another server.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any

from consensus_lab.kernel import Address
from consensus_lab.protocols.zab.messages import REQUEST, Txn
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.quorum.batches import Prepared, txn_of
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.quorum.learning_server import LearningServer
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.service import now

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.ensemble.member import Member


class LiveClientService:
    """The `ClientService` of a running server. `tell` sends a message to its process."""

    def __init__(self, member: Member, tell: Callable[[Any], None]) -> None:
        self.role = ""  # leader, follower, observer or read-only; empty: none
        self._member = member
        self._tell = tell
        self._leading: LeadingServer | None = None
        self._learning: LearningServer | None = None

    # -- roles ---------------------------------------------------------------------------------------------------------

    def lead(self, database: Database, epoch: int) -> None:
        self._leading = self._member.leading_server(database, epoch)
        self._begin("leader", database, self._leading)

    def learn(self, database: Database, *, observing: bool) -> None:
        self._learning = self._member.learning_server(database)
        self._begin("observer" if observing else "follower", database, self._learning)

    def read_only(self, database: Database) -> None:
        self._begin("read-only", database, self._member.read_only_server(database))

    def _begin(self, role: str, database: Database, core: LeadingServer | LearningServer) -> None:
        self.role = role
        self._member.begin(database, core)
        LOG.info("serving as %s, from zxid %#x on", role, database.tree.last_processed_zxid)

    def leave(self) -> None:
        LOG.info("no longer %s: clients are not served until a leader is found", self.role)
        self.role = ""
        self._member.end()
        if self._leading is not None:
            self._leading.end()
        self._leading = self._learning = None

    # -- writes --------------------------------------------------------------------------------------------------------

    def submit(self, batch: Sequence[Any]) -> None:
        """Give a batch to the process. A leader's has log records to propose, a learner's has forwarded writes."""
        if self._leading is not None:
            self._member.facts.proposed(batch)
            self._tell(Prepared(tuple(map(txn_of, batch))))
        elif self._learning is not None:
            self._tell(Requests(tuple(batch)))

    def committed(self, txns: Sequence[Txn]) -> None:
        self._member.facts.committed(len(txns))
        if self._learning is not None:
            self._member.answered(self._learning.committed(txns, now()))
        else:
            self._member.service.durable(len(txns))
            self._member.observation.durable(len(txns))

    # -- as a leader ---------------------------------------------------------------------------------------------------

    @property
    def last_zxid(self) -> int:
        return self._leading.last_zxid if self._leading is not None else 0

    def take_forwarded_writes(self, learner: Address, writes: Sequence[REQUEST]) -> None:
        if self._leading is not None:
            self._leading.take_forwarded_writes(learner, writes, now())
            self._member.service.end_turn_soon()

    def revalidate(self, learner: Address, session: int, timeout: int) -> bool:
        return self._leading is not None and self._leading.revalidate(learner, session, timeout, now())

    def touch(self, sessions: Iterable[tuple[int, int]]) -> None:
        if self._leading is not None:
            self._leading.touch(sessions, now())
        elif self._learning is not None:
            self._learning.touch_for_observer(sessions)

    # -- as a learner --------------------------------------------------------------------------------------------------

    def synced(self) -> None:
        if self._learning is not None:
            self._member.answered(self._learning.synced(now()))

    def revalidated(self, session: int, valid: bool) -> None:
        if self._learning is not None:
            self._member.answered(self._learning.revalidated(session, valid, now()))

    def touched(self) -> tuple[tuple[int, int], ...]:
        return self._learning.touched() if self._learning is not None else ()
