"""Wrong variants of the consistent copy, which answer without the other copy.

Each class overrides one rule, and its docstring says what is wrong. `@wrong` names a
story (a scripted run) in which the class fails, and the invariant that it violates. The
model checker finds the bug too, with a shortest counterexample of `steps` steps.
"""

from consensus_lab.check.wrong_variants import TWO_TIMEOUTS, RefutingSearch, wrong
from consensus_lab.kernel import Context
from consensus_lab.protocols.copies.copy import NOTHING, ConsistentCopy
from consensus_lab.protocols.copies.messages import Found, OtherOverdue, Read, Written


@wrong(story="read after a cut", search=TWO_TIMEOUTS, steps=5, refutes="LATEST")
class TakesSilenceForConsent(ConsistentCopy):
    """a copy answers although it cannot reach the other one"""

    def refuse(self, overdue: OtherOverdue, ctx: Context) -> None:
        self.answer(Written(self.writing) if self.writing else Found(self.version), ctx)


@wrong(story="copies/both-agree", search=RefutingSearch(), steps=6, refutes="LATEST")
class ReadsTheOldValue(ConsistentCopy):
    """a read returns the value from before every write"""

    def read(self, read: Read, ctx: Context) -> None:
        ctx.decide(Found(NOTHING))
