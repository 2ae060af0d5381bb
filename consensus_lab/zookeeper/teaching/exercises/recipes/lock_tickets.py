"""Requirements that a lock knows which node is its own: at a lagging server, beside another task, and after a deletion.

Each plays one fixed run and checks for one harm. It accepts anything else that the lock does, including an error,
because the lesson turns a failure into a note that names this harm. A failed `trial.require` raises `Broken`, which
is no `Exception`.
"""

from __future__ import annotations

from contextlib import suppress

from consensus_lab.grading.promises.trial import Trial
from consensus_lab.zookeeper.teaching.exercises.recipes.locks import WRITER, OneAtATime, StandsInLineOnce
from consensus_lab.zookeeper.teaching.exercises.recipes.run import RecipeCall, RecipeRun, Step
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import WRITES
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.called import Caller

CLIENT = "c1"
PATH = "/lock"
MOST_STEPS = 100


def takes_no_lock_without_a_node(trial: Trial, ahead: int) -> None:
    """Delete the node of a client that waits behind this many others. Then let those leave, the nearest one first."""
    run = _run_with_empty_line(trial.kind, OneAtATime.caller)
    for place in range(ahead):
        run.write("", m.Create(f"{PATH}/other{place}{WRITER}", m.CreateMode.EPHEMERAL_SEQUENTIAL))
    others = list(run.tree.children(PATH))

    with suppress(Exception):
        call = _begin(run, "acquire")
        _run_until_idle(run)
        for name in [*run.owned(CLIENT, PATH), *reversed(others)]:
            trial.step("{name} is deleted", name=name)
            run.write("", m.Delete(f"{PATH}/{name}"))
            _run_until_idle(run)
        has_node = bool(run.owned(CLIENT, PATH))  # It may have got in line again.
        trial.require(has_node or not call.returned, "it takes the lock, although its node has been deleted.")


def finds_its_node_at_a_lagging_server(trial: Trial, lost_creates: int, loses_sync: bool) -> None:
    """Lose this many creates in transit. The next one is committed, but its reply is lost.

    The client then moves to a server that applies this create only when it must, which is before it answers a `sync` or
    a write. With `loses_sync`, the first `sync` to that server is lost, too.
    """
    run = _run_with_empty_line(trial.kind, StandsInLineOnce.caller)
    with suppress(Exception):
        call = _begin(run, "stand_in_line")
        for _ in range(lost_creates + 1):
            create = _run_until_create(run)
            if create is None:
                return
            run.take(Step.LOSE_REQUEST, CLIENT)
        assert create is not None

        _run_until(run, (m.Sync, *WRITES))
        if loses_sync and isinstance(run.next_request(CLIENT), m.Sync):
            run.take(Step.LOSE_REQUEST, CLIENT)
            _run_until(run, (m.Sync, *WRITES))
        run.apply_late(CLIENT, create)
        _run_until_idle(run)
        has_second_node = call.returned and len(run.owned(CLIENT, PATH)) > 1
        trial.require(not has_second_node, "it creates a second node, because its server did not know the first one.")


def leaves_another_task_its_node(trial: Trial, is_created: bool) -> None:
    """Let two objects of the lock get in line through one client. The second loses its create, or only the reply."""
    run = _run_with_empty_line(trial.kind, StandsInLineOnce.caller)
    with suppress(Exception):
        first = _begin(run, "stand_in_line")
        _run_until_idle(run)
        if not first.returned:
            return

        run.is_fresh = True
        second = _begin(run, "stand_in_line")
        if _run_until_create(run) is not None:
            run.take(Step.LOSE_ANSWER if is_created else Step.LOSE_REQUEST, CLIENT)
        _run_until_idle(run)
        trial.require(second.result != first.result, "it returns the node of another task of the same client.")


def _run_with_empty_line(lock_class: type, caller: type[Caller]) -> RecipeRun:
    run = RecipeRun(lock_class, caller, client_count=1, path=PATH)
    run.write("", m.Create(PATH))
    return run


def _begin(run: RecipeRun, method: str) -> RecipeCall:
    run.call(CLIENT, m.Call(method, given=(), made_with=(PATH,)))
    return run.latest[CLIENT]


def _run_until(run: RecipeRun, request_types: tuple[type, ...]) -> None:
    """Let the client go on until it is idle, or until its next request is of one of these types."""
    for _ in range(MOST_STEPS):
        if not run.busy() or isinstance(run.next_request(CLIENT), request_types):
            return
        run.take(Step.GO_ON, CLIENT)


def _run_until_idle(run: RecipeRun) -> None:
    _run_until(run, request_types=())


def _run_until_create(run: RecipeRun) -> m.Described | None:
    """Let the client go on until it is about to create its node, and return that request. None if it never does."""
    for _ in range(MOST_STEPS):
        request = run.next_request(CLIENT)
        writes = request.writes if isinstance(request, m.Multi) else (request,)
        if any(isinstance(write, m.Create) and WRITER in write.path for write in writes):
            return request
        run.take(Step.GO_ON, CLIENT)
    return None
