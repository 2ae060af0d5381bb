"""The tests of your rules. Read them; you do not need to change them.

Clients run your recipes on the real ZooKeeper server, in a simulation. A script is a story with one step on each line.
`every_schedule` searches all orders in which messages can arrive. It fails if two clients are in a critical section at
the same time, if an assertion in a recipe is false, or if a client waits for ever. `shares_services` starts a real
server, and another client on it uses kazoo.
`same_results` makes one call of your recipe while another client writes, and compares the result with the library's.
"""

import pytest

from consensus_lab.grading.beside_kazoo import shares_services
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.recipe_checks import clients, every_schedule
from consensus_lab.grading.single_call import Case, same_results
from consensus_lab.grading.zookeeper_stories import NUMBERS
from consensus_lab.zookeeper.simulation.messages import Create

points = pytest.mark.points


class TestForecast:
    """One client has taken some numbers. Which number does the next client get?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", NUMBERS)
    def test_you_predict_the_next_number(self, exercise, name):
        foretold(exercise.Forecast(), NUMBERS[name])


async def different(kind, zk):
    """Take twelve numbers, and count the different ones."""
    return len({await kind(zk, "/ids").next() for _ in range(12)})


class TestOrderNumbers:
    """A hundred machines need numbers for orders. How does each order get a unique number?"""

    @points(2, rubric="safety")
    def test_no_number_is_given_twice_in_any_order(self, exercise):
        every_schedule(exercise.OrderNumbers, 3)
        same_results(exercise.OrderNumbers, different, [Case("how many of twelve numbers differ", (Create("/ids"),))])

    @points(1, rubric="cost")
    def test_each_number_costs_one_request(self, exercise):
        story = """
            run until c1.state = CONNECTED
            run for 1 s
            expect c1.recipe_ended = done
            expect at most 2 messages by c1     # the first one creates the session
        """
        script(clients(exercise.OrderNumbers), story)


class TestLastingInstance:
    """A server is registered as long as its session lives. What if the session expires?"""

    @points(2, rubric="progress")
    def test_it_registers_again_with_a_new_session(self, exercise):
        story = """
            run for 1 s
            cut c1 -> zk
            run for 15 s                   # its session expires
            submit c2 GetChildren('/services/web')
            run for 0.1 s
            expect c2.answer = (c2,)
            heal all
            run for 10 s
            submit c2 GetChildren('/services/web')
            run for 0.1 s
            expect c2.answer = ('c1-2', c2)
            cut c1 -> zk
            run for 15 s                   # its second session expires, too
            heal all
            run for 10 s
            submit c2 GetChildren('/services/web')
            run for 0.1 s
            expect c2.answer = ('c1-3', c2)
        """
        script(clients(exercise.LastingInstance), story)

    @points(1, rubric="safety")
    def test_it_stays_registered_when_the_connection_is_lost(self, exercise):
        story = """
            run for 1 s
            reset c1 -> zk
            run for 10 s
            submit c2 GetChildren('/services/web')
            run for 0.1 s
            expect c2.answer = (c1, c2)
        """
        script(clients(exercise.LastingInstance), story)

    @points(1, rubric="real server")
    def test_kazoo_finds_your_server_also_after_its_session_has_expired(self, exercise):
        """kazoo finds your server on a real ZooKeeper, also after its session has expired"""
        shares_services(exercise.LastingInstance)


async def second_version(kind, zk):
    """Publish two versions, and read."""
    configuration = kind(zk, "/config")
    await configuration.publish({"host": b"old", "port": b"80"})
    await configuration.publish({"host": b"new", "user": b"ann"})
    return await configuration.read()


class TestWholeConfiguration:
    """A configuration has several parts. How do you make sure that nobody reads half of it?"""

    @points(3, rubric="safety")
    def test_readers_find_a_complete_configuration_in_any_order(self, exercise):
        every_schedule(exercise.WholeConfiguration, 2)
        twice = Case("you publish a host and a port, and then a host and a user", (Create("/config"),))
        same_results(exercise.WholeConfiguration, second_version, [twice])

    @points(1, rubric="safety")
    def test_the_configuration_stays_when_its_writer_is_gone(self, exercise):
        story = """
            crash c2
            run until c1.recipe_ended = done
            crash c1
            run for 15 s                   # its session expires
            recover c2
            run for 5 s
            expect c2.recipe_ended = done
        """
        script(clients(exercise.WholeConfiguration), story)


class TestFairBalancer:
    """Many clients look for the server with the lowest load. How do they not all choose the same?"""

    @points(3, rubric="safety")
    def test_two_clients_choose_two_servers_in_any_order(self, exercise):
        every_schedule(exercise.FairBalancer, 2)

    @points(1, rubric="safety")
    def test_it_chooses_the_lowest_load_and_adds_one(self, exercise):
        loads = {"/loads/a": b"10", "/loads/b": b"9", "/loads/c": b"11"}
        given = (Create("/loads"), *(Create(path, data=load) for path, load in loads.items()))
        cases = [Case("the servers a, b and c have the loads 10, 9 and 11", given)]
        same_results(exercise.FairBalancer, lambda kind, zk: kind(zk, "/loads").take(), cases, data=loads)
