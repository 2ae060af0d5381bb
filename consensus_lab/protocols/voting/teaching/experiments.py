"""What a viewer can try on any protocol in which proposers compete for one value."""

from collections.abc import Sequence

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import NO_REQUESTS, words_of
from consensus_lab.scenarios.free.offered import (
    MOST,
    Experiment,
    Experiments,
    refusal_to_add,
    waiting_note,
    with_one_more,
)
from consensus_lab.scenarios.free.typed import submits
from consensus_lab.sim import World, WorldStep

COLOURS = (
    "red", "blue", "green", "pink", "gold", "grey", "teal", "lime", "plum", "white",
)  # fmt: skip
"""The values that new proposers get, unless the viewer types one."""


def proposers_of(cast: Cast) -> list[Address]:
    """The nodes that have a rule for `Propose`. For a user's own protocol, none."""
    is_from_users_file = bool(cast.source)
    if is_from_users_file:
        return []
    propose = words_of(cast)["Propose"]  # this protocol's class of that name
    return [node for node, process in cast.processes.items() if process.hears(propose)]


def proposal_for(node: Address, world: World, steps: Sequence[WorldStep]) -> str:
    """Return a line of script that sends this proposer a request for its value.

    An example is ``submit p1 Propose(red)``. The value is that of the proposer's first
    request, whether submitted or still planned. A proposer without any request gets a
    color that nobody has proposed.
    """
    submitted = [(submit.to, submit.request) for submit in submits(steps)]
    taken_values = []
    for receiver, request in [*submitted, *world.requests]:
        if not hasattr(request, "value"):
            continue
        if receiver == node:
            return f"submit {node} Propose({render(request.value)})"
        taken_values.append(request.value)
    unused = [colour for colour in COLOURS if colour not in taken_values] or COLOURS
    return f"submit {node} Propose({render(unused[0])})"


class ProposerExperiments(Experiments):
    """The changes that a viewer can make to a run with proposers, from a menu.

    The menu adds a proposer instead of a client, and warns if a request would be
    ignored.
    """

    def newcomer(self, cast: Cast) -> Address | None:
        """The name of the proposer that `add_node` would add, if there is one."""
        count = len(proposers_of(cast))
        # The board has room for MOST nodes of one role, and proposers must be called
        # p1, p2 and so on.
        if 0 < count < MOST and "p1" in cast.processes:
            return f"p{count + 1}"
        return None

    def judges_by_requests(self, cast: Cast) -> bool:
        """Whether an invariant assumes that the cast's requests are the only ones.

        Validity does: it rejects a chosen value that no such request has proposed.
        """
        return bool(proposers_of(cast))

    def in_vain(self, world: World, node: Address) -> str:
        """Say why this proposer would ignore a new value. Empty if it would not."""
        if node not in proposers_of(world.cast):
            return ""
        # The node may be down. If it is up, it may be a proposer of Paxos, which has
        # `chosen` and `value`, or one of `voting`, which has only `proposal`.
        proposer = world.processes.get(node)
        chosen = getattr(proposer, "chosen", None)
        if chosen is not None:
            return tr(
                "{node} knows that {value} is chosen, and only replies with that. "
                "A new proposer would start a ballot.",
                node=node,
                value=chosen,
            )
        has_value = getattr(proposer, "value", None) is not None
        if has_value or getattr(proposer, "proposal", None):
            return tr(
                "{node} keeps the first value that it was asked to propose. A new "
                "proposer would try yours.",
                node=node,
            )
        return ""

    def add_node(self, world: World, steps: Sequence[WorldStep]) -> Experiment:
        """Return the menu entry that adds a proposer, or that says why it cannot."""
        cast = world.cast
        if not self.newcomer(cast):
            return super().add_node(world, steps)
        experiment = Experiment(tr("add a proposer"), "add")
        refusal = refusal_to_add(cast, "proposers")
        if refusal:
            return experiment._replace(refusal=refusal)

        # `choices` is the step that submits the new proposer's request, if it has one.
        parameters, new_nodes, choices = with_one_more(cast, "proposers")
        if not world.requests:
            # None of the cast's requests is left to submit. So the larger cast gets
            # none either, and we write a request for the new proposer.
            parameters = (*parameters, NO_REQUESTS)
            choices = (proposal_for(new_nodes[0], world, steps),)
        if choices:
            note = tr(
                "{node} keeps this value. To propose your own instead, "
                'go back and send it to "{node} (new)".',
                node=new_nodes[0],
            )
        else:
            note = waiting_note(new_nodes)
        return experiment._replace(parameters=parameters, choices=choices, note=note)


EXPERIMENTS = ProposerExperiments()
