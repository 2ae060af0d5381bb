"""Each round of the live board agrees with the lines that the servers have recorded."""

import re
import shutil
from collections import defaultdict
from itertools import permutations, product
from pathlib import Path
from unittest.mock import Mock

import pytest

from consensus_lab.board.deck import Deck
from consensus_lab.protocols.zab.teaching.board import column_at
from consensus_lab.scenarios.scenario import from_text
from consensus_lab.zookeeper.core.txns import Part
from consensus_lab.zookeeper.serve.faults.control import Control
from consensus_lab.zookeeper.teaching.recordings import following
from consensus_lab.zookeeper.teaching.recordings.feed import Feed
from consensus_lab.zookeeper.teaching.recordings.following import RECORDINGS, Following
from consensus_lab.zookeeper.teaching.recordings.forgetting import KEPT, forget
from consensus_lab.zookeeper.teaching.recordings.merging import with_ends
from consensus_lab.zookeeper.teaching.recordings.recording import read_recordings
from consensus_lab.zookeeper.teaching.recordings.znodes import KnownTree, earlier_writes, logs_board, outcome_of
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.zookeeper.teaching.recordings.busy import SERVERS, SESSION, BusyEnsemble
from tests.zookeeper.teaching.recordings.test_under_load import SECOND, catch_up, latest

RECORDED = Path(__file__).parents[2] / "serve" / "ensemble" / "recorded"
NODES = r"n\d(?:(?:, | and )n\d)*"
ZXIDS = r"\d+\.\d+(?:(?:, | and |, … and )\d+\.\d+)*"

WHO = rf"(?P<who>{NODES})"
OTHER = rf"(?P<other>{NODES})"
WRITES = rf"(?P<zxid>{ZXIDS})"
EPOCH = r"epoch (?P<epoch>\d+)"

EVIDENCE = {
    rf"{WHO} is elected": "{who} state leading",
    rf"No better vote has arrived, so {WHO} settles? on {OTHER}": "{who} timer FinalizeWait",
    rf"{WHO} changes its vote to {OTHER}": r"\w+ vote {who} looking [\d.]+{other[1]}",
    rf"The votes? from {OTHER} reach(es)? {WHO}, whose election is over": "{who} vote {other} looking",
    rf"{OTHER} tells {WHO} that n\d is the leader": "{who} vote {other} (leading|following)",
    rf"{WHO} learns that a quorum has elected {OTHER}, and joins": "{who} hear {other} LEADERINFO",
    rf"{OTHER} registers with {WHO}": "{who} hear {other} FOLLOWERINFO",
    rf"{OTHER} reports its last zxid to {WHO}": "{who} hear {other} ACKEPOCH",
    rf"{OTHER} (knows .*, and )?proposes {EPOCH}( to {WHO})?": "{who} hear {other} LEADERINFO {epoch}.0",
    rf"{WHO} accepts? {EPOCH}": "{who} hear {other} LEADERINFO {epoch}.0",
    rf"{WHO} enters? {EPOCH}": "{who} hear {other} NEWLEADER {epoch}.0",
    rf"{OTHER} sends (?P<text>[A-Z]+) to {WHO}": "{who} hear {other} {text}",
    rf"{WHO} discards {ZXIDS}, which {OTHER} lacks: that write is lost": "{who} hear {other} (TRUNC|SNAP)",
    rf"A quorum has the leader's log, so {WHO} may serve clients": "{who} hear {other} UPTODATE",
    r"(.*: )?Session (?P<session>0x\w+) (?P<text>.*)": r"{who} write {session} \d+ {text}",
    rf"The write starts at {WHO}": "{who} (ask|write)",
    rf"{WHO} passes the write on to {OTHER}": "{who} ask",
    rf"{WHO} numbers the writes? {WRITES}": "{who} hear {other} ACK {zxid}",
    rf"{WHO} has {WRITES} on its own disk(, and numbers .*)?": "{who} hear {who} ACK {zxid}",
    rf"{OTHER} proposes {WRITES} to {WHO}": "{who} hear {other} PROPOSAL {zxid}",
    rf"{OTHER} acknowledges? {WRITES}": "{who} hear {other} ACK {zxid}",
    rf"{OTHER} has a quorum of ACKs, and commits {WRITES}": "{who} hear {other} COMMIT {zxid}",
    rf"{OTHER} tells {WHO} that {WRITES} (is|are) committed": "{who} hear {other} COMMIT {zxid}",
    rf"\d+ writes are committed, from {ZXIDS} to {WRITES}": "{who} hear {other} COMMIT {zxid}",
    rf"{WHO} pauses, .*": "{who} paused",
    rf"{WHO} wakes up": "{who} resumed",
    rf"{WHO} crashes, .*": "{who} killed",
    rf"{WHO} restarts .*": "{who} up",
    rf"{WHO} (notices that|ha\w+ lost) the connection to {OTHER}.*": "{who} hear {other} Closed",
    rf"{WHO} ha\w+ not heard from {OTHER} for too long, .*": "{who} timer ReadTimeout",
    rf"{WHO} steps down, and looks for a leader": "{who} state looking",
}
"""For each kind of sentence, the event that must be recorded for all the servers and writes that it names."""
WITHOUT_EVIDENCE = re.compile(r"Opening or ending a session|The board skips|None of them commits|.* still writing ")
"""These sentences are about the board, a general rule or an fsync, none of which is recorded."""


def as_text(fact: object) -> str:
    return ".".join(map(str, fact)) if isinstance(fact, tuple) else str(fact)


def evidence_for(sentence: str) -> list[str]:
    """The patterns of the events that a sentence claims."""
    for kind, event in EVIDENCE.items():
        found = re.fullmatch(kind, sentence)
        if found is None:
            continue
        parts = defaultdict(str, found.groupdict(default=""))
        parts["text"] = re.escape(parts["text"])
        parts["session"] = str(int(parts["session"] or "0", 16))
        nodes = nodes_in(parts.pop("who", "")) or [r"n\d"]
        others = nodes_in(parts.pop("other", "")) or [r"n\d"]
        zxids = map(as_text, zxids_in(parts.pop("zxid", "0.0")))
        cases = product(nodes, others, zxids)
        return [event.format(who=who, other=other, zxid=zxid, **parts) for who, other, zxid in cases]
    pytest.fail(f"add the evidence for this kind of sentence: {sentence}")


def deck_in(folder: Path) -> Deck:
    return latest(Feed(Following(folder))).deck


def nodes_in(text: str) -> list[str]:
    return re.findall(r"n\d", text)


def zxids_in(text: str) -> list[tuple[int, int]]:
    return [(int(epoch), int(counter)) for epoch, counter in re.findall(r"(\d+)\.(\d+)", text)]


class Witness:
    """Judges the rounds of a board by the recordings of its three servers, without the simulator."""

    def __init__(self, folder: Path) -> None:
        self.recordings = read_recordings(sorted(folder.glob(RECORDINGS)))
        self.deck = deck_in(folder)

    def facts(self, node: str, kind: str) -> list[tuple]:
        return [entry.facts for entry in self.recordings[node] if entry.kind == kind]

    def ack_senders(self, leader: str, zxid: tuple[int, int]) -> list[str]:
        """The servers whose ACKs cover this write, in the order in which the leader has received them."""
        acks = [(sender, last) for sender, kind, last in self.facts(leader, "hear") if kind == "ACK"]
        return list(dict.fromkeys(sender for sender, last in acks if last[0] == zxid[0] and last >= zxid))

    def check_commits(self) -> int:
        """Check that only the first two ACKs get the credit for a commit, and return the number of commits."""
        count = 0
        for at in range(self.deck.last + 1):
            sentence = self.deck.sentence(at)
            for leader, zxids in re.findall(rf"(n\d) has a quorum of ACKs, and commits ({ZXIDS})", sentence):
                count += 1
                zxid = zxids_in(zxids)[-1]
                quorum = set(self.ack_senders(leader, zxid)[:2])
                assert len(quorum) == 2
                for senders, acknowledged in re.findall(rf"({NODES}) (?:acknowledges?|has) ({ZXIDS})", sentence):
                    assert zxid not in zxids_in(acknowledged) or set(nodes_in(senders)) <= quorum, sentence
                tally = self.deck.scene(at).board.standings[leader].tally
                if tally and tally.slot == zxid[1]:
                    assert set(tally.counted) == quorum, sentence
        return count

    def events(self) -> str:
        """All events but the first starts, each on a line such as "n1 hear n3 COMMIT 1.2"."""
        lines = set()
        for entry in with_ends(self.recordings):
            lines.add(" ".join(map(as_text, (entry.node, entry.kind, *entry.facts))))
            match entry.facts:
                case (sender, "ACK", (epoch, last)):  # It also stands for the earlier writes of a batch.
                    lines.update(f"{entry.node} hear {sender} ACK {epoch}.{counter}" for counter in range(1, last))
        return "\n".join(lines)

    def check_sentences(self) -> None:
        """Check that the event behind each sentence is somewhere in the recordings."""
        events = self.events()
        for at in range(1, self.deck.last + 1):
            for sentence in self.deck.sentence(at).removesuffix(".").split(". "):
                if not WITHOUT_EVIDENCE.match(sentence):
                    for event in evidence_for(sentence):
                        assert re.search(rf"^{event}( |$)", events, re.MULTILINE), sentence

    def check_splits(self) -> None:
        for at in range(self.deck.last + 1):
            scene = self.deck.scene(at)
            arrived = {(arrow.sender, arrow.to) for arrow in scene.arrows if arrow.fate == "arrived"}
            assert not arrived & scene.cuts
            if "The network heals." in self.deck.narration(at):
                assert not scene.sides


@pytest.mark.long
@pytest.mark.parametrize("name", ["faults", "long_pause"])
def test_the_rounds_of_real_servers_agree_with_their_recordings(name: str, tmp_path: Path) -> None:
    for path in (RECORDED / name).glob("*.jsonl"):
        (tmp_path / path.stem).mkdir()
        shutil.copy(path, tmp_path / path.stem / "heard.jsonl")
    witness = Witness(tmp_path)
    assert witness.check_commits()
    witness.check_splits()
    witness.check_sentences()


# -- commits -----------------------------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("is_after_commit_message", [False, True])
def test_an_ack_after_the_quorum_gets_no_credit(is_after_commit_message: bool, tmp_path: Path) -> None:
    servers = BusyEnsemble(tmp_path)
    for counter, order in enumerate(permutations(SERVERS), 1):
        servers.now += SECOND
        servers.record("n3", "write", SESSION, counter, "deletes /a", [])
        proposals = [(node, "n3", "PROPOSAL") for node in servers.followers]
        commits = [(node, "n3", "COMMIT") for node in servers.followers]
        *quorum, late = [("n3", node, "ACK") for node in order]
        ending = [*commits, late] if is_after_commit_message else [late, *commits]
        for node, sender, kind in [*proposals, *quorum, *ending]:
            servers.record(node, "hear", sender, kind, [1, counter])
    servers.flush()
    witness = Witness(tmp_path)
    assert witness.check_commits() == 6
    witness.check_sentences()


@pytest.mark.parametrize("order", [("n3", "n1", "n2"), ("n1", "n2", "n3")])
def test_a_late_ack_at_the_end_of_the_recordings_has_a_true_sentence(order: tuple[str, ...], tmp_path: Path) -> None:
    servers = BusyEnsemble(tmp_path)
    servers.record("n3", "write", SESSION, 1, "deletes /a", [])
    for node in servers.followers:
        servers.record(node, "hear", "n3", "PROPOSAL", [1, 1])
    for node in order:
        servers.record("n3", "hear", node, "ACK", [1, 1])
    servers.flush()
    deck = deck_in(tmp_path)
    assert "commits 1.1" in deck.sentence(deck.last - 1)
    assert re.match(f"{order[-1]} (acknowledges|has) 1.1", deck.sentence(deck.last))


@pytest.mark.long
def test_a_write_keeps_its_column_when_the_board_forgets_the_earlier_epochs() -> None:
    script = "title: T\nprotocol: zab\ncast: ticking=no, application=words, logs=1.3+1.3+1.3\n\nrun\n"
    for cxid in range(1, KEPT + 3):
        script += f"submit n3 WriteRequest(session=1, cxid={cxid}, operation=Ask(w{cxid}))\n"
    world = from_text(f"{script}run\n", "writes").perform().trace[-1].world
    shortened = forget(world, earlier_writes(world, KnownTree({}, total=0), {}))
    assert shortened.processes["n1"].history.base.zxid == (2, 2)
    assert logs_board({}, shortened).body.cells == logs_board({}, world).body.cells


# -- partitions --------------------------------------------------------------------------------------------------------


def test_a_change_of_the_network_is_told_in_the_round_that_first_draws_it(tmp_path: Path) -> None:
    servers = BusyEnsemble(tmp_path)
    servers.followers.remove("n2")
    for sides in ([[1, 3], [2]], []):
        servers.record("n3", "sides", sides)
        servers.write(1)
    deck = deck_in(tmp_path)
    rounds = range(1, deck.last + 1)
    drawn = [at for at in rounds if deck.scene(at).sides != deck.scene(at - 1).sides]
    assert [at for at in rounds if "The network" in deck.narration(at)] == drawn
    assert len(drawn) == 2


def test_no_split_is_drawn_across_a_message_that_has_arrived(tmp_path: Path) -> None:
    servers = BusyEnsemble(tmp_path)
    servers.record("n3", "sides", [[1, 3], [2]])
    servers.write(1)
    witness = Witness(tmp_path)
    witness.check_splits()
    assert witness.deck.scene(witness.deck.last).sides


def test_a_link_is_reported_as_open_before_it_opens_and_as_cut_after_it_is_cut(tmp_path: Path) -> None:
    events: list[object] = []
    children = {sid: Mock() for sid in (1, 2, 3)}
    children[1].tell = lambda *_: events.append("switch")
    control = Control(children, tmp_path, hurried=False)
    control.ask_all = Mock(return_value={})
    control.on_new_sides = lambda: events.append(control.sides)
    control.partition(1)
    control.partition(2)
    control.join()
    control.join()
    assert events == ["switch", [[1], [2, 3]], [[2], [1, 3]], "switch", [], "switch", "switch"]


# -- rejected writes ---------------------------------------------------------------------------------------------------


def test_a_recording_has_the_error_of_a_rejected_write_or_multi() -> None:
    error = r.ErrorTxn(Code.BADVERSION)
    deletion = Part(type=OpCode.delete, txn=r.DeleteTxn("/a"))
    multi = (deletion, Part(type=OpCode.error, txn=error))
    assert outcome_of(error, OpCode.error) == outcome_of(multi, OpCode.multi) == [("rejected", "", "BADVERSION", 0)]
    assert outcome_of((deletion,), OpCode.multi) == [("delete", "/a", "", 0)]


@pytest.mark.long
@pytest.mark.parametrize(("asked", "forgets"), [("n3", False), ("n1", False), ("n1", True)])
def test_only_a_rejected_write_is_answered_with_no(asked: str, forgets: bool, tmp_path: Path, monkeypatch) -> None:
    if forgets:  # between the leader's commit and the follower's answer
        monkeypatch.setattr(following, "LONGEST_CALM_LOG", 0)
    servers = BusyEnsemble(tmp_path)
    servers.followers.remove("n2")
    feed = Feed(Following(tmp_path))
    if asked == "n1":
        servers.record("n1", "ask", SESSION, 1)
    servers.record("n3", "write", SESSION, 1, "in any language", [["rejected", "", "BADVERSION", 0]])
    for node, sender, kind in [("n3", "n3", "ACK"), ("n1", "n3", "PROPOSAL"), ("n3", "n1", "ACK")]:
        servers.record(node, "hear", sender, kind, [1, 1])
    servers.flush()
    catch_up(feed)
    servers.record("n1", "hear", "n3", "COMMIT", [1, 1])
    servers.counter = 1
    servers.write(1)

    deck = latest(feed).deck
    for board in deck.boards:
        shown = deck.showing(board)
        arrows = [arrow for at in range(deck.last + 1) for arrow in shown.scene(at).arrows]
        answers = [(arrow.token.text, arrow.speech) for arrow in arrows if arrow.to == "client"]
        assert answers == [("rejected", "No: the znode has a different version."), ("done", "Done.")]
    cells = deck.scene(deck.last).board.body.cells
    assert [cells["n3", column_at(counter)].text for counter in (1, 2)] == ["1.1✗", "1.2"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("action", "token"),
    [
        ("asks for a write that is rejected: NONODE", "rejected"),
        ("asks for a multi that is refused and changes nothing: NONODE in part 1 of 2", "rejected"),
        ("请求写入，但被拒绝：NONODE", "rejected"),
        ("writes 'asks for a write that is rejected: NONODE' to /a", "done"),
    ],
)
def test_an_earlier_release_has_recorded_the_error_in_the_sentence(action: str, token: str, tmp_path: Path) -> None:
    servers = BusyEnsemble(tmp_path)
    servers.record("n3", "write", SESSION, 1, action, [])
    for node, sender, kind in [("n3", "n3", "ACK"), ("n1", "n3", "PROPOSAL"), ("n3", "n1", "ACK")]:
        servers.record(node, "hear", sender, kind, [1, 1])
    servers.flush()
    deck = latest(Feed(Following(tmp_path))).deck
    arrows = [arrow for at in range(deck.last + 1) for arrow in deck.scene(at).arrows]
    assert [arrow.token.text for arrow in arrows if arrow.to == "client"] == [token]
