"""Links that break for good while a majority stays fully connected. Does a replicated log go on committing?

    python -m tests.protocols.replicated_log.link_failures

prints the table of the comparison chapter. The links break after the first election. From then on every server gets a
command once a second. A log has *stalled* if it commits none of the commands that come after a time to recover.

A failure is written as words such as "aL", each of which cuts one direction: here from a to L. L is the first leader,
and a, b, c and d are the others.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import combinations, permutations

from consensus_lab.kernel import Cast
from consensus_lab.protocols import raft, replicated_log, zab
from consensus_lab.protocols.multi_paxos.as_replicated_log import MultiPaxos
from consensus_lab.protocols.raft.complete import CompleteServer
from consensus_lab.protocols.zab.application import Increment
from consensus_lab.protocols.zab.messages import Txn, WriteRequest
from consensus_lab.sim import Cut, Submit, World
from consensus_lab.sim.pickers import Seeded

SECOND = 1_000_000  # of simulated time
ROLES = "Labcd"
TO_ELECT = 2  # seconds
TO_RECOVER = 12
TO_COMMIT = 8


@dataclass(frozen=True)
class Log:
    """How to make a protocol's servers, to give one a numbered command, and to read that number in a decision."""

    cast: Callable[[int], Cast]
    request: Callable[[int], object] = lambda number: replicated_log.Submit(b"%d" % number)
    number_in: Callable[[object], int] = lambda decision: int(getattr(decision, "command", None) or 0)
    decision: type = replicated_log.Deliver


def _raft(*, members: bool = False, **switches: object) -> Log:
    return Log(lambda servers: raft.cast(servers, clients=0, members=servers if members else 0, **switches))


LOGS = {
    "Multi-Paxos": Log(lambda servers: replicated_log.cast(servers, clients=0, server=MultiPaxos)),
    "ZAB": Log(
        lambda servers: zab.cast(servers, tick_time=100),
        request=lambda number: WriteRequest(session=number, cxid=1, operation=Increment(1)),
        number_in=lambda txn: txn.session,
        decision=Txn,
    ),
    "Raft": _raft(),
    "PreVote": _raft(pre_vote=True),
    "PreVote and check-quorum": _raft(pre_vote=True, check_quorum=True),
    "members": _raft(members=True),
    "members and check-quorum": _raft(members=True, check_quorum=True, catch_up=True),
    "the real server": _raft(server=CompleteServer),
}
"""The first five are the columns of the chapter's table."""

NAMED = {
    "the leader and one follower lose their link": (3, "La aL"),
    "the leader can send, but hears nobody": (3, "aL bL"),
    "a follower can send, but hears nobody": (3, "La ba"),
    "the leader reaches one follower, and another is cut off": (5, "Lb bL Lc cL Ld dL ad da bd db cd dc"),
}
"""The rows of the chapter's table, each with its number of servers."""


def links_among(roles: str) -> list[str]:
    return [sender + receiver for sender, receiver in permutations(roles, 2)]


def failures_among_three() -> list[str]:
    """Every failure that leaves two servers fully connected. Of two that differ only by swapping a and b, one."""
    links = links_among("Lab")
    swap = str.maketrans("ab", "ba")
    failures = set()
    for count in range(1, len(links)):
        for cuts in combinations(links, count):
            if any(set(links_among(pair)).isdisjoint(cuts) for pair in ("La", "Lb", "ab")):
                swapped = [link.translate(swap) for link in cuts]
                failures.add(min(" ".join(sorted(cuts)), " ".join(sorted(swapped))))
    return sorted(failures)


def failure_among_five(seed: int) -> str:
    """Three random servers keep all their links, and every other direction is cut with a probability of 2 in 3."""
    chance = random.Random(seed)
    working = links_among("".join(chance.sample(ROLES, 3)))
    return " ".join(link for link in links_among(ROLES) if link not in working and chance.random() < 2 / 3)


def _run(world: World, picker: Seeded, until: int) -> World:
    while (pick := picker.pick(world)) and pick.at <= until:
        world = world.take(pick.choice, pick.at)
    return world


def commits(log: Log, servers: int, failure: str, seed: int = 1, to_commit: int = TO_COMMIT) -> bool:
    """Whether the log commits a command that it gets after its time to recover from this failure."""
    picker = Seeded(seed)
    world = World.of(replace(log.cast(servers), requests=()))
    now = 0
    while now < TO_ELECT * SECOND or sum(server.leads for server in world.processes.values()) != 1:
        now += SECOND
        world = _run(world, picker, now)
    leader_first = sorted(world.processes, key=lambda name: not world.processes[name].leads)
    name_of = dict(zip(ROLES, leader_first, strict=False))
    for sender, receiver in failure.split():
        world = world.take(Cut(name_of[sender], name_of[receiver]), now)

    first_late_number = TO_RECOVER * servers + 1
    number = 0
    for _ in range(TO_RECOVER + to_commit):
        for server in leader_first:
            number += 1
            world = world.take(Submit(server, log.request(number)), now)
        now += SECOND
        world = _run(world, picker, now)
        committed = [log.number_in(value) for _, value in world.decisions if type(value) is log.decision]
        if max(committed, default=0) >= first_late_number:
            return True
    return False


def stalls_among_three(log: Log, seed: int = 1) -> list[str]:
    return [failure for failure in failures_among_three() if not commits(log, 3, failure, seed)]


def main() -> None:
    for name, log in LOGS.items():
        print(name)
        for title, (servers, failure) in NAMED.items():
            print(f"  of {servers}, {title}: {'commits' if commits(log, servers, failure) else 'stalls'}")
        print(f"  of the {len(failures_among_three())} failures among 3, it stalls in {stalls_among_three(log)}")


if __name__ == "__main__":
    main()
