"""A learner who types only what a step's rule says into its starting code passes the tests.

So a special case that neither the story nor the rule has shown must already be in the starting code.
"""

from pathlib import Path
from textwrap import indent

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import with_method
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import lessons
from consensus_lab.grading.workbook import start

STEPS = {
    f"{lesson.short}/{step.name}": (lesson, step)
    for lesson in lessons()
    if lesson.name[:2] <= "06"
    for step in steps_of(lesson).all
    if step.start
}
TYPED = {
    "two-phase-commit/count-the-votes": (
        "self.conclude(Commit(yes.tx), ctx)",
        "self.votes |= {ctx.sender}\nif self.votes == self.participants:\n    self.conclude(Commit(yes.tx), ctx)",
    ),
    "two-phase-commit/in-doubt": (
        "self.conclude(Abort(self.tx), ctx)",
        "self.ask(DecisionRequest(self.tx), ctx)\nctx.set_timer(DecisionOverdue(self.tx), DECISION_WITHIN)",
    ),
    "two-phase-commit/after-a-crash": (
        "self.conclude(Abort(self.verdict.tx), ctx)",
        "ctx.decide(self.verdict)\nself.tell(self.verdict, ctx)",
    ),
    "two-phase-commit/a-yes-that-lasts": (
        "ctx.reply(Yes(tx))\nctx.force(prepared)",
        "ctx.force(prepared)\nctx.reply(Yes(tx))",
    ),
    "three-phase-commit/announce-the-vote": (
        "self.conclude(Commit(tx), ctx)",
        "ctx.force(PreCommit(tx))\n"
        "self.restore(PreCommit(tx))\n"
        "ctx.broadcast(self.participants, PreCommit(tx))\n"
        "ctx.set_timer(PreAcksOverdue(tx), PREACKS_WITHIN)",
    ),
    "three-phase-commit/decide-alone": (
        "ctx.send(self.coordinator, DecisionRequest(self.tx))\nctx.set_timer(overdue, 3.0)",
        "self.conclude(Abort(self.tx), ctx)",
    ),
    "three-phase-commit/the-backup": ("self.conclude(Commit(self.tx), ctx)", "self.spread(ctx)"),
    "three-phase-commit/after-a-crash": (
        "if state_before_crash is State.PRECOMMIT:\n"
        "    self.conclude(Commit(self.tx), ctx)\n"
        "else:\n"
        "    self.conclude(Abort(self.tx), ctx)",
        "self.inquire(ctx)",
    ),
    "three-phase-commit/a-preack-is-missing": ("Abort(", "Commit("),
    "three-phase-commit/quorums": (
        "elif self.abort_quorum.reached(in_doubt):\n    self.conclude(Abort(self.tx), ctx)",
        "elif self.abort_quorum.reached(in_doubt | self.reported(State.PREABORT)):\n"
        "    self.propose(PreAbort(self.tx), ctx)",
    ),
    "paxos/different-votes": ("told[0]", "max(told, key=lambda vote: vote.ballot)"),
    "paxos/keep-the-promise": ("ctx.force(accept)", "if self.promised > accept.ballot:\n    return\nctx.force(accept)"),
    "paxos/make-the-promise": ("ctx.reply(", "ctx.force(prepare)\n    ctx.reply("),
    "paxos/a-fresh-ballot": (
        "return max(self.ballot, self.seen).next(ctx.me)",
        "ballot = max(self.ballot, self.seen).next(ctx.me)\nctx.force(Round(ballot))\nreturn ballot",
    ),
    "paxos/count-the-votes": ("vote.value == accepted.value", "vote.ballot == accepted.ballot"),
    "multi-paxos/in-slot-order": ("slot > self.applied", "slot == self.applied + 1"),
    "multi-paxos/an-old-vote": ("in self.votes:", "in self.votes and self.votes[slot].ballot == news.ballot:"),
    "multi-paxos/a-retry": (
        "result = ",
        "last = self.client_table.get(request.client)\n"
        "if last and request.number <= last.number:\n"
        "    return last\n"
        "result = ",
    ),
    "multi-paxos/a-read": (
        "self.answer_read(request, ctx.sender, ctx)",
        "self.begin_round(ctx)\nself.reads[request] = Reading(ctx.sender, self.round, self.recovered)",
    ),
    "multi-paxos/a-snapshot": (", ())", ", tuple(reply for _, reply in sorted(self.client_table.items())))"),
    "election/a-write-that-comes-back": (
        "(new.zxid, new.sid) > (old.zxid, old.sid)",
        "(new.peer_epoch, new.zxid, new.sid) > (old.peer_epoch, old.zxid, old.sid)",
    ),
    "election/rounds": (
        "if self.succeeds(heard.vote, self.proposal):",
        "if heard.election_epoch < self.logical_clock:\n"
        "    return\n"
        "if heard.election_epoch > self.logical_clock:\n"
        "    self.logical_clock = heard.election_epoch\n"
        "    self.recvset = {}\n"
        "    mine = self.initial_vote()\n"
        "    self.proposal = heard.vote if self.succeeds(heard.vote, mine) else mine\n"
        "    self.send_notifications(ctx)\n"
        "elif self.succeeds(heard.vote, self.proposal):",
    ),
    "election/a-late-server": (
        "pass",
        "if heard.state is State.LOOKING:\n    ctx.reply(Notification(self.state, self.current, self.logical_clock))",
    ),
    "election/joining": (
        "",
        "self.out_of_election[ctx.sender] = heard\n"
        "if self.is_established(heard, self.out_of_election, ctx):\n"
        "    self.logical_clock = heard.election_epoch\n"
        "    self.settle(heard.vote, ctx)",
    ),
    "election/whom-to-believe": (
        "return True",
        "return leader in votes and votes[leader].state is State.LEADING",
    ),
    "zab/a-normal-write": (
        "ctx.send(self.leader, ACK(txn.zxid))\nself.keep(txn, ctx)",
        "self.keep(txn, ctx)\nctx.send(self.leader, ACK(txn.zxid))",
    ),
    "zab/when-to-commit": (
        "len(self.outstanding[zxid]) >= 1",
        "self.quorum.reached(self.outstanding[zxid]) and zxid == min(self.outstanding)",
    ),
    "zab/a-new-epoch": ("self.history.last_logged.epoch + 1", "max(self.epoch, accepted + 1)"),
    "zab/compare-the-logs": (
        "False",
        "(ack.current_epoch, ack.zxid) > (self.current_epoch, self.history.last_processed)",
    ),
    "zab/truncate": ("", "ctx.force(Truncated(trunc.zxid))\nself.history.truncate(trunc.zxid)"),
    "zab/entering-the-epoch": (
        "self.persist_epoch(newleader.zxid.epoch, ctx)\nself.persist_history(ctx)",
        "self.persist_history(ctx)\nself.persist_epoch(newleader.zxid.epoch, ctx)",
    ),
    "zab/a-late-follower": (
        "self.queue(",
        "packets += map(PROPOSAL, outstanding)\nself.forget_acks(learner)\nself.queue(",
    ),
}
"""For each step, the lines of the method's body that the learner replaces, and their new text. "" means its end."""


def test_every_faulty_start_of_the_protocols_is_tried():
    assert sorted(TYPED) == sorted(STEPS)


def edited(method: str, old: str, new: str) -> str:
    old, new = (indent(text, "    ").lstrip() for text in (old, new))
    if not old:
        return f"{method}    {new}\n"
    assert method.count(old) == 1
    return method.replace(old, new)


@pytest.mark.soak(
    in_ci=["election/a-write-that-comes-back", "zab/truncate"],
    covering="a special case in a rule that answers a question, and one in a rule that acts",
)
@pytest.mark.parametrize("name", TYPED)
def test_the_rule_in_words_is_enough(name: str, tmp_path: Path):
    lesson, step = STEPS[name]
    book = start(lesson, tmp_path / lesson.name)
    book.write(with_method(book.text, lesson, step.exercise, edited(step.start, *TYPED[name])))
    results = grade(book, only=step.exercise, briefly=True, explain=False).results
    assert results
    assert [result.message for result in results if result.status != "pass"] == []
