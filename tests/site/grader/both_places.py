"""Grades the same files in a browser and as the command line does, and lists what differs."""

import ast
import inspect
import re
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import chdir
from dataclasses import replace
from itertools import zip_longest
from pathlib import Path

from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.authoring.wrong_answers import WRONG_PREDICTIONS, WRONG_SCHEDULES, WrongAnswer, wrong_answers
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.projects import bank
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.grading.workbook import Workbook

Case = tuple[dict[str, str], dict[str, str]]
"""The files, and what they answer to each exercise that they concern."""


def files_of(project: Lesson, answer: bank.Answer) -> dict[str, str]:
    with tempfile.TemporaryDirectory() as folder:
        bank.hand_in(project, answer, Path(folder))
        return {file.name: file.read_text(encoding="utf-8") for file in Path(folder).iterdir()}


def solved(lesson: Lesson) -> list[dict[str, str]]:
    if lesson.is_project:
        return [files_of(lesson, answer) for answer in bank.solutions(lesson)]
    return [{"exercise.py": lesson.read("solution.py")}]


def self_contained(lesson: Lesson, answer: WrongAnswer) -> WrongAnswer:
    """A careless answer inherits from a class for authors, which the browser lacks. This copies its method instead."""
    careless = {each.__name__: each for each in (*WRONG_PREDICTIONS, *WRONG_SCHEDULES)}.get(answer.what)
    if careless is None:
        return answer
    [careless_class] = ast.parse(inspect.getsource(careless)).body
    [method] = careless_class.body
    [needed_import] = ast.parse("from dataclasses import replace").body  # `StopsBeforeTheEnd` calls it.
    method.body.insert(0, needed_import)
    solutions = {node.name: node for node in lesson.parsed("solution.py").body if isinstance(node, ast.ClassDef)}
    copied_class = ast.ClassDef(answer.exercise, solutions[answer.exercise].bases, [], [method], [])
    return replace(answer, answer=copied_class)


def wrong(lesson: Lesson, only: str) -> Iterator[Case]:
    """As in `lesson check`, one file has a wrong answer to each exercise that has any left."""
    if lesson.is_project:
        bugs = (bug for bug in bank.known_bugs(lesson) if bug.stage and only in ("", bug.stage))
        yield from ((files_of(lesson, bug), {bug.stage: bug.name}) for bug in bugs)
        return
    answers = [self_contained(lesson, answer) for answer in wrong_answers(lesson) if only in ("", answer.exercise)]
    for row in zip_longest(*([a for a in answers if a.exercise == each.name] for each in lesson.exercises)):
        given = list(filter(None, row))
        yield {"exercise.py": with_answers(lesson, given)}, {answer.exercise: answer.what for answer in given}


def steady(message: str) -> str:
    """Its first sentence. At which of its lines an endless loop is stopped is chance, also on the command line."""
    sentence = message.partition("\n")[0]
    return re.sub(r"line \d+", "line N", sentence) if "a loop that never ends?" in sentence else sentence


def on_command_line(lesson: Lesson, files: dict[str, str], **options) -> dict[str, tuple]:
    """Grade in the present folder."""
    for name, text in files.items():
        Path(name).write_text(text, encoding="utf-8")
    results = grade(Workbook(lesson, Path("exercise.py")), **options).strict().results
    return {r.id: (r.status, r.earned, steady(r.failure.headline.replace(f"{Path.cwd()}/", ""))) for r in results}


def marks_in(verdict) -> dict[str, tuple]:
    return {test["id"]: (test["status"], float(test["earned"]), steady(test["sentence"])) for test in verdict["tests"]}


def compare(tab, lesson: Lesson, *, only: str = "", part: slice = slice(None)) -> tuple[Counter, list[str]]:
    """The solutions, and this part of the wrong files, each in the exercises that it concerns, up to its first failure.

    Returns counts and differences. The command line is spared the tests with real servers. For `only` one stage of a
    project, its first solution is enough.
    """
    counts, differences = Counter(), []
    tests = lesson.folder / "test_exercise.py"
    with tempfile.TemporaryDirectory() as folder, chdir(folder), warm_start(tests, 1) as start:

        def both(files, what, **options):
            verdict = tab.at(lesson.name).grade(files, **options)
            there = marks_in(verdict)
            here = on_command_line(lesson, files, start=start, **{"selected": list(there)} | options)
            assert here.keys() == there.keys()
            counts.update(status for status, _, _ in here.values())
            for test in verdict["tests"]:
                if (ours := here[test["id"]]) != (theirs := there[test["id"]]):
                    counts["other marks" if ours[:2] != theirs[:2] else "other sentences"] += 1
                    name = f"{test['id']}, {what.get(test['exercise'], 'solved')}"
                    differences.append(f"{name}\n  command line: {ours}\n  browser:      {theirs}")
            return verdict

        for files in solved(lesson)[: 1 if only else None]:
            verdict = both(files, {}, only=only)
            counts["solutions"] += 1
            counts["points left out"] = sum(left_out for _, left_out in verdict["offered"].values())
        for files, what in list(wrong(lesson, only))[part]:
            concerned = {test["id"]: test["exercise"] for test in verdict["tests"] if test["exercise"] in what}
            if concerned:
                both(files, what, selected=list(concerned), briefly=True, explain=False)
                counts["wrong answers"] += len(set(concerned.values()))
    return counts, differences
