"""The known bugs of Paxos. `consensus-lab lesson check` grades each in the stage that
must refute it.
"""

from consensus_lab.grading.projects import bug
from consensus_lab.kernel import Start, upon
from solution import (
    WAIT,
    Accept,
    Accepted,
    Ballot,
    Decided,
    Nack,
    Overdue,
    Prepare,
    Promise,
    Question,
    Round,
    Server,
)

# -- stage 1 ---------------------------------------------------------------------------


@bug("NoFaults")
class TellsNobody(Server):
    """decides alone, and never passes the decision on"""

    def propose(self, proposal, ctx):
        ctx.decide(proposal.value)


@bug("NoFaults")
class AlwaysRed(Server):
    """proposes red, whatever its client wants"""

    def safe_value(self):
        return "red"


@bug("NoFaults")
class AnnouncesTheMessage(Server):
    """announces the message that carries the value, instead of the value"""

    def learn(self, decided, ctx):
        if self.decision is None:
            self.write(decided, ctx)
            ctx.decide(decided)


@bug("NoFaults")
class OnlyTheFirstListens(Server):
    """ignores a proposal unless it is the first server"""

    def propose(self, proposal, ctx):
        if self.me == self.servers[0]:
            super().propose(proposal, ctx)


# -- stage 2: the failed attempts of the chapter ---------------------------------------


class WithoutAsking(Server):
    """Proposes its client's value at once, and has no first phase."""

    def start_ballot(self, ctx):
        self.write(Round(max(self.round, self.promised.round) + 1), ctx)
        self.ballot = Ballot(self.round, self.me)
        self.proposal = Accept(self.ballot, self.value)
        self.voters = frozenset()
        ctx.broadcast(self.servers, self.proposal)
        ctx.set_timer(Overdue(), *WAIT)


@bug("Partitions")
class OneAcceptor(WithoutAsking):
    """lets the first server choose alone, as in the chapter's first attempt"""

    def accept(self, accept, ctx):
        if self.me == self.servers[0]:
            self.learn(Decided(accept.value), ctx)
            ctx.reply(Decided(self.decision))


@bug("Rivals")
class VotesOnce(WithoutAsking):
    """votes only for the first value that it gets, as in the second attempt"""

    def accept(self, accept, ctx):
        if self.vote is None:
            self.write(accept, ctx)
        if self.vote.value == accept.value:
            ctx.reply(Accepted(accept.ballot))


@bug("Rivals")
class AcceptsEverything(WithoutAsking):
    """votes for every proposal, as in the third attempt"""

    def accept(self, accept, ctx):
        self.write(accept, ctx)
        ctx.reply(Accepted(accept.ballot))


@bug("Rivals")
class OnlyBallots(WithoutAsking):
    """has ballots, but does not ask for earlier votes, as in the fourth attempt"""


@bug("Rivals")
class AsksWithoutPromises(Server):
    """reports its vote, but promises nothing, as in the fifth attempt"""

    def promise(self, prepare, ctx):
        if prepare.ballot < self.promised:
            ctx.reply(Nack(self.promised))
        else:
            ctx.reply(Promise(prepare.ballot, self.vote))


# -- stage 2: mistakes in Paxos --------------------------------------------------------


@bug("Rivals")
class AdoptsTheFirstVote(Server):
    """adopts the vote that is reported first, instead of the highest"""

    def safe_value(self):
        votes = [vote for vote in self.promises.values() if vote is not None]
        return votes[0].value if votes else self.value


@bug("Rivals")
class AdoptsTheLargestValue(Server):
    """compares the values of the reported votes, instead of their ballots"""

    def safe_value(self):
        values = [vote.value for vote in self.promises.values() if vote is not None]
        return max(values, default=self.value)


@bug("Rivals")
class VoteIsNoPromise(Server):
    """may vote in a lower ballot after it has voted in a higher one"""

    def restore(self, record):
        if isinstance(record, Accept):
            self.vote = record
        else:
            super().restore(record)


@bug("Rivals")
class HalfIsEnough(Server):
    """takes two of four servers for a majority"""

    def is_majority(self, count):
        return 2 * count >= len(self.servers)


@bug("Rivals")
class CountsStalePromises(Server):
    """counts a promise for one of its earlier ballots"""

    def count_promise(self, promise, ctx):
        super().count_promise(Promise(self.ballot, promise.vote), ctx)


@bug("Rivals")
class CountsStaleVotes(Server):
    """counts a vote for one of its earlier ballots"""

    def count_vote(self, accepted, ctx):
        if self.proposal is not None:
            super().count_vote(Accepted(self.ballot), ctx)


@bug("Rivals")
class KeepsOldPromises(Server):
    """does not forget the promises of its last ballot when it starts a new one"""

    def start_ballot(self, ctx):
        promises = self.promises
        super().start_ballot(ctx)
        self.promises = promises


@bug("Rivals")
class ProposesTwiceInABallot(Server):
    """chooses its value again whenever a further promise arrives"""

    def count_promise(self, promise, ctx):
        if promise.ballot == self.ballot:
            self.proposal = None
        super().count_promise(promise, ctx)


@bug("Rivals")
class ComparesOnlyRounds(Server):
    """ignores the proposer's name when it compares a proposal with its promise"""

    def accept(self, accept, ctx):
        if accept.ballot.round == self.promised.round:
            self.write(accept, ctx)
        super().accept(accept, ctx)


@bug("Rivals")
class VotesForItselfRegardless(Server):
    """votes for its own proposal even if it has promised a higher ballot since"""

    def accept(self, accept, ctx):
        if ctx.sender == self.me:
            self.write(accept, ctx)
        super().accept(accept, ctx)


@bug("Rivals")
class DecidesItsOwnValue(Server):
    """adopts a reported value, but then decides the value of its client"""

    def count_vote(self, accepted, ctx):
        if self.proposal is not None:
            self.proposal = Accept(self.ballot, self.value)
        super().count_vote(accepted, ctx)


# -- stage 3 ---------------------------------------------------------------------------


@bug("Loss")
class CountsDuplicatePromises(Server):
    """counts promises instead of the acceptors that have made them"""

    def count_promise(self, promise, ctx):
        if promise.ballot == self.ballot and self.proposal is None:
            self.promises[len(self.promises)] = promise.vote
            if self.is_majority(len(self.promises)):
                self.proposal = Accept(self.ballot, self.safe_value())
                ctx.broadcast(self.servers, self.proposal)


@bug("Loss")
class CountsDuplicateVotes(Server):
    """counts votes instead of the acceptors that have cast them"""

    def count_vote(self, accepted, ctx):
        if accepted.ballot == self.ballot and ctx.sender in self.voters:
            self.voters |= {f"copy {len(self.voters)}"}
        super().count_vote(accepted, ctx)


@bug("Loss")
class NeverAsks(Server):
    """waits forever if the decision is lost on its way"""

    def retry(self, timer, ctx):
        if self.value is not None:
            self.start_ballot(ctx)


@bug("Loss")
class AsksOnce(Server):
    """does not repeat its question"""

    def retry(self, timer, ctx):
        super().retry(timer, ctx)
        if self.value is None:
            ctx.cancel_timer(Overdue())


@bug("Loss")
class Duels(Server):
    """starts a new ballot as soon as it is rejected"""

    def note_rival(self, nack, ctx):
        is_outbid = self.ballot is not None and nack.promised > self.ballot
        super().note_rival(nack, ctx)
        if is_outbid and self.decision is None:
            self.start_ballot(ctx)


@bug("Loss")
class BacksOffWithoutLimit(Server):
    """doubles its wait after every ballot, however long that becomes"""

    def start_ballot(self, ctx):
        super().start_ballot(ctx)
        seconds = 2.0 ** min(self.round, 20)
        ctx.set_timer(Overdue(), seconds, 2 * seconds)


# -- stage 4 ---------------------------------------------------------------------------


class Unforced(Server):
    """Writes the records of the class `unforced` in the background."""

    unforced = ()

    def write(self, record, ctx):
        if isinstance(record, self.unforced):
            ctx.append(record)
            self.restore(record)
        else:
            super().write(record, ctx)


@bug("Crashes")
class PromiseNotForced(Unforced):
    """sends its promise before that is on disk"""

    unforced = Prepare


@bug("Crashes")
class VoteNotForced(Unforced):
    """sends its vote before that is on disk"""

    unforced = Accept


@bug("Crashes")
class RepliesBeforeItForces(Server):
    """forces its vote only after the line that sends it"""

    def accept(self, accept, ctx):
        if accept.ballot >= self.promised:
            ctx.reply(Accepted(accept.ballot))
            self.write(accept, ctx)
        else:
            ctx.reply(Nack(self.promised))


@bug("Crashes")
class RestoresAVoteAsNoPromise(Server):
    """takes a vote for a promise only until it restarts"""

    def write(self, record, ctx):
        ctx.force(record)
        super().restore(record)

    def restore(self, record):
        if isinstance(record, Accept):
            self.vote = record
        else:
            super().restore(record)


@bug("Crashes")
class ReusesABallot(Server):
    """keeps its round only in memory, and may use a ballot again after a crash"""

    def start_ballot(self, ctx):
        self.round += 1
        self.ballot = Ballot(self.round, self.me)
        self.promises = {}
        self.proposal = None
        self.voters = frozenset()
        ctx.broadcast(self.servers, Prepare(self.ballot))
        ctx.set_timer(Overdue(), *WAIT)


@bug("Crashes")
class NeverAnnouncesAfterACrash(Server):
    """assumes that it has announced a decision that it finds on its disk"""

    def start(self, start, ctx):
        if self.decision is None:
            super().start(start, ctx)


@bug("Crashes")
class ForgetsItsDecision(Server):
    """does not write its decision, so after a crash nobody can ask it for the value"""

    def write(self, record, ctx):
        if isinstance(record, Decided):
            self.restore(record)
        else:
            super().write(record, ctx)


@bug("Crashes")
class HasNoTimerAfterACrash(Server):
    """does not start its timer again when it restarts"""

    def start(self, start, ctx):
        if self.decision is not None or isinstance(start, Start):
            super().start(start, ctx)


# -- stage 5 ---------------------------------------------------------------------------


@bug("Partitions")
class NeedsEverybody(Server):
    """waits for the replies of all servers"""

    def is_majority(self, count):
        return count == len(self.servers)


@bug("Partitions")
class AsksOnlyTheFirstTwo(Server):
    """asks only the first two servers for the decision"""

    def retry(self, timer, ctx):
        if self.value is None and self.me not in self.servers[:2]:
            ctx.broadcast(self.servers[:2], Question())
            ctx.set_timer(Overdue(), *WAIT)
        else:
            super().retry(timer, ctx)


@bug("Partitions")
class ClimbsRoundByRound(Server):
    """learns nothing from a rejection, and needs too long to outbid a high promise"""

    def note_rival(self, nack, ctx):
        pass


# -- stage 6 ---------------------------------------------------------------------------


@bug("Costs")
class EverybodyTellsEverybody(Server):
    """passes the decision on to all others when it learns it"""

    @upon(Decided)
    def learn(self, decided, ctx):
        if self.decision is None:
            super().learn(decided, ctx)
            ctx.broadcast(self.others, decided)


@bug("Costs")
class WritesEveryPromiseItGets(Server):
    """forces the promises that it receives, although a new ballot can replace them"""

    def count_promise(self, promise, ctx):
        ctx.force(promise)
        super().count_promise(promise, ctx)
