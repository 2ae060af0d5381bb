"""Records with a piece of any length in them, each length with its struct."""

import struct

import pytest

from consensus_lab.zookeeper.wire import jute
from consensus_lab.zookeeper.wire.jute import Layouts


def test_packed_values_of_any_length_are_unpacked() -> None:
    pack, unpack = Layouts(">i{}sq"), Layouts(">i{}sq", "unpack_from")
    for data in (b"", b"x", b"xyz" * 100):
        packed = pack[len(data)](len(data), data, 7)
        assert packed == len(data).to_bytes(4, "big") + data + (7).to_bytes(8, "big")
        assert unpack[len(data)](b"ab" + packed, 2) == (len(data), data, 7)


def test_a_negative_length_has_no_layout() -> None:
    with pytest.raises(struct.error):
        Layouts(">{}s")[-1]


def test_no_more_lengths_are_kept_than_allowed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(jute, "MAX_CACHED_LAYOUTS", 3)
    kept = Layouts(">{}s")
    for length in range(10):
        assert kept[length](b"") == bytes(length)
        assert len(kept) <= 3
