"""Five real servers whose links break for good, while a majority stays fully connected. Do they serve again?

    python -m tests.zookeeper.ensemble.broken_links [--new-connections refused|silent] [--seconds 120]

The servers are Apache's; $ZK_JARS names a folder with the jars of another version. The leader keeps only its link to
one follower, and one other follower is cut off from all. That leaves three servers that all reach each other.
`tests/protocols/replicated_log/link_failures.py` does the same to our protocols in the simulator.

All servers have the same zoo.cfg, which names them zk1 to zk5. But each has its own hosts file, in which the name of
every other server leads to a proxy for that pair. All of this needs the addresses 127.0.0.0/8 of Linux's loopback.
"""

import argparse
import asyncio
import os
import re
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import permutations
from pathlib import Path

from tests.ports import free_ports
from tests.zookeeper.serve.apache import JARS, QUICK
from tests.zookeeper.serve.wire import four_letters

SERVERS = (1, 2, 3, 4, 5)
SETTINGS = ("tickTime=500", "initLimit=10", "syncLimit=5", "admin.enableServer=false", "4lw.commands.whitelist=srvr")
MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
LOGGER = "/usr/share/java/slf4j-simple.jar"
START_WITHIN = 90  # seconds


def address(caller: int, callee: int) -> str:
    """Where one server finds another. That is a proxy, unless both are the same server."""
    return f"127.69.{caller}.{callee}"


class Proxy:
    """Passes the connections that one server opens to one port of another, until it is cut."""

    def __init__(self, caller: int, callee: int, port: int) -> None:
        self.caller = caller
        self.callee = callee
        self.port = port
        self.is_cut = False
        self.writers: list[asyncio.StreamWriter] = []

    async def listen(self) -> None:
        self.listener = await asyncio.start_server(self.serve, address(self.caller, self.callee), self.port)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.writers.append(writer)  # keeps the connection open, even if nothing is read from it
        if self.is_cut:
            return
        try:
            far_reader, far_writer = await asyncio.open_connection(address(self.callee, self.callee), self.port)
        except OSError:
            writer.close()
            return
        self.writers.append(far_writer)
        await asyncio.gather(self.pass_on(reader, far_writer), self.pass_on(far_reader, writer))

    async def pass_on(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Copy one direction. After the cut nothing passes, not even the end of the connection."""
        # A connection for elections begins with the caller's own address, and the callee may call back there. That
        # call must go through a proxy, too.
        own_address = address(self.caller, self.caller).encode()
        through_proxy = address(self.callee, self.caller).encode()
        with suppress(OSError):
            while (data := await reader.read(65536)) and not self.is_cut:
                writer.write(data.replace(own_address, through_proxy))
        if not self.is_cut:
            writer.close()

    def cut(self, *, refuses: bool) -> None:
        self.is_cut = True
        if refuses:
            self.listener.close()

    def close(self) -> None:
        self.listener.close()
        for writer in self.writers:
            writer.close()


@contextmanager
def apache_server(home: Path, sid: int, client_port: int, ports: list[int]) -> Iterator[None]:
    """Run one server, whose ports for its peers are `ports`."""
    home.mkdir()
    (home / "myid").write_text(str(sid))
    hosts = [f"{address(sid, other)} zk{other}" for other in SERVERS]
    (home / "hosts").write_text("\n".join(["127.0.0.1 localhost", *hosts]) + "\n")
    members = [f"server.{other}=zk{other}:{ports[0]}:{ports[1]}" for other in SERVERS]
    own = [f"dataDir={home}", f"clientPort={client_port}", "clientPortAddress=127.0.0.1"]
    (home / "zoo.cfg").write_text("\n".join([*SETTINGS, *members, *own]) + "\n")
    classes = f"{os.environ['ZK_JARS']}/*" if "ZK_JARS" in os.environ else f"{JARS}:{LOGGER}"
    options = ["-Xmx128m", *QUICK, f"-Djdk.net.hosts.file={home / 'hosts'}"]
    options.append("-Dlog4j2.level=INFO")  # Other jars may bring this logger, which would leave out the elections.
    with (home / "log").open("wb") as log:
        command = ["java", *options, "-cp", classes, MAIN, str(home / "zoo.cfg")]
        process = subprocess.Popen(command, stdout=log, stderr=log)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def mode_at(client_port: int) -> str:
    """The role in which a server serves clients, or "-"."""
    try:
        found = re.search(r"Mode: (\w+)", four_letters(client_port, "srvr", patience=2.0))
    except OSError:
        return "-"
    return found[1] if found else "-"


async def modes_of(client_ports: dict[int, int]) -> dict[int, str]:
    await asyncio.sleep(1)
    return {sid: await asyncio.to_thread(mode_at, port) for sid, port in client_ports.items()}


async def first_leader(client_ports: dict[int, int]) -> int:
    async with asyncio.timeout(START_WITHIN):
        while "-" in (modes := await modes_of(client_ports)).values():
            pass
    return next(sid for sid, mode in modes.items() if mode == "leader")


def break_links(leader: int, proxies: list[Proxy], *, refuses: bool) -> None:
    bridge, second, third, _ = (sid for sid in SERVERS if sid != leader)
    working = [{leader, bridge}, {bridge, second}, {bridge, third}, {second, third}]
    for proxy in proxies:
        if {proxy.caller, proxy.callee} not in working:
            proxy.cut(refuses=refuses)
    print(f"server {leader} leads, and reaches only {bridge}; {bridge}, {second} and {third} reach each other")


async def print_roles(client_ports: dict[int, int], seconds: int) -> None:
    """Print the roles of the servers whenever they change. One that serves no clients has none."""
    loop = asyncio.get_running_loop()
    cut_at = loop.time()
    earlier = None
    while loop.time() < cut_at + seconds:
        modes = await modes_of(client_ports)
        if modes != earlier:
            print(f"after {loop.time() - cut_at:3.0f} s: {modes}")
        earlier = modes


async def experiment(folder: Path, *, refuses: bool, seconds: int) -> None:
    ports = list(free_ports(2))
    client_ports = dict(zip(SERVERS, free_ports(len(SERVERS)), strict=True))
    proxies = [Proxy(caller, callee, port) for caller, callee in permutations(SERVERS, 2) for port in ports]
    with ExitStack() as endings:
        for proxy in proxies:
            await proxy.listen()
            endings.callback(proxy.close)
        for sid, client_port in client_ports.items():
            endings.enter_context(apache_server(folder / str(sid), sid, client_port, ports))
        leader = await first_leader(client_ports)
        break_links(leader, proxies, refuses=refuses)
        logs_at_cut = logs_in(folder)
        await print_roles(client_ports, seconds)
        print_elections(logs_at_cut, logs_in(folder))


def logs_in(folder: Path) -> dict[int, str]:
    return {sid: (folder / str(sid) / "log").read_text("utf-8", "replace") for sid in SERVERS}


def print_elections(logs_at_cut: dict[int, str], logs_at_end: dict[int, str]) -> None:
    """Say whom each server has heard since the cut. That also shows whether a connection has bypassed its proxy."""
    for sid in SERVERS:
        since_cut = logs_at_end[sid][len(logs_at_cut[sid]) :]
        elections = since_cut.count("New election.")
        voters = sorted(set(map(int, re.findall(r"n\.sid:(\d)", since_cut))) - {sid})
        print(f"server {sid} began {elections} elections, and heard the votes of {voters}")


def main() -> None:
    parser = argparse.ArgumentParser(description="Break links among five of Apache's servers for good.")
    parser.add_argument("--new-connections", choices=["refused", "silent"], default="refused")
    parser.add_argument("--seconds", type=int, default=120)
    parser.add_argument("--keep", type=Path, help="an empty folder in which the servers' logs stay")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        folder = given.keep or Path(temporary)
        asyncio.run(experiment(folder, refuses=given.new_connections == "refused", seconds=given.seconds))


if __name__ == "__main__":
    main()
