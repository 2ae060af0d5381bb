"""The invariants of three-phase commit.

It has those of two-phase commit, and one that lets uncertain participants stop waiting.
NONBLOCKING is the rule NB of Bernstein, Hadzilacos and Goodman (1987), section 7.5. No
node commits while a participant is uncertain, so uncertain participants that are left
alone may abort. All this holds for crashes only. If messages are lost or the network
splits, this rule fails first, and then AC1, which says that all decisions are equal.
The variant with quorums gives up NONBLOCKING, and keeps the others in a partition.
"""

from consensus_lab.kernel import Address, View, ever_written, invariant
from consensus_lab.kernel.notation import render
from consensus_lab.protocols.reading import first_decision, running
from consensus_lab.protocols.three_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.three_phase_commit.messages import Commit, State, Withdraw
from consensus_lab.protocols.three_phase_commit.participant import Participant
from consensus_lab.protocols.two_phase_commit import invariants as two_phase


@invariant(
    "NONBLOCKING",
    "nobody commits while a live participant is in doubt",
    failure="Early commit",
    formerly="NB",
)
def nonblocking(view: View) -> str | None:
    """A participant is uncertain if it voted yes and does not know that all did.

    Participants that have crashed do not count.
    """
    commit = first_decision(view, Commit)
    if commit is None:
        return None
    for address, participant in running(view, Participant).items():
        if participant.state is State.READY:
            return (
                f"{commit.node} decided {render(commit.value)} "
                f"while {address} was still in doubt"
            )
    return None


INVARIANTS = (*two_phase.INVARIANTS, nonblocking)


@invariant(
    "FUNDED",
    "nobody commits a transfer whose money has already been spent",
    failure="Money from nothing",
)
def funded(view: View) -> str | None:
    """Look for a commit together with an account that a client has emptied.

    A participant prevents that by locking its account when it votes.
    """
    commit_decision = first_decision(view, Commit)
    spent = _first_emptied_account(view)
    if commit_decision and spent:
        return (
            f"{commit_decision.node} committed, but the money at "
            f"{spent} has already been spent"
        )
    return None


def _first_emptied_account(view: View) -> Address | None:
    """Return the first node that has ever written a withdrawal, or None."""
    for address in view.cast.addresses:
        if Withdraw() in ever_written(view, address):
            return address
    return None


WITH_A_WITHDRAWAL = (
    funded,
    *(claim for claim in INVARIANTS if claim is not two_phase.non_triviality),
)
"""The invariants of a cast in which a client withdraws money.

AC4 (non-triviality) demands a commit if nothing fails. It is left out, because it does
not know that a withdrawal before the vote is a good reason to vote no.
"""


@invariant(
    "AC5",
    "once all failures are repaired, every participant decides, "
    "unless all nodes restarted undecided",
)
def termination(view: View) -> str | None:
    """This must hold at the end of a run.

    It is weaker than AC5 in Bernstein, Hadzilacos and Goodman (1987), which has no
    exception. Our restarted nodes only ask the others for the decision, so if all of
    them restart undecided, they wait forever. In the textbook, they work out which node
    failed last, and that node runs the termination protocol.
    """
    states = {
        process.state
        for process in view.processes.values()
        if isinstance(process, Participant | Coordinator)
    }
    if states == {State.RECOVERING}:
        return None
    return two_phase.termination.check(view)


EVENTUALLY = (termination,)
