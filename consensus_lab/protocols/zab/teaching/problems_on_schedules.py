"""A problem that asks in which order three short epochs of ZAB have happened."""

from collections.abc import Mapping, Sequence
from itertools import combinations, permutations
from typing import NamedTuple

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    asks_for_schedule,
    balanced,
    listed,
)
from consensus_lab.problems.schedules import (
    outcomes_of,
    schedules_by_ending,
    table_of_steps,
    with_random_letters,
)

SERVERS = ("n1", "n2", "n3")

Logs = Mapping[str, Sequence[str]]
"""Each server's log, as zxids such as "1.2". All their numbers have one digit."""


class Epoch(NamedTuple):
    """Two servers start, and crash again after their leader has logged a write."""

    servers: tuple[str, str]

    def __str__(self) -> str:
        sentence = (
            "{servers} begin an epoch. One new write is logged, but only by the leader."
        )
        return tr(sentence, servers=listed(self.servers, " and "))


def _describe(logs: Logs) -> str:
    return listed(f"{server} [{' '.join(logs[server])}]" for server in SERVERS)


class _Played(NamedTuple):
    run: Run
    ending: str  # the logs of all servers in the end
    reason: str
    branches: set[str]


def _play(first_logs: Logs, epochs: Mapping[str, Epoch], schedule: str) -> _Played:
    """Play the epochs in the order of the schedule's letters."""
    last_zxids = "+".join(first_logs[server][-1] for server in SERVERS)
    run = Run("zab", f"ticking=no, logs={last_zxids}")
    run.do(*(f"crash {server}" for server in SERVERS))
    logs = dict(first_logs)
    sentences = []
    branches = set()
    for letter in schedule:
        epoch = epochs[letter]
        run.do(*(f"recover {server}" for server in epoch.servers))
        run.wait(5)  # Without pings, the run comes to rest long before that.
        [leader] = [node for node in epoch.servers if run[node].state.name == "LEADING"]
        [follower] = [node for node in epoch.servers if node != leader]
        has_lost_entries = not set(logs[follower]) <= set(logs[leader])
        branches.add("an entry is lost" if has_lost_entries else "all entries survive")
        # The follower now has the leader's history. We keep track of it here, because
        # after a SNAP the server's own log no longer lists the old transactions.
        assert run[follower].replica == run[leader].replica
        logs[follower] = logs[leader]
        session = SERVERS.index(leader) + 1
        run.do(f"submit {leader} WriteRequest({session}, 1, Increment(1))")
        *_, new_zxid = run[leader].log
        logs[leader] = [*logs[leader], brief(new_zxid)]

        sentence = tr(
            "{letter}: {leader} is elected, and {follower} adopts its log [{log}].",
            letter=letter,
            leader=leader,
            follower=follower,
            log=" ".join(logs[follower]),
        )
        sentences.append(sentence)
        run.do(*(f"crash {server}" for server in epoch.servers))
        run.lose_all()
        run.note(str(epoch))
    rule = tr(
        "Votes are compared first by currentEpoch, then by last zxid, and finally by "
        "server ID."
    )
    return _Played(run, _describe(logs), joined([rule, *sentences]), branches)


def _ending_if_longest_log_leads(first_logs: Logs, epochs: Sequence[Epoch]) -> str:
    """The ending that a student expects who thinks that the longer log always wins."""
    logs = {server: list(log) for server, log in first_logs.items()}
    for number, epoch in enumerate(epochs, 2):
        ranks = [(len(logs[node]), logs[node][-1], node) for node in epoch.servers]
        follower, leader = (node for _, _, node in sorted(ranks))
        logs[follower] = list(logs[leader])
        logs[leader].append(f"{number}.1")
    return _describe(logs)


@balanced("an entry is lost", "all entries survive")
@asks_for_schedule
def order_the_epochs(rng: ProblemRandom) -> Problem:
    """Which order of epochs leads to these logs?"""
    first_logs = {}
    for server, length in zip(SERVERS, rng.sample(range(1, 5), 3), strict=True):
        first_logs[server] = [f"1.{counter}" for counter in range(1, length + 1)]
    steps = [Epoch(pair) for pair in combinations(SERVERS, 2)]
    epochs = with_random_letters(rng, steps)

    schedules = ["".join(order) for order in permutations(sorted(epochs))]
    played = {schedule: _play(first_logs, epochs, schedule) for schedule in schedules}
    ending_of = {schedule: played[schedule].ending for schedule in schedules}
    expected_ending_of = {}
    for schedule in schedules:
        in_order = [epochs[letter] for letter in schedule]
        expected_ending_of[schedule] = _ending_if_longest_log_leads(
            first_logs, in_order
        )
    expected_schedules = schedules_by_ending(expected_ending_of)

    # The runs are costly, so look among all their endings for a hard one.
    endings = list(schedules_by_ending(ending_of).items())
    rng.shuffle(endings)
    if not rng.is_warm_up:
        endings.sort(key=lambda item: item[0] in expected_schedules)
    ending, right = endings[0]
    example = played[right[0]]
    longest_wins = tr("The longest log wins an election, regardless of the epoch.")
    return Problem(
        example.run,
        given=tr(
            "Three ZAB servers are down after epoch 1, and their logs are {logs}. In "
            "each step, two of the servers start, elect a leader, synchronize, and "
            "crash again. Treat the transactions in a snapshot as part of the log.",
            logs=_describe(first_logs),
        ),
        table=table_of_steps(epochs),
        question=tr(
            "Write all three letters in an order that leaves the servers with these "
            "logs: {ending}.",
            ending=ending,
        ),
        reason=example.reason,
        right=right,
        mistakes={longest_wins: expected_schedules.get(ending, [])},
        outcomes=outcomes_of(ending_of, tr("Use each step exactly once.")),
        branches=example.branches,
    )
