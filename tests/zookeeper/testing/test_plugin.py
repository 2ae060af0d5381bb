"""Real runs of pytest in a user's project: with workers, with a failure, unused, and killed."""

import os
import re
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from textwrap import dedent

import psutil
import pytest

from tests.conftest import REPO
from tests.patience import PATIENCE, until

pytestmark = pytest.mark.long

PYTEST = [sys.executable, "-P", "-m", "pytest", "-q", "-W", "error", "--strict-markers", "-p", "no:cacheprovider"]


class Project:
    """A folder with a user's tests, and a folder for temporary files that nothing else uses."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.temporary = folder / "project", folder / "临时 files"
        self.folder.mkdir()
        self.temporary.mkdir()
        (self.folder / "pytest.ini").touch()
        kept = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
        self.variables = kept | {"TMPDIR": str(self.temporary), "PYTHONPATH": str(REPO)}

    def write(self, **files: str) -> None:
        for name, text in files.items():
            (self.folder / f"{name}.py").write_text(dedent(text))

    def start(self, *command: str) -> subprocess.Popen[str]:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        return subprocess.Popen(command, cwd=self.folder, env=self.variables, text=True, process_group=0, **pipes)

    def run(self, *command: str) -> str:
        with self.start(*command) as process:
            try:
                return process.communicate(timeout=PATIENCE)[0]
            finally:
                process.kill()

    def folders_left(self) -> list[Path]:
        return list(self.temporary.glob("consensus-lab-*"))


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_workers_have_their_own_servers_and_each_test_an_empty_tree(project):
    project.write(
        gzip="raise SystemExit('a file of the user has taken the place of a module of the server')",
        test_it="""
        import pytest
        from kazoo.client import KazooClient

        @pytest.mark.parametrize("number", range(4))
        def test_alone(zookeeper, number):
            with open("hosts", "a") as file:
                print(zookeeper.hosts, file=file)
            client = KazooClient(zookeeper.hosts, timeout=120)
            client.start(120)
            assert client.get_children("/") == ["zookeeper"]
            client.create("/taken")
            client.stop()
            client.close()
        """,
    )
    shown = project.run(*PYTEST, "-n", "2", "--import-mode=importlib")
    assert shown.splitlines()[-1].startswith("4 passed in "), shown
    assert len(set((project.folder / "hosts").read_text().split())) == 4
    assert project.folders_left() == []


MISTAKES = """
import pytest

def test_passes(zookeeper):
    zookeeper.advance_time(111)

def test_fails(zookeeper):
    zookeeper.advance_time(222)
    zookeeper.restart()
    zookeeper.expire_session(None)

@pytest.mark.zookeeper("tickTime=5")
def test_wrong_marker(zookeeper):
    pass

@pytest.mark.zookeeper(size=5)
def test_size_of_one(zookeeper):
    pass

def test_hangs(zookeeper, monkeypatch):
    from concurrent.futures import ThreadPoolExecutor
    from threading import Barrier, Event, Thread
    from kazoo.client import KazooClient

    stuck, never, later, join = Barrier(4), Event(), Event(), Thread.join

    def wait(event):
        stuck.wait(), event.wait()

    def join_until_it_hangs(thread, timeout=None):
        while timeout == 77 and thread.is_alive() and stuck.n_waiting < 3:
            join(thread, 0.005)
        return stuck.wait() if timeout == 77 and thread.is_alive() else join(thread, timeout)

    def run(hosts):
        zk = KazooClient(hosts, timeout=120)
        zk.start(120)
        asked = zk.exists_async("/a")
        if asked.wait() and asked.exception:
            asked.rawlink(lambda _: wait(never))
            Thread(target=wait, args=[later], name="mine", daemon=False).start()
            with ThreadPoolExecutor(thread_name_prefix="pool") as pool:
                pool.submit(wait, never).result()

    monkeypatch.setattr(Thread, "join", join_until_it_hangs)
    for limit in "CLIENTS_STOP_WITHIN", "THREAD_ENDS_WITHIN":
        monkeypatch.setattr(f"consensus_lab.zookeeper.testing.user_run.{limit}", 0.01)
    try:
        zookeeper.lose_each_answer(run, time_limit=77)
    finally:
        later.set()

def test_unused(zookeeper):
    zookeeper.lose_next_answer("/never")
    zookeeper.pause()

@pytest.fixture(scope="module")
def too_wide(zookeeper):
    pass

def test_too_wide(too_wide):
    pass

@pytest.fixture(scope="module")
def shared(_zookeeper_kept):  # in place of `with server()`, which would start one more
    return _zookeeper_kept.fresh(None, {})

@pytest.mark.zookeeper(tickTime=5)
def test_marker_without_effect(shared):
    pass

@pytest.fixture
def needs_it_at_the_end(zookeeper):
    yield
    assert zookeeper.sessions == []

@pytest.fixture(scope="module")
def as_advised():
    from consensus_lab.zookeeper.testing import server

    with server(tickTime=5) as zookeeper:
        yield zookeeper

def test_wide_and_with_settings(as_advised):
    assert as_advised.sessions == []

def test_ends_paused(zookeeper, needs_it_at_the_end):
    zookeeper.pause()
"""


def test_only_a_failure_shows_the_faults_and_the_log(project):
    project.write(test_it=MISTAKES)
    shown = project.run(*PYTEST, "-s")
    before, _, section = shown.partition("Faults and log of zookeeper")
    assert "FAULT advance_time(222)\n" in section, shown
    assert section.index("FAULT restart()") < section.index("INFO serving")
    assert "FAULT advance_time(111)" not in shown
    assert "INFO" not in before
    assert "FaultError: None is not the id of a session" in before
    assert "control.py" not in before, "the traceback has only the user's lines"
    assert "the marker's arguments are not settings" in before
    assert '@pytest.fixture(scope="module")\n    def shared():' in before
    assert "lose_next_answer('/never') has lost no answer" in section
    assert "the marker zookeeper has no effect on shared" in section
    assert "size=5 has no effect on the fixture zookeeper" in before
    assert re.search(r"thread pool_0 .*\nE +test_it.py:\d+: stuck.wait\(\), event.wait\(\)", shown), shown
    assert re.search(r"Python cannot exit .*: mine\.", shown), "the pool and kazoo's handler do not keep it"
    assert shown.splitlines()[-1].startswith("4 failed, 3 passed, 3 errors in "), shown


def test_a_run_that_does_not_use_it_imports_nearly_nothing_and_keeps_its_own_fixture(project):
    project.write(
        conftest="""
        import pytest

        @pytest.fixture
        def zookeeper():
            return "the user's own"
        """,
        test_it="""
        import sys, pytest

        @pytest.mark.zookeeper
        def test_it(zookeeper):
            assert zookeeper == "the user's own"
            ours = {name.rpartition(".")[2] for name in sys.modules if name.startswith("consensus_lab")}
            assert ours == {"consensus_lab", "zookeeper", "testing", "plugin", "unpatched"}

        def test_our_modules_are_not_compiled_anew_as_test_code():
            from consensus_lab.zookeeper.wire import numbers

            assert type(numbers.__loader__).__name__ == "SourceFileLoader"
        """,
    )
    imported_before = "import sys, consensus_lab, pytest; pytest.main(sys.argv[1:])"
    shown = project.run(sys.executable, "-c", imported_before, *PYTEST[4:])
    assert shown.splitlines()[-1].startswith("2 passed in "), shown


STUCK = """
import os, sys, pytest
from consensus_lab.zookeeper.testing import server

def test_stuck({fixture}):
    {faults}
    forked = os.fork()
    if forked:
        print("stuck", forked, flush=True)
    else:
        os.setsid()
    os.read(0, 1)
    os._exit(0)
"""


@pytest.mark.soak(
    in_ci=["kill -9", "kill -9 without a server"], covering="an end without any cleanup, for both fixtures"
)
@pytest.mark.parametrize(
    ("end", "fixture", "faults"),
    [
        (signal.SIGKILL, "zookeeper_ensemble", "zookeeper_ensemble.kill(1); zookeeper_ensemble.pause(2)"),
        (signal.SIGKILL, "zookeeper", "zookeeper.kill()"),
        (signal.SIGINT, "zookeeper", "zookeeper.pause(); never_closed = server()"),
    ],
    ids=["kill -9", "kill -9 without a server", "Ctrl-C"],
)
def test_nothing_stays_behind_even_while_a_forked_process_lives_on(project, end, fixture, faults):
    project.write(test_it=STUCK.format(fixture=fixture, faults=faults))
    with project.start(*PYTEST, "-s", "-W", "ignore::DeprecationWarning") as run:
        line = run.stdout.readline()
        assert line.startswith("stuck"), line + run.communicate()[0]
        forked = psutil.Process(int(line.split()[1]))
        until(lambda: os.getsid(forked.pid) == forked.pid)
        started = set(psutil.Process(run.pid).children(recursive=True)) - {forked}
        assert started
        assert project.folders_left()
        os.killpg(run.pid, end)  # as a terminal does it
        run.wait(PATIENCE)
        until(lambda: not any(map(lives, psutil.wait_procs(started, 0.02)[1])))
        assert project.folders_left() == []
        assert lives(forked)


def lives(process):
    with suppress(psutil.NoSuchProcess):
        return process.status() != psutil.STATUS_ZOMBIE
    return False


WITHOUT_PYTEST = """
import subprocess, sys
subprocess.CREATE_NEW_PROCESS_GROUP = 0  # the imitation of Windows leaves this module as it is
from kazoo.client import KazooClient
from consensus_lab.zookeeper.testing import server

with server() as zookeeper:
    zookeeper.reset(new_ports=True)
    client = KazooClient(zookeeper.hosts, timeout=120)
    client.start(120)
    client.create("/kept")
    assert "zk_znode_count" in client.command(b"mntr") and "os.memory.max" in client.command(b"envi")
    client.stop()
    client.close()
    zookeeper.restart()
    client.start(120)
    assert client.exists("/kept")
    client.stop()
    client.close()
assert "pytest" not in sys.modules
print("one server works")
"""


@pytest.mark.parametrize("system", ["windows", "macos"])
def test_a_server_runs_on_other_systems_and_without_pytest(project, system):
    project.variables["PYTHONPATH"] += f"{os.pathsep}{REPO / 'tests' / 'compatibility' / system}"
    shown = project.run(sys.executable, "-W", "error", "-c", WITHOUT_PYTEST)
    assert shown == "one server works\n"
    assert project.folders_left() == []


def test_a_failure_under_a_mock_is_reported_and_the_next_test_runs(project):
    project.write(
        test_it="""
        def test_json(zookeeper, monkeypatch):
            zookeeper.advance_time(5)
            monkeypatch.setattr("json.loads", lambda *given: {"name": "x"})
            assert 1 == 2

        def test_files(zookeeper, monkeypatch):
            real = type(zookeeper._processes.log).open
            fake = lambda path, *given, **named: 1 / 0 if path.name == "log.txt" else real(path, *given, **named)
            monkeypatch.setattr("pathlib.Path.open", fake)
            assert 1 == 2

        def test_anything_else(zookeeper, monkeypatch):
            monkeypatch.setattr(type(zookeeper), "log", property(lambda self: 1 / 0))
            assert 1 == 2

        def test_next(zookeeper, monkeypatch):
            monkeypatch.setattr("os.getpid", lambda: 7)
            zookeeper.lose_next_answer()
            assert zookeeper._unused_faults()

        def test_without_a_server(monkeypatch):
            monkeypatch.setattr("pathlib.Path.unlink", lambda *given, **named: None)
        """
    )
    output = project.run(*PYTEST)
    assert "3 failed, 2 passed" in output, output
    assert "FAULT advance_time(5)" in output
    assert output.count("The log could not be read") == 1


PLUGIN = "consensus_lab.zookeeper.testing.plugin"


@pytest.mark.parametrize(
    ("plugins", "options", "has_fixtures"),
    [([PLUGIN], [], True), ([], ["-p", PLUGIN], True), ([], ["-p", "no:consensus-lab"], False)],
    ids=["in pytest_plugins", "with -p", "disabled"],
)
def test_a_project_may_name_the_plugin(project: Project, plugins: list[str], options: list[str], has_fixtures: bool):
    project.write(conftest=f"pytest_plugins = {plugins}")
    listing = project.run(*PYTEST, *options, "--fixtures")
    assert "tmp_path" in listing
    assert ("zookeeper_ensemble" in listing) == has_fixtures
