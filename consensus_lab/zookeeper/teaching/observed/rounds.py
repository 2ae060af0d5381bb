"""One round of the board, as the sentences read it: its messages, and the events that its nodes have reported."""

from collections.abc import Sequence

from consensus_lab.kernel import Address, View
from consensus_lab.presentation.facts import Arrival, Delivery, Names
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld, sorted_names
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import ClientEvent, ServerEvent
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientEntry


class Round:
    """The steps between two pictures of the board, together with the simulated worlds `before` and `after` them.

    `deliveries` and `steps` have only the messages that the board draws as part of this round. The methods that return
    events cover all steps, also those that are not drawn by themselves, such as the arrival of an answer.
    """

    def __init__(
        self, before: View, after: View, deliveries: Sequence[Delivery] = (), steps: Sequence[Arrival] = ()
    ) -> None:
        self.before = ZooKeeperWorld(before)
        self.after = ZooKeeperWorld(after)
        self.deliveries = deliveries
        self.steps = steps

    # -- what the nodes have reported --------------------------------------------------------------------------------

    @property
    def server_entry_count(self) -> int:
        """The number of messages that the server has handled in this round. Each is an entry of its history."""
        return _entries_added(self.before.server_messages_handled, self.after.server_messages_handled)

    def server_events(self) -> list[ServerEvent]:
        """The events that the server has reported in this round, in order."""
        events: list[ServerEvent] = []
        for entry in self.after.server_history(self.server_entry_count):
            events += entry.outcome.events
        return events

    def client_entries(self, client: Client) -> list[ClientEntry]:
        """The messages that a client of `self.after` has handled in this round, each with its outcome."""
        count_before = Client(self.before, client.name).messages_handled
        return client.history(_entries_added(count_before, client.messages_handled))

    def client_events(self, client: Client) -> list[ClientEvent]:
        """The events that a client has reported in this round, in order. `client` is from `self.after`."""
        events: list[ClientEvent] = []
        for entry in self.client_entries(client):
            events += entry.outcome.events
        return events

    # -- who has sent and received what ------------------------------------------------------------------------------

    def receivers_of(self, *message_types: type) -> Names:
        """The nodes that a message or a timer of these types has reached."""
        return sorted_names(delivery.to for delivery in self.deliveries if isinstance(delivery.message, message_types))

    def heard_by_server(self, *message_types: type) -> Names:
        """The nodes from which a message of these types has reached the server."""
        at_server = [delivery for delivery in self.deliveries if delivery.to == SERVER]
        return sorted_names(delivery.sender for delivery in at_server if isinstance(delivery.message, message_types))

    def senders_of(self, message_type: type) -> Names:
        """The nodes that have sent a new message of this type during the round."""
        # A step is the arrival of a message at `step.to`, and `step.sends` is what that node has sent in response.
        return sorted_names(step.to for step in self.steps if step.sends(message_type))

    def is_listening(self, name: Address) -> bool:
        """Whether a client reads what the server sends it in this round.

        A client that has hung up or restarted reads nothing on its old connection, which the server may still use.
        """
        states = (Client(self.before, name).state, Client(self.after, name).state)
        return self.after.hears_server(name) and KeeperState.CONNECTED in states


def _entries_added(count_before: int, count_after: int) -> int:
    """How many entries of a node's history are new, given its length before and after a round."""
    if count_after < count_before:
        # The node has crashed or restarted during this round, so its history began again.
        return count_after
    return count_after - count_before
