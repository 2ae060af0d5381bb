"""The tests for this lesson. You can read them, but you don't need to change them.

A function that takes the parameter `trial` specifies what a rule must do. `keeps` runs
that function on many generated cases and reports the smallest case that fails.

A script describes a run, with one step per line. In a script, clients send requests to
the real ZooKeeper server, with your class replacing one of its components. Note that
the server measures time in milliseconds, whereas the client measures it in seconds.
"""

from itertools import product
from typing import NamedTuple

import pytest
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises import pools
from consensus_lab.grading.promises.due import returns, returns_between
from consensus_lab.grading.promises.judge import LONG, keeps, keeps_in_each, works_off
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.cnxn import ClientCnxn, ClientSession
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.send_thread import LONGEST_SILENCE, Due
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.core.data_node import CONTAINER_OWNER
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import withstands
from consensus_lab.zookeeper.teaching.exercises.recipes.joining import (
    JoinsWithItsOwnNode,
)
from consensus_lab.zookeeper.teaching.exercises.stories import SESSIONS
from consensus_lab.zookeeper.teaching.exercises.tree_requirements import (
    CLIENTS,
    show_requests,
)
from consensus_lab.zookeeper.teaching.simulation.messages import (
    CloseSession,
    Create,
    CreateMode,
    Delete,
    GetChildren,
)

points = pytest.mark.points


class TestForecast:
    """Something happens to the server or the connection. What does a client know
    about its session?
    """

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", SESSIONS)
    def test_you_predict_the_state_of_c1(self, exercise, name):
        foretold(exercise.Forecast(), SESSIONS[name])


def makes_the_id(trial, server, now):
    """An id has 8 bits for the server, 40 bits for the time, and 16 bits of zeros."""
    trial.given(
        "for server {server}, which starts at the time {now}", server=server, now=now
    )
    id = trial.kind(2000, server, now).first_id(server, now)
    trial.returns(id, int)
    if id == CONTAINER_OWNER + 1:
        # ZooKeeper itself skips the one id that marks containers, so a rule may, too.
        id -= 1
    trial.require(
        -(2**63) <= id < 2**63,
        "it returned {id:#x}, which is not a signed 64-bit number. The server cannot "
        "send this id to a client.",
        must="returns a signed 64-bit number",
        id=id,
    )
    server_bits = (id >> 56) & 0xFF
    trial.require(
        server_bits == server,
        "the highest 8 bits of the id are {found}, not the server's number. Another "
        "server may hand out the same ids.",
        must="the highest 8 bits of the id are {server}",
        server=server,
        found=server_bits,
    )
    time_bits = (id >> 16) & (2**40 - 1)
    trial.require(
        time_bits == now % 2**40,
        "the 40 bits for the time are {found}, not {time}. After a restart, the "
        "server may hand out the same ids again.",
        must="the 40 bits for the time are {time}",
        found=time_bits,
        time=now % 2**40,
    )
    counter_bits = id & 0xFFFF
    trial.require(
        counter_bits == 0,
        "the last 16 bits of the id are {found}, not 0. They count the sessions, so "
        "they must start at 0.",
        must="the last 16 bits of the id are 0",
        found=counter_bits,
    )


# A step is an action, a session's id, its timeout, and the pause before the step.
# A value that is listed several times is drawn more often.
SESSION_STEPS = pools.each(
    pools.one_of(("touch", "touch", "open", "open", "close", "touch", "remove")),
    pools.one_of((1, 1, 1, 2, 2**56 + 257, -(2**56))),
    pools.one_of((4000, 6000, 100, 40_000, 4001)),
    pools.one_of((0, 1000, 1, 2500, 50_000)),
)


def extends_only_a_living_session(trial, tick, now, steps):
    """Sessions begin, are touched, and end. The result of every touch is judged."""
    trial.given("with a tick of {tick} ms", tick=tick)
    tracker = trial.kind(tick, 1, now)
    for action, id, timeout, pause in steps:
        now += pause
        if action == "touch":
            trial.step(
                "session {id} is touched at {now} for {timeout} ms",
                id=id,
                now=now,
                timeout=timeout,
            )
            judge_touch(trial, tracker, id, timeout, now)
        elif id not in tracker.sessions:
            trial.step(
                "session {id} begins at {now} for {timeout} ms",
                id=id,
                now=now,
                timeout=timeout,
            )
            tracker.track(id, timeout, now)
        elif action == "close":
            trial.step("the server begins to close session {id}", id=id)
            tracker.close(id)
        elif action == "remove":
            trial.step("session {id} ends", id=id)
            tracker.remove(id)


class SessionState(NamedTuple):
    """What the server knows of one session."""

    closing: bool
    bucket_times: list[int]  # when the buckets expire that contain the session
    expiry: int


def all_sessions(tracker):
    """Return the SessionState of each session, by its id."""
    buckets = tracker.expiry.buckets()
    states = {}
    for id, session in tracker.sessions.items():
        times = [time for time, bucket in buckets.items() if session in bucket]
        states[id] = SessionState(session.closing, times, session.expiry)
    return states


def judge_touch(trial, tracker, id, timeout, now):
    """A touch gives a living session its timeout again, and changes nothing else."""
    before = all_sessions(tracker)
    continues = tracker.touch(id, timeout, now)
    after = all_sessions(tracker)
    trial.require(
        continues is not None,
        "it returned nothing. The server must know whether the session continues.",
        must="returns whether the session continues",
    )

    expected = dict(before)
    if id in before and not before[id].closing:
        trial.require(
            continues,
            "it returned False, but the session is alive. Its client "
            "would lose its locks for nothing.",
            returns(True),
        )
        end = tracker.expiry.round_up(now + timeout)
        expected[id] = SessionState(closing=False, bucket_times=[end], expiry=end)
        if id in after:
            trial.require(
                after[id].bucket_times == [end],
                "the session now expires at {found}, not at {end}. It must get its "
                "full timeout, counted from now, and no more.",
                must="the session expires at {end}",
                found=min(after[id].bucket_times, default="∞"),
                end=end,
            )
    elif id in before:
        trial.require(
            not continues,
            "it returned True for a session that is being closed. Its client would "
            "rely on ephemeral nodes that are about to be deleted.",
            returns(False),
        )
    else:
        trial.require(
            not continues,
            "it returned True for a session that does not exist. Its client would "
            "not learn that the session has ended.",
            returns(False),
        )
    judge_other_sessions(trial, expected, after)


def judge_other_sessions(trial, expected, after):
    """Apart from what is expected of the touched session, nothing has changed."""
    for session_id in [*expected, *after]:
        trial.require(
            after.get(session_id) == expected.get(session_id),
            "it changed what the server knows about session {id}. A message may "
            "extend only its own session, and only if that session is alive.",
            must="leaves session {id} as it is",
            id=session_id,
        )


class TestSessionList:
    """A server knows all sessions. Which id does a new one get,
    and does an old one continue?
    """

    @points(2, rubric="safety")
    def test_the_id_contains_the_server_and_the_time_of_its_start(self, exercise):
        """The id contains the server's number and its start time"""
        now = pools.times | pools.numbers(2**39, 2**42)
        keeps(
            exercise.SessionList,
            makes_the_id,
            rule="first_id",
            server=pools.server_ids | pools.one_of([0]),
            now=now,
        )

    @points(2, rubric="safety")
    def test_only_a_living_session_gets_its_timeout_again(self, exercise):
        """Only a live session has its timeout renewed"""
        keeps(
            exercise.SessionList,
            extends_only_a_living_session,
            rule="touch",
            cases=60,
            tick=pools.ticks,
            now=pools.times,
            steps=pools.steps(SESSION_STEPS),
        )


def ends_the_right_tick(trial, tick, around):
    """A time is rounded up to the end of a tick, and by at most one tick."""
    trial.given("with a tick of {tick} ms and the time {time}", tick=tick, time=0)
    queue = trial.kind(tick, 0)
    start = around // tick * tick  # the beginning of the tick that contains `around`
    for time in (around, start, start + 1, start + tick // 2, start + tick - 1):
        trial.given(
            "with a tick of {tick} ms and the time {time}", tick=tick, time=time
        )
        end = queue.round_up(time)
        trial.returns(end, int, float)
        trial.require(
            end >= time,
            "it returned {end}, which is before the timeout runs out. The session "
            "would expire too early.",
            returns_between(time, time + tick),
            plainly=tr("Your server ends a session before its timeout is over."),
            end=end,
        )
        trial.require(
            end % tick == 0,
            "it returned {end}, but no tick ends at that time. The server looks for "
            "expired sessions only at the end of a tick.",
            must="returns a time at which a tick ends",
            end=end,
        )
        trial.require(
            end <= time + tick,
            "it returned {end}, more than a tick later. "
            "Others would wait too long for the locks of a crashed client.",
            returns_between(time, time + tick),
            end=end,
        )


class TestBuckets:
    """All sessions of one tick expire together. At the end of which tick
    does this session expire?
    """

    @points(2, rubric="safety")
    def test_no_session_expires_too_early_or_more_than_a_tick_too_late(self, exercise):
        keeps(
            exercise.Buckets, ends_the_right_tick, tick=pools.ticks, around=pools.times
        )


# A node belongs to no session, to the session that ends, or to another session.
NOBODY, ENDING, OTHER = 0, 1, 2
PARENTS = ("/app", "/app/locks")
PLACES = [
    f"{parent}/{name}"
    for name, parent in product(("a", "b", "n9", "n10"), (*PARENTS, ""))
]
OWNED = pools.one_of(product(PLACES, (ENDING, ENDING, OTHER, NOBODY), (b"", b"x")))


class Listener:
    """A client that watches every node, and notes its events."""

    def __init__(self, tree):
        self.events = set()
        for path in list(tree.nodes)[1:]:  # the first key is an alias of the root
            tree.watch_data(path, self)
            tree.child_watches.add(path, self)

    def notify(self, event, path, zxid, acl):
        self.events.add((path, event, zxid))


def tree_with(tree_class, nodes, ids, earlier):
    """Make a tree with the PARENTS and these nodes, and a Listener that watches it."""
    tree = tree_class()
    for owner in earlier:
        # These sessions have had a node before, whether they have one now or not.
        tree.create("/gone", b"", None, ids[owner], -1, 1, 0)
        tree.delete("/gone", 1)
    all_nodes = dict.fromkeys(PARENTS, (NOBODY, b"")) | nodes
    for zxid, path in enumerate(all_nodes, 1):
        owner, data = all_nodes[path]
        tree.create(path, data, None, ids[owner], -1, zxid, 0)
    return tree, Listener(tree)


def paths_of(nodes, owner):
    return tuple(path for path, (its_owner, _) in nodes.items() if its_owner == owner)


def requests_for(nodes, earlier):
    """The requests of a run in which these nodes are created, and c1's session ends."""
    client_of = {ENDING: "c1", OTHER: "c2", NOBODY: CLIENTS[-1]}
    requests = []
    for owner in earlier:
        requests.append((client_of[owner], Create("/gone", CreateMode.EPHEMERAL)))
        requests.append((client_of[owner], Delete("/gone")))
    for path, (owner, data) in nodes.items():
        mode = CreateMode.PERSISTENT if owner == NOBODY else CreateMode.EPHEMERAL
        requests.append((client_of[owner], Create(path, mode, data)))
    return [*requests, ("c1", CloseSession()), ("c2", GetChildren("/app"))]


def forgets_the_session(trial, owned, owners, earlier, ids, zxid):
    """The end of a session deletes its nodes, and leaves nothing else of it behind.

    `owned` lists nodes as (path, owner, data), but only those of the `owners` are
    created. The owners in `earlier` have had a node that was deleted. `ids` has the
    session id of each owner, and `zxid` is the transaction that ends the session.
    """
    nodes = {path: (owner, data) for path, owner, data in owned if owner in owners}
    mine = paths_of(nodes, ENDING)
    trial.given(
        "for a session that ends with the nodes {mine}, "
        "alongside the other nodes {others}",
        mine=list(mine) if len(mine) < LONG else f"[{mine[0]!r}, …, {mine[-1]!r}]",
        others=[*PARENTS, *paths_of(nodes, OTHER), *paths_of(nodes, NOBODY)],
    )
    for owner in earlier:
        if owner == ENDING:
            trial.step("it has had a node /gone, which was deleted")
        else:
            trial.step("another session has had a node /gone, which was deleted")
    show_requests(trial, requests_for(nodes, earlier), PARENTS)

    # Your tree is compared with a tree in which the test deletes the nodes itself.
    tree, listener = tree_with(trial.kind, nodes, ids, earlier)
    expected_tree, expected_listener = tree_with(DataTree, nodes, ids, earlier)
    tree.close_session(ids[ENDING], mine, zxid)
    for path in mine:
        expected_tree.delete(path, zxid)

    judge_nodes(trial, tree, expected_tree, deleted=mine)
    judge_events(trial, listener.events, expected_listener.events)
    trial.require(
        listener.events == expected_listener.events
        and stats(tree) == stats(expected_tree),
        "the deletions are not recorded under the zxid {zxid}, in which the session "
        "ended. A client that reconnects relies on zxids to learn what it has missed.",
        must="the events and the parents of the deleted nodes name transaction {zxid}",
        zxid=zxid,
    )
    judge_ephemerals(trial, tree, expected_tree, ids[ENDING])


def judge_nodes(trial, tree, expected_tree, deleted):
    """Require that the `deleted` nodes are gone, and that all others still exist."""
    for path in deleted:
        trial.require(
            path not in tree.nodes,
            "it did not delete {path}, which belongs to the session. If that node is a "
            "lock, nobody gets the lock again.",
            must="deletes {path}",
            plainly=tr("Your server kept {path} after its session ended.", path=path),
            path=path,
        )
    for path in expected_tree.nodes:
        trial.require(
            path in tree.nodes,
            "it deleted {path}, which does not belong to the session.",
            must="keeps {path}",
            path=path,
        )


def judge_events(trial, events, expected_events):
    """Require an event for every path that should have one."""
    notified_paths = {path for path, _, _ in events}
    for path, _, _ in sorted(expected_events):
        trial.require(
            path in notified_paths,
            "a client that watches {path} gets no event. It would wait forever.",
            must="a client that watches {path} gets an event",
            path=path,
        )


def judge_ephemerals(trial, tree, expected_tree, session_id):
    """Require that `tree.ephemerals` has lost this session, and only this one."""
    trial.require(
        session_id not in tree.ephemerals,
        "the session is still in self.ephemerals. "
        "The server's memory would grow with each session that it ever had.",
        must="removes the session's entry from self.ephemerals",
    )
    other_sessions = dict(expected_tree.ephemerals)
    other_sessions.pop(session_id, None)
    trial.require(
        tree.ephemerals == other_sessions,
        "it changed self.ephemerals for another session. "
        "The nodes of that session would outlive it.",
        must="keeps the entries of the other sessions in self.ephemerals",
    )


def stats(tree):
    """Return the data and the Stat of each node, by its path."""
    return {path: (node.data, node.encoded_stat()) for path, node in tree.nodes.items()}


class TestForgettingTree:
    """A session has ended. What must the server delete?"""

    @points(2, rubric="safety")
    def test_its_nodes_are_deleted_in_one_transaction_and_nothing_of_it_is_left(
        self, exercise
    ):
        """Its nodes are deleted in one transaction, and no trace of it is left"""
        tree = exercise.ForgettingTree
        everybody = (NOBODY, ENDING, OTHER)
        small_ids = (0, 1, 2)  # a session id for each of these owners
        keeps(
            tree,
            forgets_the_session,
            cases=50,
            ids=pools.one_of([small_ids, (0, 2**56 + 257, 1), (0, -(2**56), 7)]),
            zxid=pools.numbers(100, 2**40),
            owned=pools.steps(OWNED, 8),
            owners=pools.one_of([everybody, (NOBODY, OTHER), (NOBODY, ENDING)]),
            earlier=pools.one_of([(), (ENDING,), (ENDING, OTHER), (OTHER,)]),
        )

        # Up to three nodes are tried with every combination of owners.
        small_trees = []
        for owners in pools.mixtures((ENDING, OTHER, NOBODY), least=0):
            nodes = [(PLACES[at], owner, b"") for at, owner in enumerate(owners)]
            small_trees.append(nodes)
        keeps_in_each(
            tree,
            forgets_the_session,
            owned=small_trees,
            owners=[everybody],
            earlier=[()],
            ids=[small_ids],
            zxid=[100],
        )

        works_off(
            tree,
            forgets_the_session,
            ids=small_ids,
            zxid=1_000,
            owned=[(f"/app/n{number}", ENDING, b"") for number in range(LONG)],
            owners=(ENDING,),
            earlier=(),
        )

    @points(1, rubric="safety")
    def test_only_the_ephemeral_nodes_of_the_session_are_deleted(self, exercise):
        story = """
            submit c1 Create('/app/one', mode=CreateMode.EPHEMERAL)
            submit c1 Create('/app/two', mode=CreateMode.EPHEMERAL)
            submit c1 Create('/app/stays')
            submit c2 Create('/app/other', mode=CreateMode.EPHEMERAL)
            run for 0.1 s
            submit c1 CloseSession()
            run for 0.1 s
            submit c2 GetChildren('/app')
            run for 0.1 s
            expect c2.answer = (other, stays)
        """
        script(clients(None, nodes=("/app",), part=exercise.ForgettingTree), story)

    @points(1, rubric="progress")
    def test_a_client_that_watches_one_of_the_nodes_gets_an_event(self, exercise):
        story = """
            submit c1 Create('/app/one', mode=CreateMode.EPHEMERAL)
            run for 0.1 s
            submit c2 Exists('/app/one', watch=True)
            run for 0.1 s
            cut c1 -> zk
            run for 15 s                   # the session expires
            expect c2.events = 1
        """
        script(clients(None, nodes=("/app",), part=exercise.ForgettingTree), story)


# Only with these timeouts can floats tell whether exactly a third of it is over.
EXACT = (6000, 3000, 12_000, 24_000)


def silences_to_try(timeout):
    """Silences in milliseconds, above all around one and two thirds of the timeout."""
    third = timeout // 3
    offsets = (-2, 0, 2) if timeout in EXACT else (-2, 2)
    edges = [edge + offset for edge, offset in product((third, 2 * third), offsets)]
    return [0, third // 2, *edges, timeout, 2 * timeout]


def acts_in_time(trial, timeout, servers, start):
    """A client pings after a third of its timeout, and leaves after two thirds."""
    addresses = [ServerAddress(f"zk{number}", 2181) for number in range(servers)]
    cnxn = ClientCnxn(HostProvider(addresses), None)
    cnxn.session = ClientSession(timeout, 1)
    cnxn.state = KeeperState.CONNECTED
    client = trial.kind(cnxn)
    # For so many milliseconds the client has sent nothing, and has heard nothing.
    for sent, heard in product(silences_to_try(timeout), repeat=2):
        trial.given(
            "with a timeout of {timeout:g} s, when the client has sent nothing for "
            "{sent:g} s and received nothing for {heard:g} s",
            timeout=timeout / 1000,
            sent=sent / 1000,
            heard=heard / 1000,
        )
        if timeout in EXACT:
            now = float(start + 2 * timeout // 1000)  # a whole number of seconds
        else:
            now = start + max(sent, heard) / 1000
        last_sent = now - sent / 1000
        last_heard = now - heard / 1000
        client.last_sent = last_sent
        client.last_heard = last_heard

        due = client.due(now)
        trial.returns(due, Due)
        judge_due(
            trial,
            due,
            must_leave=3 * heard >= 2 * timeout,
            must_ping=3 * sent >= timeout,
            sent=sent / 1000,
        )
        # A rule that asks for a ping may already note that it is sent.
        is_last_sent_right = client.last_sent == last_sent or due is Due.PING
        trial.require(
            client.last_heard == last_heard and is_last_sent_right,
            "it changed last_sent or last_heard, although nothing was sent or "
            "received. The client would act too late.",
            must="leaves last_sent and last_heard as they are",
        )


def judge_due(trial, due, *, must_leave, must_ping, sent):
    """`due` is the rule's answer when the client has sent nothing for `sent` s."""
    if must_leave:
        trial.require(
            due is Due.ANOTHER_SERVER,
            "it returned {due}, although the server has been silent for two thirds of "
            "the timeout. At most a third is left to find another server.",
            returns(Due.ANOTHER_SERVER),
            plainly=tr(
                "Your client stays with a server that has been silent for two thirds "
                "of the timeout."
            ),
            due=due,
        )
    elif due is Due.ANOTHER_SERVER:
        trial.fail(
            "it leaves the server before that server has been silent for two thirds of "
            "the timeout. Any pending calls would fail needlessly.",
            must="stays with this server",
        )
    elif must_ping:
        trial.require(
            due is Due.PING,
            "it asks for no ping. The client has sent nothing for a third of "
            "the timeout. Without pings, the session may expire.",
            returns(Due.PING),
        )
    elif sent < LONGEST_SILENCE:
        # After a longer silence, ZooKeeper's own client pings whatever the timeout is.
        trial.require(
            due is Due.NOTHING,
            "it returned {due} before a third of the timeout is over. "
            "Such pings keep the server busy for nothing.",
            returns(Due.NOTHING),
            due=due,
        )


class TestWatchfulClient:
    """The program sends no requests for a while. When must the client ping, or switch
    servers?
    """

    @points(2, rubric="safety")
    def test_it_pings_after_one_third_and_leaves_after_two(self, exercise):
        """It pings after one third of the timeout, and leaves after two thirds"""
        keeps(
            exercise.WatchfulClient,
            acts_in_time,
            cases=50,
            timeout=pools.one_of(EXACT) | pools.timeouts,
            servers=pools.sizes,
            start=pools.one_of((0, 100, 1_000_000)),
        )


class TestListedWorker:
    """A worker restarts before its old session has expired.
    How does it stay on the list of workers?
    """

    is_extra = True  # Its points come on top of the lesson's.

    @points(2, rubric="safety")
    def test_each_session_gets_a_node_of_its_own(self, exercise):
        withstands(exercise.ListedWorker, JoinsWithItsOwnNode, faults=False, runs=30)
