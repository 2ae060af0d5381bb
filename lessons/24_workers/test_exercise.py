"""The stages of this project. You can read them, but you do not need to change them.

`withstands` lets an adversary advance your masters and workers one request at a time,
and it checks the promises from the README after each request. The only nodes of yours
that it reads are /results and /count.
"""

import pytest
from consensus_lab.grading.projects import stage
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.games import (
    Trouble,
    is_thrifty,
    notices_free_workers,
    takes_over_while_starting,
    withstands,
)
from consensus_lab.zookeeper.teaching.exercises.servers.workers.trial import (
    works_for_real,
)

points = pytest.mark.points

BOARD = (
    "zookeeper",
    "clients=4",
    "recipe={exercise}:Program",
    "caller=consensus_lab.zookeeper.teaching.exercises.recipes.workers.crew:Crew",
)
"""The free board that `consensus-lab learn run` opens on your code."""


@stage
class TestOneWorker:
    """One master, one worker, no faults. Is each task done and counted?"""

    @points(10, rubric="progress")
    def test_each_task_is_done_and_counted(self, exercise):
        withstands(exercise.Program, Trouble(), runs=30)


@stage
class TestSideBySide:
    """Several workers. Do they work at the same time, and is the count still right?"""

    @points(13, rubric="progress")
    def test_workers_share_the_tasks(self, exercise):
        withstands(exercise.Program, Trouble(workers=3), runs=50)

    @points(2, rubric="progress")
    def test_the_first_free_worker_gets_the_next_task(self, exercise):
        notices_free_workers(exercise.Program)


@stage
class TestLostAnswers:
    """Requests and answers are lost. Is each task still done once, and counted once?"""

    @points(20, rubric="safety")
    def test_each_task_counts_once_although_answers_are_lost(self, exercise):
        """Each task counts once even if answers are lost"""
        withstands(exercise.Program, Trouble(workers=3, losses=True), runs=60)


@stage
class TestWorkersFail:
    """Workers crash, and their sessions expire. Do others take over their tasks?"""

    @points(15, rubric="safety")
    def test_no_task_is_lost_with_its_worker(self, exercise):
        trouble = Trouble(workers=3, losses=True, mortal=("worker",))
        withstands(exercise.Program, trouble, runs=60)


@stage
class TestMastersFail:
    """The master crashes or is paused. Does exactly one other take its place?"""

    @points(18, rubric="safety")
    def test_another_master_goes_on(self, exercise):
        """Another master takes over"""
        mortal = ("worker", "master")
        trouble = Trouble(masters=3, workers=3, losses=True, mortal=mortal)
        withstands(exercise.Program, trouble, runs=60)

    @points(2, rubric="safety")
    def test_a_master_that_is_still_starting_takes_over(self, exercise):
        takes_over_while_starting(exercise.Program)


@stage
class TestCosts:
    """Nothing fails. How many requests does a task take, and whom does it wake?"""

    @points(10, rubric="costs")
    def test_nobody_polls_and_no_herd_is_woken(self, exercise):
        is_thrifty(exercise.Program)


@stage
class TestRealEnsemble:
    """Your program runs on three real servers. Does it survive when processes and a
    server are killed?
    """

    @points(10, rubric="real servers", programs=True, server=True)
    def test_each_task_counts_once_although_processes_are_killed(self, exercise):
        """Each task counts once even if processes are killed"""
        # The simulator comes first, because it explains a failure better.
        withstands(exercise.Program, Trouble(masters=2, workers=3), runs=0)
        works_for_real(exercise.path)
