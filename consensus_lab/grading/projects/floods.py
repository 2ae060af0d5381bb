"""The guard against a rule that floods the network or the memory.

Its limits say how many effects (messages, disk writes, timers) one step may have, and how much a node may store.
They count items and bytes instead of measuring time or memory, so that all machines agree.
"""

from collections import Counter, deque
from collections.abc import Collection, Sequence
from operator import length_hint
from typing import Any

from consensus_lab.grading.projects.student_source import StudentFile, calls, changes, first_place, mentions
from consensus_lab.kernel import Append, Decide, Effect, Force, Process, Send, SetTimer
from consensus_lab.kernel.notation import field_names
from consensus_lab.kernel.state.layout import attributes_of, is_helper
from consensus_lab.language.sentences import tr
from consensus_lab.net.framing import LONGEST

MOST_EFFECTS = 20_000
"""The most effects in one step. A leader that sends its whole log to all others, entry by entry, needs thousands."""
MOST_KEPT = 64 << 20
"""The limit for one field of a process, in bytes."""
BYTES_PER_ITEM = 256
"""Each item of a container in a field counts as this many bytes, in addition to its contents."""
DEPTH = 6
"""Values are measured down to this depth of nesting."""
NUMBERS = frozenset({int, bool, float, type(None)})
TEXTS = frozenset({bytes, str, bytearray})
CONTAINERS = (tuple, list, frozenset, set, dict, deque)

CONTENT: dict[type, str] = {Send: "message", Force: "record", Append: "record", SetTimer: "timer", Decide: "value"}
"""For each class of effects, the field that holds its content."""
VERBS: dict[type, tuple[str, ...]] = {
    Send: ("send", "broadcast", "reply"),
    Force: ("force",),
    Append: ("append",),
    SetTimer: ("set_timer",),
    Decide: ("decide",),
}
"""For each class of effects, the methods of `ctx` that ask for it."""

TOO_MANY = "{rule} floods the system: it asks for {count:,} effects in one step, most of them {kind} ({place})."
TOO_LARGE = (
    "{rule} creates a {kind} of more than {most} MB ({place}). No run here needs a message or a record of that "
    "size. Split it into several smaller ones."
)
TOO_MUCH = "{rule} fills the memory: the field {field} has grown far larger than any run here needs ({place})."


class Floods:
    """Rejects a step that asks for too many effects, makes a huge message, or lets a field grow too large.

    It also counts which rules make which messages, so that an endless run can be blamed on one of them.
    """

    def __init__(self, files: list[StudentFile]) -> None:
        self._files = files
        self._step_count = 0
        # How often each rule has had each effect. A key is, for example, (Vote, Send, "Server", "on_request").
        self._effect_counts: Counter[tuple[type, type, str, str]] = Counter()

    def judge(self, process: Process, rule: str, effects: Sequence[Effect]) -> str:
        """Say what is wrong with this step, or return "". This runs for every step, so it is written for speed."""
        class_name = type(process).__name__
        if len(effects) > MOST_EFFECTS:
            return self._describe_too_many(class_name, rule, effects)

        previous_content = None
        for effect in effects:
            content = effect.message if type(effect) is Send else content_in(effect)
            if content is previous_content:  # a broadcast sends one object many times, and counts once
                continue
            previous_content = content
            self._effect_counts[type(content), type(effect), class_name, rule] += 1
            # LONGEST is the size of the largest message that a real server sends in one frame.
            if type(effect) is not SetTimer and is_larger(content, limit=LONGEST, bytes_per_item=1):
                return self._describe_too_large(class_name, rule, effect)

        # Measuring the fields is slow. It is done only every few steps, unless the mere length of a field is alarming.
        self._step_count += 1
        steps_between_checks = 16 if self._step_count < 5_000 else 128
        longest_field = max(map(length_hint, vars(process).values()), default=0)
        # MOST_KEPT is the limit in bytes for one field.
        if longest_field * BYTES_PER_ITEM > MOST_KEPT or self._step_count % steps_between_checks == 0:
            for field, value in vars(process).items():
                if type(value) in NUMBERS:
                    continue
                if is_larger(value, limit=MOST_KEPT, bytes_per_item=BYTES_PER_ITEM):
                    return self._describe_huge_field(class_name, rule, field)
        return ""

    def _describe_too_many(self, class_name: str, rule: str, effects: Sequence[Effect]) -> str:
        """Say that a rule has had too many effects in one step, and name the most frequent kind and its line."""
        counts = Counter((type(content_in(effect)), type(effect)) for effect in effects)
        most_common_pair, _ = counts.most_common(1)[0]
        content_class, effect_class = most_common_pair
        location = self.place_of(rule, content_class, effect_class)
        return tr(
            TOO_MANY, rule=f"{class_name}.{rule}", count=len(effects), kind=content_class.__name__, place=location
        )

    def _describe_too_large(self, class_name: str, rule: str, effect: Effect) -> str:
        """Say that a rule has made a message or a record that is too large, and name its line."""
        content_class = type(content_in(effect))
        location = self.place_of(rule, content_class, type(effect))
        megabytes = LONGEST >> 20
        return tr(TOO_LARGE, rule=f"{class_name}.{rule}", kind=content_class.__name__, most=megabytes, place=location)

    def _describe_huge_field(self, class_name: str, rule: str, field: str) -> str:
        """Say that a field of a process has grown too large, and blame a rule that writes to it."""
        writers = []
        for file in self._files:
            for function in file.functions:
                if function.name != "restore" and file.matching_lines([function], changes(field)):
                    writers.append(function.name)
        # The fields are not measured after every step, so the rule that has just run may be innocent.
        if writers and rule not in writers:
            rule = writers[0]
        # Name a line of the rule that changes the field, or else one that mentions it.
        location = first_place(self._files, rule, changes(field), mentions(field))
        return tr(TOO_MUCH, rule=f"{class_name}.{rule}", field=field, place=location)

    def maker_of(self, content_classes: Sequence[type]) -> dict[str, str]:
        """Find the rule to blame for a flood of messages or timers. `content_classes` lists their classes, worst first.

        We take the first class of which any rule has made an instance, and the rule that has made it most often.
        Returns the values for a sentence's placeholders `kind`, `rule` and `place`, or {} if no rule has made any.
        """
        for wanted_class in content_classes:
            for key, _ in self._effect_counts.most_common():
                content_class, effect_class, class_name, rule = key
                if content_class is wanted_class:
                    location = self.place_of(rule, content_class, effect_class)
                    return {"kind": content_class.__name__, "rule": f"{class_name}.{rule}", "place": location}
        return {}

    def place_of(self, rule: str, content_class: type, effect_class: type) -> str:
        """Name the line where a rule makes such a message, timer or record, or else where it passes one to `ctx`."""
        constructor_call = calls(content_class.__name__)
        # Such as `ctx.send` for the effect Send.
        context_calls = [calls(method) for method in VERBS.get(effect_class, ())]
        return first_place(self._files, rule, constructor_call, *context_calls)


def content_in(effect: Effect) -> Any:
    """Return the message, record, timer or value that an effect carries. Any other effect is returned itself."""
    field = CONTENT.get(type(effect))
    return effect if field is None else getattr(effect, field)


def is_larger(value: object, limit: int, bytes_per_item: int) -> bool:
    """Whether a value has more than `limit` bytes. Counting is slow, so a quick estimate must say so first."""
    return _estimate_size(value, bytes_per_item, DEPTH) > limit and _count_size(value, bytes_per_item, limit) > limit


def _estimate_size(value: Any, bytes_per_item: int, depth: int) -> int:
    """Estimate the bytes of any value, assuming that all items of a container are as large as one sample.

    This runs for every message, so it is written for speed: numbers and texts in fields need no recursive call.
    """
    value_type: type = type(value)
    if value_type in TEXTS:
        return len(value)
    if depth == 0:
        return 0

    names = field_names(value_type)
    if names:  # a dataclass, such as a message
        size = 0
        for name in names:
            field_value: Any = getattr(value, name, None)  # a student's dataclass may hold anything
            if type(field_value) in NUMBERS:
                continue
            if type(field_value) in TEXTS:
                size += len(field_value)
            else:
                size += _estimate_size(field_value, bytes_per_item, depth - 1)
        return size

    if not isinstance(value, CONTAINERS):
        parts = attributes_of(value).values() if names is None and is_helper(value) else ()
        return sum(_estimate_size(part, bytes_per_item, depth - 1) for part in parts) if parts else 0
    if not value:
        return 0
    items: Any = value.values() if isinstance(value, dict) else value
    # The sample is the last item. A set has no order, so any of its items will do.
    sample = next(iter(items)) if isinstance(value, (set, frozenset)) else next(reversed(items))
    return len(value) * (bytes_per_item + _estimate_size(sample, bytes_per_item, depth - 1))


def _count_size(value: object, bytes_per_item: int, limit: int) -> int:
    """Count the bytes of any value, one level of nesting after another. Stop as soon as they exceed the limit."""
    size = 0
    level: list[Any] = [value]
    seen_ids: set[int] = set()
    for _ in range(DEPTH):
        next_level: list[Any] = []
        for part in level:
            if isinstance(part, bytes | str | bytearray):
                size += len(part)
            elif isinstance(part, CONTAINERS):
                items: Collection[Any] = part.values() if isinstance(part, dict) else part
                size += bytes_per_item * len(items)
                if size <= limit:  # do not copy a container that is already too large
                    next_level += items
            elif is_helper(part):
                if id(part) not in seen_ids:  # many objects may refer to one helper
                    seen_ids.add(id(part))
                    next_level += attributes_of(part).values()
            else:
                names = field_names(part.__class__) or ()
                next_level += [getattr(part, name, None) for name in names]
            if size > limit:
                return size
        level = next_level
    return size
