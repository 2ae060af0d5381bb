"""The messages, the record and the timer of a vote in one phase."""

from consensus_lab.kernel import message
from consensus_lab.presentation.labels import shown, worded_in


@message
class Propose:
    """Client to proposer: try to get this value chosen."""

    value: str


@message
class Accept:
    """Proposer to acceptor: accept this proposal.

    As a record on an acceptor's disk, it says that the acceptor has accepted it.
    """

    ballot: int
    value: str


@message
class Accepted:
    """Acceptor to proposer: I have accepted your proposal."""

    proposal: Accept


@message
class Refused:
    """Acceptor to proposer: I will not accept your proposal."""

    proposal: Accept


@message
class Ask:
    """Proposer to acceptor: what have you accepted?"""

    ballot: int


@message
class Report:
    """Acceptor to proposer: this is my latest vote."""

    ballot: int  # the ballot of the Ask that this answers
    vote: Accept | None


@message
class Overdue:
    """Timer of a proposer: some acceptors have not answered."""


# -- for screens and checks, not for the rules -----------------------------------------

# `key_fields` are the fields that a figure shows. We leave out the ballot, because the
# simpler acceptors ignore it. Where it matters, it stands above its column.
shown(Accept, key_fields=("value",))
shown(Report, key_fields=("vote",))
# The words and colors with which a picture shows these messages.
worded_in(".teaching.words.messages", __name__)
