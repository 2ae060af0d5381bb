"""What protocol.toml refers to, and a wrong variant for each invariant and goal."""

from random import Random

from consensus_lab.kernel import Context, Cost, upon
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem, Run, ticked
from consensus_lab.scenarios.contrast import Player

from . import cast
from .messages import Acknowledge, Replicate, Stored, Write
from .roles import Backup

PLAYER = Player(
    "primary-backup",
    cast(replicas=2),
    request=Write("red"),
    is_decision=lambda value: isinstance(value, Stored),
    formula=Cost(messages=6, delays=3, round_trips=1, forced=3),
    source="three messages for each backup, and a forced write on each node",
    leader="primary",
)


def who_has_a_copy(dice: Random) -> Problem:
    """Which backups still have the value?"""
    run = Run("primary-backup", "replicas=4")
    run.do("submit primary Write(red)")
    arrivals = dice.sample(run.arrivals(), 3)
    for arrival in arrivals:
        is_written = dice.random() < 0.6
        run.do(arrival, sync=is_written)
        run.note(tr("{node} gets the value.", node=arrival.to))
        if is_written:
            run.note(tr("The disk of {node} finishes its write.", node=arrival.to))
        run.do(f"crash {arrival.to}", f"recover {arrival.to}")
        run.note(tr("{node} crashes and restarts.", node=arrival.to))
    has_it = {node: run[node].value is not None for node in ("b1", "b2", "b3", "b4")}
    given, question = tr("The primary sends a value to four backups."), tr("Which backups have the value now?")
    lost = ", ".join(arrival.to for arrival in arrivals if not has_it[arrival.to])
    reason = tr("A crash erases all that is not on disk, so these lose the value: {nodes}.", nodes=lost or "—")
    mistakes = {tr("A backup keeps what it has received."): [arrival.to for arrival in arrivals]}
    return Problem(run, given, run.table, question, reason, *ticked(has_it), mistakes=mistakes)


class Forgetful(Backup):
    """It acknowledges a value that is only in its memory."""

    @upon(Replicate)
    def copy(self, replicate: Replicate, ctx: Context) -> None:
        ctx.reply(Acknowledge())


class Silent(Backup):
    """It never acknowledges."""

    @upon(Replicate)
    def copy(self, replicate: Replicate, ctx: Context) -> None:
        pass


REFUTERS = {"DURABLE": {"backup": Forgetful}, "FINISHED": {"backup": Silent}}
"""For each invariant and goal, the parameters of a cast that breaks it. A check that cannot fail proves nothing."""
