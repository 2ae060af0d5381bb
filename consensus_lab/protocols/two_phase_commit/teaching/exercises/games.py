"""The games of the adversary exercises on two-phase commit.

A game is a puzzle in which a student writes a schedule that violates an invariant.
`exploration` gives the nodes and the faults that the schedule may use. `claim` gives
the invariant, which must hold `Always`, or once nothing more can happen (`Quiescent`).
"""

from consensus_lab.check import explore
from consensus_lab.check.claims import Always, Quiescent
from consensus_lab.grading.schedules import Game
from consensus_lab.kernel import View, invariant
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit import invariants
from consensus_lab.protocols.two_phase_commit.messages import State
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import (
    CountsMessagesInsteadOfVoters,
)


@invariant("FREE", "no participant that is up waits for a verdict")
def everyone_is_free(view: View) -> str | None:
    """A participant that has said yes is not free until it hears the verdict."""
    for address, process in view.processes.items():
        if process.state is State.READY:
            return f"{address} has said yes, and waits"
    return None


_BLOCKING_GAME = Game(
    "block two-phase commit",
    exploration=explore(two_phase_commit.cast(2), crashes=1),
    claim=Quiescent((everyone_is_free,)),
)

_MISCOUNTING_CAST = two_phase_commit.cast(2, coordinator=CountsMessagesInsteadOfVoters)
_SPLITTING_GAME = Game(
    "split a coordinator that counts messages instead of voters",
    exploration=explore(_MISCOUNTING_CAST, duplicates=1, timeouts=1),
    claim=Always((invariants.agreement,)),
)

TWO_PHASE_COMMIT = (_BLOCKING_GAME, _SPLITTING_GAME)
