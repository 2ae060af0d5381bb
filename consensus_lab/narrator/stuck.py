"""Explains why a run makes no progress: what is missing, and whether it can still come.

Every sentence here must be true even if a student's rules are wrong. So we say "cannot" or "will not" only for one of
three reasons: nodes cannot reach each other, a process itself says what it waits for (see `kernel.display`), or no step
is possible. If a protocol only repeats itself, we merely say which of its messages cannot arrive.

A *goal* is a property that must come true in the end, such as "every node decides". A *repair* ends a fault: it is a
restart, the end of a pause, or the healing of a link.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from itertools import chain, takewhile

from consensus_lab.kernel import Address, Invariant, Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.quorum import Grid, Hierarchical, Joint, Majority, Quorum, Weighted
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import counted, tr
from consensus_lab.narrator.events import is_heartbeat, sends
from consensus_lab.presentation.facts import Names, called, fact, told, with_articles
from consensus_lab.scenarios.progress import blocked, described, lacks_a_quorum, open_goals, reaches, waits
from consensus_lab.sim import Choice, Crash, Fire, Heal, HealAll, Partition, Recover, Resume, World, WorldStep
from consensus_lab.sim.machine import Armed

Side = frozenset[Address]
"""Running servers that are connected with each other, and with no other running server."""
MOST_TIMERS = 3
"""A report tells of at most this many servers how they have lost their last timer."""
LONG_WAIT = 10 * SECOND
"""A timer of ten seconds leaves a node only one or two attempts before the usual deadline of 20 seconds."""


def why_stuck(world: World, idle_steps: Sequence[WorldStep] = (), *, is_over: bool = False) -> list[str]:
    """The sentences below a picture that explain why the run makes no progress. Empty if we know of no obstacle.

    `idle_steps` are the last steps of the run if they have only repeated earlier ones. `is_over` says that no further
    step is possible.
    """
    sentences = hopeless(world)
    # A service or a user's protocol may get a request at any time, so it needs a quorum even if all goals are reached.
    is_users_protocol = bool(world.cast.source)
    if not sentences and (is_users_protocol or world.cast.service):
        sentences = _no_quorum(world, goals=()) or _no_majority(world) or _unanswered_leader(world)
    if sentences:
        return sentences

    # There is no definite obstacle. We say more only if the run has ended, or only repeats itself while a fault lasts.
    idles_after_faults = bool(idle_steps and _describe_faults(world))
    if not is_over and not idles_after_faults:
        return []
    what_is_missing = _what_is_missing(world, is_over)
    if not what_is_missing:
        return []
    named_nodes = named_in(what_is_missing, world.cast.addresses)
    waiting_node = named_nodes[0] if named_nodes else None
    if waiting_node and not world.machines[waiting_node].up and (world.decisions or not is_over):
        # The node that lacks a result is down. It may have had the result before its crash, and the other nodes may be
        # doing well without it. So we cannot say that the run is stuck.
        return []
    if is_over:
        return [what_is_missing, *_describe_faults(world), _no_step_left(world)]
    reasons = _waits_in_vain(world, idle_steps, waiting_node) if waiting_node else []
    reasons = reasons or _only_repeats(world, idle_steps)
    return [what_is_missing, *reasons] if reasons else []


def why_no_service(world: World, sides: Sequence[Sequence[Address]]) -> list[str]:
    """Explain why real servers cannot serve requests. `world` replays their recording, and `sides` is their partition.

    We cannot see their clients, so we assume that a quorum is always needed. But we say nothing while a server without
    a majority still leads. It may know something that the recording lacks, such as a new configuration.
    """
    world = _with_real_faults(world, sides)
    if any(getattr(process, "lost_track", "") for process in world.processes.values()):
        return []  # a simulated process no longer matches the server for which it stands
    for side in _sides(world):
        lacks_majority = 2 * len(side) <= len(world.cast.servers)
        if lacks_majority and any(leads(world.processes[server]) for server in side):
            return []
    return _no_quorum(world, goals=()) or _no_majority(world)


def _with_real_faults(world: World, sides: Sequence[Sequence[Address]]) -> World:
    """Crash the nodes whose real servers have ended, and add the partition unless the world has cut links already."""
    faults: list[Choice] = []
    for node, process in world.processes.items():
        if getattr(process, "has_ended", False):
            faults.append(Crash(node))
    if sides and not world.network.cuts:
        faults.append(Partition(tuple(frozenset(side) for side in sides)))
    for fault in faults:
        world = world.take(fault)
    return world


def hindrances(steps: Sequence[WorldStep], world: World, missing: str) -> list[str]:
    """The sentences for a report that explain why the world after these steps makes no progress.

    `missing` is the report's heading, such as "p1 has not decided". We use it to find the servers that it is about.
    """
    lost_timers = last_timers(steps, world, missing)
    sentences = hopeless(world) or _describe_faults(world)  # a missing quorum or a blocked node, or else the faults
    sentences += lost_timers.values()
    if world.quiet:
        sentences.append(_no_step_left(world))
    return sentences


def last_timers(steps: Sequence[WorldStep], world: World, missing: str) -> dict[int, str]:
    """For each running server that has no timer left, say how it lost its last one. The key is the index of that step.

    `missing` is a report's heading, such as "p1 has not decided". If it names servers, we examine only those.
    """
    worlds = [World.of(world.cast), *(step.world for step in steps)]  # `worlds[index]` is the one before that step
    sentences = {}
    for server in named_in(missing, world.cast.servers) or world.cast.servers:
        indexes_with_timer = [index for index, earlier in enumerate(worlds) if earlier.machines[server].timers]
        if not indexes_with_timer or not world.machines[server].running:
            continue
        index = indexes_with_timer[-1]
        if index < len(steps):  # otherwise it still has a timer
            sentences[index] = _how_timer_was_lost(server, steps[index].choice, index + 1)
    return dict(sorted(sentences.items())[:MOST_TIMERS])


def late_timers(steps: Sequence[WorldStep], missing: str, missed_deadline: float | None) -> list[str]:
    """For each waiting server that sleeps through the deadline, say which timer it has set, and for how long.

    `steps` are all steps up to the deadline, which was `missed_deadline` seconds long. If that is None, something else
    has ended the run. `missing` is a report's heading, which names the waiting servers.
    """
    if missed_deadline is None or not steps:
        return []
    world = steps[-1].world
    sentences = []
    for server in named_in(missing, world.cast.servers):
        armed = slow_timer(steps, server)
        if armed:
            sentence = tr(
                "{node}'s next timer, {timer}, is due only after the deadline of {deadline:g} s. It was set to {wait}.",
                node=server,
                timer=type(armed.timer).__name__,
                deadline=missed_deadline,
                wait=wait_of(armed),
            )
            sentences.append(sentence)
    return sentences[:MOST_TIMERS]


def all_sleep(steps: Sequence[WorldStep]) -> bool:
    """Whether nothing is under way after these steps but slow timers. Then no step of the run can be said to repeat."""
    world = steps[-1].world
    with_timers = [node for node, machine in world.machines.items() if machine.timers]
    return world.at_rest and all(slow_timer(steps, node) for node in with_timers)


def slow_timer(steps: Sequence[WorldStep], server: Address) -> Armed | None:
    """The server's next timer after these steps, if it is so long that the server has hardly retried since the faults.

    A server that has timed out again and again has tried in vain, so the length of its timer is not the problem.
    """
    timers = steps[-1].world.machines[server].timers if steps else ()
    next_timer = min(timers, key=lambda armed: armed.since + armed.low, default=None)
    if next_timer is None or next_timer.high < LONG_WAIT:
        return None
    calm_steps = takewhile(lambda step: not step.choice.fault and not _is_repair(step.choice), reversed(steps))
    timeouts = [step for step in calm_steps if isinstance(step.choice, Fire) and step.choice.node == server]
    return next_timer if len(timeouts) <= 1 else None


def _is_repair(choice: Choice) -> bool:
    return isinstance(choice, Recover | Resume | Heal | HealAll)


def wait_of(armed: Armed) -> str:
    """The time for which a timer was set, such as "25 s", or "20–30 s" for a range."""
    low = round(armed.low / SECOND, 1)
    high = round(armed.high / SECOND, 1)
    return f"{low:g} s" if low == high else f"{low:g}–{high:g} s"


def hopeless(world: World) -> list[str]:
    """Name the obstacles that only a repair can remove: there is no quorum, or a node is blocked. Empty if there is
    none.

    We do not mention a missing quorum if the protocol has goals, such as "every node decides", and has reached them
    all.
    """
    goals = open_goals(world)
    if goals or not world.cast.eventually:
        sentences = _no_quorum(world, goals)
        if sentences:
            return sentences
    # A node that merely lacks a quorum is not called blocked, because other nodes may still have one.
    if not any(wait.blocked and not lacks_a_quorum(wait) for wait in waits(world)):
        return []
    who_waits = blocked(world)
    if not who_waits:
        return []
    headline = tr("Blocked: {stuck}.", stuck=with_articles(who_waits))
    if _repair_is_in_vain(world) and not all(machine.up for machine in world.machines.values()):
        return [headline, tr("Only a repair can end the wait, and a restart alone is not enough.")]
    return [headline, tr("Only a repair can end the wait.")]


def _repair_is_in_vain(world: World) -> bool:
    """Whether still no step would be possible after we restart and resume all nodes and heal all links.

    That happens if a restarted node neither sends a message nor sets a timer.
    """
    repairs: list[Choice] = []
    for node in world.machines:
        repairs += [Resume(node), Recover(node)]
    repairs.append(HealAll())
    with suppress(Exception, TimeLimit):  # the rules of a restart may be a student's
        repaired = world
        for repair in repairs:
            if world.refusal(repair) is None:
                repaired = repaired.take(repair)
        # A cast may leave its heartbeats out to keep a run short. In the real protocol they would still be sent.
        # Only such a cast has the function `heartbeats`, which switches them on.
        omits_heartbeats = bool(world.cast.heartbeats)
        return repaired.quiet and not omits_heartbeats
    return False


# -- quorums -----------------------------------------------------------------------------------------------------------


def _no_quorum(world: World, goals: Sequence[Invariant]) -> list[str]:
    """Say that no node can gather a quorum, or else which nodes cannot. Empty if there is nothing to report.

    `goals` are the properties that must come true in the end, and are not true yet. A *side* is a group of running
    servers that are connected. The sentences speak only of something "new", because a vote in flight may still complete
    a quorum.
    """
    if world.cast.groups:
        return _groups_without_majority(world)
    quorums_by_node = needed_quorums(world)
    sides = _sides(world)
    all_quorums = list(dict.fromkeys(chain.from_iterable(quorums_by_node.values())))
    if all_quorums and not any(_is_reached(all_quorums, side) for side in sides):
        return [_why_too_few(world, all_quorums, sides), tr("Nothing new can get a quorum without a repair.")]

    # Some side has a quorum. We mention a side without one only if that matters: a goal is not reached yet, or a node
    # on that side leads or waits for answers that it cannot get.
    # `missing` is the number of answers that a node still needs, or None if it cannot get enough of them.
    cannot_get_answers = [wait for wait in waits(world) if wait.missing is None]
    affected = {wait.node for wait in cannot_get_answers}
    affected |= {node for node in quorums_by_node if leads(world.processes[node])}
    for side in sides:
        nodes_without_quorum = [
            node for node, quorums in quorums_by_node.items() if node in side and not _is_reached(quorums, side)
        ]
        if _has_quorum_of_other_members(side, nodes_without_quorum, quorums_by_node):
            continue
        if nodes_without_quorum and (goals or affected.intersection(nodes_without_quorum)):
            quorums = chain.from_iterable(quorums_by_node[node] for node in nodes_without_quorum)
            return [
                _why_side_lacks_quorum(world, side, nodes_without_quorum, _smallest_majority(quorums)),
                tr("Nothing new can get a quorum there without a repair."),
            ]
    return []


def _has_quorum_of_other_members(
    side: Side, lacking: Sequence[Address], quorums_by_node: dict[Address, list[Quorum]]
) -> bool:
    """During a change of membership, a side may be a quorum for some of its nodes, although it is none for others."""
    their_members = {quorum.members for node in lacking for quorum in quorums_by_node[node]}
    quorums = chain.from_iterable(quorums_by_node.get(node, ()) for node in side)
    return _is_reached((quorum for quorum in quorums if quorum.members not in their_members), side)


def _groups_without_majority(world: World) -> list[str]:
    """Name the groups in which no majority of the servers is running and connected. Empty if there are none."""
    lacking = []
    for name, members in world.cast.groups.items():
        if not _is_reached([Majority(frozenset(members))], largest_side_of(world, members)):
            lacking.append(called(name))
    if not lacking:
        return []
    sentence = "There is no majority in {groups}. Anything that needs a majority there must wait for a repair."
    return [tr(sentence, groups=Names(lacking))]


def largest_side_of(world: World, servers: Sequence[Address]) -> Side:
    """The largest set of these servers that are running, and connected without the help of any other node."""
    return max(_sides(world, servers), key=len, default=frozenset())


def _is_reached(quorums: Iterable[Quorum], voters: Collection[Address]) -> bool:
    """Whether these voters are a quorum in at least one of these systems."""
    return any(quorum.reached(voters) for quorum in quorums)


def _why_side_lacks_quorum(world: World, side: Side, lacking: Sequence[Address], majority: Majority | None) -> str:
    who = Names(map(called, lacking))
    if majority is None:
        return tr("The side with {who} has no quorum.", who=who)
    numbers = _counts_for_sentence(world, majority, side)
    return tr("The side with {who} has {count} of {all} running, but {needed} are needed.", who=who, **numbers)


def needed_quorums(world: World) -> dict[Address, list[Quorum]]:
    """The quorum systems, such as "a majority of a1, a2 and a3", that each node needs. Nodes without any are left out.

    We find them in the fields of the node's process. If it has none there, we take those for which it is waiting.
    """
    in_fields = {node: quorums_held_by(process) for node, process in world.processes.items()}
    needed = {node: list(quorums) for node, quorums in in_fields.items() if quorums}
    for wait in waits(world):
        if lacks_a_quorum(wait) and not in_fields[wait.node]:
            needed.setdefault(wait.node, []).append(wait.awaited.quorum)
    # A quorum may have members that are not simulated. We cannot tell whether those answer, so we skip such a node.
    servers = set(world.cast.servers)
    return {node: quorums for node, quorums in needed.items() if all(quorum.members <= servers for quorum in quorums)}


def quorums_held_by(process: Process) -> list[Quorum]:
    """The quorum systems that a process has in its fields, or names as its `needed_quorum`."""
    values = list(vars(process).values())
    with suppress(Exception, TimeLimit):  # few processes have this property, and it may be a student's
        values.append(getattr(process, "needed_quorum", None))
    return [value for value in values if isinstance(value, Majority | Weighted | Grid | Hierarchical | Joint)]


def _unanswered_leader(world: World) -> list[str]:
    """Say that a leader can exchange messages with too few servers for a quorum. Empty if there is no such leader.

    This happens when links are cut in one direction only: the leader is connected to a quorum, but gets no replies.
    """
    for node, quorums in needed_quorums(world).items():
        reachable = {server for server in world.cast.servers if reaches(world, node, server)}
        is_running_server = node in reachable  # a server reaches itself unless it is down or paused
        if leads(world.processes[node]) and is_running_server and not _is_reached(quorums, reachable):
            silent = _members_of(quorums) - reachable
            return [_no_answer(world, node, silent), _consequence_of_silence(world, node, silent)]
    return []


def _consequence_of_silence(world: World, leader: Address, silent: set[Address]) -> str:
    """Say that a leader has no quorum. If the `silent` servers still hear it, that may be why nobody replaces it."""
    running = [server for server in silent if world.machines[server].running]
    is_still_heard = bool(running) and not any(world.network.is_cut((leader, server)) for server in running)
    if is_still_heard:
        return tr(
            "So {node} has no quorum, but its messages still arrive, which can prevent an election.",
            node=called(leader),
        )
    return tr("So {node} has no quorum.", node=called(leader))


def _members_of(quorums: Iterable[Quorum]) -> set[Address]:
    members: set[Address] = set()
    for quorum in quorums:
        members |= quorum.members
    return members


def _no_answer(world: World, node: Address, silent: set[Address]) -> str:
    who = Names(called(other) for other in world.machines if other in silent)  # in the order of the cast
    return tr("Without a repair, {node} cannot get a reply from {who}.", node=called(node), who=who)


def _no_majority(world: World) -> list[str]:
    """Say that no side has a majority, for a user's servers that count their votes without any quorum object.

    We cannot know that they need a majority, so the sentence does not claim it.
    """
    servers = world.cast.servers
    server_classes = {type(world.cast.processes[server]) for server in servers}
    are_peers = len(servers) > 2 and len(server_classes) == 1
    if not are_peers or world.cast.groups or needed_quorums(world):
        return []
    majority = Majority(frozenset(servers))
    largest_side = max(_sides(world), key=len, default=frozenset())
    if majority.reached(largest_side):
        return []
    template = (
        "No majority: at most {count} of {all} can work together. Anything that needs a majority must wait for a "
        "repair."
    )
    return [tr(template, **_counts_for_sentence(world, majority, largest_side))]


def _sides(world: World, among: Sequence[Address] = ()) -> list[Side]:
    """The groups of running servers between which no message can pass, not even in one direction or by a detour.

    If `among` names some servers, all others are ignored.
    """
    sides: list[Side] = []
    for server in among or world.cast.servers:
        if not world.machines[server].running:
            continue
        # All groups so far to which this server has a link are connected through it, so they become one group.
        merged = {server}
        separate = []
        for side in sides:
            if any(_are_linked(world, server, other) for other in side):
                merged |= side
            else:
                separate.append(side)
        sides = [*separate, frozenset(merged)]
    return sides


def _are_linked(world: World, one: Address, other: Address) -> bool:
    """Whether the link between two nodes works in at least one direction."""
    return not world.network.is_cut((one, other)) or not world.network.is_cut((other, one))


def split_of(nodes: Sequence[Address], cuts: frozenset[tuple[Address, Address]]) -> tuple[tuple[Address, ...], ...]:
    """The groups of nodes if the cut links form a clean partition, such as ``(("n1", "n2"), ("n3",))``. Otherwise
    empty.

    A partition is clean if all links between groups are cut in both directions, and no link within a group is.
    """
    if not cuts:
        return ()
    reachable = {}
    for node in nodes:
        reachable[node] = tuple(other for other in nodes if (node, other) not in cuts)
    # In a clean partition, all members of a group reach exactly that group.
    for group in reachable.values():
        if any(reachable[member] != group for member in group):
            return ()
    return tuple(dict.fromkeys(reachable.values()))


def _smallest_majority(quorums: Iterable[Quorum]) -> Majority | None:
    """Of these quorums, return the one that needs the fewest votes, so that a sentence can say "3 are needed".

    Returns None if no single number describes them, because one is not a plain `Majority`, or because their members
    differ.
    """
    majorities: list[Majority] = []
    for quorum in quorums:
        if not isinstance(quorum, Majority) or (majorities and quorum.members != majorities[0].members):
            return None
        majorities.append(quorum)
    return min(majorities, key=lambda majority: majority.needed)


def _why_too_few(world: World, quorums: Sequence[Quorum], sides: Sequence[Side]) -> str:
    """Say why no side has a quorum: links are cut, or too few servers are running. Give numbers where there are any."""
    running = frozenset(chain.from_iterable(sides))
    majority = _smallest_majority(quorums)
    is_due_to_cuts = _is_reached(quorums, running)  # the running servers would suffice if they were connected
    if majority is None:
        return tr(
            "Cut links leave no quorum."
            if is_due_to_cuts
            else "The servers that are still running do not form a quorum."
        )
    if is_due_to_cuts:
        return _too_few_on_each_side(world, majority, sides)

    numbers = _counts_for_sentence(world, majority, running)
    if not numbers["count"]:
        return tr("None of the {all} is running.", **numbers)
    if any(machine.paused for node, machine in world.machines.items() if node in majority.members):
        return tr("Too few are running: {count} of {all}, but {needed} are needed.", **numbers)
    if numbers["count"] == 1:
        return tr("Only 1 of {all} is up, but {needed} are needed.", **numbers)
    return tr("Only {count} of {all} are up, but {needed} are needed.", **numbers)


def _too_few_on_each_side(world: World, majority: Majority, sides: Sequence[Side]) -> str:
    """Say that cut links have divided the running servers into groups, none of which is large enough for a quorum."""
    voter_groups = [side & majority.members for side in sides if side & majority.members]
    numbers = _counts_for_sentence(world, majority, max(voter_groups, key=len))
    # We speak of "the split" only if the picture shows two sides, and of "a majority" only if no more is needed.
    cut_links = frozenset(link for link, _ in world.network.cuts)
    drawn_sides = split_of(world.cast.addresses, cut_links)
    needs_only_a_majority = majority.needed <= len(majority.members) // 2 + 1
    if len(voter_groups) == 2 and len(drawn_sides) == 2 and needs_only_a_majority:
        return tr("Neither side of the split has a majority: each has at most {count} of {all} running.", **numbers)
    return tr("Cut links leave no quorum: the largest working group has {count} of {all}.", **numbers)


def _counts_for_sentence(world: World, majority: Majority, side: Side) -> dict[str, object]:
    """The values for a sentence such as "{count} of {all} are up, and {needed} are needed"."""
    return {
        "count": len(side & majority.members),
        "all": counted_members(world, majority.members),
        "needed": majority.needed,
    }


def counted_members(world: World, members: frozenset[Address]) -> str:
    """The number of a quorum's members with the right noun, such as "5 acceptors"."""
    processes = world.cast.processes
    roles = {process.role for node, process in processes.items() if node in members}
    if roles == {"acceptor"}:
        return counted(len(members), "acceptor")
    if roles == {"coordinator"}:
        return counted(len(members), "coordinator")
    if roles == {"participant"}:
        return counted(len(members), "participant")
    # Servers that are no members of the quorum are observers. If there are any, "voter" is the more exact noun.
    in_same_roles = [process for process in processes.values() if process.role in roles]
    has_observers = len(in_same_roles) > len(members)
    return counted(len(members), "voter") if has_observers else counted(len(members), "server")


# -- any protocol ------------------------------------------------------------------------------------------------------


def _what_is_missing(world: World, is_over: bool) -> str:
    """One sentence that says what the run has failed to achieve. Empty if nothing is missing.

    It names the first goal that is not reached, such as "every node decides". Failing that, if the run is over and no
    node has decided or answered anything, it names what is being waited for.
    """
    unmet_goals = world.violations(world.cast.eventually)
    if unmet_goals:
        return tr("{happened}.", happened=with_articles(unmet_goals[0].headline))
    if not is_over or world.decisions or world.answers:
        return ""
    first_wait = next(waits(world), None)
    if first_wait:
        return tr("{happened}.", happened=described(first_wait))
    if world.requests:
        receiver, _ = world.requests[0]
        return tr("A client has made a request, but {node} has not received it yet.", node=called(receiver))
    return "" if world.cast.eventually else tr("No node has decided anything.")


def named_in(text: str, nodes: Sequence[Address]) -> list[Address]:
    """Those of these nodes that a text names, each once, in the order of the text."""
    words = re.findall(r"[\w-]+", text, re.ASCII)
    return [word for word in dict.fromkeys(words) if word in nodes]


def _describe_faults(world: World) -> list[str]:
    """One text that says who is down or paused, and whether links are cut. The list is empty if there is no fault."""
    machines = world.machines.items()
    facts = [fact("{who} {who:is|are} down.", who=node) for node, machine in machines if not machine.up]
    facts += [fact("{who} {who:is|are} paused.", who=node) for node, machine in machines if machine.paused]

    cut_links = sorted(link for link, _ in world.network.cuts)
    pairs_of_nodes = {frozenset(link) for link in cut_links}
    if len(pairs_of_nodes) > 1:
        facts.append(fact("Some links are cut."))
    elif cut_links:
        sender, to = cut_links[0]
        if len(cut_links) == 2:  # both directions
            facts.append(fact("The link between {senders} and {who} is cut.", senders=sender, who=to))
        else:
            facts.append(fact("The link from {senders} to {who} is cut.", senders=sender, who=to))
    return [told(facts)] if facts else []


def _no_step_left(world: World) -> str:
    """The sentence for a world in which nothing can happen by itself."""
    if not _describe_faults(world):
        return tr("Nothing more happens: no messages are in flight, and no timers are running.")
    if _repair_is_in_vain(world):
        return tr("Nothing more happens, not even after a repair.")
    return tr("Nothing more can happen without a repair.")


def _waits_in_vain(world: World, idle_steps: Sequence[WorldStep], node: Address) -> list[str]:
    """Say that a waiting node is paused, or that the nodes to which it keeps sending cannot answer. Otherwise empty.

    `idle_steps` are the last steps of the run, which have only repeated earlier ones.
    """
    if world.machines[node].paused:
        return [*_describe_faults(world), tr("A paused node does nothing until it is resumed.")]
    receivers: set[Address] = set()
    for step in idle_steps:
        if step.choice.actor == node:
            receivers.update(send.to for send in sends(step))
    needed_receivers = receivers - _dispensable(world, node)
    silent = {other for other in needed_receivers if other in world.machines and not reaches(world, node, other)}
    return [_no_answer(world, node, silent)] if silent else []


def _dispensable(world: World, node: Address) -> set[Address]:
    """The nodes whose silence does not stop `node`: all members of each quorum that it can still gather.

    For example, if a leader reaches two of three servers, it needs no answer from the third.
    """
    own_side = next((side for side in _sides(world) if node in side), frozenset())
    quorums = needed_quorums(world).get(node, [])
    return _members_of(quorum for quorum in quorums if quorum.reached(own_side))


def _only_repeats(world: World, idle_steps: Sequence[WorldStep]) -> list[str]:
    """Name the faults of a run whose last steps, the `idle_steps`, have only repeated earlier ones.

    The result is empty if the run may still make progress in spite of the faults.
    """
    repeated = {step.choice for step in idle_steps}
    for move in world.moves():
        if isinstance(move, Fire) and not is_heartbeat(move.timer) and move not in repeated:
            return []  # this timer has not fired yet, and may end the wait
    # `_dispensable` returns the members of the quorums that a node can gather, so it is empty if it can gather none.
    some_node_reaches_its_quorum = any(node in _dispensable(world, node) for node in world.processes)
    if some_node_reaches_its_quorum:
        return []
    return [*_describe_faults(world), tr("Timers are still running, so the wait may or may not end by itself.")]


def _how_timer_was_lost(node: Address, choice: Choice, number: int) -> str:
    """The sentence for a node whose last timer has gone with this choice, in the step with this number."""
    values = {"node": node, "step": number}
    if isinstance(choice, Fire):
        timer = type(choice.timer).__name__
        return tr("{node} has no timer left: its last one, {timer}, fired in step {step}.", timer=timer, **values)
    if choice.fault:
        return tr("{node} has no timer left: it has set none since its crash in step {step}.", **values)
    return tr("{node} has no timer left: it canceled its last one in step {step}.", **values)
