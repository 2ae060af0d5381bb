"""A rule that passes its step runs in a real server, because its callers handle what its task doesn't mention."""

import inspect
import textwrap
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.course.steps.methods import with_method
from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.zookeeper.core.acl import SUPER
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_node import CONTAINER_OWNER
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.own_parts import OwnParts
from consensus_lab.zookeeper.quorum.learning_server import LearnerSessionTracker
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.teaching.own_server.parts import RULES
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.numbers import MAX_INT
from consensus_lab.zookeeper.wire.opcodes import AddWatchMode, CreateMode, EventType, OpCode
from consensus_lab.zookeeper.wire.records import (
    CloseSessionTxn,
    CreateRequest,
    ExistsRequest,
    SetACLRequest,
    SetDataRequest,
    Stat,
)
from tests.zookeeper import literal_answers as literal
from tests.zookeeper.literal_answers import LITERAL_ANSWERS, solution
from tests.zookeeper.service import Client, Service, check


@pytest.mark.long
@pytest.mark.soak(in_ci=["AppliesOneByOne"], covering="one answer, whose step is quick to grade")
@pytest.mark.parametrize("answer", LITERAL_ANSWERS)
def test_a_literal_answer_passes_its_step(answer: type) -> None:
    rules = [rule for rule in RULES if rule.name in vars(answer)]
    lesson, exercise = find_lesson(rules[0].lesson), rules[0].exercise
    # The solution supplies a rule of this exercise that the answer lacks.
    classes = {rule.name: solution(rule.name) for rule in RULES if rule.exercise == exercise}
    classes |= {rule.name: answer for rule in rules}
    methods = [textwrap.dedent(inspect.getsource(vars(kind)[name])) for name, kind in classes.items()]
    text = "from typing import Any\n" + with_method(lesson.read(SOLUTIONS), lesson, exercise, "\n".join(methods))
    assert grade_text(lesson, text, only=exercise).passed == (exercise,)


@pytest.mark.long
@pytest.mark.soak(in_ci=["an empty log"], covering="the case that every new ensemble meets")
@pytest.mark.parametrize(
    ("follower_epoch", "own_zxid"),
    [
        pytest.param("ack.current_epoch", "self.history.log[-1].zxid", id="an empty log"),
        pytest.param("max(ack.current_epoch, ack.zxid.epoch)", "self.history.last_processed", id="a later zxid"),
    ],
)
def test_a_leader_that_misjudges_an_unusual_log_loses_points(follower_epoch: str, own_zxid: str) -> None:
    lesson, exercise = find_lesson("06_zab"), "ComparingLeader"
    method = f"def is_ahead(self, ack):\n    return ({follower_epoch}, ack.zxid) > (self.current_epoch, {own_zxid})"
    report = grade_text(lesson, with_method(lesson.read(SOLUTIONS), lesson, exercise, method), only=exercise)
    assert not report.passed
    assert 0 < report.score < report.max_score


def service_with(answer: type, **settings: Any) -> Service:
    service = Service(Settings(**settings))
    OwnParts([answer]).put_into_server(service.server)
    return service


# -- watches -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("also_once", [False, True])
@pytest.mark.parametrize("answer", [literal.NotifiesTwoModes, literal.KeepsOnlyPersistentWatches])
def test_a_recursive_watch_reports_every_change_of_its_own_node(answer: type, also_once: bool) -> None:
    service = service_with(answer)
    writer, watcher = service.client(), service.client()
    writer.create("/app")
    watcher.add_watch("/app", AddWatchMode.PERSISTENT_RECURSIVE)
    table = service.tree.data_watches
    modes_before = dict(table.by_path["/app"])
    watcher.exists("/app", watch=also_once)
    for data in b"1", b"2":
        writer.set_data("/app", data)
    assert watcher.events() == [(EventType.NodeDataChanged, "/app")] * 2
    assert (table.by_path["/app"], table.recursive) == (modes_before, 1)


def test_real_watchers_can_be_sorted_like_the_names_in_the_steps() -> None:
    service = service_with(literal.SortsTheWatchers)
    watchers = [service.client(), service.client()]
    for watcher in watchers:
        watcher.add_watch("/", AddWatchMode.PERSISTENT_RECURSIVE)
    service.client().create("/a")
    assert [watcher.events() for watcher in watchers] == [[(EventType.NodeCreated, "/a")]] * 2


# -- the disk ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("answer", [literal.AppliesOneByOne, literal.TakesAllAndThenApplies])
def test_a_client_that_reconnects_between_two_writes_sees_the_first_and_delays_none(answer: type) -> None:
    service = service_with(answer)
    writer, before = service.client(), service.client()
    service.slow = True
    writer.send(OpCode.create, CreateRequest("/first", b"", OPEN_ACL_UNSAFE, 0))
    after = Client(service)
    after.greet(session_id=before.session_id, password=before.password)
    after.send(OpCode.exists, ExistsRequest("/first", False))
    writer.send(OpCode.create, CreateRequest("/second", b"", OPEN_ACL_UNSAFE, 0))
    assert after.replies() == []
    service.sync()
    assert [reply.error for reply in (*writer.replies(), *after.replies())] == [Code.OK] * 3


def test_a_slow_disk_does_not_overflow_the_stack_of_a_recursive_rule() -> None:
    service = service_with(literal.AppliesRecursively)
    writer = service.client()
    service.slow = True
    for _ in range(1500):
        writer.send(OpCode.set_data, SetDataRequest("/", b"", -1))  # Each is a batch of its own.
    service.sync(1400)
    assert len(writer.replies()) == 1400


def test_the_logs_after_a_zxid_begin_with_the_one_that_holds_it(tmp_path: Path) -> None:
    """A server truncates its log there, and searches there for a learner's last transaction."""
    for name in "log.1", "log.5", "log.9":
        (tmp_path / name).touch()
    usual = DataDir(tmp_path, tmp_path)
    own = DataDir(tmp_path, tmp_path, literal.LeavesOutEveryOldLog)
    assert [own.logs_after(zxid) for zxid in range(11)] == [usual.logs_after(zxid) for zxid in range(11)]


# -- the request path --------------------------------------------------------------------------------------------------


def test_a_client_that_reads_faster_than_it_receives_has_to_wait() -> None:
    service = service_with(solution("answer_in_turn"))
    client = service.client()
    client.send_all(*[(OpCode.exists, ExistsRequest("/", False))] * 300)
    assert client.connection.full
    service.receive(client, b"")
    assert len(client.replies()) == 300


# -- the tree ----------------------------------------------------------------------------------------------------------


def test_the_superuser_and_an_empty_acl_need_no_entry() -> None:
    service = service_with(solution("grants"))
    client = service.client()
    client.create("/notice", acl=READ_ACL_UNSAFE)
    assert client.set_data("/notice", b"").error == Code.NOAUTH
    assert service.client(ids=(SUPER,)).set_data("/notice", b"").error == Code.OK
    service.tree.set_acl("/zookeeper", (), 0)  # Old data may have such a node.
    assert client.get_data("/zookeeper").error == Code.OK


def test_a_version_overflows_as_in_java() -> None:
    service = Service()
    node = service.tree.nodes["/"]
    node.version = node.aversion = MAX_INT
    OwnParts([solution("next_version")]).put_into_server(service.server)
    client = service.client()
    assert client.multi(check("/", MAX_INT)) == [(OpCode.check, Code.OK, b"")]
    client.set_data("/", b"")
    stat = client.ask(OpCode.set_acl, SetACLRequest("/", OPEN_ACL_UNSAFE, -1)).read(Stat)
    assert (stat.version, stat.aversion) == (-MAX_INT - 1, -MAX_INT - 1)


# -- sessions ----------------------------------------------------------------------------------------------------------


def owner_of_two_nodes(service: Service) -> Client:
    client = service.client()
    for path in "/a", "/b":
        client.create(path, flags=CreateMode.EPHEMERAL)
    return client


@pytest.mark.parametrize("logged", [None, ("/b",), ("/gone", "/a", "/b")], ids=["none", "too few", "in a replay"])
def test_a_session_takes_its_nodes_along_whichever_the_log_names(logged: tuple[str, ...] | None) -> None:
    service = service_with(literal.DeletesTheGivenPaths)
    owner = owner_of_two_nodes(service)
    txn = logged and CloseSessionTxn(logged)
    service.server.database.apply(owner.session_id, 9, 0, OpCode.close_session, txn)
    assert (service.tree.nodes["/"].child_names(), service.tree.ephemerals) == (["zookeeper"], {})


def test_the_nodes_of_an_unknown_session_are_deleted_at_the_start() -> None:
    service = service_with(literal.DeletesTheGivenPaths)
    owner_of_two_nodes(service)
    service.server.database.sessions.clear()
    service.server.database.delete_orphaned_ephemerals()
    assert service.tree.nodes["/"].child_names() == ["zookeeper"]


@pytest.mark.parametrize("server_id", [128, 1000])
def test_any_server_gives_out_ids_that_fit_and_mark_no_container(server_id: int) -> None:
    session = literal.TracksInItsOwnWay(2000, server_id, now=0).create(4000, now=0)
    assert CONTAINER_OWNER < session.id < 2**63


def test_a_local_session_at_a_follower_stays_alive() -> None:
    tracker = LearnerSessionTracker(2000, 1, now=0)
    OwnParts([literal.TracksInItsOwnWay]).put_into([tracker])
    session = tracker.create(4000, now=0, local=True)
    tracker.touch(session.id, 4000, now=3000)
    assert list(tracker.expired(6000)) == []
