"""What can go wrong with configurations, numbers, groups and workers, and the workloads that show it."""

from contextlib import suppress
from itertools import combinations
from typing import ClassVar

from consensus_lab.kernel import View, invariant
from consensus_lab.zookeeper.client import SessionExpiredError, ZooKeeper, enter, leave
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.coordination import Worker
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.recipes.naming import Numbers
from consensus_lab.zookeeper.recipes.services import Instance
from consensus_lab.zookeeper.teaching.simulation.harms import Workload, clients_of, report, reports_of, tree_of

# -- a configuration ---------------------------------------------------------------------------------------------------

HAS_ADDRESS = "{client} will use the address {value}"


async def publish_address(zk: ZooKeeper, recipe: type[Configuration]) -> None:
    await recipe(zk, "/config").publish({"host": b"db2", "port": b"6000"})


async def read_address(zk: ZooKeeper, recipe: type[Configuration]) -> None:
    parts = await recipe(zk, "/config").read()
    address = parts.get("host", b"?") + b":" + parts.get("port", b"?")
    report(HAS_ADDRESS, address.decode(errors="replace"))


@invariant("WHOLE", "a subscriber reads all parts of one version", failure="Broken configuration")
def whole(view: View) -> str | None:
    for client, address in reports_of(view, HAS_ADDRESS):
        if address == "?:?":
            return f"{client} has found neither a host nor a port"
        if address not in ("db1:5432", "db2:6000"):
            return f"{client} has read {address}, which is neither the old address nor the new one"
    return None


class DatabaseMoves(Workload):
    """c1 publishes a database's new address while c2 reads the configuration."""

    nodes: ClassVar = {
        "/config": b"version-0000000000",
        "/config/version-0000000000": b"",
        "/config/version-0000000000/host": b"db1",
        "/config/version-0000000000/port": b"5432",
    }
    jobs: ClassVar = {"c1": publish_address, "c2": read_address}
    harms = (whole,)


# -- unique numbers ----------------------------------------------------------------------------------------------------

HAS_NUMBER = "{client} gives its order the number {value}"


async def number_an_order(zk: ZooKeeper, recipe: type[Numbers]) -> None:
    order_number = await recipe(zk, "/ids").next()
    report(HAS_NUMBER, str(order_number))


@invariant("UNIQUE", "no two orders get the same number", failure="Duplicate number")
def unique(view: View) -> str | None:
    for (one, number), (other, other_number) in combinations(reports_of(view, HAS_NUMBER), 2):
        if number == other_number and one == other:
            return f"two orders of {one} have the number {number}"
        if number == other_number:
            return f"the orders of {one} and {other} both have the number {number}"
    return None


class TwoOrders(Workload):
    nodes: ClassVar = {"/ids": b""}
    jobs: ClassVar = {"c1": number_an_order, "c2": number_an_order}
    harms = (unique,)


# -- the members of a group --------------------------------------------------------------------------------------------

HAS_MEMBERS = "{client} now knows these members: {value}"


async def monitor_group(zk: ZooKeeper, recipe: type[Party]) -> None:
    joined, _ = await recipe(zk, "/party").changes(frozenset())
    report(HAS_MEMBERS, ", ".join(sorted(map(str, joined))))


class TwoMembers(Workload):
    """c1 finds out who is in a group. Its members c2 and c3 wait for commands."""

    nodes: ClassVar = {"/party": b"", "/party/c2": b"web1", "/party/c3": b"web2"}
    owners: ClassVar = {"/party/c2": "c2", "/party/c3": "c3"}
    jobs: ClassVar = {"c1": monitor_group}


# -- a registered server -----------------------------------------------------------------------------------------------


async def stay_listed(zk: ZooKeeper, recipe: type[Instance]) -> None:
    with suppress(SessionExpiredError):  # The web server itself keeps running.
        await recipe(zk, "/services", "web", "10.0.0.1", 80).stay_registered()


@invariant("LISTED", "a running web server is listed, or is trying to be", failure="Off the list")
def listed(view: View) -> str | None:
    tree = tree_of(view)
    if tree is None or any(path.startswith("/services/web/") for path in tree):
        return None
    for address, client in clients_of(view).items():
        if client.view.ended and not client.view.pending:
            return f"{address} is running, but no caller will find it again"
    return None


class OneWebServer(Workload):
    nodes: ClassVar = {"/services": b"", "/services/web": b""}
    jobs: ClassVar = {"c1": stay_listed}
    harms = (listed,)


# -- a worker ----------------------------------------------------------------------------------------------------------

HAS_EXECUTED = "{client} has executed the command {value}"


async def execute_commands(zk: ZooKeeper, recipe: type[Worker]) -> None:
    executed: list[bytes] = []

    async def execute(number: int, text: bytes) -> None:
        # These two calls stand for work that takes time, during which the client may crash.
        await enter(f"{zk.me} does command {number}")
        await leave(f"{zk.me} does command {number}")
        report(HAS_EXECUTED, text.decode())
        executed.append(text)

    worker = recipe(zk, "/commands", "/progress", "worker")
    await worker.do_next(execute)
    if b"delete" not in executed:
        await worker.do_next(execute)


@invariant("NONE-SKIPPED", "a command is executed only after all earlier ones", failure="Skipped command")
def none_skipped(view: View) -> str | None:
    for client, command in reports_of(view, HAS_EXECUTED)[:1]:
        if command == "delete":
            return f"{client} has deleted the data without finishing the copy"
    return None


class CopyThenDelete(Workload):
    """One worker must copy some data, and then delete the original."""

    nodes: ClassVar = {
        "/commands": b"",
        "/commands/command-0000000000": b"copy",
        "/commands/command-0000000001": b"delete",
        "/progress": b"",
    }
    jobs: ClassVar = {"c1": execute_commands}
    harms = (none_skipped,)
