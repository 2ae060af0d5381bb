"""What a viewer can try on any protocol of atomic commit: reverse a participant's vote.

This also fits a user's own protocol, if its cast takes the parameter `unwilling` and
its voters have the field `willing`.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import recast, settings_of
from consensus_lab.scenarios.free.offered import Experiment
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.sim import Impossible, RuleFailed, World, WorldStep
from consensus_lab.user_code.time_limit import rule_limit


def votes(world: World, steps: Sequence[WorldStep]) -> Iterator[Experiment]:
    """Yield a menu entry for each participant, with which a viewer reverses its vote.

    An entry changes the cast's parameter `unwilling`, the participants that vote no. It
    carries a refusal if the participant has voted or decided already.
    """
    unwilling = settings_of(world.cast)["unwilling"]
    if unwilling is None:
        return  # Without a set of unwilling nodes, there is none to change.
    for node, process in world.cast.processes.items():
        is_participant = hasattr(process, "willing")
        if not is_participant:
            continue
        text, note = _words_for_vote(
            world.cast, node, becomes_willing=node in unwilling
        )
        # Add the node to the set, or remove it if it is there.
        new_unwilling = set(unwilling) ^ {node}
        parameter = ("unwilling", "+".join(sorted(new_unwilling)))
        experiment = Experiment(
            text, f"vote {node}", parameters=(parameter,), note=note
        )
        try:
            # Make the same cast again, but with the changed parameter.
            changed_cast = recast(world.cast, dict(experiment.parameters))
        except BadInput as error:
            yield experiment._replace(refusal=str(error))
        else:
            yield _unless_too_late(experiment, node, changed_cast, steps)


def _takes_votes(cast: Cast) -> bool:
    """Whether the participants vote. In one-phase commit nobody asks them."""
    return all(
        getattr(process, "takes_votes", True) for process in cast.processes.values()
    )


def _words_for_vote(
    cast: Cast, node: Address, *, becomes_willing: bool
) -> tuple[str, str]:
    """The entry of the menu, and the note that follows it."""
    if _takes_votes(cast) and becomes_willing:
        entry = tr("{node} votes yes", node=node)
        note = tr("{node} will vote yes when it is asked.", node=node)
    elif _takes_votes(cast):
        entry = tr("{node} votes no", node=node)
        note = tr("{node} will vote no when it is asked.", node=node)
    elif becomes_willing:
        entry = tr("{node} can commit", node=node)
        note = tr("{node} will commit when it is told to.", node=node)
    else:
        entry = tr("{node} cannot commit", node=node)
        note = tr("{node} will abort when it is told to commit.", node=node)
    return entry, note


def _unless_too_late(
    experiment: Experiment,
    node: Address,
    changed_cast: Cast,
    steps: Sequence[WorldStep],
) -> Experiment:
    """Return the experiment, with a refusal if the node has voted already.

    A user's rule that reads `willing` can have any name. So the steps are replayed in
    the `changed_cast`, where the node votes the other way. The first step that turns
    out differently is the one in which it has voted. `keep` tells the viewer how many
    steps could be kept if they went back to before the vote.
    """
    if not steps:
        return experiment
    first_different = _steps_in_common(changed_cast, steps)
    for index, step in enumerate(steps):
        ran_vote_rule = step.choice.actor == node and step.rule == "vote"
        has_acted = index == first_different or ran_vote_rule
        # In one-phase commit nobody votes, so the refusal speaks of the decision.
        if has_acted and _takes_votes(changed_cast):
            refusal = tr("{node} has already voted.", node=node)
            return experiment._replace(refusal=refusal, keep=index)
        if has_acted or any(decision.node == node for decision in step.world.decisions):
            return experiment._replace(
                refusal=_refusal_after_decision(node, steps[-1].world), keep=index
            )
    return experiment


def _steps_in_common(cast: Cast, steps: Sequence[WorldStep]) -> int:
    """How many of the first steps have the same effects in another cast."""
    count = 0
    with suppress(Impossible, RuleFailed, TimeLimit), rule_limit():
        world = switched_on(cast)
        for step in steps:
            repeated = world.step(step.choice, step.now)
            if repeated.outcome != step.outcome:
                break
            world = repeated.world
            count += 1
    return count


def _refusal_after_decision(node: Address, world: World) -> str:
    """Say that a participant has decided already, or has been told to commit.

    A decision that still waits for the disk may yet be lost, so it does not count as
    made.
    """
    verdicts = [
        type(decision.value).__name__
        for decision in world.decisions
        if decision.node == node
    ]
    if not verdicts:
        # It has got the coordinator's command, but its decision is not on disk yet.
        return tr("{node} has already been told to commit.", node=node)
    if verdicts[-1] == "Commit":
        return tr("{node} has already committed.", node=node)
    if verdicts[-1] == "Abort":
        return tr("{node} has already aborted.", node=node)
    return tr("{node} has already decided.", node=node)
