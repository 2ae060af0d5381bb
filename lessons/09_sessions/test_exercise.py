"""The tests of your rules. Read them; you do not need to change them.

A script is a story with one step on each line: clients send requests to the real ZooKeeper server, and your class
replaces one part of the server or the client. `same_answers` compares your rule with ZooKeeper's rule on the same
questions. The server counts time in milliseconds, the client in seconds.
"""

from itertools import product

import pytest

from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import clients, same_answers
from consensus_lab.grading.stories.zookeeper_stories import SESSIONS
from consensus_lab.zookeeper.client.cnxn import ClientCnxn, ClientSession
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.core.sessions import SessionTracker

points = pytest.mark.points


class TestForecast:
    """Something happens to the server or the connection. What does a client know about its session?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", SESSIONS)
    def test_you_predict_the_state_of_c1(self, exercise, name):
        foretold(exercise.Forecast(), SESSIONS[name])


def ids(kind, server):
    """The first two ids that a server gives. `server` is its number and the time of its start."""
    tracker = kind(2000, *server)
    return [hex(tracker.create(4000, 0).id) for _ in range(2)]


def lives(kind, moments):
    """Touch a session with some timeout at some times, and close it at another. What does `touch` return each time?"""
    timeout, touches, closed = moments
    tracker = kind(1000, 1, 0)
    session = tracker.track(7, timeout, 0)
    said = []
    for now in range(0, 12_000, 1000):
        gone = [session.id for session in tracker.expired(now)]
        if now == closed:
            tracker.close(7)
        said.append((gone, tracker.touch(7, timeout, now) if now in touches else None, session.expiry))
    return said, tracker.touch(8, 4000, 0)


class TestSessionList:
    """A server knows all sessions. Which id does a new one get, and does an old one continue?"""

    @points(2, rubric="safety")
    def test_it_gives_the_same_ids_as_zookeeper(self, exercise):
        servers = product([1, 2, 127, 200], [0, 1, 5_000, 1_766_000_000_000])
        same_answers(exercise.SessionList, ids, servers, rule="first_id")

    @points(2, rubric="safety")
    def test_the_same_sessions_continue_as_with_zookeeper(self, exercise):
        touches = [(1000,), (1000, 2000), (3000, 6000, 9000), (3000, 8000), (4000, 5000)]
        same_answers(exercise.SessionList, lives, product([4000, 6000], touches, [None, 2000, 4000]), rule="touch")


def ends(kind, promise):
    """The time at which a session expires. `promise` is the time of its start, its timeout, and the tick."""
    now, timeout, tick = promise
    tracker = SessionTracker(tick, 1, now)
    tracker.expiry = kind(tick, now)
    tracker.create(timeout, now)
    return next((time for time in range(0, 60_000, 500) if list(tracker.expired(time))), "never")


class TestBuckets:
    """All sessions of one tick expire together. At the end of which tick does this session expire?"""

    @points(2, rubric="safety")
    def test_no_session_expires_too_early(self, exercise):
        same_answers(exercise.Buckets, ends, product([0, 500, 2000, 3999], [4000, 5000, 10_000], [2000, 3000]))


def left(kind, session):
    """The nodes that are left when one of two sessions has ended, and the sessions that still have nodes."""
    tree = kind(digests=False)
    for zxid, (path, owner) in enumerate({"/a": 1, "/b": 0, "/c": 2, "/d": 1}.items(), 1):
        tree.create(path, b"", None, owner, -1, zxid, 0)
    tree.close_session(session, (), 9)
    return sorted(tree.nodes), tree.ephemerals


class TestForgettingTree:
    """A session has ended. What must the server delete?"""

    @points(2, rubric="safety")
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

    @points(1, rubric="cost")
    def test_the_server_stores_nothing_more_about_the_session(self, exercise):
        same_answers(exercise.ForgettingTree, left, [1, 2, 3])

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


def due(kind, silence):
    """What the client must do. `silence`: the timeout, and how long client and server have sent nothing, in seconds."""
    timeout, said, heard = silence
    cnxn = ClientCnxn(HostProvider([ServerAddress("zk", 2181)]), None)
    cnxn.session = ClientSession(timeout * 1000, 1)
    thread = kind(cnxn)
    thread.last_sent, thread.last_heard = 100.0 - said, 100.0 - heard
    return thread.due(100.0)


class TestWatchfulClient:
    """The program sends no requests for a while. When must the client ping, or change the server?"""

    @points(2, rubric="safety")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        silences = product([12, 6], [0, 1, 3.9, 4, 6, 8, 9], [0, 3, 4, 7.9, 8, 11, 12])
        same_answers(exercise.WatchfulClient, due, silences)
