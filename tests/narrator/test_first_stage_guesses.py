"""For a beginner's slip in a commit protocol, the report shows the faulty rule, and blames no correct one."""

import pytest

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start

ANSWER = """
from dataclasses import dataclass

from consensus_lab.kernel import Address, Process, message, upon
from consensus_lab.protocols.atomic_commit import Abort, Begin, Commit

@message
class Ask: ...

@message
class Yes: ...

@message
class No: ...

@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    willing: bool
    votes: frozenset = frozenset()

    @upon(Begin)
    def begin(self, begin, ctx):
        if self.willing:
            ctx.broadcast(self.servers[1:], Ask())
        else:
            self.finish(Abort(), ctx)

    @upon(Ask)
    def vote(self, ask, ctx):
        ctx.reply(Yes() if self.willing else No())

    @upon(Yes)
    def count(self, yes, ctx):
        self.votes |= {ctx.sender}
        if len(self.votes) == len(self.servers) - 1:
            self.finish(Commit(), ctx)

    @upon(No)
    def veto(self, no, ctx):
        self.finish(Abort(), ctx)  # a veto

    def finish(self, verdict, ctx):
        ctx.decide(verdict)
        ctx.broadcast(self.servers[1:], verdict)

    @upon(Commit)
    @upon(Abort)
    def obey(self, verdict, ctx):
        ctx.decide(verdict)  # as told
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("right", "wrong", "reason"),
    [
        ("ctx.decide(verdict)  # as told", "ctx.decide(Commit())", "It receives Abort, but decides Commit."),
        ("self.finish(Abort(), ctx)  # a veto", "self.finish(Commit(), ctx)", "differs from the other replies"),
        ("ctx.broadcast(self.servers[1:], verdict)", "ctx.broadcast(self.votes, verdict)", "but sends nothing to"),
    ],
    ids=["commits on Abort", "commits on No", "tells only the voters"],
)
def test_the_lines_that_ran_include_the_slip(tmp_path, right, wrong, reason):
    book = start(find_lesson("20_commit"), tmp_path / "20_commit")
    book.write(ANSWER.replace(right, wrong))
    slip = ANSWER[: ANSWER.index(right)].count("\n") + 1
    failure = next(result for result in grade(book, only="NoFaults").results if result.status == "fail")
    guess, lines_that_ran, *_ = failure.picture.sections
    assert reason in guess.items[0].text
    assert slip in [line.number for line in lines_that_ran.lines]
