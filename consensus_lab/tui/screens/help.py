"""The dialog that lists the keys of a view."""

from collections.abc import Sequence

from rich.table import Table
from rich.text import Text

from consensus_lab.language.sentences import tr
from consensus_lab.tui.keys import Groups
from consensus_lab.tui.screens.dialog import TextDialog


def help_dialog(groups: Groups, signs: Sequence[tuple[str | Text, str]] = ()) -> TextDialog:
    """List the keys of a view by their purpose, and then its `signs`, which are the marks in its pictures."""
    table = Table.grid(padding=(0, 2))
    table.add_column(no_wrap=True, justify="right")
    table.add_column(overflow="fold")  # For rich, a Chinese sentence is one long word, which it would cut short.
    for title, keys in groups.items():
        table.add_row("", Text(tr(title), "bold italic"))
        for key in keys:
            table.add_row(Text(key.shown, "bold"), tr(key.does))
    if signs:
        table.add_row("", Text(tr("What the marks mean"), "bold italic"))
    for sign, meaning in signs:
        table.add_row(Text.assemble(sign, style="bold"), tr(meaning))
    hint = tr("↑↓ scrolls · end: the marks · esc closes" if signs else "↑↓ scrolls · esc closes")
    return TextDialog(tr("help"), table, hint=hint)
