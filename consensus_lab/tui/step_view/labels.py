"""Labels of the diagram, as long as there is room for: ``Accept 2.p1 red``, ``Accept 2.p1 …``, ``Accept``.

No word is ever cut or abbreviated. A label that is too long loses its last fields, one after the other.
"""

import re
import sys

from consensus_lab.kernel import Cast, Decide
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.steps import decision
from consensus_lab.scenarios.costs import left
from consensus_lab.scenarios.spacetime import Row
from consensus_lab.sim import Crash, WorldStep

FIELD = re.compile(r"(?:\([^()]*\)|\S)+")
"""One field of a label: a word, in which a part in parentheses may contain spaces."""


class Labels:
    """The names and colors of the messages and timers for which any process of a cast has a rule."""

    def __init__(self, cast: Cast) -> None:
        classes = []
        for process in cast.processes.values():
            classes += [rule.kind for rule in process.RULES]
        distinct_classes = dict.fromkeys(classes)
        names = [message_class.__name__ for message_class in sorted(distinct_classes, key=_definition_order)]
        self.names = tuple(dict.fromkeys(names))  # Two modules may use the same name.

    def colour(self, name: str) -> str:
        """The name of a message's color, for `Colours`.

        It depends on the cast alone, and messages that are defined next to each other get different colors.
        """
        if name in self.names:
            return f"message {self.names.index(name)}"
        # No process has a rule for this message, so `Colours` derives a color from its name.
        return f"message {name}"


def _definition_order(message_class: type) -> tuple[str, int]:
    """A sort key: the module of a class, and how many names that module has defined before it."""
    module = sys.modules.get(message_class.__module__)
    names = list(vars(module)) if module is not None else []
    name = message_class.__name__
    position = names.index(name) if name in names else len(names)
    return message_class.__module__, position


def forms(name: str, facts: str = "") -> tuple[str, ...]:
    """The possible labels of a message, longest first: ``Accept 2.p1 red``, ``Accept 2.p1 …``, ``Accept``.

    `facts` has the message's key fields as text, here "2.p1 red". The sign … shows that fields are left out. Without
    it, a shortened list of values would seem to be complete.
    """
    fields = FIELD.findall(facts)
    if not fields:
        return (name,)
    labels = [f"{name} {facts}"]
    for count in reversed(range(1, len(fields))):
        labels.append(f"{name} {' '.join(fields[:count])} …")
    labels.append(name)
    return tuple(labels)


def usual(texts: tuple[str, ...]) -> str:
    """Choose the label that the diagram reserves room for, from the result of `forms`.

    That is the second shortest, which is the message's name with its first field. If there is only one label, it is
    that.
    """
    if len(texts) >= 2:
        return texts[-2]
    return texts[0] if texts else ""


def event_forms(row: Row, step: WorldStep, *, sender: str = "") -> tuple[str, ...]:
    """The possible labels of a step's event, longest first. They stand beside the node that acts.

    If the message's sender is hidden in the diagram, pass it as `sender`, and the labels will name it.
    """
    event_labels = _event_labels(row, step)
    if sender:
        event_labels = tuple(tr("{message} from {sender}", message=label, sender=sender) for label in event_labels)
    performed_effects = left(step)  # the effects that have left the node, and not those that wait for its disk
    decided_values = [effect.value for effect in performed_effects if isinstance(effect, Decide)]
    if not decided_values:
        return event_labels

    decision_labels = _decision_labels(decided_values)
    if row.verb == "sync" or not event_labels:
        return decision_labels
    # The longer labels have the form "CAUSE: DECISION". The decision matters more, so the cause always gets its
    # shortest label. If that is still too long, the cause is dropped, and the decision stands alone.
    cause = event_labels[-1]
    # The shortest label of the decision has no fields, and is too poor to combine, unless it is the only one.
    labels_with_facts = decision_labels[:-1] or decision_labels
    with_cause = [f"{cause}: {label}" for label in labels_with_facts]
    return (*with_cause, *decision_labels)


def _decision_labels(values: list[object]) -> tuple[str, ...]:
    """The possible labels for the decisions of one step. They name the last decision, and count the others."""
    last_value = values[-1]
    name, _, facts = message_text(last_value).partition(" ")
    phrases = [decision(last_value, text) for text in forms(name, facts)]  # such as "decides Commit T1", longest first
    labels = tuple(dict.fromkeys(phrases))  # without duplicates
    if len(values) == 1:
        return labels
    return tuple(tr("{decides} and {count} more", decides=label, count=len(values) - 1) for label in labels)


def _event_labels(row: Row, step: WorldStep) -> tuple[str, ...]:
    """The possible labels for what happens in a row, apart from any decision."""
    message_labels = forms(row.label, row.facts) if row.label else ()
    match row.verb:
        case "duplicate":
            return ()  # The arrow of the copy has the label.
        case "deliver" if row.refused:
            return tuple(tr("rejects {message}", message=label) for label in message_labels)
        case "deliver" | "submit":
            return message_labels
        case "fire":
            return (row.label,)
        case "drop":
            return tuple(tr("drop {message}", message=label) for label in message_labels)
        case "delay":
            return tuple(tr("delay {message}", message=label) for label in message_labels)
        case "crash" if isinstance(step.choice, Crash) and step.choice.torn:
            return (tr("crash in mid-write"),)
    label_by_verb = {
        "sync": tr("sync"),
        "crash": tr("crash"),
        "recover": tr("restart"),
        "pause": tr("pause"),
        "resume": tr("resume"),
        "wipe": tr("disk lost"),
        "stop": tr("shutdown"),
    }
    return (label_by_verb.get(row.verb, row.verb),)
