"""Runs the requests of a lesson's page in the browser. Each names a function, which is called on the student's files.

For speed, the page stores a snapshot of Python's memory after `prepare`, for later visits. It takes another one after
`collect_tests`, and restores that before each run of the grader.
"""

import gc
import json
import os
import random
import shutil
import tempfile
from collections import Counter
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

from consensus_lab.course.work.packs import MODULE
from consensus_lab.grading.grade import GraderFailed
from consensus_lab.grading.judged import survived
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.runner.ready_session import get_ready
from consensus_lab.grading.runner.warm_process import warm_up
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import RuleFailed
from consensus_lab.user_code.breakpoints import breakpoints
from consensus_lab.user_code.time_limit import rule_limit

HOME = Path("/home/pyodide")
LATE_IMPORTS = (
    f"{__package__}.verdicts",
    f"{__package__}.folders",
    f"{__package__}.step_replay",
    "consensus_lab.site.browser.lesson_boards",
)
"""Modules that only a page's requests import. `prepare` imports them, so that the snapshot has them."""
_lesson = cache(find_lesson)


def prepare(name: str) -> None:
    """Import all that grading this lesson needs."""
    warm_up(_lesson(name).folder / "test_exercise.py")
    for module in LATE_IMPORTS:
        with suppress(ImportError):  # This only saves time, so a missing module does not matter.
            import_module(module)
    survived(Counter())  # This imports the code with which the subjects word their counts.
    # Later garbage collections need not visit the objects that exist so far.
    gc.collect()
    gc.freeze()


def collect_tests(name: str) -> None:
    """Get pytest ready to run this lesson's tests. That needs files, which the stored snapshot cannot hold."""
    get_ready(_lesson(name).folder / "test_exercise.py", Path(tempfile.mkdtemp(prefix="consensus-lab-")))
    gc.freeze()


def answer(lesson: str, question: str) -> str:
    """Run a request of the page, such as ``{"call": "MODULE:function", "files": {...}, ...}``, and return the reply.

    The function gets a `Workbook`, which is the student's folder with these files, and the request's other entries as
    keyword arguments. The reply is its result as JSON, or ``{"wrong": sentence}`` if it raises an exception.
    """
    arguments: dict[str, Any] = json.loads(question)  # `question` is the request, as JSON.
    module_name, _, function_name = arguments.pop("call").partition(":")
    random.seed()  # Otherwise each run would start with the random state of the snapshot.
    try:
        workbook = _workbook(_lesson(lesson), arguments.pop("files", {}))
        with rule_limit(), breakpoints():  # Limit the time of each rule, and ignore calls of `breakpoint()`.
            function = getattr(import_module(module_name), function_name)
            return json.dumps(function(workbook, **arguments))
    except (BadInput, GraderFailed, RuleFailed) as error:
        return json.dumps({"wrong": translated(str(error))})
    except (Exception, SystemExit, TimeLimit) as error:
        description = f"{type(error).__name__}: {error}"
        return json.dumps({"wrong": tr("The simulator could not do this ({error}).", error=description)})


def _workbook(lesson: Lesson, files: dict[str, str]) -> Workbook:
    """Start the lesson in a new folder, go there, and write the student's files into it."""
    folder = HOME / lesson.name
    os.chdir(folder.parent)  # The previous request has left us inside the folder that is deleted next.
    shutil.rmtree(folder, ignore_errors=True)
    start(lesson, folder)  # This copies the lesson's files there.
    os.chdir(folder)
    for name, text in files.items():
        if not MODULE.fullmatch(name):  # a plain name such as log.py, without a folder
            raise BadInput(tr("{name} is not the name of a Python file.", name=name))
        Path(name).write_text(text, encoding="utf-8", errors="replace")
    return Workbook(lesson, Path("exercise.py"))
