"""The verdict on a part of ZooKeeper's server or client library begins with the mistake, and guesses nothing."""

import re

import pytest

from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.pictures.failures import taught_in
from consensus_lab.grading.pictures.rows import first_sentence
from tests.grading.failures import Failure, first_failure, first_failure_of, wrong_rules

FORWARD = "ctx.send(self.leader, request, eager=True)"
REPLY = "REVALIDATE(asked.session, asked.timeout, valid)"
PARTS = {
    "znodes": ("NumberingProcessor", "VersionProcessor", "Guard", "StatReader", "AtomicProcessor", "Sweeper"),
    "watches": ("WatchTable", "Promises", "RememberingTree", "SubtreeTable"),
    "sessions": ("SessionList", "Buckets", "ForgettingTree", "WatchfulClient"),
    "client": ("Ring", "GreetedClient", "PendingRequests", "RootedClient"),
    "locks": ("FencedStore",),
    "server": ("Writer", "Foresight", "PatientProcessor", "OrderlyConnection", "RecoveryLogs"),
    "ensemble": ("AnyServer", "HonestTree"),
}
LESSON_OF = {exercise: lesson for lesson, exercises in PARTS.items() for exercise in exercises}
FIELD = re.compile(r"(\w+)=")


def failure_after(exercise: str, old: str, new: str, folder) -> Failure:
    """The first failure of the solution, after one change to it."""
    lesson = find_lesson(LESSON_OF[exercise])
    solution = lesson.read("solution.py")
    method = method_in(solution, exercise)
    assert old in method
    text = with_method(solution, lesson, exercise, method.replace(old, new))
    return first_failure_of(lesson, exercise, text, folder)


MISTAKES = {
    "miscount": ("StatReader", "// 2", "", "counts the children that were created as 2 instead of 1."),
    "wrong code": ("AtomicProcessor", "error.code", "Code.NONODE", "operation 1: NONODE instead of NODEEXISTS."),
    "wrong event": (
        "RememberingTree",
        "EventType.NodeDataChanged",
        "EventType.NodeDeleted",
        "returned NodeDeleted instead of NodeDataChanged.",
    ),
    "closing session": ("SessionList", " or session.closing", "", "True for a session that is being closed."),
    "next host": (
        "GreetedClient",
        "self.hosts.connected()",
        "self.hosts.connected(); self.hosts.next()",
        "moves on to the next server in self.hosts, although this server works.",
    ),
    "forwarded to all": (
        "AnyServer",
        FORWARD,
        f"{FORWARD}; request.request or ctx.send('n1', request, eager=True)",
        "sends a write to n1, although n3 is the leader.",
    ),
    "only the first": (
        "AnyServer",
        "requests.requests",
        "requests.requests[:1]",
        "write 2 of the batch to the leader.",
    ),
    "reversed": ("AnyServer", "requests.requests", "requests.requests[::-1]", "order than they have in the batch."),
    "two replies": ("AnyServer", REPLY, f"{REPLY}, {REPLY}", "sends more than the one reply that n1 needs."),
    "always open": ("AnyServer", "timeout, valid)", "timeout, True)", "is open, although that session has ended."),
}


@pytest.mark.soak(in_ci=["wrong event", "next host", "only the first"], covering="verdicts that once guessed or dumped")
@pytest.mark.parametrize("name", MISTAKES)
def test_the_first_sentence_names_the_mistake(name, tmp_path):
    exercise, old, new, ending = MISTAKES[name]
    failure = failure_after(exercise, old, new, tmp_path)
    assert first_sentence(failure.error.failure.headline).endswith(ending)
    assert "REQUEST(" not in failure.picture.in_words()


def test_an_address_is_written_as_in_a_connect_string(tmp_path):
    picture = failure_after("Ring", "self.last = 0", "pass", tmp_path).picture.in_words()
    assert "returns (zk1:2181, True)" in picture
    assert ".2181" not in picture


def test_a_read_of_another_node_is_not_said_to_miss_the_write(tmp_path):
    failure = failure_after("OrderlyConnection", "self.written > self.applied", "False", tmp_path).error.failure
    assert "create the node /b, then c1 asks for the data of /a" in failure.case
    assert failure.headline.endswith("A client must get its replies in the order of its requests.")


@pytest.mark.soak(in_ci=["StatReader"], covering="a verdict and a picture that once listed all fields of a value")
@pytest.mark.parametrize("exercise", LESSON_OF)
def test_no_verdict_begins_with_fields_and_no_report_has_an_unknown_one(exercise, tmp_path):
    lesson = find_lesson(LESSON_OF[exercise])
    answers = [answer for answer in wrong_rules(lesson) if answer.exercise == exercise]
    assert answers
    for number, answer in enumerate(answers):
        folder = tmp_path / str(number)
        folder.mkdir()
        failure = first_failure(lesson, answer, folder)
        parts = failure.error.failure
        for verdict in (parts.headline, parts.reason):
            assert not FIELD.search(first_sentence(verdict)), answer.what
        report = parts.message + (failure.picture.in_words() if failure.picture else "")
        own_code = (folder / "exercise.py").read_text("utf-8")
        unknown = set(FIELD.findall(report)) - taught_in(lesson) - set(FIELD.findall(own_code))
        assert unknown == set(), answer.what
