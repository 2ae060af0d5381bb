"""A search whose runs are random sequences of a few general moves. It plays logs, and services on top of them, alike.

The other searches aim at the moments around an election, in short runs. Some bugs need instead a fault that *lasts*, or
one single fault after which nothing more happens. So these are the moves:

- `change_leader`: the leader is left behind, often in the middle of a request, and does not learn of its successor.
- `fall_behind`: a follower misses some requests.
- `restart`: a server crashes and restarts.
- `trickle`: one server hears the others at once, but its own messages arrive late and one at a time.
- `hold`: one link stays held across several changes of the leader, and its receiver keeps coming back as the leader.

Three probes are tried on copies. A single message is lost and no further request follows, so the servers must notice
the loss by themselves. The messages of a slow server arrive after each request. And a server that is cut off gets a new
request and the held messages.

Clients take part in every group. They retry and receive replies as their own rules say, and their links fail, too.
"""

from collections.abc import Callable, Sequence
from itertools import product

from consensus_lab.check.fuzz.search import RETRY, Ask, BaseSearch, Play, Stuck
from consensus_lab.check.fuzz.search_state import SearchState
from consensus_lab.kernel import Address, Cast, Disconnected
from consensus_lab.kernel.trace import SECOND
from consensus_lab.sim.network import Link

MOST_STEPS = 3_000
"""A run waits for one thing for at most this many steps, so that a flood of messages cannot hold up the search."""
MOST_ELECTIONS = 3
"""A server that shall lead gets this many attempts. In some designs the servers can only take turns."""
LATE_MESSAGES = 4
"""A probe lets this many messages of a slow server arrive."""
SHARE_OF_LOSSES = 0.3
"""About this share of all steps goes to the probes that lose a message."""

Condition = Callable[[], object]


def _always() -> bool:
    return True


def _never() -> bool:
    return False


class MoveSearch(BaseSearch):
    """Plays each run from the start, because a lasting fault is a matter of the whole run."""

    name = "moves"

    def __init__(self, played: Cast, ask: Ask, seed: int) -> None:
        super().__init__(played, ask, seed)
        self.steps_after_losses = 0

    def next_run(self, *, is_overtime: bool) -> tuple[SearchState, Play]:
        return self.start.fork(), lambda state: Walk(self, state).play()

    def lose_one_message(self, link: Link, group: Sequence[Address], state: SearchState) -> Stuck:
        """A probe: this link loses what is on its way, and then the group must recover without further requests."""
        steps_before = state.steps
        state.reset(*link)
        stuck = Cluster(self, state).end_fairly(group)
        self.steps_after_losses += state.steps - steps_before
        return stuck

    def let_late_messages_in(self, slow_server: Address, state: SearchState) -> Stuck:
        """A probe: the oldest messages of a slow server arrive now, and each has its effects before the next."""
        cluster = Cluster(self, state)
        cluster.slow_server = slow_server
        for _ in range(LATE_MESSAGES):
            cluster.let_one_trickle()
            cluster.settle()
        return None

    def tempt(self, server: Address, state: SearchState) -> Stuck:
        """A probe: a server is cut off, but gets a request and the held messages. Then the others go on without it.

        If the server believes that it leads, it must not answer. If it follows, old messages must not change its log.
        """
        cluster = Cluster(self, state)
        held = state.held_link
        # With the sender of the held messages, these helpers would be a majority.
        strangers = self.shuffled(self.others(server, *(held or ())))
        strangers.sort(key=state.group.__contains__)
        cluster.connect([server, *strangers[: self.majority - 2]])
        writes_before = state.writes
        has_new_answer = cluster.new_answer()

        if server in state.leaders:
            self._forget_old_requests(server, state)
            cluster.request(server)
            cluster.settle()
            writes_before = state.writes  # It may well write the request. It just must not answer.
        while held and state.queues[held] and not has_new_answer():
            state.deliver(held)
            cluster.settle()
        state.held_link = None
        if server in state.leaders and self.happens(25):
            cluster.wait(SECOND)  # It might answer at a timeout.

        has_answered = has_new_answer()
        has_followed_old_orders = state.writes > writes_before and server not in state.leaders
        if has_answered or (has_followed_old_orders and self.happens(50)):
            # The next majority lacks the server that may have answered too early, or else the other leaders.
            avoided = state.group if has_answered else state.leaders
            cluster.connect(sorted(self.shuffled(self.servers), key=avoided.__contains__)[: self.majority])
            cluster.serve(2)
        return None

    def _forget_old_requests(self, server: Address, state: SearchState) -> None:
        """Mostly lose the requests that have waited for this server, so that the next one is the first to arrive."""
        for link in product(self.cast.clients, [server]):
            if state.has_news(link) and link != state.held_link and self.happens(80):
                state.reset(*link)


class Cluster:
    """Lets a group of servers and all clients run. The other servers stand still, and their messages wait."""

    def __init__(self, search: MoveSearch, state: SearchState) -> None:
        self.search = search
        self.state = state
        self.slow_server = ""  # its messages to others arrive only one at a time, when nothing else can happen
        self.before_delivery: Callable[[Link], None] | None = None

    def connect(self, group: Sequence[Address]) -> None:
        self.state.group = group

    @property
    def leader(self) -> Address:
        """The server in the group that has most recently become a leader and still believes so, or ""."""
        state = self.state
        leaders = [server for server in state.group if server in state.leaders]
        for server in reversed(state.past_leaders):
            if server in leaders:
                return server
        return leaders[0] if leaders else ""

    def new_answer(self) -> Condition:
        """Return a condition that holds once the run has a further answer. An entry counts at its first delivery."""
        answers_before = self.state.answer_count
        return lambda: self.state.answer_count > answers_before

    # -- taking steps --------------------------------------------------------------------------------------------------

    def run(
        self, is_done: Condition, duration: int, *, clocks: Sequence[Address] = (), is_cut: Condition = _never
    ) -> bool:
        """Take steps until the group is idle and `is_done`, or until the run `is_cut`. Return False if neither comes.

        When the group is idle, time passes on the `clocks` of these nodes, or by default on those of all that run.
        """
        search = self.search
        state = self.state
        nodes = [*state.group, *search.cast.clients]
        links = [link for link in product(nodes, nodes) if link != state.held_link]
        slow_links = [link for link in links if link[0] == self.slow_server and link[1] != self.slow_server]
        quick_links = [link for link in links if link not in slow_links]
        deadline = state.now + duration
        step_limit = state.steps + MOST_STEPS
        while not is_cut():
            if state.steps > step_limit:
                return False
            ready: list[Link | Address] = [link for link in quick_links if state.queues[link]]
            ready += [server for server in state.group if state.nodes[server].held]
            # The notice of a broken connection is never slow, because all that its receiver sends is lost until then.
            ready += [link for link in slow_links if state.first_on(link) is Disconnected]
            if ready:
                work = ready[search.below(len(ready))]
                if self.before_delivery and isinstance(work, tuple):
                    self.before_delivery(work)
                state.advance(work)
            elif is_done():
                return True
            elif state.now >= deadline:
                return False
            elif self._needs_slow_server() and search.happens(70) and self.let_one_trickle():
                continue
            elif not state.fire(clocks or nodes):
                return False
        return True

    def _needs_slow_server(self) -> bool:
        """Whether the group cannot go on without the messages of the slow server."""
        group = self.state.group
        if self.slow_server not in group:
            return False
        return len(group) <= self.search.majority or self.slow_server == self.leader

    def let_one_trickle(self) -> bool:
        """Deliver one message of the slow server on each of its links. Return whether there was any."""
        state = self.state
        receivers = [node for node in (*state.group, *self.search.cast.clients) if node != self.slow_server]
        links = [link for link in product([self.slow_server], receivers) if link != state.held_link]
        busy_links = [link for link in links if state.queues[link]]
        for link in busy_links:
            state.deliver(link)
        return bool(busy_links)

    def settle(self) -> None:
        """Deliver all messages in the group and let its disks write, while no timer fires."""
        self.run(_always, duration=0)

    def wait(self, duration: int) -> None:
        """Let so many microseconds pass."""
        end = self.state.now + duration
        self.run(lambda: self.state.now >= end, duration)

    # -- requests and elections ----------------------------------------------------------------------------------------

    def request(self, server: Address) -> None:
        """Give a client a request for this server. What the client sends travels like any other message."""
        state = self.state
        state.requests += 1
        for client, request in self.search.ask(server, state.requests, self.search.below):
            state.submit(client, request)

    def is_client_waiting(self) -> bool:
        """Whether a client waits for a reply. Only then has it a timer, with which it retries."""
        return any(self.state.timers[client] for client in self.search.cast.clients)

    def serve(self, count: int = 1) -> bool:
        """Serve so many requests, one after the other. Return False if one is not served in time."""
        return all(self._serve_one(self.search.turn) for _ in range(count))

    def _serve_one(self, duration: int) -> bool:
        state = self.state
        deadline = state.now + duration
        while state.now < deadline:
            if not self.run(lambda: self.leader, deadline - state.now):
                return False
            has_new_answer = self.new_answer()
            self.request(self.leader)
            if self.is_client_waiting():  # It retries by itself.
                return self.run(lambda: not self.is_client_waiting(), deadline - state.now)
            if self.run(has_new_answer, RETRY):
                return True
        return False

    def elect(self, wanted: Address) -> None:
        """Try to make this server of the group its leader, and serve a request."""
        search = self.search
        state = self.state
        for _ in range(MOST_ELECTIONS):
            if not self.serve():
                return
            winner = self.leader
            if winner in (wanted, "") or winner in (state.held_link or ()):
                return
            # The wanted server has got the winner's log by now. The winner restarts, and the other gets a head start.
            self.restart(winner)
            if search.happens(70):
                self.run(lambda: wanted in state.leaders, search.turn // 3, clocks=[wanted])

    def restart(self, server: Address) -> None:
        """Crash and restart a server, whose disk keeps a random number of its unwritten records."""
        unwritten_count = len(self.state.nodes[server].unwritten)
        self.state.restart(server, self.search.below(unwritten_count + 1))
        self.search.crashes += 1

    def end_fairly(self, group: Sequence[Address]) -> Stuck:
        """Demand that a group reaches the cast's goals without a new request, and then serves one."""
        search = self.search
        state = self.state
        state.held_link = None
        self.slow_server = ""
        self.before_delivery = None
        down = search.others(*group)
        for link in product(down, [*group, *search.cast.clients]):
            state.reset(*link)
        self.connect(group)

        def has_reached_goals() -> bool:
            return not search.refutes(state, search.cast.eventually, up=group)

        patience = search.patience
        recovers = self.run(has_reached_goals, patience) and self._serve_one(patience)
        return None if recovers and self.run(has_reached_goals, patience) else down


class Walk:
    """One run: a random sequence of moves, and then perhaps the demand for progress."""

    def __init__(self, search: MoveSearch, state: SearchState) -> None:
        self.search = search
        self.state = state
        self.cluster = Cluster(search, state)
        self.cluster.before_delivery = self._consider_losing
        self._phase = "start"  # what the run is doing, which is a part of the situation in which a message is lost
        self._last_received: dict[Address, type | None] = {}

    def play(self) -> Stuck:
        search = self.search
        self.cluster.connect(search.servers)
        self.cluster.serve()
        for _ in range(search.one_of(1, 2, 2, 3)):
            short_moves = (self.change_leader, self.change_leader, self.fall_behind, self.restart)
            lasting_moves = (self.trickle, self.trickle, self.hold, self.hold, self.hold)
            move = search.one_of(*short_moves, *lasting_moves)
            self._phase = move.__name__
            move()
        if search.happens(50):
            return None
        return self.cluster.end_fairly(search.one_of(self.state.group, search.servers))

    def _consider_losing(self, link: Link) -> None:
        """A message is about to arrive. If its situation is rare, plan a probe in which it is lost instead."""
        search = self.search
        state = self.state
        sender, receiver = link
        message_class = state.first_on(link)
        self._last_received[receiver] = message_class
        if sender == receiver or message_class is Disconnected:
            return
        if search.steps_after_losses > SHARE_OF_LOSSES * search.steps:
            return  # The situation is not counted as met, so it gets its probe in a later run.
        has_spare_server = len(state.group) > search.majority
        if search.is_due(message_class, self._last_received.get(sender), self._phase, has_spare_server):
            # In a bare majority no other server's message can make up for the lost one.
            servers = sorted(search.shuffled(state.group), key=lambda server: server not in link)
            size = search.one_of(search.majority, search.majority, len(servers))
            search.later(state, search.lose_one_message, link, servers[:size])

    # -- the moves -----------------------------------------------------------------------------------------------------

    def restart(self) -> None:
        """A server crashes and restarts, mostly in the middle of a request."""
        self._begin_a_request()
        server = self.search.one_of(*self.state.group)
        if server not in (self.state.held_link or ()):
            self.cluster.restart(server)
        self.cluster.serve()

    def change_leader(self) -> None:
        """The leader is left behind, often when it alone knows of its last answer, and a bare majority goes on."""
        search = self.search
        old_leader = self.cluster.leader
        moment = self._begin_a_request()
        self._phase = f"new leader {moment}"
        self._connect_majority(avoided=[old_leader])
        self.cluster.serve(search.one_of(1, 1, 2))
        self._consider_tempting()

    def fall_behind(self) -> Address:
        """A follower misses some requests, and then comes back. Return that follower."""
        search = self.search
        state = self.state
        follower = search.one_of(*search.others(self.cluster.leader))
        self.cluster.connect(search.others(follower))
        self.cluster.serve(search.one_of(1, 2, 3, 5))
        for server in state.group:
            if state.held_link not in ((server, follower), (follower, server)):
                state.reset(server, follower)
        self.cluster.connect(search.servers)
        return follower

    def trickle(self) -> None:
        """One server's messages arrive late and one at a time, while time passes and requests keep coming.

        So the others act on old news of that server, and they get each of its repeated questions in a new situation.
        """
        search = self.search
        cluster = self.cluster
        cluster.slow_server = self.fall_behind() if search.happens(70) else search.one_of(*search.servers)
        cluster.connect(search.servers)
        for round_number in range(search.one_of(2, 3, 5)):
            # A server repeats a question only if the reply takes long. The first silence is therefore mostly long.
            is_long_silence = search.happens(70 if round_number == 0 else 15)
            cluster.wait(RETRY if is_long_silence else search.one_of(0, RETRY // 4))
            for _ in range(search.one_of(0, 1, 2, 3)):
                cluster.serve()
                search.later(self.state, search.let_late_messages_in, cluster.slow_server)
            cluster.let_one_trickle()
            cluster.settle()
        if search.happens(70):  # Otherwise the server stays slow during the next moves.
            cluster.slow_server = ""
            cluster.settle()

    def hold(self) -> None:
        """A link stays held while the leader changes several times. Its receiver is left out and comes back in turn.

        Often many requests are served at first, and few later. So if a leader numbers its rounds anew in each
        term, the held messages have numbers that look current.
        """
        search = self.search
        state = self.state
        cluster = self.cluster
        cluster.connect(search.servers)
        cluster.settle()
        if state.held_link is None:
            state.held_link = self._draw_link()
        sender, receiver = state.held_link
        cluster.serve(search.one_of(1, 2, 6, 9))

        is_away = search.happens(80 if receiver in state.leaders else 30)
        for _ in range(search.one_of(2, 3, 3, 4, 5)):
            if search.happens(25):
                self._begin_a_request()
            if is_away:
                self._connect_majority(avoided=[receiver])
                cluster.serve(search.one_of(1, 2, 2))
            else:
                self._connect_majority(avoided=[sender], first=receiver)
                cluster.elect(receiver)
                cluster.serve(search.one_of(0, 1))
            self._consider_tempting()
            is_away = not is_away
        state.held_link = None  # The held messages arrive whenever both ends are in one group again.

    # -- the parts of moves --------------------------------------------------------------------------------------------

    def _draw_link(self) -> Link:
        """Draw the link to hold. Mostly it is one on which the leader gets its replies."""
        search = self.search
        leader = self.cluster.leader or search.one_of(*search.servers)
        followers = search.shuffled(search.others(leader))
        follower = followers[0]
        replies = (follower, leader)
        orders = (leader, follower)
        requests = (search.one_of(*search.cast.clients), follower)
        return search.one_of(replies, replies, replies, replies, orders, requests)

    def _begin_a_request(self) -> str:
        """Mostly give the leader a request, and stop in the middle of it. Return a word for that moment."""
        search = self.search
        state = self.state
        cluster = self.cluster
        moment = search.one_of("at rest", "at a step", "at an answer", "at an answer")
        if moment == "at rest" or not cluster.leader:
            return "at rest"
        cluster.request(cluster.leader)
        if moment == "at a step":
            last_step = state.steps + 1 + search.below(8)
            cluster.run(_always, duration=0, is_cut=lambda: state.steps >= last_step)
        else:
            cluster.run(_always, duration=0, is_cut=cluster.new_answer())
        return moment

    def _connect_majority(self, avoided: Sequence[Address], first: Address = "") -> None:
        """Connect a bare majority, with the server `first` if one is named, and without the `avoided` ones."""
        search = self.search
        servers = search.shuffled(search.servers)
        servers.sort(key=lambda server: (server != first, server in avoided))
        self.cluster.connect(servers[: search.majority])

    def _consider_tempting(self) -> None:
        """Plan the probes for the receiver of the held link, and for each replaced leader that does not know it."""
        search = self.search
        state = self.state
        held = state.held_link
        for server in search.servers:
            is_replaced = server in state.leaders and server not in state.group
            has_old_messages = held is not None and server == held[1] and state.age_of(held) > 0
            if is_replaced or has_old_messages:
                # Each probe draws its own request, and only some kinds of requests may show the harm.
                for _ in range(2 if server in state.leaders else 1):
                    search.later(state, search.tempt, server)
