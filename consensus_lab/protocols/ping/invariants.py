"""The invariants of ping, and its goal.

No invariant is about the result `Unknown`, because after it the seat may or may not be
booked.
"""

from collections.abc import Iterable

from consensus_lab.kernel import View, ever_written, invariant
from consensus_lab.protocols.ping.caller import Caller
from consensus_lab.protocols.ping.messages import Booked, Failure, Success

SERVER = "server"


def _booked_seats(records: Iterable[object]) -> list[str]:
    """Return the seat of each booking among these records, with any repetitions."""
    return [record.seat for record in records if isinstance(record, Booked)]


@invariant(
    "SUCCESS",
    "if the caller reports success, the seat is booked",
    failure="False success",
)
def success(view: View) -> str | None:
    """The booking must last, so one on a lost disk does not count here."""
    booked = _booked_seats(view.journal(SERVER))
    for node, result in view.decisions:
        if isinstance(result, Success) and result.seat not in booked:
            return f"{node} reports success, but {result.seat} is not booked on disk"
    return None


@invariant(
    "FAILURE",
    "if the caller reports failure, the seat is not booked",
    failure="False failure",
)
def failure(view: View) -> str | None:
    booked = _booked_seats(ever_written(view, SERVER))
    for node, result in view.decisions:
        if isinstance(result, Failure) and result.seat in booked:
            return f"{node} reports failure, but {result.seat} is booked"
    return None


@invariant("ONCE", "no seat is booked twice", failure="Double booking")
def once(view: View) -> str | None:
    booked = _booked_seats(ever_written(view, SERVER))
    double_booked = {seat for seat in booked if booked.count(seat) > 1}
    if not double_booked:
        return None
    seat = min(double_booked)
    count = booked.count(seat)
    return f"{seat} is booked {count} times"


INVARIANTS = (success, failure, once)


@invariant("ANSWERED", "once all failures are repaired, the caller reports a result")
def answered(view: View) -> str | None:
    """This must hold at the end of a run, and not in every state.

    A caller that has crashed has forgotten its client, so it does not count as waiting.
    """
    for address, process in view.processes.items():
        if isinstance(process, Caller) and process.waiting_for:
            return f"{address} is still waiting for {process.waiting_for}"
    return None


EVENTUALLY = (answered,)
