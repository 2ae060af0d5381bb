"""Follows a running ensemble: turns the events that its servers record into steps of the simulator, almost live."""

import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from math import inf
from pathlib import Path
from tempfile import gettempdir, mkdtemp

from consensus_lab.kernel import Address, View, message
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.notation import forget_texts
from consensus_lab.kernel.state.layout import forget_known_values
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.net.platforms.processes import hire_janitor
from consensus_lab.net.right_of_way import give_way
from consensus_lab.presentation.facts import Event, with_articles
from consensus_lab.presentation.picture import Board
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.words import captions
from consensus_lab.sim import Deliver, Submit, Sync, World, WorldStep
from consensus_lab.sim.moves import Skipped
from consensus_lab.zookeeper.serve.event_files import Reader
from consensus_lab.zookeeper.teaching.recordings import forgetting, recording
from consensus_lab.zookeeper.teaching.recordings.bursts import Folding
from consensus_lab.zookeeper.teaching.recordings.merging import SOON, Merging
from consensus_lab.zookeeper.teaching.recordings.recording import ENDS, Entry, read_line, read_recordings
from consensus_lab.zookeeper.teaching.recordings.stand_in_rules import stand_in_with
from consensus_lab.zookeeper.teaching.recordings.znodes import (
    Changes,
    boards_of,
    committed_tree,
    earlier_writes,
    recorded_error,
)

PREFIX = "consensus-lab-zk-"
ELSEWHERE = "data-folder"  # a file that names the folder of --data
RECORDINGS = "server*/heard.jsonl"
LAG = 200_000  # microseconds until a recorded line is in its file, at most
READ_AT_ONCE = 1 << 16  # bytes of one recording
READ_AHEAD = 2 * SOON
"""The microseconds of a backlog that are read before they are repeated. `Merging` must look further than SOON."""
STEPS_AT_ONCE = 500
"""The steps that one call of `news` repeats, so that the screen gets news while there is a backlog."""
BUSY_RATE = 100
"""The steps a second from which writes are folded into bursts. A write on three servers takes about eleven."""
LONGEST_BUSY_LOG = 2 * forgetting.KEPT
LONGEST_CALM_LOG = 150
"""The lengths at which logs are shortened. Outside of a burst that takes a round of its own, so it is done later."""


@message
class Burst:
    """Stands for the steps in which the leader has committed `count` writes, of which the `last` has this zxid."""

    count: int
    last: m.Zxid
    has_steps: bool = True  # Otherwise the simulator has only forgotten old writes.

    def round_name(self) -> str:
        return tr("burst") if self.count else tr("later")


class Following:
    """Follows the servers of `zk ensemble` with this folder. Raises BadInput if there are none.

    `classes` have the user's rules for the election and ZAB that the servers run. They are None if that is not known.
    `feed.Followed` explains the public fields.
    """

    def __init__(self, folder: Path, classes: Sequence[type] | None = None) -> None:
        paths = sorted(folder.glob(RECORDINGS))
        if not paths:
            raise BadInput(
                f"{folder}: no ensemble runs here, or it has --no-record; "
                "`zk ensemble` prints the folder of its servers"
            )
        first_lines = read_recordings(paths, most_bytes=1)
        self._readers = {node: Reader(path) for node, path in zip(first_lines, paths, strict=True)}
        self._read_until = dict.fromkeys(first_lines, 0)  # the time of the last event that was read
        self._running = set(first_lines)
        self._has_ended = False
        self.warnings: list[str] = []
        self._merging = Merging(first_lines, stand_in_with(classes or (), self.warnings.append))
        self._merging.has_users_rules = classes is not None
        self._merging.warnings = self.warnings
        self.wrong_trees = self._merging.wrong_trees
        self._first_changes = self._merging.changes  # until some writes are forgotten

        self.start = self._merging.world
        self.boards: Mapping[str, Callable[[View], Board]] = boards_of(
            self._first_changes, self._merging.trees, self._merging.losses
        )
        self._folding = Folding(self.start, is_of_a_write, BUSY_RATE, summarize)
        self._merging.after_step = self._fold_early
        self.captions = self._folding.captions
        self.splits = self._folding.splits
        self.awaits_restarts = False
        self.has_violation = False
        self.complete_until = time.time()
        self.start_time = self._merging.began / SECOND

    def goes_on(self) -> bool:
        """Return whether a server still runs or may be restarted, so that more steps may come."""
        if self._has_ended:
            return False
        return self.awaits_restarts or bool(self._running) or self.lags() or self._folding.is_in_burst

    def lags(self) -> bool:
        """Return whether the last call of `news` has left events for the next one."""
        has_unread_lines = not all(reader.is_at_end for reader in self._readers.values())
        return not self._has_ended and (self._merging.lags or has_unread_lines)

    def news(self) -> Sequence[WorldStep]:
        """Return the steps since the last call. If there are very many, it returns the first ones, and then `lags`."""
        if self._has_ended:
            return ()
        try:
            known_until = self._read()
        except OSError, BadInput:
            # Without one server's events, those of the others would make a run that never was.
            return self._end(lost())
        merging = self._merging
        steps_before = merging.world.steps
        merging.run(known_until, STEPS_AT_ONCE)
        has_new_steps = merging.world.steps > steps_before
        self._fold_new_steps()
        if has_new_steps:
            self._check_and_forget()
        self.complete_until = min(merging.next_time, known_until) / SECOND

        if not merging.lags and known_until >= self._end_of_full_recording():
            warning = tr("A server's recording is full, so the board shows no more rounds. The servers keep running.")
            # The screen shows the first warning and the last, which may be of a lost write. So this one goes first.
            self.warnings.insert(0, warning)
            return self._end(warning)
        return self._folding.take(is_calm=not has_new_steps and not self.lags())

    def _end(self, reason: str) -> Sequence[WorldStep]:
        self._has_ended = True
        self._folding.say(reason)
        return self._folding.take(is_calm=True)

    # -- reading -------------------------------------------------------------------------------------------------------

    def _read(self) -> float:
        """Read on in the recordings, and return the time up to which all events are known. Raises OSError, BadInput."""
        known_until: float = time.time_ns() // 1000 - LAG
        wanted_until = self._merging.next_time + READ_AHEAD
        for node, reader in self._readers.items():
            if self._read_until[node] < wanted_until:
                self._read_on(node, reader)
            else:
                reader.is_at_end = False  # It may have grown since the last read.
            if not reader.is_at_end:
                known_until = min(known_until, self._read_until[node])
        return min(known_until, self._end_of_full_recording())

    def _read_on(self, node: Address, reader: Reader) -> None:
        is_first_read = reader.offset == 0
        lines = reader.lines(READ_AT_ONCE)
        if is_first_read:
            del lines[:1]  # The merging has begun with the first line.
        for line in lines:
            give_way()
            at, kind, facts = read_line(line.decode(errors="replace"), str(reader.path))
            if kind == "up" and node in self._running:  # A killed server cannot record its own end.
                self._merging.add(Entry(at - 1, node, "killed", ()))
            self._merging.add(Entry(at, node, kind, facts))
            self._read_until[node] = at
            if kind == "up":
                self._running.add(node)
            elif kind in ENDS:
                self._running.discard(node)

    def _end_of_full_recording(self) -> float:
        """Return the time from which some server has recorded nothing, because its file is full."""
        full = [node for node, reader in self._readers.items() if reader.offset >= recording.MOST_BYTES]
        return min((self._read_until[node] for node in full), default=inf)

    # -- keeping up ----------------------------------------------------------------------------------------------------

    def _fold_early(self) -> None:
        """Let go of the worlds of a burst as soon as it is known to be one.

        One ACK for a large batch takes a step for each of its writes, and each world has the whole batch in its logs.
        Together they would need hundreds of megabytes.
        """
        steps = self._merging.steps
        if self._folding.is_busy_at(steps[-1].now) or len(steps) >= 2 * BUSY_RATE:
            self._fold_new_steps()

    def _fold_new_steps(self) -> None:
        """Move the new steps from the merging to the folding, and their narration between them."""
        merging = self._merging
        folded_count = 0
        for position in sorted(merging.captions):  # Each partition has a caption, too.
            self._folding.add(merging.steps[folded_count:position])
            folded_count = position
            for sentence in merging.captions[position]:
                self._folding.say(sentence)
            for split_position, sides in merging.splits:
                if split_position == position:
                    self._folding.split(sides)
        self._folding.add(merging.steps[folded_count:])
        merging.steps.clear()
        merging.captions.clear()
        merging.splits.clear()

    def _check_and_forget(self) -> None:
        """Check the invariants, and forget the old writes if the logs have grown long."""
        merging = self._merging
        folding = self._folding
        world = merging.world
        self._check(world)
        was_in_burst = folding.is_in_burst
        longest_allowed = LONGEST_BUSY_LOG if was_in_burst else LONGEST_CALM_LOG
        if forgetting.longest_log(world) > longest_allowed:
            tree = committed_tree(self._first_changes, merging.trees, world, merging.losses)
            shown_tree = committed_tree(self._first_changes, merging.trees, folding.last_shown)
            if shown_tree.is_crowded:  # Otherwise the board would draw a forgotten znode as a deleted one.
                tree = tree.without_old_znodes()
            earlier = earlier_writes(world, tree, merging.changes)
            merging.changes = earlier.later_changes
            merging.forget_old_events()
            world = forgetting.forget(world, earlier)
            forget_known_values()
            forget_texts()
            folding.hold(world)
            if not was_in_burst:
                folding.end_burst()
        merging.world = forgetting.unshared(world)

    def _check(self, world: World) -> None:
        """Warn of the first violated invariant. The warning stays, because the rounds that show it may not."""
        if self.has_violation:
            return
        has_lost_track = any(getattr(process, "lost_track", "") for process in world.processes.values())
        violations = () if has_lost_track else world.violations()
        if violations:
            self.has_violation = True
            self.warnings.append(f"✗ {with_articles(violations[0].in_words)}")

    def say(self, event: Event) -> str | None:
        """Return the sentence of a round."""
        burst = event.deliveries[-1].message
        if not isinstance(burst, Burst):
            return _with_rejection(captions.say(event), event, self._first_changes)
        if not burst.has_steps:
            return tr("The board forgets old writes to save memory. Nothing happens on the servers in this round.")
        if burst.count == 0:
            return tr("The board skips some messages about writes. None of them commits a new write.")
        if burst.count == 1:
            return tr("The write {last} is committed. The board skips its messages.", last=brief(burst.last))
        first = m.Zxid(burst.last.epoch, burst.last.counter - burst.count + 1)
        return tr(
            "{count} writes are committed, from {first} to {last}.",
            count=burst.count,
            first=brief(first),
            last=brief(burst.last),
        )


def _with_rejection(sentence: str | None, event: Event, changes: Changes) -> str | None:
    """A rejected write is a transaction, too. Say so when it is committed, or it would look like a success."""
    packet = event.deliveries[-1].message
    txn = captions.recorded_txn(packet, event.after) if isinstance(packet, m.COMMIT | m.INFORM) else None
    if txn is None or not recorded_error(changes, event.after, txn.body.what):
        return sentence
    return tr("{zxid} is a rejected write, so it changes nothing. {said}", zxid=brief(txn.zxid), said=sentence or "")


def is_of_a_write(step: WorldStep) -> bool:
    """Return whether a step is one of those that every write takes."""
    choice = step.choice
    if not isinstance(choice, Deliver):
        return isinstance(choice, Submit | Sync)
    if isinstance(choice.message, m.ACK):
        return choice.message.zxid.counter != 0  # The counter 0 acknowledges a new leader.
    return isinstance(choice.message, m.REQUEST | m.PROPOSAL | m.COMMIT | m.INFORM)


def summarize(before: World, after: World) -> Skipped:
    """Return the choice that stands for a burst between these worlds. A burst has no election, and no crash."""
    peers = running(after, Peer)
    furthest = max(peers, key=lambda node: (peers[node].last_committed, peers[node].leads))
    last = peers[furthest].last_committed
    last_before = max(peer.last_committed for peer in running(before, Peer).values())
    counter_before = last_before.counter if last_before.epoch == last.epoch else 0
    return Skipped(furthest, Burst(last.counter - counter_before, last, has_steps=after.steps > before.steps))


def lost() -> str:
    """What the screen says when it can read no further."""
    return tr("The ensemble cannot be followed any further: it has ended, or a recording is damaged.")


@contextmanager
def ensemble_folder(data: Path | None) -> Iterator[Path]:
    """The folder for the servers of an ensemble: `data`, or a temporary one. Meanwhile `newest_ensemble` finds it."""
    temporary = Path(mkdtemp(prefix=PREFIX))
    with hire_janitor(temporary):  # leaving the block closes its input, and waits for it
        if data is not None:
            (temporary / ELSEWHERE).write_bytes(os.fsencode(data.absolute()))
        yield (data or temporary).absolute()


def newest_ensemble() -> Path:
    """Return the folder of the last `zk ensemble` that was started. Raises BadInput if none runs.

    A folder in which a server has recorded nothing is of an ensemble that is still starting, or was killed then.
    """
    found = {}
    for temporary in Path(gettempdir()).glob(f"{PREFIX}*"):
        folder = temporary
        with suppress(OSError):
            folder = Path(os.fsdecode((temporary / ELSEWHERE).read_bytes()))
        servers = list(folder.glob("server*"))
        recordings = list(folder.glob(RECORDINGS))
        if servers and len(recordings) == len(servers):
            found[temporary] = folder
    if not found:
        raise BadInput(
            "no ensemble runs on this machine: start one with `consensus-lab zk ensemble`, without --no-record, and "
            "wait for its leader"
        )
    newest = max(found, key=lambda temporary: temporary.stat().st_mtime)
    return found[newest]
