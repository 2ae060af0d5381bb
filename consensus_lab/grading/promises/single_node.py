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
from dataclasses import fields
from operator import attrgetter
from types import FrameType
from typing import Any

from consensus_lab.grading.promises import due, mistakes
from consensus_lab.grading.promises.reaction import Output, Reaction
from consensus_lab.grading.promises.short_forms import Short, sending, short
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address, Cast, Context, Recovered, Start
from consensus_lab.kernel.context import Append, CancelTimer, Decide, Effect, Force, Send, SetTimer
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.plugins.stand_ins import with_stand_ins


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
        mistake = plainly or mistakes.mistake_in_words(self.turn, demands)
        extra = "" if mistake else mistakes.extra_in_words(self.turn, demands)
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
            mistake = mistakes.haste_in_words(self.turn, self.journal, tr("its record"), before)
            self.must(False, why, on_disk, plainly=mistake)
        elif any(type(written) is type(record) for written in self.turn.written):
            self.must(False, "", due.writes(record))
        else:
            mistake = tr("Your node did not write {record} to disk.", record=mistakes.named(record))
            self.must(False, why, due.writes(record), on_disk, plainly=mistake)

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
            mistake = mistakes.haste_in_words(self.turn, self.journal, what, before)
            self.must(False, why, due.on_disk(due.Words(what), before), plainly=mistake)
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
        mistake = plainly or mistakes.wrong_state_in_words(name, actual, expected)
        has_values = not plainly and mistakes.are_brief(actual, expected)
        evidence = "" if has_values else mistakes.state_in_full(name, actual, expected)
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
        mistake = mistakes.wrong_timer_in_words(self.turn, self.timers, timer, seconds)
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
                why = mistakes.unknown_address_in_words(output, self.process, self.others)
                self.must(False, why, due.blames("sends", output.message), plainly=mistake)
        if not self._has_slow_disk:
            self._sync()
        if self._trial is not None and self._trial.after_step is not None:
            self._trial.after_step(self)
        return self.turn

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
