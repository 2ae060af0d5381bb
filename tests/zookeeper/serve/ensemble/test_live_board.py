"""The board of a running ensemble shows its leader, and the znodes that the committed writes have left."""

import re

import pytest

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.board.terminal import draw
from consensus_lab.sim import World
from consensus_lab.zookeeper.teaching.explained import quoted, zxid_text
from consensus_lab.zookeeper.teaching.recordings.merging import merge
from consensus_lab.zookeeper.teaching.recordings.recording import read_line, read_recordings
from consensus_lab.zookeeper.teaching.recordings.znodes import (
    KnownTree,
    Znode,
    boards_of,
    changes_of,
    short,
    tree_board,
)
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
    left = {"/other": Znode("", 0, 2), "/kept": Znode("2,000 B", 1, None)}
    assert KnownTree({}, total=0).after(changes) == KnownTree(left, total=2)


def test_bytes_that_are_no_text_are_spelled_out() -> None:
    for data, shown in {b"\xff\x00\xfe": r"'\xff\x00\xfe'", "热\\udcff".encode(): r"'热\\udcff'"}.items():
        assert short(data) == quoted(data) == shown


def test_a_write_is_read_with_its_changes_and_without() -> None:
    assert read_line('[1,"write",2,3,"deletes /a",[["delete","/a","",0]]]', "")[2][3] == (("delete", "/a", "", 0),)
    assert read_line('[1,"write",2,3,"deletes /a"]', "")[2][3] == ()


def test_the_board_has_the_leader_and_only_the_znodes_that_are_committed() -> None:
    trace = merge(read_recordings(RECORDED)).trace
    changes = {"creates the node /after with no data": (("create", "/old/after", "", 0),)}
    assert list(tree_board(changes, trace[0].world).beside.items) == [("/",)]
    board = tree_board(changes, trace[-1].world)
    assert sorted(board.beside.items) == [("/",), ("/", "old"), ("/", "old", "after")]
    assert [node for node, badge in board.badges.items() if "leader" in badge.text] == ["n3"]


def slides(changes: dict, trees: tuple = ()) -> list[str]:
    merged = merge(read_recordings(RECORDED))
    deck = Deck(World.of(merged.cast), merged.trace, StoryNarration(boards=boards_of(changes, trees)))
    texts = []
    for at in range(deck.last + 1):
        # A small screen has room only for the headline, and a bubble may break its lines. So both are added in full.
        bubble = deck.scene(at).bubble
        texts.append(f"{draw(deck.slide(at), 80, 24).plain()} {deck.sentence(at)} {bubble.text if bubble else ''}")
    return [" ".join(text.split()) for text in texts]


@pytest.mark.long
def test_each_round_of_a_write_has_its_arrow_the_tree_and_a_sentence_with_a_subject() -> None:
    changes = {"creates the node /a0 with 'x'": (("create", "/a0", "'x'", 0),)}
    shown = slides(changes, (([("/old", "'kept'", 3, 0)], 1),))
    assert all("old 'kept' v3" in slide for slide in shown)
    assert any("Opening or ending a session is also a write" in slide for slide in shown)
    about = [slide for slide in shown if re.search(r"Session 0x\w+ creates the node /a0", slide)]
    assert "The write starts at" in about[0]
    assert "a0 'x'" not in about[0]
    (proposal,) = [slide for slide in about if "Store write 1.2." in slide]
    assert all(drawn in proposal for drawn in ("[store 1.2]━▶", 'n2: "Store', "PROPOSAL", "1.2 = 0x100000002"))
    assert any("that 1.2 is committed" in slide and "a0 'x'" in slide for slide in shown)
    assert not any(re.search(r"\b(Ask|Response)\b", slide) for slide in shown)


def test_a_zxid_with_an_epoch_is_written_both_ways() -> None:
    assert [zxid_text(zxid) for zxid in (0x20000001A, 5, -1)] == ["2.26 = 0x20000001a", "0x5", "0xffffffffffffffff"]
