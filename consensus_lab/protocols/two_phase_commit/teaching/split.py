"""What is at stake in a split transaction: the outcomes that disagree."""

from typing import NamedTuple

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names, called
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.two_phase_commit.messages import Abort, Commit


class Split(NamedTuple):
    """The nodes that disagree. Both sides are empty if no two nodes do."""

    committed: tuple[Address, ...] = ()
    aborted: tuple[Address, ...] = ()

    @property
    def nodes(self) -> tuple[Address, ...]:
        return self.committed + self.aborted


def split_in(view: View) -> Split:
    """Compare the latest decisions of all nodes.

    Only participants hold money, so a side names a coordinator only if it has no other
    node.
    """
    committed = _deciders(view, Commit)
    aborted = _deciders(view, Abort)
    return Split(committed, aborted) if committed and aborted else Split()


def participants_disagree(view: View) -> bool:
    """Whether one participant has committed and another has aborted."""
    roles = {view.cast.processes[node].role for node in split_in(view).nodes}
    return roles == {"participant"}


def _deciders(view: View, kind: type) -> tuple[Address, ...]:
    latest = dict(view.decisions)
    nodes = [node for node in view.cast.addresses if isinstance(latest.get(node), kind)]
    processes = view.cast.processes
    participants = [node for node in nodes if processes[node].role == "participant"]
    return tuple(participants or nodes)


def at_stake(chip: Chip) -> Chip:
    """Give a chip the look with which every board marks what is at stake."""
    return chip._replace(tone="red", look="dashed")


def plain_witness(view: View, invariant_name: str) -> str:
    """Say without notation how an invariant is violated. Empty if we have no words."""
    split = split_in(view)
    if invariant_name != "AC1" or not split.nodes:
        return ""
    return tr(
        "{some} committed, but {others} aborted",
        some=Names(map(called, split.committed)),
        others=Names(map(called, split.aborted)),
    )
