"""`SingleNode` decides marks with a disk and timers of its own. It must behave as a node does in the simulator."""

import random

import pytest

from consensus_lab.grading.promises.single_node import SingleNode
from consensus_lab.kernel import CLIENT, Append, CancelTimer, Decide, Force, Links, Send, SetTimer
from consensus_lab.sim import Deliver, Fire, Submit, Sync, World, faults
from tests.protocols.conformance.probe import probes
from tests.protocols.conformance.words import Alarm, Order, Word

ALARMS = (Alarm("first"), Alarm("second", (Force(Word("woken")), Send("b", Word("awake")))))


class Simulated:
    """The node `a` in a `World`. Its disk writes one record at a time, so each output leaves as early as it can."""

    def __init__(self, cast, slow):
        self.world = World.of(cast)
        self.slow = slow
        self.left = []  # each receiver and message, with the disk at the moment when it left

    @property
    def machine(self):
        return self.world.machines["a"]

    def take(self, choice):
        before = self.world
        self.world = before.take(choice)
        sent = [each for each in self.world.network.flight if each not in before.network.flight and each.sender == "a"]
        outputs = [(each.to, each.message) for each in sent]
        outputs += [("", value) for _, value in self.world.decisions[len(before.decisions) :]]
        self.left += [(to, message, self.world.journal("a")) for to, message in outputs]

    def step(self, choice):
        self.take(choice)
        if not self.slow:
            self.write_if_forced()

    def write_if_forced(self):
        if self.machine.node.forced > self.machine.node.synced:
            while self.machine.unwritten:
                self.take(Sync("a", only=1))

    def restart(self):
        self.write_if_forced()
        self.take(faults.Crash("a"))
        self.step(faults.Recover("a"))


def random_order(chance, turn):
    effects = []
    for place in range(chance.randint(1, 5)):
        word = Word(f"{turn}.{place}")
        alarm = chance.choice(ALARMS)
        of_timers = [SetTimer(alarm, 1, chance.choice([1, 2])), CancelTimer(alarm)]
        outputs = [Send("b", word), Send("b", word, eager=True), Decide(word)]
        effects.append(chance.choice([Force(word), Append(word), *outputs, *of_timers]))
    return Order(tuple(effects))


def play_on_both(alone, simulated, chance, turn):
    action = chance.choice(["order", "order", "order", "message", "timer", "restart"])
    if action == "restart":
        alone.restarts()
        simulated.restart()
    elif action == "timer" and alone.timers:
        alarm = chance.choice(list(alone.timers))
        alone.fires(alarm)
        simulated.step(Fire("a", alarm))
    elif action == "message":
        word = Word(f"to a in {turn}")
        alone.hears("b", word)
        simulated.take(Submit("b", Order((Send("a", word),))))
        simulated.step(Deliver("b", "a", word))
    else:
        order = random_order(chance, turn)
        alone.hears(CLIENT, order)
        simulated.step(Submit("a", order))


@pytest.mark.parametrize("slow", [False, True], ids=["fast disk", "slow disk"])
def test_a_single_node_has_the_state_the_disk_and_the_timers_of_a_simulated_one(slow, first_seed, amount):
    for seed in range(first_seed, first_seed + amount(40, soak=2000)):
        chance = random.Random(seed)
        cast = probes("a", "b", links=Links.BAG)
        alone = SingleNode(None, cast, "a", slow=slow)
        simulated = Simulated(cast, slow)
        promised = []
        for turn in range(15):
            play_on_both(alone, simulated, chance, turn)
            promised += [(output.to, output.message, output.disk) for output in alone.turn.left]

            machine = simulated.machine
            assert alone.process.heard == machine.node.process.heard, seed
            assert alone.process.restored == machine.node.process.restored, seed
            assert alone.disk == list(machine.disk.records), seed
            assert alone.journal == [*machine.disk.records, *machine.unwritten], seed
            assert alone.timers == {armed.timer: armed.high / 1e6 for armed in machine.timers}, seed

        simulated.write_if_forced()
        assert sorted(promised, key=repr) == sorted(simulated.left, key=repr), seed
