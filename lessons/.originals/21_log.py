"""Lesson 21_log: a replicated log. README.md describes the interface and the stages,
and it guides you through ZAB.

It is up to you to design the messages, records, timers and fields. The grader creates
each server as ``Server(me, servers)``, sends it `Submit`, and observes what it
announces with ``ctx.decide(Deliver(index, command))``.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from dataclasses import dataclass

from consensus_lab.kernel import Address, Process, message, upon
from consensus_lab.protocols.replicated_log import Deliver, Submit


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]  # all servers, including this one

    @upon(Submit)
    def propose(self, submit, ctx):
        raise NotImplementedError(
            "let the first of the servers give the command an index, "
            "and send it to the others"
        )
