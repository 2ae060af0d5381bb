"""Reads a turn from its file, ``turns/NAME.toml``. The stored run of each move is beside it, in ``NAME.MOVE.txt``.

The course's stories change between releases, and a stored run must match its story step by step. A turn therefore names
the release whose stories it plays, as a lecture does. The file steps.toml follows the same rules.
"""

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from consensus_lab.course.turns.file_format import (
    FORMAT,
    NAME,
    RELEASE_OF_FORMAT_1,
    check_version,
    located_story,
    read_keys,
)
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.descriptor import descriptor, descriptors
from consensus_lab.scenarios.released_stories import named_scenario
from consensus_lab.scenarios.releases import current_release, read_release
from consensus_lab.scenarios.scenario import Scenario, load_scenario
from consensus_lab.scenarios.script import Beat, read_beats
from consensus_lab.user_code.user_files import read_text, suggest

RUN_HEADER = re.compile(r"(?P<key>format|release) ?[:：] ?(?P<value>.*)", re.IGNORECASE)
FOLDER = "turns"
"""The folder of a protocol's turns, beside that of its stories."""
MOST_MOVES = 4
"""No more moves fit below the board in a terminal of 80x24."""


@dataclass(frozen=True)
class Move:
    """One thing that the node can do. Its texts are in English, so pass them to `translated` before showing them."""

    name: str
    text: str = ""  # what the learner chooses, such as "Abort, and release the lock"
    # The class whose rule makes this move: FILE.py:CLASS, or a reference such as "teaching.turns.moves:Waits". The
    # protocol's own move has none.
    rule: str = ""
    why: str = ""  # explains what the move's run has shown

    @property
    def is_protocols(self) -> bool:
        return not self.rule


@dataclass(frozen=True)
class Turn:
    """A moment of a story at which a node has a choice. The fields up to `move` are the keys of its file."""

    story: str  # a story of the same protocol, PROTOCOL/NAME, or a file
    before: str = ""  # the beginning of the step in which the node acts; " #2" selects the second such step
    cast: str = ""  # changes to the story's cast, besides giving the node's role its usual class
    question: str = ""  # tells the learner what the node knows, and asks for its move
    event: str = ""  # the words beside the node, if "timer ran out" or "just restarted" would miss the point
    heard: Mapping[str, str] = field(default_factory=dict, hash=False)  # what other nodes have said, by their names
    harm: tuple[str, ...] = ()  # the invariants that a client would notice; by default, all that the story checks
    goal: str = ""  # a claim such as "p1 decided"; a move stalls if only the protocol's move leads there
    synchronous: bool = False  # whether the protocol assumes that messages always arrive before timers run out
    format: int = 1
    release: str = RELEASE_OF_FORMAT_1  # whose version of the story it plays
    move: tuple[Move, ...] = ()

    file: Path | None = None  # not a key: where the turn was read from

    @property
    def moves(self) -> tuple[Move, ...]:
        """The moves, in the order in which the learner sees them."""
        return self.move

    @property
    def protocols_move(self) -> Move:
        return next(move for move in self.moves if move.is_protocols)

    @property
    def path(self) -> Path:
        assert self.file is not None
        return self.file

    def run_file(self, move: Move) -> Path:
        """The file with the stored run of a move."""
        return self.path.with_name(f"{self.path.stem}.{move.name}.txt")


def turns_of(protocol: str) -> dict[str, Path]:
    """The files of a protocol's turns, by names such as ``two-phase-commit/in-doubt``."""
    folder = descriptor(protocol).material(FOLDER)
    files = sorted(folder.glob("*.toml")) if folder else []
    return {f"{protocol}/{file.stem}": file for file in files}


def load_turn(name: str) -> Turn:
    """Read a turn, given as ``PROTOCOL/NAME`` or as the path of its file. Raises BadInput."""
    if name.lower().endswith(".toml"):
        return _read(Path(name), _protocol_with(Path(name)))
    protocol = name.partition("/")[0]
    known = turns_of(protocol)
    if name not in known:
        advice = suggest(name, known) if known else "a turn is named PROTOCOL/NAME, or is a file that ends in .toml"
        raise BadInput(f"there is no turn {name!r}; {advice}")
    return _read(known[name], protocol)


def _protocol_with(file: Path) -> str:
    """The name of the installed protocol that has this file among its turns. Empty if there is none."""
    folder = Path(os.path.abspath(file)).parent
    if folder.name == FOLDER and os.path.isdir(folder):
        for subject in descriptors():
            own_folder = subject.material(FOLDER)
            if own_folder and own_folder.samefile(folder):
                return subject.name
    return ""


def load_story(name: str) -> Scenario:
    """Load a story by its file, as ``PROTOCOL/NAME``, or as ``PROTOCOL/NAME@RELEASE``. Raises BadInput."""
    return named_scenario(name, load_scenario)


def run_header() -> str:
    """The lines with which a new stored run begins."""
    return f"format: {FORMAT}\nrelease: {current_release()}\n\n"


def read_run(file: Path) -> tuple[Beat, ...]:
    """Read the script of a stored run. Raises BadInput if its header asks for a later version of this program."""
    beats = list(read_beats(read_text(file)))
    header: dict[str, object] = {}
    while beats and (line := RUN_HEADER.fullmatch(beats[0].text)):
        value = line["value"]
        header[line["key"].lower()] = int(value) if re.fullmatch("[0-9]{1,9}", value) else value
        del beats[0]
    check_version(header, file)
    return tuple(beats)


def _read(file: Path, protocol: str) -> Turn:
    turn = read_keys(Turn, file)
    mistake = _mistake_in(turn)
    if mistake:
        raise BadInput(f"{file}: {mistake}")
    release = read_release(turn.release)
    story = located_story(turn.story, file.parent, release, protocol)
    if not protocol and NAME.fullmatch(story):
        advice = "name the story as PROTOCOL/NAME, or by the path of its file"
        raise BadInput(f"{file}: this turn belongs to no installed protocol, so {advice}")
    return replace(turn, story=story, release=release, file=file)


def _mistake_in(turn: Turn) -> str:
    """Say what is wrong with the keys of a turn. Empty if nothing is."""
    if not turn.before.strip():
        return "the key before is missing; it names the step in which the node acts, such as 'fire p2 Timeout'"
    if not turn.question.strip():
        return "the key question is missing"
    if not 2 <= len(turn.moves) <= MOST_MOVES:
        return f"a turn needs 2 to {MOST_MOVES} tables [[move]], but this one has {len(turn.moves)}"
    names = [move.name for move in turn.moves]
    for move in turn.moves:
        if not NAME.fullmatch(move.name):
            return f"the name {move.name!r} may only have lowercase letters, digits and hyphens"
        if names.count(move.name) > 1:
            return f"two moves have the name {move.name}"
        if not move.text.strip():
            return f"the move {move.name} has no text"
    if sum(move.is_protocols for move in turn.moves) != 1:
        return "exactly one move must have no key rule, namely the protocol's own move"
    return ""
