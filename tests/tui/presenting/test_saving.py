"""An open lecture or story is reloaded when its file is saved, and stays at its place."""

from pathlib import Path
from unittest.mock import patch

import pytest

from consensus_lab.board.lectures.reading import read_lecture
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.saved_files import SaveDetector, stamp_of
from consensus_lab.tui.presenting.saved_talk import matching_places
from tests.tui.presenting.lecture_hall import LECTURE, presenting, remote_for, save
from tests.tui.screens import on_screen

pytestmark = pytest.mark.usefixtures("has_chinese")


def story(title: str) -> str:
    lines = scenario_files()["ping/request-lost"].read_text("utf-8").splitlines()
    return "".join(f"title: {title}\n" if line.startswith("title:") else f"{line}\n" for line in lines)


def test_a_save_counts_only_when_the_editor_has_finished(tmp_path):
    file = save(tmp_path / "file", "old")
    as_read = {file: stamp_of(file)}
    detector = SaveDetector()

    def two_looks():
        return [detector.has_new_save(as_read) for _ in range(2)]

    assert two_looks() == [False, False]
    file.unlink()
    assert two_looks() == [False, False]
    file.touch()
    assert two_looks() == [False, False]
    save(file, "new")
    with patch.object(Path, "open", side_effect=PermissionError(13, "the editor has locked it")):
        assert two_looks() == [False, False]
    assert detector.has_new_save(as_read)
    save(file, "newer")
    assert two_looks() == [False, True]


@pytest.mark.parametrize(
    ("old", "new", "places"),
    [
        ("A B C", "X A B C", [2, 3, 4]),
        ("A B C", "A C", [1, 2, 2]),
        ("A B C", "C A B", [2, 3, 1]),
        ("A Quorum C", "A X Quorums C", [1, 3, 4]),
        ("A B A", "X A B A", [2, 3, 4]),
        ("A B", "", [0, 0]),
    ],
)
def test_a_slide_is_found_again(old, new, places):
    def lecture(headings):
        cards = "".join(f"card {heading}\n" for heading in headings.split())
        return read_lecture(f"consensus-lab lecture 2\ntitle: Mine\n{cards}", Path("own.lecture"))

    assert matching_places(lecture(old), lecture(new)) == [0, *places]


@on_screen
async def test_a_lecture_stays_at_its_round_and_keeps_its_last_good_version(tmp_path):
    file = save(tmp_path / "own.lecture", LECTURE)
    async with presenting(file) as hall:
        remote = remote_for(file, hall.clock)
        await hall.press(*["right"] * 4)
        edited = LECTURE.replace("story ping/answered 0-4", "card New\nstory ping/answered 1-4")
        save(file, edited.replace("the call", "the reply").replace("\n", "\r\n"), "utf-8-sig")
        assert "SECRET about the reply" in await hall.notes(remote)
        assert ("slide 4/6" in hall.shown, hall.app.rounds.at) == (True, 2)

        save(file, edited.replace("note: SECRET about the call", "SECRET about the call"))
        assert "line 11: a line cannot begin with 'SECRET'" in await hall.notes(remote)
        assert "mistake in line 11 · slide 4/6" in hall.shown
        assert "SECRET" not in hall.shown

        assert "mistake in line 11" in await hall.press("right_square_bracket", "2", "2")
        save(file, LECTURE)
        await hall.look()
        assert "mistake" not in hall.shown
        assert (hall.app.talk.place, hall.app.talk.votes[3].counts) == (3, [0, 2])


@on_screen
async def test_a_branch_in_a_lecture_keeps_its_old_story_until_it_is_left(tmp_path):
    own = save(tmp_path / "own.txt", story("Old title"))
    file = save(tmp_path / "own.lecture", LECTURE.replace("card Booking a seat", "story own.txt"))
    async with presenting(file) as hall:
        on_branch = await hall.press("right", "right", "c", "1")
        save(own, story("New title"))
        assert "The saved version appears when you return" in await hall.notes(remote_for(file, hall.clock))
        assert hall.shown == on_branch
        await hall.press("escape")
        await hall.look()
        assert (hall.shown.startswith("New title"), hall.app.rounds.at) == (True, 1)
        assert hall.app.earlier_sessions, "the unsaved branch can still be reached"

        save(file, LECTURE.replace("card Booking a seat", "story later.txt"))
        await hall.look()
        assert "mistake in line 5" in hall.shown
        save(tmp_path / "later.txt", story("Written later"))
        await hall.look()
        assert hall.shown.startswith("Written later")


@on_screen
async def test_a_story_is_reloaded_in_the_same_way(tmp_path):
    file = save(tmp_path / "own.txt", story("Old title"))
    async with presenting(file) as hall:
        await hall.press("end", "1")  # This stops at the question, and votes.
        at = hall.app.rounds.at
        save(file, story("New title"))
        await hall.look()
        assert (hall.shown.startswith("New title"), hall.app.rounds.at) == (True, at)
        assert hall.app.rounds.asking[1].counts[0] == 1

        await hall.press("escape")
        last_line = story("").count("\n") + 1
        for mistake in ("SECRET", "deliver caller -> server SECRET"):
            save(file, story("Broken") + mistake)
            await hall.look()
            assert hall.shown.startswith("New title")
            assert f"own.txt has a mistake in line {last_line}," in hall.shown
            assert "SECRET" not in hall.shown

        on_branch = await hall.press("c", "1")
        save(file, story("Third title"))
        await hall.look()
        assert hall.shown == on_branch
        await hall.press("escape")
        await hall.look()
        assert (hall.shown.startswith("Third title"), hall.app.rounds.at) == (True, at)
