"""The sentences that say what a `SingleNode` did wrong, such as "Your node did not send Vote() to s2."

They are built only after a check has failed, so they never affect a verdict.
"""

from collections.abc import Mapping, Sequence
from dataclasses import fields, is_dataclass
from typing import Any

from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.deeds import Deed, deeds_of, does_all_that_is_due, extras_among
from consensus_lab.grading.promises.reaction import Output, Reaction
from consensus_lab.grading.promises.short_forms import pattern_in_words, short, speech_of
from consensus_lab.kernel import Address
from consensus_lab.kernel.context import CancelTimer
from consensus_lab.language.sentences import tr

LONGEST_VALUE = 40
"""The first sentence about a mistake spells out no value with more characters. The picture has room for it."""


def are_brief(*values: object) -> bool:
    """Whether the sentence about a mistake may spell out these values."""
    return all(len(short(value)) <= LONGEST_VALUE for value in values)


def named(value: object) -> str:
    """Write a value or a pattern for the sentence about a mistake. Of a long one, only the class is named."""
    text = pattern_in_words(value) or short(value)
    is_too_long = len(text) > LONGEST_VALUE and is_dataclass(_class_of(value))
    return _class_of(value).__name__ if is_too_long else text


# -- messages, records and decisions -----------------------------------------------------------------------------------


def mistake_in_words(turn: Reaction, demands: Sequence[due.Demand]) -> str:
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
            return tr("Your node sent {message} to {found} instead of {expected}.", message=named(demand.what), **nodes)
        for deed in of_this_kind:
            is_alike = type(deed.value) is _class_of(demand.what) or deed in extra_deeds
            has_same_receiver = demand.kind != "sends" or not set(deed.to).isdisjoint(left_out)
            if is_alike and has_same_receiver and not _is_wanted(deed, demands):
                return _substitute_in_words(deed.kind, deed.value, demand.what)
        return _omission_in_words(demand, left_out)
    return ""


def extra_in_words(turn: Reaction, demands: Sequence[due.Demand]) -> str:
    """If a step does all that is demanded, and something more, name the first extra deed. Otherwise return ""."""
    deeds = deeds_of(turn.effects)
    extras = extras_among(deeds, demands)
    if not extras or not does_all_that_is_due(deeds, demands):
        return ""
    deed, _, is_repeat = extras[0]
    value = named(deed.value)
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


def _receivers_in(demands: Sequence[due.Demand]) -> set[Address]:
    return {node for demand in demands if demand.kind == "sends" for node in demand.detail or ()}


def _class_of(pattern: object) -> type:
    return pattern.kind if isinstance(pattern, due.Like) else type(pattern)


def _is_wanted(deed: Deed, demands: Sequence[due.Demand]) -> bool:
    return any(demand.mode in ("must", "may") and due.matches(demand.what, deed.value) for demand in demands)


def _forbidden_in_words(deed: Deed) -> str:
    value = named(deed.value)
    if deed.kind == "sends":
        return tr("Your node should not have sent {message} to {nodes}.", message=value, nodes=", ".join(deed.to))
    if deed.kind == "writes":
        return tr("Your node should not have written {record}.", record=value)
    return tr("Your node should not have decided {value}.", value=value)


def _substitute_in_words(kind: due.DemandKind, found: Any, wanted: Any) -> str:
    """Contrast a message, a record or a decision with the one that is `wanted`, in as few words as tell them apart."""
    found_text = named(found)
    wanted_text = named(wanted)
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
    value = named(demand.what)
    if demand.kind == "sends":
        return tr("Your node did not send {message} to {nodes}.", message=value, nodes=", ".join(receivers))
    if demand.kind == "writes":
        return tr("Your node did not write {record}.", record=value)
    return tr("Your node did not decide {value}.", value=value)


def unknown_address_in_words(output: Output, process: object, others: Sequence[Address]) -> str:
    """Say which addresses exist, or that the message is one of them."""
    if output.message in others:
        return tr("The arguments are swapped: the address comes first, and then the message.")
    # The student has probably written a name as a literal. So show the fields that hold real names, if any do.
    address_fields = []
    for name, value in vars(process).items():
        if value in others:
            address_fields.append(f"self.{name} = {value}")
    nodes = ", ".join(address_fields or others)
    return tr("Names differ from case to case, and this one has {nodes}.", nodes=nodes)


# -- the disk and the timers -------------------------------------------------------------------------------------------


def haste_in_words(turn: Reaction, journal: Sequence[Any], what: str, message: Any) -> str:
    """Say that something was not on disk when this message or decision left, or else after the step."""
    if message is None:
        return tr("Your node did not force {what} to disk.", what=what)
    outputs = [output for output in turn.left if output.message == message]
    earliest = min(outputs, key=lambda output: len(output.disk))
    if earliest.is_decision:
        return tr("Your node decided {value} before it had {what} on disk.", value=short(message), what=what)
    kind = type(message).__name__
    if not turn.written and len(earliest.disk) == len(journal):
        return tr("Your node sent {kind} without writing {what} to disk at all.", kind=kind, what=what)
    if turn.written and not turn.forced:
        sentence = "Your node appended a record without forcing it, and sent {kind} before it had {what} on disk."
        return tr(sentence, kind=kind, what=what)
    return tr("Your node sent {kind} before it had {what} on disk.", kind=kind, what=what)


def wrong_timer_in_words(turn: Reaction, running: Mapping[Any, float], timer: Any, seconds: float | None) -> str:
    """Say why a timer is not among the `running` ones with this many seconds."""
    actual_seconds = running.get(timer)
    values = {"timer": short(timer), "found": actual_seconds, "due": seconds}
    other_timers = ", ".join(short(other) for other in turn.timers if other in running)
    if actual_seconds is not None and timer in turn.timers:
        return tr("Your node set the timer {timer} to {found:g} s instead of {due:g} s.", **values)
    if actual_seconds is not None:  # It is still running from an earlier step.
        return tr("Your node did not restart the timer {timer} with {due:g} s.", **values)
    if CancelTimer(timer) in turn.effects:
        return tr("Your node canceled the timer {timer}.", **values)
    if other_timers:
        return tr("Your node set the timer {others}, but not {timer}.", others=other_timers, **values)
    return tr("Your node did not set the timer {timer}.", **values)


# -- fields ------------------------------------------------------------------------------------------------------------


def wrong_state_in_words(name: str, actual: Any, expected: Any) -> str:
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


def state_in_full(name: str, actual: Any, expected: Any) -> str:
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
