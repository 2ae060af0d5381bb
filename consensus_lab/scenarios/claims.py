"""Claims in `expect` and `run until`: ``p1 decided Commit(T1)``, ``p2.state = READY``, ``p1 undecided``, ``quiet``."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields, is_dataclass
from typing import Any

from consensus_lab.kernel.notation import means, render
from consensus_lab.language.bad_input import cited
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.costs import forced_by_node, measure, messages_by_name
from consensus_lab.sim import World, WorldStep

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
DENIALS = re.compile(r"(?:not\s+)+")  # one "not" or several
FIELD = re.compile(r"(?P<node>\S+)\.(?P<field>\w+)\s*=\s*(?P<value>.+)")
NODE = re.compile(r"(?P<node>\S+) (?P<verb>decided|undecided|up|down)(?: (?P<value>.+))?")
NOTHING = object()
"""A placeholder for the value of a field if its node is down, and so has no fields."""


@dataclass(frozen=True)
class Claim:
    """A statement that is true or false in a world."""

    text: str
    holds: Callable[[Any], bool]  # takes a World; a claim on fields or decisions takes any kernel.View
    found: Callable[[World], str]  # says what is true instead, for an error message


class BadClaim(ValueError):
    """The text is not a claim. The message lists the forms of claims."""


def read_claim(text: str) -> Claim:
    """Read a claim in one of the `FORMS`. Raises BadClaim."""
    text = text.strip()
    nots = DENIALS.match(text)
    if nots:
        # We strip all leading "not"s at once, because a recursion for each could overflow the stack.
        inner = read_claim(text[nots.end() :])
        required_of_inner = nots[0].count("not") % 2 == 0  # "not X" needs X to be false, and "not not X" true
        return Claim(text, lambda world: inner.holds(world) is required_of_inner, inner.found)
    if text == "quiet":  # nothing can happen any more, except for a fault or a repair
        return Claim(text, lambda world: world.quiet, _possible_moves)
    if text == "at rest":  # only timers are left
        return Claim(text, lambda world: world.at_rest, _possible_moves)
    if text.startswith("violated "):
        return _claim_of_violation(text, text.removeprefix("violated ").strip())
    match = FIELD.fullmatch(text)
    if match:
        return _claim_on_field(text, match["node"], match["field"], match["value"])
    match = NODE.fullmatch(text)
    if match and (match["verb"] == "decided" or not match["value"]):  # only "decided" takes a value
        return _claim_on_node(text, match["node"], match["verb"], match["value"])
    raise BadClaim(f"cannot read {cited(text)} as a claim; the possible forms are {' | '.join(FORMS)}")


def _possible_moves(world: World) -> str:
    return f"still possible: {_first_few(world.moves())}"


def _claim_of_violation(text: str, name: str) -> Claim:
    """The claim that the invariant of this name is violated."""

    def holds(world: World) -> bool:
        invariants = world.cast.invariants
        # Without this check, "not violated NAME" would hold for every misspelled name.
        if not any(invariant.is_called(name) for invariant in invariants):
            known = [invariant.name for invariant in invariants]
            raise BadClaim(f"no invariant is named {name}; the invariants are {', '.join(known)}")
        return any(violation.invariant.is_called(name) for violation in world.violations())

    def describe(world: World) -> str:
        return _first_few(world.violations()) or "every invariant holds"

    return Claim(text, holds, describe)


def _claim_on_field(text: str, node: str, field: str, wanted: str) -> Claim:
    """The claim that a field of a node has the value whose text is `wanted`.

    The field may belong to an object inside the node, as in ``s1.log.view``. Then `node` is ``s1.log``.
    """

    def value_in(world: World) -> object:
        address, path = _address_and_path(f"{node}.{field}", world)
        value: object = world.processes.get(address)
        if value is None:
            return NOTHING  # a marker that no field can hold: the node is down
        owner = address
        for name in path:
            value = _field_of(value, name, owner)
            owner += f".{name}"
        return value

    def holds(world: World) -> bool:
        value = value_in(world)
        return value is not NOTHING and means(wanted, value)  # `means` also accepts a short form of the value

    def describe(world: World) -> str:
        value = value_in(world)
        shown = tr("not there: the node is down") if value is NOTHING else render(value)
        return tr("{field} is {value}", field=f"{node}.{field}", value=shown)

    return Claim(text, holds, describe)


def _address_and_path(dotted_name: str, world: World) -> tuple[str, list[str]]:
    """Split ``s1.log.view`` into the node s1 and the names log and view. Raises BadClaim if there is no such node."""
    parts = dotted_name.split(".")
    for length in range(len(parts) - 1, 1, -1):  # An address may have dots of its own.
        address = ".".join(parts[:length])
        if address in world.cast.processes:
            return address, parts[length:]
    _require_node(parts[0], world)
    return parts[0], parts[1:]


def _field_of(value: object, name: str, owner: str) -> object:
    """Return a field of a process, or of an object in it that is called `owner`. Raises BadClaim if it has none."""
    if not name.startswith("_") and hasattr(value, name):
        return getattr(value, name)
    if not is_dataclass(value):
        raise BadClaim(f"{owner} has no field {name}; it is {render(value)}")
    raise BadClaim(f"{owner} has no field {name}; it has {', '.join(known.name for known in fields(value))}")


def _claim_on_node(text: str, node: str, verb: str, wanted: str | None) -> Claim:
    """The claim that a node is up, is down, is undecided, or has decided. `wanted` may name the decision."""

    def decisions(world: World) -> list[object]:
        return [decision.value for decision in world.decisions if decision.node == node]

    def holds(world: World) -> bool:
        _require_node(node, world)
        if verb == "up":
            return world.machines[node].up
        if verb == "down":
            return not world.machines[node].up
        if verb == "undecided":
            return not decisions(world)
        if wanted:
            return any(means(wanted, value) for value in decisions(world))  # the text may be a short form
        return bool(decisions(world))

    def describe(world: World) -> str:
        _require_node(node, world)
        up = "up" if world.machines[node].up else "down"
        return f"{node} is {up} and decided {', '.join(map(render, decisions(world))) or 'nothing'}"

    return Claim(text, holds, describe)


def _require_node(node: str, world: World) -> None:
    """Raise BadClaim if the world's cast has no such node."""
    if node not in world.cast.processes:
        raise BadClaim(f"there is no node {node}; the nodes are {', '.join(world.cast.processes)}")


def _first_few(examples: Iterable[object]) -> str:
    first_three = list(examples)[:3]
    return "; ".join(map(str, first_three))


# -- claims on costs ---------------------------------------------------------------------------------------------------
# Claims on what a story has cost so far: ``at most 3 forced writes``, ``at most 1 forced write by p1``.
#
# Only a line `expect` can state them, not `run until`, because they are about all steps so far and not about one world.

FORM = "at most COUNT messages | forced writes | round trips [by NODE]"
LIMIT = re.compile(r"at most ([0-9]{1,9}) (message|forced write|round trip)s?(?: by (\S+))?", re.IGNORECASE)
Steps = Sequence[WorldStep]
SPENT: Mapping[str, Callable[[Steps], int]] = {
    "message": lambda steps: messages_by_name(steps).total(),
    "forced write": lambda steps: forced_by_node(steps).total(),
    "round trip": lambda steps: measure(steps).round_trips,
}
"""How each unit of cost is counted in some steps."""


@dataclass(frozen=True)
class CostLimit:
    """The claim that a story, or one node in it, has spent at most so much."""

    text: str
    most: int
    unit: str  # a key of SPENT
    node: str | None  # if given, only the steps of this node count

    def excess(self, steps: Steps) -> str | None:
        """A sentence if the limit is exceeded, else None. Raises BadClaim if there is no such node."""
        if self.node and steps:
            _require_node(self.node, steps[0].world)
            steps = [step for step in steps if step.choice.actor == self.node]
        spent = SPENT[self.unit](steps)
        if spent <= self.most:
            return None
        return f"expected {self.text}, but there were {spent}"


def read_cost_limit(text: str) -> CostLimit | None:
    """Read a claim that begins with "at most". Returns None for any other claim. Raises BadClaim for a wrong one."""
    text = " ".join(text.split())
    if not text.lower().startswith("at most"):
        return None
    match = LIMIT.fullmatch(text)
    if match is None:
        raise BadClaim(f"cannot read '{text}'; it is written '{FORM}', where COUNT is a number such as 3")
    count, unit, node = match.groups()
    unit = unit.lower()
    if unit == "round trip" and node:
        raise BadClaim(f"'{text}' cannot be measured: round trips are counted for the whole run; leave out 'by NODE'")
    return CostLimit(text, int(count), unit, node)
