"""The cost of a protocol, in the units of the textbooks.

`scenarios.costs` measures it in a run, and a protocol's own `cast.py` gives it as a formula.
"""

from typing import NamedTuple

from consensus_lab.language.sentences import counted, tr


class Cost(NamedTuple):
    """The cost of one decision, counted until no message is left to send."""

    messages: int  # sent between nodes
    forced: int  # log writes that a message or a decision waited for
    delays: int  # message delays until the last node has decided
    round_trips: int  # completed exchanges along the longest chain of messages

    def __str__(self) -> str:
        return tr(
            "{messages}, {writes}, {delays} to the last decision, {trips}",
            messages=counted(self.messages, "message"),
            writes=counted(self.forced, "forced write"),
            delays=counted(self.delays, "message delay"),
            trips=counted(self.round_trips, "round trip"),
        )
