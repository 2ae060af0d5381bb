"""Problems on ZooKeeper. The real server and the real client carry out each request."""

from random import Random

from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, Run, listed, step_name, ticked
from consensus_lab.zookeeper.client import ZooKeeper, enter
from consensus_lab.zookeeper.recipes.locks import ReadLock, WriteLock
from consensus_lab.zookeeper.simulation.board.watches import NAMES
from consensus_lab.zookeeper.simulation.messages import Event, Refused
from consensus_lab.zookeeper.simulation.wire import frame_of_request

READERS, WRITERS = ("c1", "c2", "c3", "c4"), ("c5", "c6")


def _call(run: Run, client: str, request: str, event: str = "") -> str:
    """Make a call as one step of the problem. Returns OK or the name of the error."""
    run.do(f"submit {client} {request}")
    run.wait()
    run.note(event or f"{client}: {request.replace('mode=CreateMode.', '')}")
    return str(run[client].answer) if isinstance(run[client].view.answer, Refused) else "OK"


def _successes(run: Run, given: str, results: dict[int, str], rule: str) -> Problem | None:
    """Ask which of the steps in `results` succeed."""
    replies = listed(f"{step_name(number)} {result}" for number, result in results.items())
    reason = tr("{rule} The server replies: {replies}.", rule=rule, replies=replies)
    claims = {step_name(number): result == "OK" for number, result in results.items()}
    problem = Problem(run, given, run.table, tr("Which of these steps succeed?"), reason, *ticked(claims))
    return problem if 2 <= len(problem.right) < len(claims) else None


def who_is_master(dice: Random) -> Problem | None:
    """Who gets to create the node?"""
    run, results, owner = Run("zookeeper", "clients=4"), {}, ""
    for client in dice.sample(["c1", "c2", "c3", "c4"], 4):
        if owner in run.world.processes and dice.random() < 0.8:
            run.do(f"crash {owner}")
            run.note(tr("{node} crashes for good.", node=owner))
        if owner:  # no sum of these times is near the timeout, so the moment of the last ping does not matter
            run.wait(seconds := dice.choice((1, 2, 12, 15)))
            run.note(tr("Time passes: {count} s.", count=seconds))
        mode = dice.choice(("EPHEMERAL", "EPHEMERAL", "PERSISTENT"))
        results[len(run.events)] = _call(run, client, f"Create('/master', mode=CreateMode.{mode})")
        owner = client if results[len(run.events)] == "OK" else owner
    given = tr("/master does not exist. Sessions time out after 10 s, and a running client pings about every 3 s.")
    rule = tr("Only an ephemeral node goes with its owner, and only when the session has timed out.")
    return _successes(run, given, results, rule)


def which_succeed(dice: Random) -> Problem | None:
    """Which requests succeed?"""
    run, forms = Run("zookeeper", "clients=1, nodes=/a"), ("Create('{}')", "Delete('{}', version={})")
    drawn = dice.sample([*forms, "SetData('{}', data=b'x', version={})"] * 3, 7)
    requests = [form.format(dice.choice(("/a", "/a/b")), dice.choice((0, 0, 1, -1))) for form in drawn]
    results = {number: _call(run, "c1", request) for number, request in enumerate(requests, 1)}
    rule = tr("A new node has version 0, each SetData adds 1, and -1 matches any version.")
    return _successes(run, tr("/a has just been created. A client makes these calls."), results, rule)


def next_number(dice: Random) -> Problem:
    """Which number does the sequential node get?"""
    run = Run("zookeeper", "clients=1, nodes=/a+/b")
    sequential = "Create('/{}/n-', mode=CreateMode.PERSISTENT_SEQUENTIAL)"
    forms = dice.choices([sequential, "Create('/{}/x')", "Delete('/{}/x')"], (2, 2, 1), k=dice.randint(6, 8))
    requests = [*(form.format(dice.choice("aaab")) for form in forms), sequential.format("a")]
    done = [at for at, each in enumerate(requests, 1) if _call(run, "c1", each) == "OK" and "Create('/a" in each]
    given = tr("/a and /b have just been created. A client makes these calls, of which some may fail.")
    reason = tr("The number counts the children created under /a before. Steps: {steps}.", steps=listed(done[:-1]))
    question = tr("Which sequence number does the node of the last step get?")
    return Problem(run, given, run.table, question, reason, [str(int(run["c1"].answer[-10:]))])


def session_expiry(dice: Random, *, buckets: bool = False) -> Problem | None:
    """When does this session expire?"""
    speeds = f"clocks=c1*{dice.randint(85, 99) / 100}+c2*1.7"  # time passes only with steps, so c2 pings in between
    run = Run("zookeeper", f"buckets={'yes' if buckets else 'no'}", board="sessions", conditions=speeds)
    run.wait(dice.randint(7, 22))
    said = {"crash c1": tr("c1 is killed, and its connection is closed."), "pause c1": tr("c1 is paused for a minute.")}
    restart = {"crash zk": tr("The server crashes."), "recover zk": tr("The server is back.")}
    for fault in [dice.choice(list(said)), *(restart if not buckets and dice.random() < 0.5 else ())]:
        run.do(fault)
        run.wait(3)
    while ("c1", True) in run["zk"].view.sessions:
        run.run(steps=1)
        run.lines.append("run 1")
    said |= restart | {"deliver c1 -> zk Ping": tr("The server gets a ping from c1.")}
    steps = [(step.now * 10 // MICROSECOND / 10, step) for step in run.steps]
    rows = [(at, event) for at, step in steps for choice, event in said.items() if str(step.choice).startswith(choice)]
    if len(dict(rows)) < len(rows) or (buckets and rows[-2][0] % 2 == 0):  # the order of two events would be unclear
        return None
    given = tr("The session of c1 has a timeout of 10 s. Do not round to the server's ticks.")
    since = rows[-1 if fault in restart else -2][0]
    reason = tr("The timeout runs from the last ping or server restart, connected or not: {at} + 10.", at=since)
    if buckets:
        given = tr("The session of c1 has a timeout of 10 s. The server has a bucket for each tick: 2 s, 4 s, 6 s …")
        reason = tr("The last ping sets the deadline to {at} + 10, which is rounded up to the next tick.", at=since)
    table = [(tr("Time in s"), tr("What happens")), *rows]
    return Problem(run, given, table, tr("At which second does the session expire?"), reason, [f"{steps[-1][0]:g}"])


def expiry_bucket(dice: Random) -> Problem | None:
    """In which bucket does this session expire?"""
    return session_expiry(dice, buckets=True)


def which_fire(dice: Random) -> Problem | None:
    """Which watches fire?"""
    run, fired, paths = Run("zookeeper", "nodes=/a+/a/b", board="watches"), {}, ("/a", "/a/b", "/a/c")
    for client in ["c1", "c1", *dice.sample(["c1", "c2", "c2", "c2"], 4), "c2"]:
        path, known = dice.choice(paths), len(run.received("c1"))
        exists = path in (node.path for node in run["zk"].view.nodes)
        reads = [f"{verb}('{path}', watch=True)" for verb in ("Exists", "GetData", "GetChildren")[: 3 if exists else 1]]
        writes = [f"SetData('{path}', data=b'x')", *[f"Delete('{path}')"] * (path != "/a")]
        request = dice.choice(reads if client == "c1" else writes if exists else [f"Create('{path}')"])
        _call(run, client, request)
        if client == "c2":
            got = [each for each in run.received("c1")[known:] if isinstance(each, Event)]
            fired[step_name(len(run.events))] = [f"{NAMES[each.type.name]} {each.path}" for each in got]
    given = tr("/a and /a/b exist, and /a/c does not. Each call ends before the next begins.")
    found = listed((f"{step}: {listed(got)}" for step, got in fired.items() if got), "; ")
    reason = tr("A watch fires once, and only for its kind of change. The events: {found}.", found=found)
    claims = ticked({step: bool(got) for step, got in fired.items()})
    return Problem(run, given, run.table, tr("Which steps send c1 an event?"), reason, *claims)


async def hold(zk: ZooKeeper) -> None:
    """Take the shared lock, and keep it. The run files of `lock_line` name this recipe."""
    async with (ReadLock if zk.me in READERS else WriteLock)(zk, "/lock"):
        await enter(zk.me)
        await zk.sleep(3600)


def lock_line(dice: Random) -> Problem:
    """Who holds the shared lock?"""
    run, line = Run("zookeeper", f"clients=6, nodes=/lock, recipe={__name__}:hold"), dice.sample(READERS + WRITERS, 6)
    run.do(*(f"deliver {client} -> zk Create" for client in line))
    run.wait()
    run.skip_to_here()
    gone = sorted(dice.sample(line[:4], 2))
    run.do(*(f"crash {client}" for client in gone))
    run.wait(11)
    rows = [(at, client, tr("reader") if client in READERS else tr("writer")) for at, client in enumerate(line)]
    given = tr("Six clients are in line for a shared lock, and none releases it.")
    question = tr("{gone} crash, and their sessions expire. Who holds the lock then?", gone=listed(gone, " and "))
    left = [client for client in line if client not in gone]
    reason = tr("The line is now {line}. A writer waits for all before it, a reader for writers.", line=listed(left))
    claims = ticked({client: bool(run[client].holds) for client in sorted(left)})
    return Problem(run, given, [(tr("Number"), tr("Client"), tr("Role")), *rows], question, reason, *claims)


def take_an_element(dice: Random) -> Problem | None:
    """Who gets an element of the queue?"""
    run, results = Run("zookeeper", "clients=3, nodes=/q+/q/e-0+/q/e-1+/q/e-2+/q/e-3+/q/e-4"), {}
    lowest: dict[str, str] = {}
    for number, client in enumerate(dice.choices(("c1", "c2", "c3"), k=10), 1):
        if client in lowest:
            event = tr("{node} tries to delete the lowest element of its latest list.", node=client)
            results[number] = _call(run, client, f"Delete('/q/{lowest.pop(client)}')", event)
        else:
            _call(run, client, "GetChildren('/q')", tr("{node} lists the queue.", node=client))
            lowest[client] = min(run[client].answer)
    rule = tr("Several consumers may see the same element, but only the first can delete it.")
    return _successes(run, tr("Three consumers share a queue of five elements."), results, rule)


def lost_connection(dice: Random, *, crash: bool = False) -> Problem | None:
    """What is left when the connection breaks?"""
    run, paths = Run("zookeeper", "clients=1", board="files" if crash else "client"), ("/a", "/b", "/c", "/d")
    run.do(*(f"submit c1 Create('{path}')" for path in paths))
    steps = {
        ("deliver", "zk"): tr("The server receives the next request, and appends it to its log."),
        ("sync", "zk"): tr("The server forces its log to disk."),
        ("deliver", "c1"): tr("The client receives the next reply."),
    }
    for _ in range(dice.randint(4, 7)):
        run.do(move := dice.choice([each for each in run.world.moves() if each.verb != "fire"]), sync=False)
        run.note(steps[move.verb, move.actor or ""])
    run.do(*(("crash zk", "recover zk") if crash else ("reset c1 -> zk",)), sync=False)
    run.note(tr("Power fails: unforced writes are lost. The server restarts." if crash else "The connection breaks."))
    run.wait(4)
    made = [node.path for node in run["zk"].view.nodes if node.path in paths]
    told = [each.value for each in run.received("c1") if getattr(each, "value", None) in paths]
    claims = {tr("{path} exists", path=path): path in made for path in paths}
    claims |= {tr("creating {path} gave ConnectionLoss", path=path): path not in told for path in paths}
    given = tr("A client has sent creates for /a, /b, /c and /d, in this order. A fault loses all messages under way.")
    said = "Reached the disk: {made}. Answered: {told}. Each other call fails, done or not, and is not sent again."
    reason = tr(said, made=listed(made), told=listed(told))
    return Problem(run, given, run.table, tr("What is true once the client is back?"), reason, *ticked(claims))


def power_failure(dice: Random) -> Problem | None:
    """Which writes survive a power failure?"""
    return lost_connection(dice, crash=True)


def frame_length(dice: Random) -> Problem:
    """How long is this frame?"""
    path, data = "/" + dice.choice(("a", "db", "app", "jobs", "queue", "config", "workers")), 7 ** dice.randint(1, 8)
    rests = {"GetData": "watch=True", "Exists": "watch=False", "Delete": "version=0"}
    verb, rest = dice.choice([*rests.items(), *[("SetData", f"data=b'{data}', version=0")] * 3])
    run = Run("zookeeper", f"clients=1, nodes={path}", board="bytes")
    _call(run, "c1", request := f"{verb}('{path}', {rest})")
    frame = frame_of_request(run.received("zk")[0])[1]
    parts = f"4 + 8 + {4 + len(path)} + {len(tail := frame[16 + len(path) :])} ({tail.hex(' ')})"
    given = tr("A connected client sends {request}.", request=request)
    reason = tr("Add the length field, the header, the path with its length, and the rest: {parts}.", parts=parts)
    return Problem(run, given, [], tr("How many bytes is the frame, with its length field?"), reason, [str(len(frame))])
