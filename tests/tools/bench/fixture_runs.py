"""One run for `fixture.py`: prints the seconds of each of some tests, which connect a kazoo client and make a node.

``python -m tests.tools.bench.fixture_runs kazoo 3`` runs kazoo's own harness with three of Apache's servers. Only two
things are changed in it. It listens on free ports on loopback, without an admin server. And it makes no certificates
for its port with TLS, which no test here uses: that would need pyOpenSSL and pyjks, and take longer.
"""

import json
import logging
import random
import socket
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from types import ModuleType, SimpleNamespace

from kazoo.client import KazooClient

TESTS = 30
LOOPBACK = ["clientPortAddress=127.0.0.1", "secureClientPortAddress=127.0.0.1", "admin.enableServer=false"]

Test = Callable[[], None]


@contextmanager
def ours(size: int) -> Iterator[Test]:
    with ExitStack() as endings:
        running = []

        def test() -> None:
            from consensus_lab.zookeeper.testing import ensemble, server

            if running:
                running[0].reset(new_ports=True)
            else:
                running.append(endings.enter_context(server() if size == 1 else ensemble(size=size)))
            client = KazooClient(running[0].hosts)
            client.start()
            client.create("/app")
            client.stop()
            client.close()

        yield test


@contextmanager
def kazoo(size: int) -> Iterator[Test]:
    from tests.zookeeper.serve.apache import JARS

    sys.modules |= {name: ModuleType(name) for name in ("OpenSSL", "jks")}
    from kazoo.testing.common import ZookeeperCluster
    from kazoo.testing.harness import KazooTestHarness

    class Cluster(ZookeeperCluster):
        def perform_ssl_certs_generation(self) -> None:
            nothing = SimpleNamespace(save=lambda path, password: None)
            self._ssl_configuration = {"truststore": nothing, "keystore": nothing}

    class Harness(KazooTestHarness):
        cluster = Cluster(classpath=JARS, size=size, port_offset=free_run(10 * size), configuration_entries=LOOPBACK)

    def test() -> None:
        harness = Harness()
        harness.setup_zookeeper()
        harness.client.create("/app")
        harness.teardown_zookeeper()

    try:
        yield test
    finally:
        Harness.cluster.terminate()


def free_run(count: int) -> int:
    """The first of so many free ports in a row."""
    while True:
        first = random.randrange(10_000, 32_000)
        with ExitStack() as held, suppress(OSError):
            for port in range(first, first + count):
                held.enter_context(socket.socket()).bind(("127.0.0.1", port))
            return first


def main(whose: str, size: str) -> None:
    logging.disable()
    times = []
    with {"ours": ours, "kazoo": kazoo}[whose](int(size)) as test:
        for _ in range(TESTS):
            began = time.perf_counter()
            test()
            times.append(time.perf_counter() - began)
    print(json.dumps(times))


if __name__ == "__main__":
    main(*sys.argv[1:])
