"""An invariant that has failed is never shown with a plain tick later, and a lost disk undoes nothing that happened."""

import pytest
from click.testing import CliRunner

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg.description import description
from consensus_lab.cli import main
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.scenarios.spacetime import export
from consensus_lab.sim.failures import Failures
from consensus_lab.tui.opening import open_session
from tests.board.test_after_faults import free
from tests.board.test_classic_what_ifs import cells
from tests.tui.screens import do, on_screen, running, screen_text

# Memory fails at step 7, and holds again from step 10, when a1 makes a higher promise.
FORGOTTEN_PROMISE = """\
title: A promise is forgotten
protocol: paxos
cast: learners=1
{release}
submit p1 Propose
sync p1
deliver p1 -> a1 Prepare
sync a1
crash a1
wipe a1
recover a1
{expectation}
submit p2 Propose
sync p2
deliver p2 -> a1 Prepare
sync a1
"""
FALSE_ALARM = """\
title: All voted yes
protocol: two-phase-commit
cast: participants=1
{release}
submit coordinator Begin
run until coordinator decided Commit(T1)
crash p1
wipe p1
expect violated AC3
recover p1
"""


@pytest.fixture
def story(tmp_path):
    def write(text=FORGOTTEN_PROMISE, release="", expectation="expect violated Memory"):
        path = tmp_path / "story.txt"
        path.write_text(text.format(release=release and f"release: {release}", expectation=expectation), "utf-8")
        return str(path)

    return write


def test_a_failure_is_known_from_its_step_on_and_only_in_its_own_run(story):
    run = load_scenario(story()).perform()
    failures = Failures()
    (failure,) = failures.up_to(run.start, run.trace, 11)
    assert (failure.name, failure.changes) == ("Memory", (7, 10))
    assert [failure.holds_after(step) for step in (6, 7, 9, 10)] == [True, False, False, True]
    assert failures.up_to(run.start, run.trace, 6) == []

    harmless = load_scenario("paxos/one-proposer").perform()
    assert failures.up_to(harmless.start, harmless.trace, 11) == []


def test_run_says_when_an_invariant_failed_and_that_it_holds_again(story):
    output = CliRunner().invoke(main, ["run", story()]).output
    assert "It failed at step 7, and holds again now." in output
    assert "✓ Memory" not in output


def test_the_board_keeps_a_reminder_but_gives_nothing_away_before_the_failure(story):
    deck = deck_of(load_scenario(story()).perform())
    alarms = [deck.scene(at).drawn_alarm for at in range(deck.last + 1)]
    failed_in = deck.round_of(7)
    assert not any(alarms[:failed_in])
    assert all(alarms[failed_in:])
    assert alarms[-1] == f"Memory failed at step 7, in round {failed_in}, and holds again now."


def test_the_site_is_told_when_an_invariant_fails_and_holds_again(story):
    (failure,) = export(load_scenario(story()).perform())["failures"]
    assert failure["changes"] == [7, 10]


@pytest.mark.long
@on_screen
async def test_the_screen_names_the_step_up_to_the_one_in_sight(story):
    async with running(open_session(story()), (100, 40)) as (app, pilot):
        assert app.session.failures == []
        await pilot.press("end")
        await do(app, pilot)
        assert "! Memory failed at step 7" in screen_text(app)
        await do(app, pilot, "claims")
        assert "It failed at step 7, and holds again now." in screen_text(app)


def test_a_value_keeps_its_mark_when_the_disks_with_its_votes_are_lost():
    deck = free("paxos", 10, "crash a1", "wipe a1", "crash a2", "wipe a2")
    assert cells(deck).count("blue") == 3
    assert "chosen" in description(deck.scene(deck.last))


def test_an_old_story_need_not_expect_a_violation_that_went_unnoticed_then(story):
    def exit_code(release):
        return CliRunner().invoke(main, ["run", story(release=release, expectation="")]).exit_code

    assert (exit_code("0.13.0"), exit_code("0.14.0")) == (0, 1)


@pytest.mark.parametrize(("release", "plays"), [("", True), ("0.13.0", True), ("0.14.0", False)])
def test_an_old_story_that_expects_a_false_alarm_plays_to_its_end(story, release, plays):
    run = load_scenario(story(FALSE_ALARM, release)).perform()
    assert (run.trace[-1].choice.verb == "recover") == plays
    assert not run.violations
