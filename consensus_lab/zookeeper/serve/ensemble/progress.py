"""Tells the log how far a long synchronisation has come, so that an operator can tell it from a hang.

Both ends report every ten seconds: a leader, or a follower with observers, for each of its learners, and a learner for
itself. Most synchronisations are over before that, and leave no such line.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage
from consensus_lab.protocols.zab.messages import SNAP, State, ZabState
from consensus_lab.zookeeper.quorum.handshake import STEP_OF, TimedHandler
from consensus_lab.zookeeper.quorum.notifications import long_of
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.complaints import duration
from consensus_lab.zookeeper.serve.ensemble.network.roles import named
from consensus_lab.zookeeper.serve.ensemble.snapshots import Transfer

LOG = logging.getLogger("consensus_lab.serve")
TELL_EVERY = 10.0  # seconds
ITSELF = "this server"


class Report:
    """The lines about one synchronisation. `describe` returns how far it has come, or nothing when it is over."""

    def __init__(self, who: str, describe: Callable[[], str]) -> None:
        self._who, self._describe = who, describe
        self._began = self._changed = time.monotonic()
        self._last = ""
        self._repeats = 0

    def tell(self) -> bool:
        """Log the state, and return whether there is more to come. The same state is logged ever more rarely."""
        state, now = self._describe(), time.monotonic()
        if not state:
            return False
        if state == self._last:
            self._repeats += 1
        else:
            self._last, self._changed, self._repeats = state, now, 0
        if self._repeats.bit_count() <= 1:
            stands = f"; no change for {duration(now - self._changed)}" if self._repeats else ""
            took = duration(now - self._began)
            LOG.info("quorum: %s is still catching up after %s: %s%s", self._who, took, state, stands)
        return True


class Progress:
    """Call `look` after each step of the process."""

    def __init__(self, process: QuorumPeer) -> None:
        self.watched: dict[str, asyncio.TimerHandle] = {}  # who is catching up, and the time of the next line
        self.incoming: Transfer | None = None  # the tree that this server's leader sends
        self._process = process
        self._connection = 0  # the last one on which this server has begun to catch up

    def stop(self) -> None:
        """Tell nothing more."""
        while self.watched:
            self.watched.popitem()[1].cancel()

    def _watch(self, who: str, report: Report) -> None:
        if who in self.watched:
            self.watched[who].cancel()
        self.watched[who] = asyncio.get_running_loop().call_later(TELL_EVERY, self._tell, who, report)

    def _tell(self, who: str, report: Report) -> None:
        del self.watched[who]
        if report.tell():
            self._watch(who, report)

    # -- a learner -----------------------------------------------------------------------------------------------------

    def look(self) -> None:
        """Begin to report when this server has accepted a leader's epoch."""
        process = self._process
        if process.connection != self._connection and process.handshake_step:
            self._connection = process.connection
            self._watch(ITSELF, Report(ITSELF, self._of_itself))
        elif self.incoming is not None and not process.connected:
            self.incoming = None

    def _of_itself(self) -> str:
        process, tree = self._process, self.incoming
        if not process.handshake_step or process.history.serving:
            return ""
        if process.zab_state is ZabState.BROADCAST:
            return f"it has {len(process.history.unapplied):,} writes left to apply"
        if tree is not None and not tree.is_whole:
            return f"it has received {megabytes(tree)} of the tree"
        if tree is None and process.handshake_step == STEP_OF[SNAP]:
            return "it waits for the leader to begin"
        last = process.received.zxid if process.received else process.history.last_logged
        last = process.not_logged[-1].zxid if process.not_logged else last
        whole = f"the tree ({megabytes(tree)}) and " if tree else ""
        return f"it has received {whole}the writes up to zxid {long_of(last):#x}"

    # -- a leader, or a follower that has observers --------------------------------------------------------------------

    def sends(self, learner: Address, first: Any) -> None:
        """Begin to report on a learner that is sent this DIFF, TRUNC or SNAP."""
        tree = (
            first.state.transfer if type(first) is SNAP else None
        )  # not the tree itself: its child must be able to end
        self._watch(named(learner), Report(named(learner), partial(self.of_learner, learner, tree)))

    def of_learner(self, learner: Address, tree: Transfer | None) -> str:
        """Return how far a learner has come, or nothing if it has caught up or is gone."""
        process = self._process
        handlers = process.handlers if process.state is State.LEADING else process.observer_master.observers
        handler: LearnerHandler | None = handlers.get(learner)
        if handler is None or not handler.forwarding:
            return ""
        if handler.stage is Stage.SYNCED:
            if isinstance(handler, TimedHandler) and handler.unacked and handler.lag > process.settings.sync_limit:
                logged = long_of(handler.logged)
                writes = f"the writes up to zxid {logged:#x}" if logged else "no write yet"
                return f"it has acknowledged {writes}, and the leader is at zxid {long_of(process.last_proposed):#x}"
            return ""
        if tree is not None and not tree.is_whole:
            return f"it was sent {megabytes(tree)} of the tree"
        whole = f"it was sent the tree ({megabytes(tree)}), and" if tree else "it"
        return f"{whole} has not yet confirmed that it has stored all (see its log)"


def megabytes(tree: Transfer) -> str:
    return f"{tree.size / 1e6:,.1f} MB"
