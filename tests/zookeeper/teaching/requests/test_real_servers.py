"""Real servers record their requests, and the steps agree with what their clients and their files say."""

import socket
import subprocess
import sys
from collections import Counter
from contextlib import suppress
from dataclasses import replace

import pytest
from click.testing import CliRunner
from kazoo.exceptions import BadVersionError, KazooException, NoAuthError, NodeExistsError
from kazoo.security import make_digest_acl

from consensus_lab.cli import main
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble
from consensus_lab.zookeeper.teaching.requests import pieces, telling
from consensus_lab.zookeeper.teaching.requests.journeys import RecordedRequests, example
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.framing import framed, framed_request
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.zookeeper.serve.wire import NEW_SESSION, Closed, Wire
from tests.zookeeper.teaching.requests.recorded import (
    client,
    create_pizza,
    followed,
    has_ended,
    kinds,
    recording,
    roles,
    until,
    watch_pizza,
)

pytestmark = pytest.mark.long

HASTY = """
from consensus_lab.protocols.zab.messages import ACK
from consensus_lab.protocols.zab.peer import Peer

class Hasty(Peer):
    def may_commit(self, zxid):
        return super().may_commit(zxid)  # as it was when it ran

    def log_proposal(self, txn, ctx):
        ctx.send(self.leader, ACK(txn.zxid))
        self.keep(txn, ctx)
        self.history.append(txn)
"""

STEADY = ("arrive", "session", "forward", "send", "log", "fsync", "ask", "hear", "fire", "reply")
"""The kinds of steps that the same functions take in each run."""


def path_of(life, server=None):
    return [step.kind for step in life.steps if server in (None, step.server)]


def functions(life, *of_kinds):
    return Counter((step.kind, telling.function_of(step).name) for step in life.steps if step.kind in of_kinds)


def sentences(request):
    return [request.told(at).sentence for at in range(len(request.steps))]


def is_digest_recorded(ensemble, zk):
    """Write ACLs in each way, and look at the recordings for the board as well as those of the requests."""
    acl = make_digest_acl("ann", "hunter2", all=True)
    zk.add_auth("digest", "ann:hunter2")
    zk.create("/private", acl=[acl])
    zk.set_acls("/private", [acl])
    multi = zk.transaction()
    multi.create("/private/last", acl=[acl])
    multi.commit()
    until(lambda: any("creates /private/last" in each.recording.read_text() for each in ensemble.servers.values()))
    return any(acl.id.id[4:20] in file.read_text() for file in ensemble.folder.glob("server*/*.jsonl"))


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    with recording(tmp_path_factory.mktemp("three"), for_the_board=True) as ensemble:
        first, second, leader = roles(ensemble)
        with client(ensemble, first) as writer, client(ensemble, second) as watcher:
            yield ensemble, writer, watcher, (first, second, leader)


@pytest.fixture(scope="module")
def pizza(three):
    return create_pizza(*three[:3])


def test_a_create_at_a_follower_goes_through_all_servers(three, pizza):
    _, writer, watcher, (first, second, leader) = three
    life = pizza.life
    assert (life.zxid, life.session) == (writer.exists("/pizza").czxid, writer.client_id[0])
    assert path_of(life)[:3] == ["arrive", "session", "forward"]
    assert [kind for kind in path_of(life, first)[3:] if kind not in ("fsync", "send")] == [
        *("log", "hear", "change", "reply")
    ]
    assert [(step.server, step.number) for step in kinds(life, "fire")] == [(second, watcher.client_id[0])]
    assert (life.commit.server, telling.function_of(life.commit).name) == (leader, "Primary.may_commit")
    durable = {step.server for step in life.steps[: life.steps.index(life.commit)] if step.kind == "fsync"}
    assert len(life.commit.others) == 2
    assert durable >= {*life.commit.others}
    assert telling.value_of(life.steps[0], "data") == "hot"
    assert telling.value_of(life.first("reply"), "path") == "/pizza"


def test_the_example_of_the_chapter_names_the_functions_that_run_today(pizza):
    """Otherwise record it anew: see recorded.py."""
    assert functions(example().life, *STEADY) == functions(pizza.life, *STEADY)


def test_the_record_of_each_fsync_is_the_line_of_zk_explain(three, pizza):
    for step in kinds(pizza.life, "fsync"):
        file = three[0].folder / f"server{step.server}" / step.text
        explained = CliRunner().invoke(main, ["zk", "explain", str(file)]).output.splitlines()
        (marked,) = (chip.text for chip in pizza.record(pizza.steps.index(step)) if chip.tone == "amber")
        assert marked in explained
        assert "/pizza" in marked
        assert int(marked.split()[0]) == step.number


def test_a_script_gets_the_zxids_of_a_stat_as_from_zkcli(three, pizza):
    said = CliRunner().invoke(main, ["zk", "shell", three[0].connect_string, "-c", "sync /", "-c", "stat /pizza"])
    assert f"cZxid = {pizza.life.zxid:#x}" in said.output.splitlines()


def test_a_read_stays_on_its_server_and_a_refusal_goes_the_whole_way(three, pizza):
    ensemble, writer, _, (first, *_) = three
    writer.get("/pizza", watch=lambda event: None)
    read = followed(ensemble.folder, "getData /pizza").life
    assert path_of(read) == path_of(read, first) == ["arrive", "session", "watch", "read", "reply"]
    writer.create("/twice")
    with pytest.raises(NodeExistsError):
        writer.create("/twice")
    refused = followed(ensemble.folder, "create /twice", lambda life: telling.outcome(life) == "NODEEXISTS").life
    assert refused.commit
    assert {"owner", "acl", "apply"} <= {*path_of(refused)}
    assert "change" not in path_of(refused)


def test_each_write_of_a_batch_has_its_own_life_and_its_commit(three):
    ensemble, writer, *_ = three
    writer.create("/many")
    stats = [each.get() for each in [writer.set_async("/many", b"%d" % number) for number in range(30)]]
    followed(ensemble.folder, "setData /many", lambda life: life.zxid == stats[-1].mzxid and life.first("reply"))
    lives = [each.life for each in RecordedRequests(ensemble.folder).open().all]
    lives = [life for life in lives if telling.title(life) == "setData /many"]
    assert [life.zxid for life in lives] == [stat.mzxid for stat in stats]
    for number, life in enumerate(lives):
        assert {telling.value_of(life.first(kind), "data") for kind in ("arrive", "txn")} == {str(number)}
        assert life.steps.index(life.commit) < life.steps.index(life.first("reply"))


def test_a_sync_at_a_follower_shows_the_leader_and_the_write_that_it_waits_for(three):
    ensemble, *_, (first, _, leader) = three
    with Wire(ensemble.servers[first].port) as wire:
        wire.connect()
        write = framed_request(1, OpCode.set_data, encode(r.SetDataRequest("/", b"", -1)))
        wire.socket.sendall(write + framed_request(2, OpCode.sync, encode(r.SyncRequest("/behind"))))
        written, _ = wire.reply()
        request = followed(
            ensemble.folder, "sync /behind", lambda life: life.first("reply") and life.first("answer_sync")
        )
    assert path_of(request.life, first) == ["arrive", "session", "forward", "synced", "reply"]
    assert path_of(request.life, leader) == ["hold_sync", "answer_sync"]
    assert request.life.first("hold_sync").number == written.zxid
    assert "chapter “What ZooKeeper guarantees”" in request.told(3).code


def reconnected(ensemble, sid, greeting):
    """The sentences for a greeting that resumes a session."""
    with Wire(ensemble.servers[sid].port) as wire, suppress(Closed):
        wire.connect(greeting)

    def is_whole(life):
        is_this = telling.value_of(life.origin, "timeout") == str(greeting.timeout)
        return is_this and life.first("reply", "lost")

    return " ".join(sentences(followed(ensemble.folder, "reconnect", is_whole)))


def test_a_reconnect_says_why_it_succeeds_or_fails(three):
    ensemble, *_, (first, _, leader) = three
    with Wire(ensemble.servers[leader].port) as wire:
        session = wire.connect()
        again = replace(NEW_SESSION, session_id=session.session_id, passwd=session.passwd)
        # Each greeting has its own timeout, by which it is found in the recording.
        told = reconnected(ensemble, first, replace(again, timeout=30_001))
        assert f"Server {first} asks server {leader} whether the session is open" in told
        assert f"Server {leader} answers server {first}: the session is open" in told
        assert f"Server {first} sends a sync to server {leader}" in told
        assert "forwards" not in told
        assert "the password does not match" in reconnected(
            ensemble, first, replace(again, timeout=30_002, passwd=bytes(16))
        )
        ahead = replace(again, timeout=30_003, last_zxid_seen=1 << 60)
        assert "has seen a later zxid" in reconnected(ensemble, first, ahead)
        wire.call(OpCode.close_session)
    assert "has no such open session" in reconnected(ensemble, first, replace(again, timeout=30_004))


def test_a_refusal_names_both_versions_and_the_operation_of_a_multi(three):
    ensemble, writer, *_ = three
    writer.create("/versions")
    with pytest.raises(BadVersionError):
        writer.set("/versions", b"", version=7)
    told = " ".join(sentences(followed(ensemble.folder, "setData /versions")))
    assert "it is 0, but the client expects 7" in told

    multi = writer.transaction()
    for number in range(20):  # more fields than a recording keeps
        multi.create(f"/versions/{number}")
    multi.delete("/missing")
    multi.create("/untried")
    multi.commit()
    request = followed(ensemble.folder, "multi /versions/0")
    told = " ".join(sentences(request))
    assert "operation 21, delete /missing, fails with NONODE. A node that the request needs does not exist." in told
    assert "rejects it with NONODE" in told
    assert telling.outcome(request.life) == "NONODE"


def test_no_recording_of_an_ensemble_has_the_digest_of_a_password(three):
    assert not is_digest_recorded(*three[:2])


def test_a_session_begins_and_expires(three):
    ensemble, *_, (first, *_) = three
    with client(ensemble, first) as zk:
        session = zk.client_id[0]
        zk.create("/mine", ephemeral=True)
        begun = followed(ensemble.folder, "new session", lambda life: life.session == session and life.first("reply"))
        ensemble.control.expire_session(session)
        ended = followed(ensemble.folder, "session expires", lambda life: len(kinds(life, "change")) == 3)
    assert begun.life.commit
    assert {pieces.piece_of(begun.life, step) for step in kinds(begun.life, "apply")} == {"session"}
    assert (ended.life.session, {step.text for step in kinds(ended.life, "change")}) == (session, {"/mine"})


def test_a_follower_that_is_late_for_a_write_is_seen_to_receive_its_commit(tmp_path):
    """Such a follower gets the proposal and the commit as one message, whether it was only slow or has been down."""
    with recording(tmp_path) as ensemble:
        first, late, leader = roles(ensemble)
        with client(ensemble, first) as writer:
            with client(ensemble, late) as watcher:
                watch_pizza(ensemble, watcher)
                ensemble.servers[late].pause()
                writer.create("/pizza", b"hot")
                writer.sync("/")  # After this answer, the leader has sent the commit to both followers.
                ensemble.servers[late].resume()
                slow = followed(tmp_path, "create /pizza", has_ended).life
            ensemble.servers[late].kill()
            writer.create("/pasta")
            ensemble.servers[late].start()
            followed(tmp_path, "create /pasta", lambda life: len(kinds(life, "change")) == 3)
    missed = followed(tmp_path, "create /pasta").life  # All three files have ended now.
    assert [kind for kind in path_of(slow, late) if kind not in ("fsync", "send")] == ["log", "hear", "change", "fire"]
    assert functions(slow, *STEADY) == functions(example().life, *STEADY)
    assert [step.name for step in kinds(missed, "send") if step.others == (late,)] == ["PROPOSAL", "COMMIT"]
    (heard,) = (step for step in kinds(missed, "hear") if step.server == late)
    assert (heard.name, heard.others) == ("COMMIT", (leader,))


def test_a_learners_rules_are_named_with_their_source_and_their_mistake_shows(tmp_path):
    (file := tmp_path / "mine.py").write_text(HASTY)
    with recording(tmp_path, 2, ["--peer", f"{file}:Hasty"]) as ensemble:
        follower, _ = roles(ensemble)
        file.write_text("# edited since")
        with client(ensemble, follower) as zk:
            zk.create("/a")
            request = followed(tmp_path, "create /a", lambda life: len(kinds(life, "fsync")) == 2 and life.commit)
    life = request.life
    assert "Hasty.may_commit: lesson 06, your own code" in request.summary()[1]
    assert "as it was when it ran" in request.source(life.steps.index(life.commit))[0][1]
    assert not telling.function_of(life.first("send")).own
    assert path_of(life, follower).index("send") < path_of(life, follower).index("fsync")


def test_a_write_through_a_replicated_log(tmp_path):
    with (
        recording(tmp_path, 2, ["multi-paxos"], LogEnsemble, for_the_board=True) as ensemble,
        client(ensemble, roles(ensemble)[0]) as zk,
    ):
        zk.create("/a")
        request = followed(tmp_path, "create /a", lambda life: len(kinds(life, "change")) == 2 and life.first("reply"))
        assert followed(tmp_path, "new session").life.zxid == request.life.zxid - 1
        assert not is_digest_recorded(ensemble, zk)
    life, follower = request.life, request.life.origin.server
    assert path_of(life)[:3] == ["arrive", "session", "submit"]
    assert (life.steps[3].kind, life.steps[3].others) == ("forward", (3 - follower,))
    told = [request.told(at).sentence for at in range(len(life.steps))]
    assert sum(each.startswith("It is durable") for each in told) == 2
    assert f"Server {follower} asks its disk to write it, in the record Accept." in told
    assert len(kinds(life, "txn")) == len(kinds(life, "decide")) == 2
    assert path_of(life, follower).index("fsync") < path_of(life, follower).index("send")  # Accepted waits for it
    assert "lesson 04, the library's code" in request.summary()[1]
    assert "is the journal" in request.record(0)[0].text


def test_a_write_through_raft_cites_raft(tmp_path):
    with recording(tmp_path, 2, ["raft"], LogEnsemble) as ensemble, client(ensemble, roles(ensemble)[0]) as zk:
        zk.create("/a")
        zk.sync("/a")
        sync = followed(tmp_path, "sync /a")
        write = followed(tmp_path, "create /a")
    cited = " ".join(write.told(at).code for at in range(len(write.steps)))
    assert "lesson 17, chapter “Raft”" in cited
    assert "Paxos" not in cited
    assert "lesson 17, the library's code" in write.summary()[1]
    assert "is the journal" in write.record(0)[0].text
    assert "has applied all entries before the sync" in " ".join(sentences(sync))


def test_a_single_server_records_no_secret_and_serves_on_after_nonsense(tmp_path):
    token, acl = b"username=ann,response=0123456789", make_digest_acl("ann", "hunter2", all=True)
    with recording(tmp_path, 1) as ensemble, client(ensemble, *roles(ensemble)) as zk, client(ensemble, 1) as other:
        zk.add_auth("digest", "ann:hunter2")
        zk.create("/a", acl=[acl])
        zk.set_acls("/a", zk.get_acls("/a")[0])
        multi = zk.transaction()
        multi.create("/b", acl=[acl])
        multi.commit()
        with pytest.raises(NoAuthError):
            other.get("/a")
        password = zk.client_id[1]
        with socket.create_connection(("127.0.0.1", ensemble.servers[1].port)) as raw:
            said = framed(encode(r.ConnectRequest(0, 0, 9000, 0, password, False)))
            said += framed_request(1, OpCode.sasl, encode(r.GetSASLRequest(token)))
            said += framed_request(2, OpCode.create, b"\x7f" + token) + framed_request(3, 999, token)
            for at in range(0, len(said), 7):
                raw.sendall(said[at : at + 7])
            followed(tmp_path, "999")
        command = ["zk", "shell", ensemble.connect_string, "-c", "create /shell text"]
        assert CliRunner().invoke(main, command).exit_code == 0
        alone = followed(tmp_path, "create /shell")
    recorded = (tmp_path / "server1" / "requests.jsonl").read_text()
    for secret in (b"hunter2", acl.id.id.encode()[4:20], token[-10:], password):
        assert secret.hex() not in recorded
        assert secret.decode("latin-1") not in recorded
    assert b"text".hex() in recorded
    assert path_of(alone.life) == ["arrive", "session", "owner", "acl", "txn", "fsync", "change", "reply"]
    assert path_of(followed(tmp_path, "getData /a").life) == ["arrive", "session", "acl", "read", "reply"]
    assert "denies this client the permission READ" in CliRunner().invoke(main, ["zk", "follow", str(tmp_path)]).output


def test_a_server_that_was_not_asked_does_not_even_load_the_recorder():
    modules = "consensus_lab.zookeeper.commands, consensus_lab.zookeeper.serve.foreground"
    code = f"import sys, {modules}; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout
    assert "serve.foreground" in loaded
    assert "teaching.requests" not in loaded


@pytest.mark.soak_only(ci_runs="test_a_create_at_a_follower_goes_through_all_servers")
def test_a_write_that_only_a_fallen_leader_had_is_durable_nowhere_after_its_return(tmp_path):
    with recording(tmp_path) as ensemble:
        *followers, leader = roles(ensemble)
        with suppress(KazooException), client(ensemble, leader) as zk:
            for sid in followers:
                ensemble.servers[sid].pause()
            zk.create_async("/lost")
            stuck = followed(tmp_path, "create /lost", lambda life: life.first("ask"))
            ensemble.kill()
        assert stuck.summary() == [stuck.summary()[0], "No commit of it is recorded."]
        assert f"server {leader}" in stuck.summary()[0]
        for sid in followers:
            ensemble.servers[sid].start()
        until(lambda: len(roles(ensemble)) == 2)
        ensemble.servers[leader].start()
        cut = followed(tmp_path, "create /lost", lambda life: life.first("cut"))
    assert cut.summary() == ["Durable on: no recorded disk.", "No commit of it is recorded."]
