"""However low the window is, a failure keeps the lines of the student's code."""

import re
from dataclasses import replace

import click
import pytest

from consensus_lab.cli import with_plainer_signs
from consensus_lab.cli.fitted_failure import fitted_failure, whole_failure
from consensus_lab.grading.failure import Failure
from consensus_lab.grading.reports import Result
from consensus_lab.presentation.comparison import Action, CodePath, Comparison, Item, Panel, PathLine, Row, Section
from consensus_lab.presentation.picture import Chip

WIDTH = 80
VALUES = "self.votes = {s2, s3}, self.others = {s2, s3, s4}, self.verdict = None"
LINES = tuple(PathLine("count()", 90 + index, f"if check_{index}():", "condition true", VALUES) for index in range(6))
PANEL = Panel((Row("votes", (Chip("s2"),)),), (Action("sends", "Yes(T1)", "s1", "I am ready", is_marked=True),))
OF_A_LESSON = Comparison("s2", PANEL, PANEL, PANEL, path=CodePath("The lines that ran", LINES))
GUESS = Section("Most likely at fault", (Item("s1 decides too early."), Item("s1 receives Yes", "6.")))
RUN = Section("The run", tuple(Item(f"s{number} does something", f"{number}.") for number in range(1, 20)))
OF_A_PROJECT = Comparison.of_project([GUESS, Section("The lines that ran", lines=LINES), RUN])


def failed_with(picture):
    failure = Failure("It has committed too early.", case="count fails when s2 sends Yes.")
    return Result("id", "name", "1.1", "Voter", "title", 1, 0, "", False, "fail", "", picture=picture, parts=failure)


def text_of(rows):
    return click.unstyle("\n".join(rows))


@pytest.mark.parametrize("picture", [OF_A_LESSON, OF_A_PROJECT], ids=["a lesson", "a project"])
def test_every_line_that_ran_stays_with_its_number(picture):
    for height in range(45):
        rows = fitted_failure(failed_with(picture), WIDTH, height)
        assert all(f"{line.number}  {line.code}" in text_of(rows) for line in LINES), height
        headings = 3 if picture.sections else 2  # their own, their function's name, and that of a project's guess
        assert len(rows) <= max(height, len(LINES) + headings), height


@pytest.mark.parametrize("picture", [OF_A_LESSON, OF_A_PROJECT], ids=["a lesson", "a project"])
def test_a_high_window_gets_all_that_grade_shows(picture):
    result = failed_with(picture)
    assert fitted_failure(result, WIDTH, 60) == whole_failure(result, WIDTH)
    assert fitted_failure(result, WIDTH, 12) != whole_failure(result, WIDTH)


def test_a_projects_lines_stay_marked_as_a_guess_at_the_cost_of_their_values():
    text = text_of(fitted_failure(failed_with(OF_A_PROJECT), WIDTH, 12))
    assert ("Most likely at fault" in text, "condition true" in text) == (True, True)
    assert text.count("self.votes") == 1  # No more than that fits.


def test_beside_the_lines_that_ran_no_sentence_is_cut_in_the_middle():
    result = failed_with(OF_A_LESSON)
    result = replace(result, parts=result.parts._replace(case="It fails " + "and fails " * 20 + "at last."))
    for height in range(30):
        text = text_of(fitted_failure(result, WIDTH, height))
        assert ("It fails" in text) == ("last." in text), height


def test_a_run_that_is_cut_off_says_so():
    rows = fitted_failure(failed_with(Comparison.of_project([RUN])), WIDTH, 10)
    assert ("s1 does something" in text_of(rows), "shows the rest" in rows[-1], len(rows)) == (True, True, 10)


@pytest.mark.parametrize("code_page", ["cp1252", "cp936", "cp437", "ascii"])
def test_a_picture_has_no_sign_that_a_code_page_would_turn_into_a_question_mark(code_page):
    text = text_of(whole_failure(failed_with(OF_A_LESSON), WIDTH))
    assert {"▶", "╌", "“"} <= set(text)
    assert "?" not in with_plainer_signs(text, code_page)


def test_the_lines_keep_the_order_in_which_they_ran():
    places = [("work()", 9), ("wait()", 4), ("wait()", 6), ("wait()", 3), ("wait()", 5), ("work()", 10)]
    lines = [PathLine(function, number, f"turn_{turn}", rank=turn) for turn, (function, number) in enumerate(places)]
    result = failed_with(OF_A_LESSON._replace(path=CodePath("The lines that ran", tuple(lines))))
    for height in range(20):
        turns = re.findall(r"turn_\d", text_of(fitted_failure(result, WIDTH, height)))
        assert len(turns) >= 4, height
        assert turns == sorted(turns), height


def test_the_lines_of_a_guess_never_stand_without_its_caveat():
    lines = tuple(line._replace(function=f"helper_{rank}()", rank=rank) for rank, line in enumerate(LINES))
    result = failed_with(Comparison.of_project([GUESS, Section("The lines that ran", lines=lines), RUN]))
    for height in range(30):
        rows = fitted_failure(result, WIDTH, height)
        assert GUESS.heading in text_of(rows), height
        assert lines[0].code in text_of(rows), height
        assert len(rows) <= max(height, 6), height
        assert height < 11 or "s1 decides too early." in text_of(rows), height
