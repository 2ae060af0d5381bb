"""Runs the stages of a project side by side, and tells a listener of each as soon as it has ended.

Every stage has a process of its own, however many run at a time. So no stage can see what another has left behind, and
the verdicts don't depend on the number of cores.
"""

from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field, replace
from functools import partial

from consensus_lab.grading.runner.child_process import ChildProcesses
from consensus_lab.grading.runner.events import Ending, Events

TICK = 0.25
"""The seconds between two calls of `on_tick`."""
NO_TIME_LEFT = 1e-6
"""The limit of CPU time for a stage that begins when all time is used up. With 0 it would have no limit."""


@dataclass
class StagesInParallel:
    """Runs the tests of some stages, `workers` at a time. The stages begin in their order, but may end in any.

    If a statement keeps the student's file from loading, no results are told, because the grader will set it aside.
    """

    template: ChildProcesses  # how to run all tests; each stage gets a copy that runs only its own
    run_stage: Callable[[ChildProcesses], Events]  # is called in a thread of its own
    workers: int
    on_end: Callable[[Events], None] | None = None  # gets the results of a stage
    on_tick: Callable[[Sequence[str]], None] | None = None  # gets the names of the running stages
    on_progress: Callable[[Events], None] | None = None  # gets the results of all stages so far, if they have changed
    _running: dict[Future[Events], str] = field(default_factory=dict)  # the names of the stages
    _ended: dict[str, Events] = field(default_factory=dict)  # by the name of the stage
    _so_far: dict[str, Events] = field(default_factory=dict)  # the same for the stages that are running
    _told: dict[str, Ending] = field(default_factory=dict)  # the results that `on_progress` got last

    def run(self, stages: Sequence[str]) -> Events:
        """Run these stages, and return their results in this order."""
        with ThreadPoolExecutor(self.workers) as pool:
            try:
                self._run_all(stages, pool)
            except BaseException:
                self.template.stop.set()  # After Ctrl-C or an error, the other processes must end too.
                raise
        return self._results_of(stages)

    def _results_of(self, stages: Sequence[str]) -> Events:
        all_events = Events()
        for stage in stages:
            all_events.include(self._ended.get(stage) or self._so_far.get(stage) or Events())
        return all_events

    def _run_all(self, stages: Sequence[str], pool: ThreadPoolExecutor) -> None:
        waiting = deque(stages)
        while waiting or self._running:
            while waiting and len(self._running) < self.workers:
                stage = waiting.popleft()
                self._running[pool.submit(self.run_stage, self._processes_for(stage))] = stage
            if self.on_tick is not None:
                self.on_tick(list(self._running.values()))
            done, _ = wait(self._running, timeout=TICK, return_when=FIRST_COMPLETED)
            for future in [future for future in self._running if future in done]:  # the earlier stage first
                stage = self._running.pop(future)
                self._end(stage, future.result())
            self._tell_progress(stages)

    def _end(self, stage: str, events: Events) -> None:
        self._ended[stage] = events
        if self.on_end is not None and not events.has_failed_to_load:
            self.on_end(events)

    def _tell_progress(self, stages: Sequence[str]) -> None:
        events = self._results_of(stages)
        if self.on_progress is not None and not events.has_failed_to_load and events.ended != self._told:
            self._told = dict(events.ended)
            self.on_progress(events)

    def _processes_for(self, stage: str) -> ChildProcesses:
        """Prepare the processes of a stage. It gets the CPU time that the stages which have ended have left over."""
        template = self.template
        patience = template.orders.patience
        if patience:
            used = sum(events.processor_time for events in self._ended.values())
            patience = max(patience - used, NO_TIME_LEFT)
        orders = replace(template.orders, only=stage, patience=patience)
        children = template.like(template.book, orders)
        if self.on_progress is not None:
            children.tell = partial(self._note_progress, stage)
        return children

    def _note_progress(self, stage: str, events: Events) -> None:
        self._so_far[stage] = events.without_doubtful_results()
