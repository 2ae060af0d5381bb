"""Which nodes and which kinds of events the diagram shows."""

from __future__ import annotations

from typing import Any

from rich.text import Text
from textual.binding import Binding
from textual.widgets import SelectionList
from textual.widgets.selection_list import Selection

from consensus_lab.language.sentences import tr
from consensus_lab.tui.describe import kinds
from consensus_lab.tui.screens.dialog import Dialog
from consensus_lab.tui.view_model import Hidden, ViewModel

VERBS = {"fire": "timers", "sync": "disks", "submit": "requests"}


class HideDialog(Dialog[Hidden]):
    """Answers with what to hide; at least one node stays."""

    BINDINGS = [Binding("escape,slash", "done", "done")]

    def __init__(self, model: ViewModel) -> None:
        super().__init__(tr("show in the diagram"), tr("space shows or hides · esc closes"))
        self.model = model

    def content(self) -> list[Any]:
        hidden = self.model.hidden
        nodes = [
            Selection(tr("node {node}", node=node), ("node", node), node not in hidden.nodes)
            for node in self.model.nodes
        ]
        words = {
            **{verb: tr(word) for verb, word in VERBS.items()},
            **{name: tr("message {name}", name=name) for name in kinds(self.model.session.steps)},
        }
        events = [Selection(Text(word), ("kind", kind), kind not in hidden.kinds) for kind, word in words.items()]
        return [SelectionList(*nodes, *events)]

    def action_done(self) -> None:
        listed = self.query_one(SelectionList)
        every = [listed.get_option_at_index(index).value for index in range(listed.option_count)]
        gone = [value for value in every if value not in listed.selected]
        nodes = frozenset(name for what, name in gone if what == "node")
        if nodes >= set(self.model.nodes):
            nodes = nodes - {self.model.node}
        self.dismiss(Hidden(nodes, frozenset(name for what, name in gone if what == "kind")))
