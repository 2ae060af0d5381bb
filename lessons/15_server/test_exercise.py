"""The tests for this lesson. You can read them, but you don't need to change them.

A function that takes the parameter `trial` specifies what a rule must do. `keeps` runs
that function on many generated cases and reports the smallest case that fails.

`answers_in_turn` runs the real server with your class. The server's disk finishes a
write only when the test tells it to, so you can see which requests are answered before
that point and which are answered after it.
"""

from collections import deque
from itertools import product, zip_longest

import pytest
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises import pools
from consensus_lab.grading.promises.due import returns, returns_with, returns_without
from consensus_lab.grading.promises.judge import (
    LONG,
    brief,
    keeps,
    keeps_in_each,
    works_off,
)
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.change_record import ChangeRecord
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.teaching.exercises.stories import POWER_FAILURES
from consensus_lab.zookeeper.teaching.exercises.tree_requirements import (
    CLIENTS,
    HeldServer,
)
from consensus_lab.zookeeper.teaching.simulation.messages import (
    Create,
    Delete,
    GetData,
    Refused,
    SetData,
)

points = pytest.mark.points


class TestForecast:
    """A client creates a node, and the server loses power. Does the node
    exist afterwards?
    """

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", POWER_FAILURES)
    def test_you_predict_whether_the_node_exists(self, exercise, name):
        foretold(exercise.Forecast(), POWER_FAILURES[name])


def can_be_read(trial, values):
    """Each value is written as its length in four bytes, and then its own bytes."""
    archive = trial.kind()
    for value in values:
        trial.step("it writes {value}", value=brief(value))
        before = archive.getvalue()
        archive.write_buffer(value)
        for part in archive.parts:
            trial.require(
                isinstance(part, bytes | bytearray | memoryview),
                "self.parts contains something that is not bytes, "
                "so the message cannot be sent.",
                must="self.parts contains only bytes",
            )
        after = archive.getvalue()
        trial.require(
            after.startswith(before),
            "it changed the bytes before it. The receiver reads from the beginning.",
            must="only appends to what has already been written",
        )
        written = after[len(before) :]
        trial.require(
            len(written) >= 4,
            "it did not write a four-byte length. The receiver would "
            "mistake other bytes for the length.",
            must="first writes a four-byte length",
        )
        length = int.from_bytes(written[:4], "big", signed=True)
        expected_length = -1 if value is None else len(value)
        trial.require(
            length == expected_length,
            "the receiver reads the length {length}, not {wanted}. "
            "So it does not get the value that was sent.",
            must="first writes the length {wanted}",
            length=length,
            wanted=expected_length,
        )
        trial.require(
            written[4:] == (value or b""),
            "it must write exactly the value's bytes after the length, but it wrote "
            "{rest}. The receiver would misread this value or those that follow.",
            must="after the length, writes exactly the bytes of the value",
            rest=brief(written[4:]),
        )


class TestWriter:
    """A request is sent as bytes. How does the receiver know where a string ends?"""

    @points(2, rubric="safety")
    def test_the_receiver_reads_what_was_written(self, exercise):
        # Each of the usual values is tried alone, and then several values in a row.
        one_value = pools.one_of([value] for value in pools.DATA)
        keeps(exercise.Writer, can_be_read, values=one_value)
        any_value = pools.data | pools.one_of([None, b""])
        keeps(exercise.Writer, can_be_read, cases=80, values=pools.some(any_value, 1))


# -- what the server promises its clients ----------------------------------------------


def carry_out(nodes, request):
    """Carry out a request on a model of the tree, and return the short answer.

    `nodes` has the pair (data, version) for each path. The short answer to a successful
    read is that pair. Any other short answer is "OK" or the name of an error.
    """
    path = request.path
    if isinstance(request, Create):
        return create_in(nodes, path, request.data)
    if path not in nodes:
        return "NONODE"
    if isinstance(request, GetData):
        return nodes[path]

    _, version = nodes[path]
    if request.version not in (-1, version):
        return "BADVERSION"
    if isinstance(request, SetData):
        nodes[path] = (request.data, version + 1)
        return "OK"

    # The request is a Delete.
    if any(other.startswith(f"{path}/") for other in nodes):
        return "NOTEMPTY"
    del nodes[path]
    return "OK"


def create_in(nodes, path, data):
    if path in nodes:
        return "NODEEXISTS"
    parent = path.rpartition("/")[0]  # empty for the root, which always exists
    if parent and parent not in nodes:
        return "NONODE"
    nodes[path] = (data, 0)
    return "OK"


def in_short(request, answer):
    """Turn an answer of the real server into a short answer, as of `carry_out`."""
    if isinstance(answer, Refused):
        return answer.error
    if isinstance(request, GetData):
        data, stat = answer.value
        return data, stat.version
    return "OK"


def in_words(short_answer):
    if isinstance(short_answer, str):
        return short_answer
    data, version = short_answer
    return tr("{data} with version {version}", data=data, version=version)


class ModelServer:
    """A simple model that says which answers the real server owes its clients.

    Writes are carried out in the order of their arrival, each when it is on the disk.
    A read is answered as soon as all earlier writes of its own client are carried out.
    """

    def __init__(self):
        self.nodes = {"/a": (b"", 0)}
        self.requests = {}  # every request so far, by its number
        # One pair (client, numbers) for each write that waits for the disk. The first
        # number is the write's own. The others are those of the reads that wait for it.
        self.unwritten = deque()
        # For each client, the short answers that it must get now, by request number.
        self.due = {client: {} for client in CLIENTS}

    def ask(self, client, request):
        """Receive a request, and return its number."""
        number = len(self.requests) + 1
        self.requests[number] = request
        own_writes = [numbers for asker, numbers in self.unwritten if asker == client]
        if not isinstance(request, GetData):
            self.unwritten.append((client, [number]))
        elif own_writes:
            own_writes[-1].append(number)
        else:
            self.answer(client, number)
        return number

    def write(self, records):
        """Let the disk write so many records."""
        for _ in range(records):
            client, numbers = self.unwritten.popleft()
            for number in numbers:
                self.answer(client, number)

    def answer(self, client, number):
        self.due[client][number] = carry_out(self.nodes, self.requests[number])

    def take_due_answers(self, client):
        """Return the answers that have become due since the last call."""
        answers = self.due[client]
        self.due[client] = {}
        return answers

    def waiting(self, client):
        """Return the numbers of this client's requests that wait for the disk."""
        waiting = []
        for asker, numbers in self.unwritten:
            if asker == client:
                waiting += numbers
        return waiting


def answers_in_turn(trial, steps, earlier=0):
    """After every step, the real server has given the same answers as the model.

    A step is either a number of records that the disk writes, or a triple: a client,
    its request, and how many times it sends that request.
    """
    trial.given(
        "with the node /a, after {count} earlier writes"
        if earlier
        else "with the node /a",
        count=earlier,
    )
    server = HeldServer(trial.kind, ("/a",), earlier)
    model = ModelServer()
    for step in [*steps, ALL_RECORDS]:
        if isinstance(step, int):
            records = min(step, len(model.unwritten))
            trial.step(
                "the disk writes {records} of {waiting} records",
                records=records,
                waiting=len(model.unwritten),
            )
            model.write(records)
            server.write(records)
        else:
            client, request, times = step
            action = request.action("zk")
            if times > 1:
                action = tr("{what}, {times} times", what=action, times=times)
            trial.step("{client} {what}", client=client, what=action)
            for _ in range(times):
                number = model.ask(client, request)
                server.ask(client, number, request)
        for client in CLIENTS:
            judge_answers(trial, client, list(server.answers(client)), model)


def judge_answers(trial, client, answers, model):
    """Compare a client's new `answers`, as pairs (number, answer), with the model's."""
    due = model.take_due_answers(client)
    answered = [number for number, _ in answers]
    refuse_early_answers(trial, client, answered, due, model)
    refuse_missing_answers(trial, client, answered, due, model)
    trial.require(
        answered == list(due),
        "{client} does not get its answers in the order of its "
        "requests. It would drop the connection.",
        must="{client} gets its answers in the order of its requests",
        client=client,
    )
    for number, answer in answers:
        request = model.requests[number]
        short_answer = in_short(request, answer)
        if short_answer == "OK" and due[number] == "BADVERSION":
            trial.fail(
                "Your server accepted {client}'s write with a wrong version. By the "
                "time that write is applied, {path} has another version.",
                must="{client} gets {right}",
                client=client,
                path=request.path,
                right=due[number],
            )
        if short_answer != due[number]:
            trial.fail(
                "Your server answers {found} instead of {right} when {client} {what}. "
                "An answer must reflect the requests before it.",
                must="{client} gets {right}",
                client=client,
                what=request.action("zk"),
                found=in_words(short_answer),
                right=in_words(due[number]),
            )


def refuse_early_answers(trial, client, answered, due, model):
    """Fail if a request is `answered` before it is `due`, or more than once."""
    waiting = model.waiting(client)
    for number in answered:
        if number in waiting and isinstance(model.requests[number], GetData):
            trial.fail(
                "{client}'s read is answered before {client}'s earlier write. A client "
                "must get its replies in the order of its requests.",
                must="{client}'s read waits until its earlier write is answered",
                client=client,
            )
        trial.require(
            number not in waiting,
            "{client} gets an answer to a write that is not on the disk. A power "
            "failure could still undo what that answer says.",
            must="{client} gets its answer only when its write is on the disk",
            client=client,
        )
        trial.require(
            number in due and answered.count(number) == 1,
            "{client} gets an answer that it is not waiting for. "
            "It would drop the connection.",
            must="{client} gets one answer to each request",
            client=client,
        )


def refuse_missing_answers(trial, client, answered, due, model):
    """Fail if a request is `due`, but not `answered`."""
    for number in due:
        if number in answered:
            continue
        if isinstance(model.requests[number], GetData):
            trial.fail(
                "{client}'s read gets no answer, although none of its "
                "earlier writes is still waiting.",
                must="{client}'s read is answered now",
                client=client,
            )
        else:
            trial.fail(
                "{client}'s write is on the disk, but gets no "
                "answer. It may wait forever.",
                must="{client}'s write is answered now",
                client=client,
            )


ALL_RECORDS = 1_000  # more records than ever wait for the disk
PATHS = ("/a", "/b", "/a/b")
READS = [GetData(path) for path in PATHS]
CREATES = [Create(path) for path in PATHS]
DELETES = [Delete(path) for path in PATHS]
UPDATES = [SetData(path, b"x", version) for version, path in product((-1, 0, 1), PATHS)]
WRITES = CREATES + DELETES + UPDATES


def steps_with(requests, clients):
    """Return a pool of steps for `answers_in_turn`, with these requests and clients."""
    single = [(client, request, 1) for request, client in product(requests, clients)]
    bursts = [("c1", SetData("/a", b"y"), times) for times in (2, 3, 12, 40)]
    # The disk's steps are repeated, so that many requests don't crowd them out.
    disk_writes = [1, 2, 1, 3, ALL_RECORDS, 0] * (len(single) // 16)
    return pools.steps(pools.one_of(single + bursts + disk_writes))


# What `OutstandingChanges.newest` may have for a path: nothing, a changed node, a
# deleted node, or a new node. A report shows these texts.
ENTRIES = ("None", "ChangeRecord", "ChangeRecord(gone=True)", "DataNode")


def set_up_path(tree, changes, path, exists, entry, data):
    """Give a path its node and its entry. Return the node that the path will have."""
    if exists:
        tree.nodes[path] = DataNode(data, 0, 5, 0, 0)
    if entry == "None":
        return tree.nodes.get(path)
    node = DataNode(data, 0, 5, 0, 0)
    if entry == "DataNode":
        changes.newest[path] = node
        return node
    record = ChangeRecord(path, node, OPEN_ACL_UNSAFE, 0)
    changes.newest[path] = record
    if entry == "ChangeRecord(gone=True)":
        record.gone = True
        return None
    return record


def finds_the_future_node(trial, places):
    """`find` returns a node as it will be after all earlier writes.

    `places` has a triple for each of the PATHS: whether the path is in the tree, which
    of the ENTRIES it has in `newest`, and its data.
    """
    tree = DataTree()
    changes = trial.kind(tree)
    future = {}
    for path, (exists, entry, data) in zip(PATHS, places, strict=True):
        future[path] = set_up_path(tree, changes, path, exists, entry, data)
    before = dict(tree.nodes), dict(changes.newest)

    for path, (exists, entry, _) in zip(PATHS, places, strict=True):
        if exists:
            trial.given(
                "for {path}, which is in the tree, "
                "and whose entry in newest is {entry}",
                path=path,
                entry=entry,
            )
        else:
            trial.given(
                "for {path}, which is not in the tree, "
                "and whose entry in newest is {entry}",
                path=path,
                entry=entry,
            )
        node = changes.find(path)
        trial.returns(node, DataNode, type(None))
        if future[path] is None:
            trial.require(
                node is None,
                "it returned a node that will not exist. A write to that node could be "
                "accepted.",
                returns(None),
            )
        trial.require(
            node is future[path],
            "it did not return the node as it will be. "
            "The next write would be checked against a wrong state.",
            returns(future[path]),
        )
        trial.require(
            (tree.nodes, changes.newest) == before,
            "it changed the tree or self.newest. "
            "Other requests would see a write too early, or not at all.",
            must="leaves the tree and self.newest as they are",
        )


class TestForesight:
    """Ten writes are on their way to the disk. Which state do you check
    the next one against?
    """

    @points(1, rubric="safety")
    def test_each_write_is_checked_against_all_writes_before_it(self, exercise):
        same_version = [
            ("c1", SetData("/a", b"red", 0), 1),
            ("c2", SetData("/a", b"blue", 0), 1),
        ]
        keeps_in_each(exercise.Foresight, answers_in_turn, steps=[same_version])
        keeps(
            exercise.Foresight,
            answers_in_turn,
            cases=40,
            steps=steps_with(WRITES + READS[:1], CLIENTS[:2]),
        )

    @points(1, rubric="safety")
    def test_it_finds_the_node_that_will_exist_and_changes_nothing(self, exercise):
        place = pools.one_of(product((False, True), ENTRIES, (b"x", b"")))
        keeps(
            exercise.Foresight,
            finds_the_future_node,
            cases=60,
            places=pools.each(place, place, place),
        )


class TestPatientProcessor:
    """The disk has written some records. Which clients get an answer now?"""

    @points(2, rubric="safety")
    def test_exactly_the_writes_on_the_disk_are_answered_in_order(self, exercise):
        keeps(
            exercise.PatientProcessor,
            answers_in_turn,
            cases=60,
            steps=steps_with(CREATES + DELETES + UPDATES[:1] + READS[:1], CLIENTS),
        )
        works_off(
            exercise.PatientProcessor,
            answers_in_turn,
            steps=[("c1", SetData("/a", b"y"), LONG)],
        )


class TestOrderlyConnection:
    """A client writes, and then immediately reads. May the server answer the read
    first?
    """

    @points(2, rubric="safety")
    def test_a_read_waits_for_the_earlier_writes_of_its_client_and_for_no_others(
        self, exercise
    ):
        """A read waits for its own client's earlier writes, and for no others"""
        reads = [*READS, GetData("/a")]
        writes = [Create("/b"), Delete("/b"), SetData("/b", b"x"), SetData("/a", b"x")]
        steps = steps_with(reads + writes, ("c1", "c1", "c2"))
        keeps(
            exercise.OrderlyConnection,
            answers_in_turn,
            cases=60,
            steps=steps,
            earlier=pools.one_of((0, 300)),
        )


def log_name(first_zxid):
    return f"log.{first_zxid:x}"


def finds_every_later_transaction(trial, starts):
    """The rule chooses the logs that may hold a transaction after the snapshot.

    The logs begin at the zxids in `starts`. The snapshot's zxid is tried just before,
    at and just after each of them.
    """
    names = [log_name(start) for start in starts]
    ordered = sorted(starts)
    nearby = {start + offset for start, offset in product(starts, (-2, -1, 0, 1))}
    snapshot_zxids = sorted(zxid for zxid in {0, *nearby} if zxid >= 0)
    for zxid in snapshot_zxids:
        trial.given(
            "for snapshot.{zxid} and the logs [{names}]",
            zxid=f"{zxid:x}",
            names=", ".join(names),
        )
        chosen = trial.kind(names).after(zxid)
        trial.returns(chosen, list, tuple)
        # A log ends where the next one begins, and the last one has no end.
        for start, next_start in zip_longest(ordered, ordered[1:], fillvalue=2**64):
            name = log_name(start)
            first_needed = max(start, zxid + 1)
            if first_needed < next_start:
                trial.require(
                    name in chosen,
                    "it leaves out {name}, which may hold transaction {first}. An "
                    "answered write could be lost.",
                    returns_with(name),
                    name=name,
                    first=hex(first_needed),
                )
            elif next_start <= zxid:
                trial.require(
                    name not in chosen,
                    "it keeps {name}, although the snapshot has all of it. "
                    "The disk would fill up with old logs.",
                    returns_without(name),
                    name=name,
                )
        oldest_first = [name for name in map(log_name, ordered) if name in chosen]
        trial.require(
            list(chosen) == oldest_first,
            "it does not return each log once, oldest first. Transactions must be "
            "applied in their order, but it returned {found}.",
            returns(oldest_first),
            found=brief(chosen),
        )


class TestRecoveryLogs:
    """The server has loaded a snapshot. Which log files must it read,
    and which may be deleted?
    """

    @points(2, rubric="safety")
    def test_the_logs_hold_every_transaction_after_the_snapshot_in_order(
        self, exercise
    ):
        logs = exercise.RecoveryLogs
        promise = finds_every_later_transaction

        # As texts, log.10 and log.1a come before log.9.
        mixtures = pools.mixtures((1, 9, 0x10, 0x1A), least=0)
        distinct = [starts for starts in mixtures if len(set(starts)) == len(starts)]
        keeps_in_each(logs, promise, starts=distinct)

        start = pools.numbers(1, 300) | pools.zxids.map(lambda zxid: zxid + 1)
        keeps(logs, promise, cases=40, starts=pools.some(start, 0, 8, unique=True))

        many_newest_first = range(200, 0, -7)
        keeps_in_each(logs, promise, starts=[many_newest_first])
