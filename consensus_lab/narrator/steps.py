"""A step as a sentence: what happened, what the node did, and what must wait for its disk."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any

from consensus_lab.kernel import Append, Decide, Effect, Force, Note, Send, SetTimer
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import NO_RULE, describe
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.events import happening, records
from consensus_lab.narrator.values import MOST_ITEMS, Write, written
from consensus_lab.presentation.facts import Names, called, fact, told
from consensus_lab.sim import Choice, Crash, Deliver, HealAll, Recover, WorldStep

PAYLOADS = ("message", "timer", "request", "record", "value")
"""The fields in which choices and effects have their values."""


def sentence(
    step: WorldStep, write: Write = written, happened: str = "", deeds: Sequence[str] = (), news: Sequence[str] = ()
) -> str:
    """Describe one step in a sentence.

    For example: ``a1 receives Prepare(1.p2) from p2: a1 forces Promised(1.p2); Promise(1.p2) to p2 waits for its
    disk.``

    `write` turns a message or a record into text. The other parameters let a report add its own words: `happened`
    replaces the part before the colon, `deeds` are further actions such as "becomes the leader", and `news` are changed
    fields such as "term=2".
    """
    # The rule has `asked` for some effects. They happen now, except those that are `held` until the disk has written.
    # If this step is a disk sync, it has `freed` the effects that were held earlier.
    held_ids = {id(effect) for effect in step.held}
    performed = [effect for effect in step.asked if id(effect) not in held_ids]
    performed += step.freed
    actions = [*deeds, *_actions(performed, write)]
    happened = happened or happening(step.choice, write)

    consequences = []
    if actions:
        consequences.append(_clause_of_actions(step, happened, actions))
    waiting = held_back(step.held, write)
    if len(waiting) == 1:
        consequences.append(tr("{what} waits for its disk", what=Names(waiting)))
    elif waiting:
        consequences.append(tr("{what} wait for its disk", what=Names(waiting)))
    if news:
        consequences.append(", ".join(news))

    happened = _with_circumstances(happened, step, write)
    # `fact` makes a sentence from a template, and `told` writes it out in the reader's language.
    if not consequences:
        return told([fact("{happened}.", happened=happened + _place_in_code(step))])
    return told([fact("{happened}: {consequences}.", happened=happened, consequences=tr("; ").join(consequences))])


def _clause_of_actions(step: WorldStep, happened: str, actions: Sequence[str]) -> str:
    """List what the node does: "a1 forces X and sends Y". If `happened` begins with "a1" and names no other
    node, we write "it".
    """
    listed = actions[0]
    if len(actions) > 1:  # `Names` would not do, because Chinese joins verbs with another word than names
        listed = tr("{deeds} and {deed}", deeds=tr(", ").join(actions[:-1]), deed=actions[-1])
    actor = called(str(step.choice.actor))
    is_only_node = happened.lower().startswith(actor.lower()) and not _comes_from_another_node(step)
    template = "it {actions}" if is_only_node else "{node} {actions}"
    return tr(template, node=actor, actions=listed) + _place_in_code(step)


def _comes_from_another_node(step: WorldStep) -> bool:
    return isinstance(step.choice, Deliver) and step.choice.sender != step.choice.to


def _with_circumstances(happened: str, step: WorldStep, write: Write) -> str:
    """Add to what `happened` that a crash spares some records, or that the node refuses or ignores its message."""
    choice = step.choice
    if isinstance(choice, Crash) and choice.kept:
        saved = records(step.world.journal(choice.node)[-choice.kept :], write)
        return tr("{happened}, just after saving {records} to disk", happened=happened, records=saved)
    if step.refusal:
        template = "{happened}, and rejects it, because {node} {why}"
        return tr(template, happened=happened, node=called(str(choice.actor)), why=translated(step.refusal))
    if step.rule == "no rule" and not isinstance(choice, Recover):
        return tr("{happened}, and ignores it", happened=happened)
    return happened


def _place_in_code(step: WorldStep) -> str:
    """The line at which the code of the process stands after this step, as in " (line 25)".

    Only a process that runs a user's coroutine has the attribute `place`. For all others the text is empty.
    """
    process = step.world.processes.get(str(step.choice.actor))
    place = getattr(process, "place", "")
    no_rule_ran = step.rule in NO_RULE
    if not place or no_rule_ran:
        return ""
    return tr(" ({place})", place=translated(place))


def _actions(effects: Iterable[Any], write: Write) -> Iterator[str]:
    """Describe the effects in their order, with phrases such as "forces Promised(1.p1)".

    Consecutive effects of one class share a phrase. We leave out `CancelTimer`, because rules often cancel a timer that
    is not even running. `write` turns a message, a record or a value into text.
    """

    def group_of(effect: Effect) -> type:
        """Effects that bring their own words are all grouped with the notes. Any other is grouped by its class."""
        return Note if _custom_words(effect) else type(effect)

    for effect_class, neighbors in groupby(effects, group_of):
        group = list(neighbors)
        if effect_class is Note:
            yield from dict.fromkeys(map(_custom_words, group))  # a broadcast may have the same words for all receivers
        elif effect_class is Send:
            for message, receivers in _receivers_by_message(group, write).items():
                yield tr("sends {message} to {to}", message=message, to=receivers)
        elif effect_class is Force:
            yield tr("forces {record}", record=_short_list(write(effect.record) for effect in group))
        elif effect_class is Append:
            yield tr("writes {record} lazily", record=_short_list(write(effect.record) for effect in group))
        elif effect_class is SetTimer:
            yield from (tr("sets the timer {timer}", timer=write(effect.timer)) for effect in group)
        elif effect_class is Decide:
            values = _short_list(write(effect.value) for effect in group)
            yield decision(value=None, text=values)  # None has no words of its own, so this gives "decides ..."


def _custom_words(effect: Effect) -> str:
    """The phrase for a note, or for a message or a decision that describes itself: "asks for the children of /lock".

    It is empty for every other effect.
    """
    # A message describes itself with the optional method `deed`, and a decided value with `announcement`.
    if isinstance(effect, Send) and hasattr(effect.message, "deed"):
        return str(effect.message.deed(effect.to))
    if isinstance(effect, Decide) and hasattr(effect.value, "announcement"):
        return decision(effect.value, text="")
    if isinstance(effect, Note):
        return tr("notes that {text}", text=translated(effect.text))
    return ""


def decision(value: Any, text: str) -> str:
    """The phrase for a decision, such as "decides Commit T1". `text` is the decided `value`, written for a reader.

    A value with the optional method `announcement` supplies the whole phrase itself, such as "has finished".
    """
    if hasattr(value, "announcement"):
        return str(value.announcement())
    return tr("decides {value}", value=text)


def _short_list(texts: Iterable[str]) -> str:
    """List each of these texts once. Of many, list only the first and the last two."""
    distinct = list(dict.fromkeys(texts))
    if len(distinct) > MOST_ITEMS:
        distinct = [distinct[0], "…", *distinct[-2:]]
    return str(Names(distinct))


def _receivers_by_message(effects: Iterable[Effect], write: Write) -> dict[str, Names]:
    """The text of each message that these effects send, with all nodes that get it."""
    receivers: dict[str, list[str]] = {}
    for effect in effects:
        if isinstance(effect, Send):
            names = receivers.setdefault(write(effect.message), [])
            name = called(effect.to)  # its name in a sentence, with "the" if it needs one
            if name not in names:
                names.append(name)
    return {message: Names(names) for message, names in receivers.items()}


def held_back(held: Sequence[Effect], write: Write = written) -> list[str]:
    """Name the decisions and messages among effects that wait for the disk: "Promise(1.p1) to p1"."""
    texts = []
    for message, receivers in _receivers_by_message(held, write).items():
        texts.append(tr("{message} to {to}", message=message, to=receivers))
    decided = [write(effect.value) for effect in held if isinstance(effect, Decide)]
    if decided:
        texts.insert(0, tr("the decision {value}", value=_short_list(decided)))
    return texts


# -- in the notation of traces, which is also that of scenario files ---------------------------------------------------


def in_short(text: str, *things: Choice | Effect) -> str:
    """Make a line of a trace easier to read, by abbreviating the nested messages and records in it.

    `things` are the choices and effects that the line mentions. For example, ``PROPOSAL(Txn(zxid=Zxid(1, 1), ...))``
    becomes ``PROPOSAL(1.1)``.
    """
    short_forms = {}
    for thing in things:
        values = [getattr(thing, name) for name in PAYLOADS if hasattr(thing, name)]
        for value in values:
            is_nested = render(value).count("(") > 1
            if is_nested or hasattr(value, "for_reader"):
                short_forms[render(value)] = written(value)
    for full_text in sorted(short_forms, key=len, reverse=True):  # the longest first, because it may contain another
        text = text.replace(full_text, short_forms[full_text])
    return text


def choice_text(choice: Choice) -> str:
    """A choice as a script has it, but with short values: ``deliver p1 -> a1 Prepare(1.p1)``."""
    return in_short(str(choice), choice)


def choice_label(choice: Choice) -> str:
    """A choice in a few words, for places where a sentence has no room: ``cut n1 → n2``."""
    if isinstance(choice, HealAll):
        return tr("heal all links")
    verb, _, rest = choice_text(choice).replace("->", "→").partition(" ")
    return f"{tr(verb)} {rest}"


def effect_texts(step: WorldStep) -> list[str]:
    """What a step did, one text for each effect: ``force Promised(1.p1)``."""
    held_ids = {id(effect) for effect in step.held}
    texts = []
    for effect in (*step.asked, *step.freed):  # the rule's own effects, and earlier ones that waited for the disk
        full_text = describe(effect, held=id(effect) in held_ids)
        texts.append(in_short(full_text, effect))
    return texts
