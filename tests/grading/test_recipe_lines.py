"""A failing recipe shows the student's lines that made the decisive calls, and says only what they have done."""

import sys
from dataclasses import replace
from pathlib import Path

import click
import pytest

from consensus_lab.cli.fitted_failure import fitted_failure
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.reports import Result
from consensus_lab.presentation.comparison import PathLine
from consensus_lab.zookeeper.teaching.exercises.recipes.own_lines import path_of_game
from tests.grading.failures import Failure, first_failure_of

FAILED = Result("id", "It locks", "1.1", "Lock", "Lock", 5, 0, "", False, "fail", "Harm.")
ROWS = 12
"""About so many rows are left for the picture on a screen of 24."""
SLIPS = {
    "names as text": ("12", "ExclusiveLock", "number(name) < number(self.mine)", "name < self.mine"),
    "waits for nothing": ("12", "ExclusiveLock", "            await gone", "            pass\n        await gone"),
    "blind retry": ("12", "SturdyLock", "except ConnectionLoss:", "except ConnectionLoss:\n                continue"),
    "barrier": ("14", "MeetingPoint", ">= self.clients", "> self.clients"),
    "balancer": ("11", "FairBalancer", "name = min(", "name = max("),
    "lost update": ("11", "FairBalancer", "str(load + 1).encode(), version", "str(load + 1).encode()"),
    "stale read": ("11", "CarefulReader", "again(self.zk.sync,", "again(self.zk.exists,"),
    "count": ("24", "OneWorker", "int(count) + 1", "int(count) + 2"),
}


def failure_of(slip: str, folder: Path) -> Failure:
    number, exercise, right, wrong = SLIPS[slip]
    lesson = find_lesson(number)
    return first_failure_of(lesson, exercise, lesson.read("solution.py").replace(right, wrong, 1), folder)


def lines_of(failure: Failure) -> tuple[PathLine, ...]:
    return failure.picture.sections[0].lines if failure.picture.sections else failure.picture.path.lines


@pytest.mark.parametrize("slip", SLIPS)
def test_a_small_screen_has_the_faulty_line_and_only_the_students_code(slip, tmp_path):
    failure = failure_of(slip, tmp_path)
    result = replace(FAILED, parts=failure.error.failure, picture=failure.picture)
    rows = fitted_failure(result, 80, ROWS)
    assert len(rows) <= ROWS
    faulty_code = SLIPS[slip][-1].splitlines()[-1].strip()
    assert faulty_code in screen_of(failure)

    source = (tmp_path / "exercise.py").read_text("utf-8").splitlines()
    for line in lines_of(failure):
        assert line.code.startswith(source[line.number - 1].partition("#")[0].strip())


def test_a_waiting_client_shows_the_answer_that_it_got_and_where_it_waits(tmp_path):
    *_, asks, waits = lines_of(failure_of("waits for nothing", tmp_path))
    assert asks.outcome == "gets None; condition false"
    assert (waits.function, waits.code, waits.outcome) == ("c1's wait_until_gone()", "await gone", "still waiting here")


def screen_of(failure: Failure) -> str:
    result = replace(FAILED, parts=failure.error.failure, picture=failure.picture)
    return " ".join(click.unstyle(" ".join(fitted_failure(result, 80, ROWS))).split())


def test_a_condition_is_also_shown_for_the_later_client_that_could_have_ended_the_wait(tmp_path):
    screen = screen_of(failure_of("barrier", tmp_path))
    of_the_waiting_client, _, of_the_later_client = screen.partition("in c2's enter()")
    assert "still waiting here" in of_the_waiting_client
    assert "gets ['c2.1', 'c1.1']; condition false, with self.clients = 2" in of_the_later_client


def test_lines_that_overwrite_another_clients_write_never_stand_without_it(tmp_path):
    failure = failure_of("lost update", tmp_path)
    assert "set a load to the value that it already had" in failure.error.failure.headline
    screen = screen_of(failure)
    assert screen.index("another client (c2) writes: /loads/b") < screen.index("none of these writes checks a version")


def test_a_retry_keeps_the_attempt_that_failed(tmp_path):
    outcomes = [line.outcome for line in lines_of(failure_of("blind retry", tmp_path)) if "zk.create" in line.code]
    assert outcomes == ["raises ConnectionLoss", "gets '/lock/c1.1__lock__…001'"]


def test_the_lines_after_a_wrong_write_are_left_out(tmp_path):
    assert lines_of(failure_of("balancer", tmp_path))[-1].code.startswith("await commit_once(")


def test_a_game_that_cannot_be_repeated_or_traced_has_no_lines(tmp_path):
    game = failure_of("names as text", tmp_path).error.case.game
    files = [tmp_path / "exercise.py"]
    assert path_of_game(game, files).lines
    assert not path_of_game(game, [tmp_path / "another.py"]).lines

    sys.settrace(lambda *_: None)
    try:
        assert not path_of_game(game, files).lines
    finally:
        sys.settrace(None)

    game.error = ValueError("another failure")
    assert not path_of_game(game, files).lines
