"""Where a failure began: the steps that caused it, and what became of a log entry that was delivered and then lost.

Steps are known by their numbers, from 1. To *deliver* an entry is to hand it to the application as committed. This
module only states facts about a run, and `suspects` does the guessing.
"""

import re
from collections.abc import Sequence
from functools import cached_property
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Decide, Decision, Send, Service
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.state.freezing import looks_same
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import content_of
from consensus_lab.narrator.lines import fitting
from consensus_lab.narrator.runs import origin
from consensus_lab.narrator.values import written
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.server_logs import PLACES, Fields, all_fields, fields_on_disk, opened, parts_of
from consensus_lab.scenarios.causes import Causes, writes
from consensus_lab.sim import Deliver, Recover, World, WorldStep
from consensus_lab.sim.network import Envelope

COMMAND_WIDTH = 20
"""The most columns that a command may take in a sentence."""


class Announced(NamedTuple):
    """A decision of the run. It is announced later than it is made if it has to wait for the disk."""

    value: Any
    decided_in: int  # the step whose rule made the decision
    announced_in: int  # the step in which it left the node


def log_index_of(answer: object) -> int | None:
    """The log index that a decision names in its field `index` or `slot`. None if it is not about an entry of a log."""
    parts = parts_of(answer)
    for name in PLACES:  # "index" and "slot"
        index = parts.get(name)
        if type(index) is int:
            return index
    return None


def values_without_index(decision: object) -> list[Any]:
    """The values of a decision's fields, without its log index. For a delivered entry, the last is the command."""
    return [part for name, part in parts_of(decision).items() if name not in PLACES]


class Origins(Causes):
    """The facts of a run that may explain the violation at its end. The step number 0 stands for "no step"."""

    def __init__(self, start: World, steps: Sequence[WorldStep]) -> None:
        super().__init__(start, steps)
        self.servers = start.cast.servers
        self.cluster_of = start.cast.cluster_of  # the servers of a server's group, or else all servers
        self.service = start.cast.service or Service()
        self.numbers = range(1, len(steps) + 1)
        # The number of the step whose rule is responsible for the end of the run. That is the last step itself, unless
        # it only finishes a write or passes a reply on to a client. `origin` counts from 0.
        self.last_rule_step = origin(steps, len(steps) - 1) + 1 if steps else 0

    def step(self, number: int) -> WorldStep:
        return self.steps[number - 1]

    def causes_of(self, number: int) -> list[int]:
        """The numbers of all steps that led to this step, and its own number, in order."""
        return self.of(number)

    def actor(self, number: int) -> Address:
        """The node that acts in this step."""
        return str(self.step(number).choice.actor)

    def message_fields(self, number: int) -> dict[Any, Any]:
        """The fields of the message, timer or request that arrives in this step."""
        return parts_of(content_of(self.step(number).choice))

    def fields_after(self, number: int, node: Address) -> Fields:
        """The state that a node has in memory after this step. Empty if the node is down."""
        # `opened` replaces a helper object, such as a student's `log`, by its fields, such as `log.entries`.
        return opened(all_fields(self.world_after(number).processes.get(node)))

    def disk_after(self, number: int, node: Address) -> Fields:
        """The state with which a node would restart after this step."""
        return opened(fields_on_disk(self.world_after(number), node))

    def changed_fields(self, number: int) -> list[str]:
        """The names of the fields that this step changes."""
        node = self.actor(number)
        old = self.fields_after(number - 1, node)
        new = self.fields_after(number, node)
        return [name for name in new if name in old and not looks_same(old[name], new[name])]

    @cached_property
    def sending_steps(self) -> dict[int, int]:
        """Maps the number of each step in which a message arrives to the number of the step whose rule sent it.

        For example, ``{5: 2}`` says that the message of step 5 was sent in step 2. A message that no step has sent,
        such as one from the start of a node, has no entry.
        """
        sending_steps = {}
        for number in self.numbers:
            choice = self.step(number).choice
            if isinstance(choice, Deliver):
                sent_in = self._sending_step(choice.envelope(self.world_after(number - 1)))
                if sent_in:
                    sending_steps[number] = sent_in
        return sending_steps

    def _sending_step(self, envelope: Envelope) -> int:
        """The step whose rule asked to send this message. 0 if it was in flight from the start, or no rule sent it."""
        was_in_flight_at_start = envelope.serial <= self.start.serial
        if was_in_flight_at_start:
            return 0
        left_in = envelope.step + 1  # the step in which it left its node; an envelope counts steps from 0
        step = self.step(left_in)
        for effect in reversed((*step.freed, *step.asked)):
            if isinstance(effect, Send) and effect.message is envelope.message and effect.to == envelope.to:
                # If the message has waited for the disk, it left in a sync, and an earlier step asked for it.
                return self.step_that_asked_for(effect, left_in) if step.freed else left_in
        return 0

    @cached_property
    def announced(self) -> list[Announced]:
        """The decisions that have left their nodes, in that order."""
        announced = []
        for number, step in enumerate(self.steps, 1):
            # A decision leaves its node in the step whose rule asks for it, unless it is held until the disk has
            # written. Then it leaves in the later sync that frees it.
            held_ids = {id(effect) for effect in step.held}
            for effect in step.freed or step.asked:
                if isinstance(effect, Decide) and id(effect) not in held_ids:
                    decided_in = self.step_that_asked_for(effect, number) if step.freed else number
                    announced.append(Announced(effect.value, decided_in, number))
        return announced

    @cached_property
    def answers(self) -> list[Announced]:
        """The announced decisions on which the outside world relies, such as a Commit or a delivered log entry."""
        answers = []
        for decision in self.announced:
            node = self.actor(decision.decided_in)
            if self.service.is_answer(Decision(node, decision.value)):
                answers.append(decision)
        return answers

    @cached_property
    def conflict(self) -> tuple[Announced, Announced] | None:
        """The first two answers that differ, although they are for the same index of a log."""
        first_by_index: dict[tuple[type, int], Announced] = {}
        for answer in self.answers:
            index = log_index_of(answer.value)
            is_snapshot = "state" in parts_of(answer.value)
            if index is None or is_snapshot:
                continue
            first = first_by_index.setdefault((type(answer.value), index), answer)
            if first.value != answer.value:
                return first, answer
        return None

    @cached_property
    def needed(self) -> set[int]:
        """The steps without which the run would not have failed as it did.

        These are the causes of the last step, and the causes of the two conflicting answers, or else of all answers.
        """
        needed = set(self.causes_of(len(self.steps)))
        for answer in self.conflict or self.answers:
            needed.update(self.causes_of(answer.announced_in))
        return needed

    # -- the fate of an entry ------------------------------------------------------------------------------------------
    # In a conflict, `entry` is the one that was delivered first, and `rival` is the later one for the same index.
    # A rule delivers an entry in the step `decided_in`. If that must wait for the disk, `announced_in` is a later step.

    def has_entry(self, server: Address, entry: Announced, *, after: int, on_disk: bool = False) -> bool:
        """Whether a server has this log entry after the step with the number `after`.

        We look into its memory. With `on_disk`, or if the server is down, we look at its disk instead.
        """
        memory = {} if on_disk else self.fields_after(after, server)
        state = memory or self.disk_after(after, server)
        return self.service.holds(self.world_after(after), server, state, entry.value)

    def can_locate(self, entry: Announced) -> bool:
        """Whether we can find the entry in the log of the server that delivers it.

        If not, we do not understand how these servers store entries, and must not conclude that another one lacks it.
        """
        return self.has_entry(self.actor(entry.decided_in), entry, after=entry.decided_in)

    def servers_with_entry_on_disk(self, entry: Announced) -> list[Address]:
        """The servers that have the entry on disk when it is delivered."""
        return [
            server for server in self.servers if self.has_entry(server, entry, after=entry.announced_in, on_disk=True)
        ]

    def servers_with_entry_in_log(self, entry: Announced) -> list[Address]:
        """The servers that have the entry when it is delivered, even if only in memory."""
        return [server for server in self.servers if self.has_entry(server, entry, after=entry.announced_in)]

    @cached_property
    def involves_disks(self) -> bool:
        """Whether a node writes a record or restarts. A project's first stages need no disk, so it is not at fault."""
        return any(isinstance(step.choice, Recover) or writes(step) for step in self.steps)

    def leads(self, me: Address, *, after: int) -> bool:
        """Whether a node is up and believes that it leads, after the step with the number `after`."""
        processes = self.world_after(after).processes
        return me in processes and leads(processes[me])

    @cached_property
    def elections(self) -> list[int]:
        """The steps in which a server begins to lead."""
        elections = []
        for number in self.numbers:
            node = self.actor(number)
            if self.leads(node, after=number) and not self.leads(node, after=number - 1):
                elections.append(number)
        return elections

    def election_without(self, entry: Announced, rival: Announced) -> int:
        """The step that elected a leader without the committed `entry`, and so let `rival` replace it. 0 if none."""
        causes_of_rival = self.causes_of(rival.announced_in)
        causes_of_entry = self.causes_of(entry.announced_in)
        elections_without_entry = [
            election
            for election in self.elections
            if election in causes_of_rival and not self.has_entry(self.actor(election), entry, after=election)
        ]
        candidates = [election for election in elections_without_entry if election > entry.announced_in]
        if not candidates:
            # The rival's leader was elected before the delivery. Elections that led up to the entry itself do not
            # count, because the entry did not exist yet.
            candidates = [election for election in elections_without_entry if election not in causes_of_entry]
        if candidates and self.can_locate(entry):
            return candidates[-1]
        return 0

    def election_that_passes_over(self, entry: Announced, rival: Announced) -> int:
        """The step of `election_without`, if the entry existed by then. 0 otherwise.

        Every leader lacks the commands that come after its election, so a report does not point that out.
        """
        election = self.election_without(entry, rival)
        if not election or election > entry.decided_in:
            return election
        is_in_a_log = any(self.has_entry(server, entry, after=election) for server in self.servers)
        return election if is_in_a_log else 0

    def loss_of(self, entry: Announced) -> int:
        """The first step in which a server that had the entry on disk at its delivery loses it. 0 if there is none."""
        holders = self.servers_with_entry_on_disk(entry)
        for number in self.numbers[entry.announced_in :]:
            node = self.actor(number)
            if node in holders and not self.has_entry(node, entry, after=number):
                return number
        return 0

    @cached_property
    def vanished(self) -> Announced | None:
        """The first delivered entry that no server has at the end of the run, neither in memory nor on disk."""
        end = len(self.steps)
        seen_indexes = set()
        for answer in self.answers:
            index = log_index_of(answer.value)
            parts = parts_of(answer.value)
            # A protocol's own entry has no command by which we could find it, and a snapshot is no entry.
            if index is None or index in seen_indexes or "state" in parts or None in parts.values():
                continue
            seen_indexes.add(index)
            is_anywhere = any(
                self.has_entry(server, answer, after=end, on_disk=on_disk)
                for server in self.servers
                for on_disk in (False, True)
            )
            if not is_anywhere and self.can_locate(answer) and not self._may_be_in_a_snapshot(answer):
                return answer
        return None

    def _may_be_in_a_snapshot(self, entry: Announced) -> bool:
        """Whether a server may have kept the entry in a form that we cannot read, such as a snapshot in pieces."""
        command = values_without_index(entry.value)[-1]
        text = command.decode("latin-1") if isinstance(command, bytes) else str(command)
        pattern = re.compile(rf"(?<![A-Za-z0-9]){re.escape(text)}(?![A-Za-z0-9])")
        end = len(self.steps)
        states = [(self.fields_after(end, server), self.disk_after(end, server)) for server in self.servers]
        return not text.isascii() or pattern.search(repr(states)) is not None

    def loss_in_words(self) -> str:
        """Say which delivered entry has `vanished`. Empty if none has."""
        if self.vanished is None:
            return ""
        return tr(VANISHED, **self._sentence_values(self.vanished.decided_in, self.vanished))

    def fate_of_vanished(self) -> list[tuple[int, str]]:
        """Tell where the `vanished` entry was delivered, and where each server loses it, as `fate` does."""
        entry = self.vanished
        if entry is None:
            return []
        events = [(entry.decided_in, self._delivery_sentence(entry))]
        holders = self.servers_with_entry_on_disk(entry)
        for number in self.numbers[entry.announced_in :]:
            node = self.actor(number)
            if node in holders and not self.has_entry(node, entry, after=number):
                holders.remove(node)
                events.append((number, tr(LOSES, **self._sentence_values(number, entry))))
        return events

    def fate(self) -> list[tuple[int, str]]:
        """Tell what became of a log entry that was delivered, and later replaced by a rival entry at the same index.

        Return pairs of a step's number and a sentence. The sentences name both deliveries, the election of a leader
        that lacks the entry, and the first loss of the entry.
        """
        if not self.conflict:
            return []
        entry, rival = self.conflict
        events = [
            (entry.decided_in, self._delivery_sentence(entry)),
            (rival.decided_in, self._delivery_sentence(rival)),
        ]
        election = self.election_that_passes_over(entry, rival)
        if election:
            events.append((election, tr(ELECTED, **self._sentence_values(election, entry))))
        loss = self.loss_of(entry)
        if loss:
            is_overwritten = self.has_entry(self.actor(loss), rival, after=loss)
            values = self._sentence_values(loss, entry)
            events.append((loss, tr(OVERWRITES, **values) if is_overwritten else tr(LOSES, **values)))
        return sorted(events, key=lambda event: event[0])

    def _delivery_sentence(self, entry: Announced) -> str:
        """Say which server delivers an entry, and which servers have the entry at that moment."""
        values = self._sentence_values(entry.decided_in, entry)
        if not self.involves_disks and self.can_locate(entry):
            return tr(IN_LOGS, **values, nodes=Names(self.servers_with_entry_in_log(entry)))
        holders = self.servers_with_entry_on_disk(entry)
        if holders:
            return tr(ON_DISKS, **values, nodes=Names(holders))
        if self.can_locate(entry):
            return tr(ON_NO_DISK, **values)
        return tr(UNSEEN, **values)

    def _sentence_values(self, number: int, entry: Announced) -> dict[str, object]:
        """The values for the placeholders of a sentence about this step and this entry."""
        command = written(values_without_index(entry.value)[-1]).rstrip(".")  # a large command is padded with dots
        return {
            "step": number,
            "node": self.actor(number),
            "command": fitting([command], COMMAND_WIDTH),
            "index": log_index_of(entry.value),
        }


ON_DISKS = "In step {step}, {node} delivers {command} at index {index}. At that moment it is on disk at {nodes}."
IN_LOGS = "In step {step}, {node} delivers {command} at index {index}. At that moment it is in the log at {nodes}."
ON_NO_DISK = "In step {step}, {node} delivers {command} at index {index}. At that moment no disk could restore it."
UNSEEN = "In step {step}, {node} delivers {command} at index {index}. The report cannot find it in any log."
ELECTED = "In step {step}, {node} becomes the leader without {command} at index {index}."
OVERWRITES = "In step {step}, {node} overwrites {command} at index {index}."
VANISHED = "A delivered entry is lost: {node} delivered {command} at index {index}, but no server has it anymore."
LOSES = "In step {step}, {node} loses {command} at index {index}."
