"""Writes messages and records as JSON, and reads them again. A *vocabulary* maps the name of each class to the class.

JSON has its own notation for None, bool, int, float and str. Every other value becomes an array that begins with a tag:

    Yes(tx="T1")     ["Yes","T1"]
    State.READY      ["State","READY"]
    (1, 2)           ["()",1,2]
    {"a": 1}         ["{:}","a",1]

So a value comes back with exactly the same structure and types. Nothing that arrives is ever executed.

A node on a real network spends most of its time here, so this module is written for speed. Each class gets its own
writer and reader function, whose source is generated from the names of its fields, just as `dataclasses` generates
``__init__``. The values are a protocol's own objects, so their type is `Any`.
"""

import json
import zlib
from binascii import a2b_base64, b2a_base64
from collections.abc import Callable, Iterable
from dataclasses import fields, is_dataclass
from enum import Enum
from itertools import chain
from typing import Any, NoReturn

from consensus_lab.kernel.message import defaults_of
from consensus_lab.kernel.notation import Vocabulary
from consensus_lab.net.errors import MalformedError, UnencodableError

# The tags of the built-in types. None of them can be the name of a class.
TUPLE = "()"
LIST = "[]"
FROZENSET = "{}"
SET = "{*}"
DICT = "{:}"
BYTES = "b''"

Writer = Callable[[Any], str]
"""Turns a value of one type into JSON text."""
Reader = Callable[[list[Any]], Any]
"""Turns a parsed JSON array, including its tag, back into a value."""


def _refuse_object(pairs: object) -> NoReturn:
    """Reject a JSON object such as ``{"a": 1}``. The codec never writes one, not even for a dict."""
    raise MalformedError("a JSON object stands where an array or a plain value belongs")


_to_json = json.JSONEncoder(ensure_ascii=False).encode
_str_to_json = json.encoder.encode_basestring  # gives the same as `_to_json` for a string, but faster
_parse_json_prefix = json.JSONDecoder(object_pairs_hook=_refuse_object).raw_decode


def read_json(text: str) -> Any:
    """Parse one JSON value. Raises MalformedError if more text follows it."""
    item, end = _parse_json_prefix(text)
    if end != len(text):
        raise MalformedError(f"{text[end : end + 40]!r} follows where the message has ended")
    return item


def _parse_one(text: str) -> list[Any]:
    """Parse one JSON value. It is returned in a list, so that the result has the same form as in `_parse_lines`."""
    return [read_json(text)]


def _parse_lines(text: str) -> list[Any]:
    """Parse one JSON value from each line. With commas in place of the line breaks, they form a single array."""
    items: list[Any] = read_json("[" + text.replace("\n", ",") + "]")
    return items


class Codec:
    """Writes and reads plain values, and the dataclasses, NamedTuples and Enums of one vocabulary.

    ``kernel.notation.vocabulary(module)`` makes the vocabulary of a module.
    """

    def __init__(self, words: Vocabulary) -> None:
        self.words = words  # the vocabulary: each class that can be sent, by its name
        self._writers = self._writers_of_builtins()  # by the exact type of a value
        self._readers = self._readers_of_builtins()  # by the tag of an array
        shapes = {}
        for name, value_class in sorted(words.items()):
            shape = shape_of(value_class)  # the names of its fields or enum members
            if shape is not None:
                shapes[name] = shape
                self._add_class(name, value_class, shape)
        # Two nodes compare their fingerprints when they connect.
        self.fingerprint = f"{zlib.crc32(repr(shapes).encode()):08x}"
        """Tells two versions of a vocabulary apart. It changes with the name of any class, field or enum member."""

    def _add_class(self, name: str, value_class: type, shape: tuple[str, ...]) -> None:
        """Create the writer and the reader for one class. `shape` has the names of its fields or enum members."""
        if issubclass(value_class, Enum):
            self._writers[value_class] = lambda member: tagged_array(name, [_to_json(member.name)])
            self._readers[name] = member_reader(name, dict(value_class.__members__))
        else:
            self._writers[value_class] = record_writer(name, shape, self._writers.get, self._refuse)
            self._readers[name] = record_reader(name, shape, value_class, self._readers)

    # -- writing -------------------------------------------------------------------------------------------------------

    def encode(self, value: Any) -> bytes:
        """Write a value as JSON in UTF-8. Raises UnencodableError, for example for a class outside the vocabulary."""
        write = self._writers.get(type(value), self._refuse)
        try:
            return write(value).encode()
        except UnicodeEncodeError as error:
            raise UnencodableError(f"cannot write {error.object[:40]!r}: it is not valid Unicode") from None
        except RecursionError:
            raise UnencodableError(f"cannot write a {type(value).__name__}: it is nested too deeply") from None
        except ValueError as error:  # an integer has more digits than Python would read back
            raise UnencodableError(f"cannot write a {type(value).__name__}: {error}") from None

    def _refuse(self, value: Any) -> NoReturn:
        """Raise UnencodableError. This is called in place of a writer for a value whose type has no writer."""
        known = ", ".join(sorted(self.words))
        raise UnencodableError(
            f"cannot write {value!r}: {type(value).__qualname__} is not a known type here; the known types are {known}"
        )

    def _writers_of_builtins(self) -> dict[type, Writer]:
        """Return the function that writes each built-in type as JSON. For example, (1, 2) becomes ``["()",1,2]``."""
        return {
            type(None): _to_json,
            bool: _to_json,
            float: _to_json,
            str: _str_to_json,
            int: repr,
            tuple: lambda items: tagged_array(TUPLE, self._write_each(items)),
            list: lambda items: tagged_array(LIST, self._write_each(items)),
            # The items of a set are sorted, so that its bytes are the same in every run.
            frozenset: lambda items: tagged_array(FROZENSET, sorted(self._write_each(items))),
            set: lambda items: tagged_array(SET, sorted(self._write_each(items))),
            dict: self._write_dict,
            bytes: write_bytes,
        }

    def _write_each(self, values: Iterable[Any]) -> list[str]:
        """Return the JSON text of each value, made by the writer for the value's type."""
        writer_for = self._writers.get
        refuse = self._refuse
        return [writer_for(type(value), refuse)(value) for value in values]

    def _write_dict(self, mapping: dict[Any, Any]) -> str:
        """Write a dict as an array in which keys and values alternate, because a JSON object allows only text keys."""
        keys_and_values = chain.from_iterable(mapping.items())
        return tagged_array(DICT, self._write_each(keys_and_values))

    # -- reading -------------------------------------------------------------------------------------------------------

    def decode(self, data: bytes | bytearray | memoryview) -> Any:
        """Read one value. Raises MalformedError if the bytes do not fit the vocabulary."""
        return self._decode_with(_parse_one, data)[0]  # the list has exactly one value

    def decode_lines(self, data: bytes | bytearray) -> list[Any]:
        """Read one value from each line, which is faster than calling `decode` for each. Raises MalformedError."""
        return self._decode_with(_parse_lines, data)

    def _decode_with(self, parse: Callable[[str], list[Any]], data: bytes | bytearray | memoryview) -> list[Any]:
        """Parse the bytes as JSON, and read the resulting items. Every kind of bad input becomes a MalformedError."""
        try:
            items = parse(str(data, "utf-8"))
            return self._read_each(items)
        except MalformedError:
            raise
        except LookupError as error:  # an array has an unknown tag (KeyError), or is empty (IndexError)
            tag = error.args[0] if isinstance(error, KeyError) else ""
            known = ", ".join(sorted(self.words))
            raise MalformedError(f"no message is named {tag!r}; the known messages are {known}") from None
        except RecursionError:
            raise MalformedError(f"cannot read {excerpt(data)}: it is nested too deeply") from None
        except (ValueError, TypeError) as error:
            raise MalformedError(f"cannot read {excerpt(data)}: {error}") from None

    def _readers_of_builtins(self) -> dict[str, Reader]:
        """Return the reader for each built-in tag. It gets an array such as ``["()",1,2]``, whose item 0 is the tag."""
        return {
            TUPLE: lambda array: tuple(self._read_each(array[1:])),
            LIST: lambda array: self._read_each(array[1:]),
            FROZENSET: lambda array: frozenset(self._read_each(array[1:])),
            SET: lambda array: set(self._read_each(array[1:])),
            DICT: self._read_dict,
            BYTES: read_bytes,
        }

    def _read_each(self, items: list[Any]) -> list[Any]:
        """Turn parsed JSON items into values. An array goes to the reader for its tag, and all else stays as it is."""
        readers = self._readers
        return [readers[item[0]](item) if type(item) is list else item for item in items]

    def _read_dict(self, array: list[Any]) -> dict[Any, Any]:
        """Read an array in which keys and values alternate: ``["{:}","a",1]`` becomes ``{"a": 1}``."""
        keys_and_values = self._read_each(array[1:])
        keys = keys_and_values[0::2]
        values = keys_and_values[1::2]
        return dict(zip(keys, values, strict=True))


def shape_of(value_class: type) -> tuple[str, ...] | None:
    """Return the names of a message's fields or of an enum's members. Return None for a class that cannot be sent."""
    if issubclass(value_class, Enum):
        return tuple(value_class.__members__)
    if is_dataclass(value_class):
        return tuple(field.name for field in fields(value_class) if field.init)
    # NamedTuples have no common base class, so they are recognized by this attribute.
    named_tuple_fields: tuple[str, ...] | None = getattr(value_class, "_fields", None)
    return named_tuple_fields


def tagged_array(tag: str, json_texts: Iterable[str]) -> str:
    """Write ``["tag",first,second]``, from items that have already been written as JSON."""
    items = ",".join([_to_json(tag), *json_texts])
    return f"[{items}]"


def excerpt(data: bytes | bytearray | memoryview) -> str:
    """Show the beginning of some bytes, for an error message."""
    beginning = repr(bytes(data[:40]))
    return f"{beginning} ..." if len(data) > 40 else beginning


# -- messages and records ----------------------------------------------------------------------------------------------
# The generated source contains only the names of a class and of its fields, and never anything that has arrived.


def record_writer(
    name: str, field_names: tuple[str, ...], writer_for: Callable[[type, Writer], Writer], refuse: Writer
) -> Writer:
    """Generate the writer of a class. `writer_for(type, refuse)` looks up the writer for the value of each field.

    For a class Yes with the field tx, the generated source is::

        lambda value: f'["Yes",{writer_for(type(value.tx), refuse)(value.tx)}]'
    """
    template = f'["{name}"'
    for field_name in field_names:
        write_field = f"writer_for(type(value.{field_name}), refuse)(value.{field_name})"
        template += ",{" + write_field + "}"
    template += "]"
    source = f"lambda value: f'{template}'"
    writer: Writer = eval(source, {"writer_for": writer_for, "refuse": refuse})
    return writer


def record_reader(name: str, field_names: tuple[str, ...], record_class: type, readers: dict[str, Reader]) -> Reader:
    """Generate the reader of a class. `readers` has the reader for each tag, and is used for nested arrays.

    For a class Yes with the field tx, the generated source is::

        lambda array: record_class(
            readers[array[1][0]](array[1]) if type(array[1]) is list else array[1]
        ) if len(array) == 2 else read_with_defaults(array)
    """

    def read_with_defaults(array: list[Any]) -> Any:
        """Read an array with too few items, and give the missing fields their default values.

        A journal has such arrays if it was written before the record's class got more fields.
        """
        items = array[1:]
        missing_fields = field_names[len(items) :]
        if len(items) > len(field_names) or not set(missing_fields).issubset(defaults_of(record_class)):
            raise MalformedError(f"{name} is written {name}({', '.join(field_names)}), not with {len(items)} fields")
        values = [readers[item[0]](item) if type(item) is list else item for item in items]
        return record_class(**dict(zip(field_names, values, strict=False)))

    # Positional arguments are faster, so keywords are used only if the class demands them.
    needs_keywords = is_dataclass(record_class) and any(field.kw_only for field in fields(record_class))
    arguments = []
    for index, field_name in enumerate(field_names, start=1):  # index 0 is the tag
        item = f"array[{index}]"
        read_item = f"readers[{item}[0]]({item}) if type({item}) is list else {item}"
        arguments.append(f"{field_name}={read_item}" if needs_keywords else read_item)
    call = f"record_class({', '.join(arguments)})"
    source = f"lambda array: {call} if len(array) == {len(field_names) + 1} else read_with_defaults(array)"
    namespace = {"record_class": record_class, "readers": readers, "read_with_defaults": read_with_defaults}
    reader: Reader = eval(source, namespace)
    return reader


# -- enums and bytes ---------------------------------------------------------------------------------------------------


def member_reader(name: str, members: dict[str, Any]) -> Reader:
    """Return the reader of an enum, which reads an array such as ``["State","READY"]``."""

    def read_member(array: list[Any]) -> Any:
        if len(array) != 2 or type(array[1]) is not str or array[1] not in members:
            raise MalformedError(f"{name} has no member {array[1:]!r}; it has {', '.join(members)}")
        return members[array[1]]

    return read_member


def write_bytes(data: bytes) -> str:
    """Write bytes as an array with the tag BYTES and one text in base64."""
    base64_text = b2a_base64(data, newline=False).decode()
    return f'["{BYTES}","{base64_text}"]'  # JSON escapes no character of base64


def read_bytes(array: list[Any]) -> bytes:
    """Read what `write_bytes` has written."""
    if len(array) != 2 or type(array[1]) is not str:
        raise MalformedError("bytes are written as one text in base64")
    return a2b_base64(array[1], strict_mode=True)
