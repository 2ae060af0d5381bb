"""What a teacher waits for when she draws a run, hands out a lesson and returns the grades, in CPU time.

A run with `--svg` is compared with the run alone. A package with her own lesson is compared with one of the course
alone, once from a tidy folder and once from a folder full of other files. Writing the upload and the feedback is
compared with grading the same class.

On two shared cores of an AMD EPYC with Python 3.14, `--svg` took 1.2 to 1.6 times as long as the run alone for a usual
story, and 5.9 times as long for the 385 steps of `zab/storm`. `kit package` took 2.7 s for the course, and 1.4 times as
long with her own lesson, whose solution it runs. For a class of 30, the upload and the feedback took 0.04 times as long
as the grading.
"""

import os
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

from consensus_lab.grading.lessons import find_lesson

DRAWN_RUNS = ("three-phase-commit/one-votes-no", "zab/late-joiner", "zab/storm")
STRAY_FILES = 2_000
CLASS_SIZES = (3, 30)
HEADINGS = "Identifier,Full name,Status,Grade,Maximum grade,Last modified (grade),Feedback comments"


def main() -> None:
    with tempfile.TemporaryDirectory() as scratch:
        time_diagrams(Path(scratch))
        time_packages(Path(scratch))
    for size in CLASS_SIZES:
        with tempfile.TemporaryDirectory() as scratch:
            time_class(Path(scratch), size)


def time_diagrams(folder: Path) -> None:
    for run in DRAWN_RUNS:
        alone = seconds(folder, f"run {run} --quiet")
        drawn = seconds(folder, f"run {run} --quiet --svg run.svg")
        print(f"{'--svg for ' + run:<48}{drawn:6.1f} s, {drawn / alone:.2f} times the run alone", flush=True)


def time_packages(folder: Path) -> None:
    course_alone = seconds(folder, "kit package course")
    print(f"{'a package of the course':<48}{course_alone:6.1f} s")
    seconds(folder, "new lesson mine")
    tidy = seconds(folder, "kit package tidy 01_mine")
    print(f"{'with a lesson of your own':<48}{tidy:6.1f} s, {tidy / course_alone:.2f} times the course alone")
    for number in range(STRAY_FILES):
        (folder / "01_mine" / f"draft_{number}.py").write_text(f"class Draft{number}:\n    pass\n", "utf-8")
    untidy = seconds(folder, "kit package untidy 01_mine")
    label = f"with {STRAY_FILES:,} other files in its folder"
    print(f"{label:<48}{untidy:6.1f} s, {untidy / tidy:.2f} times the tidy folder", flush=True)


def time_class(folder: Path, size: int) -> None:
    solution = find_lesson("ping").read("solution.py")
    rows = [HEADINGS]
    with zipfile.ZipFile(folder / "download.zip", "w") as download:
        for number in range(1, size + 1):
            name = f"Student {number}"
            download.writestr(f"{name}_{number}_assignsubmission_file/exercise.py", f"{solution}# {name}\n")
            rows.append(f"Participant {number},{name},Submitted for grading,,100.00,-,")
    (folder / "worksheet.csv").write_text("\n".join(rows), "utf-8")
    command = "sweep submissions download.zip --class worksheet.csv --resume results.jsonl"
    grading = seconds(folder, command)
    returning = seconds(folder, f"{command} --gradebook upload.csv --feedback feedback.zip")
    label = f"the upload and the feedback for {size} students"
    print(f"{label:<48}{returning:6.1f} s, {returning / grading:.2f} times their grading", flush=True)


def seconds(folder: Path, command: str) -> float:
    """Run a command in this folder, and return the CPU time of all its processes."""
    before = os.times()
    words = [sys.executable, "-m", "consensus_lab", *command.split()]
    subprocess.run(words, cwd=folder, check=True, capture_output=True)
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


if __name__ == "__main__":
    main()
