"""Checks the arguments of calls before anything is sent.

Each function is named after the argument that it checks, and each error says what to
write instead.
"""

from collections.abc import Callable, Iterable
from functools import wraps
from math import inf
from sys import float_info
from typing import TYPE_CHECKING, Any, cast

from consensus_lab.language.bad_input import MOST_CITED
from consensus_lab.zookeeper.wire.numbers import MAX_INT
from consensus_lab.zookeeper.wire.opcodes import CreateMode
from consensus_lab.zookeeper.wire.records import ACL, Id

AnyACL = ACL | tuple[int, tuple[str, str]]
"""An entry of an access control list (ACL): this client's, or kazoo's named tuple."""


def shown(value: object) -> str:
    """Return the repr of a wrong argument for an error message, cut if it is long."""
    if isinstance(value, int) and abs(value) >= 10**MOST_CITED:
        # Python raises an error when it is asked to print a very long number.
        return f"one of over {MOST_CITED} digits"
    text = repr(value)
    if len(text) > MOST_CITED:
        return f"{text[:MOST_CITED]}…"
    return text


def data(value: object) -> bytes | None:
    """Check a node's data, and return it as bytes. None stands for ZooKeeper's null."""
    if isinstance(value, bytes) or value is None:
        return value
    if not isinstance(value, bytearray | memoryview):
        raise TypeError(
            "a node's data is bytes, such as b'text' or text.encode(), "
            f"not {shown(value)}"
        )
    return bytes(value)


def accepts_data[Write: Callable[..., Any]](write: Write) -> Write:
    """Let a write take `data=` in place of `value=`. kazoo calls the parameter `value`,
    but ZooKeeper's own documents and our lessons call it `data`.
    """

    @wraps(write)
    def with_either_name(*given: Any, **named: Any) -> Any:
        if "data" in named and "value" not in named:
            named["value"] = named.pop("data")
        return write(*given, **named)

    return cast(Write, with_either_name)


def whole(what: str, number: int, most: int = MAX_INT) -> int:
    """Check that a whole number fits a signed field whose highest value is `most`.

    `what` names the argument in the error message.
    """
    least = -most - 1
    if isinstance(number, int) and least <= number <= most:
        return number
    error_class = ValueError if isinstance(number, int) else TypeError
    raise error_class(
        f"{what} is a whole number from {least} to {most}, not {shown(number)}"
    )


def seconds(what: str, value: object) -> None:
    """Check that a time limit is None, or a number that can be added to a clock."""
    if not isinstance(value, int | float | None):
        raise TypeError(
            f"{what} is a number of seconds, such as 1.5, or None, not {shown(value)}"
        )
    if not value:
        return  # None and 0 need no further check.
    # Infinity is allowed. NaN is not, and nor is an int too large to become a float.
    fits_float = abs(value) <= float_info.max or abs(value) == inf
    if not fits_float:
        raise ValueError(
            f"{what} is a number of seconds up to {float_info.max:.3e}, or None, "
            f"not {shown(value)}"
        )


def version(number: int, most: int = MAX_INT) -> int:
    """Check the version that a write expects its node to have."""
    if not isinstance(number, int):
        raise TypeError(
            "a version is a number, such as stat.version or -1 for any, "
            f"not {shown(number)}"
        )
    return whole("a version", number, most)


def flag(name: str, value: bool) -> bool:
    """Check a True or False. Text is rejected, because "no" would count as True."""
    if value and not isinstance(value, int):
        raise TypeError(f"{name} is True or False, not {shown(value)}")
    return bool(value)


def mode(ephemeral: bool, sequence: bool) -> CreateMode:
    """Check the two flags of `create`, and return the mode that they stand for."""
    is_ephemeral = flag("ephemeral", ephemeral)
    is_sequential = flag("sequence", sequence)
    if is_ephemeral and is_sequential:
        return CreateMode.EPHEMERAL_SEQUENTIAL
    if is_sequential:
        return CreateMode.PERSISTENT_SEQUENTIAL
    return CreateMode.EPHEMERAL if is_ephemeral else CreateMode.PERSISTENT


def access_list(acl: Iterable[AnyACL]) -> tuple[ACL, ...]:
    """Check an ACL, and convert its entries to the records that are sent."""
    try:
        # The user may pass anything. Our entries and kazoo's have the same attributes.
        entries: list[Any] = list(acl)
        records = []
        for entry in entries:
            perms = whole("perms", int(entry.perms))
            records.append(ACL(perms, Id(entry.id.scheme, entry.id.id)))
        return tuple(records)
    except TypeError, AttributeError:
        example = "[make_digest_acl('alice', 'secret', all=True)]"
        raise TypeError(
            f"acl is a list of ACLs, such as {example}, not {shown(acl)}"
        ) from None


def access_or_open(acl: Iterable[AnyACL] | None) -> tuple[ACL, ...] | None:
    """Check the ACL of a new node.

    Returns None if the ACL is missing or empty. The node is then open to everybody.
    """
    return access_list(acl) if acl else None


class AsyncOnly:
    """A base class for objects that are used in `async with`.

    A plain `with` raises an error that says what to write instead.
    """

    # A type checker must not see these methods, so that it reports a plain `with`.
    if not TYPE_CHECKING:

        def __enter__(self):
            raise TypeError(
                "write `async with` in place of `with`, inside an `async def`: "
                f"a {type(self).__name__} waits for ZooKeeper without blocking"
            )

        def __exit__(self, *error):
            """Python calls `__enter__` only if this method exists, too."""
