"""``consensus-lab fuzz``: what it says, what it leaves, and the codes it exits with."""

from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main

MUTANT = "acceptor=consensus_lab.protocols.paxos.teaching.wrong_variants:ForgetPromise"
WRONG = """
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator

class Hasty(Coordinator):
    def count_vote(self, yes, ctx):
        raise KeyError("what now?")
"""
MUTE = """
from consensus_lab.protocols.paxos.learner import Learner

class Mute(Learner):
    def learn(self, value, ctx):
        self.chosen = value
"""

HASTY_PEER = """
from consensus_lab.protocols.zab.peer import Peer

class Alone(Peer):
    def may_commit(self, zxid):
        return True
"""


@pytest.fixture
def fuzz(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    return lambda *words: CliRunner().invoke(main, ["fuzz", *words])


def succeeded(result: Result, code: int) -> str:
    assert result.exit_code == code, result.output + result.stderr
    return result.output


def test_the_report_lists_the_faults_of_surviving_seeds(fuzz):
    told = succeeded(fuzz("two-phase-commit", "--seeds", "60"), 0)
    assert "60 seeds survived" in told
    for words in ("always:   AC1, AC2", "at last:  AC5", "struck:", "decided:"):
        assert words in told


@pytest.mark.long
def test_clients_write_by_default(fuzz, tmp_path: Path):
    (tmp_path / "mine.py").write_text(HASTY_PEER)
    assert "Txn(" in succeeded(fuzz("mine.py:Alone", "--seeds", "50", "--faults", "crash"), 1)


def test_a_single_seed_is_written_in_the_singular(fuzz):
    told = succeeded(fuzz("two-phase-commit", "--seed", "1"), 0)
    assert told.startswith("1 seed survived\n")
    assert "in 1 seed; 0 timeouts\n" in told


@pytest.mark.soak(in_ci=["1"], covering="a single process")
@pytest.mark.parametrize("workers", ["1", "2"])
def test_a_rule_that_never_ends_is_refuted_with_the_way_there(
    workers: str, fuzz, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("consensus_lab.user_code.time_limit.PATIENCE", 0.2)
    in_workers = "from consensus_lab.user_code import time_limit\ntime_limit.PATIENCE = 0.2\n"
    (tmp_path / "mine.py").write_text(in_workers + WRONG.replace('raise KeyError("what now?")', "while True: pass"))
    told = succeeded(fuzz("mine.py:Hasty", "--seeds", "2", "--faults", "none", "--workers", workers), 1)
    assert "coordinator's rule count_vote raised TimeLimit on Yes(" in told
    assert "is there a loop that never ends?" in " ".join(told.split())
    assert "Look at it: consensus-lab play " in told


@pytest.mark.soak_only(
    ci_runs="test_the_statistics_are_the_same_as_in_one_process", in_file="tests/course/sweep/test_campaign.py"
)
def test_several_processes_come_to_the_same_as_one(fuzz):
    told = [succeeded(fuzz("two-phase-commit", "--seeds", "150", "--workers", number), 0) for number in ("1", "2")]
    assert "150 seeds survived" in told[1]
    one, two = ([line for line in each.splitlines() if "played:" not in line] for each in told)
    assert one == two


@pytest.mark.long
def test_a_failing_seed_is_shrunk_saved_and_can_be_repeated(fuzz, tmp_path: Path):
    told = succeeded(fuzz("paxos", "--cast", MUTANT, "--faults", "crash,loss"), 1)
    assert "This violates " in told
    assert "shortened from" in told
    opened = next(line for line in told.splitlines() if line.startswith("Look at it: consensus-lab play "))
    trace = tmp_path / opened.split()[5]
    assert "picker: fuzz seed" in trace.read_text()
    assert CliRunner().invoke(main, ["replay", str(trace)]).exit_code == 1, "its last step refutes"
    again = next(line for line in told.splitlines() if line.startswith("To repeat only this seed, add "))
    once_more = succeeded(fuzz("paxos", "--cast", MUTANT, "--faults", "crash,loss", *again.split()[6:]), 1)
    assert told.splitlines()[0] == once_more.splitlines()[0]


def test_an_error_in_a_rule_is_reported_with_the_run_that_leads_to_it(fuzz, tmp_path: Path):
    (tmp_path / "mine.py").write_text(WRONG)
    told = succeeded(fuzz("mine.py:Hasty", "--faults", "none", "--seeds", "5"), 1)
    assert "rule count_vote raised KeyError on Yes(T1): 'what now?'" in told
    assert "the next step" in told


@pytest.mark.long
def test_seeds_in_which_nothing_is_decided_prove_nothing(fuzz):
    (Path("mute.py")).write_text(MUTE)
    told = succeeded(fuzz("mute.py:Mute", "--seeds", "20", "--faults", "loss"), 3)
    assert "no node ever decided" in told


def test_an_unfinished_campaign_is_inconclusive(fuzz):
    told = succeeded(fuzz("two-phase-commit", "--seconds", "0.0001", "--seeds", "500"), 3)
    assert "of 500 seeds survived" in told
    assert "ended by: the limit of 0.0001 seconds" in told


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        (["paxos", "--faults", "reset"], "reset cannot happen to paxos: it runs on BAG links"),
        (["paxos", "--faults", "flood"], "there is no fault 'flood'; the faults are loss, duplication"),
        (["nothing"], "there is no story 'nothing'"),
        (["paxos", "--seed", "-4"], "-4 is not in the range"),
        (["paxos", "--seconds", "nan"], "nan is not a number of seconds"),
        (["paxos", "--cast", "acceptors=none"], "acceptors must be a whole number"),
    ],
)
def test_bad_input_is_a_sentence(fuzz, words: list[str], sentence: str):
    result = fuzz(*words)
    assert result.exit_code == 2
    assert sentence in result.stderr


def test_the_coverage_of_the_seeds_is_printed_on_request(fuzz):
    shown = fuzz("two-phase-commit", "--seeds", "60", "--coverage")
    assert shown.exit_code == 0
    assert "count_vote: force Commit, cancel VotesOverdue, decide Commit" in shown.output
    assert "rules:    18 of 18 ran" in shown.output
    assert "duplication" in next(line for line in shown.output.splitlines() if line.startswith("faults: "))


def test_a_service_that_survives_is_told_its_number_of_servers(fuzz):
    log = (
        "from consensus_lab.protocols.multi_paxos.as_replicated_log import MultiPaxos\nclass Server(MultiPaxos): pass\n"
    )
    Path("mine.py").write_text(log, "utf-8")
    assert "a number of servers other than 3: see --cast" in succeeded(fuzz("mine.py", "--seeds", "3"), 0)
