"""Says which invariants a world violates, and whether a fault that the protocol does not tolerate is to blame."""

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from math import inf
from typing import NamedTuple

from consensus_lab.board.branch_rounds import TOGETHER
from consensus_lab.board.style import style_of
from consensus_lab.kernel import Cast, Violation
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.plugins.descriptor import Alarm, built_in, descriptor_of
from consensus_lab.presentation.facts import with_articles
from consensus_lab.scenarios.free.offered import experiments_of
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.sim.failures import FailedInvariant
from consensus_lab.sim.faults import Drop, Wipe


def alarm_of(world: World, past: Sequence[WorldStep], on_branch: bool, is_brief: bool = False) -> str:
    """Say which invariants a world violates, beginning with the most important. Empty if all of them hold.

    `past` are the steps that have led to the world. `on_branch` says whether the viewer has chosen some of them.
    A brief text only says what has gone wrong, but it still blames a fault that the protocol does not allow for.
    """
    unsorted = world.violations()
    if not unsorted:
        return ""
    settings = _alarm_settings(world.cast)
    violations = sorted(unsorted, key=lambda violation: settings.ranks.get(violation.invariant.name, inf))
    first, *others = violations
    alarm = joined([f"✗ {with_articles(first.in_words)}", *_also_violated(others, settings)])
    if is_brief:
        witness = style_of(world.cast).plain_witness(world, first.invariant.name) or first.witness
        words = tr("{happened}.", happened=first._replace(witness=witness).headline)
        alarm = f"✗ {with_articles(words)}"

    # If the viewer has caused a fault that the protocol never claimed to tolerate, we say so.
    tolerated = world.cast.withstands
    if not on_branch or not _fault_beyond_the_model(tolerated, past):
        return alarm
    # A fault that came after the violation is not its cause, so only the steps up to the violation are blamed.
    # The binary search looks for the step from which on the invariant is violated.
    violating_step = bisect_left(past, True, key=lambda step: _violates(step.world, first.invariant.name))
    excuse = _fault_beyond_the_model(tolerated, past[: violating_step + 1])
    return f"{alarm} {excuse}".rstrip()


def past_alarm_of(failures: Sequence[FailedInvariant], round_of: Callable[[int], int]) -> str:
    """Remind the viewer of the invariants that have failed, although all of them hold again. Empty if none has."""
    if not failures:
        return ""
    first, *others = failures
    reminder = tr(
        "{name} failed at step {step}, in round {round}, and holds again now.",
        name=first.name,
        step=first.step,
        round=round_of(first.step),
    )
    if not others:
        return reminder
    return joined([reminder, tr("Also violated earlier: {names}.", names=tr(", ").join(each.name for each in others))])


def _alarm_settings(cast: Cast) -> Alarm:
    """Collect the alarm's settings from the tables `alarm` in the files protocol.toml.

    A user's cast may reuse any invariant of the course, so the settings of all the course's protocols apply to it.
    """
    combined = Alarm()
    for subject in (*built_in().values(), descriptor_of(cast)):
        combined = Alarm(
            ranks={**combined.ranks, **subject.alarm.ranks},
            lemmas=combined.lemmas + subject.alarm.lemmas,
        )
    return combined


def _violates(world: World, invariant_name: str) -> bool:
    return invariant_name in {violation.invariant.name for violation in world.violations()}


def _also_violated(others: list[Violation], settings: Alarm) -> Iterator[str]:
    """Yield the sentences about the violated invariants after the first.

    The second gets a headline of its own, or a reader would assume that it has the same cause as the first. For that we
    skip lemmas, which are only steps in the proof of another invariant. We merely name the rest, because there is no
    room for more.
    """
    not_lemmas = [violation for violation in others if violation.invariant.name not in settings.lemmas]
    second = not_lemmas[0] if not_lemmas else None
    if second is not None:
        yield tr("{headline} [{name}].", headline=with_articles(second.headline), name=second.invariant.name)
    remaining = [violation.invariant.name for violation in others if violation is not second]
    if remaining:
        yield tr("Also violated: {names}.", names=tr(", ").join(remaining))


class _Fault(NamedTuple):
    """A kind of fault that a protocol may or may not tolerate."""

    name: str  # as `Cast.withstands` lists it
    description: str


def _faults_by_verb() -> dict[str, _Fault]:
    """The fault that each kind of choice amounts to."""
    slow_message = _Fault("delay", tr("a message that is slower than a timeout"))
    return {
        "crash": _Fault("crash", tr("a crash")),
        "pause": _Fault("pause", tr("a pause")),
        "drop": _Fault("loss", tr("a lost message")),
        "reset": _Fault("reset", tr("a broken connection")),
        "cut": _Fault("cut", tr("a cut link")),
        "partition": _Fault("partition", tr("a cut link")),
        "delay": slow_message,
        "fire": slow_message,  # a timer that is fired by hand makes the clock jump, so messages in flight are late
    }


def _fault_beyond_the_model(tolerated: frozenset[str] | None, past: Sequence[WorldStep]) -> str:
    """Name the first fault in the steps `past` that the protocol never claimed to tolerate. Empty if there is none.

    With this sentence, a reader does not take the violation for a bug. `tolerated` has the names of the faults that the
    protocol tolerates, and None means all of those in `_faults_by_verb`.
    """
    faults = _faults_by_verb()
    for step in past:
        choice = step.choice
        if isinstance(choice, Wipe):
            return tr("The protocol does not tolerate {fault}.", fault=tr("a lost disk"))
        if isinstance(choice, Submit):  # A request may break an assumption of the protocol, too.
            why_unfair = experiments_of(step.world.cast).unfair(choice, step.world)
            if why_unfair:
                return why_unfair
        fault = faults.get(choice.verb)
        if fault is None or tolerated is None or _is_ordinary(step):
            continue
        if fault.name not in tolerated:
            return tr("The protocol does not tolerate {fault}.", fault=fault.description)
    return ""


def _is_ordinary(step: WorldStep) -> bool:
    """Whether a step only looks like a fault: a timeout that makes no message late, or a loss caused by a crash."""
    choice = step.choice
    if choice.verb == "fire":
        # No message is late if all those in flight were sent within the last moment (TOGETHER is 50 ms).
        return all(step.now - envelope.sent <= TOGETHER for envelope in step.world.network.flight)
    return isinstance(choice, Drop) and not step.world.machines[choice.to].up
