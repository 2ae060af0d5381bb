"""The casts and bounds in which the rules of each protocol matter, and the order in which they are tried.

A story is trimmed to stay short: with its one proposer, an acceptor that breaks every promise does no harm. So an edit
keeps only the figure's variant of the protocol, and is tried on the casts below.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

from consensus_lab.kernel import Cast, Invariant
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.mutants import Mutant, bank
from consensus_lab.protocols.copies.invariants import each_is_answered, fitting
from consensus_lab.protocols.transactions.invariants import released
from consensus_lab.scenarios.catalogue import make_cast, protocol, scenario_files
from consensus_lab.scenarios.scenario import Scenario, load_scenario
from consensus_lab.scenarios.script import TextScript, read_beats
from consensus_lab.site.browser.trials import Exhaustive, Known, Random, Trial

Words = tuple[tuple[str, str], ...]
VARIANT = ("variant", "prefer", "level", "retry", "reads", "recipe", "store", "proposer", "acceptor")
"""The parameters of a cast that choose its rules. The others only say who takes part."""


class Plan(NamedTuple):
    """`random`: the casts for random runs, which share `events`. `proof`: the searches that a green verdict needs.

    A protocol has none if a browser cannot finish a search with the faults that its promises are about, such as a
    change of leader. An edit of it can be refuted, but never proved.
    """

    events: int
    random: tuple[str, ...] = ("",)
    proof: tuple[tuple[str, Mapping[str, Any]], ...] = ()


CRASH = {"crashes": 1, "timeouts": 1}
SILENCE_MEANS_A_CRASH = {"crashes": 1, "timeouts": 3, "timers": "late"}
WORK = ("work=sum", "work=read-twice", "work=list-twice", "work=deposits")
TWICE = " twice"
VOTES = ("", "participants=3", "unwilling=p2")
PLANS = {
    "ping": Plan(
        2_000,
        ("", "seat=Z9"),
        tuple((seat, {"crashes": 2, "losses": 2, "duplicates": 2}) for seat in ("", "seat=Z9")),
    ),
    "copies": Plan(8_000, proof=(("", {"crashes": 1, "timeouts": 2}),)),
    "clocks": Plan(2_000, proof=(("", {}),)),
    "transactions": Plan(6_000, WORK, tuple((work, {"crashes": 2, "timeouts": 1}) for work in WORK)),
    "two-phase-commit": Plan(
        12_000,
        VOTES,
        (("", CRASH), ("unwilling=p2", CRASH), ("participants=1", {"crashes": 2, "timeouts": 2, "duplicates": 1})),
    ),
    "paxos-commit": Plan(24_000, VOTES),
    "three-phase-commit": Plan(12_000, VOTES, (("", SILENCE_MEANS_A_CRASH), ("unwilling=p2", SILENCE_MEANS_A_CRASH))),
    "termination": Plan(24_000, VOTES),  # it is about a backup that crashes, too, and leaves two participants behind
    "voting": Plan(4_000, ("", "proposers=3"), (("", {"timeouts": 0}), ("acceptors=2", CRASH))),
    "paxos": Plan(
        9_000,
        ("", "proposers=3,nack=yes,learning=distinguished"),
        (("acceptors=2,learners=1", {"crashes": 1, "timeouts": 0}), ("acceptors=1,learners=1,nack=yes", CRASH)),
    ),
    "multi-paxos": Plan(8_000, ("calls=2", "clients=3,calls=2,snapshot_every=2")),
    "election": Plan(8_000, ("zxids=1.7+1.9+1.4", "servers=5,zxids=1.1+1.2+1.3+1.2+1.9,observers=n5")),
    "zab": Plan(6_000, ("writes=3", "writes=6,window=1")),
    "zookeeper": Plan(3_000, ("clients=3",)),
}
RELATED = {  # small searches of other casts that share the rules. TWICE: the first node gets a second request.
    "transactions": ("level=read-uncommitted", "level=read-committed", "level=repeatable-read,work=read-twice", TWICE),
    "two-phase-commit": ("participants=1,variant=presumed-abort", "participants=1,variant=presumed-commit"),
    "three-phase-commit": ("participants=1,unwilling=p1",),
    "voting": (f"acceptors=1{TWICE}",),
}


def trials_for(figure: Scenario, methods: Collection[str]) -> Iterator[Trial]:
    """The trials for an edit of these methods. Those come first that are cheap, and whose runs are easy to follow."""
    name, words = figure.cast.protocol, cast_words(figure.cast.parameters)
    variant = tuple(pair for pair in words if pair[0] in VARIANT)
    stories, mistakes = _stories(name, variant), _mistakes(name, variant)
    calm, short, proof, long = _planned(name, variant, words)
    yield from (trial for trial in stories if trial.name == figure.name)
    yield from calm
    yield from (script for rule, script, _ in mistakes if rule in methods)
    yield from short
    yield from (search for rule, _, search in mistakes if search and rule in methods)
    yield from (trial for trial in stories if trial.name != figure.name)
    yield from dict.fromkeys(script for rule, script, _ in mistakes if rule not in methods)
    yield from proof
    yield from long


def _claiming_all(cast: Cast) -> Cast:
    """With the promises that the chapter makes beside those of the cast."""
    more: tuple[Invariant, ...] = ()
    if cast.protocol in ("two-phase-commit", "three-phase-commit"):
        from consensus_lab.mutants.two_phase_commit.claims import locked, undone  # other figures start without it

        more = (locked, undone) if cast.protocol == "two-phase-commit" else (undone,)
    return cast.claiming(*(cast.invariants or protocol(cast.protocol).INVARIANTS), *more)


@cache
def _planned(name: str, variant: Words, own: Words) -> tuple[list[Trial], ...]:
    """Runs without faults, a few with faults, the searches of the proof, and many more runs."""

    def made(text: str, kind: str = "cast") -> tuple[str, Cast]:
        load, words = getattr(protocol(name), "LOAD", ()), read_parameters(text.removesuffix(TWICE))
        cast = _claiming_all(make_cast(name, dict([*load, *variant, *words]).items()))
        if name == "copies":
            cast = replace(cast.claiming(*cast.invariants, fitting), eventually=(*cast.eventually, each_is_answered))
        if name == "transactions":
            cast = replace(cast, eventually=(*cast.eventually, released))
        again = [(cast.requests[0][0], cast.requests[-1][1])] if text.endswith(TWICE) else []
        return f"{kind} {text}", replace(cast, requests=(*cast.requests, *again))

    plan = PLANS.get(dict(variant).get("variant", name), PLANS[name])
    casts = [made(text) for text in plan.random]
    figures = made(
        ",".join(f"{word}={value}" for word, value in own if word not in ("ticking", "wishes", "requests", *VARIANT))
    )
    casts += [figures] * all(figures[1].parameters != cast.parameters for _, cast in casts)
    faults = {"timeouts": 0} if name == "transactions" else CRASH  # its claims assume that a program runs only once
    related = [Exhaustive(*made(text, "related"), faults) for text in RELATED.get(name, ()) if plan.proof]
    share = plan.events // len(casts)
    return (
        [*(_one_request(*each) for each in casts if plan.proof), *(Random(*each, 100, faults=False) for each in casts)],
        [Random(*each, share // 4) for each in casts],
        [*related, *(Exhaustive(*made(text), bound, proves=True) for text, bound in plan.proof)],
        [Random(*each, share * 3 // 4, first_seed=1_000) for each in casts],
    )


def _one_request(name: str, cast: Cast) -> Known:
    """The plainest run, which may be in no story. Safety alone would let rules pass that refuse every request."""
    cast = replace(cast, requests=cast.requests[:1])
    return Known(f"{name} alone", cast, Scenario("", cast, lambda stage: stage.run(steps=100)))


@cache
def _stories(name: str, variant: Words) -> list[Known]:
    stories = (load_scenario(story) for story in scenario_files() if story.startswith(f"{name}/"))
    alike = (story for story in stories if _variant(story.cast.parameters) == set(variant))
    return [Known(story.name, _claiming_all(story.cast), story) for story in alike]


def _variant(parameters: Mapping[str, Any]) -> set[tuple[str, str]]:
    return {pair for pair in cast_words(parameters) if pair[0] in VARIANT}


def wrong_answers(name: str) -> tuple[Mutant, ...]:
    with suppress(ModuleNotFoundError):
        return bank(name)
    return ()


@cache
def _mistakes(name: str, variant: Words) -> list[tuple[str, Known, Exhaustive | None]]:
    """For each wrong answer: the method that it changes, and the script and the search that refute it."""

    def made(parameters: Mapping[str, Any]) -> Cast:
        return _claiming_all(make_cast(name, dict([*cast_words(parameters), *variant]).items()))

    found, scripts = [], dict[tuple[str, Words], Known]()
    for mutant in (each for each in wrong_answers(name) if _variant(each.cast) <= set(variant)):
        cast, search, searched = made(mutant.cast), mutant.search, None
        script = Scenario("", cast, TextScript(mutant.name, "", cast, beats=read_beats(mutant.script)).perform)
        known = scripts.setdefault((mutant.script, cast_words(mutant.cast)), Known(mutant.name, cast, script))
        if search and not (search.at_rest or search.reaches or search.eventually):
            cast = made({**mutant.cast, **search.cast})
            cast = cast.claiming(search.claim) if isinstance(search.claim, Invariant) else cast
            searched = Exhaustive(f"search {mutant.name}", cast, {**search.bound, "states": 5_000}, search.after or ())
            if search.quiescent:
                searched = replace(searched, cast=replace(cast, eventually=(search.quiescent,)), at_the_end=True)
        found.append((mutant.rule, known, searched))
    return found
