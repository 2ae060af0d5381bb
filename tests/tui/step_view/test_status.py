"""The lines below the bar say who waits for whom, where quorums meet and what the run has cost, at every width."""

import pytest
from textual.theme import BUILTIN_THEMES

from consensus_lab.tui.colours import Colours
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.step_view.view_model import ViewModel
from consensus_lab.tui.step_view.widgets.bar import Status, headline
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL
from tests.tui.screens import on_screen, running, screen_text, settled

BLOCKED = "blocked: p1 and p2 wait for the decision from coordinator, which is down"


def status(name: str, step: int, width: int) -> str:
    """Both lines."""
    colours = Colours(BUILTIN_THEMES["textual-dark"])
    lines = Status("status").compose_lines(ViewModel(open_session(name, step=step)), colours, width)
    assert all(text.cell_len <= width for text, _ in lines)
    return "\n".join(text.plain for text, _ in lines)


@pytest.mark.parametrize("width", [80, 120, 200])
@pytest.mark.parametrize(
    ("name", "step", "facts"),
    [
        ("paxos/duel", 5, ["p1 ", "1 more", "1 round trip"]),
        ("paxos/duel", 23, ["p1 and p2 meet in a1 and a2", "1 round trip"]),
        ("zab/commit-survives", 45, ["n3 ", "1 more", "33 messages", "8 forced writes"]),
        ("two-phase-commit/coordinator-crashes-undecided", 7, [BLOCKED, "4 messages", "0 round trips"]),
    ],
)
def test_quorums_costs_and_who_is_blocked(width: int, name: str, step: int, facts: list[str]) -> None:
    text = status(name, step, width)
    assert [fact for fact in facts if fact not in text] == []


def test_where_there_is_no_room_fewer_words_say_who_waits() -> None:
    assert "p1 needs 1 more answer" in status("paxos/duel", 5, 80)
    assert "p1 waits for promises for 1.p1: so far only from a1, and 1 more is needed" in status("paxos/duel", 5, 160)


def test_a_broken_run_has_a_red_headline_and_only_a_sound_one_a_green_one() -> None:
    broken, sound = open_session("three-phase-commit/partition-splits"), open_session("three-phase-commit/commits")
    broken.end()
    sound.end()
    assert headline(broken)[0].startswith("✗ violated: ")
    assert (headline(broken)[1], headline(sound)[1]) == ("violated", "holds")


@pytest.mark.parametrize("name", ONE_OF_EACH_PROTOCOL)
def test_no_goal_is_green_before_anything_has_happened(name: str) -> None:
    assert headline(open_session(name))[1] != "holds"


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "step", "fact"),
    [
        ("two-phase-commit/coordinator-crashes-undecided", 7, "blocked: p1 p2"),
        ("paxos/duel", 5, "p1 needs 1 more answer"),
        ("zab/commit-survives", 45, "n3 needs 1 more answer"),
    ],
)
@on_screen
async def test_a_low_window_has_the_most_important_fact_in_its_bar(name: str, step: int, fact: str) -> None:
    async with running(open_session(name, step=step), (80, 24)) as (app, pilot):
        assert fact not in screen_text(app).splitlines()[0]
        await pilot.resize_terminal(80, 16)
        await settled(app, pilot)
        assert fact in screen_text(app).splitlines()[0]
        await pilot.resize_terminal(80, 24)
        await settled(app, pilot)
        assert fact not in screen_text(app).splitlines()[0]
