"""Every command works on small protocols of other shapes than those of the course.

Each file of the folder `shapes` is right as it stands, and has a class `Wrong` with a mistake.
"""

import json
import re
import shlex
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.tui.opening import open_session
from tests.tui.screens import do, on_screen, running, screen_text

FOLDER = Path(__file__).parent / "shapes"
SHAPES = sorted(path.name for path in FOLDER.glob("*.py"))
WITH_CLAIMS = [shape for shape in SHAPES if shape != "no_invariants.py"]
NEVER_DECIDE = ("idle.py", "token_ring.py")
WRONG_ONLY_IN_RARE_RUNS = ("one_node.py", "writes_at_start.py")
SERVICE = "counter_service.py"
UNUSUAL = ["chinese_names.py", SERVICE, "idle.py", "heartbeats.py"]
REFUTED = r"This violates CLAIM \(|rule repeat raised IndexError"


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(FOLDER, tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__"))
    monkeypatch.chdir(tmp_path)


def said(command: str, code: int = 0) -> str:
    """The output of a command that must exit with this code, and without a traceback."""
    result = CliRunner().invoke(main, shlex.split(command), catch_exceptions=False)
    assert result.exit_code == code, result.output
    return result.output


def changed(shape: str, old: str, new: str) -> str:
    """A copy of a shape with one change."""
    text = Path(shape).read_text(encoding="utf-8")
    assert old in text
    Path("changed.py").write_text(text.replace(old, new), encoding="utf-8")
    return "changed.py"


def trace_in(output: str) -> str:
    return re.findall(r"consensus-lab play (\S+)", output)[-1]


def result_in(output: str) -> list[str]:
    """The decisions, the claims and the cost: the last paragraphs of `run` and `replay`."""
    return [line for line in output.splitlines() if line.startswith("  ")]


# -- run and replay ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("shape", SHAPES)
def test_a_run_replays_from_its_trace_and_its_json(shape: str) -> None:
    ran = said(f"run {shape} -q --trace run.trace --json run.json")
    assert ("✓ CLAIM" in ran) == (shape in WITH_CLAIMS)
    assert ("take_ticket() -> 2" if shape == SERVICE else " decided ") in ran or shape in NEVER_DECIDE
    assert " decided " not in ran or shape not in NEVER_DECIDE
    for file in ("run.trace", "run.json"):
        assert result_in(said(f"replay {file} -q")) == result_in(ran)


@pytest.mark.parametrize("shape", [shape for shape in SHAPES if shape not in WRONG_ONLY_IN_RARE_RUNS])
def test_a_run_shows_the_mistake(shape: str) -> None:
    assert re.search(REFUTED, said(f"run {shape}:Wrong -q", 1))


@pytest.mark.long
@pytest.mark.parametrize("shape", [shape for shape in SHAPES if shape not in WRONG_ONLY_IN_RARE_RUNS + NEVER_DECIDE])
def test_its_rounds_are_drawn_and_show_the_mistake(shape: str) -> None:
    assert re.search(rf"✗ .*{REFUTED}", said(f"run {shape}:Wrong --rounds", 1))


def test_a_claim_that_is_false_from_the_start_is_in_the_json() -> None:
    said("run decides_at_start.py:Wrong -q --json run.json", 1)
    assert json.loads(Path("run.json").read_text("utf-8"))["violations"]


def test_a_sweep_of_bounds_refuses_a_cast_without_invariants() -> None:
    assert "there is nothing to check" in said("sweep bounds no_invariants.py --crashes 0-1", 2)


def test_a_claim_that_is_false_from_the_start_is_violated_before_the_first_step() -> None:
    ran = said("run decides_at_start.py:Wrong", 1)
    assert "✗ two values were decided. This violates CLAIM" in ran
    assert "violated before the first step: two values were decided" in ran


@pytest.mark.parametrize(
    ("shape", "cost"),
    [
        ("greeters.py", "2 messages, 0 forced writes"),
        ("writes_at_start.py", "2 messages, 2 forced writes"),
        ("client_nodes.py", "4 messages, 1 forced write"),
        ("countdown.py", "0 messages, 0 forced writes"),
    ],
)
def test_what_nodes_do_at_the_start_is_part_of_the_cost(shape: str, cost: str) -> None:
    assert cost in said(f"run {shape} -q")


def test_a_record_that_is_only_appended_at_the_start_is_no_forced_write() -> None:
    shape = changed("writes_at_start.py", "ctx.force(Born())", "ctx.append(Born()); ctx.force(Born())")
    assert "2 forced writes" in said(f"run {shape} -q")


@pytest.mark.parametrize(("shape", "is_cut"), [("token_ring.py", True), ("heartbeats.py", True), ("idle.py", False)])
def test_a_run_that_is_cut_short_says_so(shape: str, is_cut: bool) -> None:
    assert ("It has not ended after 200 steps" in said(f"run {shape}")) == is_cut


@pytest.mark.long
@pytest.mark.parametrize(
    ("shape", "decision"),
    [
        ("greeters.py", "b +decided 2"),
        ("decides_at_start.py", "a +decided 42"),
        ("chinese_names.py", "甲 +decided '茶'"),
    ],
)
def test_real_processes_decide_the_same(shape: str, decision: str) -> None:
    ran = said(f"run {shape} --on tcp")
    assert re.search(decision, ran)
    assert "✓ CLAIM" in ran


# -- check, fuzz and sweep --------------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("engine", ["python", "numpy"])
@pytest.mark.parametrize("shape", WITH_CLAIMS)
def test_check_proves_the_right_one_and_refutes_the_wrong_one(shape: str, engine: str) -> None:
    if engine == "numpy":
        pytest.importorskip("numpy")
    options = f"--crashes {0 if shape == 'long_chain.py' else 1} --engine {engine} --workers 1"
    assert said(f"check {shape} {options}").startswith("proved")
    found = said(f"check {shape}:Wrong {options}", 1)
    assert re.search(REFUTED, found.splitlines()[0])
    assert re.search("✗ .*This violates CLAIM", said(f"replay {trace_in(found)}", 1))


@pytest.mark.parametrize("shape", SHAPES)
def test_check_proves_that_those_decide_that_do(shape: str) -> None:
    if shape in NEVER_DECIDE:
        assert "decides in a run without faults" in said(f"check {shape} --eventually decided", 2)
    else:
        assert said(f"check {shape} --eventually decided").startswith("proved")


def test_a_lost_first_message_leaves_a_node_undecided_for_ever() -> None:
    assert "is undecided" in said("check greeters.py --eventually decided --losses 1", 1)


def test_the_goal_names_the_nodes_that_it_is_about() -> None:
    assert "(of c1, c2, every node that is up has decided)" in said("check client_nodes.py --eventually decided")
    assert "(every node that is up has decided)" in said("check greeters.py --eventually decided")


@pytest.mark.soak(in_ci=UNUSUAL, covering="Chinese names, a service, an empty run and an endless one")
@pytest.mark.parametrize("shape", SHAPES)
def test_fuzz_passes_the_right_one_and_refutes_the_wrong_one(shape: str) -> None:
    assert said(f"fuzz {shape} --seeds 30", 3 if shape in NEVER_DECIDE else 0).startswith("30 seeds survived")
    found = said(f"fuzz {shape}:Wrong --seeds 100 --shortest", 1)
    assert len(re.findall(REFUTED, found)) == 2, "by a seed, and by the search"
    assert not re.search(r"\b1 choices|\b0 seeds survived", found)
    again = said(f"fuzz {shape}:Wrong " + re.findall("To repeat only this seed, add (.*)", found)[0], 1)
    assert again.splitlines()[0] == found.splitlines()[0]
    if shape in WITH_CLAIMS:
        assert re.search("✗ .*This violates CLAIM", said(f"replay {trace_in(again)}", 1))


def test_fuzz_finds_a_mistake_that_needs_a_first_message_twice() -> None:
    shape = changed(
        "greeters.py", "len({decision.value for decision in view.decisions}) > 1", "len(view.decisions) > 2"
    )
    found = said(f"fuzz {shape} --faults duplication", 1)
    assert "duplicate " in said(f"replay {trace_in(found)}", 1)


def test_fuzz_says_that_a_cast_without_claims_can_hardly_fail() -> None:
    told = said("fuzz no_invariants.py --seeds 30")
    assert "always:   nothing is checked" in told
    assert "weak:     the cast has no claims" in told


def test_fuzz_proves_no_invariant_after_a_claim_about_the_end_has_failed() -> None:
    shape = changed("client_nodes.py", "ctx.set_timer(acquire, 0.5, 1.0)", "")
    found = said(f"fuzz {shape} --faults loss --shortest", 1)
    assert "This violates ANSWERED" in found.splitlines()[0]
    assert "proved" not in found


@pytest.mark.soak(in_ci=UNUSUAL, covering="Chinese names, a service, an empty run and an endless one")
@pytest.mark.parametrize("shape", WITH_CLAIMS)
def test_a_sweep_agrees_with_fuzz_and_check(shape: str) -> None:
    assert "5 survived" in said(f"sweep seeds {shape} --seeds 5 --workers 1")
    is_idle = shape in ("idle.py", "decides_at_start.py")
    assert ("no rule ran" if is_idle else "1 proved") in said(f"sweep bounds {shape} --workers 1", 3 * is_idle)
    assert re.search(REFUTED, said(f"sweep bounds {shape}:Wrong --crashes 1 --workers 1", 1))


# -- the other commands -----------------------------------------------------------------------------------------------


@pytest.mark.soak(in_ci=UNUSUAL, covering="Chinese names, a service, an empty run and an endless one")
@pytest.mark.parametrize("shape", SHAPES)
def test_lint_runs_every_class_and_finds_nothing(shape: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.check.lint.targets.trial_elsewhere", lambda *_: [])  # four interpreters each
    assert said(f"lint {shape}") == "nothing found\n"


@pytest.mark.long
def test_lint_runs_a_cast_that_takes_no_class() -> None:
    shape = changed("greeters.py", "node: type[Greeter] | None = None", "node=None")
    Path(shape).write_text(Path(shape).read_text().replace("max(self.number, offer.number)", "hash(self.other)"))
    told = said(f"lint {shape}", 1)
    assert re.findall(r"(\w+) was read, but not run", told) == ["Wrong"]


def test_linearizable_takes_history_and_model_from_the_service() -> None:
    assert "take_ticket() -> 1, take_ticket() -> 2" in said(f"linearizable {SERVICE}")
    assert "├─ take_ticket() -> 1 ─" in said(f"linearizable {SERVICE}:Wrong", 1)


@pytest.mark.parametrize("command", ["run", "check"])
def test_the_contradiction_of_a_service_is_drawn(command: str) -> None:
    assert "├─ take_ticket() -> 1 ─" in said(f"{command} {SERVICE}:Wrong", 1)


@pytest.mark.long
def test_contrast_crashes_the_server_of_a_service_and_calls_its_client_blocked() -> None:
    row = said(f"contrast lost-before-anyone-heard {SERVICE}").splitlines()[-1]
    assert row.split()[:4] == [SERVICE, "nobody", "c1", "s1"]


@pytest.mark.long
def test_contrast_takes_no_marked_client_for_the_leader() -> None:
    shape = changed("client_nodes.py", "eventually=(answered,)", 'clients=("c1", "c2")')
    Path("crash.txt").write_text("ask the leader\ncrash the leader\n")
    assert " server " in said(f"contrast crash.txt {shape}").splitlines()[-1]


@pytest.mark.long
def test_lint_runs_no_class_in_the_cast_of_a_file_that_is_only_imported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.check.lint.targets.trial_elsewhere", lambda *_: [])
    Path("mine.py").write_text(
        "from dataclasses import dataclass\nfrom client_nodes import Cast, Server\n"
        "@dataclass(kw_only=True)\nclass Named(Server):\n    name: str\n"
        "def cast():\n    return Cast('mine', {'s1': Named(name='one')})\n"
    )
    assert said("lint mine.py") == "nothing found\n"


@pytest.mark.parametrize("shape", [shape for shape in SHAPES if shape != SERVICE])
def test_linearizable_says_that_it_knows_no_calls(shape: str) -> None:
    assert "has no calls of clients" in said(f"linearizable {shape}", 2)


@pytest.mark.long
def test_contrast_has_a_row_or_a_reason_for_every_shape_in_every_script() -> None:
    shapes = [shape for shape in SHAPES if shape != "token_ring.py"]
    for table in said(f"contrast {' '.join(shapes)}").split("\n\n"):
        assert [shape for shape in shapes if not re.search(rf"^{shape} |: with {shape} ", table, re.MULTILINE)] == []


@pytest.mark.parametrize(
    ("shape", "row"),
    [
        ("client_nodes.py", "c1, c2 – – – 4 2 1"),
        ("decides_at_start.py", "a, b – – – 0 0 0"),
        ("writes_at_start.py", "a, b – – – 2 1 2"),
    ],
)
def test_contrast_counts_the_start_and_calls_no_node_blocked_that_never_decides(shape: str, row: str) -> None:
    assert said(f"contrast nothing-fails {shape}").splitlines()[-1].split() == [shape, *row.split()]


@pytest.mark.soak(
    in_ci=["alarm_clock.py", "chinese_names.py"],
    covering="one node with timers, and several with messages and wide names",
)
@pytest.mark.parametrize("shape", SHAPES)
@on_screen
async def test_the_screen_steps_forward_and_back_and_crashes_a_node(shape: str) -> None:
    session = open_session(shape)
    node = session.world.cast.addresses[0]
    async with running(session, (80, 24)) as (app, pilot):
        first = session.world
        await do(app, pilot, "forward", "forward")
        assert session.cursor == min(2, len(session.steps))
        await do(app, pilot, "model('back')", "model('back')")
        assert session.world is first
        await do(app, pilot, "model('crash')")
        assert not session.world.machines[node].up
        assert node in screen_text(app)
        assert not session.violations


# -- mistakes in a cast -----------------------------------------------------------------------------------------------

COMMANDS = ("run", "replay", "check", "fuzz", "contrast nothing-fails")


@pytest.mark.parametrize("command", [*COMMANDS, "lint", "sweep seeds", "sweep bounds"])
@pytest.mark.parametrize(
    ("old", "new", "why"),
    [
        ('("only", Put("y"))', '("olny", Put("y"))', "a request goes to 'olny', but the nodes are only"),
        ("requests=requests", "requests=requests[0]", "each request must be a pair of a node and a message"),
        ("(node or Register)()", "Register", "the node only must be an instance of a Process class"),
        ('{"only":', "{1:", "a node cannot be called 1"),
        ("invariants=(same,)", "invariants=(same)", "invariants must be a tuple of functions with @invariant"),
        ("invariants=(same,)", "eventually=(same.check,)", "eventually must be a tuple"),
    ],
)
def test_a_mistake_in_the_cast_is_a_sentence(command: str, old: str, new: str, why: str) -> None:
    assert why in said(f"{command} {changed('one_node.py', old, new)}", 2)


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize(("old", "rule"), [("Offer(self.number)", "greet"), ("max(self.number, offer.number)", "hear")])
def test_a_rule_that_raises_is_a_sentence(command: str, old: str, rule: str) -> None:
    assert f"rule {rule} raised ZeroDivisionError" in said(f"{command} {changed('greeters.py', old, '1 / 0')}", 1)
