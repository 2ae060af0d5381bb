"""The tests for this lesson. You can read them, but you don't need to change them.

A script describes a run, with one step per line. ZAB's invariants must hold after every
step. `keeps` checks a rule against its promise in the README, using generated cases.
The last tests start three real servers and inject faults into them while clients are
working.
"""

import pytest
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises import pools
from consensus_lab.grading.promises.judge import keeps, works_off
from consensus_lab.protocols.zab import cast
from consensus_lab.zookeeper.teaching.exercises import ensemble_requirements as promises
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_talk import Talk
from consensus_lab.zookeeper.teaching.exercises.servers.real_ensemble import (
    carried,
    classes,
)
from consensus_lab.zookeeper.teaching.exercises.stories import QUORUMS
from consensus_lab.zookeeper.wire.errors import Code

points = pytest.mark.points


class TestForecast:
    """Some servers crash. Does n1 still serve its clients?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", QUORUMS)
    def test_you_predict_whether_n1_serves_clients(self, exercise, name):
        foretold(exercise.Forecast(), QUORUMS[name])


class TestMyPeer:
    """One server runs your rules from lessons 05 and 06. Who may lead, and when is a
    write safe?
    """

    @points(2, rubric="safety")
    def test_the_server_with_the_latest_log_leads(self, exercise):
        story = """
            run for 3 s
            expect n1.state = LEADING
        """
        players = cast(ticking=False, logs=("1.3", "1.1", "1.2"), peer=exercise.MyPeer)
        script(players, story)

    @points(2, rubric="safety")
    def test_votes_on_generated_cases(self, exercise):
        """Given any two votes, it finds the better one"""
        keeps(exercise.MyPeer, promises.judges_votes, rule="succeeds")

    @points(1, rubric="safety")
    def test_a_server_without_weight_never_leads(self, exercise):
        """A server with weight 0 never becomes the leader"""
        story = """
            run for 3 s
            expect n3.state = LEADING
        """
        players = cast(
            4, ticking=False, weights=("1", "1", "1", "0"), peer=exercise.MyPeer
        )
        script(players, story)

    @points(1, rubric="safety")
    def test_two_of_four_servers_are_not_enough(self, exercise):
        """two of four servers are not enough: the other two could elect a leader
        without the write
        """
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

    @points(3, rubric="safety")
    def test_commits_on_generated_cases(self, exercise):
        """For any servers and ACKs it commits as soon as that is safe"""
        keeps(exercise.MyPeer, promises.commits_in_order, rule="may_commit")


def writes_at_a_follower(trial, crash):
    """A write at a follower is answered only if the other servers get it, too.

    The client writes at n1, which follows n3. With `crash`, n3 crashes before it hears
    of the write. A second client then tries to create the same node at n2.
    """
    if crash:
        trial.given(
            "when a client writes at a follower, and the leader "
            "crashes before it receives the write"
        )
    else:
        trial.given("when a client writes at a follower")
    talk = Talk(trial.kind)
    talk.connect("n1")
    crashed_server = "n3" if crash else ""
    answered = talk.create("n1", "/node", crashed_server) == Code.OK
    talk.connect("n2")
    exists = talk.create("n2", "/node") == Code.NODEEXISTS
    trial.require(
        exists or not answered,
        "the client got its answer, but the write is lost.",
        must="a write that was answered still exists",
    )
    trial.require(
        answered or crash,
        "the client's write was not confirmed, although all servers work.",
        must="the client gets an answer to its write",
    )


def moves_to_another_server(trial):
    """A client whose server n1 crashes keeps its session at n2, and can write there."""
    trial.given("when a client's server crashes, and it connects to another follower")
    talk = Talk(trial.kind)
    first = talk.connect("n1")
    talk.crash("n1")
    second = talk.connect("n2", first.session_id, first.passwd)
    has_kept_session = second.session_id == first.session_id
    trial.require(
        has_kept_session and talk.create("n2", "/node") == Code.OK,
        "the client cannot continue its session and write at the other follower.",
        must="the client continues its session at the other server",
    )


class TestAnyServer:
    """A client may use any server. How does it write at a follower,
    and how does it keep its session?
    """

    @points(2, rubric="safety")
    def test_a_write_is_answered_only_if_all_servers_get_it(self, exercise):
        keeps(
            exercise.AnyServer, writes_at_a_follower, rule="forward", crash=pools.flags
        )
        keeps(exercise.AnyServer, promises.forwards_in_order, rule="forward", cases=50)
        works_off(
            exercise.AnyServer, promises.forwards_in_order, rule="forward", backlog=True
        )

    @points(3, rubric="safety")
    def test_a_session_continues_at_another_server(self, exercise):
        keeps(exercise.AnyServer, promises.revalidates, rule="revalidate", cases=50)
        keeps(exercise.AnyServer, moves_to_another_server, rule="revalidate")


class TestHonestTree:
    """A client moves from one server to another. Does the new server have everything
    that it has seen?
    """

    @points(2, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any zxids, it rejects exactly the clients that have seen more"""
        keeps(exercise.HonestTree, promises.knows_when_it_is_behind)


def needed(exercise):
    """The classes whose rules the real servers must run."""
    return exercise.MyPeer, exercise.AnyServer


class TestMyEnsemble:
    """Three real servers are killed in turn while clients work.
    Do your rules keep every promise?
    """

    @points(5, rubric="real servers", programs=True, server=True)
    def test_locks_elections_and_queues_work_while_servers_are_killed(self, exercise):
        """kazoo's lock, election and queue run on your servers: no write is lost, and
        no lock has two holders
        """
        carried(exercise.MyEnsemble(), needed(exercise))

    @points(
        2, rubric="real servers", programs=True, server=True, available=bool(classes())
    )
    def test_one_server_of_yours_works_beside_two_of_apaches(self, exercise):
        """your server works alongside two Apache servers (only where those are
        installed)
        """
        carried(exercise.MyEnsemble(), needed(exercise), beside_apache=True)
