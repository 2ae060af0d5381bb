"""Searches every schedule from a state of a figure on, and says exactly what was judged."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from consensus_lab.check import Ruling, Verdict, explore
from consensus_lab.check.claims import Always
from consensus_lab.kernel import Cast, Invariant, Links
from consensus_lab.language.sentences import in_clauses, tr, translated
from consensus_lab.scenarios.catalogue import protocol
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.faults import Resume
from consensus_lab.sim.moves import Submit

MOST_STATES = 100_000
LONGEST_SEARCH = 10.0  # seconds
MOST = 3
"""Of each kind of fault that the panel offers."""


class Finding(NamedTuple):
    """The result, what it rests on, and the run that breaks a claim, with the cast that makes this claim."""

    ruling: str
    headline: str
    details: Sequence[str] = ()
    states: int = 0
    counterexample: tuple[Cast, Sequence[WorldStep]] | None = None
    given: int = 0  # the steps of the counterexample that were taken before the search


def usual_bound(performance: Performance) -> list[dict[str, Any]]:
    """The kinds of faults that a search of this story may add. It begins with those that the story itself has."""
    cast = performance.scenario.cast
    had = Counter(step.choice.verb for step in performance.trace)
    commits = "commit" in cast.protocol  # nothing goes wrong in these without a fault, and they are small
    kinds = [("crashes", tr("crashed nodes"), had["crash"] or commits)]
    if cast.links is Links.FIFO:
        kinds.append(("resets", tr("broken connections"), had["reset"]))
    else:
        kinds.append(("losses", tr("lost messages"), had["drop"]))
    kinds.append(("cuts", tr("cut links"), had["cut"] + had["partition"]))
    kinds = [(name, words, min(int(count), 1)) for name, words, count in kinds]
    timeouts = tr("expired timers or sessions") if cast.protocol == "zookeeper" else tr("expired timers")
    most = MOST if cast.protocol in ("copies", "election", "zab") else 1  # in these each node needs a timer of its own
    kinds.append(("timeouts", timeouts, min(int(had["fire"] or commits), most)))
    return [{"name": name, "words": words, "count": count, "most": MOST} for name, words, count in kinds]


def search(
    performance: Performance,
    start: World,
    steps: Sequence[WorldStep],
    bound: Mapping[str, Any],
    tell: Callable[[dict[str, Any]], None],
) -> Finding:
    """Search all runs that begin with these steps, and have at most so many further faults."""
    claims = _claims(start.cast)
    if not claims:
        return Finding(Ruling.NOT_JUDGED.value, _nothing_claimed(start.cast))
    world = steps[-1].world if steps else start
    notes = [] if start.cast.invariants else [tr("These nodes do not promise this; the search asks it all the same.")]
    if steps and world.violations(claims):
        notes.append(tr("A claim is violated here already, so the search began at the start of the run."))
        world, steps = start, []
    limits = {"states": MOST_STATES, "seconds": LONGEST_SEARCH, **bound}
    if world.network.cuts:  # a search knows of cut links only if it may cut one
        limits["cuts"] = limits.get("cuts") or 1
        notes.append(tr("The links that are cut may be repaired at any moment."))
    steps = list(steps)
    for address, machine in world.machines.items():
        if machine.paused:  # in a search a node may wait for any time, which is all that a pause does
            steps.append((steps[-1].world if steps else start).step(Resume(address)))
    cast = replace(start.cast, invariants=claims, requests=_requests(performance))
    searched = explore(cast, **limits).after(steps)
    verdict = searched.judge(Always(claims), lambda done: tell({"states": done.distinct, "depth": done.depth}))
    finding = _finding(verdict, performance, notes, from_start=not steps)
    if verdict.ruling is Ruling.FALSIFIED and verdict.story and verdict.story.starts:
        trace = verdict.story.trace
        broken = trace[-1].world.violations(claims) if trace else ()
        headline = broken[0].in_words if broken else finding.headline  # without one, a rule has raised
        return finding._replace(
            headline=headline, counterexample=(start.cast.claiming(*claims), trace), given=len(steps)
        )
    return finding


def _claims(cast: Cast) -> tuple[Invariant, ...]:
    """Those of the cast, or else those of its protocol. ZooKeeper's are all about recipes, and cannot fail without."""
    if cast.protocol == "zookeeper":
        able = cast.invariants if cast.parameters.get("recipe") else ()
        return tuple(claim for claim in able if claim.name != "FENCED" or "store" in cast.processes)
    return cast.invariants or tuple(getattr(protocol(cast.protocol), "INVARIANTS", ()))


def _nothing_claimed(cast: Cast) -> str:
    if cast.protocol == "zookeeper":
        return tr("Nothing was checked: the claims are about recipes such as a lock, and no client here runs one.")
    return tr("Nothing was checked: this protocol claims nothing that must hold in every state.")


def _requests(performance: Performance) -> tuple[tuple[str, Any], ...]:
    """Those of the cast, and those that the story's clients make. Without them there may be nothing to decide."""
    listed = performance.scenario.cast.requests
    made = (step.choice for step in performance.trace if isinstance(step.choice, Submit))
    return (*listed, *dict.fromkeys(pair for each in made if (pair := (each.to, each.request)) not in listed))


def _finding(verdict: Verdict, performance: Performance, notes: list[str], *, from_start: bool) -> Finding:
    states = verdict.progress.distinct
    assert isinstance(verdict.claim, Always)
    if verdict.proved and states <= 1:
        advice = tr("Go back to an earlier moment, or allow a fault or a timeout.")
        return Finding(Ruling.NOT_JUDGED.value, tr("Nothing was checked: nothing more can happen here."), [advice], 1)
    if verdict.unjudged and not states:
        return Finding(verdict.ruling.value, tr("not judged"), [translated(each.why) for each in verdict.unjudged])
    details = [
        tr(
            "Searched from the start: {count} states." if from_start else "Searched from here: {count} states.",
            count=f"{states:,}",
        ),
        _bound(verdict, performance),
        tr("Any node may be paused for any time."),
        *notes,
    ]
    if verdict.stopped:
        details.insert(1, tr("It ended at {limit}. Begin later, or allow less.", limit=translated(verdict.stopped)))
    if verdict.ruling is not Ruling.FALSIFIED:
        judged = [claim.name for claim in verdict.claim.invariants]
        details.append(tr("Judged: {claims}.", claims=tr(", ").join(judged)))
        for name in dict.fromkeys(violation.invariant.name for _, violation in performance.violations):
            warning = tr(
                "The story itself breaks {claim}, with its own rules and faults. This search has not covered that run.",
                claim=name,
            )
            details.insert(0, warning)
    return Finding(verdict.ruling.value, in_clauses(verdict.finding), details, states)


def _bound(verdict: Verdict, performance: Performance) -> str:
    """The faults in the words of the panel, and then all else that the checker says of its bound."""
    counts = [(kind["words"], getattr(verdict.bound, kind["name"])) for kind in usual_bound(performance)]
    faults = tr(", ").join(tr("{fault}: {count}", fault=fault, count=count) for fault, count in counts)
    others = [clause for clause in verdict.bounded_by.split("; ")[2:] if "given step" not in clause]
    return tr("Bound: {bound}.", bound=tr("; ").join([faults, *map(translated, others)]))
