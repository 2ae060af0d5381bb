"""A server that loads a snapshot goes on exactly like one that has applied every entry."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.protocols.replicated_log import Deliver, Install
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.on_log import commands
from consensus_lab.zookeeper.on_log.commands import BrokenLog, DeliveredLog
from consensus_lab.zookeeper.on_log.server import LogServer
from consensus_lab.zookeeper.on_log.snapshots import ENTRY_OVERHEAD, SnapshotSchedule, unpack_state
from consensus_lab.zookeeper.wire.opcodes import PING_XID, CreateMode, OpCode
from tests.zookeeper.on_log.test_log_server import OnLog, three
from tests.zookeeper.quorum.test_commit_processor import ASKED
from tests.zookeeper.service import Client


def loaded(state: bytes, index: int, like: OnLog) -> LogServer:
    database, progress = unpack_state(Install(index, state), DataTree())
    server = LogServer(database, like.settings, origin=99)
    server.resume(progress)
    return server


def facts_of(server: LogServer) -> tuple[object, ...]:
    """A server's state, with each ACL in place of its number, which is private to the server."""
    tree = server.database.tree
    nodes = [(path, node.data, node.encoded_stat(), tree.acls.lists.get(node.acl)) for path, node in tree.in_order()]
    _, progress = unpack_state(Install(server.log.index, server.state()), DataTree())
    return nodes, tree.digest, tree.last_processed_zxid, server.database.sessions, progress


def assert_every_snapshot_leads_to_the_same_end(original: OnLog, every: int = 1) -> None:
    """Apply the log again, and at each index go on from a snapshot, too."""
    entries = [Deliver(index, command) for index, command in enumerate(original.entries, 1)]
    replaying = OnLog([], []).server
    replaying.origin = 98
    for entry in entries:
        replaying.deliver(entry, original.now)
        if entry.index % every == 0:
            resumed = loaded(replaying.state(), entry.index, original)
            for later in entries[entry.index :]:
                resumed.deliver(later, original.now)
            assert facts_of(resumed) == facts_of(original.server), f"the snapshot at index {entry.index}"


@pytest.mark.long
@given(st.lists(st.tuples(st.integers(0, 1), st.lists(ASKED, max_size=6)), max_size=3))
def test_any_writes_and_their_duplicates_have_the_same_effect_after_a_snapshot(turns) -> None:
    servers = three()
    clients = [service.client() for service in servers[:2]]
    for number, asked in turns:
        clients[number].send_all(*asked)
    assert_every_snapshot_leads_to_the_same_end(servers[0], every=2)


@pytest.mark.long
def test_sessions_move_and_expire_and_containers_go_at_the_same_index_after_a_snapshot() -> None:
    one, two, _ = three()
    silent = [one.client(timeout=timeout) for timeout in (6000, 4000, 4000)]
    for number, client in enumerate(silent):
        client.create(f"/silent{number}", flags=CreateMode.EPHEMERAL)
    first = one.client()
    for path in ("/box", "/crate"):
        first.create(path, flags=CreateMode.CONTAINER)
        first.create(f"{path}/item")
        first.delete(f"{path}/item")
    moved = Client(two)
    moved.greet(session_id=first.session_id, password=first.password)
    for _ in range(125):  # a container is deleted after a minute
        two.elapsed += 500
        moved.ask(OpCode.ping, xid=PING_XID)
    moved.create("/moved")
    two.client().create("/late", flags=CreateMode.EPHEMERAL)
    assert sorted(one.tree.nodes["/"].children) == ["/late", "/moved", "/zookeeper"]
    assert_every_snapshot_leads_to_the_same_end(one, every=23)


@pytest.mark.parametrize(("cut", "index_shift"), [(1, 0), (0, 1)], ids=["cut short", "at another index"])
def test_a_state_that_nobody_has_had_is_noticed(cut: int, index_shift: int) -> None:
    one, *_ = three()
    one.client()
    state = one.server.state()
    with pytest.raises(BrokenLog, match="that no server has had there"):
        loaded(state[: len(state) - cut], one.server.log.index + index_shift, one)


def test_another_log_is_noticed_right_after_a_snapshot() -> None:
    one, two, _ = three()
    one.server.deliver(Deliver(1, one.command()), one.now)
    two.server.deliver(Deliver(1, two.command()), two.now)
    with pytest.raises(BrokenLog, match="different commands at one index"):
        loaded(one.server.state(), 1, one).deliver(Deliver(2, two.command()), one.now)


def test_a_command_from_before_the_kept_checksums_is_taken(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(commands, "KEPT_CHECKSUMS", 3)
    log = DeliveredLog()
    old_command = log.next_of(origin=1, wall=0, steps=[])
    for index in range(1, 10):
        log.take(Deliver(index, None))
    assert log.take(Deliver(10, old_command)) is not None
    assert len(log._checksums) == 3


def test_a_snapshot_is_due_after_the_limit_or_after_as_many_bytes_as_the_last_one_has() -> None:
    schedule = SnapshotSchedule(limit=3 * ENTRY_OVERHEAD)

    def entries_until_due(state: bytes, command: bytes | None) -> int:
        schedule.note_snapshot(state)
        count = 0
        while not schedule.is_due:
            schedule.note_entry(command)
            count += 1
        return count

    large = bytes(10 * ENTRY_OVERHEAD)
    assert [entries_until_due(b"", None), entries_until_due(b"", large), entries_until_due(large, None)] == [3, 1, 10]
