"""The invariants of atomic commit.

They must work for any user's server. So they read only the decisions and whether a disk
is empty, and never a field of a process or the contents of a record.
"""

from consensus_lab.kernel import Address, View, ever_written, invariant
from consensus_lab.kernel.notation import render
from consensus_lab.protocols.atomic_commit.messages import Abort, Commit


def unwilling_in(view: View) -> tuple[Address, ...]:
    """Return the servers that cannot commit their part.

    They come from the cast's parameters, because a server may name its fields freely.
    """
    return tuple(view.cast.parameters.get("unwilling", ()))


def _first_to_decide(view: View, verdict: type[Commit | Abort]) -> Address | None:
    """Return a server that has announced this verdict, or None if no server has."""
    for node, decision in view.decisions:
        if type(decision) is verdict:
            return node
    return None


@invariant("ATOMIC", "all servers reach the same decision, and none changes its mind")
def atomicity(view: View) -> str | None:
    for node, decision in view.decisions:
        if type(decision) not in (Commit, Abort):
            return (
                f"{node} announced {render(decision)}, "
                "which is neither Commit() nor Abort()"
            )
    committer = _first_to_decide(view, Commit)
    aborter = _first_to_decide(view, Abort)
    if committer is None or aborter is None:
        return None
    if committer == aborter:
        return f"Reversed decision: {committer} has announced both Commit and Abort"
    return f"Split decision: {committer} has committed, and {aborter} has aborted"


@invariant(
    "UNANIMOUS", "a server commits only if all are willing", failure="Unsafe commit"
)
def unanimity(view: View) -> str | None:
    committer = _first_to_decide(view, Commit)
    unwilling = unwilling_in(view)
    if committer is None or not unwilling:
        return None
    return f"{committer} has committed, although {unwilling[0]} is not willing"


@invariant(
    "PREPARED",
    "a server commits only when every server has a record on its disk",
    failure="Unsafe commit",
)
def preparation(view: View) -> str | None:
    """The record stands for the server's part of the work.

    Once any server has committed, that work must survive a crash.
    """
    committer = _first_to_decide(view, Commit)
    if committer is None:
        return None
    for server in view.cast.addresses:
        if not ever_written(view, server):
            return f"{committer} has committed, but the disk of {server} is still empty"
    return None


@invariant(
    "USEFUL",
    "if all are willing and nothing fails, no server aborts",
    failure="Needless abort",
)
def usefulness(view: View) -> str | None:
    """This holds only in runs in which no message is late.

    A server cannot tell a late message from a lost one, so it may abort after either.
    """
    aborter = _first_to_decide(view, Abort)
    if aborter is None or unwilling_in(view) or not view.undisturbed:
        return None
    return (
        f"{aborter} has aborted, although all servers were willing and nothing failed"
    )


INVARIANTS = (atomicity, unanimity, preparation)
