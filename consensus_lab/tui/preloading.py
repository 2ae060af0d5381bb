"""Loads what the next key probably needs while the user reads, so that neither the first frame nor that key waits.

The jobs run in the app's own task, between its messages. There is no thread, so nothing ever sees a half-imported
module, and the program can end after any job. In return, a key waits for the job that is running, so keep jobs short.
"""

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from importlib import import_module
from inspect import isawaitable

from textual.app import App
from textual.timer import Timer

from consensus_lab.language.bad_input import BadInput

Job = Callable[[], object]
"""A function or a coroutine function whose only purpose is to make a later call faster."""

PAUSE_BETWEEN_JOBS = 0.005
"""The seconds in which a key that was typed during a job can arrive."""
PAUSE_AFTER_KEY = 0.25
"""The seconds for which the app is left to a key and its frame."""


def imports(*modules: str) -> list[Job]:
    """A job for each of these modules of the package."""
    return [partial(import_module, f"consensus_lab.{module}") for module in modules]


def _read_story(name: str) -> None:
    from consensus_lab.scenarios.scenario import load_scenario

    load_scenario(name)


def read_tour() -> None:
    from consensus_lab.board.tour import tour_scenario

    tour_scenario()


class Preloader:
    """Runs jobs one at a time, while the user presses no key. A headless app leaves them to `run_next_job`."""

    def __init__(self, app: App[None]) -> None:
        self._app = app
        self._jobs: deque[Job] = deque()
        self._timer: Timer | None = None

    def start(self, jobs: list[Job]) -> None:
        """Call this after the first frame."""
        self._jobs += jobs
        self._continue_in(PAUSE_BETWEEN_JOBS)

    def add(self, job: Job) -> None:
        self._jobs.append(job)
        self.give_way()

    def load_story(self, name: str) -> None:
        """Load this story before all else, except for the simulator that it needs."""
        jobs: list[Job] = [*imports("sim", "scenarios.scenario"), partial(_read_story, name)]
        self._jobs.extendleft(reversed(jobs))
        self.give_way()

    def give_way(self) -> None:
        """Call this when the user presses a key or clicks."""
        self._continue_in(PAUSE_AFTER_KEY)

    @property
    def has_jobs(self) -> bool:
        return bool(self._jobs)

    async def run_next_job(self) -> None:
        if not self.has_jobs:
            return  # This call was already on its way when its timer was replaced.
        job = self._jobs.popleft()
        with suppress(BadInput):  # The screen that needs the result reports the mistake, if it is ever opened.
            result = job()
            if isawaitable(result):
                await result
        self._continue_in(PAUSE_BETWEEN_JOBS)

    def _continue_in(self, seconds: float) -> None:
        if self._timer is not None:
            self._timer.stop()
        if self.has_jobs and not self._app.is_headless:
            self._timer = self._app.set_timer(seconds, self.run_next_job)
