"""The view model: a session and the viewer's settings, such as the chosen node, hidden nodes and the speed.

Every key of the screen is a method here, so that all of it can be tested without a screen.
"""

from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from consensus_lab.kernel import Address, Process
from consensus_lab.kernel.display import Listing, Outline
from consensus_lab.kernel.state.freezing import looks_same
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.labels import key_values
from consensus_lab.sim import (
    Choice,
    Crash,
    Cut,
    Delay,
    Drop,
    Duplicate,
    Fire,
    Heal,
    HealAll,
    Pause,
    Recover,
    Resume,
    RuleFailed,
    Submit,
    Sync,
    World,
)
from consensus_lab.sim.machine import booted
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.tui.describe import role
from consensus_lab.tui.session import Branch, Session
from consensus_lab.tui.step_view.labels import Labels
from consensus_lab.tui.step_view.next_steps import NextStep, next_steps
from consensus_lab.tui.stops import Stop

SPEEDS = (0.5, 1.0, 2.0, 4.0, 8.0, 16.0, 32.0)
"""Steps a second while playing."""
Fold = tuple[str, ...]
"""The path of a part of a tree that a click opens or closes, such as ("s1", "log", "0") in a node's state."""


@dataclass(frozen=True)
class Hidden:
    """The hidden parts of the diagram: nodes by address, and kinds of events by verb or message name."""

    nodes: frozenset[Address] = frozenset()
    kinds: frozenset[str] = frozenset()


class _CachedSteps(NamedTuple):
    """The possible next steps, with the world and the suggestion for which they were listed."""

    world: World
    suggestion: Choice | None
    steps: tuple[NextStep, ...]


@dataclass
class ViewModel:
    """The state that the panes show and the keys change."""

    session: Session
    node: Address = ""  # the chosen node, on which keys such as "crash" act
    hidden: Hidden = field(default_factory=Hidden)
    ahead: bool = False  # whether the diagram shows recorded steps that were not seen yet
    playing: bool = False
    speed: float = 2.0
    fields: dict[str, tuple[str, ...]] = field(default_factory=dict)  # the fields to show, by `kind_of(node)`
    marked: frozenset[int] = frozenset()  # the steps of the last answer to "why?"; the diagram dims all others
    breakpoints: list[Stop] = field(default_factory=list)
    opened: set[Fold] = field(default_factory=set)  # the parts of trees that the viewer has toggled
    _chosen: Choice | None = None  # the step that the viewer has pointed at
    _cached_steps: _CachedSteps | None = None

    def __post_init__(self) -> None:
        self.node = self.node or self.nodes[0]
        self.labels = Labels(self.session.start.cast)

    # -- choosing ----------------------------------------------------------------------------------------------------

    @property
    def nodes(self) -> tuple[Address, ...]:
        """All nodes, in the order of the lanes."""
        return self.session.start.cast.addresses

    @property
    def world(self) -> World:
        return self.session.world

    @property
    def displays(self) -> list[tuple[str, dict[Address, Outline | Listing]]]:
        """The extra panes that the processes provide now. Each is a title, and what each node shows under that title.

        A pane is a `Listing` (a program with its current line) or an `Outline` (a tree). Listings come first.
        """
        contents_by_title: dict[str, dict[Address, Outline | Listing]] = {}
        for node, process in self.world.processes.items():
            for title, content in _displays(process).items():
                contents_by_title.setdefault(title, {})[node] = content
        listings = []
        outlines = []
        for title, contents in contents_by_title.items():
            first_content = next(iter(contents.values()))
            if isinstance(first_content, Listing):
                listings.append((title, contents))
            else:
                outlines.append((title, contents))
        return listings + outlines

    @property
    def horizon(self) -> int:
        """The number of steps that the diagram shows."""
        return len(self.session.steps) if self.ahead else self.session.branch.seen

    @property
    def next_steps(self) -> tuple[NextStep, ...]:
        """The steps that may happen next. Several panes ask for them in each drawing, so they are cached."""
        suggestion = self.session.suggestion
        cached = self._cached_steps
        if cached is None or cached.world is not self.world or cached.suggestion != suggestion:
            cached = _CachedSteps(self.world, suggestion, next_steps(self.world, suggestion))
            self._cached_steps = cached
        return cached.steps

    @property
    def chosen(self) -> NextStep | None:
        """The step that Enter takes: the one that the viewer has selected, else the run's next step, else the first."""
        steps = self.next_steps
        step_by_choice = {next_step.choice: next_step for next_step in steps}
        wanted = self._chosen if self._chosen in step_by_choice else self.session.suggestion
        if wanted is not None and wanted in step_by_choice:
            return step_by_choice[wanted]
        return steps[0] if steps else None

    @property
    def _chosen_choice(self) -> Choice | None:
        chosen = self.chosen
        return chosen.choice if chosen else None

    def choose(self, next_step: NextStep) -> None:
        """Point at a possible step."""
        self._chosen = next_step.choice
        self.session.notice = ""

    def move(self, by: int) -> None:
        """Point at the step this number of places further down the list, which wraps around."""
        chosen = self.chosen
        if chosen is not None:
            steps = self.next_steps
            index = steps.index(chosen) + by
            self.choose(steps[index % len(steps)])

    def turn_node(self, by: int) -> None:
        """Choose the next (1) or the previous (-1) node."""
        index = self.nodes.index(self.node) + by
        self.node = self.nodes[index % len(self.nodes)]

    # -- moving ------------------------------------------------------------------------------------------------------

    def forward(self) -> bool:
        self._chosen = None
        return self.session.forward()

    def reached_breakpoint(self) -> Stop | None:
        """Return the breakpoint that the last step has triggered, if any, and name it in a notice for the viewer."""
        step = self.session.step
        if step is None:
            return None
        for stop in self.breakpoints:
            if stop.holds(self.session.before, step):
                self.session.notice = f"◉ {stop.text}"
                return stop
        return None

    def back(self) -> None:
        self._chosen = None
        self.session.back()

    def pick(self, what: object) -> None:
        """Act on a click on a line of a pane. `what` is the value that the line stands for, such as a branch."""
        match what:
            case NextStep() as next_step:
                self.take(next_step.choice)
            case Branch() as branch:
                self.session.switch(branch)
            case tuple(tree_path):  # an item in a tree of fields, which the click opens or closes
                self.opened ^= {tree_path}
            case int(row):  # a row of the diagram, which is numbered like its step
                self.session.goto(row)
            case str(node):
                self.node = node

    def take(self, choice: Choice | None = None) -> bool:
        """Take this choice, by default the chosen step. If it is impossible, say why and return False."""
        choice = choice or self._chosen_choice
        if choice is None:
            return self.session.forward()
        reason = choice.refusal(self.world)
        if reason:
            return self._refuse(tr("Cannot {choice}: {reason}.", choice=choice, reason=translated(reason)))
        self._chosen = None
        return self.session.take(choice)

    def _refuse(self, notice: str) -> bool:
        """Tell the viewer why a key does nothing, and return False for the caller to pass on."""
        self.session.notice = notice
        return False

    def faster(self, direction: int) -> None:
        """Play one notch faster (1) or slower (-1)."""
        index = SPEEDS.index(self.speed) + direction
        self.speed = SPEEDS[max(0, min(index, len(SPEEDS) - 1))]

    # -- one key each ------------------------------------------------------------------------------------------------

    def of_message(self, verb: str) -> bool:
        """Drop, duplicate or delay the chosen message."""
        choice = self._chosen_choice
        if not isinstance(choice, OfEnvelope):
            return self._refuse(tr("To {verb} a message, first choose one that is in flight, with ↑ and ↓.", verb=verb))
        fault_class = {"drop": Drop, "duplicate": Duplicate, "delay": Delay}[verb]
        return self.take(fault_class(choice.sender, choice.to, choice.message))

    def crash(self) -> bool:
        """Crash the chosen node; restart it when it is down."""
        up = self.world.machines[self.node].up
        return self.take(Crash(self.node) if up else Recover(self.node))

    def pause(self) -> bool:
        """Pause the chosen node; resume it when it is paused."""
        paused = self.world.machines[self.node].paused
        return self.take(Resume(self.node) if paused else Pause(self.node))

    def fire(self) -> bool:
        """Fire the chosen timer, or else the one that is due first at the chosen node."""
        if isinstance(self._chosen_choice, Fire):
            return self.take()
        timers = self.world.machines[self.node].timers
        if not timers:
            return self._refuse(tr("No timer is running at {node}.", node=self.node))
        # A timer was set at the time `since`, and `low` is its shortest possible duration.
        first_due = min(timers, key=lambda armed: armed.since + armed.low)
        return self.take(Fire(self.node, first_due.timer))

    def sync(self) -> bool:
        """Let the chosen node's disk finish its pending writes (fsync)."""
        return self.take(Sync(self.node))

    def submit(self) -> bool:
        """Submit the client's next request."""
        if not self.world.requests:
            return self._refuse(tr("The client has no more requests."))
        to, request = self.world.requests[0]
        return self.take(Submit(to, request))

    def link(self) -> tuple[Address, Address] | None:
        """The sender and the receiver of the chosen step, if that is about a message or heals a link."""
        choice = self._chosen_choice
        return (choice.sender, choice.to) if isinstance(choice, OfEnvelope | Heal) else None

    def cut(self) -> bool:
        """Cut the link of the chosen message. Return False if none is chosen, so that a dialog can ask for a link."""
        link = self.link()
        if link is None:
            return False
        self.take(Cut(*link))
        return True

    def heal(self) -> bool:
        """Heal the link of the chosen message if it is cut, and otherwise the link that was cut first."""
        cut_links = [link for link, _ in self.world.network.cuts]
        chosen_link = self.link()
        if not cut_links:
            return self._refuse(tr("No link is cut."))
        if chosen_link is not None and chosen_link in cut_links:
            return self.take(Heal(*chosen_link))
        return self.take(Heal(*cut_links[0]))

    def heal_all(self) -> bool:
        return self.take(HealAll())

    # -- the fields of the nodes ---------------------------------------------------------------------------------------

    def kind_of(self, node: Address) -> str:
        """A key that is equal for nodes of one role and one class, such as all acceptors. They show the same fields."""
        cast = self.session.start.cast
        return f"{role(cast, node)} {type(cast.processes[node]).__name__}"

    def field_names(self, node: Address) -> tuple[str, ...]:
        """The fields to show of a node: those that the viewer chose, else its class's key fields, else all."""
        process = self.session.start.cast.processes[node]
        return self.fields.get(self.kind_of(node)) or process.key_fields or tuple(process.facts())

    def field_values(self, node: Address, world: World) -> dict[str, str]:
        """The short text of each shown field. A node that is down has only the fields that its disk will restore."""
        cast = self.session.start.cast
        machine = world.machines[node]
        names = self.field_names(node)
        if machine.node is not None:  # The node is up.
            return key_values(machine.node.process, names)

        # Replay the journal into a new process, as a restart would.
        process = cast.fresh(node)
        with suppress(RuleFailed):  # A student's class may be unable to read its journal.
            process = booted(node, process, machine.disk.records).process
        # A field that still has its initial value does not come from the disk.
        initial_values = key_values(cast.processes[node], names)
        restored_values = key_values(process, names)
        return {
            name: value for name, value in restored_values.items() if not looks_same(value, initial_values.get(name))
        }


def _displays(process: Process) -> dict[str, Outline | Listing]:
    """The panes of a process. If a student's method fails, a pane shows its error."""
    try:
        return dict(process.displays())
    except Exception as error:
        # One pane with the title "displays", whose tree has the error as its only item.
        return {"displays": {f"✗ {type(error).__name__}: {error}": {}}}
