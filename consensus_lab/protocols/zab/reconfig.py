"""Reconfiguration: servers join and leave an ensemble, or change their roles, while it
serves clients.

Shraer, Reed, Malkhi and Junqueira (2012), "Dynamic Reconfiguration of Primary/Backup
Clusters"; Apache ZooKeeper 3.9, QuorumPeer.processReconfig.

A new configuration is a transaction like any other, with its place in the order of all
changes. From its proposal to its commit, a quorum of the old servers and one of the new
ones are needed for everything: to commit it, to commit what is proposed after it, and
to elect a leader. So neither the old nor the new servers can decide anything alone
while some server may still believe in the other configuration. With the commit the new
one is active. A leader that does not belong to it names its successor, and the others
follow that one without an election.

`ReconfigPeer` adds this to a ZAB server. Without a `configuration` it behaves like any
other one. It overrides no rule that a lesson asks for, because a student's version of
that rule would replace the override. It extends the rule's caller instead.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.kernel.process import name_step_after
from consensus_lab.kernel.quorum import Joint, Quorum
from consensus_lab.protocols.election.elector import SETTLED
from consensus_lab.protocols.zab.application import (
    Configuration,
    Counter,
    Increment,
    Total,
)
from consensus_lab.protocols.zab.learner import LEARNING
from consensus_lab.protocols.zab.messages import (
    COMMIT,
    COMMITANDACTIVATE,
    FOLLOWERINFO,
    INFORM,
    INFORMANDACTIVATE,
    NEWLEADER,
    NOBODY,
    OBSERVERINFO,
    PROPOSAL,
    RECONFIG_PACKETS,
    UPTODATE,
    ZERO,
    Activated,
    Members,
    Notification,
    Proposed,
    Reconfig,
    State,
    Txn,
    Vote,
    ZabState,
    Zxid,
    address_of,
)
from consensus_lab.protocols.zab.peer import Peer


@dataclass
class ReconfigPeer(Peer):
    """A server whose ensemble can change. Apache ZooKeeper 3.9, QuorumPeer."""

    # The classes of messages that count only on the connection that carried them.
    ON_CONNECTION = Peer.ON_CONNECTION | RECONFIG_PACKETS

    # The active configuration. It is None if the ensemble never changes.
    configuration: Configuration | None = None
    proposed: Configuration | None = None  # a later one that may become active
    # The configuration that the leader sent with NEWLEADER. UPTODATE activates it.
    epoch_begins_with: Configuration | None = None
    # The sid of the leader that a commit has named for its configuration. It is kept
    # only until that configuration is delivered.
    named: int | None = None
    # The sid of the server that leads, without an election, when this role ends.
    successor: int | None = None
    # Whether the active configuration gives this server another role or leader.
    role_is_over: bool = False

    def configuration_in(self, txn: Txn) -> Configuration | None:
        """Return the configuration that a transaction proposes, or None."""
        raise NotImplementedError(
            f"{type(self).__name__} does not say which transactions change the ensemble"
        )

    def after_rule(self, ctx: Context) -> None:
        """End the role if the configuration has changed it."""
        # This runs after every rule. `activate` only sets the flag, so that the rule
        # that calls it can finish in the old role.
        if self.role_is_over:
            self.role_is_over = False
            self.give_up("the ensemble has changed", ctx)

    # -- quorums -----------------------------------------------------------------------

    def use(self, active: Configuration, proposed: Configuration | None) -> None:
        """Use the quorums of these configurations for votes and acknowledgments."""
        self.configuration, self.proposed = active, proposed
        # `weightless` are the voters whose weight is 0.
        if proposed is None:
            self.quorum, self.weightless = active.quorum, active.weightless
        else:
            self.quorum = Joint((active.quorum, proposed.quorum))
            self.weightless = active.weightless | proposed.weightless

    def proposed_after(self, active: Configuration) -> Configuration | None:
        """Return the proposed configuration if it is later than this one, and may still
        become active after it.
        """
        if self.proposed is not None and self.proposed.version > active.version:
            return self.proposed
        return None

    def see(self, proposed: Configuration | None, ctx: Context) -> None:
        """Store a proposed configuration on disk, before this server acknowledges
        anything that depends on it.
        """
        active = self.configuration
        if active is None or proposed is None or proposed.version < active.version:
            return
        # There is nothing to store if this is the latest configuration that it knows.
        if proposed.version == (self.proposed or active).version:
            return
        ctx.force(Proposed(proposed))
        self.use(active, proposed if proposed.version > active.version else None)

    def restore(self, record: Any) -> None:
        match record:
            case Proposed(configuration):
                # If no configuration is active yet, the proposed one takes that place.
                active = self.configuration or configuration
                is_later = configuration.version > active.version
                self.use(active, configuration if is_later else None)
            case Activated(configuration):
                self.use(configuration, self.proposed_after(configuration))
            case _:
                super().restore(record)

    @property
    def config_version(self) -> int:
        return self.configuration.version if self.configuration is not None else 0

    def quorum_after(self, txns: Iterable[Txn]) -> Quorum:
        # Return the quorum system that holds once these transactions are delivered.
        configurations = self._configurations_in(txns)
        if not configurations:
            return self.quorum
        latest = max(configurations, key=lambda configuration: configuration.version)
        return latest.quorum

    def _configurations_in(self, txns: Iterable[Txn]) -> list[Configuration]:
        """Return the configurations that these transactions propose, in order."""
        configurations = []
        for txn in txns:
            configuration = self.configuration_in(txn)
            if configuration is not None:
                configurations.append(configuration)
        return configurations

    # -- a new configuration becomes active --------------------------------------------

    def process_next(self, ctx: Context) -> None:
        """Deliver the next transaction. If it is a configuration, it is active from now
        on.
        """
        txn = self.history.next_pending
        super().process_next(ctx)
        configuration = self.configuration_in(txn) if txn is not None else None
        if configuration is not None:
            # `named` is the leader that the commit has named for this configuration.
            self.activate(configuration, self.named, ctx)

    def activate(
        self, configuration: Configuration, leader: int | None, ctx: Context
    ) -> None:
        """Use a new configuration. `leader` is the successor that the present leader
        has named (processReconfig).
        """
        self.named = None
        if (
            self.configuration is None
            or configuration.version <= self.configuration.version
        ):
            return
        ctx.force(Activated(configuration))
        before = self.configuration
        self.use(configuration, self.proposed_after(configuration))
        if self.state is State.LEADING:
            self.successor = leader if leader != self.sid else None
            return
        # A learner must reconnect if it gets another leader, or if it turns from a
        # follower into an observer or back.
        old_leader = str(self.leader)
        if leader is None:
            # None was named. The old one stays if it still votes, at the same address.
            still_votes = old_leader in configuration.quorum.members
            leader_stays = still_votes and (
                configuration.place(old_leader) == before.place(old_leader)
            )
        else:
            leader_stays = address_of(leader) == old_leader
        if not leader_stays or self.learning_state(ctx) is not self.state:
            self.successor, self.role_is_over = leader, True

    # -- the leader --------------------------------------------------------------------

    def begin_epoch(self, ctx: Context) -> None:
        """Give a configuration from a file a version, so that it replaces the files of
        servers that join.
        """
        if (
            self.configuration is not None
            and self.proposed is None
            and not self.configuration.version  # one from a file has the version 0
        ):
            with_version = self.configuration.as_of(Zxid(self.epoch, 0))
            self.see(with_version, ctx)  # stores it as the proposed configuration
        super().begin_epoch(ctx)

    def queue(self, learner: Address, packets: Iterable[Any], ctx: Context) -> None:
        super().queue(learner, self.with_configuration(learner, packets), ctx)

    def with_configuration(
        self, learner: Address, packets: Iterable[Any]
    ) -> Iterator[Any]:
        """Put the latest configuration before NEWLEADER. Observers only get committed
        ones.
        """
        for packet in packets:
            if type(packet) is NEWLEADER and self.configuration is not None:
                yield Proposed(self.told_to(learner))
            yield packet

    def told_to(self, learner: Address) -> Configuration:
        """Return the configuration with which a learner begins."""
        assert self.configuration is not None
        handler = self.handlers.get(learner)
        is_follower = handler is not None and handler.participant
        # While the epoch begins, every learner gets a proposed configuration. Later
        # only a follower does, because an observer gets no proposals.
        gets_proposed = self.zab_state is not ZabState.BROADCAST or is_follower
        if self.proposed is not None and gets_proposed:
            return self.proposed
        return self.configuration

    def establish(self, ctx: Context) -> None:
        """Complete a change that an earlier leader has begun, because a quorum has it
        now.
        """
        super().establish(ctx)
        if self.proposed is not None:
            leader = self.next_leader(self.proposed, self.entered)
            self.activate(self.proposed, leader, ctx)

    def welcome(self, info: FOLLOWERINFO | OBSERVERINFO, ctx: Context) -> None:
        """Refuse a learner that has a later configuration: this server must learn that
        one first.
        """
        if (
            self.configuration is not None
            and info.config_version > self.configuration.version
        ):
            reason = f"{ctx.sender} has a later configuration than its leader"
            self.drop(ctx.sender, reason, ctx)
        else:
            super().welcome(info, ctx)

    def hear_proposal_ack(self, zxid: Zxid, ctx: Context) -> None:
        """Note every acknowledgment, because its sender may become a voter before the
        commit.
        """
        if zxid in self.outstanding:
            self.outstanding[zxid].add(ctx.sender)
        if self.successor is None:  # once it has named one, it commits nothing more
            super().hear_proposal_ack(zxid, ctx)

    def commit(self, zxid: Zxid, ctx: Context) -> None:
        """Commit a proposal. If it is a configuration, also tell all servers who leads
        from now on.
        """
        txn = self.history.next_pending
        configuration = self.configuration_in(txn) if txn is not None else None
        if txn is None or configuration is None:
            super().commit(zxid, ctx)
            return
        supporters = {
            follower for follower in self.handlers if self.last_ack(follower) >= zxid
        }
        self.named = self.next_leader(configuration, supporters)
        self.outstanding.pop(zxid, None)
        followers = self.hearing(participant=True)  # the learners that get commits
        observers = self.hearing(participant=False)
        # An `eager` message does not wait for this server's disk.
        ctx.broadcast(followers, COMMITANDACTIVATE(zxid, self.named), eager=True)
        ctx.broadcast(observers, INFORMANDACTIVATE(txn, self.named), eager=True)
        self.process_next(ctx)
        # Answer the clients' sync requests that have waited for this commit.
        for learner, request in self.syncs.pop(zxid, []):
            self.answer_sync(learner, request, ctx)
        self.commit_more(ctx)

    def commit_more(self, ctx: Context) -> None:
        """Commit later proposals: some may only have waited for the quorum of the old
        configuration.
        """
        while self.outstanding and self.successor is None:
            oldest = next(iter(self.outstanding))
            if not self.may_commit(oldest):
                break
            self.commit(oldest, ctx)

    def last_ack(self, follower: Address) -> Zxid:
        """The last proposal that a follower has acknowledged."""
        return max(
            (zxid for zxid, voters in self.outstanding.items() if follower in voters),
            default=ZERO,
        )

    def next_leader(
        self, configuration: Configuration, supporters: Iterable[Address]
    ) -> int:
        """Choose the next leader (getDesignatedLeader).

        This server stays leader if it votes in the new configuration and keeps its
        address. Otherwise the choice is the supporter with the latest acknowledgment.
        """
        me = address_of(self.sid)
        voters = configuration.quorum.members
        if (
            me in voters
            and self.configuration
            # Its `place` is the address at which it listens for learners.
            and configuration.place(me) == self.configuration.place(me)
        ):
            return self.sid
        candidates = (voters & set(supporters)) - configuration.weightless - {me}
        if not candidates:
            return self.sid
        successor = max(sorted(candidates), key=self.last_ack)
        return int(successor[1:])  # the sid of n3 is 3

    def lose_learner(self, reason: Any, ctx: Context) -> None:
        """Remove a learner. A leader that has named its successor stops when it has
        lost its quorum.
        """
        super().lose_learner(reason, ctx)
        if (
            self.state is State.LEADING
            and self.successor is not None
            and not self.has_quorum(ctx)
        ):
            self.give_up("another server leads now", ctx)

    # -- a learner ---------------------------------------------------------------------

    def follow_proposal(self, proposal: PROPOSAL, ctx: Context) -> None:
        # If this proposes a configuration, store that before acknowledging it.
        self.see(self.configuration_in(proposal.txn), ctx)
        super().follow_proposal(proposal, ctx)

    @upon(COMMITANDACTIVATE, when=State.FOLLOWING)
    def follow_activation(self, commit: COMMITANDACTIVATE, ctx: Context) -> None:
        """Deliver a configuration, which makes it active."""
        self.named = commit.leader  # the leader of the new configuration
        self.follow_commit(COMMIT(commit.zxid), ctx)

    @upon(INFORMANDACTIVATE, when=State.OBSERVING)
    def observe_activation(self, inform: INFORMANDACTIVATE, ctx: Context) -> None:
        """Log and deliver a configuration, which makes it active."""
        self.named = inform.leader
        self.observe(INFORM(inform.txn), ctx)

    @upon(Proposed, when=LEARNING)
    def learn_configuration(self, proposed: Proposed, ctx: Context) -> None:
        """Take the configuration with which the leader's epoch begins. It replaces one
        that was never committed.

        A learner that joins a running epoch may get a configuration that is still only
        proposed. Its transaction has then arrived already, and it becomes active with
        its commit instead of with UPTODATE. (Judging by its source code,
        ZooKeeper 3.9 activates it at once.)
        """
        outstanding = self._uncommitted_configurations()
        only_proposed = self._waits_for_commit(proposed.configuration)
        self.epoch_begins_with = None if only_proposed else proposed.configuration
        for configuration in (proposed.configuration, *outstanding):
            self.see(configuration, ctx)  # stores it on disk as proposed

    def _uncommitted_configurations(self) -> list[Configuration]:
        """Return those that came during synchronization without their commit."""
        return self._configurations_in(self.not_logged[len(self.to_commit) :])

    def _waits_for_commit(self, configuration: Configuration) -> bool:
        versions = [other.version for other in self._uncommitted_configurations()]
        return configuration.version in versions

    def go_live(self, uptodate: UPTODATE, ctx: Context) -> None:
        """Use the configuration with which this epoch begins, because a quorum has
        it.
        """
        configuration = self.epoch_begins_with
        # A student's leader may send its outstanding proposals after NEWLEADER.
        if configuration is not None and not self._waits_for_commit(configuration):
            self.activate(configuration, leader=None, ctx=ctx)
        super().go_live(uptodate, ctx)

    def hang_up(self, ctx: Context) -> None:
        self.epoch_begins_with = self.named = None
        super().hang_up(ctx)

    # -- elections ---------------------------------------------------------------------

    def look_for_leader(self, ctx: Context) -> None:
        """Look for a leader, unless the last one has named its successor."""
        successor = self.successor
        self.successor = None
        if successor is None:
            super().look_for_leader(ctx)
        else:
            self.logical_clock += 1
            vote = Vote(self.current_epoch, self.history.last_processed, successor)
            self.settle(vote, ctx)  # ends the election as if this vote had won

    def initial_vote(self) -> Vote:
        """Return the vote for itself. A server that does not vote in the active
        configuration has none yet.
        """
        active = self.configuration
        if not active or address_of(self.sid) in active.quorum.members:
            return super().initial_vote()
        return NOBODY

    def weigh(self, heard: Notification, ctx: Context) -> None:
        """Support a candidate of an earlier round, if this server has no vote and
        supports nobody yet.

        The candidate may need this server for the quorum of a proposed configuration,
        of which this server has not heard. It will not move up to this server's round,
        because this server's notifications name nobody. So this server goes back to the
        candidate's round. (Judging by the source code of ZooKeeper 3.9, both would wait
        there until one of them restarts.)
        """
        is_voter = heard.vote.candidate in self.quorum.members
        is_candidacy = heard.state is State.LOOKING and is_voter
        if self.configuration is not None and self.proposal == NOBODY and is_candidacy:
            self.logical_clock = min(self.logical_clock, heard.election_epoch)
        super().weigh(heard, ctx)

    def learning_state(self, ctx: Context) -> State:
        """Return the role of a learner. A server that is not a member follows without a
        vote.
        """
        if self.configuration is None:
            return super().learning_state(ctx)
        if ctx.me in self.configuration.observers:
            return State.OBSERVING
        return State.FOLLOWING

    def send_notifications(self, ctx: Context) -> None:
        """Send the active configuration with every vote."""
        if self.configuration is not None:
            ctx.broadcast(self.quorum.members - {ctx.me}, Activated(self.configuration))
        super().send_notifications(ctx)

    @upon(Notification, when=SETTLED)
    def hear_when_settled(self, heard: Notification, ctx: Context) -> None:
        """Tell a server that looks for a leader who leads, and the active
        configuration.
        """
        name_step_after("answer", ctx)
        if self.configuration is not None and heard.state is State.LOOKING:
            ctx.reply(Activated(self.configuration))
        if self.has_vote(ctx):
            self.answer(heard, ctx)

    @upon(Activated, when=State.LOOKING)
    def catch_up(self, heard: Activated, ctx: Context) -> None:
        """Begin the election again if another server has a later configuration."""
        if (
            self.configuration is None
            or heard.configuration.version <= self.configuration.version
        ):
            return
        ctx.force(heard)
        still_proposed = self.proposed_after(heard.configuration)
        self.use(active=heard.configuration, proposed=still_proposed)
        self.stop_finalizing(ctx)
        self.look_for_leader(ctx)


# -- a simulated ensemble with these rules, and a counter as its state -----------------


@dataclass
class CounterAndMembers(Counter):
    """A counter, in an ensemble that clients can change. Apache ZooKeeper 3.9,
    PrepRequestProcessor.
    """

    def prepare(self, session: int, operation: Increment | Reconfig) -> Any:
        if isinstance(operation, Reconfig):
            return Members(operation.voters, operation.observers)
        return super().prepare(session, operation)

    def apply(self, session: int, body: Total | Members) -> Any:
        return body if isinstance(body, Members) else super().apply(session, body)


@dataclass
class ChangingPeer(ReconfigPeer):
    """A server of such an ensemble. Apache ZooKeeper 3.9, QuorumPeer."""

    def configuration_in(self, txn: Txn) -> Configuration | None:
        # The zxid of the transaction becomes the version of its configuration.
        return txn.body.as_of(txn.zxid) if isinstance(txn.body, Members) else None

    def propose(self, session: int, cxid: int, operation: Any, ctx: Context) -> None:
        """Propose a request.

        As soon as a configuration is proposed, the leader needs both an old and a new
        quorum.
        """
        if isinstance(operation, Reconfig):
            zxid = Zxid(self.last_proposed.epoch, self.last_proposed.counter + 1)
            proposed = Members(operation.voters, operation.observers).as_of(zxid)
            self.see(proposed, ctx)  # stores it, and requires both quorums
        super().propose(session, cxid, operation, ctx)
