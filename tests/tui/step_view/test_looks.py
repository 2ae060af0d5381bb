"""How the screen looks: golden text at three sizes, the panes, the dialogs."""

from pathlib import Path

import pytest
from textual.widgets import Input

from consensus_lab.language.line_breaks import summary_line
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.tui.keys import every_key
from consensus_lab.tui.opening import open_session
from tests.tui.screens import (
    SIZES,
    do,
    on_screen,
    running,
    scenario,
    screen_text,
    session_of,
)
from tests.tui.toy import toy

pytestmark = pytest.mark.long

GOLDEN = Path(__file__).parent / "golden"
DIALOGS = ("help", "claims", "coverage", "catalogue", "partition", "branches", "hide", "ask_step", "cut")


@pytest.mark.parametrize("size", SIZES)
@on_screen
async def test_the_story_at_the_commit_point(size: str, golden) -> None:
    async with running(scenario(), SIZES[size]) as (app, pilot):
        await do(app, pilot, "travel(7)")
        golden(GOLDEN / f"commits-{size}.txt", screen_text(app))


@pytest.mark.parametrize(("story", "step"), [("paxos/duel", 25), ("zab/commit-survives", 47)])
@on_screen
async def test_the_point_of_a_lecture(story: str, step: int, golden) -> None:
    async with running(open_session(story, step=step), SIZES["normal"]) as (app, _):
        golden(GOLDEN / f"lecture-{story.partition('/')[0]}.txt", screen_text(app))


@pytest.mark.parametrize("size", ["narrow", "wide"])
@on_screen
async def test_a_partition_and_a_branch(size: str, golden) -> None:
    async with running(scenario("commit-lost-by-partition"), SIZES[size]) as (app, pilot):
        await do(app, pilot, "travel(10)", "model('crash')", "forward", "forward")
        golden(GOLDEN / f"branch-{size}.txt", screen_text(app))


@on_screen
async def test_a_protocol_that_the_screen_has_never_met(golden) -> None:
    async with running(session_of(toy(4), 60), SIZES["normal"]) as (app, pilot):
        await do(app, pilot, "travel(45)", "model('crash')", "model('move', 1)")
        golden(GOLDEN / "table-tennis-normal.txt", screen_text(app))


@on_screen
async def test_every_pane_has_its_turn_on_a_narrow_screen(golden) -> None:
    async with running(scenario(), SIZES["narrow"]) as (app, pilot):
        await do(app, pilot, "travel(7)")
        for view in ("nodes", "queue", "rule", "branches"):
            while app.stepping.view != view:
                await do(app, pilot, "view")
            golden(GOLDEN / f"view-{view}.txt", screen_text(app))


@on_screen
async def test_the_dialogs(golden) -> None:
    async with running(scenario("coordinator-crashes-undecided"), SIZES["narrow"]) as (app, pilot):
        await do(app, pilot, "travel(2)", "model('crash')", "model('back')")
        for dialog in DIALOGS:
            await do(app, pilot, dialog)
            for box in app.screen.query(Input):
                box.cursor_blink = False
            golden(GOLDEN / f"dialog-{dialog}.txt", screen_text(app))
            await app.pop_screen()


@on_screen
async def test_a_rule_is_read_whole_on_a_narrow_screen() -> None:
    async with running(open_session("election/groups"), SIZES["narrow"]) as (app, pilot):
        await do(app, pilot, "travel(20)")
        while app.stepping.view != "rule":
            await do(app, pilot, "view")
        rule = summary_line(Elector.hear.__doc__)
        assert len(rule) > SIZES["narrow"][0]
        assert rule in " ".join(screen_text(app).split())


@on_screen
async def test_a_branch_that_began_with_a_long_message_is_named_as_far_as_there_is_room() -> None:
    async with running(open_session("multi-paxos/two-leaders"), SIZES["normal"]) as (app, pilot):
        await do(app, pilot, "travel(14)", "model('of_message', 'duplicate')")
        assert "branch Commit 1.s1 0 from s1 to s3 … 2/2" in screen_text(app).splitlines()[0]


@on_screen
async def test_a_trace_with_a_long_name_leaves_room_for_the_branch() -> None:
    """The traces of a lesson are called by what they refute."""
    session = open_session("two-phase-commit/commits")
    session.name = f"two-phase-commit/CountingCoordinator-{'a-vote-that-arrives-twice-' * 4}.trace"
    async with running(session, SIZES["normal"]) as (app, _):
        title = screen_text(app).splitlines()[0]
        assert title.startswith(" two-phase-commit/CountingCoordinator-")
        assert "…  step 0/15  ▸ by hand  branch main" in title


@pytest.mark.soak(in_ci=["narrow"], covering="the window with the least room")
@pytest.mark.parametrize("size", SIZES)
@on_screen
async def test_nothing_is_cut_off_at_the_edge(size: str) -> None:
    """The title, the hints of the footer and the narration stand there whole."""
    width = SIZES[size][0]
    async with running(scenario("coordinator-crashes-after-one"), SIZES[size]) as (app, pilot):
        for _ in range(12):
            await do(app, pilot, "forward")
            text = screen_text(app)
            assert all(len(line) <= width for line in text.splitlines())
            assert f"✓ {len(app.stepping.model.world.cast.invariants)} invariant" in text.splitlines()[0]
            assert f"step {app.session.cursor}/" in text.splitlines()[0]
            footer = text.splitlines()[-1]
            assert all(key.word in footer for key in every_key() if key.word)
            told = " ".join(" ".join(app.session.narration()).split())
            assert set(told.split()) <= set(text.split())
