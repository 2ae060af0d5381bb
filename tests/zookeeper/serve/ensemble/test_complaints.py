"""What the log says of troubles between members, and how often."""

import logging

import pytest

from consensus_lab.kernel.quorum import Hierarchical, Joint, Majority
from consensus_lab.protocols.election.messages import UNTRUSTED, Notification, State, Vote, Zxid
from consensus_lab.zookeeper.serve.ensemble.role_log import needs, standing
from consensus_lab.zookeeper.serve.log import MOST_SENTENCES, Complaints


def test_a_trouble_is_told_at_first_when_it_changes_as_a_reminder_and_at_its_end(
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.INFO, "consensus_lab.serve")
    now = 0
    complaints = Complaints(lambda: now)
    for now in range(0, 400, 2):
        complaints.complain(2, "refused" if now < 10 or now % 4 else "no answer")
    for _ in range(2):
        complaints.settle(2, "reached")
    complaints.complain(2, "refused")
    assert caplog.messages == [
        "refused",
        "no answer",
        "refused (again; this began 5 min ago)",
        "no answer (again; this began 5 min ago)",
        "reached, after 7 min",
        "refused",
    ]


def test_made_up_reasons_neither_flood_the_log_nor_hide_other_troubles(caplog: pytest.LogCaptureFixture) -> None:
    now = 0
    complaints = Complaints(lambda: now)
    for number in range(1000):
        complaints.complain("port", f"reason {number}")
    complaints.complain(2, "refused")
    now = 301
    complaints.complain("port", "later")
    muted = f"reason {MOST_SENTENCES} (more such warnings are left out for some minutes)"
    assert caplog.messages[MOST_SENTENCES:] == [muted, "refused", "later"]


def majority(*sids: int) -> Majority:
    return Majority(frozenset(f"n{sid}" for sid in sids))


def test_a_member_without_a_leader_says_what_each_voter_thinks() -> None:
    heard = {
        2: Notification(State.LOOKING, Vote(0, UNTRUSTED, 2), 1),
        3: Notification(State.FOLLOWING, Vote(1, Zxid(1, 0), 10), 1),
        4: Notification(State.LOOKING, Vote(1, Zxid(1, 0), 1), 1),
        7: Notification(State.LOOKING, Vote(1, Zxid(1, 0), 7), 1),
    }
    assert standing(1, majority(1, 2, 3, 4, 10), heard) == (
        "election: still no leader. Server 1 hears server 2 (has no data, and does not vote), server 3 (follows 10), "
        "server 4 (votes for 1); nothing comes from server 10. A leader needs 3 of the voters 1, 2, 3, 4, 10"
    )
    assert standing(9, majority(1, 2), {}).endswith("2 of the voters 1, 2, and this server has no vote")


def test_it_says_what_other_quorums_need() -> None:
    assert needs(Joint((majority(1, 2, 3), majority(2, 3)))) == "2 of the voters 1, 2, 3 and 2 of the voters 2, 3"
    assert "half of the groups of the voters 1, 2" in needs(Hierarchical.of({"1": {"n1": 1}, "2": {"n2": 3}}))
