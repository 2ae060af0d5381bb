"""Refute a wrong answer with the model checker, within the bound that stands at its class."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from consensus_lab.check import Exploration, Verdict, explore
from consensus_lab.check.claims import Predicate
from consensus_lab.check.liveness import everyone_decides
from consensus_lab.kernel import Cast, Invariant, View
from consensus_lab.mutants import Mutant, Search
from consensus_lab.scenarios.catalogue import protocol as package_of
from consensus_lab.scenarios.catalogue import words_of
from consensus_lab.scenarios.claims import read_claim
from consensus_lab.scenarios.script import TextScript, read_beats
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import WorldTrace
from consensus_lab.sim.pickers import Seeded


def exploration(protocol: str, mutant: Mutant, *, reference: bool = False, **bound: Any) -> Exploration:
    """The search at a wrong answer's class, of that class or of the reference. `bound` overrides parts of its bound."""
    search = mutant.search
    if search is None:
        raise ValueError(f"{mutant.name} has no search")
    role: Mapping[str, Any] = {} if reference else {mutant.role: mutant.kind}
    cast: Cast = package_of(protocol).cast(**{**mutant.cast, **search.cast}, **role)
    return explore(cast, **{**search.bound, **bound}).after(played(cast, search.after))


def played(cast: Cast, script: str) -> WorldTrace:
    """Play a script with seed 1. Raises ScriptError at the first line that cannot happen."""
    stage = Stage(cast, Seeded(1), words_of(cast))
    TextScript("the script before the search", "", cast, beats=read_beats(script)).perform(stage)
    return stage.trace


def ask(search: Search, searched: Exploration) -> Verdict:
    """Run the search of a wrong answer. Raises Falsified if it is refuted. The verdict has no story if `reaches` is
    never reached.
    """
    if search.quiescent:
        return searched.quiescent(search.quiescent)
    if search.eventually:
        return searched.eventually(everyone_decides(searched.cast))
    if search.reaches:
        return searched.sometimes(_is_so(search.reaches))
    if search.at_rest:
        return searched.always(_at_rest(search.at_rest))
    if isinstance(search.invariant, str):
        return searched.always(next(each for each in searched.cast.invariants if each.name == search.invariant))
    return searched.always(*([search.invariant] if search.invariant else []))


def _is_so(text: str) -> Predicate:
    """A claim of a scenario, as the goal of a search."""
    claim = read_claim(text)

    def is_so(view: View) -> bool:
        return claim.holds(view)

    is_so.__doc__ = text
    return is_so


def _at_rest(text: str) -> Invariant:
    claim = read_claim(text)

    def check(view: View) -> str | None:
        return "this is not so" if view.at_rest and not claim.holds(view) else None

    return Invariant("AtRest", f"when no message is in flight, {text}", check)
