"""The generators of exam problems on ZooKeeper. The real server and the real client carry out each request.

Each generator draws one problem, or returns None if the draw is unsuitable. Its docstring is the title of the problem.
The right answer is read from a simulated run. The `mistakes` of a problem map each common misconception to the answer
that it leads to, and small models in this file compute those answers.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import (
    Problem,
    ProblemRandom,
    Run,
    Table,
    balanced,
    listed,
    numbers_around,
    step_name,
    ticked,
)
from consensus_lab.zookeeper.client import ZooKeeper, enter
from consensus_lab.zookeeper.recipes.locks import ReadLock, WriteLock
from consensus_lab.zookeeper.teaching.simulation.messages import Event, Refused, Reply
from consensus_lab.zookeeper.teaching.simulation.wire import frame_of_request
from consensus_lab.zookeeper.teaching.words.messages import NAMES

PATH = re.compile(r"/[\w/-]*")
VERSION = re.compile(r"version=(-?\d)")
SESSION_TIMEOUT = 10
"""The timeout of every simulated session, in seconds."""


def _path_of(request: str) -> str:
    """The path in a request such as ``Delete('/a/b', version=0)``."""
    path: str = PATH.findall(request)[0]
    return path


def _call(run: Run, client: str, request: str, description: str = "") -> str:
    """Let a client make a call, as one numbered step of the problem. Returns "OK" or the name of the error.

    The problem's table shows the `description` of the step, or else the request itself.
    """
    run.do(f"submit {client} {request}")
    run.wait()
    short_request = request.replace("mode=CreateMode.", "")
    run.note(description or f"{client}: {short_request}")
    if isinstance(run[client].view.answer, Refused):
        return str(run[client].answer)  # the name of the error, such as NONODE
    return "OK"


def _ask_which_steps_succeed(
    run: Run,
    given: str,
    results: Mapping[int, str],
    rule: str,
    wrong_steps: Mapping[str, list[int]],
    branches: Collection[str] = (),
) -> Problem | None:
    """Make a problem that asks which steps succeed. Returns None if all of them succeed, or fewer than two.

    `results` has "OK" or the name of an error for each step number. `wrong_steps` has, for each misconception, the
    steps that would succeed if it were true. The `branches` of the rule are by default the different results.
    """
    replies = listed(f"{step_name(number)} {result}" for number, result in results.items())
    reason = tr("{rule} The server's replies are as follows: {replies}.", rule=rule, replies=replies)
    question = tr("Which of the following steps succeed?")

    mistakes = {}
    for misconception, numbers in wrong_steps.items():
        mistakes[misconception] = [step_name(number) for number in numbers]

    succeeds = {step_name(number): result == "OK" for number, result in results.items()}
    # `ticked` makes a multiple-choice question: it returns the right options, all options, and "several may be right".
    right, options, several = ticked(succeeds)
    is_too_easy = len(right) < 2 or len(right) == len(options)
    if is_too_easy:
        return None
    problem = Problem(run, given, run.table, question, reason, right, options, several, mistakes=mistakes)
    return problem._replace(branches=branches or set(results.values()))


# -- a master ----------------------------------------------------------------------------------------------------------


class _CreateAttempt(NamedTuple):
    """One client's attempt to create /master."""

    step: int
    client: str
    mode: str  # "EPHEMERAL" or "PERSISTENT"
    seconds_down: Mapping[str, int]  # how long each crashed client has been down at this step
    crashed_before: str  # the client that crashes before this attempt, if any
    pause: int  # the seconds that pass after that, or 0 before the first attempt


def _winning_steps(attempts: Sequence[_CreateAttempt], lifetimes: Mapping[str, int]) -> list[int]:
    """The numbers of the steps that would succeed in creating /master, in a model with these `lifetimes`.

    ``{"EPHEMERAL": 10}`` means that an ephemeral node vanishes 10 seconds after its owner has crashed. A node whose
    mode is missing there stays forever.
    """
    winners: list[_CreateAttempt] = []
    for attempt in attempts:
        if winners:
            owner = winners[-1]
            can_vanish = owner.client in attempt.seconds_down and owner.mode in lifetimes
            has_vanished = can_vanish and attempt.seconds_down[owner.client] >= lifetimes[owner.mode]
            if not has_vanished:
                continue
        winners.append(attempt)
    return [winner.step for winner in winners]


def _draw_attempts(rng: ProblemRandom) -> list[_CreateAttempt]:
    """Let clients try in turn to create /master, whose owner often crashes."""
    client_count = 5
    clients = [f"c{number}" for number in range(1, client_count + 1)]
    # No sum of these pauses is close to the session timeout, so the moment of the last ping does not matter.
    pauses = (1, 1, 12, 15)

    owner = ""  # the latest client that has created /master
    seconds_down: dict[str, int] = {}
    step = 0  # A crash, a pause and an attempt each take one row of the problem's table.
    attempts = []
    for client in rng.sample(clients, client_count):
        crashed = ""
        pause = 0
        if owner and owner not in seconds_down and rng.random() < 0.8:
            crashed = owner
            seconds_down = seconds_down | {owner: 0}
            step += 1
        if owner:
            pause = rng.choice(pauses)
            seconds_down = {node: seconds + pause for node, seconds in seconds_down.items()}
            step += 1
        mode = rng.choice(("EPHEMERAL", "EPHEMERAL", "PERSISTENT"))
        step += 1
        attempts.append(_CreateAttempt(step, client, mode, seconds_down, crashed, pause))
        if step in _winning_steps(attempts, {"EPHEMERAL": SESSION_TIMEOUT}):
            owner = client
    return attempts


def _branches_of_attempts(attempts: Sequence[_CreateAttempt], winning_steps: list[int]) -> set[str]:
    """Name the reasons why the attempts after the first one succeed or fail."""
    branches = set()
    owner = attempts[0]
    for attempt in attempts[1:]:
        if attempt.step in winning_steps:
            branches.add("the session has expired")
            owner = attempt
        elif owner.client not in attempt.seconds_down:
            branches.add("the owner runs")
        else:
            branches.add("the session lasts" if owner.mode == "EPHEMERAL" else "the node is persistent")
    return branches


@balanced("the owner runs", "the session lasts", "the session has expired", "the node is persistent", cases=2)
def who_is_master(rng: ProblemRandom) -> Problem | None:
    """Who gets to create the node?"""
    attempts = _draw_attempts(rng)
    wrong_steps = _mistakes_about_the_master(attempts)
    expected_steps = _winning_steps(attempts, {"EPHEMERAL": SESSION_TIMEOUT})
    if len(expected_steps) < 2:
        return None  # It would be too easy, so we can save the slow simulated run.

    run = Run("zookeeper", f"clients={len(attempts)}")
    results: dict[int, str] = {}
    for attempt in attempts:
        if attempt.crashed_before:
            run.do(f"crash {attempt.crashed_before}")
            run.note(tr("{node} crashes and never recovers.", node=attempt.crashed_before))
        if attempt.pause:
            run.wait(attempt.pause)
            run.note(tr("Time passes: {count} s.", count=attempt.pause))
        results[attempt.step] = _call(run, attempt.client, f"Create('/master', mode=CreateMode.{attempt.mode})")

    given = tr(
        "Initially, /master does not exist. Sessions time out after 10 s, and a running client pings the server about "
        "every 3 s."
    )
    rule = tr(
        "A node disappears with its owner only if it is ephemeral, and then only once the owner's session has expired."
    )
    branches = _branches_of_attempts(attempts, expected_steps)
    return _ask_which_steps_succeed(run, given, results, rule, wrong_steps, branches)


def _mistakes_about_the_master(attempts: Sequence[_CreateAttempt]) -> dict[str, list[int]]:
    """The steps that would create /master under each misconception about the end of a node."""
    if_gone_at_once = _winning_steps(attempts, {"EPHEMERAL": 0})
    if_all_expire = _winning_steps(attempts, {"EPHEMERAL": SESSION_TIMEOUT, "PERSISTENT": SESSION_TIMEOUT})
    if_none_expires = _winning_steps(attempts, {})
    return {
        tr("An ephemeral node is deleted as soon as its owner crashes."): if_gone_at_once,
        tr("Every node is deleted when the session that created it ends."): if_all_expire,
        tr("Every node exists until a client deletes it."): if_none_expires,
    }


# -- versions and children ---------------------------------------------------------------------------------------------


ERRORS = ("NONODE", "NODEEXISTS", "BADVERSION", "NOTEMPTY")


def _draw_writes(rng: ProblemRandom, count: int) -> list[str]:
    """Draw requests that create, delete or write /a or /a/b. No operation occurs more than three times."""
    templates = [
        "Create('{path}')",
        "Delete('{path}', version={version})",
        "SetData('{path}', data=b'x', version={version})",
    ]
    requests = []
    for template in rng.sample(templates * 3, count):
        path = rng.choice(("/a", "/a/b"))
        version = rng.choice((0, 0, 1, -1))
        requests.append(template.format(path=path, version=version))
    return requests


def _succeeding(
    requests: list[str], *, version_increment: int = 1, has_wildcard: bool = True, deletes_children: bool = False
) -> list[int]:
    """The numbers of the requests that succeed on a model of the tree, in which only /a exists at first.

    The defaults are ZooKeeper's rules: SetData adds 1 to the version, the version -1 is a wildcard that matches any
    version, and a node with children cannot be deleted. Any other value models a misconception.
    """
    versions = {"/a": 0}  # the version of each node that exists
    succeeded = []
    for number, request in enumerate(requests, 1):
        path = _path_of(request)
        if request.startswith("Create"):
            parent_exists = path == "/a" or "/a" in versions
            if parent_exists and path not in versions:
                versions[path] = 0
                succeeded.append(number)
            continue

        # Both SetData and Delete need a node with the version that the request expects.
        expected_version = int(VERSION.findall(request)[0])
        matches_any = has_wildcard and expected_version == -1
        if path not in versions or not (matches_any or expected_version == versions[path]):
            continue
        has_child = f"{path}/b" in versions
        if request.startswith("SetData"):
            versions[path] += version_increment
            succeeded.append(number)
        elif deletes_children or not has_child:
            versions = {other: version for other, version in versions.items() if not other.startswith(path)}
            succeeded.append(number)
    return succeeded


def _run_writes(requests: list[str]) -> tuple[Run, list[str]]:
    """Let one client make these calls to a server that has only /a. Returns the run, and the result of each call."""
    run = Run("zookeeper", "clients=1, nodes=/a")
    results = [_call(run, "c1", request) for request in requests]
    return run, results


@balanced("OK", *ERRORS, cases=2)
def which_succeed(rng: ProblemRandom) -> Problem | None:
    """Which requests succeed?"""
    requests = _draw_writes(rng, 7)
    wrong_steps = {
        tr("SetData leaves the version unchanged."): _succeeding(requests, version_increment=0),
        tr("Version -1 never matches a node's version."): _succeeding(requests, has_wildcard=False),
        tr("Deleting a node also deletes its children."): _succeeding(requests, deletes_children=True),
    }

    run, results = _run_writes(requests)
    results_by_step = dict(enumerate(results, 1))
    given = tr("The node /a has just been created. A client then makes the following calls.")
    rule = tr(
        "A new node has version 0, and each successful SetData increases the version by 1. A request with version -1 "
        "matches any version."
    )
    return _ask_which_steps_succeed(run, given, results_by_step, rule, wrong_steps)


@balanced(*ERRORS, cases=2)
def why_it_fails(rng: ProblemRandom) -> Problem | None:
    """Why does this request fail?"""
    requests = _draw_writes(rng, 6)
    # The problem is about step 6. An earlier step is a cause of its failure if step 6 succeeds in a run without it.
    earlier_steps = [step_name(number) for number in range(1, 6)]
    requests_without = {}  # for each earlier step, the list of requests without that step
    for index, step in enumerate(earlier_steps):
        requests_without[step] = requests[:index] + requests[index + 1 :]

    # We want a draw in which step 6 fails, at least three steps succeed, and step 6 has a cause. Our model checks that
    # before any slow simulated run. In a list without one step, the last request has the number 5.
    succeeded = _succeeding(requests)
    if 6 in succeeded or len(succeeded) < 3:
        return None
    if not any(5 in _succeeding(remaining) for remaining in requests_without.values()):
        return None

    run, results = _run_writes(requests)
    *earlier_results, error = results
    is_cause = {}
    for step, remaining in requests_without.items():
        _, results_without_step = _run_writes(remaining)
        is_cause[step] = results_without_step[-1] == "OK"

    replies = listed(f"{step} {result}" for step, result in zip(earlier_steps, earlier_results, strict=True))
    causes = [step for step in earlier_steps if is_cause[step]]
    template = (
        "The replies to the earlier steps are as follows: {replies}. Step 6 fails with {error}, but it succeeds in a "
        "run that omits {causes}."
    )
    reason = tr(template, replies=replies, error=error, causes=listed(causes, " or "))
    given = tr("The node /a has just been created. A client then makes the following calls.")
    question = tr(
        "Step 6 fails. Select the error that it returns. Also select each earlier step that is a cause, meaning that "
        "leaving out that one step would have made step 6 succeed."
    )

    is_the_error = {name: name == error for name in ERRORS}
    # `ticked` makes a multiple-choice question: it returns the right options, all options, and "several may be right".
    right, options, several = ticked(is_the_error | is_cause)
    mistakes = _mistakes_about_the_cause(requests, error, last_success=succeeded[-1])
    return Problem(
        run, given, run.table, question, reason, right, options, several, mistakes=mistakes, branches=[error]
    )


def _mistakes_about_the_cause(requests: list[str], error: str, last_success: int) -> dict[str, list[str]]:
    """The answer that a student would give under each misconception about why the last request fails.

    Each answer names the right `error`, but blames steps by a wrong rule. `last_success` is a step's number.
    """
    *earlier_requests, failed_request = requests
    steps_on_same_node = []
    for number, request in enumerate(earlier_requests, 1):
        if _path_of(request) == _path_of(failed_request):
            steps_on_same_node.append(step_name(number))
    return {
        tr("The most recent request for the same node is the cause."): [error, *steps_on_same_node[-1:]],
        tr("Every earlier request for the same node is a cause."): [error, *steps_on_same_node],
        tr("The most recent successful request is the cause."): [error, step_name(last_success)],
    }


# -- sequential nodes --------------------------------------------------------------------------------------------------

CREATE_SEQUENTIAL = "Create('/{parent}/n-', mode=CreateMode.PERSISTENT_SEQUENTIAL)"


def _draw_changes_of_children(rng: ProblemRandom) -> list[str]:
    """Draw requests that create or delete a child of /a or, less often, a child of /b."""
    count = rng.randint(6, 8)
    templates = (CREATE_SEQUENTIAL, "Create('/{parent}/x')", "Delete('/{parent}/x')")
    requests = []
    for template in rng.choices(templates, weights=(2, 2, 1), k=count):
        parent = rng.choice(("a", "a", "a", "b"))
        requests.append(template.format(parent=parent))
    return requests


@balanced("a plain create counts", "a delete does not", "another parent does not", "a failure does not", cases=3)
def next_number(rng: ProblemRandom) -> Problem:
    """Which number does the sequential node get?"""
    run = Run("zookeeper", "clients=1, nodes=/a+/b")
    successes = {}  # the requests that have succeeded, by their step numbers
    requests = _draw_changes_of_children(rng)
    for number, request in enumerate(requests, 1):
        if _call(run, "c1", request) == "OK":
            successes[number] = request

    # The problem asks about this last call. Its answer is a path that ends with a number of ten digits.
    _call(run, "c1", CREATE_SEQUENTIAL.format(parent="a"))
    sequence_number = int(run["c1"].answer[-10:])

    def steps_that_begin_with(prefix: str) -> list[int]:
        return [number for number, request in successes.items() if request.startswith(prefix)]

    creates_under_a = steps_that_begin_with("Create('/a")
    deletes_under_a = steps_that_begin_with("Delete('/a")
    wrong_numbers = {
        tr("Only sequential nodes count."): len(steps_that_begin_with("Create('/a/n-")),
        tr("The sequence number is the number of children that currently exist."): len(creates_under_a)
        - len(deletes_under_a),
        tr("All the nodes on a server share a single counter."): len(steps_that_begin_with("Create(")),
        tr("Sequence numbers start at 1."): len(creates_under_a) + 1,
    }
    mistakes = {misconception: [str(number)] for misconception, number in wrong_numbers.items()}

    given = tr(
        "The nodes /a and /b have just been created. A client then makes the following calls, some of which may fail."
    )
    question = tr("What is the sequence number of the node created in the last step?")
    steps = listed(creates_under_a)
    reason = tr(
        "The sequence number is the number of children that have previously been created under /a. Steps that created "
        "one: {steps}.",
        steps=steps,
    )
    problem = Problem(run, given, run.table, question, reason, [str(sequence_number)], mistakes=mistakes)

    applies = {
        "a plain create counts": steps_that_begin_with("Create('/a/x"),
        "a delete does not": deletes_under_a,
        "another parent does not": steps_that_begin_with("Create('/b"),
        "a failure does not": len(successes) < len(requests),
    }
    options = [str(number) for number in range(len(requests) + 2)]
    return problem._replace(options=options, branches=[branch for branch in applies if applies[branch]])


# -- watches -----------------------------------------------------------------------------------------------------------


class _Watch(NamedTuple):
    path: str
    kind: str  # "data" for a watch from Exists or GetData, and "children" for one from GetChildren


def _triggered_by(write: str, *, by_kind: bool, notifies_parent: bool) -> set[_Watch]:
    """The watches that this write, such as ``Delete('/a/b')``, would fire if they were set.

    ZooKeeper's rules have both flags true. Without `by_kind`, any write fires all watches on its node and its parent.
    Without `notifies_parent`, a create or a delete does not fire the parent's watch on its children.
    """
    path = _path_of(write)
    parent, _, _ = path.rpartition("/")
    if not by_kind:
        return {_Watch(path, "data"), _Watch(path, "children"), _Watch(parent, "data"), _Watch(parent, "children")}

    triggered = {_Watch(path, "data")}
    creates_or_deletes = not write.startswith("SetData")
    if creates_or_deletes:
        triggered.add(_Watch(path, "children"))
        if notifies_parent:
            triggered.add(_Watch(parent, "children"))
    return triggered


def _firing(requests: list[str], *, once: bool = True, by_kind: bool = True, notifies_parent: bool = True) -> list[str]:
    """The names of the steps that fire a watch, in a model of the server's watches.

    The defaults are ZooKeeper's rules: a watch fires only `once`, it fires only for its own kind of change, and a
    create or a delete fires the watch on the children of the parent. Any other value models a misconception.
    """
    watches: set[_Watch] = set()
    firing_steps = []
    for number, request in enumerate(requests, 1):
        if "watch=True" in request:
            kind = "children" if request.startswith("GetChildren") else "data"
            watches.add(_Watch(_path_of(request), kind))
            continue
        fired = watches & _triggered_by(request, by_kind=by_kind, notifies_parent=notifies_parent)
        if fired:
            firing_steps.append(step_name(number))
        if once:
            watches -= fired
    return firing_steps


def _possible_requests(client: str, path: str, *, exists: bool) -> list[str]:
    """The requests for this path that would make sense now. c1 sets watches, and c2 writes."""
    if client == "c1":
        reads = ("Exists", "GetData", "GetChildren") if exists else ("Exists",)
        return [f"{read}('{path}', watch=True)" for read in reads]
    if not exists:
        return [f"Create('{path}')"]
    writes = [f"SetData('{path}', data=b'x')"]
    if path != "/a":  # it is the parent of the other nodes
        writes.append(f"Delete('{path}')")
    return writes


def _draw_watches_and_writes(rng: ProblemRandom) -> list[tuple[str, str]]:
    """Draw the client and the request of each step. c1 begins with two watches, and c2 makes the last write."""
    middle = ["c1", "c2", "c2", "c2", "c1", "c2"]  # the clients of the steps in between, which we shuffle
    clients = ["c1", "c1", *rng.sample(middle, len(middle)), "c2"]

    existing_paths = {"/a", "/a/b"}
    calls = []
    for client in clients:
        path = rng.choice(("/a", "/a/b", "/a/c"))
        request = rng.choice(_possible_requests(client, path, exists=path in existing_paths))
        calls.append((client, request))
        if request.startswith("Create"):
            existing_paths.add(path)
        elif request.startswith("Delete"):
            existing_paths.remove(path)
    return calls


@balanced("NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged", cases=2)
def which_fire(rng: ProblemRandom) -> Problem | None:
    """Which watches fire?"""
    calls = _draw_watches_and_writes(rng)
    requests = [request for _, request in calls]
    mistakes = {
        tr("A watch remains set after it has fired."): _firing(requests, once=False),
        tr("A watch fires on any change to its node or to one of the node's children."): _firing(
            requests, by_kind=False
        ),
        tr("A watch fires only for a request that names its path."): _firing(requests, notifies_parent=False),
    }

    run = Run("zookeeper", "nodes=/a+/a/b", board="watches")
    events_by_step = {}  # for each write of c2, the events that c1 has received because of it
    for number, (client, request) in enumerate(calls, 1):
        received_before = len(run.received("c1"))
        _call(run, client, request)
        if client == "c2":
            new_messages = run.received("c1")[received_before:]
            events = [message for message in new_messages if isinstance(message, Event)]
            # NAMES has Apache's name for each type of event, such as NodeCreated.
            events_by_step[step_name(number)] = [f"{NAMES[event.type.name]} {event.path}" for event in events]

    given = tr("Initially, /a and /a/b exist but /a/c does not. Each call completes before the next one begins.")
    question = tr("Which steps cause a watch event to be sent to c1?")
    clauses = [f"{step}: {listed(names)}" for step, names in events_by_step.items() if names]
    all_events = listed(clauses, "; ")
    reason = tr(
        "A watch fires only once, and only for the kind of change that it was set for. c1 receives these events: "
        "{found}.",
        found=all_events,
    )
    # `ticked` makes a multiple-choice question: it returns the right options, all options, and "several may be right".
    right, options, several = ticked({step: bool(names) for step, names in events_by_step.items()})
    event_types = {NAMES[message.type.name] for message in run.received("c1") if isinstance(message, Event)}
    problem = Problem(run, given, run.table, question, reason, right, options, several, mistakes=mistakes)
    return problem._replace(branches=event_types)


# -- a shared lock -----------------------------------------------------------------------------------------------------

# The runs in released answer keys have up to eight clients.
READERS = ("c1", "c2", "c3", "c4", "c7", "c8")
WRITERS = ("c5", "c6")


async def hold(zk: ZooKeeper) -> None:
    """Take the shared lock, and keep it. The stored runs of `lock_line` name this recipe, so its name must stay."""
    lock_class = ReadLock if zk.me in READERS else WriteLock
    async with lock_class(zk, "/lock"):
        await enter(zk.me)
        await zk.sleep(3600)


@balanced("a writer", "one reader", "several readers", cases=5)
def lock_line(rng: ProblemRandom) -> Problem | None:
    """Who holds the shared lock?"""
    count = 6
    clients = sorted(READERS + WRITERS)[:count]
    line = rng.sample(clients, count)  # the order in which the clients wait for the lock
    crashed = sorted(rng.sample(line[:4], 2))
    remaining = [client for client in line if client not in crashed]

    run = _run_lock(line, crashed)

    given, table, question = _present_line(line, crashed)
    new_line = listed(remaining)
    reason = tr(
        "The remaining clients are queued in the order {line}. A writer waits for every client ahead of it, whereas a "
        "reader waits only for the writers ahead of it.",
        line=new_line,
    )
    remaining_writers = [client for client in remaining if client in WRITERS]
    if remaining_writers:
        reason += " " + tr("Therefore, no client behind the writer {node} holds the lock.", node=remaining_writers[0])

    # `ticked` makes a multiple-choice question: it returns the right options, all options, and "several may be right".
    right, options, several = ticked({client: bool(run[client].holds) for client in sorted(remaining)})
    options = clients  # If the crashed clients were left out, the options would do a part of the student's work.
    mistakes = _mistakes_about_the_lock(line, remaining)
    readers = "one reader" if len(right) == 1 else "several readers"
    branch = "a writer" if right[0] in WRITERS else readers
    return Problem(run, given, table, question, reason, right, options, several, mistakes=mistakes, branches=[branch])


def _present_line(line: list[str], crashed: list[str]) -> tuple[str, Table, str]:
    """The situation, the table and the question of a problem on the shared lock."""
    given = tr(
        "Six clients have requested a shared (read-write) lock in the order shown, and none of them releases it."
    )
    role_of = {client: tr("reader") if client in READERS else tr("writer") for client in line}

    # Several cases share the question, so only the table says who crashes.
    table: list[Sequence[object]] = [(tr("Number"), tr("Client"))]
    for number, client in enumerate(line):
        remarks = [tr("later crashes")] if client in crashed else []
        table.append((number, listed([client, role_of[client], *remarks])))
    return (
        given,
        table,
        tr(
            "The two clients marked in the table crash, and their sessions expire. Which clients hold the lock "
            "afterward?"
        ),
    )


def _run_lock(line: list[str], crashed: list[str]) -> Run:
    """Let the clients join the `line` for the lock in this order. Then some crash, and their sessions expire."""
    run = Run("zookeeper", f"clients={len(line)}, nodes=/lock, recipe={__name__}:hold")
    for client in line:
        run.do(f"deliver {client} -> zk Create")
    run.wait()
    run.skip_to_here()  # the problem's replay shows all steps so far as one picture
    for client in crashed:
        run.do(f"crash {client}")
    run.wait(SESSION_TIMEOUT + 1)
    return run


def _holders(line: list[str]) -> list[str]:
    """The clients that hold a shared lock: a writer at the head of the line, or all readers before the first writer."""
    if line[0] in WRITERS:
        return line[:1]
    readers = []
    for client in line:
        if client in WRITERS:
            break
        readers.append(client)
    return readers


def _mistakes_about_the_lock(line: list[str], remaining: list[str]) -> dict[str, list[str]]:
    """The holders of the lock under each misconception, when only the `remaining` clients of the `line` are alive."""
    only_the_first = remaining[:1]
    if remaining[0] in READERS:
        if_readers_pass = [client for client in remaining if client in READERS]
    else:
        if_readers_pass = only_the_first  # this writer is not waiting: it holds the lock
    surviving_holders = [client for client in _holders(line) if client in remaining]
    return {
        tr("Only the first client in line holds the lock."): only_the_first,
        tr("A reader may overtake a writer that is still waiting."): if_readers_pass,
        tr("A crashed client keeps its place in line."): surviving_holders,
    }


# -- a queue -----------------------------------------------------------------------------------------------------------


@balanced("OK", "NONODE", cases=2)
def take_an_element(rng: ProblemRandom) -> Problem | None:
    """Who gets an element of the queue?"""
    # The tree begins with the queue /q and its five elements. A "+" separates the paths.
    run = Run("zookeeper", "clients=3, nodes=/q+/q/e-0+/q/e-1+/q/e-2+/q/e-3+/q/e-4")
    target_of: dict[str, str] = {}  # the element that a consumer will try to delete in its next step
    first_to_see: dict[str, str] = {}  # for each element, the first consumer that saw it at the head of the queue
    results = {}  # the result of each delete, by its step number
    deletes_by_first_to_see = []

    # Each consumer alternates between two steps: it lists the queue, and it deletes the lowest element of that list.
    for number, client in enumerate(rng.choices(("c1", "c2", "c3"), k=10), 1):
        has_listed_queue = client in target_of
        if not has_listed_queue:
            _call(run, client, "GetChildren('/q')", tr("{node} lists the elements of the queue.", node=client))
            element = min(run[client].answer)
            target_of[client] = element
            first_to_see.setdefault(element, client)
        else:
            element = target_of.pop(client)
            description = tr("{node} tries to delete the lowest-numbered element in its latest listing.", node=client)
            results[number] = _call(run, client, f"Delete('/q/{element}')", description)
            if first_to_see[element] == client:
                deletes_by_first_to_see.append(number)

    wrong_steps = {
        tr("Deleting an element that has already been deleted succeeds."): list(results),
        tr("An element belongs to the first consumer that sees it."): deletes_by_first_to_see,
    }
    given = tr("Three consumers share a queue that initially holds five elements.")
    rule = tr("Several consumers may see the same element, but only the first one that tries to delete it succeeds.")
    return _ask_which_steps_succeed(run, given, results, rule, wrong_steps)


# -- a fault with requests in flight -----------------------------------------------------------------------------------

NEW_PATHS = ("/a", "/b", "/c", "/d")
"""The client sends a create for each of these paths, without waiting for a reply in between."""


class _Progress(NamedTuple):
    """How far the creates had come at the moment of the fault. Both fields keep the order of the calls."""

    logged: tuple[str, ...]  # the server had appended these to its log
    forced: tuple[str, ...]  # it had also forced these to disk


def _take_random_steps(run: Run, rng: ProblemRandom, sent: tuple[str, ...]) -> _Progress:
    """Deliver some requests and replies, and force the server's log now and then. No timer fires meanwhile."""
    descriptions = {
        ("deliver", "zk"): tr("The server receives the next request and appends it to its log."),
        ("sync", "zk"): tr("The server forces its log to disk."),
        ("deliver", "c1"): tr("The client receives the next reply."),
    }
    logged_count = 0
    forced_count = 0
    step_count = rng.randint(4, 9)
    for _ in range(step_count):
        possible_moves = [move for move in run.world.moves() if move.verb != "fire"]  # "fire" is a timer's step
        move = rng.choice(possible_moves)
        run.do(move, sync=False)  # the log is forced only if that move is drawn
        run.note(descriptions[move.verb, move.actor or ""])
        if move.verb == "deliver" and move.actor == "zk":
            logged_count += 1
        elif move.verb == "sync":
            forced_count = logged_count
    return _Progress(logged=sent[:logged_count], forced=sent[:forced_count])


def _statements(existing: Sequence[str], answered: Sequence[str]) -> list[str]:
    """The problem's options that are true if the `existing` nodes exist, and only the `answered` got a reply."""
    statements = [tr("{path} exists", path=path) for path in sorted(existing)]
    for path in NEW_PATHS:
        if path not in answered:
            statements.append(tr("creating {path} failed with ConnectionLoss", path=path))
    return statements


def _present_calls(run: Run, sent: Sequence[str]) -> tuple[str, Table]:
    """The situation and the table of a problem on a fault with requests in flight."""
    headings, *steps = run.table
    table = [headings, (tr("Order of the creates"), listed(sent)), *steps]
    return tr(
        "A client has sent four create requests without waiting for the replies. When the fault in the last step "
        "occurs, all messages in flight are lost."
    ), table


def _fates_of_requests(answered: Sequence[str], progress: _Progress) -> set[str]:
    """Name how far each of the requests had come at the moment of the fault."""
    fates = set()
    for path in NEW_PATHS:
        if path in answered:
            fates.add("answered")
        elif path in progress.forced:
            fates.add("forced")
        else:
            fates.add("logged" if path in progress.logged else "in flight")
    return fates


@balanced("answered", "forced", "logged", "in flight", cases=2)
def lost_connection(rng: ProblemRandom, *, crash: bool = False) -> Problem | None:
    """What is left when the connection breaks?"""
    run = Run("zookeeper", "clients=1", board="files" if crash else "client")
    sent = tuple(rng.sample(NEW_PATHS, len(NEW_PATHS)))
    for path in sent:
        run.do(f"submit c1 Create('{path}')")
    progress = _take_random_steps(run, rng, sent)  # which creates the server has logged, and which it has forced
    # With `sync=False`, the disk does not catch up after these steps.
    if crash:
        run.do("crash zk", "recover zk", sync=False)
        run.note(tr("Power fails, and any writes not yet forced to disk are lost. The server restarts."))
    else:
        run.do("reset c1 -> zk", sync=False)
        run.note(tr("The connection breaks."))
    run.wait(4)  # the client connects again

    paths_in_tree = {node.path for node in run["zk"].view.nodes}
    existing = [path for path in sent if path in paths_in_tree]
    replies = [message for message in run.received("c1") if isinstance(message, Reply)]
    answered = [reply.value for reply in replies if reply.value in NEW_PATHS]

    given, table = _present_calls(run, sent)
    question = tr("Which statements are true after the client has reconnected?")
    template = (
        "Creates that end up on disk: {made}. Creates whose reply reaches the client: {told}. Each remaining call "
        "fails, whether or not the server executed it, and the client doesn't resend it."
    )
    reason = tr(template, made=listed(existing), told=listed(answered))
    forced_later = existing[len(progress.forced) :]
    if forced_later:
        reason += " " + tr("The server keeps running, so it forces {paths} to disk later.", paths=listed(forced_later))

    all_statements = _statements(existing=NEW_PATHS, answered=())
    true_statements = _statements(existing, answered)
    # `ticked` makes a multiple-choice question: it returns the right options, all options, and "several may be right".
    right, options, several = ticked({statement: statement in true_statements for statement in all_statements})
    mistakes = _mistakes_about_the_fault(existing, answered, progress, crash=crash)
    fates = _fates_of_requests(answered, progress)
    return Problem(run, given, table, question, reason, right, options, several, mistakes=mistakes, branches=fates)


def _mistakes_about_the_fault(
    existing: Sequence[str], answered: Sequence[str], progress: _Progress, *, crash: bool
) -> dict[str, list[str]]:
    """The statements that would be true under each misconception about a lost connection or a crash."""
    if_only_answered_exist = _statements(existing=answered, answered=answered)
    if_forced_are_answered = _statements(existing, answered=progress.forced)
    if_all_are_repeated = _statements(existing=NEW_PATHS, answered=NEW_PATHS)
    mistakes = {
        tr("ConnectionLoss means that the request was not executed."): if_only_answered_exist,
        tr(
            "A call succeeds once its write has been forced to disk, even if the reply is lost."
        ): if_forced_are_answered,
        tr("The client resends its outstanding requests."): if_all_are_repeated,
    }
    if crash:
        mistakes[tr("Everything that was appended to the log survives.")] = _statements(progress.logged, answered)
    else:
        mistakes[tr("A broken connection undoes any writes that have not been forced to disk.")] = _statements(
            progress.forced, answered
        )
    return mistakes


@balanced("answered", "forced", "logged", "in flight", cases=2)
def power_failure(rng: ProblemRandom) -> Problem | None:
    """Which writes survive a power failure?"""
    return lost_connection(rng, crash=True)


# -- the length of a frame ---------------------------------------------------------------------------------------------

LENGTH_SIZE = 4  # the bytes of the length before a frame, a path or data
HEADER_SIZE = 8  # the bytes of a request's xid and opcode


@balanced("a flag", "a version", "data", cases=4)
def frame_length(rng: ProblemRandom) -> Problem:
    """How long is this frame?"""
    path = "/" + rng.choice(("a", "db", "app", "jobs", "queue", "config", "workers"))
    data = 7 ** rng.randint(1, 8)  # a number with one to seven digits
    without_data = [("GetData", ["watch=True"]), ("Exists", ["watch=False"]), ("Delete", ["version=0"])]
    with_data = [("SetData", [f"data=b'{data}'", "version=0"])]
    operation, arguments = rng.choice(without_data + with_data * 3)  # half of the problems have data
    request = f"{operation}('{path}', {', '.join(arguments)})"

    run = Run("zookeeper", f"clients=1, nodes={path}", board="bytes")
    _call(run, "c1", request)
    _, frame = frame_of_request(run.received("zk")[0])

    path_size = LENGTH_SIZE + len(path)
    end_of_path = LENGTH_SIZE + HEADER_SIZE + path_size
    rest = frame[end_of_path:]  # the bytes of the other arguments
    parts = f"{LENGTH_SIZE} + {HEADER_SIZE} + {path_size} + {len(rest)} ({rest.hex(' ')})"
    question = tr("How many bytes long is the frame, including its length field?")
    reason = tr(
        "Add up the sizes of the length field, the header, the path with its length prefix, and the remaining fields: "
        "{parts}.",
        parts=parts,
    )

    fields_with_length = 2 if operation == "SetData" else 1  # the path, and the data if there is any
    wrong_lengths = {
        tr("A request has no header with an xid and an opcode."): len(frame) - HEADER_SIZE,
        tr("Paths and data are sent without a length prefix."): len(frame) - LENGTH_SIZE * fields_with_length,
        tr("Every field after the path takes four bytes."): end_of_path + 4 * len(arguments),
    }
    mistakes = {misconception: [str(length)] for misconception, length in wrong_lengths.items()}
    return Problem(
        run,
        given=tr("A client that is already connected sends the following request."),
        table=[("", ""), (tr("Request"), request)],
        question=question,
        reason=reason,
        right=[str(len(frame))],
        mistakes=mistakes,
        options=[str(length) for length in numbers_around(rng, len(frame), wrong_lengths.values(), count=7)],
        branches=[{"SetData": "data", "Delete": "a version"}.get(operation, "a flag")],
    )
