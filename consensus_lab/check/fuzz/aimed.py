"""Faults that react to what a server has just done. They know nothing of its messages, records or fields.

A protocol is vulnerable at a few moments: when one server has a new entry that the others lack, when it has told the
world something that the others do not know yet, and when it has promised something that it must remember. Each moment
lasts a few milliseconds, so a fault at a random time hardly ever hits one, let alone three in a row. But all three are
visible from outside: a client's message makes a server write, a server answers, or a message leaves as soon as the disk
has written.

The kinds in `fault_profile.COMBINED` hit several servers at once, or depend on an earlier step. Each is the shortest
way to expose one kind of mistake in any protocol with a leader. The names of the faults refer to three roles:

- A *starter* writes when its timer fires, as a candidate does.
- A *winner* writes because of another server's message, and then sends to several servers. It has just become the
  leader, or has begun the next phase.
- The winner's *voter* is the server that sent that message.

If the cast has groups, these roles are those within one group, and a server of another group counts as a client.

A reaction is not carried out at once, but scheduled for the same microsecond. So the invariants are checked between the
step and the fault, and the step's messages are already in flight.
"""

from collections import deque
from collections.abc import Hashable, Sequence
from functools import partial

from consensus_lab.check.fuzz.fault_profile import REACTIONS
from consensus_lab.check.fuzz.faults import links_between, separate, shuffled
from consensus_lab.check.fuzz.nodes import Delivery, DiskSync, Event, StepResult, Timeout
from consensus_lab.check.fuzz.simulation import SIDE_EFFECT, ConnectionRun, FuzzRun
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.sim import Duplicate
from consensus_lab.sim.faults import why_never_fails
from consensus_lab.sim.network import Link

QUICK_RESTART = 1_000
"""The microseconds for which a server is down if it restarts at once."""
CRASH_WINDOW = 10_000
"""`crash-writer` strikes within this many microseconds after a write has begun. The disk needs up to half of them."""
MAX_ECHOES = 6
"""The number of old messages that the fault `echo` keeps for each link."""
RECENT_ECHOES = 2
"""A group gets only one of so many latest messages on a link. Older ones are easier to recognize as stale."""
MIN_VOTE_DELAY = 300_000
MAX_VOTE_DELAY = 1_500_000
"""`delay-voter` holds an answer back for a time in this range of microseconds: about as long as a candidate waits."""


class Nemesis:
    """Watches the steps of one run, and injects aimed faults in reaction to them. The name is Jepsen's.

    When the moment for an enabled fault comes, the fault happens with `strike_probability`, on a scale up to 2**32.
    """

    def __init__(self, run: FuzzRun, strike_probability: int) -> None:
        self.run = run
        self.strike_probability = strike_probability
        self.kinds = frozenset(run.profile.kinds).intersection(REACTIONS)
        self._clients = frozenset({CLIENT, *run.cast.clients})
        # For each server, the other servers of its group, or all other servers if the cast has no groups.
        self._peers: dict[Address, list[Address]] = {}
        for cluster in run.cast.clusters:
            for server in cluster:
                self._peers[server] = [peer for peer in cluster if peer != server]

        self._last_cut: list[Link] = []  # the links that the last reaction has cut; the next cut repairs them
        self._last_isolated: Address = ""
        self._is_winner_isolated = False  # `cut-winner` has struck, and no server has given a new answer since
        self._known_answers: set[Hashable] = set()  # the answers that any server has given
        # The sender of the message that last made each server write, or the server itself if a timer did.
        self._write_triggers: dict[Address, Address] = {}
        self._starters: set[Address] = set()  # servers that wrote on a timeout and broadcast, and not written since
        self._server_with_gap: Address | None = None  # the server whose last broadcast `reset-writer` has lost
        self._reset_after: dict[Link, Delivery] = {}  # `reset-midway` breaks the link once this message has arrived
        self._echoes: dict[Link, deque[Delivery]] = {}  # copies of old messages, which count as still in flight
        self._is_echoing = False  # whether the present step receives an echo, and so must not cause another

    def _should_strike(self, kind: str, one_in: int = 1) -> bool:
        """Decide at random whether a kind of fault strikes now. `one_in` makes it that many times rarer."""
        return kind in self.kinds and self.run.random_bits() * one_in < self.strike_probability

    def _is_client_of(self, server: Address, node: Address) -> bool:
        """Whether a node is outside of the server's cluster, as a client or a server of another group is."""
        return node != server and node not in self._peers[server]

    def on_step(self, address: Address, event: Event, step: StepResult) -> None:
        """React to a step that a node has just taken. The run calls this after every step."""
        if "echo" in self.kinds and self.run.cast.groups:
            self._keep_echoes_for_groups(address, step.sent)
        has_written_or_decided = step.activity or step.decided or step.written
        if address in self._clients:
            # If a client has just received an answer, the server that sent it is the target.
            has_answer = has_written_or_decided and self._answers_in(step)
            if has_answer and isinstance(event, Delivery) and event.sender not in self._clients:
                self._maybe_isolate(event.sender, "cut-answerer")
            return
        if has_written_or_decided:
            self._try_simple_faults(address, event, step)
        if "reset-midway" in self.kinds:
            self._try_reset_midway(address, event, step.sent)
        if has_written_or_decided:
            self._try_combined_faults(address, event, step)

    def _answers_in(self, step: StepResult) -> list[Hashable]:
        """Return the decided values on which the outside world relies. Without a service, that is all of them."""
        service = self.run.cast.service
        return [decision.value for _, decision in step.decided if service is None or service.is_answer(decision)]

    # -- simple faults -------------------------------------------------------------------------------------------------

    def _try_simple_faults(self, server: Address, event: Event, step: StepResult) -> None:
        """Give the faults in `fault_profile.AIMED` their chance to react to a server's step."""
        # If the cast has no client nodes, a server answers by deciding. It can also send a message to CLIENT.
        has_decided_an_answer = not self.run.cast.clients and self._answers_in(step)
        has_sent_an_answer = step.activity and step.activity.answers
        if has_decided_an_answer or has_sent_an_answer:
            self._maybe_isolate(server, "cut-answerer")
        if step.decided:
            self._maybe_isolate(server, "cut-announcer", one_in=3)
        if step.activity and step.activity.records:
            self._on_write(server, event)
        if isinstance(event, DiskSync) and (step.sent or step.decided):
            self._on_send_after_sync(server, step.sent)

    def _on_write(self, server: Address, event: Event) -> None:
        """React to an event that has made a server add records to its journal."""
        run = self.run
        if isinstance(event, Delivery) and self._is_client_of(server, event.sender):
            if self._echoes and not self._is_echoing and self._should_strike("echo"):
                deliver = self._deliver_one_echo if run.cast.groups else self._deliver_echoes
                run.schedule(deliver, server, after=0)
            self._maybe_isolate(server, "cut-writer")
        elif isinstance(event, Timeout):
            if self._should_strike("cut-starter"):
                run.schedule(self._leave_bare_majority, server, after=0)
        elif not run.cast.clients:
            # Another server's message may be a client's request that it has forwarded.
            self._maybe_isolate(server, "cut-writer", one_in=10)
        if self._should_strike("crash-writer", one_in=6):
            run.schedule(partial(self.crash, kind="crash-writer"), server, after=run.random_below(CRASH_WINDOW))

    def _on_send_after_sync(self, server: Address, sent: Sequence[Delivery]) -> None:
        """React to messages that had waited for the disk, such as votes and acknowledgments. Others rely on them."""
        run = self.run
        is_single_reply = len(sent) == 1
        if "echo" in self.kinds and is_single_reply and not self._is_client_of(server, sent[0].to):
            self._keep_echo(sent[0])

        # Together with `cut-starter`, a crash right after a vote exposes a server that votes twice.
        may_be_a_vote = is_single_reply and "cut-starter" in self.kinds
        if self._should_strike("crash-sender", one_in=1 if may_be_a_vote else 3):
            # A crash breaks the server's connections and loses what it has sent. So it often waits until that is there.
            max_latency = run.profile.latency[-1] if isinstance(run, ConnectionRun) else 0
            delay = max_latency * run.random_below(3)
            run.schedule(partial(self.crash, kind="crash-sender"), server, after=delay)

    # -- combined faults -----------------------------------------------------------------------------------------------

    def _try_combined_faults(self, server: Address, event: Event, step: StepResult) -> None:
        """Give the faults in `fault_profile.COMBINED` their chance to react to a server's step."""
        if step.decided and self.run.cast.service:
            answers = set(self._answers_in(step))
            if not answers.issubset(self._known_answers):
                self._known_answers |= answers
                self._on_first_answer(server)

        new_records = step.activity.records if step.activity else 0
        if new_records:
            trigger = event.sender if isinstance(event, Delivery) else server
            self._write_triggers[server] = trigger
            self._starters.discard(server)
            if trigger in self._peers[server]:
                self._on_write_for_peer(server, trigger, new_records)

        # A server may broadcast in the step that adds the records, or in the later step that makes them durable.
        if (new_records or step.written) and server in self._write_triggers:
            peers = {message.to for message in step.sent if message.to in self._peers[server]}
            if len(peers) > 1:
                trigger = self._write_triggers.pop(server)
                self._on_broadcast(server, trigger, sorted(peers))

    def _try_reset_midway(self, server: Address, event: Event, sent: Sequence[Delivery]) -> None:
        """Break a connection between two messages that were sent together, such as a snapshot and the next entry."""
        run = self.run
        # If this server has just received a message that was marked earlier, break the connection behind it.
        if isinstance(event, Delivery) and self._reset_after.get(event.link) == event:
            del self._reset_after[event.link]
            run.schedule(partial(self.reset, peers=[event.sender], kind="reset-midway"), server, after=0)

        # If this server has sent several messages to one peer, mark any of them but the last.
        if len(sent) <= 1:
            return
        for peer in run.servers:
            if peer == server:
                continue
            batch = [message for message in sent if message.to == peer]
            if len(batch) > 1 and self._should_strike("reset-midway"):
                self._reset_after[server, peer] = batch[run.random_below(len(batch) - 1)]

    def _on_first_answer(self, server: Address) -> None:
        """React to an answer that only this server knows to be final. The others must recover it from their disks."""
        run = self.run
        self._is_winner_isolated = False
        peers_still_writing = [peer for peer in self._peers[server] if run.states[peer].unwritten]
        if peers_still_writing and self._maybe_isolate(server, "crash-unwritten"):
            for peer in peers_still_writing:
                run.schedule(partial(self._crash_during_write, kept=0, kind="crash-unwritten"), peer, after=0)
        elif run.cast.clients:  # without client nodes, `_try_simple_faults` has already tried this fault
            self._maybe_isolate(server, "cut-answerer")

    def _on_write_for_peer(self, server: Address, sender: Address, new_records: int) -> None:
        """React to a message from the server `sender` that has made `server` write."""
        run = self.run
        if new_records > 1 and self._maybe_isolate(sender, "tear"):
            kept = 1 + run.random_below(run.states[server].unwritten - 1)  # at least one record, but not all
            run.schedule(partial(self._crash_during_write, kept=kept, kind="tear"), server, after=0)
        if sender in self._starters and self._should_strike("delay-voter"):
            run.schedule(self._delay_vote, (server, sender), after=0)
        if not run.faults_by_kind["cut-follower"]:  # only once in a run, so that the other servers can settle
            self._maybe_isolate(server, "cut-follower", one_in=2)

    def _on_broadcast(self, server: Address, trigger: Address, receivers: Sequence[Address]) -> None:
        """React to a server that sends to several peers after a write. `trigger` is the node that caused the write."""
        run = self.run
        if trigger == server:
            # Its own timer caused the write, so it is probably a candidate.
            self._starters.add(server)
        elif trigger in self._peers[server]:
            # Another server caused the write, so that server has probably cast the winning vote.
            if self._maybe_isolate(server, "cut-winner"):
                self._is_winner_isolated = True
                if "crash-voter" in self.kinds:
                    run.schedule(self._crash_voter, trigger, after=0)
        elif self._server_with_gap == server:
            # Its previous broadcast was lost. Let this one arrive, and then isolate the server so that the gap stays.
            self._server_with_gap = None
            max_latency = run.profile.latency[-1]
            run.schedule(partial(self._isolate, kind="reset-writer"), server, after=max_latency + 1)
        elif self._should_strike("reset-writer", one_in=2):
            # A client caused the write. Lose this broadcast, and two times out of three follow up as above.
            follows_up = run.random_below(3) > 0
            self._server_with_gap = server if follows_up else None
            run.schedule(partial(self.reset, peers=receivers, kind="reset-writer"), server, after=0)

    # -- crashes -------------------------------------------------------------------------------------------------------
    # A scheduled action gets the run as its first argument, and the faults may have ended by the time it is called.

    def crash(self, run: FuzzRun, server: Address, kind: str) -> None:
        """Crash a server. Three times out of four it is back at once, and so meets messages from before its crash."""
        if run.faults_enabled and run.is_up(server):
            restarts_at_once = run.random_below(4) > 0
            downtime = QUICK_RESTART if restarts_at_once else None  # None lets the run draw a downtime
            run.crash(server, kind, downtime)

    def _crash_during_write(self, run: FuzzRun, server: Address, kept: int, kind: str) -> None:
        """Crash a server whose disk keeps `kept` of its unwritten records and half of the next one."""
        if run.faults_enabled and run.is_up(server) and run.states[server].unwritten > kept:
            torn = True
            run.crash_keeping(server, kept, torn, kind, QUICK_RESTART)

    def _crash_voter(self, run: FuzzRun, voter: Address) -> None:
        if run.faults_enabled and run.is_up(voter):
            run.crash(voter, "crash-voter", QUICK_RESTART)

    # -- cuts ----------------------------------------------------------------------------------------------------------

    def _maybe_isolate(self, server: Address, kind: str, one_in: int = 1) -> bool:
        """If this kind of fault strikes now, schedule the isolation of the server. Return whether it strikes."""
        strikes = self._should_strike(kind, one_in)
        if strikes:
            self.run.schedule(partial(self._isolate, kind=kind), server, after=0)
        return strikes

    def _isolate(self, run: FuzzRun, server: Address, kind: str) -> None:
        """Cut a server off from its peers, alone or as part of a minority. Clients can still reach it."""
        peers = shuffled(self._peers[server], run)
        # For `echo`, the server stays with the same minority, and that minority is as large as possible. It then
        # collects entries that the majority never sees, and acknowledgments for them that can be replayed later.
        if "echo" in self.kinds and server == self._last_isolated:
            return
        self._last_isolated = server
        max_companions = max(0, len(peers) // 2 - 1)
        companions = max_companions if "echo" in self.kinds else run.random_below(max_companions + 1)
        minority = [server, *peers[:companions]]
        self.cut_only(kind, minority, peers[companions:])

    def _leave_bare_majority(self, run: FuzzRun, candidate: Address) -> None:
        """Let a candidate reach only a bare majority. The other servers do not hear of it, and may stand as well."""
        if self._is_winner_isolated:
            return  # a new cut would free the winner, which must stay isolated so that a second server can win too
        peers = shuffled(self._peers[candidate], run)
        is_already_cut = any(sender == candidate for sender, _ in self._last_cut)
        if not is_already_cut:
            self.cut_only("cut-starter", [candidate], peers[: len(peers) // 2])

    def cut_only(self, kind: str, side: Sequence[Address], others: Sequence[Address]) -> None:
        """Repair the links that the last reaction has cut, and cut the links between these two groups instead."""
        run = self.run
        links = links_between(side, others)
        if not run.faults_enabled or not links or run.cuts.issuperset(links):
            return
        self.repair([link for link in self._last_cut if link in run.cuts])
        self._last_cut = [link for link in links if link not in run.cuts]
        covers_all_nodes = len(side) + len(others) == len(run.states)
        if covers_all_nodes:
            separate(run, kind, side, others)
        else:
            # A `Partition` must name every node. So cut the links one by one, but count them as one fault of this kind.
            run.faults_by_kind[kind] += 1
            run.cut(SIDE_EFFECT, self._last_cut)

    def repair(self, links: Sequence[Link]) -> None:
        """Heal these cut links. Without the fault `hold`, the messages that wait on a connection are lost first."""
        run = self.run
        if not run.profile.hold:
            # Act as if the connections had timed out. `a < b` picks one of the two directions of each connection.
            for a, b in links:
                may_break = not why_never_fails(run.cast, a) and not why_never_fails(run.cast, b)
                if a < b and a in run.servers and b in run.servers and may_break:
                    run.reset(SIDE_EFFECT, a, b)
        if links and len(links) == len(run.cuts):
            run.heal_all(links)
        else:
            run.heal(links)

    def _delay_vote(self, run: FuzzRun, link: Link) -> None:
        """Cut the link from a voter to a candidate for a while, unless it is cut already."""
        if not run.faults_enabled:
            return
        newly_cut = run.cut("delay-voter", [link])
        if newly_cut:
            delay = MIN_VOTE_DELAY + run.random_below(MAX_VOTE_DELAY - MIN_VOTE_DELAY)
            run.schedule(FuzzRun.heal, newly_cut, after=delay)

    def reset(self, run: FuzzRun, server: Address, peers: Sequence[Address], kind: str) -> None:
        """Break the connections between a server and these peers. A connection to a client is spared."""
        for peer in peers:
            if run.faults_enabled and peer in run.servers:
                run.reset(kind, server, peer)

    # -- echoes, which are copies of old messages that arrive much later -----------------------------------------------

    def _keep_echo(self, message: Delivery) -> None:
        """Duplicate a message that has just been sent, and keep the copy in flight until it can do harm."""
        run = self.run
        if run.last_lost is message:
            return  # the fault `loss` has already dropped it, so there is nothing to duplicate
        run.inject(SIDE_EFFECT, Duplicate, [(message.sender, message.to, message.message)])
        run.pending += 1
        echoes = self._echoes.setdefault(message.link, deque())
        echoes.append(message)
        if len(echoes) > MAX_ECHOES:
            run.lose(SIDE_EFFECT, echoes.popleft())

    def _keep_echoes_for_groups(self, sender: Address, sent: Sequence[Delivery]) -> None:
        """Keep copies of the messages that go to a group from outside. They return when it has moved on."""
        profile = self.run.profile
        if profile.loss or profile.unheard:
            return  # any of these messages may be lost already
        for message in sent:
            if message.to in self._peers and self._is_client_of(message.to, sender):
                self._keep_echo(message)

    def _deliver_one_echo(self, run: FuzzRun, server: Address) -> None:
        """Deliver a single old message. A group logs whatever arrives, so all of them together would flood it."""
        messages: list[Delivery] = []
        for link, echoes in self._echoes.items():
            if link[1] == server and link not in run.cuts:
                messages += list(echoes)[-RECENT_ECHOES:]
        if messages and run.faults_enabled and server not in run.absent:
            self._is_echoing = True
            self._deliver_copy(messages[run.random_below(len(messages))])
            self._is_echoing = False

    def _deliver_copy(self, message: Delivery) -> None:
        """Deliver yet another copy of an echo, so that the kept one can be used again."""
        run = self.run
        run.inject("echo", Duplicate, [(message.sender, message.to, message.message)])
        run.take(message.to, message)
        run.monitor.check()

    def _deliver_echoes(self, run: FuzzRun, server: Address) -> None:
        """Deliver the old messages for a server, which may mistake them for replies to what it has just written."""
        incoming_links = [(sender, receiver) for sender, receiver in self._echoes if receiver == server]
        for link in incoming_links:
            if not run.faults_enabled or server in run.absent or link in run.cuts:
                continue
            for message in list(self._echoes[link]):
                self._deliver_copy(message)

    def stop(self) -> None:
        """Stop reacting to steps. The echoes arrive one last time, ahead of all newer messages on the cut links."""
        run = self.run
        run.watch = None
        if self._echoes:
            self.repair(sorted(run.cuts))
            for server in run.servers:
                self._deliver_echoes(run, server)
        # Drop the kept copies, or else the run could never come to rest.
        for echoes in self._echoes.values():
            while echoes:
                run.lose(SIDE_EFFECT, echoes.popleft())
