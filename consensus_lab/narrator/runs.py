"""Narrates a run in few lines: one for each fault, request, write and answer, and more as far as there is room.

Each line names the message or timer that made a node act. So a reader can follow a message without a line for sending
it, for the disk, or for a heartbeat.

A failing run is usually shortened before it is told. That removes most steps that drop a message, because it is enough
never to deliver the message. So some lines belong to no step, and say that a message has reached nobody.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import Any, NamedTuple

from consensus_lab.kernel import CLIENT, Address, Append, Decide, Decision, Effect, Force, Links, Process, Send
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.state.freezing import have_same_fields, looks_same
from consensus_lab.language import line_breaks
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import clause, event, happening, lost_in, of_disk
from consensus_lab.narrator.lines import INDENT, MARGIN, WIDTH, Line, Weight, fitting
from consensus_lab.narrator.steps import sentence
from consensus_lab.narrator.values import MOST_ITEMS, Detail, Write, written
from consensus_lab.presentation.facts import DETAIL, Names
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Crash, Cut, Deliver, Drop, Fire, Heal, Recover, Reset, Submit, Sync, World, WorldStep
from consensus_lab.sim.network import Envelope


class Style(NamedTuple):
    """How much a line says of its step."""

    cause: Detail  # how much is written of the message, timer or request that caused the step
    effects: Detail  # how its records, decisions and messages are written
    most_fields: int  # how many changed fields are named
    with_sends: bool = False  # whether all of its messages are named, and not only the replies to clients


# The details, from long to short: NAMED is ``Vote(term=2, granted=True)``, VALUES is ``Vote(2, True)``, FLAT also
# abbreviates collections inside, and KIND is only ``Vote``.
STYLES = (
    Style(Detail.NAMED, Detail.NAMED, most_fields=5),
    Style(Detail.VALUES, Detail.NAMED, most_fields=5),
    Style(Detail.VALUES, Detail.VALUES, most_fields=5),
    Style(Detail.FLAT, Detail.VALUES, most_fields=5),
    Style(Detail.FLAT, Detail.VALUES, most_fields=4),
    Style(Detail.FLAT, Detail.VALUES, most_fields=3),
    Style(Detail.FLAT, Detail.VALUES, most_fields=2),
    Style(Detail.FLAT, Detail.VALUES, most_fields=1),
    Style(Detail.KIND, Detail.VALUES, most_fields=1),
    Style(Detail.KIND, Detail.FLAT, most_fields=1),
    Style(Detail.KIND, Detail.KIND, most_fields=1),
)
"""The styles from the longest to the shortest. A line takes the first one that fits."""
STYLES_WITH_SENDS = (
    *(style._replace(with_sends=True) for style in STYLES[:4]),
    Style(Detail.VALUES, Detail.VALUES, most_fields=0, with_sends=True),
    Style(Detail.FLAT, Detail.FLAT, most_fields=0, with_sends=True),
)
"""The styles to try first if a line must name the messages that its step sends. The last two name no fields."""
ONLY_SENDS = Style(Detail.KIND, Detail.VALUES, most_fields=0, with_sends=True)
"""The last of those styles for a step that neither writes nor decides. Its messages say more than its cause does."""
SHARING_A_LINE = (Cut, Heal, Drop)
"""Several of these choices in a row are told in one line, if they are of the same class."""
MOST_HOPS = 4
"""We follow the chain of messages that led to a client's last answer back through at most this many steps."""
WORDED_WITH_CARE = 500
"""A report has room only for the ends of a longer run, and for its turning points. The other steps that are further
than this from its ends get the shortest style at once, because trying all styles on thousands of steps takes long."""
MOST_KEYS = 10
"""A dict with more keys fits in no line, so a step names only those that it changes."""
FAULT_MARK = "✗ "


class RunNarration:
    """Makes the lines that tell one run. A `step_index` is a position in `steps`, from 0."""

    def __init__(self, start: World, steps: Sequence[WorldStep]) -> None:
        self.cast = start.cast
        self.service = start.cast.service  # describes the clients' requests and answers; None if there is none
        self.steps = steps
        self.worlds = [start, *(step.world for step in steps)]  # `worlds[i]` is the world before `steps[i]`

        self._arrived: dict[int, Envelope] = {}  # the message that arrives in a step, by the step's index
        # For each effect that waited for the disk, by its id: the index of the sync step that released it.
        self._freed_at: dict[int, int] = {}
        for step_index, step in enumerate(steps):
            if isinstance(step.choice, Deliver):
                self._arrived[step_index] = step.choice.envelope(self.worlds[step_index])
            for effect in step.freed:
                self._freed_at[id(effect)] = step_index

        # The texts of the values on which the nodes disagree at the end, such as two entries for one index of a log.
        disputed = self.service.disputed(self.worlds[-1]) if self.service else ()
        self._disputed = [render(value) for value in disputed]

        # The next three attributes hold indexes of steps that get a line even if they write and decide nothing,
        # because the message that they send may be the mistake.
        self._path_to_last_answer = self._find_path_to_last_answer()
        self._step_before_violation: int | None = None  # its message triggered the violation
        self._steps_before_answers: set[int] = set()  # their messages made a server give an answer
        fatal_message = self._fatal_message()
        if fatal_message:
            if fatal_message.sender in self.cast.servers:
                self._step_before_violation = fatal_message.step
            for step_index, envelope in self._arrived.items():
                if self._is_answer_with_hidden_cause(step_index, envelope.step):
                    self._steps_before_answers.add(envelope.step)

    def lines(self, until: int | None = None) -> list[Line]:
        """All lines that could be shown for the steps before the index `until`, or else for the whole run."""
        lines = []
        for step_index in range(len(self.steps) if until is None else until):
            candidates = (self.line(step_index), self._unheard_line(step_index), self._stale_leader_line(step_index))
            lines += [line for line in candidates if line]
        return lines

    def line(self, step_index: int, *, always: bool = False) -> Line | None:
        """The line of one step, or None if the step is not worth a line.

        With `always`, every step that runs a rule gets a line, which also names the messages that the step sends.
        """
        step = self.steps[step_index]
        if not isinstance(step.choice, Deliver | Fire | Submit | Recover):
            return self._fault_line(step_index)
        weight = self._weight(step_index)
        # A client's step has no effects if, for example, it only puts an operation into its queue.
        is_idle_client = step.choice.actor in self.cast.clients and not step.asked
        # In a run with clients' requests, a step that only passes messages on is not worth a line.
        if self.service is not None and (weight is Weight.PASSES_ON or is_idle_client) and not always:
            return None
        styles: Sequence[Style] = STYLES
        is_far_from_the_ends = WORDED_WITH_CARE <= step_index < len(self.steps) - WORDED_WITH_CARE
        if is_far_from_the_ends and weight > Weight.TURN and not always:
            styles = STYLES[-1:]
        elif always or step_index in self._steps_before_answers:
            only_sends = any(isinstance(effect, Send) for effect in step.asked) and not self._main_effects(step_index)
            styles = (*STYLES_WITH_SENDS, ONLY_SENDS, *STYLES) if only_sends else STYLES_WITH_SENDS + STYLES
        line = _first_that_fits(step_index, weight, (self._step_text(step_index, style) for style in styles))
        return line._replace(also_tells=(step_index - 1,)) if self._restarts_at_once(step_index - 1) else line

    def in_two_lines(self, line: Line) -> list[str]:
        """Tell a step in two lines, if its one line is cut off or names its records and decisions without their values.

        Returns no lines otherwise.
        """
        if not line.numbered or line.place >= len(self.steps):
            return []
        choice = self.steps[line.place].choice
        if isinstance(choice, Deliver | Fire | Submit | Recover):
            texts = [self._step_text(line.place, style) for style in STYLES]
        elif isinstance(choice, Crash | Reset):
            texts = [self._fault_text(self._groups[line.place], detail) for detail in Detail]
        else:
            return []
        *with_values, shortest = texts
        if line.text in with_values or line.text != fitting([shortest], WIDTH - MARGIN):
            return []
        if isinstance(choice, Reset) and line.text == shortest:
            return []  # The names of the lost messages are enough.
        for text in texts:
            halves = line_breaks.lines(text, WIDTH - MARGIN - INDENT)
            if len(halves) == 2:
                return halves
        return []

    def _writer(self, detail: Detail) -> Write:
        """A function that writes values with this much detail."""
        return partial(written, service=self.service, detail=detail)

    def _processes(self, step_index: int) -> tuple[Process | None, Process | None]:
        """The process that acts in a step, before and after the step. It is None where the node is down.

        For a restart, the first result is the process as it was before its crash.
        """
        me = str(self.steps[step_index].choice.actor)
        after = self.worlds[step_index + 1].processes.get(me)
        for world in reversed(self.worlds[: step_index + 1]):
            if world.machines[me].up:
                return world.processes[me], after
        return None, after

    # -- faults --------------------------------------------------------------------------------------------------------

    def _fault_line(self, step_index: int) -> Line | None:
        """The line of a fault or a repair. None if another line tells it, or if the step is only a sync."""
        step = self.steps[step_index]
        choice_class = type(step.choice)
        is_first_of_group = step_index in self._groups  # similar faults in a row share the line of the first
        if not is_first_of_group or choice_class is Sync or self._restarts_at_once(step_index):
            return None
        group = self._groups[step_index]
        continues_last_line = (
            choice_class in SHARING_A_LINE
            and step_index > 0
            and type(self.steps[step_index - 1].choice) is choice_class
        )
        if choice_class is Drop and self._are_receivers_down(group):
            weight = Weight.KEY  # the least important of the three: these messages could not have arrived anyway
        elif continues_last_line:
            weight = Weight.MUST  # more important
        else:
            weight = Weight.TURN  # the most important: a new fault or repair is a turning point of the run
        line = _first_that_fits(step_index, weight, (self._fault_text(group, detail) for detail in Detail))
        return line._replace(also_tells=tuple(group[1:]))

    def _are_receivers_down(self, group: range) -> bool:
        """Whether all messages that these steps drop are for nodes that are down."""
        machines = self.steps[group[0]].world.machines
        receivers = [str(self.steps[step_index].choice.actor) for step_index in group]
        return not any(machines[receiver].up for receiver in receivers)

    @cached_property
    def _groups(self) -> dict[int, range]:
        """Divide the steps into groups that share a line. Maps the index of a group's first step to all its indexes.

        Consecutive cuts, heals or drops form a group for as long as their text fits into a line. Any other step is
        alone.
        """
        groups = {}
        first = 0
        for step_index, step in enumerate(self.steps):
            choice_class = type(step.choice)
            may_join = choice_class in SHARING_A_LINE and choice_class is type(self.steps[first].choice)
            if may_join:
                shortest_text = self._fault_text(range(first, step_index + 1), Detail.KIND)
                may_join = columns(shortest_text) <= WIDTH - MARGIN
            if not may_join:
                first = step_index
            groups[first] = range(first, step_index + 1)
        return groups

    def _fault_text(self, group: range, detail: Detail) -> str:
        """The text for a `group` of faults or repairs, and for the messages and records that they destroy."""
        step = self.steps[group[0]]
        before = self.worlds[group[0]]
        write = self._writer(detail)
        choices = [self.steps[step_index].choice for step_index in group]
        if type(step.choice) is Reset:
            choices += lost_in(before, step)  # a `Drop` for each message that was on the broken connection
        facts = [event(choice, write, choices) for choice in choices]  # a sentence for each choice
        facts += of_disk(before, step, write)  # which records a crash saves or loses

        text = clause(fact for fact in facts if fact.weight > DETAIL)  # joins them, without the minor details
        if len(group) > 1:
            text += tr(" (steps {first} to {last})", first=group[0] + 1, last=group[-1] + 1)
        return FAULT_MARK + text if step.choice.fault else text

    def _restarts_at_once(self, step_index: int) -> bool:
        """Whether this step is a crash that loses no record, and the next one its restart. The two share a line."""
        if step_index < 0 or step_index + 1 >= len(self.steps):
            return False
        crash = self.steps[step_index].choice
        if type(crash) is not Crash:
            return False
        loses_records = len(self.worlds[step_index].machines[crash.node].unwritten) > crash.kept
        return not loses_records and self.steps[step_index + 1].choice == Recover(crash.node)

    # -- what does not happen ------------------------------------------------------------------------------------------

    def _unheard_line(self, step_index: int) -> Line | None:
        """A line such as "✗ Accept from s1 reaches no other server", or None.

        The line is added to a step that writes a record and sends messages to at least two other servers, if none of
        those messages ever arrives.
        """
        step = self.steps[step_index]
        sender = step.choice.actor
        other_servers = set(self.cast.servers) - {sender}
        sent = [effect for effect in self._performed(step) if isinstance(effect, Send) and effect.to in other_servers]
        receivers = {send.to for send in sent}
        if not writes(step) or len(receivers) < 2 or any(self._arrives(send, step_index) for send in sent):
            return None
        if not any(later.choice.actor in receivers for later in self.steps[step_index + 1 :]):
            return None  # the receivers never act again, so it does not matter what they have missed
        names = dict.fromkeys(type(send.message).__name__ for send in sent)  # each once, in order
        text = tr("{message} from {sender} reaches no other server", message=tr(", ").join(names), sender=sender)
        return _first_that_fits(step_index, Weight.KEY, [FAULT_MARK + text], numbered=False)

    def _stale_leader_line(self, step_index: int) -> Line | None:
        """A line such as "✗ s1 goes on believing that it leads", or None.

        The line is added to a step in which a server is elected, if the server that sends the run's last reply to a
        client believes that it leads from that step until the end. It is needed because a shortened run may contain no
        fault that would explain why that server never hears of the election.
        """
        if not self._path_to_last_answer or not isinstance(self.steps[step_index].choice, Deliver | Fire):
            return None
        if not self._is_elected(step_index):  # we test this first, because the next test is slow
            return None
        replier = self._arrived[len(self.steps) - 1].sender
        leads_until_the_end = all(
            replier in world.processes and leads(world.processes[replier]) for world in self.worlds[step_index:]
        )
        if not leads_until_the_end:
            return None
        text = tr("{node} still believes that it is the leader", node=replier)
        return _first_that_fits(step_index, Weight.TURN, [FAULT_MARK + text], numbered=False)

    def _performed(self, step: WorldStep) -> list[Effect]:
        """The effects that a step's rule has asked for, except those that wait for a disk sync that never comes."""
        never_freed = {id(effect) for effect in step.held if id(effect) not in self._freed_at}  # `held` ones wait
        return [effect for effect in step.asked if id(effect) not in never_freed]

    def _arrives(self, send: Send, step_index: int) -> bool:
        """Whether this message, which the step at `step_index` sends, is delivered at any time in the run."""
        departures = (step_index, self._freed_at.get(id(send)))  # it leaves at once, or in the sync that releases it
        return any((id(send.message), send.to, departure) in self._journeys for departure in departures)

    @cached_property
    def _journeys(self) -> set[tuple[int, Address, int | None]]:
        """For each message that arrives: its id, its receiver, and the index of the step in which it has left."""
        return {(id(envelope.message), envelope.to, envelope.step) for envelope in self._arrived.values()}

    # -- how much a step matters ---------------------------------------------------------------------------------------

    def _find_path_to_last_answer(self) -> set[int]:
        """If the last step delivers a reply to a client, return the indexes of the servers' steps that led to it.

        These steps get a line even if they change nothing. A server that wrongly confirms a stale leader, for example,
        only sends a message.
        """
        envelope = self._arrived.get(len(self.steps) - 1)
        if envelope is None or envelope.to not in self.cast.clients:
            return set()
        path: set[int] = set()
        while envelope is not None and envelope.sender in self.cast.servers and len(path) < MOST_HOPS:
            path.add(envelope.step)
            envelope = self._arrived.get(envelope.step)
        return path

    def _fatal_message(self) -> Envelope | None:
        """The message that triggered the rule which violated an invariant at the end of the run.

        None if no invariant is violated, or if something else triggered that rule, such as a timer.
        """
        if not self.steps or not self.worlds[-1].violations():
            return None
        return self._arrived.get(origin(self.steps, len(self.steps) - 1))

    def _weight(self, step_index: int) -> Weight:
        """How much a reader needs the line of a step in which a rule runs. The most important cases come first."""
        step = self.steps[step_index]
        old, new = self._processes(step_index)
        if self._is_disputed(writes(step)):
            return Weight.DECISIVE
        if self._is_turning_point(step_index):
            return Weight.TURN
        is_deposed = old is not None and new is not None and leads(old) and not leads(new)
        may_be_the_mistake = step_index == self._step_before_violation or step_index in self._steps_before_answers
        if writes(step) or self._concerns_a_client(step_index) or is_deposed or may_be_the_mistake:
            return Weight.MUST
        if _decisions_of(step) or (new and new.key_fields and self._changed_fields(step_index)):
            return Weight.KEY
        if old and new and not have_same_fields(old, new):
            return Weight.CHANGE
        return Weight.PASSES_ON

    def _is_turning_point(self, step_index: int) -> bool:
        """Whether a step is a restart or an election, leads to the last answer, or decides a disputed value."""
        step = self.steps[step_index]
        if isinstance(step.choice, Recover) or self._is_elected(step_index) or step_index in self._path_to_last_answer:
            return True
        return step.choice.actor in self.cast.servers and self._is_disputed(_decisions_of(step))

    def _concerns_a_client(self, step_index: int) -> bool:
        """Whether a step takes a request, gives an answer, or sends a reply."""
        step = self.steps[step_index]
        me = str(step.choice.actor)
        if any(me in self.cast.clients or self._is_answer(me, value) for value in _decisions_of(step)):
            return True
        return isinstance(step.choice, Submit) or any(self._is_reply(effect, step_index) for effect in step.asked)

    def _is_answer_with_hidden_cause(self, step_index: int, sent_at: int) -> bool:
        """Whether a message makes a server give an important answer, although its sending step would get no line.

        The message arrives in the step `step_index`, and was sent in the step `sent_at`. An answer is a decision on
        which the outside world relies. If the nodes disagree on some values, only an answer with such a value is
        important.
        """
        step = self.steps[step_index]
        me = str(step.choice.actor)
        answers = [value for value in _decisions_of(step) if self._is_answer(me, value)]
        is_important = self._is_disputed(answers) if self._disputed else bool(answers)
        # A step that neither writes nor decides anything would usually get no line.
        sender_only_sends = sent_at >= 0 and not any(
            isinstance(effect, Force | Append | Decide) for effect in self.steps[sent_at].asked
        )
        return sender_only_sends and is_important and me in self.cast.servers

    def _is_disputed(self, values: Sequence[object]) -> bool:
        """Whether one of these records or decisions contains a value on which the nodes disagree in the end."""
        return any(disputed in render(value) for disputed in self._disputed for value in values)

    def _is_answer(self, me: Address, value: object) -> bool:
        """Whether the outside world relies on this decision. Without a `Service` that says so, we assume it does."""
        return self.service is None or self.service.is_answer(Decision(me, value))

    def _is_reply(self, effect: Effect, step_index: int) -> bool:
        """Whether this is a message that goes to a client, and gets there."""
        if not isinstance(effect, Send):
            return False
        return effect.to == CLIENT or (effect.to in self.cast.clients and self._arrives(effect, step_index))

    def _is_elected(self, step_index: int) -> bool:
        """Whether the node leads from this step on. A coordinator, which leads from the start, is never elected."""
        choice = self.steps[step_index].choice
        old, new = self._processes(step_index)
        if old is None or new is None or leads(self.cast.processes[str(choice.actor)]):
            return False
        return leads(new) and (isinstance(choice, Recover) or not leads(old))

    # -- the words of a step -------------------------------------------------------------------------------------------

    def _step_text(self, step_index: int, style: Style) -> str:
        """The sentence of a step in this style, without its full stop. It names only what a reader needs."""
        step = self.steps[step_index]
        write = self._writer(style.effects)
        if step.choice.actor in self.cast.clients and _decisions_of(step):
            return self._client_text(step, [write(value) for value in _decisions_of(step)])

        restarts = isinstance(step.choice, Recover)
        effects = self._main_effects(step_index)
        role_changes = [tr("becomes the leader")] if self._is_elected(step_index) else []
        # A step's records show what it changes, so the key fields are named only if it writes none.
        field_texts = [] if writes(step) or restarts else self._changed_fields(step_index, style.effects)
        # A line should not be empty. If we have nothing so far, we name any changed field, or else the sent messages.
        if restarts or not (field_texts or effects or role_changes):
            field_texts = self._changed_fields(step_index, style.effects, every=True)
        if style.with_sends or not (field_texts or effects or role_changes or restarts or step.refusal):
            effects = [effect for effect in step.asked if isinstance(effect, Send) or effect in effects]

        # Disk syncs get no lines. So we tell an effect that a later sync releases as if it happened at once. Only an
        # effect that still waits at the end of the run is said to wait for the disk.
        performed_ids = {id(effect) for effect in self._performed(step)}
        never_performed = [effect for effect in effects if id(effect) not in performed_ids]
        # In a step, `asked` has the effects of its rule, `held` those that wait for the disk, and `freed` those that a
        # sync releases.
        abridged = replace(step, asked=tuple(effects), held=tuple(never_performed), freed=())
        happened = self._cause_text(step_index, self._writer(style.cause))
        full_sentence = sentence(abridged, write, happened, deeds=role_changes, news=field_texts[: style.most_fields])
        text = full_sentence[:-1]  # without its full stop
        if self._restarts_at_once(step_index - 1):  # this line also tells the crash in the previous step
            text = FAULT_MARK + text
        if style.most_fields == 0:  # the line is short of room, so we abbreviate a list of all receivers
            text = text.replace(str(Names(self.cast.servers)), tr("all servers"))
        return text

    def _main_effects(self, step_index: int) -> list[Effect]:
        """The effects that a step's line names: its writes, its decisions, and its replies to clients.

        Of the decisions in a restart, we name only those on which the outside world relies.
        """
        step = self.steps[step_index]
        me = str(step.choice.actor)
        decisions = [effect for effect in step.asked if isinstance(effect, Decide)]
        if isinstance(step.choice, Recover):
            decisions = [decision for decision in decisions if self._is_answer(me, decision.value)]
        replies = [effect for effect in step.asked if self._is_reply(effect, step_index)]
        return [
            effect
            for effect in step.asked
            if isinstance(effect, Force | Append) or effect in decisions or effect in replies
        ]

    def _client_text(self, step: WorldStep, decisions: list[str]) -> str:
        """Tell a client's step by its decisions: the answer that it has got, if any, and then its next request."""
        me = step.choice.actor
        clauses = []
        requests = decisions
        if isinstance(step.choice, Deliver):
            answer, *requests = decisions
            clauses.append(
                tr("{node} gets a reply from {sender}: {answer}", node=me, sender=step.choice.sender, answer=answer)
            )
        clauses += [tr("{node} asks for {request}", node=me, request=request) for request in requests]
        return tr("; ").join(clauses)

    def _cause_text(self, step_index: int, write: Write) -> str:
        """The first part of a step's sentence, which says what made the node act."""
        choice = self.steps[step_index].choice
        if self._restarts_at_once(step_index - 1):
            # The crash is the previous step. Readers count steps from 1, so its number equals this step's index.
            return tr("{node} crashes (step {step}) and restarts", node=choice.actor, step=step_index)
        if step_index in self._arrived and self._is_late(step_index):
            return happening(choice, lambda message: tr("an old {message}", message=write(message)))
        return happening(choice, write)

    def _is_late(self, step_index: int) -> bool:
        """Whether a step's message is old: its sender has crashed since, or a later message has overtaken it."""
        envelope = self._arrived[step_index]
        indexes_in_flight = range(envelope.step + 1, step_index)
        choices = (self.steps[other].choice for other in indexes_in_flight)
        if any(isinstance(choice, Crash) and choice.node == envelope.sender for choice in choices):
            return self.cast.links is Links.BAG  # only datagrams outlive their sender; a connection ends with it
        arrived_meanwhile = [self._arrived[other] for other in indexes_in_flight if other in self._arrived]
        return any(other.link == envelope.link and other.step > envelope.step for other in arrived_meanwhile)

    def _changed_fields(self, step_index: int, detail: Detail = Detail.VALUES, *, every: bool = False) -> list[str]:
        """The fields that a step has changed, each as ``name=value``.

        Only the `key_fields` that the class of the process names are compared, unless `every` is set.
        """
        choice = self.steps[step_index].choice
        old, new = self._processes(step_index)
        if old is None or new is None:
            return []
        before = facts_of(old, every=every)
        after = facts_of(new, every=every)
        names = [name for name, value in after.items() if not looks_same(before.get(name), value)]
        if "state" in names and self._is_elected(step_index):
            names.remove("state")  # the line says "becomes the leader" instead
        if isinstance(choice, Recover):  # the fields that should have survived the crash come first
            times_saved = self._changed_with_writes(choice.node, step_index)
            names.sort(key=lambda name: -times_saved[name])
        write = self._writer(max(detail, Detail.VALUES))  # at least as short as ``Vote(2, True)``
        texts = {name: _changed_value(before.get(name), after[name], write) for name in names}
        return [f"{name}={text}" for name, text in texts.items() if text != "…"]  # "…" is an object too large to show

    def _changed_with_writes(self, me: Address, until: int) -> Counter[str]:
        """Count, for each field of a node, the steps before the index `until` that changed it and also wrote a record.

        A field that changes together with a write is probably meant to survive a crash.
        """
        times: Counter[str] = Counter()
        for step_index, step in enumerate(self.steps[:until]):
            if step.choice.actor == me and writes(step):
                old_process, new_process = self._processes(step_index)
                old = vars(old_process) if old_process else {}
                new = vars(new_process) if new_process else {}
                times.update(name for name in new if not looks_same(old.get(name), new[name]))
        return times


def _first_that_fits(step_index: int, weight: Weight, texts: Iterable[str], *, numbered: bool = True) -> Line:
    """A line with the first of these texts that fits beside the margin."""
    return Line(step_index, weight, fitting(texts, WIDTH - MARGIN), numbered)


def _changed_value(old: object, new: object, write: Write) -> str:
    """Write the new value of a field. Of a large dict, write only the last changed items: ``{…, x: 3}``."""
    if not (isinstance(old, dict) and isinstance(new, dict) and len(new) > MOST_KEYS):
        return write(new)
    changed_keys = [key for key in new if key not in old or not looks_same(old[key], new[key])]
    items = [f"{write(key)}: {write(new[key])}" for key in changed_keys[-MOST_ITEMS:]]
    return "{" + ", ".join(["…", *items]) + "}"


def _decisions_of(step: WorldStep) -> list[object]:
    """The values that the rule of a step decides."""
    return [effect.value for effect in step.asked if isinstance(effect, Decide)]


def facts_of(process: Process, *, every: bool = False) -> dict[str, Any]:
    """The key fields of a process, by name. If its class names none, or if `every` is set, all of its state."""
    # `hasattr(process, name)` would run a student's property, which may raise.
    names = [name for name in process.key_fields if hasattr(type(process), name) or name in vars(process)]
    state = process.facts()
    if every or not names:
        names += [name for name in state if name not in names]
    facts: dict[str, Any] = {}
    for name in names:
        try:
            value = getattr(process, name)
        except (Exception, TimeLimit) as error:
            value = type(error).__name__
        if isinstance(value, Process) and value is not process:  # such as the log inside a store
            for inner_name, inner_value in facts_of(value, every=every).items():
                facts[f"{name}.{inner_name}"] = inner_value
        else:
            facts[name] = value
    return facts


def origin(steps: Sequence[WorldStep], step_index: int) -> int:
    """The index of the step whose rule is responsible for what happens in the step at `step_index`.

    Usually that is the step itself. There are two exceptions. A disk sync only releases the effects that an earlier
    rule has asked for, and a client that receives a reply only reports what a server has sent.
    """
    step = steps[step_index]
    # `freed` has the effects that a sync releases, and `asked` those that a rule has asked for. If a sync releases a
    # decision, we look for the origin of that, and not of the messages beside it.
    freed_decisions = [effect for effect in step.freed if isinstance(effect, Decide)]
    freed_ids = {id(effect) for effect in freed_decisions or step.freed}
    for earlier in reversed(range(step_index)):
        actor = str(steps[earlier].choice.actor)
        for effect in steps[earlier].asked:
            if id(effect) in freed_ids:
                return earlier
            if isinstance(effect, Send) and step.choice == Deliver(actor, effect.to, effect.message):
                # The earlier step sent the message that arrives now. It is responsible only if a client receives it.
                return earlier if effect.to in step.world.cast.clients else step_index
    return step_index
