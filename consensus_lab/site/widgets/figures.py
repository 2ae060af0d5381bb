"""Puts a widget (see `widgets`) on a page: its controls, its first picture, and a script with all other pictures."""

from collections.abc import Iterator
from functools import cache
from html import escape
from itertools import product
from types import ModuleType

from consensus_lab.board.slide import Card, Frame, Scene, Slide
from consensus_lab.board.style import well_formed
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import Descriptor, is_ours, load_from_each
from consensus_lab.presentation.picture import Board
from consensus_lab.site.figures import FOLDER, poster_picture, rounds_script, with_stop
from consensus_lab.site.sources import BuildFailed, cache_by_language
from consensus_lab.site.widgets import Control, Widget

MOST_POSITIONS = 100
"""The limit on the positions of one widget. Each position costs a run and two pictures in every language."""


@cache
def all_widgets() -> dict[str, Widget]:
    """Return all widgets by the names that markers use, which are their functions' names with hyphens."""
    widgets: dict[str, Widget] = {}
    for is_of_course, widget in load_from_each(_widgets_of):
        name = widget.draw.__name__.replace("_", "-")
        if is_of_course or name not in widgets:  # An installed package cannot replace a figure of a chapter.
            widgets[name] = widget
    return widgets


def _widgets_of(subject: Descriptor) -> Iterator[tuple[bool, Widget]]:
    """Yield the widgets of a subject, each with whether the subject belongs to the course. Raises BadInput."""
    for reference in subject.widgets:
        module = subject.code_of_type(reference, ModuleType)
        for value in vars(module).values():
            if isinstance(value, Widget):
                yield is_ours(subject.name), value


@cache_by_language
def positions_of(name: str) -> tuple[list[Control], dict[tuple[int, ...], Slide]]:
    """Return the controls of a widget, and a picture (`Slide`) for each of its positions, in the current language.

    A position is one setting of all controls, written as the index of each control's value. The last control changes
    fastest: (0, 0), (0, 1), (1, 0), (1, 1).
    """
    widget = all_widgets().get(name)
    if widget is None:
        raise BuildFailed(f"a widget is one of {', '.join(sorted(all_widgets()))}; not {name!r}")
    controls = widget.controls()
    index_ranges = [range(len(control.values)) for control in controls]
    positions = list(product(*index_ranges))
    if len(positions) > MOST_POSITIONS:
        raise BuildFailed(f"the widget {name} has {len(positions)} positions; {MOST_POSITIONS} are allowed")

    drawings = []
    for position in positions:
        chosen = {control.name: list(control.values)[index] for control, index in zip(controls, position, strict=True)}
        drawings.append(widget.show(**chosen))
    # All positions share one layout, so that nothing jumps when the reader moves a control.
    frame = Frame(tuple(scene_of(drawing.picture) for drawing in drawings))
    slides = {}
    for position, scene, drawing in zip(positions, frame.scenes, drawings, strict=True):
        # A widget has no rounds, so each picture is a slide of round 0, without narration.
        slides[position] = Slide(tr(widget.title), scene, frame, drawing.sentence, narration="", at=0, last=0, names=())
    return controls, slides


def scene_of(picture: Board | Scene) -> Scene:
    """Return a widget's picture as a `Scene`, which is a board together with a card (a box) for each node.

    If the widget has drawn only a board, each node for which the board has a badge (a short status text) gets a card.
    """
    if isinstance(picture, Scene):
        return picture
    cards = tuple(Card(node, role="", badge=badge) for node, badge in picture.badges.items())
    return Scene(well_formed(picture), cards)


def first_slide(name: str) -> Slide:
    """Return the slide of the position in which the widget opens."""
    controls, slides = positions_of(name)
    return slides[tuple(control.start for control in controls)]


def widget_figure(name: str) -> str:
    """Return the HTML of a widget. Without JavaScript, and on paper, it shows the first position."""
    first = first_slide(name)
    file = f"{FOLDER}/widget.{name}"
    controls, _ = positions_of(name)
    # The ids begin with "dial", which was the word for a widget in version 0.4.0, because links rely on them.
    controls_html = "".join(_control_html(f"dial-{name}-{control.name}", control) for control in controls)
    # `telling` is the most instructive position. The page moves the controls there when the reader scrolls on.
    return f"""<figure class="widget" id="dial-{name}" data-telling="{list(all_widgets()[name].telling)}">
<figcaption><strong>{with_stop(escape(first.title))}</strong></figcaption>
<board-widget data-name="widget {name}" data-file="{file}.js" data-search-exclude>
<form class="widget-controls" autocomplete="off">{controls_html}</form>
<div class="widget-board">{poster_picture(first, file, first.sentence)}</div>
<div class="widget-sentences" aria-live="polite"><p>{escape(first.sentence)}</p></div>
</board-widget></figure>"""


def _control_html(html_id: str, control: Control) -> str:
    """Return the HTML of a control. It is disabled until the page's script has loaded the widget's pictures."""
    return _slider_html(html_id, control) if control.slider else _buttons_html(html_id, control)


def _slider_html(html_id: str, control: Control) -> str:
    words = [escape(text) for text in control.values.values()]
    stops = "".join(f'<option value="{index}" data-words="{text}"></option>' for index, text in enumerate(words))
    return (
        f'<div class="widget-control"><label for="{html_id}">{escape(control.label)}</label>'
        f'<input type="range" id="{html_id}" list="{html_id}-stops" '
        f'max="{len(words) - 1}" value="{control.start}" disabled>'
        f'<datalist id="{html_id}-stops">{stops}</datalist>'
        f'<output for="{html_id}">{words[control.start]}</output></div>'
    )


def _buttons_html(html_id: str, control: Control) -> str:
    buttons = ""
    for index, text in enumerate(control.values.values()):
        checked = " checked" if index == control.start else ""
        # A button is disabled until the page's script has loaded the widget's pictures.
        radio = f'<input type="radio" name="{html_id}" value="{index}" disabled{checked}>'
        buttons += f"<label>{radio}<span>{escape(text)}</span></label>"
    return (
        f'<div class="widget-control" role="radiogroup" aria-labelledby="{html_id}">'
        f'<span id="{html_id}">{escape(control.label)}</span>'
        f'<span class="widget-buttons">{buttons}</span></div>'
    )


def widget_files(name: str) -> dict[str, str]:
    """Return the files that a widget needs beside its page: a script with all pictures, and the first one as SVG."""
    file = f"{FOLDER}/widget.{name}"
    first = first_slide(name)
    _controls, slides = positions_of(name)  # a slide for each setting of the controls
    pictures = [
        {"sentence": slide.sentence, "wide": svg(slide, WIDE), "narrow": svg(slide, NARROW)}
        for slide in slides.values()
    ]
    return {
        f"{file}.js": rounds_script(f"widget {name}", {"rounds": pictures}),
        f"{file}.svg": svg(first, WIDE, standalone=True),
        f"{file}.narrow.svg": svg(first, NARROW, standalone=True),
    }
