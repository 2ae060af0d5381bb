"""Games (test runs) in which a student's masters and workers suffer faults at systematically chosen moments.

A master assigns each task to a worker, and the worker does it by awaiting the callback `do`. Most functions here first
play a game without faults. Then they repeat its moves up to some moment, inject a fault, and play on.

A `StageCase` provides the actions of a game: `case.starts` start the processes, and `case.tasks` submit the tasks.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from consensus_lab.zookeeper.teaching.exercises.recipes.game import ClientMove, FaultPoint, Game, Move, acts_left
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent
from consensus_lab.zookeeper.teaching.exercises.recipes.workers import MASTER, WORKER
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.cases import StageCase
from consensus_lab.zookeeper.teaching.exercises.recipes.workers.promises import outside_do

MOST_FAULT_POINTS = 60
"""With more places for a fault than this, we try only the writes and a sample of the rest, to keep grading quick."""
MOST_DISTURBED_ATTEMPTS = 12
"""How many attempts at one write are lost or overtaken, before we let the write through."""
MOST_PAUSE_POSITIONS = 12
"""A master that reacts to an event is paused after 0, 1, 2 ... steps, in at most this many games."""
EXPIRIES_IN_A_ROW = 22
"""How many sessions of one process expire in one game. That exposes a program that recovers by recursion."""


def play_with_slow_work(game: Game, moves: Iterable[Move] = (), paused_client: str = "") -> Game:
    """Make these moves while all tasks take very long: no worker returns from its callback `do`.

    Before the first move and after each, all clients run until they are idle or inside `do`. Only the `paused_client`
    takes no steps. Return the same game.
    """

    def is_outside_do(client: str) -> bool:
        return client in outside_do(game.run)  # the clients whose next step does not return from `do`

    game.run_until_idle(paused_client, may_run=is_outside_do)
    for move in moves:
        game.move(move)
        game.run_until_idle(paused_client, may_run=is_outside_do)
    return game


def _crash(client: str) -> ClientMove:
    return ClientMove(ClientEvent.CRASH, client)


# -- one fault in each game, at every possible moment ------------------------------------------------------------------


def single_faults(program: type, case: StageCase) -> Iterator[Game]:
    """Run the student's program on one task without faults. Then repeat that run with one fault before each step.

    If processes may fail in this stage of the project, the faults are expired sessions and crashes. Otherwise they are
    lost answers and lost requests.
    """
    submit_first_task = case.tasks[0]
    undisturbed = Game(program, case).finish([*case.starts, submit_first_task])
    processes_may_fail = bool(case.trouble.mortal)  # `mortal` has the roles that may fail in this stage
    faults = (
        (ClientEvent.EXPIRE, ClientEvent.CRASH)
        if processes_may_fail
        else (ClientEvent.LOSE_ANSWER, ClientEvent.LOSE_REQUEST)
    )

    for point in _choose_fault_points(undisturbed, case):
        is_at_the_end = len(point.moves_before) == len(undisturbed.moves)
        # To save time, we try a crash or a lost request only before a write, and a crash also when all is done.
        tries_both_faults = point.is_write or (processes_may_fail and is_at_the_end)
        faults_here = faults if tries_both_faults else faults[:1]
        for fault in faults_here:
            is_task_submitted = submit_first_task in point.moves_before
            if not processes_may_fail and is_task_submitted:
                # A process may get stuck after the fault. A later task could wake it and hide that bug, so we also
                # play a game in which no more tasks come.
                yield Game(program, case).play([*point.moves_before, ClientMove(fault, point.client)])
            yield _fault_and_more_tasks(program, case, point, fault)


def _choose_fault_points(undisturbed: Game, case: StageCase) -> list[FaultPoint]:
    """Choose the moments of the undisturbed game at which we will inject a fault, each in a new game."""
    fault_points = undisturbed.fault_points()
    started_clients = list(undisturbed.run.latest)  # `latest` has the latest call of each client that is running
    for client in started_clients:  # A process can also suffer a fault at the end, when it is idle.
        fault_points.append(undisturbed.fault_point_before(len(undisturbed.moves), client))
    if case.trouble.mortal:
        # `mortal` lists the roles that may fail, such as ("worker", "master"). Earlier stages have tested all but the
        # last, so only processes with that role get faults.
        role_under_test = case.trouble.mortal[-1]
        fault_points = [point for point in fault_points if case.roles[point.client] == role_under_test]

    # If there are too many, keep an evenly spaced sample, but keep all writes.
    stride = 1 + len(fault_points) // MOST_FAULT_POINTS
    return [point for index, point in enumerate(fault_points) if index % stride == 0 or point.is_write]


def _fault_and_more_tasks(program: type, case: StageCase, point: FaultPoint, fault: ClientEvent) -> Game:
    """Repeat an earlier game up to `point`, and let the client that was to move there, the victim, suffer the fault.

    The victim then stays paused while a second task is submitted. At the end, a third task shows whether the program
    has recovered.
    """
    first_task, second_task, third_task = case.tasks[:3]
    victim = point.client
    # The last of the roles that may fail (`mortal`) is the one under test. The victim always has that role.
    masters_are_under_test = case.trouble.mortal[-1:] == (MASTER,)
    # Unlike a crashed master, one whose session has expired can be elected again, and still has all its variables.
    master_can_return = masters_are_under_test and fault is ClientEvent.EXPIRE
    game = Game(program, case).make_moves([*point.moves_before, ClientMove(fault, victim)])

    def let_the_others_run() -> None:
        if masters_are_under_test:
            # Workers stay inside `do`, so that the next master finds tasks that are still in progress.
            play_with_slow_work(game, paused_client=victim)
        else:
            game.run_until_idle(paused_client=victim)

    acts = [*case.starts, first_task, second_task]
    if master_can_return and point.is_write:
        # The old master may repeat its stale write when it returns. A second task could change the nodes so that this
        # write fails, which would hide the bug.
        acts.remove(second_task)
    for act in acts_left(acts, point.moves_before):  # only those that have not happened before the fault
        let_the_others_run()
        game.move(act)
    let_the_others_run()

    if master_can_return and first_task in point.moves_before:
        other_master = "c2" if victim == "c1" else "c1"
        play_with_slow_work(game, [_crash(other_master)])  # This makes the victim the master again.
    return game.finish([third_task])


# -- one write that has to be retried again and again ------------------------------------------------------------------


def each_write_disturbed(program: type, case: StageCase) -> Iterator[Game]:
    """Run the student's program on one task. Then, for each of its writes, play a game that disturbs that write often.

    The write is lost, or another task changes the tree before it arrives. This exposes a program that gives up.
    """
    first_task = case.tasks[0]
    acts = [*case.starts, first_task]
    undisturbed = Game(program, case).finish(acts)
    for point in undisturbed.fault_points():
        # If this stage loses no requests, we can disturb a write only by submitting another task. That has no effect on
        # the writes that a process makes while it starts, before the first task.
        loses_requests = case.trouble.losses
        can_be_disturbed = loses_requests or first_task in point.moves_before
        if point.is_write and can_be_disturbed:
            game = Game(program, case).make_moves(point.moves_before)
            _disturb_write(game, case, victim=point.client)
            yield game.finish(acts)


def _disturb_write(game: Game, case: StageCase, victim: str) -> None:
    """Disturb the `victim`'s next write, and then its retries, which we recognize by their type of request.

    At the first attempt, the victim pauses while the other processes handle a new task, which may make its write stale.
    Later attempts are lost if this stage loses requests. Otherwise another new task gets ahead of each.
    """
    write_type = type(game.run.next_request(victim))
    has_losses = case.trouble.losses  # whether this stage loses requests
    # The first attempt is never lost, so a stage with losses disturbs one attempt more.
    most_attempts = 1 + MOST_DISTURBED_ATTEMPTS if has_losses else MOST_DISTURBED_ATTEMPTS
    attempts = 0
    while game.error is None and attempts < most_attempts and victim in game.run.busy():
        if isinstance(game.run.next_request(victim), write_type):
            attempts += 1
            if has_losses and attempts > 1:
                game.move(ClientMove(ClientEvent.LOSE_REQUEST, victim))
            else:
                game.move(case.tasks[attempts])  # submits a task that has not been used yet
            game.run_until_idle(paused_client=victim)
        game.advance(victim)


# -- one worker that finishes slowly -----------------------------------------------------------------------------------


def each_worker_finishes(program: type, case: StageCase) -> Iterator[Game]:
    """Play one game for each worker, in which it finishes its task while the other stays busy and a third task waits.

    The master reacts completely to each of the worker's requests. So it sees every intermediate state of the tree, and
    must notice the worker's last write as well as its first.
    """
    workers = [client for client in case.clients if case.roles[client] == WORKER]
    for worker in workers:
        game = play_with_slow_work(Game(program, case), [*case.starts, *case.tasks[:3]])
        game.advance(worker)  # It returns from `do`.
        play_with_slow_work(game, paused_client=worker)
        while game.error is None and worker in outside_do(game.run):
            game.advance(worker)
            play_with_slow_work(game, paused_client=worker)
        yield game.finish()


# -- processes that crash or lose their sessions -----------------------------------------------------------------------


class _Pause(NamedTuple):
    """A master pauses in the middle of its reaction to some event, and something else happens meanwhile."""

    event: Move  # what the master reacts to, such as a new task or another master's crash
    master: str  # the name of the client that pauses
    victim: str | None  # the process that crashes during the pause; with None, the workers finish their tasks instead


def failures_of_processes(program: type, case: StageCase) -> Iterator[Game]:
    """Play the games for stages in which processes may crash or lose their sessions.

    In the first, sessions expire again and again. In the others, a master is paused while it reacts to an event.
    """
    yield _many_expiries(program, case)
    for pause in _pauses(case):
        yield from _pause_at_each_step(program, case, pause)


def _many_expiries(program: type, case: StageCase) -> Game:
    """Play a game in which two processes of the same role lose their sessions again and again, during one task."""
    game = play_with_slow_work(Game(program, case), [*case.starts, case.tasks[0]])
    role_under_test = case.trouble.mortal[-1]  # the role that may fail for the first time in this stage
    victims = [client for client in case.clients if case.roles[client] == role_under_test][:2]
    for _ in range(EXPIRIES_IN_A_ROW):
        for victim in victims:
            # The step GO_ON lets a worker return from its callback `do`, where it would otherwise stay.
            play_with_slow_work(game, [ClientMove(ClientEvent.EXPIRE, victim), ClientMove(ClientEvent.GO_ON, victim)])
    return game.finish([case.tasks[1]])  # a second task shows whether the program still works


def _pauses(case: StageCase) -> list[_Pause]:
    """List the situations in which we pause a master. They depend on whether masters may fail in this stage."""
    masters_may_fail = MASTER in case.trouble.mortal  # `mortal` has the roles that may fail in this stage
    if not masters_may_fail:
        # The only master, c1, is handling a new task. The workers are c2, c3 and c4.
        return [_Pause(event=case.tasks[1], master="c1", victim=victim) for victim in (None, "c2", "c3", "c4")]
    # Here c1 and c2 are masters, c3 and c4 are workers, and c6 is a spare master, which starts later.
    spare_master_starts = case.spare_starts[1]  # the move before it starts the spare worker
    return [
        # The spare master is joining the election when one of the masters before it crashes.
        _Pause(event=spare_master_starts, master="c6", victim="c1"),
        _Pause(event=spare_master_starts, master="c6", victim="c2"),
        # The second master is taking over when the work is finished, or when a worker crashes.
        _Pause(event=_crash("c1"), master="c2", victim=None),
        _Pause(event=_crash("c1"), master="c2", victim="c3"),
    ]


def _pause_at_each_step(program: type, case: StageCase, pause: _Pause) -> Iterator[Game]:
    """Play games in which a master takes 0, 1, 2 ... steps of its reaction to `pause.event`, and then pauses.

    During the pause, `pause.victim` crashes, or else the workers finish their tasks. Then the master continues.
    """
    for steps_before_pause in range(MOST_PAUSE_POSITIONS):
        # Start the regular processes and the spare worker, and submit one task, which stays in progress.
        game = play_with_slow_work(Game(program, case), [*case.starts, case.spare_starts[0], case.tasks[0]])
        game.move(pause.event)
        for _ in range(steps_before_pause):
            game.advance(pause.master)
        has_more_steps = pause.master in game.run.busy()

        if pause.victim is None:
            game.run_until_idle(paused_client=pause.master)
        else:
            play_with_slow_work(game, [_crash(pause.victim)], paused_client=pause.master)

        later_moves: list[Move] = []
        is_about_spare_master = pause.event in case.spare_starts  # the moves that start the spare processes
        if is_about_spare_master:
            # Submit one task before the first master crashes, and one after. These show whether the spare master
            # takes over when it should, and no earlier.
            later_moves = [case.tasks[1], _crash("c1"), case.tasks[2]]
        yield play_with_slow_work(game, later_moves).finish()
        if not has_more_steps:
            break


def crashes_while_standby_starts(program: type, case: StageCase) -> Iterator[Game]:
    """Play games in which the only master crashes after a second one has taken 0, 1, 2 ... of its first steps.

    No third master can step in, so whatever the second has seen of the first may be gone at its next request.
    """
    first_master_starts, second_master_starts, *workers_start = case.starts  # The masters are c1 and c2.
    first_task, second_task, third_task = case.tasks[:3]
    for steps_before_crash in range(MOST_PAUSE_POSITIONS):
        game = play_with_slow_work(Game(program, case), [first_master_starts, *workers_start, first_task])
        game.move(second_master_starts)
        for _ in range(steps_before_crash):
            game.advance("c2")
        has_more_steps = "c2" in game.run.busy()
        if not has_more_steps:
            # The second master has finished starting. A task shows whether it leaves the work to the first.
            play_with_slow_work(game, [second_task])
        game.move(_crash("c1"))
        yield play_with_slow_work(game, [third_task]).finish()
        if not has_more_steps:
            break
