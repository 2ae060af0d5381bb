"""The result of a comparison: a row for each protocol with who decided what, who is blocked, and the cost."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address, Cost, Violation
from consensus_lab.plugins.descriptor import descriptors, is_ours
from consensus_lab.scenarios.contrast.players import Player, players
from consensus_lab.scenarios.contrast.script import ContrastRun, ContrastScript
from consensus_lab.scenarios.costs import measure, with_the_start, without_heartbeats
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.scenarios.script_runner import Unmet
from consensus_lab.sim import Submit, World
from consensus_lab.sim.failures import Failures

HEADINGS = ("Protocol", "Decided", "Blocked", "Down", "Broken", "Messages", "Delays", "Forced writes")


@dataclass(frozen=True)
class Result:
    """How one protocol has fared under a fault script. It becomes one row of the table.

    `cost` is measured from the request on, or from the start if there is no request. Without faults, we measure until
    no message is in flight. With faults, blocked nodes may go on asking forever. So we then measure only until the last
    node has learned the outcome, and leave out the heartbeats.
    """

    player: Player  # the protocol, with its nodes and its request
    leader: Address
    decided: Mapping[Address, Any]  # by node: its first decision
    blocked: tuple[Address, ...]  # up, and undecided
    down: tuple[Address, ...]
    cost: Cost
    # Whether the textbook's formula applies: the leader got one request, and the run ended without faults or timeouts.
    priced: bool
    violations: tuple[Violation, ...]

    @property
    def costs_as_promised(self) -> bool:
        """Whether the cost is that of the textbook; true for runs that no textbook describes."""
        textbook_cost = self.player.formula  # None for a protocol of the user's own
        return not self.priced or textbook_cost in (None, self.cost)

    @property
    def row(self) -> tuple[str, ...]:
        """The cells of the table, in the order of HEADINGS."""
        return (
            self.player.name,
            self._who_decided_what(),
            listed(self.blocked),
            listed(self.down),
            listed(violation.invariant.name for violation in self.violations),
            str(self.cost.messages),
            str(self.cost.delays),
            str(self.cost.forced),
        )

    def _who_decided_what(self) -> str:
        """The nodes grouped by their outcome, such as ``p1 Commit; p2, p3 Abort``."""
        nodes_by_outcome: dict[str, list[Address]] = {}
        for node, value in self.decided.items():
            nodes_by_outcome.setdefault(_outcome_of(value), []).append(node)
        groups = [f"{listed(nodes)} {outcome}".strip() for outcome, nodes in nodes_by_outcome.items()]
        return "; ".join(groups) or "nobody"


BY_SNAPSHOT = "by snapshot"
"""The outcome of a server that was behind and received a snapshot instead of the decisions."""


def _outcome_of(decision: object) -> str:
    """The word for a decision in the table, such as "Commit" or "Abort".

    Only the classes that a protocol lists under the key `verdicts` of its descriptor get a word. For others it is
    empty.
    """
    if decision is BY_SNAPSHOT:
        return BY_SNAPSHOT
    # The classes are compared by their names, so that no protocol needs to be imported.
    cls = type(decision)
    verdicts = [subject.absolute(reference) for subject in descriptors() for reference in subject.verdicts]
    return cls.__name__ if f"{cls.__module__}:{cls.__qualname__}" in verdicts else ""


def listed(names: Iterable[str]) -> str:
    """Some names for a cell of the table, or a dash if there are none."""
    return ", ".join(names) or "–"


def perform(script: ContrastScript, player: Player) -> Result:
    """Run a script on one protocol. Raises ScriptError, with the line, if something that it waits for never happens."""
    # `beats` has each action with its line number. An error at the start is blamed on the first action.
    current_line, _ = script.beats[0]
    try:
        run = ContrastRun(player)
        for number, action in script.beats:
            current_line = number
            run.play(action)
    except (Unmet, ValueError) as error:
        raise ScriptError(script.name, current_line, str(error)) from error
    return judge(run)


def judge(run: ContrastRun) -> Result:
    """Sum up a finished run: who has decided what, who is blocked or down, and what the run has cost."""
    world = run.world
    player = run.player
    decided: dict[Address, Any] = {}
    for node, value in run.decisions_in(world):
        decided.setdefault(node, value)
    for node in _informed_by_snapshot(world, player):
        decided.setdefault(node, BY_SNAPSHOT)
    down = tuple(node for node, machine in world.machines.items() if not machine.up)
    not_blocked = {*decided, *down, *player.never_decide}
    blocked = tuple(node for node in world.machines if node not in not_blocked)

    # If the protocol serves a client node, the table shows only that client: it has its answer, or it is blocked.
    answered_clients = _answered_clients(world, player)
    if answered_clients is not None:
        decided = dict.fromkeys(answered_clients)
        blocked = () if answered_clients else (str(player.client),)

    cost = _cost(run)
    if player.request is None:  # an election begins with the messages that the nodes send at their start
        cost = with_the_start(cost, run.start)
    is_undisturbed = not world.faults and world.timeouts == run.start.timeouts  # no fault, and no timer has fired
    request_receivers = [step.choice.to for step in run.steps if isinstance(step.choice, Submit)]
    # Only for such a run does the textbook's formula give the cost.
    priced = is_undisturbed and world.at_rest and request_receivers == [run.leader]
    return Result(player, run.leader, decided, blocked, down, cost, priced, _violations(run))


def _violations(run: ContrastRun) -> tuple[Violation, ...]:
    """The first violation of each invariant since the request. Before that, an invariant would miss its result."""
    first = next((index for index, step in enumerate(run.steps) if isinstance(step.choice, Submit)), None)
    start, steps = (run.start, run.steps) if first is None else (run.steps[first].world, run.steps[first + 1 :])
    return tuple(failure.violation for failure in Failures().up_to(start, steps, len(steps)))


def _answered_clients(world: World, player: Player) -> set[Address] | None:
    """Return ``{client}`` if the protocol's client has got its answer, and an empty set if it still waits.

    Returns None if the protocol has no client node, or no `Service` that can tell whether the client waits.
    """
    if player.client is None or world.cast.service is None:
        return None
    is_waiting = world.cast.service.waiting(world, [(player.client, player.request)])
    return set() if is_waiting else {player.client}


def _cost(run: ContrastRun) -> Cost:
    """The cost of the whole run. With faults it is the cost until the last node has learned the outcome."""
    steps = run.steps
    if not run.world.faults:
        return measure(steps)
    counts = [(0, 0), *without_heartbeats(steps)]  # counts[n] has the messages and the delays after n steps
    informed: set[Address] = set()
    counted_steps = len(steps)  # all of them, if no node ever learns the outcome
    delays = 0
    for number, step in enumerate(steps, 1):
        newly_informed = _nodes_with_outcome(run, step.world) - informed
        if newly_informed:
            informed |= newly_informed
            counted_steps = number
            _, delays_until_here = counts[number]
            delays = max(delays, delays_until_here)
    messages, _ = counts[counted_steps]
    return measure(steps[:counted_steps])._replace(messages=messages, delays=delays)


def _nodes_with_outcome(run: ContrastRun, world: World) -> set[Address]:
    """The nodes that know the outcome of the request in this world."""
    deciders = _answered_clients(world, run.player)
    if deciders is None:  # The protocol has no client that waits for an answer.
        deciders = {decision.node for decision in run.decisions_in(world)}
    return deciders | _informed_by_snapshot(world, run.player)


def _informed_by_snapshot(world: World, player: Player) -> set[Address]:
    """The nodes that have got the outcome in a snapshot, which the protocol's function `holds` recognizes."""
    return {node for node, process in world.processes.items() if player.holds(process)}


def rows(script: ContrastScript) -> Iterator[Result]:
    """Run a fault script on each protocol of the course, and yield the results in the order of the course."""
    return (perform(script, player) for player in players() if is_ours(player.name))
