"""The messages that the sequence diagram of 0.11.0 drew in flight. They came first in its menu of `x`."""

from __future__ import annotations

from collections.abc import Sequence

from consensus_lab.board.stills import folding
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.board.stills.growing import MOST_ADDED_ROWS, GrowingStill, _route_of


class StillWithOlderMessages(GrowingStill):
    """Also has the messages in flight from earlier rounds, as long as they are few. It is never drawn."""

    @classmethod
    def like(cls, still: GrowingStill) -> StillWithOlderMessages:
        return cls(still.deck, still._planned, follows_script=still._follows_script, details=still.details)

    def in_flight(self, at: int) -> list[StillEvent]:
        self.events.catch_up()
        flying = [self._worded(event, at) for event in self.events.in_flight(at)]
        drawn = self._on_the_board(flying, at)
        passing = self._passing(flying, at)
        routes = {_route_of(event) for event in drawn}
        others = {_route_of(event): event for event in flying if not event.routine and event not in passing}
        candidates = [event for route, event in others.items() if route not in routes]
        if self.deck.slide(at).question:
            candidates = [event for event in candidates if event.to not in self.deck.world(at).processes]

        lingering = self.deck.scene(at).board.lingering
        of_this_round = [*drawn, *self._on_the_board(self._all_events(at), at)]
        in_waves = _rest_of_waves(of_this_round, candidates) if self.deck.rounds[at].on_branch else []
        awaited = [event for event in candidates if event in in_waves or type(event.value).__name__ not in lingering]
        latest = [event for event in awaited if event in in_waves or self.events.round_of[event.step] == at]
        # It added the largest of these three sets that was small enough.
        few_enough = [each for each in (awaited, latest, in_waves) if folding.rows_for(each) <= MOST_ADDED_ROWS]
        added = few_enough[0] if few_enough else []
        return [event for event in flying if event in drawn or event in added]


def _rest_of_waves(drawn: Sequence[StillEvent], flying: Sequence[StillEvent]) -> list[StillEvent]:
    """The messages that complete a broadcast or a wave of answers."""
    hubs = {(end, event.text) for event in drawn for end in (event.lane, event.to)}
    return [event for event in flying if (event.lane, event.text) in hubs or (event.to, event.text) in hubs]
