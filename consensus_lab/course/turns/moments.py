"""Replays a story with the protocol's own rules up to a turn, and makes the cast in which the node plays a move."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from pathlib import Path

from consensus_lab.course.turns.files import Move, Turn, load_story
from consensus_lab.course.turns.roles import RunsInnerCode, inner_roles, role_of, role_of_class, usual_code
from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.cast import PACKAGE_PREFIX, quoted
from consensus_lab.kernel.trace import BadText, read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import recast
from consensus_lab.plugins.descriptor import Descriptor, descriptor_of
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.script import claiming
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.sim import Choice, Deliver, Fire, Impossible, Recover, RuleFailed, Submit, World, WorldStep
from consensus_lab.user_code.user_modules import load_class, located

OCCURRENCE = re.compile(r"(?P<beginning>.*?)(?: +#(?P<number>[1-9][0-9]{0,3}))?")
"""The key `before` of a turn, such as "deliver p1 -> coordinator Yes" or "fire p2 DecisionOverdue #2"."""


@dataclass(frozen=True)
class Moment:
    """The state of a story just before the node moves."""

    turn: Turn
    story: Performance  # as its author wrote it, which may be with a faulty rule
    start: World  # the first world of the cast that has the protocol's own rules
    past: Sequence[WorldStep]  # the story's steps before the turn, taken with those rules
    choice: Choice  # the step in which the node moves
    node: Address
    role: str  # the parameter of the cast that takes the class of a move

    @property
    def world(self) -> World:
        return self.past[-1].world if self.past else self.start

    @property
    def topics(self) -> dict[int, frozenset[str]]:
        """All topics of the story, introduced at the start. The learner has already seen the story."""
        introduced = frozenset().union(*self.story.topics.values())
        return {0: introduced} if self.story.topics else {}

    def cast_for(self, move: Move) -> Cast:
        """The cast in which this node makes the move, and all others follow the protocol. Raises BadInput."""
        cast = self.start.cast
        if move.is_protocols:
            return cast
        try:
            reference = _class_reference(move.rule, self.turn.path.parent, descriptor_of(cast))
            process = recast(cast, {self.role: reference}).processes[self.node]
        except BadInput as error:
            raise BadInput(f"{self.turn.path}, move {move.name}: {error}") from None
        return replace(cast, processes={**cast.processes, self.node: process})

    def index_in(self, start: World, steps: Sequence[WorldStep]) -> int | None:
        """Find this moment in another run, and return the index of the step in which the node moves.

        The result is None unless the node cannot tell the two runs apart up to there. That is, it has taken the same
        steps with the same effects, and has the same state.
        """
        own_indexes = [index for index, step in enumerate(steps) if self._is_own(step)]
        expected = [step for step in self.past if self._is_own(step)]
        if len(own_indexes) <= len(expected):
            return None
        for index, step in zip(own_indexes, expected, strict=False):
            if (steps[index].choice, steps[index].asked) != (step.choice, step.asked):
                return None
        index = own_indexes[len(expected)]
        before = steps[index - 1].world if index else start
        is_same = steps[index].choice == self.choice and self._has_same_state_in(before)
        return index if is_same else None

    def _is_own(self, step: WorldStep) -> bool:
        return step.choice.actor == self.node and is_noticed(step.choice)

    def _has_same_state_in(self, world: World) -> bool:
        if world.journal(self.node) != self.world.journal(self.node):
            return False
        process = self.world.processes.get(self.node)
        other = world.processes.get(self.node)
        if process is None or other is None:  # the node is about to restart
            return process is other
        if isinstance(process, RunsInnerCode) and isinstance(other, RunsInnerCode):
            return process.known_state() == other.known_state()
        # The class of a move may add fields of its own, which do not count.
        return all(getattr(process, field.name) == getattr(other, field.name) for field in fields(process))


def _class_reference(rule: str, folder: Path, subject: Descriptor) -> str:
    """Complete the key `rule` of a move in this folder, so that a cast can load its class. Raises BadInput."""
    module, _, name = rule.rpartition(":")
    if module.endswith(".py") or module.startswith(PACKAGE_PREFIX):
        return located(rule, folder)
    if not module or subject.folder is None:
        raise BadInput(f"write the rule as FILE.py:CLASS, and not as {rule!r}")
    if subject.package.startswith(PACKAGE_PREFIX):
        return subject.absolute(rule)
    # A cast imports modules by name only from this package, so a class of any other package is named by its file.
    file = subject.folder / f"{module.replace('.', '/')}.py"
    return f"{quoted(str(file))}:{name}"


def is_noticed(choice: Choice) -> bool:
    """Whether a step happens on a node, as opposed to in the network."""
    return choice.verb in ("deliver", "fire", "submit", "sync", "crash", "recover", "wipe")


def moment_of(turn: Turn) -> Moment:
    """Play the story of a turn up to the node's move. Raises BadInput."""
    story = load_story(turn.story).perform()
    if story.failure:
        raise BadInput(story.failure)
    try:
        index = _index_of_move(turn, story)
        choice = story.trace[index].choice
        node = str(choice.actor)
        for other in turn.heard:
            if other == node or other not in story.scenario.cast.processes:
                raise BadInput(f"the key heard names {other!r}, which is none of the other nodes")
        role = _role_in_turn(turn, story.scenario.cast, node)
        start = switched_on(_sound_cast(turn, story, role))
        past: list[WorldStep] = []
        world = start
        for step in story.trace[:index]:
            past.append(world.step(step.choice, step.now))
            world = past[-1].world
        world.step(choice)  # raises if the protocol's own rules never get to this step
    except (Impossible, RuleFailed) as error:
        advice = "put the turn at the first step in which the faulty rule makes a difference"
        raise BadInput(f"{turn.path}: the protocol's own rules cannot reach this turn ({error}); {advice}") from None
    except (BadInput, BadText) as error:
        raise BadInput(f"{turn.path}: {error}") from None
    return Moment(turn, story, start, past, choice, node, role)


def _role_in_turn(turn: Turn, cast: Cast, node: Address) -> str:
    """The parameter of the cast that takes the classes of a turn's moves. Raises BadInput if it has none."""
    possible = inner_roles(cast, node)
    if not possible:
        return role_of(cast, node)
    references = [
        _class_reference(move.rule, turn.path.parent, descriptor_of(cast)) for move in turn.moves if move.rule
    ]
    needed = {role_of_class(cast, load_class(reference)) for reference in references}
    for role in possible:
        if needed == {role}:
            return role
    raise BadInput(
        f"the classes of all moves must have the same role in {node}, whose roles are: {', '.join(possible)}"
    )


def _index_of_move(turn: Turn, story: Performance) -> int:
    wanted = OCCURRENCE.fullmatch(" ".join(turn.before.split()))
    assert wanted is not None  # the pattern matches every line
    matches = [index for index, step in enumerate(story.trace) if str(step.choice).startswith(wanted["beginning"])]
    number = int(wanted["number"] or 1)
    if len(matches) < number:
        raise BadInput(f"the story has no step {turn.before!r}; 'consensus-lab run {turn.story}' lists its steps")
    index = matches[number - 1]
    if not isinstance(story.trace[index].choice, Deliver | Fire | Submit | Recover):
        raise BadInput(f"no rule runs in the step {turn.before!r}; name a deliver, fire, submit or recover")
    return index


def _sound_cast(turn: Turn, story: Performance, role: str) -> Cast:
    """The story's cast without its faulty rule. It checks only the invariants that count as harm."""
    told = story.cast_with_requests
    cast = recast(told, {role: usual_code(told, role), **dict(read_parameters(turn.cast))})
    invariants = claiming(cast, ", ".join(turn.harm)).invariants if turn.harm else told.invariants
    return replace(cast, invariants=invariants, requests=told.requests)
