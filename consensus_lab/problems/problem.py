"""A problem for a sheet, and the simulated run from which its right answers are read.

A *kind* of problem is a function that draws such problems at random.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from copy import copy
from random import Random
from types import MappingProxyType
from typing import Any, NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.script import read_script
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Choice, Deliver, Drop
from consensus_lab.sim.pickers import Seeded

Table = Sequence[Sequence[object]]
"""Rows of cells. The first row has the headings."""

EDITION = 7
"""The current version of the rules by which a seed becomes a sheet. It increases only when a sheet or its key changes.

A new edition replaces the previous one.
"""


class Balance(NamedTuple):
    """How the problems of a kind are put together."""

    branches: tuple[str, ...]  # the branches of the rule that the kind asks about
    case_count: int  # how many draws stand side by side in one problem


# The decorators at the end of this module register kinds of problems here.
UNEVEN: set[object] = set()  # kinds in which chance favors one answer, so the draws must be balanced
IN_CASES: set[object] = set()  # kinds that show three draws side by side, unless a `Balance` applies
ASKING_FOR_SCHEDULE: set[object] = set()  # kinds whose answer is a schedule
BALANCE_OF: dict[object, Balance] = {}


class ProblemRandom(Random):
    """The random generator that is passed to each function that generates problems."""

    is_warm_up = False  # whether an easy problem is wanted


class Run(Stage):
    """A run that writes its own scenario file. Only `claims` are judged, because most draws are thrown away.

    A function that generates a problem drives this simulation, and reads the right answer from it. Each step is also
    added to a scenario file, with which a student can replay the run. Checking invariants is slow and most generated
    runs are discarded, so only those named in `claims` are checked.

    The arguments become the header of the file: `cast` has the parameters of the protocol's nodes, and each further
    keyword adds a line of its own.
    """

    def __init__(self, protocol: str, cast: str = "", *, claims: str = "", **head: str) -> None:
        settings = {"protocol": protocol, "cast": cast, "invariants": claims, **head}
        self.head = [f"{key}: {value}" for key, value in settings.items() if value]  # the header of the scenario file
        self.lines: list[str] = []  # the script below the header
        self.events: list[str] = []  # the sentences that were given to `note`

        # Let the reader of scenario files build the cast, so that this run begins exactly as its file will.
        empty_scenario = "\n".join(["title: A problem", *self.head, "", "run"])
        scenario = read_script(empty_scenario, "a problem")
        picker = Seeded(scenario.seed, scenario.conditions)
        judged_cast = scenario.cast if claims else scenario.cast.claiming()  # `claiming()` drops all invariants
        super().__init__(judged_cast, picker, words_of(scenario.cast))

    def __getitem__(self, node: str) -> Any:
        """Return the current state of a node's process, as in ``run["s1"].log``."""
        return self.world.processes[node]

    def fork(self) -> Run:
        """Return a copy that can go on differently. Both share the picker, so neither may `wait` afterward."""
        twin = copy(self)  # A world is immutable, so only the lists need copies of their own.
        twin.steps = list(self.steps)
        twin.violations = list(self.violations)
        twin.lines = list(self.lines)
        twin.events = list(self.events)
        return twin

    def do(self, *choices: Choice | str, sync: bool = True) -> None:
        """Take these steps. With `sync`, whatever a node writes in a step reaches its disk before the next step."""
        for choice in choices:
            earlier_violation_count = len(self.violations)
            self.take(choice)
            self.lines.append(str(choice))
            # A scenario file must announce each violation, or else playing it would fail.
            for _, violation in self.violations[earlier_violation_count:]:
                self.lines.append(f"expect violated {violation.invariant.name}")
            if sync:
                node = self.steps[-1].choice.actor
                if node and self.world.machines[node].unwritten:
                    self.do(f"sync {node}")

    def wait(self, seconds: float = 0.1) -> None:
        """Let the simulator pick the steps for this much simulated time."""
        self.run(seconds=seconds)
        self.lines.append(f"run for {seconds} s")

    def arrivals(self, sender: str = "", to: str = "") -> list[Deliver]:
        """Return the deliveries that can happen next. They can be limited to one sender, and to one receiver."""
        deliveries = [move for move in self.world.moves() if isinstance(move, Deliver)]
        return [delivery for delivery in deliveries if sender in ("", delivery.sender) and to in ("", delivery.to)]

    def lose_all(self) -> None:
        """Drop every message that is in flight."""
        drops = [Drop(envelope.sender, envelope.to, envelope.message) for envelope in self.world.network.flight]
        self.do(*drops)

    def received(self, node: str) -> list[Any]:
        """Return the messages that have been delivered to this node, in order."""
        choices = [step.choice for step in self.steps]
        return [choice.message for choice in choices if isinstance(choice, Deliver) and choice.to == node]

    def note(self, event: str) -> int:
        """Describe what has just happened, for the `table` and for the run's narration. Returns the event's number."""
        self.events.append(event)
        number = len(self.events)
        self.lines.append(f"> ({number}) {event}")
        return number

    @property
    def table(self) -> Table:
        """The noted events as a table with a numbered row for each."""
        headings = (tr("Step no."), tr("What happens"))
        return [headings, *enumerate(self.events, 1)]

    def skip_to_here(self) -> None:
        """Make a replay jump over all steps so far, because the problem describes only the state that they lead to."""
        # In a scenario file, the steps between "fold CAPTION" and "rounds" are shown as one round.
        caption = tr("This is the state that the problem describes.")
        self.lines = [f"fold {caption}", *self.lines, "rounds"]


class Problem(NamedTuple):
    """With `options` one is chosen, or all that are right if `several`. Without, any one of `right` is written down.

    A sheet shows `given`, `table`, `question` and `options`. Its key adds `right`, `reason` and `mistakes`.
    """

    run: Run  # the simulated run from which the answer is read
    given: str  # describes the situation
    table: Table
    question: str
    reason: str  # explains the right answer
    right: Sequence[str]  # the right options, or else all texts that count as right
    options: Sequence[str] = ()  # the answers to tick; empty if the student writes the answer down
    several: bool = False  # whether a student may tick more than one option
    title: str = ""
    # Each usual misconception, as the sentence that a student believes, with the answer that it leads to.
    mistakes: Mapping[str, Sequence[str]] = MappingProxyType({})
    # If the answer is a schedule: what each wrong schedule does. The key "" stands for all that are not listed.
    outcomes: Mapping[str, str] = MappingProxyType({})
    # If this problem combines several small ones as "Case 1", "Case 2" and so on: those problems. See `in_cases`.
    cases: Sequence[Problem] = ()
    # The branches of the rule that decide the right answer. Students never see these names. See `balanced`.
    branches: Collection[str] = ()

    def accepts(self, answer: Sequence[str]) -> bool:
        """Whether an answer earns full marks: it ticks exactly the right options, or names any right text."""
        if self.options:
            return set(answer) == set(self.right)
        right_texts = set(self.right)
        return any(text in right_texts for text in answer)

    @property
    def uncaught(self) -> set[str]:
        """The misconceptions that this problem fails to expose, because they lead to the right answer."""
        return {misconception for misconception, answer in self.mistakes.items() if self.accepts(answer)}

    @property
    def is_easy(self) -> bool:
        """Whether a misconception earns full marks, or ticking everything does."""
        return bool(self.uncaught) or self.accepts(self.options)

    @property
    def parts(self) -> Sequence[Problem]:
        """The small problems (cases) that this one combines, or else just itself. Each has its own run and answer."""
        return self.cases or [self]

    @property
    def asked(self) -> str:
        """The situation and the question as one text. Two problems count as the same if these texts are equal."""
        return repr((self.given, self.table, self.question))

    @property
    def script(self) -> str:
        """The text of the scenario file that plays the problem's run."""
        return "\n".join([f"title: {self.title}", *self.run.head, "", *self.run.lines, ""])


# -- decorators for kinds of problems ----------------------------------------------------------------------------------


def balanced[Draw: Callable[..., object]](*branches: str, cases: int = 1) -> Callable[[Draw], Draw]:
    """Name the branches of the rule that a kind asks about, so that each gets its share of the problems.

    A kind is a function that generates problems. Each of its draws says in `Problem.branches` which branches decide its
    answer. A sheet first picks a branch at random, and then takes a draw of that branch.

    With several `cases`, a problem shows that many draws side by side. Each misconception must then fail in only one of
    them, so the others can show the branches in which it happens to be right. All draws must have the same `given` and
    `question`, a table of two columns, and options.

    The mark takes precedence over `uneven` and `in_cases`.
    """

    def mark(kind: Draw) -> Draw:
        BALANCE_OF[kind] = Balance(branches, cases)
        return kind

    return mark


def uneven[Draw: Callable[..., object]](kind: Draw) -> Draw:
    """Mark a kind where chance favours one answer. Several problems are drawn, and each answer is equally likely.

    A kind is a function that generates problems. Without this mark, a student could score by guessing its most frequent
    answer.
    """
    UNEVEN.add(kind)
    return kind


def in_cases[Draw: Callable[..., object]](kind: Draw) -> Draw:
    """Mark a generator of problems (a kind) so that a sheet shows three of its problems side by side, as cases.

    Use this if no single problem can expose all misconceptions. In Paxos, for example, counting votes across ballots
    gives a wrong answer only if no value is chosen, and counting only the latest votes gives one only if a value is
    chosen. All problems of such a kind must have the same `given` and `question`, and a table of two columns.
    """
    IN_CASES.add(kind)
    return kind


def asks_for_schedule[Draw: Callable[..., object]](kind: Draw) -> Draw:
    """Mark a generator of problems that have `outcomes`, so that ``problems --list`` can point it out."""
    ASKING_FOR_SCHEDULE.add(kind)
    return kind


# -- helpers for writing problems --------------------------------------------------------------------------------------


def ticked(verdicts: dict[str, bool]) -> tuple[list[str], list[str], bool]:
    """A problem's `right`, `options` and `several`, from whether each option is right.

    For {"a": True, "b": False} it returns (["a"], ["a", "b"], True). The last value lets a student tick several.
    """
    options = list(verdicts)
    right = [option for option in options if verdicts[option]]
    return right, options, True


def numbers_around(rng: Random, right: int, wrong: Iterable[int], count: int = 6) -> list[int]:
    """Return at least `count` numbers to choose from, in order: the `right` one, the `wrong` ones, and some neighbors.

    Chance decides how many neighbors are below the right number, so that its position tells as little as possible.
    """
    numbers = {right, *wrong}
    wanted_below = rng.randrange(count)
    for neighbor in range(right - 1, -1, -1):
        count_below = sum(number < right for number in numbers)
        if count_below >= wanted_below or len(numbers) >= count:
            break
        numbers.add(neighbor)
    neighbor = right
    while len(numbers) < count:
        neighbor += 1
        numbers.add(neighbor)
    return sorted(numbers)


def step_name(number: int) -> str:
    return tr("step {number}", number=number)


def listed(things: Iterable[object], between: str = ", ") -> str:
    """Join the things with the separator in the reader's language. An empty list is written as a dash."""
    texts = [str(thing) for thing in things]
    return tr(between).join(texts) or "—"
