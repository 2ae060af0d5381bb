"""Watches: once, always, and of all below."""

import pytest

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, AccessList
from consensus_lab.zookeeper.core.watches import Mode, WatchManager
from consensus_lab.zookeeper.wire.opcodes import EventType

CREATED, DELETED, CHANGED = EventType.NodeCreated, EventType.NodeDeleted, EventType.NodeDataChanged


class Client:
    """A watcher that remembers what it was told."""

    def __init__(self) -> None:
        self.events: list[tuple[EventType, str, int]] = []

    def notify(self, event: EventType, path: str, zxid: int, acl: AccessList | None) -> None:
        self.events.append((event, path, zxid))


@pytest.fixture
def watches() -> WatchManager:
    return WatchManager()


@pytest.fixture
def client() -> Client:
    return Client()


def fire(watches: WatchManager, event: EventType, path: str, zxid: int = 7) -> None:
    watches.trigger(event, path, zxid, OPEN_ACL_UNSAFE)


def test_a_standard_watch_fires_once(watches: WatchManager, client: Client) -> None:
    watches.add("/a", client)
    fire(watches, CHANGED, "/a", 7)
    fire(watches, CHANGED, "/a", 8)
    assert client.events == [(CHANGED, "/a", 7)]
    assert not watches.by_path


def test_a_connection_has_at_most_one_standard_watch_for_each_path(watches: WatchManager, client: Client) -> None:
    watches.add("/a", client)
    watches.add("/a", client)
    assert len(watches) == 1
    fire(watches, CHANGED, "/a")
    assert len(client.events) == 1


def test_a_persistent_watch_stays(watches: WatchManager, client: Client) -> None:
    watches.add("/a", client, Mode.PERSISTENT)
    fire(watches, CHANGED, "/a", 7)
    fire(watches, DELETED, "/a", 8)
    fire(watches, CREATED, "/a/b", 9)
    assert client.events == [(CHANGED, "/a", 7), (DELETED, "/a", 8)]


def test_a_recursive_watch_fires_for_the_node_and_all_its_descendants(watches: WatchManager, client: Client) -> None:
    watches.add("/a", client, Mode.RECURSIVE)
    for path in ("/a", "/a/b", "/a/b/c", "/ab", "/"):
        fire(watches, CREATED, path)
    assert [path for _, path, _ in client.events] == ["/a", "/a/b", "/a/b/c"]


def test_a_recursive_watch_of_the_root_gets_all_events(watches: WatchManager, client: Client) -> None:
    watches.add("/", client, Mode.RECURSIVE)
    fire(watches, CREATED, "/a/b")
    assert len(client.events) == 1


def test_modes_coexist_on_a_path_and_one_change_is_one_event(watches: WatchManager, client: Client) -> None:
    for mode in Mode:
        watches.add("/a", client, mode)
    fire(watches, CHANGED, "/a")
    assert len(client.events) == 1
    assert not watches.watching("/a", client, Mode.STANDARD)
    assert watches.watching("/a", client, Mode.PERSISTENT)
    assert watches.watching("/a", client, Mode.RECURSIVE)


def test_a_watcher_gets_each_event_only_once(watches: WatchManager, client: Client) -> None:
    other = Client()
    watches.add("/a", client)
    watches.add("/a", other)
    watches.trigger(DELETED, "/a", 7, None, told=[client])
    assert client.events == []
    assert other.events == [(DELETED, "/a", 7)]


def test_one_mode_is_removed_and_the_others_stay(watches: WatchManager, client: Client) -> None:
    watches.add("/a", client)
    watches.add("/a", client, Mode.PERSISTENT)
    assert watches.remove("/a", client, Mode.STANDARD)
    assert not watches.remove("/a", client, Mode.STANDARD)
    assert watches.watching("/a", client)
    assert watches.remove("/a", client)
    assert not watches.watching("/a", client)
    assert not watches.remove("/a", client)


def test_a_removed_watcher_has_no_watches_left(watches: WatchManager, client: Client) -> None:
    other = Client()
    for path in ("/a", "/b"):
        watches.add(path, client)
        watches.add(path, client, Mode.RECURSIVE)
    watches.add("/b", other)
    watches.forget(client)
    assert watches.summary() == (1, 1, 1)
    assert watches.recursive == 0
    watches.forget(client)


def test_ancestors_are_skipped_without_a_recursive_watch(watches: WatchManager, client: Client) -> None:
    watches.add("/a", client, Mode.RECURSIVE)
    watches.add("/a", client, Mode.RECURSIVE)
    assert watches.recursive == 1
    watches.remove("/a", client, Mode.RECURSIVE)
    assert watches.recursive == 0
