"""Compares two boards. This is why a truncated log, a snapshot and a herd need no drawing code of their own."""

from __future__ import annotations

from collections.abc import Mapping

from consensus_lab.kernel.picture import PENCIL, Board, Chip, Grid, Item, Path, Tree, Watch
from consensus_lab.language.sentences import tr


def with_changes(old: Board, new: Board) -> Board:
    """Mark what is new. What has vanished stays for one round, struck out, and a watch that was used up fires."""
    if isinstance(old.body, Grid) and isinstance(new.body, Grid):
        return new._replace(body=_grid(old.body, new.body))
    if isinstance(old.body, Tree) and isinstance(new.body, Tree):
        tree = _tree(old.body, new.body)
        count = sum(watch.fires for watch in tree.watches)
        count += sum(
            _fires(old.body, new.body, watch, tree.items) for watch in {*old.body.doubled} - {*new.body.doubled}
        )
        fired = tr("{count} watch fires" if count == 1 else "{count} watches fire", count=count)
        note = Chip(" · ".join(filter(None, (fired, new.note.text))), "amber")
        return new._replace(body=tree, note=note if count and new.note.tone != "red" else new.note)
    return new


def _grid(old: Grid, new: Grid) -> Grid:
    gone = {
        place: chip._replace(look="gone")
        for place, chip in old.cells.items()
        if place not in new.cells and place[0] in new.rows and _is_missed(chip)
    }
    cells = {place: _marked(old.cells.get(place), chip) for place, chip in new.cells.items()}
    kept = {key: old.columns[key] for _, key in gone if key not in new.columns}
    return new._replace(columns={**new.columns, **kept}, cells=gone | cells)


def _tree(old: Tree, new: Tree) -> Tree:
    items = {}
    for path, item in new.items.items():
        was = old.items.get(path)
        items[path] = item._replace(chip=item.chip._replace(new=_differs(old, new, path) or was is None))
    for path, item in old.items.items():
        if path not in items and _is_missed(item.chip):
            items[path] = item._replace(chip=item.chip._replace(look="gone"), owner=None)
    fired = (
        watch._replace(fires=True)
        for watch in old.watches
        if watch not in new.watches and watch.path in items and _fires(old, new, watch, items)
    )
    return Tree(items, (*new.watches, *fired))


def _fires(old: Tree, new: Tree, watch: Watch, drawn: Mapping[Path, Item]) -> bool:
    """Whether a watch that has vanished was used up by an event."""
    waits_for_disk = any(item.chip.text.startswith(PENCIL) for item in drawn.values())
    is_told = new.notified is None or new.notified.get(watch.node, 0) > (old.notified or {}).get(watch.node, 0)
    return is_told and not waits_for_disk and _has_changed(old, new, watch.path)


def _differs(old: Tree, new: Tree, path: Path) -> bool:
    """Whether an item has come or gone, or has other words. An item that is only expected does not exist yet."""
    was, now = (tree.items.get(path) for tree in (old, new))
    if was is None or now is None:
        return was is not now
    before, after = ((item.chip.text, item.detail, item.chip.look == "dashed") for item in (was, now))
    return before != after


def _has_changed(old: Tree, new: Tree, path: Path) -> bool:
    """Whether an item or one below it has changed. A watch can also vanish because its session ends."""
    return any(_differs(old, new, other) for other in {*old.items, *new.items} if other[: len(path)] == path)


def _marked(was: Chip | None, chip: Chip) -> Chip:
    if was is None or (was.aside and chip.aside and was.aside != chip.aside):
        return chip._replace(new=True)
    old, new = (each.text.removesuffix(f" {each.aside}") for each in (was, chip))
    return chip if old == new else chip._replace(new=True)


def _is_missed(chip: Chip) -> bool:
    return chip.look in ("hollow", "solid") and not chip.fleeting
