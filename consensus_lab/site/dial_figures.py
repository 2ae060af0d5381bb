"""Puts a dial (see `dials`) on a page: its controls, its first picture, and a script with all other pictures."""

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
from consensus_lab.site import dials
from consensus_lab.site.dials import Control, Dial
from consensus_lab.site.figures import FOLDER, poster_picture, rounds_script, with_stop
from consensus_lab.site.sources import BuildFailed

MOST = 100
"""Positions of one dial. Each is a run and two pictures in every language."""


@cache
def _modules() -> dict[str, str]:
    """The module of each dial, also in folders. A module that only helps others begins with an underscore."""
    found = (each.name for each in pkgutil.walk_packages(dials.__path__, f"{dials.__name__}.") if not each.ispkg)
    return {module.rpartition(".")[2].replace("_", "-"): module for module in found if "._" not in module}


def dial_names() -> list[str]:
    """The names that the marker takes."""
    return sorted(_modules())


@cache
def _made(name: str, _language: str) -> tuple[Dial, list[Slide]]:
    """A dial, and a slide for each position. The last control changes fastest, as the digits of a number do."""
    if name not in dial_names():
        raise BuildFailed(f"a dial is one of {', '.join(dial_names())}; not {name!r}")
    dial: Dial = importlib.import_module(_modules()[name]).dial()
    if (count := prod(len(control.values) for control in dial.controls)) > MOST:
        raise BuildFailed(f"the dial {name} has {count} positions; {MOST} are allowed")
    names = [control.name for control in dial.controls]
    positions = product(*(control.values for control in dial.controls))
    shown = [dial.show(**dict(zip(names, values, strict=True))) for values in positions]
    frame = Frame(tuple(_scene(each.picture) for each in shown))  # one layout for all, so that nothing jumps
    pairs = zip(frame.scenes, shown, strict=True)
    return dial, [Slide(dial.title, scene, frame, each.sentence, "", 0, 0, ()) for scene, each in pairs]


def dial_of(name: str) -> Dial:
    """A dial by its name, in the present language."""
    return _made(name, language())[0]


def slides_of(name: str) -> list[Slide]:
    """All positions of a dial, in the present language."""
    return _made(name, language())[1]


def _scene(picture: Board | Scene) -> Scene:
    if isinstance(picture, Scene):
        return picture
    return Scene(well_formed(picture), tuple(Card(node, "", badge) for node, badge in picture.badges.items()))


def _start(control: Control) -> int:
    return 0 if control.start is None else list(control.values).index(control.start)


def slide_at(name: str, places: tuple[int, ...] = ()) -> Slide:
    """The position with each control at its place, by default the one in which the dial opens."""
    dial, slides = _made(name, language())
    place = 0
    for control, own in zip(dial.controls, places or map(_start, dial.controls), strict=True):
        place = place * len(control.values) + own
    return slides[place]


def dial_figure(name: str) -> str:
    """The figure. Without JavaScript, and on paper, it shows the first position."""
    dial, first, file = dial_of(name), slide_at(name), f"{FOLDER}/dial.{name}"
    controls = "".join(_control(f"dial-{name}-{each.name}", each) for each in dial.controls)
    return "\n".join(
        (
            f'<figure class="dial" id="dial-{name}" data-telling="{list(dial.telling)}">',
            f"<figcaption><strong>{with_stop(escape(dial.title))}</strong></figcaption>",
            f'<board-dial data-name="dial {name}" data-file="{file}.js" data-search-exclude>',
            f'<form class="dial-controls" autocomplete="off">{controls}</form>',
            f'<div class="dial-board">{poster_picture(first, file, first.sentence)}</div>',
            f'<div class="dial-sentences" aria-live="polite"><p>{escape(first.sentence)}</p></div>',
            "</board-dial></figure>",
        )
    )


def _control(key: str, control: Control) -> str:
    words, start, label = [escape(each) for each in control.values.values()], _start(control), escape(control.label)
    if control.slider:
        stops = "".join(f'<option value="{place}" data-words="{each}"></option>' for place, each in enumerate(words))
        return (
            f'<div class="dial-control"><label for="{key}">{label}</label>'
            f'<input type="range" id="{key}" list="{key}-stops" max="{len(words) - 1}" value="{start}" disabled>'
            f'<datalist id="{key}-stops">{stops}</datalist><output for="{key}">{words[start]}</output></div>'
        )
    buttons = "".join(
        f'<label><input type="radio" name="{key}" value="{place}" disabled{" checked" * (place == start)}>'
        f"<span>{each}</span></label>"
        for place, each in enumerate(words)
    )
    return (
        f'<div class="dial-control" role="radiogroup" aria-labelledby="{key}"><span id="{key}">{label}</span>'
        f'<span class="dial-buttons">{buttons}</span></div>'
    )


def dial_files(name: str) -> dict[str, str]:
    """The files that the figure needs beside the page, by their paths."""
    file, first = f"{FOLDER}/dial.{name}", slide_at(name)
    positions = [
        {"sentence": slide.sentence, "wide": svg(slide, WIDE), "narrow": svg(slide, NARROW)}
        for slide in slides_of(name)
    ]
    return {
        f"{file}.js": rounds_script(f"dial {name}", {"rounds": positions}),
        f"{file}.svg": svg(first, WIDE, standalone=True),
        f"{file}.narrow.svg": svg(first, NARROW, standalone=True),
    }
