"""The tests of your rules. Read them; you do not need to change them.

A script is a story with one step on each line: clients, in which your class replaces one part, send requests to the
real ZooKeeper server. `same_answers` compares your rule with ZooKeeper's rule on the same questions. `shares_root`
starts a real server, and another client on it uses kazoo.
"""

from itertools import product

import pytest

from consensus_lab.grading.exercise_checks import script, storm
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import clients, same_answers
from consensus_lab.grading.servers.beside_kazoo import shares_root
from consensus_lab.grading.stories.zookeeper_stories import LOST_CALLS, ORDER
from consensus_lab.zookeeper.client.cnxn import ClientSession
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.recipes import locks
from consensus_lab.zookeeper.simulation.claims import served
from consensus_lab.zookeeper.simulation.pending_answer import PendingAnswer
from consensus_lab.zookeeper.wire.opcodes import OpCode

points = pytest.mark.points
SERVERS = [ServerAddress(name, 2181) for name in ("zk1", "zk2", "zk3")]


class TestForecast:
    """A client orders something, and the connection breaks. How many orders are there?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", LOST_CALLS)
    def test_you_predict_the_number_of_orders(self, exercise, name):
        foretold(exercise.Forecast(), LOST_CALLS[name])


def tried(kind, ring):
    """The servers that are tried, and where the client waits before. `ring`: how many there are, and the good tries."""
    servers, connected = ring
    hosts = kind(SERVERS[:servers])
    tries = []
    for number in range(10):
        server, waits = hosts.next()
        tries.append(f"{server.host}{' after a while' * waits}")
        if number in connected:
            hosts.connected()
    return tries


class TestRing:
    """The connection is lost. Which server does the client try next?"""

    @points(2, rubric="progress")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        same_answers(exercise.Ring, tried, product([3, 2], [(), (0,), (1,), (0, 4), (2, 3, 7)]))


def seen(kind, read_only):
    """What the default watcher sees when it is told that the client is connected."""
    cnxn = kind(HostProvider(SERVERS), None)
    cnxn.hosts.next()  # the first server does not answer, and the second does
    cnxn.hosts.next()
    looks = []
    cnxn.event_thread.default_watchers[lambda event: looks.append((event, cnxn.session.id, cnxn.hosts.last))] = None
    cnxn.connected(ClientSession(10_000, 7), read_only=read_only)
    return looks, cnxn.state


class TestGreetedClient:
    """A server has accepted the session. In which order does the client change its own data?"""

    @points(2, rubric="safety")
    def test_a_watcher_that_hears_of_the_connection_finds_the_new_session(self, exercise):
        same_answers(exercise.GreetedClient, seen, [False, True])

    @points(1, rubric="progress")
    def test_a_connected_client_can_send_requests(self, exercise):
        story = """
            run until c1.state = CONNECTED
            submit c1 GetChildren('/')
            run for 0.1 s
            expect c1.answer = (zookeeper,)
        """
        script(clients(None, part=exercise.GreetedClient, connected=False), story)


def whose(kind, xids):
    """Requests 1 to 3 were sent. Return the packets that belong to the answers with these numbers."""
    cnxn = kind(HostProvider(SERVERS), None)
    for number in (1, 2, 3):
        packet = Packet(OpCode.get_data, path="/same")
        packet.xid = number
        cnxn.pending_queue.append(packet)
    return [cnxn.answered(xid).xid for xid in xids], len(cnxn.pending_queue)


def callers(kind, count):
    """So many requests were sent, and the connection is lost. Return for each whether its caller is told."""
    cnxn = kind(HostProvider(SERVERS), None)
    packets = [Packet(OpCode.get_data, path="/same") for _ in range(count)]
    for packet in packets:
        packet.reply = PendingAnswer()
    cnxn.pending_queue.extend(packets)
    cnxn.disconnected()
    return [packet.reply.done() for packet in packets]


class TestPendingRequests:
    """Some requests were sent, and their callers wait. What ends their waiting?"""

    @points(2, rubric="safety")
    def test_an_answer_goes_to_the_same_request_as_in_zookeeper(self, exercise):
        same_answers(exercise.PendingRequests, whose, [(1,), (1, 2, 3), (2,), (1, 3)], rule="answered")

    @points(1, rubric="progress")
    def test_two_requests_at_once_get_their_own_answers(self, exercise):
        story = """
            submit c1 SetData('/config', data=b'new')
            submit c1 GetData('/config')
            run for 0.1 s
            expect c1.data = new
        """
        script(clients(None, nodes=("/config",), part=exercise.PendingRequests), story)

    @points(2, rubric="safety")
    def test_no_request_is_carried_out_twice(self, exercise):
        story = f"""
            {ORDER}
            deliver c1 -> zk Create
            sync zk
            reset c1 -> zk                 # the order exists, but the answer is lost
            run for 10 s
            submit c2 GetChildren('/orders')
            run for 0.1 s
            expect c2.answer = (order0000000000,)
        """
        script(clients(None, nodes=("/orders",), part=exercise.PendingRequests), story)

    @points(1, rubric="progress")
    def test_callers_get_an_error_and_can_continue(self, exercise):
        """clients get a lock in the end, whichever connections break"""
        storm(clients(locks.exclusive, part=exercise.PendingRequests), seeds=10, eventually=[served])
        same_answers(exercise.PendingRequests, callers, [1, 3], rule="disconnected")


class TestRootedClient:
    """A program sees only a part of the tree, as if it were the whole. What does it call a node?"""

    @points(1, rubric="progress")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        same_answers(
            exercise.RootedClient,
            lambda kind, paths: kind(HostProvider(SERVERS), None, chroot=paths[0]).unchroot("".join(paths)),
            [*product(["/app", "/team/app"], ["", "/config", "/app", "/a/app"]), ("", "/config")],
        )

    @points(1, rubric="real server", server=True)
    def test_you_and_kazoo_call_a_node_by_the_same_name(self, exercise):
        """you and kazoo call a node by the same name on a real server"""
        shares_root(exercise.RootedClient)
