"""The stepping screen at work: going on and back, branching, mouse, palette, themes."""

import re
from pathlib import Path
from unittest.mock import patch

import pytest
from textual.widgets import OptionList, SelectionList

from consensus_lab.kernel import Links
from consensus_lab.sim import Crash
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.step_view.widgets.space_time import GUTTER, LaneHeads, SpaceTimeView
from consensus_lab.tui.titles import title_of
from tests.tui.screens import (
    SIZES,
    do,
    on_screen,
    running,
    scenario,
    screen_text,
    session_of,
    settled,
    size_id,
    take_away,
    toy_session,
    typed,
)
from tests.tui.toy import toy

pytestmark = pytest.mark.long

GOLDEN = Path(__file__).parent / "golden"


# -- going on, going back, going elsewhere -----------------------------------------------------------------------------


@on_screen
async def test_stepping_forward_and_back_draws_the_same_screen_again() -> None:
    async with running(scenario(), SIZES["normal"]) as (app, pilot):
        await do(app, pilot, "travel(6)")
        before = screen_text(app)
        await do(app, pilot, "forward", "model('back')")
        after = screen_text(app)
        old, new = (re.sub("[▁-█]", " ", text).splitlines() for text in (before, after))  # without scrollbars
        different = [b for a, b in zip(old, new, strict=True) if a != b]
        assert [b.strip("│ ")[:1] for b in different] in ([], ["7"]), "only the step that was looked at is added"


@on_screen
async def test_a_partial_repaint_shows_the_same_as_a_full_one() -> None:
    async with running(session_of(toy(4, Links.BAG), 200), SIZES["normal"]) as (app, pilot):
        for action in (
            "travel(60)",
            "forward",
            "model('crash')",
            "model('back')",
            "travel(-30)",
            "model('of_message', 'drop')",
            "turn(1)",
            "end",
        ):
            await do(app, pilot, action)
            partly = screen_text(app)
            for widget in app.screen.query("*"):
                widget.refresh()
            await pilot.pause()
            assert screen_text(app) == partly, action


@on_screen
async def test_playing_stops_when_nothing_can_happen() -> None:
    session = scenario()
    session.goto(13)
    async with running(session) as (app, pilot):
        app.stepping.model.speed = 32.0
        await pilot.press("space")
        while app.stepping.model.playing:
            await pilot.pause()
        assert app.session.cursor == 15
        assert app.session.notice.startswith("Nothing more can happen")


@on_screen
async def test_the_catalogue_opens_another_story_and_searches_by_title() -> None:
    async with running(scenario()) as (app, pilot):
        await pilot.press("o")
        assert title_of("two-phase-commit/one-votes-no") in screen_text(app)
        await pilot.press("down", "enter")
        await settled(app, pilot)
        assert app.session.name == "two-phase-commit/one-votes-no"
        assert "two-phase-commit/one-votes-no" in screen_text(app)
        await typed(app, pilot, "o", *"paxos duel", "enter")
        assert app.session.name == "paxos/duel"


@on_screen
async def test_the_partition_editor_parts_the_nodes() -> None:
    async with running(scenario()) as (app, pilot):
        await pilot.press("right", "P", "down", "down", "right", "enter")
        assert app.session.branch.name.startswith("The network splits, and cuts ")
        assert "The network splits" in app.session.branch.name
        assert " partition p1 | coordinator p2 " in "".join(screen_text(app).splitlines()[3:]), "in the diagram"


@on_screen
async def test_hiding_a_node_and_a_kind_of_event() -> None:
    async with running(scenario()) as (app, pilot):
        await do(app, pilot, "end", "hide")
        listed = app.screen.query_one(SelectionList)
        listed.deselect(("node", "p2"))
        listed.deselect(("kind", "Ack"))
        await pilot.press("escape")
        heads, diagram = app.stepping.query_one("#heads"), app.stepping.query_one("#space-time")
        assert "p2" not in heads.lines[0].plain
        assert not any("Ack" in diagram.render_line(y).text for y in range(diagram.size.height))
        assert app.stepping.model.hidden.nodes == {"p2"}


@on_screen
async def test_a_picture_that_cannot_be_saved_costs_a_sentence_and_not_the_session(tmp_path: Path, monkeypatch) -> None:
    async with running(scenario()) as (app, pilot):
        monkeypatch.chdir(tmp_path)
        take_away(tmp_path)
        await pilot.press("S")
        assert "Cannot save a picture here: " in screen_text(app)


@on_screen
async def test_cutting_without_a_chosen_message_asks_for_the_link() -> None:
    async with running(scenario()) as (app, pilot):
        await pilot.press("k")
        assert app.screen.query_one(OptionList).option_count == 6
        await pilot.press("down", "enter")
        assert app.session.branch.name.startswith("Messages from ")


# -- mouse -------------------------------------------------------------------------------------------------------------


@on_screen
async def test_a_click_on_a_row_travels_there() -> None:
    async with running(scenario()) as (app, pilot):
        await do(app, pilot, "travel(9)")
        await pilot.click("#space-time", offset=(30, app.stepping.query_one(SpaceTimeView).diagram.line_of(4)))
        assert app.session.cursor == 4


@on_screen
async def test_a_click_on_an_offer_takes_it() -> None:
    async with running(scenario()) as (app, pilot):
        await do(app, pilot, "travel(3)")
        queue = app.stepping.query_one("#queue")
        line = next(y for y, text in enumerate(queue.lines) if "p1  DecisionOverdue" in text.plain)
        await pilot.click("#queue", offset=(10, line + 1 - queue.scroll_offset.y))
        assert str(app.session.step.choice) == "fire p1 DecisionOverdue(T1)"


@on_screen
async def test_a_click_chooses_a_node_or_opens_a_branch() -> None:
    async with running(scenario(), SIZES["wide"]) as (app, pilot):
        nodes = app.stepping.query_one("#nodes")
        line = next(y for y, what in enumerate(nodes.meanings) if what == "p2")
        await pilot.click("#nodes", offset=(8, line + 1))
        assert app.stepping.model.node == "p2"
        await do(app, pilot, "travel(2)", "model('crash')")
        await pilot.click("#branches", offset=(5, 1))
        assert app.session.branch.name == "main"


# -- palette, themes, colours ------------------------------------------------------------------------------------------


@on_screen
async def test_the_palette_finds_actions_choices_and_scenarios() -> None:
    async with running(scenario(), SIZES["narrow"]) as (app, pilot):
        for letters, happened in (
            ("the end of the recorded", lambda app: app.session.cursor == 15),
            ("p2 torn", lambda app: "p2 crashes in the middle of a write" in app.session.branch.name),
            ("ack-lost", lambda app: app.session.name == "two-phase-commit/ack-lost"),
        ):
            await do(app, pilot, f"travel({4 - app.session.cursor})")
            await typed(app, pilot, "ctrl+p", *letters)
            await pilot.press("down", "enter")
            await settled(app, pilot)
            assert happened(app), letters


@on_screen
async def test_the_palette_turns_pages_and_closes_at_a_click_beside_it() -> None:
    async with running(scenario(), SIZES["normal"]) as (app, pilot):
        await typed(app, pilot, "ctrl+p", "pagedown")
        options = app.screen.query_one(OptionList)
        assert options.highlighted > 10
        await typed(app, pilot, "ctrl+end")
        assert "leave  · key q" in screen_text(app)
        options.clear_options().add_options(["not laid out yet"]).highlighted = 0
        with patch.object(options, "_update_lines"):
            options._line_cache.clear()
            await app.screen.action_move("page_down")
        await pilot.click("Prompt")
        assert app.screen is not app.stepping
        await pilot.click(offset=(0, 0))
        assert app.screen is app.stepping


@on_screen
async def test_the_scrollbar_is_in_its_place_when_the_diagram_opens_scrolled() -> None:
    async with running(open_session("paxos/duel", step=25), SIZES["narrow"], view="board") as (app, pilot):
        await typed(app, pilot, "e")
        diagram = app.stepping.query_one(SpaceTimeView)
        assert diagram.vertical_scrollbar.position == diagram.scroll_y == diagram.max_scroll_y > 0


@on_screen
async def test_a_look_at_the_help_leaves_the_diagram_where_it_was_scrolled() -> None:
    async with running(scenario("storm"), SIZES["narrow"]) as (app, pilot):
        await do(app, pilot, "travel(40)")
        diagram = app.stepping.query_one(SpaceTimeView)
        assert diagram.scroll_offset.y > 0
        diagram.scroll_to(y=0, animate=False)
        await typed(app, pilot, "?", "escape")
        assert diagram.scroll_offset.y == 0


@on_screen
async def test_every_theme_shows_the_same_words() -> None:
    async with running(scenario("storm"), SIZES["narrow"]) as (app, pilot):
        await do(app, pilot, "end")
        words = screen_text(app)
        first = app.theme
        await do(app, pilot, "next_theme")
        while app.theme != first:
            assert screen_text(app) == words
            await do(app, pilot, "next_theme")


@on_screen
async def test_the_screen_shows_the_same_text_without_colours(monkeypatch) -> None:
    async with running(scenario("storm")) as (app, pilot):
        await do(app, pilot, "travel(17)")
        coloured = screen_text(app)
    monkeypatch.setenv("NO_COLOR", "1")
    async with running(scenario("storm")) as (app, pilot):
        await do(app, pilot, "travel(17)")
        assert app.no_color
        assert screen_text(app) == coloured
        assert [sign for sign in ("▸", "✗", "●", "○", "◇", "★", "•", "■") if sign not in coloured] == []


# -- what may not happen -----------------------------------------------------------------------------------------------


@on_screen
async def test_a_refuted_invariant_is_named_with_its_witness() -> None:
    session = session_of(toy(2).claiming(*toy_claims()), 10)
    async with running(session) as (app, pilot):
        await do(app, pilot, "travel(5)")
        text = screen_text(app)
        assert "✗ silence" in text.splitlines()[0]
        assert "has heard" in text


@on_screen
async def test_a_violation_is_shown_once_even_if_the_trace_contains_it() -> None:
    """A trace that was kept because a claim fell says so before its end; the claim itself does so as well."""
    session = session_of(toy(2).claiming(*toy_claims()), 10)
    session.load(10)
    session.captions = {5: [str(violation) for violation in session.violations_at(5)]}
    async with running(session) as (app, pilot):
        await do(app, pilot, "travel(5)")
        assert screen_text(app).count("(nobody ever hears anything)") == 1


def toy_claims():
    from consensus_lab.kernel import invariant

    @invariant("silence", "nobody ever hears anything")
    def silence(view):
        return next((f"{a} has heard {p.heard}" for a, p in view.processes.items() if p.heard), None)

    return (silence,)


@on_screen
async def test_the_reason_for_an_impossible_step_is_shown() -> None:
    async with running(toy_session(4)) as (app, pilot):
        app.stepping.model.take(Crash("n2"))
        await do(app, pilot, "model('turn_node', 1)", "model('sync')")
        assert "Cannot sync n2: n2 is down." in screen_text(app)


@pytest.mark.parametrize(("pane", "shows"), [("#queue", "in flight"), ("#space-time", "[n2] ✗"), ("#why", "")])
@on_screen
async def test_the_reason_is_shown_beside_a_maximized_pane(pane: str, shows: str) -> None:
    async with running(toy_session(4)) as (app, pilot):
        app.stepping.set_focus(app.stepping.query_one(pane))
        app.stepping.model.take(Crash("n2"))
        await do(app, pilot, "zoom", "model('turn_node', 1)", "model('sync')")
        assert "Cannot sync n2: n2 is down." in screen_text(app)
        assert shows in screen_text(app).splitlines()[2], "it begins below the bar, and a lane keeps its name"


@on_screen
async def test_a_zoomed_diagram_takes_the_whole_width_and_keeps_the_bar() -> None:
    async with running(open_session("paxos/duel", step=25)) as (app, pilot):
        await do(app, pilot, "zoom")
        assert app.stepping.query_one(SpaceTimeView).renderer.width > 100
        assert "step 25/" in screen_text(app).splitlines()[0]


# -- little room -------------------------------------------------------------------------------------------------------


@pytest.mark.soak(in_ci=["3-160x50", "6-97x24"], covering="a wide window, and a crowded one")
@pytest.mark.parametrize("size", [(80, 24), (97, 24), (120, 40), (160, 50)], ids=size_id)
@pytest.mark.parametrize("players", [3, 6, 7, 9])
@on_screen
async def test_every_name_is_above_its_lane(players: int, size: tuple[int, int]) -> None:
    async with running(session_of(toy(players)), size) as (app, _pilot):
        heads, diagram = app.stepping.query_one(LaneHeads), app.stepping.query_one(SpaceTimeView)
        lanes = [GUTTER + x for x in diagram.renderer.at.values()]
        names = heads.lines[0].plain.replace("[", " ").replace("]", " ")
        starts = [names.index(f"n{number}") for number in range(1, players + 1)]
        assert [abs(start - lane) <= 1 for start, lane in zip(starts, lanes, strict=True)] == [True] * players


@on_screen
async def test_nine_lanes_fit_eighty_columns() -> None:
    async with running(session_of(toy(9)), SIZES["narrow"]) as (app, _pilot):
        assert app.stepping.query_one(SpaceTimeView).max_scroll_x == 0


@pytest.mark.parametrize(("size", "rows"), [((60, 15), 7), ((40, 12), 4)])
@on_screen
async def test_a_small_terminal_still_shows_some_rows_of_the_diagram(size: tuple[int, int], rows: int) -> None:
    async with running(scenario(), size) as (app, pilot):
        await do(app, pilot, "travel(12)")
        assert app.stepping.query_one(SpaceTimeView).scrollable_content_region.height >= rows


@on_screen
async def test_of_many_refuted_invariants_one_is_explained_and_the_narration_is_still_there() -> None:
    async with running(open_session("paxos/without-p2c"), SIZES["narrow"]) as (app, pilot):
        await do(app, pilot, "end")
        text = screen_text(app)
        assert "✗ Unsafe proposal: " in text
        assert "and 4 more: P2b P2a P2 Agreement" in text
        assert "¶ " + " ".join(app.session.last_narration[1][0].split()[:3]) in text


@on_screen
async def test_a_row_where_an_invariant_fell_stays_marked() -> None:
    async with running(open_session("three-phase-commit/partition-splits"), SIZES["normal"]) as (app, pilot):
        await do(app, pilot, "end")
        marked = [line.strip("│▸ ").split()[0] for line in screen_text(app).splitlines() if "! " in line[:11]]
        assert marked == ["13", "15", "23"], "where one fell, and where one stands while one is refuted"


@on_screen
async def test_goto_asks_for_a_number_and_shows_a_notice_for_an_unknown_step() -> None:
    async with running(scenario()) as (app, pilot):
        await pilot.press("g", "9", "enter")
        assert app.session.cursor == 9
        await pilot.press("g", "9", "9", "enter")
        assert app.session.cursor == 15
        assert "There is no step 99: this branch has steps 0 to 15." in screen_text(app)


@on_screen
async def test_wrapped_lines_of_the_coverage_keep_their_indent() -> None:
    session = scenario()
    session.end()
    async with running(session, SIZES["narrow"]) as (app, pilot):
        await do(app, pilot, "coverage")
        assert "│   count_vote: force Commit," in screen_text(app)
        assert "│     send Commit, timer AcksOverdue, to COMMIT (1)" in screen_text(app)
