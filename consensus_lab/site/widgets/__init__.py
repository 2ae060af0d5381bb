"""Figures with sliders and switches. Each module here has a function ``widget()``; ``<!-- widget: NAME -->`` shows it.

Every position of the controls is computed when the site is built, by running the real code. So the figure answers at
once, needs no Python in the browser, and cannot show what the code does not do.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from consensus_lab.board.slide import Scene
from consensus_lab.presentation.picture import Board


class Control(NamedTuple):
    """One thing that the reader moves. `values` has the words for each value, in order; the first is the start.

    `name` is the parameter of `Widget.show`. A slider suits values with an order, and buttons suit a few without.
    """

    name: str
    label: str
    values: Mapping[Any, str]
    slider: bool = False
    start: Any = None  # another value than the first to begin with


class Shown(NamedTuple):
    """The picture of one position, and what it means. A `Scene` adds nodes that are down, cut links and arrows."""

    picture: Board | Scene
    sentence: str


class Widget(NamedTuple):
    """`show` gets one value of each control by its name."""

    title: str
    controls: tuple[Control, ...]
    show: Callable[..., Shown]
    telling: tuple[int, ...] = ()  # if the start shows nothing of the point: the places to which scrolling on moves it
