"""Fault scripts: chains of faults in which each waits for the effect of the one before.

The faults of `aimed` strike independently, so a bug that needs five of them in one order is met once in thousands of
seeds. A fixed list of steps finds only the one bug for which it was written. A fault script lies between the two: it
fixes the order of the faults, and leaves the servers and the details to the seed, so it finds similar bugs, too.

A fault script is a generator that yields what it waits for, and every wait has a deadline. The script makes its own
requests, and the run's faults end when it does. `Director` plays the scripts that a grader brings along.
`BuiltInScripts` adds those that suit any cast, because they know no message, record or field: they see who leads,
writes and announces something.

The lessons call a fault script a *plot*, as do this module and `Directed.plot`.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import permutations, product, takewhile
from typing import Any, NamedTuple

from consensus_lab.check.engine.freeze import freeze_message
from consensus_lab.check.fuzz.aimed import QUICK_RESTART, Nemesis
from consensus_lab.check.fuzz.fault_profile import QUANTILES
from consensus_lab.check.fuzz.faults import leaders, servers_up, shuffled, start_faults
from consensus_lab.check.fuzz.nodes import Delivery, Event, StepResult, disk_sync
from consensus_lab.check.fuzz.schedules import Schedule
from consensus_lab.check.fuzz.simulation import ConnectionRun, FuzzRun
from consensus_lab.kernel import Address, Links
from consensus_lab.kernel.client import Call
from consensus_lab.kernel.service import Asked
from consensus_lab.sim import Choice, Crash, Deliver, Fire, Pick, Recover, Reset, Submit, Sync
from consensus_lab.sim.machine import microseconds
from consensus_lab.sim.network import Link

Nodes = Sequence[Address]
HOP = 0.025
"""The seconds for one message and one write."""
ELECTION = 3.0
"""The seconds for a change of the leader."""
DAY = 86_400.0
"""The seconds of the longest outage."""


def _never() -> bool:
    return False


class Wait(NamedTuple):
    """What a script waits for: so many seconds, or until a condition holds."""

    seconds: float  # at most
    until: Callable[[], object] = _never  # asked after every event


FaultScript = Iterator[Wait]


@dataclass(frozen=True)
class Directed(Schedule):
    """The script takes the place of random faults. When it ends, all is repaired, and progress is demanded as usual."""

    plot: Callable[[Director], FaultScript] = field(kw_only=True)
    # The seconds that the script waits wherever it says ELECTION. A design with long timeouts needs more.
    election: float = field(default=ELECTION, kw_only=True)


class Director:
    """What a script can see and do. A fault lasts until the script repairs it. An impossible one is left out."""

    def __init__(self, run: FuzzRun, ask: Callable[[Asked], None]) -> None:
        self.run = run
        self.ask = ask  # submits requests, each to its client
        self.servers = run.servers
        self.clients = run.cast.clients

    def play(self, script: FaultScript, most_events: int, election: float = ELECTION) -> None:
        """Play a script within this many events. Wherever it waits for an ELECTION, it gets `election` seconds."""
        run = self.run
        for wait in script:
            run.monitor.check()
            seconds = election if wait.seconds == ELECTION else wait.seconds
            deadline = run.now + microseconds(seconds)
            while run.events < most_events and not wait.until():
                if not run.advance(deadline):
                    break
            if wait.until():
                continue
            if not self._goes_on_after(wait, deadline, is_spent=run.events >= most_events):
                return

    def _goes_on_after(self, wait: Wait, deadline: int, is_spent: bool) -> bool:
        """Say whether the script goes on after a wait whose time is up, or if the run's budget of events `is_spent`.

        A script that waits in vain for a condition ends there, because further faults might hide the stall.
        """
        has_condition = wait.until is not _never
        if has_condition or is_spent:
            return False
        self.run.now = deadline
        return True

    def steps(self, count: int, seconds: float = DAY / 12, until: Callable[[], object] = _never) -> Wait:
        """Wait for so many steps, so many seconds or the condition. The script goes on whichever comes first."""
        run = self.run
        last_event = run.events + count
        end_time = run.now + microseconds(seconds)

        def is_over() -> object:
            next_time = run.next_due()
            return run.events >= last_event or next_time is None or next_time > end_time or until()

        return Wait(seconds, is_over)

    def follow(self, picks: Sequence[Pick], down: Nodes) -> FaultScript:
        """The script that takes these choices, as far as they are possible, and then keeps some servers down."""
        run = self.run
        for choice, time in picks:
            run.now = time or run.now
            self._take(choice)
            run.monitor.check()
        run.catch_up()
        run.kept_down = down
        yield from ()  # It waits for nothing, but a script must be a generator.

    def _take(self, choice: Choice) -> None:
        """Take a choice of a `World` in this run, or do nothing if it is impossible here."""
        run = self.run
        assert isinstance(run, ConnectionRun), "only FIFO links have connections"
        match choice:
            case Deliver():
                for oldest_message in run.waiting_on((choice.sender, choice.to))[:1]:
                    run.arrive(oldest_message)
            case Fire():
                timeout = run.engine.timeout(choice.node, choice.timer)
                if timeout in run.timers:
                    run.current_entry = run.timers[timeout]  # Otherwise `fire` would take the timer for a canceled one.
                    run.fire(timeout)
            case Sync() if run.states[choice.node].unwritten >= max(1, choice.only):
                run.take(choice.node, disk_sync(choice.node, choice.only))
            case Submit():
                self.ask([(choice.to, choice.request)])
            case Crash():
                run.crash_keeping(choice.node, choice.kept, torn=False, kind="crash", downtime=0)
            case Recover():
                run.restart(choice.node)
            case Reset():
                run.reset("reset", choice.sender, choice.to)

    def one_of[T](self, *values: T) -> T:
        """Pick one of the values at random. A value that is listed several times is more likely."""
        return values[self.run.below(len(values))]

    def shuffled[T](self, values: Sequence[T]) -> list[T]:
        return shuffled(values, self.run)

    def leaders(self, servers: Nodes) -> list[Address]:
        """Return those of these servers that believe that they lead."""
        return leaders(self.run, servers)

    def busy(self, clients: Nodes) -> list[Address]:
        """Return those of these clients that wait for a reply."""
        states = self.run.states
        return [client for client in clients if getattr(states[client].process, "open", None) is not None]

    def call(self, client: Address, operation: Any) -> None:
        self.ask([(client, Call(operation))])

    def cut(self, senders: Nodes, receivers: Nodes) -> None:
        """Messages in this direction wait."""
        self.run.cut("cut", [(a, b) for a, b in product(senders, receivers) if a != b])

    def heal(self, senders: Nodes, receivers: Nodes) -> None:
        self.run.heal(product(senders, receivers))

    def flush(self, senders: Nodes, receivers: Nodes, most: int | None = None) -> None:
        """Heal these links, and deliver the messages that have waited on each before anything else, even a timer."""
        assert isinstance(self.run, ConnectionRun), "only FIFO links have connections"
        self.heal(senders, receivers)
        for link in product(senders, receivers):
            for message in self.run.waiting_on(link)[:most]:
                self.run.arrive(message)
                self.run.monitor.check()

    def reset(self, nodes: Nodes, peers: Nodes) -> None:
        """Messages in both directions are lost."""
        assert isinstance(self.run, ConnectionRun), "only FIFO links have connections"
        for a, b in product(nodes, peers):
            if a != b:
                self.run.reset("reset", a, b)

    def crash(self, servers: Nodes) -> None:
        """These servers stay down until the script starts them."""
        running = servers_up(self.run)
        for server in servers:
            if server in running:
                self.run.crash(server, "crash", microseconds(DAY))
                self.run.monitor.check()

    def pause(self, servers: Nodes) -> None:
        self.run.pause("pause", servers)

    def start(self, servers: Nodes) -> None:
        """Restart those that have crashed, and resume those that are paused."""
        for server in servers:
            self.run.restart(server)
            self.run.monitor.check()
            self.run.resume(server)


# -- fault scripts for any cast ----------------------------------------------------------------------------------------

OUTAGE_EVENTS = 4_000
"""An outage ends after this many events, unless the schedule has its own `steps`."""
BACKLOG = 250
"""A follower misses this many entries, which is more than there are heartbeats of 0.1 s before the deadline of 20 s."""
IDLE_DISK = (microseconds(ELECTION),) * QUANTILES
"""The latencies of a disk that is too slow to matter. A built-in script lets the disks write by itself."""


class BuiltInScripts(Director):
    """Has a script for each kind in `FAULT_SCRIPTS`, named after it. The seed's aimed faults strike meanwhile.

    `ask_for(reads)` gives a request to an idle client: a write, or a read if the service has any. If the cast has
    groups, the script is played on one of them, and `servers` are those of that group.
    """

    def __init__(
        self, nemesis: Nemesis, kind: str, ask: Callable[[Asked], None], ask_for: Callable[[bool], None]
    ) -> None:
        super().__init__(nemesis.run, ask)
        self.nemesis = nemesis
        self.kind = kind
        self.ask_for = ask_for
        if self.run.cast.groups:
            self.servers = self.one_of(*self.run.cast.clusters)
        # How often each node has done something, such as ("s1", "writes"), or has heard from another: ("s1", "s2").
        self._counts: Counter[tuple[Address, str]] = Counter()
        self._announced: set[Hashable] = set()  # all decisions so far
        self._writing: set[Address] = set()  # the nodes for which a write is scheduled

    def play_own(self, schedule: Schedule) -> None:
        """Play the script of this kind, and then end its faults."""
        run = self.run
        script = getattr(self, f"_{self.kind.replace('-', '_')}")
        most_events = schedule.steps or (OUTAGE_EVENTS if self.kind == "outage" else schedule.most_events)
        run.watch = self.saw
        run.profile = replace(run.profile, disk=IDLE_DISK)
        start_faults(run)
        self.play(takewhile(lambda _: run.events < most_events, script()), most_events)

        self._delay_messages_to_self([])
        run.monitor.check()
        self.nemesis.repair(sorted(run.cuts))
        self.nemesis.stop()
        for server in run.servers:
            run.schedule(FuzzRun.sync, server, after=0)

    def _goes_on_after(self, wait: Wait, deadline: int, is_spent: bool) -> bool:
        """Always go on, so that a design which the script does not fit just gets other faults."""
        if not is_spent and self.run.next_due():  # The time of an idle cast stands still.
            self.run.now = deadline
        return True

    # -- watching the run ----------------------------------------------------------------------------------------------

    def saw(self, address: Address, event: Event, step: StepResult) -> None:
        """Count what a node has done in this step, and let its disk write if a message waits for that."""
        self.nemesis.on_step(address, event, step)
        counts = self._counts
        if isinstance(event, Delivery):
            counts[address, event.sender] += 1
        if step.written or (step.activity and step.activity.records):
            counts[address, "writes"] += 1
        if step.sent:
            counts[address, "sends"] += 1
        if step.decided:
            counts[address, "announces"] += 1
            values = {freeze_message(decision.value) for _, decision in step.decided}
            if not values <= self._announced:
                counts[address, "is first"] += 1  # No other node has announced this before.
            self._announced |= values

        node = step.after.node
        if node is not None and node.held and address not in self._writing:
            self._writing.add(address)
            self.run.schedule(self._write, address, after=2 * QUICK_RESTART)

    def _write(self, run: FuzzRun, address: Address) -> None:
        """Let a disk write only the records that the oldest held message waits for.

        The usual disk writes all that it has within 5 ms, and a message takes 10. That hides an acknowledgment which
        leaves too early: by the time it arrives, it has become true.
        """
        self._writing.discard(address)
        node = run.states[address].node
        if node is not None and node.held and address not in run.absent:
            records_needed, _ = node.held[0]
            run.take(address, disk_sync(address, records_needed - node.synced))

    def _until(self, nodes: Nodes, action: str, times: int = 1, seconds: float = ELECTION) -> Wait:
        """Wait until these nodes have together done something so many more times.

        The `action` is "writes", "sends", "announces" or "is first". An address stands for hearing from that node.
        """
        keys = [(node, action) for node in nodes]

        def count() -> int:
            return sum(self._counts[key] for key in keys)

        goal = count() + times
        return Wait(seconds, lambda: count() >= goal)

    # -- choosing servers ----------------------------------------------------------------------------------------------

    def _leader(self, group: Nodes) -> Address:
        """Return a leader in this group, or else its first server."""
        return (self.leaders(group) or group)[0]

    def _busiest_sender(self) -> Address:
        """Return the server that has sent most often. At the start of a run, that is the first candidate."""
        return max(self.servers, key=lambda server: self._counts[server, "sends"])

    def _others(self, *excluded: Address) -> list[Address]:
        """Return all servers but these, in a random order."""
        return self.shuffled([server for server in self.servers if server not in excluded])

    def _majority(self, *preferred: Address) -> list[Address]:
        """Return a bare majority, which begins with these servers."""
        candidates = [*preferred, *self._others(*preferred)]
        return candidates[: len(self.servers) // 2 + 1]

    def _successors(self, group: Nodes, lost: Address) -> list[Address]:
        """Return a majority without the `lost` server, which shares as few servers with the group as it can."""
        outsiders_first = sorted(self._others(lost), key=lambda server: server in group)
        return self._majority(*outsiders_first)

    @property
    def _too_few_followers(self) -> int:
        """The largest number of followers with which a leader has no majority."""
        return max(0, len(self.servers) // 2 - 1)

    # -- the parts of scripts ------------------------------------------------------------------------------------------

    def _set_apart(self, group: Nodes) -> None:
        """Cut the links between this group and the other servers, and heal all others."""
        self.nemesis.cut_only(self.kind, group, self._others(*group))

    def _hold(self, links: Sequence[Link]) -> None:
        self.run.cut(self.kind, links)

    def _delay_messages_to_self(self, servers: Nodes) -> None:
        """Let these servers' messages to themselves wait, and those of all other servers arrive.

        The trail shows such messages simply as late, because a `World` cannot cut the link from a node to itself.
        """
        run = self.run
        own_links = [(server, server) for server in self.servers]
        run.cuts.difference_update(own_links)
        if run.cast.links is Links.FIFO:
            run.cuts.update((server, server) for server in servers)
        run.links_healed(own_links)

    def _elect(self, group: Nodes) -> FaultScript:
        """Connect only this group, and wait until one of it leads. Reads arrive from that moment on."""
        self._set_apart(group)
        yield Wait(ELECTION, lambda: self.leaders(group))
        if self.run.below(4) == 0:  # The leader's first messages are lost, so a read can overtake them.
            leader = self._leader(group)
            self.nemesis.reset(self.run, leader, self._others(leader), self.kind)
        for hops in range(3):
            self.run.schedule(lambda run, reads: self.ask_for(reads), True, after=microseconds(hops * HOP))

    def _request_a_write(self) -> None:
        self.ask_for(False)

    def _commit(self, group: Nodes, entries: int) -> FaultScript:
        """Commit so many entries, and stop at the moment at which one server alone knows of the last commit."""
        for _ in range(entries):
            yield Wait(3 * HOP)
            self._request_a_write()
            yield self._until(group, "is first")

    def _leadership_term(self, group: Nodes, entries: int) -> FaultScript:
        yield from self._elect(group)
        yield from self._commit(group, entries)

    def _propose(self, entries: int, *cut_off: Address) -> FaultScript:
        """Set these servers apart, and request so many writes. A leader among them cannot commit what it proposes."""
        self._set_apart(cut_off)
        for _ in range(entries):
            self._request_a_write()
        yield Wait(2 * HOP)

    def _lose_memory(self, servers: Nodes, one_in: int = 3) -> None:
        """Restart those of these servers that have unwritten records, and each other with probability 1/`one_in`."""
        run = self.run
        for server in servers:
            if not run.is_up(server):
                continue
            unwritten = run.states[server].unwritten
            if unwritten or run.below(one_in) == 0:
                some_records = run.below(unwritten)
                kept = self.one_of(0, some_records)
                run.crash_keeping(server, kept, torn=False, kind=self.kind, downtime=QUICK_RESTART)
                run.monitor.check()

    # -- the scripts ---------------------------------------------------------------------------------------------------

    def _outage(self) -> FaultScript:
        """Silence proves nothing, however long it lasts. A server that acts on it at last contradicts the others."""
        run = self.run
        victim = self._others()[0]
        if run.cast.clients:
            yield from self._leadership_term(self.servers, 2)
            if run.below(4) > 0:
                victim = self._leader(self.servers)
        else:
            action = self.one_of("sends", "writes")
            yield self._until([victim], action, times=self.one_of(1, 2))

        others = self._others(victim)
        companion_count = run.below((len(self.servers) - 1) // 2)
        minority = [victim, *others[:companion_count]]
        majority = [server for server in self.servers if server not in minority]
        self._hold(list(product(majority, minority)))
        yield Wait(HOP * run.below(3))  # Its last words may still arrive.
        yield from self._propose(1, *minority)
        self._lose_memory(self.servers)
        if run.cast.clients:
            # The requests come ever more rarely, and every third is a read.
            for number in range(1, 300):
                self.ask_for(number % 3 == 0)
                yield Wait(number / 10)
        yield Wait(DAY)

    def _blackout(self) -> FaultScript:
        """No server reaches any other, from a moment at which only some know a decision.

        Servers that retry ever more rarely, or ask one peer at a time, are too slow after the repair. It comes just
        after an event, because the wait is longest when an attempt has just failed.
        """
        run = self.run
        if run.cast.clients:
            yield from self._leadership_term(self.servers, 1)
        else:
            yield self._until(self.servers, "announces", times=2)
        self._hold(list(permutations(self.servers, 2)))
        # A leader that stayed in office would spare them an election.
        self._lose_memory(self.leaders(self.servers), one_in=1)
        # The clients' retries would use up the events long before a back-off has grown.
        run.pause(self.kind, run.cast.clients)
        event_count = OUTAGE_EVENTS // 2 if run.cast.clients else run.below(100)
        last_event = run.events + event_count
        yield Wait(DAY, lambda: run.events >= last_event)
        yield Wait(HOP)  # What has just been sent is lost, too.

    def _backlog(self) -> FaultScript:
        """A follower misses so many entries that one step for each heartbeat is too slow to catch up."""
        yield from self._leadership_term(self.servers, 1)
        followers = self._others(self._leader(self.servers))
        self._set_apart(followers[:1])
        for _ in range(BACKLOG):
            self._request_a_write()
            yield Wait(HOP)

    def _old_orders(self) -> FaultScript:
        """A former leader's entries arrive when its successor is lost, too. Those who look for a leader must refuse."""
        yield from self._leadership_term(self.servers, 1)
        yield Wait(HOP)  # Its commit arrives, so the first message that is held carries an entry.
        first = self._leader(self.servers)
        yield from self._propose(2, first)

        group = self._majority(*self._others(first))
        yield from self._leadership_term(group, 2)
        second = self._leader(group)
        links_of_second = []
        for server in self._others(second):
            links_of_second += [(server, second), (second, server)]
        self._hold(links_of_second)
        yield Wait(ELECTION / 3)

        with_first = self._majority(first, *self._others(first, second))
        yield from self._leadership_term(with_first, 2)

    def _sleeper(self) -> FaultScript:
        """A paused leader wakes up beside a server that has just restarted, and knows of the successor only from disk.

        That witness is the successor itself, or a follower that joined after the election. Neither has voted for
        another server, so a design that writes its promise only with such a vote obeys the old leader again.
        """
        run = self.run
        yield from self._leadership_term(self.servers, 2)
        sleeper = self._leader(self.servers)
        yield from self._propose(1, sleeper)
        run.pause(self.kind, [sleeper])
        self._hold([(client, sleeper) for client in run.cast.clients])  # Its log stays shorter than the successor's.

        voters = self._majority(*self._others(sleeper))
        latecomers = self._others(sleeper, *voters)
        if latecomers and latecomers[0] not in run.absent:
            # If it stayed up, it would stand for election and write that down.
            run.crash(latecomers[0], self.kind, microseconds(ELECTION))
        yield from self._leadership_term(voters, 1)
        witness = latecomers[0] if latecomers else self._leader(voters)
        run.restart(witness)
        preferred = dict.fromkeys([self._leader(voters), witness, *voters])  # each server once, in this order
        group = self._majority(*preferred)
        yield from self._leadership_term(group, 3)

        self._set_apart([sleeper, witness])
        self._lose_memory([witness], one_in=1)
        run.resume(sleeper)
        yield Wait(ELECTION / 6)
        yield from self._leadership_term([witness, *self._others(*group)], 2)

    def _hand_over(self) -> FaultScript:
        """Bare majorities take turns, so all that was committed must pass through the one server that two share.

        A leader is cut off with entries that nobody else has, and perhaps so is its successor. The first one comes
        back and commits its entries, but is lost at that very moment. The others must go on with what is on disk.
        """
        run = self.run
        group = self._majority()
        for _ in range(3):
            yield from self._leadership_term(group, 2)
            leader = self._leader(group)
            rival = leader  # until another server leads
            entries = run.below(3)
            yield from self._propose(entries, leader)
            if entries and run.below(3) > 0:
                group = self._successors(group, leader)
                yield from self._elect(group)
                rival = self._leader(group)
                # It needs some writes to take office.
                yield self._until([rival], "writes", times=self.one_of(0, 3, 6), seconds=8 * HOP)
                yield from self._propose(1, rival)
            if entries:
                group = self._majority(leader, *self._others(leader, rival))
                yield from self._elect(group)
                yield self._until(group, "is first")
            self._lose_memory(group)
            lost = self.one_of(group[-1], leader, leader)
            group = self._successors(group, lost)
        yield from self._leadership_term(group, 2)

    def _rivals(self) -> FaultScript:
        """The voters of the first leader restart before it has committed anything, and elect a second one."""
        yield self._until(self.servers, "sends")
        group = self._majority(self._busiest_sender())
        yield from self._elect(group)
        first = self._leader(group)
        yield self._until([first], "writes", times=self.run.below(5), seconds=8 * HOP)
        yield from self._propose(1, first)
        voters = [server for server in group if server != first]
        self._lose_memory(voters, one_in=1)

        group = self._successors(group, first)
        yield from self._leadership_term(group, 2)
        group = self._successors(group, self._leader(group))
        yield from self._leadership_term(group, 1)

    def _minorities(self) -> FaultScript:
        """The first candidate reaches one minority and then another. Their votes must not add up to a majority."""
        few = self._too_few_followers
        yield self._until(self.servers, "sends")
        candidate = self._busiest_sender()
        others = self._others(candidate)
        first_voters = others[:few]
        second_voters = others[few : 2 * few]
        yield from self._propose(0, candidate, *first_voters)

        # While the rest elect a leader, the candidate is left with its second voters.
        rest = self._others(candidate, *second_voters) or [candidate]
        yield from self._leadership_term(rest, 2)
        yield Wait(ELECTION / 3, lambda: self.leaders([candidate]))
        yield from self._leadership_term(self._successors(rest, self._leader(rest)), 2)

    def _few_copies(self) -> FaultScript:
        """A leader's entries reach only changing minorities, also in its second term. It must not commit them."""
        few = self._too_few_followers
        yield from self._leadership_term(self.servers, 2)
        first = self._leader(self.servers)
        others = self._others(first)
        yield from self._propose(1, first, *others[few : 2 * few])
        yield from self._propose(4, first, *others[:few])

        # The rest go on, and then the first leader takes over their log.
        rest = others[few:] or [first]
        yield from self._leadership_term(rest, 1)
        self._set_apart([first, *rest])
        yield self._until([first], "announces")
        second = self._leader(rest)
        yield from self._propose(1, first, second)  # With this entry the first leader wins the next election.

        group = [first, *(server for server in rest if server not in (first, second))]
        yield from self._elect(group)
        yield self._until(group, "is first")
        minority = group[: few + 1]
        yield from self._propose(1, *minority)
        yield from self._leadership_term(self._others(*minority) or group, 2)

    def _rejoin(self) -> FaultScript:
        """A former leader comes back with a log that is too long, or in conflict with that of its successor.

        Its messages to itself were late, so it has taken no snapshot, and gets the successor's. The successor is lost
        in the middle of that synchronization.
        """
        run = self.run
        group = self._majority()
        yield from self._elect(group)
        first = self._leader(group)
        self._delay_messages_to_self([first] if run.below(4) > 0 else [])
        yield from self._commit(group, self.one_of(3, 4))
        yield from self._propose(self.one_of(1, 4), first)
        self.nemesis.crash(run, first, self.kind)
        self._delay_messages_to_self([])

        group = self._successors(group, first)
        yield from self._leadership_term(group, self.one_of(0, 2))
        second = self._leader(group)
        yield from self._propose(run.below(3), second)

        # The first leader comes back, and its synchronization is interrupted at one of three moments.
        group = self._majority(second, *self._others(*group))
        self._set_apart(group)
        after_writes = self._until([first], "writes", times=1 + run.below(5))
        after_messages = self._until([first], second, times=self.one_of(1, 2))
        is_early = run.below(2) == 1
        yield self.one_of(after_writes, after_messages) if is_early else self._until([first], "announces")
        self._hold([(second, first)])
        yield Wait(0 if first in self._writing else HOP)  # It crashes in a write, or after its acknowledgment.
        run.heal([(second, first)])
        self._lose_memory([first], one_in=1)
        if run.below(2) == 1:  # Otherwise the second leader stays, and must notice what the first has lost.
            yield from self._leadership_term(self._successors(group, second), 2)

    def _late_answers(self) -> FaultScript:
        """A leader acts on old news of a follower, and sends it entries or a snapshot that it is already past.

        Meanwhile only this follower gets the newest entries. If it drops them, they are lost with the leader.
        """
        run = self.run
        yield from self._leadership_term(self.servers, 2)
        yield Wait(3 * HOP)
        leader = self._leader(self.servers)
        followers = self._others(leader) or [leader]
        late, *punctual = followers
        yield from self._get_ahead_unheard(leader, late, punctual)

        # The late follower's answers arrive one by one.
        answers = [(late, leader)]
        for _ in range(self.one_of(1, 1, 1, 2)):
            run.heal(answers)
            yield self._until([leader], late, seconds=HOP)
            self._hold(answers)
        run.heal(product(punctual, [leader]))
        yield Wait(3 * HOP)
        run.heal(answers)
        yield self._until([late], "writes", times=self.one_of(2, 2, 2, 4), seconds=8 * HOP)

        self._hold([(leader, late)])
        yield Wait(HOP)
        self._delay_messages_to_self([])
        if run.below(4) > 0:
            yield from self._leadership_term(followers, 2)

    def _get_ahead_unheard(self, leader: Address, late: Address, punctual: Nodes) -> FaultScript:
        """The `late` follower gets entries that the other followers lack, while no answer reaches the leader."""
        run = self.run
        orders = (leader, late)
        answers = (late, leader)
        has_gap = run.below(3) > 0  # whether it misses some entries first, so that it has to ask for them
        self._hold(list(product([late, *punctual], [leader])))
        if has_gap:
            self._hold([orders])
        yield from self._propose(2 + run.below(3))
        self._hold(list(product([leader], punctual)))
        if has_gap:
            self.nemesis.reset(run, leader, [late], self.kind)
            run.heal([orders, answers])
            yield Wait(HOP)  # Both hear of the broken connection.
        self._hold([answers])
        self._delay_messages_to_self([late])
        yield from self._propose(2)
