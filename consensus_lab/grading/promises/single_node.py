"""One node with a student's rule, for a requirement that plays all other nodes.

Whole runs reach few of the situations that a rule must handle, such as a tenth server, or an old vote that arrives just
after a new ballot. Here a requirement sends such messages itself, and looks at what the node does::

    def votes_once(trial):
        s1 = SingleNode(trial, cast(pick(trial, (3, 2, 5)), server=trial.kind), "s1")
        turn = s1.hears("s2", RequestVote())
        s1.must(turn.receivers(Vote()) == {"s2"}, tr("The first server that asks must get the vote."))

Here `trial.kind` is the student's class, and `pick` draws one of the options, in this case the number of servers.

The node gets its state from messages, as in a run, so a rule may keep whatever it likes between its calls. If the case
fails, the same steps are played with stand-ins for the other nodes, and the screen opens that run.

Messages, records, timers and processes have the type `Any` here, because each protocol defines its own classes.
"""

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, fields, is_dataclass
from enum import Enum
from functools import singledispatch
from itertools import groupby
from operator import attrgetter
from types import FrameType
from typing import Any, NamedTuple

from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.deeds import Deed, deeds_of, does_all_that_is_due, extras_among
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address, Cast, Context, Recovered, Start
from consensus_lab.kernel.context import Append, CancelTimer, Decide, Effect, Force, Send, SetTimer
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined, text_of
from consensus_lab.plugins.stand_ins import with_stand_ins

MOST_TOLD = 6
"""A sentence names at most this many of the things that a node did in one step."""
# A list in a sentence is abbreviated if it has both more items and more characters than these limits.
MOST_ITEMS = 4
LONGEST_LIST = 100
LONGEST_VALUE = 40
"""The first sentence about a mistake spells out no value with more characters. The picture has room for it."""


class Output(NamedTuple):
    """A message that the node sends, or a decision that it announces."""

    to: Address  # empty for a decision
    message: Any  # or the decided value
    disk: tuple[Any, ...]  # the records that are sure to be on disk when it leaves the node
    eager: bool = False  # whether it was sent without waiting for the disk

    @property
    def is_decision(self) -> bool:
        return not self.to


@dataclass
class Reaction:
    """What a node did in one step."""

    left: list[Output] = field(default_factory=list)  # the messages and decisions that have left the node
    written: list[Any] = field(default_factory=list)  # the records that it has forced or appended
    forced: int = 0  # how many of those records were forced, which means that later messages wait for the disk
    timers: list[Any] = field(default_factory=list)  # the timers that it has set
    effects: Sequence[Effect] = ()

    @property
    def decided(self) -> list[Any]:
        """The values that the node has decided, in order."""
        return [output.message for output in self.left if output.is_decision]

    def sent(self, *kinds: type, to: Address = "") -> list[Any]:
        """Return the sent messages in order. They can be limited to some classes, and to one receiver."""
        messages = []
        for output in self.left:
            if output.is_decision:
                continue
            has_wanted_receiver = to in ("", output.to)
            has_wanted_class = not kinds or isinstance(output.message, kinds)
            if has_wanted_receiver and has_wanted_class:
                messages.append(output.message)
        return messages

    def receivers(self, message: Any) -> set[Address]:
        """Return the nodes to which this message was sent."""
        return {output.to for output in self.left if not output.is_decision and output.message == message}

    def disks(self, message: Any) -> list[tuple[Any, ...]]:
        """For each time that this message or decision leaves, return the records that would survive a crash then.

        The disk with the fewest records comes first.
        """
        disks = [output.disk for output in self.left if output.message == message]  # `left` has what has left the node
        return sorted(disks, key=len)

    def waits(self, message: Any, record: Any) -> bool:
        """Whether this message or decision leaves only after the record is on disk."""
        return all(record in disk for disk in self.disks(message))

    def __str__(self) -> str:
        """Describe the step, as in "wrote Voted(s2); sent Vote() to s2".

        The actions keep their order, because a message that is sent before a write does not wait for it.
        """
        actions = []
        decided = self.decided
        lists_each_decision = len(decided) <= 2
        for _, group in groupby(self.effects, key=_broadcast_key):
            effects = list(group)
            match effects:
                case [Send(_, message), *_]:
                    receivers = [str(effect.to) for effect in effects if isinstance(effect, Send)]
                    actions.append(tr("sent {message} to {nodes}", message=short(message), nodes=", ".join(receivers)))
                case [Append(record)] if self.sent() and not self.forced:
                    actions.append(tr("wrote {record} without forcing it", record=short(record)))
                case [Force(record) | Append(record)]:
                    actions.append(tr("wrote {record}", record=short(record)))
                case [Decide(value)] if lists_each_decision:
                    actions.append(tr("decided {value}", value=short(value)))
        if not lists_each_decision:
            last_value = short(decided[-1])
            actions.append(tr("decided {count} values, the last of them {value}", count=len(decided), value=last_value))

        if not actions:
            return tr("sent, wrote and decided nothing")
        if len(actions) > MOST_TOLD:  # too many for one sentence
            actions = [*actions[:MOST_TOLD], "…"]
        return tr("; ").join(actions)


def _broadcast_key(effect: Effect) -> tuple[type, object]:
    """Return a key that is equal for sends of the same message, and differs between other effects."""
    if isinstance(effect, Send):
        return type(effect), effect.message
    return type(effect), id(effect)


def _extra_in_words(turn: Reaction, demands: Sequence[due.Demand]) -> str:
    """If a step does all that is demanded, and something more, name the first extra deed. Otherwise return ""."""
    deeds = deeds_of(turn.effects)
    extras = extras_among(deeds, demands)
    if not extras or not does_all_that_is_due(deeds, demands):
        return ""
    deed, _, is_repeat = extras[0]
    value = _named(deed.value)
    if deed.kind == "sends":
        nodes = ", ".join(dict.fromkeys(extra.to for extra in extras if extra.deed is deed))
        if is_repeat:
            return tr("Your node sent {message} to {nodes} more than once.", message=value, nodes=nodes)
        return tr("Your node should not also have sent {message} to {nodes}.", message=value, nodes=nodes)
    if deed.kind == "writes":
        if is_repeat:
            return tr("Your node wrote {record} more than once.", record=value)
        return tr("Your node should not also have written {record}.", record=value)
    if is_repeat:
        return tr("Your node decided {value} more than once.", value=value)
    return tr("Your node should not also have decided {value}.", value=value)


def _mistake_in_words(turn: Reaction, demands: Sequence[due.Demand]) -> str:
    """Say in one sentence which demand a step has not met. Empty if the demands name no deed that is at fault."""
    deeds = deeds_of(turn.effects)
    extra_deeds = [extra.deed for extra in extras_among(deeds, demands)]
    for demand in demands:
        if demand.kind not in ("sends", "decides", "writes"):
            continue
        of_this_kind = [deed for deed in deeds if deed.kind == demand.kind]
        matching = [deed for deed in of_this_kind if due.matches(demand.what, deed.value)]
        if demand.mode == "never" and matching:
            return _forbidden_in_words(matching[0])
        reached = {node for deed in matching for node in deed.to}
        left_out = [node for node in demand.detail or () if node not in reached]
        is_missing = bool(left_out) if demand.kind == "sends" else not matching
        if demand.mode != "must" or not is_missing:
            continue
        if reached and reached.isdisjoint(_receivers_in(demands)):
            nodes = {"found": ", ".join(sorted(reached)), "expected": ", ".join(left_out)}
            return tr(
                "Your node sent {message} to {found} instead of {expected}.", message=_named(demand.what), **nodes
            )
        for deed in of_this_kind:
            is_alike = type(deed.value) is _class_of(demand.what) or deed in extra_deeds
            has_same_receiver = demand.kind != "sends" or not set(deed.to).isdisjoint(left_out)
            if is_alike and has_same_receiver and not _is_wanted(deed, demands):
                return _substitute_in_words(deed.kind, deed.value, demand.what)
        return _omission_in_words(demand, left_out)
    return ""


def _receivers_in(demands: Sequence[due.Demand]) -> set[Address]:
    return {node for demand in demands if demand.kind == "sends" for node in demand.detail or ()}


def _class_of(pattern: object) -> type:
    return pattern.kind if isinstance(pattern, due.Like) else type(pattern)


def _named(value: object) -> str:
    """Write a value or a pattern for the sentence about a mistake. Of a long one, only the class is named."""
    text = pattern_in_words(value) or short(value)
    is_too_long = len(text) > LONGEST_VALUE and is_dataclass(_class_of(value))
    return _class_of(value).__name__ if is_too_long else text


def are_brief(*values: object) -> bool:
    """Whether the sentence about a mistake may spell out these values."""
    return all(len(short(value)) <= LONGEST_VALUE for value in values)


def speech_of(message: object) -> str:
    """What a message means in plain words, if its class says so."""
    return text_of(getattr(type(message), "speech", None), message) or ""


def _is_wanted(deed: Deed, demands: Sequence[due.Demand]) -> bool:
    return any(demand.mode in ("must", "may") and due.matches(demand.what, deed.value) for demand in demands)


def _forbidden_in_words(deed: Deed) -> str:
    value = _named(deed.value)
    if deed.kind == "sends":
        return tr("Your node should not have sent {message} to {nodes}.", message=value, nodes=", ".join(deed.to))
    if deed.kind == "writes":
        return tr("Your node should not have written {record}.", record=value)
    return tr("Your node should not have decided {value}.", value=value)


def _substitute_in_words(kind: due.DemandKind, found: Any, wanted: Any) -> str:
    """Contrast a message, a record or a decision with the one that is `wanted`, in as few words as tell them apart."""
    found_text = _named(found)
    wanted_text = _named(wanted)
    is_long_record = kind == "writes" and is_dataclass(wanted) and len(fields(wanted)) > 2
    is_spelled_out = are_brief(found, wanted) and not isinstance(wanted, due.Like) and not is_long_record
    if not is_spelled_out and type(found) is _class_of(wanted):
        speeches = {"found": speech_of(found).rstrip(".。"), "expected": speech_of(wanted).rstrip(".。")}
        if kind == "sends" and all(speeches.values()) and speeches["found"] != speeches["expected"]:
            return tr('Your node said "{found}" instead of "{expected}".', **speeches)
        if difference := _wrong_field_in_words(found, wanted):
            return difference
    if found_text == wanted_text:  # They differ in something that their texts leave out.
        return tr("Your node's {kind} has the wrong contents.", kind=type(found).__name__)
    if kind == "sends":
        return tr("Your node sent {message} instead of {due}.", message=found_text, due=wanted_text)
    if kind == "writes":
        return tr("Your node wrote {found} instead of {expected}.", found=found_text, expected=wanted_text)
    return tr("Your node decided {found} instead of {expected}.", found=found_text, expected=wanted_text)


def _wrong_field_in_words(found: Any, wanted: Any) -> str:
    """Name the first field in which two values of one class differ. Empty if the class has no fields."""
    wanted_values: Mapping[str, object] = {}
    if isinstance(wanted, due.Like):
        wanted_values = wanted.values
    elif is_dataclass(wanted):
        wanted_values = {part.name: getattr(wanted, part.name) for part in fields(wanted)}
    for name, expected in wanted_values.items():
        actual = getattr(found, name)
        if actual == expected:
            continue
        values = {"kind": type(found).__name__, "name": name, "found": short(actual), "expected": short(expected)}
        if are_brief(actual, expected) and values["found"] != values["expected"]:
            return tr("Your node's {kind} has {name}={found} instead of {expected}.", **values)
        return tr("Your node's {kind} has the wrong value in its field {name}.", **values)
    return ""


def _omission_in_words(demand: due.Demand, receivers: Sequence[Address]) -> str:
    value = _named(demand.what)
    if demand.kind == "sends":
        return tr("Your node did not send {message} to {nodes}.", message=value, nodes=", ".join(receivers))
    if demand.kind == "writes":
        return tr("Your node did not write {record}.", record=value)
    return tr("Your node did not decide {value}.", value=value)


def _wrong_state_in_words(name: str, actual: Any, expected: Any) -> str:
    """Say what is wrong with a field of the node. Of a dict, only the first wrong entry is named."""
    if isinstance(actual, dict) and isinstance(expected, dict):
        for key in [*expected, *actual]:
            entry = {"key": short(key), "name": name}
            if key not in actual:
                return tr("Your node has no entry for {key} in self.{name}.", **entry)
            if key not in expected:
                return tr("Your node should have no entry for {key} in self.{name}.", **entry)
            if actual[key] == expected[key]:
                continue
            if not are_brief(actual[key], expected[key]):
                return tr("Your node has the wrong entry for {key} in self.{name}.", **entry)
            wrong = "Your node has {found} for {key} in self.{name}, where it should have {expected}."
            return tr(wrong, found=short(actual[key]), expected=short(expected[key]), **entry)
    if not are_brief(actual, expected):
        return tr("Your node has the wrong value in self.{name}.", name=name)
    values = {"name": name, "found": short(actual), "expected": short(expected)}
    return tr("Your node has {found} in self.{name}, where it should have {expected}.", **values)


class SingleNode:
    """The node `me` of a cast, which starts with the `given` fields.

    The cast is the set of all nodes, but only `me` runs. A property-based test plays the others: it sends messages,
    fires timers, and checks what the node does. `trial` is the current case of that test.

    The node's disk normally writes forced records after each step. A `slow` disk writes them only before a crash, so a
    later step meets records that are forced but not yet written.

    With `trial=None`, the node describes no steps and fails no checks. That is for a second node to compare with.
    """

    def __init__(self, trial: Trial | None, cast: Cast, me: Address, *, slow: bool = False, **given: Any) -> None:
        self._cast = with_stand_ins(cast, me, given)  # The other nodes become dummies that send what they are told.
        self.me = me
        self.others = [address for address in self._cast.addresses if address != me]
        self.process: Any = self._cast.fresh(me)
        self.timers: dict[Any, float] = {}  # the running timers, each with the upper end of its range in seconds
        self.to_itself: list[Any] = []  # the messages that the node has sent to itself, and not received yet
        self.turn = Reaction()  # what the node did in its last step

        self.journal: list[Any] = []  # the records that the node has written, including those not yet on disk
        self._has_slow_disk = slow
        self._forced_length = 0  # the length of the journal up to its last forced record
        self._synced_length = 0  # the number of records that are on disk

        self.wording: Callable[[Any, Address], str] = sending  # describes the arrival of a message from a sender
        self.message_text: Callable[[Any], str] = short  # writes a message that arrives, for the picture of a failure
        self.setting = ""  # what that picture says about the case, if the words of `trial.given` do not suit
        self.has_fired = False  # whether the last step was that of a timer
        self.describes_steps = True
        self._trial = trial
        # The lines of a script that repeats this case, such as ("deliver s2 -> s1", message) or ("crash s1", None).
        self._script: list[tuple[str, Any]] = []
        if trial is not None:
            trial.show(self._replay_script)  # If the case fails, the student can then step through it.
            trial.clock = lambda: len(self._script)

        self._take_step(me, Start())

    # -- what happens to the node --------------------------------------------------------------------------------------

    def hears(self, sender: Address, message: Any) -> Reaction:
        """Deliver a message to the node, and return what it does. A message from itself must be in `to_itself`.

        The delivery is also added to the script with which a failing case is replayed in the full simulator.
        """
        if sender == self.me:
            self.to_itself.remove(message)
        elif sender == CLIENT:
            self._script.append((f"submit {self.me}", message))
        else:
            self._script.append((f"submit {sender}", message))  # this makes the dummy sender send the message
        if sender != CLIENT:
            self._script.append((f"deliver {sender} -> {self.me}", message))

        trial = self._trial
        if trial is not None and self.describes_steps:
            # Most cases pass, so `Short` builds the step's text only if this one fails.
            trial.step(Short(message, lambda message: self.wording(message, sender)))
        return self._take_step(sender, message)

    def hears_itself(self) -> None:
        """Deliver all messages that the node has sent to itself so far."""
        for message in list(self.to_itself):
            self.hears(self.me, message)

    def fires(self, timer: Any, why: str = "") -> Reaction:
        """Fire a timer. If it is not running, the case fails, and `why` says why it should be."""
        if timer not in self.timers:
            # `runs` requires that the timer is running, and so fails the case with an explanation.
            self.runs(timer, seconds=None, why=why or tr("Without this timer it waits forever if no message arrives."))
        del self.timers[timer]
        self._script.append((f"fire {self.me}", timer))

        trial = self._trial
        if trial is not None and self.describes_steps:
            trial.step("the timer {timer} fires", timer=Short(timer))
        return self._take_step(self.me, timer, is_timer=True)

    def restarts(self) -> Reaction:
        """Crash and recover. The disk keeps every record that was forced."""
        self._sync()
        del self.journal[self._synced_length :]
        self._script.append((f"crash {self.me}", None))
        self._script.append((f"recover {self.me}", None))

        trial = self._trial
        if trial is not None and self.describes_steps:
            trial.step("{node} crashes and restarts", node=self.me)
        self.process = self.restored(self.journal)
        self.timers = {}
        return self._take_step(self.me, Recovered())

    @contextmanager
    def quietly(self) -> Iterator[None]:
        """Take steps that only prepare the case. The saved run has them, but the failure's message leaves them out."""
        described_steps = self.describes_steps
        self.describes_steps = False
        try:
            yield
        finally:
            self.describes_steps = described_steps

    # -- what must be true ---------------------------------------------------------------------------------------------

    def must(self, holds: object, why: str, *demands: due.Demand, plainly: str = "") -> None:
        """Fail unless this holds. The message names the mistake, says `why` that is wrong, and tells the last step.

        The `demands` say what the step must do instead, for the picture of the failure; see the module `due`.
        The mistake is the first demand that is not met, unless you say it `plainly`. That sentence must be true
        whenever the check fails.
        """
        trial = self._trial
        if holds or trial is None:
            return
        mistake = plainly or _mistake_in_words(self.turn, demands)
        extra = "" if mistake else _extra_in_words(self.turn, demands)
        if extra:  # `why` explains the deeds that are due, and the node has done all of those.
            trial.fail_plainly(extra, "", *demands, evidence=self._last_step_in_words())
        if not mistake:
            trial.fail_plainly(joined([why, self._last_step_in_words()]), "", *demands)
        trial.fail_plainly(mistake, why, *demands, evidence=self._last_step_in_words())

    def _last_step_in_words(self) -> str:
        return tr("In this step, {node} {did}.", node=self.me, did=self.turn)

    def must_save(self, record: Any, why: str, *, before: Any = None) -> None:
        """Fail unless this record is on disk when the message `before` leaves, or else after the step.

        `why` says why the record must not come later. A wrong record and a missing one get sentences of their own.
        """
        is_in_time = record in self.disk if before is None else self.turn.waits(before, record)
        if is_in_time:
            return
        on_disk = due.on_disk(record, before)
        if record in self.journal:
            self.must(False, why, on_disk, plainly=self._haste_in_words(tr("its record"), before))
        elif any(type(written) is type(record) for written in self.turn.written):
            self.must(False, "", due.writes(record))
        else:
            mistake = tr("Your node did not write {record} to disk.", record=_named(record))
            self.must(False, why, due.writes(record), on_disk, plainly=mistake)

    def _haste_in_words(self, what: str, message: Any) -> str:
        """Say that something was not on disk when this message or decision left, or else after the step."""
        if message is None:
            return tr("Your node did not force {what} to disk.", what=what)
        outputs = [output for output in self.turn.left if output.message == message]
        earliest = min(outputs, key=lambda output: len(output.disk))
        if earliest.is_decision:
            return tr("Your node decided {value} before it had {what} on disk.", value=short(message), what=what)
        kind = type(message).__name__
        if not self.turn.written and len(earliest.disk) == len(self.journal):
            return tr("Your node sent {kind} without writing {what} to disk at all.", kind=kind, what=what)
        if self.turn.written and not self.turn.forced:
            sentence = "Your node appended a record without forcing it, and sent {kind} before it had {what} on disk."
            return tr(sentence, kind=kind, what=what)
        return tr("Your node sent {kind} before it had {what} on disk.", kind=kind, what=what)

    def must_restore(self, values: Mapping[str, Any], what: str, why: str, *, before: Any = None) -> None:
        """Fail unless a crash keeps these values of fields: when the message `before` leaves, or else after the step.

        This is `must_save` for an exercise that accepts any records. `what` names the values in words, such as "its
        vote", and a field's name may have dots. `why` says why the records must not come later.
        """
        disks = [self.forced_records] if before is None else self.turn.disks(before)
        if not disks:
            return  # The message was not sent.
        restarted = self.restored(disks[0])  # A crash with the fewest records is the worst case.
        lost = [name for name, value in values.items() if attrgetter(name)(restarted) != value]
        if not lost:
            return
        # If the disk already has all that the node has written, then no change of the order can help.
        has_whole_journal = len(disks[0]) == len(self.journal)
        if not has_whole_journal or not self.turn.written:
            self.must(False, why, due.on_disk(due.Words(what), before), plainly=self._haste_in_words(what, before))
            return
        name = lost[0]
        wrong = tr(
            "It writes in time, but not the right values: after a crash, self.{name} would be {found} instead of "
            "{expected}.",
            name=name,
            found=short(attrgetter(name)(restarted)),
            expected=short(values[name]),
        )
        must = tr(
            "saves {what}, so that self.{name} is {expected} after a crash",
            what=what,
            name=name,
            expected=short(values[name]),
        )
        mistake = tr("Your node would restart in the wrong state.")
        self.must(False, wrong, due.does(must), due.blames("writes"), plainly=mistake)

    def has(self, name: str, expected: Any, why: str, *, plainly: str = "") -> None:
        """Fail unless the process's field of this name has the expected value."""
        actual = getattr(self.process, name)
        trial = self._trial
        if actual == expected or trial is None:
            return
        mistake = plainly or _wrong_state_in_words(name, actual, expected)
        has_values = not plainly and are_brief(actual, expected)
        evidence = "" if has_values else _state_in_full(name, actual, expected)
        trial.fail_plainly(mistake, why, due.has(name, expected), evidence=evidence)

    def still_is(self, before: Any, why: str) -> None:
        """Fail unless every field is as in this earlier clone. A student's additional attributes are not compared."""
        for process_field in fields(before):
            self.has(process_field.name, getattr(before, process_field.name), why)

    def asked(self, rule: str, *arguments: Any) -> Any:
        """Call a rule that must only compute an answer, and return that answer. Fail if the rule changes any field."""
        before = self.process.clone()
        answer = getattr(self.process, rule)(*arguments)
        self.still_is(before, tr("This rule may only reply. The state is changed by other rules, which depend on it."))
        return answer

    def runs(self, timer: Any, seconds: float | None, why: str) -> None:
        """Fail unless this timer is running, and was set to this many seconds. With None, any duration is accepted."""
        actual_seconds = self.timers.get(timer)
        trial = self._trial
        is_right = actual_seconds is not None and seconds in (None, actual_seconds)
        if trial is None or is_right:
            return
        values = {"timer": short(timer), "found": actual_seconds, "due": seconds}
        other_timers = ", ".join(short(other) for other in self.turn.timers if other in self.timers)
        if actual_seconds is not None and timer in self.turn.timers:
            mistake = tr("Your node set the timer {timer} to {found:g} s instead of {due:g} s.", **values)
        elif actual_seconds is not None:  # It is still running from an earlier step.
            mistake = tr("Your node did not restart the timer {timer} with {due:g} s.", **values)
        elif CancelTimer(timer) in self.turn.effects:
            mistake = tr("Your node canceled the timer {timer}.", **values)
        elif other_timers:
            mistake = tr("Your node set the timer {others}, but not {timer}.", others=other_timers, **values)
        else:
            mistake = tr("Your node did not set the timer {timer}.", **values)
        trial.fail_plainly(mistake, why, due.runs(timer, seconds))

    @property
    def disk(self) -> list[Any]:
        """The records that would survive a crash at this moment."""
        return self.journal[: self._synced_length]

    @property
    def forced_records(self) -> tuple[Any, ...]:
        """The records that are sure to be on disk once all forced writes have finished."""
        return self._disk(waits=True)

    def restored(self, disk: Iterable[Any]) -> Any:
        """Return the process as it would come back from a crash with these records."""
        process = self._cast.fresh(self.me)
        for record in disk:
            process.restore(record)
        return process

    # -- one step ------------------------------------------------------------------------------------------------------

    def _take_step(self, sender: Address, message: Any, *, is_timer: bool = False) -> Reaction:
        """Let the process handle a message or a timer, and carry out the effects that it asks for."""
        ctx = Context(self.me, sender)
        self.has_fired = is_timer
        if self._trial is not None and self._trial.on_step is not None:
            self._trial.on_step(self, message, ctx)
        else:
            self.process.receive(message, ctx)
        self.turn = Reaction(effects=ctx.effects)
        for effect in ctx.effects:
            self._perform(effect)
        for output in self.turn.left:
            if not output.is_decision and output.to not in (CLIENT, self.me, *self.others):
                mistake = tr("Your node sent a message to {address}, which is not a node here.", address=output.to)
                self.must(
                    False, self._explain_unknown_address(output), due.blames("sends", output.message), plainly=mistake
                )
        if not self._has_slow_disk:
            self._sync()
        if self._trial is not None and self._trial.after_step is not None:
            self._trial.after_step(self)
        return self.turn

    def _explain_unknown_address(self, output: Output) -> str:
        """Say which addresses exist, or that the message is one of them."""
        if output.message in self.others:
            return tr("The arguments are swapped: the address comes first, and then the message.")
        # The student has probably written a name as a literal. So show the fields that hold real names, if any do.
        address_fields = []
        for name, value in vars(self.process).items():
            if value in self.others:
                address_fields.append(f"self.{name} = {value}")
        nodes = ", ".join(address_fields or self.others)
        return tr("Names differ from case to case, and this one has {nodes}.", nodes=nodes)

    def _perform(self, effect: Effect) -> None:
        """Apply one effect to the journal and the timers, and note it in the current turn."""
        match effect:
            case Force(record) | Append(record):
                self.journal.append(record)
                self.turn.written.append(record)
                if isinstance(effect, Force):
                    self.turn.forced += 1
                    self._forced_length = len(self.journal)
            case Send(to, message, eager):  # an eager message does not wait for the disk
                self.turn.left.append(Output(str(to), message, self._disk(waits=not eager), eager))
                if to == self.me:
                    self.to_itself.append(message)
            case Decide(value):
                self.turn.left.append(Output(to="", message=value, disk=self._disk(waits=True)))
            case SetTimer(timer, _, longest_seconds):
                self.timers[timer] = longest_seconds
                self.turn.timers.append(timer)
            case CancelTimer(timer):
                self.timers.pop(timer, None)

    def _disk(self, *, waits: bool) -> tuple[Any, ...]:
        """Return the records that are sure to be on disk when a message leaves, if it `waits` for forced records."""
        length = self._synced_length
        if waits:
            length = max(length, self._forced_length)
        return tuple(self.journal[:length])

    def _sync(self) -> None:
        """If a forced record is waiting, write the whole journal to disk. Appended records alone cause no write."""
        if self._forced_length > self._synced_length:
            self._synced_length = len(self.journal)
            self._script.append((f"sync {self.me}", None))

    def _replay_script(self) -> tuple[Cast, str]:
        """Return the nodes and the script with which the full simulator can replay this case."""
        lines = []
        for command, argument in self._script:
            lines.append(command if argument is None else f"{command} {render(argument)}")
        return self._cast, "\n".join(lines)


def _state_in_full(name: str, actual: Any, expected: Any) -> str:
    """Give the value of a field, and the right one. Of two dicts that partly agree, give only the items that differ."""
    right_keys = _keys_of_equal_items(actual, expected)
    if not right_keys:
        whole = "Afterward self.{name} is {found}, but it should be {expected}."
        return tr(whole, name=name, found=short(actual), expected=short(expected))
    found = short(_without_keys(actual, right_keys))
    wanted = short(_without_keys(expected, right_keys))
    in_part = "Afterward self.{name} has {found}, but it should have {expected}. Its other items are correct."
    return tr(in_part, name=name, found=found, expected=wanted)


def _keys_of_equal_items(first: object, second: object) -> set[Any]:
    """Return the keys under which two dicts have equal values. If either is not a dict, there are none."""
    if not isinstance(first, dict) or not isinstance(second, dict):
        return set()
    return {key for key in first if key in second and first[key] == second[key]}


def _without_keys(items: dict[Any, Any], keys: set[Any]) -> dict[Any, Any]:
    return {key: value for key, value in items.items() if key not in keys}


# -- random picks ------------------------------------------------------------------------------------------------------
# A pick is a random choice in a property-based test. Each of these functions passes on its caller's frame, so that the
# pick is recorded with its line in the test. `judge.shrink_picks` can then remove one pick without affecting others.


def pick[T](trial: Trial, options: Sequence[T]) -> T:
    """One of these. A failing case shrinks towards the first, and an option that stands twice comes twice as often."""
    caller = sys._getframe(1)
    # The pick is recorded with the caller's line, so that shrinking a failing case can change this pick alone.
    return options[trial.option(len(options), caller)]


def shuffled[T](trial: Trial, items: Iterable[T]) -> list[T]:
    """Return the items in a random order."""
    caller = sys._getframe(1)
    remaining = list(items)
    return _take_random_items(trial, remaining, len(remaining), caller)


def subset[T](trial: Trial, items: Iterable[T]) -> list[T]:
    """Return some of the items in a random order. Every number of items is equally likely, from none to all."""
    caller = sys._getframe(1)
    remaining = list(items)
    count = trial.option(len(remaining) + 1, caller)
    return _take_random_items(trial, remaining, count, caller)


def _take_random_items[T](trial: Trial, remaining: list[T], count: int, caller: FrameType) -> list[T]:
    """Draw `count` items without replacement. Each draw is recorded with the line of the test, which is `caller`."""
    taken = []
    for _ in range(count):
        index = trial.option(len(remaining), caller)
        taken.append(remaining.pop(index))
    return taken


def up_to(trial: Trial, most: int) -> int:
    """Return `most`, as a count that the shrinker may later reduce, down to 1, while it simplifies a failing case."""
    caller = sys._getframe(1)
    return 1 + trial.option(most, caller, at_first=most - 1)


# -- values in sentences -----------------------------------------------------------------------------------------------


def sending(message: Any, sender: Address) -> str:
    """Describe the arrival of a message. This is the default for `SingleNode.wording`."""
    return tr("{sender} sends {message}", sender=sender, message=short(message))


class Short(NamedTuple):
    """A value that is turned into text only if its case fails, by `wording` or else by `short`."""

    value: Any
    wording: Callable[[Any], str] | None = None

    def __str__(self) -> str:
        describe = self.wording or short
        return describe(self.value)


@singledispatch
def short(value: Any) -> str:
    """Write a value as the handouts do: ``Accept(9.p1, red)``. A protocol can register forms for its own classes."""
    if isinstance(value, Enum):
        return value.name
    if is_dataclass(value) and not isinstance(value, type):
        return _with_fields(value, [value_field.name for value_field in fields(value)])
    if isinstance(value, dict):
        entries = [f"{short(key)}: {short(item)}" for key, item in value.items()]
        return "{" + _abbreviated(entries) + "}"
    if not isinstance(value, tuple | list):
        return render(value)

    field_names = getattr(value, "_fields", ())  # only a NamedTuple has them
    if not field_names:
        items = [short(item) for item in value]
        return f"({_abbreviated(items)})"
    # A pair, such as a ballot, is written with a dot: 9.p1. With an empty part, that would give "0.", so it is not.
    if len(field_names) == 2 and "" not in value:
        return f"{value[0]!s}.{value[1]!s}"
    return _with_fields(value, field_names)


def pattern_in_words(pattern: object) -> str:
    """Write a description, some classes, or a message with some of its fields. Empty for a whole value."""
    if isinstance(pattern, due.Words):
        return pattern.text
    if isinstance(pattern, due.Like):
        fixed = [f"{name}={short(value)}" for name, value in pattern.values.items()]
        return f"{pattern.kind.__name__}({', '.join([*fixed, '…'])})"
    return " / ".join(kind.__name__ for kind in due.classes_in(pattern))


def _with_fields(value: Any, field_names: Sequence[str]) -> str:
    """Write a value like a call of its class, such as ``Promise(9.p1, red)``.

    The fields are labeled if a reader could mix them up: when there are three or more, or two that are both numbers.
    """
    texts = {name: short(getattr(value, name)) for name in field_names}
    numbers = [text for text in texts.values() if text[:1].isdigit()]
    needs_labels = len(texts) > 2 or len(numbers) > 1

    arguments = []
    for name, text in texts.items():
        explains_itself = text.lower().startswith(f"{name}(")  # a label would only repeat it: ``vote=Vote(...)``
        if needs_labels and not explains_itself:
            arguments.append(f"{name}={text}")
        else:
            arguments.append(text)
    return f"{type(value).__name__}({', '.join(arguments)})"


def _abbreviated(items: list[str]) -> str:
    """Join the items with commas. Of a long list, keep only the first two items and their total number."""
    text = ", ".join(items)
    if len(items) <= MOST_ITEMS or len(text) <= LONGEST_LIST:
        return text
    return tr("{first}, … {count} in all", first=", ".join(items[:2]), count=len(items))
