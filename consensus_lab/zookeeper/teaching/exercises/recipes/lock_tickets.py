"""Requirements that a lock knows which node is its own: at a lagging server, beside another task, and after a deletion.

Each plays one fixed run and checks for one harm. It accepts anything else that the lock does, including an error,
because the lesson's other checks judge that. A failed `trial.require` raises `Broken`, which is no `Exception`.
"""

from contextlib import suppress

from consensus_lab.grading.promises.trial import Trial
from consensus_lab.zookeeper.teaching.exercises.recipes.locks import WRITER, OneAtATime, StandsInLineOnce
from consensus_lab.zookeeper.teaching.exercises.recipes.run import MOST_STEPS, ClientEvent, RecipeCall, RecipeRun
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import WRITES
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.called import Caller

CLIENT = "c1"
PATH = "/lock"


def takes_no_lock_without_a_node(trial: Trial, ahead: int) -> None:
    """Delete the node of a client that waits behind this many others. Then let those leave, the nearest one first."""
    run = _run_with_empty_line(trial.kind, OneAtATime.caller)
    for place in range(ahead):
        run.write("", m.Create(f"{PATH}/other{place}{WRITER}", m.CreateMode.EPHEMERAL_SEQUENTIAL))
    others = list(run.tree.children(PATH))

    with suppress(Exception):
        trial.step("{client} gets in line, and waits", client=CLIENT)
        call = _begin(run, "acquire")
        run.go_on_until(CLIENT)
        for name in [*run.owned(CLIENT, PATH), *reversed(others)]:
            trial.step("{name} is deleted", name=name)
            run.write("", m.Delete(f"{PATH}/{name}"))
            run.go_on_until(CLIENT)
        has_node = bool(run.owned(CLIENT, PATH))  # It may have got in line again.
        trial.require(
            has_node or not call.returned,
            "it takes the lock, although its node has been deleted. The lock can then have two holders. "
            "await self.line() notices that your node is missing.",
            must="takes the lock only while its own node exists",
        )


def finds_its_node_at_a_lagging_server(trial: Trial, lost_creates: int, loses_sync: bool) -> None:
    """Lose this many creates in transit. The next one is committed, but its reply is lost.

    The client then moves to a server that applies this create only when it must, which is before it answers a `sync` or
    a write. With `loses_sync`, the first `sync` to that server is lost, too.
    """
    run = _run_with_empty_line(trial.kind, StandsInLineOnce.caller)
    with suppress(Exception):
        trial.step("{client} calls {call}", client=CLIENT, call="stand_in_line()")
        call = _begin(run, "stand_in_line")
        for _ in range(lost_creates + 1):
            create = _run_until_create(run)
            if create is None:
                return
            run.take(ClientEvent.LOSE_REQUEST, CLIENT)
        assert create is not None
        trial.step("its create is committed, but the reply is lost")
        trial.step("it reconnects to a server that has not applied that create yet")

        run.go_on_until(CLIENT, (m.Sync, *WRITES))
        if loses_sync and isinstance(run.next_request(CLIENT), m.Sync):
            run.take(ClientEvent.LOSE_REQUEST, CLIENT)
            run.go_on_until(CLIENT, (m.Sync, *WRITES))
        run.apply_late(CLIENT, create)
        run.go_on_until(CLIENT)
        has_second_node = call.returned and len(run.owned(CLIENT, PATH)) > 1
        trial.require(
            not has_second_node,
            "it creates a second node, and would wait behind its first one. "
            "await again(self.zk.sync, self.path) makes the server catch up before you search for your node.",
            must="ends up with exactly one node",
        )


def leaves_another_task_its_node(trial: Trial, is_created: bool) -> None:
    """Let two objects of the lock get in line through one client. The second loses its create, or only the reply."""
    run = _run_with_empty_line(trial.kind, StandsInLineOnce.caller)
    with suppress(Exception):
        first = _begin(run, "stand_in_line")
        run.go_on_until(CLIENT)
        if not first.returned:
            return

        trial.step("a task gets in line with the node {name}", name=first.result)
        trial.step("another task of the same client calls stand_in_line(), and loses its connection")
        run.is_fresh = True
        second = _begin(run, "stand_in_line")
        if _run_until_create(run) is not None:
            run.take(ClientEvent.LOSE_ANSWER if is_created else ClientEvent.LOSE_REQUEST, CLIENT)
        run.go_on_until(CLIENT)
        trial.require(
            second.result != first.result,
            "it returns the first task's node, so both tasks would hold the lock. "
            "self.zk.new_name() gives each call a name of its own to look for.",
            must="returns a node that this call has created",
        )


def _run_with_empty_line(lock_class: type, caller: type[Caller]) -> RecipeRun:
    run = RecipeRun(lock_class, caller, client_count=1, path=PATH)
    run.write("", m.Create(PATH))
    return run


def _begin(run: RecipeRun, method: str) -> RecipeCall:
    run.call(CLIENT, m.Call(method, given=(), made_with=(PATH,)))
    return run.latest[CLIENT]


def _run_until_create(run: RecipeRun) -> m.Described | None:
    """Let the client go on until it is about to create its node, and return that request. None if it never does."""
    for _ in range(MOST_STEPS):
        request = run.next_request(CLIENT)
        writes = request.writes if isinstance(request, m.Multi) else (request,)
        if any(isinstance(write, m.Create) and WRITER in write.path for write in writes):
            return request
        run.take(ClientEvent.GO_ON, CLIENT)
    return None
