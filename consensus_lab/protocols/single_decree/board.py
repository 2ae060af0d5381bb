"""The board of any protocol for single-decree consensus.

It shows what each server's disk holds, and what the server has decided.
"""

from collections.abc import Iterator

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival, Fact, Wording
from consensus_lab.presentation.labels import label_of, readable, shown
from consensus_lab.presentation.picture import Board, Brace, Chip, Column, Grid, tone_of
from consensus_lab.protocols.single_decree.messages import Propose

DISK, DECISION = range(2)  # the keys of the columns


def board(view: View) -> Board:
    """Draw a row for each server. Of several decisions, a row shows the last one."""
    servers = view.cast.addresses
    last_decision = dict(view.decisions)
    cells: dict[tuple[str, int], Chip] = {}
    for server in servers:
        journal = view.journal(server)
        if journal:
            cells[server, DISK] = Chip(label_of(journal[-1]), "grey")
        if server in last_decision:
            value = last_decision[server]
            cells[server, DECISION] = Chip(readable(value), tone_of(value), "solid")

    columns = {
        DISK: Column(Chip(tr("last record on its disk"), "grey")),
        DECISION: Column(Chip(tr("decision"), "grey")),
    }
    agreement = Brace(DISK, DECISION, tr("all must decide the same value"))
    badges = dict.fromkeys(servers, Chip(tr("server")))
    return Board(badges, Grid(servers, columns, cells, agreement))


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Describe only the client's request. Other messages get the default sentences."""
    if isinstance(step.message, Propose):
        yield step.fact("A client proposes {value} to {who}.", value=step.message.value)


WORDING = Wording(_describe_step, tells_fields=True)

shown(
    Propose,
    token=lambda proposal: Chip(proposal.value, tone_of(proposal.value)),
    speech=lambda proposal: tr("I propose {value}.", value=proposal.value),
)
