"""Figures with sliders and switches. A widget is a function with `@widget`, and ``<!-- widget: NAME -->`` shows it.

The function asks a `Panel` for the value of each control, and draws that one position. Every position is computed when
the site is built, by running the real code. So the figure answers at once, needs no Python in the browser, and cannot
show what the code does not do.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from consensus_lab.board.slide import Scene
from consensus_lab.presentation.picture import Board


class Control(NamedTuple):
    """A slider or a group of buttons."""

    name: str
    label: str
    values: Mapping[Any, str]  # the words for each value, in the order in which they are shown
    start: int  # the index of the value that is selected at first
    slider: bool


class Panel:
    """Gives a widget's function the current value of each control, and records which controls it asks for.

    A position is one setting of all controls. The function must ask for the same controls in every position.
    """

    def __init__(self, chosen: Mapping[str, Any]) -> None:
        """`chosen` has the value of each control by its name. If it is empty, all controls are at their start."""
        self.chosen = chosen
        self.controls: list[Control] = []

    def buttons[Value](self, name: str, label: str, values: Iterable[Value], start: Value | None = None) -> Value:
        """Declare buttons for a few values, and return the chosen one. At first that is `start`, or the first value.

        `values` may be a mapping from each value to its words. Otherwise the values are shown as they are.
        """
        words = values if isinstance(values, Mapping) else {value: str(value) for value in values}
        start_index = 0 if start is None else list(words).index(start)
        self.controls.append(Control(name, label, words, start_index, slider=False))
        # While the first position is drawn, nothing has been chosen yet.
        chosen: Value = self.chosen[name] if self.chosen else list(words)[start_index]
        return chosen

    def slider[Value](self, name: str, label: str, values: Iterable[Value], start: Value | None = None) -> Value:
        """Declare a slider for values that have an order, and return the chosen one. See `buttons`."""
        chosen = self.buttons(name, label, values, start)
        self.controls[-1] = self.controls[-1]._replace(slider=True)
        return chosen


class Shown(NamedTuple):
    """The picture of one position, and what it means. A `Scene` adds nodes that are down, cut links and arrows."""

    picture: Board | Scene
    sentence: str


class Widget(NamedTuple):
    """A figure with controls. Its `title` is in English, and `draw` writes its texts in the current language."""

    title: str
    draw: Callable[[Panel], Shown]
    telling: tuple[int, ...]  # the most instructive position, as an index for each control; may be empty

    def controls(self) -> list[Control]:
        """Return the widget's controls. It declares them while it draws, so this draws its first position."""
        panel = Panel({})
        self.draw(panel)
        return panel.controls

    def show(self, **chosen: Any) -> Shown:
        """Draw the position in which the controls, by their names, have these values."""
        return self.draw(Panel(chosen))


def widget(title: str, telling: tuple[int, ...] = ()) -> Callable[[Callable[[Panel], Shown]], Widget]:
    """Turn the decorated function into a widget, which is a figure with sliders or buttons.

    If the controls' first values do not show what the figure is meant to teach, give `telling`. It has the index of a
    more instructive value for each control. The controls move to these values when the reader scrolls on.
    """
    return lambda draw: Widget(title, draw, telling)
