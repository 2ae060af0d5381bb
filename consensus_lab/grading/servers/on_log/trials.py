"""The two trials of the live test, as a program:

    python -m consensus_lab.grading.servers.on_log.trials LOG.py:CLASS [EXERCISE.py LOCKS.py]

With a log alone, the servers must serve, and keep their data over a restart. With the files of the lock, they are
struck while clients take turns with it.

To kill a server and wait shows little, because the others have equal logs and all the time to acknowledge. So each
fault is aimed: it makes the one situation in which a certain mistake loses a write.
"""

from __future__ import annotations

import asyncio
import os
import sys
from collections.abc import Sequence
from contextlib import redirect_stdout
from pathlib import Path
from typing import NoReturn

from consensus_lab.grading.servers.aimed_faults import Failed
from consensus_lab.grading.servers.on_log.checks import lock_of
from consensus_lab.grading.servers.on_log.clients import YOURS
from consensus_lab.grading.servers.on_log.faults import Faults
from consensus_lab.grading.servers.trial_process import SIZE, Outcome, begin_trial, judge_and_end
from consensus_lab.language.sentences import tr
from consensus_lab.net.ports import HOST
from consensus_lab.scenarios.time_limit import rule_limit
from consensus_lab.scenarios.user_modules import load_module
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble, LogProcess


async def lonely_leader(faults: Faults) -> None:
    """The leader is cut off while its client writes. It must acknowledge nothing, and give way when it is back."""
    leader = await faults.leader()
    faults.cut(leader)
    await faults.writing()
    await faults.nothing_lost()
    await faults.locking()
    faults.heal(leader)


async def held_back(faults: Faults, lagging: LogProcess, leader: LogProcess) -> None:
    """A follower misses writes, and then the two others are killed. With the second follower it must not lose them.

    The lagging server has a head start in the election, because the other one must restart first.
    """
    (witness,) = (server for server in faults.servers if server not in (lagging, leader))
    faults.cut(lagging)
    await faults.left_behind(lagging)
    await faults.writing()
    faults.kill(leader, witness)
    faults.heal(lagging)
    faults.start(witness)
    await faults.nothing_lost()
    await faults.writing()
    await faults.locking()
    faults.start(leader)


async def killed_leader(faults: Faults) -> None:
    """The leader is killed in the middle of its work."""
    leader = await faults.leader()
    faults.kill(leader)
    await faults.writing()
    await faults.locking()
    faults.start(leader)


async def all_killed(faults: Faults) -> None:
    """All that is left are the journals."""
    faults.kill(*faults.servers)
    faults.start(*faults.servers)


async def settled(faults: Faults) -> None:
    """After each fault all three servers must have all writes, and take new ones."""
    await faults.nothing_lost()
    await faults.writing()


async def trial(faults: Faults, lock: type[Lock] | None) -> None:
    """Raises Failed and PortTaken."""
    faults.ensemble.start()
    await faults.serving()
    for server in faults.servers:
        faults.clients.write_at(server.sid, f"{HOST}:{server.port}")
    await faults.writing()
    if lock is not None:
        faults.clients.contend(faults.ensemble.connect_string, lock)
        await faults.locking()
        await lonely_leader(faults)
        for choose_one in (max, min):  # an election that goes by names favours one of the two
            await settled(faults)
            leader = await faults.leader()
            followers = (server for server in faults.servers if server is not leader)
            await held_back(faults, choose_one(followers, key=lambda server: server.sid), leader)
        await settled(faults)
        await killed_leader(faults)
    await settled(faults)
    await all_killed(faults)
    await settled(faults)
    if lock is not None:
        await faults.locking()
    await faults.nothing_lost()


async def judged(faults: Faults, lock: type[Lock] | None) -> Outcome:
    """Run a trial. Raises PortTaken."""
    try:
        await trial(faults, lock)
    except Failed as failed:
        events = [f"  {number:>4}  {event}" for number, event in enumerate(faults.history, 1)]
        heading = [f"  {tr('What was done to the servers:')}"] if events else []
        return Outcome("\n".join([str(failed), *heading, *events]), "NotImplementedError" in str(failed), {})
    turns = sum(faults.clients.done[name] for name in YOURS)
    return Outcome("", False, {**faults.counts, "lock turns": turns})


def main(arguments: Sequence[str]) -> NoReturn:
    log, *files = arguments
    ensemble = LogEnsemble(begin_trial(), SIZE, options=[log], is_temporary=True)
    ensemble.prepare()

    def judge() -> Outcome:
        with open(os.devnull, "w") as unheard, redirect_stdout(unheard), rule_limit(roles=(Lock,)):
            lock = lock_of(*map(load_module, map(Path, files))) if files else None
            return asyncio.new_event_loop().run_until_complete(judged(Faults(ensemble), lock))

    judge_and_end(judge, ensemble.kill, ensemble.folder)


if __name__ == "__main__":
    main(sys.argv[1:])
