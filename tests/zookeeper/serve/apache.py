"""Apache's own server, of Debian's package, started by a test on loopback and stopped by its process id."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

import pytest

from tests.conftest import missing, needs
from tests.patience import PATIENCE
from tests.ports import reserved_port
from tests.zookeeper.serve.wire import four_letters

JAR = Path("/usr/share/java/zookeeper.jar")
MORE = ("netty-codec", "netty-resolver", "netty-transport-native-unix-common", "servlet-api")
JARS = ":".join(map(str, (JAR, *(JAR.with_name(f"{name}.jar") for name in MORE))))
"""Its own list leaves out what TLS and the admin server need besides."""
QUICK = (
    *("-XX:TieredStopAtLevel=1", "-XX:CompileThresholdScaling=10", "-XX:+UseSerialGC", "-XX:-UsePerfData"),
    *("-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"),
)
"""Options for a JVM that lives for seconds: it compiles little, and does not verify the classes that it loads.
`AS_INSTALLED` in tests/tools/bench/ensemble_load.py must undo each of them."""

LISTENS = 0.05  # seconds between two looks whether it serves, unless it ends meanwhile


@dataclass
class Apache:
    """A running server."""

    port: int
    process: subprocess.Popen[bytes]
    log: Path

    def stop(self) -> None:
        """End it in order, and wait until it has."""
        self.process.terminate()
        self.process.wait(PATIENCE)

    def restart(self) -> None:
        """End it, and start it again on the same port and data."""
        self.stop()
        with self.log.open("ab") as output:
            self.process = subprocess.Popen(self.process.args, stdout=output, stderr=subprocess.STDOUT)
        wait_until_it_serves(self)


@contextmanager
def apache(folder: Path, *lines: str, java: tuple[str, ...] = (), jars: str = JARS) -> Iterator[Apache]:
    """Apache's server over `folder`/data, with these lines more in its zoo.cfg. Skips where it is not installed."""
    jvm = needs("java")
    if not JAR.exists():
        missing("needs Apache ZooKeeper: apt install zookeeper")
    config, log = folder / "apache.cfg", folder / "apache.log"
    quick = ("-Xmx256m", *QUICK)
    command = [jvm, *quick, *java, "-cp", jars, "org.apache.zookeeper.server.ZooKeeperServerMain", str(config)]
    with reserved_port() as port:
        given = [f"dataDir={folder / 'data'}", f"clientPort={port}", "clientPortAddress=127.0.0.1"]
        config.write_text("\n".join([*given, "admin.enableServer=false", "4lw.commands.whitelist=*", *lines]) + "\n")
        with log.open("wb") as output:
            server = Apache(port, subprocess.Popen(command, stdout=output, stderr=subprocess.STDOUT), log)
        try:
            wait_until_it_serves(server)
            yield server
        finally:
            server.stop()


class Listener(Protocol):
    """A server in a process of its own."""

    port: int
    process: subprocess.Popen[bytes]
    log: Path


def wait_until_it_serves(server: Listener) -> None:
    """Until it answers what only a serving one does: it listens before. Fails if it ends instead."""
    for _ in range(int(PATIENCE / LISTENS)):
        try:
            if "Mode: " in four_letters(server.port, "srvr", patience=1.0):
                return
        except ConnectionError, TimeoutError:
            pass  # while it starts it refuses, or takes a connection and forgets it
        try:
            server.process.wait(LISTENS)
        except subprocess.TimeoutExpired:
            continue
        pytest.fail(f"the server ended before it served: {server.log.read_text()[-2000:]}")
    pytest.fail("the server did not serve in time")
