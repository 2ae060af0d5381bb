"""The tests of your rules. Read them; you do not need to change them.

Clients run your recipes on the real ZooKeeper server, in a simulation. A script is a story with one step on each line.
`every_schedule` searches all orders in which messages can arrive. It fails if an assertion in a recipe is false, or if
a client waits for ever. `shares_election` starts a real server, and another client on it uses kazoo's election.
`same_results` makes one call of your recipe while another client writes, and compares the result with the library's.
"""

import pytest

from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import clients, every_schedule
from consensus_lab.grading.servers.beside_kazoo import shares_election
from consensus_lab.grading.single_call import Case, same_results
from consensus_lab.grading.stories.zookeeper_stories import MASTERS
from consensus_lab.zookeeper.simulation.messages import Create, SetData

points = pytest.mark.points


class TestForecast:
    """Something happens to the master, and another client waits. Is this client the new master?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", MASTERS)
    def test_you_predict_whether_c2_is_the_new_master(self, exercise, name):
        foretold(exercise.Forecast(), MASTERS[name])


async def joined_and_left(kind, zk):
    """The changes for a client that knows ann and bob."""
    return [sorted(names) for names in await kind(zk, "/party").changes(frozenset({"ann", "bob"}))]


class TestAttentiveParty:
    """Machines start and stop. Who has joined, and who has left?"""

    @points(3, rubric="safety")
    def test_no_change_is_missed_in_any_order(self, exercise):
        every_schedule(exercise.AttentiveParty, 2)
        members = (Create("/party"), Create("/party/1__party__", data=b"bob"), Create("/party/2__party__", data=b"eve"))
        replaced = Case("you know ann and bob, and the members are bob and eve", members)
        same_results(exercise.AttentiveParty, joined_and_left, [replaced])


async def next_done(kind, zk):
    """The number and the text that `do` gets."""
    done = []

    async def do(number, text):
        done.append((number, text))

    await kind(zk, "/commands", "/progress", "worker").do_next(do)
    return done


class TestDiligentWorker:
    """A worker gets a list of commands, and may crash at any moment. What does it do next?"""

    @points(2, rubric="safety")
    def test_each_command_is_done_once_in_any_order(self, exercise):
        every_schedule(exercise.DiligentWorker, 2)
        given = (Create("/commands"), Create("/progress"), Create("/commands/command-0000000000", data=b"copy"))
        same_results(exercise.DiligentWorker, next_done, [Case("command 0 has the text copy", given)], rule="do_next")

    @points(1, rubric="safety")
    def test_commands_are_done_in_the_order_of_their_numbers(self, exercise):
        """the rest of a command's name does not change the order"""
        story = """
            pause c1
            run until c2.leads = True
            expect c2.holds = ('c2 does command 1',)
        """
        given = ("/commands/b0000000001", "/commands/a0000000002", "/commands/c0000000004")  # numbers may be missing
        script(clients(exercise.DiligentWorker, nodes=("/commands", "/progress", *given)), story)

    @points(2, rubric="safety")
    def test_a_command_is_done_again_after_a_crash(self, exercise):
        story = """
            run until c2.leads = True      # c2 is doing its first command
            crash c2
            run for 15 s
            recover c2
            run until c2.leads = True
            expect c2.holds = ('c2-2 does command 0',)
        """
        script(clients(exercise.DiligentWorker), story)


class TestRelievedWorker:
    """Another client has taken your place, and you do not know it. What do you write down?"""

    @points(3, rubric="safety")
    def test_the_progress_never_goes_back_in_any_order(self, exercise):
        every_schedule(exercise.RelievedWorker, 2)

    @points(1, rubric="progress")
    def test_a_higher_number_is_always_written(self, exercise):
        mine = "/progress/worker"
        given = (Create("/progress"), Create(mine, data=b"2"))
        slower = tuple(SetData(mine, b"%d" % done) for done in range(3, 9))
        cases = [
            Case("you note 10, and there is no node yet", given[:1]),
            Case("you note 10, and the node says 2", given),
            Case("you note 10, while another client notes 3 to 8, each before a write of yours", given, slower),
        ]
        same_results(
            exercise.RelievedWorker,
            lambda kind, zk: kind(zk, "/commands", "/progress", "worker").note(10),
            cases,
            data=[mine],
        )


class TestCautiousMaster:
    """You are the master. When must you stop?"""

    @points(2, rubric="safety")
    def test_a_master_without_a_connection_stops_before_another_one_leads(self, exercise):
        story = """
            run until c1.leads = True
            cut c1 -> zk
            cut zk -> c1
            run for 8 s
            expect c1.leads = False
            expect c2.leads = False
            run for 10 s
            expect c2.leads = True
        """
        script(clients(exercise.CautiousMaster, connected=True), story)

    @points(1, rubric="progress")
    def test_a_master_leads_as_long_as_it_is_connected(self, exercise):
        story = """
            run until c1.state = CONNECTED
            run for 60 s
            expect c1.leads = True
        """
        script(clients(exercise.CautiousMaster, 1), story)

    @points(1, rubric="real server", server=True)
    def test_your_master_and_kazoos_lead_in_turn(self, exercise):
        """your master and kazoo's lead in turn on a real server"""
        shares_election(exercise.CautiousMaster)
