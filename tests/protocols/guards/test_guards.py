"""Every guard of every protocol is accounted for, and the chapter explains each one that safety needs.

`NAME.toml` in this folder lists the guards of a protocol in groups. The grouping and the reasons are model-labelled.

- A group `[[safety]]` quotes words from the chapter's explanation. For each of its guards it names a story that
  violates an invariant once that guard is removed. `NAME.txt` has the stories that exist only for this purpose.
  If the cast's invariants cannot show the harm, the group names a wrong answer of the protocol's bank instead.
- A group `[[other]]` says what its guards are for instead. Random runs must find no violation without them, though a
  rule may raise an exception or make no progress. That is evidence, and no proof.

After a change to the rules, ``python -m tests.protocols.guards NAME`` tries each guard that is not listed yet.
"""

import inspect
from functools import cache

import pytest

from consensus_lab.board.rules_card import card_file
from consensus_lab.check.wrong_variants import bank
from consensus_lab.plugins.descriptor import built_in
from consensus_lab.protocols.paxos import acceptor
from consensus_lab.site.workbench.step_markers import with_rules
from tests.conftest import REPO
from tests.protocols.guards.attack import CASTS, random_harm, violated_in
from tests.protocols.guards.ledger import ledger_of
from tests.protocols.guards.removal import guards_in, guards_of, removed

each_protocol = pytest.mark.parametrize("protocol", CASTS)
NEEDED = [(protocol, guard) for protocol in CASTS for guard in ledger_of(protocol).stories]
OTHERS = [(protocol, guard) for protocol in CASTS for guard in ledger_of(protocol).others]

violated_with_all_guards = cache(violated_in)


@each_protocol
def test_every_guard_is_listed_once(protocol):
    advice = f"run: python -m tests.protocols.guards {protocol}"
    assert sorted(ledger_of(protocol).guards) == sorted(guards_of(protocol)), advice


@pytest.mark.long
@each_protocol
def test_the_wrong_answers_exist(protocol):
    assert set(ledger_of(protocol).wrong_answers.values()) <= {mutant.name for mutant in bank(protocol)}


@each_protocol
def test_the_chapter_explains_every_guard_that_safety_needs(protocol):
    page = (REPO / "site" / "pages" / f"{protocol}.md").read_text("utf-8")
    chapter = " ".join(with_rules(page).split())
    assert [words for words in ledger_of(protocol).explanations if words not in chapter] == []


@pytest.mark.soak(
    in_ci=[
        "two-phase-commit-Coordinator.count_vote: self.votes == self.participants",
        "two-phase-commit-Participant.vote: upon(VoteRequest, when=State.INIT)",
        "three-phase-commit-Coordinator.count_preack: self.prepared == self.participants",
        "paxos-Acceptor.accept: accept.ballot >= self.promised",
        "paxos-Proposer.next_ballot: max(self.ballot, self.seen)",
        "multi-paxos-Leader.choose_command: told",
        "raft-Server.may_commit: self.term_at(index) == self.current_term",
        "raft-Server.holders_of: match >= index",
        "election-Elector.compare: heard.election_epoch < self.logical_clock",
        "zab-Leader.hear_epoch_ack: self.is_ahead(ack)",
        "zab-sync_follower: not sync.queue",
    ],
    covering="each protocol, and each kind of guard that removal.py knows",
)
@pytest.mark.parametrize(("protocol", "name"), NEEDED)
def test_its_story_violates_an_invariant_only_without_the_guard(protocol, name):
    story = ledger_of(protocol).stories[name]
    assert violated_with_all_guards(protocol, story) is None
    guard = guards_of(protocol)[name]
    for removal in guard.removals:
        with removed(guard, removal):
            if violated_in(protocol, story):
                return
    pytest.fail(f"{story!r} violates nothing without this guard")


@pytest.mark.soak(
    in_ci=[
        "two-phase-commit-Coordinator.accept_refusal: upon(No, when=State.WAIT)",
        "three-phase-commit-TerminatingParticipant.stand: lower_peers",
        "paxos-Proposer.heed: max(self.seen, nack.promised)",
        "multi-paxos-Server.lead: request not in under_way",
        "raft-Server.vote: request.term < self.current_term",
        "election-Elector.hear: heard.state is State.LOOKING",
        "zab-Follower.follow_commit: upon(COMMIT, when=State.FOLLOWING)",
    ],
    covering="each protocol, and guards that are a rule's state, a condition or a maximum",
)
@pytest.mark.parametrize(("protocol", "name"), OTHERS)
def test_random_runs_stay_safe_without_any_other_guard(protocol, name, first_seed, amount):
    guard = guards_of(protocol)[name]
    for removal in guard.removals:
        with removed(guard, removal):
            harm = random_harm(protocol, amount(1000, soak=50_000), first_seed)
        assert harm is None or harm.is_exception, harm.failure.error


def test_every_protocol_with_a_rules_card_is_examined():
    assert CASTS.keys() == {name for name in built_in() if card_file(name)}


def test_a_new_guard_is_noticed():
    source = inspect.getsource(acceptor).replace("if self.nacks and", "if self.nacks and self.accepted and")
    names = {guard.name for guard in guards_in(acceptor, source)}
    assert names - guards_of("paxos").keys() == {"Acceptor.refuse: self.accepted"}


@pytest.mark.parametrize(
    "name", ["Acceptor.promise: prepare.ballot > self.promised", "Proposer.propose: upon(Propose, when=State.IDLE)"]
)
def test_a_guard_is_back_after_its_removal(name):
    guard = guards_of("paxos")[name]
    class_name, method = guard.function.split(".")
    owner = getattr(guard.module, class_name)

    def rules():
        return owner.RULES, getattr(owner, method).__code__

    before = rules()
    with removed(guard, guard.removals[0]):
        assert rules() != before
    assert rules() == before
