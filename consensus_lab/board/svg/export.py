"""The rounds of a deck as JSON, for the site's player. The build of the site and the browser's Python both make it.

A round has up to four pictures: "wide" and "narrow", and the same two under "details". The build draws them all, and
omits "details" if they add nothing. A page with Python asks only for the `Rendition` that it shows. Such a round always
has "details", even if that is empty, so that the page can tell that it has to ask for them.

The rounds of a deck have bare pictures. Whoever shows one must also show the round's "variant", and its "caption" or
its "violation".
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Any, TypedDict

from consensus_lab.board.deck import Deck
from consensus_lab.board.slide import Frame, Scene, Slide
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.board.svg.caption import caption_of_trouble
from consensus_lab.board.svg.footer import variant_in_words

SIZES = {"wide": WIDE, "narrow": NARROW}


class Rendition(TypedDict):
    """One of the four pictures of a round, as a page asks for it."""

    size: str  # a key of `SIZES`
    details: bool


StoryFrame = Callable[[bool], Frame]
"""Returns the pictures whose seats a branch keeps, with or without details. If there are none, the branch decides."""


def export_deck(deck: Deck, first: int = 0, only: Rendition | None = None) -> dict[str, Any]:
    """The rounds from number `first` on, in the language that is spoken now.

    ``round_of`` has the round for each number of steps, and the ``cursor`` of a round is the way back.
    """
    return {
        "first": first,
        "rounds": export_rounds(deck, range(first, deck.last + 1), only=only),
        "round_of": [deck.round_of(cursor) for cursor in range(len(deck.steps) + 1)],
        "decisive": deck.decisive,
    }


def export_rounds(
    deck: Deck, numbers: range, story: StoryFrame | None = None, only: Rendition | None = None
) -> list[dict[str, Any]]:
    """Export these rounds in one common layout, with all their pictures or `only` one."""
    # Nothing has changed yet in round 0, so only a later round can have introduced the signs.
    earlier = deck.scene(numbers.start - 1) if numbers.start > 1 else None
    slides = _in_one_frame([deck.slide(at) for at in numbers], story(False) if story else None, earlier)
    sizes = [only["size"]] if only else list(SIZES)
    if only and not only["details"]:
        return [_bare_round(deck, slide, sizes) | {"details": {}} for slide in slides]

    detailed = _in_one_frame([deck.slide(at, details=True) for at in numbers], story(True) if story else None)
    shows_more = any(_adds_something(more.scene, plain.scene) for more, plain in zip(detailed, slides, strict=True))
    plain_sizes = [] if only else sizes
    rounds = [_bare_round(deck, slide, plain_sizes) for slide in slides]
    if shows_more or only:
        for exported, slide in zip(rounds, detailed if shows_more else slides, strict=True):
            exported["details"] = _drawn(slide, sizes)
    return rounds


def _bare_round(deck: Deck, slide: Slide, sizes: Iterable[str]) -> dict[str, Any]:
    """Export a round with bare pictures, and with the words that these leave out."""
    scene = slide.scene
    exported = export_round(slide, deck.cursor_of(slide.at), sizes=()) | _drawn(slide, sizes)
    if scene.variant:
        exported["variant"] = variant_in_words(scene)
    if caption := caption_of_trouble(deck, slide.at):
        exported["caption"] = caption._asdict()
        exported |= {"violation": scene.drawn_alarm, "stall": scene.stuck, "tone": slide.frame.failure}
    return exported


def _drawn(slide: Slide, sizes: Iterable[str]) -> dict[str, str]:
    return {size: svg(slide, SIZES[size], bare=True) for size in sizes}


def _adds_something(detailed: Scene, plain: Scene) -> bool:
    has_remarks = bool(detailed.board.note.text or detailed.board.legend)
    return has_remarks or replace(detailed, details=False) != plain


def slides_of(deck: Deck, first: int = 0, *, details: bool = False, story: Frame | None = None) -> list[Slide]:
    """These slides share one layout, however many they are, so that a figure keeps its height."""
    return _in_one_frame([deck.slide(at, details) for at in range(first, deck.last + 1)], story)


def _in_one_frame(slides: list[Slide], story: Frame | None, earlier: Scene | None = None) -> list[Slide]:
    """Give the slides a frame with just their scenes, unless they have it already."""
    scenes = tuple(slide.scene for slide in slides)
    if story is None and len({slide.frame for slide in slides}) == 1 and len(slides[0].frame.scenes) == len(scenes):
        return slides
    frame = Frame(scenes, tuple((slide.sentence, slide.narration) for slide in slides), story=story, earlier=earlier)
    return [slide._replace(frame=frame) for slide in slides]


def export_round(slide: Slide, cursor: int, sizes: Iterable[str] = SIZES) -> dict[str, Any]:
    """Export a round whose pictures stand alone."""
    exported: dict[str, Any] = {
        "sentence": slide.sentence,
        "narration": slide.narration,
        "name": slide.names[slide.at],
        "cursor": cursor,
        "alarm": slide.scene.alarm,
        **{size: svg(slide, SIZES[size]) for size in sizes},
        "question": slide.question and slide.question.as_data(),
    }
    if slide.headline and slide.headline != slide.sentence:
        exported["headline"] = slide.headline
    return exported
