"""The invariants of each subject agree with a judge that remembers the whole run."""

import ast
from dataclasses import replace
from pathlib import Path

import pytest

from consensus_lab.check.wrong_variants.searching import played
from consensus_lab.plugins.catalogue import make_cast, protocols
from consensus_lab.protocols.ping.teaching.wrong_variants import FailsOnSilence
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import World
from consensus_lab.sim.failures import Failures
from consensus_lab.zookeeper.client import enter
from tests.protocols.oracle import judges
from tests.protocols.oracle.runs import SUBJECTS, disagreements, random_run


async def takes_no_lock(zk):
    await enter("/lock")
    await zk.exists("/lock")


SILENCE = "submit caller Book\ndeliver caller -> server Request\nsync server\nfire caller AnswerOverdue"

# For each main invariant, a run with its harm: the seed of a random run, the name of a story, or a faulty program
# with a script.
HARMFUL_RUNS = {
    "ping": {"SUCCESS": 1, "FAILURE": ({"caller": FailsOnSilence}, SILENCE), "ONCE": "booked-twice"},
    "copies": {"LATEST": 7},
    "clocks": {"ORDER": "on-arrival"},
    "transactions": {"WHOLE": 2, "NO-DIRTY-READ": "read-uncommitted", "NO-LOST-UPDATE": "lost-update"},
    "two-phase-commit": {"AC1": 9, "AC2": 1, "AC3": "commits-at-the-first-yes"},
    "voting": {"Agreement": 1},
    "paxos": {"Agreement": "lost-disk", "Learned": "vote-forgotten", "P1a": 71, "Memory": 2},
    "multi-paxos": {
        "Agreement": "old-vote-applied",
        "Chosen": "old-vote-applied",
        "Promise": 71,
        "Memory": 1,
        "Linearizable": 21,
    },
    "raft": {"ElectionSafety": "vote-forgotten", "LeaderCompleteness": 11, "StateMachineSafety": 11},
    "election": {"HIGHEST": "largest-id-wins"},
    "zab": {"Leadership2": 3, "Integrity": 3, "Durable": 10},
    "replicated-commit": {"ATOMIC": "timeout-beside-log", "MONEY": "votes-too-soon", "AGREEMENT": 10},
    "zookeeper": {"ALONE": ({"recipe": takes_no_lock}, "run"), "FENCED": 14},
}


def judged(subject, start, steps):
    failures = Failures().up_to(start, steps, len(steps))
    return disagreements(SUBJECTS[subject].judge, start, steps, failures)


@pytest.mark.parametrize("subject", SUBJECTS)
def test_the_invariants_report_each_harm_of_a_random_run_and_no_other(subject, first_seed, amount):
    for seed in range(first_seed, first_seed + amount(8, soak=400)):
        assert judged(subject, *random_run(subject, seed)) == [], f"random_run({subject!r}, {seed})"


RARE_RUNS = {
    "a commit is lost in a crash before anybody hears of it": ("raft", 1311),
    "a leader crashes before it has announced itself": ("raft", 1439),
    "its term then gets another leader": ("raft", 1383),
    "a leader steps down before it has announced itself": ("raft", 5347),
    "two commits have the same zxid": ("zab", 20345),
}


@pytest.mark.parametrize(("subject", "seed"), RARE_RUNS.values(), ids=RARE_RUNS)
def test_they_agree_on_a_rare_run(subject, seed):
    assert judged(subject, *random_run(subject, seed)) == []


def test_every_subject_has_a_judge():
    assert {subject.split()[0] for subject in SUBJECTS} == set(protocols())


def test_the_judges_import_nothing_of_ours():
    tree = ast.parse(Path(judges.__file__).read_text("utf-8"))
    imports = [ast.unparse(node) for node in ast.walk(tree) if isinstance(node, ast.Import | ast.ImportFrom)]
    assert imports == ["from collections import Counter, defaultdict"]


def test_every_main_invariant_has_a_harmful_run():
    judged_by = {SUBJECTS[subject].judge: set(runs) for subject, runs in HARMFUL_RUNS.items()}
    for subject in SUBJECTS.values():
        assert judged_by[subject.judge] == set(subject.judge.MAIN)


@pytest.mark.parametrize(
    ("subject", "name"), [(subject, name) for subject, runs in HARMFUL_RUNS.items() for name in runs]
)
def test_the_judge_objects_if_a_main_invariant_is_switched_off(subject, name):
    cast, steps = harmful_run(subject, HARMFUL_RUNS[subject][name])
    assert judged(subject, *replayed(cast, steps)) == []

    invariants = [replace(each, check=lambda view: None) if each.name == name else each for each in cast.invariants]
    (objection,) = judged(subject, *replayed(replace(cast, invariants=tuple(invariants)), steps))
    assert objection.startswith(f"{name} has missed the harm")


def harmful_run(subject, source):
    if isinstance(source, int):
        start, steps = random_run(subject, source)
        return start.cast, steps
    if isinstance(source, tuple):
        faulty_program, script = source
        cast = make_cast(subject, (), faulty_program)
        return cast, list(played(cast, script))
    run = load_scenario(f"{subject}/{source}").perform()
    # A story may watch only the invariant that it is about.
    every_invariant = {each.name: each for each in (*make_cast(subject, ()).invariants, *run.start.cast.invariants)}
    return replace(run.start.cast, invariants=tuple(every_invariant.values())), list(run.trace)


def replayed(cast, steps):
    start = world = World.of(cast)
    again = []
    for step in steps:
        again.append(world.step(step.choice, step.world.now))
        world = again[-1].world
    return start, again
