"""The board: one column, with the copy on each disk."""

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, tone_of


def board(view: View) -> Board:
    """A copy is hollow until the value is decided."""
    cells = {
        (node, 1): Chip(record.value, tone_of(record.value), "solid" if view.decisions else "hollow")
        for node in view.cast.addresses
        for record in view.journal(node)
    }
    return Board({}, Grid(view.cast.addresses, {1: Column(Chip(tr("on disk")))}, cells))
