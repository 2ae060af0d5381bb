"""The board of a running ensemble shows its leader, and the znodes that the committed writes have left."""

from __future__ import annotations

from consensus_lab.zookeeper.serve.recordings.merging import merge
from consensus_lab.zookeeper.serve.recordings.recording import read_line, read_recordings
from consensus_lab.zookeeper.serve.recordings.znodes import Znode, changes_of, tree_board, znodes_after
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CloseSessionTxn, CreateTxn, DeleteTxn, SetDataTxn
from tests.zookeeper.serve.ensemble.test_recordings import RECORDED


def test_writes_create_change_and_delete_znodes_and_a_session_takes_its_own_along() -> None:
    writes = [
        (1, CreateTxn("/kept", b"x", None, False, 1), OpCode.create),
        (1, CreateTxn("/mine", None, None, True, 2), OpCode.create),
        (2, CreateTxn("/other", None, None, True, 3), OpCode.create),
        (2, CreateTxn("/gone", None, None, False, 4), OpCode.create),
        (2, SetDataTxn("/mine", b"m", 1), OpCode.set_data),
        (2, SetDataTxn("/kept", b"y" * 2000, 1), OpCode.set_data),
        (2, DeleteTxn("/gone"), OpCode.delete),
        (1, CloseSessionTxn(("/mine",)), OpCode.close_session),
    ]
    changes = [(session, change) for session, txn, kind in writes for change in changes_of(txn, kind)]
    assert znodes_after(changes) == {"/other": Znode("", 0, 2), "/kept": Znode("2,000 B", 1, None)}


def test_a_write_is_read_with_its_changes_and_without() -> None:
    assert read_line('[1,"write",2,3,"deletes /a",[["delete","/a","",0]]]', "")[2][3] == (("delete", "/a", "", 0),)
    assert read_line('[1,"write",2,3,"deletes /a"]', "")[2][3] == ()


def test_the_board_has_the_leader_and_only_the_znodes_that_are_committed() -> None:
    trace = merge(read_recordings(RECORDED)).trace
    changes = {"creates the node /after with no data": (("create", "/old/after", "", 0),)}
    assert list(tree_board(changes, trace[0].world).body.items) == [("/",)]
    board = tree_board(changes, trace[-1].world)
    assert list(board.body.items) == [("/",), ("/", "old"), ("/", "old", "after")]
    assert [node for node, badge in board.badges.items() if "leads" in badge.text] == ["n3"]
