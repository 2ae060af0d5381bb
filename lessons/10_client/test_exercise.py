"""The tests for this lesson. You can read them, but you don't need to change them.

A function that takes the parameter `trial` specifies what a rule must do. `keeps` runs
that function on many generated cases and reports the smallest case that fails.

A script describes a run, with one step per line. In a script, clients send requests to
the real ZooKeeper server, with your class replacing one component of the client.
`shares_root` starts a real server and also connects a kazoo client to it.
"""

from typing import NamedTuple

import pytest
from consensus_lab.grading.exercise_checks import script, storm
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises import due, pools
from consensus_lab.grading.promises.judge import LONG, brief, keeps, works_off
from consensus_lab.zookeeper.client.cnxn import ClientSession, WrongReply
from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.errors import ConnectionLoss
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.recipes import locks
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients
from consensus_lab.zookeeper.teaching.exercises.servers.beside_kazoo import shares_root
from consensus_lab.zookeeper.teaching.exercises.stories import LOST_CALLS, ORDER
from consensus_lab.zookeeper.teaching.exercises.tree_requirements import show_requests
from consensus_lab.zookeeper.teaching.simulation.invariants import served
from consensus_lab.zookeeper.teaching.simulation.live_client import PendingAnswer
from consensus_lab.zookeeper.wire.opcodes import OpCode

points = pytest.mark.points
SERVERS = [
    ServerAddress(f"zk{number}", 2181) for number in (1, 2, 3, 10, 9, 4, 5, 6, 7, 8, 11)
]


class TestForecast:
    """A client orders something, and the connection breaks. How many
    orders are there?
    """

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", LOST_CALLS)
    def test_you_predict_the_number_of_orders(self, exercise, name):
        foretold(exercise.Forecast(), LOST_CALLS[name])


def goes_round(trial, count, successes):
    """The client tries its `count` servers in turn, and waits once in each round.

    Each number in `successes` says how many tries fail before the next one succeeds.
    After the last success, two whole rounds fail.
    """
    servers = SERVERS[:count]
    hosts = trial.kind(servers)
    outcomes = []
    for failures in successes:
        outcomes += [False] * failures + [True]
    outcomes += [False] * (2 * count + 1)

    round_start = 0  # the index of the server that worked last, or of the first one
    successful_tries = []
    for number, succeeds in enumerate(outcomes):
        trial.given(
            "with the servers {servers}, at attempt {number}, when the "
            "successful attempts were {good}",
            servers=", ".join(server.host for server in servers),
            number=number + 1,
            good=list(successful_tries),
        )
        index = number % count
        must_wait = number > 0 and index == round_start
        judge_next_server(trial, hosts.next(), servers, servers[index], must_wait)
        if succeeds:
            hosts.connected()
            round_start = index
            successful_tries.append(number + 1)


def judge_next_server(trial, result, servers, expected, must_wait):
    """Require that the `result` of `next` is the pair (expected, must_wait)."""
    is_pair = isinstance(result, tuple | list) and len(result) == 2
    trial.require(
        is_pair and result[0] in servers,
        "it returned {result}, but the client needs a pair. It consists of a server "
        "from the list, and whether to wait.",
        must="returns a pair: a server from the list, and whether to wait",
        result=brief(result),
    )
    server, waits = result
    trial.require(
        server == expected,
        "it chose {chosen}, not {next}. "
        "Unless it tries all servers in turn, it may miss the one that works.",
        due.returns((expected, must_wait)),
        chosen=server.host,
        next=expected.host,
    )
    if must_wait:
        trial.require(
            waits,
            "it does not wait before {server}, where the round began. "
            "While all servers are down, the client would try without a pause.",
            due.returns((expected, True)),
            server=server.host,
        )
    else:
        trial.require(
            not waits,
            "it waits before {server}, although the round is not over. "
            "The session may expire in that time.",
            due.returns((expected, False)),
            server=server.host,
        )


class TestRing:
    """The connection is lost. Which server does the client try next?"""

    @points(2, rubric="progress")
    def test_it_tries_all_servers_in_turn_and_waits_once_in_a_round(self, exercise):
        """It tries all servers in turn, and pauses once per round"""
        keeps(
            exercise.Ring,
            goes_round,
            count=pools.sizes,
            successes=pools.some(pools.one_of(range(13))),
        )


def packets(xids):
    """Make requests whose callers wait. Every second one asks for the same path."""
    types = (OpCode.get_data, OpCode.create, OpCode.get_data, OpCode.set_data)
    requests = []
    for place, xid in enumerate(xids):
        packet = Packet(types[place % 4], path=f"/node{place % 2}")
        packet.xid = xid
        packet.reply = PendingAnswer()
        requests.append(packet)
    return requests


def error_of(packet):
    """The error that the caller of this request gets, if any."""
    try:
        packet.reply.result()
    except Exception as error:
        return error
    return None


def add_unsent_requests(cnxn, count):
    """Put so many requests into the outgoing queue, and return them."""
    unsent = packets([0] * count)  # a request gets its xid only when it is sent
    cnxn.outgoing_queue += unsent
    return unsent


def leaves_unsent_requests(trial, cnxn, unsent):
    """Require that these requests still wait in the outgoing queue."""
    has_ended_one = any(packet.reply.done() for packet in unsent)
    trial.require(
        list(cnxn.outgoing_queue) == unsent and not has_ended_one,
        "it changed the outgoing queue or ended a request in it. "
        "Those were never sent, and must be sent once.",
        due.has("outgoing_queue", unsent),
    )


class WatcherView(NamedTuple):
    """What the default watcher finds at the moment when it is called."""

    state: KeeperState
    session: ClientSession
    last_host: int  # the index of the server that worked last


def is_ready_for_its_watchers(trial, greetings, unsent):
    """When the watchers hear of a new connection, the client's data is up to date."""
    cnxn = trial.kind(HostProvider(SERVERS[:3]), None)
    waiting = add_unsent_requests(cnxn, unsent)
    views = []

    def watcher(event):
        views.append(WatcherView(event.state, cnxn.session, cnxn.hosts.last))

    cnxn.event_thread.default_watchers[watcher] = None  # the dict is an ordered set
    for failures, read_only, id, timeout in greetings:
        cnxn.state = KeeperState.CONNECTING
        views.clear()
        for _ in range(failures):
            cnxn.hosts.next()
        server, _ = cnxn.hosts.next()
        trial.step(
            "{server} accepts session {id} for {timeout} ms, "
            "with read_only={read_only}",
            server=server.host,
            id=id,
            timeout=timeout,
            read_only=read_only,
        )
        session = ClientSession(timeout, id, b"password of %d" % id)
        cnxn.connected(session, read_only=read_only)
        state = KeeperState.CONNECTED_RO if read_only else KeeperState.CONNECTED
        judge_views(trial, cnxn, views, state, session, server)
        leaves_unsent_requests(trial, cnxn, waiting)


def judge_views(trial, cnxn, views, state, session, server):
    """The watcher must be called once, and must find this state, session and server."""
    heard_states = [view.state for view in views]
    trial.require(
        heard_states,
        "the watchers are not notified. They must be notified of {state} once, so "
        "that the program knows what it may do.",
        due.has("state", state),
        must="the state is {state}, and the watchers are notified of it once",
        state=state.name,
    )
    trial.require(
        heard_states == [state] and cnxn.state is state,
        "it must notify the watchers once of {state}, but they are notified of "
        "{heard}.",
        due.has("state", state),
        must="the state is {state}, and the watchers are notified of it once",
        heard=names_of(heard_states),
        state=state.name,
    )
    view = views[0]
    trial.require(
        view.session == session == cnxn.session,
        "it has not stored the new session in self.session when the watchers run. They "
        "would use the wrong id or timeout.",
        must="the new session is stored before the watchers are called",
    )
    index = SERVERS.index(server)
    trial.require(
        cnxn.hosts.current == index,
        "it moves on to the next server in self.hosts, although this server works.",
        must="stays with this server",
    )
    trial.require(
        view.last_host == cnxn.hosts.last == index,
        "when the watchers run, self.hosts does not know that this server works. "
        "If the connection ends then, the client waits before the wrong server.",
        must="self.hosts learns that this server works before the watchers are called",
    )


def names_of(states):
    """Return a text such as [CONNECTING, CONNECTED]."""
    return "[" + ", ".join(state.name for state in states) + "]"


GREETINGS = pools.each(
    pools.one_of(range(4)),  # how many servers fail before one accepts the session
    pools.flags,  # whether the connection is read-only
    pools.one_of((7, 7, 8, -(2**56))),  # the session's id
    pools.one_of((10_000, 4_000, 40_000)),  # the session's timeout
)


class TestGreetedClient:
    """A server has accepted the session. In which order does the client
    change its own data?
    """

    @points(2, rubric="safety")
    def test_a_watcher_that_hears_of_the_connection_finds_the_new_session(
        self, exercise
    ):
        """A watcher that is notified of the connection finds the new session"""
        keeps(
            exercise.GreetedClient,
            is_ready_for_its_watchers,
            cases=60,
            greetings=pools.some(GREETINGS, 1, 4),
            unsent=pools.one_of(range(3)),
        )

    @points(1, rubric="progress")
    def test_a_connected_client_can_send_requests(self, exercise):
        story = """
            run until c1.state = CONNECTED
            submit c1 GetChildren('/')
            run for 0.1 s
            expect c1.answer = (zookeeper,)
        """
        script(clients(None, part=exercise.GreetedClient, connected=False), story)


def xid_after(first, steps):
    """Count so many steps on from the xid `first`. After the largest int comes 1."""
    return (first + steps - 1) % pools.INT_MAX + 1


def answers_in_order(trial, first, sent, right, unsent):
    """An answer is accepted only if it belongs to the oldest pending request.

    So many requests were `sent`, with xids from `first` on. So many answers are
    `right`, and then comes one with a wrong xid. Each wrong xid gets a new client.
    """
    sent_xids = [xid_after(first, place) for place in range(sent)]
    right_xids = sent_xids[:right]
    next_xid = sent_xids[right] if right < sent else None
    never_sent = [xid_after(first, sent), 0, xid_after(first, -1)]
    wrong_xids = [xid for xid in sent_xids + never_sent if xid != next_xid]
    for wrong_xid in wrong_xids:
        cnxn = trial.kind(HostProvider(SERVERS), None)
        pending = packets(sent_xids)
        cnxn.pending_queue += pending
        waiting = add_unsent_requests(cnxn, unsent)
        answers = [*right_xids, wrong_xid]
        for place, xid in enumerate(answers):
            trial.given(
                "when the requests {sent} were sent, and the answers {answers} arrive",
                sent=sent_xids,
                answers=answers[: place + 1],
            )
            # The number is a new object, so that `is` cannot take the place of `==`.
            equal_xid = int(str(xid))
            if place < len(right_xids):
                finds(trial, cnxn, equal_xid, pending[place:])
            else:
                refuses(trial, cnxn, equal_xid, pending[place:])
            leaves_unsent_requests(trial, cnxn, waiting)


def finds(trial, cnxn, xid, pending):
    """Require that this answer takes the first `pending` packet out of the queue."""
    try:
        packet = cnxn.answered(xid)
    except WrongReply:
        trial.fail(
            "it raised WrongReply, but this request was next. "
            "The client would give up a good connection.",
            due.returns(pending[0]),
        )
    trial.returns(packet, Packet)
    trial.require(
        packet is pending[0] and not packet.reply.done(),
        "it did not return the waiting packet of request {xid}. "
        "Its caller would not get this answer.",
        due.returns(pending[0]),
        xid=xid,
    )
    trial.require(
        list(cnxn.pending_queue) == pending[1:],
        "it leaves the wrong requests in the pending queue: {queue}. That queue must "
        "hold exactly the unanswered requests, in order.",
        due.has("pending_queue", pending[1:]),
        queue=[packet.xid for packet in cnxn.pending_queue],
    )


def refuses(trial, cnxn, xid, pending):
    """Require that this answer raises WrongReply, and that no caller is forgotten."""
    try:
        cnxn.answered(xid)
    except WrongReply:
        for packet in pending:
            trial.require(
                packet in cnxn.pending_queue
                or isinstance(error_of(packet), ConnectionLoss),
                "after WrongReply, request {xid} is no longer in the pending queue. "
                "Its caller is not told that the connection is lost, and waits "
                "forever.",
                must="request {xid} stays in the pending queue, or its caller "
                "gets ConnectionLoss",
                xid=packet.xid,
            )
    else:
        trial.fail(
            "it did not raise WrongReply, although request {xid} is not next. The "
            "client would not notice that the replies no longer match its requests.",
            due.raises("WrongReply"),
            xid=xid,
        )


def tells_every_caller(trial, sent, unsent, state):
    """A lost connection fails the `sent` requests, and lets the `unsent` ones wait."""
    trial.given(
        "in the state {state}, "
        "with {sent} in the pending queue and {unsent} in the outgoing queue",
        state=state.name,
        sent=sent,
        unsent=unsent,
    )
    if state is KeeperState.CONNECTED and sent and not unsent:
        # Only such a case can be shown as a run.
        requests = ["submit c1 GetData('/')"] * sent
        show_requests(trial, [*requests, "reset c1 -> zk", "run for 5 s"])

    cnxn = trial.kind(HostProvider(SERVERS), None)
    cnxn.state = state
    cnxn.session = ClientSession(4000, 7)
    cnxn.last_zxid = 9
    heard_states = []
    watchers = cnxn.event_thread.default_watchers  # a dict that is an ordered set
    watchers[lambda event: heard_states.append(event.state)] = None
    pending = packets(range(1, sent + 1))
    cnxn.pending_queue += pending
    waiting = add_unsent_requests(cnxn, unsent)

    cnxn.disconnected()

    judge_lost_requests(trial, cnxn, pending)
    leaves_unsent_requests(trial, cnxn, waiting)
    # The watchers hear only of a change of the state.
    expected_states = [] if state is cnxn.state else [KeeperState.CONNECTING]
    trial.require(
        cnxn.state is KeeperState.CONNECTING,
        "it leaves the client in the state {state} instead of CONNECTING. "
        "The program must learn that the client is looking for a server.",
        must="the state is CONNECTING, and the watchers are notified of that change",
        state=cnxn.state.name,
    )
    trial.require(
        heard_states == expected_states,
        "it does not notify the watchers of exactly the change to CONNECTING. "
        "One call of self.change sets the state and notifies them.",
        must="the state is CONNECTING, and the watchers are notified of that change",
    )
    trial.require(
        cnxn.session == ClientSession(4000, 7) and cnxn.last_zxid == 9,
        "the client forgets its session or what it has seen. "
        "But a session continues on the next connection.",
        must="keeps its session and what it has seen",
    )


def judge_lost_requests(trial, cnxn, lost):
    """Require that each lost request has failed, and is in no queue anymore."""
    for packet in lost:
        trial.require(
            packet not in cnxn.outgoing_queue,
            "Your library will send request {xid} again. "
            "The server may have carried it out, and would do so twice.",
            must="request {xid} is not sent again",
            xid=packet.xid,
        )
        trial.require(
            packet.reply.done(),
            "the caller of request {xid} gets no error, and would wait forever for a "
            "reply.",
            must="the caller of request {xid} gets ConnectionLoss",
            xid=packet.xid,
        )
        trial.require(
            isinstance(error_of(packet), ConnectionLoss),
            "the caller of request {xid} does not get ConnectionLoss. Only this error "
            "says that the result is unknown.",
            must="the caller of request {xid} gets ConnectionLoss",
            xid=packet.xid,
        )
    trial.require(
        not cnxn.pending_queue,
        "the pending queue is not empty. The first answer on the next connection "
        "would be matched with an old request.",
        due.has("pending_queue", []),
    )


class TestPendingRequests:
    """Some requests were sent, and their callers are waiting. What ends the wait?"""

    @points(2, rubric="safety")
    def test_no_caller_gets_a_reply_that_is_meant_for_another(self, exercise):
        few = pools.one_of(range(5))
        keeps(
            exercise.PendingRequests,
            answers_in_order,
            rule="answered",
            first=pools.numbers(1) | pools.one_of([pools.INT_MAX - 1]),
            sent=few,
            right=few,
            unsent=few,
        )

    @points(1, rubric="safety")
    def test_every_caller_of_a_pending_request_gets_an_error(self, exercise):
        states = (
            KeeperState.CONNECTED,
            KeeperState.CONNECTED_RO,
            KeeperState.CONNECTING,
        )
        keeps(
            exercise.PendingRequests,
            tells_every_caller,
            rule="disconnected",
            sent=pools.one_of((0, 1, 2, 3, 4, 12)),
            unsent=pools.one_of(range(3)),
            state=pools.one_of(states),
        )
        works_off(
            exercise.PendingRequests,
            tells_every_caller,
            rule="disconnected",
            sent=LONG,
            unsent=1,
            state=KeeperState.CONNECTED,
        )

    @points(1, rubric="progress")
    def test_two_requests_at_once_get_their_own_answers(self, exercise):
        """Two concurrent requests each get their own answer"""
        story = """
            submit c1 SetData('/config', data=b'new')
            submit c1 GetData('/config')
            run for 0.1 s
            expect c1.data = new
        """
        script(clients(None, nodes=("/config",), part=exercise.PendingRequests), story)

    @points(1, rubric="safety")
    def test_no_request_is_carried_out_twice(self, exercise):
        story = f"""
            {ORDER}
            deliver c1 -> zk Create
            sync zk
            reset c1 -> zk                 # the order exists, but the answer is lost
            run for 10 s
            submit c2 GetChildren('/orders')
            run for 0.1 s
            expect c2.answer = (order0000000000,)
        """
        script(clients(None, nodes=("/orders",), part=exercise.PendingRequests), story)

    @points(1, rubric="progress")
    def test_callers_get_an_error_and_can_continue(self, exercise):
        """clients eventually get a lock, whichever connections break"""
        players = clients(locks.exclusive, part=exercise.PendingRequests)
        storm(players, seeds=10, eventually=[served])


def names_the_node(trial, root, below):
    """The chroot is removed at the beginning of a path, and nowhere else."""
    # The second chroot has signs that a regular expression would misread.
    for chroot in (root, root + "+(x", ""):
        cnxn = trial.kind(HostProvider(SERVERS), None, chroot=chroot)
        for name in (below, "/", root, below + root, root + root, root + "s"):
            path = (chroot + name).rstrip("/") or "/"
            trial.given(
                "with the chroot {chroot!r} and the server's path {path!r}",
                chroot=chroot,
                path=path,
            )
            result = cnxn.unchroot(path)
            trial.returns(result, str)
            trial.require(
                result == name,
                "it returned {found!r}, but the program knows this node as {name!r}. "
                "With that name it would not find the node again.",
                due.returns(name),
                found=result,
                name=name,
            )


class TestRootedClient:
    """A program sees only a part of the tree, as if it were the whole.
    What does it call a node?
    """

    @points(1, rubric="progress")
    def test_the_program_gets_the_name_that_it_uses_itself(self, exercise):
        keeps(
            exercise.RootedClient,
            names_the_node,
            cases=60,
            root=pools.paths,
            below=pools.paths,
        )

    @points(1, rubric="real server", server=True)
    def test_you_and_kazoo_call_a_node_by_the_same_name(self, exercise):
        """you and kazoo call a node by the same name on a real server"""
        shares_root(exercise.RootedClient)
