"""The games of the adversary exercises on Paxos.

A game is a puzzle: one rule is wrong, and the student must write a schedule that
violates Agreement. Each has a title, the runs that are allowed, and the invariant.
"""

from consensus_lab.check import explore
from consensus_lab.check.claims import Always
from consensus_lab.check.engine.select_engine import Engine, has_numpy
from consensus_lab.grading.schedules import Game
from consensus_lab.kernel import Process
from consensus_lab.protocols import paxos
from consensus_lab.protocols.paxos.invariants import agreement
from consensus_lab.protocols.paxos.teaching.wrong_variants import (
    NoPromiseCheck,
    OwnValue,
)

ENGINE: Engine = "numpy" if has_numpy() else "python"
"""Both searches are large, so "auto" would begin in Python only to start over."""


def nothing_of(process: Process) -> None:
    """Tell the model checker that the invariant reads nothing in a process's memory.

    The option `sees` of `explore` takes a function that returns what is read there.
    Agreement reads only journals and decisions, so this one always returns None. The
    checker then evaluates Agreement less often, which is several times as fast.
    """


PAXOS = (
    Game(
        "two values by acceptors that accept in spite of a promise",
        explore(
            paxos.cast(proposers=2, acceptors=3, learners=1, acceptor=NoPromiseCheck),
            timeouts=0,
            engine=ENGINE,
            sees=nothing_of,
        ),
        Always((agreement,)),
    ),
    Game(
        "two values by proposers that do not listen to votes",
        explore(
            paxos.cast(proposers=2, acceptors=3, learners=1, proposer=OwnValue),
            timeouts=0,
            engine=ENGINE,
            sees=nothing_of,
        ),
        Always((agreement,)),
    ),
)
