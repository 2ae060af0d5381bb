"""Follows real servers on a thread of its own, and gives the screen a window of their latest steps.

    recordings --> Following --> Feed --------------> Window --> the board
                   (the feed's thread)                (the screen's thread)

The feed keeps only the latest steps. A `Window` is a session that begins with those, and takes new ones until it is
full. Once the viewer is done with it, the screen changes to a new window. So memory stays flat, and yet no round is
taken away from a viewer who is looking at it.
"""

import time
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextvars import copy_context
from dataclasses import replace
from threading import Event, Lock, Thread
from typing import NamedTuple, Protocol
from weakref import proxy

from consensus_lab.board.deck import StoryNarration
from consensus_lab.board.scenes import Split
from consensus_lab.kernel import Address, View
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import tr
from consensus_lab.net import right_of_way
from consensus_lab.presentation import facts
from consensus_lab.presentation.picture import Board
from consensus_lab.protocols.zab.messages import Closed
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.moves import Skipped
from consensus_lab.sim.network import Envelope
from consensus_lab.tui.session import LiveSession

READ_EVERY = 0.25
"""The seconds between two looks at the recordings, unless there is a backlog."""
CLOSE_TIMEOUT = 5.0
"""The seconds for which we wait for the feed's thread to end. A user's rule may have put it to sleep."""
KEPT_SIZE = 800
"""The size of the steps that a new window begins with. An ordinary step has the size 1, and a write takes about 11."""
FULL_SIZE = 2_000
"""The size at which a window is full."""
BURST_SIZE = 50
"""The size of a step that stands for a burst. Its world shares almost nothing with the one before."""
MESSAGES_PER_SIZE = 25
"""So many messages in flight add 1 to the size of a step. Busy servers have thousands, and logs that are as long."""


class Followed(Protocol):
    """The recordings of running servers. Positions count the steps that `news` has returned."""

    start: World
    boards: Mapping[str, Callable[[View], Board]]
    captions: dict[int, list[str]]  # `news` adds to these two, and the caller may empty them
    splits: list[Split]
    warnings: list[str]
    wrong_trees: dict[Address, str]  # those of the warnings that say that a user's rules have left a wrong tree
    awaits_restarts: bool  # set by a caller that can start the servers again, so that their end is not the run's
    has_violation: bool  # whether an invariant was found to be violated
    start_time: float  # the time of `start`, in seconds since 1970
    complete_until: float  # the time up to which `news` has repeated all events, in seconds since 1970

    def news(self) -> Sequence[WorldStep]:
        """Return the steps since the last call."""

    def lags(self) -> bool:
        """Return whether the last call of `news` has left events for the next one."""

    def goes_on(self) -> bool:
        """Return whether more steps may come."""

    def say(self, event: facts.Event) -> str | None:
        """Return the sentence of a round."""


class FeedUpdate(NamedTuple):
    """What one call of `news` has brought. Positions count from the start of the whole run."""

    position: int  # the number of steps before it
    start: World
    steps: Sequence[WorldStep]
    captions: Mapping[int, list[str]]
    splits: Sequence[Split]  # It begins with the partition that is in force at its start, if there has been one.

    @property
    def end(self) -> World:
        return self.steps[-1].world if self.steps else self.start

    @property
    def size(self) -> int:
        burst_count = sum(isinstance(step.choice, Skipped) for step in self.steps)
        ordinary_count = len(self.steps) - burst_count
        backlog = sum(len(step.world.network.flight) // MESSAGES_PER_SIZE for step in self.steps)
        return ordinary_count + burst_count * BURST_SIZE + backlog


class Latest(NamedTuple):
    """The state of a feed at one moment."""

    stretches: Sequence[FeedUpdate]
    total: int  # the number of all stretches so far, including the forgotten ones
    goes_on: bool


class Feed:
    """Reads the news of `followed` while a `with` block runs, and keeps the latest."""

    def __init__(self, followed: Followed) -> None:
        self.followed = followed
        self.complete_until = 0.0  # the time up to which `latest` has all steps, in seconds since 1970
        self._lock = Lock()  # It guards the next three fields, which both threads use.
        self._stretches = deque([FeedUpdate(0, followed.start, steps=(), captions={}, splits=())])
        self._count = 1
        self._goes_on = True
        self._failure: Exception | None = None
        self._is_closed = Event()
        # The thread gets our context, which has the reader's language.
        self._thread = Thread(target=copy_context().run, args=(self._run,), daemon=True)

    def __enter__(self) -> Feed:
        self._thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._is_closed.set()
        self._thread.join(CLOSE_TIMEOUT)

    def _run(self) -> None:
        try:
            while self._goes_on and not self._is_closed.wait(0 if self.followed.lags() else READ_EVERY):
                self.fetch()
        except Exception as error:
            self._failure = error

    def fetch(self) -> None:
        """Read the news once, and forget the oldest steps if there are too many."""
        followed = self.followed
        steps = followed.news()
        stretch = None
        if steps or followed.captions or followed.splits:
            previous = self._stretches[-1]
            position = previous.position + len(previous.steps)
            splits = [*previous.splits[-1:], *followed.splits]
            stretch = FeedUpdate(position, previous.end, steps, dict(followed.captions), splits)
            followed.captions.clear()
            followed.splits.clear()
        with self._lock:
            self._goes_on = followed.goes_on()
            if stretch is not None:
                self._append(stretch)
        self.complete_until = followed.complete_until

    def _append(self, stretch: FeedUpdate) -> None:
        self._stretches.append(stretch)
        self._count += 1
        size = sum(kept.size for kept in self._stretches)
        while size - self._stretches[0].size >= KEPT_SIZE:
            size -= self._stretches.popleft().size

    def latest(self) -> Latest:
        """Return what the feed has now. Raises the error that has ended its thread, if there is one."""
        if self._failure is not None:
            raise self._failure
        with self._lock:
            return Latest(tuple(self._stretches), self._count, self._goes_on)


class Window(LiveSession):
    """A session with a part of the run. It begins with the oldest step that the feed still has."""

    def __init__(self, feed: Feed, title: str) -> None:
        self._feed = feed
        latest = feed.latest()
        first = latest.stretches[0]
        self._offset = first.position  # the number of steps of the run before this window
        self._next_stretch = latest.total - len(latest.stretches)  # the number of the first one that it lacks
        self._size = 0
        self._is_full = False
        self._may_get_more = True
        self._captions: dict[int, list[str]] = {}
        self._splits: list[Split] = []
        # The simulator has counted all steps of the run. This has its count at each position of this window.
        self._counts_in_run = [first.start.steps]
        # The messages in flight in the latest world, by their ids: each as the simulator has it, and renumbered.
        self._in_flight: dict[int, tuple[Envelope, Envelope]] = {}
        start = self._renumbered(first.start)
        first_steps = self._take(latest)
        window = proxy(self)  # With a cycle, only a full garbage collection would free a window, and delay a key.
        super().__init__(start, tuple, self._captions, title, lambda: window._may_get_more)
        self.steps.extend(first_steps)
        self.goto(len(self.steps))
        self._news = lambda: window._take(feed.latest())
        followed = feed.followed
        self.telling = StoryNarration(
            captions=self._captions,
            boards=followed.boards,
            splits=self._splits,
            say=followed.say,
            is_live=True,
            asides=(Closed,),
            is_checked=lambda: not followed.has_violation,
        )

    def _take(self, latest: Latest) -> list[WorldStep]:
        """Take over the narration of the stretches that this window lacks, and return their steps."""
        new_count = latest.total - self._next_stretch
        has_missed_some = new_count > len(latest.stretches)
        if new_count and (has_missed_some or self._size >= FULL_SIZE):
            self._is_full = True
            return []
        self._may_get_more = latest.goes_on
        self._next_stretch = latest.total
        steps: list[WorldStep] = []
        for stretch in latest.stretches[len(latest.stretches) - new_count :]:
            for step in stretch.steps:
                self._counts_in_run.append(step.world.steps)
                steps.append(replace(step, world=self._renumbered(step.world)))
            self._size += stretch.size
            for position, sentences in stretch.captions.items():
                self._captions.setdefault(position - self._offset, []).extend(sentences)
            for position, sides in stretch.splits:
                split = (position - self._offset, sides)
                if split not in self._splits[-1:]:  # A stretch repeats the partition that is in force at its start.
                    self._splits.append(split)
        return steps

    def _renumbered(self, world: World) -> World:
        """Return the latest world with the step numbers of this window, by which the screen finds a message's cause."""
        position = len(self._counts_in_run) - 1
        if world.steps == position:
            return world
        known = self._in_flight
        self._in_flight = {}
        for envelope in world.network.flight:
            pair = known.get(id(envelope))
            if pair is None:
                # It is -1 for a message that was sent before the window begins.
                sending_step = bisect_right(self._counts_in_run, envelope.step) - 1
                pair = (envelope, replace(envelope, step=sending_step))
            self._in_flight[id(envelope)] = pair
        flight = tuple(renumbered for _, renumbered in self._in_flight.values())
        return replace(world, steps=position, network=replace(world.network, flight=flight))

    def seconds_behind(self) -> float:
        if not self._may_get_more:
            return 0
        seconds = time.time() - self._feed.followed.complete_until
        if self._is_full:
            end_of_feed = self._feed.latest().stretches[-1].end
            own_end = self.branches[0].steps[-1].world if self.branches[0].steps else self.start
            seconds += (end_of_feed.now - own_end.now) / SECOND
        return seconds

    def seconds_since(self, step: WorldStep) -> float:
        return time.time() - self._feed.followed.start_time - step.now / SECOND

    def hold_readers(self) -> None:
        """Stop the threads that read the recordings at their next `give_way`."""
        right_of_way.claim()

    def release_readers(self) -> None:
        """Let those threads go on."""
        right_of_way.release()

    def successor(self) -> LiveSession | None:
        if not self._is_full:
            return None
        window = Window(self._feed, self.title)
        cursor = self._offset + self.cursor - window._offset
        if cursor >= 0:
            window.goto(cursor)
        else:  # The new window stays at the present.
            window.notice = tr("The board has skipped some rounds, and no longer keeps them.")
        return window
