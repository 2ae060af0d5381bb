"""The tests of your rules. Read them; you do not need to change them.

`same_answers` runs a server with your class, and then one with ZooKeeper's class, and compares the answers. The disk of
this server writes only when the test tells it to, so you see what is answered before and after. A number in a list of
steps means that the disk writes so many records.
"""

import pytest

from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import same_answers
from consensus_lab.grading.slow_disk import told
from consensus_lab.grading.zookeeper_stories import POWER_FAILURES
from consensus_lab.zookeeper.records import ConnectRequest, Id
from consensus_lab.zookeeper.simulation.messages import Create, Delete, GetData, SetData

points = pytest.mark.points


class TestForecast:
    """A client creates a node, and the server loses power. Does the node exist afterwards?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", POWER_FAILURES)
    def test_you_predict_whether_the_node_exists(self, exercise, name):
        foretold(exercise.Forecast(), POWER_FAILURES[name])


def encoded(kind, record):
    """The bytes of a record."""
    archive = kind()
    archive.write_record(record)
    return archive.getvalue().hex(" ", 4)


class TestWriter:
    """A request must be sent as bytes. How does the receiver know where a text ends?"""

    @points(2, rubric="safety")
    def test_it_writes_the_same_bytes_as_zookeeper(self, exercise):
        requests = [ConnectRequest(0, 5, 10_000, 7, password, False) for password in (b"", None, b"x" * 300)]
        same_answers(exercise.Writer, encoded, [Id("world", "anyone"), Id("digest", None), Id("", "é"), *requests])


class TestForesight:
    """Ten writes are on their way to the disk. Which state do you check the next one against?"""

    @points(2, rubric="safety")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        twice = (("c1", Create("/a")), ("c2", Create("/a")), 2)
        below = (("c1", Create("/a")), ("c1", Create("/a/b")), 2)
        gone = (("c1", Create("/a")), 1, ("c1", Delete("/a")), ("c2", SetData("/a")), ("c2", Create("/a")), 3)
        versions = (("c1", Create("/a")), ("c1", SetData("/a", b"", 0)), ("c2", SetData("/a", b"", 0)), 3)
        same_answers(exercise.Foresight, told, [twice, below, gone, versions])


class TestPatientProcessor:
    """The disk has written some records. Which clients get an answer now?"""

    @points(2, rubric="safety")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        three = (("c1", Create("/a")), ("c1", Create("/b")), ("c2", Create("/c")))
        same_answers(exercise.PatientProcessor, told, [(*three, 1, 1, 1), (*three, 2, 1), (*three, 0, 3), (*three, 3)])


class TestOrderlyConnection:
    """A client writes, and reads at once. May the server answer the read first?"""

    @points(2, rubric="safety")
    def test_it_gives_the_same_answers_as_zookeeper(self, exercise):
        own = (("c1", Create("/a")), ("c1", GetData("/a")), 1, ("c1", GetData("/a")))
        others = (("c1", Create("/a")), ("c2", GetData("/a")), 1, ("c2", GetData("/a")))
        between = (
            ("c1", Create("/a")),
            ("c1", GetData("/a")),
            ("c1", SetData("/a", b"new")),
            1,
            ("c1", GetData("/a")),
            1,
        )
        two = (("c1", Create("/a")), ("c1", SetData("/a", b"new")), ("c1", GetData("/a")), 1, 1)
        same_answers(exercise.OrderlyConnection, told, [own, others, between, two])
