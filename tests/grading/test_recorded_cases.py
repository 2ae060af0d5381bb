"""A recording saves the time for drawing cases, and never changes which cases are played or what is reported.

After a change to a requirement of the `LESSONS`, write the recordings anew by running this file with --record.
"""

import ast
import random
from collections.abc import Callable, Iterator
from pathlib import Path
from types import FunctionType
from typing import Any

import hypothesis
import pytest

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.judged import tally
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.promises import HYPOTHESIS, judge, pools, recorded_cases
from consensus_lab.grading.promises.judge import CASES, Trial, keeps
from consensus_lab.grading.promises.recorded_cases import ABANDONED, END, file_of, heading
from consensus_lab.grading.promises.single_node import pick
from consensus_lab.grading.promises.trial import indices
from consensus_lab.user_code.user_modules import load_module

LESSONS = ("01", "02", "03", "04", "05", "06", "17")
"""The lessons whose requirements draw from no pool, so that all their cases can be recorded."""


def recording_of(kind: type, promise: FunctionType, *, cases: int = CASES, seed: int = 1, **options: Any) -> str:
    """Let hypothesis draw the cases of a requirement that `kind` fulfills, and return the text of their recording."""
    lines: list[list[str]] = []

    def watched(trial: Trial) -> None:
        draws: list[str] = []
        lines.append(draws)

        def draw_index(count: int) -> int:
            draws.append(f"{ABANDONED}/{count}")  # This entry stays if hypothesis raises an error instead of drawing.
            index = trial._draw(indices(count))
            draws[-1] = f"{index}/{count}"
            return index

        trial.draw_index = draw_index
        promise(trial)
        assert not trial.drawn, "values from pools cannot be recorded"

    keeps(kind, watched, cases=cases, seed=seed, **options)
    return "\n".join([heading(seed, cases), *(" ".join(draws) for draws in lines), END]) + "\n"


def calls_of_keeps(lesson: Lesson) -> Iterator[ast.Call]:
    for node in ast.walk(lesson.parsed("test_exercise.py")):
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "keeps":
            yield node


@pytest.mark.soak(in_ci=["01"], covering="the first lesson on the path")
@pytest.mark.parametrize("lesson", [find_lesson(name) for name in LESSONS], ids=LESSONS)
def test_the_recordings_have_what_hypothesis_draws_for_the_solution(lesson: Lesson, golden):
    assert hypothesis.__version__ == HYPOTHESIS, "the heading of a recording names the pinned version"
    files = set()

    def compare(kind: type, promise: FunctionType, **options: Any) -> None:
        golden(file_of(promise), recording_of(kind, promise, **options))
        files.add(file_of(promise))

    names = vars(load_module(lesson.folder / "test_exercise.py"))
    names = names | {"keeps": compare, "exercise": load_module(lesson.folder / SOLUTIONS)}
    for call in calls_of_keeps(lesson):
        eval(ast.unparse(call), names)
    (folder,) = {file.parent for file in files}
    assert set(folder.iterdir()) == files


# -- a search with a recording is the search without it ----------------------------------------------------------------


class Rule:
    """Decides how a case goes on. Each subclass departs from the recorded search at the first pick of `UNUSUAL`."""

    UNUSUAL = 3

    def at_unusual_pick(self, trial: Trial) -> None:
        pick(trial, range(4))


class PicksFromMore(Rule):
    def at_unusual_pick(self, trial: Trial) -> None:
        pick(trial, range(5))


class PicksNothing(Rule):
    def at_unusual_pick(self, trial: Trial) -> None:
        pass


class PicksAgain(Rule):
    def at_unusual_pick(self, trial: Trial) -> None:
        pick(trial, range(4))
        pick(trial, range(4))


class DrawsFromPool(Rule):
    def at_unusual_pick(self, trial: Trial) -> None:
        trial.draw(pools.flags)


class Fails(Rule):
    def at_unusual_pick(self, trial: Trial) -> None:
        trial.fail("it failed after {count} picks.", count=len(trial.picked))


class FailsInAScript(Rule):
    def at_unusual_pick(self, trial: Trial) -> None:
        raise Refuted(f"A script failed after {len(trial.picked)} picks.")


class IsNotWritten(Rule):
    def at_unusual_pick(self, trial: Trial) -> None:
        raise NotImplementedError


FINISHED: list[tuple[object, ...]] = []
"""The cases that `requirement` has played to their end."""


def requirement(trial: Trial) -> None:
    """Its cases can be much longer than the simplest one, so hypothesis abandons some of them."""
    last_pick = None
    for _ in range(pick(trial, (1, 2, 3))):
        last_pick = pick(trial, range(6))
        while pick(trial, range(12)):
            pass
    if last_pick == Rule.UNUSUAL:
        trial.kind().at_unusual_pick(trial)
    FINISHED.append((*trial.picked, *trial.drawn, random.random()))


FEW = 40


def search(kind: type, **options: Any) -> tuple[list[tuple[object, ...]], int, str]:
    """Return the cases that were finished, the number of cases that were counted, and the failure's message."""
    FINISHED.clear()
    tally.clear()
    message = ""
    try:
        keeps(kind, requirement, **{"rule": "at_unusual_pick", "cases": FEW} | options)
    except Refuted as failure:
        message = str(failure)
    cases = list(FINISHED)
    if message:  # While a failure is shrunk, nothing seeds `random`.
        cases = [case[:-1] for case in cases]
    return cases, tally["cases"], message


@pytest.fixture(scope="module")
def recording() -> str:
    return recording_of(Rule, requirement, cases=FEW)


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[str], object]:
    """A function that makes a text the recording of `requirement`."""
    file = tmp_path / "recording.txt"
    monkeypatch.setattr(recorded_cases, "file_of", lambda _: file)
    return lambda text: file.write_text(text, encoding="utf-8")


def test_an_answer_that_follows_the_recording_needs_no_hypothesis(recording: str, install, monkeypatch):
    drawn = search(Rule)
    install(recording)
    monkeypatch.delattr(judge, "_draw_cases")
    assert f"{ABANDONED}/" in recording
    assert search(Rule) == drawn


@pytest.mark.parametrize("kind", Rule.__subclasses__())
def test_an_answer_that_departs_from_the_recording_gets_the_same_cases_and_message(kind: type, recording: str, install):
    drawn = search(kind)
    assert drawn != search(Rule)
    install(recording)
    assert search(kind) == drawn


@pytest.mark.parametrize("options", [{"seed": 2}, {"cases": FEW + 10}], ids=str)
def test_a_recording_is_not_used_with_other_settings(options: dict[str, int], recording: str, install):
    drawn = search(Rule, **options)
    install(recording)
    assert search(Rule, **options) == drawn


def test_a_recording_that_was_cut_off_is_not_used(recording: str, install):
    drawn = search(Rule)
    install("\n".join(recording.splitlines()[:10]))
    assert search(Rule) == drawn
