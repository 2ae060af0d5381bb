"""Shortens a run that ends in a *flood*: messages that go on causing each other without end.

Any run has many heartbeats if it is long enough, so the number of events says nothing once steps are removed. A shorter
run therefore counts only if its messages keep flowing while no timer fires and no request arrives. A flood that needs
timers does not pass that test, and its run stays as it is.
"""

from collections.abc import Sequence

from consensus_lab.check.fuzz.shortening import Moves, Player, Shortener, StallShortener
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.sim import Choice, Deliver, Pick, RuleFailed, Sync, World

LAST_STEPS = 20
LEAST_REPETITIONS = 4
"""The flood must have begun in a shorter run: its class of messages arrives this often in the last steps."""
QUICK_CHECK_STEPS = 100
"""While a run is being shortened, it counts as flooded if its messages cause this many more steps."""
THOROUGH_CHECK_STEPS = 1_000
"""The result must still be flooded after this many steps with timers, and then cause as many again without them."""
MOST_IN_FLIGHT = 200
"""With more messages in flight, the flood multiplies so fast that replaying it would take too long."""
EVENTS = 20_000
"""The number of events that may be replayed to shorten a run."""
UNREACHABLE_GOAL = Invariant("NEVER", "", lambda view: "never")  # Any text counts as a violation.


def shortened_flood(cast: Cast, trail: Sequence[Pick], flooding_class: type, kept: int) -> Sequence[Pick]:
    """Return a shorter run that leads into a flood of this class of messages, with `kept` steps of the flood.

    `trail` ends inside the flood. It is returned as it is if no shorter run is found.
    """
    player = Player(cast)
    run = player.exactly(trail)

    def ends_in_flood(moves: Moves) -> bool:
        if not moves or moves[-1].raised:
            return False
        deliveries = [move.pick.choice for move in moves[-LAST_STEPS:] if isinstance(move.pick.choice, Deliver)]
        has_begun = sum(type(delivery.message) is flooding_class for delivery in deliveries) >= LEAST_REPETITIONS
        return has_begun and _is_flooded(player, moves[-1].world, flooding_class, QUICK_CHECK_STEPS)

    end = player.world_after(run)
    if len(end.network.flight) > MOST_IN_FLIGHT or not ends_in_flood(run):
        return trail
    shortener = Shortener(player, run, ends_in_flood, EVENTS)
    shortest = shortener.shorten()

    # The shortest run may only have a long exchange that ends by itself, or a loop that the next timeout would break.
    # Then we fall back on the earlier results, which are listed longest first. Each attempt moves halfway back.
    missed_goal = UNREACHABLE_GOAL.refute(end)
    assert missed_goal is not None
    fair_player = StallShortener(player, run, len(run), missed_goal)  # It is used only to continue a run with timers.
    candidates = [*shortener.longer_runs, shortest]
    index = len(candidates) - 1
    while index > 0:
        continued = fair_player.continued(candidates[index], THOROUGH_CHECK_STEPS)
        if continued and _is_flooded(player, continued.steps[-1].world, flooding_class, THOROUGH_CHECK_STEPS):
            picks = [Pick(step.choice, step.world.now) for step in continued.steps[: continued.since + kept]]
            return picks if len(picks) < len(trail) else trail
        index //= 2
    return trail


def _is_flooded(player: Player, world: World, flooding_class: type, steps: int) -> bool:
    """Whether the messages in flight cause this many steps by themselves, with that class of message to the end."""
    is_still_delivered = False
    for count in range(steps):
        choice = _next_without_timers(world)
        if choice is None:
            return False
        player.events += 1
        try:
            world = world.take(choice)
        except RuleFailed:
            return False
        is_in_second_half = 2 * count >= steps
        if is_in_second_half and isinstance(choice, Deliver) and type(choice.message) is flooding_class:
            is_still_delivered = True
    return is_still_delivered


def _next_without_timers(world: World) -> Choice | None:
    """Return a disk's sync, or else the delivery of the oldest message that can arrive, or else None."""
    choices: list[Choice] = [Sync(address) for address, machine in world.machines.items() if machine.unwritten]
    oldest_first = sorted(world.network.next_ones(), key=lambda envelope: envelope.serial)
    choices += [Deliver(envelope.sender, envelope.to, envelope.message) for envelope in oldest_first]
    return next((choice for choice in choices if world.refusal(choice) is None), None)
