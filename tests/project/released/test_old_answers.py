"""The answers that students have written with any release load, and keep their points.

A release's templates and solutions stand for those answers. They are read from git history.
"""

import ast
import json
import re
import shutil
from pathlib import Path

import pytest

from consensus_lab.user_code.user_modules import load_module
from tests.cli.test_commands import invoke
from tests.conftest import missing
from tests.project.released.history import COMMITS, LAST_RELEASE, files_of, releases_since, source_of

pytestmark = pytest.mark.long

SOLUTION_FILE = re.compile(r"lessons/(\w+/solution\w*)\.py")
USES = re.compile(r"^USES = (.*)", re.MULTILINE)
"""In the tests of a project: the lessons on whose answers it builds."""
MADE_OF_THE_LIBRARY = {"21_log/solution_raft"}
"""These only put the library's rules together, which earns points only with --lenient."""
WRONG_EXERCISES = {
    "0.4.0:14_queues_and_barriers/solution": {"FairQueue"},
    "0.5.0:07_znodes/solution": {"Increment"},
    "0.7.0:07_znodes/solution": {"Increment"},
    "0.8.0:07_znodes/solution": {"Increment"},
    "0.5.0:11_services/solution": {"LastingInstance"},
    "0.8.0:11_services/solution": {"LastingInstance"},
    "0.5.0:12_locks/solution": {"ExclusiveLock", "SturdyLock"},
    "0.6.0:12_locks/solution": {"ExclusiveLock", "SturdyLock"},
    "0.8.0:12_locks/solution": {"ExclusiveLock", "SturdyLock"},
}
"""These solutions had faults that the tests of their releases did not notice. For example, the queue could pass over a
more urgent element. The upgrade notes of 0.14.0 name the others."""
IN_CI = ["0.4.0:14_queues_and_barriers/solution", f"{LAST_RELEASE}:03_paxos/solution"]


def lessons_of(release: str) -> Path:
    try:
        return Path(source_of(COMMITS[release]).name, "lessons")
    except (LookupError, FileNotFoundError) as error:
        missing(f"needs git and the repository's history: {error}")


def released_solutions() -> list[str]:
    """Each is written ``RELEASE:LESSON/FILE``. Of several releases with the same text, only the last one is named."""
    by_hash = {}
    for release in releases_since("0.4.0"):
        try:
            files = files_of(COMMITS[release])
        except LookupError, FileNotFoundError:
            return IN_CI  # They say what is missing.
        for found in filter(None, map(SOLUTION_FILE.fullmatch, files)):
            by_hash[files[found[0]]] = f"{release}:{found[1]}"
    return list(by_hash.values())


@pytest.mark.parametrize("release", COMMITS)
def test_every_template_and_solution_of_a_release_loads(release: str):
    lessons = lessons_of(release)
    files = sorted([*lessons.glob("*/exercise.py"), *lessons.glob("*/solution*.py")])
    assert files
    for file in files:
        classes = [node.name for node in ast.parse(file.read_bytes()).body if isinstance(node, ast.ClassDef)]
        assert set(classes) <= set(vars(load_module(file))), file


def write_answers(lessons: Path, solution: str) -> None:
    """Fill the working folder like a student who has answered as this solution does, and as those that it builds on."""
    lesson = solution.partition("/")[0]
    answers = {lesson: lessons / f"{solution}.py"}
    uses = USES.search((lessons / lesson / "test_exercise.py").read_text("utf-8"))
    for other in ast.literal_eval(uses[1]) if uses else ():
        answers[other] = lessons / other / "solution.py"
    for name, file in answers.items():
        Path(name).mkdir()
        shutil.copy(file, Path(name, "exercise.py"))
        shutil.copy(lessons / name / "test_exercise.py", name)


@pytest.mark.soak(in_ci=IN_CI, covering="the one that fails a stricter test, and one of the latest release")
@pytest.mark.parametrize("case", released_solutions())
def test_an_old_solution_passes_all_the_exercises_that_it_had(
    case: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    release, solution = case.split(":")
    monkeypatch.chdir(tmp_path)
    write_answers(lessons_of(release), solution)
    folder = tmp_path / solution.partition("/")[0]
    old_tests = (folder / "test_exercise.py").read_text("utf-8")
    exercises = set(re.findall(r"^class Test(\w+)", old_tests, re.MULTILINE))
    assert exercises

    options = ["--lenient"] if solution in MADE_OF_THE_LIBRARY else []
    graded = invoke("grade", str(folder), *options, "--json", "report.json")
    report = json.loads(Path("report.json").read_bytes())
    assert exercises <= {test["exercise"] for test in report["tests"]}
    # An extra stage of a project is optional, and a solution may leave it out.
    required = [test for test in report["tests"] if test["exercise"] in exercises and not test["extra"]]
    with_losses = {test["exercise"] for test in required if test["earned"] < test["points"]}
    assert with_losses == WRONG_EXERCISES.get(case, set()), graded.output
    assert report["suspicious"] == []
