"""Lesson 25_consensus: agree on one value. README.md describes the interface, the
promises and the stages.

It is up to you to design the messages, records, timers and fields. The grader creates
each server as ``Server(me, servers)``, sends `Propose` to any of them, and observes
what the servers announce with ``ctx.decide(value)``.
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
from consensus_lab.protocols.single_decree import Propose


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]  # all servers, including this one

    @upon(Propose)
    def propose(self, proposal: Propose, ctx: Context) -> None:
        raise NotImplementedError("how do all servers come to decide this value?")
