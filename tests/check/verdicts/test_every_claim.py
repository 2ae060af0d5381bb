"""Each command can refute each claim that it lists. A claim without a row in `refuters` fails the first test.

The fuzzer finds a run. The simulator repeats it, and each engine of the checker begins a few steps before its end: so
no search is large, and the engine must still see for itself what the claim reads.
"""

import importlib
import pkgutil
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache

import pytest

from consensus_lab import protocols as shipped_protocols
from consensus_lab.check import Exploration, Falsified, explore
from consensus_lab.check.fuzz import Campaign, Failure, menu_of
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.kernel import Invariant
from consensus_lab.kernel.trace import header_for, read
from consensus_lab.net.on_tcp.cluster import Aftermath
from consensus_lab.plugins.catalogue import protocol, protocols
from consensus_lab.protocols.copies.invariants import each_is_answered, fitting
from consensus_lab.protocols.transactions.invariants import released
from consensus_lab.scenarios.progress import open_goals
from consensus_lab.scenarios.replay import replay
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Crash, Drop, Duplicate, Recover, Reset, Submit, World, WorldTrace
from consensus_lab.sim.pickers import Seeded
from consensus_lab.zookeeper.teaching.simulation import invariants as claims_of_recipes
from tests.check.verdicts.refuters import REFUTERS, Refuter

BY_NAME = {str(refuter): refuter for refuter in REFUTERS}
FAULTS = {"crashes": Crash, "losses": Drop, "duplicates": Duplicate, "resets": Reset}
LAST = 2
"""Steps that a search must find by itself."""
FIRST_SEEDS = {
    "raft-ElectionSafety": 169,
    "raft-LeaderCompleteness": 35,
    "raft-FreshReads": 14,
    "replicated-commit-ATOMIC": 77,
    "replicated-commit-AGREEMENT": 9,
    "replicated-commit-LINEARIZABLE": 33,
}
"""Few seeds refute these claims, so the fuzzer begins with one that does. An outdated entry only costs time."""
ENGINES: dict[str, Callable[..., Exploration]] = {
    "python": lambda cast, **bound: explore(cast, engine="python", **bound),
    "numpy": lambda cast, **bound: explore(cast, engine="numpy", workers=2, **bound),
    "depth first": lambda cast, **bound: explore(cast, **bound).depth_first(),
    "walks": lambda cast, **bound: explore(cast, **bound).walking(walks=200),
}


def defined_claims() -> Iterator[Invariant]:
    found = pkgutil.walk_packages(shipped_protocols.__path__, f"{shipped_protocols.__name__}.")
    # Wrong variants and exercises have claims of their own, which no command lists.
    with_own_claims = re.compile(r"\.teaching\.(wrong_variants|invariants|exercises)")
    names = [each.name for each in found if not with_own_claims.search(each.name)]
    for module in (claims_of_recipes, *map(importlib.import_module, names)):
        yield from (value for value in vars(module).values() if isinstance(value, Invariant))


def test_every_claim_has_a_refuter() -> None:
    casts = [refuter.cast for refuter in REFUTERS]
    of_edits = {fitting, each_is_answered, released}  # no command lists them; test_edit_verdict.py refutes them
    reworded = set(claims_of_recipes.ALONE_BY_MODULE.values())  # tests/course/steps/test_recipe_replays.py refutes them
    assert set(defined_claims()) - of_edits - reworded == {
        claim for cast in casts for claim in (*cast.invariants, *cast.eventually)
    }, "list a cast that breaks it under REFUTERS, in the protocol's teaching/wrong_variants.py"
    usual = {name: protocol(name).cast() for name in protocols()}
    listed = {f"{name}-{claim.name}" for name, cast in usual.items() for claim in (*cast.invariants, *cast.eventually)}
    assert listed <= BY_NAME.keys()


@cache
def fuzzed(name: str) -> Failure:
    cast = BY_NAME[name].cast
    menu = [kind for kind in menu_of(cast) if kind in ("crash", "loss", "duplication", "reset", "slow-node")]
    first = FIRST_SEEDS.get(name, 1)
    failure = Campaign(cast, menu, steps=120).run([*range(first, 200), *range(1, first)])
    assert failure is not None
    return failure


@cache
def trace_of(name: str) -> WorldTrace:
    world, steps = World.of(BY_NAME[name].cast), []
    for pick in fuzzed(name).trail:
        steps.append(world.step(*pick))
        world = steps[-1].world
    return WorldTrace(steps)


def end_of(refuter: Refuter) -> World:
    trace = trace_of(str(refuter))
    return trace[-1].world if trace else World.of(refuter.cast)


def each(refuters: list[Refuter]) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("refuter", refuters, ids=str)


ALWAYS = [refuter for refuter in REFUTERS if refuter.cast.invariants]


@pytest.mark.long
@each(REFUTERS)
def test_fuzz_refutes_it(refuter: Refuter) -> None:
    error = fuzzed(str(refuter)).error
    assert isinstance(error, InvariantViolated)
    assert error.violation.invariant.name == refuter.claim
    assert "the check itself failed" not in error.violation.witness
    assert open_goals(end_of(refuter)) == refuter.cast.eventually


@pytest.mark.long
@each(ALWAYS)
def test_run_and_replay_refute_it(refuter: Refuter) -> None:
    cast, trace = refuter.cast, trace_of(str(refuter))
    stage = Stage(cast, Seeded(1))
    for step in trace:
        stage.take(step.choice)
    assert [violation.invariant.name for _, violation in stage.violations] == [refuter.claim]
    replayed = replay(read(trace.text(header_for(cast), {})), cast)
    assert not replayed.diverged
    assert {violation.invariant.name for violation in replayed.violations()} == {refuter.claim}


@pytest.mark.long
@each(ALWAYS)
def test_a_stopped_cluster_refutes_it_or_does_not_judge_it(refuter: Refuter) -> None:
    end = end_of(refuter)
    left = Aftermath(end.cast, tuple(end.decisions), {address: end.journal(address) for address in end.machines})
    assert left.violations() or left.unseen(*end.cast.invariants)


@pytest.mark.soak(
    in_ci=[
        "ping-ONCE",
        "copies-LATEST",
        "clocks-CLOCK",
        "transactions-WHOLE",
        "two-phase-commit-AC2",
        "two-phase-commit-AC4",
        "three-phase-commit-NONBLOCKING",
        "voting-Agreement",
        "paxos-P2b",
        "paxos-Memory",
        "multi-paxos-Linearizable",
        "election-OBSERVERS",
        "zab-Durable",
        "raft-LogMatching",
        "replicated-commit-MONEY",
        "replicated-log-InOrder",
        "atomic-commit-UNANIMOUS",
        "zookeeper-FENCED",
    ],
    covering="each protocol, and claims about memory, disks, faults, decisions and their order",
)
@each(ALWAYS)
def test_every_engine_of_check_refutes_it(refuter: Refuter) -> None:
    trace = list(trace_of(str(refuter)))
    bound = {name: sum(isinstance(step.choice, kind) for step in trace[-LAST:]) for name, kind in FAULTS.items()}
    bound["crashes"] |= any(isinstance(step.choice, Recover) for step in trace[-LAST:])
    cast, last_step = refuter.cast, trace and trace[-1].choice  # some casts violate their claim at the start
    if isinstance(last_step, Submit) and (asked := (last_step.to, last_step.request)) not in cast.requests:
        cast = replace(cast, requests=(*cast.requests, asked))  # the fuzzer has made it up, and a search makes none
    for name, engine in ENGINES.items():
        last, limit = (1, {}) if name == "depth first" else (LAST, {"steps": LAST})  # it cannot be kept within steps
        with pytest.raises(Falsified, match=f"This violates {refuter.claim} "):
            engine(cast, copies=7, states=2_000, **bound, **limit).after(trace[:-last]).always()


@pytest.mark.long
@each([refuter for refuter in ALWAYS if refuter.bound is not None])
def test_the_reductions_of_check_refute_it(refuter: Refuter) -> None:
    """They begin with the first step, which is too far away for the rows without a bound."""
    whole = explore(refuter.cast, states=3_000, **refuter.bound)
    reduced = [whole.symmetric()]
    with suppress(ValueError):  # it goes with neither FIFO links nor faults of messages
        reduced.append(whole.partially_ordered())
    for exploration in reduced:
        with pytest.raises(Falsified, match=f"This violates {refuter.claim} "):
            exploration.always()
