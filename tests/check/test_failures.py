"""Code of the user that fails or does not end is reported with the run that leads there, and never taken for proof."""

import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.check import Falsified, explore
from consensus_lab.cli import main
from consensus_lab.kernel import View, invariant
from tests.check.toys import counters
from tests.conftest import REPO

RULES = {
    "raises": ("self.votes.add(1)", "AttributeError on Yes(T1): 'frozenset' object has no attribute 'add'"),
    "leaves the program": ("raise SystemExit(0)", "SystemExit on Yes(T1): 0"),
    "never returns to itself": ("self.count_vote(yes, ctx)", "RecursionError on Yes(T1): maximum recursion depth"),
    "is not written": ("raise NotImplementedError('when?')", "NotImplementedError on Yes(T1): when?"),
}


def mine(folder: Path, rule: str) -> str:
    """A class of somebody's own, as a target."""
    path = folder / "mine.py"
    path.write_text(
        "from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator\n"
        "class Mine(Coordinator):\n"
        "    def count_vote(self, yes, ctx):\n"
        f"        {rule}\n",
        encoding="utf-8",
    )
    return f"{path}:Mine"


def check(*arguments: str) -> Result:
    return CliRunner().invoke(main, ["check", *arguments])


@pytest.mark.parametrize("question", [[], ["--eventually", "decided"], ["--blocked"], ["--engine", "numpy"]], ids=str)
@pytest.mark.parametrize("rule", RULES)
def test_an_error_in_a_rule_is_reported_with_its_line_and_run(rule: str, question: list[str], tmp_path: Path) -> None:
    body, says = RULES[rule]
    shown = check(mine(tmp_path, body), *question)
    assert shown.exit_code == 1
    assert f"coordinator's rule count_vote raised {says}" in shown.output
    assert f"({tmp_path / 'mine.py'}, line 4) (on 'deliver " in shown.output
    assert "   1. The coordinator receives Begin(T1) from a client" in shown.output
    assert re.search(r"searched: \d+ distinct states", shown.output)
    assert "Look at it: consensus-lab play" in shown.output
    assert "Traceback" not in shown.output


@pytest.mark.parametrize("question", [[], ["--eventually", "decided"], ["--engine", "numpy"]], ids=str)
def test_a_rule_that_never_ends_is_refuted_with_the_way_there(
    question: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No limit of a search is looked at while a rule runs; what it calls is new each time, and the loop is not."""
    monkeypatch.setattr("consensus_lab.user_code.time_limit.PATIENCE", 0.1)
    shown = check(mine(tmp_path, "while True: self.facts()"), *question)
    assert shown.exit_code == 1
    assert "coordinator's rule count_vote raised TimeLimit on Yes(T1): it ran for 0.1 seconds; is there a loop" in (
        shown.output
    )
    assert "   1. The coordinator receives Begin(T1) from a client" in shown.output


@invariant("BROKEN", "it can be checked")
def broken(view: View) -> str | None:
    raise LookupError("no such thing")


def test_an_invariant_that_raises_has_not_shown_its_claim() -> None:
    with pytest.raises(Falsified) as refused:
        explore(counters()).always(broken)
    assert refused.value.verdict.finding.count("the check itself failed with LookupError: no such thing. ") == 1


def test_a_goal_that_raises_is_not_reached() -> None:
    with pytest.raises(Falsified) as refused:
        explore(counters()).eventually(broken)
    assert "failed with LookupError: no such thing, and no node can make progress" in str(refused.value)


@pytest.mark.long
@pytest.mark.parametrize("question", [[], ["--eventually", "coordinator decided"]], ids=str)
def test_an_endless_rule_is_named_after_ctrl_c(question: list[str], tmp_path: Path) -> None:
    target = mine(tmp_path, "print('here', flush=True)\n        while True: pass")
    command = [sys.executable, "-m", "consensus_lab", "check", target, *question]
    environment = {"PYTHONPATH": str(REPO), "PATH": ""}
    with subprocess.Popen(command, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "here\n"
        process.send_signal(signal.SIGINT)
        output = process.stdout.read()
    assert process.returncode == 3
    assert output.startswith("not falsified within this budget, and not proved\n")
    assert re.search(r"searched: \d+ distinct states", output)
    assert "ended by: an interrupt: coordinator's rule count_vote raised KeyboardInterrupt on 'deliver p1 -> " in output
    assert re.search(rf"it was still running \({re.escape(str(tmp_path / 'mine.py'))}, line [45]\)", output)
    assert "   1. The coordinator receives Begin(T1) from a client" in output


def test_the_exit_codes_are_listed_once() -> None:
    lines = CliRunner().invoke(main, ["--help"]).output.partition("Exit codes:")[2].splitlines()
    assert [line.split()[0] for line in lines if line.strip()] == ["0", "1", "2", "3", "130", "141"]
