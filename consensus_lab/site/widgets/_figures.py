"""Puts a widget (see `widgets`) on a page: its controls, its first picture, and a script with all other pictures."""

from __future__ import annotations

import importlib
import pkgutil
from functools import cache
from html import escape
from itertools import product
from math import prod

from consensus_lab.board.slide import Card, Frame, Scene, Slide
from consensus_lab.board.style import well_formed
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.language.sentences import language
from consensus_lab.presentation.picture import Board
from consensus_lab.site import widgets
from consensus_lab.site.figures import FOLDER, poster_picture, rounds_script, with_stop
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.widgets import Control, Widget

MOST = 100
"""Positions of one widget. Each is a run and two pictures in every language."""


@cache
def _modules() -> dict[str, str]:
    """The module of each widget, also in folders. A module that only helps others begins with an underscore."""
    found = (each.name for each in pkgutil.walk_packages(widgets.__path__, f"{widgets.__name__}.") if not each.ispkg)
    return {module.rpartition(".")[2].replace("_", "-"): module for module in found if "._" not in module}


def widget_names() -> list[str]:
    """The names that the marker takes."""
    return sorted(_modules())


@cache
def _made(name: str, _language: str) -> tuple[Widget, list[Slide]]:
    """A widget, and a slide for each position. The last control changes fastest, as the digits of a number do."""
    if name not in widget_names():
        raise BuildFailed(f"a widget is one of {', '.join(widget_names())}; not {name!r}")
    widget: Widget = importlib.import_module(_modules()[name]).widget()
    if (count := prod(len(control.values) for control in widget.controls)) > MOST:
        raise BuildFailed(f"the widget {name} has {count} positions; {MOST} are allowed")
    names = [control.name for control in widget.controls]
    positions = product(*(control.values for control in widget.controls))
    shown = [widget.show(**dict(zip(names, values, strict=True))) for values in positions]
    frame = Frame(tuple(_scene(each.picture) for each in shown))  # one layout for all, so that nothing jumps
    pairs = zip(frame.scenes, shown, strict=True)
    return widget, [Slide(widget.title, scene, frame, each.sentence, "", 0, 0, ()) for scene, each in pairs]


def widget_of(name: str) -> Widget:
    """A widget by its name, in the present language."""
    return _made(name, language())[0]


def slides_of(name: str) -> list[Slide]:
    """All positions of a widget, in the present language."""
    return _made(name, language())[1]


def _scene(picture: Board | Scene) -> Scene:
    if isinstance(picture, Scene):
        return picture
    return Scene(well_formed(picture), tuple(Card(node, "", badge) for node, badge in picture.badges.items()))


def _start(control: Control) -> int:
    return 0 if control.start is None else list(control.values).index(control.start)


def slide_at(name: str, places: tuple[int, ...] = ()) -> Slide:
    """The position with each control at its place, by default the one in which the widget opens."""
    widget, slides = _made(name, language())
    place = 0
    for control, own in zip(widget.controls, places or map(_start, widget.controls), strict=True):
        place = place * len(control.values) + own
    return slides[place]


def widget_figure(name: str) -> str:
    """The figure. Without JavaScript, and on paper, it shows the first position. Links rely on its id."""
    widget, first, file = widget_of(name), slide_at(name), f"{FOLDER}/widget.{name}"
    controls = "".join(_control(f"dial-{name}-{each.name}", each) for each in widget.controls)
    return "\n".join(
        (
            f'<figure class="widget" id="dial-{name}" data-telling="{list(widget.telling)}">',
            f"<figcaption><strong>{with_stop(escape(widget.title))}</strong></figcaption>",
            f'<board-widget data-name="widget {name}" data-file="{file}.js" data-search-exclude>',
            f'<form class="widget-controls" autocomplete="off">{controls}</form>',
            f'<div class="widget-board">{poster_picture(first, file, first.sentence)}</div>',
            f'<div class="widget-sentences" aria-live="polite"><p>{escape(first.sentence)}</p></div>',
            "</board-widget></figure>",
        )
    )


def _control(key: str, control: Control) -> str:
    words, start, label = [escape(each) for each in control.values.values()], _start(control), escape(control.label)
    if control.slider:
        stops = "".join(f'<option value="{place}" data-words="{each}"></option>' for place, each in enumerate(words))
        return (
            f'<div class="widget-control"><label for="{key}">{label}</label>'
            f'<input type="range" id="{key}" list="{key}-stops" max="{len(words) - 1}" value="{start}" disabled>'
            f'<datalist id="{key}-stops">{stops}</datalist><output for="{key}">{words[start]}</output></div>'
        )
    buttons = "".join(
        f'<label><input type="radio" name="{key}" value="{place}" disabled{" checked" * (place == start)}>'
        f"<span>{each}</span></label>"
        for place, each in enumerate(words)
    )
    return (
        f'<div class="widget-control" role="radiogroup" aria-labelledby="{key}"><span id="{key}">{label}</span>'
        f'<span class="widget-buttons">{buttons}</span></div>'
    )


def widget_files(name: str) -> dict[str, str]:
    """The files that the figure needs beside the page, by their paths."""
    file, first = f"{FOLDER}/widget.{name}", slide_at(name)
    positions = [
        {"sentence": slide.sentence, "wide": svg(slide, WIDE), "narrow": svg(slide, NARROW)}
        for slide in slides_of(name)
    ]
    return {
        f"{file}.js": rounds_script(f"widget {name}", {"rounds": positions}),
        f"{file}.svg": svg(first, WIDE, standalone=True),
        f"{file}.narrow.svg": svg(first, NARROW, standalone=True),
    }
