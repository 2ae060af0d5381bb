"""The checks for a student's masters and workers, and the host that runs the student's program.

The host gives a master its callback `choose` and a worker its callback `do`, and records each of their calls as a
"note". The checks look at these notes, at /tasks, /results and /count, and at which sessions are alive. The student may
use all other nodes freely.

A failure begins with the name that the handout gives the requirement, such as DONE or NO WASTE.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from consensus_lab.grading.promises import due
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Broken, Requirement, brief
from consensus_lab.zookeeper.teaching.exercises.recipes.run import Change, RecipeCall, RecipeRun, Tree
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import COUNT, MASTER, RESULTS, TASKS, WORKER, chosen
from consensus_lab.zookeeper.teaching.simulation.called import Caller
from consensus_lab.zookeeper.teaching.simulation.messages import Create

ECHO = b"echo "
"""If the data of a task begins with this, its result is the rest of the data. That lets a case choose the results."""


@dataclass(frozen=True)
class Chose:
    """The note that a master has called `choose`."""

    task: str
    offered: tuple[str, ...]  # the names of the workers that the master has offered
    worker: str  # the name that `choose` has returned; empty if none was offered


class Began(NamedTuple):
    """The note that a worker has called `do`.

    Of the three kinds of note, only this one is a tuple. That is how `RecipeRun` recognizes that `do` is running.
    """

    task: str
    data: bytes


@dataclass(frozen=True)
class Finished:
    """The note that `do` has returned."""

    task: str
    result: bytes


def process_of(worker: object) -> str:
    """Return the process behind a worker's name: "c3" for "c3", and also for "c3-2", its name in a second session.

    The student's code may pass any value as a name. For one that is no text, the result is empty.
    """
    if not isinstance(worker, str):
        return ""
    return worker.partition("-")[0]


class Host(Caller):
    """Runs the student's program as a master or a worker, and notes each call of `choose` and `do`."""

    async def master(self, program: Any) -> None:
        def choose(task: str, workers: Iterable[str]) -> str:
            offered = tuple(workers)
            # The choice depends on which master asks. If two masters assign one task, they tend to pick different
            # workers, which makes that bug visible.
            client_number = int(process_of(self.zk.me)[1:])  # 2 for the client c2
            turn = len(self.notes) + client_number - 1  # an index into the sorted names, which wraps around
            worker = chosen(offered, turn=turn)
            self.notes.append(Chose(task, offered, worker))
            return worker

        await program.master(choose)

    async def worker(self, program: Any) -> None:
        async def do(task: str, data: bytes) -> bytes:
            self.notes.append(Began(task, data))
            call_number = len(self.notes) // 2 + 1  # Each earlier call has left two notes.
            result = f"{self.zk.me}#{call_number}".encode()  # A task that is done twice gets two different results.
            await self.zk.sleep(0.1)
            if data.startswith(ECHO):  # The test case dictates the result: b"echo x" gives b"x".
                result = data.removeprefix(ECHO)
            self.notes.append(Finished(task, result))
            return result

        await program.worker(do)


# -- what has happened in a run ----------------------------------------------------------------------------------------


class Session(NamedTuple):
    """One session of a client. Its number is 0 if the server has ended it, which the client may not know yet."""

    client: str
    number: int

    def is_alive(self, run: RecipeRun) -> bool:
        return run.session(self.client) == self.number


@dataclass
class Task:
    """What has happened to one task."""

    data: bytes
    chosen: list[str] = field(default_factory=list)  # the processes that `choose` has returned for it
    misnamed: list[str] = field(default_factory=list)  # those among them that were offered under an outdated name
    begun: list[Session] = field(default_factory=list)  # the sessions in which `do` was called for it
    results: list[bytes] = field(default_factory=list)  # what those calls have returned

    def living_workers(self, run: RecipeRun) -> list[str]:
        """Return the workers that have begun this task, and still have the session in which they began it."""
        return [session.client for session in self.begun if session.is_alive(run)]


class LoggedNote(NamedTuple):
    """A note of a client, and its place in the run."""

    log_length: int  # the length of the run's log when the note was made
    client: str
    note: Chose | Began | Finished


@dataclass
class Ledger:
    """The checks' record of what has happened in one run.

    The run is *at rest* when nothing can happen except that a worker's `do` returns. Every process has then handled all
    events. So from then on, we may blame a process for acting on information from before that moment.
    """

    tasks: dict[str, Task] = field(default_factory=dict)
    master: Session | None = None  # the session that has called `choose` last
    # How many connections and sessions each client had lost when the run was last at rest.
    losses_at_rest: dict[Session, int] = field(default_factory=dict)
    master_losses: int = 0  # the master's entry in `losses_at_rest` when it last called `choose`
    all_names: set[str] = field(default_factory=set)  # every `zk.me` so far
    outdated_names: set[str] = field(default_factory=set)  # the names of old sessions, when the run was last at rest
    requests_before: dict[str, int] = field(default_factory=dict)  # each client's count when `CostCase` began measuring
    notes: list[LoggedNote] = field(default_factory=list)


LEDGERS: WeakKeyDictionary[RecipeRun, Ledger] = WeakKeyDictionary()
"""The ledger of each run. One requirement object judges many runs, so it cannot keep this state itself."""


def is_working(call: RecipeCall) -> bool:
    """Whether this client is inside the callback `do`: its last note says that `do` has begun."""
    return bool(call.notes) and isinstance(call.notes[-1], Began)


def outside_do(run: RecipeRun) -> list[str]:
    """Return the clients that can take a step without ending a call of `do`.

    That includes a worker inside `do` that has a request in flight, for example because it is reconnecting.
    """
    # A client is `busy` if it has a request in flight (`run.requests`) or is sleeping, as it does inside `do`.
    return [client for client in run.busy() if run.requests[client] or not is_working(run.latest[client])]


def running(run: RecipeRun, role: str) -> list[RecipeCall]:
    """Return the calls of the masters, or of the workers, that have started and have not crashed."""
    return [call for call in run.latest.values() if call.method == role and not call.ended]


# -- error messages that are shared with the test on real servers ------------------------------------------------------


def wrong_count(data: bytes | None, before: int, results: int) -> str:
    """Say why /count must not hold this data, or return "" if it may.

    `before` is the previous count, and `results` is the number of results. The count may lag behind that number.
    """
    if data is None or not data.isdigit():
        return tr("COUNTED: /count must hold a number in digits, such as b'3', and not {data}.", data=brief(data))
    count = int(data)
    if count < before:
        return tr(
            "COUNTED: /count went back from {before} to {count}. Was it computed from a stale value?",
            before=before,
            count=count,
        )
    if count > results:
        return tr(
            "COUNTED: /count is {count}, but the number of results is {results}. Was a task counted twice, or before "
            "its result was stored?",
            count=count,
            results=results,
        )
    return ""


def invented_result(task: str, data: bytes) -> str:
    """Say that a stored result did not come from `do`."""
    return tr(
        "DONE: /results/{task} holds {data}, which no call of do has returned for this task.",
        task=task,
        data=brief(data),
    )


def not_final(task: str) -> str:
    """Say that a stored result did not stay as it was."""
    return tr("FINAL: /results/{task} was changed or deleted. Somebody may already have read it.", task=task)


def not_chosen(worker: str, task: str) -> str:
    """Say that a worker has begun a task for which no master had chosen it."""
    return tr(
        "CHOSEN: {client} has started {task}, but no master's choose has returned this worker for it.",
        client=worker,
        task=task,
    )


# -- the requirements --------------------------------------------------------------------------------------------------


class DoesEachTask(Requirement):
    """Checks that masters and workers do each task as the handout requires. A subclass makes the test cases."""

    usual_path = TASKS
    output = RESULTS  # A new child of this node counts as progress.
    caller = Host
    most_in_a_row = 600  # After this many steps without progress, the clients count as stuck in a loop.

    def begin(self, run: RecipeRun) -> None:
        """Create /tasks, /results and /count, and start a new record (`Ledger`) of this run."""
        self.create(run, TASKS)
        run.write("", Create(RESULTS))  # With the empty text, a report does not mention this write.
        self.create(run, COUNT, b"0")
        LEDGERS[run] = Ledger()

    def submits(self, run: RecipeRun, task: str, data: bytes) -> bool:
        """Let another client submit a task, unless there has been one with this name."""
        tasks = LEDGERS[run].tasks
        if task in tasks:
            return False
        tasks[task] = Task(data)
        return run.write(tr("the task {task} arrives", task=task), Create(f"{TASKS}/{task}", data=data))

    def changed(self, run: RecipeRun, change: Change) -> None:
        """Check /results and /count after every change of the tree."""
        if COUNT not in change.before:
            return  # `begin` is still creating the nodes.
        old_results = change.before.children(RESULTS)
        new_results = change.after.children(RESULTS)
        for name, node in old_results.items():
            if new_results.get(name) != node:
                raise Broken(
                    not_final(name),
                    demands.holds(f"{RESULTS}/{name}", node.data),
                    due.does(tr("a result never changes")),
                )
        for name, node in new_results.items():
            task = LEDGERS[run].tasks.get(name)
            if task is None or node.data not in task.results:
                raise Broken(
                    invented_result(name, node.data),
                    due.does(tr("a result is the value that do returned for that task")),
                )
            if node.owner:
                raise Broken(
                    tr("FINAL: /results/{task} is ephemeral, so it disappears when its session ends.", task=name),
                    demands.is_persistent(f"{RESULTS}/{name}"),
                )
        complaint = wrong_count(change.after.data(COUNT), before=_count_in(change.before), results=len(new_results))
        if complaint:
            allowed = demands.holds_between(COUNT, _count_in(change.before), len(new_results))
            raise Broken(
                complaint, allowed, due.does(tr("/count never decreases and never exceeds the number of results"))
            )

    def goes_on(self, run: RecipeRun, call: RecipeCall) -> None:
        """After every move, check the client's new calls of `choose` and `do`, and enter them in the run's ledger.

        `call.notes` has a note for each such call, and `call.seen` has the notes that we have checked already.
        """
        ledger = LEDGERS[run]
        session = Session(call.client, run.session(call.client))
        # For a new session, note how often its client has lost a connection or a session so far.
        ledger.losses_at_rest.setdefault(session, call.losses)
        ledger.all_names.add(run.clients[call.client].me)

        new_notes = call.notes[len(call.seen) :]
        for note in new_notes:
            call.seen.append(note)
            ledger.notes.append(LoggedNote(len(run.log), call.client, note))
            _check_note(run, call, session, note)

        # This method runs once for each client, so the ledger is complete only after the last one. The run is "at rest"
        # if the only possible steps are returns from `do`.
        is_last_client = call is list(run.latest.values())[-1]
        is_at_rest = is_last_client and not outside_do(run)  # No client has any other step to take.
        if is_at_rest:
            _record_rest(run)
            _check_no_idle_worker(run)

    def returned(self, run: RecipeRun, call: RecipeCall) -> None:
        call.fail(
            "{method} has returned in {client}. It must run forever, because more tasks may arrive.",
            must="{client} stays in {method} forever",
            method=call.method,
        )

    def may_raise(self, run: RecipeRun, call: RecipeCall) -> bool:
        """A master or worker must never raise an error, not even when its session expires."""
        return False

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """When all processes wait, every task must be done and counted, unless there is no master or no worker."""
        if not running(run, MASTER) or not running(run, WORKER):
            return
        results = run.tree.children(RESULTS)
        for name, task in LEDGERS[run].tasks.items():
            if name not in results:
                why = _why_not_done(run, task)
                call.fail(
                    "DONE: all processes are waiting, but {task} has no result. {why}",
                    demands.exists(f"{RESULTS}/{name}"),
                    must="a master gives {task} to a live worker, which stores its result",
                    task=name,
                    why=why,
                )
        count = _count_in(run.tree)
        if count != len(results):
            call.fail(
                "COUNTED: all processes are waiting, and /count is {count}, but the number of results is {results}. A "
                "task is never counted. Is a write missing, or did two workers write the same number?",
                demands.holds_number(COUNT, len(results)),
                must="each result is counted once",
                count=count,
                results=len(results),
            )


def _count_in(tree: Tree) -> int:
    return int(tree[COUNT].data)


def _check_note(run: RecipeRun, call: RecipeCall, session: Session, note: Chose | Began | Finished) -> None:
    """Check one recorded call of `choose` or `do`, or one return of `do`, and enter it in the run's ledger."""
    tasks = LEDGERS[run].tasks
    if not isinstance(note.task, str) or note.task not in tasks:  # The student's code can pass any value.
        call.fail(
            "{client} names the task {task}, but there is no task with that name. Use the node's name, not its path.",
            must="{client} names a task by the name of its node below /tasks",
            task=brief(note.task),
        )
    if isinstance(note, Chose):
        _check_choice(run, call, session, note)
    elif isinstance(note, Began):
        _check_beginning(run, call, session, note)
    else:
        tasks[note.task].results.append(note.result)


def _check_choice(run: RecipeRun, call: RecipeCall, session: Session, note: Chose) -> None:
    """Check a master's call of `choose`: it must offer real workers, and no other client may be the master."""
    ledger = LEDGERS[run]
    workers = [started.client for started in run.calls if started.method == WORKER]
    if not note.offered or any(process_of(name) not in workers for name in note.offered):
        call.fail(
            "{client} called choose with the workers {names}. Give it one or more names, each of them a worker's "
            "self.zk.me.",
            must="{client} gives choose the zk.me of one or more workers",
            names=brief(list(note.offered)),
        )
    task = ledger.tasks[note.task]
    task.chosen.append(process_of(note.worker))
    if note.worker in ledger.outdated_names:  # the worker has had a new session, and so a new name, for a while
        task.misnamed.append(process_of(note.worker))

    has_expired = session.number == 0
    if has_expired:
        return  # This master cannot know that yet, so we do not blame it for acting as the master.
    previous = ledger.master  # the session that has called `choose` before
    if previous is not None and previous != session and previous.is_alive(run):
        # The previous master may have stepped down because it lost its connection. If it has lost none since it last
        # called `choose`, it is still the master, and now there are two.
        losses_so_far = run.latest[previous.client].losses  # its lost connections and sessions
        is_undisturbed = losses_so_far == ledger.master_losses
        if is_undisturbed:
            call.fail(
                "ONE MASTER: {client} called choose, but {master} is the master. It has lost neither its session nor "
                "its connection.",
                must="{client} does not call choose while {master} is the master",
                master=previous.client,
            )
    ledger.master = session
    # We count only the losses that the master must have noticed: those from before the run was last at rest.
    ledger.master_losses = ledger.losses_at_rest[session]


def _check_beginning(run: RecipeRun, call: RecipeCall, session: Session, note: Began) -> None:
    """Check a call of `do`: it must have the task's data, come from a chosen worker, and not repeat work needlessly."""
    task = LEDGERS[run].tasks[note.task]
    worker = session.client
    if note.data != task.data:
        call.fail(
            "DONE: {client} gave do the data {data}, but the task {task} came with {right}.",
            must="{client} gives do the data {right}",
            data=brief(note.data),
            task=note.task,
            right=brief(task.data),
        )
    if worker not in task.chosen:
        raise Broken(
            not_chosen(worker, note.task),
            due.does(tr("{client} starts a task only if choose has returned {client} for it", client=worker)),
        )
    # "Misnamed" means that the master offered this worker to `choose` under the name of an old session.
    was_always_misnamed = task.chosen.count(worker) == task.misnamed.count(worker)
    if was_always_misnamed:
        call.fail(
            "CHOSEN: {client} has started {task}, but choose was given its old zk.me. A new session has a new name.",
            must="the master gives choose the name that {client} has in its new session",
            task=note.task,
        )

    has_expired = session.number == 0
    if has_expired:
        return  # This worker cannot know that yet, so we do not blame it for repeating work.
    earlier_workers = task.living_workers(run)
    if earlier_workers:
        call.fail(
            "NO WASTE: {client} has started {task}, although {first} had already started it. That worker still has "
            "its session, so the work is needlessly done twice.",
            must="{task} is not started again while {first} has its session",
            task=note.task,
            first=earlier_workers[0],
        )
    task.begun.append(session)


def _record_rest(run: RecipeRun) -> None:
    """Record which names are outdated, and how many connections each client has lost, while the run is at rest.

    "At rest" means that every process has handled all events, so every process can be expected to know these facts.
    """
    ledger = LEDGERS[run]
    current_names = {client.me for client in run.clients.values()}
    ledger.outdated_names = ledger.all_names - current_names
    ledger.losses_at_rest = {}
    for client, call in run.latest.items():  # the latest call of each client that has not crashed
        session = Session(client, run.session(client))
        ledger.losses_at_rest[session] = call.losses


def _check_no_idle_worker(run: RecipeRun) -> None:
    """While some workers are inside `do` and nothing else happens, no task may wait although a worker is free."""
    tasks_in_do = {call.notes[-1].task for call in run.latest.values() if is_working(call)}
    free_workers = [call.client for call in running(run, WORKER) if not is_working(call)]
    if not tasks_in_do or not free_workers or not running(run, MASTER):
        return
    for name, task in LEDGERS[run].tasks.items():
        has_result = f"{RESULTS}/{name}" in run.tree
        is_in_progress = name in tasks_in_do and task.living_workers(run)
        if not has_result and not is_in_progress:
            reason = tr(
                "SIDE BY SIDE: {task} is waiting while {client} is free. Nothing happens until another worker's do "
                "returns, which may take hours.",
                task=name,
                client=free_workers[0],
            )
            raise Broken(reason, due.does(tr("{task} starts while a worker is free", task=name)))


def _why_not_done(run: RecipeRun, task: Task) -> str:
    """Say how far a task without a result has come, as a hint at where it got stuck."""
    if not task.chosen:
        return tr("No master has called choose for it. Did a master miss an event, or is there no active master?")
    living_workers = task.living_workers(run)
    if living_workers:
        return tr("{client} has done the work, but the result was never stored.", client=living_workers[0])
    worker = task.chosen[-1]
    if worker in run.crashed or worker in run.expired:
        return tr("{client} was chosen for it but has lost its session. No master reassigns the task.", client=worker)
    return tr("{client} was chosen for it but has not started. Was it told, or did it miss the event?", client=worker)
