"""The pictures that the printed book shows in place of the site's interactive figures.

A widget is a figure with sliders or buttons, and a position of a widget is one setting of all its controls. The file
`site/printed.yml` says which positions the book prints, and has the captions that only the book needs.
"""

from functools import cache
from html import escape
from string import ascii_lowercase
from typing import Any

from consensus_lab.board.deck import deck_of
from consensus_lab.board.slide import Frame, Slide
from consensus_lab.board.svg import NARROW, WIDE, picture, svg
from consensus_lab.language.sentences import in_english, language, tr, translated
from consensus_lab.site.figures import performed, still_picture, with_stop
from consensus_lab.site.sources import SOURCES, BuildFailed, read_yaml
from consensus_lab.site.widgets import Shown, Widget
from consensus_lab.site.widgets.figures import all_widgets, scene_of

PAPER = WIDE._replace(width=680)
"""The book prints a picture 128 mm wide. With this many pixels, its smallest words are about 7 points high."""
# The sizes of a widget's panels, in millimeters.
WIDEST_PANEL = 85  # the whole column, at which the smallest words are about 7 points high as well
NARROWEST_PANEL = 72
TALLEST_PANELS = 155
"""Panels are narrower than their column if all their rows together would be taller than this."""


def story_figure(name: str) -> str:
    """Return a caption and one picture for a story: the still picture of its whole run, or else its key round.

    The story's quiz question is left out, because the picture would give the answer away.
    """
    scenario = performed(name).scenario
    title = _title_on_paper(name) or translated(scenario.title)
    summary = translated(scenario.summary)
    if still := still_picture(name, PAPER):
        return _caption(title, summary) + still
    deck = deck_of(performed(name))
    slide = deck.slide(deck.decisive)  # the key round
    alone = slide._replace(frame=Frame((slide.scene,), ((slide.sentence, ""),)))  # it keeps no room for other rounds
    # The caption has the summary, because the narration of one round may depend on earlier rounds, or answer a quiz.
    return _caption(title, summary) + svg(alone, PAPER)


def widget_figure(name: str) -> str:
    """Return pictures of a widget in a few of its positions, each with its own caption.

    There are two pictures in a row, unless printed.yml lists the widget as wide.
    """
    widget = all_widgets()[name]
    panels = _printed()["widgets"].get(name)
    if not panels:
        raise BuildFailed(f"site/printed.yml must list the positions in which the book prints the widget {name}")
    title = _title_on_paper(name) or tr(widget.title)
    drawings = [_drawn(widget, panel["at"]) for panel in panels]
    scenes = [scene_of(drawing.picture) for drawing in drawings]
    is_wide = name in _printed()["wide"]
    panels_per_row = 1 if is_wide else 2
    size = PAPER if is_wide else NARROW
    html = ""
    pixels_high = 0
    for index, (panel, drawing) in enumerate(zip(panels, drawings, strict=True)):
        # A frame is a layout with room for all its scenes. Make one for just this row, so that no space is wasted.
        row_start = index - index % panels_per_row
        frame = Frame(tuple(scenes[row_start : row_start + panels_per_row]))
        slide = Slide(title, scenes[index], frame, drawing.sentence, narration="", at=0, last=0, names=())
        if index == row_start:
            pixels_high += picture(slide, size).height
        caption = f'<p class="panel-caption"><b>({ascii_lowercase[index]})</b> {escape(panel[language()])}</p>'
        html += f"<div>{caption}{svg(slide, size)}<p>{escape(drawing.sentence)}</p></div>"
    classes = "positions one-per-row" if is_wide else "positions"
    fitting_width = TALLEST_PANELS * NARROW.width // pixels_high
    width = min(max(fitting_width, NARROWEST_PANEL), WIDEST_PANEL)
    return f'{_caption(title)}<div class="{classes}" style="--panel-width: {width}mm">{html}</div>'


def chart_title(page: str, number: int) -> str:
    """Return the caption for a chart, which is any figure other than a story or a widget. Charts count from 1."""
    title = _title_on_paper(f"{page} {number}")
    if not title:
        raise BuildFailed(f"site/printed.yml must have a title for '{page} {number}', which is a chart of that page")
    return _caption(title)


def _title_on_paper(name: str) -> str:
    """Return the title that printed.yml gives a figure, or "" if it has none."""
    titles = _printed()["titles"].get(name)
    return str(titles[language()]) if titles else ""


def _drawn(widget: Widget, position: list[str]) -> Shown:
    """Draw a widget in a position, which is given as the English words for the value of each control."""
    with in_english():
        english_controls = widget.controls()
    chosen = {}
    for english_control, control, words in zip(english_controls, widget.controls(), position, strict=True):
        index = list(english_control.values.values()).index(words)
        chosen[control.name] = list(control.values)[index]
    return widget.show(**chosen)


@cache
def _printed() -> dict[str, Any]:
    return dict(read_yaml(SOURCES / "printed.yml"))


def _caption(title: str, text: str = "") -> str:
    return f"<figcaption><strong>{escape(with_stop(title))}</strong> {escape(text)}</figcaption>"
