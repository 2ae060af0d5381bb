"""Makes a picture fit that is too large: users' values can be of any length, and their trees of any size."""

from __future__ import annotations

from dataclasses import replace

from consensus_lab.board.slide import Frame, Scene
from consensus_lab.board.text import shortened, width_of
from consensus_lab.kernel.picture import Chip, Column, Grid, Item, Tree
from consensus_lab.language.sentences import tr


def with_footnotes(frame: Frame, widest: int, shorten: bool = False) -> tuple[Frame, list[str]]:
    """The frame with a number in place of each text that is wider than this, and the footnotes of each scene.

    `shorten` is for a window without room for footnotes: both ends of the text stand in its place.
    """
    changed = [_scene(scene, widest, shorten) for scene in frame.scenes]
    return Frame(tuple(scene for scene, _ in changed), frame.texts), [notes for _, notes in changed]


def _scene(scene: Scene, widest: int, shorten: bool) -> tuple[Scene, str]:
    notes: dict[str, str] = {}

    def text(words: str) -> str:
        if shorten:
            return shortened(words, widest)
        return notes.setdefault(words, f"*{len(notes) + 1}") if width_of(words) > widest else words

    def chip(one: Chip) -> Chip:
        return one._replace(text=text(one.text))

    body = scene.board.body
    if isinstance(body, Grid):
        columns = {key: Column(*map(chip, column)) for key, column in body.columns.items()}
        body = body._replace(columns=columns, cells={place: chip(one) for place, one in body.cells.items()})
    elif isinstance(body, Tree):
        items = {
            path: item._replace(chip=chip(item.chip), detail=text(item.detail)) for path, item in body.items.items()
        }
        body = body._replace(items=items)
    cards = tuple(
        card._replace(badge=chip(card.badge), role=card.role * (width_of(card.role) <= widest)) for card in scene.cards
    )
    footnotes = "   ".join(f"{mark} {words}" for words, mark in notes.items())
    return replace(scene, board=scene.board._replace(body=body), cards=cards), footnotes


def with_fewer_items(frame: Frame, most: int) -> Frame:
    """The frame with at most so many lines in each tree. The last line counts the items that are left out."""
    if len(frame.paths) <= most:
        return frame
    return Frame(tuple(_pruned(scene, most) for scene in frame.scenes), frame.texts)


def _pruned(scene: Scene, most: int) -> Scene:
    """Keeps what has just changed, then what is held, watched or owned, and always the parents of what it keeps."""
    tree = scene.board.body
    if not isinstance(tree, Tree) or len(tree.items) <= most:
        return scene
    watched, weights = {watch.path for watch in tree.watches}, dict.fromkeys(tree.items, 0)
    for path, (chip, _, owner) in tree.items.items():
        weight = (
            8 * (chip.new or chip.look == "gone") + 4 * (chip.look == "solid") + 2 * (path in watched) + bool(owner)
        )
        for length in range(len(path) + 1):
            weights[path[:length]] = max(weights.get(path[:length], 0), weight)
    items = {path: tree.items[path] for path in sorted(tree.items, key=lambda path: (-weights[path], path))[: most - 1]}
    items["\U0010ffff",] = Item(Chip("… " + tr("and {count} more", count=len(tree.items) - len(items)), "grey"))
    pruned = Tree(items, tuple(watch for watch in tree.watches if watch.path in items))
    return replace(scene, board=scene.board._replace(body=pruned))
