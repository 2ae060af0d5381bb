"""Marks what has changed between two boards.

A protocol draws only its present state, and we find the changes by comparing two boards. So a protocol needs no code to
show that a log was truncated, or that ZooKeeper's watches have fired. A *chip* is a box with a few words.

Some events leave no trace on a board, such as a restart or a timeout. `with_events` writes those beside their node.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import pairwise, product
from typing import Any

from consensus_lab.board.scenes import links_in_words
from consensus_lab.board.slide import Card, NodeEvent, Scene, in_order
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Diagram,
    Grid,
    Item,
    Occupant,
    Path,
    Pipe,
    Standing,
    Tally,
    Tree,
    Watch,
)
from consensus_lab.sim import Crash, Fire, World, WorldStep


def with_changes(old: Board, new: Board) -> Board:
    """The new board with its changes marked.

    New chips get a mark. A chip that has vanished stays for one round, struck out. A watch that was used up fires.
    """
    badges = {node: _badge_with_change(old, node, badge) for node, badge in new.badges.items()}
    standings = {
        node: _standing_with_changes(old.standings.get(node, Standing()), standing, old.badges.get(node, Chip()))
        for node, standing in new.standings.items()
    }
    new = new._replace(badges=badges, standings=standings)
    if old.beside and new.beside:  # some boards have a tree beside their main picture
        new = new._replace(beside=_tree_with_changes(old.beside, new.beside))
    if isinstance(old.body, Grid) and isinstance(new.body, Grid):
        return new._replace(body=_grid_with_changes(old.body, new.body, old.legend))
    if isinstance(old.body, Diagram) and isinstance(new.body, Diagram):
        return new._replace(body=diagram_with_changes(old.body, new.body))
    if isinstance(old.body, Tree) and isinstance(new.body, Tree):
        tree = _with_old_values(old.body, _tree_with_changes(old.body, new.body))
        count = sum(watch.fires for watch in tree.watches)
        # Two watches of a client on one item are drawn as one. If such a pair is gone, we count its second watch here.
        no_longer_doubled = set(old.body.doubled) - set(new.body.doubled)
        count += sum(_has_fired(watch, old.body, new.body, tree.items) for watch in no_longer_doubled)
        return new._replace(body=tree, note=_note_with_fired_watches(new.note, count))
    return new


def with_restarted_nodes(board: Board, old: Board, before: World, after: World) -> Board:
    """A board may draw a node only while it is down. We keep it for the round in which it restarts, to say so."""
    left_out = [node for node in old.badges if node not in board.badges and node in before.machines]
    restarted = {node: Chip() for node in left_out if after.machines[node].up and not before.machines[node].up}
    return board._replace(badges={**board.badges, **restarted})


def with_events(scene: Scene, before: World, noticed: Mapping[Address, NodeEvent]) -> Scene:
    """Say what has happened since the world `before` that no arrow shows: faults, their ends, and timeouts.

    Without that, a picture could not tell a node that has just crashed from one that has been down for long.
    `noticed` has the words for the events that only the steps of the round reveal, such as a timeout.
    """
    has_messages = any(not arrow.is_earlier for arrow in scene.arrows)
    cuts_before = frozenset(link for link, _ in before.network.cuts)
    has_other_news = has_messages or bool(scene.cuts - cuts_before)
    cards = []
    for card in scene.cards:
        event = _change_of_status(card, before) or noticed.get(card.name)
        if not event and not has_other_news and _has_written(card, before):
            event = NodeEvent(tr("saved to disk"), "write")
        cards.append(card._replace(event=event.text, event_kind=event.kind) if event else card)
    has_old_cuts = bool(cuts_before) and scene.cuts == cuts_before
    scene = replace(scene, new_cuts=scene.cuts - cuts_before, repairs=cuts_before - scene.cuts)
    if has_messages:  # Clients never talk to each other, so the links between them explain no message.
        clients = [node for node, process in before.cast.processes.items() if process.role == "client"]
        unused = frozenset(product(clients, clients))
        if (scene.new_cuts | scene.repairs) <= unused:
            scene = replace(scene, new_cuts=frozenset(), repairs=frozenset())
    return replace(scene, cards=tuple(cards), event=_repair_in_words(scene), has_old_cuts=has_old_cuts)


def without_opening_crashes(scene: Scene, steps: Sequence[WorldStep]) -> Scene:
    """Crashes before all other `steps` of a run only set the stage. Beside messages, their nodes are simply down."""
    if not scene.arrows:
        return scene
    absent = set()
    for step in steps:
        if not isinstance(step.choice, Crash):
            break
        absent.add(step.choice.node)
    cards = [card._replace(event="") if card.name in absent and card.status == "down" else card for card in scene.cards]
    return replace(scene, cards=tuple(cards))


def _repair_in_words(scene: Scene) -> str:
    """Say that the network, or a part of it, works again. Empty if nothing is repaired, or more is cut."""
    if not scene.repairs or scene.new_cuts:
        return ""
    if len({frozenset(link) for link in scene.repairs}) == 1:
        return tr("The link {link} works again.", link=links_in_words(scene.repairs))
    return tr("Some of the cut links work again.") if scene.cuts else tr("The network heals: all links work again.")


def rows_with_saved_boxes(old: Board, new: Board) -> set[str]:
    """The rows in which a dashed box has become hollow or solid, as it does when its content reaches the disk."""
    if not isinstance(old.body, Grid) or not isinstance(new.body, Grid):
        return set()
    # A box is found by its text, because it may move to another column as it is saved.
    no_longer_dashed = _boxes(old.body, "dashed") - _boxes(new.body, "dashed")
    newly_saved = _boxes(new.body, "hollow", "solid") - _boxes(old.body, "hollow", "solid")
    return {row for row, _ in no_longer_dashed & newly_saved}


def _boxes(grid: Grid, *looks: str) -> Counter[tuple[str, str]]:
    """Count the boxes that have one of these looks, by their row and their text."""
    cells = grid.cells.items()
    return Counter((row, chip.text) for (row, _), chip in cells if chip.look in looks)


def with_ending_phase(scene: Scene, old: Board | None, steps: Sequence[WorldStep]) -> Scene:
    """Keep the phase of the `old` board while the picture shows the answers or the timer that have ended it."""
    if old is None or old.phases is None or scene.board.phases is None:
        return scene
    arrived = {arrow.technical_name for arrow in scene.arrows if arrow.fate == "arrived"}
    if steps and isinstance(steps[-1].choice, Fire):
        arrived.add(type(steps[-1].choice.timer).__name__)
    if arrived.isdisjoint(old.phases.answers):
        return scene
    return replace(scene, board=scene.board._replace(phases=old.phases))


def without_lines_in_diagram(scene: Scene) -> Scene:
    """A diagram shows what the messages change, and has no lines between nodes. It tells of cut links in words.

    Without its line, the speech of a lost message would seem to have arrived, so that is left out, too.
    """
    if not isinstance(scene.board.body, Diagram):
        return scene
    unheard = {arrow.speech for arrow in scene.arrows if arrow.fate in ("lost", "held")}
    bubble = None if scene.bubble and scene.bubble.text in unheard else scene.bubble
    return replace(scene, arrows=(), bubble=bubble, sides=(), verdicts=())


def _has_written(card: Card, before: World) -> bool:
    machine = before.machines.get(card.name)
    was_writing = machine is not None and bool(machine.unwritten)
    return was_writing and card.status == "up" and not card.writing


def _change_of_status(card: Card, before: World) -> NodeEvent | None:
    machine = before.machines.get(card.name)  # None for the outside client
    if machine is None:
        return None
    if card.status == "down":
        return NodeEvent(tr("just went down")) if machine.up else None
    if card.status == "paused":
        return None if machine.paused else NodeEvent(tr("just paused"), "pause")
    if not machine.up:
        return NodeEvent(tr("just restarted"), "return")
    return NodeEvent(tr("just woke up"), "return") if machine.paused else None


def _badge_with_change(old: Board, node: Address, badge: Chip) -> Chip:
    """Mark a new badge, unless its words have only moved up from among the node's facts."""
    old_facts = old.standings.get(node, Standing()).facts
    has_moved = any((fact.label, fact.text) == (badge.label, badge.text) for fact in old_facts)
    return badge if has_moved else _marked_if_new(old.badges.get(node), badge)


def _standing_with_changes(old: Standing, new: Standing, old_badge: Chip) -> Standing:
    """Mark the facts that did not stand beside a node in the round before, and the answers that it has just counted."""
    old_words = {(fact.label, fact.text) for fact in (old_badge, *old.facts)}
    facts = tuple(fact._replace(new=(fact.label, fact.text) not in old_words) for fact in new.facts)
    return new._replace(facts=facts, tally=_tally_with_changes(old.tally, new.tally))


def _tally_with_changes(old: Tally | None, new: Tally | None) -> Tally | None:
    if new is None:
        return None
    # A count only grows. If somebody is missing from it, the node has begun to count something else.
    counted_before: tuple[Address, ...] = ()
    if old is not None and (old.about, old.slot) == (new.about, new.slot) and set(old.counted) <= set(new.counted):
        counted_before = old.counted
    return new._replace(newly_counted=tuple(node for node in new.counted if node not in counted_before))


def _note_with_fired_watches(note: Chip, count: int) -> Chip:
    """Put the number of ZooKeeper's watches that fire before the note below a board. A red note reports a failure, and
    stays as it is.
    """
    if count == 0 or note.tone == "red":
        return note
    fired = tr("{count} watch fires" if count == 1 else "{count} watches fire", count=count)
    return Chip(f"{fired} · {note.text}" if note.text else fired, "amber")


def _grid_with_changes(old: Grid, new: Grid, legend: Sequence[Chip]) -> Grid:
    """Mark the cells that are new since the `old` grid, and keep the boxes that have vanished, drawn as struck out."""
    if old.in_fact is not None and new.in_fact is None:
        old = old.in_fact  # A cell that was only hidden from one node is not new when it comes back into sight.
    columns = {
        key: column._replace(tally=_tally_with_changes(old.columns.get(key, Column()).tally, column.tally))
        for key, column in new.columns.items()
    }
    cells: dict[tuple[str, Any], Chip] = {}
    for (row, key), chip in old.cells.items():
        has_vanished = (row, key) not in new.cells and row in new.rows
        if has_vanished and _stays_struck_out(chip):
            # A label that repeats the legend, such as "stored", is no longer true.
            is_outdated = any(chip.label == entry.text for entry in legend)
            cells[row, key] = chip._replace(look="gone", label=tr("deleted") if is_outdated else chip.label)
            if key not in columns:  # a column that has vanished must stay as long as its chip
                columns[key] = old.columns[key]._replace(tally=None)
    for place, chip in new.cells.items():
        cells[place] = _marked_if_new(old.cells.get(place), chip)
    return _with_continued_bars(new._replace(columns=columns, cells=cells))


def _with_continued_bars(grid: Grid) -> Grid:
    """Struck-out boxes may cut a bar, such as a snapshot, in two. Its second piece must not look like another one."""
    cells = dict(grid.cells)
    for row in grid.rows:
        bar_text = None  # of the latest bar in this row
        is_interrupted = False
        for key in [key for key in in_order(grid.columns) if (row, key) in cells]:
            chip = cells[row, key]
            if chip.look == "gone":
                is_interrupted = True
            elif chip.joins and chip.text == bar_text and is_interrupted:
                cells[row, key] = chip._replace(text=tr("continued"))
            else:
                bar_text = chip.text if chip.joins else None
                is_interrupted = False
    return grid._replace(cells=cells)


def diagram_with_changes(old: Diagram, new: Diagram) -> Diagram:
    """Mark the occupants that have arrived or changed since the `old` diagram, and light the pipes that they took."""
    old_places = _places_of_occupants(old)
    new_places = _places_of_occupants(new)
    stations = {}
    movers: dict[tuple[str, str], list[str]] = {}  # the texts of those that went from one station to another
    for place, station in new.stations.items():
        earlier = old.stations[place].occupants if place in old.stations else ()
        occupants = []
        for occupant in station.occupants:
            chip = _marked_among(earlier, occupant)
            occupants.append(occupant._replace(chip=chip))
            if chip.new:
                for hop in pairwise(_route(occupant, old_places.get(occupant.key), place)):
                    movers.setdefault(hop, []).append(occupant.chip.text)
        for occupant in earlier:
            has_vanished = bool(occupant.key) and occupant.key not in new_places
            if has_vanished and station.is_absent and _stays_struck_out(occupant.chip):  # it ends with its station
                occupants.append(occupant._replace(chip=occupant.chip._replace(look="gone", new=True)))
        stations[place] = station._replace(occupants=tuple(occupants))

    pipes = [pipe._replace(is_lit=(pipe.source, pipe.target) in movers) for pipe in new.pipes]
    if new.timeline:
        for (source, target), texts in movers.items():
            if source in stations:
                pipes = [Pipe(source, target, tr("more time for {names}", names=tr(", ").join(texts)), is_lit=True)]
    return new._replace(stations=stations, pipes=tuple(pipes))


def _marked_among(earlier: Sequence[Occupant], occupant: Occupant) -> Chip:
    """An occupant's chip, marked as new unless it was among the `earlier` ones of its station."""
    chip = occupant.chip
    if not any(other.key == occupant.key and other.chip.text == chip.text for other in earlier):
        return chip._replace(new=True)
    if chip.fleeting and chip.look == "solid":  # an old result must not outshine the news
        return chip._replace(look="plain", tone="grey")
    return chip


def _places_of_occupants(diagram: Diagram) -> dict[str, str]:
    """The station of each occupant that has a key."""
    places = {}
    for place, station in diagram.stations.items():
        places.update({occupant.key: place for occupant in station.occupants if occupant.key})
    return places


def _route(occupant: Occupant, old_place: str | None, place: str) -> list[str]:
    """The stations that an occupant has visited since it was at `old_place`, which is None for a newcomer."""
    route = [*occupant.via, place]
    if old_place is None:
        return route
    return route[route.index(old_place) :] if old_place in route else [old_place, place]


def _tree_with_changes(old: Tree, new: Tree) -> Tree:
    """Mark the items that have changed since the `old` tree, and keep those that have vanished, drawn as struck out.

    A watch that has vanished because of an event also stays, and is drawn as firing.
    """
    items: dict[Path, Item] = {}
    for path, item in new.items.items():
        chip = item.chip._replace(new=_item_differs(old, new, path))
        items[path] = item._replace(chip=chip)
    for path, item in old.items.items():
        if path not in items and _stays_struck_out(item.chip):
            items[path] = item._replace(chip=item.chip._replace(look="gone"), owner=None)

    watches = list(new.watches)
    for watch in old.watches:
        has_vanished = watch not in new.watches
        if has_vanished and watch.path in items and _has_fired(watch, old, new, items):
            watches.append(watch._replace(fires=True))
    return Tree(items, tuple(watches), title=new.title, host=new.host)


def _with_old_values(old: Tree, new: Tree) -> Tree:
    """Show what a write has replaced. Otherwise "if it has version 2" would stand beside version 3, as if refused."""
    items = dict(new.items)
    for path, item in new.items.items():
        before = old.items.get(path)
        if item.chip.new and item.content is not None and before is not None and before.chip.look != "dashed":
            items[path] = item._replace(detail=item.content.in_words(before.content))
    return new._replace(items=items)


def _has_fired(watch: Watch, old: Tree, new: Tree, drawn: Mapping[Path, Item]) -> bool:
    """Whether a ZooKeeper watch has vanished between two pictures because it fired. It also vanishes when its session
    ends.

    It has fired only if an item at or below its path has changed, and no item in `drawn` still waits for the disk.
    """
    if new.notified is not None:  # the board counts the events of each client
        events_before = (old.notified or {}).get(watch.node, 0)
        if new.notified.get(watch.node, 0) <= events_before:
            return False
    waits_for_disk = any(item.chip.unsaved for item in drawn.values())
    if waits_for_disk:
        return False
    all_paths = {*old.items, *new.items}
    watched_subtree = [path for path in all_paths if path[: len(watch.path)] == watch.path]
    return any(_item_differs(old, new, path) for path in watched_subtree)


def _item_differs(old: Tree, new: Tree, path: Path) -> bool:
    """Whether the item at this path has appeared, has vanished, or has changed its text."""
    before = old.items.get(path)
    after = new.items.get(path)
    if before is None or after is None:
        return before is not after
    # A dashed item is only expected and does not exist yet. So it also changes when it stops being dashed.
    was_expected = before.chip.look == "dashed"
    is_expected = after.chip.look == "dashed"
    return before.chip.text != after.chip.text or before.detail != after.detail or was_expected != is_expected


def _marked_if_new(old: Chip | None, chip: Chip) -> Chip:
    """Mark a box as new if its text differs from that of the `old` box in its cell.

    The text may end with an optional detail, the `aside`. Merely showing or hiding that detail is no difference.
    """
    if old is None:
        return chip._replace(new=True)
    has_other_aside = bool(old.aside and chip.aside) and old.aside != chip.aside
    old_text = old.text.removesuffix(f" {old.aside}")
    new_text = chip.text.removesuffix(f" {chip.aside}")
    if has_other_aside or old_text != new_text:
        return chip._replace(new=True)
    return chip._replace(settled=chip.look == "solid" and old.look != "solid")


def _stays_struck_out(chip: Chip) -> bool:
    """Whether a box is drawn struck out for one more round after it has vanished.

    That is so for tentative (hollow) and final (solid) values. A `fleeting` box, such as a request in a queue, has only
    moved on.
    """
    return chip.look in ("hollow", "solid") and not chip.fleeting
