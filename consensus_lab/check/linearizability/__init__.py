"""Linearizability: could a single object that does one thing at a time have given the answers that the clients got?

A history is the list of the clients' calls, with their times and answers. It is linearizable if every operation can be
assigned one moment between its call and its return, so that the operations, done at these moments, give the answers
that the clients got (Herlihy and Wing, TOPLAS 1990).

Begin with `history` and `models`, and then read `judge`.
"""

from consensus_lab.check.linearizability.history import UNKNOWN, History, Operation, Recorder
from consensus_lab.check.linearizability.judge import HistoryRuling, HistoryVerdict, PartVerdict, judge
from consensus_lab.check.linearizability.minimise import Window, minimise
from consensus_lab.check.linearizability.models import MODELS, Model
from consensus_lab.check.linearizability.service import with_service

__all__ = [
    "MODELS",
    "UNKNOWN",
    "History",
    "HistoryRuling",
    "HistoryVerdict",
    "Model",
    "Operation",
    "PartVerdict",
    "Recorder",
    "Window",
    "judge",
    "minimise",
    "with_service",
]
