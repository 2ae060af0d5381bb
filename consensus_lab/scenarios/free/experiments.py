"""Experiments: what a viewer can do to a run besides faults, such as typing a request or adding a client.

Some experiments need a cast with other parameters. We never patch a world for that. Instead we take the same steps
again from the start of the new cast, and each must have the same effects as before. So the result is a run of the real
protocol, which a scenario file can repeat, and the pictures of the earlier rounds stay true.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import product

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import NO_REQUESTS, recast, settings_of, words_of
from consensus_lab.plugins.descriptor import built_in, descriptor_of
from consensus_lab.scenarios.free.offered import Experiment as Experiment
from consensus_lab.scenarios.free.offered import experiments_of
from consensus_lab.scenarios.free.typed import cleaned, request_of, submits
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.sim import Impossible, Partition, Resume, RuleFailed, Submit, World, WorldStep
from consensus_lab.sim.reading import RECORDED, USAGE, BadChoice, read_choice
from consensus_lab.user_code.time_limit import rule_limit


def experiments(start: World, steps: Sequence[WorldStep]) -> list[Experiment]:
    """All experiments that fit this protocol, including those for which it is too late after these steps."""
    world = steps[-1].world if steps else start
    offered = experiments_of(world.cast)
    return [*_for_parameters(world, steps), *offered.extra(world, steps), offered.add_node(world, steps)]


def _for_parameters(world: World, steps: Sequence[WorldStep]) -> Iterator[Experiment]:
    """The experiments that depend only on a parameter of the cast, and so also fit a user's cast with that parameter.

    The descriptors of the course name the functions that make them, under the key `experiments_by_parameter`.
    """
    parameters = settings_of(world.cast)
    for subject in built_in().values():
        for parameter, reference in subject.experiments_by_parameter.items():
            if parameter in parameters:
                make_experiments = subject.function(reference)
                yield from make_experiments(world, steps)


def carry_out(
    experiment: Experiment, start: World, steps: Sequence[WorldStep]
) -> tuple[World, list[WorldStep], list[WorldStep]]:
    """Apply an experiment to the run that has taken these steps. Raises BadInput.

    Returns the first world of the new run, its steps before the experiment, and the steps of the experiment.
    """
    # An experiment that is refused now may still be possible if we go back, and keep only the first `keep` steps.
    if experiment.refusal and experiment.keep is None:
        raise BadInput(experiment.refusal)
    kept_steps = list(steps[: experiment.keep])  # all of them if `keep` is None
    new_steps: list[WorldStep] = []
    try:
        with rule_limit():
            if experiment.parameters:
                new_cast = recast(start.cast, dict(experiment.parameters))
                start, kept_steps = _repeat_in_cast(new_cast, start.cast, kept_steps)
            world = kept_steps[-1].world if kept_steps else start
            for line in experiment.choices:
                step = world.step(read_choice(line, world, words_of(world.cast)))
                new_steps.append(step)
                world = step.world
    except (Impossible, BadChoice, RuleFailed, TimeLimit) as error:
        raise _refused(error) from None
    return start, kept_steps, new_steps


def _refused(error: BaseException) -> BadInput:
    reason = error.reason if isinstance(error, Impossible) else str(error)
    return BadInput(tr("That cannot be done: {reason}.", reason=translated(reason)))


def _repeat_in_cast(new_cast: Cast, old_cast: Cast, steps: Sequence[WorldStep]) -> tuple[World, list[WorldStep]]:
    """Take the steps of the old cast in the new one. Returns the new first world and the repeated steps.

    Raises BadInput if a step has other effects than before.
    """
    # The first world of the new cast, which checks the same invariants as the old one.
    start = switched_on(new_cast.claiming(*old_cast.invariants))
    new_nodes = frozenset(new_cast.addresses) - set(old_cast.addresses)
    world = start
    repeated_steps = []
    for step in steps:
        choice = step.choice
        if isinstance(choice, Partition):
            choice = _partition_with(new_nodes, choice, new_cast)
        repeated = world.step(choice, step.now)
        if repeated.outcome != step.outcome:
            raise BadInput(tr("That would change what has already happened. Go back to the start first."))
        repeated_steps.append(repeated)
        world = repeated.world
    return start, repeated_steps


def _partition_with(new_nodes: frozenset[Address], partition: Partition, cast: Cast) -> Partition:
    """Extend an earlier partition to the nodes that an experiment has added to the cast.

    They join the side that has the most nodes of other roles. So a new client joins the side with the most servers.
    """
    new_roles = {cast.processes[node].role for node in new_nodes}

    def count_other_roles(side: frozenset[Address]) -> int:
        return sum(cast.processes[node].role not in new_roles for node in side)

    best_side = max(partition.sides, key=count_other_roles)
    sides = [side | new_nodes if side is best_side else side for side in partition.sides]
    return Partition(tuple(sides))


# -- a typed line ------------------------------------------------------------------------------------------------------


def typed(text: str, node: Address, start: World, steps: Sequence[WorldStep]) -> Experiment:
    """Turn a line that a viewer has typed into an experiment. Raises BadInput.

    The line is either a step such as ``cut n1 -> n2``, or a request for `node`. That node may not exist yet, and then
    the experiment first adds it to the cast.
    """
    text = cleaned(text)
    world = steps[-1].world if steps else start
    if not _is_a_step(text, world):
        return _typed_request(text, node, world, steps)
    if RECORDED.fullmatch(text):
        # Such a step can make up a message or lose a record, which no protocol withstands.
        raise BadInput(tr("Only the recording of a real server has such a step."))
    submit = re.fullmatch(r"submit (?P<node>\S+) (?P<request>.+)", text)
    # A request that is written as a step needs the same checks as any other. A name alone means one of the cast's own.
    if submit is not None and not submit["request"].isidentifier():
        return _typed_request(submit["request"], submit["node"], world, steps)
    return Experiment(text, choices=_link_by_link(text, world))


def _typed_request(text: str, node: Address, world: World, steps: Sequence[WorldStep]) -> Experiment:
    """The experiment that submits a typed request to `node`, after adding or waking that node if necessary."""
    protocol_experiments = experiments_of(world.cast)
    parameters: dict[str, str] = {}
    if node == protocol_experiments.newcomer(world.cast):
        addition = protocol_experiments.add_node(world, steps)
        if addition.refusal:
            raise BadInput(addition.refusal)
        # NO_REQUESTS is the parameter ``requests=none``, which cancels the requests that the cast has prepared.
        parameters = dict([*addition.parameters, NO_REQUESTS])
        world = switched_on(recast(world.cast, parameters))
    elif node not in world.machines:
        raise BadInput(tr("The requests of this protocol carry no value."))
    elif _replaces_prepared_requests(world.cast, steps):
        parameters = dict([NO_REQUESTS])

    choices = []
    note = in_vain(world, node)  # why this request will start nothing, if that is known
    if world.machines[node].paused:
        # The request would wait in the node's socket, where nobody can observe it. So the node wakes up, and takes it
        # before its other messages and timers. That is the order in which a stale answer is possible.
        choices.append(str(Resume(node)))
        world = world.step(Resume(node)).world
        note = note or tr(
            "{node} wakes up and handles this request before everything else that was waiting.", node=node
        )
    try:
        choices.append(str(request_of(text, node, world, steps)))
    except Impossible as error:
        raise _refused(error) from None
    return Experiment(f"{node}: {text}", parameters=tuple(parameters.items()), choices=tuple(choices), note=note)


def _is_a_step(text: str, world: World) -> bool:
    """Whether a line begins with the verb of a step and a node, as ``crash n1`` does. Otherwise it is a request."""
    words = re.sub("->|,", " ", text).split()
    if len(words) < 2:
        return False
    verb, subject = words[:2]
    return verb in USAGE and (subject in world.machines or subject == "all")


def _replaces_prepared_requests(cast: Cast, steps: Sequence[WorldStep]) -> bool:
    """Whether a request that the viewer types should cancel the requests that the cast has prepared.

    It does if it is the first request of the run, because the viewer then wants to watch that one alone. It always does
    if an invariant assumes that the cast's list of requests is complete, because a further request would violate that
    invariant.
    """
    has_patterns_for_typing = bool(descriptor_of(cast).typed)  # without them, the cast's requests are the examples
    if not cast.requests or not has_patterns_for_typing:
        return False
    invariant_relies_on_list = experiments_of(cast).judges_by_requests(cast)
    return invariant_relies_on_list or not submits(steps)


def _link_by_link(text: str, world: World) -> tuple[str, ...]:
    """Expand ``cut n1,n2 -> n3`` into a step for each link that is not cut yet, and `heal` alike.

    Any other line is one step. If no step would change anything, they are all kept, so that the first one is refused
    with its reason.
    """
    match = re.fullmatch(r"\s*(cut|heal) (.+)->(.+)", text)
    if match is None:
        return (text,)
    verb = match[1]
    senders = match[2].replace(",", " ").split()
    receivers = match[3].replace(",", " ").split()
    all_steps = {(sender, to): f"{verb} {sender} -> {to}" for sender, to in product(senders, receivers) if sender != to}

    should_be_cut = verb == "cut"
    needed_steps = []
    for (sender, to), step in all_steps.items():
        link_exists = sender in world.machines and to in world.machines
        is_done = link_exists and world.network.is_cut((sender, to)) == should_be_cut
        if not is_done:
            needed_steps.append(step)
    return tuple(needed_steps) or tuple(all_steps.values()) or (text,)


def submitted(choice: Submit, world: World) -> Experiment:
    """Turn a request that the viewer has chosen from a menu into an experiment.

    An invariant may assume that the cast's list of requests is complete. If this request is not in that list, we then
    cancel the list, so that the invariant does not raise a false alarm.
    """
    cast = world.cast
    is_unknown_to_cast = bool(cast.requests) and (choice.to, choice.request) not in cast.requests
    replaces_requests = is_unknown_to_cast and experiments_of(cast).judges_by_requests(cast)
    parameters = (NO_REQUESTS,) if replaces_requests else ()  # that is ``requests=none``
    return Experiment(str(choice), parameters=parameters, choices=(str(choice),), note=in_vain(world, choice.to))


def in_vain(world: World, node: Address) -> str:
    """Why a request to this node will start nothing, if that is known. Otherwise empty."""
    return experiments_of(world.cast).in_vain(world, node)


def newcomer(cast: Cast) -> Address | None:
    """The name of a node that the cast does not have yet, and that a typed request would add."""
    return experiments_of(cast).newcomer(cast)
