"""``consensus-lab check``: what it searches, what it says, and its exit codes."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.check.engine import numpy_search, select_engine
from consensus_lab.check.engine.parallel import Helpers
from consensus_lab.check.engine.search import Progress
from consensus_lab.cli import check, main, progress_line
from consensus_lab.protocols.two_phase_commit.teaching import wrong_variants as wrong_answers
from tests.conftest import REPO

WRONG_ANSWERS = Path(wrong_answers.__file__)


def invoke(*arguments: str) -> Result:
    return CliRunner().invoke(main, ["check", *arguments])


@pytest.mark.long
def test_a_protocol_is_proved_within_a_bound() -> None:
    shown = invoke("two-phase-commit", "--crashes", "1")
    assert shown.exit_code == 0
    assert shown.output.startswith("proved within this bound\n")
    assert "claim:    always AC1 (all decisions are the same)" in shown.output
    assert "bound:    1 crash; timers fire at any time; messages arrive in any order, each once" in shown.output
    assert re.search(r"searched: \d+,\d{3} distinct states, [\d,]+ generated, depth \d+; \d+ steps", shown.output)


def test_a_class_of_ones_own_is_cast_in_its_role_and_its_counterexample_kept(traces: Path) -> None:
    shown = invoke(f"{WRONG_ANSWERS}:CommitsAtTheFirstYes", "--cast", "participants=3", "--losses", "1")
    assert shown.exit_code == 1
    assert shown.output.startswith("Unsafe commit: coordinator decided Commit(T1)")
    assert "   1. The coordinator receives Begin(T1) from a client" in shown.output
    assert "Look at it: consensus-lab play" in shown.output
    assert "The first difference from the library: step " in shown.output
    assert "  library: count_vote\nLook at it: " in shown.output
    followed = CliRunner().invoke(main, ["replay", str(traces / "refuted.trace")])
    assert followed.exit_code == 1
    assert "✗ Unsafe commit: " in followed.output


def test_a_scenario_as_target_means_its_cast() -> None:
    assert invoke("two-phase-commit/one-votes-no", "--timeouts", "0").exit_code == 0


def test_a_search_begins_where_a_scenario_or_a_trace_ends(tmp_path: Path) -> None:
    story, trace = tmp_path / "ready.txt", tmp_path / "ready.trace"
    story.write_text(
        "title: Both are ready, and the coordinator is gone\nprotocol: two-phase-commit\n\n"
        "submit coordinator Begin\ndeliver coordinator -> p1 VoteRequest\ndeliver coordinator -> p2 VoteRequest\n"
        "sync p1\nsync p2\ncrash coordinator\n"
    )
    assert CliRunner().invoke(main, ["run", str(story), "--trace", str(trace)]).exit_code == 0
    for source in (story, trace):
        shown = invoke("two-phase-commit", "--after", str(source), "--blocked", "--fail-stop")
        assert shown.exit_code == 1
        assert shown.output.startswith("p1 is undecided. This violates DECIDED (every node that is up has decided).")
        assert "; after 6 given steps, which the bound does not count" in shown.output


def test_a_limit_is_neither_proof_nor_refutation() -> None:
    shown = invoke("two-phase-commit", "--crashes", "1", "--states", "500")
    assert shown.exit_code == 3
    assert shown.output.startswith("not falsified within this budget, and not proved\n")
    assert "ended by: the limit of 500 states" in shown.output


@pytest.mark.long
def test_depth_first_search_can_prove_and_random_walks_cannot() -> None:
    deep = invoke("two-phase-commit", "--cast", "participants=1", "--order", "depth")
    assert deep.exit_code == 0
    assert "depth first, so the run may be longer than necessary" in deep.output
    walked = invoke("two-phase-commit", "--cast", "participants=1", "--order", "walks", "--seed", "7")
    assert walked.exit_code == 3
    assert "1,000 random walks of seed 7" in walked.output
    assert "ended by: the end of 1,000 walks" in walked.output


def test_an_interrupt_keeps_the_figures_and_proves_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(progress: Progress) -> str:
        raise KeyboardInterrupt

    monkeypatch.setattr(check, "progress_text", interrupt)
    monkeypatch.setattr(progress_line, "is_terminal", lambda stream: True)
    shown = invoke("two-phase-commit", "--crashes", "1")
    assert shown.exit_code == 3
    assert "ended by: an interrupt" in shown.output
    assert "distinct states" in shown.output


def test_the_live_line_has_states_speed_depth_frontier_and_memory() -> None:
    line = check.progress_text(Progress(distinct=123_456, depth=12, frontier=4_321, seconds=2.0))
    assert line.startswith("123,456 states  61,728 states/s  depth 12  frontier 4,321")
    assert line.endswith(" MB")


def test_the_live_line_says_when_the_random_walks_have_begun() -> None:
    line = check.progress_text(Progress(distinct=900, depth=12, frontier=0, seconds=2.0, walks=3))
    assert line.startswith("random walk 3  900 states  450 states/s  depth 12  ")
    assert "frontier" not in line


@pytest.mark.long
def test_the_trail_does_not_depend_on_the_hash_seed(tmp_path: Path, amount) -> None:
    found = {searched(tmp_path, str(seed + 1)) for seed in range(amount(2, soak=3))}
    assert len(found) == 1
    assert "This violates AC1 (all decisions are the same)" in found.pop()


def searched(folder: Path, seed: str) -> str:
    """The trace that a process of its own leaves, hashing with this seed."""
    target = f"{WRONG_ANSWERS}:TellsAPeerAndForgetsItself"
    command = [
        sys.executable,
        "-m",
        "consensus_lab",
        "check",
        target,
        "--crashes",
        "1",
        "--cast",
        "variant=cooperative",
    ]
    environment = {**os.environ, "PYTHONHASHSEED": seed, "PYTHONPATH": str(REPO)}
    ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=300, check=False)
    assert ran.returncode == 1, ran.stderr
    return (folder / ".consensus-lab" / "refuted.trace").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("arguments", "says"),
    [
        (["nothing"], "there is no story 'nothing'"),
        (["nothing"], "protocols are "),
        (["two-phase-comit"], "did you mean two-phase-commit or "),
        (["two-phase-commit", "--cast", "participants=many"], "participants must be a whole number, not 'many'"),
        (["two-phase-commit", "--cast", "participants"], "a cast's parameter is written NAME=VALUE"),
        (["two-phase-commit/commits", "--cast", "participants=3"], "has its own cast"),
        (["two-phase-commit", "--network", "set", "--losses", "1"], "losses and duplicates must be 0 on a set network"),
        ([f"{WRONG_ANSWERS}:Nobody"], "has no class 'Nobody'"),
        ([f"{WRONG_ANSWERS}:Prepared"], "Prepared cannot be run: it is not a Process"),
        (["two-phase-commit", "--crashes", "-1"], "-1 is not in the range"),
        (["two-phase-commit", "--order", "depth", "--steps", "3"], "--order depth cannot be combined with --steps"),
        (["two-phase-commit", "--workers", "0"], "0 is not in the range"),
        (["two-phase-commit", "--seed", "3"], "--seed needs --order walks"),
        (["two-phase-commit", "--order", "walks", "--engine", "numpy"], "numpy searches whole levels"),
        (["two-phase-commit", "--order", "depth", "--eventually", "decided"], "cannot be combined with --order"),
        (["two-phase-commit", "--symmetry", "--partial-order"], "a search can use only one reduction"),
        (["two-phase-commit", "--losses", "1", "--partial-order"], "partial order cannot be combined with losses"),
        (["two-phase-commit", "--after", "paxos/duel"], "the search cannot begin where paxos/duel ends: cannot"),
        (["two-phase-commit", "--after", "nowhere"], "there is no story 'nowhere'"),
    ],
)
def test_an_impossible_search_gets_a_sentence_and_exit_code_2(arguments: list[str], says: str) -> None:
    shown = invoke(*arguments)
    assert shown.exit_code == 2
    assert says in shown.output
    assert "Traceback" not in shown.output


def test_a_field_that_cannot_be_kept_is_a_sentence_and_exit_code_2(tmp_path: Path) -> None:
    exercise = tmp_path / "exercise.py"
    exercise.write_text(
        "from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator\n"
        "class Mine(Coordinator):\n"
        "    def count_vote(self, yes, ctx):\n"
        "        self.log = open(__file__)\n"
        "        self.log.close()\n"
    )
    shown = invoke(f"{exercise}:Mine")
    assert shown.exit_code == 2
    assert "Mine.log holds a TextIOWrapper, which cannot be copied or compared" in shown.output


@pytest.mark.long
def test_an_endless_run_is_found_and_can_be_replayed(traces: Path) -> None:
    shown = invoke("paxos", "--cast", "acceptors=1,learners=1", "--eventually", "decided")
    assert shown.exit_code == 1
    assert shown.output.startswith("l1 is undecided, while ")
    assert "steps repeat forever" in shown.output
    assert CliRunner().invoke(main, ["replay", str(traces / "refuted.trace")]).exit_code == 0


def test_three_phase_commit_is_shown_not_to_block_where_two_phase_commit_does() -> None:
    asked = ("--crashes", "1", "--eventually", "decided", "--timers", "late", "--fail-stop")
    assert invoke("three-phase-commit", *asked).exit_code == 0
    assert invoke("two-phase-commit", *asked).exit_code == 1


@pytest.mark.long
def test_blocked_nodes_are_found() -> None:
    shown = invoke("two-phase-commit", "--crashes", "1", "--blocked")
    assert shown.exit_code == 1
    assert shown.output.startswith("p1 is undecided. This violates DECIDED (every node that is up has decided).")
    assert invoke("two-phase-commit", "--blocked").exit_code == 0


def test_a_goal_may_be_any_claim_of_a_scenario() -> None:
    assert invoke("two-phase-commit", "--eventually", "coordinator decided").exit_code == 0
    assert invoke("two-phase-commit", "--eventually", "p1.state = COMMIT").exit_code == 1


@pytest.mark.parametrize(
    ("arguments", "says"),
    [
        (["--eventually", "p9 decided"], "there is no node p9"),
        (["--eventually", "p1.luck = good"], "p1 has no field luck"),
        (["--eventually", "luck"], "cannot read 'luck' as a claim"),
        (["--eventually", "p1 up"], "a goal is one of decided | NODE decided [VALUE]"),
        (["--eventually", "decided", "--steps", "5"], "leave out --steps"),
        (["--eventually", "decided", "--blocked"], "--eventually and --blocked cannot be combined"),
        (["--fairness", "node"], "--fairness needs --eventually"),
    ],
)
def test_an_invalid_goal_gets_a_sentence_and_exit_code_2(arguments: list[str], says: str) -> None:
    shown = invoke("two-phase-commit", *arguments)
    assert shown.exit_code == 2
    assert says in shown.output


@pytest.mark.long
def test_the_coverage_is_shown_on_request() -> None:
    shown = invoke("two-phase-commit", "--crashes", "1", "--coverage")
    assert shown.exit_code == 0
    assert re.search(r"^Coordinator +INIT +WAIT +COMMIT +ABORT +DONE$", shown.output, re.MULTILINE)
    assert re.search(r"^rules: +\d+ of 18 ran; never Participant.repeat_yes$", shown.output, re.MULTILINE)
    assert "Coordinator  " not in invoke("two-phase-commit", "--timeouts", "0").output


@pytest.mark.parametrize(("arguments", "workers"), [([], 6), (["--workers", "2"], 2)])
def test_a_search_may_use_all_cores_unless_it_is_given_fewer(
    arguments: list[str], workers: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    used = []
    monkeypatch.setattr(select_engine, "available_cores", lambda: 6)
    monkeypatch.setattr(numpy_search, "Helpers", lambda *given: used.append(given[-1]) or Helpers(*given))
    assert invoke("two-phase-commit", "--cast", "participants=1", "--engine", "numpy", *arguments).exit_code == 0
    assert set(used) == {workers}
