"""A tree that no leader sends is refused with a sentence. Whole trees are read in `test_recorded_bytes`."""

import struct

import pytest

from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE, SnapshotStream

NOTHING = bytes(8)  # no sessions and no lists of permissions
END = b"\0\0\0\x01/"


def node(path: bytes) -> bytes:
    return struct.pack(">i", len(path)) + path + bytes(4 + 8 + 60)


@pytest.mark.parametrize(
    ("tree", "sentence"),
    [
        (struct.pack(">i", -1), "announces -1 sessions"),
        (NOTHING + END + SIGNATURE, "has no nodes"),
        (NOTHING + node(b"/a"), "has the node /a before its parent"),
        (NOTHING + node(b"") + node(b"a"), "a node with the path 'a'"),
        (NOTHING + struct.pack(">i", 1 << 30), "a node of 1073741824 bytes"),
        (NOTHING + node(b"") + END + b"\0\0\0\x0aBenWasGone", "does not end with the expected signature"),
    ],
)
def test_a_wrong_tree_is_refused(tree: bytes, sentence: str) -> None:
    with pytest.raises(PeerError, match=sentence):
        SnapshotStream(DataTree(), 1 << 20).feed(tree)
