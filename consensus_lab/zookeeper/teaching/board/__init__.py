"""The boards of ZooKeeper, and the sentences below them.

Each board shows one part of the real server or the real client, and works for every run with one server.
`words.captions` makes the sentence of a round, mostly from the events that the server and the clients have reported,
and `words.messages` says what each message means. An ensemble has its own board, `ensemble`.
"""

from consensus_lab.zookeeper.teaching.board.buckets import sessions_or_buckets_board
from consensus_lab.zookeeper.teaching.board.client import client_board
from consensus_lab.zookeeper.teaching.board.disk import files_board
from consensus_lab.zookeeper.teaching.board.packet_bytes import packet_board
from consensus_lab.zookeeper.teaching.board.server import processors_board
from consensus_lab.zookeeper.teaching.board.stakes import plain_witness
from consensus_lab.zookeeper.teaching.board.tree import tree_board
from consensus_lab.zookeeper.teaching.board.viewpoints import known_board
from consensus_lab.zookeeper.teaching.board.watches import watches_board
from consensus_lab.zookeeper.teaching.words import messages
from consensus_lab.zookeeper.teaching.words.captions import WORDING, phase, say

BOARDS = {
    "tree": tree_board,
    "sessions": sessions_or_buckets_board,
    "client": client_board,
    "processors": processors_board,
    "files": files_board,
    "bytes": packet_board,
    "watches": watches_board,
}

__all__ = ["BOARDS", "WORDING", "known_board", "messages", "phase", "plain_witness", "say"]
