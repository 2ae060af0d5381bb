"""The games (test runs) that the adversary plays against a student's masters and workers, for each stage.

It plays undisturbed games first, then games with faults at chosen moments, then random games, and last unusual tasks. A
failure names the student's class instead of a method, because the mistake of a master often shows in a worker.
"""

import re
from collections.abc import Iterator
from functools import partial

from consensus_lab.grading.projects.runs import seed_offset
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import wins
from consensus_lab.zookeeper.teaching.exercises.recipes.disturbances import always_lost
from consensus_lab.zookeeper.teaching.exercises.recipes.game import ClientMove, Game
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Act, CaseRandom
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import MASTER, WORKER
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.aimed_faults import (
    crashes_while_standby_starts,
    each_worker_finishes,
    each_write_disturbed,
    failures_of_processes,
    play_with_slow_work,
    single_faults,
)
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.cases import CostCase, StageCase, Trouble
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.promises import ECHO
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.random_games import RandomGames
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.retelling import retold
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import READS, WRITES

__all__ = ["Trouble", "is_thrifty", "notices_free_workers", "takes_over_while_starting", "withstands"]

UNUSUAL_TASKS = {
    # These come in pairs, whose names are easy to confuse.
    "t1": ECHO,  # the result of a task whose data begins with ECHO is the rest of that data
    "t10": ECHO + b" \xff\0:,|/\n",
    "t": b"",
    "T": ECHO + b"long" * 20_000,
    "1": b"1",
    "01": b"0",
    # These names contain whatever a program may use as a separator or a placeholder, or are very long.
    " a:b,c;d|e=f@g#h_i-j.k+l~'\"\\ ": b"job",
    ".é任务%s{0}[*(": b" ",
    "_" + "x" * 300: b"job",
}
"""The data of each task, by its name. Data and results are empty, long, or full of separators."""

MOST_WRITTEN_WORDS = 60
"""How many of the words that a program itself writes into the tree are tried as names of tasks."""

STATUS_WORDS = ("idle", "IDLE", "free", "FREE", "ready", "busy", "done", "none", "None", "null", "0", "-", "stop")
"""Valid names of tasks, which a program may also use to say that a worker has no task."""


def withstands(program: type, trouble: Trouble, runs: int) -> None:
    """Test the student's class in one stage of the project. `trouble` says which processes and faults that stage has.

    More `runs` give more random games. Raises Refuted or NotWritten.
    """
    __tracebackhide__ = True
    # `wins` requires that the program passes every game, and `retold` describes a failed one for the report.
    wins(program, _games_of_stage(program, trouble, runs), rule=program.__name__, retell=retold)


def notices_free_workers(program: type) -> None:
    """Require that a waiting task goes to whichever worker finishes first. Raises Refuted or NotWritten."""
    __tracebackhide__ = True
    case = StageCase(Trouble(workers=2), CaseRandom(seed=0, size=0))
    wins(program, each_worker_finishes(program, case), rule=program.__name__, retell=retold)


def takes_over_while_starting(program: type) -> None:
    """Require that a master takes over if the active one crashes while it starts. Raises Refuted or NotWritten."""
    __tracebackhide__ = True
    case = StageCase(Trouble(masters=2, workers=2, mortal=(WORKER, MASTER)), CaseRandom(seed=0, size=0))
    wins(program, crashes_while_standby_starts(program, case), rule=program.__name__, retell=retold)


def is_thrifty(program: type) -> None:
    """Judge how many requests a task and a change of the master cost. Raises Refuted or NotWritten."""
    __tracebackhide__ = True
    wins(program, _cost_games(program), rule=program.__name__, retell=retold)


def _cost_games(program: type) -> Iterator[Game]:
    """Play with one task, and then with many, which exposes costs that grow with the number of old tasks."""
    for task_count in (1, 30):
        case = CostCase(task_count)
        yield Game(program, case).finish(case.acts)  # plays the case to its end without faults


def _games_of_stage(program: type, trouble: Trouble, runs: int) -> Iterator[Game]:
    """Play the games of one stage, one by one."""
    case = StageCase(trouble, CaseRandom(seed=0, size=0))  # this case draws no random values
    yield from _undisturbed_games(program, case)

    if trouble.losses:
        yield from single_faults(program, case)
    processes_may_fail = bool(trouble.mortal)  # `mortal` lists the roles that may crash or lose their session
    if processes_may_fail:
        yield from failures_of_processes(program, case)
    else:
        if trouble.losses:
            # Lose many writes in a row, and in a second game many reads.
            yield always_lost(Game(program, case), WRITES)
            yield always_lost(Game(program, case), READS)
        yield from each_write_disturbed(program, case)

    random_games = RandomGames(program, trouble, seed_offset())
    for _ in range(_random_game_count(trouble, runs)):
        yield random_games.play()

    yield from _unusual_task_games(program, case)
    is_first_stage = trouble == Trouble()  # one master, one worker, and no faults
    if is_first_stage:
        yield from _reserved_word_games(program, case)
        yield _flood_of_tasks(program, case)


def _random_game_count(trouble: Trouble, runs: int) -> int:
    """The number of random games in a stage whose test asks for this many `runs`.

    These games are long, so we play fewer of them: 2/7 of `runs`. A stage gets another 1/7 if it loses requests, and
    another 1/7 if its processes may fail.
    """
    games_per_seven_runs = 2
    if trouble.losses:
        games_per_seven_runs += 1
    if trouble.mortal:  # the roles that may fail
        games_per_seven_runs += 1
    return runs * games_per_seven_runs // 7


def _undisturbed_games(program: type, case: StageCase) -> Iterator[Game]:
    """Play four games without faults. Three tasks are submitted after the processes have started, or before.

    In a "quick" game each task is finished at once. In a "slow" one, no task is finished before the end.
    """
    processes_first = case.acts  # start the processes, and then submit three tasks
    tasks_first = [*case.tasks[:3], *case.starts]
    for acts in (processes_first, tasks_first):
        quick_game = Game(program, case).finish(acts)
        slow_game = play_with_slow_work(Game(program, case), acts).finish()
        yield quick_game
        yield slow_game


def _unusual_task_games(program: type, case: StageCase) -> Iterator[Game]:
    """Play games in which two tasks with unusual names and data are in progress together.

    Then the sessions of the processes expire, if this stage allows that.
    """
    tasks: list[Act] = [partial(case.submits, task=name, data=data) for name, data in UNUSUAL_TASKS.items()]
    # Neighbors in UNUSUAL_TASKS have names that are easy to confuse. We play the first two tasks as they are listed,
    # and then each pair of neighbors in reverse.
    pairs = [tasks[:2]]
    for index in range(0, len(tasks), 2):
        pair = tasks[index : index + 2]
        pairs.append(list(reversed(pair)))

    regular_clients = case.clients[: len(case.starts)]
    expiries = [ClientMove(ClientEvent.EXPIRE, client) for client in regular_clients]
    for pair in pairs:
        game = play_with_slow_work(Game(program, case), [*case.starts, *pair, *expiries])
        yield game.finish()


def _reserved_word_games(program: type, case: StageCase) -> Iterator[Game]:
    """Use each word that may mean something special to the program as the name, the data and the result of a task.

    For example, a program that writes "idle" for a free worker must still handle a task with the name "idle".
    """
    words = [*STATUS_WORDS, *_words_written_by(program, case)[:MOST_WRITTEN_WORDS]]
    for word in dict.fromkeys(words):  # without duplicates
        # The result of a task whose data begins with ECHO is the rest of that data.
        data_by_task = {word: ECHO + word.encode(), "t1": word.encode()}
        tasks = [partial(case.submits, task=name, data=data) for name, data in data_by_task.items()]
        yield Game(program, case).play(tasks, then=case.starts)


def _words_written_by(program: type, case: StageCase) -> list[str]:
    """Let the program do one task, and return the words in all paths and data that the tree has had meanwhile."""
    game = Game(program, case).finish([*case.starts, case.tasks[0]])
    call_of_master = game.run.calls[0]
    words = []
    for tree in call_of_master.trees:  # every state of the tree since the master started
        for path, node in tree.items():
            text = f"{path}/{node.data.decode('latin-1')}"
            words += re.findall(r"[ -.0-~]+", text)  # runs of printable ASCII characters other than the slash
    distinct_words = dict.fromkeys(words)
    return [word for word in distinct_words if word not in (".", "..")]  # These two cannot be the name of a node.


def _flood_of_tasks(program: type, case: StageCase) -> Game:
    """Submit very many tasks at once. This raises the step limit of the shared `case`, so it must be the last game."""
    # A correct master may send many requests for each task before the first result comes.
    case.most_in_a_row = 2_000  # the steps after which a program counts as making no progress
    game = Game(program, case).play(case.starts)
    game.make_moves(case.tasks)
    # It may also read all waiting tasks after each event. That would take too long, so the game may end unfinished.
    game.run_until_idle(may_run=lambda _client: len(game.moves) < 4_000)
    return game
