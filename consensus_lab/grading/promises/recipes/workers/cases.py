"""Who runs, which tasks come, and who may fail: the cases of the stages of 24_workers."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from consensus_lab.grading.promises.recipes.promise import Act, Broken, Dice
from consensus_lab.grading.promises.recipes.run import Call, Run, Step
from consensus_lab.grading.promises.recipes.workers.host import MASTER, WORKER
from consensus_lab.grading.promises.recipes.workers.promises import LEDGERS, DoesEachTask, running
from consensus_lab.language.sentences import tr

MOST_TASKS = 130
MOST_REQUESTS = 60
"""For one task, with four workers. A master that reads all workers anew after each event needs about half."""


class Trouble(NamedTuple):
    """What a stage has: at most so many masters and workers, lost connections, and the roles that crash or expire."""

    masters: int = 1
    workers: int = 1
    losses: bool = False
    mortal: tuple[str, ...] = ()


class Case(DoesEachTask):
    """The masters are the first clients. Each role that may crash has one more process, which starts last."""

    def __init__(self, trouble: Trouble, dice: Dice) -> None:
        self.trouble = trouble
        super().__init__(dice)

    def draw(self, dice: Dice) -> None:
        first = [MASTER] * min(2, self.trouble.masters) + [WORKER] * min(2, self.trouble.workers)
        starts = self.cast([*first, *self.trouble.mortal])
        self.starts, self.spares = starts[: len(first)], starts[len(first) :]
        self.tasks: list[Act] = [partial(self.submits, task=f"t{at + 1}", data=b"job") for at in range(MOST_TASKS)]
        self.acts = [*self.starts, *self.tasks[:3]]

    def cast(self, roles: Sequence[str]) -> list[Act]:
        """Give the clients these roles. Returns the acts that start them."""
        self.path, self.made_with = self.usual_path, ()
        self.clients = [f"c{number}" for number in range(1, len(roles) + 1)]
        self.roles = dict(zip(self.clients, roles, strict=True))
        return [self.calls(client, role, said=start_clause(client, role)) for client, role in self.roles.items()]

    def may_expire(self, run: Run, client: str) -> bool:
        return self.roles[client] in self.trouble.mortal


def start_clause(client: str, role: str) -> str:
    return tr("the master {client} starts" if role == MASTER else "the worker {client} starts", client=client)


class Costs(Case):
    """Three masters and four workers. Tasks come, each when all is calm, and then the master crashes."""

    def __init__(self, tasks: int) -> None:
        self.count = tasks
        super().__init__(Trouble(), Dice(0, 0))

    def draw(self, dice: Dice) -> None:
        super().draw(dice)
        starts, tasks = self.cast([MASTER] * 3 + [WORKER] * 4), self.tasks[: self.count]
        self.acts = [*starts, *(partial(self._measured, act=act) for act in (*tasks, self._master_crashes))]

    def _measured(self, run: Run, act: Act) -> bool:
        """Count from here on. The act needs calm, so that a smaller case cannot add the costs of two acts together."""
        if run.busy() or len(run.calls) < len(self.clients):
            return False
        before = {call.client: call.requests for call in run.calls}
        if has_happened := act(run):
            LEDGERS[run].requests = before
        return has_happened

    def _master_crashes(self, run: Run) -> bool:
        master = LEDGERS[run].master
        return master is not None and run.take(Step.CRASH, master.client)

    def goes_on(self, run: Run, call: Call) -> None:
        super().goes_on(run, call)
        if not run.crashed and sum(_spent(run).values()) > MOST_REQUESTS:
            costly = (
                "COSTS: one task has taken more than {most} requests, most of them from {client}. Does it poll, or "
                "read old tasks again and again?"
            )
            spent = _spent(run)
            raise Broken(tr(costly, most=MOST_REQUESTS, client=max(spent, key=spent.__getitem__)))

    def waits(self, run: Run, call: Call) -> None:
        super().waits(run, call)
        spent = _spent(run)
        for role in (MASTER,) if run.crashed else (MASTER, WORKER):
            woken = [each.client for each in running(run, role) if spent.get(each.client)]
            if len(woken) > 1 and run.crashed:
                herd = (
                    "NO HERD: the master's crash has woken {clients}, but only one can follow it. Let each watch only "
                    "the one before it."
                )
                raise Broken(tr(herd, clients=tr(", ").join(woken)))
            if len(woken) > 1:
                herd = (
                    "NO HERD: one task has woken {clients}. It concerns only the master in office and one worker. Do "
                    "they all watch the same node?"
                )
                raise Broken(tr(herd, clients=tr(", ").join(woken)))


def _spent(run: Run) -> dict[str, int]:
    """The requests of each client since the last act. Empty until the first task comes."""
    before = LEDGERS[run].requests
    return {call.client: call.requests - before[call.client] for call in run.calls if before}
