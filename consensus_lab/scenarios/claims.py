"""Claims in `expect` and `run until`: ``p1 decided Commit(T1)``, ``p2.state = READY``, ``p1 undecided``, ``quiet``."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, fields
from typing import Any

from consensus_lab.kernel.notation import render
from consensus_lab.kernel.short_forms import means
from consensus_lab.language.bad_input import cited
from consensus_lab.language.sentences import tr
from consensus_lab.sim import World

FORMS = (
    "NODE.FIELD = VALUE",
    "NODE decided [VALUE]",
    "NODE undecided",
    "NODE up",
    "NODE down",
    "quiet",
    "at rest",
    "violated NAME",
    "not CLAIM",
)
DENIALS = re.compile(r"(?:not\s+)+")
FIELD = re.compile(r"(\S+)\.(\w+)\s*=\s*(.+)")
NODE = re.compile(r"(\S+) (decided|undecided|up|down)(?: (.+))?")


@dataclass(frozen=True)
class Claim:
    """Something that can be true of a world. `found` says for an error message what is true instead."""

    text: str
    holds: Callable[[Any], bool]  # of a World; of fields and decisions, of any kernel.View
    found: Callable[[World], str]


class BadClaim(ValueError):
    """The text is not a claim. The message lists the forms of claims."""


def read_claim(text: str) -> Claim:
    """Read one claim. Raises BadClaim."""
    text = text.strip()
    denials = DENIALS.match(text)
    if denials:
        inner = read_claim(text[denials.end() :])
        wanted = denials[0].count("not") % 2 == 0
        return Claim(text, lambda world: inner.holds(world) is wanted, inner.found)
    if text == "quiet":
        return Claim(text, lambda world: world.quiet, lambda world: f"still possible: {_some(world.moves())}")
    if text == "at rest":
        return Claim(text, lambda world: world.at_rest, lambda world: f"still possible: {_some(world.moves())}")
    if text.startswith("violated "):
        return _violated(text)
    for form, read in ((FIELD, _field), (NODE, _node)):
        found = form.fullmatch(text)
        if found:
            return read(text, found)
    raise _no_claim(text)


def _no_claim(text: str) -> BadClaim:
    return BadClaim(f"cannot read {cited(text)} as a claim; one is written {' | '.join(FORMS)}")


def _violated(text: str) -> Claim:
    name = text.removeprefix("violated ").strip()

    def holds(world: World) -> bool:
        known = [invariant.name for invariant in world.cast.invariants]
        if name not in known:  # otherwise "not violated" would be true for every misspelt name
            raise BadClaim(f"no invariant is named {name}; here are {', '.join(known)}")
        return any(violation.invariant.name == name for violation in world.violations())

    return Claim(
        text,
        holds,
        lambda world: _some(world.violations()) or "every invariant holds",
    )


def _field(text: str, found: re.Match[str]) -> Claim:
    node, field, wanted = found.groups()

    def value(world: World) -> Any:
        process = world.processes.get(_known(node, world))
        if process is None:
            return NOTHING
        if field.startswith("_") or not hasattr(process, field):
            raise BadClaim(f"{node} has no field {field}; it has {', '.join(f.name for f in fields(process))}")
        return getattr(process, field)

    return Claim(
        text,
        lambda world: value(world) is not NOTHING and means(wanted, value(world)),
        lambda world: tr("{field} is {value}", field=f"{node}.{field}", value=_shown(value(world))),
    )


NOTHING = object()


def _shown(value: Any) -> str:
    return tr("not there: the node is down") if value is NOTHING else render(value)


def _node(text: str, found: re.Match[str]) -> Claim:
    node, verb, wanted = found.groups()
    if wanted and verb != "decided":
        raise _no_claim(text)

    def decisions(world: World) -> list[Any]:
        known = _known(node, world)
        return [decision.value for decision in world.decisions if decision.node == known]

    def holds(world: World) -> bool:
        if verb in ("up", "down"):
            return world.machines[_known(node, world)].up == (verb == "up")
        decided = decisions(world)
        if verb == "undecided":
            return not decided
        return any(means(wanted, value) for value in decided) if wanted else bool(decided)

    def instead(world: World) -> str:
        up = "up" if world.machines[_known(node, world)].up else "down"
        return f"{node} is {up} and decided {', '.join(map(render, decisions(world))) or 'nothing'}"

    return Claim(text, holds, instead)


def _known(node: str, world: World) -> str:
    if node not in world.cast.processes:
        raise BadClaim(f"there is no node {node}; here are {', '.join(world.cast.processes)}")
    return node


def _some(things: Any) -> str:
    return "; ".join(map(str, list(things)[:3]))
