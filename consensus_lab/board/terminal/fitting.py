"""Makes a scene fit that is too large. Users' values can be of any length, and their trees of any size."""

import re
from dataclasses import replace

from consensus_lab.board.slide import Scene
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Grid, Item, Tree

WORD = re.compile(r"[^\s,;，；、。：]+")
LONG_VALUE = 16
SHORTENED_VALUE = 10
FEWEST_ITEMS = 4
"""A tree keeps so many lines, however low the window is."""
AFTER_ALL_PATHS = ("\U0010ffff",)


def with_footnotes(scene: Scene, widest: int, shorten: bool = False) -> tuple[Scene, str]:
    """The scene with a number in place of each text of its body that is wider than this, and its footnotes.

    `shorten` is for a window without room for footnotes: both ends of the text stand in its place.
    """
    marks: dict[str, str] = {}

    def brief(words: str) -> str:
        if shorten:
            return shortened(words, widest)
        return marks.setdefault(words, f"*{len(marks) + 1}") if width_of(words) > widest else words

    def brief_chip(chip: Chip) -> Chip:
        return chip if chip.gauge is not None else chip._replace(text=brief(chip.text), label=brief(chip.label))

    body = scene.board.body
    if isinstance(body, Grid):
        columns = {}
        for key, column in body.columns.items():
            head = column.head
            if not head.label and widest < width_of(head.text) <= LONG_VALUE:  # it may fit in two rows
                label, _, text = head.text.rpartition(" ")
                head = head._replace(label=label, text=text)
            columns[key] = column._replace(head=head._replace(text=brief(head.text)), foot=brief_chip(column.foot))
        body = body._replace(columns=columns, cells={place: brief_chip(chip) for place, chip in body.cells.items()})
    elif isinstance(body, Tree):
        items = {}
        for path, item in body.items.items():
            items[path] = item._replace(chip=brief_chip(item.chip), detail=brief(item.detail))
        body = body._replace(items=items)
    footnotes = "   ".join(f"{mark} {words}" for words, mark in marks.items())
    return replace(scene, board=scene.board._replace(body=body)), footnotes


def abridged(note: str, width: int, most_lines: int) -> str:
    """A note in at most so many lines. It may list users' values, such as the whole store of each server.

    First the long values lose their middle, which keeps every statement. If that is not enough, the end is left out,
    and the note says so. In a window without room even for that, the note stays whole.
    """

    def fits(text: str) -> bool:
        return len(wrapped(text, width)) <= most_lines

    def shorter(word: re.Match[str]) -> str:
        return shortened(word[0], SHORTENED_VALUE) if width_of(word[0]) > LONG_VALUE else word[0]

    if not note or fits(note):
        return note
    with_short_values = WORD.sub(shorter, note)
    if fits(with_short_values):
        return with_short_values
    ending = " … " + tr("(the rest needs a larger window)")
    best = note
    for word in WORD.finditer(with_short_values):
        beginning = with_short_values[: word.end()] + ending
        if not fits(beginning):
            break
        best = beginning
    return best


def pruned(tree: Tree, most: int, last_first: bool = False) -> Tree:
    """A tree of at most so many lines, the last of which counts the items that are left out.

    It keeps what has just changed, then what is held, watched or owned, and always the parents of what it keeps. Of the
    others it keeps the first by their paths, or with `last_first` those that were added to the tree last.
    """
    if len(tree.items) <= most:
        return tree
    watched = {watch.path for watch in tree.watches}
    weights = dict.fromkeys(tree.items, 0.0)
    for place, (path, item) in enumerate(tree.items.items()):
        has_changed = item.chip.new or item.chip.look == "gone"
        weight = 8.0 * has_changed + 4 * (item.chip.look == "solid") + 2 * (path in watched) + bool(item.owner)
        if last_first:
            weight += place / len(tree.items)
        for length in range(len(path) + 1):
            weights[path[:length]] = max(weights.get(path[:length], 0), weight)
    kept = sorted(tree.items, key=lambda path: (-weights[path], path))[: most - 1]
    items = {path: tree.items[path] for path in kept}
    items[AFTER_ALL_PATHS] = Item(Chip("… " + tr("and {count} more", count=len(tree.items) - len(kept)), "grey"))
    watches = tuple(watch for watch in tree.watches if watch.path in items)
    return Tree(items, watches, title=tree.title, host=tree.host)
