"""What follows a search that cannot finish, and what a verdict says if `--steps` has cut runs short."""

import re
import runpy
import shlex
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner, Result

from consensus_lab.check import Budget, Exploration, NotProved, Ruling, Verdict, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.engine.search import Progress, ProgressCallback
from consensus_lab.check.trials import ExhaustiveTrial
from consensus_lab.check.walks import judge_with_walks
from consensus_lab.cli import main
from consensus_lab.kernel import Cast
from consensus_lab.protocols import paxos
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, play
from tests.check.toys import Endless, counters, fine
from tests.conftest import REPO

CLIMBERS = """
from dataclasses import dataclass

from consensus_lab.kernel import Cast, Process, Start, invariant, message, upon


@message
class Climb:
    pass


@dataclass
class Climber(Process):
    height: int = 0

    @upon(Start)
    @upon(Climb)
    def climb(self, event, ctx):
        if self.height < 6:
            self.height += 1
            ctx.set_timer(Climb(), 1.0)


def cast(most: int = 24) -> Cast:
    @invariant("LOW", "the climbers stay low")
    def low(view):
        total = sum(climber.height for climber in view.processes.values())
        return "They are too high" if total > most else None

    return Cast("climbers", {name: Climber() for name in "abcde"}, invariants=(low,))
"""
"""It has thousands of states. The invariant fails after about 20 steps of any run, and never if `most` is 30."""
STEPS_TO_FAIL = 20


@pytest.fixture(autouse=True)
def climbers_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("climbers.py").write_text(CLIMBERS, encoding="utf-8")


def climbers(most: int = 24) -> Cast:
    cast: Cast = runpy.run_path("climbers.py")["cast"](most)
    return cast


def invoke(line: str) -> Result:
    return CliRunner().invoke(main, shlex.split(line))


def judged(exploration: Exploration, on_progress: ProgressCallback = None) -> Verdict:
    return judge_with_walks(exploration, Always(exploration.cast.invariants), on_progress)


@dataclass
class CountingClock:
    """Advances by a hundredth of a second at each look."""

    now: float = 0.0

    def __call__(self) -> float:
        self.now += 0.01
        return self.now


@pytest.mark.parametrize("limit", ["--states 300", "--memory 1", "--states 300 --partial-order"])
def test_a_walk_finds_what_lies_too_deep_for_the_search(limit: str) -> None:
    # With the usual time limit, a pause of a busy machine could end the walks.
    shown = invoke(f"check climbers.py {limit} --seconds 3600")
    assert shown.exit_code == 1
    assert shown.output.startswith("They are too high. This violates LOW")
    assert "a random walk found this run, after the search had ended at the limit of" in shown.output
    assert f"A run takes {STEPS_TO_FAIL} steps:" in shown.output


@pytest.mark.parametrize(
    ("options", "is_advised"),
    [("--states 300", True), ("--order walks", True), ("--states 300 --cast most=9 --order walks", False), ("", False)],
)
def test_a_walk_with_many_timeouts_says_how_to_get_a_shorter_run(options: str, is_advised: bool) -> None:
    shown = invoke(f"check climbers.py {options}")
    assert shown.exit_code == 1
    assert ("try a lower --timeouts" in shown.output) == is_advised


def test_a_sweep_and_a_readers_search_also_walk() -> None:
    assert invoke("sweep bounds climbers.py --states 300 --workers 1").exit_code == 1
    cast = climbers()
    outcome = ExhaustiveTrial(name="", cast=cast, bound={"states": 300}).outcome(cast, lambda progress: None)
    assert outcome.broken == "LOW"


def test_the_run_of_a_walk_ends_with_the_violation() -> None:
    """A broadcast leaves deliveries that have nothing to do with the violation."""
    verdict = judged(explore(paxos.cast(2, accept_quorum=1), timeouts=0, states=1_000))
    assert verdict.walks
    assert verdict.story
    violates = [bool(step.world.violations()) for step in verdict.story.trace]
    assert violates.index(True) == len(violates) - 1


@pytest.mark.parametrize("bound", [{"steps": STEPS_TO_FAIL - 1}, {"timeouts": STEPS_TO_FAIL - 1}])
def test_the_walks_stay_within_the_bound(bound: dict[str, Any]) -> None:
    verdict = judged(explore(climbers(), states=300, **bound))
    assert verdict.ruling is Ruling.UNDECIDED
    assert "random walks found no violation" in verdict.walks


def test_walks_that_find_nothing_prove_nothing_and_the_advice_leads_to_a_proof(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.check.engine.memory.machine_memory", lambda: None)
    shown = invoke("check climbers.py --timeouts 6 --states 120")
    assert shown.exit_code == 3
    assert shown.output.startswith("not falsified within this budget, and not proved\n")
    assert "ended by: the limit of 120 states" in shown.output
    assert "'Make a search smaller'" in shown.output
    (advised,) = re.findall(r"consensus-lab (check .*)", shown.output)
    assert advised == "check climbers.py --timeouts 6 --states 600"
    assert invoke(advised).exit_code == 0


def test_the_walks_get_their_turn_before_the_time_is_up() -> None:
    clock = CountingClock()
    endless = counters(Endless, claims=(fine,))
    verdict = judged(replace(explore(endless), budget=Budget(states=None, seconds=2, clock=clock)))
    assert verdict.stopped == "the limit of 2 seconds"
    assert "found no violation" in verdict.walks
    assert 2 <= clock.now < 2.2


def test_the_walks_do_not_use_up_a_long_time_limit() -> None:
    clock = CountingClock()
    endless = counters(Endless, claims=(fine,))
    judged(replace(explore(endless), budget=Budget(states=None, seconds=60, memory=1, clock=clock)))
    assert clock.now < 60 / 3


def test_ctrl_c_ends_the_walks_and_keeps_the_verdict_of_the_search() -> None:
    def interrupt_walks(progress: Progress) -> None:
        if progress.walks:
            raise KeyboardInterrupt

    verdict = judged(explore(climbers(most=30), states=300), interrupt_walks)
    assert (verdict.ruling, verdict.stopped) == (Ruling.UNDECIDED, "the limit of 300 states")
    assert verdict.walks == "the random walks were interrupted"


def test_no_walk_follows_ctrl_c() -> None:
    def interrupt_search(progress: Progress) -> None:
        if not progress.walks:
            raise KeyboardInterrupt

    verdict = judged(explore(climbers()), interrupt_search)
    assert (verdict.ruling, verdict.walks) == (Ruling.UNDECIDED, "")


def test_explore_does_not_walk_but_names_the_argument_to_raise(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.check.engine.memory.machine_memory", lambda: None)
    with pytest.raises(NotProved, match=r"call explore with states=1_500\.\n.*walking\(\)"):
        explore(climbers(), states=300).always()


@pytest.mark.parametrize(("name", "higher"), [("states", 50), ("seconds", 50), ("memory", 2_000_000)])
def test_the_advice_names_the_limit_that_was_reached(name: str, higher: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.check.engine.memory.machine_memory", lambda: None)
    budget = Budget(states=10, seconds=10, memory=1_000_000)
    figures = {"states": 0, "seconds": 0, "memory": 0, name: 10**12}
    assert budget.higher_limit(budget.spent(**figures)) == (name, higher)


@pytest.mark.parametrize("way", ["--engine python", "--engine numpy", "--symmetry", "--partial-order"])
def test_the_first_line_says_that_longer_runs_were_not_searched(way: str) -> None:
    shown = invoke(f"check climbers.py --steps 3 {way}")
    assert shown.exit_code == 0
    assert shown.output.startswith("proved within this bound; runs of more than 3 steps were not searched\n")

    no_run_is_that_long = invoke(f"check climbers.py --steps 3 --timeouts 2 {way}")
    assert no_run_is_that_long.output.startswith("proved within this bound\n")


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_manuals_coin_lands_once_and_on_either_side(folder: str) -> None:
    page = (REPO / "site" / folder / "kernel.md").read_text("utf-8")
    (example,) = (code for code in re.findall(r"```python\n(.*?)```", page, re.DOTALL) if "class Coin" in code)
    Path("coin.py").write_text(example, encoding="utf-8")
    assert invoke("lint coin.py").exit_code == 0
    cast = Cast("coin", {"n1": runpy.run_path("coin.py")["Tosser"]()})

    def sides(view: Any) -> list[int]:
        return [decision.value for decision in view.decisions]

    explore(cast).always(lambda view: len(sides(view)) <= 1)
    explore(cast).sometimes(lambda view: sides(view) == [0])
    explore(cast).sometimes(lambda view: sides(view) == [1])
    assert {tuple(sides(play(World.of(cast), Seeded(seed))[-1].world)) for seed in range(10)} == {(0,), (1,)}


def test_the_refusal_of_random_names_a_section_of_the_manual() -> None:
    tossing = CLIMBERS.replace("self.height += 1", "self.height += random.choice([0, 1])")
    Path("tossing.py").write_text(f"import random\n{tossing}", encoding="utf-8")
    refused = invoke("check tossing.py")
    assert refused.exit_code == 2
    assert "'Tossing a coin'" in refused.stderr
    assert "\n## Tossing a coin\n" in (REPO / "site" / "pages" / "kernel.md").read_text("utf-8")
