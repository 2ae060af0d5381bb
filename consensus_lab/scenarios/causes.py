"""Why something happened: the steps of a run that caused it, by the happens-before relation of Lamport (1978).

Not everything that happened before a step on the same node has caused it. So a rule is run once more on a copy of its
process that notes which fields it reads: the last steps that changed those fields are causes, and no others.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from consensus_lab.kernel import CLIENT, Address, Append, Force, Process, SetTimer
from consensus_lab.kernel.notation import alike
from consensus_lab.kernel.state.freezing import is_same_state
from consensus_lab.sim import Crash, Deliver, Fire, Recover, Submit, Sync, World, WorldStep
from consensus_lab.sim.coverage import received_by
from consensus_lab.sim.moves import OfEnvelope


class Causes:
    """The causes among the steps of one run. Steps are numbered from 1. The initial state has no cause."""

    def __init__(self, start: World, steps: Sequence[WorldStep]) -> None:
        self.start = start
        self.steps = steps
        self.direct: dict[int, set[int]] = {}  # the direct causes of each step that has been examined
        # The cache of `last_change`: its results by node and field, and then by its argument `until`.
        self._last_changes: dict[tuple[Address, str], dict[int, int]] = defaultdict(dict)

    def of(self, number: int) -> list[int]:
        """Every step that led to this one, and the step itself, in order."""
        if not 0 < number <= len(self.steps):
            return []
        causes = {number}
        to_examine = [number]
        while to_examine:
            current = to_examine.pop()
            if current not in self.direct:
                self.direct[current] = set(self._direct_causes(current)) - {0}  # 0 is the initial state, not a step
            new_causes = self.direct[current] - causes
            to_examine += new_causes
            causes |= new_causes
        return sorted(causes)

    def world_after(self, number: int) -> World:
        """The world after this number of steps."""
        return self.steps[number - 1].world if number else self.start

    def last_change(self, node: Address, field: str, until: int) -> int:
        """The number of the last step up to the step `until` that changed this field of a node; 0 if none did.

        We search backward, and cache the result for every step that we pass. So a long run is searched only once for
        each field.
        """
        cache = self._last_changes[node, field]
        number = until
        while number > 0 and number not in cache and not self._changed(node, field, number):
            number -= 1
        changing_step = cache.get(number, number)
        for passed in range(number, until + 1):
            cache[passed] = changing_step
        return changing_step

    def _changed(self, node: Address, field: str, number: int) -> bool:
        """Whether this step changed a field of the node's process."""
        if self.steps[number - 1].choice.actor != node:
            return False
        old = self.world_after(number - 1).machines[node].node
        new = self.world_after(number).machines[node].node
        if old is None or new is None:  # a crash or a restart changes every field
            return True
        old_value = getattr(old.process, field, None)
        new_value = getattr(new.process, field, None)
        # The copy of an ordinary object is not equal to it, although nothing has changed.
        return not alike(old_value, new_value) and not is_same_state(old_value, new_value)

    def _direct_causes(self, number: int) -> Iterator[int]:
        """The numbers of the steps that the step `number` directly depends on. A 0 stands for the initial state.

        These are the step that triggered it, and the last change of each field that its rule reads.
        """
        step = self.steps[number - 1]
        before = self.world_after(number - 1)
        choice = step.choice
        if isinstance(choice, OfEnvelope):  # the step that sent the message
            envelope = choice.envelope(before)
            was_sent_in_this_run = envelope.serial > self.start.serial
            # An envelope counts steps from 0, and we count from 1. Our 0 stands for the initial state.
            yield envelope.step + 1 if was_sent_in_this_run else 0
        elif isinstance(choice, Fire):
            yield self.step_that_set_timer(number)
        elif isinstance(choice, Sync):  # the node's last rule with effects, and the rules whose effects wait for it
            # `asked` has the effects of a step's rule, and `freed` those that may happen now that the disk has written.
            yield self._last_step_where(number, choice.node, lambda earlier: bool(earlier.asked))
            for effect in step.freed:
                yield self.step_that_asked_for(effect, number)
        elif isinstance(choice, Recover):  # the crash, and every write to the journal from which the node recovers
            yield self._last_step_where(number, choice.node, lambda earlier: isinstance(earlier.choice, Crash))
            for earlier_number in self.earlier_steps_of(choice.node, number):
                if writes(self.steps[earlier_number - 1]):
                    yield earlier_number
        for field in fields_read(step, before):
            yield self.last_change(choice.actor or "", field, number - 1)

    def _last_step_where(self, before: int, node: Address, condition: Callable[[WorldStep], bool]) -> int:
        """The node's last step before the step `before` for which the condition holds; 0 if there is none."""
        for number in self.earlier_steps_of(node, before):
            if condition(self.steps[number - 1]):
                return number
        return 0

    def earlier_steps_of(self, node: Address, before: int) -> Iterator[int]:
        """The numbers of a node's steps before the step `before`, the latest first."""
        for number in range(before - 1, 0, -1):
            if self.steps[number - 1].choice.actor == node:
                yield number

    def step_that_set_timer(self, firing_step: int) -> int:
        """The step that set the timer which fires in the step `firing_step`."""
        choice = self.steps[firing_step - 1].choice
        timer = received_by(choice)
        return self._last_step_where(firing_step, str(choice.actor), lambda earlier: _sets_timer(earlier, timer))

    def step_that_asked_for(self, effect: object, sync_step: int) -> int:
        """The step whose rule asked for an effect that then waited for the disk until the step `sync_step`."""
        node = str(self.steps[sync_step - 1].choice.actor)
        # A step's `held` are those effects of its rule that had to wait for the disk.
        return self._last_step_where(sync_step, node, lambda earlier: any(held is effect for held in earlier.held))


def writes(step: WorldStep) -> list[Any]:
    """The records that the rule of this step writes."""
    return [effect.record for effect in step.asked if isinstance(effect, Force | Append)]


def _sets_timer(step: WorldStep, timer: object) -> bool:
    return any(isinstance(effect, SetTimer) and alike(effect.timer, timer) for effect in step.asked)


def fields_read(step: WorldStep, before: World) -> list[str]:
    """The fields of its process that the rule of this step has read, in the order of their first reading."""
    choice = step.choice
    machine = before.machines.get(choice.actor or "")
    if machine is None or machine.node is None:
        return []
    if isinstance(choice, Deliver):
        sender = choice.sender
    elif isinstance(choice, Submit):
        sender = CLIENT
    elif isinstance(choice, Fire):
        sender = choice.node
    else:
        return []

    node = machine.node.copy()
    state_fields = frozenset(node.process.facts())
    names_read: list[str] = []

    def record_and_read(process: Process, name: str) -> object:
        if name in state_fields and name not in names_read:
            names_read.append(name)
        return object.__getattribute__(process, name)

    # The copy becomes an instance of a subclass that records every read, and then runs the rule again.
    process_class = type(node.process)
    recording_class = type(process_class.__name__, (process_class,), {"__getattribute__": record_and_read})
    node.process.__class__ = recording_class
    node.handle(sender, received_by(choice))
    return list(names_read)
