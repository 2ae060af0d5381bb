"""Finds how a protocol wants to be drawn. All of it is optional:

- ``board(view)`` returns a `presentation.picture.Board`. ``BOARDS`` names several such functions; the first is the
  usual one.
- ``phase(message)`` gives several kinds of message and timer one name, so that they make one round. `QUIET` means that
  they get no round, and None that the kind has its own.
- ``say(event)`` returns the sentence of a round; see `presentation.facts.Event`.
- ``WORDING`` gives facts about single steps instead, from which the sentence is built; see `presentation.facts`.

They stand beside ``cast`` in a protocol's file, or in its package's module ``teaching.board`` or ``board``. They only
draw, so an error in a call of one stops nothing: the general picture or sentence is shown instead.
"""

import importlib
import importlib.util
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence, Sized
from functools import partial
from types import ModuleType
from typing import Any, NamedTuple, get_args

from consensus_lab.board.stand_ins import OneRealNode, wording_with_stand_ins
from consensus_lab.kernel import Address, Cast, Process, View
from consensus_lab.kernel.cast import protocol_reference
from consensus_lab.kernel.display import NOTHING, message_text
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.quorum import Majority
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.narrator.rounds import FAILURES, text_of
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.plugins.descriptor import TEACHING, descriptor, has_name_collision
from consensus_lab.plugins.stand_ins import StandIn
from consensus_lab.presentation.facts import Arrival, Event, Wording
from consensus_lab.presentation.labels import key_values
from consensus_lab.presentation.picture import (
    Board,
    Bytes,
    Chip,
    Column,
    Diagram,
    Grid,
    Group,
    Item,
    Limit,
    Look,
    Phases,
    Rank,
    Standing,
    Tally,
    Thought,
    Tone,
    Tree,
    tone_of,
    unwritten,
)
from consensus_lab.presentation.server_logs import Logs, logs_of
from consensus_lab.scenarios.progress import awaited_by
from consensus_lab.user_code.time_limit import PATIENCE, time_limit


class Style(NamedTuple):
    """The functions with which a protocol describes its pictures and sentences."""

    boards: Mapping[str, Callable[[View], Board]]
    phase: Callable[[Any], str | None] = lambda _: None
    says: Callable[[Event], str | None] | None = None
    wording: Wording = Wording()
    # Says without the protocol's notation how a state violates the invariant of this name.
    plain_witness: Callable[[View, str], str | None] = lambda view, name: None
    reaction: Callable[[Arrival], str | None] = lambda step: None  # see `board.focus.reactions`
    reason_for_decision: Callable[[Arrival], str | None] = lambda step: None  # likewise
    # Adapts a board to what one node knows when a message or timer reaches it; see `course.turns.viewpoint`.
    known_board: Callable[[Board, View, Address, Any], Board] | None = None
    reason_of_sender: Callable[[Sequence[Arrival]], str | None] = lambda steps: None  # see `board.focus.reactions`

    def board(self, name: str, view: View) -> Board:
        """Draw the board of this name. If its function fails, draw the default board with a note that says why."""
        try:
            with time_limit(PATIENCE):
                return well_formed(self.boards[name](view))
        except FAILURES as error:
            why = tr("The function for this board failed: {error}", error=f"{type(error).__name__}: {error}")
            return default_board(view)._replace(note=Chip(why, "red"))


def style_of(cast: Cast) -> Style:
    """Find the functions that draw and describe a cast. We take each from the first module that defines it."""
    if any(isinstance(process, StandIn) for process in cast.processes.values()):
        return _style_with_stand_ins(cast)
    modules = list(_modules_with_style(cast))
    wording = _first_wording(modules)
    # `text_of` calls the protocol's function, and gives None if that is missing or fails.
    phase = partial(text_of, _first_function(modules, "phase"))
    say = _first_function(modules, "say")
    if say == wording.say:  # the module has only written ``say = WORDING.say``, and we use the wording anyway
        say = None
    return Style(
        boards=_first_boards(modules),
        phase=phase,
        says=say,
        wording=wording,
        plain_witness=partial(text_of, _first_function(modules, "plain_witness")),
        reaction=partial(text_of, _first_function(modules, "reaction")),
        reason_for_decision=partial(text_of, _first_function(modules, "reason_for_decision")),
        known_board=_first_function(modules, "known_board"),
        reason_of_sender=partial(text_of, _first_function(modules, "reason_of_sender")),
    )


def _style_with_stand_ins(cast: Cast) -> Style:
    """The protocol's first board, for the one node of this cast that runs its rules."""
    try:
        real_node = OneRealNode(cast)
    except BadInput, KeyError, ValueError:  # the cast was put together by hand, and cannot be made again
        return Style({"state": default_board})
    usual = style_of(real_node.whole_cast)
    first_board = next(iter(usual.boards.values()))
    return Style({"state": partial(real_node.board, first_board)}, wording=wording_with_stand_ins(usual.wording))


def _first_function(modules: list[object], name: str) -> Callable[..., Any] | None:
    for module in modules:
        function: Callable[..., Any] | None = getattr(module, name, None)
        if callable(function):
            return function
    return None


def _first_wording(modules: list[object]) -> Wording:
    for module in modules:
        wording = getattr(module, "WORDING", None)
        if isinstance(wording, Wording):
            return wording
    return Wording()


def _first_boards(modules: list[object]) -> Mapping[str, Callable[[View], Board]]:
    """The functions that draw boards, by name. A module may define several in `BOARDS`, or a single `board`."""
    for module in modules:
        boards = getattr(module, "BOARDS", None)
        if isinstance(boards, Mapping) and boards:
            return boards
        board = getattr(module, "board", None)
        if callable(board):
            return {"state": board}
    return {"state": default_board}


def _modules_with_style(cast: Cast) -> Iterator[object]:
    """The modules that may say how a cast is drawn, in the order of their precedence."""
    # 1. The class of a process may name a module in its optional attribute `drawn_by`.
    named_modules = [getattr(process, "drawn_by", "") for process in cast.processes.values()]
    for module_name in dict.fromkeys(named_modules):
        if module_name:
            yield importlib.import_module(module_name)

    # 2. The file that made the cast. Then our protocol of the same name, if the user's classes extend ours.
    protocol_names = [protocol_reference(cast)]
    only_shares_our_name = has_name_collision(cast)
    if not only_shares_our_name and cast.protocol not in protocol_names:
        protocol_names.append(cast.protocol)
    for name in protocol_names:
        try:
            cast_module = protocol(name)
        except BadInput:
            continue
        yield board_module(name, cast_module) or cast_module

    # 3. The modules that define the classes of the processes.
    for process in cast.processes.values():
        yield sys.modules.get(type(process).__module__)


def board_module(name: str, cast_module: object) -> ModuleType | None:
    """Import the module ``teaching.board`` or ``board`` of a protocol that is a package. None if it has neither.

    Raises BadInput if the module cannot be imported.
    """
    module_name = _name_of_board_module(name, cast_module)
    if module_name is None:
        return None
    try:
        return importlib.import_module(module_name)
    except (Exception, SystemExit) as error:  # a teacher's module may raise anything
        raise BadInput(f"{name} is drawn by {module_name}, which cannot be imported: {error}") from None


def _name_of_board_module(name: str, cast_module: object) -> str | None:
    subject = descriptor(name)  # what the protocol's file protocol.toml says about it
    if subject.package and subject.folder and any(subject.folder.glob(f"{TEACHING}/board*")):
        return f"{subject.package}.{TEACHING}.board"
    if subject.package and subject.module:
        package = subject.package
    elif isinstance(cast_module, ModuleType) and hasattr(cast_module, "__path__"):  # only a package has a path
        package = cast_module.__name__
    else:
        return None
    beside_the_rules = f"{package}.board"
    if importlib.util.find_spec(beside_the_rules) is None:
        return None
    return beside_the_rules


# -- the default board -------------------------------------------------------------------------------------------------
# A protocol that has no board of its own gets a table with a row for each node. The columns are the *key fields*: the
# fields of a process that its class names as the most important ones.

MOST_FIELDS = 4
"""The table shows at most this many key fields of a process."""
LONGEST = 24
"""A collection whose text is longer is counted instead."""


def default_board(view: View) -> Board:
    """A table with a row for each server of the most frequent role. All other nodes get only a badge.

    The columns are the key fields of those servers, then their decisions, and then what their disks hold.
    """
    cast = view.cast
    roles = {node: _role_in_cast(process, cast) for node, process in cast.processes.items()}
    role_counts = Counter(roles[node] for node in cast.servers)
    main_role = max(reversed(role_counts), key=lambda role: role_counts[role])  # in a tie, the later role wins
    rows = tuple(node for node, role in roles.items() if role == main_role and node not in cast.clients)
    field_texts = {node: _key_field_texts(process) for node, process in view.processes.items()}
    badges = _default_badges(view, rows, field_texts)
    return Board(badges, _default_grid(view, rows, field_texts), standings=_default_standings(view))


def _role_in_cast(process: Process, cast: Cast) -> str:
    """A node that runs a subclass of its peers' class has their role, unless it declares one of its own."""
    classes = {type(other) for other in cast.processes.values()} - {Process}
    bases = (base for base in reversed(type(process).__mro__) if base in classes)
    return process.role or next(bases, Process).__name__


def _default_standings(view: View) -> dict[Address, Standing]:
    """A leader gets its rank, and each node that waits for the answers of several others gets a tally."""
    leaders = elected_leaders(view)
    return {
        node: Standing("leader" if node in leaders else "member", tally=_tally_of_wait(view, node))
        for node in view.processes
    }


def _tally_of_wait(view: View, node: Address) -> Tally | None:
    """The tally of the first wait for several nodes that a process names in `waits_for`. None if there is none."""
    try:
        for awaited in awaited_by(node, view.processes[node]):
            quorum = awaited.quorum
            members = tuple(sorted(quorum.members))
            if len(members) < 2:
                continue
            heard = tuple(member for member in members if member in awaited.heard)
            needed = quorum.needed if isinstance(quorum, Majority) else 0
            template = "{what}: {count} in, needs {needed}" if needed else "{what}: {count} in"
            text = tr(template, what=translated(awaited.what), count=len(heard), needed=needed)
            return Tally(text, members, heard, needed, reached=quorum.reached(heard))
    except FAILURES:  # the default board is the last resort, so a user's odd `Awaited` must not break it
        return None
    return None


def elected_leaders(view: View) -> list[Address]:
    """The nodes that are up and act as leaders.

    A coordinator may say that it "leads" from the start, so that a fault such as "crash the leader" hits it. Nobody has
    elected it, so it is left out. We recognize it as the only node of its role.
    """
    cast = view.cast
    role_counts = Counter(role_of(cast.processes[node]) for node in cast.servers)
    fixed_leaders = [
        node for node, process in cast.processes.items() if role_counts[role_of(process)] == 1 and leads(process)
    ]
    return [node for node, process in view.processes.items() if leads(process) and node not in fixed_leaders]


def _default_grid(view: View, rows: tuple[Address, ...], field_texts: Mapping[Address, dict[str, str]]) -> Grid:
    """The table of the default board. `field_texts` has the most important fields of each node that is up, as texts.

    A `Chip` is a few words in a box. `tone_of` gives it the color that its text names, as for the value "red".
    """
    # The names come from the initial processes, so that a column stays while its nodes are down.
    all_names = [name for node in rows for name in _key_field_texts(view.cast.processes[node])]
    field_names = list(dict.fromkeys(all_names))
    columns = {index: Column(Chip(name.replace("_", " "), "grey")) for index, name in enumerate(field_names)}
    cells: dict[tuple[Address, int], Chip] = {}
    for node in rows:
        for index, name in enumerate(field_names):
            text = field_texts.get(node, {}).get(name, NOTHING)
            if text != NOTHING:
                cells[node, index] = Chip(text, tone_of(text))

    # The columns for decisions and for disks appear only if some node has something to show in them.
    decision_index = len(field_names)
    last_decisions = dict(view.decisions)
    for node, value in last_decisions.items():
        if node in rows:
            text = message_text(value)
            columns[decision_index] = Column(Chip(tr("decided"), "grey"))
            cells[node, decision_index] = Chip(text, tone_of(text, "green"), "solid")

    disk_index = decision_index + 1
    disk_column, disk_chips = _disk_column(view, rows)
    for node, chip in disk_chips.items():
        columns[disk_index] = disk_column
        cells[node, disk_index] = chip
    return Grid(rows, columns, cells)


def _default_badges(
    view: View, rows: tuple[Address, ...], field_texts: Mapping[Address, dict[str, str]]
) -> dict[Address, Chip]:
    """The word or two beside each node on the default board.

    A leader gets a star. The client of a service gets its last call or answer. Any other node that has no row in the
    table gets its first key field.
    """
    cast = view.cast
    badges = {}
    for node in cast.processes:
        badges[node] = Chip() if node in rows else _badge_of_first_field(field_texts.get(node, {}))
    if cast.service is not None:
        for node, decision in view.decisions:
            if node in cast.clients:
                badges[node] = Chip(cast.service.say(decision))
    for node in elected_leaders(view):
        badges[node] = Chip(tr("★ leader"))
    return badges


def _disk_column(view: View, rows: tuple[Address, ...]) -> tuple[Column, dict[Address, Chip]]:
    """The column about the disks, and its chip for each server. It shows an entry of the log, or else a record."""
    journals = {node: view.journal(node) for node in rows}
    if any(journals.values()):
        logs = logs_of(view, rows)
        if any(logs.disk.values()):
            return _log_column(view, logs, rows)
    chips = {}
    for node, records in journals.items():
        if records:
            ellipsis = "… " if len(records) > 1 else ""
            chips[node] = Chip(ellipsis + message_text(records[-1]), "grey")
    return Column(Chip(tr("its disk holds"), "grey")), chips


def _log_column(view: View, logs: Logs, rows: tuple[Address, ...]) -> tuple[Column, dict[Address, Chip]]:
    """Show each server's entry at the first index where the logs differ. A server without one shows its last entry."""
    differing_indexes = logs.differing  # the positions at which two logs have different entries, in ascending order
    chips = {}
    for node in rows:
        log = logs.of(node)
        if not log:
            continue
        last_index = max(log)
        has_differing_entry = bool(differing_indexes) and differing_indexes[0] in log
        index = differing_indexes[0] if has_differing_entry else last_index
        chip = logs.chip(node, index, is_writing=bool(unwritten(view, node)))
        ellipsis = " …" if index < last_index else ""
        chips[node] = chip._replace(text=f"[{index}] {chip.text}{ellipsis}")
    foot = Chip(tr("differ"), "amber") if differing_indexes else Chip()
    return Column(Chip(tr("its disk holds"), "grey"), foot), chips


def role_of(process: Process) -> str:
    """How a picture names the part that a process plays."""
    return process.role or type(process).__name__


def _key_field_texts(process: Process) -> dict[str, str]:
    """The first key fields of a process by name, each as a short text."""
    first_fields = list(key_values(process).items())[:MOST_FIELDS]
    return {name: _counted_if_long(text, vars(process).get(name)) for name, text in first_fields}


def _counted_if_long(text: str, value: object) -> str:
    """The text of a value, or "5 items" if the value is a collection whose text is too long."""
    is_named_tuple = hasattr(value, "_fields")
    if isinstance(value, Sized) and not isinstance(value, str | bytes) and not is_named_tuple and len(text) > LONGEST:
        return counted(len(value), "item")
    return text


def _badge_of_first_field(field_texts: dict[str, str]) -> Chip:
    """A badge with the first field that has a value. A state, such as READY, needs no name before it."""
    for name, text in field_texts.items():
        if text != NOTHING:
            label = text if name == "state" else f"{name.replace('_', ' ')} {text}"
            return Chip(label, tone_of(text))
    return Chip()


# -- checking a board --------------------------------------------------------------------------------------------------
# What a protocol's `board` returns is checked, so that a mistake is named here and does not surface in a renderer.

TONES = get_args(Tone)
LOOKS = get_args(Look)
RANKS = get_args(Rank)


def well_formed(board: Board) -> Board:
    """Check a board that a protocol has drawn, and return it. Raises TypeError or ValueError with a sentence."""
    _require_type(board, Board, "a board function must return")
    if isinstance(board.body, Grid):
        body_chips = _checked_chips_of_grid(board.body)
    elif isinstance(board.body, Tree):
        body_chips = _checked_chips_of_tree(board.body)
    elif isinstance(board.body, Diagram):
        body_chips = _checked_chips_of_diagram(board.body)
    else:
        body_chips = _checked_chips_of_bytes(board.body)
    for chip in (*board.badges.values(), board.note, *board.legend, *body_chips):
        check_chip(chip)
    for chip in _checked_chips_around_body(board):
        check_chip(chip)
    return board


def check_chip(chip: Chip) -> None:
    """Raise TypeError or ValueError with a sentence if a renderer could not draw this chip."""
    _require_type(chip, Chip, "each badge, cell, head, foot and note must be")
    _require_type(chip.text, str, "the text of a chip must be")
    _require_type(chip.label, str, "the label of a chip must be")
    for topic in (chip.topic, chip.label_topic):
        _require_type(topic, str, "a topic must be")
    if chip.tone not in TONES or chip.look not in LOOKS:
        raise ValueError(f"{chip.text!r} needs one of the tones {', '.join(TONES)} and looks {', '.join(LOOKS)}")


def _checked_chips_around_body(board: Board) -> Iterator[Chip]:
    """Check the standings, phases, thought and details of a board, and yield their texts as chips."""
    for standing in board.standings.values():
        _require_type(standing, Standing, "each standing must be")
        if standing.rank not in RANKS:
            raise ValueError(f"{standing.rank!r} is none of the ranks {', '.join(RANKS)}")
        if isinstance(standing.facts, Chip):  # a chip is a tuple, too, so a missing comma would go unnoticed
            raise TypeError("the facts of a standing must be a tuple of chips, not a single Chip")
        yield Chip(tone=standing.tone)
        yield from standing.facts
        yield from _checked_chips_of_tally(standing.tally)
    phases = board.phases
    if phases is not None:
        _require_type(phases, Phases, "the phases of a board must be")
        if any(index not in range(len(phases.names)) for index in (phases.current, *phases.elsewhere.values())):
            raise ValueError(f"a phase must be given by its index in {phases.names!r}")
        if phases.messages and len(phases.messages) != len(phases.names):
            raise ValueError(f"the messages of the phases must be one set of names for each of {phases.names!r}")
        yield from map(Chip, phases.names)
        yield Chip(phases.meaning, topic=phases.topic)
    if board.thought is not None:
        _require_type(board.thought, Thought, "the thought of a board must be")
        yield Chip(board.thought.text, topic=board.thought.topic)
    details: object = board.details  # a user's board may have anything here
    if isinstance(details, str):
        raise TypeError("the details of a board must be a set of topics, not a single str")
    yield from (Chip(topic=topic) for topic in board.details)


def _checked_chips_of_tally(tally: Tally | None) -> Iterator[Chip]:
    if tally is None:
        return
    _require_type(tally, Tally, "each tally must be")
    _require_type(tally.needed, int, "the number that a tally needs must be")
    for node in (*tally.counted, *tally.against):
        if node not in tally.members:
            raise ValueError(f"the tally {tally.text!r} counts {node!r}, which is none of its members")
    yield Chip(tally.text, topic=tally.topic)
    yield from map(Chip, tally.members)


# Each of the next four functions handles one kind of body. `well_formed` checks the chips that they yield.


def _checked_chips_of_bytes(body: Bytes) -> Iterator[Chip]:
    """Check a picture of bytes, and yield its texts. Each is wrapped in a chip, to be checked like one."""
    _require_type(body, Bytes, "the body of a board must be a Grid, a Tree or")
    yield Chip(body.title)
    for field in body.fields:
        _require_type(field.data, bytes, "the data of a field must be")
        yield Chip(field.name, field.tone)
        yield Chip(field.value)


def _checked_chips_of_diagram(diagram: Diagram) -> Iterator[Chip]:
    """Check that a diagram joins only its own stations, and yield its chips and texts."""
    for station in diagram.stations.values():
        yield Chip(station.title, label=station.purpose)
        yield from (occupant.chip for occupant in station.occupants)
    joined = list(diagram.ring or ())
    for pipe in diagram.pipes:
        joined += [pipe.source, pipe.target]
        yield Chip(pipe.label)
    for key in joined:
        if key not in diagram.stations:
            raise ValueError(f"{key!r} is no station of the diagram")


def _checked_chips_of_grid(grid: Grid) -> Iterator[Chip]:
    """Check the structure of a table, and yield its chips. Plain texts are wrapped in chips, to be checked alike."""
    yield from map(Chip, grid.rows)
    for column in grid.columns.values():
        _require_type(column, Column, "each column must be")
        yield column.head
        yield column.foot
        yield Chip(topic=column.topic)
        yield from _checked_chips_of_tally(column.tally)
    for row, key in grid.cells:
        if row not in grid.rows or key not in grid.columns:
            raise ValueError(f"the cell ({row!r}, {key!r}) is in no row and column of the grid")
    yield from grid.cells.values()
    if grid.brace:
        yield Chip(grid.brace.text, topic=grid.brace.topic)
    yield Chip(grid.title)
    for group in grid.groups:
        _require_type(group, Group, "each group must be")
        if group.column not in grid.columns or not set(group.rows) <= set(grid.rows):
            raise ValueError(f"the group of {group.rows!r} in {group.column!r} is in no rows and column of the grid")
        yield group.caption
        yield Chip(topic=group.topic)
    if grid.limit is not None:
        _require_type(grid.limit, Limit, "the limit of a grid must be")
        yield Chip(grid.limit.text, topic=grid.limit.topic)


def _checked_chips_of_tree(tree: Tree) -> Iterator[Chip]:
    """Check the structure of a tree, and yield its chips. A plain text is wrapped in a chip, to be checked like one."""
    for path, item in tree.items.items():
        _require_type(path, tuple, "each path must be")
        _require_type(item, Item, "each item must be")
        yield item.chip
        yield Chip(item.detail)
        yield from map(Chip, path)
    for watch in tree.watches:
        if watch.path not in tree.items:
            raise ValueError(f"{watch.node} watches {watch.path!r}, which is no item of the tree")


def _require_type(value: object, expected: type, sentence_start: str) -> None:
    if not isinstance(value, expected):
        raise TypeError(f"{sentence_start} a {expected.__name__}, not a {type(value).__name__}")
