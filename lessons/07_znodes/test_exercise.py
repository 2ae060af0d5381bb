"""The tests of your rules. Read them; you do not need to change them.

A script is a story with one step on each line. Clients send requests to the real ZooKeeper server, in which your class
replaces one part. `same_answers` compares your rule with ZooKeeper's rule on the same questions. `every_schedule`
searches all orders in which messages can arrive.
`same_results` makes one call of your recipe while another client writes, and compares the result with the library's.
"""

from itertools import product

import pytest

from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import clients, every_schedule, same_answers
from consensus_lab.grading.single_call import Case, same_results
from consensus_lab.grading.stories.zookeeper_stories import ZNODES
from consensus_lab.zookeeper.core.acl_cache import ANYONE
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.simulation.messages import Create, SetData
from consensus_lab.zookeeper.wire.opcodes import Perms
from consensus_lab.zookeeper.wire.records import ACL, Id

points = pytest.mark.points
NUMBERED = "submit c1 Create('/queue/n-', mode=CreateMode.PERSISTENT_SEQUENTIAL)"
TEN_MORE = "\n".join([NUMBERED] * 10)
ANN, BOB = Id("digest", "ann:secret"), Id("digest", "bob:secret")


class TestForecast:
    """A client has created a node, and then something happens. Does the node still exist?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", ZNODES)
    def test_you_predict_whether_the_node_exists(self, exercise, name):
        foretold(exercise.Forecast(), ZNODES[name])


class TestNumberingProcessor:
    """A client creates a sequential node. Which number does it get?"""

    @points(1, rubric="safety")
    def test_numbers_begin_with_0_and_have_ten_digits(self, exercise):
        story = f"""
            {NUMBERED}
            run for 0.1 s
            expect c1.answer = '/queue/n-0000000000'
            submit c1 SetData('/queue', data=b'no child')
            {TEN_MORE}
            run for 0.5 s
            expect c1.answer = '/queue/n-0000000010'
        """
        script(clients(None, nodes=("/queue",), part=exercise.NumberingProcessor), story)

    @points(2, rubric="safety")
    def test_a_number_is_not_used_again_after_a_node_is_deleted(self, exercise):
        story = f"""
            {NUMBERED}
            {NUMBERED}
            submit c1 Delete('/queue/n-0000000000')
            {NUMBERED}
            run for 0.1 s
            expect c1.answer = '/queue/n-0000000002'
        """
        script(clients(None, nodes=("/queue",), part=exercise.NumberingProcessor), story)


class TestVersionProcessor:
    """A client writes only if the node has a certain version. What is the new version?"""

    @points(2, rubric="safety")
    def test_a_write_with_an_old_version_is_refused(self, exercise):
        story = """
            submit c1 SetData('/queue', data=b'first', version=0)
            run for 0.1 s
            expect not c1.answer = BADVERSION
            submit c2 SetData('/queue', data=b'late', version=0)
            run for 0.1 s
            expect c2.answer = BADVERSION
        """
        script(clients(None, nodes=("/queue",), part=exercise.VersionProcessor), story)

    @points(1, rubric="progress")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        questions = [(current, expected) for current in range(5) for expected in range(-2, 6)]
        same_answers(
            exercise.VersionProcessor,
            lambda kind, versions: kind.next_version(kind.__new__(kind), *versions),
            questions,
        )


class TestIncrement:
    """Many clients add to one number, and ZooKeeper cannot add. How do you avoid losing an increment?"""

    @points(2, rubric="safety")
    def test_no_two_clients_get_the_same_total_in_any_order(self, exercise):
        every_schedule(exercise.Increment, 2)

    @points(1, rubric="progress")
    def test_five_clients_count_to_five(self, exercise):
        story = """
            run for 5 s
            submit c1 GetData('/counter')
            run for 1 s
            expect c1.data = '5'
        """
        script(clients(exercise.Increment, 5), story)

    @points(1, rubric="safety")
    def test_it_adds_the_amount_and_returns_the_new_total(self, exercise):
        given = (Create("/counter", data=b"10"),)
        faster = tuple(SetData("/counter", b"%d" % total) for total in range(20, 80, 10))
        cases = [
            Case("add 5 to 10", given),
            Case("add 5 to 10, while another client adds 10 before each of your first six writes", given, faster),
        ]
        same_results(exercise.Increment, lambda kind, zk: kind(zk, "/counter").add(5), cases, data=["/counter"])


class TestGuard:
    """A node has a list of permissions. May this client use the node?"""

    @points(1, rubric="safety")
    def test_a_client_that_may_only_read_cannot_write(self, exercise):
        story = """
            submit c1 Create('/notice', acl='world:anyone:r')
            submit c2 GetData('/notice')
            run for 0.1 s
            expect not c2.answer = NOAUTH
            submit c2 SetData('/notice', data=b'mine')
            run for 0.1 s
            expect c2.answer = NOAUTH
        """
        script(clients(None, part=exercise.Guard), story)

    @points(2, rubric="safety")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        given = (Perms.READ, Perms.READ | Perms.WRITE, Perms.ADMIN)
        entries = [ACL(perms, id) for perms in given for id in (ANN, BOB, ANYONE)]
        lists = [(entry,) for entry in entries] + list(product(entries, repeat=2))
        asked = (Perms.READ, Perms.WRITE, Perms.READ | Perms.ADMIN)
        same_answers(
            exercise.Guard,
            lambda kind, question: bool(kind(Settings()).grants(*question)),
            product(lists, asked, [(), (ANN,), (ANN, BOB)]),
        )
