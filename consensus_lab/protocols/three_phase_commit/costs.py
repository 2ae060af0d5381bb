"""The costs of a transaction in the textbooks, for n participants and no failure.

Skeen (1981); Bernstein, Hadzilacos and Goodman (1987), section 7.5: five rounds and 5n messages until all have decided.
As in two-phase commit, n acknowledgements follow, so that the coordinator can forget the transaction. Every change of
state is forced: a participant's vote, its execution and its decision; the coordinator's PreCommit and its decision.
The variants differ only after a failure.
"""

from __future__ import annotations

from consensus_lab.kernel import Cost

UNTIL_COMMITTED = 5  # message delays: canCommit, yes, preCommit, acknowledgement, doCommit
UNTIL_VOTED = 2  # canCommit, vote
UNTIL_ABORTED = 3  # canCommit, vote, abort


def commit_cost(variant: str, participants: int) -> Cost:
    """All vote yes."""
    return Cost(6 * participants, 2 + 3 * participants, UNTIL_COMMITTED, 3)


def abort_cost(variant: str, participants: int) -> Cost:
    """Exactly one participant votes no, and its vote is counted last. It gets a question, but no decision."""
    yes_voters = participants - 1
    forced = 1 + 2 * yes_voters + 1
    if not yes_voters:
        return Cost(2, forced, UNTIL_VOTED, 1)  # no other participant needs the decision
    return Cost(4 * yes_voters + 2, forced, UNTIL_ABORTED, 2)
