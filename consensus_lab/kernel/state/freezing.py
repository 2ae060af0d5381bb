"""Turns state into a hashable value, its *frozen form*, by which equal states are recognized.

Python calls `1`, `1.0` and `True` equal. Here they must differ, because a rule can tell them apart. So a frozen value
contains its type: `freeze(1)` is `(int, 1)`, and `freeze([1, "a"])` is `(list, ((int, str), (1, "a")))`.

A rule can also tell in which order a dict was filled, and whether two names refer to one list or to two equal lists.
`freeze_state` records both. `freeze` is for plain data, such as answers and the fields of the library's processes, and
records them only inside other kinds of objects.

Every new step of a node is frozen, so this is written for speed.
"""

from collections import Counter, OrderedDict
from collections.abc import Callable, Collection, Hashable, Sized
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache
from typing import Any

from consensus_lab.kernel.state.layout import (
    ATOMS,
    FIELD,
    PLAIN,
    Layout,
    Unfreezable,
    UnsupportedState,
    found_in,
    is_code,
    is_immutable,
    layout_of,
)
from consensus_lab.kernel.state.sharing import SharedObject, shared_objects
from consensus_lab.language.sentences import tr

MUTABLE = frozenset({list, set, dict, bytearray})
MOST_ELEMENTS = 1_000_000
"""A larger container is refused. A field that doubles at each step would soon take minutes, and fill the memory."""
MOST_CACHED = 1 << 16

frozen_forms: dict[int, tuple[Any, Hashable]] = {}
"""Each immutable object with its frozen form, by the object's id. Most states share their messages and records, so this
saves most of the work. The object is stored to keep it alive, so that no other object gets its id.
"""


class TooLarge(UnsupportedState):
    """A container has more than MOST_ELEMENTS elements."""

    @classmethod
    def of(cls, container: Sized) -> TooLarge:
        problem = "{field} holds a {kind} of {count:,} elements, which takes too long to compare"
        remedy = tr("keep only what the rules still need")
        return cls(tr(problem, field=FIELD, kind=type(container).__name__, count=len(container)), remedy)


# -- plain data --------------------------------------------------------------------------------------------------------


def freeze(value: Any) -> Hashable:
    """Return a hashable form of the value. Values of different types never have equal forms. Raises Unfreezable."""
    value_type = type(value)
    if value_type in PLAIN:
        return value_type, value  # type: ignore[return-value]
    cached = frozen_forms.get(id(value))
    if cached is not None:
        return cached[1]
    if value_type in CONTAINERS:
        if len(value) > MOST_ELEMENTS:
            raise TooLarge.of(value)
        frozen = value_type, CONTAINERS[value_type](value)
    else:
        frozen = value_type, _freeze_object(value)
    if value_type not in MUTABLE and is_immutable(value):
        if len(frozen_forms) >= MOST_CACHED:
            frozen_forms.clear()
        frozen_forms[id(value)] = (value, frozen)  # type: ignore[assignment]
    return frozen  # type: ignore[return-value]


def _freeze_object(value: Any) -> Hashable:
    layout = layout_of(type(value))
    if layout.fixed_parts is not None:
        parts = layout.fixed_parts(value)
        if layout.base is frozenset:
            return _freeze_set(parts)
        # This is `freeze(part)` for each field. Most fields are numbers or strings, so their case is inlined for speed.
        return tuple([(type(part), part) if type(part) in PLAIN else freeze(part) for part in parts])  # type: ignore[return-value]
    if isinstance(value, Enum):
        return value._name_ or repr(value._value_)  # a combination of flags may have no name
    if type(value) in ATOMS or is_code(value):
        atom: Hashable = value
        return atom
    if layout.is_ours and is_dataclass(value):
        return _freeze_sequence([getattr(value, name) for name in _field_names(value.__class__)])
    freezer = StateFreezer()
    return freezer.finish(freezer.contents(value))


@cache
def _field_names(cls: Any) -> list[str]:
    return [field.name for field in fields(cls)]


def _freeze_sequence(items: Collection[Any]) -> Hashable:
    item_types = tuple(map(type, items))
    if PLAIN.issuperset(item_types):  # all are numbers, strings or the like, which need no freezing
        return item_types, tuple(items)
    return item_types, tuple(map(freeze, items))


def _freeze_set(members: Collection[Any]) -> Hashable:
    member_types = set(map(type, members))
    if len(member_types) == 1 and member_types <= PLAIN:
        # This is the usual case, such as a set of addresses. It is enough to state the type once.
        (member_type,) = member_types
        return member_type, frozenset(members)
    forms = frozenset(map(freeze, members))
    if len(forms) < len(members):  # some members differ only in their identity
        return frozenset(Counter(map(freeze, members)).items())
    return forms


def _freeze_dict(mapping: dict[Any, Any]) -> Hashable:
    """The order of the keys does not count."""
    frozen_keys = map(freeze, mapping)
    frozen_values = map(freeze, mapping.values())
    return frozenset(zip(frozen_keys, frozen_values, strict=True))


CONTAINERS: dict[type, Callable[[Any], Hashable]] = {
    tuple: _freeze_sequence,
    list: _freeze_sequence,
    set: _freeze_set,
    frozenset: _freeze_set,
    dict: _freeze_dict,
    bytearray: bytes,
}
"""The function that freezes the contents of each type of container."""

# -- any state ---------------------------------------------------------------------------------------------------------


def freeze_state(value: Any, *, keeps_key_order: bool = True) -> Hashable:
    """Return a form that is equal for two values only if no rule can tell them apart, except by the order of a set."""
    freezer = StateFreezer(keeps_key_order=keeps_key_order)
    return freezer.finish(freezer.form(value))


def is_same_state(one: Any, other: Any, *, keeps_key_order: bool = True) -> bool:
    """Whether two values have the same frozen form. If either has none, they count as different."""
    try:
        first_form = freeze_state(one, keeps_key_order=keeps_key_order)
        return first_form == freeze_state(other, keeps_key_order=keeps_key_order)
    except Unfreezable:
        return False


def looks_same(one: Any, other: Any) -> bool:
    """Like ``==``, except that mutable objects are compared by their contents. This is for reports and heuristics."""
    if one is other:
        return True
    if _is_flat(one) and _is_flat(other):
        return bool(one == other)
    return is_same_state(one, other, keeps_key_order=False)


def _is_flat(value: Any) -> bool:
    """Whether a value is immutable, or a plain container of immutable values."""
    if type(value) is dict:
        return all(map(is_immutable, value)) and all(map(is_immutable, value.values()))
    if type(value) in MUTABLE:
        return all(map(is_immutable, value))
    return is_immutable(value)


def have_same_fields(one: Any, other: Any) -> bool:
    """Whether each attribute of one process `looks_same` in the other."""
    old, new = vars(one), vars(other)
    return old.keys() == new.keys() and all(looks_same(value, new[name]) for name, value in old.items())


class StateFreezer:
    """Freezes objects that may refer to each other.

    It numbers the mutable objects in the order in which it meets them, and writes only the number when it meets one
    again. So after ``a = b = []``, the form of `b` is a number, and a circular reference does not loop.
    """

    __slots__ = ("_keeps_key_order", "_opens_shared", "_postponed_sets", "seen")

    def __init__(self, *, keeps_key_order: bool = True, opens_shared: bool = False) -> None:
        self.seen: dict[int, tuple[int, Any]] = {}  # the number of each object, and the object to keep its id in use
        self._keeps_key_order = keeps_key_order
        self._opens_shared = opens_shared  # whether objects that nodes share are frozen like all others
        self._postponed_sets: list[list[Any]] = []

    def form(self, value: Any) -> Hashable:
        """Return the form of one value. Pass the outermost form to `finish`."""
        identity = id(value)
        if type(value) not in MUTABLE:
            cached = frozen_forms.get(identity)
            if cached is not None:
                return cached[1]
            if is_immutable(value):
                return freeze(value)
        if identity in self.seen:
            return self.seen[identity][0]
        if identity in shared_objects and not self._opens_shared:
            return unchanged_form(shared_objects[identity])
        return self.contents(value)

    def contents(self, value: Any) -> Hashable:
        """Number an object that has not been seen yet, and return its type with its items and attributes."""
        self.seen[id(value)] = (len(self.seen), value)
        value_type = type(value)
        if value_type in MUTABLE:
            if not value:
                return (value_type,)  # type: ignore[return-value]
            if len(value) > MOST_ELEMENTS:
                raise TooLarge.of(value)
            if value_type is list:
                return list, self._sequence(value)
            if value_type is set:
                return set, self._set(value)
            if value_type is dict and self._keeps_key_order:
                return dict, self._sequence(value), self._sequence(value.values())
        layout = layout_of(value_type)
        items = None if layout.base is object else self._items(value, layout)
        return value_type, items, self._attributes(layout.attributes(value))  # type: ignore[return-value]

    def _items(self, value: Any, layout: Layout) -> Hashable:
        items = list(layout.storage.items(value))
        if isinstance(value, Sized) and len(items) > 2 * MOST_ELEMENTS:
            raise TooLarge.of(value)
        if layout.base in (set, frozenset):
            return self._set(items)
        if isinstance(value, dict) and layout.base is not OrderedDict and not self._keeps_key_order:
            pairs = zip(items[::2], items[1::2], strict=True)
            return tuple(map(self._sequence, sorted(pairs, key=lambda pair: self._sort_key(pair[0]))))
        return self._sequence(items)

    def _sequence(self, items: Collection[Any]) -> Hashable:
        item_types = tuple(map(type, items))
        if PLAIN.issuperset(item_types):
            return item_types, tuple(items)
        return item_types, tuple(map(self.form, items))

    def _attributes(self, attributes: dict[str, Any]) -> Hashable:
        names = sorted_names(tuple(attributes))
        values = [attributes[name] for name in names]
        value_types = tuple(map(type, values))
        for position, value_type in enumerate(value_types):
            if value_type in PLAIN:
                continue
            try:
                values[position] = self.form(values[position])
            except (UnsupportedState, RecursionError) as error:
                raise found_in(names[position], error) from None
        return names, value_types, tuple(values)

    def _set(self, members: Collection[Any]) -> Hashable:
        """A set has no reliable order in which to number mutable members, so these wait for `finish`."""
        if ATOMS.issuperset(map(type, members)) or all(map(is_immutable, members)):
            return _freeze_set(members)
        for member in members:
            layout_of(type(member)).storage.items(member)  # refuses a file now, while the field's name is known
        self._postponed_sets.append(list(members))
        return None

    def finish(self, form: Hashable) -> Hashable:
        """Add the sets of mutable objects. Most members have a number by now, and the others are sorted by content."""
        if not self._postponed_sets:
            return form
        forms = [form]
        for members in self._postponed_sets:  # the list may grow during the loop
            forms.append(self._sequence(sorted(members, key=self._sort_key)))
        return tuple(forms)

    def _sort_key(self, value: Any) -> int:
        """Return a number that depends on an object's contents and on the sets that hold it, but not on its address."""
        if is_immutable(value):
            return hash(freeze(value))
        trial = self._fork()
        memberships = tuple(id(value) in map(id, members) for members in self._postponed_sets)
        form = trial.form(value)
        inner_sets = []
        for members in trial._postponed_sets:
            inner_sets.append(sum(hash(trial._fork().form(member)) for member in members))
        return hash((form, memberships, *inner_sets))

    def _fork(self) -> StateFreezer:
        """Return a freezer that knows the same objects, but whose new numbers do not count."""
        fork = StateFreezer(opens_shared=self._opens_shared)
        fork.seen = dict(self.seen)
        return fork


@cache
def sorted_names(names: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(sorted(names))


def unchanged_form(shared: SharedObject) -> Hashable:
    """Return the form of an object that nodes share. Raises UnsupportedState if the object has changed."""
    freezer = StateFreezer(opens_shared=True)
    form = freezer.finish(freezer.form(shared.value))
    if shared.first_form is None:
        shared.first_form = form
    if form != shared.first_form:
        problem = "{field} holds a {kind} that several nodes share ({name}), and a rule has changed it"
        remedy = tr("give each node an object of its own, and let the nodes tell each other of changes in messages")
        raise UnsupportedState(tr(problem, field=FIELD, kind=type(shared.value).__name__, name=shared.name), remedy)
    return SharedObject, shared.name, shared.position, form
