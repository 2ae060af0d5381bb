"""The functions that player/worker.js calls. Each web worker's Python serves either a page's figures or one lesson."""

import json
import sys
import time
from collections.abc import Callable
from functools import partial
from importlib import import_module, invalidate_caches
from pathlib import Path

from consensus_lab.language.sentences import speak, translated
from consensus_lab.user_code.time_limit import (
    WebWorker,
    enter_browser,
    in_browser,
    processor_time,
    rule_limit,
    sleep_in_browser,
)

FIGURES = "consensus_lab.site.browser.questions"
LESSONS = "consensus_lab.site.browser.grading.calls"
"""The modules that answer the page. They are imported by name, because each Python needs only one of them."""
SENTENCES = "sentences.json"
"""The translations, which the page unpacks beside this file if its language is not English."""


def prepare(language: str, lesson: str) -> None:
    """Do all the slow work that is the same at each start. The worker then takes a snapshot of Python's memory."""
    invalidate_caches()
    _replace_clocks()  # This comes before the imports, because a library may keep a reference to a clock.
    sentences = Path(__file__).with_name(SENTENCES)
    if sentences.is_file():
        speak(read_sentences(sentences.read_bytes()), language)
        translated("?")  # The first translation compiles the patterns of all sentences.
    if lesson:
        import_module(LESSONS).prepare(lesson)
    else:
        import_module(FIGURES).preload()


def read_sentences(content: str | bytes) -> dict[str, str]:
    """Read the file `SENTENCES`, which has a list of English sentences and a list of their translations."""
    english, translations = json.loads(content)
    return dict(zip(english, translations, strict=True))


def _replace_clocks() -> None:
    """Replace the functions of `time` that do not work in a browser.

    Pyodide's `process_time` calls C's `clock()`, which counts the microseconds since the worker's start in 32 bits. So
    it raises RuntimeError once a tab has been open for 36 minutes. The other clocks have 64 bits.
    """
    time.sleep = sleep_in_browser  # type: ignore[assignment]
    time.process_time = _process_time
    time.process_time_ns = lambda: int(_process_time() * 1e9)


def _process_time() -> float:
    """The worker's own count of CPU time. It stands at 0 until the worker is connected."""
    return processor_time() if in_browser() else 0.0


def connect(worker: WebWorker, lesson: str) -> Callable[[str], str]:
    """Return the function that answers the page's requests. `lesson` is the name of a lesson, or "" for figures.

    This runs after the snapshot of Python's memory, because a snapshot cannot hold a JavaScript object such as
    `worker`.
    """
    enter_browser(worker)
    # Remove the entry "", which stands for the current folder. Otherwise a student's file there could replace a module.
    sys.path[:] = [folder for folder in sys.path if folder]
    if lesson:
        import_module(LESSONS).collect_tests(lesson)
        return partial(import_module(LESSONS).answer, lesson)
    answer = partial(import_module(FIGURES).answer, tell=worker.tell)
    with_time_limit = rule_limit()  # as a decorator, it stops any rule that runs for too long
    return with_time_limit(answer)
