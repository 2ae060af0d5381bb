"""The outside of any protocol for single-decree consensus, which chooses one value.

`Propose` goes in, and every server announces the chosen value. Read `messages` first:
it is all that such a protocol must know. `cast` puts the protocol into the simulator,
and `invariants` has what must hold. The library's own Paxos has invariants that also
read its votes.
"""

from . import messages
from .cast import cast, plays
from .invariants import INVARIANTS
from .messages import Propose

__all__ = ["INVARIANTS", "Propose", "cast", "messages", "plays"]
