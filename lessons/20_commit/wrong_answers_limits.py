"""Known bugs that show only at the limits: of sizes, of delays, of repetitions, and
long after the decision.
"""

from dataclasses import dataclass

from consensus_lab.grading.projects import bug
from consensus_lab.kernel import message, upon
from consensus_lab.protocols.atomic_commit import Abort
from solution import Overdue, Server, VoteRequest


@bug("NoFaults")
class WaitsForAUsualVote(Server):
    """gives the votes 44 ms, although two messages and a record may take 45"""

    def begin(self, begin, ctx):
        super().begin(begin, ctx)
        ctx.set_timer(Overdue(), 0.044)


@bug("NoFaults")
class LetsItsOnlyPartnerDecide(Server):
    """forgets the coordinator's own vote if there are two servers"""

    def begin(self, begin, ctx):
        if len(self.servers) == 2:
            ctx.broadcast(self.others, VoteRequest())
        else:
            super().begin(begin, ctx)


@bug("Loss")
@dataclass
class TiresOfAnswering(Server):
    """answers only twenty questions"""

    answered: int = 0

    def answer(self, question, ctx):
        if self.verdict is not None:
            self.answered += 1
        if self.answered <= 20:
            super().answer(question, ctx)


@message
class Forget:
    pass


@bug("Everything")
class ForgetsAndPresumesAbort(Server):
    """a participant forgets the transaction long after its decision, and announces an
    abort if it restarts then
    """

    def conclude(self, verdict, ctx):
        super().conclude(verdict, ctx)
        if self.prepared:
            ctx.set_timer(Forget(), 100.0)

    @upon(Forget)
    def forget(self, timer, ctx):
        ctx.force(timer)

    def restore(self, record):
        super().restore(Abort() if record == Forget() else record)


@bug("Crashes")
class ForgetsItsOwnAbort(Server):
    """a participant that aborts before its vote only appends that decision, and waits
    for the request to vote after a crash
    """

    def write(self, record, ctx):
        if self.prepared or record != Abort() or self.me == self.servers[0]:
            super().write(record, ctx)
        else:
            ctx.append(record)
            self.restore(record)

    def resume(self, recovered, ctx):
        is_fresh = self.verdict is None and not self.prepared
        if is_fresh and self.me != self.servers[0]:
            self.start(recovered, ctx)
        else:
            super().resume(recovered, ctx)


@message
class GiveUp:
    pass


@bug("Loss")
class RollsBackAfterAWeek(Server):
    """aborts on its own when it has been in doubt for a week"""

    def vote(self, request, ctx):
        super().vote(request, ctx)
        if self.prepared:
            ctx.set_timer(GiveUp(), 7 * 24 * 3600.0)

    @upon(GiveUp)
    def give_up(self, timer, ctx):
        self.conclude(Abort(), ctx)


@bug("Loss")
class BeginsAfterItsAbort(Server):
    """the coordinator starts the vote when Begin comes, although it has given up"""

    def begin(self, begin, ctx):
        if self.willing:
            self.verdict = None
        super().begin(begin, ctx)


@bug("Loss")
class AdvisesAnAbort(Server):
    """a participant that has not voted yet answers a question with Abort, and may
    still vote yes
    """

    def answer(self, question, ctx):
        is_participant = self.me != self.servers[0]
        if is_participant and self.verdict is None and not self.prepared:
            ctx.reply(Abort())
        else:
            super().answer(question, ctx)


@bug("Everything")
@dataclass
class BacksOffBeyondTheDeadline(Server):
    """caps the delay between its questions at 30 seconds"""

    delay: float = 1.0

    def lose_patience(self, timer, ctx):
        super().lose_patience(timer, ctx)
        if self.prepared:
            self.delay = min(2 * self.delay, 30.0)
            ctx.set_timer(Overdue(), self.delay)


@bug("Cooperation")
@dataclass
class PassesOnNoHearsay(Server):
    """does not tell others a decision that it has from another participant"""

    is_hearsay: bool = False

    def conclude(self, verdict, ctx):
        is_in_doubt = self.verdict is None and self.prepared
        if is_in_doubt and ctx.sender != self.servers[0]:
            self.is_hearsay = True
        super().conclude(verdict, ctx)

    def answer(self, question, ctx):
        if not self.is_hearsay:
            super().answer(question, ctx)
