"""Running to a place in the words of `expect`, at events, and through a story."""

import pytest
from textual import events

from consensus_lab.scenarios.claims import BadClaim
from consensus_lab.sim import Crash
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.session import MOST_STEPS, Session
from consensus_lab.tui.step_view.labels import Labels
from consensus_lab.tui.stops import read_stop
from tests.tui.screens import do, on_screen, running, scenario, screen_text, typed


def run_until(session: Session, text: str) -> bool:
    return session.run_until(read_stop(text, Labels(session.start.cast).names))


@pytest.mark.parametrize(
    ("text", "step"),
    [
        ("a refusal", "deliver p1 -> a1 Accept(ballot=Ballot(1, p1), value=red)"),
        ("Promise", "deliver a1 -> p1 Promise(ballot=Ballot(1, p1), accepted=None)"),
        ("accept", "deliver p1 -> a1 Accept(ballot=Ballot(1, p1), value=red)"),
        ("a2.promised = Ballot(1, p2)", "deliver p2 -> a2 Prepare(Ballot(1, p2))"),
    ],
)
def test_a_run_stops_after_the_first_step_of_which_it_holds(text: str, step: str) -> None:
    session = open_session("paxos/duel")
    assert run_until(session, text)
    assert str(session.step.choice) == step


def test_it_runs_on_past_the_end_of_a_story() -> None:
    """After a crash of one's own, one key goes on to what comes of it."""
    session = open_session("zab/normal")
    session.end()
    assert session.take(Crash("n3"))
    session.seek(1)
    assert session.world.processes["n2"].leads or session.step.world.decisions[-1].node in ("n1", "n2")


@pytest.mark.parametrize("name", ["two-phase-commit/commits", "multi-paxos/normal"])
def test_a_stop_that_is_never_reached_leaves_the_run_as_it_was(name: str) -> None:
    """The second run never ends by itself: timers fire for ever."""
    session = open_session(name)
    session.end()
    known, seen = list(session.steps), session.branch.seen
    session.goto(3)
    assert not run_until(session, "a refusal")
    assert (session.cursor, session.branch.seen) == (3, seen)
    assert session.steps == known
    assert "a refusal" in session.notice


@pytest.mark.long
def test_where_a_run_goes_on_for_ever_the_notice_says_how_far_it_was_searched() -> None:
    session = open_session("multi-paxos/lease")
    session.end()
    session.goto(session.cursor - 2)
    assert not run_until(session, "s1.applied = 99")
    assert session.notice.startswith(f"That does not happen in the next {MOST_STEPS + 2:,} steps")


def test_stops_that_are_never_reached_are_all_named() -> None:
    session, stops = scenario(), [read_stop(f"{node} decided Abort(T1)", ()) for node in ("p1", "p2")]
    assert not session.run_until(*stops)
    assert session.notice.endswith(": p1 decided Abort(T1) or p2 decided Abort(T1).")


def test_where_a_run_ends_first_the_notice_says_what_did_not_happen() -> None:
    session = scenario()
    session.end()
    assert session.take(Crash("coordinator"))
    session.seek(1)
    assert session.notice == "The run ends before this happens: a fault, a decision, a new leader or narration."
    assert not run_until(session, "p1 decided Commit(T9)")
    assert session.notice == "The run ends before this happens: p1 decided Commit(T9)."


def test_a_stop_that_cannot_be_read_names_every_form() -> None:
    with pytest.raises(BadClaim, match=r"NODE decided.*the name of a message.*a refusal"):
        read_stop("when it gets interesting", ["Accept"])


@pytest.mark.parametrize(
    ("typed", "reason"),
    [
        ("p9 decided", "there is no node p9; the nodes are p1, p2"),
        ("a1.promissed = 1", "a1 has no field promissed"),
        ("violated Validty", "no invariant is named Validty"),
    ],
)
@pytest.mark.parametrize("action", ["run_until", "breakpoints"])
def test_a_stop_that_names_something_unknown_is_refused_at_once(action: str, typed: str, reason: str) -> None:
    app = SteppingApp(open_session("paxos/duel"))
    with app._context():  # A screen finds its app in the context, and this app does not run.
        {"run_until": app.stepping._run_until, "breakpoints": app.stepping._toggle_breakpoint}[action](typed)
        assert reason in app.session.notice
        assert app.stepping.model.breakpoints == []


@pytest.mark.long
@on_screen
async def test_one_key_skips_a_long_prelude_and_follows_the_story() -> None:
    async with running(open_session("zab/commit-survives")) as (app, pilot):
        await pilot.press("full_stop")
        assert app.session.cursor == 40
        assert "The total is 0 on all three servers" in screen_text(app)
        await do(app, pilot, "forward", "forward")
        assert "The total is 0 on all three servers" in screen_text(app), "it stays until the next sentence"
        await pilot.press("comma")
        assert app.session.cursor == 40


@pytest.mark.long
@on_screen
async def test_keys_that_are_typed_before_a_dialog_has_closed_do_not_change_its_answer() -> None:
    async with running(open_session("paxos/duel")) as (app, pilot):
        await do(app, pilot, "run_until")
        for key in (*"a", "space", *"refusal", "enter", *"jlj"):
            app.post_message(events.Key(key, " " if key == "space" else key if len(key) == 1 else None))
        while app.screen is not app.stepping:
            await pilot.pause()
        assert app.session.step.refusal


@pytest.mark.long
@on_screen
async def test_play_stops_at_a_breakpoint() -> None:
    async with running(open_session("paxos/duel")) as (app, pilot):
        await typed(app, pilot, "B", *"a refusal".replace(" ", "_"), "enter")
        assert "cannot read" in app.session.notice
        await typed(app, pilot, "B", *"refusal", "down", "enter")
        assert app.stepping.model.breakpoints[0].text == "a refusal"
        app.stepping.model.speed = 1000.0
        await pilot.press("space")
        while app.stepping.model.playing:
            await pilot.pause()
        assert app.session.step.refusal
        assert "◉ a refusal" in screen_text(app)


@pytest.mark.long
@on_screen
async def test_play_waits_while_there_is_something_to_read() -> None:
    async with running(scenario()) as (app, _):
        silent, told = [], []
        while app.session.upcoming:
            (told if app.session.narration() else silent).append(app.stepping.playback._pause())
            await app.run_action("forward", app.stepping)
        assert min(told) > 3 * max(silent)


@pytest.mark.long
@pytest.mark.parametrize("key", ["question_mark", "ctrl+p"])
@on_screen
async def test_play_waits_while_a_dialog_is_open_and_then_goes_on(key: str) -> None:
    async with running(open_session("paxos/duel")) as (app, pilot):
        app.stepping.model.speed = 0.01
        await pilot.press("space", key)
        app.stepping.playback._tick()
        assert app.session.cursor == 0, "the teacher is talking about this step"
        assert app.stepping.model.playing
        app.stepping.model.speed = 1000.0
        app.stepping._toggle_breakpoint("Prepare")  # else the app would never be idle
        await pilot.press("escape")
        while app.session.cursor == 0:
            await pilot.pause()


@pytest.mark.long
@on_screen
async def test_a_step_that_was_due_when_playing_ended_is_not_taken() -> None:
    async with running(open_session("paxos/duel")) as (app, pilot):
        await pilot.press("space", "space")
        app.stepping.playback._tick()
        assert (app.stepping.model.playing, app.session.cursor) == (False, 0)


@pytest.mark.long
@on_screen
async def test_run_until_ends_playing() -> None:
    """Else the step that was asked for would be gone at once."""
    async with running(open_session("paxos/duel")) as (app, pilot):
        await pilot.press("space", "r", *"refusal", "down", "enter")
        assert app.session.step.refusal
        assert not app.stepping.model.playing
