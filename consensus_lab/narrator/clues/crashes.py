"""Clues that a crash has destroyed something which should have been on disk.

Both clues test their guess with an experiment: they undo the loss, and play the rest of the run again. If the run still
fails, the loss was not the cause.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from enum import Enum
from operator import attrgetter

from consensus_lab.kernel import Address, Append, Decide, Force
from consensus_lab.kernel.state.freezing import looks_same
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.clues import Suspect, Suspects
from consensus_lab.narrator.events import sends
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.values import Detail, written
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Crash, Deliver, Impossible, Recover, RuleFailed, World, WorldStep


def _fails_anyway(run: Origins, world: World, after: int) -> bool:
    """Replay the rest of the run in a modified `world`, and return whether it still ends in a violation.

    `after` is the number of the last step that the world contains. If the rest cannot be replayed, the result is False.
    """
    with suppress(Impossible, RuleFailed):
        for step in run.steps[after:]:
            world = world.take(step.choice, step.now)
        return bool(world.violations())
    return False


# -- a record that had not reached the disk ----------------------------------------------------------------------------


def lost_record(run: Origins) -> Suspects:
    """Look for a crash that loses records which were not on disk yet, and without whose loss the run would not fail."""
    for number in run.numbers:
        crash = run.step(number).choice
        if not isinstance(crash, Crash):
            continue
        before = run.world_after(number - 1)
        unwritten = before.machines[crash.node].unwritten
        lost = unwritten[crash.kept :]  # the first `kept` records still reach the disk
        if not lost:
            continue
        # Try the same crash, but let all records reach the disk in one piece.
        crash_without_loss = replace(crash, kept=len(unwritten), torn=False)
        if not _fails_anyway(run, before.take(crash_without_loss), after=number):
            yield from _blame_for_records(run, number, crash, lost)


def _blame_for_records(run: Origins, crash_step: int, crash: Crash, lost: Sequence[object]) -> Suspects:
    """Find the step that is to blame if the loss of the records `lost` in a crash does harm.

    Either the node sent a message before those records were on disk, so that others rely on what it has forgotten. Or
    one step forced several records that belong together, and the crash saved only the first of them.
    """
    # For each record of the node, the newest first, the step that wrote it. So the lost records come first.
    writing_steps = []
    for number in run.earlier_steps_of(crash.node, crash_step):
        writing_steps += [number] * len(writes(run.step(number)))
    # The oldest records may come from the rule for Start, which runs before the first step. They get the number 0.
    writing_steps += [0] * (len(lost) + crash.kept)
    first_lost_step = writing_steps[len(lost) - 1]  # it wrote the oldest of the lost records
    placeholders = {"record": written(lost[0], run.service, Detail.FLAT), "step": crash_step}

    early_sends = []  # the steps since that write whose messages left at once, and helped to cause the violation
    for arrived_in, sent_in in run.sending_steps.items():
        # `needed` has the steps without which the run would not have failed.
        is_relied_on = arrived_in in run.needed and run.actor(sent_in) == crash.node
        if is_relied_on and first_lost_step <= sent_in < crash_step and _sends_too_early(run.step(sent_in)):
            early_sends.append(sent_in)

    if early_sends:
        # Blame the step that both wrote the record and answered, if there is one, and otherwise the latest sender.
        replies_as_it_writes = first_lost_step in early_sends and _only_replies(run.step(first_lost_step))
        culprit = first_lost_step if replies_as_it_writes else max(early_sends)
        reason = "Its message is sent before {record} is on disk, and the crash in step {step} loses that record."
        yield Suspect(culprit, tr(reason, **placeholders), is_about_haste=True)
    elif crash.kept and first_lost_step:
        # The crash has saved some records. Blame a step that forced both the last saved one and the first lost one.
        last_kept_step = writing_steps[len(lost)]  # it wrote the newest record that has survived
        falls_between = last_kept_step == first_lost_step and Force(lost[0]) in run.step(first_lost_step).asked
        if falls_between and not _writes_again(run, crash.node, lost, after=crash_step):
            reason = "The crash in step {step} falls between its writes, so {record} is lost."
            yield Suspect(first_lost_step, tr(reason, **placeholders))


def _writes_again(run: Origins, node: Address, records: Sequence[object], after: int) -> bool:
    """Whether a node makes up for all these lost records later, as a follower does when it is synchronized again."""
    later_steps = [run.step(number) for number in run.numbers[after:] if run.actor(number) == node]
    return all(any(Force(record) in step.asked for step in later_steps) for record in records)


def _sends_too_early(step: WorldStep) -> bool:
    """Guess whether it is a mistake that the messages of this step left before the node's records were on disk.

    That can be right: a leader may propose an entry before it has written it, and a node need not wait for the record
    of a decision. So we suspect only three cases: a lazy write (`Append`) that records no decision, a message that is
    marked as not waiting for the disk (`eager`), and a step that forces a record and replies to its sender.
    """
    # `asked` has all effects of the step's rule, also those that wait for the disk.
    appends = any(isinstance(effect, Append) for effect in step.asked)
    decides = any(isinstance(effect, Decide) for effect in step.asked)
    forces = any(isinstance(effect, Force) for effect in step.asked)
    sends_eagerly = any(send.eager for send in sends(step))
    return (appends and not decides) or sends_eagerly or (forces and _only_replies(step))


def _only_replies(step: WorldStep) -> bool:
    """Whether a step answers the sender of its message, and sends nothing to anybody else."""
    receivers = {send.to for send in sends(step)}
    return isinstance(step.choice, Deliver) and receivers == {step.choice.sender}


# -- a field that no record brings back --------------------------------------------------------------------------------


def forgotten_field(run: Origins) -> Suspects:
    """Look for a field that should survive a restart but does not, although the crash has lost no record.

    Either the node never wrote the field to its journal, or its method `restore` does not read it back.
    """
    for restart_step in run.numbers:
        if not isinstance(run.step(restart_step).choice, Recover):
            continue
        me = run.actor(restart_step)
        crash_step, crash = _crash_before(run, restart_step)
        # `kept` is the number of unwritten records that still reached the disk.
        crash_loses_records = len(run.world_after(crash_step - 1).machines[me].unwritten) > crash.kept
        if crash_loses_records:
            continue  # this is a case for `lost_record`
        before_crash = run.fields_after(crash_step - 1, me)
        on_disk = run.disk_after(restart_step, me)
        for name, value in before_crash.items():
            after_restart = run.fields_after(restart_step, me)[name]
            has_survived = value in (on_disk.get(name), after_restart)
            if has_survived or not _is_meant_to_survive(run, name, value):
                continue
            # Give the node its old value back. If the run then no longer fails, forgetting that value was the cause.
            repaired_world = _with_field(run.world_after(restart_step), me, name, value)
            if not _fails_anyway(run, repaired_world, after=restart_step):
                yield from _blame_for_field(run, name, value, crash_step, restart_step)


def _crash_before(run: Origins, restart_step: int) -> tuple[int, Crash]:
    """Return the step number and the choice of the crash from which a node recovers in the step `restart_step`."""
    for number in run.earlier_steps_of(run.actor(restart_step), restart_step):
        choice = run.step(number).choice
        if isinstance(choice, Crash):
            return number, choice
    raise LookupError(restart_step)


def _blame_for_field(run: Origins, name: str, value: object, crash_step: int, restart_step: int) -> Suspects:
    """Suspect each step that changed a forgotten field without saving it, and then the restart itself."""
    me = run.actor(restart_step)
    placeholders = {"field": name, "step": restart_step, "value": written(value, run.service, Detail.FLAT)}
    for number in run.earlier_steps_of(me, crash_step):
        if name not in run.changed_fields(number):
            continue
        new_value = run.fields_after(number, me)[name]
        records = writes(run.step(number))
        # The step is a suspect if it wrote no record. If the value names a server, as a vote does, we can be more
        # exact: the step is a suspect, too, if that name occurs in none of its records.
        if not records or (new_value in run.servers and new_value not in repr(records)):
            reason = "It changes {field} without writing a record, so the restart in step {step} undoes the change."
            yield Suspect(number, tr(reason, **placeholders))
    reason = "Before the crash it had {field}={value}, and that value is not restored from its disk."
    yield Suspect(restart_step, tr(reason, **placeholders))


def _is_meant_to_survive(run: Origins, name: str, value: object) -> bool:
    """Guess whether the user wants the field `name` to survive a crash. `value` is one of its values.

    We assume so if some server would restore another value of it from its disk at the end of the run than at the start.
    We also assume so if it is a number, a string or a tuple, and every step that changes it writes a record. That says
    nothing about a field of an inner process, such as ``log.delivered``, because the record may be the outer one's.
    """
    end = len(run.steps)
    for server in run.servers:
        if not looks_same(run.disk_after(end, server).get(name), run.disk_after(0, server).get(name)):
            return True
    is_plain = isinstance(value, int | str | tuple) and not isinstance(value, Enum)
    changing_steps = (number for number in run.numbers if name in run.changed_fields(number))
    return is_plain and "." not in name and all(writes(run.step(number)) for number in changing_steps)


def _with_field(world: World, me: Address, name: str, value: object) -> World:
    """A copy of the world in which a field of one node has this value. The name may be a path like ``log.term``."""
    machine = world.machines[me]
    assert machine.node is not None
    node = machine.node.copy()
    path, _, field = name.rpartition(".")
    owner = attrgetter(path)(node.process) if path else node.process
    setattr(owner, field, value)
    return replace(world, machines={**world.machines, me: replace(machine, node=node)})
