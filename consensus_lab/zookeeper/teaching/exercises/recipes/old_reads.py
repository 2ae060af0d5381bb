"""Requirements that are checked at a server that lags behind: a read is not stale, and a delayed write counts once.

An ensemble has one log, and each server has applied a prefix of it. So one real server is enough to play the reader's
server. Writes that were committed elsewhere wait in a list, until something makes this server catch up:

- Before it answers a write, the server always catches up.
- Before it answers a `sync`, it catches up, unless its leader has been replaced and does not know that yet.

A replaced leader cannot commit a write. The client loses its connection instead, and its next server lags just as far.
"""

from collections.abc import Sequence

from consensus_lab.grading.judged import tally
from consensus_lab.grading.promises.trial import Broken, Trial
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.exercises.recipes.lost_game import explain_mistake
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent, RecipeCall, RecipeRun
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import METHODS, WRITES
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.called import Caller
from consensus_lab.zookeeper.teaching.simulation.recipe_errors import RecipeMistake

READER = "c1"

NOTHING = "nothing"
WRITTEN = "written"  # another client writes the node first
REQUEST_LOST = "request lost"
ANSWER_LOST = "answer lost"
TROUBLES = (NOTHING, WRITTEN, REQUEST_LOST, ANSWER_LOST)
"""What may happen at each request of the reader: nothing, a competing write, or a loss."""

MOST_STEPS = 100
"""A call may take this many steps, and ten more for each entry in its list of troubles."""


def reads_nothing_old(
    trial: Trial, method: str, path: str, calls: Sequence[tuple[int, Sequence[str]]], replaced: bool = False
) -> None:
    """Require that the student's `method` returns data that is at least as new as the last write before the call.

    Each of the `calls` is a pair such as ``(2, ["nothing", "answer lost"])``: the reader's server misses 2 writes just
    before the call, and the call's second request loses its answer.

    With `replaced`, each call begins at a server whose leader has been replaced and does not know that yet.
    """
    may_write = method == "certain"  # only in that exercise may the student write, to be sure of the leader
    server = _LaggingServer(trial, path, may_write=may_write)
    for missed_writes, troubles in calls:
        for _ in range(missed_writes):
            server.write_elsewhere()
        if replaced:
            trial.step("the leader of c1's server is replaced without knowing it")
        server.has_old_leader = replaced

        index_of_newest_value = len(server.values) - 1
        try:
            call = server.run_call(method, troubles)
        except RecipeMistake as mistake:
            raise Broken(explain_mistake(mistake, trial.kind)) from None
        if call.error:
            raise call.error
        trial.returns(call.result, bytes)  # requires a result of this type
        fresh_values = server.values[index_of_newest_value:]
        trial.require(
            call.result in fresh_values,
            "it returned {found}, but the write of {newest} had completed before the call began.",
            must="returns {newest} or newer data",
            plainly=tr("Your client returned stale data, which a write had replaced before the call began."),
            found=call.result,
            newest=fresh_values[0],
        )


def counts_once_at_a_lagging_server(trial: Trial, delayed_write: int) -> None:
    """Require that `add` counts once and returns the right total, although its next server lacks one of its writes.

    `delayed_write` says which write of the call that is, counted from 1. The write is committed, but its answer is
    lost, and the client moves to a server that applies it only when it has to catch up.
    """
    path = "/counter"
    run = RecipeRun(trial.kind, Caller, client_count=1, path=path)
    run.write("", m.Create(path, data=b"10"))
    trial.step("{client} calls {call}", client=READER, call="add(5)")
    trial.step("one of its writes is committed, but the reply is lost")
    try:
        run.call(READER, m.Call("add", given=(5,), made_with=(path,)))
        _run_with_delayed_write(run, delayed_write)
    except RecipeMistake as mistake:
        raise Broken(explain_mistake(mistake, trial.kind)) from None
    call = run.latest[READER]
    has_counted_once = call.returned and call.result == 15 and run.tree.data(path) == b"15"
    trial.require(
        has_counted_once,
        "it miscounts at a server that has not applied its write yet. "
        "After ConnectionLoss, call sync before you conclude from a read that the write was lost.",
        must="counts once, and returns {total}",
        total=15,
    )


def _run_with_delayed_write(run: RecipeRun, delayed_write: int) -> None:
    """Let the client's call go on until it ends or is stuck. Its write with this number is applied late."""
    writes_sent = 0
    missing: m.Described | None = None  # the write that the client's server has not applied
    for _ in range(MOST_STEPS):
        request = run.next_request(READER)
        is_write = isinstance(request, WRITES)
        is_idle = not run.busy()  # No server lags forever.
        if missing is not None and (is_write or is_idle or isinstance(request, m.Sync)):
            run.apply_late(READER, missing)
            missing = None
        if is_write:
            writes_sent += 1
        if is_write and writes_sent == delayed_write:
            missing = request
            run.take(ClientEvent.LOSE_REQUEST, READER)
        elif not run.take(ClientEvent.GO_ON, READER):
            return


class _LaggingServer:
    """The reader's server, and the writes that it has not applied yet."""

    def __init__(self, trial: Trial, path: str, *, may_write: bool) -> None:
        self.trial = trial
        self.path = path
        self.may_write = may_write  # whether the student's method is allowed to send writes
        self.run = RecipeRun(trial.kind, Caller, client_count=1, path=path)  # `kind` is the student's class
        self.values = [b"v0"]  # all values that the node has had, in the order of the log
        self.missing: list[bytes] = []  # the last of those values, which this server has not applied
        self.has_old_leader = False

        # Create the node and its ancestors: for /a/b, first /a and then /a/b.
        for end in range(2, len(path) + 1):
            if end == len(path) or path[end] == "/":
                self.run.write("", m.Create(path[:end], data=b"v0"))  # "" keeps this write out of the report

    def write_elsewhere(self) -> None:
        """Commit a write that this server does not apply yet.

        The values are b"v1", b"v2" and so on. The third is empty instead, which a recipe may mistake for "no result".
        """
        trial = self.trial
        version = len(self.values)
        value = b"" if version == 3 else b"v%d" % version
        trial.step("c2 writes {value} at another server", value=value)
        self.values.append(value)
        self.missing.append(value)  # this server has yet to apply it

    def catch_up(self) -> None:
        """Apply the missing writes."""
        while self.missing:
            value = self.missing.pop(0)
            self.run.write("", m.SetData(self.path, value))  # "" keeps this write out of the report

    def run_call(self, method: str, troubles: Sequence[str]) -> RecipeCall:
        """Let the reader call this method, and run the call to its end. `troubles` has one entry for each request."""
        trial = self.trial
        trial.step("{client} calls {call}", client=READER, call=f"{method}()")
        self.run.call(READER, m.Call(method, given=(), made_with=(self.path,)))
        call = self.run.latest[READER]

        remaining_troubles = iter(troubles)
        for _ in range(MOST_STEPS + 10 * len(troubles)):
            if call.ended:
                break
            if not self.run.busy():
                self.catch_up()  # The reader is waiting, and no server lags forever.
                trial.require(
                    self.run.busy() or call.ended,
                    "it waits forever. There may never be another write.",
                    must="returns without waiting for another write",
                )
            elif self.run.next_request(READER) is None:
                self.run.take(ClientEvent.GO_ON, READER)  # The reader is reconnecting or sleeping.
            else:
                self._serve_request(trouble=next(remaining_troubles, NOTHING))
        trial.require(
            call.ended, "it sends request after request and never returns.", must="returns after a few requests"
        )
        return call

    def _serve_request(self, trouble: str) -> None:
        """Handle the reader's next request. `trouble` says whether it is lost, loses its answer, or follows a write."""
        trial = self.trial
        request = self.run.next_request(READER)
        request_name = METHODS.get(type(request), type(request).__name__.lower())
        is_write = isinstance(request, WRITES)
        trial.require(
            self.may_write or not is_write,
            "it sends a write, which requires a majority of the servers to write to disk.",
            must="gets recent data without any write",
        )

        if trouble == WRITTEN:
            self.write_elsewhere()
        cannot_be_committed = is_write and self.has_old_leader  # a replaced leader has no quorum
        if trouble == REQUEST_LOST or cannot_be_committed:
            trial.step("{client}'s {request} is lost in transit", client=READER, request=request_name)
            if is_write:
                # A failed write exposes a replaced leader, so the client's next server follows the new one.
                self.has_old_leader = False
            self.run.take(ClientEvent.LOSE_REQUEST, READER)
            tally.update(requests=1)  # counts lost requests, for the summary of what the answer has survived
            return

        # A `sync` catches up with the server's leader. That does not help if this leader has been replaced.
        is_effective_sync = isinstance(request, m.Sync) and not self.has_old_leader
        if is_write or is_effective_sync:
            self.catch_up()

        data_before = self.run.tree.data(self.path)
        if trouble == ANSWER_LOST:
            trial.step("the answer to {client}'s {request} is lost", client=READER, request=request_name)
            tally.update(answers=1)
            self.run.take(ClientEvent.LOSE_ANSWER, READER)
        else:
            trial.step("c1's server answers its {request}", request=request_name)
            self.run.take(ClientEvent.GO_ON, READER)
        trial.require(
            self.run.tree.data(self.path) == data_before,
            "it changes the data that it should only read.",
            must="leaves the data unchanged",
        )
