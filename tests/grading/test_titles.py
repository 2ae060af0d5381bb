"""An exercise's title is in exercise.py, and every table of points takes it from there."""

import pytest

from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import find_lesson, lesson_in
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import translated
from tests.shipped_lessons import copy_lesson

PING = find_lesson("ping")


def test_a_reworded_title_replaces_the_docstring_of_its_tests(tmp_path):
    folder = copy_lesson(PING, tmp_path / "30_mine")
    reworded = PING.read("exercise.py").replace("sk the server for a seat. One line is enough.", "sk for a seat.")
    (folder / "exercise.py").write_text(reworded, encoding="utf-8")
    report = grade_text(lesson_in(folder), "", collects_only=True)
    titles = [results[0].title for results in report.exercises.values()]
    assert titles[:2] == ["Ask for a seat.", "The timer fires, and no answer has arrived."]


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_tests_may_shorten_a_title(language):
    with speaking(language):
        short = translated("A request arrives. It may be a repeated one.")
        assert find_lesson("ping").heading_of_tests("BookingServer", short) == short


def test_tests_of_no_exercise_keep_their_own_heading():
    assert PING.heading_of_tests("MyOwnIdea", "Does it scale?") == "Does it scale?"
