"""The rounds of a deck as JSON, for the site's player. The build of the site and the browser's Python both make it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.slide import Frame, Scene, Slide
from consensus_lab.board.svg import NARROW, WIDE, svg


def export_deck(deck: Deck, first: int = 0) -> dict[str, Any]:
    """The rounds from number `first` on, in the language that is spoken now.

    ``round_of`` has the round for each number of steps, and the ``cursor`` of a round is the way back.
    """
    return {
        "first": first,
        "rounds": export_rounds(deck, range(first, deck.last + 1)),
        "round_of": [deck.round_of(cursor) for cursor in range(len(deck.steps) + 1)],
        "decisive": deck.decisive,
    }


class StoryFrames(NamedTuple):
    """The pictures of a story, whose seats its branches keep. If they are empty, the first branch decides."""

    plain: Frame
    detailed: Frame


def frames_of(story: Deck) -> StoryFrames:
    return StoryFrames(slides_of(story)[0].frame, slides_of(story, details=True)[0].frame)


def export_rounds(deck: Deck, numbers: range, story: StoryFrames | None = None) -> list[dict[str, Any]]:
    """Export these rounds in one common layout. If their details show more, each round has those pictures, too."""
    slides = _in_one_frame([deck.slide(at) for at in numbers], story.plain if story else None)
    detailed = _in_one_frame([deck.slide(at, details=True) for at in numbers], story.detailed if story else None)
    rounds = [export_round(slide, deck.cursor_of(slide.at)) for slide in slides]
    if any(_adds_something(more.scene, plain.scene) for more, plain in zip(detailed, slides, strict=True)):
        for exported, slide in zip(rounds, detailed, strict=True):
            exported["details"] = {"wide": svg(slide, WIDE), "narrow": svg(slide, NARROW)}
    return rounds


def _adds_something(detailed: Scene, plain: Scene) -> bool:
    has_remarks = bool(detailed.board.note.text or detailed.board.legend)
    return has_remarks or replace(detailed, details=False) != plain


def slides_of(deck: Deck, first: int = 0, *, details: bool = False, story: Frame | None = None) -> list[Slide]:
    """These slides share one layout, however many they are, so that a figure keeps its height."""
    return _in_one_frame([deck.slide(at, details) for at in range(first, deck.last + 1)], story)


def _in_one_frame(slides: list[Slide], story: Frame | None) -> list[Slide]:
    """Give the slides a frame with just their scenes, unless they have it already."""
    scenes = tuple(slide.scene for slide in slides)
    if story is None and len({slide.frame for slide in slides}) == 1 and len(slides[0].frame.scenes) == len(scenes):
        return slides
    frame = Frame(scenes, tuple((slide.sentence, slide.narration) for slide in slides), story=story)
    return [slide._replace(frame=frame) for slide in slides]


def export_round(slide: Slide, cursor: int) -> dict[str, Any]:
    exported = {
        "sentence": slide.sentence,
        "narration": slide.narration,
        "name": slide.names[slide.at],
        "cursor": cursor,
        "alarm": slide.scene.alarm,
        "wide": svg(slide, WIDE),
        "narrow": svg(slide, NARROW),
        "question": slide.question and vars(slide.question),
    }
    if slide.headline and slide.headline != slide.sentence:
        exported["headline"] = slide.headline
    return exported
