"""The guided search: it follows no script, and goes on from the situations that it has met least often.

A run is a sequence of *turns* (see `turns`). In a turn some servers, mostly a bare majority, talk to each other, while
the others stand still and their messages wait. Between two turns servers crash and connections break, and a message
that has waited may arrive in any later turn.

A `Scout` watches the steps, and keeps a copy of each state that has a new feature (see `features`). Chance rarely hits
one particular step, so the first times that the search meets a situation, it also probes it on a copy: the old messages
that wait for this server arrive now, or the server crashes between two records of its last rule.
"""

from collections.abc import Collection, Hashable, Sequence
from itertools import combinations, permutations, product
from typing import Any

from consensus_lab.check.fuzz.features import LONGER, Archive, Family, has_gone_back, missing_commands, shape_of
from consensus_lab.check.fuzz.search import Ask, BaseSearch, Play, Stuck
from consensus_lab.check.fuzz.search_state import Counts, SearchState, Situation, bytes_in
from consensus_lab.check.fuzz.turns import TimeSlice
from consensus_lab.kernel import Address, Cast, Force
from consensus_lab.sim.network import Link

HOLDS = 15
"""The percentage of turns after which a link is held, unless one already is."""
FAIR = 7
"""The percentage of runs that end without faults, and must make progress."""
TRIALS = 15
"""The percentage of runs in which all servers go on from a kept state, and lose at most the messages of one link. More
faults could hide a stall: a leader that shuts one server out stays in office only while nothing disturbs it."""
WORTH_A_TRIAL = (Family.ANSWER, Family.OFFICE, Family.FLIGHT, Family.DRIFT)
"""The families whose new states are the first to get such a trial."""

Avoided = tuple[Collection[Address], int]
"""Some servers, and the percentage of turns that leave them out if they can."""


class GuidedSearch(BaseSearch):
    """Plays random turns, from the start or from a rare state that an earlier run has reached."""

    name = "guided"

    def __init__(self, played: Cast, ask: Ask, seed: int) -> None:
        self.scout = Scout(self)
        super().__init__(played, ask, seed, watch=self.scout.note_rule)

    def budget(self, steps: int) -> int:
        return LONGER * steps if self.scout.archive.has_sign(mildest=Family.COPIES) else steps

    def next_run(self, *, is_overtime: bool) -> tuple[SearchState, Play]:
        scout = self.scout
        is_trial = self.happens(TRIALS)
        if is_trial and scout.untried and self.happens(70):
            return scout.untried.pop().fork(), self._trial
        if scout.archive.is_empty or self.happens(20):
            return self.start.fork(), self._walk
        family, state = scout.archive.rarest(is_overtime=is_overtime)
        if family is Family.FLIGHT:
            state.held_link = state.held_link or state.newest_link
        elif self.happens(50):  # Otherwise most states would inherit a held link, which spares two servers every crash.
            state.held_link = None
        return state, self._trial if is_trial else self._walk

    # -- the kinds of runs ---------------------------------------------------------------------------------------------

    def _walk(self, state: SearchState) -> Stuck:
        """Play a few turns, with faults between them."""
        # Each run draws how often it crashes and resets, because either destroys the old messages that some bugs need.
        crash_percent = self.one_of(0, 25, 50)
        reset_percent = self.one_of(0, 30, 90)
        turn_count = self.one_of(1, 2, 2, 3)
        if state.turns == 0:
            turn_count += 2

        for turn_number in range(1, turn_count + 1):
            self._consider_holding_a_link(state)
            group = self._leader_with_few(state) or self._leader_with_others(state) or self._next_group(state)
            self._strike(state, group, crash_percent, reset_percent)
            turn = TimeSlice(self, self.scout, state, group)
            seems_stuck = turn.play(is_whole=turn_number == turn_count and self.happens(60))
            if seems_stuck:
                self.later(state, self._end_fairly, group)

        if not self.happens(FAIR):
            return None
        group = self._next_group(state)
        if len(group) < self.majority:
            group = self.servers
        self._strike(state, group, crash_percent, reset_percent)
        return self._end_fairly(group, state)

    def _trial(self, state: SearchState) -> Stuck:
        """Perhaps break one connection, and then demand that all servers make progress."""
        busy_links = [link for link in permutations(self.servers, 2) if state.queues[link]]
        if busy_links and self.happens(60):
            if state.newest_link and self.happens(70):
                state.reset(*state.newest_link)
            else:
                state.reset(*self.one_of(*busy_links))
        return self._end_fairly(self.servers, state)

    def _end_fairly(self, group: Sequence[Address], state: SearchState) -> Stuck:
        """Let a group go on without faults, while the other servers are down for good."""
        state.held_link = None
        down = self.others(*group)
        for link in product(down, group):
            state.reset(*link)
        turn = TimeSlice(self, self.scout, state, group, is_fair=True)
        return None if turn.recovers() else down

    def let_old_messages_in(self, link: Link, has_relapsed: bool, state: SearchState) -> Stuck:
        """A probe: the oldest messages of a link arrive. If they make their receiver write, the two may go on.

        `has_relapsed` says that a stored field of the receiver has just gone back.
        """
        probe_count = len(self.probes)
        message_class = state.first_on(link)
        writes_before = state.writes
        if link == state.held_link:
            state.held_link = None
        for _ in state.queues[link][:5]:
            before = state.counts()
            state.deliver(link)
            if state.writes > writes_before or state.counts() != before:
                self.scout.note_step(state, before)
        del self.probes[probe_count:]  # Probes of probes would never end.

        if state.writes == writes_before:
            return None
        is_worth_it = self.is_due(Family.STALE, message_class) or (has_relapsed and self.happens(50))
        if not is_worth_it:
            return None
        # The next majority has both ends of the link, and then the servers that don't lead.
        servers = sorted(self.servers, key=lambda server: (server not in link, server in state.leaders))
        TimeSlice(self, self.scout, state, servers[: self.majority], is_fair=True).play(is_whole=True)
        return self._walk(state)

    # -- the faults between two turns ----------------------------------------------------------------------------------

    def restart(self, server: Address, kept: int, state: SearchState) -> None:
        """Crash and restart a server, whose disk keeps this many of its unwritten records."""
        unwritten = state.nodes[server].unwritten
        known_field_count = len(state.durable_fields)
        has_changed = state.restart(server, kept)
        self.crashes += 1
        if len(state.durable_fields) > known_field_count:
            # A restart shows which fields are stored. Signs that were seen without knowing one of them mean nothing.
            self.scout.archive.forget_signs()
        self.scout.note_drops(state, server)
        has_drifted = has_changed and kept == len(unwritten)
        records_around_crash = unwritten[kept - 1 : kept + 1] if kept else ()
        family = Family.DRIFT if has_drifted else Family.RESTART
        self.scout.note_shape(state, family, server, *map(type, records_around_crash))

    def _strike(self, state: SearchState, group: Sequence[Address], crash_percent: int, reset_percent: int) -> None:
        """Crash some servers and break some connections, before this group's turn. The held link is spared."""
        if state.steps:
            for server in self.servers:
                self._consider_crashing(state, server, group, crash_percent)
        for one, other in combinations(self.servers, 2):
            is_busy = state.queues[one, other] or state.queues[other, one]
            percent = reset_percent if is_busy else reset_percent // 3
            if self.happens(percent) and state.held_link not in ((one, other), (other, one)):
                state.reset(one, other)

    def _consider_crashing(self, state: SearchState, server: Address, group: Sequence[Address], percent: int) -> None:
        """Crash a server, perhaps several times in a row, or leave it alone.

        All that the next `group` can know of the last one comes from the servers in both, so these crash most often,
        and those that are in the middle of writing.
        """
        is_writing = server == state.actor and len(state.nodes[server].unwritten) > 1
        is_in_both_groups = server in group and server in state.group
        if is_writing:
            percent = 60
        elif not is_in_both_groups:
            percent //= 5

        has_crashed = False
        while self.happens(percent) and server not in (state.held_link or ()):
            unwritten_count = len(state.nodes[server].unwritten)
            if has_crashed and self.happens(70):
                kept = unwritten_count  # If it lost what it wrote when it started, the second crash would add nothing.
            else:
                may_keep_all = self.happens(30)
                kept = self.below(unwritten_count + 1 if may_keep_all else unwritten_count)
            self.restart(server, kept, state)
            has_crashed = True
            percent = 60 if state.nodes[server].unwritten else 15

    def _consider_holding_a_link(self, state: SearchState) -> None:
        """Now and then, close a link on which a message of the last turn waits.

        The link is spared by crashes and resets, so its messages outlast several leaders, and may find the first of
        them in office again. The link of a vote or a candidacy is closed most often, so that elections overlap.
        """
        node = state.nodes[state.actor]
        is_electing = node.held and not state.leader_in(state.group) and not any(bytes_in(node.unwritten))
        holds_a_vote = is_electing and self.happens(50)
        if node.held and (holds_a_vote or self.happens(35)):
            state.sync(state.actor)  # so that what it has to say gets on its way
        if not state.held_link and (holds_a_vote or self.happens(HOLDS)):
            senders = [state.actor] if holds_a_vote else state.group
            busy_links = [link for link in permutations(self.servers, 2) if link[0] in senders and state.queues[link]]
            state.held_link = self.one_of(*busy_links) if busy_links else None

    # -- who has the next turn -----------------------------------------------------------------------------------------
    # Once a minority alone has an answered command (`state.holders`), only an election without it can show the harm.

    def _leader_with_few(self, state: SearchState) -> Sequence[Address]:
        """Perhaps return a leader with too few followers. It may count on what it remembers, or hears late."""
        leader = state.leader_in(state.group)
        if not leader or state.holders:
            return ()
        has_led_before = state.past_leaders.count(leader) > 1
        if not self.happens(60 if has_led_before else 7 * len(self.servers) - 10):
            return ()
        others = self.shuffled(self.others(leader, *(state.held_link or ())))
        follower_count = self.majority - 2  # one too few
        if others and not state.held_link and self.happens(40):
            state.held_link = (others[0], leader)
            follower_count = max(1, follower_count)
        return [leader, *others[:follower_count]]

    def _leader_with_others(self, state: SearchState) -> Sequence[Address]:
        """Perhaps return a server that believes it leads, with followers that may have missed its election."""
        leaders = state.leaders
        if not leaders or state.holders or not self.happens(35 if len(leaders) > 1 else 10):
            return ()
        followers = self.shuffled(self.others(*leaders))
        return [self.one_of(*leaders), *followers[: self.majority - 1]]

    def _next_group(self, state: SearchState) -> Sequence[Address]:
        """Draw the servers of the next turn. The first of them gets the best chance to lead."""
        if state.group and self.happens(15):
            return state.group
        servers = self.shuffled(self.servers)
        for avoided, percent in self._avoided(state):
            if avoided and self.happens(percent):
                servers.sort(key=avoided.__contains__)  # moves them to the end

        half = len(servers) // 2
        bare_majorities = [self.majority] * 9
        minorities = [half] * half
        any_majority = self.majority + self.below(self.majority)
        group = servers[: self.one_of(*bare_majorities, *minorities, any_majority, len(servers))]
        has_led = group[0] in state.past_leaders[:-1]
        has_held_messages = state.held_link is not None and group[0] == state.held_link[1]
        if (has_led or has_held_messages) and self.happens(60):
            return group
        return self.shuffled(group)

    def _avoided(self, state: SearchState) -> list[Avoided]:
        """List the servers that the next turn should lack. A later entry has more weight than an earlier one."""
        # The server that has just acted is the only one that knows what it did.
        avoided: list[Avoided] = [([state.actor], 40), (state.group, 75), (state.holders, 90)]
        if state.held_link:  # The receiver is replaced, and then comes back without the sender.
            sender, receiver = state.held_link
            is_old = state.age_of(state.held_link) > 0
            if is_old or (receiver not in state.leaders and self.happens(50)):
                avoided += [(self.others(receiver), 75), ([sender], 80)]
            else:
                avoided.append(([receiver], 80))
        elif len(state.past_leaders) > 1:  # The previous leader comes back.
            avoided.append((self.others(state.past_leaders[-2]), 35))
        return avoided


class Scout:
    """Watches the steps of a guided search. It keeps the states that have a new feature, and plans the probes."""

    def __init__(self, search: GuidedSearch) -> None:
        self.search = search
        self.archive = Archive(search)
        self.untried: list[SearchState] = []  # new states, from which nobody has demanded progress yet

    def _note(self, state: SearchState, family: Family, feature: Hashable) -> None:
        new_state = self.archive.note(state, family, feature)
        if new_state is not None and family in WORTH_A_TRIAL:
            self.untried.append(new_state)

    def note_shape(self, state: SearchState, family: Family, server: Address, *details: object) -> None:
        """Note the feature that says how this server's stored fields compare with those of the others."""
        shape = shape_of(state, server, self.search.servers)
        self._note(state, family, (family, shape, *details))

    def note_message(self, state: SearchState, situation: tuple[type | None, type | None]) -> None:
        self._note(state, Family.FLIGHT, situation)

    def note_rule(
        self, state: SearchState, server: Address, situation: Situation, heeds_old_message: bool, stored: list[Any]
    ) -> None:
        """A server has run a rule. `stored` has the values that its durable fields had before."""
        search = self.search
        previous_class, message_class, _, has_led, effects = situation
        self._note(state, Family.SEQUENCE, situation)
        if heeds_old_message:
            self.note_shape(state, Family.STALE, server, message_class)
        has_relapsed = has_gone_back(stored, state.durable_values(server))
        if has_relapsed:
            self.note_shape(state, Family.RELAPSE, server)
        elif message_class is previous_class:
            return  # It is one of many heartbeats or entries.

        if search.is_due(message_class, effects):
            search.later(state, search.restart, server, len(state.nodes[server].unwritten))
        for link in product(search.servers, [server]):
            age = state.age_of(link)
            if age and (has_relapsed or search.is_due(state.first_on(link), age > 1, message_class, has_led, effects)):
                search.later(state, search.let_old_messages_in, link, has_relapsed)

    def note_step(self, state: SearchState, before: Counts) -> None:
        """A server has answered, taken office or written. `before` has the counts before its step."""
        search = self.search
        server = state.actor
        unwritten = state.nodes[server].unwritten
        # A record without a command is a promise, such as a term, an epoch or a vote.
        has_promised = bool(unwritten) and not any(bytes_in(unwritten[-1:]))
        has_written_batch = state.batches > before.batches
        if has_promised and server in state.leaders and Force in state.last_effects:
            self._note_record_of_leader(state, server, unwritten[-1])

        if state.answer_count > before.answers:
            self._note_answer(state, server)
        elif state.leader_changes > before.leader_changes:
            self._note_election(state, server)
        elif has_written_batch:
            self.note_shape(state, Family.BATCH, server, frozenset(map(type, unwritten)))
        elif has_promised and len(search.servers) == 3:  # More servers would have thousands of such shapes.
            self.note_shape(state, Family.PROMISE, server, type(unwritten[-1]), server in state.leaders)
        self.note_drops(state, server)

        has_something_to_lose = has_written_batch and state.answered_commands
        if has_something_to_lose and (search.happens(15) or search.is_due(*map(type, unwritten[:4]))):
            for kept in range(1, min(len(unwritten), 3)):  # The crash comes after the first or the second record.
                search.later(state, search.restart, server, kept)

    def _note_record_of_leader(self, state: SearchState, leader: Address, record: Any) -> None:
        """Look whether another leader has forced the same record, as two leaders of one term would."""
        state.leader_records = {record: leader} | state.leader_records  # A new dict, because forks share the old one.
        if state.leader_records[record] != leader:
            self.note_shape(state, Family.TWIN, leader, type(record))

    def _note_answer(self, state: SearchState, server: Address) -> None:
        search = self.search
        self.note_shape(state, Family.ANSWER, server)
        for command in bytes_in([state.decisions[-1].value]):
            if command in search.commands:
                state.answered_commands |= {command}
                writers = [writer for writer in search.servers if command in state.bytes_on_disk[writer]]
                self._count_copies(state, command, writers)
        # The old messages of a replaced leader may still undo the answer.
        for link in product(state.leaders, state.group):
            if state.age_of(link):
                search.later(state, search.let_old_messages_in, link, False)

    def _note_election(self, state: SearchState, leader: Address) -> None:
        held = state.held_link
        age_of_held = min(3, state.age_of(held)) if held and held[1] == leader else 0
        is_back = leader in state.past_leaders[:-2] and leader != state.past_leaders[-2]
        family = Family.RETURN if is_back or age_of_held > 1 else Family.OFFICE
        self.note_shape(state, family, leader, is_back, age_of_held)

    def note_drops(self, state: SearchState, server: Address) -> None:
        """Look whether a server has dropped an answered command that it had written, however long its log is."""
        owed = state.bytes_on_disk[server] & state.answered_commands
        dropped = missing_commands(state, server, owed, self.search.commands) if owed else []
        if not dropped:
            return
        command = min(dropped)
        state.bytes_on_disk[server] -= {command}
        copies = self._count_copies(state, command, self.search.servers)
        if copies:
            self.note_shape(state, Family.DROP, server, copies)

    def _count_copies(self, state: SearchState, command: bytes, servers: Sequence[Address]) -> int:
        """Count those of these servers that have an answered command. If they are a minority, that is a sign."""
        search = self.search
        holders = [server for server in servers if not missing_commands(state, server, {command}, search.commands)]
        if 0 < len(holders) < search.majority:
            state.holders = holders
            self.note_shape(state, Family.COPIES, state.actor, len(holders))
        return len(holders)
