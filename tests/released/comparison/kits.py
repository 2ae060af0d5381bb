"""The other direction: today's files in a release. A kit keeps its own copy of the package when students upgrade."""

import json
import subprocess
import sys
import zipfile
from pathlib import Path

from consensus_lab.grading.lessons import Lesson
from tests.released.comparison.handouts import lesson_names
from tests.released.comparison.release import Release
from tests.released.comparison.runs import Meanings
from tests.released.comparison.versions import Version

FIRST_PROJECT = "20"
"""A project's answer is the student's own design, so only its starting file is tried, by `compare_starting_files`."""


def kit_names(release: str) -> list[str]:
    """The lessons of a release whose kits may still be in use, which is any since 0.5.0."""
    if release == "0.4.0":
        return []
    return [lesson for lesson in lesson_names(release) if lesson < FIRST_PROJECT]


def compare_kit(old: Release, today: Version, lesson: str, folder: Path) -> Meanings:
    """A teacher has built a kit for Gradescope with the release. A student hands in today's solution."""
    assert old.running.quick_command(folder, "kit", "gradescope", lesson, "kit.zip")[0] == 0
    with zipfile.ZipFile(folder / "kit.zip") as kit:
        kit.extractall(folder / "source")
    (folder / "submission").mkdir()
    (folder / "submission" / "exercise.py").write_bytes((today.root / "lessons" / lesson / "solution.py").read_bytes())
    environment = old.running.environment | {"AUTOGRADER": str(folder), "PYTHON": sys.executable}
    subprocess.run(["bash", "source/run_autograder"], cwd=folder, env=environment, capture_output=True, check=True)
    results = json.loads((folder / "results" / "results.json").read_bytes())
    assert results["tests"], results["output"]
    verdicts = {test["number"]: test.get("status") for test in results["tests"]}
    return dict.fromkeys(verdicts, "passed"), verdicts


def compare_starting_files(old: Release, today: Version, case: str, folder: Path) -> Meanings:
    """A student has begun each lesson today. The release must be able to import the file, or it can't grade it."""
    errors = {}
    for lesson in lesson_names(old.name):
        starting_file = Lesson(today.root / "lessons" / lesson).template
        errors[lesson] = old.running.call(folder, "product.error_on_import", str(starting_file))
    assert errors
    return dict.fromkeys(errors, ""), errors
