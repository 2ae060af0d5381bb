"""Grades one exercise in a warm process that does not fork, and prints its status and the seconds, as JSON.

`verdicts.py` runs this script with FOLDER and EXERCISE, for this version and for an earlier one.
"""

import json
import resource
import sys
import time

import psutil

from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.grade import grade
from consensus_lab.grading.runner import warm_process


def wait_until_warm(process: psutil.Process) -> float:
    """Wait until the process has stopped working because it waits for a request, and return its processor time."""
    previous = None
    while True:
        time.sleep(0.05)
        used = sum(process.cpu_times()[:2])
        if used == previous and process.status() == psutil.STATUS_SLEEPING:
            return used
        previous = used


def processor_time() -> float:
    """The time of this process and of its children that have ended."""
    return time.process_time() + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def main(folder: str, exercise: str) -> None:
    warm_process.can_fork = lambda: False
    book = open_workbook(folder)
    with warm_process.warm_start(book.lesson.folder / "test_exercise.py", 1) as start:
        (spare,) = psutil.Process().children()
        used_before = wait_until_warm(spare) + processor_time()
        began = time.perf_counter()
        report = grade(book, only=exercise, start=start)
        print(json.dumps([report.status, time.perf_counter() - began, processor_time() - used_before]))


if __name__ == "__main__":
    main(*sys.argv[1:])
