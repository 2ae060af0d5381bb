"""Reads the clients' history from a run of Multi-Paxos, to check linearizability."""

from consensus_lab.check.linearizability.histories_of_runs import Answer, CallForm
from consensus_lab.kernel.client import verb_and_arguments
from consensus_lab.protocols.multi_paxos.messages import Invoked, Returned


def read_key_value(event: object) -> CallForm | Answer | None:
    """Turn a client's announcement into a call or an answer. None for other events.

    The client and the number of a request are the token that pairs the two.
    """
    match event:
        case Invoked(request):
            verb, arguments = verb_and_arguments(request.operation)
            if verb == "put":
                # Our Put returns the old value, and the model `kv` calls that a swap.
                verb = "swap"
            token = (request.client, request.number)
            return CallForm(token, request.client, verb, arguments)
        case Returned(request, reply):
            token = (request.client, request.number)
            return Answer(token, reply.result)
    return None
