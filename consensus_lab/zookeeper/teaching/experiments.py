"""What a viewer can try on a simulated ZooKeeper, and what "Check every schedule" judges there."""

import re
from collections.abc import Mapping, Sequence

from consensus_lab.kernel import Address, Cast, Invariant
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import settings_of
from consensus_lab.scenarios.free.offered import Experiment, Experiments
from consensus_lab.sim import Submit, World
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.messages import REQUESTS
from consensus_lab.zookeeper.teaching.simulation.server_process import ZooKeeperServer
from consensus_lab.zookeeper.teaching.simulation.workloads import Workload

ENDED_STATES = ("CLOSED", "EXPIRED_SESSION", "AUTH_FAILED")
"""The states of a client whose session is over."""
SEQUENCE_NUMBER = re.compile(r"\d{10}$")
DELETES_SEQUENTIAL_NODE = re.compile(r" Delete\(.*\d{10}")


class ZooKeeperExperiments(Experiments):
    """Adapts the board's menu of experiments to ZooKeeper's sessions, and to the sequential nodes of its recipes."""

    def is_request(self, cast: Cast, message: object) -> bool:
        return isinstance(message, REQUESTS)

    def add_client(self, experiment: Experiment, cast: Cast) -> Experiment:
        """Add one more client to the run. It connects only at a command, so the run so far stays the same."""
        settings = settings_of(cast)
        clients = settings["clients"] + 1
        # The cast's last `late` clients connect only at a command, so the new client becomes one of those.
        parameters = (("clients", str(clients)), ("late", str(settings["late"] + 1)))
        return experiment._replace(parameters=parameters, choices=(f"submit c{clients} Connect()",))

    def in_vain(self, world: World, node: Address) -> str:
        """Explain why a command for this node would have no effect. Return "" if we know of no reason."""
        process = world.processes.get(node)  # None while the node is down
        if isinstance(process, ZooKeeperClient) and process.state.name in ENDED_STATES:
            return tr("{node}'s session has ended, so it sends nothing. Add a client.", node=node)
        return ""

    def examples(self, world: World) -> list[str]:
        """Suggest a command that deletes the sequential node with the lowest number, whose name is long to type."""
        server = world.processes.get("zk")
        if not isinstance(server, ZooKeeperServer):
            return []  # The server is down, or this is an ensemble.
        in_line = []  # (sequence number, path) of each sequential node
        for node in server.view.nodes:
            number = SEQUENCE_NUMBER.search(node.path)
            if number:
                in_line.append((number[0], node.path))
        if not in_line:
            return []
        _, first_path = min(in_line)
        return [f"delete {first_path}"]

    def settings(self, cast: Cast) -> Mapping[str, Sequence[str]]:
        """The parameters that the menu offers, with their values. A run with a store can switch fencing on or off."""
        if "store" in cast.processes:
            return {"store": ("plain", "fenced")}
        return super().settings(cast)

    def unfair(self, request: Submit, world: World) -> str:
        """Say why a failure after this typed command would not be the recipe's fault. Return "" if it would be."""
        if world.cast.parameters.get("recipe") and DELETES_SEQUENTIAL_NODE.search(str(request)):
            return tr("The recipe assumes that nobody deletes its znodes by hand.")
        return ""


EXPERIMENTS = ZooKeeperExperiments()


def claims_that_can_fail(cast: Cast) -> tuple[Invariant, ...]:
    """The invariants that are worth checking in this cast.

    The usual ones are about recipes, so none can fail if the clients run no recipe. FENCED also needs the store.
    """
    workload = cast.parameters.get("workload", Workload)
    if not cast.parameters.get("recipe") and not workload.jobs:
        return tuple(claim for claim in cast.invariants if claim in workload.harms)
    has_store = "store" in cast.processes
    return tuple(claim for claim in cast.invariants if claim.name != "FENCED" or has_store)
