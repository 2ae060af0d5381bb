"""Ports on loopback for a test's servers. They are reserved by `net.ports`, as those of the product's own are."""

from collections.abc import Iterator
from contextlib import contextmanager

from consensus_lab.net.ports import Ports

_ports = Ports()


def free_ports(count: int) -> list[int]:
    """Ports that stay reserved until many later tests have taken theirs."""
    found = [_ports.reserve() for _ in range(count)]
    for port in found:
        _ports.retire(port)
    return found


def first_of_free_ports(count: int) -> int:
    """The first of several such ports in a row."""
    while True:
        (first,) = free_ports(1)
        claimed = [port for port in range(first + 1, first + count) if _ports.claim(port)]
        for port in claimed:
            _ports.retire(port)
        if len(claimed) == count - 1:
            return first


@contextmanager
def reserved_port() -> Iterator[int]:
    """A port that is reserved for the time of a block."""
    with Ports() as ports:
        yield ports.reserve()
