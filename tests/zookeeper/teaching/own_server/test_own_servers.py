"""Real servers call a learner's rules, and their clients notice a wrong one."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

import pytest
from kazoo.exceptions import NoAuthError, NoNodeError

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import Work, session
from consensus_lab.zookeeper.teaching.exercises.servers.real_ensemble import EnsembleFaults
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import Failed
from consensus_lab.zookeeper.teaching.own_server.parts import PARTS, RULES
from consensus_lab.zookeeper.teaching.own_server.written import rules_in
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed_request
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.patience import until
from tests.zookeeper.serve.wire import NEW_SESSION, Wire
from tests.zookeeper.teaching.own_server.learner import SOLUTION_FILES, line_with, solved, write

pytestmark = pytest.mark.long

CONTAINER = 4  # a mode of create
RECURSIVE = 1  # a mode of addWatch


class Servers(LocalEnsemble):
    settings = (*LocalEnsemble.settings, "znode.container.checkIntervalMs=200")

    @property
    def faults(self) -> EnsembleFaults:
        return EnsembleFaults(list(self.servers.values()), Work(self.connect_string))

    @contextmanager
    def client(self, sid: int = 1):
        with session(f"127.0.0.1:{self.servers[sid].port}") as (client, _):
            yield client


@contextmanager
def running(folder: Path, places: list[Path], size: int) -> Iterator[Servers]:
    ensemble = Servers(folder, size)
    ensemble.use_rules(rules_in(places).sources)
    ensemble.prepare()
    try:
        ensemble.start()
        for server in ensemble.servers.values():
            server.ask("state")  # It answers when it has started.
        yield ensemble
    finally:
        ensemble.kill()


def with_own_attributes(folder: Path) -> list[Path]:
    """The solutions, each with a list of its own: in a field if it is a node's, and otherwise as the grader advises."""
    for rule in RULES:
        name = f"seen_by_{rule.name}"
        if rule.lesson in ("05_election", "06_zab"):
            solved(folder, rule, f"{name}: list = field(default_factory=list)\n", f"self.{name}.clear()", "@dataclass")
        else:
            solved(folder, rule, first_line=f'if not hasattr(self, "{name}"): self.{name} = []')
    assert rules_in([folder]).classes()
    return [folder]


@pytest.mark.soak(in_ci=["plain"], covering="the solutions as they are")
@pytest.mark.parametrize("answers", ["plain", "with-attributes"])
def test_one_run_of_an_ensemble_calls_all_32_rules(tmp_path: Path, answers: str):
    places = SOLUTION_FILES if answers == "plain" else with_own_attributes(tmp_path / "work")
    with running(tmp_path, places, size=3) as ensemble:
        faults = ensemble.faults
        leader = faults.await_leader("at the beginning")
        follower = next(server for server in ensemble.servers.values() if server is not leader)
        with Wire(leader.port) as first:
            opened = first.connect()
            first.call(OpCode.create_container, r.CreateRequest("/box", b"", OPEN_ACL_UNSAFE, CONTAINER))
        with Wire(follower.port) as moved, ensemble.client(follower.sid) as client:
            moved.connect(replace(NEW_SESSION, session_id=opened.session_id, passwd=opened.passwd))
            moved.call(OpCode.set_watches, r.SetWatches(0, ("/box",), (), ()))
            moved.call(OpCode.add_watch, r.AddWatchRequest("/box", RECURSIVE))
            path = client.create("/box/n", ephemeral=True, sequence=True)
            with client.transaction() as writes:
                writes.set_data(path, b"new", version=0)
            assert client.get("/box/n0000000000")[0] == b"new"
        with ensemble.client(leader.sid) as client:
            until(lambda: not client.exists("/box"))
        faults.returning_leader(faults.lonely_leader())
        before_the_kill = ensemble.rule_calls()
    calls = ensemble.rule_calls()
    assert [rule.name for rule in RULES if not calls[rule.name]] == []
    assert calls >= before_the_kill


# -- what a client sees of a wrong rule: each function returns whether the servers behave properly ---------------------


def elects_the_largest_number(ensemble: Servers) -> bool:
    ensemble.faults.await_leader("at the beginning")
    with ensemble.client(2) as client:
        return "Mode: leader" in client.command(b"srvr")


def confirms_nothing_alone(ensemble: Servers) -> bool:
    try:
        ensemble.faults.lonely_leader()
    except Failed as failure:
        if "acknowledged a write" not in str(failure):
            raise
        return False
    return True


def reads_its_own_write(ensemble: Servers) -> bool:
    create = framed_request(1, OpCode.create, encode(r.CreateRequest("/a", b"", OPEN_ACL_UNSAFE, 0)))
    read = framed_request(2, OpCode.exists, encode(r.ExistsRequest("/a", False)))
    with Wire(ensemble.servers[1].port) as wire:
        wire.connect()
        wire.socket.sendall(create + read)
        return [wire.reply()[0].err for _ in range(2)] == [Code.OK, Code.OK]


def counts_versions(ensemble: Servers) -> bool:
    with ensemble.client() as client:
        client.create("/a")
        return [client.set("/a", b"").version for _ in range(3)] == [1, 2, 3]


def lets_anyone_read(ensemble: Servers) -> bool:
    with ensemble.client() as client, suppress(NoAuthError):
        return client.get(client.create("/a", b"open"))[0] == b"open"
    return False


def deletes_ephemeral_nodes(ensemble: Servers) -> bool:
    with ensemble.client() as client:
        client.create("/a", ephemeral=True)
    with ensemble.client() as client:
        return not client.exists("/a")


def tells_a_watcher(ensemble: Servers) -> bool:
    with Wire(ensemble.servers[1].port) as wire:
        wire.connect()
        wire.call(OpCode.exists, r.ExistsRequest("/a", True))
        wire.call(OpCode.create, r.CreateRequest("/a", b"", OPEN_ACL_UNSAFE, 0))
        return bool(wire.events)


def recovers_a_write(ensemble: Servers) -> bool:
    with ensemble.client() as client:
        client.set(client.create("/a"), b"hot")
    ensemble.kill()
    ensemble.start()
    with ensemble.client() as client, suppress(NoNodeError):
        return client.get("/a")[0] == b"hot"
    return False


WRONG = {
    "succeeds": ("new, old", "return new.sid < old.sid", elects_the_largest_number),
    "may_commit": ("zxid", "return zxid == min(self.outstanding)", confirms_nothing_alone),
    # Without `return`, this would be its step's starting code, which counts as unwritten.
    "answer_in_turn": ("read, xid, data", "return read(self, xid, data, 0, len(data))", reads_its_own_write),
    "next_version": ("current, expected", "return 1", counts_versions),
    "grants": ("acl, perms, ids", "return perms != 1", lets_anyone_read),
    "close_session": ("session_id, paths, zxid", "pass", deletes_ephemeral_nodes),
    "concerned": ("path", "return []", tells_a_watcher),
    "write_buffer": ("value", "super().write_buffer(value.replace(b'hot', b'not'))", recovers_a_write),
}
"""The parameters and the body of a wrong rule, and the experiment that shows it."""
assert all(any(rule.name in WRONG for rule in part.rules) for part in PARTS)


@pytest.mark.soak(
    in_ci=["answer_in_turn-wrong", "next_version-wrong", "grants-wrong", "write_buffer-wrong"],
    covering="each rule that a fast path would bypass",
)
@pytest.mark.parametrize("version", ["wrong", "right"])
@pytest.mark.parametrize("rule", WRONG)
def test_a_wrong_rule_in_any_part_changes_what_a_client_sees(tmp_path: Path, rule: str, version: str):
    parameters, body, behaves_properly = WRONG[rule]
    write(tmp_path, rule, f"def {rule}(self, {parameters}):\n    {body}\n" if version == "wrong" else "")
    with running(tmp_path / "servers", [tmp_path], size=2 if rule in ("succeeds", "may_commit") else 1) as ensemble:
        assert behaves_properly(ensemble) == (version == "right")


FAILURES = {
    "raises": ("return mistake", "rule touch raised NameError"),
    "loops": ("while 'mistake': self.first_id(1, 1)", "rule touch was stopped"),
    "exits": ("raise SystemExit('mistake')", "rule touch raised SystemExit"),
}


@pytest.mark.soak(in_ci=["loops"], covering="the time limit, in a rule that calls another rule")
@pytest.mark.parametrize("failure", FAILURES)
def test_a_failing_rule_ends_its_process_and_is_named_with_its_line(tmp_path: Path, failure: str):
    body, told = FAILURES[failure]
    methods = f"def first_id(self, server_id, now):\n    return 7\ndef touch(self, id, timeout, now):\n    {body}\n"
    book = write(tmp_path, "touch", methods)
    with running(tmp_path / "servers", [tmp_path], size=1) as ensemble:
        server = ensemble.servers[1]
        with Wire(server.port) as wire:
            wire.connect()
            wire.send(OpCode.exists, r.ExistsRequest("/a", False))
            until(lambda: server.has_failed)
    assert told in server.last_line()
    assert server.last_line().endswith(f"({book.exercise}, line {line_with('mistake', book)})")
    assert "Traceback" not in server.log.read_text("utf-8")
    assert ensemble.rule_calls()["touch"] == 1
