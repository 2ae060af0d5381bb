"""A turn in a lecture: the class votes, and the teacher plays any move with the two keys of a clicker."""

from pathlib import Path

import pytest

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import in_present_format, load_lecture, read_lecture
from consensus_lab.course.turns.slides import turns_in
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.releases import ARCHIVES, archive_of, current_release
from consensus_lab.tui.board.lecture import Talk
from consensus_lab.tui.board.lecture_turn import turn_sheet
from consensus_lab.tui.opening import open_session
from tests.board.lectures.test_talks import press
from tests.course.steps.own_lesson import invoke
from tests.project.released import story_survey
from tests.tui.board.test_board_screen import SMALL
from tests.tui.screens import on_screen, running

HEAD = f"consensus-lab lecture 5\nrelease: {current_release()}\ntitle: Mine\n"
IN_DOUBT = "turn two-phase-commit/in-doubt\n"
WITH_TURNS = [name for name in lecture_files() if any(part.kind == "turn" for part in load_lecture(name).parts)]


@pytest.mark.long
@on_screen
async def test_the_class_votes_and_a_clicker_plays_the_favorite_and_then_another_move(tmp_path):
    file = tmp_path / "own.lecture"
    file.write_text(f"{HEAD}{IN_DOUBT}card The end", "utf-8")

    async def play_to_the_verdict():
        title = (await press(app, "pagedown")).splitlines()[0]
        while "back to the moves" not in (shown := await press(app, "pagedown")):
            assert shown.startswith(title)
        return shown

    async with running(open_session(), SMALL, view="board") as (app, _):
        app.open(str(file))
        question = await press(app, "pagedown", "2", "2", "3")
        assert "You are p2" in question
        assert "2 █" in question
        assert not set("✓✗▶") & set(question)

        assert "▶ 3" in await press(app, "pagedown")
        assert "▶ 2" in await press(app, "pageup")
        verdict = await play_to_the_verdict()
        assert "2. Abort, and release the lock" in verdict
        assert "This move can do harm." in verdict

        assert "✓" not in await press(app, "pagedown")
        assert "▶ 1" in await press(app, "pageup", "pageup", "pageup")
        assert "1. Commit" in await play_to_the_verdict()
        assert "3. Keep the lock" in await press(app, "3")  # After the vote, a digit plays its move.
        assert "3. Keep the lock" in await press(app, "9", "0")

        answer = await press(app, "right_square_bracket", "pageup")
        assert "The protocol makes move 3." in answer
        assert "✗ 2" in answer
        assert "2 █" in answer
        assert "The end" in await press(app, "pagedown")


def test_each_key_alone_leaves_the_slide_and_both_reach_every_click():
    (turn,) = turns_in(read_lecture(HEAD + IN_DOUBT, Path())).values()
    everything = range(len(turn.clicks))
    reached = {0}
    for _ in everything:
        reached |= {key(click) for click in reached - {None} for key in (turn.next_click, turn.previous_click)}
    assert reached == {*everything, None}
    for key in (turn.next_click, turn.previous_click):
        clicks = set(everything)
        for _ in everything:
            clicks = {key(click) for click in clicks} - {None}
        assert not clicks


@pytest.mark.soak(
    in_ci=["lecture/two-phase-commit-en", "lecture/paxos-1-zh"],
    covering="a commit protocol, a consensus protocol and both languages",
)
@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("name", WITH_TURNS)
def test_every_click_of_the_courses_turns_fits_80x24(name, language):
    with speaking(language):
        talk = Talk(name)
        for place, turn in talk.turns.items():
            talk.votes[place].typed_totals = "12 34 56 78"
            for click in turn.clicks:
                sheet = turn_sheet(turn, click, talk.votes[place], "slide 10/20", SMALL)
                assert len(sheet.lines) == 24, sheet.plain()


def test_the_notes_have_every_verdict_of_a_turn_in_a_file_beside_the_lecture(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    invoke("new", "lesson", "mine")
    Path("01_mine/own.lecture").write_text(f"{HEAD}turn second-request.toml", "utf-8")
    notes = invoke("play", "01_mine/own.lecture", "--notes").output
    assert "## 2. You are s3: You have voted for s1" in notes
    assert "**✓ Send s2 no vote**" in notes
    assert "Move 1: This move can do harm." in notes
    assert "Move 3: This is not the protocol's move. A search found no harm" in notes


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (HEAD.replace("lecture 5", "lecture 3") + IN_DOUBT, "needs the first line 'consensus-lab lecture 5'"),
        (HEAD + "turn", "line 4: this line must read 'turn PROTOCOL/NAME'"),
        (HEAD + "turn two-phase-commit/doubt", "line 4: there is no turn 'two-phase-commit/doubt'"),
        (HEAD + "turn absent.toml", "absent.toml"),
        (HEAD + IN_DOUBT + "- A line", "line 5: this kind of slide has no lines of text"),
    ],
)
def test_a_mistake_is_reported_before_the_lecture_begins(text, message):
    with pytest.raises(BadInput, match=message):
        turns_in(read_lecture(text, Path("own.lecture")))


def test_a_copy_of_a_lecture_in_format_3_keeps_its_one_release(tmp_path):
    file = tmp_path / "old.lecture"
    file.write_text("consensus-lab lecture 3\nrelease: 0.6.0\ntitle: Old\n", "utf-8")
    assert in_present_format(load_lecture(str(file))) == "consensus-lab lecture 5\nrelease: 0.6.0\ntitle: Old\n"


def test_every_released_turn_still_has_its_name_and_its_numbered_moves():
    """A stored lecture plays today's turns, and its notes may speak of a move by its number."""
    today = story_survey.turns()
    assert today["two-phase-commit/in-doubt"] == ["commit", "abort", "*ask"]
    for file in ARCHIVES.glob("*.json.gz"):
        released = archive_of(file.name.removesuffix(".json.gz")).get("turns", {})
        assert {name: today.get(name) for name in released} == released
