"""The plugin for pytest: the fixtures `zookeeper` and `zookeeper_ensemble`, and the marker for their settings.

pytest imports this module in every run, also in projects that never use ZooKeeper. So it imports nothing of ours until
a test asks for a fixture. (PYTEST_DONT_REWRITE: there is no assertion here.)
"""

import re
import sys
from collections.abc import Generator, Iterator
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import pytest

from consensus_lab.zookeeper import testing

if TYPE_CHECKING:
    from consensus_lab.zookeeper.testing.servers import Ensemble, Server, Servers

__tracebackhide__ = True  # pytest shows the user's frames, not these

ENTRY_POINT = "consensus-lab"  # the name of this plugin in pyproject.toml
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
SERVERS_MODULE = "consensus_lab.zookeeper.testing.servers"
SCOPE_MISMATCH = r"ScopeMismatch: .* function scoped fixture zookeeper(_ensemble)? "
"""pytest's error when a fixture that lasts longer than a test asks for one of ours."""
FIXTURE_SERVERS = pytest.StashKey[list[Any]]()  # the servers that a test has received from our fixtures


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    """pytest calls this hook as soon as it has registered the plugin, and before it loads any other."""
    _prevent_second_registration(pluginmanager)
    _prevent_rewriting(pluginmanager)


def _prevent_second_registration(pluginmanager: pytest.PytestPluginManager) -> None:
    """Make pytest skip this plugin under the name by which it was not loaded.

    The plugin has two names: that of its entry point, and that of this module, which a project may give in
    `pytest_plugins` or with ``-p``. pytest stops with an error if it is asked to register one module under both.
    """
    for name in (ENTRY_POINT, __name__):
        if not pluginmanager.has_plugin(name):
            pluginmanager.set_blocked(name)


def _prevent_rewriting(pluginmanager: pytest.PytestPluginManager) -> None:
    """Keep pytest from rewriting the assertions in the rest of this package.

    pytest takes every module of a distribution with a plugin for test code, and compiles it anew to rewrite its
    assertions. For ours that would take seconds. There is no public way to opt out, so this uses private attributes,
    and does nothing if a later pytest lacks them.
    """
    rewrite_hook = getattr(pluginmanager, "rewrite_hook", None)
    packages_to_rewrite: set[str] = getattr(rewrite_hook, "_must_rewrite", set())
    packages_to_rewrite.discard("consensus_lab")
    cached_decisions: dict[str, bool] = getattr(rewrite_hook, "_marked_for_rewrite_cache", {})
    cached_decisions.clear()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", MARKER)


class ServerPool:
    """The servers of a run of pytest, or of one of its workers. They are started once, and reset for each test."""

    def __init__(self, cleanup: ExitStack) -> None:
        self._cleanup = cleanup
        self._running: dict[int | None, Any] = {}  # each Ensemble by its size, and the Server under None

    def fresh(self, size: int | None, settings: dict[str, object]) -> Any:
        """Return a server, or an ensemble of this size, as if it had just been started with these settings."""
        servers = self._running.get(size)
        if servers is not None and not servers.closed:
            servers.begin_again(settings)
        else:
            servers = testing.server(settings) if size is None else testing.ensemble(settings, size=size)
            self._running[size] = self._cleanup.enter_context(servers)
        return servers


@pytest.fixture(scope="session")
def _zookeeper_kept() -> Iterator[ServerPool]:
    """Keep servers running for the whole run of pytest, so that the tests can reuse them."""
    with ExitStack() as cleanup:
        yield ServerPool(cleanup)


@pytest.fixture
def zookeeper(request: pytest.FixtureRequest, _zookeeper_kept: ServerPool) -> Server:
    """One ZooKeeper server with an empty tree. Give `zookeeper.hosts` to your client.

    Faults: expire_session, drop_connections, lose_next_answer, lose_each_answer, advance_time, kill, restart.
    """
    settings = _marker_settings(request.node)
    size = settings.pop("size", None)
    # A size in the marker of a class or a module may be meant for its other tests, but the test's own is a mistake.
    test_sets_size = any(marker.name == "zookeeper" and "size" in marker.kwargs for marker in request.node.own_markers)
    if test_sets_size and "zookeeper_ensemble" not in request.fixturenames:
        pytest.fail(
            f"size={size} has no effect on the fixture zookeeper, which is one server: use zookeeper_ensemble",
            pytrace=False,
        )
    server: Server = _zookeeper_kept.fresh(size=None, settings=settings)  # None asks for a single server
    request.node.stash.setdefault(FIXTURE_SERVERS, []).append(server)
    return server


@pytest.fixture
def zookeeper_ensemble(request: pytest.FixtureRequest, _zookeeper_kept: ServerPool) -> Ensemble:
    """Three ZooKeeper servers with a leader and an empty tree. Give `zookeeper_ensemble.hosts` to your client.

    It has the faults of `zookeeper`, and leader, followers, host_of, kill, pause, resume, restart, partition, heal.
    """
    settings = _marker_settings(request.node)
    ensemble: Ensemble = _zookeeper_kept.fresh(settings.pop("size", 3), settings)
    request.node.stash.setdefault(FIXTURE_SERVERS, []).append(ensemble)
    return ensemble


def _marker_settings(item: pytest.Item) -> dict[str, Any]:
    """Merge the settings in the markers of a test, its class and its module. The marker nearest to the test wins."""
    settings: dict[str, Any] = {}
    nearest_first = list(item.iter_markers("zookeeper"))
    for marker in reversed(nearest_first):
        if not all(isinstance(argument, dict) for argument in marker.args):
            pytest.fail(f"the marker's arguments are not settings. Write {MARKER}", pytrace=False)
        for argument in marker.args:
            settings |= argument
        settings |= marker.kwargs
    return settings


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Run a test. If it passes, fail it after all if a fault or a setting that it asked for has had no effect.

    An example is a call of `lose_next_answer` that no request has matched.
    """
    try:
        yield
    finally:
        unused_faults = _withdraw_unused_faults()
        for servers in item.stash.get(FIXTURE_SERVERS, []):
            servers._resume_all()
    if unused_faults:
        pytest.fail("\n".join(unused_faults), pytrace=False)
    if FIXTURE_SERVERS not in item.stash:
        _reject_useless_marker(item)


def _withdraw_unused_faults() -> list[str]:
    """Cancel the calls of `lose_next_answer` that no request has matched, on all servers, and describe them."""
    module = sys.modules.get(SERVERS_MODULE)
    if module is None:  # no test has started a server
        return []
    descriptions = [servers._unused_faults() for servers in list(module.STARTED)]
    return [description for description in descriptions if description]


def _reject_useless_marker(item: pytest.Item) -> None:
    """Fail a test whose marker has settings, although its servers come from the user's own fixtures."""
    fixture_names = _servers_of(item).values()
    if not fixture_names:
        return
    settings = _marker_settings(item)
    if settings:
        pytest.fail(
            f"the marker zookeeper has no effect on {', '.join(fixture_names)}, which starts its own servers. Give "
            f"the settings to server() or ensemble() there, and take the marker off: {settings}",
            pytrace=False,
        )


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the faults and the servers' log to the report of a failed test, also for servers of the user's fixtures."""
    report = yield
    if not report.failed:
        return report
    if call.excinfo is not None:
        if call.excinfo.typename == "LostAnswerError":
            return report  # `lose_each_answer` has a report of its own, and the log covers only its last run
        if call.when == "setup" and re.match(SCOPE_MISMATCH, str(call.excinfo.value)):
            report.sections.append(("ZooKeeper for a module or a session", WIDER_SCOPE))

    for servers, fixture_name in _servers_of(item).items():
        try:
            log = log_excerpt(servers.log)
        except Exception as error:  # the test's mocks are still on, and an error in this hook would end all of pytest
            log = f"The log could not be read, perhaps because of a mock: {error!r}"
        if log:
            report.sections.append((f"Faults and log of {fixture_name}", log))
    return report


def _servers_of(item: pytest.Item) -> dict[Servers, str]:
    """Return the servers among the values of a test's fixtures, each with the name of its fixture."""
    module = sys.modules.get(SERVERS_MODULE)
    if module is None:  # no test has started a server
        return {}
    fixture_values = getattr(item, "funcargs", None) or {}  # not every kind of item has fixtures
    return {value: name for name, value in fixture_values.items() if isinstance(value, module.Servers)}


def log_excerpt(log: str) -> str:
    """Shorten a log to its last lines, for the report of a failed test.

    Earlier lines are kept if they record a fault. A list of the sessions that have timed out is added at the end.
    """
    from consensus_lab.zookeeper.testing.causes import timeouts_in

    lines = log.splitlines()
    earlier_lines = lines[:-LAST_LINES]
    earlier_faults = [line for line in earlier_lines if " FAULT " in line]
    excerpt = earlier_faults[-LAST_LINES:]
    if earlier_lines:
        left_out = len(earlier_lines) - len(excerpt)
        excerpt.append(f"({left_out} earlier lines are left out; .log has all)")
    excerpt += lines[-LAST_LINES:]
    excerpt += timeouts_in(log)
    return "\n".join(excerpt)
