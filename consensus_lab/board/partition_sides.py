"""Says for each side of a partition whether it has a quorum.

A majority is not always the quorum, so we ask the quorum systems that the processes themselves use. They know of
weights, observers, flexible quorums and changes of membership. Only running nodes count.
"""

from collections.abc import Iterable, Sequence
from itertools import chain

from consensus_lab.board.slide import SideVerdict
from consensus_lab.kernel import Address
from consensus_lab.kernel.quorum import Majority, Quorum
from consensus_lab.language.sentences import counted, tr
from consensus_lab.narrator.stuck import counted_members, needed_quorums, quorums_held_by
from consensus_lab.plugins.descriptor import nearest_descriptor
from consensus_lab.sim import World


def verdicts_of(world: World, sides: Sequence[Sequence[Address]]) -> tuple[SideVerdict, ...]:
    """A verdict for each side. There are none if we do not know whose answers the protocol needs."""
    if not sides:
        return ()
    quorums_by_node = needed_quorums(world)
    all_quorums = _distinct(chain.from_iterable(quorums_by_node.values())) or _initial_quorums(world)
    if not all_quorums:
        # Once a decision is made, it holds on each side that hears of it.
        needs_everyone = nearest_descriptor(world.cast).needs_everyone and not world.decisions
        return tuple(_unanimous_verdict(world, side) for side in sides) if needs_everyone else ()

    verdicts = []
    memberships = set()
    for side in sides:
        # During a change of membership, each side goes by the members that its own nodes know.
        own_quorums = _distinct(chain.from_iterable(quorums_by_node.get(node, ()) for node in side))
        candidates = {}
        for members in dict.fromkeys(quorum.members for quorum in own_quorums or all_quorums):
            # Several systems with the same members belong to different phases, as in Flexible Paxos.
            phases = [quorum for quorum in all_quorums if quorum.members == members]
            candidates[members] = _verdict(world, side, phases)
        members, verdict = max(candidates.items(), key=lambda candidate: candidate[1].has_quorum)
        memberships.add(members)
        verdicts.append(verdict)
    if len(memberships) > 1 and not world.cast.groups:
        return ()  # Counts of different members would seem to contradict each other. The nodes' tallies say more.
    return tuple(verdicts)


def _distinct(quorums: Iterable[Quorum]) -> list[Quorum]:
    return list(dict.fromkeys(quorums))


def _initial_quorums(world: World) -> list[Quorum]:
    """The quorum systems with which the cast began, for a world in which all nodes that hold one are down."""
    quorums = chain.from_iterable(map(quorums_held_by, world.cast.processes.values()))
    return _distinct(quorum for quorum in quorums if quorum.members <= set(world.cast.servers))


def _verdict(world: World, side: Sequence[Address], phases: Sequence[Quorum]) -> SideVerdict:
    """Judge a side by the quorum systems of all phases of a protocol. These have the same members."""
    members = phases[0].members
    present = members.intersection(side)
    running = {node for node in present if world.machines[node].running}
    reached = [quorum.reached(running) for quorum in phases]
    is_majority = all(_is_plain_majority(quorum) for quorum in phases)
    if all(reached):
        outcome = tr("a majority") if is_majority else tr("a quorum")
    elif any(reached):
        outcome = tr("no quorum for some phases")
    else:
        outcome = tr("no majority") if is_majority else tr("no quorum")
    # A reader counts the nodes on a side, so we must say if some of them do not count.
    template = "{count} of {all}: {outcome}" if running == present else "{count} of {all} running: {outcome}"
    everyone = counted_members(world, members)
    text = tr(template, count=len(running), all=everyone, outcome=outcome)
    return SideVerdict(text, has_quorum=all(reached))


def _is_plain_majority(quorum: Quorum) -> bool:
    return isinstance(quorum, Majority) and quorum.needed == len(quorum.members) // 2 + 1


def _unanimous_verdict(world: World, side: Sequence[Address]) -> SideVerdict:
    """Judge a side in a protocol that needs every server, such as two-phase commit."""
    servers = world.cast.servers
    running = [node for node in side if node in servers and world.machines[node].running]
    numbers = {"count": len(running), "all": counted(len(servers), "node")}
    if len(running) == len(servers):  # only clients are cut off
        return SideVerdict(tr("{count} of {all}: everyone is here", **numbers), has_quorum=True)
    return SideVerdict(tr("{count} of {all}, but all must take part", **numbers), has_quorum=False)
