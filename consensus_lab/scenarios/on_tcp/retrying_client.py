"""The client of a cluster. It repeats a request if its server cannot say whether the request was done.

The client does not ask again at once: the request might be done twice, because ZAB keeps no table of its clients'
requests. It waits, and then repeats only those requests that no node has reported as done. `Cast.asks_again` says which
answers leave it in doubt.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterable
from typing import Any, NamedTuple

from consensus_lab.kernel import CLIENT, Address, Cast, Decision
from consensus_lab.kernel.notation import render
from consensus_lab.net.events import Answered, Event

PATIENCE = 3.0  # seconds to wait before a request is repeated: a request on its way takes far less


class Uncertain(NamedTuple):
    """A request that may or may not have been done, with the answer that left this open."""

    to: Address
    request: Any
    answer: Any
    since: float


class RetryingClient:
    """One client of all servers. It remembers its requests, and which of them it must repeat."""

    def __init__(
        self,
        cast: Cast,
        submit: Callable[[Address, Any], None],
        report: Callable[[str], None],
        now: Callable[[], float] = time.monotonic,
    ) -> None:
        self._cast = cast
        self._submit = submit
        self._report = report
        self._now = now
        self._asked: list[tuple[Address, Any]] = []
        self._doubts: list[Uncertain] = []

    def ask(self, requests: Iterable[tuple[Address, Any]]) -> None:
        """Submit these requests. Raises NetError if a node cannot be reached."""
        for to, request in requests:
            self._asked.append((to, request))
            self._submit(to, request)

    def hear(self, event: Event) -> None:
        """Take note of an answer that leaves open whether its request was done."""
        if isinstance(event, Answered):
            self._doubts += [
                Uncertain(to, request, event.message, self._now())
                for to, request in self._asked
                if to == event.node and self._cast.asks_again(request, event.message, ())
            ]

    def is_in_doubt(self) -> bool:
        """Whether a request has been uncertain for so long that it must be repeated."""
        return any(doubt.since + PATIENCE <= self._now() for doubt in self._doubts)

    def ask_again(self, decisions: Collection[Decision]) -> None:
        """Repeat the uncertain requests that no decision shows as done. Raises NetError if a node cannot be reached."""
        ripe = [doubt for doubt in self._doubts if doubt.since + PATIENCE <= self._now()]
        self._doubts = [doubt for doubt in self._doubts if doubt not in ripe]
        decided = [decision.value for decision in decisions]
        for doubt in ripe:
            if self._cast.asks_again(doubt.request, doubt.answer, decided):
                self._report(f"{CLIENT:<12} {self._why(doubt)}")
                self._submit(doubt.to, doubt.request)

    def _why(self, doubt: Uncertain) -> str:
        asked, answered = render(doubt.request), render(doubt.answer)
        return f"repeats {asked} to {doubt.to}: the answer was {answered}, and no node has reported it as done"
