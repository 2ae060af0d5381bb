"""The queue: every step that is possible now, to be taken in any order, and what is not possible, with the reason."""

from itertools import groupby

from rich.text import Text

from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.step_view.next_steps import NextStep
from consensus_lab.tui.step_view.view_model import ViewModel
from consensus_lab.tui.step_view.widgets.pane import Line, Pane, fitting

GROUP_COLOURS = {"timers": "timer", "disks": "disk", "client": "client", "repairs": "repair", "next": "fault"}
"""The name of the color for each group of steps. "next" is the group of a story's own next step.

A message in flight has the color of its class instead.
"""


class Queue(Pane):
    """Lists the steps that are possible now. ▸ marks the one that Enter takes, and → the run's own next step."""

    leaves_margin = True

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        # A `Line` is a text with the value that a click on it selects, which is None for a heading.
        lines: list[Line] = []
        for group, steps in groupby(model.next_steps, lambda next_step: next_step.group):
            lines.append((Text(f" {tr(group)}", colours["dim"]), None))
            for next_step in steps:
                lines.append((_step_line(model, next_step, colours, width), next_step))
        if not lines:
            lines.append((Text(f" {tr('nothing: the world is quiet')}", colours["dim"]), None))
        return lines

    def adjust(self, model: ViewModel) -> None:
        """Scroll to the chosen step. For the first step, scroll to the heading above it."""
        # `meanings` has the value that a click selects, for each line.
        if model.chosen in self.meanings:
            line = self.meanings.index(model.chosen)
            self.reveal(0 if line == 1 else line)


def _step_line(model: ViewModel, next_step: NextStep, colours: Colours, width: int) -> Text:
    """A step's marks and text, with its detail at the right edge."""
    is_chosen = next_step == model.chosen
    chosen_mark = "▸" if is_chosen else " "
    suggested_mark = "→" if next_step.choice == model.session.suggestion else " "
    detail = _detail(next_step)
    room = width - 4  # The two marks, the space after them, and the margin take four cells.
    if detail:
        room -= columns(detail) + 1
    label = f"{chosen_mark}{suggested_mark} {fitting(next_step.text, room)}"
    line = Text.assemble((label, colours[_color(model, next_step)]))
    if detail:
        gap = max(width - 1 - line.cell_len - columns(detail), 1)
        line.append(" " * gap)
        line.append(detail, colours["dim"])
    if is_chosen:
        line.append(" " * (width - line.cell_len))  # The highlight spans the whole pane.
        line.stylize(colours.cursor)
    return line


def _detail(next_step: NextStep) -> str:
    return tr("not now") if next_step.refusal else next_step.detail


def _color(model: ViewModel, next_step: NextStep) -> str:
    if next_step.refusal:
        return "dim"
    if isinstance(next_step.choice, OfEnvelope):
        return model.labels.colour(type(next_step.choice.message).__name__)
    return GROUP_COLOURS.get(next_step.group, "text")


class Hint(Pane, can_focus=False):
    """Shows only the chosen step, in one line, when the window has no room for the queue."""

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        chosen = model.chosen
        # The result has one pair: the line's text, and the step that a click on it selects.
        if chosen is None:
            return [(Text(f" {tr('nothing may happen by itself')}", colours["dim"]), None)]
        steps = model.next_steps
        position = tr("{place} of {count}", place=steps.index(chosen) + 1, count=len(steps))
        line = Text.assemble((f" ↑↓ {position}  ", colours["dim"]))
        is_suggested = chosen.choice == model.session.suggestion
        line.append("▸→ " if is_suggested else "▸  ", colours["strong"])
        description = f"{tr(chosen.group)}: {chosen.text}  {_detail(chosen)}".rstrip()
        line.append(fitting(description, width - line.cell_len - 1), colours[_color(model, chosen)])
        return [(line, chosen)]
