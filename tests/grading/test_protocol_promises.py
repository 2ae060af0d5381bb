"""The promises of lessons 00 to 06 and 16 refute answers that stories miss, say why, and leave a run that opens."""

import re
import shlex
import textwrap
from pathlib import Path

import pytest

from consensus_lab.board.style import style_of
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.promises.judge import keeps
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.protocols.election.teaching.exercises import requirements as election
from consensus_lab.protocols.multi_paxos.teaching.exercises import requirements as multi_paxos
from consensus_lab.protocols.paxos.teaching.exercises import requirements as paxos
from consensus_lab.protocols.ping.teaching.exercises import requirements as ping
from consensus_lab.protocols.three_phase_commit.teaching.exercises import requirements as three_phase_commit
from consensus_lab.protocols.two_phase_commit.teaching.exercises import requirements as two_phase_commit
from consensus_lab.protocols.zab.teaching.exercises import requirements as zab
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.sim import World
from consensus_lab.user_code.user_files import BadCast
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.teaching.exercises import ensemble_requirements as ensemble
from tests.grading.lessons import UNWRITTEN

PROMISES = {
    "SendingCaller.send_request": ("00", ping.asks_for_the_seat),
    "LearningReplica.learn_own_votes": ("04", multi_paxos.relies_on_this_ballot),
    "WaitingCaller.give_up": ("00", ping.reports_unknown),
    "PromisingParticipant.prepare": ("01", two_phase_commit.promises_on_disk),
    "RepairedCoordinator.proceed": ("02", three_phase_commit.commits_without_the_silent),
    "BackupParticipant.terminate": ("02", three_phase_commit.terminates),
    "ListeningProposer.choose_value": ("03", paxos.proposes_the_highest_vote),
    "ReadingLeader.read": ("04", multi_paxos.reads_are_fresh),
    "JudgingPeer.succeeds": ("05", election.judges_votes),
    "CommittingLeader.may_commit": ("06", zab.commits_in_order),
    "AnyServer.revalidate": ("16", ensemble.revalidates),
}
WRONG = {
    "SendingCaller.send_request": ("ctx.send('server', Request(seat))", "this one has self.server = theater"),
    "LearningReplica.learn_own_votes": (
        """
        slot = self.applied + 1
        while slot <= news.committed and slot in self.votes and self.votes[slot].ballot == news.ballot:
            self.decisions[slot] = self.votes[slot].command
            slot += 1
        self.apply_decisions(ctx)
        """,
        "Slot 2 is already decided, so it needs no vote.",
    ),
    "WaitingCaller.give_up": ("self.conclude(Unknown(overdue), ctx)", "Your node did not decide Unknown(A1). The"),
    "PromisingParticipant.prepare": (
        """
        record = Prepared(tx, undo="old", redo=tx)
        ctx.force(record), ctx.reply(Yes(tx)), ctx.set_timer(DecisionOverdue(tx), DECISION_WITHIN), self.restore(record)
        """,
        "Prepared has undo=old instead of T0",
    ),
    "RepairedCoordinator.proceed": (
        "self.conclude(Commit(overdue.tx) if self.prepared else Abort(overdue.tx), ctx)",
        "it must decide Commit now",
    ),
    "ListeningProposer.choose_value": (
        "return (told and max(told, key=lambda vote: vote.ballot).value) or self.value",
        "Its value may already be chosen",
    ),
    "ReadingLeader.read": (
        """
        if not self.reads:
            self.begin_round(ctx)
        self.reads[request] = Reading(ctx.sender, self.round, self.recovered)
        self.answer_reads(ctx)
        """,
        "a round that began after this read arrived",
    ),
    "JudgingPeer.succeeds": (
        """
        key = lambda vote: (vote.peer_epoch, vote.zxid.counter, vote.sid)
        return address_of(new.sid) not in self.weightless and key(new) > key(old)
        """,
        "The later zxid must win",
    ),
    "CommittingLeader.may_commit": ("return self.quorum.reached(self.outstanding[zxid])", "1.1 is not committed yet"),
}
RIGHT = {
    "BackupParticipant.terminate": """
        states = {self.state, *self.reports.values()}
        if len(states) > 1:
            self.spread(ctx)
        else:
            self.conclude(Abort(self.tx) if State.READY in states else Commit(self.tx), ctx)
        """,
    "ReadingLeader.read": """
        self.reads[request] = Reading(request.client, self.round + 1, self.next_slot - 1)
        self.begin_round(ctx)
        self.answer_reads(ctx)
        """,
}


def judge(rule: str, body: str, folder: Path) -> None:
    """Put this body into the lesson's exercise.py, and try the rule's promise."""
    (name, method), (number, promise) = rule.split("."), PROMISES[rule]
    code = textwrap.indent(textwrap.dedent(body).strip(), " " * 8)
    place = rf"(class {name}\(.*?def {method}\([^\n]*\n).*?{UNWRITTEN}"
    text = re.sub(place, lambda found: found[1] + code, find_lesson(number).read("exercise.py"), count=1, flags=re.S)
    file = folder / "exercise.py"
    file.write_text(text, "utf-8")
    keeps(getattr(load_module(file), name), promise, rule=method)


@pytest.mark.long
@pytest.mark.parametrize("rule", WRONG)
def test_a_wrong_answer_is_told_why_and_gets_a_run(rule: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    body, why = WRONG[rule]
    with pytest.raises(Refuted) as refuted:
        judge(rule, body, tmp_path)
    first, case, *listed, last = str(refuted.value).splitlines()
    assert case.startswith(f"  {rule} fails ")
    assert why in first
    *_, trace, _, step = shlex.split(last)
    played = replay(*load_trace(Path(trace)))
    assert (played.diverged, played.changed) == (None, None)
    assert int(step) == (int(listed[-1].split()[0]) if listed else len(played.trace))
    assert len(listed) <= 6
    for number, sender, *_ in map(str.split, listed):
        if re.fullmatch(r"[a-z]\d", sender):
            assert str(played.trace[int(number) - 1].choice).startswith(f"deliver {sender} ")


@pytest.mark.long
@pytest.mark.parametrize("vote", ["told[0]", "told[-1]", "max(told, key=lambda vote: vote.ballot.number)"])
def test_a_mistake_that_needs_two_votes_is_shown_with_three_acceptors(vote, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(Refuted, match=r"with 3 acceptors .*, when a1 sends Promise\(2\.p1, .*, then a2 sends"):
        judge("ListeningProposer.choose_value", f"return {vote}.value if told else self.value", tmp_path)


@pytest.mark.long
def test_a_session_that_is_over_must_get_its_answer(tmp_path: Path):
    body = """
        if self.client_service.revalidate(ctx.sender, asked.session, asked.timeout):
            ctx.reply(REVALIDATE(asked.session, asked.timeout, True))
        """
    with pytest.raises(Refuted, match=r"does not reply to n1.*\n.* asks for the session \d+, which has ended\."):
        judge("AnyServer.revalidate", body, tmp_path)


@pytest.mark.long
@pytest.mark.parametrize("rule", RIGHT)
def test_a_right_answer_may_differ_from_the_solution(rule: str, tmp_path: Path):
    assert judge(rule, RIGHT[rule], tmp_path) is None


def test_a_run_with_stand_ins_draws_only_the_lane_of_the_real_node():
    alone = make_cast("raft", [("alone", "s2"), ("logs", "1+12+1")])
    board = style_of(alone).board("state", World.of(alone))
    assert board.body.rows == ("s2",)
    assert [row for row, _ in board.body.cells].count("s2") >= 2
    assert board.badges["s1"].text == "played by the test"


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        ({"alone": "nobody"}, "the nodes are caller, server"),
        ({"given": "{seats: 1}"}, "alone names no node"),
        ({"alone": "server", "given": "{chairs: 1}"}, "server has no field chairs"),
        ({"alone": "server", "given": "7"}, "given is written"),
    ],
)
def test_stand_ins_need_a_node_and_its_fields(words: dict[str, str], sentence: str):
    with pytest.raises(BadCast, match=sentence):
        make_cast("ping", words.items())
