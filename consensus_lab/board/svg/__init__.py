"""Draws the picture of a slide as SVG, in a wide and in a narrow layout. It knows no protocol.

The title, the sentence and the buttons are not part of it: a page has them as HTML. Only the standard library is used,
because the browser's Python draws with this package, too. Begin with `export`, and then read `plans`, which chooses the
form of a picture.

A picture that stands alone names its variant, reports its violation and explains its signs. A `bare` one is for a
player, whose heading names the variant and whose caption reports the violation. It explains only its new signs.

    shapes, parts     elements, sizes, the style sheet and measured text; pieces, and the canvas with its keyed parts
    symbols, nodes    icons, boxes, tokens and tallies; a node with its timer and its words
    seats, plans      who is in the pictures; the choice between the two forms
    ring              the form for equal nodes
    lanes, measures   the form for all other boards, and how it shares the width
    diagram           the form for stations and what moves between them
    grid, tree        what stands in the lanes: cells, or a tree or bytes
    ground            the outline of a lane, the tear of a partition, and the strip of phases
    ways, tracks      the curves between nodes; the straight ways between lanes
    arrows            the cut links, and the messages on their ways
    bubble, footer    the speech bubble; the lines around the nodes
    news              the headline of a round in which nobody speaks
    description       the text alternative
    caption           the words below a bare picture
    export            all rounds of a deck, for the site's player
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from html import escape
from itertools import groupby
from math import ceil
from typing import NamedTuple

from consensus_lab.board.slide import FAILURE, Frame, Scene, Slide
from consensus_lab.board.svg.arrows import Traffic
from consensus_lab.board.svg.bubble import draw_bubble
from consensus_lab.board.svg.description import description
from consensus_lab.board.svg.footer import (
    JUST_CHANGED,
    Sign,
    alarm_of,
    key_of,
    notes_of,
    notice_of,
    signs_in,
    stall_of,
    variant_in_words,
)
from consensus_lab.board.svg.ground import strip_of
from consensus_lab.board.svg.news import draw_headline
from consensus_lab.board.svg.parts import Canvas, Fragment
from consensus_lab.board.svg.plans import Plan, plan_for
from consensus_lab.board.svg.seats import staged
from consensus_lab.board.svg.shapes import NARROW, WIDE, Size, clean, opening, style_element
from consensus_lab.language.sentences import language

__all__ = ["NARROW", "WIDE", "Picture", "Size", "picture", "svg"]

FAILED = re.compile(rf'(<\w+ class="[^"]*){FAILURE}')
MARKED = re.compile('<rect class="(mark|glow)"')
TALLEST_ON_PHONE = 490
"""A picture that would be higher goes without its key, so that a phone has room for the sentence and the buttons."""
LINE_GAP = 6
"""Between the things below the nodes."""


class Picture(NamedTuple):
    """The parts of a scene. All pictures of a frame have the same height."""

    parts: list[str]
    height: int
    top: int = 0  # the y of its upper edge; the notice of a variant stands above 0


class _Draft(NamedTuple):
    """What a bare picture has in common with one that stands alone."""

    scene: Scene
    parts: list[str]
    bottom: float
    signs: list[Sign]
    has_headline: bool
    hides_flight: bool  # a faint message in flight was left out


Drafts = dict[tuple[int, bool], _Draft]
Pictures = dict[tuple[int, bool], Picture]
"""By the id of a scene, and by whether a question follows. A question may be about any message in flight."""


def svg(slide: Slide, size: Size = WIDE, *, standalone: bool = False, bare: bool = False) -> str:
    """The picture of a slide. A `standalone` one has its style in it, as a file needs."""
    parts, height, top = picture(slide, size, bare=bare)
    label = f'aria-label="{escape(clean(slide.sentence))}">{style_element() if standalone else ""}'
    alternative = f"<desc>{escape(clean(_description_of(slide)), quote=False)}</desc>"
    return "\n".join([opening("board", size, height, top), label, alternative, *parts, "</svg>"])


def _description_of(slide: Slide) -> str:
    """The text alternative is the same in all sizes, so the frame keeps it."""
    key = ("description", id(slide.scene), language())
    if key not in slide.frame.layouts:
        # The scene is kept, too, so that no other one can get its id.
        slide.frame.layouts[key] = (slide.scene, description(slide.scene))
    words: str = slide.frame.layouts[key][1]
    return words


def picture(slide: Slide, size: Size = WIDE, *, bare: bool = False) -> Picture:
    """The picture of a slide. The first call draws the whole frame, because its highest scene decides the height."""
    frame = slide.frame
    wanted = (id(slide.scene), slide.question is not None)
    pictures = _pictures(frame, size, bare)
    if wanted not in pictures:
        pictures = _pictures(Frame((*frame.scenes, slide.scene), story=frame.story), size, bare)
    return pictures[wanted]


def _pictures(frame: Frame, size: Size, bare: bool) -> Pictures:
    """The pictures of all scenes of a frame, which keeps them."""
    key = ("svg", size, language(), bare)
    if key not in frame.layouts:
        drafts = _drafts(frame, size)
        signs = _new_signs(drafts, frame.earlier) if bare else {which: draft.signs for which, draft in drafts.items()}
        frame.layouts[key] = _finished(drafts, signs, size, frame.failure, bare)
    pictures: Pictures = frame.layouts[key]
    return pictures


def _drafts(frame: Frame, size: Size) -> Drafts:
    """Lay out all scenes of a frame. This takes nearly all the time, so both kinds of pictures share it."""
    key = ("drafts", size, language())
    if key in frame.layouts:
        kept: Drafts = frame.layouts[key]
        return kept
    scenes, frames = _staged(frame)
    strips = _strips(scenes, size)
    plans = _plans_of_branch(frames, size, strips, frame.story) if frame.story else _plans(frames, size, strips, {})

    drafts: Drafts = {}
    for original, scene, strip in zip(frame.scenes, scenes, strips, strict=True):
        plan = plans[type(scene.board.body)]
        draft = _draft(scene, plan, strip, size, keeps_flight=False)
        drafts[id(original), False] = draft
        if draft.hides_flight:
            draft = _draft(scene, plan, strip, size, keeps_flight=True)
        drafts[id(original), True] = draft
    frame.layouts[key] = drafts
    return drafts


def _draft(scene: Scene, plan: Plan, strip: Fragment, size: Size, *, keeps_flight: bool) -> _Draft:
    canvas = Canvas(plan.size)
    bottom, traffic, has_headline = _draw(canvas, scene, plan, keeps_flight=keeps_flight)
    if strip.height and strip.height + LINE_GAP > plan.top:  # the story of this branch has kept no room for it
        canvas.put("phases", strip, size.margin, bottom + LINE_GAP)
        bottom += strip.height + 2 * LINE_GAP
    else:
        canvas.put("phases", strip, size.margin, LINE_GAP)
    parts = canvas.parts()
    has_marks = not size.is_narrow and any(map(MARKED.search, parts))
    signs = signs_in(scene, {arrow.fate for arrow in traffic.arrows}, has_marks=has_marks)
    hides_flight = any(arrow.fate == "flying" and arrow not in traffic.arrows for arrow in scene.arrows)
    return _Draft(scene, parts, bottom, signs, has_headline, hides_flight)


def _new_signs(drafts: Drafts, earlier: Scene | None) -> dict[tuple[int, bool], list[Sign]]:
    """For each picture, the signs that no earlier round has had. With details, all signs are explained.

    A figure opens at its question, so the signs that an answer may depend on are explained there, too.
    """
    new_signs = {}
    seen = signs_in(earlier, {arrow.fate for arrow in earlier.arrows}, has_marks=True) if earlier else []
    for (scene_id, has_question), draft in drafts.items():
        if has_question:
            continue
        known = [] if draft.scene.details else seen
        new_signs[scene_id, False] = [sign for sign in draft.signs if sign not in known]
        asked_signs = drafts[scene_id, True].signs
        new_signs[scene_id, True] = [sign for sign in asked_signs if sign != JUST_CHANGED or sign not in known]
        seen += new_signs[scene_id, False]
    return new_signs


def _finished(drafts: Drafts, signs: dict[tuple[int, bool], list[Sign]], size: Size, tone: str, bare: bool) -> Pictures:
    """Add the lines around each draft, and give all pictures one height. `tone` is the color of failures."""
    surroundings = {}
    heading_height = 0
    lower_edge = 0
    for which, draft in drafts.items():
        canvas = Canvas(size)
        bottom = draft.bottom
        if not bare:
            notice = notice_of(variant_in_words(draft.scene), size)
            canvas.put("variant", notice, size.margin, -notice.height - 2)
            heading_height = max(heading_height, ceil(notice.height) + LINE_GAP if notice.height else 0)
            stall = stall_of(draft.scene, size, has_headline=draft.has_headline)
            bottom = _put_line(canvas, "stall", stall, bottom)
            bottom = _put_line(canvas, "alarm", alarm_of(draft.scene, size), bottom)
        key = key_of(draft.scene, size, signs[which])
        if size.is_narrow and bottom + key.height > TALLEST_ON_PHONE and not draft.scene.details:
            key = Fragment()
        lower_edge = max(lower_edge, ceil(bottom + (key.height + LINE_GAP if key.height else 0)))
        surroundings[which] = (canvas, key)

    pictures: Pictures = {}
    for which, (canvas, key) in surroundings.items():
        canvas.put("key", key, size.margin, lower_edge - key.height - 2)
        parts = [*drafts[which].parts, *canvas.parts()]
        parts = [_with_tone_of_failure(part, tone) if FAILURE in part else part for part in parts]
        pictures[which] = Picture(parts, heading_height + lower_edge, -heading_height)
    return pictures


def _put_line(canvas: Canvas, name: str, piece: Fragment, y: float) -> float:
    """Put a piece in the middle below `y`, and return the height at which the next one may follow."""
    if not piece.height:
        return y
    canvas.put(name, piece, (canvas.size.width - piece.width) / 2, y + 2, classes=name)
    return y + piece.height + 2 + LINE_GAP


@lru_cache(maxsize=1 << 8)
def _with_tone_of_failure(part: str, tone: str) -> str:
    """A node that is down, or a cut link, looks the same in many rounds."""
    return FAILED.sub(rf"\1{tone}", part)


def _staged(frame: Frame) -> tuple[tuple[Scene, ...], dict[type, Frame]]:
    """The scenes as a plan needs them, and a frame for those with each kind of body. They serve all sizes."""
    key = ("staged", language())
    if key not in frame.layouts:
        scenes = staged(frame.scenes).scenes
        frames = {}
        for kind in dict.fromkeys(type(scene.board.body) for scene in scenes):
            numbers = [number for number, scene in enumerate(scenes) if type(scene.board.body) is kind]
            texts = tuple(frame.texts[number] for number in numbers if number < len(frame.texts))
            frames[kind] = Frame(tuple(scenes[number] for number in numbers), texts)
        frame.layouts[key] = (scenes, frames)
    result: tuple[tuple[Scene, ...], dict[type, Frame]] = frame.layouts[key]
    return result


def _strips(scenes: Sequence[Scene], size: Size) -> list[Fragment]:
    """The strip of phases for each scene."""
    strips = []
    for phases, rounds in groupby(scene.board.phases for scene in scenes):  # a phase lasts for several rounds
        strip = strip_of(phases, size) if phases else Fragment()
        strips += [strip for _ in rounds]
    return strips


def _plans(
    frames: dict[type, Frame], size: Size, strips: list[Fragment], earlier: dict[type, Plan]
) -> dict[type, Plan]:
    """A plan for each kind of body. It begins below the strips, and keeps the seats of the `earlier` one."""
    top = max((strip.height + LINE_GAP for strip in strips if strip.height), default=0)
    return {kind: plan_for(frame, size, top, earlier.get(kind)) for kind, frame in frames.items()}


def _plans_of_branch(frames: dict[type, Frame], size: Size, strips: list[Fragment], story: Frame) -> dict[type, Plan]:
    """Plans that keep the seats of the story.

    A branch may need room that its story did not, for example for another client. The story remembers that, because a
    branch is drawn a few rounds at a time, and a node that has made way must not jump back in the next few. Seats
    are kept only once there have been messages, because a picture without any has no room for them.
    """
    key = ("plans of branches", size, language())
    if key not in story.layouts:
        story_scenes, story_frames = _staged(story)
        story.layouts[key] = _plans(story_frames, size, _strips(story_scenes, size), {})
    earlier = {kind: plan for kind, plan in story.layouts[key].items() if plan.company.has_traffic}
    plans = _plans(frames, size, strips, earlier)
    story.layouts[key].update(plans)
    return plans


def _draw(canvas: Canvas, scene: Scene, plan: Plan, *, keeps_flight: bool) -> tuple[float, Traffic, bool]:
    """Draw a scene with its notes. Return the height at which it ends, its traffic, and whether it has a headline."""
    size = canvas.size
    stage = plan.draw(canvas, scene)
    draw_bubble(canvas, scene, stage.speech)
    has_headline = draw_headline(canvas, scene, stage.speech)
    traffic = Traffic(canvas, stage, scene)
    traffic.draw(keeps_flight=keeps_flight)
    notes = notes_of(scene, size, has_bar=traffic.has_bar, has_headline=has_headline)
    return _put_line(canvas, "notes", notes, stage.channel.bottom), traffic, has_headline
