"""What can go wrong with queues and barriers, and the workloads that show it."""

from itertools import combinations
from typing import ClassVar

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.zookeeper.client import ZooKeeper, enter, leave
from consensus_lab.zookeeper.recipes.barriers import DoubleBarrier
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.harms import (
    Workload,
    calls_of,
    clients_of,
    report,
    reports_of,
    server_of,
)
from consensus_lab.zookeeper.teaching.simulation.invariants import alone, sessions_that_live
from consensus_lab.zookeeper.teaching.simulation.live_server import NOBODY

HAS_SENT = "{client} has sent {value} to the customer"

# -- two consumers at once ---------------------------------------------------------------------------------------------


async def take_and_send(zk: ZooKeeper, recipe: type[Queue]) -> None:
    bill = await recipe(zk, "/queue").get()
    report(HAS_SENT, bill.decode())


@invariant("TAKEN-ONCE", "no two consumers take the same job", failure="Job done twice")
def taken_once(view: View) -> str | None:
    for (one, bill), (other, other_bill) in combinations(reports_of(view, HAS_SENT), 2):
        if bill == other_bill and one == other:
            return f"{one} has sent {bill} twice"
        if bill == other_bill:
            return f"{one} and {other} have both sent {bill}"
    return None


class TwoBills(Workload):
    nodes: ClassVar = {
        "/queue": b"",
        "/queue/entry-100-0000000000": b"bill 7",
        "/queue/entry-100-0000000001": b"bill 8",
    }
    jobs: ClassVar = {"c1": take_and_send, "c2": take_and_send}
    harms = (taken_once,)


# -- a consumer that crashes -------------------------------------------------------------------------------------------

ONLY_BILL = "/queue/entries/entry-100-0000000000"
BILL = b"bill 7"


async def work_on_a_bill(zk: ZooKeeper, recipe: type[LockingQueue]) -> None:
    async def send(bill: bytes) -> None:
        # These two calls stand for work that takes time, during which the client may crash.
        await enter(bill.decode())
        await leave(bill.decode())
        report(HAS_SENT, bill.decode())

    await recipe(zk, "/queue").work(send)


@invariant("NO-LOST-JOB", "an unfinished job outlives its consumer", failure="Lost job")
def no_lost_job(view: View) -> str | None:
    """A correct queue hands the job on when the crashed consumer's session ends, so we judge only after that."""
    server = server_of(view)
    if server is None or reports_of(view, HAS_SENT) or any(node.data == BILL for node in server.nodes):
        return None
    clients = clients_of(view)
    abandoned = sessions_that_live(view) - {client.session for client in clients.values()}
    has_abandoned_session = any(server.client_of(session) != NOBODY for session in abandoned)
    if has_abandoned_session or any(_may_send_the_bill(view, name) for name in clients):
        return None
    return "the bill was never sent, and it is no longer in the queue"


def _may_send_the_bill(view: View, name: Address) -> bool:
    """Whether a client is busy, and has read the bill or may be about to."""
    client = clients_of(view)[name]
    if client.view.ended or client.only_waits:
        return False
    reads = calls_of(view, name, m.GetData)
    return any(read.is_pending or (read.has_succeeded and read.result[0] == BILL) for read in reads)


class OneBill(Workload):
    nodes: ClassVar = {"/queue": b"", "/queue/entries": b"", ONLY_BILL: BILL, "/queue/taken": b""}
    jobs: ClassVar = {"c1": work_on_a_bill, "c2": work_on_a_bill}
    harms = (no_lost_job, alone)


# -- the double barrier ------------------------------------------------------------------------------------------------

HAS_STARTED = "{client} passes the barrier and does its work"


async def meet_and_work(zk: ZooKeeper, recipe: type[DoubleBarrier]) -> None:
    barrier = recipe(zk, "/barrier", 2)
    await barrier.enter()
    report(HAS_STARTED)
    await barrier.leave()


@invariant("ALL-START", "if one client passes the barrier, so do the others", failure="Missed start")
def all_start(view: View) -> str | None:
    """A client that is cut off cannot be told, and one that has restarted has come too late for this meeting."""
    server = server_of(view)
    started = [client for client, _ in reports_of(view, HAS_STARTED)]
    if server is None or not started or not view.at_rest:
        return None
    for address, client in clients_of(view).items():
        is_waiting = client.job is not None and client.only_waits and server.is_connected(address)
        if address not in started and is_waiting and not client.lives:
            return f"{address} still waits for {started[0]}, which has already passed the barrier"
    return None


class MeetingOfTwo(Workload):
    nodes: ClassVar = {"/barrier": b""}
    jobs: ClassVar = {"c1": meet_and_work, "c2": meet_and_work}
    harms = (all_start,)
