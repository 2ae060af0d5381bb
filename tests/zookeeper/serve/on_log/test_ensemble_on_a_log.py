"""`consensus-lab zk ensemble --log`, as a student uses it: real processes on a class of one's own."""

import os
import subprocess
import time
from functools import partial
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.cli import main
from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.on_log.server import RECENT
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble
from consensus_lab.zookeeper.serve.on_log.member import Roles
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import session
from consensus_lab.zookeeper.teaching.recordings.log_following import follow
from consensus_lab.zookeeper.teaching.recordings.log_recording import Recorder
from consensus_lab.zookeeper.teaching.recordings.recording import Reader
from tests.patience import until
from tests.ports import first_of_free_ports
from tests.zookeeper.on_log.test_log_server import three
from tests.zookeeper.serve.ensemble.test_local_ensemble import Typed, ensemble

ALL_SERVE = r"^(server \d: (leader|follower)(; |$)){%d}$"
OWN = """
from consensus_lab.kernel import Process, message, upon
from consensus_lab.protocols.replicated_log import Submit
from consensus_lab.protocols.multi_paxos.as_replicated_log import MultiPaxos

@message
class Everything:
    data: tuple[bytes, ...]

class Talkative(MultiPaxos):
    has_talked = False

    def order(self, submit, ctx):
        if not self.has_talked:
            self.has_talked = True
            ctx.send("s2" if ctx.me == "s1" else "s1", Everything((bytes(17 << 20),) * 61))
        super().order(submit, ctx)

class Failing(Process):
    def __init__(self, me, servers):
        self.me = me

    @upon(Submit)
    def order(self, submit, ctx):
        while self.me == "s1":
            pass
        raise ValueError("what now?")

class Alone(Failing):
    def __init__(self):
        pass
"""


@pytest.fixture
def own(tmp_path: Path) -> Path:
    (tmp_path / "own.py").write_text(OWN)
    return tmp_path / "own.py"


def told_to_the_end(followed, steps: list) -> str:
    """The sentences of the board, once all servers have ended."""
    until(lambda: steps.extend(followed.news()) or not followed.goes_on())
    deck = Deck(followed.start, steps, StoryNarration(boards=followed.boards))
    return " ".join(deck.sentence(at) for at in range(1, deck.last + 1))


@pytest.mark.soak_only(
    ci_runs="test_the_journals_stay_short_and_every_server_comes_back",
    in_file="tests/zookeeper/serve/on_log/test_snapshots_of_real_servers.py",
    cases=["raft"],
)
@pytest.mark.parametrize("log", ["multi-paxos", "raft"])
def test_the_data_outlives_a_cut_and_a_second_start_and_the_board_shows_it(log: str, tmp_path: Path) -> None:
    options = "--log", log, "--data", str(tmp_path)
    with ensemble(*options) as typed:
        hosts = typed.until(r"connect to +(\S+)")[1].split(",")
        typed.until(ALL_SERVE % 3)
        typed.type("cut 1")
        typed.until("server 1: looking, cut off")
        with session(",".join(hosts[1:])) as (writer, _):
            writer.retry(writer.ensure_path, "/kept/here")
        typed.type("heal 1")
        typed.until(ALL_SERVE % 3)
        followed, steps = follow(tmp_path), []

        def has_all() -> bool:
            time.sleep(0.05)  # asking takes no time here
            steps.extend(followed.news())
            return bool(steps) and ("/", "kept", "here") in followed.boards["tree"](steps[-1].world).beside.items

        until(has_all)
        deck = Deck(followed.start, steps, StoryNarration(boards=followed.boards))
        sentences = " ".join(deck.sentence(at) for at in range(1, deck.last + 1))
        assert "s1 can't get anything into the log" in sentences
        assert any(step.world.network.cuts for step in steps)
    sentences = told_to_the_end(followed, steps)
    assert "s1 stops." in sentences
    assert "crash" not in sentences
    with ensemble(*options) as typed:
        first = typed.until(r"connect to +([^,]+)")[1]
        typed.until(ALL_SERVE % 3)
        with session(first) as (reader, _):
            assert reader.retry(reader.get_children, "/kept") == ["here"]


def test_the_board_shows_older_znodes_if_the_last_writes_have_left_none(tmp_path: Path) -> None:
    (server, *_) = three()
    client = server.client()
    for path in ("/mine", *(f"/other{number}" for number in range(RECENT))):
        client.create(path)
    for number in range(RECENT):
        client.delete(f"/other{number}")
    Recorder(tmp_path / "recording").show("leader", server.server)
    *_, znodes, size = Reader(tmp_path / "recording").news()[0]
    assert ([path for path, *_ in znodes], size) == (["/mine"], 1)


def test_a_leader_that_has_given_up_is_no_follower_until_the_log_works_again() -> None:
    roles = Roles()
    assert [roles.of(leads=leads) for leads in (False, True, False, False)] == ["follower", "leader", *["looking"] * 2]
    roles.log_works()
    assert roles.of(leads=False) == "follower"


@pytest.mark.long
@pytest.mark.skipif(not Path("/proc/thread-self/children").exists(), reason="it finds the servers in /proc")
def test_the_servers_end_when_the_command_is_killed_also_a_paused_one(tmp_path: Path, monkeypatch) -> None:
    """The command gets a session of its own, as in a terminal: the process that adopts orphans must be in another."""
    monkeypatch.setattr(subprocess, "Popen", partial(subprocess.Popen, start_new_session=True))
    typed = Typed("--port", str(first_of_free_ports(2)), "--size", "2", "--log", "multi-paxos", "--data", str(tmp_path))
    with typed.process:
        try:
            typed.until(ALL_SERVE % 2)
            typed.type("pause 1")
            typed.until("server 1: paused")
            pid = typed.process.pid
            servers = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        finally:
            typed.limit.cancel()
            typed.process.kill()
    assert len(servers) == 3  # the third is the janitor, which must end, too
    until(lambda: not any(map(runs, servers)))


def runs(pid: str) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


@pytest.mark.long
def test_a_message_that_is_too_large_is_refused_with_a_sentence_and_stops_no_server(own: Path) -> None:
    with ensemble("--size", "2", "--log", f"{own}:Talkative") as typed:
        hosts = typed.until(r"connect to +(\S+)")[1]
        typed.until(r"warning: s\d cannot send Everything to s\d: a message may have at most 1024 MB")
        with session(hosts) as (writer, _):
            writer.retry(writer.ensure_path, "/afterwards")
            assert writer.retry(writer.exists, "/afterwards")


@pytest.mark.soak_only(ci_runs="test_a_message_that_is_too_large_is_refused_with_a_sentence_and_stops_no_server")
def test_a_server_whose_journal_is_deleted_starts_with_a_warning(tmp_path: Path) -> None:
    with ensemble("--size", "2", "--log", "raft", "--data", str(tmp_path)) as typed:
        typed.until(ALL_SERVE % 2)
        typed.type("kill 2")
        typed.until("server 2: down")
        (tmp_path / "server2/data/journal").unlink()
        typed.type("start 2")
        typed.until("warning: .* so server 2 starts with an empty disk. It waits until all other servers answer")
        typed.until(ALL_SERVE % 2)


@pytest.mark.long
def test_a_rule_that_loops_and_one_that_raises_are_named(own: Path) -> None:
    with ensemble("--size", "2", "--log", f"{own}:Failing") as typed:
        told = typed.until(r"server 1: down: (.*); server 2: down: (.*)")
    assert "rule order raised TimeLimit" in told[1]
    assert "rule order raised ValueError" in told[2]
    assert "own.py, line" in told[2]


@pytest.mark.parametrize(
    ("options", "told"),
    [
        ("viewstamped", "a log is named multi-paxos, raft or FILE.py:CLASS"),
        ("OWN:Everything", "Everything is not a replicated log"),
        ("OWN:Alone", "a log is made as Alone(me, servers), and that raises TypeError"),
        ("multi-paxos --observers 1", "--observers cannot be used with --log"),
    ],
)
def test_what_cannot_run_is_refused_before_a_server_starts(own: Path, options: str, told: str) -> None:
    words = [word.replace("OWN", os.fspath(own)) for word in options.split()]
    result = CliRunner().invoke(main, ["zk", "ensemble", "--log", *words])
    assert (result.exit_code, told in result.output) == (2, True)


@pytest.mark.parametrize(("kind", "file"), [(LogEnsemble, "version-2/log.1"), (LocalEnsemble, "journal")])
def test_data_of_the_other_kind_of_ensemble_is_refused(tmp_path: Path, kind: type[LocalEnsemble], file: str) -> None:
    (tmp_path / "server1/data/version-2").mkdir(parents=True)
    (tmp_path / "server1/data" / file).touch()
    with pytest.raises(BadInput, match="--log, which this one cannot read"):
        kind(tmp_path, 3).prepare()
