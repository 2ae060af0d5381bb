"""Tells the steps of a project's run in plain words, for a picture.

The text of a counterexample has one line for each step, so it abbreviates. A picture can wrap its text, and so names
every field.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any

from consensus_lab.grading.pictures.demands import listed
from consensus_lab.grading.pictures.rows import abridged
from consensus_lab.kernel import Address, Append, Decide, Decision, Effect, Force, Note, Send, SetTimer
from consensus_lab.kernel.client import Reply, Request
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.notation import has_fields
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.events import happening
from consensus_lab.narrator.lines import fitting
from consensus_lab.narrator.origins import Origins, log_index_of, values_without_index
from consensus_lab.narrator.values import written
from consensus_lab.presentation.comparison import Action, action_in_words
from consensus_lab.presentation.server_logs import parts_of
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Crash, Deliver, Recover, Sync

MOST_ITEMS = 2
"""Of more items in a list, or more records or deliveries in a step, only the first and the last are told."""
LONGEST_COMMAND = 24
LONGEST_VALUE = 180


def command_text(command: object) -> str:
    """A command of a log. The dots that pad a large one are left out."""
    if not isinstance(command, bytes):
        return written(command)
    literal = repr(command.rstrip(b".").strip())
    text = fitting([literal[2:-1]], LONGEST_COMMAND) or literal  # The slice drops the b and the quotes.
    return f'"{text}"' if " " in text else text


def _ends_of(texts: Sequence[str]) -> list[str]:
    return [texts[0], "…", texts[-1]] if len(texts) > MOST_ITEMS else list(texts)


class StepWords:
    """The words for the values and the steps of one run. Steps are numbered from 1."""

    def __init__(self, run: Origins) -> None:
        self._run = run
        self._freed_ids = {id(effect) for step in run.steps for effect in step.freed}
        # If two entries are delivered at one index, these are the steps in which the first is passed over and lost.
        self._election_without_entry = run.election_that_passes_over(*run.conflict) if run.conflict else 0
        self._loss_of_entry = run.loss_of(run.conflict[0]) if run.conflict else 0

    def value(self, value: Any) -> str:
        """Write a message, a record or a field, with the names of its parts."""
        return fitting([self._in_full(value)], LONGEST_VALUE)

    def _in_full(self, value: Any) -> str:
        if isinstance(value, Request):  # A mistake is often that two requests are confused.
            values = {"operation": value.in_short, "number": value.number, "client": value.client}
            return tr("{operation} [request {number} of {client}]", **values)
        if isinstance(value, bytes):
            return command_text(value)
        if isinstance(value, Mapping):
            pairs = [f"{written(key)}: {self._in_full(item)}" for key, item in value.items()]
            return "{" + ", ".join(pairs) + "}"
        if type(value) in (list, tuple) and any(map(has_fields, value)):
            return f"[{', '.join(_ends_of([self._in_full(item) for item in value]))}]"
        if type(value) is tuple and any(type(item) is int for item in value):  # such as a student's (epoch, index)
            return f"({', '.join(map(self._in_full, value))})"
        has_own_words = self._run.service.say(value) != message_text(value)
        has_parts = has_fields(value) and "(" in written(value)  # A ballot, for example, is written as 1.s2.
        if isinstance(value, Reply) or (has_parts and not has_own_words):
            parts = [f"{name}={self._in_full(part)}" for name, part in _used_parts(value).items()]
            return f"{type(value).__name__}({', '.join(parts)})"
        return written(value, self._run.service)

    # -- a step as one sentence ----------------------------------------------------------------------------------------

    def sentence(self, number: int, *, with_sends: bool = False, is_suspect: bool = False) -> str:
        """Say what made a server act in this step, and what the server did apart from changing its fields.

        Its messages are named if it does nothing else, or `with_sends`. For the suspect, all effects are named.
        """
        step = self._run.step(number)
        deeds = self.deeds(number, with_timers=is_suspect, with_haste=is_suspect)
        if not with_sends and not is_suspect:
            if isinstance(step.choice, Recover) and not writes(step):
                return self.cause(number)
            deeds = [deed for deed in deeds if deed.kind != "sends"] or deeds
        clauses = [action_in_words(deed) for deed in abridged(deeds)]
        if step.rule == "no rule" and not isinstance(step.choice, Recover):
            clauses = [tr("has no rule for that")]
        elif is_suspect and not step.asked:
            clauses.append(tr("sends, writes and decides nothing"))
        if not clauses:
            return self.cause(number)
        node = self._run.actor(number)
        return tr("{happened}: {node} {deeds}", happened=self.cause(number), node=node, deeds=tr(", ").join(clauses))

    def cause(self, number: int) -> str:
        """Say what makes a server act in this step. A crash that loses nothing is told with the next step's restart."""
        choice = self._run.step(number).choice
        crash = self._run.step(number - 1).choice if number > 1 else None
        if isinstance(choice, Recover) and isinstance(crash, Crash) and crash.node == choice.node:
            unwritten = self._run.world_after(number - 2).machines[crash.node].unwritten
            if len(unwritten) <= crash.kept:
                return tr("{node} crashes (step {step}) and restarts", node=choice.node, step=number - 1)
        happened = happening(choice, self.value)
        sent_in = self._run.sending_steps.get(number, number)
        if any(sent_in < election < number for election in self._run.elections):  # The message may be out of date.
            return tr("{happened} (sent in step {step})", happened=happened, step=sent_in)
        return happened

    # -- what a step does ----------------------------------------------------------------------------------------------

    def deeds(self, number: int, *, with_timers: bool = False, with_haste: bool = False) -> list[Action]:
        """An action for each thing that the rule of this step does, in its order. A broadcast is one action.

        `with_haste` says of a message or a decision that it leaves before an earlier write has reached the disk.
        """
        actions = [Action("does", clause) for clause in self._change_of_role(number)]
        for kind, group in groupby(self._run.step(number).asked, key=type):
            effects: list[Any] = list(group)
            if kind is Send:
                actions += self._messages(number, effects, with_haste)
            elif kind is Decide:
                actions += self._decisions(number, effects, with_haste)
            elif kind in (Force, Append):
                actions.append(Action("does", self._write_clause(number, effects)))
            elif kind is Note:
                actions += [Action("does", tr('notes "{text}"', text=translated(note.text))) for note in effects]
            elif kind is SetTimer and with_timers:
                timers = tr(", ").join(self.value(effect.timer) for effect in effects)
                actions.append(Action("does", tr("sets the timer {timer}", timer=timers)))
        if self._run.conflict and number == self._loss_of_entry:
            actions.append(Action("does", tr("no longer has {command}", command=self._disputed_command())))
        return actions

    def _change_of_role(self, number: int) -> Iterator[str]:
        run = self._run
        me = run.actor(number)
        if number == self._election_without_entry:
            yield tr("becomes the leader without having {command}", command=self._disputed_command())
        elif run.leads(me, after=number) and not run.leads(me, after=number - 1):
            yield tr("becomes the leader")
        elif run.leads(me, after=number - 1) and not run.leads(me, after=number):
            yield tr("stops being the leader")

    def _disputed_command(self) -> str:
        assert self._run.conflict is not None
        entry, _rival = self._run.conflict
        return command_text(values_without_index(entry.value)[-1])

    def _messages(self, number: int, sends: Sequence[Send], with_haste: bool) -> Iterator[Action]:
        receivers: dict[str, list[Address]] = {}
        for send in sends:
            text = self._with_timing(number, send, self._payload(number, send.message), with_haste)
            receivers.setdefault(text, []).append(send.to)
        for text, nodes in receivers.items():
            yield Action("sends", text, listed(nodes))

    def _decisions(self, number: int, decisions: Sequence[Decide], with_haste: bool) -> Iterator[Action]:
        """Yield one action for these decisions. Those that concern nobody, such as that of a restart, get none."""
        me = self._run.actor(number)
        clauses = []
        for decision in decisions:
            value = decision.value
            index = log_index_of(value)
            is_entry = index is not None and "state" not in parts_of(value) and bool(values_without_index(value))
            if is_entry:
                command = command_text(values_without_index(value)[-1])
                clause = tr("delivers {command} at index {index}", command=command, index=index)
                clauses.append(self._with_copies(number, value, clause))
            elif self._run.service.is_answer(Decision(me, value)):
                clauses.append(tr("decides {value}", value=written(value, self._run.service)))
        if clauses:
            yield Action("does", self._with_timing(number, decisions[0], tr(", ").join(_ends_of(clauses)), with_haste))

    def _with_copies(self, number: int, value: object, delivery: str) -> str:
        """Add to the delivery of a disputed entry which servers have that entry on disk."""
        if not self._run.involves_disks:
            return delivery
        for entry in self._run.conflict or ():
            if (entry.decided_in, entry.value) == (number, value) and self._run.can_locate(entry):
                holders = self._run.servers_with_entry_on_disk(entry)
                if not holders:
                    return tr("{delivery} (no disk could restore it)", delivery=delivery)
                return tr("{delivery} (it is on disk at {nodes})", delivery=delivery, nodes=", ".join(holders))
        return delivery

    def _payload(self, number: int, value: object) -> str:
        """A server often saves or passes on the very message that it receives, which need not be written twice."""
        choice = self._run.step(number).choice
        if isinstance(choice, Deliver) and value == choice.message:
            return tr("this {kind}", kind=type(value).__name__)
        return self.value(value)

    def _write_clause(self, number: int, effects: Sequence[Force | Append]) -> str:
        records = tr(", ").join(_ends_of([self._payload(number, effect.record) for effect in effects]))
        if isinstance(effects[0], Append):
            return tr("appends {record} without forcing it to disk", record=records)
        if self._reaches_the_disk(number):
            return tr("saves {record} to disk", record=records)
        return tr("asks its disk to save {record}", record=records)

    def _reaches_the_disk(self, number: int) -> bool:
        """Whether the disk finishes the writes of this step before its server crashes, or the run ends."""
        me = self._run.actor(number)
        for step in self._run.steps[number - 1 :]:
            if isinstance(step.choice, Crash) and step.choice.node == me:
                return False
            if isinstance(step.choice, Sync) and step.choice.node == me and not step.world.machines[me].unwritten:
                return True
        return False

    def _with_timing(self, number: int, effect: Effect, text: str, with_haste: bool) -> str:
        """Add that a message or a decision never leaves its server in this run, or that it overtakes a record."""
        step = self._run.step(number)
        if any(held is effect for held in step.held):
            is_freed = id(effect) in self._freed_ids
            return text if is_freed else tr("{deed} (this is still waiting for the disk)", deed=text)
        if with_haste and step.world.machines[self._run.actor(number)].unwritten:
            return tr("{deed} (without waiting for the disk)", deed=text)
        return text


def _used_parts(record: object) -> dict[Any, Any]:
    """The fields of a record by name, without those that are empty by default and have been left so."""
    kind = type(record)
    dataclass_fields = getattr(kind, "__dataclass_fields__", {})
    defaults = getattr(kind, "_field_defaults", {name: field.default for name, field in dataclass_fields.items()})
    return {name: part for name, part in parts_of(record).items() if not part == defaults.get(name) == ()}
