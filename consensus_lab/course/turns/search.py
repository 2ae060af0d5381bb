"""Searches for a run in which a move does harm, and writes the text in which that run is stored.

The search does not simply continue the story, in which a wrong move may be lucky. It starts from the move's causal
past, and so covers other runs that look the same to the node.
"""

from collections.abc import Iterator, Sequence
from itertools import islice

from consensus_lab.check.explore import explore
from consensus_lab.check.fuzz.shortening import Moves, Player, shortened, steps_of
from consensus_lab.check.verdict import Falsified, NotProved
from consensus_lab.course.turns import adversary, stalls
from consensus_lab.course.turns.causal_past import causal_past
from consensus_lab.course.turns.files import Move
from consensus_lab.course.turns.moments import Moment
from consensus_lab.kernel import Links
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.descriptor import descriptor_of
from consensus_lab.scenarios.claims import read_claim
from consensus_lab.sim import Choice, Crash, Pick, Reset, RuleFailed, World, WorldStep

MOST_STATES = 10_000
"""The budget of the model checker. It finds a shortest run if the harm is near, and otherwise soon gives up."""
SHORTENING_BUDGET = 20_000  # steps
AFTERMATH = 12
"""A run without a violation is stored with at most this many calm steps at its end."""


class Search:
    """The search for harm after one move. Raises BadInput if the move's class cannot reach the turn."""

    def __init__(self, moment: Moment, move: Move) -> None:
        self._moment = moment
        self._player = Player(moment.cast_for(move))
        self._faults = _faults_for(moment)
        self._causes = causal_past(moment)
        self._choices = [*(moment.past[index].choice for index in self._causes), moment.choice]
        self._beginning = self._played(self._choices)  # the causal past, and the move
        if moment.index_in(self._player.start, self._beginning) is None:
            reason = self._player.raised or f"{move.rule} must act like the protocol's own class before the turn"
            raise BadInput(f"{moment.turn.path}, move {move.name}: {reason}")

    def violation(self) -> list[WorldStep] | None:
        """A short run in which the move leads to a violated invariant, or None if the search finds none."""
        for steps in self._candidates():
            for length in range(len(self._beginning), len(steps) + 1):
                if self._shows_violation(steps[:length]):
                    return self._shortened(steps[:length])
        return None

    def stall(self) -> list[WorldStep] | None:
        """A run that misses the turn's goal, although it would reach it after the protocol's move. None if none."""
        crashes = [Crash(server) for server in self._faults.victims if server != self._moment.node]
        runs = [self._beginning, self._rest_of_story(), *(self._played([*self._choices, crash]) for crash in crashes)]
        for steps in runs:
            if self._is_possible(steps) and is_stall(self._moment, steps):
                return steps
        return None

    def text(self) -> str:
        """The run to store: one with harm if there is one, and otherwise the story up to the move and a little more."""
        steps = self.violation()
        if steps is None:
            whole_past = [step.choice for step in self._moment.past]
            steps = self.stall() or self._played([*whole_past, self._moment.choice])
            steps = [*steps, *_aftermath(steps[-1].world, self._moment.turn.synchronous)]
        lines = [str(step.choice) for step in steps]
        index = self._moment.index_in(self._player.start, steps)
        assert index is not None
        before, move, after = lines[:index], lines[index], lines[index + 1 :]
        return "\n".join([*before, "", "# The move. The learner sees the run from here on.", move, *after, ""])

    def _candidates(self) -> Iterator[list[WorldStep]]:
        """Yield runs that may contain a violation. The cheapest and most familiar come first."""
        moment = self._moment
        yield self._rest_of_story()
        if not moment.turn.synchronous:  # The checker lets timers fire at any moment.
            counterexample = self._by_checker()
            if counterexample is None and self._has_only_messages():
                return  # Random runs could only repeat schedules that the checker has covered.
            yield counterexample or []
        found = adversary.violating_steps(self._beginning[-1].world, moment.node, moment.turn.synchronous, self._faults)
        yield [*self._beginning, *(found or ())]

    def _rest_of_story(self) -> list[WorldStep]:
        """After the move, take all of the story's other steps as far as they are possible."""
        taken = {*self._causes, len(self._moment.past)}
        others = [step.choice for index, step in enumerate(self._moment.story.trace) if index not in taken]
        return steps_of(self._player.alike([Pick(choice) for choice in (*self._choices, *others)]))

    def _has_only_messages(self) -> bool:
        """Whether the runs after the move differ only in the order of their steps, without faults or running timers."""
        has_faults = bool(self._faults.victims) or self._faults.breaks_connections
        worlds = [step.world for step in (*self._beginning, *self._moment.story.trace)]
        has_timers = any(machine.timers for world in worlds for machine in world.machines.values())
        return not has_faults and not has_timers

    def _by_checker(self) -> list[WorldStep] | None:
        """A run with a violation. It is empty if the checker gives up, and None if there is none within its bound."""
        cast = self._player.start.cast
        crashes = 1 if self._faults.victims == cast.servers else 0  # The checker would crash any of them.
        try:
            exploration = explore(cast, crashes=crashes, timeouts=2, states=MOST_STATES, engine="python")
            exploration.after(self._beginning).always()
        except Falsified as refusal:
            story = refusal.verdict.story
            return self._played([step.choice for step in story.trace]) if story else []
        except NotProved, RuleFailed, ValueError:
            return []  # The budget is spent, a rule has noticed the wrong move, or a node is paused.
        return None

    def _played(self, choices: Sequence[Choice]) -> list[WorldStep]:
        """Take these choices at the times at which a script would. Impossible ones are skipped."""
        return steps_of(self._player.exactly(map(Pick, choices)))

    def _shows_violation(self, steps: Sequence[WorldStep]) -> bool:
        count = len(self._choices)
        if not steps or not steps[-1].world.violations():
            return False
        if [step.choice for step in steps[:count]] != self._choices:
            return False
        return self._is_possible(steps)

    def _is_possible(self, steps: Sequence[WorldStep]) -> bool:
        """Whether a run respects the turn's assumption about timing, both before and after the move."""
        return not self._moment.turn.synchronous or adversary.is_timely(self._player.start, steps)

    def _shortened(self, steps: Sequence[WorldStep]) -> list[WorldStep]:
        def fails(run: Moves) -> bool:
            return self._shows_violation(steps_of(run))

        run = self._player.exactly(Pick(step.choice, step.now) for step in steps)
        shortest = steps_of(shortened(self._player, run, fails, SHORTENING_BUDGET))
        # A script has no times, and with other times the shortest run may lose its violation.
        untimed = self._played([step.choice for step in shortest])
        return untimed if self._shows_violation(untimed) else list(steps)


def _faults_for(moment: Moment) -> adversary.Faults:
    """A protocol must survive any crash. A recipe or a part is tried only with the kinds of faults that its story has.

    For example, a first version of compare-and-set makes no promise about lost replies, which a later step adds.
    """
    cast = moment.start.cast
    if not descriptor_of(cast).inner_roles:
        return adversary.Faults(cast.servers, breaks_connections=cast.links is Links.FIFO)
    choices = [step.choice for step in moment.story.trace]
    crashed = {choice.node for choice in choices if isinstance(choice, Crash)}
    victims = tuple(node for node in cast.servers if node in crashed)
    return adversary.Faults(victims, breaks_connections=any(isinstance(choice, Reset) for choice in choices))


def is_stall(moment: Moment, steps: Sequence[WorldStep]) -> bool:
    """Whether a run misses the turn's goal, whereas the protocol's own rules reach it after the same faults."""
    try:
        if not stalls.misses_goal(steps[-1].world, moment.turn.goal):
            return False
    except RuleFailed:
        return False
    player = Player(moment.start.cast)
    sound_run = player.alike([Pick(step.choice) for step in steps])
    return stalls.reaches(read_claim(moment.turn.goal), player.world_after(sound_run)) is True


def _aftermath(world: World, is_synchronous: bool) -> Iterator[WorldStep]:
    """Yield the calm steps that follow, until only timers are left."""
    if world.at_rest:
        return
    steps = adversary.timely_steps(world) if is_synchronous else stalls.calm_steps(world)
    for step in islice(steps, AFTERMATH):
        yield step
        if step.world.at_rest:
            return
