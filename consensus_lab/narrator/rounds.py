"""The caption of a round: its faults, what arrives, the results, and what is lost.

A protocol's own `say` or `Wording` comes before the general words. `presentation.facts` joins the facts into sentences.

A round is either part of a story, which has narration of its own, or on a *branch*, where the reader has taken over.
Nobody has written narration for a branch, so its captions explain more.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from typing import Any, Literal, NamedTuple

from consensus_lab.kernel import CLIENT, Address, Decide, Disconnected, Force, Process, View
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.events import (
    RECEIVES,
    content_of,
    event,
    is_heartbeat,
    lost_in,
    of_disk,
    records,
    sends,
    starts_afresh,
)
from consensus_lab.narrator.own_designs import changed_field_facts, with_field_names
from consensus_lab.narrator.values import Write
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    ROOM,
    USUAL,
    WHAT,
    WHO,
    Arrival,
    Delivery,
    Event,
    Fact,
    Names,
    Wording,
    called,
    fact,
    first_sentences,
    fits_a_row,
    headline_of,
    new_decisions,
    told,
)
from consensus_lab.sim import Choice, Deliver, Fire, Submit, Sync, World, WorldStep
from consensus_lab.sim.faults import (
    Crash,
    CrashLosing,
    Cut,
    Drop,
    Heal,
    InterruptedSending,
    Pause,
    Recover,
    Resume,
    Wipe,
    sent_by,
)

Opener = Literal["", "message", "timer", "request", "fault", "fold", "idle"]
"""The kind of event with which a round begins.

A "fold" is many steps that a story's author has merged, and an "idle" round has only routine steps such as heartbeats.
"""
Say = Callable[[Event], str | None]
"""A protocol's function that returns the sentence for a whole round, or None for the general words."""
MOST_NAMED = 2
"""If a node makes more decisions than this in one round, the caption only counts them."""
FINISHED = "{text}"
"""The words of a fact whose only value is a protocol's finished text for the whole round."""
REJECTS = "{who:|Each of }{who} {why}, and so rejects it."
FAILURES = (Exception, SystemExit, TimeLimit)
"""The errors that we catch when we ask a protocol for its own sentences. We then use the general sentences."""


@dataclass(eq=False)
class Round:
    """The steps that one slide shows together, such as "all acceptors receive Prepare".

    Steps are known by their numbers in the run, from 0.
    """

    kind: str = ""  # the name of its phase, of its class of messages, or of its fault, such as "Prepare" or "crash"
    opener: Opener = ""  # the kind of event with which it begins; empty while all of its steps are hidden
    is_phase: bool = False  # whether `kind` is the name of a phase, which covers several classes of messages
    numbers: list[int] = field(default_factory=list)  # the numbers of all of its steps
    shown: list[int] = field(default_factory=list)  # the numbers of the steps that the caption and the arrows show
    sentence: str = ""  # if a story's author has merged these steps into one round: the author's caption for it
    routine: set[int] = field(default_factory=set)  # on a branch: the numbers of heartbeats and repeated steps
    on_branch: bool = False  # whether the viewer has left the story's script before this round
    without_arrow: set[int] = field(default_factory=set)  # the shown steps that only the caption mentions


class Caption(NamedTuple):
    """What is said about a round, in two lengths."""

    sentence: str  # up to two lines
    headline: str  # its most important facts, in one row wherever possible
    facts: Sequence[Fact] = ()  # what it is made of; empty if an author has written it

    def followed_by(self, sentence: str, headline: str = "") -> Caption:
        """This caption with more words at the end of both lengths."""
        return self._replace(sentence=joined([self.sentence, sentence]), headline=joined([self.headline, headline]))


class _ShownStep(NamedTuple):
    """A step that the caption speaks of, and the world just before it."""

    before: World
    step: WorldStep


def caption(
    round_: Round, steps: Sequence[WorldStep], before: World, after: World, wording: Wording, say: Say | None
) -> Caption:
    """Write the caption of a round: its faults, the messages that arrive, the results, and the messages that are lost.

    `steps` are those of the whole run, and `before` and `after` are the worlds around the round. The protocol may word
    the whole round with its function `say`, or single steps with its `wording`. We collect facts, and `told` then joins
    them into sentences, dropping the least important ones if there is no room.
    """
    if round_.sentence:
        sentence = translated(round_.sentence)
        return Caption(sentence, first_sentences(sentence))
    numbers = _numbers_to_tell(round_, steps)
    shown_steps = [_ShownStep(steps[number - 1].world if number else before, steps[number]) for number in numbers]
    arrival_steps = [item for item in shown_steps if isinstance(item.step.choice, Deliver | Fire | Submit)]
    arrivals = [_arrival(item, before, after) for item in arrival_steps]
    write_record = partial(_record_text, wording)

    earlier_steps = steps[: numbers[0]] if round_.on_branch else None
    fault_facts = _fault_facts(shown_steps, earlier_steps, write_record)

    whole_sentence = text_of(say, _event(arrivals, before, after, round_)) if arrivals else None
    if whole_sentence:
        # The sentence is finished and translated, so it becomes the only value of a fact that adds no words.
        facts = [Fact(FINISHED, parts=("", "", ""), values=(("text", whole_sentence),), weight=RESULT)]
    else:
        facts = _arrival_facts(arrivals, arrival_steps, wording, with_general_words=bool(round_.shown))
        if round_.on_branch and not after.cast.groups:  # a heartbeat within a group would only distract
            facts += _heartbeat_facts(steps[number] for number in round_.numbers if number not in numbers)
        facts += _facts_from(wording.of_results or _decision_facts, before, after)
        facts += changed_field_facts(arrivals) if wording.tells_fields else ()

    facts = [*fault_facts, *_with_duplicates(facts, arrival_steps, has_decision=bool(new_decisions(before, after)))]

    stopped_sender_facts = list(_stopped_sender_facts(arrivals, before))
    remarks: list[Fact] = []  # they explain where a message comes from
    if round_.on_branch:
        # A message from a crashed or paused node is puzzling, and on a branch no author's narration explains it. So
        # we give our explanation the highest weight, which keeps it from being dropped.
        explanations = [remark._replace(weight=RESULT) for remark in stopped_sender_facts]
        remarks = [*_old_message_facts(numbers, steps, before), *explanations]
        stopped_sender_facts = []
    facts += [*remarks, *_unfinished_write_facts(shown_steps, after, write_record)]

    losses = _loss_facts_that_fit(shown_steps, arrivals, after, beside=facts)
    words = _caption_of([*facts, *stopped_sender_facts, *losses], fault_facts[:1], remarks)
    # No picture shows that a client is left without a result, so even the headline says it, whether or not it fits.
    of_clients = told(_client_facts(wording, before, after)) if round_.on_branch else ""
    return words.followed_by(of_clients, of_clients)


def _caption_of(facts: Sequence[Fact], leading: Sequence[Fact] = (), remarks: Sequence[Fact] = ()) -> Caption:
    """Write facts in both lengths.

    A headline always has the `leading` facts, and those that differ from them only in their nodes. It leaves out the
    `remarks`, which explain other facts and mean little alone.
    """
    sentence = told(facts) or tr("Time passes.")
    if fits_a_row(sentence):
        return Caption(sentence, sentence, facts)
    leading_words = {item.words for item in leading}
    weighted = []
    for item in facts:
        if item.words in leading_words:
            weighted.append(item._replace(weight=RESULT + 1))
        elif item in remarks:
            weighted.append(item._replace(weight=DETAIL))
        else:
            weighted.append(item)
    return Caption(sentence, headline_of(weighted), facts)


def _numbers_to_tell(round_: Round, steps: Sequence[WorldStep]) -> list[int]:
    """The numbers of the steps that the caption describes.

    These are the round's shown steps. If all steps are hidden, we take those that are not disk syncs, or else all of
    them.
    """
    if round_.shown:
        return round_.shown
    without_syncs = [number for number in round_.numbers if not isinstance(steps[number].choice, Sync)]
    return without_syncs or round_.numbers


def idle_caption(before: World, steps: Sequence[WorldStep]) -> Caption:
    """The caption for steps that change nothing: how long they last, what is repeated, and which heartbeats fail."""
    after = steps[-1].world
    heartbeat_links = []
    repeats = []  # the sender, the name and the receiver of each other message that a timer has sent
    for step in steps:
        if not isinstance(step.choice, Fire):
            continue
        for send in sends(step):
            if not is_heartbeat(send.message):
                repeats.append((step.choice.node, type(send.message).__name__, send.to))
            elif send.to in after.machines:
                heartbeat_links.append((step.choice.node, send.to))

    time = duration(after.now - before.now)
    if heartbeat_links and all(is_heartbeat(send.message) for step in steps for send in sends(step)):
        facts = [fact("For {time}, only heartbeats are sent.", time=time)]
    else:
        facts = [fact("For {time}, nothing new happens.", time=time)]
    facts += _repetition_facts(repeats)
    for sender, to in heartbeat_links:
        if after.network.is_cut((sender, to)) or not after.machines[to].running:
            facts.append(fact("{who} {who:receives|receive} no heartbeat from {senders}.", senders=sender, who=to))
    return _caption_of(facts)


def _repetition_facts(repeats: Sequence[tuple[Address, str, Address]]) -> Iterator[Fact]:
    """Say who sends which message again. A node "keeps sending" one if it sends it to some receiver more than once."""
    counts = Counter(repeats)
    persistent = {(sender, name) for (sender, name, _), count in counts.items() if count > 1}
    for sender, name, _ in repeats:
        if (sender, name) in persistent:
            yield fact("{who} {who:keeps|keep} sending {what}.", who=sender, what=name)
        else:
            yield fact("{who} {who:sends|send} {what} again.", who=sender, what=name)


def duration(microseconds: int) -> str:
    """A span of time for a reader: ``200 ms``, ``9.5 s``."""
    seconds = max(microseconds, 0) / SECOND
    if seconds >= 0.95:  # It would be rounded to at least 1 s.
        return f"{round(seconds, 1):g} s"
    return f"{math.ceil(seconds * 1000)} ms"


def joined(sentences: Iterable[str]) -> str:
    """Join sentences with spaces, except after a Chinese one. Empty sentences are skipped."""
    text = ""
    for sentence in sentences:
        if not sentence:
            continue
        if text and text[-1] not in "。！？":
            text += " "
        text += sentence
    return text


# -- a protocol's own words --------------------------------------------------------------------------------------------
# A protocol's functions for sentences may raise an error on the processes that a student has written. We ignore it.


def text_of(function: Callable[..., str | None] | None, *arguments: Any) -> str | None:
    """The text that a function of a protocol returns. None if there is no function, or it fails or returns no text."""
    try:
        text = function(*arguments) if function else None
    except FAILURES:
        return None
    return text if isinstance(text, str) else None


def _facts_from(function: Callable[..., Iterable[Fact]] | None, *arguments: Any) -> list[Fact]:
    """The facts that a function of a protocol returns. There are none if there is no function, or if it fails."""
    try:
        return list(function(*arguments)) if function else []
    except FAILURES:
        return []


def _record_text(wording: Wording, record: object) -> str:
    """Name a journal record in the protocol's words, such as "the vote for red", or else in general words."""
    return text_of(wording.of_record, record) or tr("the record {record}", record=_short_text(record))


def _arrival(shown_step: _ShownStep, round_start: World, round_end: World) -> Arrival:
    """Describe a step in which a message, a timer or a request arrives, as a protocol's `Wording` needs it."""
    step = shown_step.step
    receiver = str(step.choice.actor)
    if isinstance(step.choice, Deliver):
        sender = step.choice.sender
    elif isinstance(step.choice, Submit):
        sender = CLIENT
    else:
        sender = receiver  # a timer comes from its own node
    return Arrival(
        sender=sender,
        to=receiver,
        message=content_of(step.choice),
        refusal=translated(step.refusal) if step.refusal else "",
        effects=step.asked,
        old=shown_step.before.processes.get(receiver),
        new=step.world.processes.get(receiver),
        before=round_start,
        after=round_end,
    )


def _event(arrivals: Sequence[Arrival], before: World, after: World, round_: Round) -> Event:
    """Describe a whole round, as a protocol's `say` needs it."""
    deliveries = tuple(Delivery(arrival.sender, arrival.to, arrival.message, arrival.refusal) for arrival in arrivals)
    message = deliveries[0].message
    of_same_class = [delivery for delivery in deliveries if type(delivery.message) is type(message)]
    position = {node: index for index, node in enumerate((CLIENT, *after.cast.addresses))}
    senders = sorted({delivery.sender for delivery in of_same_class}, key=lambda node: position[node])
    receivers = sorted({delivery.to for delivery in of_same_class}, key=lambda node: position[node])
    phase = round_.kind if round_.is_phase else ""
    return Event(message, Names(senders), Names(receivers), deliveries, before, after, phase, tuple(arrivals))


# -- the clients -------------------------------------------------------------------------------------------------------


def _client_facts(wording: Wording, before: World, after: World) -> list[Fact]:
    """Say which clients are left without a result between two worlds, because their node has crashed or given up."""
    facts = []
    for node in nodes_with_waiting_clients(wording, before):
        if not after.machines[node].up:
            words = "The {who:client|clients} of {who} {who:loses its connection|lose their connections}, unanswered."
            facts.append(fact(words, RESULT, who=node))
    for answer in after.answers[len(before.answers) :]:
        facts += _facts_from(wording.of_answer, answer.sender, answer.message)
    return facts


def nodes_with_waiting_clients(wording: Wording, world: World) -> list[Address]:
    try:
        return list(wording.waiting_clients(world)) if wording.waiting_clients else []
    except FAILURES:
        return []


# -- what arrives ------------------------------------------------------------------------------------------------------


def _arrival_facts(
    arrivals: Sequence[Arrival], arrival_steps: Sequence[_ShownStep], wording: Wording, with_general_words: bool
) -> list[Fact]:
    """Describe each arriving message, timer or request with the protocol's `wording`.

    Where the protocol has no words, we use general ones if `with_general_words` is set. `arrival_steps` has the step of
    each arrival. Facts that report a result are moved to the end.
    """
    facts: list[Fact] = []
    for arrival, shown_step in zip(arrivals, arrival_steps, strict=True):
        facts_of_protocol = _facts_from(wording.of_step, arrival)
        if facts_of_protocol:
            facts += facts_of_protocol
        elif with_general_words:
            facts += _general_facts(arrival, shown_step.step.choice)
    return sorted(_in_order_of_arrival(facts), key=lambda item: item.weight == RESULT)


def _in_order_of_arrival(facts: list[Fact]) -> list[Fact]:
    """Keep receivers apart that get the same messages in different orders, because the order may decide their votes.

    `told` gives each message one sentence, which names all of its receivers. That suggests that they all got the
    messages in the order of the sentences. If one of them did not, each order gets a sentence instead.
    """
    # A receiver's rejection refers to the message before it as "it", so such a caption must keep its sentences.
    if any(item.words == REJECTS for item in facts):
        return facts
    receipts = [item for item in facts if item.words == RECEIVES]
    order_of_sentences = list(dict.fromkeys(item.parts[WHAT] for item in receipts))
    senders_by_receiver: dict[Address, dict[str, list[Address]]] = {}  # and then by message, in order of arrival
    for receipt in dict.fromkeys(receipts):
        sender, receiver, message = receipt.parts
        senders_by_receiver.setdefault(receiver, {}).setdefault(message, []).append(sender)
    orders = [list(senders_by_message) for senders_by_message in senders_by_receiver.values()]
    if all(order == sorted(order, key=order_of_sentences.index) for order in orders):
        return facts

    replacements = {
        receiver: _ordered_receipts(receiver, senders_by_message)
        for receiver, senders_by_message in senders_by_receiver.items()
        if len(senders_by_message) > 1
    }
    # `told` writes equal facts only once, so each receipt can be replaced by the fact about all of them.
    return [replacements.get(item.parts[WHO], item) if item.words == RECEIVES else item for item in facts]


def _ordered_receipts(receiver: Address, senders_by_message: dict[str, list[Address]]) -> Fact:
    """Say that a node receives these different messages, and in this order."""
    first, *later = [
        tr("{what} from {senders}", what=message, senders=Names(map(called, senders)))
        for message, senders in senders_by_message.items()
    ]
    sentence = "{who} {who:receives|receive} {first}, then {later}."
    return fact(sentence, who=receiver, first=first, later=tr(", then ").join(later))


def _general_facts(arrival: Arrival, choice: Choice) -> Iterator[Fact]:
    """What can be said of an arrival in any protocol: that it happened, and why the receiver refused it."""
    yield event(choice, write=_short_text)  # a general sentence for this delivery, timer or request
    if arrival.refusal:
        yield arrival.fact(REJECTS, why=arrival.refusal)


def _short_text(message: object) -> str:
    """A message with its key fields, such as ``Prepare 1.p1``, or only its name if that text would fill half a line."""
    text = with_field_names(message)
    half_a_line = ROOM // 4  # ROOM is the length of a caption, which has two lines.
    return text if len(text) < half_a_line else type(message).__name__


def _heartbeat_facts(hidden_steps: Iterable[WorldStep]) -> Iterator[Fact]:
    """Mention each heartbeat that makes its receiver decide something.

    The picture has no arrows for heartbeats, so without this sentence the decision would seem to have no cause.
    """
    for step in hidden_steps:
        choice = step.choice
        decides = any(isinstance(effect, Decide) for effect in step.asked)
        if decides and isinstance(choice, Deliver) and is_heartbeat(choice.message) and choice.sender != choice.to:
            arrival = event(choice, write=lambda message: type(message).__name__)
            yield arrival._replace(weight=RESULT)  # the highest weight, so that the sentence is dropped last


def _decision_facts(before: View, after: View) -> Iterator[Fact]:
    """The decisions of a round, for a protocol that has no words of its own for its results."""
    decisions = new_decisions(before, after)
    counts = Counter(node for node, _ in decisions)
    for node, value in decisions:
        if hasattr(value, "announcement"):
            yield fact("{happened}.", happened=f"{called(node)} {value.announcement()}")
        elif counts[node] <= MOST_NAMED:
            yield fact("{who} {who:decides|decide} {what}.", RESULT, who=node, what=message_text(value))
        else:
            yield fact("{who} {who:makes|make} {count} decisions.", who=node, count=counts[node])


def _with_duplicates(facts: list[Fact], arriving: Sequence[_ShownStep], has_decision: bool) -> list[Fact]:
    """Add the duplicates to a round's facts. They come first, unless that could crowd out a decision."""
    duplicates = _duplicate_facts(arriving)
    if has_decision:
        return [*facts, *(duplicate._replace(weight=USUAL) for duplicate in duplicates)]
    return [*duplicates, *facts]


def _duplicate_facts(arriving: Sequence[_ShownStep]) -> Iterator[Fact]:
    """Point out each message that the network has duplicated, because the picture draws it just like its original."""
    for before, step in arriving:
        choice = step.choice
        if not isinstance(choice, Deliver) or choice.sender == choice.to:
            continue
        is_duplicate = choice.envelope(before).copy
        if is_duplicate:
            values = {"kind": type(choice.message).__name__, "senders": choice.sender, "who": choice.to}
            yield fact("A duplicate of the {kind} message from {senders} reaches {who}.", RESULT, **values)


# -- messages from the past --------------------------------------------------------------------------------------------
# A caption mentions a message when it arrives. By then its sender may have crashed or stepped down. The picture shows
# the sender's present state, so the message would look impossible without an explanation.


def _stopped_sender_facts(arrivals: Sequence[Arrival], before: World) -> Iterator[Fact]:
    """Explain that a message from a node which is now down or paused was sent before the crash or the pause."""
    for arrival in arrivals:
        machine = before.machines.get(arrival.sender)
        if not machine or machine.running or isinstance(arrival.message, Disconnected):
            continue
        # Only a process that replays the recording of a real server has the attribute `stands_in`.
        is_real_server = hasattr(before.cast.processes[arrival.sender], "stands_in")
        if machine.up:  # it is up but not running, so it is paused
            yield arrival.fact("What arrives from {senders} was sent before the pause.", DETAIL)
        elif not is_real_server:  # a real server may have shut down in order instead
            yield arrival.fact("What arrives from {senders} was sent before the crash.", DETAIL)


def _old_message_facts(numbers: Sequence[int], steps: Sequence[WorldStep], before: World) -> Iterator[Fact]:
    """Explain the messages whose sender has changed since it sent them, and those that waited for a paused node."""
    changes_by_sender: dict[Address, set[type | None]] = {}
    resumed_receivers = []
    for number in numbers:
        choice = steps[number].choice
        if not isinstance(choice, Deliver) or isinstance(choice.message, Disconnected):
            continue
        changes = changes_by_sender.setdefault(choice.sender, set())
        changes.add(_outdated_by(choice, steps, number, before))
        envelope = before.network.find(choice.sender, choice.to, choice.message)
        steps_in_flight = steps[envelope.step : number] if envelope else ()
        if any(step.choice == Resume(choice.to) for step in steps_in_flight):
            resumed_receivers.append(choice.to)

    for sender, changes in changes_by_sender.items():
        yield from _changed_sender_facts(sender, changes)
    for receiver in resumed_receivers:
        yield fact("{who} only now {who:receives|receive} what was waiting during the pause.", who=receiver)


def _changed_sender_facts(sender: Address, changes: set[type | None]) -> Iterator[Fact]:
    """Say why the messages of one sender are out of date.

    `changes` says, for each message, what has happened to the sender since: Recover stands for a restart, Deliver for
    the loss of its leadership, Fire for a timeout that changed its state, and None for nothing.
    """
    if len(changes) > 1:
        yield fact("Some of the messages from {senders} are out of date.", senders=sender)
    elif Recover in changes:
        yield fact("What arrives from {senders} was sent before the crash.", RESULT, senders=sender)
    elif Deliver in changes:
        yield fact(
            "What arrives from {senders} was sent while {senders} {senders:was the leader|were leaders}.",
            RESULT,
            senders=sender,
        )
    elif Fire in changes:
        yield fact("What arrives from {senders} was sent in an earlier state.", senders=sender)


def _outdated_by(delivery: Deliver, steps: Sequence[WorldStep], number: int, before: World) -> type | None:
    """Find out what has happened to the sender of a message while the message was in flight.

    Returns the class of the choice that changed the sender: Recover if it restarted, Fire if a timeout changed its
    state, and Deliver if a message ended its leadership. Returns None if none of these happened. `number` is the index
    in `steps` at which the message arrives.
    """
    sender = delivery.sender
    envelope = before.network.find(sender, delivery.to, delivery.message)
    if envelope is None or not before.machines[sender].running:
        return None
    # Begin one step before the message was sent, because the loop needs the world before each step.
    steps_since = steps[max(envelope.step - 1, 0) : number]
    has_led_since_sending = True
    for previous, step in pairwise(steps_since):
        if step.choice.actor != sender:
            continue
        if not any(other.serial == envelope.serial for other in previous.world.network.flight):
            continue  # the message had not been sent yet
        old = previous.world.processes.get(sender)
        new = step.world.processes.get(sender)
        if isinstance(step.choice, Recover) or (isinstance(step.choice, Fire) and _changes_state(old, new)):
            return type(step.choice)
        # We check the role, because a Paxos proposer also stops "leading" when it has simply finished its work.
        if old is None or old.role != "server" or not leads(old):
            has_led_since_sending = False
        steps_down = has_led_since_sending and new is not None and not leads(new)
        if isinstance(step.choice, Deliver) and steps_down and not leads(before.processes[sender]):
            return Deliver  # a message has ended the sender's leadership
    return None


def _changes_state(old: Process | None, new: Process | None) -> bool:
    """Whether two versions of a process differ in their state or in their ballot, if they have one."""
    return any(getattr(old, name, None) != getattr(new, name, None) for name in ("state", "ballot"))


# -- lost messages -----------------------------------------------------------------------------------------------------


def _loss_facts_that_fit(
    shown_steps: Sequence[_ShownStep], arrivals: Sequence[Arrival], after: World, beside: Sequence[Fact]
) -> list[Fact]:
    """Name each lost message. But if several are lost, and the caption would get too long, only say how many.

    `beside` are the caption's other facts.
    """
    drops = [step.choice for _, step in shown_steps if isinstance(step.choice, Drop)]
    losses = list(_loss_facts(drops, arrivals, after))
    if len(drops) > 1:
        important = [item for item in (*beside, *losses) if item.weight > DETAIL]
        # `told` drops the sentences that do not fit. So if twice the room gives another text, some were dropped.
        is_too_long = told(important) != told(important, 2 * ROOM)
        if is_too_long:
            return [fact("{count} messages are lost.", count=len(drops))]
    return losses


def _loss_facts(drops: Sequence[Drop], arrivals: Sequence[Arrival], after: World) -> Iterator[Fact]:
    """Name the lost messages, as in "The Prepare message from p1 never reaches a1."

    That would be misleading if another Prepare from p1 reaches a1 in this round, or is still on its way there. We then
    say "Not every Prepare message from p1 reaches a1."
    """
    getting_through = {(arrival.sender, arrival.to, type(arrival.message)) for arrival in arrivals}
    for envelope in after.network.flight:
        if after.machines[envelope.to].up and not after.network.is_cut(envelope.link):
            getting_through.add((envelope.sender, envelope.to, type(envelope.message)))
    for drop in drops:
        values = {"senders": drop.sender, "who": drop.to, "kind": type(drop.message).__name__}
        if (drop.sender, drop.to, type(drop.message)) in getting_through:
            yield fact("Not every {kind} message from {senders} reaches {who}.", **values)
        else:
            never = "The {kind} {senders:message|messages} from {senders} never {senders:reaches|reach} {who}."
            yield fact(never, **values)


# -- faults and disks --------------------------------------------------------------------------------------------------


def _fault_facts(
    shown_steps: Sequence[_ShownStep], earlier_steps: Sequence[WorldStep] | None, write_record: Write
) -> list[Fact]:
    """Describe the faults and repairs of a round, and then what they do to disks and connections.

    `earlier_steps` are the steps before the round if the viewer has left the story's script, and otherwise None.
    """
    # A step in which no message, timer or request arrives or is lost is a fault, a repair or a disk sync.
    world_before = {step.choice: before for before, step in shown_steps if content_of(step.choice) is None}
    faults = [choice for choice in world_before if not isinstance(choice, Sync)]
    if earlier_steps and faults:
        faults += _same_link_faults_before(faults[0], earlier_steps)

    facts = []
    for fault in faults:
        if isinstance(fault, Recover):
            facts.append(_restart_fact(fault.node, world_before[fault], on_branch=earlier_steps is not None))
        elif isinstance(fault, InterruptedSending):
            facts += _interrupted_sending_facts(fault, world_before[fault])
        elif isinstance(fault, Pause) and fault.holding:
            facts.append(event(fault))
            facts.append(fact("The last messages of {who} have not left yet.", who=fault.node))
        elif isinstance(fault, Wipe) and Crash(fault.node) not in faults:
            wiped = "{who} {who:has|have} crashed, and {who:loses its disk|lose their disks}."
            facts.append(fact(wiped, who=fault.node))
        else:
            facts.append(event(fault, write=_short_text, beside=faults))
    for before, step in shown_steps:
        facts += of_disk(before, step, write_record)
        facts += _side_effect_facts(before, step)
    return facts


def _interrupted_sending_facts(crash: InterruptedSending, before: World) -> Iterator[Fact]:
    """Say which messages a crash interrupts, and which have left in time. Those that have arrived are not affected."""
    unsent = crash.unsent(before.network)
    outgoing = [envelope for envelope in sent_by(crash.node, before.network) if envelope.to != crash.node]
    if isinstance(crash, CrashLosing) and not any(envelope in unsent for envelope in outgoing):
        yield event(Crash(crash.node, crash.kept, crash.torn))  # It loses only messages to itself.
        return
    yield fact("{who} {who:crashes|crash} while sending.", RESULT, who=crash.node)
    for envelope in outgoing:
        values = {"what": type(envelope.message).__name__, "who": envelope.to}
        if envelope in unsent:
            yield fact("The {what} to {who} {what:is|are} lost.", RESULT, **values)
        else:
            yield fact("The {what} to {who} {what:is|are} still in flight.", **values)


def _same_link_faults_before(fault: Choice, earlier_steps: Sequence[WorldStep]) -> list[Choice]:
    """If `fault` cuts a link, return the cuts directly before it, the latest first. If it heals one, return the heals.

    A viewer's command that cuts several links takes a round for each link, and the viewer sees only the last of these
    rounds. So the caption of that round must mention all of the links.
    """
    same: list[Choice] = []
    for step in reversed(earlier_steps):
        if not isinstance(step.choice, Cut | Heal) or step.choice.verb != fault.verb:
            break
        same.append(step.choice)
    return same


def _restart_fact(node: Address, before: World, on_branch: bool) -> Fact:
    """Say that a node restarts, and whether its disk is empty if it was lost or the viewer steers (`on_branch`)."""
    has_empty_disk = not before.journal(node) and not _began_with_data(before, node)
    if ((on_branch or before.lost_disks(node)) and has_empty_disk) or starts_afresh(before, node):
        return fact("{who} {who:restarts|restart} in {who:its|their} initial state.", who=node)
    return fact("{who} {who:restarts|restart} with the state on {who:its disk|their disks}.", who=node)


def _began_with_data(world: World, node: Address) -> bool:
    """Whether a node had data at the start of the run, which is in none of its records.

    The process says so with the optional method `has_data`, which most classes lack.
    """
    has_data = getattr(world.cast.processes[node], "has_data", None)
    return has_data is not None and bool(has_data())


def _side_effect_facts(before: World, step: WorldStep) -> Iterator[Fact]:
    """Say that a wiped node keeps its initial data, or that a crash loses the messages on the node's connections."""
    choice = step.choice
    if isinstance(choice, Wipe) and _began_with_data(before, choice.node):
        yield fact("{who} is restored from a backup made at the start of this run.", RESULT, who=choice.node)
    if not isinstance(choice, Crash):
        return
    node = choice.node
    lost = lost_in(before, step)
    if isinstance(choice, InterruptedSending):  # its own facts say what becomes of the node's messages
        lost = [drop for drop in lost if drop.sender != node]
    if any(drop.sender == node for drop in lost):
        yield fact("Messages in flight from {senders} are lost with the connection.", DETAIL, senders=node)
    elif lost:
        yield fact("Whatever was in flight to {to} is lost.", DETAIL, to=called(node))


def _unfinished_write_facts(shown_steps: Sequence[_ShownStep], after: World, write_record: Write) -> Iterator[Fact]:
    """Name the records that these steps have forced, and that are not on disk at the end of their round."""
    forced = []
    for _, step in shown_steps:
        forced += [(step.choice.actor, effect.record) for effect in step.asked if isinstance(effect, Force)]
    for node, machine in after.machines.items():
        unfinished = [record for record in machine.unwritten if (node, record) in forced]
        text = records(unfinished, write_record)
        if text:
            yield fact("{who} {who:is|are} still writing {records} to disk.", who=node, records=text)
