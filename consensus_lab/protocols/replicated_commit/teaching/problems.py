"""Problems on two-phase commit between groups."""

from random import Random

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names, called
from consensus_lab.problems.problem import (
    Problem,
    Run,
    balanced,
    listed,
    ticked,
)
from consensus_lab.protocols.replicated_commit.messages import COORDINATOR, Locked
from consensus_lab.protocols.replicated_commit.teaching.reading import (
    leaders_of,
    replicas_of,
)
from consensus_lab.protocols.two_phase_commit.messages import Commit

Crashed = dict[str, list[str]]
"""The servers that are down for good, by their group."""

NOBODY, SOME, ALL = "nobody decides", "a shard stays locked", "all decide"


@balanced(NOBODY, SOME, ALL, cases=3)
def which_groups_decide(rng: Random) -> Problem:
    """Which groups reach a decision?"""
    run = Run("replicated-commit", "clients=1")
    groups = run.cast.groups
    crashed: Crashed = {}
    for group, servers in groups.items():
        crashed[group] = sorted(rng.sample(servers, rng.choice((0, 1, 1, 2))))
    _play(run, crashed)
    deciders = [node for node, event in run.world.decisions if event == Commit("T1")]
    decided = [group for group in groups if set(groups[group]) & set(deciders)]

    given = tr(
        "The coordinator is replicated on servers s1 to s3, shard p1 on a1 to a3, and "
        "shard p2 on b1 to b3. The leaders of these groups are s1, a1 and b1. Both "
        "shards have logged the request to vote, and their yes votes are in flight. "
        "Now the servers listed in the table crash permanently. All messages to the "
        "other servers are delivered."
    )
    rows = [(called(group), listed(servers)) for group, servers in crashed.items()]
    table = [(tr("Group"), tr("Servers that crash")), *rows]
    question = tr("Which groups eventually commit or abort the transaction?")
    verdicts = {called(group): group in decided for group in groups}
    verdicts[tr("no group")] = not decided
    branch = ALL if len(decided) == len(groups) else SOME if decided else NOBODY
    return Problem(
        run,
        given,
        table,
        question,
        _reason(crashed, decided),
        *ticked(verdicts),
        mistakes=_mistakes(run, crashed),
        branches=(branch,),
    )


def _play(run: Run, crashed: Crashed) -> None:
    """Crash the servers just after the votes have left, and let the others go on."""
    groups = run.cast.groups
    run.do(*(f"sync {servers[0]}" for servers in groups.values()))
    run.do("submit c1 Call")
    while arrivals := [m for m in run.arrivals() if not isinstance(m.message, Locked)]:
        run.do(arrivals[0])
    run.skip_to_here()

    for servers in crashed.values():
        run.do(*(f"crash {server}" for server in servers))
    for group in groups:
        if not leaders_of(run.world, group):
            candidate = next(iter(replicas_of(run.world, group)))
            run.do(f"fire {candidate} LeaderSilent")
    while arrivals := run.arrivals():
        run.do(arrivals[0])


def _reason(crashed: Crashed, decided: list[str]) -> str:
    if not decided:
        sentence = (
            "Without {servers}, the coordinator has no majority and cannot log the "
            "votes. The shards have voted yes, so they must wait for it."
        )
        return tr(sentence, servers=Names(crashed[COORDINATOR]))
    lost = []
    for group, servers in crashed.items():
        if group not in decided:
            lost += servers
    if not lost:
        return tr(
            "Every group still has a majority, so it can elect a new leader if s1, a1 "
            "or b1 has crashed."
        )
    sentence = (
        "The coordinator still has a majority, and the votes are all that it needs. "
        "However, a shard has to log the decision, and without {servers} it lacks the "
        "majority to do so."
    )
    return tr(sentence, servers=Names(lost))


def _mistakes(run: Run, crashed: Crashed) -> dict[str, list[str]]:
    """The answer to which each usual misconception leads."""
    groups = run.cast.groups
    everybody = list(groups)
    running = len(run.cast.servers) - sum(map(len, crashed.values()))
    has_majority = [group for group in groups if len(crashed[group]) < 2]
    has_leader = [group for group in groups if groups[group][0] not in crashed[group]]
    beliefs = {
        tr("A majority of all nine servers is enough."): (
            everybody if 2 * running > len(run.cast.servers) else []
        ),
        tr("A group stops when its leader crashes."): (
            has_leader if COORDINATOR in has_leader else []
        ),
        tr("A shard with a majority can decide by itself."): has_majority,
        tr("Nobody decides unless every group has a majority."): (
            everybody if has_majority == everybody else []
        ),
    }
    return {
        belief: list(map(called, deciding)) or [tr("no group")]
        for belief, deciding in beliefs.items()
    }
