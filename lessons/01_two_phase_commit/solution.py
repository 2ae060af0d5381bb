"""Lesson 01_two_phase_commit: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers, which earn full points.
"""

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.schedules import Adversary, Game
from consensus_lab.kernel import Context, Recovered
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Commit,
    DecisionOverdue,
    DecisionRequest,
    Prepared,
    Yes,
)
from consensus_lab.protocols.two_phase_commit.participant import (
    DECISION_WITHIN,
    Participant,
)


class CountingCoordinator(Coordinator):
    """Commit only when every participant has voted yes.

    A participant that has not voted may still vote no, or it may already have aborted
    on its own. Count voters rather than messages, because a yes that arrives twice is
    still only one vote. A set handles this for you, since adding the same name again
    has no effect. `conclude` then forces the decision to disk before any other node
    learns of it.
    """

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if self.votes == self.participants:
            self.conclude(Commit(yes.tx), ctx)


class PromisingParticipant(Participant):
    """A yes vote is a promise to commit or abort as the coordinator decides, so the
    undo and redo values must be on disk before the vote is sent.

    After a crash, the participant has nothing but its disk. Without this record, it
    would not know that it had promised anything, even though the coordinator might be
    committing. `ctx.force` holds back every later message until the record is on disk.
    """

    def prepare(self, tx: str, ctx: Context) -> None:
        prepared = Prepared(tx, undo=self.value, redo=tx)
        ctx.force(prepared)
        ctx.reply(Yes(tx))
        ctx.set_timer(DecisionOverdue(tx), DECISION_WITHIN)
        self.restore(prepared)


class DoubtfulParticipant(Participant):
    """The only thing you can do is ask for the decision.

    You must not abort, because the coordinator may have committed on the strength of
    your yes vote. You must not commit either, because another participant may have
    voted no. Since your request or its reply may be lost, set a timer so that you ask
    again.
    """

    def inquire(self, reason: DecisionOverdue | Recovered, ctx: Context) -> None:
        self.ask(DecisionRequest(self.tx), ctx)
        ctx.set_timer(DecisionOverdue(self.tx), DECISION_WITHIN)


class RecoveringCoordinator(Coordinator):
    """Announce the decision that is on disk, and send it to everyone again.

    Once the decision is on disk it is final, whether it is a commit or an abort. The
    list of participants that have received it was only in memory, but there is no harm
    in telling a participant twice, since it simply acknowledges again. `tell` keeps
    resending the decision until all participants have acknowledged it. The
    coordinator must also announce the decision, since it may have crashed before it
    could do so.
    """

    def resume(self, recovered: Recovered, ctx: Context) -> None:
        assert self.verdict is not None  # this rule runs only with a verdict on disk
        ctx.decide(self.verdict)
        self.tell(self.verdict, ctx)


class HelpfulParticipant(CooperativeParticipant):
    """Abort, and tell the other participant that you have done so.

    Since you haven't voted, no node can have committed, so you are free to abort. Your
    reply then resolves the other participant's doubt. You have to stand by this
    decision, which is why `conclude` forces the abort to disk before the reply is sent.
    That way, you cannot vote yes later.
    """

    def abort_for_peer(self, request: DecisionRequest, ctx: Context) -> None:
        self.conclude(Abort(request.tx), ctx)
        ctx.reply(Abort(request.tx))


class Forecast(Prediction):
    """p1 learns the decision if one of the nodes that it asks either knows the decision
    or is still free to make it.

    A coordinator that restarts without a record presumes that the transaction aborted,
    whereas with the record it commits. A participant that was never asked to vote can
    abort on behalf of both participants, and a participant that knows the decision can
    pass it on. But if everyone has voted yes and no running node knows the decision,
    all of them have to wait. This is why two-phase commit is called a blocking
    protocol.
    """

    def foretell(self, story: Story) -> str:
        return {
            "the coordinator stays down": "p1 undecided",
            "it is back": "p1 decided Abort(T1)",
            "it is back with a record": "p1 decided Commit(T1)",
            "a peer was never asked": "p1 decided Abort(T1)",
            "a peer knows": "p1 decided Commit(T1)",
            "a peer does not know either": "p1 undecided",
        }[story.name]


class BlockingAdversary(Adversary):
    """In the first game, crash the coordinator before both participants vote yes. In
    the second, get one vote counted twice.

    In the first game, both participants end up in doubt, and the only node that they
    can ask is the coordinator, which is down. In the second game, p1's yes vote is
    delivered twice, so the coordinator counts two votes and commits. Meanwhile, p2 has
    never been asked to vote, so it aborts when its timer fires.
    """

    def schedule(self, game: Game) -> str:
        if game.name == "block two-phase commit":
            return """
                submit coordinator Begin
                crash coordinator
                deliver coordinator -> p1 VoteRequest
                sync p1
                fire p1 DecisionOverdue
                deliver coordinator -> p2 VoteRequest
                sync p2
                fire p2 DecisionOverdue
            """
        return """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            duplicate p1 -> coordinator Yes
            deliver p1 -> coordinator Yes
            deliver p1 -> coordinator Yes
            sync coordinator
            fire p2 RequestOverdue
            sync p2
        """
