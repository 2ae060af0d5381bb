"""How the cast of a run comes from that of its figure. A link says this, so none of it is trusted."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import protocol, recast
from consensus_lab.scenarios.free.boards import anew, variants
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.site.browser.schedules import cast_named

OF_EXPERIMENTS = re.compile(r"(proposers|clients|late)=[0-9]|requests=none|unwilling=[\w+]{0,40}")
"""All that an experiment sets. Other parameters could name a class, or ask for a million nodes."""


class Origin(NamedTuple):
    trial: str = ""  # the cast in which a search has found a counterexample
    board: str = ""  # the board for that cast
    claims: Sequence[str] = ()  # what the search has judged, which may be more than the cast promises
    fresh: bool = False  # started anew, with these nodes and variants
    nodes: int | None = None
    variants: Sequence[str] = ()
    changes: Mapping[str, str] = {}  # by experiments since then

    def scenario(self, story: Performance) -> Scenario:
        """The story's scenario with the cast of this run. Raises BadInput."""
        made = story.scenario
        unknown = [each for each in self.variants if each not in variants(anew(made.cast).cast)]
        unknown += [each for each in map("=".join, self.changes.items()) if not OF_EXPERIMENTS.fullmatch(each)]
        if unknown:
            raise BadInput(tr("This board has no setting {setting}.", setting=unknown[0][:40]))
        if self.trial:
            made = Scenario(tr("A run with your rules"), cast_named(story, self.trial), made.script, board=self.board)
        elif self.fresh:
            made = anew(made.cast, self.nodes, [each.partition("=")[::2] for each in self.variants])
        cast = recast(made.cast, self.changes).claiming(*made.cast.invariants) if self.changes else made.cast
        if self.claims:
            known = {
                each.name: each for each in (*getattr(protocol(cast.protocol), "INVARIANTS", ()), *cast.invariants)
            }
            cast = cast.claiming(*(known[name] for name in self.claims if name in known))
        return replace(made, cast=cast)
