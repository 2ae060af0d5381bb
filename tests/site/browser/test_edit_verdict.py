"""An edited rule is green only where a search has put it to the test, and is blamed only for its own mistakes."""

from dataclasses import replace

import pytest

from consensus_lab.check.fuzz.simulation import FuzzRun
from consensus_lab.check.trials import plans
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.plugins.descriptor import BoundedSearch, built_in
from consensus_lab.site.browser.live_story import as_written
from consensus_lab.site.browser.schedules import cast_named
from tests.site.browser.asking import END, changed, opened, searched, source
from tests.site.browser.edit_proof import broken_promise, outcome_of, verdict_on
from tests.site.browser.harmless_edits import HARMLESS
from tests.site.browser.wrong_edits import Edit, mechanical, ours

pytestmark = pytest.mark.long
COMMITS, PING = "two-phase-commit/commits", "ping/answered"


def edit(story, rule, old="", new=""):
    assert old in source(story, rule)
    return Edit(story, rule, new, source(story, rule).replace(old, new))


def test_a_harmless_edit_is_green():
    assert verdict_on(edit(PING, "Caller.conclude", "if self", "if True and self")).ruling == "proved"


def test_a_changed_line_that_never_runs_is_named():
    text = source(PING, "Server.answer") + "\n    if request.seat == 'B7':\n        ctx.reply(Refused('B7'))"
    found = verdict_on(Edit(PING, "Server.answer", "", text))
    assert found.ruling == "not falsified"
    assert f"line {len(text.splitlines())} of Server.answer" in found.details[0]


@pytest.mark.parametrize(
    ("bound", "rule", "reason"),
    [
        ({"timeouts": 0}, "Coordinator.give_up", "never in a full search"),
        ({"steps": 3}, "Participant.vote", "So little"),
    ],
)
def test_a_search_without_the_rule_or_with_few_states_is_no_proof(monkeypatch, bound, rule, reason):
    usual = built_in()["two-phase-commit"]
    plan = replace(usual.edits, events=100, random=("",), proof=(BoundedSearch(bound),))
    monkeypatch.setitem(built_in(), usual.name, replace(usual, edits=plan))
    monkeypatch.setattr(plans, "_planned", plans._planned.__wrapped__)
    found = verdict_on(edit(COMMITS, rule))
    assert found.ruling == "not falsified"
    assert reason in found.details[0]


def test_from_here_on_never_proves_an_edit():
    found = searched(changed("paxos/one-proposer", "Acceptor.accept", "accept.ballot >= self.promised", "True", 9), END)
    assert found["ruling"] == "not falsified"
    assert "1 proposer," in " ".join(found["details"])


def test_a_tiny_search_of_the_original_rules_is_no_proof():
    assert "So little" in searched(opened(COMMITS, 12), END, crashes=0, timeouts=0)["details"][0]


def test_an_old_mistake_is_not_blamed_on_the_edit_and_hides_no_new_one():
    assert verdict_on(edit("transactions/lost-update", "Store.commit")).inherited
    found = verdict_on(edit("transactions/lost-update", "Store.commit", "ctx.force", "str"))
    assert (found.ruling, found.inherited) == ("falsified", False)


def test_a_figure_that_is_wrong_on_purpose_can_be_fixed_and_the_verdict_says_what_was_searched():
    text = "def accept(self, accept, ctx):\n    super().accept(accept, ctx)"
    found = verdict_on(Edit("paxos/without-p1a", "NoPromiseCheck.accept", "", text))
    assert found.ruling == "proved"
    assert "2 proposers" in found.details[0]
    assert "1 crash" in found.details[0]


def test_a_dropped_send_is_refuted_by_a_run_without_progress_whose_cast_can_be_made_again():
    found = verdict_on(edit("paxos/one-proposer", "Acceptor.promise", "ctx.reply", "str"))
    assert found.ruling == "falsified"
    assert "Progress" in found.headline
    assert cast_named(as_written("paxos/one-proposer")[0], found.cast_name) == found.counterexample[0]


@pytest.mark.parametrize(
    "change",
    [
        ("transactions/crashes", "Client.go_on", "step == add", "step != add"),
        ("paxos/one-proposer", "Proposer.be_told", "ctx.broadcast(self.waiting, decided)", "pass"),
    ],
    ids=["decision", "reply"],
)
@pytest.mark.soak(in_ci=["decision"], covering="a client that never gets its result")
def test_a_missing_decision_or_reply_is_shown_although_it_breaks_no_claim(change):
    found = verdict_on(edit(*change))
    assert found.ruling == "not falsified"
    assert found.counterexample


@pytest.mark.parametrize(
    ("change", "says"),
    [
        (("copies/both-agree", "ConsistentCopy.answer", "ctx.decide", "str"), "REPLIED"),
        (("copies/both-agree", "ConsistentCopy.finish_write", "Written", "Found"), "FITTING"),
        (("transactions/crashes", "Client.give_up", "if self.is_running", "if True or self.is_running"), "IndexError"),
        (("transactions/crashes", "Client.give_up", "ctx.send(self.store, Rollback())", "pass"), "RELEASED"),
        (("transactions/crashes", "Store.must_wait", "level >=", "level >"), "NO-DIRTY-READ"),
        (("transactions/crashes", "Client.begin", "not self.sent", "True"), "WHOLE"),
        (("three-phase-commit/commits", "Participant.restore", "self.undo is None", "True"), "UNDONE"),
    ],
    ids=["no-reply", "wrong-reply", "exception", "lock-kept", "dirty-read", "not-whole", "not-undone"],
)
@pytest.mark.soak(
    in_ci=["no-reply", "exception", "dirty-read"], covering="a missing reply, an exception and a violated invariant"
)
def test_a_mistake_that_the_story_and_its_claims_overlook_is_refuted(change, says):
    assert says in verdict_on(edit(*change)).headline


@pytest.mark.parametrize(
    ("change", "says"),
    [
        ((COMMITS, "Participant.refuse_late", "ctx.reply", "str"), "'send No(T1) -> coordinator', and yours do not"),
        ((COMMITS, "Coordinator.restore", "isinstance(record, Commit)", "True"), "state = State.ABORT"),
        ((PING, "Caller.conclude", "if self", "if True or self"), "your rules then lead to 'decide "),
        ((COMMITS, "Coordinator.tell", "if isinstance", "if True or isinstance"), "state = State.DONE"),
    ],
    ids=["message", "restored-state", "decision", "state"],
)
@pytest.mark.soak(in_ci=["message", "state"], covering="a difference in what is sent, and in what is kept")
def test_a_broken_promise_that_no_claim_states_is_not_green(change, says):
    found = verdict_on(edit(*change))
    assert found.ruling == "not falsified"
    assert says in found.details[0]


def test_a_decision_that_leaves_before_its_record_is_not_green():
    rule = "Participant.refuse"
    text = edit(COMMITS, rule, "self.write(Abort(tx), ctx)", "pass").text + "\n    self.write(Abort(tx), ctx)"
    assert "a different order" in verdict_on(Edit(COMMITS, rule, "", text)).details[0]


def test_no_edit_is_green_while_one_crash_splits_the_first_attempt_at_three_phase_commit():
    found = verdict_on(edit("three-phase-commit/commits", "Participant.acknowledge", "if ctx", "if True or ctx"))
    assert (found.ruling, found.inherited) == ("falsified", True)


@pytest.mark.parametrize("protocol", [name for name, each in built_in().items() if each.edits.proof])
@pytest.mark.soak(in_ci=["ping"], covering="every edit of a protocol that has a proof")
def test_the_green_edits_are_exactly_the_harmless_ones(protocol):
    green = (each for each in (*ours(protocol), *mechanical(protocol)) if verdict_on(each).ruling == "proved")
    assert {f"{each.rule}: {each.what}" for each in green} == set(HARMLESS.get(protocol, ()))


def test_the_oracle_tells_a_wrong_edit_from_none():
    assert "AC" in broken_promise(edit(COMMITS, "Coordinator.conclude", "ctx.force", "ctx.append"))
    assert not broken_promise(edit(PING, "Server.answer"))


@pytest.mark.parametrize("protocol", protocols())
@pytest.mark.soak(in_ci=["ping"], covering="a protocol that has a proof")
def test_a_sample_of_wrong_edits_is_never_green(protocol):
    """`python -m tests.site.browser.edit_proof` tries all of them."""
    for wrong in list(ours(protocol))[:2]:
        assert verdict_on(wrong).ruling != "proved", wrong
    made = list(mechanical(protocol))
    sample = made[len(made) // 4]
    assert verdict_on(sample).ruling != "proved" or outcome_of(sample)[0] == "green", sample


@pytest.mark.parametrize("story", ["normal", "figure-8", "stale-leader", "pre-vote"])
def test_each_variant_of_raft_has_trials_and_none_of_them_proves(story):
    trials = list(plans.trials_for(as_written(f"raft/{story}")[0].scenario, ()))
    assert trials
    assert not any(getattr(trial, "proves", False) for trial in trials)


def test_an_edit_of_three_phase_commit_without_a_backup_is_never_tried_with_one():
    figure = as_written("three-phase-commit/commits")[0].scenario
    assert "variant" not in figure.cast.parameters
    trials = {trial.name: trial for trial in plans.trials_for(figure, {"proceed"})}
    assert "search AsksForVotesAgain" in trials  # Its own search has a backup.
    assert not [name for name, trial in trials.items() if "variant" in trial.cast.parameters]


@pytest.mark.soak_only(ci_runs="test_a_mistake_that_the_story_and_its_claims_overlook_is_refuted")
def test_an_edit_that_multiplies_messages_is_refuted_before_they_fill_the_memory(monkeypatch):
    advance = FuzzRun.advance

    def watched(run, until):
        if run.pending > 1_000:
            pytest.fail("the run goes on, although its messages multiply")
        return advance(run, until)

    monkeypatch.setattr(FuzzRun, "advance", watched)
    answers_old_nacks = edit("paxos/duel-without-end", "EagerProposer.heed", "nack.ballot ==", "nack.ballot !=")
    assert verdict_on(answers_old_nacks).ruling == "falsified"
