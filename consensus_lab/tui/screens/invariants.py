"""The invariants of the cast: what each claims, and whether it holds in this world, with the witness if not."""

from __future__ import annotations

from typing import Any

from rich.table import Table
from rich.text import Text
from textual.containers import VerticalScroll
from textual.widgets import Static

from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import World
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.screens.dialog import Dialog


class InvariantsDialog(Dialog[None]):
    """One line each."""

    def __init__(self, world: World, colours: Colours) -> None:
        super().__init__(tr("invariants, here and now"))
        self.table = claims_table(world, colours)

    def content(self) -> list[Any]:
        return [VerticalScroll(Static(self.table))]


def claims_table(world: World, colours: Colours) -> Table:
    """Sign, name, sentence; below a violated one its witness."""
    violated = {violation.invariant.name: violation.witness for violation in world.violations()}
    table = Table.grid(padding=(0, 1))
    for claim in world.cast.invariants:
        witness = violated.get(claim.name)
        colour = colours["holds" if witness is None else "violated"]
        table.add_row(
            Text("✓" if witness is None else "✗", colour), Text(claim.name, "bold"), Text(translated(claim.sentence))
        )
        if witness is not None:
            table.add_row("", "", Text(tr("violated: {witness}", witness=translated(witness)), colour))
    return table
