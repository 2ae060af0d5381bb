"""The relay: a search in which leader follows leader, and each is cut off at a bad moment.

Some bugs need three or four particular *leadership terms* in a row, which the many independent faults of `adversary`
give only by luck. So a relay has one *tactic* that all its terms share, and a *returning leader*: a server that
leads, is replaced and comes back. A term is handed over on a copy, both around its election and at an answer. The
leader then gets a last request that only a minority stores, and the next majority mostly avoids the servers that know
of the last write.

A right design mostly ignores a message from before the last election, or steps down. So one that is heeded is a sign:
other majorities try at once to contradict its receiver, and that kind is held more often from then on.
"""

from collections.abc import Callable, Collection, Sequence
from enum import Enum, auto
from functools import partial
from itertools import combinations, product
from typing import NamedTuple

from consensus_lab.check.fuzz.search import Ask, BaseSearch, Play
from consensus_lab.check.fuzz.search_state import SearchState
from consensus_lab.kernel import Address, Cast, Disconnected
from consensus_lab.sim.network import Link

MOST_STEPS = 400
"""A leadership term waits for one thing for at most this many steps, so that a flood cannot hold up the search."""
STATES_PER_CLASS = 8
"""For each class of messages, this many states are kept in which such a message is about to arrive."""


class Tactic(Enum):
    """What the terms of one relay try to bring about."""

    PLAIN = auto()  # as in Figure 8 of Raft; a replaced leader may hear single messages of its successors
    FORGETFUL = auto()  # others act on what the returning leader has not stored yet; it crashes, and stands again
    LAGGING = auto()  # a majority goes on while the replies of one more follower are late, or lost in the end
    COMEBACK = auto()  # a minority acknowledges many entries of the returning leader, which later leads without them
    HELD = auto()  # a message to or from the returning leader waits, and arrives on a copy after each of its steps
    AUDIT = auto()  # after a sign, other servers go on without further tricks


PLAIN, FORGETFUL, LAGGING, COMEBACK, HELD, AUDIT = Tactic


class TermPlan(NamedTuple):
    """What one leadership term passes on to the next."""

    tactic: Tactic
    returning_leader: Address
    terms_left: int
    knowing: Collection[Address] = ()  # the servers that know of the last write
    has_answered: bool = False  # whether the last term has ended with an answer
    witnesses: Collection[Address] = ()  # in a comeback, the minority that has acknowledged the first term's entries


class Hold(NamedTuple):
    """A way to hold a message back."""

    message_class: type | None
    is_to_returning_leader: bool  # otherwise the returning leader has sent it


class Relay(BaseSearch):
    """Plays one leadership term after another. It keeps no features, so its steps are cheap."""

    name = "relay"

    def __init__(self, played: Cast, ask: Ask, seed: int) -> None:
        super().__init__(played, ask, seed)
        self._before_arrival: dict[type | None, list[tuple[SearchState, Link]]] = {}  # by the class of the message
        self._holds: list[Hold] = []  # Each sign adds its hold once more, which makes that hold more likely.
        # These count the elections in which only one server's clock has run. They begin as if half had succeeded.
        self.solo_elections = 2
        self.solo_wins = 1

    def next_run(self, *, is_overtime: bool) -> tuple[SearchState, Play]:
        if self._holds and self.happens(50):
            hold = self.one_of(*self._holds)
            state, link = self.one_of(*self._before_arrival[hold.message_class])
            state.held_link = link
            sender, receiver = link
            returning_leader = receiver if hold.is_to_returning_leader else sender
            plan = TermPlan(HELD, returning_leader, terms_left=3, knowing=[state.actor])
            return state.fork(), partial(self.hand_over, plan)

        # Each tactic comes with its number of terms. Of three servers, a minority has no witness for a comeback.
        choices = [(PLAIN, 4)] * 3 + [(FORGETFUL, 3)] * 2 + [(LAGGING, 2)] + [(COMEBACK, 4)] * (len(self.servers) - 2)
        tactic, terms = self.one_of(*choices)
        plan = TermPlan(tactic, self.one_of(*self.servers), terms)
        return self.start.fork(), lambda state: LeadershipTerm(self, state, plan).play()

    def offer(self, state: SearchState, link: Link) -> None:
        """The oldest message of this link is about to arrive. Now and then the state is kept, to hold it instead."""
        message_class = state.first_on(link)
        kept = self._before_arrival.setdefault(message_class, [])
        if not kept:
            self._holds += [Hold(message_class, False), Hold(message_class, True)]
        if len(kept) < STATES_PER_CLASS or self.happens(3):
            kept.insert(self.below(STATES_PER_CLASS), (state.fork(), link))
            del kept[STATES_PER_CLASS:]

    # -- the end of a term ---------------------------------------------------------------------------------------------

    def hand_over(self, plan: TermPlan, state: SearchState) -> None:
        """End a leadership term with a last request, crashes and broken connections, and play the next one."""
        leader = state.leader_in(state.group)
        crashing = self._draw_crashing_servers(plan, leader)
        still_writing = [server for server in self.servers if state.nodes[server].unwritten]
        is_known_to_few = len(plan.knowing) < self.majority
        if plan.has_answered and (is_known_to_few or (still_writing and self.happens(35))):
            crashing = still_writing  # The answer may rest on too few disks, and one more request would fill them.
        elif leader and plan.tactic is not AUDIT and self.happens(85):
            plan = self._make_last_requests(leader, plan, state)
        self.crash(state, crashing)
        self.lose(state, self.one_of(100, 100, 100, 50))
        LeadershipTerm(self, state, plan).play()

    def _draw_crashing_servers(self, plan: TermPlan, leader: Address) -> Sequence[Address]:
        nobody: Sequence[Address] = ()
        returning = [plan.returning_leader]
        others = self.others(plan.returning_leader)
        if plan.tactic is FORGETFUL:
            return self.one_of(self.servers, returning, returning, returning, returning)
        if plan.tactic is COMEBACK:
            return self.one_of(others, nobody, nobody)
        return self.one_of(self.servers, others, [leader], nobody, nobody, nobody, nobody)

    def _make_last_requests(self, leader: Address, plan: TermPlan, state: SearchState) -> TermPlan:
        """Give the leader requests that only a few followers store, and return the plan for the next term."""
        is_forgetful = plan.tactic is FORGETFUL
        is_comeback = plan.tactic is COMEBACK and leader == plan.returning_leader
        is_first_of_comeback = is_comeback and state.turns == 1
        has_gap = plan.tactic is PLAIN and self.happens(20)
        if has_gap:
            self._lose_a_request(leader, state)
        for _ in range(4 if is_first_of_comeback and self.happens(70) else 1):
            self.request(state, leader)

        # Mostly the leader and its followers are one short of a majority. They may be one if the leader's own disk
        # won't have the request, or if an earlier request is missing.
        follower_count = self.majority - 1 if is_forgetful or has_gap else self.majority - 2
        if not is_comeback and self.happens(20):
            follower_count = max(0, follower_count - 1)
        reachable = [
            server for server in self.shuffled(state.group) if server != leader and (leader, server) != state.held_link
        ]
        followers = reachable[:follower_count]
        if not is_forgetful:
            state.flush(leader)
            if self.happens(70):
                state.drain((leader, leader))
        for follower in followers:
            state.drain((leader, follower))
        self._deal_with_replies(leader, followers, plan, state)

        knowing = followers if is_forgetful else [leader, *followers]
        witnesses = followers if is_first_of_comeback else plan.witnesses
        return plan._replace(knowing=knowing, witnesses=witnesses)

    def _deal_with_replies(self, leader: Address, followers: list[Address], plan: TermPlan, state: SearchState) -> None:
        """Each reply is held, arrives, or stays on its link, where the end of the term will probably lose it."""
        is_comeback = plan.tactic is COMEBACK and leader == plan.returning_leader
        is_first_term = state.turns == 1
        for link in product(followers, [leader]):
            if is_comeback and is_first_term and state.has_news(link) and self.happens(50):
                state.held_link = link
            elif link != state.held_link and (is_comeback or self.happens(60)):
                state.drain(link, flushes=plan.tactic is not FORGETFUL)
        if is_comeback and not is_first_term and state.held_link:
            state.drain(state.held_link)  # The replies of its first term arrive at last.
            state.held_link = None

    def _lose_a_request(self, leader: Address, state: SearchState) -> None:
        """Give the leader a request that reaches no follower."""
        self.request(state, leader)
        state.flush(leader)
        for follower in state.group:
            if follower != leader:
                state.reset(leader, follower)
                state.drain((follower, leader))

    def crash(self, state: SearchState, servers: Collection[Address]) -> None:
        """These servers restart without their unwritten records, unless that would break the held link."""
        for server in self.servers:
            if server in servers and server not in (state.held_link or ()):
                state.restart(server, 0)
                self.crashes += 1

    def lose(self, state: SearchState, percent: int = 100) -> None:
        """Break so many percent of the connections on which something waits, except the held one."""
        for one, other in combinations(self.servers, 2):
            is_busy = state.has_news((one, other)) or state.has_news((other, one))
            is_held = state.held_link in ((one, other), (other, one))
            if is_busy and not is_held and self.happens(percent):
                state.reset(one, other)

    def announce(self, leader: Address, state: SearchState) -> None:
        """The servers outside the group get a heartbeat. They may take their own entries for those of the leader."""
        outsiders = [server for server in self.others(leader, *state.group) if (leader, server) != state.held_link]
        for link in product(outsiders, [leader]):
            if state.first_on(link) is Disconnected:  # Until that notice arrives, all that the leader sends is lost.
                state.deliver(link)
        state.fire([leader])
        state.flush(leader)
        for outsider in outsiders:
            state.drain((leader, outsider))

    # -- an old message arrives ----------------------------------------------------------------------------------------

    def let_in(self, link: Link, plan: TermPlan, state: SearchState) -> None:
        """A probe: the oldest message of a link arrives. If the returning leader has sent it, its reply arrives too."""
        age = state.age_of(link)
        message_class = state.first_on(link)
        leaders_before = state.leaders
        leaders_since_sending = state.past_leaders[-age:]
        is_from_returning_leader = plan.tactic is HELD and plan.returning_leader == link[0]
        link = _open_up_to_the_old_message(state, link, awaits_reply=is_from_returning_leader)

        receiver = link[1]
        before = state.counts()
        decisions_before = len(state.decisions)
        state.drain(link, most=1, flushes=False)
        has_won = state.leader_changes > before.leader_changes
        has_written = state.writes > before.writes
        has_led = receiver in leaders_before
        has_stepped_down = has_led and receiver not in state.leaders
        if has_stepped_down or not (has_won or has_written or len(state.decisions) > decisions_before):
            return  # That is what a right protocol does with an old message.

        state.flush(receiver)
        if receiver in state.leaders and receiver not in state.group:
            self.announce(receiver, state)
        if plan.tactic is not HELD:
            return
        # The more alarming this sign is, the more weight it gets.
        predates_its_election = has_led and receiver in leaders_since_sending
        overrules_the_leader = has_written and not has_led and receiver in state.group
        weight = 20 if predates_its_election else 4 if has_won or overrules_the_leader else 1
        knowing = [receiver] if has_led else [leader for leader in leaders_before if leader in state.group]
        hold = Hold(message_class, is_to_returning_leader=not is_from_returning_leader)
        self._follow_up(state, hold, weight, TermPlan(AUDIT, receiver, 1, knowing), has_won=has_won)

    def _follow_up(self, state: SearchState, hold: Hold, weight: int, audit: TermPlan, *, has_won: bool) -> None:
        """A held message was heeded. Hold its kind more often, and let other servers try to contradict its receiver.

        The more `weight` this sign has, the more often both happen. `has_won` says that it has made the receiver lead.
        """
        if self._holds.count(hold) < weight:
            self._holds += [hold, hold]
        chances = weight + 8 if has_won else weight
        if not any(self.is_due(hold, weight, chance) for chance in range(chances)):
            return
        if has_won:
            LeadershipTerm(self, state, audit._replace(terms_left=2), audit.returning_leader).play()
            return
        for _ in range(self.majority - 1):
            self.later(state, self.hand_over, audit)


def _open_up_to_the_old_message(state: SearchState, link: Link, *, awaits_reply: bool) -> Link:
    """Release a link, and return the link whose next message is the one to be tried: the oldest, or the reply to it."""
    state.held_link = None
    if awaits_reply or state.first_on(link) is Disconnected:
        state.drain(link, most=1)
    if not awaits_reply:
        return link
    sender, receiver = link
    state.drain((receiver, sender), most=-1)  # all that was on this link before the reply
    return receiver, sender


class LeadershipTerm:
    """A majority elects a leader, if possible its first server, and serves requests. The other servers stand still."""

    def __init__(self, search: Relay, state: SearchState, plan: TermPlan, leader: Address = "") -> None:
        self.search = search
        self.state = state
        self.plan = plan
        self._slow: Collection[Link | Address] = ()  # links and disks that wait until nothing else can happen
        self._listener = ""  # a replaced leader, which hears single messages of this term on a copy

        is_away = False
        if plan.tactic is not AUDIT:
            leader, is_away = self._choose_leader()
        is_later_term = state.turns > 0
        self._insists_on_leader = bool(leader) and is_later_term and plan.tactic in (COMEBACK, HELD)
        must_be_elected = leader and leader not in state.leaders
        if must_be_elected and is_later_term and plan.tactic is not FORGETFUL and search.happens(20):
            self._leave_alone(leader)

        servers = self._order_servers(leader, is_away=is_away)
        size = self._plan_slowness(servers)
        state.group = servers[:size]
        state.turns += 1
        self._links = [link for link in product(state.group, state.group) if link != state.held_link]
        if plan.tactic is PLAIN and search.happens(40):
            self._listener = state.leader_in(servers[size:])
        self._written_before = self._count_records()

    def _count_records(self) -> dict[Address, int]:
        return {server: self.state.nodes[server].written for server in self.state.group}

    # -- who takes part ------------------------------------------------------------------------------------------------

    def _choose_leader(self) -> tuple[Address, bool]:
        """Return who shall lead, or "" for anybody, and whether the returning leader is left out of this term."""
        search = self.search
        state = self.state
        plan = self.plan
        returning = plan.returning_leader
        if plan.tactic is FORGETFUL:
            return (returning if search.happens(80) else ""), False
        if plan.tactic is COMEBACK:
            return ("", True) if plan.terms_left % 2 else (returning, False)

        # If the "returning leader" has never led, the held message is one to a follower.
        held = state.held_link
        is_for_follower = held is not None and held[1] == returning and returning not in state.past_leaders
        is_old_and_for_follower = held is not None and is_for_follower and state.age_of(held) > 0
        last_leader = state.leader_in(state.group)
        if last_leader and search.happens(40 if is_old_and_for_follower else 15):
            return last_leader, False  # It goes on, with followers that may have missed its election.

        # Otherwise the returning leader mostly alternates with the others.
        had_last_term = returning == (last_leader or next(iter(state.group), ""))
        if had_last_term and search.happens(85):
            return "", True
        return (returning if search.happens(40 if is_for_follower else 75) else ""), False

    def _order_servers(self, leader: Address, *, is_away: bool) -> list[Address]:
        """Return all servers, the intended leader first, and those last that the term should do without."""
        search = self.search
        state = self.state
        plan = self.plan
        servers = search.shuffled(search.servers)
        # Each group of servers is moved to the end in so many percent of the terms. A later one has more weight.
        avoided_groups: list[tuple[Collection[Address], int]] = [
            (state.group, 70),
            (state.leaders, 50),
            (plan.knowing, 90),
            (plan.witnesses, 0 if is_away else 90),
            ([plan.returning_leader], 100 if is_away else 0),
        ]
        for avoided, percent in avoided_groups:
            if search.happens(percent):
                servers.sort(key=avoided.__contains__)

        # A leader cannot work with a follower if the link between them is held.
        held_ends = state.held_link or ()
        if not leader:
            leader = min(search.shuffled(servers[: search.majority]), key=held_ends.__contains__)
        servers.sort(key=lambda server: (server != leader, leader in held_ends and server in held_ends))
        return servers

    def _plan_slowness(self, servers: list[Address]) -> int:
        """Decide which links and disks are slow, and return how many of these servers take part."""
        search = self.search
        plan = self.plan
        leader = servers[0]
        size = search.majority
        if plan.tactic is LAGGING:
            laggard = servers[size]
            self._slow = [(laggard, receiver) for receiver in servers if search.happens(80)]
            return size + 1
        if plan.tactic is FORGETFUL and leader == plan.returning_leader:
            self._slow = [leader, (leader, leader)]
            is_known_to_few = 0 < len(plan.knowing) < size
            if plan.terms_left > 1 and search.happens(15 if is_known_to_few else 70):
                return size + 1  # With one more server, the others are a majority without the leader.
        return size

    def _leave_alone(self, server: Address) -> None:
        """A server stands for election in vain for a while, so that its term grows, or its view comes round again."""
        state = self.state
        end = state.now + self.search.below(4 * self.search.turn // 3)
        while state.now < end and server not in state.leaders and state.fire([server]):
            state.flush(server)
            if state.queues[server, server]:
                state.drain((server, server))
                self._plan_probes()
        self.search.lose(state)

    # -- the course of a term ------------------------------------------------------------------------------------------

    def play(self) -> None:
        """Elect a leader if need be, and serve requests. The next terms are played later, on copies."""
        search = self.search
        state = self.state
        tactic = self.plan.tactic
        answers_before = state.answer_count
        needs_election = state.group[0] not in state.leaders or (self._insists_on_leader and tactic is COMEBACK)
        if needs_election and not self._elect():
            return

        if tactic is LAGGING:
            request_count = 2 + search.below(4)
        else:
            request_count = search.one_of(1, 1, 1, 2)
            if state.answer_count > answers_before:
                request_count = 0  # The new leader has already delivered entries of an earlier one.
        for _ in range(request_count):
            self._written_before = self._count_records()
            if tactic is LAGGING and search.happens(30):
                state.reset(state.group[0], state.group[-1])
            if not self._serve(answers_before=state.answer_count):
                return
        self._consider_handing_over(60, has_answered=True)
        self._spread_the_answer()

    def _serve(self, answers_before: int) -> bool:
        """Make requests until the run has more answers than before. Return False if it never has."""
        state = self.state
        return self._run(lambda: state.answer_count > answers_before, clocks=state.group, makes_requests=True)

    def _settle(self) -> None:
        """Deliver all messages in the group and let its disks write, while no time passes."""
        self._run(lambda: False, clocks=())

    def _spread_the_answer(self) -> None:
        """Perhaps let all servers hear of the last answer, also those that have missed this term."""
        search = self.search
        state = self.state
        tactic = self.plan.tactic
        returning = self.plan.returning_leader
        held = state.held_link
        awaits_held_reply = held is not None and held[0] == returning and returning in state.leaders
        is_worth_it = tactic in (FORGETFUL, LAGGING) or self._listener or awaits_held_reply or search.happens(30)
        leader = state.leader_in(state.group)
        if not is_worth_it or not leader:
            return
        if tactic is LAGGING and search.happens(50):
            search.lose(state)
            state.fire([leader])
        self._slow = ()
        self._settle()
        if held and awaits_held_reply and state.age_of(held):
            search.later(state, search.let_in, held, self.plan)
        search.lose(state)
        search.announce(leader, state)

    def _elect(self) -> bool:
        """Play an election and the first writes after it. Return False if nobody wins."""
        search = self.search
        state = self.state
        tactic = self.plan.tactic
        leader_changes_before = state.leader_changes
        answers_before = state.answer_count
        if tactic is PLAIN and search.happens(20):  # On a copy, the term ends in the middle of its election.
            last_step = state.steps + 2 + search.below(12)
            self._run(lambda: state.steps >= last_step or state.leader_changes > leader_changes_before, state.group[:1])
            self._consider_handing_over(100)
        if not self._stand(leader_changes_before):
            return False

        if state.turns == 1 and tactic is not FORGETFUL:
            first_leader = state.leader_in(state.group) or self.plan.returning_leader
            self.plan = self.plan._replace(returning_leader=first_leader)
        elif self._insists_on_leader and state.group[0] not in state.leaders:
            # The returning leader has lost. It gets the winner's log, and tries again with voters that have restarted.
            self._serve(answers_before)
            self._settle()
            search.crash(state, state.group[1:])
            answers_before = state.answer_count
            if not self._stand(state.leader_changes):
                return False

        further_writes = search.one_of(0, 0, 0, 1, 2, 3, 4)
        last_write = state.writes if tactic is FORGETFUL else state.writes + further_writes
        self._run(lambda: state.writes >= last_write or state.answer_count > answers_before, clocks=())
        self._consider_handing_over(75)
        return True

    def _stand(self, leader_changes_before: int) -> bool:
        """Let the group's first server stand for election. Return whether any server has won, or has answered.

        Its clock runs alone at first, unless this design has shown that it needs the clocks of the voters, too.
        """
        search = self.search
        state = self.state
        answers_before = state.answer_count

        def has_new_leader() -> bool:
            return state.leader_changes > leader_changes_before

        if search.below(search.solo_elections) < 2 * search.solo_wins - 1:
            welcome = state.group[:1] if self._insists_on_leader else state.group
            if self._run(lambda: has_new_leader() and state.leader_in(welcome), clocks=state.group[:1]):
                search.solo_wins += 1
            search.solo_elections += 1
        return self._run(lambda: has_new_leader() or state.answer_count > answers_before, clocks=state.group)

    def _consider_handing_over(self, percent: int, *, has_answered: bool = False) -> None:
        """With this probability, end the leadership term here on a copy."""
        state = self.state
        plan = self.plan
        if plan.terms_left > 1 and self.search.happens(percent):
            writers = [server for server, count in self._written_before.items() if state.nodes[server].written > count]
            knowing = {state.actor, *writers}.difference(self._slow)
            next_plan = plan._replace(terms_left=plan.terms_left - 1, knowing=knowing, has_answered=has_answered)
            self.search.later(state, self.search.hand_over, next_plan)

    # -- the steps -----------------------------------------------------------------------------------------------------

    def _run(self, is_done: Callable[[], object], clocks: Sequence[Address], *, makes_requests: bool = False) -> bool:
        """Take steps until the term `is_done`, and return False if it never is.

        When nothing else can happen, the leader gets a request if the caller `makes_requests`, or else the `clocks` of
        these servers run.
        """
        search = self.search
        state = self.state
        step_limit = state.steps + MOST_STEPS
        deadline = state.now + search.turn
        next_request_time = 0
        while not is_done():
            ready = self._ready_work(makes_requests=makes_requests)
            if state.steps > step_limit or state.now > deadline:
                return False
            if ready:
                self._take(ready[search.below(len(ready))])
            elif makes_requests and state.now >= next_request_time and state.leader_in(state.group):
                next_request_time = state.now + search.turn // 10
                search.request(state, state.leader_in(state.group))
            elif not state.fire(clocks):
                return False
            self._plan_probes()
        return True

    def _ready_work(self, *, makes_requests: bool) -> list[Link | Address]:
        """Return the links that can deliver a message now, and the servers whose disks can write."""
        state = self.state
        all_work: list[Link | Address] = [link for link in self._links if state.queues[link]]
        all_work += [server for server in state.group if state.nodes[server].held]
        quick_work = [work for work in all_work if work not in self._slow] if self._slow else all_work
        if quick_work:
            return quick_work
        # The replies of a lagging follower are mostly overtaken even by the next request.
        keeps_lagging = self.plan.tactic is LAGGING and makes_requests and self.search.happens(70)
        return [] if keeps_lagging else all_work

    def _take(self, work: Link | Address) -> None:
        is_early_plain_term = self.plan.tactic is PLAIN and self.state.turns < 4
        if is_early_plain_term and isinstance(work, tuple) and work[0] != work[1]:
            self.search.offer(self.state, work)
        self.state.advance(work)

    def _plan_probes(self) -> None:
        """After a step: try the held message, and let the replaced leader hear just what was sent now."""
        search = self.search
        state = self.state
        actor = state.actor
        held = state.held_link
        is_returning_leader = self.plan.tactic is HELD and actor == self.plan.returning_leader
        if is_returning_leader and held and state.age_of(held) and not state.nodes[actor].held:
            is_receiver = actor == held[1]
            if is_receiver or (actor in state.leaders and search.happens(20)):
                search.later(state, search.let_in, held, self.plan)

        listener = self._listener
        if listener and state.has_news((actor, listener)):
            search.later(state, search.let_in, (actor, listener), self.plan)
            state.reset(actor, listener)
            state.drain((listener, actor))
