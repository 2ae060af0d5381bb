"""How long a student waits for the first failed stage of a wrong answer, in wall-clock time.

``python -m tests.tools.bench.projects wait [PROJECT [EVERY [compare]]]`` runs ``consensus-lab grade`` on every EVERY-th
known bug, and stops it at the first line that says "failed". The figure means something only on idle cores. With
``compare``, each bug is also graded to its end on one core and on all, and the two reports must agree.
"""

import json
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from consensus_lab.check.engine.select_engine import available_cores
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import hand_in, known_bugs

# Many known bugs are built on the library's own rules, which strict grading would refuse before it plays any run.
GRADE = [sys.executable, "-m", "consensus_lab", "--lang", "en", "grade", "--lenient"]


def seconds_until_failure(exercise: Path) -> float | None:
    """Grade a file until a stage has failed. Return None if none does."""
    began = time.monotonic()
    command = [*GRADE, str(exercise)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, encoding="utf-8") as grader:
        assert grader.stdout is not None
        for line in grader.stdout:
            if line.lstrip().startswith(("✗ failed", "· still open")):
                seconds = time.monotonic() - began
                grader.send_signal(signal.SIGINT)  # so that it ends its own processes
                grader.stdout.read()
                return seconds
    return None


def verdicts(exercise: Path, workers: int) -> list[tuple[str, str, float, str]]:
    """Grade a file to its end, and return the number, status, points and message of each test."""
    command = [*GRADE, str(exercise), "--json", "-", "--workers", str(workers)]
    report = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)
    return [(test["number"], test["status"], test["earned"], test["message"]) for test in report["tests"]]


def main(name: str = "21_log", every: str = "1", compare: str = "") -> None:
    project = find_lesson(name)
    bugs = [bug for bug in known_bugs(project) if not bug.unseen][:: int(every)]
    waits = []
    for bug in bugs:
        with tempfile.TemporaryDirectory() as folder:
            exercise = hand_in(project, bug, Path(folder, project.name)).exercise
            seconds = seconds_until_failure(exercise)
            is_different = compare and verdicts(exercise, 1) != verdicts(exercise, available_cores())
        result = "MISSED" if seconds is None else f"{seconds:4.1f} s"
        print(f"{bug.name:36} {result}{'  DIFFERS ON ONE CORE' if is_different else ''}", flush=True)
        if seconds is not None:
            waits.append(seconds)
    if waits:
        print(f"median {statistics.median(waits):.1f} s, at most {max(waits):.1f} s, on {available_cores()} cores")
