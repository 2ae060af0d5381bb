"""Write messages and records as text, and read them: ``Prepared(tx=T1, undo=old, redo=T1)``.

Traces, scenarios, the screen and error messages use this notation. Sets and mappings are sorted, so a value has the
same text on every machine. Reading needs a vocabulary: the classes by name.
"""

import ast
import keyword
import math
import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from contextvars import ContextVar
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache, lru_cache
from types import ModuleType
from typing import Any, NamedTuple

from consensus_lab.kernel.message import Disconnected, Recovered, Start, defaults_of
from consensus_lab.kernel.state.freezing import looks_same
from consensus_lab.kernel.state.layout import attributes_of, is_helper, is_immutable
from consensus_lab.language.bad_input import cited
from consensus_lab.language.typed_text import QUOTED

Vocabulary = Mapping[str, type]
"""The classes that a text may name, by their names."""
CONSTANTS = {"None": None, "True": True, "False": False, "∅": None, "inf": math.inf, "nan": math.nan}
"""The bare words that stand for a value. Every other bare word is a string."""
FILLING = b"." * 10_000
"""Large test data is padded with dots. Bytes that end in this many are written like ``b'a1' + b'.' * 599998``."""
MOST_FILLED = 64 << 20
"""The most dots that one text may stand for, so that reading a short text cannot use up the memory."""

# -- writing -----------------------------------------------------------------------------------------------------------

MOST_TEXTS = 16384  # the cache below is emptied when it has this many entries
_text_cache: dict[int, tuple[Any, str]] = {}
"""Each immutable value that was rendered, with its text, by the value's id.

The value itself cannot be the key: ``Ballot(1)`` and ``Ballot(True)`` are equal, but their texts differ.
"""
_enclosing: ContextVar[tuple[int, ...]] = ContextVar("the ids of the values that are being rendered", default=())
DEEPEST = 12
"""Mutable values are written down to this depth of nesting."""
MEMORY_ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+(?=>)")


def render(value: Any) -> str:
    """The text of a message, a record or any value in one. A string that looks like a name has no quotes."""
    cached = _text_cache.get(id(value))
    if cached is not None:
        return cached[1]
    if not is_immutable(value):
        return _render_mutable(value)
    text = _render(value)
    if len(_text_cache) >= MOST_TEXTS:
        _text_cache.clear()
    _text_cache[id(value)] = (value, text)  # this keeps the value alive, so that no other object gets its id
    return text


def _render_mutable(value: Any) -> str:
    """Write a value that can change, and so may contain itself. A user's object is written with all its attributes."""
    enclosing = _enclosing.get()
    if id(value) in enclosing or len(enclosing) >= DEEPEST:
        return "..."
    token = _enclosing.set((*enclosing, id(value)))
    try:
        if not _needs_attributes(value):
            return _render(value)
        arguments = [f"{name}={render(part)}" for name, part in sorted(attributes_of(value).items())]
        return f"{type(value).__name__}({', '.join(arguments)})"
    finally:
        _enclosing.reset(token)


def _needs_attributes(value: Any) -> bool:
    """Whether this is a user's object without a text of its own, or with other attributes than its declared fields."""
    if not is_helper(value):
        return False
    cls: Any = type(value)
    names = field_names(cls)
    if names is None:
        return cls.__repr__ is object.__repr__ and not isinstance(value, Mapping)
    return not cls.__dataclass_params__.frozen and attributes_of(value).keys() != set(names)


def forget_texts() -> None:
    """Empty the cache of `render`, which keeps its values alive. This is for a run that leaves its past behind."""
    _text_cache.clear()


def _render(value: Any) -> str:
    if isinstance(value, Enum):  # before int and str, which an Enum may be too
        return f"{type(value).__name__}.{value.name}"
    if isinstance(value, bytes) and value.endswith(FILLING):
        start = value.rstrip(b".")
        return f"{start!r} + b'.' * {len(value) - len(start)}"
    if value is None or isinstance(value, bool | int | float | bytes):
        return repr(value)
    if isinstance(value, str):
        return value if _needs_no_quotes(value) else repr(value)
    if is_dataclass(value):
        write_itself = getattr(value, "written", None)  # a message may say how it is written, if that can be read back
        if callable(write_itself):
            return str(write_itself())
        texts = {field.name: render(getattr(value, field.name)) for field in fields(value)}
        # A single field needs no name: Yes(T1).
        arguments = (text if len(texts) == 1 else f"{name}={text}" for name, text in texts.items())
        return f"{type(value).__name__}({', '.join(arguments)})"
    if hasattr(value, "_fields"):  # a NamedTuple: an ordered number such as Ballot(2, p1), whose parts need no names
        return f"{type(value).__name__}({', '.join(map(render, value))})"
    return _render_collection(value)


def _needs_no_quotes(text: str) -> bool:
    """Whether `parse` reads this string back as the same string if it is written as a bare word."""
    return text.isascii() and text.isidentifier() and not keyword.iskeyword(text) and text not in CONSTANTS


def _render_collection(value: Any) -> str:
    if isinstance(value, set | frozenset):
        return "{" + ", ".join(sorted(map(render, value))) + "}"
    if isinstance(value, Mapping):
        pairs = sorted(f"{render(key)}: {render(item)}" for key, item in value.items())
        if not pairs:
            return "dict()"  # in this notation, {} is the empty set
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, tuple):
        items = ", ".join(map(render, value))
        return f"({items},)" if len(value) == 1 else f"({items})"
    if isinstance(value, list | deque):
        return "[" + ", ".join(map(render, value)) + "]"
    return MEMORY_ADDRESS.sub("", repr(value))  # an address would differ from run to run


# -- the fields of a message -------------------------------------------------------------------------------------------


def has_fields(value: Any) -> bool:
    """Whether this is a message or a NamedTuple such as Ballot, or a class of them."""
    return is_dataclass(value) or hasattr(value, "_fields")


@cache
def field_names(kind: Any) -> tuple[str, ...] | None:
    """The names of the fields of a dataclass, such as a class of messages. None for any other class."""
    if not is_dataclass(kind):
        return None
    return tuple(field.name for field in fields(kind))


def parts_of(value: Any) -> list[Any]:
    """The values of a message's fields; empty for anything else."""
    value_type: Any = type(value)
    names = field_names(value_type) or ()
    return [getattr(value, name) for name in names]


# -- comparing ---------------------------------------------------------------------------------------------------------

PLAIN = frozenset({str, int, bool, type(None)})
"""Equal values of one of these classes have the same text."""


def alike(one: Any, other: Any) -> bool:
    """Whether two values are equal and have the same text. ``Vote(1) == Vote(True)``, but their texts differ."""
    if one is other:
        return True
    try:
        are_equal = type(one) is type(other) and one == other
    except RecursionError:  # the `==` of dataclasses that refer to each other never ends
        are_equal = looks_same(one, other)
    if not are_equal:
        return False
    return _have_same_plain_fields(one, other) or render(one) == render(other)


def _have_same_plain_fields(one: Any, other: Any) -> bool:
    """Whether the fields of two messages of one class show that their texts are the same, without rendering them.

    This is a shortcut for speed: `alike` runs whenever a node sets a timer again, or a message is in flight twice.
    """
    message_type: Any = type(one)
    names = field_names(message_type)
    if names is None:
        return False
    for name in names:
        left = getattr(one, name)
        right = getattr(other, name)
        if left is right:
            continue
        if not (type(left) is type(right) and type(left) in PLAIN and left == right):
            return False
    return True


def same_values(stored: str, text: str, values: Iterable[Any]) -> bool:
    """Whether a stored text means the same as `text`, which was written today and contains these `values`.

    The stored text may be older than some fields of a message. A field that it lacks counts as having its default.
    """
    if stored == text:
        return True
    words = {cls.__name__: cls for cls in _classes_in(values)}
    return without_defaults(stored, words) == without_defaults(text, words)


def _classes_in(values: Iterable[Any]) -> Iterator[type]:
    """The classes of these values and of all values inside them."""
    for value in values:
        yield type(value)
        if isinstance(value, Mapping):
            yield from _classes_in(value.items())
        elif isinstance(value, tuple | list | Set):
            yield from _classes_in(value)
        else:
            yield from _classes_in(parts_of(value))


TOKEN = re.compile(rf"(?<!\w)b?(?:{QUOTED})|\w*[(\[{{]|\w+|, |.", re.DOTALL)
"""A quoted string, an opening bracket with the name before it, a word, a comma with its blank, or any one character."""


class _OpenBracket(NamedTuple):
    """A bracket whose end has not been read yet."""

    opening: str  # the bracket with the name before it, such as "Yes("
    parts: list[str]  # the texts between its commas so far


def without_defaults(text: str, words: Vocabulary) -> str:
    """A normal form for comparisons: in each value of these classes, all fields are named and defaults are left out.

    So ``Yes(T1)`` and ``Yes(tx=T1, lease=0)`` both become ``Yes(tx=T1)``. It follows brackets and quotes only, and does
    not `parse`, because values stand among other words, and some of them, such as ``Saved(zxid 5)``, cannot be read.
    """
    stack = [_OpenBracket("", [""])]  # the first entry collects the text outside of all brackets
    for token in TOKEN.findall(text):
        if token[-1] in "([{":
            stack.append(_OpenBracket(token, [""]))
        elif token == ", ":
            stack[-1].parts.append("")
        elif token in ")]}" and len(stack) > 1:
            opening, parts = stack.pop()
            class_name = opening[:-1]
            kept_parts = _non_default_fields(words.get(class_name), parts, words)
            stack[-1].parts[-1] += opening + ", ".join(kept_parts) + token
        else:
            stack[-1].parts[-1] += token
    return "".join(opening + ", ".join(parts) for opening, parts in stack)


def _non_default_fields(cls: Any, parts: list[str], words: Vocabulary) -> list[str]:
    """Given the texts of a message's fields, return those that differ from their defaults, each as ``name=text``."""
    if hasattr(cls, "written"):  # such a class decides itself what it leaves out
        return parts
    defaults = defaults_of(cls)
    # The positional fields come first, in their order. A later part names its field itself, so `defaults` only makes
    # the list long enough.
    names = [*getattr(cls, "__match_args__", ()), *defaults]
    if not defaults or len(parts) > len(names):
        return parts
    default_parts = {f"{name}={without_defaults(render(default), words)}" for name, default in defaults.items()}
    kept_parts = []
    for name, part in zip(names, parts, strict=False):
        has_name = re.match(r"\w+=", part)
        named_part = part if has_name else f"{name}={part}"
        if part and named_part not in default_parts:
            kept_parts.append(named_part)
    return kept_parts


# -- reading -----------------------------------------------------------------------------------------------------------


def vocabulary(*modules: ModuleType) -> dict[str, type]:
    """The classes that these modules define, by name, and the messages, enums and numbers that they import.

    So the `messages` module of one protocol can offer messages of another. The kernel's own messages are included.
    """
    words: dict[str, type] = {cls.__name__: cls for cls in (Start, Recovered, Disconnected)}
    for module in modules:
        for name, cls in vars(module).items():
            if not isinstance(cls, type):
                continue
            # Of the imported classes, we take only those whose values have a text in this notation.
            is_writable = has_fields(cls) or (issubclass(cls, Enum) and len(cls) > 0)
            if is_writable or cls.__module__ == module.__name__:
                words[name] = cls
    return words


def parse(text: str, words: Vocabulary) -> Any:
    """Read a text that `render` wrote. Raises ValueError with a sentence that names the mistake and the known words."""
    refusal = f"cannot read {cited(text.strip())}"
    try:
        tree = ast.parse(text.strip(), mode="eval")
    except SyntaxError, ValueError:
        raise ValueError(f"{refusal}: a message is written Name(field=value, ...)") from None
    except RecursionError, MemoryError:
        raise ValueError(f"{refusal}: it is nested too deeply") from None
    try:
        return _Reader(words).read(tree.body)
    except TypeError:  # as for {[1]}; Python's own words for this change with its version
        raise ValueError(f"{refusal}: a list or a dict cannot be part of a set or a key") from None
    except RecursionError:
        raise ValueError(f"{refusal}: it is nested too deeply") from None


class _Reader:
    """Builds a value from the syntax tree of its text. Unlike `eval`, it calls only the classes of the vocabulary."""

    def __init__(self, words: Vocabulary) -> None:
        self.words = words
        self._dots_so_far = 0  # the padding that `b'.' * N` has made in this text, which MOST_FILLED limits

    def read(self, node: ast.expr) -> Any:
        match node:
            case ast.Constant(value=value):
                return value
            case ast.Name(id=name):  # a bare word is a string
                return CONSTANTS.get(name, name)
            case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int() | float() as number)):
                return -number
            case ast.UnaryOp(op=ast.USub(), operand=ast.Name(id="inf")):
                return -math.inf
            case ast.BinOp(  # padded bytes, such as b'a1' + b'.' * 599998
                ast.Constant(bytes() as start),
                ast.Add(),
                ast.BinOp(ast.Constant(b"."), ast.Mult(), ast.Constant(int(dots))),
            ) if self._dots_so_far + dots <= MOST_FILLED:
                self._dots_so_far += dots
                return start + b"." * dots
            case ast.Call(func=ast.Name(id="dict"), args=[], keywords=[]):
                return {}
            case ast.Attribute(value=ast.Name(id=name), attr=member):  # State.LEADING
                return self.read_enum_member(name, member)
            case ast.Call(func=ast.Name(id=name), args=arguments, keywords=keywords):  # Vote(2, granted=True)
                return self.read_message(name, arguments, keywords)
            case _:
                return self.read_collection(node)

    def read_collection(self, node: ast.expr) -> Any:
        match node:
            case ast.Tuple(elts=items):
                return tuple(map(self.read, items))
            case ast.List(elts=items):
                return [self.read(item) for item in items]
            case ast.Set(elts=items):
                return frozenset(map(self.read, items))
            case ast.Dict(keys=[], values=[]):  # in this notation, {} is the empty set
                return frozenset()
            case ast.Dict(keys=keys, values=values) if all(keys):  # a key is None in {**other}
                # `if key` is always true here, and only tells the type checker so.
                return {self.read(key): self.read(item) for key, item in zip(keys, values, strict=True) if key}
        raise ValueError(f"cannot read {ast.unparse(node)!r}: only names, numbers, strings, tuples, sets and messages")

    def read_message(self, name: str, arguments: list[ast.expr], keywords: list[ast.keyword]) -> Any:
        cls = self.class_named(name)
        positional = [self.read(argument) for argument in arguments]
        try:
            by_name = {field.arg: self.read(field.value) for field in keywords if field.arg}
            return cls(*positional, **by_name)
        except TypeError:
            names = ", ".join(getattr(cls, "__match_args__", ()))
            raise ValueError(f"{name} does not take these fields; it is written {name}({names})") from None

    def read_enum_member(self, name: str, member: str) -> Any:
        cls = self.class_named(name)
        if issubclass(cls, Enum) and member in cls.__members__:
            return cls[member]
        raise ValueError(f"{name} has no member {member}")

    def class_named(self, name: str) -> type:
        if name not in self.words:
            raise ValueError(f"no message is named {name}; the known messages are {', '.join(sorted(self.words))}")
        return self.words[name]


# -- short forms -------------------------------------------------------------------------------------------------------
# In scenarios and traces, ``Vote`` or ``Vote(2)`` may stand for ``Vote(term=2, candidate=s1)``.
#
# A message may be written by its name alone, or with any of its fields, with or without their names. An enum's member
# may be written by its own name or value. All lines of a scenario use the same forms: `deliver`, `fire`, `submit` and
# `expect`.

NOTHING = ("None", "nothing")


def means(text: str, value: Any) -> bool:
    """Whether this text stands for this value, in full or in a short form."""
    text = text.strip()
    if text == render(value):
        return True
    tree = _syntax_tree(text)
    return tree is not None and _fits(tree, value)


@lru_cache(maxsize=1024)
def _syntax_tree(text: str) -> ast.expr | None:
    try:
        return ast.parse(text.replace("∅", "None"), mode="eval").body
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return None


def _fits(tree: ast.expr, value: Any) -> bool:
    """Whether a short form, given as a syntax tree, stands for this value."""
    match tree:
        case ast.Name(id=name):
            return name in _words_for(value)
        case ast.Attribute(value=ast.Name(id=enum_name), attr=member) if isinstance(value, Enum):
            return enum_name == type(value).__name__ and member == value.name
        case ast.Call(func=ast.Name(id=name), args=arguments, keywords=keywords):
            return name == type(value).__name__ and _fields_fit(arguments, keywords, value)
        case ast.Tuple(elts=items) | ast.List(elts=items) if isinstance(value, tuple | list):
            return len(items) == len(value) and all(map(_fits, items, value, strict=False))
        case ast.Set(elts=items) if isinstance(value, Set):
            return len(items) == len(value) and all(_fits_any(item, value) for item in items)
    # Anything else, such as a number or a quoted string, is compared by its text.
    text = ast.unparse(tree)
    return text in _words_for(value) or same_values(text, render(value), [value])


def _fits_any(tree: ast.expr, values: Iterable[Any]) -> bool:
    return any(_fits(tree, value) for value in values)


def _words_for(value: Any) -> Sequence[str]:
    """The single words that may stand for a value, such as ``Vote`` for any vote."""
    if isinstance(value, Enum):
        return value.name, str(value.value)
    if value is None:
        return NOTHING
    if isinstance(value, str):
        return (value,)
    if has_fields(value):
        return (type(value).__name__,)
    return (render(value),)


def _fields_fit(arguments: list[ast.expr], keywords: list[ast.keyword], value: Any) -> bool:
    """Whether each field that a short form mentions, by position or by name, fits that field of the value."""
    cls: Any = type(value)
    names: Sequence[str] = getattr(cls, "_fields", field_names(cls) or ())  # of a NamedTuple, or else of a message
    fields_by_name = {name: getattr(value, name) for name in names}
    if not has_fields(value) or len(arguments) > len(fields_by_name):
        return False
    # In `Vote(2, candidate=s1)`, the 2 must fit the first field, and s1 must fit the field `candidate`.
    if not all(map(_fits, arguments, fields_by_name.values(), strict=False)):
        return False
    return all(field.arg in fields_by_name and _fits(field.value, fields_by_name[str(field.arg)]) for field in keywords)
