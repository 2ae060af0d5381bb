"""Two-phase commit by processes of the operating system: real sockets, real fsync, real SIGKILL."""

import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from consensus_lab.kernel import Cast
from consensus_lab.net.errors import NetError
from consensus_lab.net.events import Ran, Stopped, Up
from consensus_lab.net.journal import MAGIC
from consensus_lab.net.on_tcp import cluster
from consensus_lab.net.on_tcp import cluster as asking
from consensus_lab.net.on_tcp.cluster import PROGRAM, Cluster, ClusterError, run_on_tcp
from consensus_lab.protocols import zab
from consensus_lab.protocols.two_phase_commit import VARIANTS, cast
from consensus_lab.protocols.two_phase_commit.messages import Abort, Begin, Commit
from consensus_lab.protocols.zab.messages import Total, Txn
from tests.net.killing import KillingCluster
from tests.net.misbehaving import (
    ChattyCoordinator,
    FickleServer,
    ForgetfulCoordinator,
    MumblingCoordinator,
    SilentCoordinator,
    TwoFacedCoordinator,
)

pytestmark = pytest.mark.long

EVERYBODY = {"coordinator", "p1", "p2"}
DYING_ROLE = (sys.executable, str(Path(__file__).with_name("dying_role.py")))


def silent(line: str) -> None:
    """For a run whose lines nobody reads."""


def deciders(cluster: Cluster) -> Callable[[], bool]:
    return lambda: {node for node, _ in cluster.decisions} == EVERYBODY


@pytest.mark.soak(in_ci=["paxos-commit"], covering="a coordinator with backups")
@pytest.mark.parametrize("variant", VARIANTS)
def test_every_variant_commits_and_reports_its_events(variant: str):
    lines: list[str] = []
    played = cast(variant=variant)
    decisions = run_on_tcp(played, report=lines.append).decisions
    assert {node for node, _ in decisions} == set(played.processes), "backups of the coordinator, too"
    assert {value for _, value in decisions} == {Commit("T1")}
    assert any("vote upon VoteRequest(T1) from coordinator" in line for line in lines)
    assert {line.split()[0] for line in lines if line.endswith(" stopped")} == set(played.processes)


def test_one_no_aborts_and_its_sender_decides_at_once():
    decisions = run_on_tcp(cast(3, unwilling=["p2"]), report=silent).decisions
    assert {value for _, value in decisions} == {Abort("T1")}
    assert {node for node, _ in decisions} == EVERYBODY | {"p3"}


def test_a_coordinator_killed_between_the_force_and_the_broadcast_keeps_its_decision():
    class Dying(KillingCluster):
        def start(self, *addresses: str) -> None:
            for me in addresses:
                super().start(me, program=DYING_ROLE if me == "coordinator" and me not in self._nodes else PROGRAM)

    with Dying(cast()) as cluster:
        cluster.submit("coordinator", Begin("T1"))
        assert cluster.await_end("coordinator") == -signal.SIGKILL
        assert cluster.decisions == [], "nobody has heard of it"

        cluster.start("coordinator")
        cluster.wait_for(deciders(cluster), "everybody decides")
    assert {value for _, value in cluster.decisions} == {Commit("T1")}
    again = [event for event in cluster.events if isinstance(event, Up) and event.recovered]
    assert again == [Up("coordinator", recovered=True, records=1, cut=0)]


def test_a_decision_is_the_same_after_all_processes_were_killed():
    with KillingCluster(cast()) as cluster:
        cluster.submit("coordinator", Begin("T1"))
        cluster.wait_for(deciders(cluster), "everybody decides")
        for address in EVERYBODY:
            cluster.kill(address)
        assert Ran("coordinator", "client", Begin("T1"), "request_votes") in cluster.events, "told as a message"
        cluster.decisions.clear()
        cluster.start(*EVERYBODY)
        cluster.wait_for(lambda: len(cluster.decisions) >= 2, "the participants decide again")
    assert {value for _, value in cluster.decisions} == {Commit("T1")}


def test_a_torn_tail_is_cut_off_and_reported_when_a_role_is_switched_on_again():
    with KillingCluster(cast()) as cluster:
        cluster.kill("p1")
        with (cluster.data / "p1.journal").open("ab") as journal:
            journal.write(b"\0\0\0\x20 half a record")
        cluster.start("p1")
    assert Up("p1", recovered=True, records=0, cut=18) in cluster.events


def test_a_role_with_a_corrupt_journal_does_not_start():
    with KillingCluster(cast()) as cluster:
        cluster.kill("p2")
        (cluster.data / "p2.journal").write_bytes(MAGIC[:10] + b"?" + MAGIC[11:])
        with pytest.raises(ClusterError, match=r"p2 ended with exit code 1: .*p2\.journal: this is not a journal"):
            cluster.start("p2")


@pytest.mark.soak_only(ci_runs="test_a_finished_run_is_checked_against_all_claims_that_can_be_judged")
@pytest.mark.parametrize(
    ("broken", "sentence"),
    [
        (ForgetfulCoordinator, r"rule count_vote raised KeyError on Yes\(T1\): 'where .*misbehaving\.py, line \d+\)"),
        (MumblingCoordinator, "cannot write <object object.*object is not a known type here"),
    ],
)
def test_a_rule_that_raises_stops_its_node_with_a_sentence_and_a_non_zero_exit(broken: type, sentence: str):
    with Cluster(cast(coordinator=broken)) as cluster:
        cluster.submit("coordinator", Begin("T1"))
        with pytest.raises(ClusterError, match=f"coordinator ended with exit code 1: coordinator stops: .*{sentence}"):
            cluster.wait_for(deciders(cluster), "everybody decides")
    assert cluster.decisions == []


def test_the_output_of_a_rule_is_reported_as_a_note():
    lines: list[str] = []
    decisions = run_on_tcp(cast(coordinator=ChattyCoordinator), report=lines.append).decisions
    assert "coordinator  notes: here I am" in lines
    assert {value for _, value in decisions} == {Commit("T1")}


def test_a_finished_run_is_checked_against_all_claims_that_can_be_judged():
    left = run_on_tcp(cast(), report=silent)
    assert left.violations() == ()
    assert [claim.name for claim in left.cast.invariants if left.unseen(claim) is None] == ["AC1", "AC2", "AC3"]
    assert {address: len(left.journal(address)) for address in ("p1", "p2")} == {"p1": 2, "p2": 2}
    assert left.journal("coordinator")[0] == Commit("T1"), "and perhaps that it ended"


def test_a_client_repeats_only_requests_that_were_not_done(monkeypatch: pytest.MonkeyPatch):
    """Whether its write was done no server can say. Here it was not, for the server left its leader with it."""
    in_calm = cluster.calm_decisions(zab.cast(writes=1))
    monkeypatch.setattr(cluster, "calm_decisions", lambda cast, seed=0: in_calm)
    monkeypatch.setattr(asking, "CLIENT_PATIENCE", 0.5)
    lines: list[str] = []
    left = run_on_tcp(zab.cast(writes=1, peer=FickleServer, ticking=False), report=lines.append)
    assert [line.split()[:3] for line in lines if line.startswith("client")] == [["client", "repeats", "WriteRequest"]]
    assert {value.body for _, value in left.decisions if isinstance(value, Txn)} == {Total(1)}, "once, in the end"


def test_a_late_node_knows_decisions_from_a_snapshot(monkeypatch: pytest.MonkeyPatch):
    """Its leader sends it the state: what led to it nobody announces there."""

    class Late(Cluster):
        def start(self, *addresses: str) -> None:
            super().start("n1", "n2")

        def wait_for(self, happened: Callable[[], bool], what: str) -> None:
            if what.startswith("every node") and "n3" not in self._nodes:
                super().wait_for(lambda: sum(isinstance(it.value, Txn) for it in self.decisions) == 4, "two commit")
                super().start("n3")
            super().wait_for(happened, what)

    monkeypatch.setattr(cluster, "Cluster", Late)
    left = run_on_tcp(zab.cast(writes=2, ticking=False), report=silent)
    txns = [value for node, value in left.decisions if isinstance(value, zab.messages.Txn) and node == "n1"]
    assert [txn.zxid.counter for txn in txns] == [1, 2]
    assert left.given["n3"] == txns
    assert not [node for node, value in left.decisions if node == "n3" and value in txns]
    assert left.violations() == ()


def test_a_coordinator_that_contradicts_itself_is_refuted():
    left = run_on_tcp(cast(coordinator=TwoFacedCoordinator), report=silent)
    told = [str(violation) for violation in left.violations()]
    assert len(told) == 1
    assert told[0].startswith("Split decision: ")
    assert "coordinator decided Abort(T1)" in told[0]
    assert "decided Commit(T1)" in told[0], "whichever was heard of first"


@pytest.mark.parametrize(
    ("broken", "sentence"),
    [
        (SilentCoordinator, "no node decides anything, even in a simulated run without faults"),
        (ForgetfulCoordinator, "coordinator's rule count_vote raised KeyError on Yes"),
    ],
)
def test_a_run_that_never_decides_is_refused_before_the_start(broken: type, sentence: str):
    lines: list[str] = []
    with pytest.raises(ClusterError, match=sentence):
        run_on_tcp(cast(coordinator=broken), report=lines.append)
    assert lines == []


def test_a_role_does_not_import_files_of_the_current_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    (tmp_path / "queue.py").write_text("raise SystemExit('this is the queue of my shop')\n")
    monkeypatch.chdir(tmp_path)
    assert {node for node, _ in run_on_tcp(cast(), report=silent).decisions} == EVERYBODY


def test_a_timeout_names_the_awaited_event():
    with Cluster(cast()) as cluster, pytest.raises(ClusterError, match="this did not happen within 0 s: pigs fly"):
        cluster.wait_for(lambda: False, "pigs fly", timeout=0)


def test_a_client_of_a_stopped_role_gets_an_error():
    with KillingCluster(cast()) as cluster:
        cluster.kill("coordinator")
        with pytest.raises(NetError, match="coordinator does not answer on 127"):
            cluster.submit("coordinator", Begin("T1"))


def test_a_cluster_leaves_no_process_and_no_file_behind():
    with KillingCluster(cast()) as cluster:
        processes = [role.process for role in cluster._nodes.values()]
        data = cluster.data
        assert {path.name for path in data.iterdir()} >= {"p1.journal", "p2.journal", "coordinator.journal"}
    assert [process.returncode for process in processes] == [0, 0, 0]
    assert not data.exists()
    assert {event.node for event in cluster.events if event == Stopped(event.node)} == EVERYBODY


def role_command(cast: Cast, tmp_path: Path, *words: str) -> list[str]:
    given = ["--protocol", cast.protocol, "--me", "p1", "--data", str(tmp_path), *words]
    return [*PROGRAM, *given]


def test_a_role_ends_with_the_process_that_started_it(tmp_path: Path):
    command = role_command(cast(), tmp_path, "--ports", "coordinator=1,p1=0,p2=1")
    ended = subprocess.run(command, input=b"", capture_output=True, timeout=60, check=False)
    assert (ended.returncode, ended.stderr) == (0, b"")
    assert ended.stdout.splitlines()[-1] == b'["()","Stopped","p1",""]'


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["--ports", "p1=0", "--cast", "participants=none"], "participants must be a whole number, not 'none'"),
        (["--ports", "p1=0", "--cast", "colour=red"], "not 'colour'"),
        (["--ports", "p1=zero"], "argument --ports"),
    ],
)
def test_a_role_with_invalid_arguments_reports_them(tmp_path: Path, words: list[str], complaint: str):
    command = role_command(cast(), tmp_path, *words)
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == 2
    assert complaint in ended.stderr
    assert "Traceback" not in ended.stderr
