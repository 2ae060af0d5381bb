"""Tells a student which faults their code has survived on real servers. `grading.judged` explains the counts."""

from collections import Counter
from collections.abc import Iterator

from consensus_lab.grading.judged import listed
from consensus_lab.language.sentences import counted, tr

ON_REAL_SERVERS = "Real servers ran your rules and preserved their clients' work while they were killed in turn."
WORKERS_FOR_REAL = (
    "On three real servers, your program completed {tasks} and counted each one once, although a worker, the master "
    "and the leader of the servers were killed."
)


def on_real_servers(counts: Counter[str]) -> Iterator[str]:
    """Yield a sentence for each kind of test on real servers that has passed, using the tests' `counts`."""
    if counts["ensembles"]:
        yield tr(ON_REAL_SERVERS)
        yield tr("That trial is aimed at succeeds, may_commit and truncate. Mistakes in other rules can pass it.")
    if counts["kept writes"]:
        faults = []
        if counts["killed servers"]:
            faults.append(counted(counts["killed servers"], "killed server"))
        if counts["cut servers"]:
            faults.append(counted(counts["cut servers"], "network partition"))
        yield tr(
            "Three real ZooKeeper servers ran on your log. They kept {writes} through {faults} and lost none.",
            writes=counted(counts["kept writes"], "acknowledged write"),
            faults=listed(faults),
        )
    if counts["lock turns"]:
        yield tr(
            "Your lock was acquired {times} there, taking turns with kazoo's, and never had two holders.",
            times=counted(counts["lock turns"], "time"),
        )
    if counts["real tasks"]:
        yield tr(WORKERS_FOR_REAL, tasks=counted(counts["real tasks"], "task"))
