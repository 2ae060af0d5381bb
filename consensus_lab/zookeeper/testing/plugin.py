"""The plugin for pytest: the fixtures `zookeeper` and `zookeeper_ensemble`, and the marker for their settings.

pytest imports this module in every run, also in projects that never use ZooKeeper. So it imports nothing of ours until
a test asks for a fixture. (PYTEST_DONT_REWRITE: there is no assertion here.)
"""

from __future__ import annotations

import re
import sys
from collections.abc import Generator, Iterator
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import pytest

from consensus_lab.zookeeper import testing

if TYPE_CHECKING:
    from consensus_lab.zookeeper.testing.servers import Ensemble, Server, Servers

__tracebackhide__ = True

MARKER = (
    "zookeeper(settings, size=3, **more): lines of zoo.cfg for the fixtures zookeeper and zookeeper_ensemble, as in "
    'zookeeper(tickTime=500) or zookeeper({"jute.maxbuffer": 4_000_000}); size is the number of servers in the ensemble'
)
LAST_LINES = 20  # of the log, in the report of a failed test
WIDER_SCOPE = """\
The fixtures zookeeper and zookeeper_ensemble last for one test. A fixture that lasts longer starts its own servers:

    from consensus_lab.zookeeper.testing import server  # or ensemble

    @pytest.fixture(scope="module")
    def shared():
        with server() as zookeeper:
            yield zookeeper"""
SERVERS = "consensus_lab.zookeeper.testing.servers"
TOO_NARROW = r"ScopeMismatch: .* function scoped fixture zookeeper(_ensemble)? "
GIVEN = pytest.StashKey[list[Any]]()  # the servers that a test has got from our fixtures


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    """Let Python import the rest of this package as usual.

    pytest takes every module of a distribution with a plugin for test code, and compiles it anew to rewrite its
    assertions. For ours that would take seconds. pytest has no public way to say no, so this may come to do nothing.
    """
    getattr(getattr(pluginmanager, "rewrite_hook", None), "_must_rewrite", set()).discard("consensus_lab")
    getattr(getattr(pluginmanager, "rewrite_hook", None), "_marked_for_rewrite_cache", {}).clear()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", MARKER)


class Kept:
    """The servers of a run of pytest, or of one of its workers. They are started once, and reset for each test."""

    def __init__(self, endings: ExitStack) -> None:
        self._endings = endings
        self._running: dict[int | None, Any] = {}  # by size; None: the single server

    def fresh(self, size: int | None, settings: dict[str, object]) -> Any:
        """Return a server, or an ensemble of this size, as if it had just been started with these settings."""
        found = self._running.get(size)
        if found is not None and not found.closed:
            found.begin_again(settings)
        else:
            found = testing.server(settings) if size is None else testing.ensemble(settings, size=size)
            self._running[size] = self._endings.enter_context(found)
        return found


@pytest.fixture(scope="session")
def _zookeeper_kept() -> Iterator[Kept]:
    with ExitStack() as endings:
        yield Kept(endings)


@pytest.fixture
def zookeeper(request: pytest.FixtureRequest, _zookeeper_kept: Kept) -> Server:
    """One ZooKeeper server with an empty tree. Give `zookeeper.hosts` to your client.

    Faults: expire_session, drop_connections, lose_next_answer, lose_each_answer, advance_time, kill, restart.
    """
    settings = marked(request.node)
    size = settings.pop("size", None)  # that of a class or a module may be meant for its other tests
    is_own = any(it.name == "zookeeper" and "size" in it.kwargs for it in request.node.own_markers)
    if is_own and "zookeeper_ensemble" not in request.fixturenames:
        pytest.fail(
            f"size={size} has no effect on the fixture zookeeper, which is one server: use zookeeper_ensemble",
            pytrace=False,
        )
    server: Server = _zookeeper_kept.fresh(None, settings)
    request.node.stash.setdefault(GIVEN, []).append(server)
    return server


@pytest.fixture
def zookeeper_ensemble(request: pytest.FixtureRequest, _zookeeper_kept: Kept) -> Ensemble:
    """Three ZooKeeper servers with a leader and an empty tree. Give `zookeeper_ensemble.hosts` to your client.

    It has the faults of `zookeeper`, and leader, followers, host_of, kill, pause, resume, restart, partition, heal.
    """
    settings = marked(request.node)
    ensemble: Ensemble = _zookeeper_kept.fresh(settings.pop("size", 3), settings)
    request.node.stash.setdefault(GIVEN, []).append(ensemble)
    return ensemble


def marked(item: pytest.Item) -> dict[str, Any]:
    """The settings in the markers of a test, its class and its module. The nearest one wins."""
    settings: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers("zookeeper"))):
        if not all(isinstance(given, dict) for given in marker.args):
            pytest.fail(f"the marker's arguments are not settings. Write {MARKER}", pytrace=False)
        for given in (*marker.args, marker.kwargs):
            settings |= given
    return settings


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, None, None]:
    """Fail a test that has passed without a fault or a setting that it has asked for."""
    try:
        yield
    finally:
        module = sys.modules.get(SERVERS)
        unused = [text for servers in list(module.STARTED if module else ()) if (text := servers._unused_faults())]
        for servers in item.stash.get(GIVEN, []):
            servers._thaw()
    if unused:
        pytest.fail("\n".join(unused), pytrace=False)
    if GIVEN not in item.stash and (own := servers_of(item)) and (settings := marked(item)):
        pytest.fail(
            f"the marker zookeeper has no effect on {', '.join(own.values())}, which starts its own servers. Give "
            f"the settings to server() or ensemble() there, and take the marker off: {settings}",
            pytrace=False,
        )


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the faults and the servers' log to the report of a failed test, also for servers of the user's fixtures.

    `lose_each_answer` has a report of its own, and the log is only that of its last run.
    """
    report = yield
    if not report.failed or (call.excinfo is not None and call.excinfo.typename == "LostAnswerError"):
        return report
    if call.excinfo is not None and call.when == "setup" and re.match(TOO_NARROW, str(call.excinfo.value)):
        report.sections.append(("ZooKeeper for a module or a session", WIDER_SCOPE))
    for servers, name in servers_of(item).items():
        try:
            log = shortened(servers.log)
        except Exception as error:  # the test's mocks are still on, and an error in this hook would end all of pytest
            log = f"The log could not be read, perhaps because of a mock: {error!r}"
        if log:
            report.sections.append((f"Faults and log of {name}", log))
    return report


def servers_of(item: pytest.Item) -> dict[Servers, str]:
    """The servers among the fixtures of a test, each with its fixture's name."""
    module, given = sys.modules.get(SERVERS), getattr(item, "funcargs", None) or {}
    return {each: name for name, each in given.items() if module and isinstance(each, module.Servers)}


def shortened(log: str) -> str:
    """The last lines of a log. Before them come the faults of the earlier ones, and after them all timeouts."""
    from consensus_lab.zookeeper.testing.causes import timeouts_in

    lines = log.splitlines()
    earlier, last = lines[:-LAST_LINES], lines[-LAST_LINES:]
    faults = [line for line in earlier if " FAULT " in line][-LAST_LINES:]
    gap = [f"({len(earlier) - len(faults)} earlier lines are left out; .log has all)"] if earlier else []
    return "\n".join([*faults, *gap, *last, *timeouts_in(log)])
