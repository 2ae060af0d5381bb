"""Describes a ZooKeeper run in a report: which steps get a line, and what they have found or changed in the tree.

One request takes three or four steps of the simulator, but only one of them matters: the step in which the server
carries it out. So a request gets one line, with its result, and disks, pings and timers get none. The board's caption
for a whole round would not do, because it merges the requests of several clients, and their order is often the cause of
a failure.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from consensus_lab.grading import reports
from consensus_lab.kernel import Decide, Disconnected, Send
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import happening, lost_in
from consensus_lab.narrator.lines import Line, Weight, up_to_the_end
from consensus_lab.sim import Choice, Deliver, Fire, Reset, Submit, Sync, World, WorldStep
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.zookeeper.teaching.observed.reading import client_names, error_of, quoted, reason, server_of
from consensus_lab.zookeeper.teaching.observed.rounds import Round
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView, Znode
from consensus_lab.zookeeper.teaching.words.client_captions import ClientNews, client_clauses

LAST_LINES = 12  # the lines at the end of a run that a report always keeps
MOST_NODES = 6  # in the description of the final tree
MOST_NAMES = 4  # in one list
FAULT_MARK = "✗"

SHOWN_ON_ARRIVAL = (*m.REQUESTS, m.SetWatches, m.Event, m.Write, m.Written)
"""The messages that get a line of the report when they arrive."""
METHODS = {
    m.Create: "create",
    m.Delete: "delete",
    m.SetData: "set",
    m.Multi: "transaction",
    m.GetData: "get",
    m.Exists: "exists",
    m.GetChildren: "get_children",
}
"""What the handouts call the requests."""
WRITES = (m.Create, m.Delete, m.SetData, m.Multi)
READS = (m.GetData, m.Exists, m.GetChildren)


def brief(value: object) -> str:
    """Shorten a value for a sentence. Long data keeps both of its ends, because that is where similar data differs."""
    if isinstance(value, bytes) and len(value) > 12:
        return tr("{start}...{end} ({count} bytes)", start=repr(value[:4]), end=repr(value[-4:]), count=len(value))
    return reports.brief(value)


def report_lines(start: World, steps: Sequence[WorldStep], grader: str = "") -> Iterator[str]:
    """Describe a run and its final state. `grader` is the client that does not run the student's code."""
    yield from up_to_the_end(lines_of(start, steps, grader), steps, LAST_LINES)
    if steps:
        yield from at_the_end(steps[-1].world)


def lines_of(start: World, steps: Sequence[WorldStep], grader: str) -> list[Line]:
    """Return a line of the report for each step that matters. `grader` is the client that the grader controls.

    The weight of a line decides whether it stays when the report is too long. From the most important to the least:
    faults (DECISIVE), commands (TURN), writes (MUST), reads (KEY), and reads that are repeated later (CHANGE).
    """
    last_index_of = {step.choice: index for index, step in enumerate(steps) if isinstance(step.choice, Deliver)}
    lines = []
    for index, step in enumerate(steps):
        choice = step.choice
        before = steps[index - 1].world if index > 0 else start
        changes = _changes_of_tree(before, step.world) if choice.actor == SERVER else []
        fault = _fault_in(before, step)

        weight = Weight.MUST
        clauses = []
        if fault:
            weight = Weight.DECISIVE
            clauses = [fault, *changes]
        elif isinstance(choice, Submit):
            weight = Weight.TURN
            clauses = _describe_command(choice, steps[index + 1 :], start.cast.parameters)
        elif isinstance(choice, Deliver) and isinstance(choice.message, SHOWN_ON_ARRIVAL):
            # A message that leaves the tree as it was, such as a read, matters less than a write. It gets the low
            # weight KEY, or the even lower weight CHANGE if it is repeated later.
            if not changes:
                is_repeated_later = last_index_of[choice] > index
                weight = Weight.CHANGE if is_repeated_later else Weight.KEY
            clauses = [_describe_arrival(choice, step, changes, grader)]

        clauses.extend(_effects_on_client(before, step))
        if clauses:
            lines.append(Line(index, weight, tr("; ").join(clauses)))
    return lines


# -- faults ------------------------------------------------------------------------------------------------------------


def _fault_in(before: World, step: WorldStep) -> str:
    """Describe the fault in this step, or the repair of one. Returns "" for all other steps."""
    choice = step.choice
    if isinstance(choice, Reset):
        client = choice.to if choice.sender == SERVER else choice.sender
        return f"{FAULT_MARK} {_describe_broken_connection(before, step, client)}"
    if isinstance(choice, Fire) and choice.actor == SERVER:
        return _describe_expiries(server_of(before), server_of(step.world))
    if isinstance(choice, Deliver | Fire | Submit | Sync):
        return ""
    if choice.fault:
        return f"{FAULT_MARK} {happening(choice)}"
    return happening(choice)  # a repair, such as a restart


def _describe_expiries(before: ServerView, after: ServerView) -> str:
    """Say which sessions a timer of the server has ended. Returns "" if it has ended none."""
    expiries = []
    for (client, was_open), (_, is_open) in zip(before.sessions, after.sessions, strict=False):
        if was_open and not is_open:
            expiries.append(tr("the session of {client} expires", client=client))
    if not expiries:
        return ""
    return f"{FAULT_MARK} " + tr("; ").join(expiries)


def _describe_broken_connection(before: World, step: WorldStep, client: str) -> str:
    """Say that a connection breaks, and mention the request or the answer that is lost with it."""
    for lost in lost_in(before, step):
        if isinstance(lost.message, m.Reply | m.Refused):
            return tr("{client} loses its connection, along with the answer to its last request", client=lost.to)
        request_name = METHODS.get(type(lost.message))
        if request_name:
            return tr("{client}'s {request} is lost in transit", client=lost.sender, request=request_name)
    return tr("{client} loses its connection", client=client)


# -- commands and requests ---------------------------------------------------------------------------------------------


def _describe_command(command: Submit, later_steps: Sequence[WorldStep], parameters: Mapping[str, Any]) -> list[str]:
    """Describe a command that the test gives to a node. Return one clause, or none if a later line will describe it.

    `parameters` are those of the run's cast.
    """
    request: Any = command.request  # A test's script can submit any message.
    if isinstance(request, m.Call):
        # The cast's `Caller` may wrap this method, and pass the recipe other arguments, such as a callback. We then
        # write "add(…)", because the values in the command are not what the student's code has received.
        # `request.given` has the arguments in the command.
        has_other_arguments = request.given and hasattr(parameters.get("caller"), request.method)
        arguments = "…" if has_other_arguments else ", ".join(map(brief, request.given))
        return [tr("{client} calls {call}", client=command.to, call=f"{request.method}({arguments})")]
    if isinstance(request, m.Age | m.Write):  # The grader raises a node's version, or writes to the store.
        return [request.arrival(tr("the grader"), command.to)]

    arrival = Deliver(command.to, SERVER, request)
    if any(step.choice == arrival for step in later_steps):
        return []  # The request gets its line when it reaches the server.
    can_describe_itself = hasattr(request, "arrival")
    if can_describe_itself:
        return [request.arrival(command.to, SERVER)]
    return [happening(command)]


def _describe_arrival(delivery: Deliver, step: WorldStep, changes: list[str], grader: str) -> str:
    """Describe a message that arrives, and its result. For a successful write, the `changes` say all that matters."""
    message: m.Described = delivery.message  # one of SHOWN_ON_ARRIVAL
    sender = delivery.sender
    if sender == grader:
        sender = tr("the grader ({client})", client=grader)
    if changes and isinstance(message, WRITES):
        return tr("{client} writes: {changes}", client=sender, changes=tr(", ").join(changes))
    description = message.arrival(sender, delivery.to)  # such as "c1 asks for the data of /a"
    if isinstance(message, READS + WRITES):
        result = _describe_result(message, _answer_to(delivery.sender, step))
        description = tr("{request}: {result}", request=description, result=result)
    return tr("; ").join([description, *changes])


def with_version_remark(text: str, choice: Choice, grader: str) -> str:
    """Add a remark to the line of a step in which the student's code overwrites a node whatever its version is."""
    if isinstance(choice, Deliver) and choice.sender != grader and ignores_the_version(choice.message):
        if isinstance(choice.message, m.Multi):
            return tr("{write} (none of these writes checks a version)", write=text)
        return tr("{write} (without a version check)", write=text)
    return text


def ignores_the_version(request: object) -> bool:
    """Whether this request overwrites a node's data, whatever has been written there in the meantime."""
    if isinstance(request, m.Multi):
        # One part with a version guards the whole transaction.
        versioned = [part for part in request.writes if isinstance(part, m.CheckVersion | m.SetData | m.Delete)]
        is_guarded = any(part.version != m.ANY_VERSION for part in versioned)
        return not is_guarded and any(map(ignores_the_version, request.writes))
    return isinstance(request, m.SetData) and request.version == m.ANY_VERSION


def _answer_to(client: str, step: WorldStep) -> m.Reply | m.Refused | None:
    """Return the answer that the server gives this client in this step, if any."""
    for effect in step.asked:  # everything that the server's rule has done in this step
        if isinstance(effect, Send) and effect.to == client and isinstance(effect.message, m.Reply | m.Refused):
            return effect.message
    return None


def _describe_result(request: object, answer: m.Reply | m.Refused | None) -> str:
    """Say what a read has found, or why a write has changed nothing."""
    if answer is None:
        return tr("no answer yet")
    error = error_of(answer, is_multi=isinstance(request, m.Multi))
    if error == "NONODE" and isinstance(request, READS):
        if request.watch and not isinstance(request, m.Exists):  # Only `exists` can watch a node that is missing.
            return tr("there is no such node, so no watch is set")
        return tr("there is no such node")
    if error:
        return tr("rejected because {why}", why=reason(error))

    value = answer.value if isinstance(answer, m.Reply) else None
    match request, value:
        case m.GetChildren(), children:
            return _listed(sorted(children or ())) or tr("none")
        case m.GetData(), (data, stat):
            return tr("{data}, with version {version}", data=quoted(data), version=stat.version)
        case m.Exists(), _:
            return tr("it exists")
    return tr("nothing changes")


def _changes_of_tree(before: World, after: World) -> list[str]:
    """Return a clause for each node that a step has created, written or deleted."""
    old_nodes = {node.path: node for node in server_of(before).nodes}
    new_nodes = {node.path: node for node in server_of(after).nodes}
    changes = []
    for path, node in new_nodes.items():
        old_node = old_nodes.get(path)
        if old_node is None:
            if node.data:
                changes.append(tr("{path} is created with {data}", path=path, data=quoted(node.data)))
            else:
                changes.append(tr("{path} is created", path=path))
        elif node.data != old_node.data or node.version != old_node.version:
            changes.append(tr("{path} becomes {data}", path=path, data=quoted(node.data)))
    for path in old_nodes:
        if path not in new_nodes:
            changes.append(tr("{path} is deleted", path=path))
    return changes


def _effects_on_client(before: World, step: WorldStep) -> Iterator[str]:
    """Say what a step means for the client that takes it: for its connection, its lock, and the end of its call."""
    choice = step.choice
    client = choice.actor
    if client in (None, SERVER):
        return
    # We leave out the board's clauses for the end of a recipe. The loop below describes it with its result or error.
    left_out = [ClientNews.FINISHED, ClientNews.LEFT_ELECTION, ClientNews.FAILED]
    if isinstance(choice, OfEnvelope) and isinstance(choice.message, Disconnected):
        left_out.append(ClientNews.LOST_CONNECTION)  # The line of the fault has said that already.
    yield from client_clauses(Round(before, step.world), left_out=left_out)
    for effect in step.asked:  # everything that the client's rule has done in this step
        if isinstance(effect, Decide) and isinstance(effect.value, m.Ended):
            yield f"{client} {effect.value.announcement()}"


# -- the final state ---------------------------------------------------------------------------------------------------


def at_the_end(end: World, most_nodes: int = MOST_NODES) -> list[str]:
    """Describe the nodes of the final tree, and the watches that could still wake each waiting client."""
    server = server_of(end)
    # An empty node with children is only a folder, and needs no mention.
    parents = {node.path.rpartition("/")[0] for node in server.nodes}
    nodes = [node for node in server.nodes if node.data or node.path not in parents]
    facts = [_describe_node(server, node) for node in nodes[:most_nodes]]
    if most_nodes > 0 and len(nodes) > most_nodes:
        facts.append(tr("there are {count} more nodes", count=len(nodes) - most_nodes))

    for client in client_names(end):
        if _waits_for_an_event(end, client):
            facts.append(tr("{watches}, and is still waiting", watches=_describe_watches(server, client)))

    if not facts:
        return []
    indented_facts = [f"    {fact}" for fact in facts]
    return [tr("At the end:"), *indented_facts]


def _describe_node(server: ServerView, node: Znode) -> str:
    if node.owner:
        description = tr(
            "{path} is an ephemeral node owned by {client}", path=node.path, client=server.client_of(node.owner)
        )
    else:
        description = tr("{path} is a persistent node", path=node.path)
    if node.data:
        return tr("{node}, and holds {data}", node=description, data=quoted(node.data))
    return description


def _waits_for_an_event(world: World, client: str) -> bool:
    """Whether the client's recipe is running, but neither expects an answer nor is inside a critical section."""
    process = world.processes.get(client)
    if not isinstance(process, ZooKeeperClient):
        return False  # A crashed client has no process.
    view = process.view
    is_running_recipe = view.lines and not view.ended  # `lines` is the call stack of its recipe
    if not is_running_recipe:
        return False
    # These are the calls without an answer, the calls that are not sent yet, and its critical sections.
    return not (view.pending or view.outgoing or view.holds)


def _describe_watches(server: ServerView, client: str) -> str:
    all_watches = (*server.data_watches, *server.child_watches)
    paths = {path for path, watcher in all_watches if watcher == client}
    if not paths:
        return tr("{client} has no watch", client=client)
    return tr("{client} has a watch on {paths}", client=client, paths=_listed(sorted(paths)))


def _listed(names: Sequence[str]) -> str:
    """Join the first few names with commas."""
    shown = list(names[:MOST_NAMES])
    if len(names) > MOST_NAMES:
        shown.append("…")
    return tr(", ").join(shown)
