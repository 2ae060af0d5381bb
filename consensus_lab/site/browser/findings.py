"""The verdict of "Check every schedule", and the plain words for what was searched."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from consensus_lab.board.style import role_of
from consensus_lab.check import Verdict
from consensus_lab.kernel import Cast
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.sim import WorldStep

FEWEST_STATES = 100
"""A search of fewer states has had hardly a choice to make, so it is never called a proof."""


class Finding(NamedTuple):
    """The result, what it rests on, and the run that shows it, with the cast of that run."""

    ruling: str
    headline: str
    details: Sequence[str] = ()
    states: int = 0
    counterexample: tuple[Cast, Sequence[WorldStep]] | None = None
    given: int = 0  # the steps of the counterexample that were taken before the search
    cast_name: str = ""  # for `schedules.cast_named`; empty for the cast of the run in sight
    board: str = ""
    inherited: bool = False  # whether the original rules break the same claim


def cast_in_words(cast: Cast) -> str:
    """``2 proposers, 3 acceptors, 1 learner (requests: p1 Propose red, p2 Propose blue)``."""
    roles = Counter(role_of(process).lower() for process in cast.processes.values())
    parts = [_several(count, role) for role, count in roles.items()]
    parts += [tr("{node} votes no", node=node) for node in cast.parameters.get("unwilling", ())]
    parts += [f"{word}={cast.parameters[word]}" for word in ("level", "variant") if word in cast.parameters]
    nodes, requests = tr(", ").join(parts), [f"{to} {message_text(request)}" for to, request in cast.requests]
    requests = [cast.parameters.get("work", "sum")] if cast.protocol == "transactions" else requests
    if not 0 < len(requests) <= 3:
        return nodes
    return tr("{nodes} (requests: {requests})", nodes=nodes, requests=tr(", ").join(requests))


def _several(count: int, role: str) -> str:
    """Each role is spelled out, so that the catalogues of translations find it."""
    return {
        "proposer": counted(count, "proposer"),
        "acceptor": counted(count, "acceptor"),
        "learner": counted(count, "learner"),
        "coordinator": counted(count, "coordinator"),
        "participant": counted(count, "participant"),
        "transaction": counted(count, "transaction"),
        "store": counted(count, "store"),
        **dict.fromkeys(("client", "caller"), counted(count, "client")),
        **dict.fromkeys(("server", "peer", "zookeeper"), counted(count, "server")),
    }.get(role, counted(count, "node"))


def search_in_words(cast: Cast, verdict: Verdict) -> str:
    """One finished search: who took part, what could go wrong, and how large it was."""
    faults, timers, *others = verdict.bounded_by.split("; ")
    counts = tr(", ").join(map(translated, f"{faults}, {timers}".split(", ")))
    return tr(
        "Every schedule of {cast}: {count} states. Bound: {bound}.",
        cast=cast_in_words(cast),
        count=f"{verdict.progress.distinct:,}",
        bound=tr("; ").join([counts, *map(translated, others)]),
    )
