"""Says one sentence about a round of any protocol. A protocol's own `say` comes first."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from consensus_lab.board.rounds import LATE, Round, content_of
from consensus_lab.board.style import Style
from consensus_lab.kernel import CLIENT, Decide
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.picture import Delivery, Event, Names
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import Choice, Deliver, Fire, Submit, Sync, World, WorldStep
from consensus_lab.sim.faults import (
    Crash,
    Cut,
    Delay,
    Drop,
    Duplicate,
    Heal,
    HealAll,
    Partition,
    Pause,
    Recover,
    Reset,
    Resume,
    Wipe,
)
from consensus_lab.sim.step_sentences import opening

MOST_KINDS = 3
"""A sentence counts the messages of a round, if it has more different ones than this."""


def sentence_of(one: Round, steps: Sequence[WorldStep], before: World, after: World, style: Style) -> str:
    """What happened in a round, and what was lost in it. `steps` are those of the whole run."""
    if one.sentence:
        return translated(one.sentence)
    taken = [steps[number] for number in one.numbers]
    shown = [steps[number] for number in one.shown] or [step for step in taken if not isinstance(step.choice, Sync)]
    faults = [step.choice for step in shown if step.choice.fault or content_of(step.choice) is None]
    lost = [choice for choice in faults if isinstance(choice, Drop)]
    deliveries = tuple(_delivery(step) for step in shown if isinstance(step.choice, Deliver | Fire | Submit))
    sentences = [of_faults([fault for fault in faults if not isinstance(fault, Drop)])]
    if deliveries and not sentences[0]:
        event = _event(deliveries, before, after, one.kind if one.is_phase else "")
        if one.kind == LATE and len({type(each.message) for each in deliveries}) > 1:
            what = _what(each.message for each in deliveries)
            sentences = [tr("Late messages arrive: {what}.", what=what), _decisions(taken)]
        else:
            sentences = [style.say(event) or (_general(event, shown, taken) if one.shown else tr("Time passes."))]
    elif sentences[0]:
        sentences.append(_decisions(taken))
    if not shown:
        who = _names(step.choice.actor for step in taken)
        sentences = [tr("The {who:disk|disks} of {who} {who:finishes|finish} writing.", who=who), _decisions(taken)]
    return joined([*sentences, _losses(lost)])


def joined(sentences: Iterable[str]) -> str:
    """Sentences in a row. Chinese has no space between them."""
    text = ""
    for sentence in filter(None, sentences):
        text += sentence if not text or text[-1] in "。！？" else f" {sentence}"
    return text


def _delivery(step: WorldStep) -> Delivery:
    choice, to = step.choice, str(step.choice.actor)
    sender = choice.sender if isinstance(choice, Deliver) else CLIENT if isinstance(choice, Submit) else to
    return Delivery(sender, to, content_of(choice), translated(step.refusal) if step.refusal else "")


def _event(deliveries: tuple[Delivery, ...], before: World, after: World, phase: str) -> Event:
    message = deliveries[0].message
    alike = [each for each in deliveries if type(each.message) is type(message)]
    order = {node: place for place, node in enumerate((CLIENT, *after.cast.addresses))}
    senders, receivers = (_names(sorted({each[end] for each in alike}, key=order.__getitem__)) for end in (0, 1))
    return Event(message, senders, receivers, deliveries, before, after, phase)


def _general(event: Event, shown: Sequence[WorldStep], taken: Sequence[WorldStep]) -> str:
    """What arrived, and then its most important result: a refusal, or a decision."""
    refused = [each for each in event.deliveries if each.refusal]
    if refused:
        who = _names(each.to for each in refused if each.refusal == refused[0].refusal)
        result = tr("{who} {who:refuses|refuse}: {who:it|each} {why}.", who=who, why=refused[0].refusal)
    else:
        result = _decisions(taken)
    return joined([_arrival(event, shown[0].choice), result])


def _arrival(event: Event, first: Choice) -> str:
    senders, receivers, count = event.senders, event.receivers, len(event.deliveries)
    what = _what(each.message for each in event.deliveries if type(each.message) is type(event.message))
    if event.phase and len({type(each.message) for each in event.deliveries}) > 1:
        who = _names(sorted({end for each in event.deliveries for end in each[:2]}))
        return tr("{who} {who:goes|go} through the {phase}.", who=who, phase=translated(event.phase))
    if count == 1 and hasattr(event.message, "arrival"):
        return tr("{happened}.", happened=opening(first, message_text))
    if isinstance(first, Fire):
        return tr("The timer {what} runs out at {who}.", what=what, who=receivers)
    if isinstance(first, Submit):
        return tr("A client sends {what} to {who}.", what=what, who=receivers)
    if any(sender not in event.before.processes for sender in senders):
        return tr("{what} from {senders} reaches {receivers}.", what=what, senders=senders, receivers=receivers)
    if set(senders) == set(receivers):
        if all(each.sender == each.to for each in event.deliveries):
            return tr("{who} {who:sends|send} {what} to {who:itself|themselves}.", who=senders, what=what)
        return tr("{who} send each other {what}.", who=senders, what=what)
    return tr("{senders} {senders:sends|send} {what} to {receivers}.", senders=senders, what=what, receivers=receivers)


def _decisions(taken: Sequence[WorldStep]) -> str:
    decided = [
        (step.choice.actor, effect.value)
        for step in taken
        for effect in (*step.asked, *step.freed)
        if isinstance(effect, Decide) and not any(effect is held for held in step.held)
    ]
    if decided and all(hasattr(value, "announcement") for _, value in decided):
        return tr("{happened}.", happened=tr("; ").join(f"{node} {value.announcement()}" for node, value in decided))
    if len(texts := {message_text(value) for _, value in decided}) != 1:
        return ""
    who = _names(sorted(str(node) for node, _ in decided))
    return tr("{who} {who:decides|decide} {what}.", who=who, what=texts.pop())


def _what(messages: Iterable[Any]) -> str:
    """One message with its facts; of different ones their kinds."""
    texts = _names(map(message_text, messages))
    kinds = _names(text.partition(" ")[0] for text in texts)
    if len(kinds) > MOST_KINDS:
        return tr("{count} kinds of message", count=len(kinds))
    return str(texts if len(texts) == 1 else kinds)


def _losses(lost: Sequence[Drop]) -> str:
    if not lost:
        return ""
    what, who = _what(drop.message for drop in lost), _names(sorted(drop.to for drop in lost))
    if len({type(drop.message) for drop in lost}) > 1:
        return tr("Lost on the way: {what}.", what=what)
    return tr("{what} never reaches {who}.", what=what, who=who)


def of_faults(faults: Sequence[Choice]) -> str:
    """The faults of one round, which are of one kind."""
    if not faults:
        return ""
    who = _names(fault.actor for fault in faults)
    match faults[-1]:
        case Crash():
            return tr("{who} {who:crashes|crash}. Only what is on {who:its disk|their disks} is left.", who=who)
        case Recover():
            return tr("{who} {who:starts|start} again with what is on {who:its disk|their disks}.", who=who)
        case Wipe():
            return tr("{who} {who:loses its disk|lose their disks}.", who=who)
        case Pause():
            return tr("{who} {who:pauses|pause}, as in a long garbage collection.", who=who)
        case Resume():
            return tr("{who} {who:wakes|wake} up again.", who=who)
        case Delay() | Duplicate():
            some = [fault for fault in faults if isinstance(fault, Delay | Duplicate)]
            what, to = _what(fault.message for fault in some), _names(fault.to for fault in some)
            return tr(
                "The network holds up {what} to {who}."
                if isinstance(some[0], Delay)
                else "The network copies {what} to {who}.",
                what=what,
                who=to,
            )
        case Partition():
            return tr("The network splits.")
        case HealAll():
            return tr("The network is whole again.")
    return _of_links(faults)


def _of_links(faults: Sequence[Choice]) -> str:
    ends = {frozenset((fault.sender, fault.to)) for fault in faults if isinstance(fault, Cut | Heal | Reset)}
    last = faults[-1]
    if len(ends) > 1 and isinstance(last, Cut | Heal):
        return tr("Several links are cut." if isinstance(last, Cut) else "Several links work again.")
    if len(ends) > 1 and isinstance(last, Reset):
        return tr("Several connections break.")
    if isinstance(last, Reset):
        return tr("The connection between {one} and {other} breaks.", one=last.sender, other=last.to)
    if len(ends) == 1 < len(faults) and isinstance(last, Cut | Heal):
        return tr(
            "{one} and {other} are cut off from each other."
            if isinstance(last, Cut)
            else "{one} and {other} can talk again.",
            one=last.to,
            other=last.sender,
        )
    happened = tr("; ").join(dict.fromkeys(opening(fault, message_text) for fault in faults))
    return tr("{happened}.", happened=happened.replace("the link", "The link", happened.startswith("the link")))


def _names(names: Iterable[Any]) -> Names:
    return Names(dict.fromkeys(map(str, names)))
