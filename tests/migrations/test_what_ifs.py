"""The notes of an old lecture never tell a teacher to press a key that silently does something else."""

import re

import pytest

from consensus_lab import __version__
from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.lectures.runs import notes, runs_of
from consensus_lab.tui.board import what_if
from consensus_lab.tui.board.lecture import Talk
from consensus_lab.tui.board.model import BoardModel


def lecture_with(keys, release, folder):
    lines = ["consensus-lab lecture 4", f"release: {release}", "title: A", "story two-phase-commit/commits"]
    file = folder / "a.lecture"
    file.write_text("\n".join([*lines, f"what if: Why? | 2 | {keys} | Because."]), "utf-8")
    return str(file)


def note_on_what_if(file):
    lecture = load_lecture(file)
    return list(notes(lecture, runs_of(lecture)))[-1]


@pytest.mark.parametrize("release", ["0.4.0", "0.7.0", "0.10.0"])
def test_the_courses_what_if_about_a_lost_vote_still_loses_a_vote(release, tmp_path):
    file = lecture_with("x 1 end", release, tmp_path)
    digit = re.fullmatch(r"\*\*Why\?\*\* In round 2, press \*\*x (\d) end\*\*\. Because\.", note_on_what_if(file))[1]
    model = BoardModel(Talk(file).sessions[1][0])
    model.show(2)
    assert what_if.MENUS["losses"](model).entries[int(digit) - 1].text.startswith("p1 → coordinator Yes")


@pytest.mark.parametrize(("keys", "release"), [("x 2 end", "0.8.0"), ("x 1 end", "0.11.0")])
def test_a_teachers_own_keys_stay_as_she_wrote_them_and_name_their_release(keys, release, tmp_path):
    note = note_on_what_if(lecture_with(keys, release, tmp_path))
    assert f"press **{keys}** (these keys are for release {release}," in note


@pytest.mark.parametrize("release", ["0.12.0", __version__])
def test_keys_for_todays_menus_are_not_marked(release, tmp_path):
    assert note_on_what_if(lecture_with("x 1", release, tmp_path)) == "**Why?** In round 2, press **x 1**. Because."
