"""A real ZooKeeper server, or an ensemble, for the tests of your own programs. It needs neither Java nor Docker.

    def test_my_program(zookeeper):                 # pytest has this fixture, and `zookeeper_ensemble`
        client = KazooClient(zookeeper.hosts)

    with server() as zookeeper:                     # the same without pytest
        zookeeper.expire_session(client.client_id)

Each server is a process of its own, so a test's mocks, forks and event loops do not reach it. The module `servers` has
what a test can do to a server, `processes` starts and ends it, and the package `inside` is what runs in its process.

pytest imports this module in every run, so it imports the others only when they are used. Only `unpatched` must be
imported before any test, because it binds the real clock.
"""

from collections.abc import Mapping
from importlib import import_module
from typing import TYPE_CHECKING, Any

from consensus_lab.zookeeper.testing import unpatched

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.faults.reports import FaultError
    from consensus_lab.zookeeper.testing.answers_report import LostAnswerError, NotTriedWarning, Tried
    from consensus_lab.zookeeper.testing.servers import Ensemble, Server

__all__ = ["Ensemble", "FaultError", "LostAnswerError", "NotTriedWarning", "Server", "Tried", "ensemble", "server"]

__tracebackhide__ = True  # pytest shows the user's frames, not these

MODULES_OF_CLASSES = ("serve.faults.reports", "testing.answers_report", "testing.servers")
"""Where the classes in `__all__` are defined. The modules that are quickest to import come first."""


def server(settings: Mapping[str, object] | None = None, /, **more: object) -> Server:
    """Start one server with an empty tree. Use it in a `with` statement, or call `close` at the end.

    The arguments are lines of zoo.cfg: `server(tickTime=500)`, or `server({"jute.maxbuffer": 4_000_000})`.
    """
    with unpatched.real_files():  # The test may have replaced the file system by a fake one.
        from consensus_lab.zookeeper.testing.processes import launched

        with launched(None, settings, more) as processes:  # None stands for a standalone server, and no ensemble.
            # This import comes after the launch, so that it overlaps with the imports of the server's process.
            from consensus_lab.zookeeper.testing.servers import Server

            return Server(processes)


def ensemble(settings: Mapping[str, object] | None = None, /, *, size: int = 3, **more: object) -> Ensemble:
    """Start servers with the numbers 1 to `size`, and wait until they have a leader. Otherwise like `server`."""
    with unpatched.real_files():
        from consensus_lab.zookeeper.testing.processes import check_size, launched

        with launched(check_size(size), settings, more) as processes:
            from consensus_lab.zookeeper.testing.servers import Ensemble

            return Ensemble(processes)


def __getattr__(name: str) -> Any:
    """Import one of the public classes when it is first used."""
    if name in __all__:
        for module_name in MODULES_OF_CLASSES:
            module = import_module(f"consensus_lab.zookeeper.{module_name}")
            if hasattr(module, name):
                return getattr(module, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
