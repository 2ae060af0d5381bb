"""Draws a run as a file for other programs, such as those for slides.

The site's pictures get their looks from a style sheet, with variables and selectors that only browsers know. Here we
apply that sheet ourselves, and write the result on each shape as plain attributes of SVG 1.1.
"""

import re
from functools import cache
from typing import NamedTuple
from xml.etree import ElementTree

from consensus_lab.board.legend import COLOURS
from consensus_lab.board.speech import answer_of
from consensus_lab.board.stills import StillPlan, authors_still, still_of
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.board.stills.repeats import without_repeats
from consensus_lab.board.svg.shapes import SURFACES, WIDE, rules
from consensus_lab.board.svg.still import MARGIN_NOTES, still_svg
from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.scenario import Performance

MOST_STEPS, MOST_EVENTS = 5_000, 500
"""Nobody could read a longer diagram, and the time for its layout grows faster than its length."""
LANE = 190
"""The pixels for each node of a run that has no plan, and therefore no shortened labels."""
NAMESPACE = "http://www.w3.org/2000/svg"
RULE = re.compile(r"\.board(?: (?::is\((?P<several>[^)]*)\)|(?P<one>\.\w+)))?\{(?P<declarations>[^}]*)\}")
"""A rule for the whole picture, or for elements with a tag or a class. A still needs none with a longer selector."""
VARIABLE = re.compile(r"var\(--board-(\w+)\)")
SHAPES = ("path", "rect", "text")


class Rule(NamedTuple):
    selectors: frozenset[str]  # such as "rect" or ".hollow"
    declarations: dict[str, str]


def diagram_file(run: Performance, *, is_as_told: bool) -> str:
    """The text of an SVG file with the space-time diagram of a run. Raises BadInput if the run is too long.

    An author's notes hold only if the story has run as it is told, and not with another seed or other nodes.
    """
    planned = authors_still(run) if is_as_told else None
    if planned:
        return portable_svg(still_svg(planned))

    if len(run.trace) > MOST_STEPS:
        raise BadInput(f"a diagram can show at most {MOST_STEPS:,} steps, and this run has {len(run.trace):,}")
    still = without_repeats(still_of(run, StillPlan(undelivered=True)))
    if len(still.events) > MOST_EVENTS:
        raise BadInput(f"a diagram can show at most {MOST_EVENTS} events, and this run has {len(still.events):,}")
    still = still._replace(events=tuple(map(_with_plain_record, still.events)))
    width = LANE * len(still.lanes) + (MARGIN_NOTES if still.notes else 0)
    return portable_svg(still_svg(still, WIDE._replace(width=max(WIDE.width, width))))


def _with_plain_record(event: StillEvent) -> StillEvent:
    """Name a write as the sequence diagram does, such as "voted red", and not by all the fields of its record."""
    words = answer_of(event.value, "on_lane") if event.kind == "write" else None
    return event._replace(text=str(words)) if words else event


def portable_svg(picture: str, *, dark: bool = False) -> str:
    """The same still, without any CSS, and on a ground of its own."""
    root = ElementTree.fromstring(picture)
    for element in root.iter():
        element.tag = element.tag.removeprefix(f"{{{NAMESPACE}}}")
    sheet = _sheet(dark)
    whole = _declared_for(root, sheet)
    for shape in root.iter():
        if shape.tag not in SHAPES:
            continue
        declared = _declared_for(shape, sheet)
        color = declared.pop("color", whole["color"])
        if shape.tag == "text":
            declared["font-family"] = whole["font-family"]
        del shape.attrib["class"]
        for name, value in declared.items():
            shape.set(name, color if value == "currentColor" else value)

    ground = ElementTree.Element("rect", width=root.attrib["width"], height=root.attrib["height"])
    ground.set("fill", whole["background"])
    root.insert(1, ground)  # The description comes first.
    root.attrib = {"xmlns": NAMESPACE, **root.attrib}
    return ElementTree.tostring(root, encoding="unicode") + "\n"


def _declared_for(element: ElementTree.Element, sheet: list[Rule]) -> dict[str, str]:
    """The sheet has its rules for tags before those for classes, so a later rule always wins."""
    names = {element.tag, *(f".{name}" for name in element.get("class", "").split())}
    declared: dict[str, str] = {}
    for rule in sheet:
        if rule.selectors & names:
            declared |= rule.declarations
    return declared


@cache
def _sheet(dark: bool) -> list[Rule]:
    colors = COLOURS | SURFACES
    text = VARIABLE.sub(lambda variable: colors[variable[1]][dark], rules())
    sheet = []
    for rule in RULE.finditer(text):
        selectors = rule["several"] or rule["one"] or ".board"
        pairs = (declaration.partition(":") for declaration in rule["declarations"].split(";"))
        sheet.append(Rule(frozenset(selectors.split(",")), {name: value for name, _, value in pairs}))
    return sheet
