"""No file of answers and no mark of lateness in a download is dropped without a word."""

import csv
from pathlib import Path

import pytest

from tests.course.classroom.test_downloads import GRADEBOOK, PING, WORKSHEET, listed
from tests.course.classroom.test_submissions import hand_in, sweep
from tests.course.sweep.test_class_results import download, elsewhere, zipped  # noqa: F401 - a fixture
from tests.course.work.students import found_in

BLANK = PING.read("exercise.py")
SOLVED = PING.read("solution.py")
CY = "Cy Tarn_7_assignsubmission_file/"


@pytest.mark.parametrize("name", ["cy_final.py", "final/mine.py", "final/exercise.py", "final.zip"])
def test_a_second_upload_is_a_second_version_whatever_its_name(name):
    mine = zipped({"mine.py": SOLVED + "# mine"}) if name.endswith(".zip") else SOLVED + "# mine"
    others = {"copy.py": SOLVED, "handout.py": BLANK, "notes.py": '"""Lesson 00_ping: notes"""'}
    files = {CY + each: text for each, text in ({"exercise.py": SOLVED, name: mine} | others).items()}
    found = found_in(download(files)).rows
    assert [row["text"] for row in found] == [SOLVED, SOLVED + "# mine"]


@pytest.mark.long
def test_neither_of_two_versions_is_uploaded_and_a_file_that_is_left_out_is_named():
    download({CY + "exercise.py": SOLVED, CY + "cy_final.py": SOLVED + "# mine"})
    told = sweep("submissions", "all.zip", "--class", listed(WORKSHEET), "--gradebook", "up.csv", "--workers", 1).output
    assert "cy_final.py" in told
    assert "Cy Tarn" not in Path("up.csv").read_text(encoding="utf-8")
    for name in ("exercise.py", "exercise_2.py", "cy_final.py"):
        hand_in(Path("own", "cy", name), f"{SOLVED}# {name}")
    told = sweep("submissions", "own", "--workers", 1).output
    assert told.count("a copy, not graded") == 2
    assert "cy_final.py" in told


@pytest.mark.long
def test_a_late_submission_is_marked_and_keeps_its_points():
    download({"müllerjosé_LATE_7_9001_exercise.py": BLANK, "李娜_9_9002_exercise.py": BLANK})
    told = sweep("submissions", "all.zip", "--class", listed(GRADEBOOK), "--csv", "out.csv", "--workers", 1).output
    assert [line.split()[0] for line in told.splitlines() if "(late, " in line] == ["müllerjosé"]
    rows = list(csv.DictReader(Path("out.csv").read_text("utf-8-sig").splitlines()))
    assert [(row["late"], row["late_submission_penalty"]) for row in rows[:2]] == [("yes", "0.0"), ("", "0.0")]
    assert list(rows[0])[-1] == "late"
