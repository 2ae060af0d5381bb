"""A follower that hears a vote before it notices that its leader is gone does not forget the vote."""

from collections.abc import Callable

from consensus_lab.protocols.election.messages import NOBODY, Notification, State
from consensus_lab.zookeeper.quorum.notifications import ReceivedVote
from consensus_lab.zookeeper.serve.ensemble.election_port import EarlyVotes

LOOKS, LEADS = (ReceivedVote(Notification(state, NOBODY, 1), "version=1") for state in (State.LOOKING, State.LEADING))


def heard_by(*follows: bool) -> tuple[EarlyVotes, list[tuple[str, ReceivedVote]], list[Callable[[], None]]]:
    """What a server does with votes, those that reach its process, and what it will do later."""
    answers = iter(follows)
    delivered: list[tuple[str, ReceivedVote]] = []
    later: list[Callable[[], None]] = []
    votes = EarlyVotes(
        lambda: next(answers), lambda sender, vote: delivered.append((sender, vote)), lambda wait, do: later.append(do)
    )
    return votes, delivered, later


def test_a_follower_hears_votes_a_moment_later_and_in_order() -> None:
    votes, delivered, later = heard_by(True)
    votes.hear("n1", LOOKS)
    votes.hear("n1", LEADS)
    assert not delivered
    (release,) = later
    release()
    assert delivered == [("n1", LOOKS), ("n1", LEADS)]


def test_a_follower_that_has_lost_its_leader_hears_them_at_once() -> None:
    votes, delivered, _ = heard_by(True, True, False)
    votes.hear("n1", LOOKS)
    votes.look()
    assert not delivered
    votes.look()
    assert delivered == [("n1", LOOKS)]


def test_others_hear_votes_at_once() -> None:
    votes, delivered, later = heard_by(False)
    votes.hear("n1", LOOKS)
    assert delivered == [("n1", LOOKS)]
    assert not later


def test_a_follower_hears_at_once_who_leads() -> None:
    votes, delivered, _ = heard_by(True)
    votes.hear("n1", LEADS)
    assert delivered == [("n1", LEADS)]
