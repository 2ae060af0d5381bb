"""The queue: every step that is possible now, to be taken in any order, and what is not possible, with the reason."""

from __future__ import annotations

from rich.text import Text

from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.next_steps import NextStep
from consensus_lab.tui.view_model import ViewModel
from consensus_lab.tui.widgets.pane import Line, Pane, fitting, styled

GROUP_COLOURS = {"timers": "timer", "disks": "disk", "client": "client", "repairs": "repair", "next": "fault"}


class Queue(Pane):
    """▸ is the chosen step, which Enter takes; → is the one that comes next by itself."""

    leaves_margin = True

    def __init__(self, id: str = "queue") -> None:
        super().__init__(id, tr("what may happen"))

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        lines: list[Line] = []
        group = ""
        for next_step in model.next_steps:
            if next_step.group != group:
                group = next_step.group
                lines.append((Text(f" {tr(group)}", colours["dim"]), None))
            lines.append((_entry(model, next_step, colours, width), next_step))
        return lines or [(Text(f" {tr('nothing: the world is quiet')}", colours["dim"]), None)]

    def show(self, model: ViewModel, colours: Colours) -> None:
        super().show(model, colours)
        if model.chosen in self.meanings:
            line = self.meanings.index(model.chosen)
            self.reveal(0 if line == 1 else line)  # with the heading above the first


def _entry(model: ViewModel, next_step: NextStep, colours: Colours, width: int) -> Text:
    chosen = next_step == model.chosen
    marks = ("▸" if chosen else " ") + ("→" if next_step.choice == model.session.suggestion else " ")
    detail = tr("not now") if next_step.refusal else next_step.detail
    room = width - 4 - (columns(detail) + 1 if detail else 0)
    colour = "dim" if next_step.refusal else _colour(model, next_step)
    text = styled((f"{marks} {fitting(next_step.text, room)}", colours[colour]))
    if detail:
        text.append(" " * max(width - 1 - text.cell_len - columns(detail), 1)).append(detail, colours["dim"])
    if chosen:
        text.append(" " * (width - text.cell_len))
        text.stylize(colours.cursor)
    return text


def _colour(model: ViewModel, next_step: NextStep) -> str:
    if next_step.message is not None:
        return model.labels.colour(type(next_step.message.message).__name__)
    return GROUP_COLOURS.get(next_step.group, "text")


class Hint(Pane, can_focus=False):
    """The queue in one line, for a screen that has no room for it."""

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        chosen, count = model.chosen, len(model.next_steps)
        if chosen is None:
            return [(Text(f" {tr('nothing may happen by itself')}", colours["dim"]), None)]
        place = model.next_steps.index(chosen) + 1
        text = styled((f" ↑↓ {tr('{place} of {count}', place=place, count=count)}  ", colours["dim"]))
        text.append("▸", colours["strong"])
        text.append("→ " if chosen.choice == model.session.suggestion else "  ", colours["strong"])
        rest = f"{tr(chosen.group)}: {chosen.text}  {tr('not now') if chosen.refusal else chosen.detail}"
        colour = "dim" if chosen.refusal else _colour(model, chosen)
        text.append(fitting(rest.rstrip(), width - text.cell_len - 1), colours[colour])
        return [(text, chosen)]
