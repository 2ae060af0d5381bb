"""The experiments that the menu "What if …?" offers besides faults, and how a protocol adds experiments of its own."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from consensus_lab.kernel import Address, Cast
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import recast, settings_of
from consensus_lab.plugins.descriptor import descriptor_of, nearest_descriptor
from consensus_lab.sim import Submit, World, WorldStep

MOST = 9
"""The most nodes of one role. More columns cannot be read, and in a menu one digit names a node."""


class Experiment(NamedTuple):
    """Something that a viewer can do to a run: change parameters of its cast, and then take some steps."""

    text: str  # for a menu, and as the name of its branch
    name: str = ""  # the same in every language, for a link
    parameters: tuple[tuple[str, str], ...] = ()  # those of the cast that change
    choices: tuple[str, ...] = ()  # the steps that follow, as lines of a scenario
    refusal: str = ""  # why it cannot be done now
    # If the experiment is refused now, but was possible earlier: the number of steps after which it can branch off.
    keep: int | None = None
    note: str = ""  # to be said afterwards, because the picture does not show it


class Experiments:
    """The experiments that fit any cast.

    A subject that offers more overrides some of these methods, and names an object of its class under the key
    `experiments` of its descriptor. In all methods, `steps` are the steps that have led to `world`.
    """

    def extra(self, world: World, steps: Sequence[WorldStep]) -> list[Experiment]:
        """The experiments that only this protocol has."""
        return []

    def add_node(self, world: World, steps: Sequence[WorldStep]) -> Experiment:
        """The experiment that adds a node which makes requests. It has a refusal if the cast can take none."""
        experiment = Experiment(tr("add a client"), "add")
        refusal = refusal_to_add(world.cast, "clients")
        if refusal:
            return experiment._replace(refusal=refusal)
        return self.add_client(experiment, world.cast)

    def add_client(self, experiment: Experiment, cast: Cast) -> Experiment:
        """Fill in the parameters and the steps that add a client to a cast that has room for one."""
        larger = with_one_more(cast, "clients")
        note = "" if larger.first_request else waiting_note(larger.new_nodes)
        return experiment._replace(parameters=larger.parameters, choices=larger.first_request, note=note)

    def newcomer(self, cast: Cast) -> Address | None:
        """The name of the node that `add_node` would add, if a typed request can be sent to it beforehand."""
        return None

    def judges_by_requests(self, cast: Cast) -> bool:
        """Whether an invariant assumes that the requests which the cast lists are the only ones.

        A viewer's own request would violate such an invariant. So that request cancels the cast's list.
        """
        return False

    def is_request(self, cast: Cast, message: object) -> bool:
        """Whether a client could send a message that the viewer has typed. It is asked if there is no table `typed`."""
        request_classes = {type(request) for _, request in cast.requests}
        return not request_classes or type(message) in request_classes

    def in_vain(self, world: World, node: Address) -> str:
        """Why a request to this node will start nothing, if that is known. Otherwise empty."""
        return ""

    def examples(self, world: World) -> list[str]:
        """Lines that are worth typing in this very state, besides the examples in the descriptor."""
        return []

    def settings(self, cast: Cast) -> Mapping[str, Sequence[str]]:
        """The values that the menu of variants offers, by parameter."""
        return descriptor_of(cast).settings

    def unfair(self, request: Submit, world: World) -> str:
        """A sentence if this request breaks an assumption of the protocol, and otherwise empty.

        The board adds it to the report of a violated invariant, so that nobody takes the violation for a bug.
        """
        return ""


def experiments_of(cast: Cast) -> Experiments:
    """The experiments that the descriptor of this cast names, or else those of any cast. Raises BadInput."""
    subject = nearest_descriptor(cast)
    if not subject.experiments:
        return Experiments()
    return subject.code_of_type(subject.experiments, Experiments)


# -- one more node -----------------------------------------------------------------------------------------------------


class LargerCast(NamedTuple):
    """What changes when a cast gets one more node of a role."""

    parameters: tuple[tuple[str, str], ...]
    new_nodes: list[Address]
    first_request: tuple[str, ...]  # the step that submits it; empty if the cast has no request for the new node


def refusal_to_add(cast: Cast, parameter: str) -> str:
    """Why a cast cannot get one more of the nodes that a parameter such as "clients" counts. Empty if it can."""
    settings = settings_of(cast)
    count = settings.get(parameter)
    if not isinstance(count, int):
        return tr("No client can be added here: its clients are not nodes of the picture, or their number is fixed.")
    # These two parameters mark a cast for the model checker ("bare"), and one whose clients a test controls ("caller").
    has_scripted_clients = settings.get("bare") or settings.get("caller")
    if count >= MOST or descriptor_of(cast).fixed_size or has_scripted_clients:
        return tr("This board takes no more than {count} clients.", count=count)
    return ""


def with_one_more(cast: Cast, parameter: str) -> LargerCast:
    """Make the cast again with a parameter such as "clients" raised by one, and return what has changed. Raises
    BadInput.
    """
    changes = {parameter: str(settings_of(cast)[parameter] + 1)}
    larger = recast(cast, changes)
    new_nodes = [node for node in larger.addresses if node not in cast.processes]
    requests = [str(Submit(to, request)) for to, request in larger.requests if to in new_nodes]
    return LargerCast(tuple(changes.items()), new_nodes, tuple(requests[:1]))


def waiting_note(new_nodes: Sequence[Address]) -> str:
    """The note for a new node that has nothing to do, so that the picture hardly changes."""
    return tr("{node} has joined and is waiting for a request.", node=", ".join(new_nodes))
