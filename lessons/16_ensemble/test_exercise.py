"""The tests of your rules. You can read them, but you do not need to change them.

A script is a story with one step on each line. `storm` runs many seeds with random faults, and the invariants of ZAB
must hold after each step. The last test starts three real servers, and kills one after another while clients work.
"""

from itertools import product

import pytest

from consensus_lab.grading.exercise_checks import script, storm
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import same_answers
from consensus_lab.grading.servers.apache import classes
from consensus_lab.grading.servers.ensemble_talk import Talk
from consensus_lab.grading.servers.real_ensemble import carried
from consensus_lab.grading.stories.zookeeper_stories import QUORUMS
from consensus_lab.protocols.zab import cast
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.records import ConnectRequest

points = pytest.mark.points
STORM = {"seeds": 8, "steps": 400}


class TestForecast:
    """Some servers crash. Does n1 still serve its clients?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", QUORUMS)
    def test_you_predict_whether_n1_serves_clients(self, exercise, name):
        foretold(exercise.Forecast(), QUORUMS[name])


class TestMyPeer:
    """Your rules of lessons 05 and 06 in one server. Who may lead, and when is a write safe?"""

    @points(2, rubric="safety")
    def test_the_server_with_the_latest_log_leads(self, exercise):
        story = """
            run for 3 s
            expect n1.state = LEADING
        """
        script(cast(ticking=False, logs=("1.3", "1.1", "1.2"), peer=exercise.MyPeer), story)

    @points(1, rubric="safety")
    def test_a_later_epoch_counts_more_than_a_longer_log(self, exercise):
        story = """
            run for 3 s
            expect n2.state = LEADING
        """
        logs = ("1.5", "1.2/2.1", "1.4")
        script(cast(ticking=False, logs=logs, peer=exercise.MyPeer), story)

    @points(1, rubric="progress")
    def test_with_equal_logs_the_largest_number_leads(self, exercise):
        story = """
            run for 3 s
            expect n3.state = LEADING
        """
        script(cast(ticking=False, peer=exercise.MyPeer), story)

    @points(1, rubric="safety")
    def test_a_server_without_weight_never_leads(self, exercise):
        story = """
            run for 3 s
            expect n3.state = LEADING
        """
        script(cast(4, ticking=False, weights=("1", "1", "1", "0"), peer=exercise.MyPeer), story)

    @points(3, rubric="safety")
    def test_with_random_faults_no_committed_write_is_lost(self, exercise):
        storm(cast(ticking=False, writes=4, peer=exercise.MyPeer), **STORM)

    @points(1, rubric="safety")
    def test_two_of_four_servers_are_not_enough(self, exercise):
        """two of four servers are not enough: the other two could elect a leader without the write"""
        story = """
            run for 3 s
            submit n4 WriteRequest(session=4, cxid=1, operation=Increment(1))
            deliver n4 -> n3 PROPOSAL
            sync n3
            deliver n3 -> n4 ACK
            sync n4
            deliver n4 -> n4 ACK
            expect n4.last_committed = Zxid(1, 0)
        """
        script(cast(4, ticking=False, peer=exercise.MyPeer), story)

    @points(1, rubric="progress")
    def test_two_of_three_servers_are_enough(self, exercise):
        story = """
            run for 3 s
            crash n1
            submit n3 WriteRequest(session=3, cxid=1, operation=Increment(1))
            run for 3 s
            expect n3.last_committed = Zxid(1, 1)
        """
        script(cast(ticking=False, peer=exercise.MyPeer), story)


def written(rules, case):
    """A client creates a node at n1, which follows n3. Then another client looks for the node at n2."""
    talk = Talk(rules)
    talk.connect("n1")
    crashed = "n3" if case == "the leader crashes before it hears of the write" else ""
    parents = ("/parent",) if case == "the client creates the node's parent at the same time" else ()
    path = "".join([*parents, "/node"])
    answered = talk.create("n1", path, crashed, parents=parents) == Code.OK
    talk.connect("n2")
    exists = talk.create("n2", path) == Code.NODEEXISTS
    return f"the client {'has' if answered else 'lacks'} its answer, and n2 {'has' if exists else 'lacks'} the node"


def moved(rules, case):
    """A client has a session at n1. Then it connects to n2 and creates a node there. n3 leads."""
    talk = Talk(rules)
    first = talk.connect("n1")
    if case == "its server has crashed":
        talk.crash("n1")
    if case == "it has closed its session":
        talk.close("n1")
    again = talk.connect("n2", first.session_id, first.passwd)
    if again.session_id != first.session_id:
        return "its session is over"
    return "it keeps its session, and " + ("can write" if talk.create("n2", "/node") == 0 else "cannot write")


class TestAnyServer:
    """A client may use any server. How does it write at a follower, and how does it keep its session?"""

    @points(2, rubric="safety")
    def test_a_write_is_answered_only_if_all_servers_get_it(self, exercise):
        cases = (
            "all servers work",
            "the leader crashes before it hears of the write",
            "the client creates the node's parent at the same time",
        )
        same_answers(exercise.AnyServer, written, cases, rule="forward")

    @points(3, rubric="safety")
    def test_a_session_continues_at_another_server(self, exercise):
        cases = ("its connection has broken", "its server has crashed", "it has closed its session")
        same_answers(exercise.AnyServer, moved, cases, rule="revalidate")


def greeted(kind, seen):
    """A server has applied transaction 3 of epoch 2. A client has seen another epoch and counter, and connects."""
    tree = kind(digests=False)
    tree.last_processed_zxid = 2 << 32 | 3
    zxid = seen[0] << 32 | seen[1]
    server = Server(Database(tree), Settings(), Now(0, 0))
    connection = server.connect("127.0.0.1", Now(0, 0))
    server.receive(connection, framed(encode(ConnectRequest(0, zxid, 10_000, 0, b"", False))), Now(0, 0))
    return "refused" if connection.closing else "served"


class TestHonestTree:
    """A client moves from one server to another. Does the new server have everything that it has seen?"""

    @points(2, rubric="safety")
    def test_it_serves_the_same_clients_as_zookeeper(self, exercise):
        same_answers(exercise.HonestTree, greeted, product([2, 0, 1, 3], range(6)))


def needed(exercise):
    return exercise.MyPeer, exercise.AnyServer


class TestMyEnsemble:
    """Three real servers are killed in turn while clients work. Do your rules keep every promise?"""

    @points(5, rubric="real servers", programs=True, server=True)
    def test_locks_elections_and_queues_work_while_servers_are_killed(self, exercise):
        """kazoo's lock, election and queue run on your servers: no write is lost, and no lock has two holders"""
        carried(exercise.MyEnsemble(), needed(exercise))

    @points(2, rubric="real servers", programs=True, server=True, available=bool(classes()))
    def test_one_server_of_yours_works_beside_two_of_apaches(self, exercise):
        """your server works beside two of Apache's (only where those are installed)"""
        carried(exercise.MyEnsemble(), needed(exercise), beside_apache=True)
