"""What the nodes of a world wait for, whether they can still get it, and which goals are reached.

It uses what processes show (see `kernel/display.py`) and the claims of the cast about the end of a run.
"""

from collections.abc import Iterator
from itertools import combinations
from typing import NamedTuple

from consensus_lab.kernel import Address, Invariant, Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.display import Awaited, everyone
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.facts import Names
from consensus_lab.sim import World


class Wait(NamedTuple):
    """One node that waits for answers."""

    node: Address
    awaited: Awaited
    missing: int | None  # the number of answers that it still needs; None: it cannot get enough
    absent: tuple[Address, ...]  # nodes that have not answered and cannot answer now
    blocked: bool = False  # only a repair can end the wait: no timeout, no message in flight, and no other node


def waits(world: World) -> Iterator[Wait]:
    """Yield what each node waits for, in the order of the cast. Nodes that have enough answers are left out.

    A node is blocked if only a repair can end its wait. Some nodes can also ask their peers, as a participant does in
    cooperative termination. Such a node is not blocked if it reaches a peer that is not blocked. So we first mark every
    node as blocked that cannot help itself. Then we unmark those that a peer can help, until nothing changes.
    """
    current = list(_waits_without_help(world))
    while True:
        blocked_nodes = {wait.node for wait in current if wait.blocked}
        updated = [wait._replace(blocked=False) if _is_helped(world, wait, blocked_nodes) else wait for wait in current]
        if updated == current:
            return iter(current)
        current = updated


def _waits_without_help(world: World) -> Iterator[Wait]:
    """Yield what each node waits for, but ignore the peers that it could ask for help (`Awaited.also_asks`)."""
    for node, process in world.processes.items():
        all_awaited = awaited_by(node, process)
        senders_in_flight = _senders_in_flight(world, node) if all_awaited else set()
        for awaited in all_awaited:
            reachable = {other for other in awaited.quorum.members if reaches(world, node, other)}
            missing = awaited.missing(reachable)  # how many more answers it needs; None if too few nodes are reachable
            if missing == 0:
                continue
            absent = awaited.quorum.members - awaited.heard - reachable
            # An unreachable node may still answer: over a link that works in one direction, or by a message in flight.
            telling_unasked = {other for other in absent if _tells_unasked(world, other, node, awaited)}
            may_answer = reachable | telling_unasked | senders_in_flight
            # `blocks` is true if these nodes are too few to end the wait, and no timeout ends it either.
            is_blocked = awaited.blocks(may_answer - awaited.also_asks)
            yield Wait(node, awaited, missing, tuple(sorted(absent)), is_blocked)


def _tells_unasked(world: World, sender: Address, to: Address, awaited: Awaited) -> bool:
    """Whether `sender` will send the message that `to` waits for, even if no question from `to` reaches it.

    Then a link that works in only one direction is enough. That is so if the sender repeats its message anyway, or if
    it waits for `to`, but can go on without it: after a timeout, or because it only waits in order to tidy up.
    """
    if not world.machines[sender].running or world.network.is_cut((sender, to)):
        return False
    senders_waits = awaited_by(sender, world.processes[sender])
    goes_on_by_itself = any(
        to in wait.quorum.members and (wait.timeout_ends or wait.tidies_up) for wait in senders_waits
    )
    return awaited.comes_unasked or goes_on_by_itself


def _senders_in_flight(world: World, node: Address) -> set[Address]:
    """The senders of the messages that can still arrive at this node. Each of these messages may be an answer."""
    network = world.network
    return {envelope.sender for envelope in network.flight if envelope.to == node and not network.is_cut(envelope.link)}


def _is_helped(world: World, wait: Wait, blocked_nodes: set[Address]) -> bool:
    """Whether a wait that is marked as blocked can be ended by one of the peers that its node also asks."""
    if not wait.blocked:
        return False
    # A peer that is blocked itself does not know the answer. A message from it can only be the same question.
    helpers = wait.awaited.also_asks - blocked_nodes
    return any(
        reaches(world, wait.node, helper) or helper in _senders_in_flight(world, wait.node) for helper in helpers
    )


def awaited_by(node: Address, process: Process) -> list[Awaited]:
    """What a process waits for. If a student's method `waits_for` fails, the result names its error instead."""
    try:
        return list(process.waits_for())
    except (Exception, TimeLimit) as error:
        # An `Awaited` needs a quorum, so we let the node wait for itself.
        return [Awaited(f"waits_for, which raised {type(error).__name__}: {error}", everyone({node}))]


def meetings(world: World) -> Iterator[str]:
    """Say where the complete quorums of two nodes intersect, as in ``p1 and p2 meet in a2``.

    This shows a reader the node that prevents the two from deciding differently.
    """
    complete_quorums = []  # each node that has one, with the members that have answered it
    for node, process in world.processes.items():
        for awaited in awaited_by(node, process):
            if len(awaited.quorum.members) > 1 and awaited.quorum.reached(awaited.heard):
                complete_quorums.append((node, awaited.quorum.members & awaited.heard))
    for (one, ones_quorum), (other, others_quorum) in combinations(complete_quorums, 2):
        if one != other:
            common = sorted(ones_quorum & others_quorum)
            template = "{one} and {other} meet in {nodes}" if common else "{one} and {other} do not meet"
            yield tr(template, one=one, other=other, nodes=Names(common))


def reaches(world: World, node: Address, other: Address) -> bool:
    """Whether `other` is up and can talk with `node`, both ways."""
    links = ((node, other), (other, node))
    return world.machines[other].running and not any(world.network.is_cut(link) for link in links)


def blocked(world: World) -> str:
    """Say who is blocked: ``p1 and p2 wait for the decision from coordinator, which is down``. Empty if nobody is."""
    return _describe_waits(world, [wait for wait in waits(world) if wait.blocked and wait.absent])


def lacks_a_quorum(wait: Wait) -> bool:
    """Whether a node waits for a true quorum, such as a majority, and not for all nodes or for a particular one.

    Such a wait need not stop the whole system, because other nodes may still have a quorum.
    """
    if wait.awaited.also_asks:  # it waits for a particular node, and merely asks its peers as well
        return False
    quorum = wait.awaited.quorum
    # It is a true quorum if it can be reached without some member.
    return any(quorum.reached(quorum.members - {dispensable}) for dispensable in quorum.members)


def as_blocked(world: World, stuck: str) -> str:
    """Put "blocked:" before the text `stuck`, or "no quorum:" if all blocked nodes merely wait for a quorum."""
    if all(lacks_a_quorum(wait) for wait in waits(world) if wait.blocked):
        return tr("no quorum: {stuck}", stuck=stuck)
    return tr("blocked: {stuck}", stuck=stuck)


def held_up(world: World) -> str:
    """Say which nodes wait for answers that cannot come, but are not blocked, because a timeout or a peer can end the
    wait.
    """
    return _describe_waits(world, [wait for wait in waits(world) if wait.missing is None and not wait.blocked])


def _describe_waits(world: World, described_waits: list[Wait]) -> str:
    """Describe some waits. Nodes that wait for the same thing from the same absent nodes share a clause."""
    waiting_nodes: dict[tuple[str, tuple[Address, ...]], list[Address]] = {}
    for wait in described_waits:
        waiting_nodes.setdefault((wait.awaited.what, wait.absent), []).append(wait.node)
    clauses = []
    for (what, absent), nodes in waiting_nodes.items():
        template = (
            "{nodes} wait for {what} from {absent}" if len(nodes) > 1 else "{nodes} waits for {what} from {absent}"
        )
        clauses.append(tr(template, nodes=Names(nodes), what=translated(what), absent=_describe_absent(world, absent)))
    return tr("; ").join(clauses)


def _describe_absent(world: World, nodes: tuple[Address, ...]) -> str:
    """Name some nodes with the reason why they cannot answer: ``a1 and a2, which are down``."""
    machines = [world.machines[node] for node in nodes]
    if not any(machine.up for machine in machines):
        reason = tr("down")
    elif all(machine.up and machine.paused for machine in machines):
        reason = tr("paused")
    else:
        reason = tr("not in reach")
    template = "{nodes}, which is {reason}" if len(nodes) == 1 else "{nodes}, which are {reason}"
    return tr(template, nodes=Names(nodes), reason=reason)


def described(wait: Wait) -> str:
    """Describe one wait: ``p1 waits for promises for 2.p1: so far only from a1, and 1 more is needed``.

    We avoid saying that "only a1 has answered", because `heard` lacks the nodes that have answered with a refusal.
    """
    heard = Names(sorted(wait.awaited.heard))
    answers = tr("so far only from {nodes}", nodes=heard) if heard else tr("none so far")
    if wait.missing is None:  # all the nodes that it can reach together are too few
        needed = tr("and {nodes} cannot answer", nodes=Names(wait.absent))
    elif wait.missing == 1:
        needed = tr("and 1 more is needed" if heard else "and 1 is needed")
    else:
        needed = tr("and {count} more are needed" if heard else "and {count} are needed", count=wait.missing)
    what = translated(wait.awaited.what)
    return tr("{node} waits for {what}: {answers}, {needed}", node=wait.node, what=what, answers=answers, needed=needed)


def open_goals(world: World) -> tuple[Invariant, ...]:
    """The goals that are not reached yet. A goal is a property that must come true in the end, such as "all decide"."""
    return tuple(goal for goal in world.cast.eventually if goal.refute(world) is not None)


def goal_text(goal: Invariant) -> str:
    """The sentence of a goal, without a leading condition such as "once all failures are repaired"."""
    condition, comma, claim = goal.sentence.partition(", ")
    has_condition = bool(comma) and condition.startswith("once ")
    return translated(claim if has_condition else goal.sentence)
