"""Checks of a student's rules for the tree: comparing Stats, transactions, and nodes that the server deletes.

Each check performs some actions on the real tree or server, and keeps its own record of them. The student's rule is
judged against this record, and never against the library's rule. A check gets a `Trial`, whose `kind` is the student's
class, and whose `step` and `given` describe the test case for the report.

The last section has helpers for any check of a part of ZooKeeper's server or client. Lessons' tests use them, too.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import count, islice
from types import NoneType
from typing import TYPE_CHECKING, Any

from consensus_lab.grading.pictures.values import own_rows, shown_part, text_of_value
from consensus_lab.grading.promises import due, pools
from consensus_lab.grading.promises.short_forms import short
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import Cast
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import ZnodeStat
from consensus_lab.zookeeper.client.cnxn import ClientSession
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.core.acl_cache import READ_ACL_UNSAFE
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.data_node import CONTAINER_OWNER, STAT, DataNode, ttl_owner
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.sessions import NO_PASSWORD
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients
from consensus_lab.zookeeper.teaching.simulation.live_server import LiveServer, Received
from consensus_lab.zookeeper.teaching.simulation.messages import (
    ANY_VERSION,
    CheckVersion,
    Create,
    Delete,
    Multi,
    Refused,
    Reply,
    SetData,
)
from consensus_lab.zookeeper.teaching.simulation.replaced_parts import replace_parts, server_parts
from consensus_lab.zookeeper.teaching.simulation.wire import answer_message, frame_of_request, frames_in
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import OpCode

if TYPE_CHECKING:
    from consensus_lab.zookeeper.core.containers import ContainerManager
    from consensus_lab.zookeeper.recipes.reading import Sighting

NODE = "/a"

# What can happen to that node.
WRITE = "write"
CREATE = "create a child"
DELETE = "delete a child"
OTHER = "other changes"  # a change of neither its data nor its children
REPLACE = "replace"  # it is deleted and created again
ACTIONS = (WRITE, CREATE, DELETE, OTHER)
"""The actions after which it is still the same node."""
MISCOUNTS = (
    "it counts the writes to the node's data as {found} instead of {right}.",
    "it counts the children that were created as {found} instead of {right}.",
    "it counts the children that were deleted as {found} instead of {right}.",
)
"""What is said about a wrong number, for each field of `Changes`."""


class _ObservedNode:
    """The node /a in a real tree, and a record of what has happened to it."""

    def __init__(self, trial: Trial, owner: int = 0, time: int = 0) -> None:
        """`owner` is the node's ephemeralOwner. It is 0 for a plain node, and also encodes a container or a TTL."""
        self.trial = trial
        self.time = time  # the server's clock, in milliseconds
        self.tree = DataTree(digests=False, extended=True)  # `extended` allows nodes with a TTL
        self._zxids = count(1)
        self.node = self._create(NODE, next(self._zxids), time, owner)
        self.children: list[str] = []
        self.counts: Counter[str] = Counter()  # how often each action has happened

    def stat(self) -> ZnodeStat:
        """Return the Stat that a client would get for the node now."""
        return ZnodeStat(*STAT.unpack(self.node.encoded_stat()))

    def apply(self, action: str) -> None:
        """Carry out an action, and add it to the description of the case. Without children, DELETE does nothing."""
        trial = self.trial
        zxid = next(self._zxids)
        if action == WRITE:
            trial.step("the node's data is written")
            self.tree.set_data(NODE, b"same", self.node.version + 1, zxid, self.time)  # every write has the same data
        elif action == CREATE:
            trial.step("a child is created")
            child = f"{NODE}/{zxid}"
            self.children.append(child)
            self._create(child, zxid, self.time)
        elif action == DELETE:
            if not self.children:
                return
            trial.step("a child is deleted")
            self.tree.delete(self.children.pop(), zxid)
        elif action == OTHER:
            trial.step("the node's ACL is set")
            self.tree.set_acl(NODE, READ_ACL_UNSAFE, self.node.aversion + 1)
        else:  # REPLACE
            trial.step("the node is deleted and created again in the same millisecond")
            for path in (*self.children, NODE):
                self.tree.delete(path, zxid)
            self.children = []
            self.node = self._create(NODE, next(self._zxids), self.node.ctime)
        self.counts[action] += 1

    def _create(self, path: str, zxid: int, time: int, owner: int = 0) -> DataNode:
        """Create an empty node."""
        # A `parent_cversion` of -1 lets the tree count the parent's children itself.
        return self.tree.create(path, data=b"", acl=None, owner=owner, parent_cversion=-1, zxid=zxid, time=time)


def tells_what_happened(trial: Trial, earlier: Sequence[str], between: Sequence[str]) -> None:
    """Check that the student's class can tell from two Stats of a node what has happened between them.

    It gets the node's Stat after the `earlier` actions. We then ask it at once, and again after each action in
    `between`.
    """
    node = _ObservedNode(trial)
    for action in earlier:
        node.apply(action)
    trial.step("the client keeps the Stat")
    sighting = trial.kind(node.stat())  # an object of the student's subclass of Sighting
    node.counts.clear()

    _check_changes(trial, sighting, node)
    for action in between:
        node.apply(action)
        _check_changes(trial, sighting, node)


def _check_changes(trial: Trial, sighting: Sighting, node: _ObservedNode) -> None:
    """Require that the student's `sighting` reports exactly the actions that the node has counted."""
    reported = sighting.changes_until(node.stat())
    trial.returns(reported, tuple, NoneType)  # fails unless the result has one of these types
    was_replaced = node.counts[REPLACE] > 0
    if was_replaced:
        trial.require(
            reported is None,
            "it did not notice that the node was deleted and created again. For the Stats of two different nodes, it "
            "must return None.",
            due.returns(None),
        )
        return
    trial.require(
        reported is not None,
        "it returned None, but this is still the same node.",
        must="returns what has changed, because it is the same node",
    )
    assert reported is not None
    _check_counts(trial, reported, expected=(node.counts[WRITE], node.counts[CREATE], node.counts[DELETE]))


def _check_counts(trial: Trial, reported: Sequence[object], expected: tuple[int, int, int]) -> None:
    """Compare the numbers of writes, created children and deleted children, and name the first one that is wrong."""
    must = due.returns(expected)
    trial.require(len(reported) == 3, "it did not return three numbers, as in Changes(writes, created, deleted).", must)
    for found, right, mistake in zip(reported, expected, MISCOUNTS, strict=True):
        trial.require(found == right, mistake, must, found=found, right=right)


def sweeps_only_the_abandoned(trial: Trial, ttl: int | None, start: int, actions: Sequence[str]) -> None:
    """Check the student's `is_abandoned`, which tells the server when to delete a container or a node with a TTL.

    `ttl` is the node's time to live in ms, or None for a container. The node is created at the time `start`, and time
    passes between the `actions`. At first and after each action, we ask the student's rule about several moments,
    including those just before and just after the TTL ends.
    """
    owner = CONTAINER_OWNER if ttl is None else ttl_owner(ttl)
    node = _ObservedNode(trial, owner, start)
    sweeper = trial.kind(Settings(), Now(start, 0))  # an object of the student's subclass of ContainerManager
    lifetime = ttl or 60_000  # A container has no TTL, but time must pass for it, too.
    last_write = start

    def ask_at_several_moments() -> None:
        current_age = node.time - last_write
        # An old node comes first. A new container would suggest that its age is the reason to keep it.
        for age in (lifetime + 1, current_age, lifetime - 1, lifetime, 1_000 * lifetime):
            if age >= current_age:  # The clock never runs backward.
                _check_sweep(trial, sweeper, node, ttl, last_write, age)

    ask_at_several_moments()
    for action in actions:
        node.time += lifetime // 3
        node.apply(action)
        if action == WRITE:
            last_write = node.time
        ask_at_several_moments()


def _check_sweep(
    trial: Trial, sweeper: ContainerManager, node: _ObservedNode, ttl: int | None, last_write: int, age: int
) -> None:
    """Check whether the student's `sweeper` wants to delete the node, `age` milliseconds after its last write."""
    if ttl is None:
        trial.given("for a container, {age} ms after its last write or its creation", age=age)
    else:
        trial.given("for a TTL of {ttl} ms, {age} ms after the last write or the creation", ttl=ttl, age=age)
    wants_to_delete = sweeper.is_abandoned(node.node, ttl, last_write + age)
    if node.children:
        trial.require(not wants_to_delete, "it wants to delete a node that has children.", due.returns(False))
    elif ttl is None and not node.counts[CREATE]:  # a container that has never had a child
        trial.require(
            not wants_to_delete,
            "it deletes a container that has never had a child. Its creator may be about to add the first one.",
            due.returns(False),
        )
    elif ttl is not None and age <= ttl:
        trial.require(
            not wants_to_delete,
            "it deletes the node before more than its time to live has passed. A client may still rely on the node.",
            due.returns(False),
        )
    else:
        trial.require(
            wants_to_delete,
            "it keeps the node, although the node is due for deletion. Such nodes would pile up.",
            due.returns(True),
        )


# -- transactions ------------------------------------------------------------------------------------------------------

# The last argument of SetData and CheckVersion is the version that the node must have.
PATHS = ("/a", "/b", "/a/c")
OPERATIONS = (
    Create("/a"),
    Create("/b"),
    Create("/a/c"),
    SetData("/a", b"x", ANY_VERSION),
    SetData("/a", b"x", 0),
    SetData("/a", b"x", 1),
    SetData("/b", b"x", ANY_VERSION),
    SetData("/b", b"x", 0),
    SetData("/b", b"x", 1),
    Delete("/a"),
    Delete("/b"),
    Delete("/a/c"),
    CheckVersion("/a", 0),
    CheckVersion("/a", 1),
)
# Two operations that often succeed stand first, which also makes them twice as likely as the others.
_operation = pools.one_of((Create("/a"), SetData("/a", b"x", ANY_VERSION), *OPERATIONS))
_transaction = pools.some(_operation, least=0, most=5)
transactions = pools.some(_transaction, least=1, most=4)
"""Draws the argument `sent` of `is_all_or_nothing`: one to four transactions, each with up to five operations."""

Operation = Create | SetData | Delete | CheckVersion
Versions = dict[str, int]
"""A model of the tree: the version of each node that exists, by its path."""


def is_all_or_nothing(trial: Trial, sent: Iterable[Sequence[Operation]]) -> None:
    """Check the student's `all_or_nothing`: a client sends these transactions to a real server that runs this rule.

    The result of each operation, and the tree afterward, must agree with our simple model, `_model_transaction`.
    """
    student_class = trial.kind
    live = LiveServer(clients=("c1",), paths=(), exact=False, part=student_class)
    processor = _part_of_class(live, student_class)
    students_rule = processor.all_or_nothing
    latest_parts: list[Any] = []  # what the rule has returned: one result for each operation

    def recording_rule(request: object, operations: object) -> object:
        """Call the student's rule, and keep its result for the checks below."""
        parts = students_rule(request, operations)
        trial.returns(parts, list, tuple)  # fails unless the result has one of these types
        latest_parts[:] = parts
        return parts

    processor.all_or_nothing = recording_rule
    requests_so_far: list[ScriptLine] = []
    show_requests(trial, requests_so_far)  # after a failure, the student can replay these on the screen

    versions: Versions = {}
    for operations in sent:
        expected_codes, versions = _model_transaction(versions, operations)
        _describe_transaction(trial, operations, expected_codes)
        transaction = Multi(tuple(operations))
        requests_so_far.append(("c1", transaction))
        live.tell(Received("c1", transaction))

        # The rule returns one part for each operation. A part of the type `error` contains its code.
        actual_codes = [part.txn.err if part.type == OpCode.error else Code.OK for part in latest_parts]
        _check_results(trial, actual_codes, expected_codes)
        _check_state_afterward(trial, processor.changes, versions)


def _check_results(trial: Trial, actual_codes: Sequence[int], expected_codes: Sequence[Code]) -> None:
    """Require one result for each operation, and name the first operation whose result is wrong."""
    all_results = ", ".join(code.name for code in expected_codes)
    must = due.does(tr("the results of the operations are [{right}]", right=all_results))
    trial.require(
        len(actual_codes) == len(expected_codes),
        "it does not return exactly one part for each operation. The client must learn what happened to each of them.",
        must,
    )
    for number, (actual, expected) in enumerate(zip(actual_codes, expected_codes, strict=True), 1):
        trial.require(
            actual == expected,
            "it tells the client the wrong result of operation {number}: {found} instead of {right}.",
            must,
            number=number,
            found=Code(actual).name,
            right=expected.name,
        )


def _describe_transaction(trial: Trial, operations: Sequence[Operation], codes: Sequence[Code]) -> None:
    """Describe this step of the case. It matters most whether an operation fails, and `codes` says that."""
    in_words = ", ".join(map(render, operations))
    for number, code in enumerate(codes, 1):
        if code is not Code.OK:
            values = {"ops": in_words, "number": number, "code": code.name}
            trial.step("c1 sends the transaction [{ops}], whose operation {number} fails with {code}", **values)
            return
    trial.step("c1 sends the transaction [{ops}]", ops=in_words)


def _check_state_afterward(trial: Trial, changes: OutstandingChanges, versions: Versions) -> None:
    """Require that the server's tree has the `versions` of our model, and so do its outstanding `changes`.

    The outstanding changes are the server's preview of the tree, against which it checks later writes.
    """
    for path in PATHS:
        outstanding_version = _version_of(changes.find(path))
        stored_version = _version_of(changes.tree.nodes.get(path))
        remembers_too_much = outstanding_version != stored_version == versions.get(path)
        mistake = tr("Your server checks later writes against a state of {path} that its tree doesn't have.", path=path)
        trial.require(
            outstanding_version == stored_version == versions.get(path),
            "it leaves {path} in the wrong state for later writes. A transaction must take effect completely or not at "
            "all.",
            must="later writes see {path} with all the changes from a successful transaction and none from a failed "
            "one",
            plainly=mistake if remembers_too_much else "",
            path=path,
        )
    trial.require(
        not changes.is_in_multi,
        "it begins a transaction, but neither commits it nor rolls it back. The next write would become part of that "
        "transaction.",
        must="ends the transaction with commit if all operations succeed, and with roll_back otherwise",
    )


def _version_of(node: DataNode | None) -> int | None:
    return node.version if node else None


def _model_transaction(versions: Versions, operations: Sequence[Operation]) -> tuple[list[Code], Versions]:
    """Return the result of each operation, and the model after the transaction.

    Operations before a failure are reported as OK, although they are rolled back. Those after it are not tried.
    """
    draft = dict(versions)
    codes = []
    has_failed = False
    for operation in operations:
        # ZooKeeper answers RUNTIMEINCONSISTENCY for each operation that it has not tried.
        code = Code.RUNTIMEINCONSISTENCY if has_failed else _model_operation(draft, operation)
        has_failed = code != Code.OK
        codes.append(code)
    if has_failed:
        return codes, versions
    return codes, draft


def _model_operation(versions: Versions, operation: Operation) -> Code:
    """Return the result of one operation. If it succeeds, apply it to `versions`."""
    path = operation.path
    if isinstance(operation, Create):
        parent = path.rpartition("/")[0]  # empty for the root, which always exists
        if parent and parent not in versions:
            return Code.NONODE
        if path in versions:
            return Code.NODEEXISTS
        versions[path] = 0
        return Code.OK

    if path not in versions:
        return Code.NONODE
    if operation.version not in (ANY_VERSION, versions[path]):
        return Code.BADVERSION
    if isinstance(operation, SetData):
        versions[path] += 1
    elif isinstance(operation, Delete):
        has_children = any(other.startswith(f"{path}/") for other in versions)
        if has_children:
            return Code.NOTEMPTY
        del versions[path]
    return Code.OK


# -- a server in which a student's class replaces one part, and the replay of a failed test ----------------------------

CLIENTS = ("c1", "c2", "c3")
LONGEST_STORY = 60
"""A failed test with more requests than this gets no replay on the screen."""

ScriptLine = str | tuple[str, Any]
"""A line of a script, or a client with its request."""


def server_part(kind: type) -> Any:
    """Make a new server in which the student's class replaces one part, and return that part."""
    live = LiveServer(clients=(), paths=(), exact=True, part=kind)
    return _part_of_class(live, kind)


def _part_of_class(live: LiveServer, part_class: type) -> Any:
    """The object inside this server that has the student's class, such as its session tracker."""
    return next(part for part in server_parts(live.server) if type(part) is part_class)


def show_requests(trial: Trial, lines: Iterable[ScriptLine], nodes: tuple[str, ...] = ()) -> None:
    """If the test fails, offer the student a simulated run in which clients send these requests, one after another.

    The `lines` are read only after a failure, so the caller may still append to them, or pass an endless generator.
    `nodes` exist from the beginning of the run.
    """

    def cast_and_script() -> tuple[Cast, str] | None:
        first_lines = list(islice(lines, LONGEST_STORY + 1))
        if not first_lines or len(first_lines) > LONGEST_STORY:
            return None
        # The clients run no recipe, and the student's class `trial.kind` replaces a part of the server.
        cast = clients(recipe=None, number=len(CLIENTS), nodes=nodes, part=trial.kind)
        return cast, "\n".join(map(_as_script, first_lines))

    trial.show(cast_and_script)


def _as_script(line: ScriptLine) -> str:
    """Turn a line into the text of a script. A request gets enough time to be answered."""
    if isinstance(line, str):
        return line
    client, request = line
    return f"submit {client} {render(request)}\nrun for 0.1 s"


class HeldServer:
    """The real server with one part replaced by the student's class `kind`. Its disk writes only when told to.

    Each request has a number of its own (its xid), so we can recognize an answer that comes too early or twice.
    Each connection begins as if `earlier` writes had been answered on it, so that a test can try large counters.
    """

    def __init__(self, kind: type, nodes: tuple[str, ...], earlier: int = 0) -> None:
        # The clients first connect to a server with our correct part, and only then do we put the student's in. So a
        # wrong part fails at one of the test's requests, and not during this setup.
        library_class = kind.__mro__[1]  # the base class of the student's class
        self._live = LiveServer(CLIENTS, nodes, exact=False, part=library_class)
        connections = list(self._live.connections.values())
        replace_parts([*server_parts(self._live.server), *connections], kind)
        for connection in connections:
            connection.written += earlier
            connection.applied = connection.written
        self._opcodes: dict[int, OpCode] = {}  # the type of each request, by its number

    def ask(self, client: str, number: int, request: Any) -> None:
        """Let a client send a request with this number."""
        opcode, frame = frame_of_request(request)
        self._opcodes[number] = opcode
        # A frame begins with four bytes for its length, and four for the number of the request.
        numbered_frame = frame[:4] + number.to_bytes(4, "big") + frame[8:]
        self._live.server.receive(self._live.connections[client], numbered_frame, self._live.now)

    def write(self, records: int) -> None:
        """Let the disk write this many records."""
        self._live.server._chain.sync.durable(records)  # in one call, which the server would divide

    def answers(self, client: str) -> Iterator[tuple[int, Reply | Refused | None]]:
        """Yield (request number, answer) for each new answer to a client. An unknown number comes with None."""
        output = self._live.connections[client].out
        sent = b"".join(output)
        output.clear()
        for frame in frames_in(sent):
            number = int.from_bytes(frame[:4], "big", signed=True)
            opcode = self._opcodes.get(number)
            if opcode is None:
                yield number, None
            else:
                # The test does not look at zxids or at the owners of nodes, so they are all 0.
                yield number, answer_message(opcode, frame, zxid=0, session_numbers=lambda owner: 0, exact=False)


# -- the picture of a failure ------------------------------------------------------------------------------------------

SYSTEM_NODES = ("", "/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota")
"""Every tree has these nodes, and they would crowd out those of the case."""


@shown_part.register
def _without_system_nodes(tree: DataTree, name: str, value: Any) -> object:
    if name != "nodes":
        return value
    return {path: node for path, node in value.items() if path not in SYSTEM_NODES}


@own_rows.register
def _waiting_writes(processor: SyncRequestProcessor) -> dict[str, object]:
    return {tr("writes in the queue"): len(processor)}


@short.register
def _address_in_picture(address: ServerAddress) -> str:
    """An address is written as in a connect string, such as zk1:2181."""
    return str(address)


@text_of_value.register
def _stat_in_picture(stat: ZnodeStat) -> str:
    """A whole Stat is too long for a panel, so this has only the fields that an answer is likely to compare."""
    names = ("czxid", "ctime", "version", "cversion", "numChildren")
    return ", ".join(f"{name}={getattr(stat, name)}" for name in names)


@text_of_value.register
def _session_in_picture(session: ClientSession) -> str:
    """A session without a password has sixteen zeros in its place, which would fill a panel."""
    password = "" if session.password == NO_PASSWORD else f", password={session.password!r}"
    return f"ClientSession(timeout={session.timeout}, id={session.id}{password})"
