"""A fault script: a title, and then one action on each line, in words that fit every protocol.

    title: The leader crashes when one other node knows the decision

    ask the leader
    wait until one other has decided
    crash the leader
    wait 60 s

The actions are those of `BEATS`; ``#`` starts a comment. A `Player` says who leads and what deciding is.
"""

import os
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

from consensus_lab.kernel import Address, Decision, Links
from consensus_lab.kernel.process import can_lead
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.typed_text import key_of, plain, prose
from consensus_lab.plugins.catalogue import scenario_name
from consensus_lab.scenarios.contrast.players import Player
from consensus_lab.scenarios.script import ScriptError
from consensus_lab.scenarios.script_header import header_of, refuse_too_long
from consensus_lab.scenarios.script_runner import Unmet, next_time
from consensus_lab.sim import Choice, Crash, Drop, HealAll, Partition, Recover, Submit, World, WorldStep
from consensus_lab.sim.conditions import CALM
from consensus_lab.sim.pickers import Picker, Rounds, Seeded, steps_of
from consensus_lab.user_code.user_files import read_text, suggest

SCRIPTS = Path(__file__).parent / "scripts"
MOST_STEPS = 3_000
SLOWER = 5.0
"""While a script waits for an event, each node is this many times slower than the one before it in the cast.

So the nodes act one after another, and a script can stop when exactly one of them has decided.
"""
WAIT = re.compile(r"wait ([0-9]{1,4}) ?(?:s|sec|seconds?)")
HEADER = ("title", "summary")


@dataclass(frozen=True)
class ContrastScript:
    """A fault script that has been read. `beats` are its actions, each with its line number."""

    name: str
    title: str
    summary: str
    beats: tuple[tuple[int, str], ...]


class ContrastRun:
    """A run of a script on one protocol, from the moment when it has a leader.

    The `Player` describes that protocol: its nodes, its request, who leads, and what counts as a decision.
    """

    def __init__(self, player: Player) -> None:
        self.player = player
        self.start = player.start()
        self.world = self.start
        self.leader = player.leader_in(self.world)  # "the leader" of the script, even after another has taken over
        self.steps: list[WorldStep] = []

    def decisions_in(self, world: World) -> list[Decision]:
        """The decisions about the script's request that have been made in this world, in order.

        If the protocol describes itself as a `Service`, these are its answers since the start of the script. Otherwise
        the `Player` says which decisions are about the request.
        """
        service = world.cast.service
        if service is None or self.player.request is None:
            return [decision for decision in world.decisions if self.player.is_decision(decision.value)]
        new_decisions = list(world.decisions)[len(self.start.decisions) :]
        return [decision for decision in new_decisions if service.is_answer(decision)]

    @property
    def deciders(self) -> set[Address]:
        """The nodes that have decided. We include a server whose reply is on its way to a client, since it must know
        the result.
        """
        clients = self.world.cast.clients if self.world.cast.service else ()
        replying = {envelope.sender for envelope in self.world.network.flight if envelope.to in clients}
        return {decision.node for decision in self.decisions_in(self.world)} | replying

    def play(self, beat: str) -> None:
        """Do one action. Raises Unmet if something that it waits for never happens."""
        wait = WAIT.fullmatch(beat)
        if wait:
            self.wait(seconds=float(wait[1]))
        else:
            BEATS[beat](self)

    def take(self, choice: Choice) -> None:
        step = self.world.step(choice)
        self.steps.append(step)
        self.world = step.world

    # -- the actions --------------------------------------------------------------------------------------------------

    def ask(self) -> None:
        """Submit the request. An election has no request: there the first server that is elected becomes the leader."""
        if self.player.request is not None:
            self.take(Submit(self.player.client or self.leader, self.player.request))
            return
        # A fixed seed chooses the steps, so that a script always gives the same run.
        self._run(Seeded(1), lambda world: self._elected() is not None)
        self.leader = self._elected() or ""
        if not self.leader:
            raise Unmet(f"with {self.player.name} no node ever decides")

    def _elected(self) -> Address | None:
        """The winner of the election so far, or None.

        It is the first node that can lead and has decided. If some nodes cannot lead, we also accept a node that merely
        says that it leads.
        """
        cast = self.world.cast
        # A node that can never lead may be a client.
        able_to_lead = [node for node in cast.servers if can_lead(cast.processes[node])]
        candidates = able_to_lead or cast.servers
        for decision in self.decisions_in(self.world):
            if decision.node in candidates:
                return decision.node
        if len(candidates) == len(cast.addresses):
            return None  # Every node could win, so we wait until one of them has decided.

        running = self.world.processes
        for node in candidates:
            if node in running and running[node].leads:
                return node
        # If the servers neither decide nor lead even without faults, waiting is pointless, and the first one will do.
        nobody_can_lead = not any(can_lead(process) for process in cast.processes.values())
        if candidates and nobody_can_lead and self.player.never_decide.issuperset(candidates):
            return candidates[0]
        return None

    def ask_another(self) -> None:
        """Submit the request again, to a node that is up and is not the original leader. We prefer one that now leads.

        The participants of a commit protocol have no rule for requests, and ignore it. We do nothing if the protocol
        has a client node, because that node retries by itself.
        """
        if self.player.request is None or self.player.client is not None:
            return
        others = [node for node, machine in self.world.machines.items() if machine.up and node != self.leader]
        if not others:
            raise Unmet(f"with {self.player.name} no other node is up")
        new_leaders = [node for node in others if self.world.processes[node].leads]
        receiver = new_leaders[0] if new_leaders else others[0]
        self.take(Submit(receiver, self.player.request))

    def crash(self) -> None:
        """Crash the leader. The messages that it has in flight are lost, on every kind of links."""
        self.take(Crash(self.leader))
        if self.world.network.links is Links.BAG:  # on unordered links, a message outlives its sender's crash
            for envelope in self.world.network.flight:
                if envelope.sender == self.leader:
                    self.take(Drop(self.leader, envelope.to, envelope.message))

    def cut_off(self) -> None:
        """Partition the network, with the leader alone on its side."""
        if len(self.world.machines) == 1:
            raise Unmet(f"with {self.player.name} there is no other node")
        leader_side = frozenset({self.leader})
        other_side = frozenset(self.world.machines) - leader_side
        self.take(Partition((leader_side, other_side)))

    def wait(self, seconds: float) -> None:
        """Run for this much virtual time."""
        end = self.world.now + round(seconds * SECOND)
        picker = Seeded(1)  # a fixed seed, so that a script always gives the same run
        self._run(picker, lambda world: next_time(world, picker) > end)

    def wait_until(self, sentence: str) -> None:
        """Run until the event that `sentence` names in EVENTS. Raises Unmet if it never happens.

        We slow the nodes down by different factors, so that the leader acts first, and the others follow one after
        another.
        """
        has_happened = EVENTS[sentence]
        others = [node for node in self.world.machines if node != self.leader]
        slowdowns = {node: SLOWER**position for position, node in enumerate(others, 1)}
        picker = Seeded(1, replace(CALM, slow=slowdowns))
        self._run(picker, until=lambda world: has_happened(self))
        if not has_happened(self):
            raise Unmet(f"with {self.player.name} this never happened: {sentence}")

    def finish(self) -> None:
        """Run until only timers are left. Messages are delivered in rounds, because textbooks count costs that way."""
        self._run(Rounds(), lambda world: world.at_rest)

    def _run(self, picker: Picker, until: Callable[[World], bool]) -> None:
        for step in steps_of(self.world, picker, steps=MOST_STEPS, until=until):
            self.steps.append(step)
            self.world = step.world

    def has_written(self, node: Address) -> bool:
        """Whether this node has written a record since the request."""
        return len(self.world.journal(node)) > len(self.start.journal(node))

    def another_has_written(self) -> bool:
        return any(self.has_written(node) for node in self.world.machines if node != self.leader)


EVENTS: dict[str, Callable[[ContrastRun], bool]] = {
    "the leader has written": lambda run: run.has_written(run.leader),
    "another has written": ContrastRun.another_has_written,
    "the leader alone has decided": lambda run: run.deciders == {run.leader},
    "one other has decided": lambda run: bool(run.deciders - {run.leader}),
}
"""What a script can wait for, in the words of the error if it never happens."""
BEATS: dict[str, Callable[[ContrastRun], None]] = {
    "ask the leader": ContrastRun.ask,
    "ask another": ContrastRun.ask_another,
    "wait until the leader has written": lambda run: run.wait_until("the leader has written"),
    "wait until another has written": lambda run: run.wait_until("another has written"),
    "wait until the leader has decided": lambda run: run.wait_until("the leader alone has decided"),
    "wait until one other has decided": lambda run: run.wait_until("one other has decided"),
    "wait until nothing is owed": ContrastRun.finish,  # until no message or disk write is pending
    "crash the leader": ContrastRun.crash,
    "cut off the leader": ContrastRun.cut_off,
    "recover the leader": lambda run: run.take(Recover(run.leader)),
    "heal": lambda run: run.take(HealAll()),
}
"""The actions that a line of a script may name, besides ``wait SECONDS s``."""


# -- reading ----------------------------------------------------------------------------------------------------------


def shipped() -> dict[str, Path]:
    """The scripts of the course, by name."""
    return {scenario_name(path): path for path in sorted(SCRIPTS.glob("*.txt"))}


def load_contrast(name: str) -> ContrastScript:
    """A script by its name or its file. Raises BadInput if there is none, or for a line that is wrong."""
    path = shipped().get(name) or Path(name)
    if path.suffix.lower() != ".txt" or not os.path.isfile(path):
        raise BadInput(f"there is no fault script or .txt file {name!r}; {suggest(name, shipped())}")
    return read_contrast(read_text(path), str(path), name)


def read_contrast(text: str, where: str, name: str = "") -> ContrastScript:
    """Read a script. Raises ScriptError, which names the file `where`, for the first wrong line."""
    refuse_too_long(text, where)
    header_lines, action_lines = header_of(text)
    header: dict[str, str] = {}
    for number, line in header_lines:
        key, value = key_of(line) or ("", "")
        if key not in HEADER:
            allowed_keys = ", ".join(f"{allowed}:" for allowed in HEADER)
            raise ScriptError(where, number, f"expected one of {allowed_keys}, got {cited(line)}")
        header[key] = prose(value)

    forms = f"'wait SECONDS s' or one of {'; '.join(BEATS)}"
    actions = []
    for number, line in action_lines:
        action = plain(line).lower()
        if not action:
            continue
        if action not in BEATS and not WAIT.fullmatch(action):
            raise ScriptError(where, number, f"expected {forms}; got {cited(line)}")
        actions.append((number, action))
    if not actions:
        last_line = max(text.count("\n"), 1)
        raise ScriptError(where, last_line, f"the script has no actions: write {forms}")
    return ContrastScript(
        name=name or header.get("title", where),
        title=header.get("title", name),
        summary=header.get("summary", ""),
        beats=tuple(actions),
    )
