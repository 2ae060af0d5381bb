"""The test cases for masters and workers: which processes run, which tasks are submitted, and who may fail."""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from consensus_lab.grading.promises import due
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Act, Broken, CaseRandom, client_names
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent, RecipeCall, RecipeRun
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import MASTER, WORKER
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.promises import LEDGERS, DoesEachTask, running

MOST_TASKS = 130
MOST_REQUESTS = 60
"""The most requests that one task may cause with four workers.

Even a wasteful master, which reads all workers again after each event, needs only about half as many.
"""


class Trouble(NamedTuple):
    """The difficulty of one stage of the project: how many processes run, and which faults they suffer."""

    masters: int = 1  # the most masters that run at once
    workers: int = 1  # the most workers that run at once
    losses: bool = False  # whether connections break
    mortal: tuple[
        str, ...
    ] = ()  # the roles that may crash or lose their session, in the order in which stages add them


class StageCase(DoesEachTask):
    """The test case of one stage: up to two masters and two workers, and a spare process for each role that may fail.

    In the last simulated stage, c1 and c2 are masters, c3 and c4 are workers, c5 is the spare worker, and c6 is the
    spare master.
    """

    def __init__(self, trouble: Trouble, rng: CaseRandom) -> None:
        self.trouble = trouble
        super().__init__(rng)

    def draw(self, rng: CaseRandom) -> None:
        """Prepare the actions that start the processes and submit the tasks. Nothing here is random."""
        masters = [MASTER] * min(2, self.trouble.masters)
        workers = [WORKER] * min(2, self.trouble.workers)
        regular_count = len(masters) + len(workers)
        spares = self.trouble.mortal  # the roles whose processes may crash; each gets one spare process
        all_starts = self.assign_roles([*masters, *workers, *spares])
        self.starts = all_starts[:regular_count]  # the acts that start the regular processes
        self.spare_starts = all_starts[regular_count:]

        self.tasks: list[Act] = []  # the acts that submit t1, t2 and so on
        for number in range(1, MOST_TASKS + 1):
            self.tasks.append(partial(self.submits, task=f"t{number}", data=b"job"))
        self.acts = [*self.starts, *self.tasks[:3]]

    def assign_roles(self, roles: Sequence[str]) -> list[Act]:
        """Add one client for each of these roles, "master" or "worker". Return the actions that start the clients."""
        self.path = self.usual_path
        self.made_with = ()  # the student's class gets no arguments besides `zk`
        self.clients = client_names(len(roles))
        self.roles = dict(zip(self.clients, roles, strict=True))
        # A client starts by calling the method that is named after its role. `said` describes that in the report.
        return [self.calls(client, role, said=_start_clause(client, role)) for client, role in self.roles.items()]

    def may_expire(self, run: RecipeRun, client: str) -> bool:
        """A session may expire only if this test case lets processes with the client's role fail (`mortal`)."""
        return self.roles[client] in self.trouble.mortal


def _start_clause(client: str, role: str) -> str:
    if role == MASTER:
        return tr("the master {client} starts", client=client)
    return tr("the worker {client} starts", client=client)


class CostCase(StageCase):
    """Counts the requests of three masters and four workers. Tasks come one by one, and then the master crashes."""

    def __init__(self, task_count: int) -> None:
        self.task_count = task_count
        super().__init__(Trouble(), CaseRandom(seed=0, size=0))  # the simplest case, without random faults

    def draw(self, rng: CaseRandom) -> None:
        """Start seven processes. Then submit the tasks and crash the master, counting the requests after each event."""
        super().draw(rng)
        self.acts = self.assign_roles([MASTER] * 3 + [WORKER] * 4)
        measured_acts: list[Act] = [*self.tasks[: self.task_count], self._master_crashes]
        for act in measured_acts:
            self.acts.append(partial(self._measure, act=act))

    def _measure(self, run: RecipeRun, act: Act) -> bool:
        """Submit a task or crash the master (the `act`), and begin to count the requests that this causes.

        Return False unless all processes have started and are idle. Otherwise the count could include the requests for
        an earlier event, if a failing game is shrunk.
        """
        all_have_started = len(run.calls) >= len(self.clients)
        if run.busy() or not all_have_started:
            return False
        requests_before = {call.client: call.requests for call in run.calls}
        if not act(run):
            return False
        LEDGERS[run].requests_before = requests_before  # LEDGERS has the grader's notes on each run
        return True

    def _master_crashes(self, run: RecipeRun) -> bool:
        """Crash the master that has most recently assigned a task. Return False if there is none."""
        master = LEDGERS[run].master
        return master is not None and run.take(ClientEvent.CRASH, master.client)

    def goes_on(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check after every move that the last task has not cost too many requests. A master's crash may cost more."""
        super().goes_on(run, call)
        if run.crashed:
            return
        request_counts = _requests_since_last_act(run)
        if sum(request_counts.values()) > MOST_REQUESTS:
            busiest_client = max(request_counts, key=lambda client: request_counts[client])
            reason = tr(
                "COSTS: one task took more than {most} requests, most of them from {client}. Does it poll, or read "
                "old tasks again and again?",
                most=MOST_REQUESTS,
                client=busiest_client,
            )
            raise Broken(reason, due.does(tr("one task takes at most {most} requests", most=MOST_REQUESTS)))

    def waits(self, run: RecipeRun, call: RecipeCall) -> None:
        """Check for the herd effect: a task may wake one master and one worker, and the master's crash one master."""
        super().waits(run, call)
        if run.crashed:
            woken = _woken_clients(run, MASTER)
            if len(woken) > 1:
                call.fail(
                    "NO HERD: the master's crash woke {clients}, but only one of them can take over. Have each watch "
                    "only the one ahead of it.",
                    must="the master's crash wakes only one other master",
                    clients=tr(", ").join(woken),
                )
            return
        for role in (MASTER, WORKER):
            woken = _woken_clients(run, role)
            if len(woken) > 1:
                call.fail(
                    "NO HERD: one task woke {clients}, but it concerns only the active master and one worker. Do they "
                    "all watch the same node?",
                    must="one task wakes only one master and one worker",
                    clients=tr(", ").join(woken),
                )


def _requests_since_last_act(run: RecipeRun) -> dict[str, int]:
    """How many requests each client has sent since the last task or the master's crash. Empty before the first task."""
    before = LEDGERS[run].requests_before  # the counts that `CostCase._measure` has noted for this run
    if not before:
        return {}
    return {call.client: call.requests - before[call.client] for call in run.calls}


def _woken_clients(run: RecipeRun, role: str) -> list[str]:
    """Return the clients with this role that have sent a request since the last task or the master's crash."""
    request_counts = _requests_since_last_act(run)
    return [call.client for call in running(run, role) if request_counts.get(call.client)]
