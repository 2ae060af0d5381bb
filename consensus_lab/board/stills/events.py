"""All events that a still picture of a run (a space-time diagram with a lane for each node) could show, in order.

Each event has a `line` such as ``p1 -> coordinator Yes T1`` or ``p2 crashes``, by which an author can select it.
"""

import re
from collections.abc import Container, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Literal, NamedTuple

from consensus_lab.board.slide import is_at_stake
from consensus_lab.board.speech import answer_of
from consensus_lab.board.style import style_of
from consensus_lab.board.text import without_remark
from consensus_lab.kernel import CLIENT, Address, Cast, Disconnected, Send
from consensus_lab.kernel.display import NOTHING, read_briefly
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.own_designs import with_field_names
from consensus_lab.plugins.stand_ins import StandIn
from consensus_lab.presentation.facts import with_articles
from consensus_lab.presentation.labels import is_heartbeat
from consensus_lab.presentation.picture import PENCIL, Board, Chip, Grid, Standing, Tree
from consensus_lab.scenarios.costs import left
from consensus_lab.scenarios.progress import waits
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.spacetime import Arrow, SpaceTime
from consensus_lab.sim import Fire, Reset, Submit, Wipe, World, WorldStep

Kind = Literal[
    "message",
    "request",
    "timeout",
    "fault",
    "write",
    "value",
    "span",
    "decision",
    "answer",
    "down",
    "cut",
    "violation",
]
Fate = Literal["arrived", "refused", "lost", "flying", "held"]
ARRIVES = ("arrived", "refused")
RESULT = "result"
"""The `name` of a mark that has the words of a caption."""
BOXES = ("hollow", "solid")
"""The looks of the chips that a node really holds. A dashed chip is only expected, or not on disk yet."""
TERM = re.compile(r"(t|term )(?P<number>\d+)")
ORDER_IN_A_STEP = (
    "write", "request", "timeout", "back up", "fault", "value", "decision", "end of span",
    "down", "span", "answer", "message", "cut", "violation",
)  # fmt: skip
"""The order of the events of one step. A step is atomic, so we choose the order that is easiest to follow: a lock is
released after the balance has changed, for example, and before a crash."""


class StillEvent(NamedTuple):
    """One arrow or mark in a space-time diagram.

    A "value" is a change of state that is written on a lane, such as "term 2". A "span" is a state that lasts for a
    while, such as holding a lock. Values, spans, downtimes and cuts last until the next event of their kind, lane and
    `name`.
    """

    kind: Kind
    step: int  # the number of steps that have been taken when it has happened; 0 is the start
    lane: Address  # the sender of a message; empty for cuts and violations
    line: str  # what an author's patterns are matched against
    text: str  # the label in the picture
    name: str = ""  # of a value or a span; "paused" for a downtime that is only a pause
    on: bool = True  # False at the end of a span, a downtime or a cut
    routine: bool = False  # left out unless the author asks for it, such as a heartbeat
    to: Address = ""  # the receiver of a message
    ended: int = 0  # the step in which a message arrived or was lost
    fate: Fate = "arrived"
    chips: tuple[Chip, ...] = ()  # the boxes of a value such as a log, or the one that colors a message or a decision
    cuts: frozenset[tuple[Address, Address]] = frozenset()  # for a cut: all links that are down after it
    note: int = 0  # the number of the author's note on it
    other_lines: tuple[str, ...] = ()  # further ways in which a pattern may spell the `line`
    serial: int = 0  # of a message's envelope
    value: object = None  # what is sent, decided or written, or the timer that has run out
    among: tuple[Address, ...] = ()  # for a mark without a lane: the nodes of which it is true together
    has_lost_race: bool = False  # an equal message of another node has arrived before it, and only that got a reply
    sent_in: int | None = None  # for the end of a delayed message, which is a mark: the round that has sent it
    is_delayed: bool = False  # for a hollow arrow: its message is no longer in flight, and ends further down
    is_unseen: bool = False  # for a hollow arrow: the class has not seen its message, so a crash would still lose it

    @property
    def lines(self) -> tuple[str, ...]:
        """All lines against which an author's patterns are matched."""
        return (self.line, *self.other_lines)

    @property
    def last_step(self) -> int:
        """The step after which all of it has happened."""
        return max(self.step, self.ended)


class Reading(NamedTuple):
    """Tells where to read a node's state for a diagram: in a `field` of its process, or in a part of the protocol's
    `board`.

    The state is shown either as a value, such as "term 2", or as a span, which marks the time for which a condition
    holds.
    """

    field: str = ""
    board: str = ""  # "badge", "boxes", "blocked", the head of a column, or the topic of a fact
    lanes: str = ""  # the nodes to read, with spaces between their names; all nodes by default
    when: str = ""  # a span lasts while the value matches this pattern; by default while it has any
    bare: bool = False  # whether to write only the value, as in "2" for "term 2"; badges and boxes always do

    @property
    def is_named(self) -> bool:
        """Whether the value is written after its name, as in "term 2", and not alone."""
        return not self.bare and self.board not in ("badge", "boxes")


def events_of(
    run: Performance,
    values: Mapping[str, Reading],
    spans: Mapping[str, Reading],
    read_after: Container[int] | None = None,
) -> list[StillEvent]:
    """Every event of the run, sorted by step. Within one step the cause comes first, and what the step sends comes
    last.

    `values` and `spans` say which state of the nodes to report, by name. A value, such as a term, gives an event
    whenever it changes. A span, such as holding a lock, gives one when it begins and when it ends. Reading the state
    takes long, so a caller who knows where it changes can list those numbers of steps in `read_after`.
    """
    worlds = [run.start, *(step.world for step in run.trace)]  # worlds[n] is the world after n steps
    events: list[StillEvent] = []
    for step_number, step in enumerate(run.trace, 1):
        events += events_of_step(step_number, worlds[step_number - 1], step)
    worlds_to_read = {count: world for count, world in enumerate(worlds) if read_after is None or count in read_after}
    events += _changes_of_state(run, worlds_to_read, values, spans)
    events += _messages_in_the_network(run, worlds)
    for step_number, step in enumerate(run.trace, 1):
        unsent = messages_that_never_left(step_number, worlds[step_number - 1], step)
        events += [event._replace(routine=True) for event in unsent]
    for index, violation in run.violations:
        line = f"violated {violation.invariant.name}"
        text = with_articles(violation.headline)
        events.append(StillEvent("violation", step=index + 1, lane="", line=line, text=text))
    # An event with an empty `line` is not to be shown.
    return sorted((event for event in events if event.line), key=rank_of)


def callers_in(cast: Cast) -> frozenset[Address]:
    """The nodes whose requests come from their own program, and not from a client in the outside world."""
    processes = cast.processes.items()
    return frozenset(node for node, process in processes if process.role == "client" or isinstance(process, StandIn))


def rank_of(event: StillEvent) -> tuple[int, int]:
    """The key by which events are sorted: their step, and then their place in `ORDER_IN_A_STEP`."""
    kind: str = event.kind
    if event.kind == "span" and not event.on:  # `on` is False when a span or a downtime ends
        kind = "end of span"
    elif event.kind == "down" and not event.on:
        kind = "back up"
    elif event.kind == "decision" and any(map(is_at_stake, event.chips)):  # Harm comes after the crash that causes it.
        kind = "span"
    return event.step, ORDER_IN_A_STEP.index(kind)


def _messages_in_the_network(run: Performance, worlds: Sequence[World]) -> Iterator[StillEvent]:
    """An event for each message that was ever in flight, from the step that sent it to the step that ended it."""
    diagram = SpaceTime(run.start.cast.addresses, run.start)
    for step in run.trace:
        diagram.add(step)
    envelopes = {envelope.serial: envelope for world in worlds for envelope in world.network.flight}

    # The rows of the diagram count the steps from 0, but events count them from 1.
    # This has the step that sent each original message, by its sender, its receiver and its text.
    sending_steps: dict[tuple[Address, Address, str], int] = {}
    for arrow in diagram.arrows:
        envelope = envelopes[arrow.serial]
        key = (arrow.sender, arrow.to, repr(envelope.message))
        if not envelope.copy:  # a duplicate is made by the network, so its arrow begins where the original's does
            sending_steps[key] = arrow.sent + 1
        ended = len(run.trace) if arrow.ended is None else arrow.ended + 1
        send = Send(arrow.to, envelope.message)
        event = message_event(sending_steps[key], arrow.sender, send, ended, _fate_of(arrow, run))
        yield event._replace(serial=arrow.serial)


def _fate_of(arrow: Arrow, run: Performance) -> Fate:
    if arrow.ended is None:
        return "flying"
    if arrow.lost:
        return "lost"
    return "refused" if run.trace[arrow.ended].refusal else "arrived"


def messages_that_never_left(step_number: int, before: World, step: WorldStep) -> Iterator[StillEvent]:
    """Yield a lost message for each send that never entered the network, because its link had no connection."""
    new_envelopes = [envelope for envelope in step.world.network.flight if envelope.serial > before.serial]
    entered = [(envelope.to, envelope.message) for envelope in new_envelopes]
    for effect in left(step):  # the effects that have left the node, and do not wait for its disk
        if isinstance(effect, Send) and effect.to != CLIENT and (effect.to, effect.message) not in entered:
            yield message_event(step_number, step.choice.actor or "", effect, ended_step=step_number, fate="lost")


def _label(content: object) -> str:
    """The label of a message, a record or a value. An error in a user's `on_arrow` stops nothing."""
    own_label = answer_of(content, "on_arrow")
    return with_field_names(content) if own_label is None else str(own_label)


def message_event(sent_step: int, sender: Address, send: Send, ended_step: int, fate: Fate) -> StillEvent:
    """The event for a message that is sent in `sent_step`. `fate` says what has become of it in `ended_step`."""
    if isinstance(send.message, Disconnected):
        # This notice comes from the network and not from the peer, so it is a mark on the receiver's lane. If it never
        # arrives, its line stays empty, and `events_of` drops it.
        line = f"{send.to} misses {sender}" if fate in ARRIVES else ""
        notice = tr("connection to {peer} lost", peer=sender)
        return StillEvent("fault", ended_step, send.to, line, notice, routine=True)
    # `text` is the label in the picture, and `line` is what an author's patterns match to select the event.
    text = _label(send.message)
    line = f"{sender} -> {send.to} {text}"
    if fate != "arrived":
        line += f" ({fate})"
    # A routine event is left out of the picture unless the author asks for it.
    routine = fate == "flying" or is_heartbeat(send.message)
    event = StillEvent("message", sent_step, sender, line, text, routine=routine, value=send.message)
    return event._replace(to=send.to, ended=ended_step, fate=fate)


def plain_line(message: StillEvent) -> str:
    """The line that a message would have if its class chose no label of its own."""
    return f"{message.lane} -> {message.to} {with_field_names(message.value)}"


def events_of_step(step_number: int, before: World, step: WorldStep) -> Iterator[StillEvent]:
    """The events of one step, taken in the world `before`: its choice, crashes, writes, decisions, answers and cuts."""
    after = step.world
    yield from _events_of_choice(step_number, step)
    yield from _events_of_machines(step_number, before, step)
    for node, value in after.decisions[len(before.decisions) :]:
        service = after.cast.service if node in after.cast.clients else None
        text = service.say(value) if service else _label(value)
        yield StillEvent("decision", step_number, node, f"{node} decides {text}", text, value=value)
    for answer in after.answers[len(before.answers) :]:
        text = _label(answer.message)
        line = f"{answer.sender} answers {text}"
        yield StillEvent("answer", step_number, answer.sender, line, text, value=answer.message)
    cuts_before = frozenset(link for link, _ in before.network.cuts)
    cuts = frozenset(link for link, _ in after.network.cuts)
    if cuts != cuts_before:
        yield StillEvent("cut", step_number, lane="", line=str(step.choice), text="", on=bool(cuts), cuts=cuts)


def _events_of_choice(step_number: int, step: WorldStep) -> Iterator[StillEvent]:
    """The mark for a request, a timeout, a lost disk or a broken connection. Other choices show by their effects."""
    choice = step.choice
    node = choice.actor or ""
    if isinstance(choice, Submit):
        request = _label(choice.request)
        yield StillEvent("request", step_number, node, f"{node} is asked {request}", request, value=choice.request)
    elif isinstance(choice, Fire):
        line = f"{node} timeout {_label(choice.timer)}"
        # A routine event is hidden by default. That includes a timeout whose rule has asked for no effect.
        routine = is_heartbeat(choice.timer) or not step.asked
        yield StillEvent("timeout", step_number, node, line, tr("timeout"), routine=routine, value=choice.timer)
    elif isinstance(choice, Wipe):
        yield StillEvent("fault", step_number, node, f"{node} loses its disk", tr("disk lost"))
    elif isinstance(choice, Reset):
        text = tr("connection to {peer} breaks", peer=choice.to)
        yield StillEvent("fault", step_number, choice.sender, f"reset {choice.sender} -> {choice.to}", text)


def _events_of_machines(step_number: int, before: World, step: WorldStep) -> Iterator[StillEvent]:
    """The nodes that crash, restart, pause or resume in a step, and the records that reach their disks."""
    for node, machine in step.world.machines.items():
        old = before.machines[node]
        if old.up and not machine.up:
            yield StillEvent("down", step_number, node, f"{node} crashes", tr("crash"), on=True)
        elif machine.up and not old.up:
            yield StillEvent("down", step_number, node, f"{node} restarts", tr("restart"), on=False)
        elif machine.paused and not old.paused:
            yield StillEvent("down", step_number, node, f"{node} pauses", tr("paused"), name="paused", on=True)
        elif old.paused and not machine.paused:
            yield StillEvent("down", step_number, node, f"{node} resumes", tr("runs again"), name="paused", on=False)

        # A write matters if it releases effects that have waited for it (`freed`), or if it survives a crash in this
        # step.
        write_matters = bool(step.freed) or not machine.up
        new_records = tuple(machine.disk.records)[len(old.disk.records) :]
        for record in new_records:
            text = _label(record)
            line = f"{node} writes {text}"
            yield StillEvent("write", step_number, node, line, text, routine=not write_matters, value=record)


def _changes_of_state(
    run: Performance, worlds: Mapping[int, World], values: Mapping[str, Reading], spans: Mapping[str, Reading]
) -> Iterator[StillEvent]:
    """Yield an event wherever a node's value changes, such as its term, or a span begins or ends, such as holding a
    lock. `worlds` are given by their numbers of steps.
    """
    style = style_of(run.start.cast)
    board_name = run.scenario.board or next(iter(style.boards))
    needs_board = any(reading.board for reading in (*values.values(), *spans.values()))
    reader = _StateReader()
    for step_number, world in worlds.items():
        board = style.board(board_name, world) if needs_board else None
        for name, reading in values.items():
            yield from reader.changed_values(step_number, world, board, name, reading)
        for name, reading in spans.items():
            yield from reader.changed_spans(step_number, world, board, name, reading)


class _StateReader:
    """Reads the nodes' state in one world after another, and remembers it so that it can report the changes.

    A value is state such as a term, and a span is a condition that holds for a while, such as holding a lock. While a
    node is down, its values stay as they were, and its spans end.
    """

    def __init__(self) -> None:
        self._values: dict[tuple[Address, str], tuple[Chip, ...]] = {}  # by node and name
        self._span_is_on: dict[tuple[Address, str], bool] = {}

    def changed_values(
        self, step_number: int, world: World, board: Board | None, name: str, reading: Reading
    ) -> Iterator[StillEvent]:
        """Yield an event for each node whose value `name`, such as its term, differs from that in the last world."""
        for node in reading.lanes.split() or world.cast.addresses:  # the nodes that the author has named, or all
            if node not in world.processes:
                continue
            chips = _read_chips(reading, world, board, node)
            if chips == self._values.get((node, name), ()):
                continue
            self._values[node, name] = chips
            # With "boxes", the value is a whole row of the board, such as a log, and is drawn box by box.
            boxes = chips if reading.board == "boxes" else ()
            plain_text = " ".join(chip.text for chip in chips) or NOTHING
            text = _with_brackets(boxes) if boxes else plain_text
            line = f"{node} {name}: {text}"
            others = tuple(f"{node} {name}: {spelling}" for spelling in _earlier_spellings(chips, boxes))
            yield StillEvent("value", step_number, node, line, text, name, chips=boxes, other_lines=others)

    def changed_spans(
        self, step_number: int, world: World, board: Board | None, name: str, reading: Reading
    ) -> Iterator[StillEvent]:
        """Yield an event for each node at which the span `name`, such as holding a lock, begins or ends."""
        for node in reading.lanes.split() or world.cast.addresses:  # the nodes that the author has named, or all
            chips = _read_chips(reading, world, board, node) if node in world.processes else ()
            is_on = _span_lasts(reading, _with_brackets(chips))
            if is_on != self._span_is_on.get((node, name), False):
                verb = "begins" if is_on else "ends"
                yield StillEvent("span", step_number, node, f"{node} {verb} {name}", text=name, name=name, on=is_on)
            self._span_is_on[node, name] = is_on


def _span_lasts(reading: Reading, value_text: str) -> bool:
    """Whether a span, such as "holds the lock", is on while the state that we read for it has this text.

    The text must match the pattern `reading.when`. Without a pattern, any text but "", "False" and "no" will do.
    """
    if reading.when:
        return fnmatchcase(value_text.lower(), reading.when.lower())
    return value_text not in ("", "False", "no")


def _with_brackets(chips: Sequence[Chip]) -> str:
    """The texts of some chips, with brackets around the solid ones: ``[a] [b] c``."""
    return " ".join(f"[{chip.text}]" if chip.look == "solid" else chip.text for chip in chips)


def _earlier_spellings(chips: Sequence[Chip], boxes: Sequence[Chip]) -> list[str]:
    """How the plans of earlier releases spell a value. Up to 0.10.0, a pencil marked what was not on disk yet."""
    spellings = _spellings_with_terms(boxes)
    if any(chip.unsaved for chip in chips):
        texts = [f"{PENCIL} {without_remark(chip.text)}" if chip.unsaved else chip.text for chip in chips]
        spellings.append(" ".join(texts))
    return spellings


def _spellings_with_terms(boxes: Sequence[Chip]) -> list[str]:
    """Two more spellings of a log whose boxes name terms: ``t1 x`` is also ``1 2`` and ``1 2 x``, if x has term 2.

    The stills in the archive of release 0.5.0 refer to logs in these ways.
    """
    terms_alone = []
    terms_and_texts = []
    for box in boxes:
        term = TERM.fullmatch(box.label or box.text)
        alone = term["number"] if term else box.text
        terms_alone.append(box._replace(text=alone))
        terms_and_texts.append(box._replace(text=f"{alone} {box.text}" if term and box.label else alone))
    return [_with_brackets(terms_alone), _with_brackets(terms_and_texts)] if boxes else []


def _badge_text(board: Board, node: Address) -> str:
    """A node's role. A leader gets a star, which is hollow if the board draws that leader as a failure."""
    text = board.badges.get(node, Chip()).text
    standing = board.standings.get(node, Standing())
    if standing.rank != "leader":
        return text
    return f"☆ {text}" if standing.tone == "red" else f"★ {text}"


def _read_chips(reading: Reading, world: World, board: Board | None, node: Address) -> tuple[Chip, ...]:
    """Read the state of a node that is up, from the field or the part of the board that `reading` names.

    The result is a few chips, which are boxes with a text. Those without a value are left out.
    """
    chips: list[Chip] = []
    if reading.field or board is None:
        process = world.processes[node]
        if hasattr(process, reading.field):  # nodes of other roles lack the field
            _value, short_text = read_briefly(process, reading.field)
            chips = [Chip(short_text)]
    elif reading.board == "badge":
        chips = [Chip(_badge_text(board, node))]
    elif reading.board == "blocked":
        if any(wait.blocked and wait.node == node for wait in waits(world)):
            chips = [Chip("blocked")]
    elif isinstance(board.body, Tree) and reading.board == "boxes":
        # A tree has no row for each node, so "boxes" means all of its items that really exist.
        items = [item for _, item in sorted(board.body.items.items()) if item.chip.look in BOXES]
        chips = [Chip(f"{item.chip.text} {item.detail}".strip(), look="hollow") for item in items]
    elif isinstance(board.body, Grid):
        chips = _chips_in_row(board.body, node, wanted=reading.board)
        facts = board.standings.get(node, Standing()).facts
        chips += [Chip(fact.text, unsaved=fact.unsaved) for fact in facts if fact.topic == reading.board]
    return tuple(chip for chip in chips if chip.text not in ("", NOTHING))


def _chips_in_row(grid: Grid, node: Address, wanted: str) -> list[Chip]:
    """All boxes in a node's row if `wanted` is "boxes". Otherwise its cells in the columns whose head is `wanted`."""
    chips: list[Chip] = []
    for key, column in sorted(grid.columns.items()):
        chip = grid.cells.get((node, key), Chip())
        if chip.joins and chips and chips[-1].text == chip.text:
            continue  # one box over several columns, such as a snapshot
        # The author names a column in English, but its head is translated.
        is_wanted = chip.look in BOXES if wanted == "boxes" else column.head.text == tr(wanted)
        if is_wanted:
            # Other labels come and go as a log grows, which would look like a change of the value.
            term = chip.label if TERM.fullmatch(chip.label) else ""
            chips.append(Chip(chip.text, chip.tone, chip.look, label=term, unsaved=chip.unsaved))
    return chips
