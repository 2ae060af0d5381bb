"""Turns the state of a waiting coroutine into a hashable value, so that the model checker can compare two of them.

We call this "freezing" the coroutine. If two runs of one recipe wait at the same instruction with equal values in all
frames, they continue in the same way, and the checker needs to explore only one of them.

The values on a frame's evaluation stack count, too, such as the position of a loop or the left operand of a sum. Python
has no interface for that stack, so we ask the garbage collector which objects the frame refers to. The answer is not
complete in every version of Python, so `visibility` tests the interpreter first.

If an object may have state that we cannot see, freezing it raises `Incomparable`. Then `object_state` compares two
states by the messages that have led to them.
"""

import gc
import types
from collections import Counter, defaultdict, deque
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Generator, Hashable, Iterable, Iterator
from contextlib import nullcontext, suppress
from enum import Enum
from functools import cache, lru_cache, partial
from itertools import repeat
from types import coroutine
from typing import Any

from consensus_lab.zookeeper.teaching.simulation.object_state import Incomparable

PLAIN_TYPES = frozenset({type(None), str, int, bytes, bool, float, complex, range})
"""The immutable types that are compared by value."""
CONSTANT_TYPES = (type, types.ModuleType, types.CodeType, Enum)
"""We assume that objects of these types never change, so we compare them without looking inside."""
FRAME_ATTRIBUTES = {
    types.CoroutineType: ("cr_code", "cr_frame"),
    types.GeneratorType: ("gi_code", "gi_frame"),
    types.AsyncGeneratorType: ("ag_code", "ag_frame"),
}
"""The types of objects that have a frame, each with the names of the attributes for its code and its frame."""
WRAPPER_TYPES = ("dict_keys", "dict_values", "dict_items", "coroutine_wrapper", "async_generator_asend")
"""The names of the built-in types whose objects only refer to another object, and have no state of their own."""
IMMUTABLE_TYPE_FLAG = 1 << 8
"""The interpreter's flag for a class that cannot be changed. No class that is written in Python has it."""


class Visibility(Enum):
    """How much of a waiting frame the garbage collector shows."""

    ALL = "all"
    NO_POSITIONS = "no positions"  # it shows the list that a `for` loop runs over, but not how far the loop has come
    UNKNOWN = "unknown"  # it may hide other values, too, so no two frames can be compared


@cache
def visibility() -> Visibility:
    """Test how much of a waiting frame this interpreter's garbage collector shows.

    `pairs_of_states` makes pairs of coroutines that we know to be in different states. If freezing tells every pair
    apart, the collector shows everything. Otherwise we try again, and this time refuse to compare frames in a loop.
    """
    for assumed in (Visibility.ALL, Visibility.NO_POSITIONS):
        # We try all pairs even after a failure, because `pairs_of_states` must finish the coroutines that it starts.
        look_equal = [_look_equal(one, other, assumed) for one, other in pairs_of_states()]
        if not any(look_equal):
            return assumed
    return Visibility.UNKNOWN


def _look_equal(one: object, other: object, assumed: Visibility) -> bool:
    """Whether these two objects get equal frozen values if the freezer assumes this visibility."""
    try:
        return ValueFreezer(assumed=assumed).freeze(one) == ValueFreezer(assumed=assumed).freeze(other)
    except Incomparable:
        return False  # the freezer refuses to compare them, so the checker would not mistake one for the other
    except Exception:
        # This interpreter's frames are not built as we expect. We report a failed test, so that nobody trusts them.
        return True


class ValueFreezer:
    """Freezes arbitrary objects of a user's recipe: turns each into a hashable value that describes its contents.

    The freezer numbers the objects in the order in which it meets them, and writes only the number when it meets one
    again. So ``a = b = []`` is frozen differently from ``a = []; b = []``, and a circular reference does not loop.

    `known` lists objects whose contents we skip, such as the recipe's client. Each is frozen as the name paired with
    it. `assumed` is for the self-test in `visibility`, which cannot use its own result yet.
    """

    def __init__(self, known: Iterable[tuple[object, str]] = (), assumed: Visibility | None = None) -> None:
        self._visibility = assumed or visibility()
        self._name_by_id: dict[int, Hashable] = {id(value): name for value, name in known}  # all objects met so far
        # We keep a reference to each of them. If one were freed, Python could reuse its id for a different object.
        self._kept_alive: list[object] = []

    def freeze(self, value: Any) -> Hashable:
        """Return a value that is equal for two objects only if a program cannot distinguish them.

        This runs for every value in every state of a search, so it is written for speed. Raises Incomparable.
        """
        value_type: type = type(value)
        if value_type in PLAIN_TYPES:
            return value_type, value  # with its type, because Python takes 1, 1.0 and True for equal
        if isinstance(value, CONSTANT_TYPES) and not _is_local_class(value):
            return value
        if id(value) in self._name_by_id:
            return self._name_by_id[id(value)]  # we have met this object before
        if value_type is not tuple:  # a tuple cannot change, so it makes no difference who shares it
            self._name_by_id[id(value)] = f"#{len(self._name_by_id)}"
            self._kept_alive.append(value)

        # If it is a list, a dict or another built-in type that we understand, FREEZERS has the method for it.
        for base in value_type.__mro__:
            if base in FREEZERS:
                contents = FREEZERS[base](self, value)
                # An object of a user's subclass, such as one of `list`, may have attributes as well. If the value is
                # itself a class (`base` is `type`), its contents include its attributes already.
                has_attributes = base is not value_type and base is not type
                return value_type, contents, self._freeze_attributes(value) if has_attributes else None

        classes_except_object = value_type.__mro__[:-1]
        is_pure_python = not any(map(_is_built_in, classes_except_object))
        if is_pure_python:  # so all of its state is in its attributes
            return self.freeze(value_type), self._freeze_attributes(value)
        return self._freeze_wrapper_or_iterator(value)

    def _freeze_wrapper_or_iterator(self, value: Any) -> Hashable:
        """Freeze a built-in wrapper such as ``table.keys()``, or a built-in iterator such as ``iter(items)``.

        Any other object that is written in C may have state that we cannot see, so it raises Incomparable.
        """
        value_type: type = type(value)
        if value_type.__name__ in WRAPPER_TYPES:
            wrapped = gc.get_referents(value)
            if wrapped:
                return value_type, self._freeze_each(wrapped)
        if value_type.__name__.endswith("iterator"):
            # `__reduce__` tells pickle how to rebuild an iterator, and so reveals its position. An iterator over [7, 8]
            # that has yielded 7 returns (iter, ([7, 8],), 1). One that cannot be pickled raises TypeError.
            with suppress(TypeError):
                _, *sequence_and_position = value.__reduce__()
                return value_type, self._freeze_each(sequence_and_position)
        raise Incomparable(value_type.__name__)

    # -- containers --------------------------------------------------------------------------------------------------

    def _freeze_each(self, values: Iterable[object]) -> Hashable:
        """Freeze several values in their order."""
        return tuple(map(self.freeze, values))

    def _freeze_set(self, values: Iterable[object]) -> Hashable:
        """Freeze a set of plain values or constants. A set of other objects raises Incomparable.

        `freeze` numbers objects in the order in which it meets them, and a set has no reliable order.
        """
        if not all(type(value) in PLAIN_TYPES or isinstance(value, CONSTANT_TYPES) for value in values):
            raise Incomparable("a set of objects")
        return frozenset(map(self.freeze, values))

    def _freeze_dict(self, mapping: dict[Any, Any]) -> Hashable:
        return self._freeze_each(mapping.items())

    def _freeze_defaultdict(self, mapping: defaultdict[Any, Any]) -> Hashable:
        return self.freeze(mapping.default_factory), self._freeze_each(mapping.items())

    def _freeze_deque(self, queue: deque[Any]) -> Hashable:
        return queue.maxlen, self._freeze_each(queue)

    # -- frames and functions ----------------------------------------------------------------------------------------

    def _freeze_frame(self, suspended: Any) -> Hashable:
        """Freeze a suspended coroutine or generator: its code, its last instruction, its variables and its stack."""
        # The attributes are `cr_code` and `cr_frame` for a coroutine, but `gi_code` and `gi_frame` for a generator.
        code_attribute, frame_attribute = FRAME_ATTRIBUTES[type(suspended)]
        code = getattr(suspended, code_attribute)
        frame = getattr(suspended, frame_attribute)
        if frame is None:
            return code, "ended"
        if self._visibility is Visibility.UNKNOWN:
            raise Incomparable("a frame")

        # The garbage collector lists values without their names. A frame with only x = 1 would look like one with only
        # y = 1, so we also record the names of the variables that have a value.
        frame_locals = frame.f_locals
        variables = dict(frame_locals)

        # The "referents" are all objects that the frame refers to. We want those in its variables and on its stack, so
        # we drop its globals, its built-ins, its code and the frame's own bookkeeping.
        ignored_ids = {id(frame.f_globals), id(frame.f_builtins), id(code), id(frame), id(frame_locals)}
        referents = [referent for referent in gc.get_referents(suspended) if id(referent) not in ignored_ids]
        if self._visibility is Visibility.NO_POSITIONS and _may_be_in_a_loop(suspended, code, variables, referents):
            raise Incomparable("a loop")
        # The function that the frame runs is a referent, too. We drop it, because `code` already identifies it.
        values = (referent for referent in referents if getattr(referent, "__code__", None) is not code)
        return code, frame.f_lasti, frozenset(variables), self._freeze_each(values)

    def _freeze_function(self, function: types.FunctionType) -> Hashable:
        """Freeze a function: its code, its default arguments, the variables of its closure, and its attributes."""
        state = (function.__defaults__, function.__kwdefaults__, function.__closure__, vars(function))
        return function.__code__, self._freeze_each(state)

    def _freeze_cell(self, cell: types.CellType) -> Hashable:
        """Freeze a cell, which is the box for a variable that a function shares with the functions inside it."""
        try:
            return self.freeze(cell.cell_contents)
        except ValueError:  # the variable has no value
            return "empty"

    def _freeze_method(self, method: types.MethodType) -> Hashable:
        return self._freeze_each((method.__func__, method.__self__))

    def _freeze_built_in_function(self, function: types.BuiltinFunctionType) -> Hashable:
        """Freeze a built-in function together with the object that it is bound to: `items` for ``items.append``."""
        return function.__qualname__, self.freeze(function.__self__)

    def _freeze_partial(self, function: partial[Any]) -> Hashable:
        return self._freeze_each((function.func, function.args, function.keywords, vars(function)))

    # -- other objects -----------------------------------------------------------------------------------------------

    def _freeze_text_or_number(self, value: object) -> Hashable:
        """Freeze an object of a subclass of str, bytes, int or float."""
        return repr(value)

    def _freeze_exception(self, error: BaseException) -> Hashable:
        return self._freeze_each((error.args, error.__cause__, vars(error)))

    def _freeze_local_class(self, local_class: type) -> Hashable:
        """Freeze a class that was defined inside a function, together with its class attributes.

        Such a class is no constant, because the function may keep state in it, as in ``Counter.total += 1``.
        """
        variables = []
        for name, member in vars(local_class).items():
            belongs_to_python = name.startswith(("__", "_abc_"))
            is_variable = not belongs_to_python and not hasattr(member, "__get__")  # methods and properties have that
            if is_variable:
                variables.append((name, member))
        return local_class, self._freeze_each(variables)

    def _freeze_attributes(self, instance: object) -> Hashable:
        """Freeze all attributes of an object, both in its `__dict__` and in its slots, sorted by name."""
        instance_type: type = type(instance)
        attributes = dict(getattr(instance, "__dict__", {}))
        for name in _slot_names(instance_type):
            if hasattr(instance, name):  # a slot may be empty
                attributes[name] = getattr(instance, name)
        return tuple((name, self.freeze(value)) for name, value in sorted(attributes.items()))


FREEZERS: dict[type, Callable[[ValueFreezer, Any], Hashable]] = {
    str: ValueFreezer._freeze_text_or_number,
    int: ValueFreezer._freeze_text_or_number,
    bytes: ValueFreezer._freeze_text_or_number,
    float: ValueFreezer._freeze_text_or_number,
    tuple: ValueFreezer._freeze_each,
    list: ValueFreezer._freeze_each,
    set: ValueFreezer._freeze_set,
    frozenset: ValueFreezer._freeze_set,
    dict: ValueFreezer._freeze_dict,
    defaultdict: ValueFreezer._freeze_defaultdict,
    deque: ValueFreezer._freeze_deque,
    types.CoroutineType: ValueFreezer._freeze_frame,
    types.GeneratorType: ValueFreezer._freeze_frame,
    types.AsyncGeneratorType: ValueFreezer._freeze_frame,
    types.FunctionType: ValueFreezer._freeze_function,
    types.CellType: ValueFreezer._freeze_cell,
    types.MethodType: ValueFreezer._freeze_method,
    types.BuiltinFunctionType: ValueFreezer._freeze_built_in_function,
    partial: ValueFreezer._freeze_partial,
    BaseException: ValueFreezer._freeze_exception,
    type: ValueFreezer._freeze_local_class,
}
"""The method that freezes the contents of each built-in type that we understand, and of its subclasses."""


def _is_local_class(value: object) -> bool:
    """Whether the value is a class that was defined inside a function."""
    return isinstance(value, type) and "<locals>" in value.__qualname__


def _may_be_in_a_loop(suspended: Any, code: types.CodeType, variables: dict[str, Any], referents: list[Any]) -> bool:
    """Whether a suspended coroutine may be inside a `for` loop whose position we cannot see.

    Up to Python 3.14, a loop over a list keeps an iterator on the frame's stack, and that iterator knows its position.
    Later versions keep the list itself there, beside an index that the garbage collector does not show. So we look for
    something on the stack that is iterable, but no iterator.

    `variables` are the frame's local variables, and `referents` are the objects that the collector has listed for it.
    """
    # To find the stack, we remove all else from the referents: the coroutine's name, its qualified name, its variables.
    not_on_stack = [suspended.__name__, suspended.__qualname__]
    cell_names = code.co_cellvars + code.co_freevars  # for these variables the frame holds a cell, and not the value
    not_on_stack += [value for name, value in variables.items() if name not in cell_names]
    # We subtract counts and not sets, because one object can be both in a variable and on the stack.
    ids_on_stack = Counter(map(id, referents)) - Counter(map(id, not_on_stack))
    for referent in referents:
        if id(referent) in ids_on_stack and isinstance(referent, Iterable) and not isinstance(referent, Iterator):
            return True
    return False


@lru_cache(maxsize=1024)
def _is_built_in(cls: type) -> bool:
    """Whether this class is written in C, so that its objects may have state besides their attributes."""
    is_immutable = bool(cls.__flags__ & IMMUTABLE_TYPE_FLAG)
    has_built_in_constructor = isinstance(vars(cls).get("__new__"), types.BuiltinFunctionType)
    return is_immutable or has_built_in_constructor


@lru_cache(maxsize=1024)
def _slot_names(cls: type) -> list[str]:
    """The names of the slots of a class and its bases.

    We cannot just read `__slots__`: it lists ``__count``, but Python stores that slot as ``_ClassName__count``. So we
    collect the descriptors that Python has made for the slots, which have the real names.
    """
    names = []
    for base in cls.__mro__:
        if "__slots__" in vars(base):
            names += [name for name, member in vars(base).items() if isinstance(member, types.MemberDescriptorType)]
    return names


# -- probes: small coroutines that test how much of a waiting frame this interpreter shows -----------------------------
# Python does not promise that its garbage collector sees everything in a frame. Since 3.15, for example, the position
# of a loop over a list is a bare number on the stack, and no object. So we run each probe twice, and stop the two runs
# in states that differ in only one place. If their frozen values are equal, that place is invisible. A model checker
# that relied on them would skip the second state, and could prove a recipe that is wrong.

Probe = Callable[[], Coroutine[Any, Any, object]]
"""A function that starts a new run of a test coroutine."""


@coroutine
def _pause() -> Generator[None, int, int]:
    """Suspend a test coroutine. When the test resumes it with ``send(5)``, ``await _pause()`` returns 5."""
    return (yield)


# The next probes pause once in each iteration of a loop. The freezer must tell the second iteration from the third.


async def _probe_loop(items: Iterable[Any]) -> None:
    """Pause in each iteration of a `for` loop over these items."""
    for _ in items:
        _ = None  # forget the item, so that two iterations differ only in the loop's position
        await _pause()


async def _probe_comprehension() -> object:
    """Pause in each iteration of a comprehension. The test sends 0, so the list stays empty and reveals nothing."""
    return [item for item in (0, 0, 0) if await _pause()]


def _delegating_generator() -> Iterator[int]:
    """Yield three equal items through `yield from`, which keeps its position on the generator's stack."""
    yield from [0, 0, 0]


async def _asynchronous_items() -> AsyncIterator[int]:
    for item in [0, 0, 0]:
        yield item


async def _probe_asynchronous_loop() -> None:
    """Pause in each iteration of an `async for` loop."""
    async for _ in _asynchronous_items():
        await _pause()


# The next probes pause twice. The test resumes the first pause with a number, and each probe keeps that number in a
# different place during its second pause. The freezer must tell a run that got 1 from a run that got 2.


async def _probe_operand() -> object:
    """During the second pause, the number from the first pause is on the stack, as the left operand of a sum."""
    return await _pause() + await _pause()


async def _probe_borrowed_operand() -> object:
    """The number from the first pause selects `one` or `other`, and only the stack remembers which.

    Since Python 3.14, the stack may "borrow" a variable's reference without counting it. That could hide the selected
    value from the garbage collector.
    """
    one = 1000
    other = 2000
    return (one if await _pause() == 1 else other) + await _pause()


async def _probe_variable(wrap: Callable[[int], object] = int) -> object:
    """During the second pause, the number from the first pause is in the local variable `kept`, wrapped by `wrap`."""
    kept = wrap(await _pause())
    await _pause()
    return kept


async def _probe_closure() -> object:
    """During the second pause, the number from the first pause is in a closure's cell, because the lambda uses it."""
    kept = await _pause()
    await _pause()
    return lambda: kept


async def _probe_pending_return() -> object:
    """During the second pause, the number from the first pause waits to be returned after the `finally` block."""
    try:
        return await _pause()
    finally:
        await _pause()


async def _probe_pending_exception() -> None:
    """During the second pause, the number from the first pause is inside the exception that is being handled."""
    try:
        raise ValueError(await _pause())
    except ValueError:
        await _pause()


async def _probe_with_block() -> None:
    """During the second pause, the number from the first pause is inside the context manager of a `with` block."""
    with nullcontext(await _pause()):
        await _pause()


async def _probe_nested(inner: Callable[[], Awaitable[object]]) -> None:
    """Await another probe, so that the freezer has to follow the `await` to find the number that it keeps."""
    await inner()


class _AwaitableWrapper:
    """An awaitable object that is no coroutine itself. Awaiting it runs `_probe_variable`."""

    def __await__(self) -> Generator[Any, Any, object]:
        return _probe_variable().__await__()


def _loop_probes() -> list[Probe]:
    """Return a test coroutine for a loop over each type of built-in collection, and for the other forms of a loop."""
    table = dict.fromkeys("abc")
    # Python has one type of iterator for ASCII texts and another for all other texts, so we try both.
    sequences: list[Iterable[Any]] = [[0] * 3, (0,) * 3, "aaa", "ααα", b"aaa", bytearray(3), range(3), deque([0] * 3)]
    hashed: list[Iterable[Any]] = [set(table), frozenset(table), table, table.keys(), table.values(), table.items()]
    probes: list[Probe] = [partial(_probe_loop, items) for items in sequences + hashed]
    probes.append(_probe_comprehension)
    probes.append(_probe_asynchronous_loop)
    # A generator can be used only once, so each run of these two probes makes its own.
    probes.append(lambda: _probe_loop(_delegating_generator()))
    probes.append(lambda: _probe_loop(item for item in [0] * 3))
    return probes


def _value_probes() -> list[Probe]:
    """Return a test coroutine for each place where a suspended frame can keep a value."""
    return [
        _probe_operand,
        _probe_borrowed_operand,
        _probe_variable,
        _probe_closure,
        _probe_pending_return,
        _probe_pending_exception,
        _probe_with_block,
        partial(_probe_nested, _probe_variable),
        partial(_probe_nested, _AwaitableWrapper),
        partial(_probe_variable, repeat),  # `itertools.repeat` keeps the number inside an object written in C
    ]


def pairs_of_states() -> Iterator[tuple[object, object]]:
    """Yield pairs of suspended coroutines that are in different states, and so must get different frozen values."""
    for probe in _loop_probes():
        # One run is resumed once and the other twice, so they wait in the second and the third iteration of the loop.
        yield from _pair_after(probe, inputs=[0], other_inputs=[0, 0])
    for probe in _value_probes():
        # Both runs wait at the same instruction, but one keeps the number 1, and the other the number 2.
        yield from _pair_after(probe, inputs=[1], other_inputs=[2])


def _pair_after(probe: Probe, inputs: list[int], other_inputs: list[int]) -> Iterator[tuple[object, object]]:
    """Run a test coroutine twice, resume the runs with `inputs` and `other_inputs`, and yield them as one pair.

    This is a generator so that it can clean up: after the caller has looked at the pair, both runs are finished.
    """
    one = _run_to_pause(probe, inputs)
    other = _run_to_pause(probe, other_inputs)
    yield one, other
    # We run both to their end. `close()` would leave the generator of an `async for` unfinished.
    for running in (one, other):
        with suppress(StopIteration):
            while True:
                running.send(0)


def _run_to_pause(probe: Probe, inputs: list[int]) -> Coroutine[Any, Any, object]:
    """Start a test coroutine, resume it once with each of the `inputs`, and return it while it waits for the next."""
    running = probe()
    running.send(None)
    for number in inputs:
        running.send(number)
    return running
