"""The games of the lessons' adversary exercises: which cast, within which bound, and which invariant is to be broken.

How a game is won is searched for: see `schedules`. The later lessons play against wrong answers of their protocols, and
begin where the search at the wrong answer's class begins.
"""

from __future__ import annotations

from functools import cache

from consensus_lab.check import explore
from consensus_lab.check.claims import Always, Quiescent
from consensus_lab.grading.schedules import Game
from consensus_lab.kernel import Process, View, invariant
from consensus_lab.mutants import bank
from consensus_lab.mutants.paxos import NoPromiseCheck, OwnValue
from consensus_lab.mutants.searching import exploration
from consensus_lab.mutants.two_phase_commit import CountsMessagesInsteadOfVoters
from consensus_lab.protocols import paxos, two_phase_commit
from consensus_lab.protocols.paxos.invariants import agreement
from consensus_lab.protocols.two_phase_commit import invariants
from consensus_lab.protocols.two_phase_commit.messages import State


@invariant("FREE", "no participant that is up waits for a verdict")
def everyone_is_free(view: View) -> str | None:
    """A participant that has said yes is not free until it hears the verdict."""
    processes = view.processes.items()
    waiting = [address for address, process in processes if process.state is State.READY]
    return f"{waiting[0]} has said yes, and waits" if waiting else None


def nothing_of(process: Process) -> None:
    """Agreement of Paxos reads journals and decisions, but no process. With this information the search checks the
    invariant only when one of these has changed, which is several times as fast.
    """


TWO_PHASE_COMMIT = (
    Game("block two-phase commit", explore(two_phase_commit.cast(2), crashes=1), Quiescent((everyone_is_free,))),
    Game(
        "split a coordinator that counts messages instead of voters",
        explore(two_phase_commit.cast(2, coordinator=CountsMessagesInsteadOfVoters), duplicates=1, timeouts=1),
        Always((invariants.agreement,)),
    ),
)
PAXOS = (
    Game(
        "two values by acceptors that accept in spite of a promise",
        explore(paxos.cast(2, 3, 1, acceptor=NoPromiseCheck), timeouts=0, sees=nothing_of),
        Always((agreement,)),
    ),
    Game(
        "two values by proposers that do not listen to votes",
        explore(paxos.cast(2, 3, 1, proposer=OwnValue), timeouts=0, sees=nothing_of),
        Always((agreement,)),
    ),
)


@cache
def multi_paxos_games() -> tuple[Game, ...]:
    return (
        against("two commands for one slot by replicas that apply what they have", "multi-paxos", "AppliesWhatItHas"),
        against("an old value from a leader that forgets earlier leaders", "multi-paxos", "ForgetsEarlierLeaders"),
    )


@cache
def election_games() -> tuple[Game, ...]:
    return (
        against("a leader with an old log by servers that prefer large numbers", "election", "LargestNumberFirst"),
        against("a leader without a quorum by servers that believe it alone", "election", "BelievesTheLeaderAlone"),
    )


@cache
def zab_games() -> tuple[Game, ...]:
    return (
        against("a commit that is on one disk by followers that are too quick", "zab", "AcknowledgesBeforeItLogs"),
        against("a follower with a gap by leaders that leave out proposals", "zab", "LeavesOutWhatIsOutstanding"),
    )


def against(name: str, protocol: str, mutant: str) -> Game:
    """Break the invariant that refutes a wrong answer, within the bound of its search and from where that begins."""
    opponent = next(each for each in bank(protocol) if each.name == mutant)
    searched = exploration(protocol, opponent)
    broken = next(each for each in searched.cast.invariants if each.name == opponent.refutes)
    return Game(name, searched, Always((broken,)))
