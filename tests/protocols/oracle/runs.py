"""Seeded runs of each subject, with every fault that a menu offers."""

import random
from collections.abc import Callable
from typing import NamedTuple

from consensus_lab.kernel.trace import read_parameters
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.protocols.copies import messages as copies
from consensus_lab.protocols.raft.messages import Submit as RaftWrite
from consensus_lab.protocols.zab.application import Increment
from consensus_lab.protocols.zab.messages import WriteRequest
from consensus_lab.sim import Fire, Submit, World, faults
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.sim.pickers import Seeded
from tests.protocols.oracle import judges


class Subject(NamedTuple):
    judge: type[judges.Judge]
    casts: tuple[str, ...]  # the parameters of each cast; the seeds take them in turn
    steps: int
    fault_chance: float  # in each step
    request: Callable | None = None  # makes a further request from a number


def zab_write(number):
    return WriteRequest(session=number, cxid=1, operation=Increment(number))


def read_or_write(number):
    return copies.Write(f"v{number}") if number % 2 else copies.Read()


WRITERS = "recipe=consensus_lab.zookeeper.recipes.locks:write_alone"
SUBJECTS = {
    "ping": Subject(judges.Ping, ("",), 30, 0.25),
    "copies": Subject(judges.Copies, ("",), 120, 0.1, read_or_write),
    "clocks": Subject(judges.Clocks, ("", "variant=on-arrival"), 60, 0.1),
    "transactions": Subject(
        judges.Transactions, ("", "level=read-uncommitted", "level=read-committed,work=deposits"), 60, 0.1
    ),
    "two-phase-commit": Subject(judges.Commit, ("", "variant=presumed-abort", "variant=presumed-commit"), 70, 0.12),
    "three-phase-commit": Subject(judges.Commit, ("variant=termination", "variant=quorum", ""), 90, 0.1),
    "voting": Subject(judges.Voting, ("", "variant=every", "variant=higher"), 40, 0.2),
    "paxos": Subject(judges.Paxos, ("learners=1",), 130, 0.12),
    "multi-paxos": Subject(judges.MultiPaxos, ("calls=2,wishes=add",), 220, 0.08),
    "raft": Subject(judges.Raft, ("clients=0,commands=0",), 220, 0.08, lambda number: RaftWrite(b"w%d" % number)),
    "election": Subject(judges.Election, ("zxids=1.3+1.2+1.1",), 120, 0.05),
    "zab": Subject(judges.Zab, ("",), 450, 0.035, zab_write),
    "replicated-commit": Subject(judges.Bank, ("servers=1", "servers=3"), 250, 0.05),
    "zookeeper": Subject(judges.ZooKeeper, (f"{WRITERS},store=plain", f"{WRITERS},store=fenced"), 120, 0.1),
    "zookeeper ensemble": Subject(judges.Zab, ("servers=3",), 450, 0.03),
}

ACTIONS = ("lose disk",) * 3 + ("crash", "crash while sending", "message", "message", "pause", "cut", "split", "timer")


def fault_of_a_menu(world, chance):
    """The choices of one action in the board's menus. Some of them may be impossible, and are then left out."""
    nodes = sorted(world.machines)
    node, other = chance.sample(nodes, 2)
    machine = world.machines[node]
    action = chance.choice(ACTIONS)
    if action == "lose disk":
        writer = chance.choice([each for each in nodes if world.journal(each)] or [node])
        return [faults.Crash(writer), faults.Wipe(writer), faults.Recover(writer)]
    if action == "crash":
        kept = chance.randint(0, len(machine.unwritten))
        return [faults.Crash(node, kept, torn=kept < len(machine.unwritten) and chance.random() < 0.5)]
    if action == "crash while sending":
        crashes = faults.while_sending(world, node)
        return chance.sample(crashes, min(len(crashes), 1))
    if action == "message" and world.network.flight:
        sent = chance.choice(world.network.flight)
        of_datagram = chance.choice([faults.Drop, faults.Duplicate, faults.Delay])
        return [of_datagram(sent.sender, sent.to, sent.message), faults.Reset(sent.sender, sent.to)]
    if action == "pause":
        unsent = [sent for sent in faults.sent_by(node, world.network) if chance.random() < 0.5]
        return [faults.Pause.before_sending(node, unsent, world.network)]
    if action == "split":
        side = frozenset({node, other} if len(nodes) > 3 else {node})
        return [faults.HealAll(), faults.Partition((side, frozenset(nodes) - side))]
    if action == "timer" and machine.timers:
        return [Fire(node, chance.choice(machine.timers).timer)]
    return [faults.Cut(node, other)]


def repairs_in(world):
    repairs = [faults.HealAll(), *map(faults.Recover, world.machines), *map(faults.Resume, world.machines)]
    return [repair for repair in repairs if world.refusal(repair) is None]


def random_run(name, seed):
    """The first world and the steps of one run. Every fourth seed loses no disk, and the others one or two."""
    subject = SUBJECTS[name]
    chance = random.Random(f"{name} {seed}")
    protocol = name.split()[0]
    start = World.of(make_cast(protocol, read_parameters(subject.casts[seed % len(subject.casts)])))
    picker = Seeded(seed, unasked=start.cast.requests)
    disks_to_lose = (0, 1, 1, 2)[seed % 4]
    steps = [start.step(StartHeartbeats())] if start.cast.heartbeats else []
    for turn in range(subject.steps):
        world = steps[-1].world if steps else start
        for choice, *time in _next_picks(world, subject, picker, chance, turn):
            is_spared = isinstance(choice, faults.Wipe) and not disks_to_lose
            if world.refusal(choice) is None and not is_spared:
                steps.append(world.step(choice, *time))
                world = steps[-1].world
                disks_to_lose -= isinstance(choice, faults.Wipe)
    return start, steps


def _next_picks(world, subject, picker, chance, turn):
    if chance.random() < subject.fault_chance:
        return [(choice,) for choice in fault_of_a_menu(world, chance)]
    pick = picker.pick(world)
    repairs = repairs_in(world)
    if repairs and (pick is None or chance.random() < subject.fault_chance):
        return [(chance.choice(repairs),)]
    if pick is None or not turn or chance.random() < 0.04:
        if subject.request:
            return [(Submit(chance.choice(world.cast.servers), subject.request(turn + 1)),)]
        if world.requests:
            return [(Submit(*world.requests[0]),)]
    return [pick] if pick else []


def disagreements(judge_class, start, steps, failures):
    """Compare what a judge makes of a run with the `failures` that the product would show at its end."""
    judge = judge_class(start)
    for step in steps:
        judge.watch(step)
    reported = {failure.name: failure.step for failure in failures}
    found = []
    for name in judge.MAIN:
        if all(invariant.name != name for invariant in start.cast.invariants):
            continue
        if name in judge.harms and name not in reported:
            found.append(f"{name} has missed the harm of step {judge.harms[name]}")
        elif name in reported and name not in judge.harms and name not in judge.dangers:
            found.append(f"{name} has raised a false alarm at step {reported[name]}")
    return found
