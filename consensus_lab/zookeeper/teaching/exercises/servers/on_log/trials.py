"""The two trials of the live test, as a program:

    python -m consensus_lab.zookeeper.teaching.exercises.servers.on_log.trials LOG.py:CLASS [EXERCISE.py LOCKS.py]

With a log alone, the servers must serve clients, and keep their data over a restart. With the files of the lock, they
also suffer faults while clients take turns with that lock.

Killing a server and waiting shows little, because the others have equal logs and plenty of time to acknowledge. So each
fault is chosen to create the one situation in which a certain mistake loses a write.
"""

import asyncio
import os
import sys
import threading
import time
import traceback
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import redirect_stdout, suppress
from functools import partial
from itertools import count, pairwise
from pathlib import Path
from typing import NamedTuple, NoReturn

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr, translated
from consensus_lab.net.ports import HOST
from consensus_lab.presentation.facts import Names
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.client import ConnectionLoss, SessionExpiredError, ZooKeeper, again
from consensus_lab.zookeeper.connect import NoServer, connect
from consensus_lab.zookeeper.connect.recipe_run import OURS
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.serve.on_log.ensemble import SNAPSHOTS, LogEnsemble, LogProcess
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import SESSION, session
from consensus_lab.zookeeper.teaching.exercises.servers.on_log.checks import lock_of
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import (
    ENSEMBLE_SIZE,
    Failed,
    TrialOutcome,
    begin_trial,
    judge_and_end,
    last_line_of,
)

# -- the clients, and what they have seen ------------------------------------------------------------------------------
# Each server has a writer of its own, so that a server which is cut off is asked for writes, too. Four more clients use
# any server, and take turns with one lock: two with the student's class and two with kazoo's.
#
# A client that is stalled for long may lose its session, and with it the lock, even if the servers are correct. So a
# turn counts only if the client finds afterward that it has held the lock all the time.

WRITES = "/writes"  # the parent of the nodes that the writers create
LOCK = "/lock"
REST = 0.1  # seconds between two writes of a client, to save CPU time
HOLD = 0.1  # seconds for which a client holds the lock
STUDENT_CLIENTS = ("c1", "c2")
KAZOO_CLIENTS = ("k1", "k2")


class Write(NamedTuple):
    """A write that was acknowledged."""

    name: str  # the name of the node that it has created
    sid: int  # the server that has answered
    faults: int  # the number of faults and repairs before the answer


class LockHold(NamedTuple):
    """A time during which a client has held the lock. Its ends are ticks of the clients' shared logical clock."""

    began: int
    ended: int
    client: str
    faults: int  # the number of faults and repairs before it ended


class Clients:
    """All clients of a trial, and what they have seen. kazoo's clients run in threads that end with the process."""

    def __init__(self, fault_count: Callable[[], int]) -> None:
        self.writes: list[Write] = []
        self.turns: list[LockHold] = []
        # Counts acknowledged writes by server id (1, 2, 3), and turns with the lock by client name ("c1", "k1").
        self.done: Counter[int | str] = Counter()
        self.raised = ""  # the first error that the student's lock has raised, as a sentence
        self._fault_count = fault_count  # returns the number of faults and repairs so far
        self._clock = count()  # a logical clock: each reading is later than all earlier ones, in any thread
        self._tasks: list[asyncio.Task[None]] = []  # The event loop itself keeps only weak references to its tasks.

    def write_at(self, sid: int, address: str) -> None:
        """Let a client create nodes through this server alone, from now on."""
        self._repeat(address, partial(self._write, sid=sid))

    def contend(self, addresses: str, lock: type[Lock]) -> None:
        """Start the four clients that take turns with the lock. Two use kazoo's lock, and two the student's `lock`."""
        for name in KAZOO_CLIENTS:
            self._repeat(addresses, partial(self._take_kazoos_lock, name=name))
        for name in STUDENT_CLIENTS:
            self._tasks.append(asyncio.create_task(self._contend(addresses, lock, name)))

    # -- kazoo ---------------------------------------------------------------------------------------------------------

    def _repeat(self, addresses: str, job: Callable[[KazooClient], None]) -> None:
        """Run a job with a kazoo client in a new thread. After an error, start it again with a new session."""

        def run() -> None:
            while True:
                with suppress(KazooException, KazooTimeoutError), session(addresses) as (client, _):
                    job(client)

        threading.Thread(target=run, daemon=True).start()

    def _write(self, client: KazooClient, sid: int) -> None:
        """Create node after node, and record those that were acknowledged. A write that fails is not repeated."""
        while True:
            with suppress(KazooException):
                name = f"s{sid}-{next(self._clock)}"  # the shared counter makes each name unique
                client.create(f"{WRITES}/{name}", makepath=True)
                self.writes.append(Write(name, sid, self._fault_count()))
                self.done[sid] += 1
            time.sleep(REST)

    def _take_kazoos_lock(self, client: KazooClient, name: str) -> None:
        """Take turns with kazoo's lock forever."""
        lock = client.Lock(LOCK, name)
        while True:
            with suppress(KazooException):
                if lock.is_acquired or lock.acquire():  # The last turn may have failed before it released the lock.
                    began = next(self._clock)
                    time.sleep(HOLD)
                    turn = LockHold(began, next(self._clock), name, self._fault_count())
                    # If the client's node still exists, it has held the lock during the whole turn.
                    client.retry(client.sync, LOCK)  # so that the next read is not stale
                    if client.retry(client.exists, f"{LOCK}/{lock.node}"):
                        self._record_turn(turn)
                    lock.release()
            time.sleep(REST)

    # -- the student's lock --------------------------------------------------------------------------------------------

    async def _contend(self, addresses: str, lock: type[Lock], name: str) -> None:
        """Use the student's lock until it raises an error, with a new session whenever the old one ends."""
        while not self.raised:
            with suppress(NoServer, SessionExpiredError):
                async with connect(addresses, SESSION, patience=SESSION, name=name) as zk:
                    await again(zk.ensure_path, LOCK)  # `again` repeats a call if the connection is lost
                    await self._take_students_lock(zk, lock, name)

    async def _take_students_lock(self, zk: ZooKeeper, lock: type[Lock], name: str) -> None:
        """Take turns with the student's lock for as long as this session lasts."""
        try:
            while True:
                async with lock(zk, LOCK):
                    began = next(self._clock)
                    await asyncio.sleep(HOLD)
                    turn = LockHold(began, next(self._clock), name, self._fault_count())
                    # The turn counts only if the session has survived it. Otherwise this raises SessionExpiredError.
                    await again(zk.sync, LOCK)
                    self._record_turn(turn)
        except SessionExpiredError:
            raise
        except (Exception, TimeLimit) as error:
            self.raised = self.raised or _describe_error(error)

    def _record_turn(self, turn: LockHold) -> None:
        self.turns.append(turn)
        self.done[turn.client] += 1


def _describe_error(error: BaseException) -> str:
    """Say what the student's lock has raised, and in which line of the student's code."""
    frames = traceback.extract_tb(error.__traceback__)
    student_frames = [frame for frame in frames if not frame.filename.startswith(OURS)]  # OURS is our folder
    description = f"{type(error).__name__}: {translated(str(error))}"
    if not student_frames:
        return tr("Your lock raised {error}", error=description)
    innermost = student_frames[-1]
    return tr(
        "The rule {rule} of your lock ({file}, line {line}) raised {error}",
        rule=innermost.name,
        file=Path(innermost.filename).name,
        line=innermost.lineno,
        error=description,
    )


async def names_at(server: LogProcess, path: str) -> list[str] | None:
    """Read the children of a node from one server, after a sync. Returns None if that server has not answered."""
    with suppress(NoServer, ConnectionLoss, SessionExpiredError):
        async with connect(f"{HOST}:{server.port}", SESSION, patience=SESSION / 4) as zk:
            await zk.sync("/")
            if not await zk.exists(path):
                return []
            return list(await zk.get_children(path))
    return None


# -- the faults --------------------------------------------------------------------------------------------------------
# `Faults` injects faults into three servers, waits for what must follow, and says what went wrong.
#
# Every wait is for a condition. A correct log must pass even on a very busy machine, where a server may get no CPU for
# longer than the log's timeouts, so that no leader lasts. Two things ensure that:
#
# - Time limits count polls instead of seconds. A poll asks every server for its role, so it is slow when they are.
# - When a poll or a wait takes long, the timers of all servers are slowed down by the same factor. For the log, that is
#   as if the machine had become faster by this factor.
#
# Safety does not depend on time: a lost write or a second holder of the lock is wrong on any machine.

POLL_INTERVAL = 0.1  # seconds
PATIENCE = 500  # the polls after which a wait fails
FEW_POLLS = 50  # the limit of a wait that no verdict depends on
NO_ANSWER = 0.1
"""A poll counts only this much toward PATIENCE if a server has not answered, because it starts or lacks CPU time."""

# The seconds that a poll and a whole wait take on an idle machine. If one takes 3 times as long, we make the servers'
# timers 3 times as long, too.
QUICK_POLL = 0.1
QUICK_WAIT = 3.0
SLOWEST = 8.0  # the largest such factor
RECOVERY = 0.95  # Each poll multiplies the factor by this, so the timers return to their usual speed.

SERVING = ("leader", "follower")  # the roles of a server that serves clients


class Faults:
    """The servers, their clients, and the faults so far. Every method that waits may raise Failed or PortTaken."""

    def __init__(self, ensemble: LogEnsemble) -> None:
        self.ensemble = ensemble
        self.servers = ensemble.members
        self.history: list[str] = []  # a line for each fault and each repair
        self.clients = Clients(fault_count=lambda: len(self.history))
        self.counts = {"killed servers": 0, "cut servers": 0, "kept writes": 0}  # for the grader's tally
        self._roles: dict[int, str] = {}  # what each server has answered in the last poll
        self._warnings: list[str] = []
        self._slowdown = 1.0  # the factor by which the servers' timers are slowed down

    # -- faults --------------------------------------------------------------------------------------------------------

    def kill(self, *servers: LogProcess) -> None:
        for server in servers:
            server.kill()
        self.counts["killed servers"] += len(servers)
        self.history.append(tr("killed: {servers}", servers=self._names_of(*servers)))

    def start(self, *servers: LogProcess) -> None:
        for server in servers:
            self._roles.pop(server.sid, None)
            server.start()
        self.history.append(tr("restarted: {servers}", servers=self._names_of(*servers)))

    def cut(self, server: LogProcess) -> None:
        """Partition a server from the other servers. Its clients can still reach it."""
        server.cut()
        self.counts["cut servers"] += 1
        self.history.append(tr("cut off from the other servers: {servers}", servers=self._names_of(server)))

    def heal(self, server: LogProcess) -> None:
        server.cut(is_cut=False)
        self.history.append(tr("reconnected: {servers}", servers=self._names_of(server)))

    def _names_of(self, *servers: LogProcess) -> str:
        """List these servers for the history, and point out the leader."""
        names = []
        for server in servers:
            name = f"s{server.sid}"
            if self._roles.get(server.sid) == "leader":
                name = tr("{server} (the leader)", server=name)
            names.append(name)
        return str(Names(names))

    # -- what must follow ----------------------------------------------------------------------------------------------

    @property
    def majority(self) -> list[LogProcess]:
        """The servers that are up and can reach each other."""
        return [server for server in self.servers if not server.is_cut and not server.killed]

    async def leader(self) -> LogProcess:
        """Return the server that says that it leads. A log need not have a leader, and then any server will do."""
        await self.wait_until_serving()
        for server in self.majority:
            if self._roles[server.sid] == "leader":
                return server
        return self.majority[0]

    async def wait_until_serving(self) -> None:
        """Wait until each server of the majority says that it is a leader or a follower, and so serves clients."""
        await self._wait_for_majority(lambda sid: self._roles[sid] in SERVING)

    async def wait_for_writes(self) -> None:
        """Wait until each server of the majority has acknowledged a write that was sent after this call."""
        done_before = self.clients.done.copy()
        # The first answer may be for a write that was in flight already, so wait for two.
        await self._wait_for_majority(lambda sid: self.clients.done[sid] >= done_before[sid] + 2)

    async def _wait_for_majority(self, is_ready: Callable[[int], bool]) -> None:
        """Wait until `is_ready` holds for the number of each server of the majority."""

        def late_servers() -> list[str]:
            return [f"s{server.sid}" for server in self.majority if not is_ready(server.sid)]

        if not await self._wait(lambda: not late_servers()):
            raise Failed(self._describe_stall(late_servers()))

    async def wait_for_lock_turns(self) -> None:
        """Wait until both the student's lock and kazoo's have been acquired again."""
        done_before = self.clients.done.copy()

        def any_had_a_turn(clients: Sequence[str]) -> bool:
            return any(self.clients.done[client] > done_before[client] for client in clients)

        if await self._wait(lambda: any_had_a_turn(STUDENT_CLIENTS) and any_had_a_turn(KAZOO_CLIENTS)):
            return
        await self.wait_for_writes()  # If the log has stalled, this raises, because the lock is not to blame.
        nodes = await names_at(self.majority[0], LOCK) or []
        nodes.sort(key=lambda name: name[-10:])  # by their sequence numbers
        message = tr(
            "The servers accept writes, but the lock is no longer being passed on. Its nodes, in order, are {nodes}. "
            "Names that begin with c1 or c2 belong to your lock. Is the first client waiting for an event that never "
            "arrives, or has it forgotten its node?",
            nodes=", ".join(nodes) or "-",
        )
        raise Failed(message)

    async def wait_until_it_notices_partition(self, server: LogProcess) -> None:
        """Give a partitioned server a little time to notice that it is alone. It is no failure if it does not."""
        for _ in range(FEW_POLLS):
            await self._poll()
            if self._roles[server.sid] == "looking":  # it is looking for a leader
                return
            await asyncio.sleep(POLL_INTERVAL)

    async def require_no_lost_write(self) -> None:
        """Raise Failed unless each server of the majority has every write that any server has acknowledged."""
        acknowledged = list(self.clients.writes)
        await self.wait_until_serving()
        for server in self.majority:
            stored_names = await self._read_writes(server)
            lost = [write for write in acknowledged if write.name not in stored_names]
            if lost:
                message = tr(
                    "The acknowledged write {path} is lost: {server} does not have it. {writer} had acknowledged it "
                    "{when}. Total number of lost writes: {count}.",
                    path=f"{WRITES}/{lost[0].name}",
                    server=f"s{server.sid}",
                    writer=f"s{lost[0].sid}",
                    when=_when(lost[0].faults),
                    count=len(lost),
                )
                raise Failed(message)
        self.counts["kept writes"] = len(acknowledged)

    async def _read_writes(self, server: LogProcess) -> set[str]:
        """Return the names of the writers' nodes at one server. The polls go on while it is asked."""
        reading = asyncio.create_task(_written_at(server))
        try:
            has_answered = await self._wait(condition=reading.done, task=reading)
            if not has_answered:
                raise Failed(self._describe_stall([f"s{server.sid}"]))
        finally:
            reading.cancel()
        return reading.result()

    def _describe_stall(self, late: Sequence[str]) -> str:
        """Say that the `late` servers make no progress, and add any warnings that the servers have printed."""
        message = tr(
            "The log makes no progress: {majority} are up and can reach each other, but no new command is delivered on "
            "{late}.",
            majority=Names(f"s{server.sid}" for server in self.majority),
            late=Names(late),
        )
        distinct_warnings = dict.fromkeys(self._warnings)
        return "\n  ".join([message, *distinct_warnings])

    # -- waiting -------------------------------------------------------------------------------------------------------

    async def _wait(self, condition: Callable[[], bool], task: asyncio.Task[set[str]] | None = None) -> bool:
        """Poll until the condition holds. Returns False if it still does not hold after PATIENCE polls.

        If a `task` is given, the pause between two polls ends as soon as that task is done.
        """
        poll_count = 0.0
        wait_began = time.monotonic()
        while True:
            poll_began = time.monotonic()
            await self._poll()
            now = time.monotonic()
            self._adjust_timers(poll_seconds=now - poll_began, wait_seconds=now - wait_began)
            if condition():
                return True
            some_server_is_silent = "starting" in self._roles.values()  # it has neither a role nor an answer yet
            poll_count += NO_ANSWER if some_server_is_silent else 1
            if poll_count >= PATIENCE:
                return False
            if task is None:
                await asyncio.sleep(POLL_INTERVAL)
            else:
                await asyncio.wait([task], timeout=POLL_INTERVAL)

    def _adjust_timers(self, poll_seconds: float, wait_seconds: float) -> None:
        """Slow down the servers' timers if the machine is busy, which we see from how long our polls and waits take.

        The factor rises at once when it is needed, and falls back gradually.
        """
        needed_factor = max(1.0, poll_seconds / QUICK_POLL, wait_seconds / QUICK_WAIT)
        recovered_factor = self._slowdown * RECOVERY
        self._slowdown = min(max(needed_factor, recovered_factor), SLOWEST)
        whole_factor = int(self._slowdown)
        for server in self.servers:
            if server.switches.slowed != whole_factor:  # the factor that this server was last told
                server.switch(slowed=whole_factor)

    async def _poll(self) -> None:
        """Ask every server for its role, and raise Failed for anything that has gone wrong meanwhile."""
        roles = await asyncio.gather(*(server.look() for server in self.servers))
        self._roles = {server.sid: role for server, role in zip(self.servers, roles, strict=True)}
        self._warnings += self.ensemble.warnings()
        for server in self.servers:
            if server.has_failed:
                raise Failed(_why_stopped(server))
        # No two turns with the lock may overlap.
        for earlier, later in pairwise(sorted(self.clients.turns)):
            if later.began < earlier.ended:
                both = "{one} and {other} held the lock at the same time, {when}."
                raise Failed(tr(both, one=_holder(earlier), other=_holder(later), when=_when(later.faults)))
        if self.clients.raised:
            raise Failed(self.clients.raised)


def _why_stopped(server: LogProcess) -> str:
    """Explain why a server has stopped by itself. Raises PortTaken."""
    last_line = last_line_of(server)
    if last_line.startswith(f"s{server.sid} "):
        return last_line  # It names the server already.
    return tr("server {sid} has stopped: {reason}", sid=server.sid, reason=last_line)


async def _written_at(server: LogProcess) -> set[str]:
    """Ask a server for the names of the writers' nodes, until it answers."""
    while True:
        names = await names_at(server, WRITES)
        if names is not None:
            return set(names)
        await asyncio.sleep(POLL_INTERVAL)


def _when(faults: int) -> str:
    """Say when something happened, as in "after event 3". The report ends with the numbered faults and repairs."""
    return tr("after event {number}", number=faults) if faults else tr("before any fault")


def _holder(turn: LockHold) -> str:
    if turn.client in STUDENT_CLIENTS:
        return tr("{client} (with your lock)", client=turn.client)
    return tr("{client} (with kazoo's lock)", client=turn.client)


# -- the trials --------------------------------------------------------------------------------------------------------


async def lonely_leader(faults: Faults) -> None:
    """Partition the leader while its client writes. It must acknowledge nothing, and step down when it is back."""
    leader = await faults.leader()
    faults.cut(leader)
    await faults.wait_for_writes()
    await faults.require_no_lost_write()
    await faults.wait_for_lock_turns()
    faults.heal(leader)


async def elect_with_lagging_follower(faults: Faults, lagging: LogProcess, leader: LogProcess) -> None:
    """Let one follower miss writes, kill the other two servers, and restart only the other follower, the witness.

    The witness has the writes, so they must survive. But the lagging server has a head start in the election, because
    the witness must restart first.
    """
    (witness,) = (server for server in faults.servers if server not in (lagging, leader))
    faults.cut(lagging)
    await faults.wait_until_it_notices_partition(lagging)
    await faults.wait_for_writes()
    faults.kill(leader, witness)
    faults.heal(lagging)
    faults.start(witness)
    await faults.require_no_lost_write()
    await faults.wait_for_writes()
    await faults.wait_for_lock_turns()
    faults.start(leader)


async def require_recovery(faults: Faults) -> None:
    """Require that the servers have recovered from the last fault: they have all writes, and accept new ones."""
    await faults.require_no_lost_write()
    await faults.wait_for_writes()


async def faults_with_lock(faults: Faults, lock: type[Lock]) -> None:
    """Inject the aimed faults while clients take turns with the student's lock and with kazoo's."""
    faults.clients.contend(faults.ensemble.connect_string, lock)
    await faults.wait_for_lock_turns()
    await lonely_leader(faults)

    # A wrong election may compare server ids and ignore the logs. That loses writes only if the lagging follower has
    # the preferred id, so we let the follower with the higher id lag once, and then the one with the lower id.
    for choose_lagging in (max, min):
        await require_recovery(faults)
        leader = await faults.leader()
        followers = [server for server in faults.servers if server is not leader]
        lagging = choose_lagging(followers, key=lambda server: server.sid)
        await elect_with_lagging_follower(faults, lagging, leader)

    # Finally, kill the leader in the middle of its work.
    await require_recovery(faults)
    leader = await faults.leader()
    faults.kill(leader)
    await faults.wait_for_writes()
    await faults.wait_for_lock_turns()
    faults.start(leader)


async def trial(faults: Faults, lock: type[Lock] | None) -> None:
    """Run the whole trial. Without a `lock`, the only fault is a restart of all servers. Raises Failed or PortTaken."""
    faults.ensemble.start()
    await faults.wait_until_serving()
    for server in faults.servers:
        faults.clients.write_at(server.sid, f"{HOST}:{server.port}")
    await faults.wait_for_writes()
    if lock is not None:
        await faults_with_lock(faults, lock)

    # When all servers are killed, only their journals are left.
    await require_recovery(faults)
    faults.kill(*faults.servers)
    faults.start(*faults.servers)
    await require_recovery(faults)
    if lock is not None:
        await faults.wait_for_lock_turns()
    await faults.require_no_lost_write()


async def judged(faults: Faults, lock: type[Lock] | None) -> TrialOutcome:
    """Run a trial, and return its outcome. A failure lists the faults that came before it. Raises PortTaken."""
    try:
        await trial(faults, lock)
    except Failed as failed:
        lines = [str(failed)]
        if faults.history:
            lines.append("  " + tr("What was done to the servers:"))
        for number, event in enumerate(faults.history, 1):
            lines.append(f"  {number:>4}  {event}")
        return TrialOutcome(wrong="\n".join(lines), is_unwritten="NotImplementedError" in str(failed), counts={})
    student_turns = sum(faults.clients.done[client] for client in STUDENT_CLIENTS)
    return TrialOutcome(wrong="", is_unwritten=False, counts={**faults.counts, "lock turns": student_turns})


class WithoutSnapshots(LogEnsemble):
    """Snapshots are an extra stage of project 21, so they must not decide this grade."""

    settings = tuple("snapSizeLimitInKb=-1" if line == SNAPSHOTS else line for line in LogEnsemble.settings)


def main(arguments: Sequence[str]) -> NoReturn:
    """Run the trial as a program, and print its outcome."""
    log_class, *lock_files = arguments
    folder = begin_trial()  # sets this process up, and makes a folder for the servers
    ensemble = WithoutSnapshots(folder, ENSEMBLE_SIZE, options=[log_class], is_temporary=True)
    ensemble.prepare()

    def judge() -> TrialOutcome:
        # The outcome must be the last line of the output, so whatever the student's code prints is discarded.
        # `rule_limit` stops any method of a lock that runs for too long.
        with open(os.devnull, "w") as discarded, redirect_stdout(discarded), rule_limit(roles=(Lock,)):
            lock = None
            if lock_files:
                exercise, locks = [load_module(Path(file)) for file in lock_files]
                lock = lock_of(exercise, locks)  # the student's class, built from the two files
            # Unlike `asyncio.run`, this does not wait for the clients' tasks at the end.
            loop = asyncio.new_event_loop()
            return loop.run_until_complete(judged(Faults(ensemble), lock))

    judge_and_end(judge, ensemble.kill, ensemble.folder)


if __name__ == "__main__":
    main(sys.argv[1:])
