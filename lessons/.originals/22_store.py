"""Lesson 22_store: a key-value store on top of your log from project 21. README.md
describes the interface and the stages.

The grader creates each server as ``Store(me, servers, log)``, where `log` is a `Server`
from ../21_log/exercise.py. These arguments are available as ``self.me``,
``self.servers`` and ``self.log``. Any fields that you add need a default value.
"""

# Some of these imports are only for your answers.
# ruff: noqa: F401

from dataclasses import dataclass, field

from consensus_lab.kernel import message, upon
from consensus_lab.kernel.client import Reply, Request
from consensus_lab.protocols.replicated_log import Deliver
from consensus_lab.protocols.replicated_log.store import (
    Add,
    Get,
    OnLog,
    Put,
    command_for,
    request_in,
)


@dataclass
class Store(OnLog):
    key_fields = ("values",)  # what reports and the board show of a server

    values: dict[str, int] = field(default_factory=dict)

    @upon(Request)
    def serve(self, request, ctx):
        raise NotImplementedError(
            "submit the request to your log, and answer it when the log delivers it"
        )

    @upon(Deliver)
    def apply(self, entry, ctx):
        pass
