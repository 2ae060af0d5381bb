"""The tests for this lesson. You can read them, but you don't need to change them.

A script describes a run, with one step per line. In a script, clients send requests to
the real ZooKeeper server, with your class replacing one component of the server or the
client.

A function that takes the parameter `trial` specifies what a rule must do. `keeps` runs
that function on many generated cases and reports the smallest case that fails.

`withstands` runs your recipe against an adversary. Before each request, the adversary
may let other clients write, drop the request or its reply, or expire the session. It
checks the outcome against a promise, which is a class that says what must be true, and
reports the smallest case that fails.
"""

from collections.abc import Iterable
from itertools import product
from types import NoneType

import pytest
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises import due, pools
from consensus_lab.grading.promises.judge import (
    THOUSANDS,
    keeps,
    keeps_in_each,
    works_off,
)
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.watch_manager import WatchKind
from consensus_lab.zookeeper.core.acl_cache import READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.watches import Mode
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import withstands
from consensus_lab.zookeeper.teaching.exercises.recipes.waiting import MissesNoChange
from consensus_lab.zookeeper.teaching.exercises.stories import WATCHED
from consensus_lab.zookeeper.teaching.exercises.tree_requirements import (
    CLIENTS,
    show_requests,
)
from consensus_lab.zookeeper.teaching.simulation.messages import (
    AddWatch,
    AddWatchMode,
    GetData,
    SetData,
)
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import EventType, OpCode

points = pytest.mark.points


class TestForecast:
    """One client watches a node, and another one writes to it.
    How many events are sent?
    """

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", WATCHED)
    def test_you_predict_the_number_of_events(self, exercise, name):
        foretold(exercise.Forecast(), WATCHED[name])


PATHS = ("/a", "/a/b", "/ab")
MOSTLY_A = ("/a", *PATHS)  # "/a" is drawn twice as often as each other path
MODES = (Mode.STANDARD, Mode.PERSISTENT)
WATCHES = pools.one_of(product(MOSTLY_A, CLIENTS, MODES))


def tells_each_watcher(trial, rounds):
    """A change is reported to all watchers, and ends only their one-time watches.

    In each round some watches are set, and then a node changes.
    """
    table = trial.kind()
    watches = set()  # each (path, client, mode) that must be in the table
    story = []  # if the case fails, the report offers a run with these requests
    show_requests(trial, story, PATHS)
    for added, changed in rounds:
        for path, client, mode in added:
            trial.step(
                "{client} sets a {mode} watch on {path}",
                client=client,
                mode=mode.name,
                path=path,
            )
            if mode is Mode.STANDARD:
                story.append((client, GetData(path, watch=True)))
            else:
                story.append((client, AddWatch(path, AddWatchMode.PERSISTENT)))
            table.add(path, client, mode)
            watches.add((path, client, mode))

        trial.step("{path} changes", path=changed)
        story.append(("c3", SetData(changed, b"new")))
        watchers = sorted({client for path, client, _ in watches if path == changed})
        judge_notified(trial, table.concerned(changed), required=watchers)

        watches -= {(changed, client, Mode.STANDARD) for client in CLIENTS}
        keeps_the_other_watches(trial, table, watches)


def judge_notified(trial, notified, required, optional=()):
    """The rule must return the `required` clients, and may add the `optional` ones."""
    trial.returns(notified, Iterable)
    notified = list(notified)
    for client in required:
        trial.require(
            client in notified,
            "it does not notify {client}, whose watch covers the changed node. That "
            "client may wait forever.",
            due.returns_with(client),
            client=client,
        )
    for client in notified:
        trial.require(
            client in required or client in optional,
            "it returned {other!r}, which does not watch this node.",
            due.returns_without(client),
            other=client,
            plainly=tr("Your server sends a needless event."),
            why=tr("{other!r} does not watch this node.", other=client),
        )


def keeps_the_other_watches(trial, table, watches):
    """Require that the table has exactly these triples of path, client and mode."""
    for path, client, mode in product(PATHS, CLIENTS, MODES):
        names = {"client": client, "mode": mode.name, "path": path}
        if (path, client, mode) in watches:
            trial.require(
                table.watching(path, client, mode),
                "it removed {client}'s {mode} watch on {path}, which must stay. That "
                "client would not be notified of the next change.",
                must="{client} keeps its {mode} watch on {path}",
                **names,
            )
        elif table.watching(path, client, mode):
            trial.fail(
                "{client}'s {mode} watch on {path} is still set. It would "
                "send an event that nobody wants.",
                must="{client}'s {mode} watch on {path} is removed",
                plainly=tr("Your server kept a watch that it should not have."),
                why=tr("It would send an event that nobody has asked for."),
                **names,
            )

    # The table can be read by watcher and by path. Neither may have a stale entry.
    pairs = set()
    for client, paths in table.by_watcher():
        pairs.update((path, client) for path in paths)
    expected_pairs = {(path, client) for path, client, _ in watches}
    expected_paths = {path for path, _, _ in watches}
    trial.require(
        pairs == expected_pairs and set(table.by_path) == expected_paths,
        "it leaves an entry without any watch in the table, and such entries would "
        "pile up. To remove a watch with its entries, call self.remove.",
        must="removes each used watch with self.remove, which leaves no empty entry",
    )


def tells_a_crowd(trial, count):
    """A change is reported to every watcher, even if there are thousands."""
    table = trial.kind()
    crowd = [f"c{number + 1}" for number in range(count)]
    trial.given("when {count} clients watch /a, and it changes", count=count)
    for client in crowd:
        table.add("/a", client, Mode.STANDARD)
    notified = set(table.concerned("/a"))
    for client in crowd:
        trial.require(
            client in notified,
            "it does not notify {client}, whose watch covers the changed node. That "
            "client may wait forever.",
            due.returns_with(client),
            client=client,
        )


class TestWatchTable:
    """A node has changed. Which clients does the server tell?"""

    @points(2, rubric="safety")
    def test_all_watchers_are_told_and_only_the_watches_for_one_event_end(
        self, exercise
    ):
        """All watchers are notified, and only the one-time watches are removed"""
        table = exercise.WatchTable
        one_round = pools.each(pools.some(WATCHES, most=8), pools.one_of(MOSTLY_A))
        keeps(table, tells_each_watcher, cases=60, rounds=pools.some(one_round, 1, 4))

        # Every sequence of up to three watches on /a is tried, in one round each.
        watches_on_a = list(product(["/a"], CLIENTS[:2], MODES))
        mixtures = pools.mixtures(watches_on_a, least=0)
        single_rounds = [[(added, "/a")] for added in mixtures]
        keeps_in_each(table, tells_each_watcher, rounds=single_rounds)

        works_off(table, tells_a_crowd, count=THOUSANDS)

    @points(1, rubric="safety")
    def test_each_watching_client_gets_one_event_for_two_writes(self, exercise):
        story = """
            submit c1 GetData('/config', watch=True)
            submit c2 GetData('/config', watch=True)
            run for 0.1 s
            submit c3 SetData('/config', data=b'1')
            submit c3 SetData('/config', data=b'2')
            run for 0.1 s
            expect c1.events = 1
            expect c2.events = 1
            expect c3.events = 0
        """
        script(clients(None, 3, nodes=("/config",), part=exercise.WatchTable), story)


class TestNewestFollower:
    """A client needs the newest configuration. How does it make sure
    that it misses no change?
    """

    @points(2, rubric="safety")
    def test_it_misses_no_change_and_waits_without_requests(self, exercise):
        """It misses no change, and waits without polling"""
        withstands(exercise.NewestFollower, MissesNoChange, faults=False)

    @points(2, rubric="progress")
    def test_it_misses_no_change_when_the_connection_breaks(self, exercise):
        withstands(exercise.NewestFollower, MissesNoChange)


WATCHING = {
    (OpCode.get_data, WatchKind.DATA): "GetData('/node', watch=True)",
    (OpCode.exists, WatchKind.DATA): "Exists('/node', watch=True)",
    (OpCode.get_children, WatchKind.CHILD): "GetChildren('/node', watch=True)",
    (OpCode.get_children2, WatchKind.CHILD): "",
    (OpCode.add_watch, WatchKind.PERSISTENT): "",
    (OpCode.add_watch, WatchKind.PERSISTENT_RECURSIVE): "",
}
"""Every request that can ask for a watch, and its text in a script, if it has one."""


def knows_the_servers_watch(trial, request):
    """For every error code, the client expects the watch that the server has set."""
    manager = trial.kind()
    type, asked = request
    # The usual codes come first, so that a report names one of them if it can.
    usual_codes = [Code.OK, Code.NONODE, Code.NOAUTH]
    other_codes = [code for code in Code if code not in usual_codes]
    for code in usual_codes + other_codes:
        trial.given(
            "when {type} asks for a watch of the kind {asked} and is "
            "answered with {code}",
            type=type.name,
            asked=asked.name,
            code=code.name,
        )
        has_failed = code != Code.OK
        story = []
        if WATCHING[request] and code in (Code.OK, Code.NONODE):
            story = [f"submit c1 {WATCHING[request]}", "run for 0.1 s"]
        show_requests(trial, story, () if has_failed else ("/node",))

        # The code comes from the network as a plain number, and not as a Code.
        kind = manager.promised(asked, type, int(code))
        trial.returns(kind, WatchKind, NoneType)
        awaits_creation = type == OpCode.exists and code == Code.NONODE
        if has_failed and not awaits_creation:
            trial.require(
                kind is None,
                "it returned {kind}, but a failed request sets no watch. "
                "The program would wait for an event in vain.",
                due.returns(None),
                kind=kind,
            )
        else:
            expected = WatchKind.EXIST if awaits_creation else asked
            trial.require(
                kind is expected,
                "it returned {kind}, but the server has set {right}. "
                "The watcher would not get its event.",
                due.returns(expected),
                kind=kind,
                right=expected,
            )


class TestPromises:
    """The server has answered a request that asked for a watch.
    Which watch has it set?
    """

    @points(2, rubric="safety")
    def test_the_client_expects_exactly_the_watch_that_the_server_has_set(
        self, exercise
    ):
        keeps(
            exercise.Promises, knows_the_servers_watch, request=pools.one_of(WATCHING)
        )

    @points(1, rubric="safety")
    def test_a_refused_watch_is_not_set_again_after_a_reconnect(self, exercise):
        """A rejected watch is not set again after a reconnect"""
        story = """
            submit c1 GetData('/none', watch=True)
            run for 0.1 s
            expect c1.answer = NONODE
            reset c1 -> zk
            run for 5 s                    # c1 tells the server again what it watches
            expect c1.events = 0
        """
        script(clients(None, part=exercise.Promises), story)


NEW_EPOCH = 2**32  # a zxid has its epoch in the upper 32 bits
ACTIONS = ("write", "write", "create or delete", "create or delete", "permissions")
CHANGES = pools.each(
    pools.one_of(ACTIONS),
    pools.one_of(MOSTLY_A),
    pools.one_of((1, 1, 2, 300, NEW_EPOCH)),  # the gap to the previous zxid
    pools.one_of((b"", b"a")),  # the node's data
)


def next_zxid(zxid, gap):
    """Add the gap to the zxid, or return the first zxid of the next epoch."""
    if gap == NEW_EPOCH:
        return (zxid // NEW_EPOCH + 1) * NEW_EPOCH + 1
    return zxid + gap


def is_possible(tree, action, path):
    """A node needs its parent, and it can be deleted only if it has no children."""
    if path.rpartition("/")[0] not in tree.nodes:
        return False
    node = tree.nodes.get(path)
    has_children = node is not None and bool(node.children)
    return not (action == "create or delete" and has_children)


def apply_change(trial, tree, last_writes, action, path, data):
    """Apply one transaction. Any action on a missing node creates that node."""
    zxid = tree.last_processed_zxid
    node = tree.nodes.get(path)
    if node is None:
        trial.step("transaction {zxid} creates {path}", zxid=zxid, path=path)
        tree.create(path, data, None, 0, -1, zxid, 0)
        last_writes[path] = zxid
    elif action == "write":
        trial.step(
            "transaction {zxid} writes {data} into {path}",
            zxid=zxid,
            data=data,
            path=path,
        )
        tree.set_data(path, data, node.version + 1, zxid, 0)
        last_writes[path] = zxid
    elif action == "permissions":
        trial.step("transaction {zxid} changes the ACL of {path}", zxid=zxid, path=path)
        tree.set_acl(path, READ_ACL_UNSAFE, node.aversion + 1)
    else:
        trial.step("transaction {zxid} deletes {path}", zxid=zxid, path=path)
        tree.delete(path, zxid)
        del last_writes[path]


def tells_what_was_missed(trial, zxid, changes):
    """A client that reconnects hears of the changes that it has missed, and no others.

    After each transaction, one client that watches all nodes is cut off. In the end
    they all come back. One more client has seen no transaction, so its number is 0.
    """
    tree = trial.kind(digests=False)
    last_writes = {}  # for each existing node, the zxid that last wrote its data
    watched_paths = {}  # for each client, by the last zxid that it has seen
    # In the simplest case, the missed write is not the one that has created the node.
    opening = [("create or delete", "/a", 1, b""), ("write", "/a", 1, b"a")]
    for action, path, gap, data in [*opening, *changes]:
        if is_possible(tree, action, path):
            zxid = next_zxid(zxid, gap)
            tree.last_processed_zxid = zxid
            apply_change(trial, tree, last_writes, action, path, data)
            watched_paths[zxid] = list(last_writes)
    watched_paths[0] = ["/a"]

    for seen, paths in watched_paths.items():
        for path in paths:
            trial.given(
                "for a client that watches {path} and has seen transaction {seen}",
                path=path,
                seen=seen,
            )
            # The number is a new object, so that `is` cannot take the place of `==`.
            event = tree.missed(path, int(str(seen)))
            trial.returns(event, EventType, NoneType)
            judge_event(trial, event, last_writes.get(path), seen)
            trial.require(
                last_writes_in(tree) == last_writes,
                "it changed the tree. Only a transaction may do that.",
                must="leaves the tree as it is",
            )


def last_writes_in(tree):
    return {path: tree.nodes[path].mzxid for path in PATHS if path in tree.nodes}


def judge_event(trial, event, written, seen):
    """`written` is the zxid of the node's last write, or None if the node is gone."""
    name = None if event is None else event.name
    if written is None:
        trial.require(
            event is EventType.NodeDeleted,
            "it returned {event}, although the node was deleted. The client does not "
            "learn that the node is gone.",
            due.returns(EventType.NodeDeleted),
            event=name,
        )
    elif written > seen:
        trial.require(
            event is not None,
            "it returned None, although the client has missed a write. "
            "The client keeps using the old data.",
            due.returns(EventType.NodeDataChanged),
            plainly=tr("Your server did not report a write that the client missed."),
            why=tr("The client keeps using the old data."),
        )
        trial.require(
            event is EventType.NodeDataChanged,
            "it returned {event} instead of NodeDataChanged. The node exists, "
            "and the client has missed a write to it.",
            due.returns(EventType.NodeDataChanged),
            event=name,
        )
    else:
        trial.require(
            event is None,
            "it returned {event}, but the client has seen the last write. "
            "Its watch would be used up for nothing.",
            due.returns(None),
            event=name,
        )


class TestRememberingTree:
    """A client reconnects and sends its watches again. Which event has it missed?"""

    @points(2, rubric="safety")
    def test_a_client_hears_of_what_it_has_missed_and_of_nothing_else(self, exercise):
        """A client is notified of what it missed, and of nothing else"""
        keeps(
            exercise.RememberingTree,
            tells_what_was_missed,
            cases=60,
            zxid=pools.numbers(0, 2**40),
            changes=pools.steps(CHANGES, 8),
        )

    @points(1, rubric="safety")
    def test_a_client_that_reconnects_hears_of_a_write_that_it_missed(self, exercise):
        """A client that reconnects is notified of a write that it missed"""
        story = """
            submit c1 GetData('/config', watch=True)
            run for 0.1 s
            reset c1 -> zk
            deliver c1 -> zk Disconnected
            submit c2 SetData('/config', data=b'new')
            run for 5 s
            expect c1.events = 1
        """
        script(clients(None, nodes=("/config",), part=exercise.RememberingTree), story)


NESTED = ("/a", "/a/b", "/ab", "/", "/a/b/c", "/b", "/b/a", "/a/b/c/a/b")
SUBTREE_WATCHES = pools.one_of(
    product(NESTED, CLIENTS, (Mode.RECURSIVE, Mode.PERSISTENT, Mode.STANDARD))
)


def is_below(path, ancestor):
    return path != ancestor and path.startswith(ancestor.rstrip("/") + "/")


def tells_the_watchers_above(trial, watches, paths=NESTED):
    """A change is reported to exactly the recursive watchers above the node.

    The rule may also return the watchers of the node itself. It need not, because
    `concerned` finds them.
    """
    table = trial.kind()
    for path, client, mode in watches:
        trial.step(
            "{client} sets a {mode} watch on {path}",
            client=client,
            mode=mode.name,
            path=path,
        )
        table.add(path, client, mode)
    before = {path: dict(modes) for path, modes in table.by_path.items()}

    for changed in paths:
        trial.given("for a change of {path}", path=changed)
        watchers_above = [
            client
            for path, client, mode in watches
            if mode is Mode.RECURSIVE and is_below(changed, path)
        ]
        watchers_of_node = [client for path, client, _ in watches if path == changed]
        notified = table.concerned_from_above(changed)
        judge_notified(trial, notified, watchers_above, optional=watchers_of_node)
        trial.require(
            table.by_path == before,
            "it changed the table. A change below a node uses up no watch on it.",
            must="leaves the table as it is",
        )


class TestSubtreeTable:
    """A client watches a whole subtree. How does the server find it when a node
    deep down changes?
    """

    @points(2, rubric="safety")
    def test_exactly_the_recursive_watches_above_a_node_are_told(self, exercise):
        """Exactly the recursive watches above a node are triggered"""
        table = exercise.SubtreeTable
        promise = tells_the_watchers_above

        single_watches = [[watch] for watch in product(NESTED, CLIENTS[:1], Mode)]
        keeps_in_each(table, promise, watches=single_watches)

        watches_on_a = list(product(["/a"], CLIENTS[:2], Mode))
        keeps_in_each(table, promise, watches=pools.mixtures(watches_on_a))

        keeps(table, promise, cases=40, watches=pools.steps(SUBTREE_WATCHES, 8))

        # These nodes have unusual names, such as "50%", "a b" and "None".
        odd_watches = [
            (f"/{word}", f"c{number}", Mode.RECURSIVE)
            for number, word in enumerate(pools.WORDS, 1)
        ]
        odd_children = [f"/{word}/{word}" for word in pools.WORDS]
        keeps_in_each(table, promise, watches=[odd_watches], paths=[odd_children])

    @points(1, rubric="safety")
    def test_one_recursive_watch_reports_every_change_below_it(self, exercise):
        story = """
            submit c1 AddWatch('/app', mode=AddWatchMode.PERSISTENT_RECURSIVE)
            run for 0.1 s
            submit c2 Create('/app/a')
            submit c2 Create('/app/a/b')
            submit c2 SetData('/app/a/b', data=b'new')
            submit c2 Create('/apple')
            run for 0.1 s
            expect c1.events = 3
        """
        script(clients(None, nodes=("/app",), part=exercise.SubtreeTable), story)
