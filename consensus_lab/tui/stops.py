"""Conditions at which a run stops, for "run until" and for breakpoints.

A stop is one of three things: a claim about the state such as "p1 decided", in the syntax of a story's `expect` line;
the name of a message or timer; or one of the EVENTS, such as "a fault".
"""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass

from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.claims import BadClaim, read_claim
from consensus_lab.sim import Drop, World, WorldStep
from consensus_lab.sim.coverage import received_by

MOST_STEPS = 1_000
"""A run that does not reach its stop within this number of new steps is given up."""
MOST_RECORDED = 10_000
"""Before those, up to so many recorded steps are searched. That takes a few seconds at most."""


@dataclass(frozen=True)
class Stop:
    """A condition with its text. `holds(before, step)` says whether to stop after a step from the world `before`."""

    text: str
    holds: Callable[[World, WorldStep], bool]


def read_stop(text: str, message_names: Collection[str], start: World | None = None) -> Stop:
    """Parse a condition at which to stop: an event such as "a fault", a message's name, or a claim about the state.

    A claim such as "p1 decided" stops a run at the step that makes it true, and not while it stays true. If the run's
    `start` is given, a claim about an unknown node, field or invariant is rejected. Raises BadClaim, which lists the
    allowed forms.
    """
    text = " ".join(text.split())
    lowercase = text.lower()
    if lowercase in EVENTS:
        return Stop(lowercase, EVENTS[lowercase])
    for name in message_names:
        if name.lower() == lowercase:
            return _stop_at_message(name)
    try:
        claim = read_claim(text)
    except BadClaim as error:
        # The error lists the forms of a claim, with bars between them. Add the other forms of a stop.
        raise BadClaim(f"{error} | the name of a message or timer | {' | '.join(EVENTS)}") from None
    if start is not None:
        claim.holds(start)  # This raises BadClaim if the claim names something unknown.
    return Stop(claim.text, lambda before, step: claim.holds(step.world) and not claim.holds(before))


def _stop_at_message(class_name: str) -> Stop:
    """Stop when a node receives a message or a timer of this class."""
    return Stop(class_name, lambda before, step: type(received_by(step.choice)).__name__ == class_name)


def offered_stops(nodes: Iterable[str], message_names: Iterable[str]) -> list[tuple[str, str]]:
    """The entries of a list of stops. Each is a label in the reader's language, and the text for `read_stop`."""
    entries = [
        (tr("a decision"), "a decision"),
        (tr("a violation"), "a violation"),
        (tr("a refusal"), "a refusal"),
        (tr("a new leader"), "a new leader"),
        (tr("a fault"), "a fault"),
    ]
    entries += [(tr("{node} decided", node=node), f"{node} decided") for node in nodes]
    entries += [(tr("quiet"), "quiet"), (tr("at rest"), "at rest")]
    entries += [(name, name) for name in sorted(message_names)]
    return entries


def decides(before: World, step: WorldStep) -> bool:
    return len(step.world.decisions) > len(before.decisions)


def violates(before: World, step: WorldStep) -> bool:
    """Whether the step violates an invariant that held before it."""
    violated_now = {violation.invariant.name for violation in step.world.violations()}
    if not violated_now:
        return False
    violated_before = {violation.invariant.name for violation in before.violations()}
    return bool(violated_now - violated_before)


def refuses(before: World, step: WorldStep) -> bool:
    return bool(step.refusal)


def changes_leader(before: World, step: WorldStep) -> bool:
    """Whether a node begins or ceases to lead. A crash or a restart does not count."""
    actor = step.choice.actor or ""  # the node that takes the step; a fault of the network has none
    old_process = before.processes.get(actor)
    new_process = step.world.processes.get(actor)
    if old_process is None or new_process is None:
        return False
    return old_process.leads != new_process.leads


def injects_fault(before: World, step: WorldStep) -> bool:
    """Whether the step is a fault. It is not a new fault if a message is lost because its receiver is down."""
    choice = step.choice
    if isinstance(choice, Drop) and not before.machines[choice.to].up:
        return False
    return choice.fault


EVENTS: dict[str, Callable[[World, WorldStep], bool]] = {
    "a decision": decides,
    "a violation": violates,
    "a refusal": refuses,
    "a new leader": changes_leader,
    "a fault": injects_fault,
}


def _is_of_interest(before: World, step: WorldStep) -> bool:
    return any(happens(before, step) for happens in (injects_fault, decides, changes_leader, violates))


OF_INTEREST = Stop("something of interest", _is_of_interest)
"""The steps at which a reader would want to stop, for the keys that skip ahead and back."""
