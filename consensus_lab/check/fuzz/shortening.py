"""Shortens a random run that has failed, for the command `fuzz`, the checker's random walks and the grader alike.

Large things are removed first, because each removal makes all later attempts cheaper: heartbeats, faults, requests,
whole nodes, and stretches of time. Then single steps are removed, until every step is needed or the budget is spent.
The budget counts events and not time, so that the result is the same on every machine. The result need not be the
shortest run that fails. The model checker's search finds that one.

- `Player` replays a run in a `World`, possibly without some of its steps.
- `Shortener` chooses which steps to remove.
- `StallShortener` handles runs whose failure is that they make no progress.
"""

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from consensus_lab.check.delta_debugging import halving, try_without_each
from consensus_lab.check.engine.local_states import ADVICE
from consensus_lab.check.story import Disagreement
from consensus_lab.kernel import Address, Append, Cast, Decide, Force, Invariant, Links, Violation
from consensus_lab.kernel.service import ANSWERED, Asked, Waiting, stall
from consensus_lab.kernel.state.freezing import have_same_fields
from consensus_lab.kernel.trace import SECOND
from consensus_lab.sim import (
    Choice,
    Crash,
    Deliver,
    Drop,
    Duplicate,
    Fire,
    HealAll,
    Pick,
    Recover,
    Reset,
    Resume,
    RuleFailed,
    Submit,
    Sync,
    World,
    WorldStep,
)
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.sim.network import Envelope

# -- replaying a run ---------------------------------------------------------------------------------------------------

NO_ORIGIN = -1
"""The origin of a move that handles no message, or whose message was already in flight at the start."""
REPORT_INTERVAL = 200
"""How many steps a `Player` replays before it reports its progress again."""


class Move(NamedTuple):
    """One step of a replayed run. If its rule has raised an exception, it is the last move of the run."""

    pick: Pick  # what happens (its `choice`), and at which virtual time
    origin: int  # the index of the move that sent this move's message, or NO_ORIGIN
    world: World  # the world after the step, or the world before it if the rule has raised
    step: WorldStep | None  # None if the rule has raised
    raised: RuleFailed | None = None


Moves = list[Move]
"""A run, as the list of its moves."""


class Player:
    """Replays runs in the simulator, and adapts the later steps of a run when earlier ones were removed.

    If an early election is removed, every later message has a lower term. If a request is removed, every later entry
    has a lower index. A replay that insisted on the very same messages would end there, and little could be removed. So
    a delivery stands for "a message of this class on this link", preferably one from the same sending step.
    """

    def __init__(self, cast: Cast, clocks: Mapping[Address, float] | None = None) -> None:
        self.start = World.of(cast)  # A caller may replace it with a later world, in which all runs then begin.
        self.clocks = clocks or {}  # the factor by which a node's clock is faster, as in `Conditions`
        self.events = 0  # the number of steps played so far, over all runs
        self.raised: RuleFailed | None = None  # the most recent exception of a rule
        self.punctual: Container[type] = ()  # the classes of timers that must not fire late
        self.on_progress: Callable[[int], None] | None = None  # is called with `events` now and then

    def world_after(self, moves: Sequence[Move]) -> World:
        """Return the world at the end of these moves."""
        return moves[-1].world if moves else self.start

    def keep_punctual(self, run: Moves) -> None:
        """Find the classes of timers that change a process in this run, and never let such a timer fire late.

        A lease is correct only if its timer fires in time. A replay that delayed it would show a different mistake.
        """
        punctual: set[type] = set()
        world_before = self.start
        for step in steps_of(run):
            if isinstance(step.choice, Fire) and changes_process(world_before, step):
                punctual.add(type(step.choice.timer))
            world_before = step.world
        self.punctual = punctual

    def exactly(self, picks: Iterable[Pick]) -> Moves:
        """Replay these picks (choices with their times) unchanged, and return the moves.

        An impossible pick is skipped. The replay ends early if a rule raises an exception.
        """
        moves: Moves = []
        for pick in picks:
            if not self._is_possible(moves, pick):
                continue
            succeeded = self.add(moves, pick)
            if not succeeded:
                break
        return moves

    def alike(self, picks: Sequence[Pick]) -> Moves:
        """Replay picks (choices with their times) that were recorded in a similar cast, adapting each to this one."""
        moves: Moves = []
        for pick in picks:
            for adapted in self._adapt(moves, pick, origin=None):
                if not self._is_possible(moves, adapted):
                    continue
                succeeded = self.add(moves, adapted)
                if not succeeded:  # the rule has raised an exception
                    return moves
        return moves

    def without(self, run: Moves, removed: set[int]) -> Moves:
        """Replay a run without the moves at these indexes, and without the moves that then become impossible."""
        first_removed = min(removed)
        moves = run[:first_removed]  # these moves are unchanged, so they need not be played again
        new_indexes: dict[int, int] = {}  # for each later move that has survived, its index in `moves`
        for old_index in range(first_removed, len(run)):
            if old_index in removed:
                continue
            move = run[old_index]
            # `origin` is the index of the move that sent this move's message. That move may have shifted, or be gone.
            new_origin = move.origin if move.origin < first_removed else new_indexes.get(move.origin)
            for adapted in self._adapt(moves, move.pick, new_origin):
                if not self._is_possible(moves, adapted):
                    continue
                new_indexes[old_index] = len(moves)
                succeeded = self.add(moves, adapted)
                if not succeeded:  # the rule has raised an exception
                    return moves
        return moves

    def add(self, moves: Moves, pick: Pick) -> bool:
        """Take one more step, and append it to `moves`. Return False if its rule raises an exception."""
        world = self.world_after(moves)
        origin = NO_ORIGIN
        if isinstance(pick.choice, OfEnvelope):  # it acts on a message in flight, such as a delivery or a drop
            origin = self._origin_of(pick.choice.envelope(world))
        self.events += 1
        if self.on_progress and self.events % REPORT_INTERVAL == 0:
            self.on_progress(self.events)
        try:
            step = world.step(pick.choice, pick.at)
        except RuleFailed as failure:
            self.raised = failure
            moves.append(Move(pick, origin, world, step=None, raised=failure))
            return False
        moves.append(Move(pick, origin, step.world, step))
        return True

    def _is_possible(self, moves: Moves, pick: Pick) -> bool:
        return self.world_after(moves).refusal(pick.choice) is None

    def _origin_of(self, envelope: Envelope) -> int:
        """Return the index of the move that has sent a message, or NO_ORIGIN if it was in flight from the start."""
        was_sent_at_start = envelope.serial <= self.start.serial  # envelopes are numbered in the order of sending
        return NO_ORIGIN if was_sent_at_start else envelope.step - self.start.steps

    def _adapt(self, moves: Moves, pick: Pick, origin: int | None) -> Iterator[Pick]:
        """Yield the steps that best imitate one step (`pick`) of the original run, after these `moves` of the replay.

        The caller must add each pick to `moves` before it asks for the next one. For a delivery, `origin` is the index
        of the move that should have sent the message, or None if that is unknown.
        """
        choice, time = pick
        if self.punctual and choice.actor:  # some classes of timers must not be late, so let those fire first
            yield from self._overdue_timers(self.world_after(moves), choice, time or 0)
        world = self.world_after(moves)
        if isinstance(choice, Deliver):
            for envelope in self._envelopes_to_deliver(world, choice, origin):
                yield Pick(Deliver(choice.sender, choice.to, envelope.message), time)
        elif isinstance(choice, Fire):
            similar_timeout = self._similar_timeout(world, choice, time or 0)
            if similar_timeout is not None:
                yield similar_timeout
        elif isinstance(choice, Crash):
            # A crash lets the first `kept` unwritten records reach the disk, and with `torn` half of the next one.
            # The node may have fewer unwritten records than in the original run.
            unwritten = len(world.machines[choice.node].unwritten)
            kept = min(choice.kept, unwritten)
            torn = choice.torn and kept < unwritten
            yield Pick(replace(choice, kept=kept, torn=torn), time)
        else:
            yield pick

    def _overdue_timers(self, world: World, next_choice: Choice, time: int) -> Iterator[Pick]:
        """Yield a firing for each timer of the acting node that must not be late, and that expires before `time`."""
        node = str(next_choice.actor)
        for armed in world.machines[node].timers:
            timeout = Fire(node, armed.timer)
            latest_time = armed.since + armed.high  # when it was set, plus its longest wait
            is_overdue = latest_time < max(time, world.now)
            if type(armed.timer) in self.punctual and is_overdue and timeout != next_choice:
                yield Pick(timeout, latest_time)

    def _similar_timeout(self, world: World, choice: Fire, time: int) -> Pick | None:
        """Return a pick that fires the same timer, or else a running timer of the same class, but never too early."""
        machine = world.machines[choice.node]
        armed = machine.armed(choice.timer)
        if armed is None:
            same_class = [running for running in machine.timers if type(running.timer) is type(choice.timer)]
            if not same_class:
                return None
            armed = same_class[0]
        clock_speed = self.clocks.get(choice.node, 1.0)
        earliest_time = armed.since + int(armed.low / clock_speed)  # when it was set, plus its shortest wait
        return Pick(Fire(choice.node, armed.timer), max(time, earliest_time))

    def _envelopes_to_deliver(self, world: World, choice: Deliver, origin: int | None) -> list[Envelope]:
        """Find the message in flight that is most like the one in `choice`, and return the messages to deliver.

        An equal message is best, and otherwise one of the same class. Among those, one that the move at the index
        `origin` has sent is preferred. On a FIFO link, all older messages must be delivered before it.
        """
        in_flight = list(world.network.on((choice.sender, choice.to)))
        same_class = [envelope for envelope in in_flight if type(envelope.message) is type(choice.message)]
        if not same_class:
            return []
        is_fifo = world.network.links is Links.FIFO
        equal = [envelope for envelope in same_class if envelope.message == choice.message]
        candidates = equal or same_class
        same_origin = [envelope for envelope in candidates if self._origin_of(envelope) == origin]
        if same_origin:
            best = same_origin[0]
        elif equal:
            best = equal[0]
        elif is_fifo:
            best = same_class[0]  # the oldest
        else:
            best = same_class[-1]  # the newest

        if is_fifo:
            return [envelope for envelope in in_flight if envelope.serial <= best.serial]
        return [best]


def steps_of(moves: Sequence[Move]) -> list[WorldStep]:
    """Return the steps of these moves. A move whose rule has raised an exception has no step."""
    return [move.step for move in moves if move.step is not None]


def changes_process(before: World, step: WorldStep) -> bool:
    """Whether a step changes a field of the acting node's process, or crashes or restarts that node."""
    actor = step.choice.actor
    if not actor:
        return False
    old_node = before.machines[actor].node
    new_node = step.world.machines[actor].node
    if old_node is None or new_node is None:
        return old_node is not new_node
    return not have_same_fields(old_node.process, new_node.process)


# -- removing steps ----------------------------------------------------------------------------------------------------

FailureTest = Callable[[Moves], bool]
"""A function that says whether a run still shows the failure."""
Indexes = set[int]
"""The indexes of some moves in a run."""


def raising(rule: str) -> FailureTest:
    """Return a test for runs that end because this rule raises an exception."""

    def ends_with_exception(run: Moves) -> bool:
        failure = run[-1].raised if run else None
        return failure is not None and failure.rule == rule

    return ends_with_exception


def refuting(invariant: Invariant, player: Player) -> FailureTest:
    """Return a test for runs after whose last step this invariant does not hold."""

    def violates_invariant(run: Moves) -> bool:
        if run and run[-1].raised:
            return False  # an exception is a different failure
        return invariant.refute(player.world_after(run)) is not None

    return violates_invariant


def failing_prefix(run: Moves, fails: FailureTest) -> Moves:
    """Return the shortest proper prefix of the run that fails, or the whole run if there is none."""
    for length in range(len(run)):
        prefix = run[:length]
        if fails(prefix):
            return prefix
    return run


def shortened(player: Player, run: Moves, fails: FailureTest, events: int) -> Moves:
    """Remove the steps that the failure does not need, within a budget of `events`.

    Raises Disagreement if neither the run nor any prefix of it fails.
    """
    if not fails(run):
        run = failing_prefix(run, fails)
        if not fails(run):
            # The fuzzer has its own faster engine, and the simulator, `World`, has not reproduced its failure.
            raise Disagreement(f"the run of this seed does not fail when a World repeats it. {ADVICE}")
    if not events:
        return run
    shortest = Shortener(player, run, fails, events).shorten()
    return failing_prefix(shortest, fails)


class Shortener:
    """Removes steps from a failing run by delta debugging. It may replay `events` events to do so."""

    def __init__(self, player: Player, run: Moves, fails: FailureTest, events: int) -> None:
        self.player = player
        self.run = run  # the shortest run that is known to fail
        self.fails = fails  # tests whether a run still shows the failure
        self.longer_runs: list[Moves] = []  # the earlier values of `run`, the longest first
        self._event_limit = player.events + events

    @property
    def is_budget_spent(self) -> bool:
        return self.player.events >= self._event_limit

    def shorten(self) -> Moves:
        """Remove steps until a whole pass removes nothing or the budget is spent. Return the shortest failing run."""
        while not self.is_budget_spent:
            length_before = len(self.run)
            self._try_removing(self._link_faults())
            self._try_removing(self._idle_steps())
            self._try_removing_each(self._steps_of_each_node)
            self._try_removing_each(self._steps_of_each_request)
            self._try_removing_each(self._each_crash_or_reset)
            # Try ever shorter stretches, and finally single steps. Both are tried from the end of the run, which is
            # cheaper, because the steps before a removed one need not be played again.
            for stretch_length in halving(lambda: len(self.run)):  # half of the run, a quarter, and so on
                indexes = range(len(self.run))
                has_shrunk = try_without_each(indexes, self._try_removing, size=stretch_length, from_the_end=True)
                if has_shrunk:
                    self._try_removing(self._idle_steps())
            try_without_each(range(len(self.run)), self._try_removing_step, from_the_end=True)
            if len(self.run) == length_before:
                break
        return self.run

    def _try_removing(self, indexes: Iterable[int]) -> bool:
        """Replay the run without these steps. If the result is shorter and still fails, keep it and return True."""
        # An earlier success may have shortened the run since the caller computed the indexes.
        removed = {index for index in indexes if index < len(self.run)}
        if not removed or self.is_budget_spent:
            return False
        candidate = self.player.without(self.run, removed)
        self.player.events += 1  # even an attempt that replays no step must use up some budget
        if len(candidate) >= len(self.run) or not self.fails(candidate):
            return False
        self.longer_runs.append(self.run)
        self.run = candidate
        return True

    def _try_removing_each(self, find_groups: Callable[[], list[Indexes]]) -> None:
        """Try to remove each group of steps, beginning with the last group."""
        groups_kept = 0  # this many groups at the end of the list have turned out to be needed
        while not self.is_budget_spent:
            groups = find_groups()  # every success changes the indexes, so the groups must be found again
            if groups_kept >= len(groups):
                return
            last_untried_group = groups[-1 - groups_kept]
            if not self._try_removing(last_untried_group):
                groups_kept += 1

    def _try_removing_step(self, single_index: Sequence[int]) -> bool:
        """Try to remove one step together with the steps that it has caused.

        `single_index` holds only that step's index. It is a sequence because `try_without_each` always passes one.
        """
        step_and_consequences = self._with_consequences(set(single_index))
        if self._try_removing(step_and_consequences):
            return True
        # The later steps may be needed, but another message could trigger them. So try to remove the step alone.
        return len(step_and_consequences) > 1 and self._try_removing(single_index)

    # -- groups of steps that are worth removing together --------------------------------------------------------------

    def _with_consequences(self, indexes: Indexes) -> Indexes:
        """Extend a set of steps by all steps that handle a message which they have caused, directly or indirectly."""
        affected = set(indexes)
        for index in range(min(indexes), len(self.run)):
            sending_index = self.run[index].origin  # the step that sent the message which this step handles
            if sending_index in affected:
                affected.add(index)
        return affected

    def _link_faults(self) -> Indexes:
        """Find the steps that only hold messages up: drops, delays, cuts and pauses, and the repairs of these.

        A message that is never delivered is as good as lost, so most runs need none of these steps.
        """
        other_choices = (Deliver, Fire, Submit, Sync, Crash, Recover, Duplicate, Reset)
        return {index for index, move in enumerate(self.run) if not isinstance(move.pick.choice, other_choices)}

    def _idle_steps(self) -> Indexes:
        """Find the steps that change nothing and send nothing that leads to a change, such as heartbeats."""
        idle: Indexes = set()
        needed = {len(self.run) - 1}  # the last step shows the failure, so it always stays
        # Walk backward, so that a step is known to be needed if a later step that matters has received its message.
        for index in reversed(range(len(self.run))):
            move = self.run[index]
            world_before = self.run[index - 1].world if index > 0 else self.player.start
            if index not in needed and _changes_nothing(world_before, move):
                idle.add(index)
            elif isinstance(move.pick.choice, Deliver):
                needed.add(move.origin)  # the step that sent this message
        return idle

    def _steps_of_each_node(self) -> list[Indexes]:
        """Make a group for each node, with all the steps in which that node acts."""
        groups = []
        for address in self.player.start.cast.addresses:
            indexes = {index for index, move in enumerate(self.run) if move.pick.choice.actor == address}
            if indexes:
                groups.append(indexes)
        return groups

    def _steps_of_each_request(self) -> list[Indexes]:
        """Make a group for each request, with all its submissions to any node and with their consequences."""
        submissions: dict[object, Indexes] = {}
        for index, move in enumerate(self.run):
            if isinstance(move.pick.choice, Submit):
                submissions.setdefault(move.pick.choice.request, set()).add(index)
        return [self._with_consequences(indexes) for indexes in submissions.values()]

    def _each_crash_or_reset(self) -> list[Indexes]:
        """Make a group for each crash or reset. A restart becomes impossible without its crash, and so goes with it."""
        return [{index} for index, move in enumerate(self.run) if isinstance(move.pick.choice, Crash | Reset)]


def _changes_nothing(before: World, move: Move) -> bool:
    """Whether a move runs a rule that does no more than send messages and restart timers that are already running."""
    step = move.step
    if step is None or not isinstance(step.choice, Deliver | Fire | Submit):
        return False
    effects = step.asked  # all that the rule has asked for
    writes_or_decides = any(isinstance(effect, Force | Append | Decide) for effect in effects)
    waits_for_disk = bool(step.held)
    if writes_or_decides or waits_for_disk:
        return False
    actor = step.choice.actor
    timers_before = {armed.timer for armed in before.machines[actor].timers}
    timers_after = {armed.timer for armed in step.world.machines[actor].timers}
    return timers_before == timers_after and not changes_process(before, step)


# -- runs that make no progress ----------------------------------------------------------------------------------------

MEAN_LATENCY = 5_000
"""The microseconds that a message or a disk takes on average when a run is continued without faults."""
QUICK_CHECK_EVENTS = 500
"""While a run is being shortened, a candidate counts as stalled if it still waits after this many events."""
MOST_EVENTS = 5_000
"""The final result is checked more thoroughly: it must wait as long as the original run did, or this many events."""
MIN_PATIENCE = 20 * SECOND
"""A run is continued for at least this much virtual time, unless it reaches its limit of events first."""


class TimerBias(NamedTuple):
    """The part of their range in which a node's timers fire. 0 stands for the shortest wait, and 1 for the longest."""

    low: float
    high: float


LATE_TIMERS = TimerBias(0.8, 1.0)
"""The bias of a node on which no timer has fired. Its timers were probably the slow ones."""


@dataclass(frozen=True)
class Stall:
    """A run that makes no progress: at its end a client still waits, or a liveness goal does not hold."""

    steps: list[WorldStep]
    since: int  # the index of the step from which on no fault happens
    violation: Violation
    waiting: tuple[Waiting, ...]
    missed_deadline: float | None = None  # the seconds that the run had for progress, if it is known to have used them


class StallShortener:
    """Shortens a run that has made no progress since the move at the index `since`, where its faults were repaired.

    Any run that simply ends too early has a client that waits. So a shorter run counts only if the waiting goes on when
    the run is *continued fairly*: the links work, the nodes that were up at the end are up, every message arrives and
    every timer fires. A livelock may depend on which node draws the short waits, so each node's timers keep to the part
    of their range that they used in the original run.

    If a deadline has ended the original run, `missed_deadline` is its length in seconds.
    """

    def __init__(
        self, player: Player, original: Moves, since: int, violation: Violation, missed_deadline: float | None = None
    ) -> None:
        self.missed_deadline = missed_deadline
        self.player = player
        self.original = original
        self.since = since
        self.violation = violation
        self.service = player.start.cast.service
        # Either a client of the service waits for an answer, or some other goal of the cast does not hold.
        self._awaits_answers = violation.invariant is ANSWERED and self.service is not None

        final_world = player.world_after(original)
        repaired_world = player.world_after(original[:since])
        self.down = {address for address, machine in final_world.machines.items() if not machine.up}
        # How long to wait for progress. A shorter run must get at least as much time as the original run had.
        allowed_time = round((missed_deadline or 0) * SECOND)
        self.patience = max(final_world.now - repaired_world.now, allowed_time, MIN_PATIENCE)
        self.timer_biases = _timer_biases(original, since)
        # `loses` says whether the repair drops all messages that are still in flight. That is allowed only on datagram
        # links (BAG), and only if the original run lost messages, too.
        has_drops = any(isinstance(move.pick.choice, Drop) for move in original)
        self.loses = final_world.network.links is Links.BAG and has_drops
        # Shortening may remove requests. That is harmless if only submitted requests need an answer. But a goal such as
        # "all nodes decide" cannot be reached without the requests, and neither can a service satisfy nodes that wait
        # from the very start. In those cases a continued run must submit all of the cast's requests.
        self.needs_every_request = not self._awaits_answers or bool(self._who_waits(moves=[], requests=()))

    def unshortened(self) -> Stall:
        """Describe the stall with the whole original run."""
        since = self.since  # becomes the index after the last fault or repair
        for index, move in enumerate(self.original):
            if _is_fault_or_repair(move.pick.choice):
                since = max(since, index + 1)
        waiting = self._who_waits(self.original, _requests_in(self.original))
        return Stall(steps_of(self.original), since, self.violation, waiting, self.missed_deadline)

    def shortened(self, events: int) -> Stall:
        """Find a short run that stalls, within a budget of `events`. If none is found, return the original run."""
        # The stall may need the messages in flight to be lost at the repair, or it may need them to arrive.
        # `self.loses` says at first whether we may drop them, and from then on whether we do.
        loss_options = (True, False) if self.loses else (False,)
        for prefix in self._starting_points():
            for drops_messages_in_flight in loss_options:
                self.loses = drops_messages_in_flight
                if self._seems_stuck(prefix):
                    return self._shorten_from(prefix, events)
        return self.unshortened()

    def _starting_points(self) -> list[Moves]:
        """Return one or two prefixes of the original run that may also stall when they are continued without faults.

        `self.since` is the index at which the faults of the original run were repaired.
        """
        # The first is the run up to the repair, followed at once by the requests that came after the repair.
        up_to_repair = self.original[: self.since]
        later_requests = _requests_in(self.original[self.since :])
        for receiver, request in dict.fromkeys(later_requests):  # each distinct request once, in order
            world = self.player.world_after(up_to_repair)
            if world.machines[receiver].running:
                self.player.add(up_to_repair, Pick(Submit(receiver, request), world.now))

        # But a stall may depend on the order of the steps after the repair. So the second keeps these steps, up to
        # the last one that made progress.
        progress_end = 0
        for index, move in enumerate(self.original[: self.since + QUICK_CHECK_EVENTS]):
            if _is_progress(move):
                progress_end = index + 1
        if progress_end > self.since:
            return [up_to_repair, self.original[:progress_end]]
        return [up_to_repair]

    def _shorten_from(self, prefix: Moves, events: int) -> Stall:
        """Shorten a prefix that seems to lead to a stall, and confirm the stall by continuing the result for longer."""
        shortener = Shortener(self.player, prefix, self._seems_stuck, events)
        confirmed = self._confirm_with_fewer_down(shortener.shorten())
        # If it is not confirmed, the shortest run was only slow and not stuck. Fall back on the shortener's earlier
        # results, which are listed longest first. Each attempt moves halfway toward the longest.
        fallbacks = shortener.longer_runs
        while confirmed is None and fallbacks:
            middle = len(fallbacks) // 2
            confirmed = self.continued(fallbacks[middle], MOST_EVENTS)
            fallbacks = fallbacks[:middle]
        return confirmed or self.unshortened()

    def _confirm_with_fewer_down(self, run: Moves) -> Stall | None:
        """Find out which nodes must stay down for this run to stall, and bring the others back. Then confirm the stall.

        Return None if the run makes progress when it is continued for longer.
        """
        originally_down = self.down  # `self.down` has the nodes that stay down while a run is continued
        for address in sorted(originally_down):
            self.down = self.down - {address}
            if not self._seems_stuck(run):
                self.down = self.down | {address}
        confirmed = self.continued(run, MOST_EVENTS)
        if confirmed is None and self.down != originally_down:
            # The short check has misled us: with fewer nodes down, the run was only slow.
            self.down = originally_down
            return self.continued(run, MOST_EVENTS)
        return confirmed

    def _seems_stuck(self, run: Moves) -> bool:
        """Whether the run still makes no progress after a short continuation without faults."""
        return self.continued(run, QUICK_CHECK_EVENTS) is not None

    def continued(self, run: Moves, events: int) -> Stall | None:
        """Repair the faults of a run, and let every message arrive and every timer fire, for at most this many events.

        Return the stall if the run is still waiting then. Return None if it makes progress, or if a rule raises.
        """
        moves = list(run)
        if moves and moves[-1].raised:
            return None
        for repair in self._repair_picks(moves):
            if not self.player.add(moves, repair):
                return None  # a rule has raised an exception

        repaired_at = len(moves)
        requests = _requests_in(moves)
        deadline = self.player.world_after(moves).now + self.patience
        fair_picks = self._fair_picks(moves, requests)  # the steps of a run without faults, in the order of time
        decisions_seen = -1  # no world has so few, so the first iteration computes the violation
        while True:
            # Who waits can change only with a new decision, whereas any other goal can come true in any step.
            decision_count = len(self.player.world_after(moves).decisions)
            if not self._awaits_answers or decision_count != decisions_seen:
                decisions_seen = decision_count
                violation = self._current_violation(moves, requests)
            if violation is None:
                return None
            pick = next(fair_picks, None)
            has_used_all_events = len(moves) - repaired_at >= events
            if pick is None or _time_of(pick) > deadline or has_used_all_events:
                missed_deadline = None if has_used_all_events else self.missed_deadline
                return Stall(steps_of(moves), repaired_at, violation, self._who_waits(moves, requests), missed_deadline)
            if not self.player.add(moves, pick):
                return None

    def _who_waits(self, moves: Moves, requests: Asked) -> tuple[Waiting, ...]:
        """Return the nodes that still wait for an answer to these requests after these moves."""
        if not self.service:
            return ()
        return self.service.waiting(self.player.world_after(moves), requests)

    def _current_violation(self, moves: Moves, requests: Asked) -> Violation | None:
        """Check the goal that the original run has missed. Return None if it holds after these moves."""
        if not self._awaits_answers:  # the goal is not that clients get answers, but one of the cast's own
            return self.violation.invariant.refute(self.player.world_after(moves))
        waiting = self._who_waits(moves, requests)
        return stall(waiting, self.service) if waiting else None  # `stall` words the violation

    def _repair_picks(self, moves: Moves) -> list[Pick]:
        """Return the picks after which all links work, and exactly the nodes in `self.down` are down."""
        world = self.player.world_after(moves)
        choices: list[Choice] = []
        if self.loses:  # all messages in flight are dropped first
            choices += [Drop(envelope.sender, envelope.to, envelope.message) for envelope in world.network.flight]
        choices += [choice for choice in repairs(world) if choice.actor not in self.down]
        choices += [Crash(address) for address in sorted(self.down) if world.machines[address].up]
        return [Pick(choice, world.now) for choice in choices]

    def _fair_picks(self, moves: Moves, requests: Asked) -> Iterator[Pick]:
        """Yield the step that is due next in a run without faults, again and again, until nothing can happen.

        If the service retries requests, its retries are among these steps. The caller must add each step to `moves`.
        """
        repair_time = self.player.world_after(moves).now
        retry_interval = round(self.service.retry * SECOND) if self.service else 0
        next_retry_time = repair_time + retry_interval
        while True:
            world = self.player.world_after(moves)
            earliest = min(self._possible_picks(world, repair_time), key=_time_of, default=None)
            is_retry_next = earliest is None or _time_of(earliest) > next_retry_time
            if self.service and retry_interval and is_retry_next:
                lost_requests = self.service.again(world, requests)  # those that a client would submit once more
                retries = [
                    Submit(receiver, request) for receiver, request in lost_requests if receiver not in self.down
                ]
                for retry in retries:
                    yield Pick(retry, next_retry_time)
                next_retry_time += retry_interval
                if retries or earliest is not None:
                    continue  # the world or the time of the next retry has changed, so look again
            if earliest is None:
                return
            yield earliest

    def _possible_picks(self, world: World, repair_time: int) -> Iterator[Pick]:
        """Yield everything that can happen without a fault, each with the time at which it is due."""
        for envelope in world.network.next_ones():  # the messages that may arrive next
            latency = round(MEAN_LATENCY * (0.5 + _pseudorandom_fraction(envelope.serial)))
            arrival_time = envelope.sent + latency
            if envelope.to not in self.down:
                yield Pick(Deliver(envelope.sender, envelope.to, envelope.message), arrival_time)
            elif world.network.links is Links.BAG:  # a datagram to a node that is down gets lost
                yield Pick(Drop(envelope.sender, envelope.to, envelope.message), arrival_time)

        for address, machine in world.machines.items():
            if machine.unwritten:
                yield Pick(Sync(address), machine.dirty + MEAN_LATENCY)  # `dirty` is the time of its oldest record
            # A timer waits from `armed.low` to `armed.high`. The bias is the part of that range which this node used in
            # the original run, such as 0.8 to 1.0 for a node that always waited long.
            bias = self.timer_biases.get(address, LATE_TIMERS)
            for armed in machine.timers:
                fraction = bias.low + (bias.high - bias.low) * _pseudorandom_fraction(armed.serial)
                wait = armed.low + round(fraction * (armed.high - armed.low))
                yield Pick(Fire(address, armed.timer), armed.since + wait)

        if self.needs_every_request:
            for receiver, request in world.requests:
                if receiver not in self.down:
                    yield Pick(Submit(receiver, request), repair_time)


def _time_of(pick: Pick) -> int:
    return pick.at or 0


def _pseudorandom_fraction(serial: int) -> float:
    """Turn a serial number into a number from 0 to 1 that looks random, so that no two timers stay in lockstep."""
    # The constants are arbitrary. A power modulo a large prime sends neighboring numbers far apart.
    return pow(serial + 12_345, 7, 1_000_003) / 1_000_003


def _timer_biases(run: Moves, since: int) -> dict[Address, TimerBias]:
    """Measure for each node how early or late its timers have fired, from the move at the index `since` on.

    A timer that may wait from 100 to 200 ms and fires after 180 ms has the fraction 0.8. A node's bias is its lowest
    and its highest fraction.
    """
    fractions_by_node: dict[Address, list[float]] = {}
    for index in range(max(since, 1), len(run)):
        move = run[index]
        choice = move.pick.choice
        if not isinstance(choice, Fire):
            continue
        world_before = run[index - 1].world
        armed = world_before.machines[choice.node].armed(choice.timer)
        if armed is None or armed.high <= armed.low:
            continue  # a timer without a range reveals no bias
        waited = move.world.now - armed.since
        fraction = (waited - armed.low) / (armed.high - armed.low)
        fractions = fractions_by_node.setdefault(choice.node, [])
        if 0 <= fraction <= 1:  # a timer that was set during the faults may fire outside its range
            fractions.append(fraction)

    biases = {}
    for address, fractions in fractions_by_node.items():
        has_enough_samples = len(fractions) > 4  # with fewer, we let the node's timers use their whole range
        biases[address] = TimerBias(min(fractions), max(fractions)) if has_enough_samples else TimerBias(0, 1)
    return biases


def _requests_in(moves: Sequence[Move]) -> list[tuple[Address, object]]:
    """Return the requests that are submitted in these moves, each with its receiver."""
    choices = [move.pick.choice for move in moves]
    return [(choice.to, choice.request) for choice in choices if isinstance(choice, Submit)]


def _is_progress(move: Move) -> bool:
    """Whether a move submits a request, makes records durable, or decides something."""
    if isinstance(move.pick.choice, Submit | Sync):
        return True
    effects = move.step.asked if move.step else ()  # a move whose rule has raised has no step
    return any(isinstance(effect, Decide) for effect in effects)


def _is_fault_or_repair(choice: Choice) -> bool:
    """Whether a choice starts or ends a fault. A drop does not count: a message to a dead node is no new fault."""
    return not isinstance(choice, Deliver | Fire | Sync | Submit | Drop)


def repairs(world: World) -> list[Choice]:
    """Return the choices that repair all faults: they heal the links, and restart or resume the nodes."""
    choices: list[Choice] = []
    if world.network.cuts:
        choices.append(HealAll())
    for address, machine in world.machines.items():
        if not machine.up:
            choices.append(Recover(address))
        elif not machine.running:
            choices.append(Resume(address))
    return choices
