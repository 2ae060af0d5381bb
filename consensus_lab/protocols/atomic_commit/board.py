"""The board of any protocol for atomic commit.

It shows whether each server is willing to commit, what its disk holds, and what it has
decided.
"""

from collections.abc import Iterator, Sequence

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival, Fact, Wording
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Board, Brace, Chip, Column, Grid
from consensus_lab.protocols.atomic_commit.invariants import unwilling_in
from consensus_lab.protocols.atomic_commit.messages import Abort, Begin, Commit

WILLING, DISK, OUTCOME = range(3)  # the keys of the columns
MOST_RECORDS = 2
"""The board shows at most this many records of each disk."""


def board(view: View) -> Board:
    """Draw a row for each server. Of several decisions, a row shows the last one."""
    servers = view.cast.addresses
    last_decision = dict(view.decisions)
    cells: dict[tuple[str, int], Chip] = {}
    for server in servers:
        if server in unwilling_in(view):
            cells[server, WILLING] = Chip(tr("no"), "red", "hollow")
        else:
            cells[server, WILLING] = Chip(tr("yes"), "green", "hollow")
        journal = view.journal(server)
        if journal:
            cells[server, DISK] = _disk_chip(journal)
        if server in last_decision:
            cells[server, OUTCOME] = _outcome_chip(last_decision[server])

    columns = {
        WILLING: Column(Chip(tr("willing"), "grey")),
        DISK: Column(Chip(tr("its disk holds"), "grey")),
        OUTCOME: Column(Chip(tr("outcome"), "grey")),
    }
    transaction = Brace(WILLING, OUTCOME, tr("all must commit, or none"))
    badges = dict.fromkeys(servers, Chip(tr("server")))
    return Board(badges, Grid(servers, columns, cells, transaction))


def _disk_chip(journal: Sequence[object]) -> Chip:
    """Show the last records of a journal by the names of their classes."""
    names = [type(record).__name__ for record in journal]
    if len(names) > MOST_RECORDS:
        names = ["…", *names[-MOST_RECORDS:]]
    return Chip(" ".join(names), "grey")


def _outcome_chip(decision: object) -> Chip:
    if type(decision) is Commit:
        return Chip(tr("commit"), "green", "solid")
    return Chip(tr("abort"), "red", "solid")


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Describe only the client's request. Other messages get the default sentences."""
    if isinstance(step.message, Begin):
        yield step.fact("A client asks {who} to commit the transaction.")


WORDING = Wording(_describe_step, tells_fields=True)

# What travels along the line of each message, and what its sender says with it. A
# protocol may send a decision as an order or as news, so its words fit both.
shown(
    Begin,
    token=lambda _: Chip(tr("go")),
    speech=lambda _: tr("Commit the transaction everywhere, or nowhere."),
)
shown(Commit, token=_outcome_chip, speech=lambda _: tr("The transaction commits."))
shown(Abort, token=_outcome_chip, speech=lambda _: tr("The transaction aborts."))
