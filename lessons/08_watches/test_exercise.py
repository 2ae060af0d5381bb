"""The tests of your rules. Read them; you do not need to change them.

A script is a story with one step on each line: clients send requests to the real ZooKeeper server, and your class
replaces one part of the server or the client. `same_answers` compares your rule with ZooKeeper's rule on the same
questions. `every_schedule` searches all orders in which messages can arrive.
`same_results` makes one call of your recipe while another client writes, and compares the result with the library's.
"""

from itertools import product

import pytest

from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import clients, every_schedule, same_answers
from consensus_lab.grading.single_call import Case, same_results
from consensus_lab.grading.stories.zookeeper_stories import WATCHED
from consensus_lab.zookeeper.client.watch_manager import WatchKind
from consensus_lab.zookeeper.core.watches import Mode
from consensus_lab.zookeeper.simulation.messages import Create, SetData
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import OpCode

points = pytest.mark.points


class TestForecast:
    """One client watches a node, and another one writes to it. How many events are sent?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", WATCHED)
    def test_you_predict_the_number_of_events(self, exercise, name):
        foretold(exercise.Forecast(), WATCHED[name])


def told(kind, modes):
    """/a has watchers with these modes, and changes twice. Who is told each time, and who is left in the table?"""
    table = kind()
    for number, mode in enumerate(modes):
        table.add("/a", f"watcher {number}", mode)
    return [list(table.concerned(path)) for path in ("/a", "/a", "/b")], table.summary()


class TestWatchTable:
    """A node has changed. Which clients does the server tell?"""

    @points(2, rubric="safety")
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

    @points(1, rubric="progress")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        same_answers(exercise.WatchTable, told, product([Mode.STANDARD, Mode.PERSISTENT], repeat=2))


class TestNewestFollower:
    """A client needs the newest configuration. How does it make sure that it misses no change?"""

    @points(2, rubric="safety")
    def test_it_reads_the_newest_data_in_any_order(self, exercise):
        every_schedule(exercise.NewestFollower, 2)

    @points(1, rubric="cost")
    def test_a_waiting_client_sends_no_requests(self, exercise):
        story = """
            pause c1                       # so nothing is written
            run for 1 s
            expect at most 4 messages by c2
        """
        script(clients(exercise.NewestFollower), story)

    @points(1, rubric="safety")
    def test_it_returns_only_when_the_data_is_different(self, exercise):
        again = Case(
            "the known data is written again, and later other data",
            given=(Create("/config", data=b"old"),),
            then=((SetData("/config", b"old"),), (SetData("/config", b"new"),)),
        )
        same_results(exercise.NewestFollower, lambda kind, zk: kind(zk, "/config").newer(b"old"), [again])


class TestPromises:
    """The server has answered a request that asked for a watch. Which watch has it set?"""

    @points(1, rubric="safety")
    def test_a_refused_watch_is_not_set_again_after_a_reconnect(self, exercise):
        story = """
            submit c1 GetData('/none', watch=True)
            run for 0.1 s
            expect c1.answer = NONODE
            reset c1 -> zk
            run for 5 s                    # c1 tells the server again what it watches
            expect c1.events = 0
        """
        script(clients(None, part=exercise.Promises), story)

    @points(2, rubric="safety")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        types = (OpCode.get_data, OpCode.exists, OpCode.get_children)
        same_answers(
            exercise.Promises,
            lambda kind, question: kind().promised(*question),
            product([WatchKind.DATA, WatchKind.CHILD], types, [Code.OK, Code.NONODE, Code.NOAUTH]),
        )


def missed(kind, question):
    """/a was written in transaction 5, and got a child in 6. The client has seen all up to another number."""
    path, seen = question
    tree = kind(digests=False)
    tree.create("/a", b"", None, 0, -1, 4, 0)
    tree.set_data("/a", b"new", 1, 5, 0)
    tree.create("/a/child", b"", None, 0, -1, 6, 0)
    tree.last_processed_zxid = 6
    return tree.missed(path, seen)


class TestRememberingTree:
    """A client reconnects and sends its watches again. Which event has it missed?"""

    @points(2, rubric="safety")
    def test_a_client_that_reconnects_hears_of_a_write_that_it_missed(self, exercise):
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

    @points(1, rubric="safety")
    def test_a_client_does_not_hear_again_of_a_write_that_it_has_seen(self, exercise):
        same_answers(exercise.RememberingTree, missed, product(["/a", "/gone"], range(3, 8)))
