"""What a screen shows of processes and messages, so that it needs to know no protocol.

Each class describes itself. All of this is optional, and no run depends on it:

- ``key_fields = ("promised", "accepted")`` in a process or a message names its most important fields or properties. A
  picture shows them in short: ``promised 1.p2``, ``Accept 1.p1 red``. A message without `key_fields` shows all of its
  fields, except the last ones while they have their defaults; one with ``key_fields = ()`` shows only its name.
- ``ctx.refuse("it promised 1.p2, which is higher")`` in a rule says why a message is refused.
- `Process.waits_for` says whose answers the process waits for, as `Awaited`.
- `Process.displays` offers panes of its own: a title for each, with an `Outline` (a tree) or a `Listing` (a text and
  the line where this process is). The screen adds a pane for each title. If several processes offer the same listing
  under the same title, it is shown once, with the names of the processes beside their lines.
"""

from collections.abc import Iterable, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any, NamedTuple

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.message import Address, defaults_of
from consensus_lab.kernel.missing_votes import missing_votes
from consensus_lab.kernel.notation import alike, has_fields, render
from consensus_lab.kernel.quorum import Majority, Quorum
from consensus_lab.kernel.state.layout import contains_itself

NOTHING = "∅"

Outline = Mapping[str, "Outline"]
"""A tree of texts: ``{"/app": {"/app/lock": {}}}``."""


class Listing(NamedTuple):
    """A text, such as a program, and the line that a process has reached. 1 is the first line, 0 means none."""

    text: str
    line: int = 0


class Awaited(NamedTuple):
    """Answers that a process waits for. `what` completes the sentence "p1 waits for".

    A process that cannot get its answers is not always blocked. The last four fields say why not.
    """

    what: str
    quorum: Quorum
    heard: frozenset[Address] = frozenset()  # who has answered
    timeout_ends: bool = False  # after a timeout it goes on without the answers, instead of asking again
    also_asks: frozenset[Address] = frozenset()  # further nodes, any of which can end the wait unless it is blocked
    tidies_up: bool = False  # its work is done, and it needs the answers only to discard its state
    comes_unasked: bool = False  # the others send it by themselves, so a link from them is enough

    def blocks(self, available: Iterable[Address]) -> bool:
        """Whether nothing can end the wait while only these nodes can answer. `also_asks` is left to the caller."""
        if self.timeout_ends or self.tidies_up:
            return False
        return self.missing(available) is None

    def missing(self, available: Iterable[Address]) -> int | None:
        """How many of these nodes must still answer. None: all of them together are not enough."""
        return missing_votes(self.quorum, frozenset(self.heard), frozenset(available))


def everyone(members: Iterable[Address]) -> Quorum:
    """A quorum that needs all of its members, such as one coordinator."""
    members = frozenset(members)
    return Majority(members, len(members))


# -- short texts -------------------------------------------------------------------------------------------------------
# They belong to the kernel because `Service.say` returns them, and because rules write them into their refusals.


def brief(value: Any) -> str:
    """A value as short as a person would write it: ``1.p2`` for a ballot, ``1.p1 red`` for a vote, ``∅`` for none."""
    if type(value) is str or type(value) is int:  # a shortcut for most values
        return str(value) or NOTHING
    if _is_nothing(value):
        return NOTHING
    if isinstance(value, Enum):
        return value.value if isinstance(value.value, str) else value.name
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, bytes):
        is_text = value.isascii() and value.decode().isprintable()
        return value.decode() if is_text else render(value)
    if has_fields(value):
        return _brief_record(value)
    if isinstance(value, Mapping):
        pairs = (f"{brief(key)}:{brief(item)}" for key, item in value.items())
        # A key whose value is empty stands alone: ``a1`` and not ``a1:∅``.
        return _joined(pair.removesuffix(f":{NOTHING}") for pair in pairs)
    if isinstance(value, set | frozenset):
        return _joined(sorted(map(brief, value)))
    if isinstance(value, tuple | list):
        return _joined(map(brief, value))
    return value if isinstance(value, str) else render(value)


def _is_nothing(value: Any) -> bool:
    """Whether a value is None, an empty text, or a NamedTuple whose parts are all zero or empty, as in ballot 0."""
    is_zero = isinstance(value, tuple) and hasattr(value, "_fields") and not any(value)
    return value is None or value in ("", b"") or is_zero


def _joined(texts: Iterable[str]) -> str:
    """Join several texts with spaces, or with commas if they contain spaces themselves."""
    words = list(texts)
    separator = ", " if any(" " in word for word in words) else " "
    return separator.join(words) or NOTHING


def _brief_record(value: Any) -> str:
    """The key facts of a message or a NamedTuple, or its name if it has none."""
    # A NamedTuple without key fields counts as a number with several parts, such as the ballot 1.p2.
    is_named_tuple = hasattr(value, "_fields")
    is_dotted_number = is_named_tuple and not hasattr(value, "key_fields")
    text = ".".join(map(brief, value)) if is_dotted_number else key_facts(value)
    return text or type(value).__name__


def key_facts(message: Any) -> str:
    """The key fields of a message in short, without those that are empty: ``1.p1 red``."""
    if not has_fields(message):
        return brief(message)
    if contains_itself(message):
        return render(message)
    names = getattr(message, "key_fields", None)
    if names is None:
        names = _default_key_fields(message) if is_dataclass(message) else message._fields
    parts = [read_briefly(message, name) for name in names]
    shown = [(value, text) for value, text in parts if text != NOTHING]

    texts = []
    for value, text in shown:
        # Without brackets, the words of an inner message could not be told from those beside it.
        needs_brackets = len(shown) > 1 and is_dataclass(value) and " " in text
        texts.append(f"({text})" if needs_brackets else text)
    return " ".join(texts)


def _default_key_fields(message: Any) -> list[str]:
    """All fields except the last ones that have their defaults, so that a new optional field changes no label."""
    names = [field.name for field in fields(message)]
    defaults = defaults_of(type(message))

    def has_its_default(name: str) -> bool:
        return name in defaults and alike(getattr(message, name), defaults[name])

    while len(names) > 1 and has_its_default(names[-1]):
        names.pop()
    return names


def message_text(message: Any) -> str:
    """A message with its key facts, as in ``Accept 1.p1 red``. Any other value is written by `brief`."""
    if not has_fields(message):
        return brief(message)
    return f"{type(message).__name__} {key_facts(message)}".rstrip()


def read_briefly(thing: Any, name: str) -> tuple[Any, str]:
    """Return a field or property and its short text. A student's property may raise; then the text names the error."""
    try:
        value = getattr(thing, name)
        return value, brief(value)
    except (Exception, TimeLimit) as error:
        return None, f"✗ {type(error).__name__}"
