"""Gets a history of clients' calls from a history file, from a trace, or from a scenario.

For a run, a function of the protocol (a `Reading`) says which messages are calls and which are answers. It makes no
difference which server got a request, or how often. To record calls to real processes, use `Recorder`.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from consensus_lab.check.linearizability import History, Model, Operation
from consensus_lab.check.linearizability.history import FORMAT, HistoryFile, is_history, read
from consensus_lab.check.linearizability.service import ModelService, history_in
from consensus_lab.kernel import CLIENT, Cast, Decide, Send
from consensus_lab.kernel.trace import BadText
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.descriptor import descriptor_of, descriptors
from consensus_lab.scenarios.costs import left
from consensus_lab.scenarios.replay import beginning, is_trace
from consensus_lab.scenarios.targets import steps_of_target
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.user_code.user_files import read_text


@dataclass(frozen=True)
class CallForm:
    """Describes a message that is a client's call. `token` identifies the call, and its `Answer` has the same token."""

    token: Hashable
    client: str
    verb: str
    arguments: tuple[Any, ...] = ()


@dataclass(frozen=True)
class Answer:
    """Describes a message that answers the call with this token."""

    token: Hashable
    value: Any = None


Reading = Callable[[Any], CallForm | Answer | None]
"""Recognizes the messages and decisions that are calls or answers, and returns None for all others."""


@dataclass(frozen=True)
class ServedHistory:
    """The history of a cast with a service, and the model that this service must follow."""

    history: History
    model: Model


# -- from a run -------------------------------------------------------------------------------------------------------


def history_of(steps: Iterable[WorldStep], reading: Reading) -> History:
    """Return the clients' operations in this run. Each call and each answer gets a moment of its own.

    `reading` is a function that recognizes which of the protocol's messages are calls and answers. A repeated request
    is the same call, and only its first answer counts.
    """
    events: list[Any] = []
    for step in steps:
        events += client_events(step)
    operations: dict[Hashable, Operation] = {}  # by token
    for moment, event in enumerate(events):
        match reading(event):
            case CallForm(token, client, verb, arguments) if token not in operations:
                operations[token] = Operation(client, verb, arguments, moment)
            case Answer(token, value) if token in operations and operations[token].returned is None:
                operations[token] = replace(operations[token], returned=moment, answer=value)
    return tuple(operations.values())


def client_events(step: WorldStep) -> Iterator[Any]:
    """Yield what clients can see of a step: the request that it submits, and then its replies and decisions."""
    if isinstance(step.choice, Submit):
        yield step.choice.request
    for effect in left(step):  # the effects that happen now, as opposed to those that still wait for the disk
        if isinstance(effect, Decide):
            yield effect.value
        elif isinstance(effect, Send) and effect.to == CLIENT:
            yield effect.message


# -- by name -----------------------------------------------------------------------------------------------------------


def history_named(target: str) -> HistoryFile | ServedHistory:
    """Return the history of a history file, a trace or a scenario. Raises BadInput for any other target."""
    start_of_file = beginning(target)  # empty if the target is not a file
    if is_history(start_of_file):
        try:
            return read(read_text(Path(target)))
        except BadText as error:
            raise BadInput(f"{target}: {error}") from None
    try:
        cast, steps, _ = steps_of_target(target)
    except BadInput as error:
        message = str(error)
        if Path(target).is_file() and not is_trace(target):
            message += f"; and a history begins with {FORMAT!r}"  # the user may have meant it to be one
        raise BadInput(message) from None
    return _history_of_run(cast, steps)


def _history_of_run(cast: Cast, steps: Sequence[WorldStep]) -> HistoryFile | ServedHistory:
    """Extract the history of a run. Raises BadInput if the protocol has no calls of clients.

    The clients that `with_service` adds log their calls and answers as decisions. For any other cast, the protocol's
    descriptor must name a function (a `Reading`) that recognizes them among the messages.
    """
    if isinstance(cast.service, ModelService):
        last_world = steps[-1].world if steps else World.of(cast)
        clients_decisions = [decision for decision in last_world.decisions if decision.node in cast.clients]
        return ServedHistory(history_in(clients_decisions), cast.service.model)

    protocol = descriptor_of(cast)
    if not protocol.history:
        sources = ", ".join(other.name for other in descriptors() if other.history)
        sources += ", and of a cast that with_service has made"
        raise BadInput(f"{cast.protocol} has no calls of clients; histories can be taken from runs of {sources}")
    reading_reference, model_name = protocol.history
    reading = protocol.code(reading_reference)  # imports the function
    return HistoryFile(history_of(steps, reading), model_name)
