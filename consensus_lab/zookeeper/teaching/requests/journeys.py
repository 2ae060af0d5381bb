"""Offers recorded requests to the screen, to a lecture and to the site, in the form of `presentation.journey`."""

import re
from base64 import b64decode
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from math import inf
from pathlib import Path
from typing import NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.net.journal import batch_at
from consensus_lab.presentation.journey import RequestRow, StepDescription
from consensus_lab.presentation.picture import Board, Chip
from consensus_lab.zookeeper.core.txn_log_format import Entry, LogError
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.serve.storage.txn_log_file import entries_of
from consensus_lab.zookeeper.teaching.explained import transaction
from consensus_lab.zookeeper.teaching.requests import chains, pieces, telling
from consensus_lab.zookeeper.teaching.requests.events import FULL, Event, Parser, Recorded, now, older
from consensus_lab.zookeeper.teaching.requests.fields import command_name
from consensus_lab.zookeeper.teaching.requests.lives import Joining, Life
from consensus_lab.zookeeper.wire.jute import JuteError
from consensus_lab.zookeeper.wire.numbers import hexadecimal, zxid_text

FILE = "requests.jsonl"
LARGEST = 16 * FULL  # bytes; a file may end with the long lines of a large batch
EXAMPLE = Path(__file__).with_name("example")
"""The recordings of three real servers, cut down to one request."""
MOST_BYTES = 1024  # of a record on disk


class RecordedRequest:
    """A `Journey`. `folders` has the folder of each server's recording."""

    def __init__(self, life: Life, folders: Mapping[int, Path]) -> None:
        self.life = life
        self.steps = life.steps
        self.key = life.origin
        self.is_write = bool(life.zxid)
        self.has_record = life.first("fsync") is not None
        self._folders = folders

    def listed(self) -> RequestRow:
        life = self.life
        try:
            clock = f"{datetime.fromtimestamp(life.origin.at / 1e6).astimezone():%H:%M:%S}"
        except OverflowError, ValueError, OSError:  # a damaged recording may have any time
            clock = "?"
        outcome = telling.outcome(life)
        zxid = zxid_text(life.zxid) if life.zxid else ""
        cells = (clock, str(life.origin.server), hexadecimal(life.session), telling.title(life), outcome, zxid)
        return RequestRow(cells, has_failed=outcome not in ("OK", ""))

    def heading(self) -> str:
        parts = [telling.title(self.life), tr("session {id}", id=hexadecimal(self.life.session))]
        if self.life.zxid:
            parts.append(f"zxid {zxid_text(self.life.zxid)}")
        return " · ".join(parts)

    def summary(self) -> list[str]:
        return telling.summary(self.life)

    def told(self, at: int) -> StepDescription:
        step = self.steps[at]
        time = f"+{(step.at - self.steps[0].at) / 1000:.2f} ms"
        return StepDescription(time, telling.sentence(self.life, step), telling.taught(self.life, step))

    def picture(self, at: int) -> Board:
        return pieces.board(self.life, at)

    def diagram(self, at: int) -> Board | None:
        return Board({}, chains.three_chains(self.life, at)) if chains.fits_three_chains(self.life) else None

    def packet(self, at: int) -> Board | None:
        return telling.packet(self.steps[at]) if self.steps[at].fields else None

    def source(self, at: int) -> list[tuple[str, str]]:
        step = self.steps[at]
        functions = []
        for code in dict.fromkeys([telling.function_of(step), *step.code]):
            place = tr("{file}, line {number}", file=code.file, number=code.line)
            functions.append((f"{place} · {telling.whose(code)}", code.source))
        return functions

    def record(self, at: int) -> list[Chip]:
        step = self._nearest_fsync(self.steps[at])
        file = self._folders[step.server] / step.text
        read = _in_journal if self.life.way == "log" else _in_log
        with suppress(OSError, ValueError, LogError, JuteError):
            paragraphs = list(read(file, step)) if file.is_file() else []
            if paragraphs:
                return paragraphs
        return [Chip(tr("{path} no longer has this record at offset {offset}.", path=file, offset=step.number), "red")]

    def _nearest_fsync(self, step: Event) -> Event:
        """Return the step itself if it is an fsync. Otherwise prefer one of the same server."""
        if step.kind == "fsync":
            return step
        fsyncs = [other for other in self.steps if other.kind == "fsync"]
        on_same_server = [fsync for fsync in fsyncs if fsync.server == step.server]
        return (on_same_server or fsyncs)[0]


def _in_log(file: Path, fsync: Event) -> Iterator[Chip]:
    """Yield the record and the two before it, in the words of `zk explain --bytes`. Yield nothing if it is gone."""
    offset = fsync.number
    entries = deque[Entry](maxlen=3)
    for entry in entries_of(file):
        entries.append(entry)
        if entry.start >= offset:
            break
    if not entries:
        return
    record = entries[-1]
    if record.start != offset or record.zxid not in fsync.zxids:
        return

    yield Chip(f"consensus-lab zk explain --bytes {file}", "blue")
    for entry in entries:
        yield Chip(f"{entry.start:>8}  {transaction(decode_txn(entry.body))}", "amber" if entry is record else "grey")
    size = record.end - offset
    with file.open("rb") as opened:
        opened.seek(offset)
        digits = opened.read(min(size, MOST_BYTES)).hex(" ", -4)  # in groups of four bytes
    yield Chip(" " * 10 + _marked_if_cut(digits, size))


def _in_journal(file: Path, fsync: Event) -> Iterator[Chip]:
    """Yield the batch of the journal that has the command. Yield nothing if it is gone."""
    batch = batch_at(file.read_bytes(), fsync.number)
    # After a snapshot the journal is written anew, and another batch may begin at this offset.
    if batch is None or _commands_in_batch(batch).isdisjoint(fsync.commands):
        return
    yield Chip(
        tr("{path} is the journal of the replicated log. This batch has the command, in base64:", path=file), "blue"
    )
    text = batch[:MOST_BYTES].decode(errors="replace")
    yield Chip(f"{fsync.number:>8}  {_marked_if_cut(text, len(batch))}", "amber")


def _commands_in_batch(batch: bytes) -> set[str]:
    """Return the names of the commands in a batch of a journal, whose JSON has bytes as texts in base64."""
    texts = re.findall(rb'"([A-Za-z0-9+/]+=*)"', batch)
    return {command_name(b64decode(text)) for text in texts if len(text) % 4 == 0}


def _marked_if_cut(beginning: str, whole_size: int) -> str:
    return f"{beginning} …" if whole_size > MOST_BYTES else beginning


Stamp = tuple[int, int]
"""The size of a file, and the time of its last change."""


class _File(NamedTuple):
    """What has been read of one file."""

    stamp: Stamp
    parser: Parser
    recorded: Recorded


class RecordedRequests:
    """The `Journeys` in these files, or in the folders of servers or of an ensemble. They may still grow.

    The two options are for servers that are running. With `most_events`, only so many of each server's latest events
    are kept. A request is left out until it is `least_age` seconds old, because the servers may still be working on it.
    """

    def __init__(self, *places: Path, most_events: int | None = None, least_age: float = 0) -> None:
        self._places = places
        self._most_events = most_events
        self._least_age = least_age
        self._has_young_requests = False  # whether the last read has left out a request for its age
        self._files: dict[Path, _File] = {}
        self.all: list[RecordedRequest] = []
        self.problem = ""

    def open(self) -> RecordedRequests:
        """Read for the first time. Raises BadInput."""
        if not self._read():
            named = ", ".join(map(str, self._places))
            raise BadInput(tr("{path} has no recording of requests: start the servers with --requests", path=named))
        return self

    def read(self) -> bool:
        try:
            return self._read()
        except BadInput as error:
            is_new_problem = str(error) != self.problem
            self.problem = str(error)
            return is_new_problem

    def _read(self) -> bool:
        """Read the files that have changed, and return whether the requests may have. Raises BadInput."""
        read_at = now()
        try:
            # Parsing is slow. If it came between two files, they would end at different moments of the run.
            contents = {file: self._contents_of(file) for file in files_in(self._places)}
        except FileNotFoundError:  # its server has just begun the next file, or has ended
            return False
        found = {}
        for file, (stamp, data) in contents.items():
            if data is None:
                found[file] = self._files[file]
            elif data:
                parser = self._parser_for(file, data)
                found[file] = _File(stamp, parser, parser.read_on(data, str(file)))
        if not found or (found == self._files and not self._has_young_requests):
            return False

        self._files = found
        recordings = [self._kept_of(file) for file in found]
        folders = {known.recorded.server: file.parent for file, known in found.items()}
        self.all = [RecordedRequest(life, folders) for life in self._whole_lives(recordings, read_at)]
        damaged = sum(each.damaged for each in recordings)
        self.problem = tr("Damaged lines skipped: {count}", count=damaged) if damaged else ""
        return True

    def _contents_of(self, file: Path) -> tuple[Stamp, bytes | None]:
        """Return a file's stamp, and its bytes if it has changed. Raises BadInput or FileNotFoundError."""
        try:
            status = file.stat()
            if status.st_size > LARGEST:
                raise BadInput(tr("{path} is not a recording of requests: name another file", path=file))
            stamp = (status.st_size, status.st_mtime_ns)
            is_unchanged = file in self._files and self._files[file].stamp == stamp
            return stamp, None if is_unchanged else file.read_bytes()
        except FileNotFoundError:
            raise
        except OSError as error:
            raise BadInput(tr("cannot read {path}: {reason}", path=file, reason=error.strerror)) from None

    def _whole_lives(self, recordings: Sequence[Recorded], read_at: int) -> list[Life]:
        """Return the requests, except for those that may lack steps only because of the two options."""
        complete_from = self._complete_from(recordings)
        lives = [life for life in Joining(recordings).lives if life.origin.at >= complete_from]
        if not self._least_age:
            return lives
        # Under a heavy load, all events that are kept may be younger than that. Then list the older half.
        middle = (complete_from + read_at) / 2
        latest_beginning = max(read_at - self._least_age * 1e6, middle)
        old_enough = [life for life in lives if life.origin.at <= latest_beginning]
        self._has_young_requests = len(old_enough) < len(lives)
        return old_enough

    def _complete_from(self, recordings: Sequence[Recorded]) -> float:
        """Return the time from which the events of all servers are kept. The busiest server's begin last."""
        events_by_server: defaultdict[int, list[Event]] = defaultdict(list)
        for recorded in recordings:
            events_by_server[recorded.server] += recorded.events
        shortened = [events for events in events_by_server.values() if len(events) == self._most_events]
        return max((events[0].at for events in shortened), default=-inf)

    def _parser_for(self, file: Path, data: bytes) -> Parser:
        """Return the parser that has read the beginning of a file, perhaps before it became the older one."""
        for path, known in self._files.items():
            if file in (path, older(path)) and known.parser.has_begun(data):
                return known.parser
        return Parser(self._most_events)

    def _kept_of(self, file: Path) -> Recorded:
        """Return what a file has. An older file gets only the room for events that the newer one leaves."""
        recorded = self._files[file].recorded
        if self._most_events is None:
            return recorded
        newer_count = sum(len(known.recorded.events) for path, known in self._files.items() if older(path) == file)
        surplus = len(recorded.events) + newer_count - self._most_events
        return recorded._replace(events=recorded.events[max(surplus, 0) :])

    def lines(self) -> Iterator[str]:
        """All requests with their steps, for a reader without the screen. No user's text can begin a line."""
        for request in self.all:
            lines = [request.heading()]
            for at in range(len(request.steps)):
                time, sentence, code = request.told(at)
                lines.append(f"{at + 1:>4} {time:>11}  {sentence}")
                lines.append(" " * 18 + code)
            for line in (*lines, *request.summary(), ""):
                yield " ".join(line.splitlines())
        if self.problem:
            yield self.problem


def files_in(places: Iterable[Path]) -> list[Path]:
    """Return the recordings that exist now, the older one of each server first."""
    newest_files = []
    for place in places:
        if place.is_dir():  # the folder of a server, or of an ensemble
            newest_files += [place / FILE, *sorted(place.glob(f"server*/{FILE}"))]
        else:
            newest_files.append(place)
    files = []
    for newest in dict.fromkeys(newest_files):
        files += [older(newest), newest]
    return [file for file in dict.fromkeys(files) if file.is_file()]


def example() -> RecordedRequest:
    """A create at a follower, which fires a watch: for the chapter on the server's inside, and for a lecture."""
    return RecordedRequests(EXAMPLE).open().all[-1]
