"""The harms of the chapter on the tree: a lost or doubled update, two masters, and a node that only seems to exist."""

from typing import ClassVar

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.zookeeper.client import BadVersionError, ZooKeeper
from consensus_lab.zookeeper.recipes.basics import Recipe
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.harms import (
    Workload,
    calls_of,
    changes_of,
    clients_of,
    report,
    reports_of,
    server_of,
    sessions_that_changed,
    tree_of,
)
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView
from consensus_lab.zookeeper.wire.paths import SPECIAL

# -- a counter ---------------------------------------------------------------------------------------------------------

COUNTER = "/counter"
FIRST_TOTAL = 10
COUNTED = "{client} considers its job counted"


class PlainCounter(Counter):
    """Plain compare-and-set, which is correct as long as no connection breaks."""

    async def add(self, amount: int) -> int:
        while True:
            data, stat = await self.zk.get(self.path)
            total = int(data or b"0") + amount
            try:
                await self.zk.set(self.path, str(total).encode(), stat.version)
            except BadVersionError:
                continue
            return total


async def count_a_job(zk: ZooKeeper, recipe: type[Counter]) -> None:
    await recipe(zk, COUNTER).add(1)
    report(COUNTED)


def _total(view: View) -> int | None:
    """The counter's value. None if the server is down, or a learner's code has left no number there."""
    node = (tree_of(view) or {}).get(COUNTER)
    return int(node.data) if node and node.data.isdigit() else None


def _has_job(view: View, client: Address) -> bool:
    return client in view.cast.parameters["workload"].jobs


def _typed_additions(view: View) -> int:
    """A client that obeys typed commands makes no report, so each of its writes is a whole addition."""
    writers = [change.client for change in changes_of(view) if change.path == COUNTER]
    return sum(not _has_job(view, client) for client in writers)


def _additions_begun(view: View, server: ServerView, write_count: int) -> int:
    """How many additions may have written to the counter. A client that restarts begins another one."""
    sessions = sessions_that_changed(view, COUNTER)
    if len(sessions) >= write_count:
        job_sessions = {session for session in sessions if _has_job(view, server.client_of(session))}
        return len(job_sessions) + _typed_additions(view)
    # The server has restarted, and has forgotten who wrote before that. It may have been anybody.
    count = 0
    for client, _ in server.sessions:
        count += 1 if _has_job(view, client) else len(calls_of(view, client, (m.SetData, m.Multi)))
    return count


@invariant("NO-LOST-UPDATE", "the counter includes every addition that has finished", failure="Lost update")
def no_lost_update(view: View) -> str | None:
    expected = FIRST_TOTAL + len(reports_of(view, COUNTED)) + _typed_additions(view)
    total = _total(view)
    if total is not None and total < expected:
        return f"the counter should be {expected}, but it is {total}"
    return None


@invariant("COUNTED-ONCE", "no addition is counted twice", failure="Counted twice")
def counted_once(view: View) -> str | None:
    server = server_of(view)
    total = _total(view)
    if server is None or total is None:
        return None
    write_count = next(node.version for node in server.nodes if node.path == COUNTER)
    additions = _additions_begun(view, server, write_count)
    expected = FIRST_TOTAL + additions
    if write_count > additions and total > expected:
        return f"the counter should be {expected}, but it is {total}"
    return None


class TwoAdditions(Workload):
    """c1 and c2 each add 1 to a counter."""

    nodes: ClassVar = {COUNTER: b"%d" % FIRST_TOTAL}
    jobs: ClassVar = {"c1": count_a_job, "c2": count_a_job}
    harms = (no_lost_update, counted_once)


class OneAddition(TwoAdditions):
    """Only c1 adds 1 by itself."""

    jobs: ClassVar = {"c1": count_a_job}


# -- a master ----------------------------------------------------------------------------------------------------------

IS_MASTER = "{client} acts as the master"


class Candidate(Recipe):
    """A worker that becomes the master by writing its name into an empty node."""

    async def claim(self, version: int) -> bool:
        """The node was empty at this version. Return whether this worker is now the master."""
        try:
            await self.zk.set(self.path, self.zk.me.encode(), version)
        except BadVersionError:
            return False
        return True


async def run_for_master(zk: ZooKeeper, recipe: type[Candidate]) -> None:
    name, stat = await zk.get("/master")
    if not name and await recipe(zk, "/master").claim(stat.version):
        report(IS_MASTER)


@invariant("SINGLE-MASTER", "at most one worker acts as the master", failure="Two masters")
def single_master(view: View) -> str | None:
    masters = [name for name, client in clients_of(view).items() if m.Reported(IS_MASTER) in client.reports]
    if len(masters) < 2:
        return None
    first, second = masters[:2]
    return f"{first} and {second} both believe that they are the master"


class TwoCandidates(Workload):
    """c1 and c2 both want to be the master."""

    nodes: ClassVar = {"/master": b""}
    jobs: ClassVar = {"c1": run_for_master, "c2": run_for_master}
    harms = (single_master,)


# -- a failed transaction ----------------------------------------------------------------------------------------------


@invariant("NO-PHANTOM", "a node that was never created is in nobody's way", failure="Phantom node")
def no_phantom(view: View) -> str | None:
    """A server that has restarted no longer knows which nodes it has deleted. A bare one never restarts."""
    tree = tree_of(view)
    if tree is None or not (view.cast.parameters.get("bare") or view.undisturbed):
        return None
    real_paths = {*SPECIAL, *tree, *(change.path for change in changes_of(view))}
    for client in clients_of(view):
        for call in calls_of(view, client, m.Create):
            path = call.request.path
            if call.error == "NODEEXISTS" and path not in real_paths:
                return f"{client} is told that {path} exists, but it does not"
    return None


class FailedTransaction(Workload):
    """The story types the requests."""

    harms = (no_phantom,)
