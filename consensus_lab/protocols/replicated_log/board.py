"""The board of any replicated log: what each server has delivered and stored.

It knows nothing of the protocol. It reads the deliveries from the announcements, and
finds the entries and the snapshot among a server's fields by their shape.
"""

from collections.abc import Iterator, Sequence

from consensus_lab.kernel import CLIENT, Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    RESULT,
    Arrival,
    Fact,
    Wording,
    fact,
    new_decisions,
)
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Look,
    Standing,
    tone_number,
    unwritten,
)
from consensus_lab.presentation.server_logs import (
    Fields,
    Logs,
    fields_on_disk,
    logs_in,
    logs_of,
    opened,
    parts_of,
)
from consensus_lab.protocols.replicated_log.application import commands_in
from consensus_lab.protocols.replicated_log.client import (
    Confirmation,
    NewCommand,
    Submitted,
    Unconfirmed,
)
from consensus_lab.protocols.replicated_log.invariants import (
    Command,
    Deliveries,
)
from consensus_lab.protocols.replicated_log.messages import (
    Compact,
    Deliver,
    Submit,
    name_of,
)

MOST_INDEXES = 10
"""The table has at most so many columns."""
MOST_AWAITED = 2
"""If a client waits for more commands than this, they are only counted."""
NO_LOG = "Cannot draw the logs: no field is a list of entries, or a dict by index."


def board(view: View) -> Board:
    """Draw a column for each index, and a lane for each server.

    A box has the command that the server has delivered at this index, or else the entry
    in its log. The label of a delivered command says what the server stores there.
    """
    servers = view.cast.servers
    deliveries = Deliveries(view.decisions)
    # We know nothing of the protocol, so this looks for fields that resemble a log.
    logs = logs_of(view, servers, _entries_compacted)
    indexes = _visible_indexes(deliveries, logs)

    stored: dict[tuple[str, int], Chip] = {}
    for server in servers:
        for index, chip in _stored_chips(view, server, logs, indexes).items():
            stored[server, index] = chip
    cells = stored | _delivered_cells(view, deliveries, indexes, stored, logs)

    # The indexes at which two servers have different entries.
    differing = logs.differing
    columns = {}
    for index in indexes:
        foot = Chip(tr("differ"), "amber") if index in differing else Chip()
        columns[index] = Column(Chip(str(index), "grey"), foot)

    badges = {server: _server_badge(view, server) for server in servers}
    badges |= badges_of_clients(view)
    legend = (
        Chip(tr("delivered"), look="solid"),
        Chip(tr("stored, or delivered before a crash"), look="hollow"),
    )
    note = Chip()
    has_deliveries = bool(deliveries.firsts)
    has_found_the_log = bool(logs.name)  # the name of the field that holds the log
    if has_deliveries and not has_found_the_log and not stored:
        # Commands were delivered, so there must be a log, but of an unknown shape.
        note = Chip(tr(NO_LOG), "amber")
    standings = {
        server: Standing("leader")
        for server in servers
        if server in view.processes and view.processes[server].leads
    }
    grid = Grid(tuple(servers), columns, cells, title=tr("log index"))
    details = frozenset({"stored-entries"})
    return Board(badges, grid, note, legend, standings=standings, details=details)


def _visible_indexes(deliveries: Deliveries, logs: Logs) -> range:
    """The latest indexes. If two servers disagree, they end just after that index."""
    last_delivered = len(deliveries.firsts)  # it has one item for each delivered index
    last = max(last_delivered, 1, *logs.indexes)
    if deliveries.conflict:
        last = min(last, deliveries.conflict.at + 1)
    first = max(1, last - MOST_INDEXES + 1)
    return range(first, last + 1)


def _delivered_cells(
    view: View,
    deliveries: Deliveries,
    indexes: range,
    stored: dict[tuple[str, int], Chip],
    logs: Logs,
) -> dict[tuple[str, int], Chip]:
    """What each server has delivered. Later deliveries cover those before a crash."""
    cells = {}
    # An incarnation is what a server has delivered between one start and its crash. Its
    # first `installed` commands came as a snapshot.
    for incarnation in deliveries.incarnations:
        server = incarnation.server
        is_latest = incarnation is deliveries.latest[server]
        is_running = is_latest and server in view.processes
        disk = fields_on_disk(view, server)
        for index in indexes:
            if index > len(incarnation.commands):
                break
            if is_running and index <= incarnation.installed:
                cells[server, index] = Chip(tr("snapshot"), "grey", "solid", joins=True)
                continue
            command = incarnation.commands[index - 1]
            chip = _command_chip(command, is_running)
            entry = stored.get((server, index))
            label = entry.text if entry else ""
            if holds(view, server, disk, Deliver(index, command)):
                chip = chip._replace(label=label, label_topic="stored-entries")
            elif logs.name:  # The disk lacks this command, which always matters.
                in_log = logs.of(server).get(index)
                is_writing = bool(unwritten(view, server))
                label = _label_without_disk(label, command, in_log, is_writing)
                chip = chip._replace(label=label)
            cells[server, index] = chip
    return cells


def _label_without_disk(
    stored: str, command: Command, entry: object, is_writing: bool
) -> str:
    """The label of a delivered command that is not on disk.

    The server's log has `entry` at that index, which is written as `stored`.
    """
    if entry == command:  # The box already names the command.
        return tr("writing") if is_writing else tr("unsaved")
    if isinstance(entry, bytes):  # Two bare commands in one box would look alike.
        return tr("log: {entry}", entry=stored)
    return stored or tr("not on disk")


def _command_chip(command: Command, is_since_last_start: bool) -> Chip:
    """A delivered command. Its first letter stands for a client, and gives the tone."""
    tone = tone_number(command[0] if command else 0)
    return Chip(name_of(command), tone, "solid" if is_since_last_start else "hollow")


def _stored_chips(
    view: View, server: Address, logs: Logs, indexes: range
) -> dict[int, Chip]:
    """What a server stores at each index: an entry of its log, or else its snapshot."""
    snapshot_length = len(_snapshot_in(fields_on_disk(view, server)))
    chips = {}
    for index in indexes:
        if index <= snapshot_length:  # With `joins`, these cells become one bar.
            chips[index] = Chip(tr("snapshot"), "grey", "hollow", joins=True)
    for index in logs.of(server):
        if index in indexes:
            is_on_disk = logs.disk[server].get(index) == logs.of(server)[index]
            look: Look = "hollow" if is_on_disk else "dashed"
            chip = logs.chip(server, index, is_writing=bool(unwritten(view, server)))
            chips[index] = chip._replace(look=look)
    return chips


def _server_badge(view: View, server: Address) -> Chip:
    """Say that a server leads, or else name its `state`, if it has such an enum."""
    process = view.processes.get(server)
    if process is not None and process.leads:
        return Chip(tr("leader"))
    state = getattr(process, "state", None)
    state_name = getattr(state, "name", "")
    return Chip(str(state_name).lower(), "grey")


def badges_of_clients(view: View) -> dict[Address, Chip]:
    """For each client, the commands that it waits for, or else its last answer.

    A command may also come from `CLIENT`, the outside world. The server that gets it
    then announces both the request and the answer.
    """
    waiting: dict[Address, list[str]] = {client: [] for client in view.cast.clients}
    answered: dict[Address, str] = {}
    overtaken: list[str] = []  # by the latest answer, which was for a later command
    for node, event in view.decisions:
        client = node if node in view.cast.clients else CLIENT
        if isinstance(event, Submitted):  # A new command replaces the client's last.
            waiting[client] = [name_of(event.command)]
            answered.pop(client, None)
        elif isinstance(event, Submit) and client == CLIENT:
            waiting.setdefault(CLIENT, []).append(name_of(event.command))
            answered.pop(CLIENT, None)
            overtaken = []
        elif isinstance(event, Confirmation):
            saved = name_of(event.command)
            answered[client] = saved
            # A client node is content with the answer to any of its attempts.
            unanswered = waiting.get(CLIENT, []) if client == CLIENT else []
            if saved in unanswered:
                overtaken = unanswered[: unanswered.index(saved)]
            waiting[client] = [name for name in unanswered if name != saved]
    if overtaken:  # Beside the answer "C is saved", an older wait would only confuse.
        waiting[CLIENT] = [name for name in waiting[CLIENT] if name not in overtaken]
    return {
        client: _client_badge(commands, answered.get(client, ""))
        for client, commands in waiting.items()
    }


def _client_badge(awaited: list[str], last_saved: str) -> Chip:
    """`last_saved` is empty if no answer has come since the client's last command."""
    commands = list(dict.fromkeys(awaited))
    are_three_letters = len(commands) == len("".join(commands)) == 3
    if len(commands) > MOST_AWAITED and (last_saved or not are_three_letters):
        return Chip(tr("waits for {count} answers", count=len(commands)), "amber")
    if commands and last_saved:  # or the badge would seem to deny that answer
        names = tr(", ").join(commands)
        text = tr("{saved} saved, waits for {command}", saved=last_saved, command=names)
        return Chip(text, "amber")
    if commands:
        text = tr("waits for {command}", command=tr(", ").join(commands))
        return Chip(text, "amber")
    if last_saved:
        return Chip(tr("{command} is saved", command=last_saved), "green")
    return Chip()


# -- finding commands in the fields of a student's server ------------------------------


def holds(view: View, server: Address, state: Fields, entry: Deliver) -> bool:
    """Whether this state of a server has the entry's command at the entry's index.

    It may be in the snapshot, or in any field that looks like a log. Multi-Paxos, for
    example, has one such field for its votes and another for its decisions.
    """
    # `entry` is the announcement of a delivery. Each log here maps indexes to entries.
    logs = list(logs_in(view, server, state, _entries_compacted).values())
    logs.append(dict(enumerate(_snapshot_in(state), 1)))
    return any(
        entry.index in log and entry.command in _plain_values(log[entry.index])
        for log in logs
    )


def _plain_values(entry: object) -> list[object]:
    """All values in an entry, however deeply its records and tuples are nested."""
    parts = list(parts_of(entry).values())
    if parts == [entry]:  # A plain value is its own only part.
        return parts
    values: list[object] = []
    for part in parts:
        values += _plain_values(part)
    return values


def _snapshot_in(state: Fields) -> tuple[Command, ...]:
    """The commands in a server's snapshot. Empty if it has no snapshot.

    Outside of its entries, the only bytes that a server keeps are states of the
    application. So any such bytes are a snapshot, and the longest is the latest.
    """
    snapshots = []
    # `opened` also includes the fields of helper objects, such as a student's `Log`.
    for value in opened(state).values():
        for part in parts_of(value).values():
            if type(part) is bytes:
                snapshots.append(commands_in(part))
    return max(snapshots, key=len, default=())


def _entries_compacted(state: Fields, entries: Sequence[object]) -> int:
    """How many entries a server has removed from the front of this list.

    A server may keep the entries that its snapshot replaces. If the list begins with
    the snapshot's commands, it has done so, and none are removed.
    """
    snapshot = _snapshot_in(state)
    if len(entries) < len(snapshot):
        return len(snapshot)
    for command, entry in zip(snapshot, entries, strict=False):
        if command not in parts_of(entry).values():
            return len(snapshot)
    return 0


# -- sentences -------------------------------------------------------------------------
# In a sentence, {who} is the node that takes the step and {senders} the sender. Equal
# facts about several nodes become one sentence, so a verb has a singular and a plural
# form, as in {who:has|have}. See `presentation.facts`.


def of_step(step: Arrival) -> Iterator[Fact]:
    """Describe the steps of the clients and the application.

    The log's own messages are unknown here, so they get the general sentences.
    """
    match step.message:
        case NewCommand():
            yield step.fact("{who} {who:has|have} a new command for the log.")
        case Unconfirmed():
            yield step.fact(
                "{who} {who:has|have} no confirmation, and {who:retries|retry}."
            )
        case Submit(command=command):
            yield step.fact(
                "{senders} {senders:submits|submit} {what} to {who}.",
                what=name_of(command),
            )
        case Confirmation(command=command):
            yield step.fact(
                "{senders} {senders:confirms|confirm} {what} to {who}.",
                what=name_of(command),
            )
        case Compact(index):
            yield step.fact(
                "The application offers {who} its state after index {index}.",
                index=index,
            )


def _result_facts(before: View, after: View) -> Iterator[Fact]:
    """Say which commands the servers have delivered in a round."""
    for server, event in new_decisions(before, after):
        if isinstance(event, Deliver):
            yield fact(
                "{who} {who:delivers|deliver} {what}.",
                RESULT,
                who=server,
                what=name_of(event.command),
            )


WORDING = Wording(of_step, _result_facts, tells_fields=True)
