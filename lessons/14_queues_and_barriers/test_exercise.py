"""The tests of your rules. Read them; you do not need to change them.

Clients run your recipes on the real ZooKeeper server, in a simulation. A script is a story with one step on each line.
`every_schedule` searches all orders in which messages can arrive. It fails if two clients are in a critical section at
the same time, or if a client waits for ever. `shares_queue` starts a real server, and another client on it uses kazoo's
queue.
`same_results` makes one call of your recipe while another client writes, and compares the result with the library's.
"""

from contextlib import suppress

import pytest

from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import clients, every_schedule
from consensus_lab.grading.servers.beside_kazoo import shares_queue
from consensus_lab.grading.single_call import Case, same_results
from consensus_lab.grading.stories.zookeeper_stories import BARRIERS
from consensus_lab.zookeeper.simulation.messages import Create, Delete

points = pytest.mark.points
FIRST, SECOND = "/queue/entry-100-0000000000", "/queue/entry-100-0000000001"


class TestForecast:
    """A barrier waits for two clients. The first one has arrived. Does the second one get through?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", BARRIERS)
    def test_you_predict_whether_c2_gets_through(self, exercise, name):
        foretold(exercise.Forecast(), BARRIERS[name])


class TestFairQueue:
    """Many machines take work from one queue. How do two of them never get the same element?"""

    @points(2, rubric="safety")
    def test_each_element_is_taken_once_in_any_order(self, exercise):
        every_schedule(exercise.FairQueue, 2)
        taken = Case(
            "another client takes the first element before you see it, and later a second one arrives",
            given=(Create("/queue"),),
            then=((Create(FIRST, data=b"first"), Delete(FIRST)), (Create(SECOND, data=b"second"),)),
        )
        same_results(exercise.FairQueue, lambda kind, zk: kind(zk, "/queue").get(), [taken])

    @points(1, rubric="safety")
    def test_the_first_element_is_taken_first(self, exercise):
        story = """
            crash c1
            run until c2.leads = True      # c2 has added two elements and taken one
            expect c2.holds = (c2,)
        """
        script(clients(exercise.FairQueue), story)

    @points(1, rubric="cost")
    def test_a_waiting_client_sends_no_requests(self, exercise):
        story = """
            crash c2
            run for 5 s
            expect at most 5 messages by c1
        """
        script(clients(exercise.FairQueue), story)

    @points(1, rubric="real server", server=True)
    def test_your_queue_and_kazoos_share_the_elements(self, exercise):
        """your queue and kazoo's share the elements on a real server"""
        shares_queue(exercise.FairQueue)


async def fail_at_work(kind, zk):
    """Take an element, and raise an error in the middle of the work."""

    async def do(element):
        raise OSError("the disk is full")

    with suppress(OSError):
        await kind(zk, "/queue").work(do)


class TestSafeQueue:
    """A machine may crash while it works. How is its element not lost?"""

    @points(2, rubric="safety")
    def test_work_is_done_again_after_a_crash(self, exercise):
        story = """
            run until c1.leads = True      # c1 works on an element
            crash c1
            run for 15 s                   # its session expires
            recover c1
            run until c1.leads = True
            expect c1.holds = (c1,)        # it works on the same element again
        """
        script(clients(exercise.SafeQueue), story)
        element = "/queue/entries/entry-100-0000000000"
        given = (*map(Create, ["/queue", "/queue/entries", "/queue/taken"]), Create(element, data=b"work"))
        same_results(exercise.SafeQueue, fail_at_work, [Case("the work raises an error", given)], data=[element])

    @points(1, rubric="cost")
    def test_a_finished_element_is_deleted(self, exercise):
        story = """
            run for 1 s
            submit c1 GetChildren('/queue/entries')
            run for 0.1 s
            expect c1.answer = ()
        """
        script(clients(exercise.SafeQueue), story)

    @points(1, rubric="safety")
    def test_two_clients_never_work_on_the_same_element_in_any_order(self, exercise):
        every_schedule(exercise.SafeQueue, 2)


class TestStartLine:
    """Clients wait as long as a node exists. When may they continue?"""

    @points(2, rubric="progress")
    def test_all_clients_continue_in_any_order(self, exercise):
        every_schedule(exercise.StartLine, 3)

    @points(1, rubric="safety")
    def test_no_client_continues_too_early(self, exercise):
        story = """
            pause c1                       # c1 would delete the node
            run for 1 s
            submit c3 SetData('/barrier', data=b'soon')
            run for 1 s
            expect not c2.recipe_ended = done
        """
        script(clients(exercise.StartLine, 3), story)


async def arrive(kind, zk):
    """Enter a barrier for three clients, and look at `ready`."""
    await kind(zk, "/barrier", 3).enter()
    ready = await zk.exists("/barrier/ready")
    return ready and ("ready is ephemeral" if ready.ephemeralOwner else "ready is persistent")


async def meet_two_others(kind, zk):
    """Enter a barrier for three clients, and leave it."""
    async with kind(zk, "/barrier", 3):
        pass


class TestMeetingPoint:
    """All clients begin together, and end together. How does each one hear of the last one?"""

    @points(3, rubric="progress")
    def test_both_clients_begin_and_finish_in_any_order(self, exercise):
        every_schedule(exercise.MeetingPoint, 2)

    @points(1, rubric="safety")
    def test_no_client_begins_alone(self, exercise):
        story = """
            crash c2
            run for 5 s
            expect not c1.recipe_ended = done
            expect at most 6 messages by c1     # it waits for an event
        """
        script(clients(exercise.MeetingPoint), story)

    @points(1, rubric="safety")
    def test_no_client_leaves_while_another_one_works(self, exercise):
        story = """
            run until c2.leads = True
            pause c2                       # it works for a long time
            run for 5 s
            expect not c1.recipe_ended = done
        """
        script(clients(exercise.MeetingPoint), story)

    @points(1, rubric="safety")
    def test_three_clients_wait_for_each_other(self, exercise):
        given = (Create("/barrier"), Create("/barrier/c2"))
        arrives = Case(
            "c2 waits, and later c3 arrives and creates `ready`",
            given,
            then=((Create("/barrier/c3"), Create("/barrier/ready")),),
        )
        last = Case("you arrive last", (*given, Create("/barrier/c3")))
        same_results(exercise.MeetingPoint, arrive, [arrives, last], rule="enter")
        in_turn = Case(
            "you arrive last and finish first, then c2 leaves, and then c3",
            last.given,
            then=((Delete("/barrier/c2"),), (Delete("/barrier/c3"),)),
        )
        same_results(exercise.MeetingPoint, meet_two_others, [in_turn], rule="leave")

    @points(1, rubric="progress")
    def test_a_crashed_client_does_not_block_the_others_for_ever(self, exercise):
        story = """
            run until c2.leads = True
            crash c2
            run for 15 s                   # its session expires
            expect c1.recipe_ended = done
        """
        script(clients(exercise.MeetingPoint), story)

    @points(1, rubric="cost")
    def test_the_barrier_can_be_used_again(self, exercise):
        """the barrier is empty afterwards, so it can be used again"""
        story = """
            run for 5 s
            submit c1 GetChildren('/barrier')
            run for 0.1 s
            expect c1.answer = ()
        """
        script(clients(exercise.MeetingPoint), story)
