"""Clients that use kazoo's lock, election and queue on an ensemble, and the checks of their results.

Each client repeats one job. When it loses its connection, it finishes or abandons the job, and continues with a new
session. It cannot know which of its ephemeral nodes exist, and ending the old session removes them all.
"""

import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import pairwise
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.protocol.states import KazooState

PATIENCE = 60.0  # seconds
SESSION = 40.0
"""The session timeout in seconds. It is the longest that the servers allow, because a busy machine can be slow."""
REST = 0.05  # seconds between two jobs of a client, to save CPU time
RETRY_FOREVER = {"max_tries": -1, "max_delay": 0.5}
"""kazoo's retry policy. A client that gave up releasing a lock after a lost connection would block itself."""
TOTAL = "/total"  # the node of the counter
JOBS = ("count", "lead", "queue")  # the names of the methods of `Work` that are jobs


class Work:
    """The clients' jobs, and a record of what they have done. Each client runs in a thread until `stopped` is set."""

    def __init__(self, hosts: str) -> None:
        self.hosts = hosts
        self.stopped = threading.Event()
        self.done: Counter[str] = Counter()  # how often each job was finished without losing the connection
        self.held: dict[str, list[tuple[float, float]]] = {"lock": [], "election": []}  # when each turn began and ended
        self.tried = 0  # the increments that were sent
        self.counted = 0  # the increments that were acknowledged
        self.put: set[bytes] = set()  # the elements that the queue has acknowledged
        self.consumed: Counter[bytes] = Counter()  # how often the removal of each element was acknowledged
        self.doubtful: set[bytes] = set()  # the elements that a client has tried to remove, and that may be gone
        self._counter_lock = threading.Lock()

    @contextmanager
    def going_on(self) -> Iterator[None]:
        """While the block runs, let two clients count, two take turns as master, and one use the queue."""
        jobs = [(self.count, "c1"), (self.count, "c2"), (self.lead, "m1"), (self.lead, "m2"), (self.queue, "q1")]
        threads = [threading.Thread(target=self.run, args=job, daemon=True) for job in jobs]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self.stopped.set()
        for thread in threads:
            thread.join(PATIENCE)

    def has_done(self, job: str, times: int) -> bool:
        """Whether a job has been finished at least this often."""
        return self.done[job] >= times

    def run(self, job: Callable[[KazooClient, str], None], name: str) -> None:
        """Repeat a job until `stopped` is set, with a new session after each lost connection."""
        while not self.stopped.is_set():
            with suppress(KazooException, KazooTimeoutError), session(self.hosts) as (client, lost):
                while not self.stopped.is_set() and not lost.is_set():
                    job(client, name)
                    if not lost.is_set():
                        self.done[job.__name__] += 1
                    self.stopped.wait(REST)

    def hold(self, what: str, client: KazooClient, work: Callable[[], None]) -> None:
        """Do some `work` as the holder of the lock or as the master, and record when that turn began and ended.

        `what` is "lock" or "election". We record the turn only if the session has survived it. Otherwise another client
        may rightly have had a turn at the same time.
        """
        session_before = client.client_id
        began = time.monotonic()
        work()
        ended = time.monotonic()
        client.exists(TOTAL)  # After this round trip, the client knows whether its session has expired.
        if client.client_id == session_before:
            self.held[what].append((began, ended))  # for the check that no two turns overlap

    # -- the jobs ----------------------------------------------------------------------------------------------------

    def count(self, client: KazooClient, name: str) -> None:
        """Add 1 to the counter while holding a lock."""
        client.ensure_path(TOTAL)
        lock = client.Lock("/lock", name)
        with given_up_when_lost(client, lock), lock:
            # Does the work, and records when this turn began and ended.
            self.hold("lock", client, lambda: self._increment(client))

    def _increment(self, client: KazooClient) -> None:
        data, stat = client.get(TOTAL)
        with self._counter_lock:
            self.tried += 1
        new_total = int(data or b"0") + 1
        client.set(TOTAL, str(new_total).encode(), stat.version)
        with self._counter_lock:
            self.counted += 1

    def lead(self, client: KazooClient, name: str) -> None:
        """Be the master for a moment."""
        election = client.Election("/election", name)
        with given_up_when_lost(client, election):
            # Once this client is elected, kazoo calls `self.hold` with the other three arguments.
            election.run(self.hold, "election", client, lambda: client.exists(TOTAL))

    def queue(self, client: KazooClient, name: str) -> None:
        """Put an element into a queue, and take one out."""
        queue = client.LockingQueue("/queue")
        element = f"{name} {time.monotonic_ns()}".encode()
        queue.put(element)
        self.put.add(element)
        taken = queue.get(timeout=5)
        if taken is not None:
            self.doubtful.add(taken)  # if the reply to `consume` is lost, we cannot know whether it is gone
            if queue.consume():
                self.consumed[taken] += 1

    # -- what must be true -------------------------------------------------------------------------------------------

    def judge(self) -> Iterator[str]:
        """Read the counter and the queue, and yield a sentence for each way in which they contradict our record."""
        with session(self.hosts) as (client, _):
            client.sync("/")
            counter_data, _stat = client.get(TOTAL)
            total = int(counter_data or b"0")
            elements_left = set()
            for name in client.get_children("/queue/entries"):
                element, _stat = client.get(f"/queue/entries/{name}")
                elements_left.add(element)
        yield from self.compare(total, elements_left)

    def compare(self, total: int, left: set[bytes]) -> Iterator[str]:
        """Yield a sentence for each thing that is wrong, given the counter and the elements left in the queue."""
        # An increment that was sent but not acknowledged may have happened or not.
        if not self.counted <= total <= self.tried:
            yield f"{self.counted} of {self.tried} increments were acknowledged, and the total is {total}"
        for what, turns in self.held.items():
            if _any_overlap(turns):
                yield f"two clients held the {what} at the same time"
        if any(times > 1 for times in self.consumed.values()):
            yield "the queue gave an element twice"
        lost = self.put - left - self.doubtful  # added, but neither still in the queue nor taken by anybody
        if lost:
            yield f"elements that the queue had acknowledged are lost: {len(lost)}"


def _any_overlap(turns: list[tuple[float, float]]) -> bool:
    """Whether any turn begins before the previous one has ended."""
    return any(next_began < ended for (_, ended), (next_began, _) in pairwise(sorted(turns)))


@contextmanager
def session(hosts: str, *, in_order: bool = True) -> Iterator[tuple[KazooClient, threading.Event]]:
    """Provide a connected kazoo client, and an event that is set when it loses its connection.

    With `in_order`, the client shuts down in an orderly way: it waits for a server, so that it can close its session.
    Pass False if no server will be left by then.
    """
    client = KazooClient(hosts, timeout=SESSION, connection_retry=RETRY_FOREVER, command_retry=RETRY_FOREVER)
    lost = threading.Event()

    def on_state_change(state: str) -> None:
        if state != KazooState.CONNECTED:
            lost.set()

    client.start(timeout=PATIENCE)
    client.add_listener(on_state_change)
    try:
        yield client, lost
    finally:
        if in_order:
            with suppress(KazooException):
                client.retry(client.exists, "/")  # This returns as soon as the client is connected.
        client.stop()
        client.close()


@contextmanager
def given_up_when_lost(client: KazooClient, recipe: Any) -> Iterator[None]:
    """While the block runs, cancel the wait for this lock or election if the client loses its connection."""

    def on_state_change(state: str) -> None:
        if state != KazooState.CONNECTED:
            recipe.cancel()

    client.add_listener(on_state_change)
    try:
        yield
    finally:
        client.remove_listener(on_state_change)
