"""The repair of a figure's faulty rule: the editor opens on it, the faults happen again, and a verdict follows."""

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.grading.lessons import lessons
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.site.browser.live_story import as_written
from consensus_lab.site.sources import SOURCES
from tests.site.browser.asking import ask, changed, choices, opened, run_of, source
from tests.site.menu import stories_in

pytestmark = pytest.mark.long

FIGURE_8 = "raft/figure-8-without-rule"
FAULTY_RULES = {
    "ping/many-faults": "BoxOffice.restore",
    "ping/booked-twice": "BoxOffice.restore",
    "ping/stuck": "HastyCaller.give_up",
    "two-phase-commit/aborts-alone": "AbortsAlone.inquire",
    "two-phase-commit/tells-before-writing": "TellsBeforeTheCommitPoint.count_vote",
    "three-phase-commit/course-splits": "CautiousCoordinator.proceed",
    "voting/accept-every": "AcceptsEvery.may_accept",
    "voting/ballots": "AcceptsHigher.may_accept",
    "voting/stale-report": "AcceptsHigher.may_accept",
    "paxos/without-p1": "AcceptOnlyAbove.accept",
    "paxos/without-p1a": "NoPromiseCheck.accept",
    "paxos/without-p2a": "NoPrepare.prepare",
    "paxos/without-p2b": "OwnValue.choose_value",
    "paxos/without-p2c": "FirstNotHighest.choose_value",
    "paxos/promise-forgotten": "ForgetPromise.promise",
    "paxos/vote-forgotten": "ForgetAccepted.accept",
    "paxos/ballot-reused": "BallotReuse.next_ballot",
    "paxos/asking-without-promises": "NoPromiseCheck.accept",
    "paxos/vote-without-promise": "VotesWithoutPromising.accept",
    "multi-paxos/own-log-trusted": "TrustsItsOwnLog.lead",
    "multi-paxos/promise-without-snapshot": "WithholdsItsSnapshot.promise_for",
    "multi-paxos/counted-twice": "PerformsAgain.perform",
    "multi-paxos/stale-read": "AnswersFromItsStore.read",
    "zab/trusts-the-election": "TrustsTheElection.is_ahead",
    FIGURE_8: "CommitsOldTerms.may_commit",
    "raft/membership-bug": "ChangesAsPublished.has_committed_in_term",
    "replicated-commit/votes-too-soon": "SpeaksBeforeLog.hear",
    "replicated-commit/timeout-beside-log": "TimeoutBesideLog.time_out",
}
OWN_REPAIRS = {
    "HastyCaller.give_up": """
        def give_up(self, overdue, ctx):
            self.send_request(overdue.seat, ctx)
            ctx.set_timer(overdue, ANSWER_WITHIN)
    """,
    "AcceptsEvery.may_accept": "def may_accept(self, proposal): return not self.votes",
    "AcceptsHigher.may_accept": """
        def may_accept(self, proposal):
            return all(vote.value == proposal.value for vote in self.votes)
    """,
}
"""The repairs of the rules that override no correct one."""


def repaired(rule: str) -> str:
    """The text of a rule that does what the correct rule of its base class does."""
    method = rule.rpartition(".")[2]
    return OWN_REPAIRS.get(rule) or f"def {method}(self, *arguments):\n    return super().{method}(*arguments)"


def test_the_list_has_every_figure_with_a_faulty_rule():
    figures = [name for name in stories_in(SOURCES / "pages") if name in scenario_files()]
    # Playing every figure would take long. A faulty rule comes with a cast that names a class or a variant.
    marks = ("variant=", "consensus_lab.protocols")
    candidates = [name for name in figures if any(mark in scenario_files()[name].read_text("utf-8") for mark in marks)]
    with_faulty_rule = {name for name in candidates if any(rule.faulty for rule in as_written(name)[1].values())}
    # The rule of a step's story is repaired in that step, which tests/course/steps checks.
    in_steps = {step.story for lesson in lessons() for step in steps_of(lesson).all}
    assert with_faulty_rule - in_steps == set(FAULTY_RULES) - in_steps


@pytest.mark.parametrize(("story", "rule"), FAULTY_RULES.items())
def test_the_editor_opens_on_the_faulty_rule_and_only_its_repair_removes_the_harm(story, rule):
    untouched = opened(story)
    assert untouched["rules"][0]["rule"] == rule
    assert untouched["harm"]
    assert "verdict" not in untouched

    unchanged = opened(story, edits={rule: source(story, rule) + "  # a comment"})
    assert unchanged["verdict"]["headline"] == "The harm is still there."
    assert choices(unchanged) == [str(step.choice) for step in as_written(story)[0].trace]

    mended = opened(story, edits={rule: repaired(rule)})
    assert mended["verdict"]["headline"] == "The harm is gone in this run."
    assert mended["stopped"] is None
    steps = run_of(mended).steps
    assert not any(step.world.violations() for step in steps)
    assert crashes_in(steps) == crashes_in(as_written(story)[0].trace)


def crashes_in(steps) -> list[str]:
    return [step.choice.node for step in steps if step.choice.verb == "crash"]


def test_after_the_repair_of_figure_8_the_entry_reaches_a_majority_and_is_overwritten_without_harm():
    mended = opened(FIGURE_8, edits={FAULTY_RULES[FIGURE_8]: repaired(FAULTY_RULES[FIGURE_8])})
    worlds = [step.world for step in run_of(mended).steps]
    copies_of_a = [sum("b'A'" in str(world.journal(node)) for node in world.machines) for world in worlds]
    assert max(copies_of_a) >= 3
    assert worlds[-1].processes["s5"].state.name == "LEADER"
    assert "One run is not a proof" in mended["verdict"]["details"][-1]


def test_the_picture_calls_a_variant_broken_only_while_its_faulty_rule_is_untouched():
    def variant_with(rule: str, text: str) -> str:
        return run_of(opened(FIGURE_8, steps=3, edits={rule: text})).deck.scene(0).variant

    assert "broken" in variant_with("Server.update_term", source(FIGURE_8, "Server.update_term"))
    rule = FAULTY_RULES[FIGURE_8]
    assert variant_with(rule, repaired(rule)) == "A variant, with your version of its faulty rule"


def test_a_wrong_repair_is_shown_at_its_violation():
    told = changed("paxos/without-p2c", "FirstNotHighest.choose_value", "min(told,", "min(told[:],")
    steps = run_of(told).steps
    at_violation = told["verdict"]["place"]["step"]
    assert told["verdict"]["ruling"] == "remains"
    assert steps[at_violation - 1].world.violations()
    assert not steps[at_violation - 2].world.violations()


def test_a_rule_that_does_nothing_is_not_credited_with_progress():
    told = opened(FIGURE_8, edits={FAULTY_RULES[FIGURE_8]: "def may_commit(self, index): return False"})
    assert any("Progress was not judged" in detail for detail in told["verdict"]["details"])


def test_a_stuck_run_is_judged_by_its_goal_and_faults_that_did_not_happen_again_are_named():
    told = opened("ping/stuck", edits={"HastyCaller.give_up": "def give_up(self, overdue, ctx): pass"})
    assert told["verdict"]["ruling"] == "remains"
    silent = "def give_up(self, overdue, ctx): ctx.set_timer(overdue, ANSWER_WITHIN)"
    assert opened("ping/stuck", edits={"HastyCaller.give_up": silent})["verdict"]["ruling"] == "open"
    late = """
        def give_up(self, overdue, ctx):
            ctx.set_timer(overdue, ANSWER_WITHIN)
            if getattr(self, "has_waited", False):
                self.send_request(overdue.seat, ctx)
            self.has_waited = True
    """
    details = opened("ping/stuck", edits={"HastyCaller.give_up": late})["verdict"]["details"]
    assert "1 of 2. With your rule, these could not happen: drop caller -> server Request." in details[1]


def test_a_rule_that_raises_gets_its_line_and_no_verdict():
    told = opened(FIGURE_8, edits={FAULTY_RULES[FIGURE_8]: "def may_commit(self, index):\n    return 1 / 0"})
    assert told["stopped"]["line"] == 2
    assert "verdict" not in told


def test_a_link_repeats_the_judged_run_and_claims_nothing():
    story = "paxos/ballot-reused"
    edits = {FAULTY_RULES[story]: repaired(FAULTY_RULES[story])}
    judged = opened(story, edits=edits)
    judged_choices = choices(judged)
    linked = ask("open", story=story, edits=edits, **judged["saved"])
    assert choices(linked) == judged_choices
    assert "verdict" not in linked


def test_a_story_without_harm_gets_no_verdict():
    rule = "Server.may_commit"
    told = opened("raft/normal", edits={rule: source("raft/normal", rule)})
    assert not told["harm"]
    assert "verdict" not in told


@pytest.mark.parametrize("statement", ["break", "nonlocal x", "x = = 1"])
def test_a_syntax_error_is_reported_at_its_line_whether_the_parser_or_the_compiler_finds_it(statement):
    told = opened(FIGURE_8, edits={FAULTY_RULES[FIGURE_8]: f"def may_commit(self, index):\n    pass\n    {statement}"})
    assert (told["wrong"][:11], told["line"]) == ("SyntaxError", 3)
