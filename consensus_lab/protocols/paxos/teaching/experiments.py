"""What a viewer can try on Paxos: add a proposer, or let one start a new ballot."""

from collections import Counter
from collections.abc import Sequence

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import settings_of
from consensus_lab.protocols.voting.teaching.experiments import (
    ProposerExperiments,
    proposal_for,
    proposers_of,
)
from consensus_lab.scenarios.free.offered import Experiment
from consensus_lab.sim import World, WorldStep


class PaxosExperiments(ProposerExperiments):
    """The changes that a viewer can make to a run of Paxos, from a menu.

    Besides adding a proposer, the menu lets each proposer start a new ballot.
    """

    def extra(self, world: World, steps: Sequence[WorldStep]) -> list[Experiment]:
        """Return the menu entries that Paxos adds: one for each proposer."""
        return [_new_ballot(node, world, steps) for node in proposers_of(world.cast)]

    def add_node(self, world: World, steps: Sequence[WorldStep]) -> Experiment:
        """Return the menu entry that adds a proposer, with a refusal if it is too late.

        A learner asks the proposers in turn: p1, p2, and then p1 again. With a new p3,
        its third question would have gone to p3, which would change the past. `keep`
        tells the viewer how many steps came before that question.
        """
        experiment = super().add_node(world, steps)
        # `newcomer` is the name of the new proposer, or None if none can be added.
        if experiment.refusal or not self.newcomer(world.cast):
            return experiment
        proposer_count = settings_of(world.cast)["proposers"]
        inquiries: Counter[Address | None] = Counter()
        for index, step in enumerate(steps):
            if step.rule != "inquire":
                continue
            learner = step.choice.actor
            # This learner has asked every proposer once, so it would ask the new one
            # next. The viewer must go back and `keep` only the steps before this one.
            if inquiries[learner] == proposer_count:
                refusal = tr(
                    "{node} would have asked another proposer by now.", node=learner
                )
                return experiment._replace(refusal=refusal, keep=index)
            inquiries[learner] += 1
        return experiment


def _new_ballot(node: Address, world: World, steps: Sequence[WorldStep]) -> Experiment:
    """Return the menu entry that makes this proposer start a ballot, in any state.

    Its `choices` are the steps that do so, as lines of a script.
    """
    machine = world.machines[node]
    menu_text = tr("{node} starts a new ballot", node=node)
    experiment = Experiment(menu_text, name=f"again {node}")  # Links use the name.
    wake_up = (f"resume {node}",) if machine.paused else ()
    propose = proposal_for(node, world, steps)  # a client's request, as a line

    timer_names = [type(armed.timer).__name__ for armed in machine.timers]
    if "Overdue" in timer_names:  # It is waiting, and a timeout begins a new ballot.
        return experiment._replace(choices=(*wake_up, f"fire {node} Overdue"))
    # A proposer of Paxos has `chosen`, but a user's replacement for it need not.
    if machine.up and getattr(world.processes[node], "chosen", None) is None:
        return experiment._replace(choices=(*wake_up, propose))
    # A proposer that knows the chosen value starts again only if it forgets that.
    crash = (f"crash {node}",) if machine.up else ()
    return experiment._replace(
        text=tr("{node} restarts and is asked again", node=node),
        choices=(*crash, f"recover {node}", propose),
    )


EXPERIMENTS = PaxosExperiments()
