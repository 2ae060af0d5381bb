"""A node knows whether its data may be watched, so that a write of any other asks no table of watches."""

from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, AccessList
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.watches import Mode
from consensus_lab.zookeeper.wire.opcodes import EventType

PATHS = ("/", "/a", "/a/b", "/c")


class Client:
    """A watcher that remembers what changed."""

    def __init__(self) -> None:
        self.changed: list[str] = []

    def notify(self, event: EventType, path: str, zxid: int, acl: AccessList | None) -> None:
        if event is EventType.NodeDataChanged:
            self.changed.append(path)


class Play:
    """A tree and one watcher, and who must be told of what by the watches that were set and have not fired."""

    def __init__(self) -> None:
        self.tree = DataTree()
        self.client = Client()
        self.zxid = 0

    def take(self, step: tuple[str, str, Mode]) -> None:
        what, path, mode = step
        self.zxid += 1
        there, parent = path in self.tree.nodes, path.rpartition("/")[0]
        if what == "watch":
            self.tree.watch_data(path, self.client, mode)
        elif what == "unwatch":
            self.tree.data_watches.remove(path, self.client, mode)
        elif what == "create" and not there and parent in self.tree.nodes:
            self.tree.create(path, b"", OPEN_ACL_UNSAFE, 0, -1, self.zxid, 0)
        elif what == "delete" and there and path != "/" and not self.tree.nodes[path].children:
            self.tree.delete(path, self.zxid)
        elif what == "write" and there:
            self.write(path)

    def write(self, path: str) -> None:
        """Change a node's data, and compare who is told with what the table of watches says."""
        watches, self.client.changed = self.tree.data_watches, []
        below = any(
            watches.watching(above, self.client, Mode.RECURSIVE)
            for above in PATHS
            if above == "/" or path == above or path.startswith(f"{above}/")
        )
        wanted = [path] if below or watches.watching(path, self.client) else []
        self.tree.set_data(path, b"x", 1, self.zxid, 0)
        assert self.client.changed == wanted


STEPS = st.tuples(
    st.sampled_from(["watch", "unwatch", "create", "delete", "write", "write"]),
    st.sampled_from(PATHS),
    st.sampled_from(list(Mode)),
)


@given(st.lists(STEPS, max_size=40))
def test_a_data_watch_gets_an_event_whenever_it_was_set(steps: list[tuple[str, str, Mode]]) -> None:
    play = Play()
    for step in steps:
        play.take(step)


def test_a_node_is_not_watched_after_its_only_watch_has_fired() -> None:
    play = Play()
    for what in ("watch", "create", "watch"):
        play.take((what, "/a", Mode.STANDARD))
    assert play.tree.nodes["/a"].watched
    play.write("/a")
    assert not play.tree.nodes["/a"].watched


def test_a_node_that_was_watched_for_good_before_it_was_there_is_watched_from_its_creation_on() -> None:
    play = Play()
    play.take(("watch", "/a", Mode.PERSISTENT))
    play.take(("create", "/a", Mode.STANDARD))
    assert play.tree.nodes["/a"].watched
