"""The duel: a search in which two servers try to lead at the same time, and take turns with the servers between them.

Majorities overlap, and all that keeps two rivals apart is what a server in both remembers. In `adversary` and `relay` a
group mostly finishes its election before the next one begins. Here the rivals advance in *turns* of a few message hops,
so every stage of one election meets every stage of the other. A *stage* is just the kinds of messages that a rival's
group has last seen for the first time, such as the votes, so the search needs to know no protocol.

There are few pairs of stages, and chance would miss the one that matters. So each new pair gets the same turns: the
other rival goes on; it goes on after the shared servers have restarted; and a leader goes on with a server that has
missed its election. The remaining steps go to random turns from the rarest states.

Rivals that have written the same record as leaders, as if they led in one term, are *twins*. That is a sign, so their
turns come first.
"""

from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import product
from typing import NamedTuple

from consensus_lab.check.fuzz.features import LONGER, Archive, Family, missing_commands, shape_of
from consensus_lab.check.fuzz.relay import AUDIT, MOST_STEPS, Relay, TermPlan
from consensus_lab.check.fuzz.search import Ask, Play
from consensus_lab.check.fuzz.search_state import SearchState, bytes_in
from consensus_lab.kernel import Address, Cast, Disconnected
from consensus_lab.sim.network import Link

Stage = frozenset[object]
"""The classes of the messages that have arrived in one hop, or one of the three events below."""
REQUESTED = Stage(["request"])
ANSWERED = Stage(["answer"])
TIMED_OUT = Stage(["timeout"])


class Side(NamedTuple):
    """A rival, the rest of its majority, and how far it has come."""

    me: Address
    partners: Sequence[Address] = ()
    seen: Stage = Stage()  # all its stages so far
    stage: Stage = Stage()  # the latest of them
    promises: frozenset[object] = frozenset()  # the records without a command that it has written as leader


@dataclass
class Agenda:
    """The turns that are planned for new pairs of stages."""

    turns: deque[tuple[SearchState, Play]] = field(default_factory=deque)
    known_pairs: set[object] = field(default_factory=set)


class Duel(Relay):
    """Whenever only a minority has an answered command, the other servers elect a leader, as in a relay's audit.

    In each state, the first of the two `sides` is the one that has had the last turn.
    """

    name = "duel"

    def __init__(self, played: Cast, ask: Ask, seed: int) -> None:
        super().__init__(played, ask, seed)
        self._archive = Archive(self)
        self._agenda = Agenda()
        self._agenda_of_twins = Agenda()
        self._agenda.turns.append((self.start, self._begin))

    def budget(self, steps: int) -> int:
        # Only the records of the two rivals are compared here, and right designs rarely have equal ones.
        return LONGER * steps if self._archive.has_sign(mildest=Family.TWIN) else steps

    def next_run(self, *, is_overtime: bool) -> tuple[SearchState, Play]:
        if not self._agenda_of_twins.turns:
            self._agenda_of_twins.known_pairs.clear()  # The next twins may have come about in a better way.
        planned_turns = self._agenda_of_twins.turns or self._agenda.turns
        if planned_turns and (self._archive.is_empty or self.happens(85)):
            state, play = planned_turns.popleft()
            return state.fork(), play
        if not self._archive.is_empty and self.happens(90):
            _, state = self._archive.rarest(is_overtime=is_overtime)
            return state, self._wander
        return self.start.fork(), self._wander

    # -- the kinds of runs ---------------------------------------------------------------------------------------------

    def _begin(self, state: SearchState) -> None:
        """The rivals are the winner among all servers and that among the rest, because a design may prefer some."""
        rest = self.shuffled(self.servers)
        rivals = []
        for _ in range(2):
            winner = self._winner_among(rest)
            rivals.append(winner)
            rest.remove(winner)
        partner_count = self.majority - 1
        first = Side(rivals[0], rest[:partner_count])
        second = Side(rivals[1], rest[-partner_count:])
        self.start.sides = (second, first)
        state.sides = (second, first)
        self._switch(False, state)

    def _winner_among(self, servers: list[Address]) -> Address:
        """Hold a trial election among these servers, and return its winner, or else the first of them."""
        trial = self.start.fork()
        trial.group = servers
        for _ in self._hops(trial):
            if trial.leader_in(servers):
                break
        return trial.leader_in(servers) or servers[0]

    def _switch(self, restarts_shared_servers: bool, state: SearchState) -> None:
        """Give the next turn to the rival that did not have the last one."""
        rival, side = state.sides
        if restarts_shared_servers:
            self.crash(state, [server for server in side.partners if server in rival.partners])
        self._turn(state, side, rival)

    def _swap_a_partner(self, state: SearchState) -> None:
        """The same rival goes on, but one of its partners is replaced by a server that has missed its election."""
        side, rival = state.sides
        outsiders = self.others(side.me, *side.partners)
        newcomer = min(outsiders, key=lambda server: server == rival.me)  # the other rival only if nobody else is left
        state.flush(side.me)
        state.reset(side.me, newcomer)
        partners = [newcomer, *self.shuffled(side.partners)[1:]]
        self._turn(state, side._replace(partners=partners), rival)

    def _wander(self, state: SearchState) -> None:
        """A few short turns. Now and then a third server takes a rival's place, or a partner misses what was sent."""
        for _ in range(self.one_of(1, 1, 2, 3)):
            rival, side = state.sides
            if self.happens(40):
                state.flush(rival.me)
            if self.happens(25):  # The same side has another turn.
                side, rival = rival, side
            if self.happens(7):
                side = Side(self.one_of(*self.others(rival.me)))
            partners = self._draw_partners(side, rival)
            for partner in partners:
                if partner in (rival.me, *rival.partners) and self.happens(25):
                    self.crash(state, [partner])
                elif self.happens(15 if partner in side.partners else 60):
                    state.reset(side.me, partner)
            self._turn(state, side._replace(partners=partners), rival, cut_percent=20)

    def _draw_partners(self, side: Side, rival: Side) -> list[Address]:
        """Mostly keep a side's partners. Sometimes one is replaced, but seldom by the other rival."""
        partner_count = self.majority - 1
        staying = self.shuffled(side.partners)
        if self.happens(15 * partner_count):
            staying = staying[1:]

        def reluctance(server: Address) -> tuple[bool, bool, bool]:
            avoids_rival = server == rival.me and self.happens(80)
            return avoids_rival, server not in staying, server in side.partners

        candidates = self.shuffled(self.others(side.me))
        return sorted(candidates, key=reluctance)[:partner_count]

    # -- one turn ------------------------------------------------------------------------------------------------------

    def _turn(self, state: SearchState, side: Side, rival: Side, cut_percent: int = 0) -> None:
        """Let a side go on until its request is answered. Each new stage ends the turn with this probability."""
        state.group = [side.me, *side.partners]
        state.turns += 1
        state.sides = (side, rival)
        for hop in self._hops(state):
            stage = hop - side.seen
            if not stage:
                continue
            is_served = stage == ANSWERED and side.seen > REQUESTED
            side = _after_stage(state, side, stage)
            state.sides = (side, rival)
            self._note_stages(state, is_planned=not cut_percent)
            if stage == ANSWERED:
                self._note_answer(state, side, rival)
            if is_served or self.happens(cut_percent):
                break
        self._audit(state)

    def _note_stages(self, state: SearchState, *, is_planned: bool) -> None:
        """Keep the state if it has a new feature, and plan the usual turns if its pair of stages is new."""
        side, rival = state.sides
        are_twins = bool(side.promises & rival.promises)
        side_leads = side.me in state.leaders
        pair = (side.stage, rival.stage, side_leads, rival.me in state.leaders, are_twins)
        agenda = self._agenda_of_twins if are_twins else self._agenda
        if (is_planned or are_twins) and not state.leader_in(side.partners) and pair not in agenda.known_pairs:
            agenda.known_pairs.add(pair)
            plays: list[Play] = [partial(self._switch, False), partial(self._switch, True)]
            if side_leads:
                plays.append(self._swap_a_partner)
            agenda.turns += product([state.fork()], plays)

        if are_twins:
            family = Family.TWIN
        elif state.answer_count:
            family = Family.ANSWER
        elif state.leader_changes:
            family = Family.OFFICE
        else:
            family = Family.PROMISE
        shape = shape_of(state, side.me, [rival.me])
        self._archive.note(state, family, (family, pair, shape, rival.me in side.partners))

    def _note_answer(self, state: SearchState, side: Side, rival: Side) -> None:
        """A side has given an answer. Plan the probes in which its rival tries to undo that."""
        latest_values = [decision.value for decision in state.decisions[-4:]]
        state.answered_commands |= self.commands.intersection(bytes_in(latest_values))
        if rival.me in state.leaders:
            for partner, restarts in product(side.partners, (False, True)):
                latest_records = map(type, state.journals[partner][-3:])
                if self.is_due(rival.stage, partner in rival.partners, *latest_records, restarts):
                    self.later(state, self._overrule, (rival.me, partner), restarts)
        are_twins = side.promises & rival.promises
        if are_twins and rival.seen >= REQUESTED:
            self.later(state, self._reunite)

    def _hops(self, state: SearchState) -> Iterator[Stage]:
        """Let the group go on, and yield what each hop has brought. Its first server stands for election."""
        group = state.group
        candidate = group[0]
        links = list(product(group, group))
        step_limit = state.steps + MOST_STEPS // 2
        deadline = state.now + self.turn
        timeouts = 0  # The partners' clocks run only when two timeouts of the candidate have not been enough.
        has_open_request = False

        def is_busy() -> bool:
            return bool(state.nodes[state.actor].held) or any(state.queues[link] for link in links)

        while state.steps < step_limit and state.now < deadline:
            hop = self._hop(state, links)
            if hop:
                if hop == ANSWERED:
                    has_open_request = False
                yield hop
            elif candidate in state.leaders and not has_open_request:
                self.request(state, candidate)
                has_open_request = True
                yield REQUESTED if is_busy() else Stage()
            elif not state.fire(group if timeouts > 1 else [candidate]):  # No timer is running.
                timeouts += 1
                deadline -= self.turn // 4
            elif is_busy():
                timeouts += 1
                has_open_request = False
                yield TIMED_OUT if state.actor == candidate else Stage()

    def _hop(self, state: SearchState, links: Sequence[Link]) -> Stage:
        """The disks write, and then all messages arrive that are on their way in the group."""
        answers_before = state.answer_count
        for link in links:
            if state.first_on(link) is Disconnected:  # Until that notice arrives, all that its receiver sends is lost.
                state.deliver(link)
        for server in state.group:
            state.flush(server)
        if state.answer_count > answers_before:
            return ANSWERED

        # The replies to these messages belong to the next hop.
        in_flight = [(link, len(state.queues[link])) for link in links]
        message_classes = set()
        for link, count in in_flight:
            for _ in range(count):
                message_classes.add(state.first_on(link))
                state.deliver(link)
        return ANSWERED if state.answer_count > answers_before else Stage(message_classes)

    # -- probes --------------------------------------------------------------------------------------------------------

    def _overrule(self, link: Link, restarts: bool, state: SearchState) -> None:
        """A rival that believes it leads reaches a server on which the answer rests. That server must not write."""
        rival, server = link
        if restarts:
            self.crash(state, [server])
        if state.first_on((server, rival)) is Disconnected:
            state.deliver((server, rival))
        if not state.nodes[rival].held and not state.has_news(link):
            state.fire([rival])  # so that it has something to say
        state.flush(rival)
        writes_before = state.writes
        state.drain(link)
        if state.writes > writes_before:
            self._audit(state)

    def _reunite(self, state: SearchState) -> None:
        """Twins may have different entries under one name, which shows only when one of them follows the other."""
        side, rival = state.sides
        state.group = [side.me, *self.others(side.me)]
        state.flush(rival.me)
        self.lose(state)
        for _ in self._hops(state):
            pass

    def _audit(self, state: SearchState) -> None:
        """If only a minority has an answered command, let the other servers elect a leader on a copy."""
        for command in sorted(state.answered_commands):
            holders = [
                server for server in self.servers if not missing_commands(state, server, {command}, self.commands)
            ]
            if 0 < len(holders) < self.majority and any(self.is_due(AUDIT, chance) for chance in range(8)):
                self.later(state, self.hand_over, TermPlan(AUDIT, "", terms_left=1, knowing=holders))


def _after_stage(state: SearchState, side: Side, stage: Stage) -> Side:
    """Return the side as it is after a new stage."""
    # After an answer the next request counts as new again, and after anything else the next answer does.
    forgotten = REQUESTED if stage == ANSWERED else ANSWERED
    seen = (side.seen | stage) - forgotten
    promises = side.promises
    unwritten = state.nodes[side.me].unwritten
    if side.me in state.leaders and not bytes_in(unwritten):
        promises = promises.union(unwritten)
    return side._replace(seen=seen, stage=stage, promises=promises)
