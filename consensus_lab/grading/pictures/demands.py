"""The actions in a picture: what the node did, with the wrong deeds marked, and what the failed check demands."""

from collections.abc import Iterator, Sequence

from consensus_lab.grading.pictures.values import pattern_text
from consensus_lab.grading.promises.deeds import Deed, does_all_that_is_due, extras_among
from consensus_lab.grading.promises.due import Demand, Like, classes_in, matches
from consensus_lab.grading.promises.short_forms import speech_of
from consensus_lab.kernel import Address
from consensus_lab.kernel.context import Append, Force, Send, SetTimer
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import Action

MOST_NAMED = 4
"""A longer list of receivers is abbreviated."""


def listed(nodes: Sequence[Address]) -> str:
    if len(nodes) > MOST_NAMED:
        return f"{nodes[0]}, {nodes[1]}, …, {nodes[-1]}"
    return ", ".join(nodes)


# -- what the student's code did ---------------------------------------------------------------------------------------


def actions_done(deeds: Sequence[Deed], demands: Sequence[Demand]) -> Iterator[Action]:
    """Yield an action for each deed, and then one for each demanded deed that is missing."""
    is_about_timers = any(demand.kind == "sets" for demand in demands)
    is_about_disk = any(demand.kind == "on disk" for demand in demands)
    extras = extras_among(deeds, demands)
    for deed in deeds:
        if deed.kind == "sets" and not is_about_timers:
            continue
        is_wrong = any(_offends(deed, demand, demands) for demand in demands)
        extra_parts = [extra for extra in extras if extra.deed is deed]
        if not extra_parts or is_wrong:
            yield _action_of(deed, is_about_disk)._replace(is_marked=is_wrong)
            continue
        # A broadcast may be right for some of its receivers. Then it is shown as two actions.
        right_receivers = list(deed.to)
        for extra in extra_parts:
            if extra.to:
                right_receivers.remove(extra.to)
        if right_receivers:
            yield _action_of(deed._replace(to=tuple(right_receivers)), is_about_disk)
        action = _action_of(deed._replace(to=tuple(extra.to for extra in extra_parts)), is_about_disk)
        if does_all_that_is_due(deeds, demands):  # Otherwise it stands in the place of a deed that is due.
            action = action._replace(text=tr("{deed} (extra)", deed=action.text))
        yield action._replace(is_marked=True)
    for demand in demands:
        omission = _omission(demand, deeds, demands)
        if omission:
            yield Action("does", omission, is_marked=True)


def _action_of(deed: Deed, is_about_disk: bool) -> Action:
    text = pattern_text(deed.value)
    match deed.effect:
        case Send(_, message, eager):
            if eager and is_about_disk:
                text = tr("{message}, without waiting for the disk", message=text)
            return Action("sends", text, listed(deed.to), speech_of(message))
        case Force():
            return Action("does", tr("saves to disk: {record}", record=text))
        case Append():
            return Action("does", tr("only appends {record}, which a crash can still lose", record=text))
        case SetTimer(_, _, seconds):
            return Action("does", tr("sets the timer {timer} to {seconds:g} s", timer=text, seconds=seconds))
    return Action("does", tr("decides {value}", value=text))


def _offends(deed: Deed, demand: Demand, demands: Sequence[Demand]) -> bool:
    """Whether a deed is forbidden, leaves before its record is on disk, or stands in the place of a demanded one."""
    if demand.kind == "on disk":
        return deed.kind == "sends" and demand.detail is not None and matches(demand.detail, deed.value)
    if deed.kind != demand.kind or demand.mode == "only":
        return False
    if demand.mode in ("never", "blames"):
        return matches(demand.what, deed.value)
    wanted = [other.what for other in demands if other.kind == deed.kind and other.mode in ("must", "may")]
    is_wanted = any(matches(pattern, deed.value) for pattern in wanted)
    return isinstance(deed.value, _classes_of(demand.what)) and not is_wanted


def _classes_of(pattern: object) -> tuple[type, ...]:
    if isinstance(pattern, Like):
        return (pattern.kind,)
    return classes_in(pattern) or (type(pattern),)


def _omission(demand: Demand, deeds: Sequence[Deed], demands: Sequence[Demand]) -> str:
    """Say which demanded deed is missing. Empty if none is, or if a wrong deed is marked in its place."""
    if demand.mode != "must" or demand.kind not in ("sends", "decides", "writes"):
        return ""
    if any(_offends(deed, demand, demands) for deed in deeds):
        return ""
    fitting = [deed for deed in deeds if deed.kind == demand.kind and matches(demand.what, deed.value)]
    text = pattern_text(demand.what)
    if demand.kind == "sends":
        reached = {node for deed in fitting for node in deed.to}
        left_out = [node for node in demand.detail if node not in reached]
        return tr("does not send {message} to {nodes}", message=text, nodes=listed(left_out)) if left_out else ""
    if fitting:
        return ""
    if demand.kind == "decides":
        return tr("does not decide {value}", value=text)
    return tr("does not write {record}", record=text)


# -- what the exercise requires ----------------------------------------------------------------------------------------


def action_due(demand: Demand) -> Action | None:
    """The action that a demand asks for or forbids. None for a demand about the state, which a row shows."""
    if demand.mode == "blames":
        return None
    text = pattern_text(demand.what)
    if demand.mode == "never":
        return Action("does", _prohibition(demand, text))
    if demand.mode == "only":
        return Action("does", _limit(demand, text))
    return _deed_due(demand, text)


def _deed_due(demand: Demand, text: str) -> Action | None:
    match demand.kind:
        case "sends":
            return _message_due(demand, text)
        case "decides":
            return Action("does", tr("decides {value}", value=text))
        case "writes":
            return Action("does", tr("writes {record}", record=text))
        case "sets" if demand.detail is not None:
            return Action("does", tr("sets the timer {timer} to {seconds:g} s", timer=text, seconds=demand.detail))
        case "sets":
            return Action("does", tr("has the timer {timer} running", timer=text))
        case "on disk" if demand.detail is not None:
            message = pattern_text(demand.detail)
            return Action("does", tr("has {record} on disk before {message} leaves", record=text, message=message))
        case "on disk":
            return Action("does", tr("saves to disk: {record}", record=text))
        case "does":
            return Action("does", text)
    return None


def _message_due(demand: Demand, text: str) -> Action | None:
    receivers = listed(demand.detail)
    if not receivers:
        return None
    if demand.mode == "may":
        return Action("sends", tr("{message}, or nothing", message=text), receivers)
    # What a message means can depend on its fields, so only a whole message has speech.
    return Action("sends", text, receivers, speech_of(demand.what))


def _limit(demand: Demand, text: str) -> str:
    if demand.kind == "sends":
        return tr("sends nothing else") if demand.what is object else tr("sends no extra {message}", message=text)
    return tr("writes nothing else") if demand.kind == "writes" else tr("decides nothing else")


def _prohibition(demand: Demand, text: str) -> str:
    forbids_all = demand.what is object
    match demand.kind:
        case "sends":
            return tr("sends nothing") if forbids_all else tr("sends no {message}", message=text)
        case "decides":
            return tr("decides nothing") if forbids_all else tr("does not decide {value}", value=text)
        case "writes":
            return tr("writes nothing") if forbids_all else tr("does not write {record}", record=text)
    return tr("leaves the timer {timer} unchanged", timer=text)
