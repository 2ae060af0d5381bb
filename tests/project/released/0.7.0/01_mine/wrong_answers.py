"""Wrong answers that the tests of this lesson must refute. `consensus-lab lesson check` tries them.

It also makes wrong answers from solution.py by itself. Write those here that it cannot make, as classes that inherit from
the solution of an exercise and change its rule. The docstring says what is wrong.
"""

from mine import Leader, Vote
from solution import CountingServer

from consensus_lab.kernel import Context


class LeadsAtTheFirstVote(CountingServer):
    """it leads as soon as another server votes for it"""

    def count(self, vote: Vote, ctx: Context) -> None:
        ctx.decide(Leader(self.me))
        ctx.broadcast(self.others, Leader(self.me))
