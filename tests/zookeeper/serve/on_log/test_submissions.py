"""When a server hands a waiting command to its log again."""

from consensus_lab.protocols.replicated_log import Deliver, Submit
from consensus_lab.zookeeper.on_log.commands import DeliveredLog
from consensus_lab.zookeeper.serve.on_log.submissions import Submissions

WAITING = Submit(b"waiting")


def with_a_waiting_command(delivered: set[bytes]) -> Submissions:
    submissions = Submissions(delivered.__contains__)
    assert submissions.note("s2", WAITING)
    return submissions


def test_the_pauses_between_repetitions_double_up_to_a_limit() -> None:
    submissions = with_a_waiting_command(set())
    times = [eighths / 8 for eighths in range(8 * 16)]
    assert [now for now in times if submissions.due(now, leads=False)] == [0.25, 0.75, 1.75, 3.75, 7.75, 11.75, 15.75]


def test_a_new_leader_gets_the_waiting_commands_at_once_and_only_once() -> None:
    submissions = with_a_waiting_command(set())
    assert submissions.due(0.0, leads=False) == []
    assert submissions.due(0.05, leads=True) == [("s2", WAITING)]
    assert submissions.due(0.1, leads=True) == []


def test_a_delivered_command_is_not_repeated_and_the_next_one_gets_its_own_pause() -> None:
    delivered: set[bytes] = set()
    submissions = with_a_waiting_command(delivered)
    submissions.due(0, leads=False)
    delivered.add(WAITING.command)
    assert submissions.due(10, leads=True) == []
    submissions.note("s2", Submit(b"next"))
    assert [submissions.due(now, leads=True) for now in (11, 11.25)] == [[], [("s2", Submit(b"next"))]]


def test_a_command_that_comes_again_over_a_new_connection_is_not_new() -> None:
    assert not with_a_waiting_command(set()).note("s2", Submit(b"waiting"))


def test_a_server_knows_which_commands_its_log_has_delivered() -> None:
    log = DeliveredLog()
    first = log.next_of(origin=1, wall=0, steps=[])
    assert not log.has_taken(first)
    log.take(Deliver(1, first))
    second = log.next_of(origin=1, wall=0, steps=[])
    assert [log.has_taken(command) for command in (first, second, b"other")] == [True, False, False]
