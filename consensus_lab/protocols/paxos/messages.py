"""The messages, records and timers of single-decree Paxos.

Lamport, The Part-Time Parliament (1998), and Paxos Made Simple (2001). A proposal has a
number and a value. The number is called a ballot here, as in the first paper.
"""

from enum import Enum
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, message
from consensus_lab.presentation.labels import shown, worded_in


class Ballot(NamedTuple):
    """The number of a proposal, with the name of its proposer, so that no two proposers
    use the same.

    Numbers begin at 1. Lamport (2001), section 2.2.
    """

    number: int = 0
    proposer: Address = ""

    def next(self, proposer: Address) -> Ballot:
        """The lowest ballot of `proposer` with a higher number."""
        return Ballot(self.number + 1, proposer)


BOTTOM = Ballot()
"""The ballot below all others, for an acceptor that has promised nothing yet."""


class State(Enum):
    """The state of a proposer. Lamport (2001), section 2.2."""

    IDLE = "idle"
    DEFERRING = "deferring"  # it has left the request to the distinguished proposer
    PREPARING = "preparing"  # phase 1: it asks for promises
    PROPOSING = "proposing"  # phase 2: it asks for votes
    DONE = "done"  # it knows the chosen value


# -- the client and its answer ---------------------------------------------------------


@message
class Propose:
    """Client to proposer: propose this value, and tell me which one is chosen.

    Lamport (2001), section 2.1.
    """

    value: Any


@message
class Decided:
    """This value is chosen. From learner to proposer or to other learners, and from
    proposer to client.

    Lamport (2001), section 2.3.
    """

    value: Any


# -- phase 1 ---------------------------------------------------------------------------


@message
class Prepare:
    """Phase 1a, proposer to acceptor: promise to refuse all lower ballots. As a record:
    the acceptor has promised.

    The acceptor's answer also reports its latest vote. Lamport (2001), section 2.2,
    phase 1(a).
    """

    ballot: Ballot


@message
class Accept:
    """Phase 2a, proposer to acceptor: accept this proposal. As a record: the acceptor
    has accepted it.

    Lamport (2001), section 2.2, phase 2(a).
    """

    ballot: Ballot
    value: Any


@message
class Promise:
    """Phase 1b, acceptor to proposer: I refuse all lower ballots, and this is my latest
    vote, if any.

    Lamport (2001), section 2.2, phase 1(b).
    """

    ballot: Ballot
    accepted: Accept | None


@message
class Nack:
    """Acceptor to proposer, optional: your ballot is too low, because I have promised
    this one.

    It only saves time. Lamport (2001), end of section 2.2.
    """

    ballot: Ballot
    promised: Ballot


# -- phase 2 and learning --------------------------------------------------------------


@message
class Accepted:
    """Phase 2b, acceptor to learner: I have accepted this proposal.

    Lamport (2001), section 2.3.
    """

    ballot: Ballot
    value: Any


@message
class Inquire:
    """Learner to proposer: find out, with a ballot of your own, which value is chosen.

    Lamport (2001), section 2.3.
    """


# -- on disk only ----------------------------------------------------------------------


@message
class Round:
    """Record of a proposer: the highest ballot that it has used, so that it uses none
    twice.

    Lamport (2001), section 2.5.
    """

    ballot: Ballot


# -- timers ----------------------------------------------------------------------------


@message
class Overdue:
    """Timer of a proposer: this ballot takes too long. Lamport (2001), section 2.4."""


@message
class NothingLearned:
    """Timer of a learner: it has not learned the value yet.

    Lamport (2001), section 2.3.
    """


# -- for screens and checks, not for the rules -----------------------------------------

# The words and colors with which a picture shows these messages.
worded_in(".teaching.words.messages", __name__)
