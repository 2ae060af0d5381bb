"""One turn of the guided search in `adversary`: a group of servers runs, while the others stand still.

Left alone, the group elects a leader and serves a request. But most turns are cut short: at a write, at the moment at
which a server takes office, or at the first answer. A timer fires only when the group has nothing else to do, so an
election costs a dozen steps, and not the hundreds of heartbeats of a timed run.
"""

from collections.abc import Callable, Sequence
from itertools import product
from math import inf
from typing import NamedTuple, Protocol

from consensus_lab.check.fuzz.search import RETRY, BaseSearch
from consensus_lab.check.fuzz.search_state import Counts, SearchState
from consensus_lab.kernel import Address, Send
from consensus_lab.sim.network import Link

MOST_STEPS = 3_000
"""A turn ends after this many steps, so that a flood of messages cannot hold up the search."""


class Observer(Protocol):
    """Learns from the steps of a turn."""

    def note_step(self, state: SearchState, before: Counts) -> None:
        """A server has answered, taken office or written."""

    def note_message(self, state: SearchState, situation: tuple[type | None, type | None]) -> None:
        """A server has sent a message of the first class, after it has received one of the second."""


class LateLink(NamedTuple):
    """A link that opens in the middle of a turn."""

    writes: int  # it opens when the run has had this many writes
    link: Link


class Request(NamedTuple):
    """When the last request was made, and the counts of the run at that moment."""

    time: float = -inf
    leader_changes: int = -1
    answers: float = inf


def _never() -> bool:
    return False


class TimeSlice:
    """A group of servers runs. In a fair turn no link is slow, no message is lost, and all the group's clocks run."""

    def __init__(
        self,
        search: BaseSearch,
        observer: Observer,
        state: SearchState,
        group: Sequence[Address],
        *,
        is_fair: bool = False,
    ) -> None:
        self.search = search
        self.observer = observer
        self.state = state
        self.group = group
        self._requests_left = 0  # for a leader that has nothing to do
        self._last_request = Request()

        self._solo_timers = 0  # this many timers fire at the group's first server before the other clocks run
        self._haste = 0  # the percentage of steps in which a timer or a request overtakes the waiting messages
        self._rushed_requests = 0  # this many requests come right after the leader has sent something
        if not is_fair:
            self._solo_timers = search.one_of(0, 2, 2, 3)
            self._haste = search.one_of(0, 0, 0, 8)
            self._rushed_requests = search.one_of(0, 0, 0, 0, 4)
        self._may_lose_a_message = not is_fair
        # Sometimes the message that is lost is the first one of the next leader.
        loses_first_message = search.happens(25 if state.held_link else 5)
        self._loses_after_change = state.leader_changes if loses_first_message else inf

        self._open_links: list[Link] = []
        self._lazy_links: list[Link] = []  # from a server to itself; each delivers a message only now and then
        self._late_links: list[LateLink] = []
        self._plan_links(is_fair=is_fair)
        state.turns += 1
        state.group = group

    def _plan_links(self, *, is_fair: bool) -> None:
        """Decide for each link into the group whether it is open, opens later, or stays closed in this turn."""
        search = self.search
        state = self.state
        percent_slow = 0 if is_fair else search.one_of(0, 0, 15, 40)
        for link in product(search.servers, self.group):
            sender, receiver = link
            is_inside = sender in self.group
            is_busy = bool(state.queues[link])
            if link == state.held_link:
                self._consider_releasing(link)
            elif sender == receiver and not is_fair and search.happens(80 if is_busy else 40):
                self._lazy_links.append(link)
            elif is_inside and not search.happens(2 * percent_slow if is_busy else percent_slow):
                self._open_links.append(link)
            elif is_inside or (is_busy and (is_fair or search.happens(35))):
                delay = 0 if is_fair else search.below(9)
                self._late_links.append(LateLink(state.writes + delay, link))

    def _consider_releasing(self, held: Link) -> None:
        """Decide whether the held link opens in this turn. It mostly waits until its receiver is in a new role."""
        state = self.state
        sender, receiver = held
        age = state.age_of(held)
        is_from_leader_to_follower = sender in state.past_leaders and receiver not in state.past_leaders
        if age > 1 and receiver in state.leaders:
            percent = 70
        elif age and is_from_leader_to_follower:
            percent = 50
        elif age:
            percent = 15
        else:
            percent = 3
        if self.search.happens(percent):
            self._late_links.append(LateLink(state.writes + self.search.below(6), held))
            state.held_link = None

    # -- the two ways to play a turn -----------------------------------------------------------------------------------

    def play(self, *, is_whole: bool) -> bool:
        """Play until the group has served a request, or, if the turn need not be whole, until some earlier moment.

        Return whether a majority has run out of time although none of its links was held.
        """
        search = self.search
        state = self.state
        for server in search.servers:
            if server in state.leaders and search.happens(80 if server == self.group[0] else 40):
                self._open_links += search.request(state, server)
        if self._solo_timers and search.happens(20):
            self._fire_a_timer()
        self._requests_left = 5

        is_cut = self._draw_cut()
        has_majority = len(self.group) >= search.majority
        duration = search.turn if has_majority else search.below(search.one_of(search.turn // 2, search.turn // 10))
        deadline = state.now + duration
        self._run(self._is_served, deadline, _never if is_whole else is_cut)
        has_held_link = state.held_link is not None and set(state.held_link) <= set(self.group)
        is_stuck = has_majority and state.now >= deadline and not has_held_link

        # A few more steps let the news of that moment reach some servers, but not all.
        last_step = state.steps + search.one_of(0, 0, 0, 1, 2, 4)
        self._run(lambda: True, inf, lambda: state.steps >= last_step)
        return is_stuck

    def _draw_cut(self) -> Callable[[], bool]:
        """Draw the moment at which the turn is cut short, and return a function that says whether it has come."""
        search = self.search
        state = self.state
        # Each moment is a counter of the state, and the amount by which it must grow.
        frequent = [("leader_changes", 1), ("answer_count", 1), ("writes", 1 + search.below(6))]
        rare = [("batches", 1), ("writes", 1), ("steps", 1 + search.below(20)), ("steps", inf)]
        counter, growth = search.one_of(*frequent, *frequent, *rare)
        goal = getattr(state, counter) + growth
        return lambda: bool(getattr(state, counter) >= goal)

    def recovers(self) -> bool:
        """Whether the group reaches the cast's goals without a new request, and then serves one."""
        state = self.state
        deadline = state.now + self.search.patience

        def has_reached_goals() -> bool:
            return not self.search.refutes(state, state.cast.eventually, up=self.group)

        self._run(has_reached_goals, deadline)
        self._requests_left = 10
        self._run(lambda: self._is_served() and has_reached_goals(), deadline)
        return state.now < deadline and self._is_served()

    def _is_served(self) -> bool:
        return self.state.answer_count > self._last_request.answers

    # -- the steps -----------------------------------------------------------------------------------------------------

    def _run(self, is_done: Callable[[], bool], deadline: float, is_cut: Callable[[], bool] = _never) -> None:
        """Take steps until the turn `is_cut`, the time is up, or the group is idle and `is_done`."""
        search = self.search
        state = self.state
        step_limit = state.steps + MOST_STEPS
        while state.steps < step_limit and state.now < deadline and not is_cut():
            before = state.counts()
            ready = self._ready_work()
            is_idle = not ready and not self._late_links
            work = None
            if ready and not (self._haste and search.happens(self._haste)):
                work = ready[search.below(len(ready))]
                state.advance(work)
            elif not ready and self._late_links and search.happens(50):
                late = self._late_links.pop(search.below(len(self._late_links)))
                self._open_links.append(late.link)
            elif is_idle and is_done():
                return
            else:
                has_stirred = self._ask_a_leader() or self._fire_a_timer()
                if is_idle and not has_stirred:
                    return

            if state.counts() != before:
                self.observer.note_step(state, before)
            if work is not None:
                self._rush_a_request(work)
                self._consider_losing_a_message()

    def _ready_work(self) -> list[Link | Address]:
        """Return the links that can deliver a message now, and the servers whose disks can write."""
        search = self.search
        state = self.state
        if self._late_links:
            self._open_links += [late.link for late in self._late_links if late.writes <= state.writes]
            self._late_links = [late for late in self._late_links if late.writes > state.writes]
        ready: list[Link | Address] = [link for link in self._open_links if state.queues[link]]
        # In a rush the disks are slow, so that eager messages overtake those which wait for a record.
        are_disks_slow = self._rushed_requests and ready and search.happens(75)
        if not are_disks_slow:
            ready += [server for server in self.group if state.nodes[server].held]
        if self._lazy_links and search.happens(5 if ready else 15):
            return [link for link in self._lazy_links if state.queues[link]] or ready
        return ready

    def _rush_a_request(self, work: Link | Address) -> None:
        """In a rush, give a leader a request right after it has replied to a message without writing anything."""
        state = self.state
        is_delivery = isinstance(work, tuple)
        if self._rushed_requests and is_delivery and state.actor in state.leaders and state.last_effects == {Send}:
            self._rushed_requests -= 1
            self._open_links += self.search.request(state, state.actor)

    def _consider_losing_a_message(self) -> None:
        """Lose the message that was just sent, if it is of a rare kind. Its receiver may then time out."""
        search = self.search
        state = self.state
        link = state.newest_link
        if link is None or not self._may_lose_a_message:
            return
        sender, receiver = link
        situation = (state.first_on(link), state.last_received[sender])
        self.observer.note_message(state, situation)
        if state.held_link in (link, (receiver, sender)):
            return  # breaking this connection would lose the held messages, too
        is_first_of_new_leader = state.leader_changes > self._loses_after_change and sender in state.leaders
        if is_first_of_new_leader or search.is_due(situation, state.first_on(state.held_link)):
            self._may_lose_a_message = False
            state.reset(sender, receiver)
            for _ in range(search.one_of(0, 0, 1, 2)):
                state.fire([receiver])

    def _fire_a_timer(self) -> bool:
        """Let time pass until the next timer fires. Return False if the group has none."""
        self._solo_timers -= 1
        if self._solo_timers >= 0 and self.state.fire(self.group[:1]):
            return True
        return self.state.fire(self.group)

    def _ask_a_leader(self) -> bool:
        """Give a leader in the group a request, unless the last one may still be served. Return whether one got it."""
        state = self.state
        has_new_leader = state.leader_changes > self._last_request.leader_changes
        has_waited = state.now > self._last_request.time + RETRY
        needs_writes = bool(self._late_links) and self._requests_left > 2  # a late link opens only after some writes
        if not self._requests_left or not (has_new_leader or has_waited or needs_writes):
            return False
        leaders = [server for server in self.group if server in state.leaders]
        if not leaders:
            return False
        self._requests_left -= 1
        self._open_links += self.search.request(state, self.search.one_of(*leaders))
        self._last_request = Request(state.now, state.leader_changes, state.answer_count)
        return True
