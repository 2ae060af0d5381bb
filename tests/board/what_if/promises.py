"""What each protocol owes on a branch: progress, and sessions that last."""

import re
from dataclasses import replace

from consensus_lab.board.left_alone import leave_story, next_pick
from consensus_lab.kernel.trace import SECOND
from consensus_lab.plugins.descriptor import descriptor_of
from consensus_lab.protocols.election.invariants import leaders
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.scenarios.progress import reaches
from consensus_lab.sim import Fire
from consensus_lab.sim.faults import HealAll, Recover, Resume
from consensus_lab.zookeeper.teaching.simulation.harms import reports_of
from consensus_lab.zookeeper.teaching.simulation.harms.queues import HAS_SENT, OneBill
from consensus_lab.zookeeper.teaching.simulation.invariants import clients_of, sessions_that_live

PATIENCE = 200 * SECOND
"""An election's longest timeout is a minute."""
TAKING_TURNS = ("locks", "election")
"""These recipes go on without a client that is gone. A barrier or a queue rightly waits for it."""


def recipe_of(world):
    return getattr(world.cast.parameters.get("recipe"), "__module__", "").rpartition(".")[2]


def is_stuck_on_purpose(performance):
    """Whether a story puts other rules in the place of the protocol's own, and shows that they make no progress.

    The stall alone is no excuse, or a bug that stalls a right protocol would switch off the check that should find it.
    """
    scenario, world = performance.scenario, performance.end
    is_story = scenario.path is not None  # a free board has shown nothing yet
    if not (is_story and replaces_rules(scenario.cast) and open_goal(world)):
        return False
    for pick in leave_story(world):
        world = world.take(*pick)
    goal = goal_despite_faults(world)
    if goal and stall(world, scenario.picker(), goal):  # They wait for a repair that the protocol does not need.
        return True
    return bool(stall(repaired(world), scenario.picker(), open_goal))


def replaces_rules(cast):
    """Whether a parameter of the cast names a class of its own, or chooses among the protocol's variants."""
    variants = descriptor_of(cast).rules
    return any(word in variants or isinstance(value, type) for word, value in cast.parameters.items())


def loses_a_write(world, fault):
    """The store beside ZooKeeper is no part of any protocol: nobody repeats a write that it has lost."""
    hits_the_store = re.match(r"(crash|reset) .*store", str(fault and fault[0]))
    return world.cast.protocol == "zookeeper" and bool(hits_the_store)


def repaired(world):
    """The world after every node is started or woken, and every link is healed."""
    for repair in (HealAll(), *(kind(node) for node in world.machines for kind in (Recover, Resume))):
        world = world if repair.refusal(world) else world.take(repair)
    return world


def stall(world, picker, unmet):
    """Let the branch run until `unmet(world)` has nothing to say. Returns what it still says in the end."""
    end = world.now + PATIENCE
    while (pick := next_pick(world, picker)) and world.now < end:
        if isinstance(pick.choice, Fire) and not unmet(world):
            return None
        world = world.take(*pick)
    return unmet(world)


def open_goal(world):
    if recipe_of(world) == "election" and any(client.leads for client in clients_of(world).values()):
        return None  # a master never finishes
    if world.cast.parameters.get("workload") is OneBill and reports_of(world, HAS_SENT):
        return None  # the other consumer rightly waits for a second bill
    needs_all = recipe_of(world) not in ("", *TAKING_TURNS)
    if needs_all and not all(lives for client, lives in world.processes["zk"].view.sessions if client):
        return None
    return next(filter(None, (goal.check(world) for goal in world.cast.eventually)), None)


def goal_despite_faults(world):
    """What the nodes that still reach each other must achieve without a repair, or None if they owe nothing."""
    running = [node for node, machine in world.machines.items() if machine.running]
    sides = {frozenset(other for other in running if reaches(world, node, other)) for node in running}
    is_clean = sum(map(len, sides)) == len(running) and all(
        world.network.is_cut(c[::-1]) for c, _ in world.network.cuts
    )
    side = next((side for side in sides if is_enough(world, side)), None) if is_clean else None
    if side is None or len(side) == len(world.machines):
        return None

    def unmet(world):
        machines = {node: each if node in side else replace(each, node=None) for node, each in world.machines.items()}
        return GOALS.get(world.cast.protocol, open_goal)(replace(world, machines=machines))

    return unmet


def is_enough(world, side):
    there = [world.processes[node] for node in side]
    match world.cast.protocol:
        case "zab" | "election" | "multi-paxos":
            quorums = [each.quorum for each in there if hasattr(each, "quorum")]
            return bool(quorums) and all(quorum.reached(side) for quorum in quorums)
        case "raft":
            return all(each.is_majority(side) for each in there if each.role == "server") and len(side) > 1
        case "paxos":
            kinds = ("promise_quorum", "accept_quorum")
            quorums = [getattr(each, kind) for each in there for kind in kinds if hasattr(each, kind)]
            is_heard = any(getattr(each, "learners", set()) & side for each in there)
            is_wanted = any(isinstance(each, Proposer) and each.value is not None for each in there)
            return is_wanted and is_heard and all(quorum.reached(side) for quorum in quorums)
        case "three-phase-commit" if world.cast.parameters.get("variant") == "quorum":
            return has_a_quorum_for_one_outcome(world, side)
        case "three-phase-commit":  # it does not block after a crash; a participant that has restarted must ask
            is_crash = all(node in side or not machine.up for node, machine in world.machines.items())
            return is_crash and all(each.state.name != "RECOVERING" for each in there)
        case "zookeeper":
            return recipe_of(world) in TAKING_TURNS and {"zk", "store"} & {*world.machines} <= side
    return False


def has_a_quorum_for_one_outcome(world, side):
    """Whether the participants of a side can finish three-phase commit with quorums. A mere majority may block."""
    if any(envelope.sender not in side and envelope.to in side for envelope in world.network.flight):
        return False  # a late PreCommit or PreAbort may still divide them
    participants = {node: world.processes[node] for node in side if world.processes[node].role == "participant"}
    states = {node: participant.state.name for node, participant in participants.items()}
    open_to_commit = {node for node, state in states.items() if state != "PREABORT"}
    open_to_abort = {node for node, state in states.items() if state != "PRECOMMIT"}
    return any(
        participant.commit_quorum.reached(open_to_commit) or participant.abort_quorum.reached(open_to_abort)
        for participant in participants.values()
    )


def one_leader(world):
    followed = {peer.leader for peer in world.processes.values()}
    return None if len(followed) == 1 and followed <= {*leaders(world)} else f"the majority follows {followed}"


def a_leader_answers(world):
    return open_goal(world) if any(each.leads for each in world.processes.values()) else "nobody leads"


def all_decide(world):
    late = [node for node, each in world.processes.items() if each.state.name not in ("COMMIT", "ABORT")]
    return next((f"{node} has not decided" for node in late if node != "coordinator"), None)


GOALS = {"election": one_leader, "three-phase-commit": all_decide}
GOALS |= dict.fromkeys(("multi-paxos", "raft"), a_leader_answers)


def expired_in_health(before, step):
    """The clients whose session a timer ends in this step, although they run, are connected and reach the server."""
    if not isinstance(step.choice, Fire) or step.choice.node != "zk":
        return []
    ended = sessions_that_live(before) - sessions_that_live(step.world)
    return [
        node for node, client in clients_of(before).items() if client.session in ended and reaches(before, "zk", node)
    ]


def is_safe(performance):
    """Whether no fault may violate an invariant. Some stories show a broken variant, or a protocol with a weakness."""
    cast = performance.scenario.cast
    lacks_promises = cast.parameters.get("variant") == "asking"  # voting/stale-report shows how it breaks
    return not performance.violations and cast.withstands is None and not lacks_promises


def withstands(world, fault):
    """Whether the protocol promises progress after the repair of this fault, and of the story's own crashes."""
    verbs = {choice.verb for choice in fault[:1]} | {"crash" for machine in world.machines.values() if not machine.up}
    return world.cast.withstands is None or verbs <= set(world.cast.withstands)
