"""Finds how a protocol wants to be drawn. All of it is optional:

- ``board(view)`` returns a `kernel.picture.Board`. ``BOARDS`` names several such functions; the first is the usual one.
- ``phase(message)`` gives several kinds of message and timer one name, so that they make one round. `QUIET` means that
  they get no round, and None that the kind has its own.
- ``say(event)`` returns the sentence of a round; see `kernel.picture.Event`.
- ``WORDING`` gives facts about single steps instead, from which the sentence is built; see `kernel.facts`.

They stand beside ``cast`` in a protocol's file, or in the module ``board`` of its package. They only draw, so an
error in one of them stops nothing: the general picture or sentence is shown instead.
"""

from __future__ import annotations

import importlib
import importlib.util
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import ModuleType
from typing import Any, NamedTuple

from consensus_lab.board.default import default_board
from consensus_lab.board.well_formed import well_formed
from consensus_lab.kernel import Cast, View
from consensus_lab.kernel.cast import protocol_reference
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.facts import Fact, Wording
from consensus_lab.kernel.picture import Board, Chip, Event
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import protocol
from consensus_lab.scenarios.stand_ins import StandIn
from consensus_lab.scenarios.time_limit import PATIENCE, time_limit
from consensus_lab.scenarios.user_files import BadInput

FAILURES = (Exception, SystemExit, TimeLimit)


class Style(NamedTuple):
    """The functions of a protocol."""

    boards: Mapping[str, Callable[[View], Board]]
    phases: Callable[[Any], str | None] | None = None
    says: Callable[[Event], str | None] | None = None
    wording: Wording = Wording()

    def board(self, name: str, view: View) -> Board:
        """The board of this name. If it fails, the default board with a note that says why."""
        try:
            with time_limit(PATIENCE):
                return well_formed(self.boards[name](view))
        except FAILURES as error:
            why = tr("The function for this board failed: {error}", error=f"{type(error).__name__}: {error}")
            return default_board(view)._replace(note=Chip(why, "red"))

    def phase(self, message: Any) -> str | None:
        """The name of the phase of a message or timer, if it has one."""
        return _text_of(self.phases, message)

    def say(self, event: Event) -> str | None:
        """The protocol's own sentence for a round, if it has one."""
        return _text_of(self.says, event)

    def record(self, record: Any) -> str | None:
        """The protocol's own words for a record of a journal, if it has some."""
        return _text_of(self.wording.of_record, record)


def style_of(cast: Cast) -> Style:
    """Each function from the first place that has it. A cast with stand-ins gets none: they cannot read those."""
    if any(isinstance(process, StandIn) for process in cast.processes.values()):
        return Style({"state": default_board})
    homes = list(_homes(cast))

    def first(name: str) -> Any:
        return next((found for home in homes if callable(found := getattr(home, name, None))), None)

    wording = next((found for home in homes if isinstance(found := getattr(home, "WORDING", None), Wording)), Wording())
    say = None if first("say") == wording.say else first("say")
    for home in homes:
        if isinstance(several := getattr(home, "BOARDS", None), Mapping) and several:
            return Style(several, first("phase"), say, wording)
        if callable(one := getattr(home, "board", None)):
            return Style({"state": one}, first("phase"), say, wording)
    return Style({"state": default_board}, first("phase"), say, wording)


def _homes(cast: Cast) -> Iterator[Any]:
    """The file that made the cast, the protocol of its name, and the modules of its processes."""
    for name in dict.fromkeys((protocol_reference(cast), cast.protocol)):
        try:
            found = protocol(name)
        except BadInput:
            continue
        is_package = isinstance(found, ModuleType) and hasattr(found, "__path__")
        inner = f"{found.__name__}.board" if is_package else ""
        yield importlib.import_module(inner) if inner and importlib.util.find_spec(inner) else found
    yield from (sys.modules.get(type(process).__module__) for process in cast.processes.values())


def facts_of(function: Callable[..., Iterable[Fact]] | None, *arguments: Any) -> list[Fact]:
    """What a function of a `Wording` says. It may fail on the processes of a student, and then says nothing."""
    try:
        return list(function(*arguments)) if function else []
    except FAILURES:
        return []


def _text_of(function: Callable[[Any], str | None] | None, argument: Any) -> str | None:
    try:
        text = function(argument) if function else None
    except FAILURES:
        return None
    return text if isinstance(text, str) else None
