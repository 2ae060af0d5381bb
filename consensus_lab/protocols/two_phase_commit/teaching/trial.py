"""Finds out what a rule would do, so that no board has to guess it from a class."""

from contextlib import redirect_stdout
from io import StringIO

from consensus_lab.kernel import Address, Context, Process
from consensus_lab.kernel.context import Effect, TimeLimit
from consensus_lab.user_code.time_limit import PATIENCE, time_limit


def effects_of(
    process: Process, message: object, *, me: Address, sender: Address
) -> tuple[Effect, ...]:
    """Hand a message to a copy of a process. A rule that fails has no effects."""
    ctx = Context(me, sender)
    try:
        # A learner's rule may print, or loop forever. The board must still be drawn.
        with time_limit(PATIENCE / 5), redirect_stdout(StringIO()):
            process.clone().receive(message, ctx)
    except Exception, SystemExit, TimeLimit:
        return ()
    return ctx.effects
