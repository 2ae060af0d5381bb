"""Turns the messages of a round, and those that are still in flight, into arrows."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from consensus_lab.board.branch_rounds import Phase
from consensus_lab.board.groups import arrows_between_groups
from consensus_lab.board.slide import Arrow, Fate, Sent
from consensus_lab.board.speech import answer_of, speech_of, token_of
from consensus_lab.board.text import name_in
from consensus_lab.kernel import CLIENT, Address, Disconnected, Send
from consensus_lab.language.sentences import language, tr
from consensus_lab.narrator.events import content_of, is_heartbeat
from consensus_lab.narrator.own_designs import with_field_names
from consensus_lab.plugins.stand_ins import StandIn
from consensus_lab.presentation.picture import QUIET, Board, Standing
from consensus_lab.scenarios.costs import left
from consensus_lab.sim import Deliver, Submit, World, WorldStep
from consensus_lab.sim.faults import Delay, Drop, Duplicate, InterruptedSending, Reset, sent_by
from consensus_lab.sim.network import Link

MOST_EARLIER = 5
"""If more messages of earlier rounds are in flight than this, they are drawn only with the details."""
MOST_EARLIER_BESIDE_OTHERS = 4
"""The same for a round that has messages of its own, from which the earlier ones must not distract."""
NUMBERED_LABEL = re.compile(r"[A-Z]+ (?P<entry_id>\d+\.\d+)")
"""The label of a message that names an entry of a log by an epoch and a counter, such as ``PROPOSAL 1.2``."""
AND_OTHERS = " …"
"""Ends the label of an arrow if messages of other kinds have followed on its route."""
MOST_KEPT_ARROWS = 256
_arrows_by_message: dict[tuple[int, str], tuple[Any, Arrow]] = {}
"""The words of recent messages, by the message's id and the language. A message never changes, and is drawn in every
round in which it is in flight. It is kept, too, so that no other object gets its id."""


def arrows_of(shown: Sequence[WorldStep], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """The arrows of a round that has these `steps`, of which some are `shown`, and that ends in the world `after`.

    They stand for the messages that arrived or were lost in the round. If there are none, they stand for the messages
    that the round has sent. The answers to the outside world come last.
    """
    sent: list[tuple[Address, Send]] = []
    for step in steps:
        # `left(step)` has the effects that leave the node in this step, without those that still wait for the disk.
        sent += [(str(step.choice.actor), effect) for effect in left(step) if isinstance(effect, Send)]

    # Each link gets only one arrow, for the first kind of message on it. So we put the heartbeats last.
    heartbeats_last = sorted(shown, key=lambda step: is_heartbeat(content_of(step.choice)))
    arrows = [arrow_of_step(step) for step in heartbeats_last]
    if all(arrow is None or is_inside_a_client(arrow, after) for arrow in arrows):
        arrows = [_arrow_in_flight(sender, send, after) for sender, send in sent]
    elif all(arrow is None or arrow.fate == "lost" for arrow in arrows):
        # If we drew only the lost part of a broadcast, nobody else would seem to have been sent anything.
        broadcasts = {(arrow.sender, arrow.kind) for arrow in arrows if arrow is not None}
        taken_links = {(arrow.sender, arrow.to) for arrow in arrows if arrow is not None}
        for sender, send in sent:
            if (sender, type(send.message)) in broadcasts and (sender, send.to) not in taken_links:
                arrows.append(_arrow_in_flight(sender, send, after))
    arrows += [_arrow(sender, CLIENT, send.message, "arrived") for sender, send in sent if send.to == CLIENT]

    merger = _ArrowMerger()
    for arrow in arrows:
        if arrow is not None and arrow.sender != arrow.to:
            merger.add(arrow)
    return merger.result()


def is_inside_a_client(arrow: Arrow, world: World) -> bool:
    """Whether an arrow joins the outside world and a client node. That is a call within one program, not a message."""
    ends = (arrow.sender, arrow.to)
    if CLIENT not in ends:
        return False
    processes = world.cast.processes
    return any(end in processes and processes[end].role == "client" for end in ends)


def is_client(node: Address, world: World) -> bool:
    processes = world.cast.processes
    return node == CLIENT or (node in processes and processes[node].role == "client")


def joins_two_clients(link: tuple[Address, Address], world: World) -> bool:
    """The simulator has a link between any two nodes, but clients never talk to each other."""
    return all(is_client(end, world) for end in link)


def with_counts(arrows: Sequence[Arrow], steps: Sequence[WorldStep], after: World) -> tuple[Arrow, ...]:
    """If one arrow stands for several requests of a client that look alike, write their number on its token."""
    arrivals = [arrow_of_step(step) for step in steps if isinstance(step.choice, Deliver | Submit)]
    counts = Counter((arrow.sender, arrow.to, arrow.token) for arrow in arrivals if arrow is not None)
    counted = []
    for arrow in arrows:
        count = counts[arrow.sender, arrow.to, arrow.token]
        if count > 1 and is_client(arrow.sender, after) and arrow.fate == "arrived" and not arrow.token.label:
            label = tr("twice:") if count == 2 else tr("{count} times:", count=count)
            arrow = arrow._replace(token=arrow.token._replace(label=label, label_topic=""))
        counted.append(arrow)
    return tuple(counted)


def telling_arrivals(hidden: Sequence[WorldStep], board: Board, drawn: Sequence[Arrow]) -> tuple[Arrow, ...]:
    """The arrows for those `hidden` steps of a round without which its picture would have an effect without a cause.

    These deliver an answer that a tally has just counted, or a message whose class says `is_always_drawn`.
    """
    taken_links = {(arrow.sender, arrow.to) for arrow in drawn}
    arrows = []
    for step in reversed(hidden):
        arrow = arrow_of_step(step) if isinstance(step.choice, Deliver) else None
        if arrow is None or arrow.sender == arrow.to or (arrow.sender, arrow.to) in taken_links:
            continue
        tally = board.standings.get(arrow.to, Standing()).tally
        is_counted = tally is not None and arrow.sender in tally.newly_counted
        if is_counted or arrow.is_always_drawn:
            arrows.append(arrow._replace(is_routine=True))  # so the bubble stays with what the round is about
            taken_links.add((arrow.sender, arrow.to))
    return tuple(reversed(arrows))


def still_in_flight(before: World, after: World, drawn: Sequence[Arrow], phase: Phase) -> tuple[Arrow, ...]:
    """The arrows for the messages that were sent before a round, and have not arrived by its end.

    A link gets an arrow for its oldest message, unless one is `drawn` on it already. We leave out routine messages, and
    those whose receiver is down.
    """
    taken_links = {(arrow.sender, arrow.to) for arrow in drawn}
    arrows = []
    for envelope in after.network.flight:
        message = envelope.message
        if envelope.link in taken_links or envelope.sender == envelope.to or not after.machines[envelope.to].up:
            continue
        if isinstance(message, Disconnected) or is_heartbeat(message) or phase(message) == QUIET:
            continue
        # Rounds may take steps in another order than the recorded one, so serial numbers differ between their worlds.
        earlier = before.network.find(envelope.sender, envelope.to, message)
        if earlier is not None:
            fate: Fate = "held" if after.network.is_cut(envelope.link) else "flying"
            arrow = _arrow(envelope.sender, envelope.to, message, fate)._replace(is_earlier=True)
            arrows.append(_labeled(arrow, tr("delayed")) if envelope.delays else arrow)
            taken_links.add(envelope.link)
    return tuple(arrows)


def still_to_arrive(after: World, drawn: Sequence[Arrow]) -> tuple[Arrow, ...]:
    """The arrows for the messages in flight that have the class and the receiver of one that has arrived.

    A fold may send three answers and deliver two. Without the third, a tally would seem to overlook a node.
    """
    taken_links = {(arrow.sender, arrow.to) for arrow in drawn}
    waves = {(arrow.kind, arrow.to) for arrow in drawn if arrow.fate == "arrived" and not arrow.is_routine}
    arrows = []
    for envelope in after.network.flight:
        is_in_wave = (type(envelope.message), envelope.to) in waves and envelope.sender != envelope.to
        if is_in_wave and envelope.link not in taken_links and not after.network.is_cut(envelope.link):
            arrows.append(_arrow(envelope.sender, envelope.to, envelope.message, "flying")._replace(is_earlier=True))
            taken_links.add(envelope.link)
    return tuple(arrows)


def asked_about(world: World, drawn: Sequence[tuple[Address, Address, str]]) -> tuple[Arrow, ...]:
    """The arrows for the messages in flight that a question names: the oldest of that class on each link."""
    arrows: dict[tuple[Address, Address], Arrow] = {}
    for envelope in world.network.flight:
        if (*envelope.link, type(envelope.message).__name__) in drawn and envelope.sender != envelope.to:
            fate: Fate = "held" if world.network.is_cut(envelope.link) else "flying"
            arrow = _arrow(envelope.sender, envelope.to, envelope.message, fate)
            arrows.setdefault(envelope.link, arrow._replace(speech=""))
    return arrows_between_groups(list(arrows.values()), world.cast)


def without_backlog(arrows: Sequence[Arrow], lingering: frozenset[str] = frozenset()) -> tuple[Arrow, ...]:
    """Leave out the earlier messages that would hide what a round is about.

    These are the messages that pile up at a cut link. If too many others remain, we leave them all out, because a
    selection would suggest that the rest have arrived. The names in `lingering` are not counted, because the topics
    remove those messages later.
    """
    of_this_round = [arrow for arrow in arrows if not arrow.is_earlier]
    flying = [arrow for arrow in arrows if arrow.is_earlier and arrow.fate == "flying"]
    count = sum(arrow.name not in lingering for arrow in flying)
    if count > (MOST_EARLIER_BESIDE_OTHERS if of_this_round else MOST_EARLIER):
        return tuple(of_this_round)
    return (*of_this_round, *flying)


class _Route(NamedTuple):
    """The place of an arrow in a picture. Lost messages have a place of their own, so that a loss is always drawn."""

    sender: Address
    to: Address
    is_lost: bool


class _ArrowMerger:
    """Reduces the messages of a round to one arrow on each route between two nodes.

    We draw the first kind of message on the route, and add "…" to its label if other kinds followed. Of several
    messages of that kind we draw the last, because the picture shows the state after it. If they are about slots of a
    log, the one with the highest slot speaks for them.
    """

    def __init__(self) -> None:
        self._arrows: dict[_Route, Arrow] = {}
        self._routes_with_other_kinds: set[_Route] = set()
        self._slots: dict[tuple[Address, Address, Fate], set[int]] = {}
        self._first_tokens: dict[tuple[Address, Address, Fate], str] = {}
        self._entry_ids: dict[tuple[Address, Address, Fate], list[str]] = {}

    def add(self, arrow: Arrow) -> None:
        route = _Route(arrow.sender, arrow.to, is_lost=arrow.fate == "lost")
        earlier = self._arrows.get(route)
        if earlier is not None and earlier.name != arrow.name:
            self._routes_with_other_kinds.add(route)
        elif earlier is not None or route.is_lost or not self._opposes_another_kind(arrow):
            # The arrow replaces an earlier one of its kind, or takes a free route.
            merged = self._covering_earlier(arrow)
            if earlier is not None and (earlier.slot or 0) > (arrow.slot or 0):
                merged = merged._replace(slot=earlier.slot, speech=earlier.speech)
            self._arrows[route] = merged

    def _opposes_another_kind(self, arrow: Arrow) -> bool:
        """Whether a message of another kind is already drawn in the opposite direction.

        A picture has arrows in both directions between two nodes only if they are for the same kind of message, or
        if one answers the client.
        """
        if arrow.to == CLIENT:
            return False
        opposite = self._arrows.get(_Route(arrow.to, arrow.sender, is_lost=False))
        return opposite is not None and opposite.kind is not arrow.kind and opposite.name != arrow.name

    def _covering_earlier(self, arrow: Arrow) -> Arrow:
        """Let an arrow also stand for earlier messages about other entries of a log, with a token like ``A…C``."""
        label = self._label_with_earlier(arrow)
        token = arrow.token
        first_text = self._first_tokens.setdefault((arrow.sender, arrow.to, arrow.fate), token.text)
        if label != arrow.label and first_text != token.text:
            token = token._replace(text=f"{first_text}…{token.text}")
        return arrow._replace(label=label, token=token)

    def _label_with_earlier(self, arrow: Arrow) -> str:
        """Record the slot or the entry id of an arrow, and return a label that also covers those recorded before.

        Messages about different entries of a log do not replace each other. So the label counts their slots, as in
        ``Accept (3 slots)``, or lists their ids, as in ``PROPOSAL 1.1, 1.2``.
        """
        key = (arrow.sender, arrow.to, arrow.fate)
        if arrow.slot is not None:
            slots = self._slots.setdefault(key, set())
            slots.add(arrow.slot)
            if len(slots) == 1:
                return arrow.label
            return tr("{kind} ({count} slots)", kind=arrow.name, count=len(slots))

        match = NUMBERED_LABEL.fullmatch(arrow.label)
        if match is None:
            return arrow.label
        entry_ids = self._entry_ids.setdefault(key, [])
        if match["entry_id"] not in entry_ids:
            entry_ids.append(match["entry_id"])
        listed = ", ".join(entry_ids) if len(entry_ids) <= 2 else f"{entry_ids[0]} … {entry_ids[-1]}"
        return f"{arrow.name} {listed}"

    def result(self) -> tuple[Arrow, ...]:
        arrows = []
        for route, arrow in self._arrows.items():
            has_other_kinds = route in self._routes_with_other_kinds
            arrows.append(arrow._replace(label=arrow.label + AND_OTHERS) if has_other_kinds else arrow)
        return tuple(arrows)


def not_overtaken(steps: Sequence[tuple[World, WorldStep]]) -> Iterator[WorldStep]:
    """Yield the steps, except those that deliver a message after a newer one of its class has arrived on the same link.

    Only the last message of a class gets an arrow, so the older message would seem to have caused the effect of the
    newer one. We always keep a message that is refused, or that is about a single slot of a log. Each step is given
    with the world before it.
    """
    newest_serials: dict[tuple[Link, type], int] = {}
    for before, step in steps:
        choice = step.choice
        # Messages that are about a single slot have the attribute `for_one_slot`.
        if isinstance(choice, Deliver) and not step.refusal and not hasattr(choice.message, "for_one_slot"):
            envelope = choice.envelope(before)
            key = (envelope.link, type(envelope.message))
            if envelope.serial < newest_serials.get(key, 0):
                continue
            newest_serials[key] = envelope.serial
        yield step


def lost_with_connection(before: World, step: WorldStep) -> Iterator[Arrow]:
    """The arrows for the messages that a fault interrupts. Most steps have none.

    If a node crashes while sending, its last message to each receiver is drawn, whether that message is lost or not.
    If a connection breaks, the first message that was in flight in each direction is drawn.
    """
    fault = step.choice
    if isinstance(fault, InterruptedSending):
        unsent = fault.unsent(before.network)
        # On a link with both fates, the lost message is the news.
        last_to = {envelope.to: envelope for envelope in (*sent_by(fault.node, before.network), *unsent)}
        for to, envelope in last_to.items():
            if to != fault.node:
                fate_of_survivor: Fate = "held" if before.network.is_cut(envelope.link) else "flying"
                yield _arrow(fault.node, to, envelope.message, "lost" if envelope in unsent else fate_of_survivor)
    if isinstance(fault, Reset):
        for sender, to in ((fault.sender, fault.to), (fault.to, fault.sender)):
            first = next(before.network.on((sender, to)), None)
            if first is not None and not isinstance(first.message, Disconnected):
                yield _arrow(sender, to, first.message, "lost")


def arrow_of_step(step: WorldStep) -> Arrow | None:
    """The arrow for the message or request that arrives, or meets a fault, in a step. None for any other step."""
    choice = step.choice
    if isinstance(choice, Delay | Duplicate):
        return _arrow_of_mishap(choice, step.world)
    if not isinstance(choice, Deliver | Drop | Submit):
        return None
    content = content_of(choice)
    if isinstance(content, Disconnected):
        return None  # a node notices by itself that a connection has ended: nobody sends that
    if isinstance(choice, Submit) and isinstance(step.world.cast.processes.get(choice.to), StandIn):
        return None  # The test tells a stand-in what to send. No client has sent that message.
    if isinstance(choice, Drop):
        return _arrow(choice.sender, choice.to, content, "lost")
    sender = CLIENT if isinstance(choice, Submit) else choice.sender
    return _arrow(sender, choice.to, content, "refused" if step.refusal else "arrived")


def _arrow_of_mishap(fault: Delay | Duplicate, after: World) -> Arrow:
    """The arrow for a message that has just been delayed or copied. It says that this is not its sender's doing."""
    arrow = _arrow(fault.sender, fault.to, fault.message, "flying")
    if isinstance(fault, Delay):
        mishap = tr("delayed")
        speech = tr("(delayed by the network) {speech}", speech=arrow.speech)
    else:
        in_flight = [envelope.message for envelope in after.network.on((fault.sender, fault.to))]
        mishap = tr("{count} copies", count=in_flight.count(fault.message))
        speech = tr("(copied by the network) {speech}", speech=arrow.speech)
    if arrow.speech not in ("", arrow.label):
        arrow = arrow._replace(speech=speech)
    return _labeled(arrow, mishap)


def _labeled(arrow: Arrow, mishap: str) -> Arrow:
    """Write on a token what has become of its message, such as a delay."""
    return arrow._replace(token=arrow.token._replace(label=f"{mishap}:", label_topic=""))


def dated(arrow: Arrow, sent: Sent) -> Arrow:
    """Begin the speech of an arrow with a remark on when its message was sent."""
    speech = arrow.speech
    if sent == "earlier":
        speech = tr("(earlier) {speech}", speech=speech)
    elif sent == "before the pause":
        speech = tr("(before the pause) {speech}", speech=speech)
    elif sent == "before the crash":
        speech = tr("(before the crash) {speech}", speech=speech)
    return arrow._replace(speech=speech, sent=sent)


def with_mishaps(arrows: Sequence[Arrow], steps: Sequence[tuple[World, WorldStep]]) -> tuple[Arrow, ...]:
    """Mark the messages that arrive after a delay, or as duplicates. Each step is given with the world before it."""
    mishaps = {}
    for before, step in steps:
        if isinstance(step.choice, Deliver):
            envelope = step.choice.envelope(before)
            mishap = tr("duplicate") if envelope.copy else tr("delayed") if envelope.delays else ""
            mishaps[envelope.sender, envelope.to, type(envelope.message)] = mishap
    marked = []
    for arrow in arrows:
        mishap = mishaps.get((arrow.sender, arrow.to, arrow.kind or object), "")
        if mishap and arrow.fate != "lost":
            arrow = _labeled(arrow, mishap)
            if arrow.speech not in ("", arrow.label):  # Its words may no longer be true of its sender.
                arrow = dated(arrow, "earlier")
        marked.append(arrow)
    return tuple(marked)


def _arrow_in_flight(sender: Address, send: Send, after: World) -> Arrow | None:
    """The arrow for a message to a node that is still in flight in the world `after`, or that could not leave."""
    if send.to == CLIENT or send.to not in after.machines:
        return None
    is_cut = after.network.is_cut((sender, send.to))
    is_in_flight = after.network.find(sender, send.to, send.message)
    if is_in_flight:
        return _arrow(sender, send.to, send.message, "held" if is_cut else "flying")
    if is_cut or not after.machines[send.to].up:
        return _arrow(sender, send.to, send.message, "lost")
    return None


def slot_of(message: Any) -> int | None:
    """The slot of a log, if the message is about that slot alone."""
    return message.slot if hasattr(message, "for_one_slot") else None


def _arrow(sender: Address, to: Address, message: Any, fate: Fate) -> Arrow:
    """Make the arrow for a message of any protocol."""
    key = (id(message), language())
    if key not in _arrows_by_message:
        if len(_arrows_by_message) >= MOST_KEPT_ARROWS:
            _arrows_by_message.clear()
        _arrows_by_message[key] = (message, _arrow_without_ends(message))
    return _arrows_by_message[key][1]._replace(sender=sender, to=to, fate=fate)


def _arrow_without_ends(message: Any) -> Arrow:
    """What an arrow has from its message alone. The message's class may choose its words with optional methods.

    `on_arrow` returns the label, for a message whose key fields would be cryptic. `name_on_arrow` returns a word that
    replaces the name, too, for a message whose name would mislead. `board.speech` explains `token` and `speech`.
    """
    text = str(answer_of(message, "name_on_arrow") or with_field_names(message))
    own_label = answer_of(message, "on_arrow")
    label = text if own_label is None else str(own_label)
    name = name_in(text)
    slot = slot_of(message)
    token = token_of(message, name, label)
    speech = speech_of(message, label)
    arrow = Arrow("", "", label, name, "flying", slot, type(message), token, speech, is_routine=is_heartbeat(message))
    return arrow._replace(is_always_drawn=bool(getattr(message, "is_always_drawn", False)), plain_label=token.label)
