"""Lesson 20_commit: atomic commit. README.md describes the interface, the promises and
the stages.

It is up to you to design the messages, records, timers and fields. The grader creates
each server as ``Server(me, servers, willing)``, sends `Begin` to the first server, and
observes what the servers announce with ``ctx.decide(Commit())`` or
``ctx.decide(Abort())``.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from dataclasses import dataclass

from consensus_lab.kernel import (
    Address,
    Context,
    Process,
    Recovered,
    Start,
    message,
    upon,
)
from consensus_lab.protocols.atomic_commit import Abort, Begin, Commit


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]  # all servers, including this one
    willing: bool  # whether this server can commit its part

    @upon(Begin)
    def begin(self, begin: Begin, ctx: Context) -> None:
        raise NotImplementedError(
            "how does the first server find out whether all are willing?"
        )
