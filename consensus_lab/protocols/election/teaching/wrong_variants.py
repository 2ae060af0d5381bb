"""Wrong answers to fast leader election.

Those with a JIRA number were bugs of Apache ZooKeeper, where the code was much longer.

Each class changes one rule of `Peer`. `@wrong` names a story (a scripted run) that
shows the mistake, and then the search with which the model checker finds it: `steps` is
the length of the shortest counterexample, and `after` is played before the search
begins. `consensus_lab.check.wrong_variants` explains the other arguments.
"""

from collections.abc import Mapping
from dataclasses import replace

from consensus_lab.check.wrong_variants import (
    CALM,
    TIMEOUT,
    TWO_TIMEOUTS,
    RefutingSearch,
    wrong,
)
from consensus_lab.kernel import Address, Context, View, invariant
from consensus_lab.protocols.election.invariants import peers
from consensus_lab.protocols.election.messages import (
    FinalizeWait,
    InitLimit,
    Notification,
    NotificationTimeout,
    State,
    Vote,
    Welcome,
    address_of,
)
from consensus_lab.protocols.election.peer import Peer

# -- invariants that the cast does not have, and that some wrong answers violate -------


@invariant(
    "Waits", "no server becomes the leader before it has waited for a better vote"
)
def nobody_leads_at_once(view: View) -> str | None:
    """A leader must first wait for a timer. So this holds while no timer fires."""
    for address, peer in peers(view).items():
        if peer.state is State.LEADING:
            return f"{address} is already the leader"
    return None


@invariant(
    "Known",
    "when no message is in flight, a leader knows every server that it has welcomed",
)
def followers_are_known(view: View) -> str | None:
    # A follower is `established` once its leader has accepted (welcomed) it.
    running = peers(view)
    if not view.at_rest:
        return None
    for address, peer in running.items():
        leader = running.get(peer.leader or "")  # None if it has none, or it is down
        if leader is None or not peer.established:
            continue
        if leader.state is State.LEADING and address not in leader.learners:
            learners = ", ".join(sorted(leader.learners))
            return f"{peer.leader} has welcomed {address}, but knows only {learners}"
    return None


# The searches that several wrong answers share. The first begins when n1 has restarted
# in the story. The second requires that the servers can stop sending.
N1_IS_BACK = replace(CALM, after="up to: recover n1")
COMES_TO_REST = RefutingSearch({"timeouts": 0, "steps": 14}, reaches="at rest")

# -- a server joins a leader -----------------------------------------------------------


@wrong(
    story="a dead leader is followed",
    search=CALM,
    steps=7,
    after="up to: crash n5",
    refutes="LEADING",
)
class BelievesFollowers(Peer):
    """ZOOKEEPER-159: the word of followers is enough, so a crashed leader is elected
    again and again
    """

    def check_leader(
        self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context
    ) -> bool:
        if address_of(heard.vote.sid) == ctx.me:
            return heard.election_epoch == self.logical_clock
        return True  # The correct rule needs the leader's own LEADING notification.


@wrong(
    story="a leader came back empty",
    search=CALM,
    steps=4,
    after="up to: recover n3",
    invariant=nobody_leads_at_once,
)
class LeadsOnHearsay(Peer):
    """ZOOKEEPER-1514: a server believes others that it leads, in a round that is not
    its own
    """

    def check_leader(
        self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context
    ) -> bool:
        if address_of(heard.vote.sid) == ctx.me:
            return True  # The correct rule also requires the same round.
        return super().check_leader(heard, votes, ctx)


@wrong(
    story="a dead leader is followed",
    search=CALM,
    steps=7,
    after="up to: crash n5",
    refutes="LEADING",
)
class AsksAnyLeader(Peer):
    """a server takes the word of any follower for that of the leader"""

    def check_leader(
        self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context
    ) -> bool:
        # Here any server that has stopped looking is proof enough. The correct rule
        # needs a notification from the leader itself.
        if all(vote.state is State.LOOKING for vote in votes.values()):
            return False
        if address_of(heard.vote.sid) == ctx.me:
            return heard.election_epoch == self.logical_clock
        return True


# `at_rest` must hold once no message is in flight. With this mistake it does not.
@wrong(story="a late joiner", search=N1_IS_BACK, steps=4, at_rest="n1.leader = n3")
class JoinsOnlyItsOwnRound(Peer):
    """a server that comes late never joins the leader that the others have"""

    def join(self, heard: Notification, ctx: Context) -> None:
        if heard.election_epoch == self.logical_clock:
            super().join(heard, ctx)


@wrong(
    story="a late joiner", search=N1_IS_BACK, steps=6, at_rest="n1.logical_clock = 2"
)
class KeepsItsOwnClock(Peer):
    """a server that joins a leader stays in its own round"""

    def join(self, heard: Notification, ctx: Context) -> None:
        round_before = self.logical_clock
        super().join(heard, ctx)
        self.logical_clock = round_before


@wrong(story="the leader alone has spoken", search=TIMEOUT, steps=7, refutes="QUORUM")
class BelievesTheLeaderAlone(Peer):
    """a server follows a leader that has no quorum"""

    def join(self, heard: Notification, ctx: Context) -> None:
        if heard.state is State.LEADING:
            self.logical_clock = heard.election_epoch
            self.settle(heard.vote, ctx)


# -- a server answers ------------------------------------------------------------------


# In `@wrong`, `story` names a scripted run that shows the mistake. The model checker
# finds it with `search`, in `steps` steps: `at_rest` is false although no message is in
# flight anymore.
@wrong(story="a late joiner", search=N1_IS_BACK, steps=4, at_rest="n1.leader = n3")
class AnswersForItself(Peer):
    """the answer reports the vote that the server began with, not the leader that it
    has
    """

    def answer(self, heard: Notification, ctx: Context) -> None:
        if heard.state is State.LOOKING:
            ctx.reply(Notification(self.state, self.initial_vote(), self.logical_clock))


@wrong(
    story="answers to a restarted follower",
    search=CALM,
    steps=8,
    cast={"servers": 3},
    after="a late joiner up to: recover n1",
    at_rest="n1.leader = n3",
)
class AnswersAsIfLooking(Peer):
    """the answer looks like a vote, although the server has a leader"""

    def answer(self, heard: Notification, ctx: Context) -> None:
        if heard.state is State.LOOKING:
            ctx.reply(Notification(State.LOOKING, self.current, self.logical_clock))


@wrong(story="a late joiner", search=N1_IS_BACK, steps=2, at_rest="n1.leader = n3")
class SaysNothing(Peer):
    """a server that has a leader does not answer those that look for one"""

    def answer(self, heard: Notification, ctx: Context) -> None:
        pass


@wrong(
    story="quiet at the end",
    search=COMES_TO_REST,
    steps=8,
    after="n1 has heard its leader",
)
class AnswersEveryone(Peer):
    """a server also answers servers that have a leader, so two servers answer each
    other forever
    """

    def answer(self, heard: Notification, ctx: Context) -> None:
        ctx.reply(Notification(self.state, self.current, self.logical_clock))


# -- a server waits --------------------------------------------------------------------


# In `@wrong`, `story` names a scripted run that shows the mistake. The model checker
# finds it with `search`, in `steps` steps. `refutes` names the violated invariant.
@wrong(story="epochs that never began", search=TIMEOUT, steps=4, refutes="HIGHEST")
class VotesWithTheAcceptedEpoch(Peer):
    """the vote contains an epoch that was accepted but never began, and beats committed
    history
    """

    def initial_vote(self) -> Vote:
        return super().initial_vote()._replace(peer_epoch=self.accepted_epoch)


@wrong(story="with an observer", search=TIMEOUT, steps=0, refutes="OBSERVERS")
class StandsThoughItObserves(Peer):
    """ZOOKEEPER-764: an observer stands for election"""

    def initial_vote(self) -> Vote:
        return Vote(self.current_epoch, self.last_zxid, self.sid)


@wrong(
    story="a late quorum",
    search=TWO_TIMEOUTS,
    steps=5,
    after="up to: recover n2",
    reaches="n1.state = LEADING",
)
class SpeaksOnce(Peer):
    """a server sends its vote once, so those that start later never hear it"""

    def say_again(self, silence: NotificationTimeout, ctx: Context) -> None:
        # The correct rule also sends the vote again after this timeout.
        ctx.set_timer(silence, self.timeout)


@wrong(
    story="a leader in vain",
    search=TWO_TIMEOUTS,
    steps=7,
    after="two leaders, and the network heals",
    reaches="n2.leader = n3",
)
class WaitsForEver(Peer):
    """ZOOKEEPER-3109: a leader waits forever for voters that have changed their
    vote
    """

    def abdicate(self, limit: InitLimit, ctx: Context) -> None:
        # The correct rule gives up after this timeout, and looks for a leader again.
        ctx.set_timer(limit, 10.0)


@wrong(
    story="a welcome to an earlier call",
    search=RefutingSearch({"timeouts": 2, "copies": 5}),
    steps=18,
    after="up to: deliver n2 -> n3 Closed",
    invariant=followers_are_known,
)
class TakesAnyWelcome(Peer):
    """a follower accepts a welcome to an earlier connection, and follows a leader that
    has forgotten it
    """

    def learn(self, welcomed: Welcome, ctx: Context) -> None:
        # Replace the welcome by one with the number of the present connection, so that
        # the correct rule's check of that number always passes.
        super().learn(Welcome(self.connection), ctx)


# -- votes are compared ----------------------------------------------------------------


@wrong(
    story="a shorter log with a larger number",
    search=TIMEOUT,
    steps=4,
    refutes="HIGHEST",
)
class LargestNumberFirst(Peer):
    """votes are compared by server number alone, so a server that lacks commits may
    win
    """

    def succeeds(self, new: Vote, old: Vote) -> bool:
        # `succeeds` says whether the new vote beats the old one. As in the correct
        # rule, a server of weight 0 (weightless) never wins.
        return address_of(new.sid) not in self.weightless and new.sid > old.sid


@wrong(story="a longer log of an old epoch", search=TIMEOUT, steps=4, refutes="HIGHEST")
class LongestLogFirst(Peer):
    """votes are compared without the epoch, so commits of a later epoch may be lost"""

    def succeeds(self, new: Vote, old: Vote) -> bool:
        is_better = (new.zxid, new.sid) > (old.zxid, old.sid)
        return address_of(new.sid) not in self.weightless and is_better


@wrong(story="equal logs of unequal epochs", search=TIMEOUT, steps=5)
class NoTotalOrder(Peer):
    """ZOOKEEPER-1419: each of two votes can be better than the other, so the election
    never ends
    """

    def succeeds(self, new: Vote, old: Vote) -> bool:
        if address_of(new.sid) in self.weightless:
            return False
        has_later_history = (new.peer_epoch, new.zxid) > (old.peer_epoch, old.zxid)
        # The mistake is that equal zxids count as a tie even if the epochs differ.
        wins_tie = new.zxid == old.zxid and new.sid > old.sid
        return has_later_history or wins_tie


# In `@wrong`, `story` names a scripted run that shows the mistake. The model checker
# finds it with `search`, in `steps` steps. `refutes` names the violated invariant.
@wrong(story="one weighs nothing", search=TIMEOUT, steps=7, refutes="WEIGHT")
class ElectsTheWeightless(Peer):
    """ZOOKEEPER-491: a server of weight 0 is elected"""

    def succeeds(self, new: Vote, old: Vote) -> bool:
        # The correct rule also rejects a vote for a server of weight 0.
        return new > old


@wrong(story="nobody has more to say", search=COMES_TO_REST, steps=10)
class TakesEqualForBetter(Peer):
    """an equal vote counts as better, so servers send the same vote forever"""

    def succeeds(self, new: Vote, old: Vote) -> bool:
        return address_of(new.sid) not in self.weightless and new >= old


# -- a vote arrives --------------------------------------------------------------------


@wrong(
    story="two in different rounds",
    search=N1_IS_BACK,
    steps=2,
    at_rest="n1.leader = n2",
)
class KeepsToItsRound(Peer):
    """a server ignores votes of a later round, so two servers in different rounds never
    agree
    """

    def compare(self, heard: Notification, ctx: Context) -> None:
        if heard.election_epoch == self.logical_clock:
            super().compare(heard, ctx)


@wrong(
    story="a vote of an earlier round", search=TWO_TIMEOUTS, steps=8, refutes="ROUND"
)
class KeepsOldVotes(Peer):
    """a server adds votes of an earlier round to those of the new one"""

    def compare(self, heard: Notification, ctx: Context) -> None:
        old_votes = dict(self.recvset)  # The correct rule drops these in a new round.
        super().compare(heard, ctx)
        self.recvset = old_votes | self.recvset


@wrong(
    story="a vote of an earlier round", search=TWO_TIMEOUTS, steps=8, refutes="ROUND"
)
class CountsAnyRound(Peer):
    """a server counts a vote of an earlier round"""

    def compare(self, heard: Notification, ctx: Context) -> None:
        # `election_epoch` is the vote's round, and `logical_clock` the server's own.
        if heard.election_epoch >= self.logical_clock:
            super().compare(heard, ctx)
            return
        if self.succeeds(heard.vote, self.proposal):
            self.proposal = heard.vote
            self.send_notifications(ctx)
        self.recvset[ctx.sender] = heard
        self.count_votes(ctx)


@wrong(story="all agree at once", search=CALM, steps=6, at_rest="n3.finalizing = True")
class ChangesItsMindSilently(Peer):
    """a server changes its vote and does not tell the others"""

    def compare(self, heard: Notification, ctx: Context) -> None:
        same_round = heard.election_epoch == self.logical_clock
        if not (same_round and self.succeeds(heard.vote, self.proposal)):
            super().compare(heard, ctx)
            return
        # The correct rule also sends the new vote to the others here.
        self.proposal = heard.vote
        self.recvset |= {ctx.me: self.my_notification(), ctx.sender: heard}
        self.count_votes(ctx)


# -- votes are counted -----------------------------------------------------------------


@wrong(
    story="a better vote comes late",
    search=CALM,
    steps=3,
    invariant=nobody_leads_at_once,
)
class SettlesAtOnce(Peer):
    """a server does not wait for better votes that are still on their way"""

    def count_votes(self, ctx: Context) -> None:
        # `settle` ends the election at once. The correct rule first sets a timer.
        if self.quorum.reached(self.supporters(self.my_notification(), self.recvset)):
            self.settle(self.proposal, ctx)


# In `@wrong`, `story` names a scripted run that shows the mistake. The model checker
# finds it with `search`, in `steps` steps. `refutes` names the violated invariant.
@wrong(story="nobody hears n3", search=TIMEOUT, steps=2, refutes="QUORUM")
class CountsVotersInsteadOfVotes(Peer):
    """votes for other candidates count as votes for its own"""

    def count_votes(self, ctx: Context) -> None:
        # `recvset` has every voter of this round, whichever candidate it supports.
        if self.quorum.reached(self.recvset):
            self.finalizing = True
            ctx.set_timer(FinalizeWait(), 0.2)


@wrong(story="four in halves", search=TIMEOUT, steps=1, refutes="QUORUM")
class HalfIsEnough(Peer):
    """half of the servers are enough, so that two halves can elect a leader each"""

    def count_votes(self, ctx: Context) -> None:
        agreed = self.supporters(self.my_notification(), self.recvset)
        if 2 * len(agreed) >= len(self.quorum.members):
            self.settle(self.proposal, ctx)
