"""Limits for what one step of a rule may ask for and keep. They count items and bytes, so all machines agree."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Collection, Sequence
from operator import length_hint
from typing import Any, NamedTuple

from consensus_lab.grading.projects.lines import Text, calls, changes, first_place, mentions
from consensus_lab.kernel import Append, Decide, Effect, Force, Process, Send, SetTimer
from consensus_lab.kernel.lazy_copy import ORIGINAL
from consensus_lab.kernel.notation import field_names
from consensus_lab.language.sentences import tr
from consensus_lab.net.framing import LONGEST

MOST_EFFECTS = 20_000
"""In one step. A leader that sends a whole simulated log to all others, entry by entry, needs a few thousand."""
MOST_KEPT, ITEM = 64 << 20, 256
"""Bytes in one field of a process, if each item of a container is taken for ITEM bytes."""
DEPTH = 6
NUMBERS, TEXTS = frozenset({int, bool, float, type(None)}), frozenset({bytes, str, bytearray})
CONTAINERS = (tuple, list, frozenset, set, dict, deque)
CONTENT: dict[type, str] = {Send: "message", Force: "record", Append: "record", SetTimer: "timer", Decide: "value"}
VERBS: dict[type, tuple[str, ...]] = {
    Send: ("send", "broadcast", "reply"),
    Force: ("force",),
    Append: ("append",),
    SetTimer: ("set_timer",),
    Decide: ("decide",),
}
TOO_MANY = "{rule} floods: it asks for {count:,} effects in one step, most of them {kind} ({place})."
TOO_LARGE = (
    "{rule} makes a {kind} of more than {most} MB ({place}). A real server refuses a message or a record of that "
    "size. Split it into several smaller ones."
)
TOO_MUCH = "{rule} fills the memory: the field {field} has grown beyond all that a run here needs ({place})."


class Maker(NamedTuple):
    """Where messages or timers of one kind come from."""

    kind: str
    rule: str  # Class.method
    place: str


class Floods:
    """Judges steps, and remembers which rules make which messages, so that a run without end can be explained."""

    def __init__(self, texts: list[Text]) -> None:
        self._texts = texts
        self._steps = 0
        self._made: Counter[tuple[type, type, str, str]] = Counter()  # by content, effect, class and rule

    def judge(self, process: Process, rule: str, effects: Sequence[Effect]) -> str:
        """What is wrong with this step; empty if nothing is."""
        owner = type(process).__name__
        if len(effects) > MOST_EFFECTS:
            (kind, effect), _ = Counter((type(_content(each)), type(each)) for each in effects).most_common(1)[0]
            where = self.place_of(rule, kind, effect)
            return tr(TOO_MANY, rule=f"{owner}.{rule}", count=len(effects), kind=kind.__name__, place=where)
        last = None
        for each in effects:
            content = each.message if type(each) is Send else _content(each)
            if content is not last:  # a broadcast is looked at once
                last = content
                self._made[type(content), type(each), owner, rule] += 1
                if is_larger(content, LONGEST, 1):
                    where, name = self.place_of(rule, type(content), type(each)), type(content).__name__
                    return tr(TOO_LARGE, rule=f"{owner}.{rule}", kind=name, most=LONGEST >> 20, place=where)
        self._steps += 1
        is_long = max(map(length_hint, vars(process).values()), default=0) * ITEM > MOST_KEPT
        for field, value in vars(process).items() if is_long or self._steps % 16 == 0 else ():  # inside, now and then
            if type(value) not in NUMBERS and field != ORIGINAL and is_larger(value, MOST_KEPT, ITEM):
                return self._too_much(f"{owner}.{rule}", rule, field)
        return ""

    def _too_much(self, named: str, rule: str, field: str) -> str:
        growing = (each for text in self._texts for each in text.functions if any(text.lines([each], changes(field))))
        names = [function.name for function in growing if function.name != "restore"]
        if names and rule not in names:  # it was noticed some steps later, after another rule
            named, rule = f"{named.partition('.')[0]}.{names[0]}", names[0]
        where = first_place(self._texts, rule, changes(field), mentions(field))
        return tr(TOO_MUCH, rule=named, field=field, place=where)

    def maker_of(self, kinds: Sequence[type]) -> Maker | None:
        """The rule that has made the most of the first of these kinds that any rule has made."""
        for wanted in kinds:
            for (kind, effect, owner, rule), _ in self._made.most_common():
                if kind is wanted:
                    return Maker(kind.__name__, f"{owner}.{rule}", self.place_of(rule, kind, effect))
        return None

    def place_of(self, rule: str, kind: type, effect: type) -> str:
        """Where this rule makes a message, a timer or a record of this kind, or passes one on."""
        return first_place(self._texts, rule, calls(kind.__name__), *map(calls, VERBS.get(effect, ())))


def _content(effect: Effect) -> Any:
    return getattr(effect, CONTENT.get(type(effect), ""), effect)


def is_larger(value: Any, most: int, item: int) -> bool:
    """Whether a value has more bytes. It is counted only if a quick guess says so: all items like the last one."""
    return _guess(value, item, DEPTH) > most and _counted(value, item, most) > most


def _guess(value: Any, item: int, depth: int) -> int:
    """It runs for every message, so plain fields are measured without another call."""
    kind: Any = type(value)
    if kind in TEXTS:
        return len(value)
    if not depth:
        return 0
    size = 0
    for name in (names := field_names(kind) or ()):
        part: Any = getattr(value, name, None)
        if type(part) not in NUMBERS:
            size += len(part) if type(part) in TEXTS else _guess(part, item, depth - 1)
    if names or not isinstance(value, CONTAINERS) or not value:
        return size
    parts: Any = value.values() if isinstance(value, dict) else value
    last = next(iter(parts) if isinstance(value, (set, frozenset)) else reversed(parts))
    return len(value) * (item + _guess(last, item, depth - 1))


def _counted(value: Any, item: int, most: int) -> int:
    size, level = 0, [value]
    for _ in range(DEPTH):
        below: list[Any] = []
        for each in level:
            if isinstance(each, bytes | str | bytearray):
                size += len(each)
            elif isinstance(each, CONTAINERS):
                parts: Collection[Any] = each.values() if isinstance(each, dict) else each
                size += item * len(parts)
                below += parts if size <= most else ()
            else:
                below += (getattr(each, name, None) for name in field_names(each.__class__) or ())
            if size > most:
                return size
        level = below
    return size
