"""Runs a script step by step, and collects the trace and its narration."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace

from consensus_lab.kernel import Cast, Violation
from consensus_lab.kernel.notation import Vocabulary
from consensus_lab.kernel.python_errors import explained
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.bad_input import BadInput
from consensus_lab.presentation.picture import Thought
from consensus_lab.scenarios.claims import Claim, read_claim, read_cost_limit
from consensus_lab.scenarios.narration import DETAILS, DRAWN, NO_MESSAGE, Fold, Poll, read_poll, read_topics
from consensus_lab.scenarios.script_errors import Unmet as Unmet
from consensus_lab.scenarios.script_header import MOST_STORY_STEPS
from consensus_lab.sim import Choice, RuleFailed, World, WorldStep, WorldTrace
from consensus_lab.sim.coverage import watched
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.pickers import Picker, steps_of
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.user_code.user_files import suggest

MOST_STEPS = 5_000
"""The most steps of a `run` without a count. Some protocols have timers that never end."""


class CannotStart(BadInput):
    """A rule failed at the start, before the first step."""


def switched_on(cast: Cast) -> World:
    """The first world of a cast. Raises CannotStart if a rule for Start fails."""
    try:
        return World.of(cast)
    except RuleFailed as error:
        raise CannotStart(explained(f"before the first step, {error}", error)) from error


def next_time(world: World, picker: Picker) -> int:
    """The virtual time of the next step; the present if there is none, or if the picker gives no time."""
    pick = picker.pick(world)
    return world.now if pick is None or pick.at is None else pick.at


@dataclass
class Stage:
    """The present world of a scripted run and its history, with a method for each kind of line in a script.

    A *round* is the group of steps that one slide shows.
    """

    cast: Cast
    picker: Picker
    words: Vocabulary = field(default_factory=dict)  # the messages that a line of the script may name
    most: int = MOST_STEPS  # the most steps of a `run` without a count
    # A `run` fails if more messages than this are in flight. Each step looks at all of them, so it would get very slow.
    most_in_flight: int | None = None
    excuses: Callable[[Claim, World], bool] | None = None  # for an old story: whether an unmet claim was true then

    def __post_init__(self) -> None:
        self.start = switched_on(self.cast)
        self.world = self.start
        self.steps: list[WorldStep] = []
        # A caption is narration, a poll is a question to the audience, and a fold changes how steps are grouped into
        # rounds. Each is keyed by the number of steps before it.
        self.captions: dict[int, list[str]] = {}
        self.polls: dict[int, Poll] = {}
        self.folds: dict[int, Fold] = {}
        self.thoughts: dict[int, Thought] = {}  # likewise
        self.highlighted: int | None = None  # the number of steps before the call of `highlight`
        self.topics: dict[int, frozenset[str]] = {}  # by the number of steps up to the first picture that shows them
        self.hidden_topics: dict[int, frozenset[str]] = {}  # likewise, up to the first picture without them
        # The first violation of each invariant, with the index of the step that led to it, or -1 for the start.
        self.violations: list[tuple[int, Violation]] = []
        self.announced: set[str] = set()  # invariants that the script expects to be violated
        self._checker = InvariantChecker(self.cast)
        self._check_invariants()

    @property
    def trace(self) -> WorldTrace:
        return WorldTrace(self.steps)

    def say(self, sentence: str) -> None:
        """Narrate the present state. On the board this ends a round, and the sentence is shown with that round."""
        self.captions.setdefault(len(self.steps), []).append(sentence)
        self._show_topics_now()

    def think(self, node: str, text: str) -> None:
        """Let a node, or a group of servers, think this in the picture of the latest step. It does not end a round."""
        thinkers = (*self.cast.addresses, *self.cast.groups)
        if node not in thinkers:
            raise BadChoice(f"think knows no node {node!r}; {suggest(node, thinkers)}")
        if node in self.world.machines and not self.world.machines[node].running:
            raise BadChoice(f"{node} cannot think while it is down or paused")
        self.thoughts[len(self.steps)] = Thought(node, text)

    def cut_short(self) -> None:
        """Add narration which says that a run without a script stops here, although more could happen."""
        taken = len(self.steps)
        self.say(f"It has not ended after {taken} steps. To run longer, write a story with the line 'run COUNT'.")

    def ends_without(self, goal: str) -> None:
        """Add narration which says that a run without a script has ended, and has missed the goal with this name."""
        self.say(f"Nothing more happens, and the goal {goal} has not been reached.")

    def stops_before(self, node: str, timer: str) -> None:
        """Add narration which says that a run without a script does not wait for the timer with this name."""
        self.say(
            f"The timer {timer} of {node} is still running. To see it fire, write a story with the line 'run COUNT'."
        )

    def ask(self, poll: Poll | str) -> None:
        """Ask the audience before the next step."""
        self.polls[len(self.steps)] = read_poll(poll) if isinstance(poll, str) else poll
        self._show_topics_now()

    def show(self, topics: str) -> None:
        """Introduce topics, such as ``"term, timer"``, for the pictures from the next step on.

        If narration or a question comes before that step, its picture shows them already. So does the first picture,
        if no step has been taken yet.
        """
        self._introduce(read_topics(topics), len(self.steps) + 1 if self.steps else 0)

    def hide(self, topics: str) -> None:
        """Put topics behind "Details" from the next step on, until the story shows them again."""
        cursor = len(self.steps) + 1
        self.hidden_topics[cursor] = self.hidden_topics.get(cursor, frozenset()) | read_topics(topics)

    def _introduce(self, topics: frozenset[str], cursor: int) -> None:
        self.topics[cursor] = self.topics.get(cursor, frozenset()) | topics

    def _show_topics_now(self) -> None:
        """Move the topics that wait for the next step into the present picture, because its words may need them."""
        waiting = self.topics.pop(len(self.steps) + 1, None)
        if waiting is not None:
            self._introduce(waiting, len(self.steps))

    def fold(self, sentence: str) -> None:
        """Show the steps up to the next narration, question or fold as one round with this sentence."""
        earlier_folds = list(self.folds.values())
        current_detail = earlier_folds[-1].detail if earlier_folds else ""  # the level that `unfold` has set stays
        self.folds[len(self.steps)] = Fold(sentence, current_detail)

    def draw(self, kind: str) -> None:
        """Let the fold that begins here draw the messages of the class with this name, or `NO_MESSAGE`.

        Right after a question, ``CLASS [from NODE] [to NODE]`` names the messages in flight that it is about.
        """
        fold = self.folds.get(len(self.steps), Fold())
        if len(self.steps) in self.polls and not fold.sentence:
            self._draw_with_question(kind)
            return
        if not fold.sentence:
            raise ValueError("draw must come right after a fold or a question")
        known = [NO_MESSAGE, *(message_class.__name__ for message_class in self.words.values())]
        if self.words and kind not in known:
            raise ValueError(f"draw knows no message {kind!r}; {suggest(kind, tuple(known))}")
        self.folds[len(self.steps)] = fold._replace(drawn=kind)

    def _draw_with_question(self, text: str) -> None:
        wanted = DRAWN.fullmatch(text)
        if wanted is None:
            raise ValueError("after a question, write 'draw MESSAGE [from NODE] [to NODE]'")
        drawn = []
        for envelope in self.world.network.flight:
            is_on_link = wanted["sender"] in (None, envelope.sender) and wanted["to"] in (None, envelope.to)
            if is_on_link and type(envelope.message).__name__ == wanted["kind"]:
                drawn.append((envelope.sender, envelope.to, wanted["kind"]))
        if not drawn:
            raise ValueError(f"no {text} is in flight")
        poll = self.polls[len(self.steps)]
        self.polls[len(self.steps)] = replace(poll, drawn=(*poll.drawn, *drawn))

    def unfold(self, detail: str = DETAILS[0]) -> None:
        """From here on make more rounds than usual; see `narration.DETAILS`."""
        if detail not in DETAILS:
            raise ValueError(f"unfold takes one of {', '.join(DETAILS)}, not {detail!r}")
        self.folds[len(self.steps)] = Fold(detail=detail)

    def rounds(self) -> None:
        """End a round here, and make the usual rounds from here on."""
        self.folds[len(self.steps)] = Fold()

    def highlight(self) -> None:
        """End a round here, and mark its picture as the one to show if there is room for only one, as on paper."""
        self.highlighted = len(self.steps)

    def take(self, choice: Choice | str) -> None:
        """Take one step. Raises Impossible or BadChoice if that cannot be done."""
        if not isinstance(choice, str | Choice):
            raise TypeError(f"a step is a choice or its text, such as 'crash p1', not {choice!r}")
        chosen = read_choice(choice, self.world, self.words) if isinstance(choice, str) else choice
        self._took(self.world.step(chosen))

    def run(self, *, steps: int | None = None, seconds: float | None = None, until: Claim | str | None = None) -> None:
        """Let the picker choose: for a number of steps, for some virtual time, until a claim holds, or until nothing
        can happen.

        Raises Unmet if the claim never holds, and if the run does not end within `most` steps.
        """
        claim = read_claim(until) if isinstance(until, str) else until
        end = None if seconds is None else self.world.now + round(seconds * SECOND)

        def should_stop(world: World) -> bool:
            time_is_up = end is not None and next_time(world, self.picker) > end
            return time_is_up or (claim is not None and claim.holds(world))

        step_limit = self.most if steps is None else steps  # `self.most` ends a run that would go on forever
        for step in steps_of(self.world, self.picker, steps=step_limit, until=should_stop):
            if len(self.steps) >= max(MOST_STORY_STEPS, self.most):
                raise Unmet(f"it has taken {len(self.steps):,} steps; consensus-lab run --steps COUNT allows more")
            self._took(step)
            if self.most_in_flight is not None and len(step.world.network.flight) > self.most_in_flight:
                raise Unmet(f"more than {self.most_in_flight:,} messages are in flight; does each cause several more?")
        if claim is not None and not claim.holds(self.world):
            found = claim.found(self.world)
            raise Unmet(f"this never happened: {claim.text}; {found}", claim.text, found)
        # Without a count of steps, the run should have ended by itself. If more can happen, it has hit the limit.
        if steps is None and not should_stop(self.world) and self.picker.pick(self.world) is not None:
            raise Unmet(
                f"it is still running after {self.most:,} steps, and may never end: give the number of steps, or the "
                f"time; consensus-lab run --steps COUNT allows more"
            )

    def expect(self, claim: Claim | str) -> None:
        """Check that this is true now. Raises Unmet if not."""
        if isinstance(claim, str):
            cost_limit = read_cost_limit(claim)
            if cost_limit:
                excess = cost_limit.excess(self.steps)
                if excess:
                    raise Unmet(excess)
                return
            claim = read_claim(claim)
        if claim.text.startswith("violated "):  # the script expects this violation, so note that it is no surprise
            self.announced.add(claim.text.removeprefix("violated ").strip())
        if not claim.holds(self.world) and not (self.excuses and self.excuses(claim, self.world)):
            found = claim.found(self.world)
            raise Unmet(f"expected {claim.text}, but {found}", claim.text, found)

    def _took(self, step: WorldStep) -> None:
        """Add a step to the history, and check the invariants in its world."""
        self.steps.extend(watched(self.world, [step]))  # `watched` counts the step if coverage is being measured
        self.world = step.world
        self._check_invariants()

    def _check_invariants(self) -> None:
        """Note the invariants that this world is the first to violate."""
        known = {violation.invariant.name for _, violation in self.violations}
        for violation in self._checker.violations(self.world):
            if violation.invariant.name not in known:
                self.violations.append((len(self.steps) - 1, violation))
