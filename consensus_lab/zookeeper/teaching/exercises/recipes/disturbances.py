"""Games (test runs) that disturb the simplest case systematically: once before each step, or again and again."""

from collections.abc import Iterable, Iterator
from functools import partial

from consensus_lab.zookeeper.teaching.exercises.recipes.game import (
    FAULTS,
    MOST_DEPTH,
    ClientMove,
    FaultPoint,
    Game,
    acts_left,
)
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Act, Requirement
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent, RecipeRun
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import READS, WRITES

REPETITIONS = 101
"""How often a disturbance is repeated. That is enough to expose a recipe that gives up after 100 attempts."""


# -- one disturbance ---------------------------------------------------------------------------------------------------


def single_disturbances(recipe_class: type, case: Requirement, faults: bool) -> Iterator[Game]:
    """Play the test case undisturbed. Then play it again for each step of a client, and disturb that one step.

    With `faults`, the client loses a request, an answer or its session there. Otherwise it pauses there, while the
    case's next act (a call, or another client's write) happens early.
    """
    undisturbed = Game(recipe_class, case).play(case.given, then=case.acts)
    yield undisturbed

    fault_points = undisturbed.fault_points()
    if faults:
        for fault in FAULTS:
            for point in fault_points:
                yield from _fault_at(recipe_class, case, point, fault)
        return

    # Use the recipe once more after the undisturbed game, to see whether the first use has left something behind.
    yield Game(recipe_class, case).play(undisturbed.moves, then=case.second_use())
    for point in fault_points:
        later_acts = acts_left(case.acts, point.moves_before)
        if later_acts:
            game = Game(recipe_class, case).make_moves(point.moves_before)
            yield _finish_with_pause(game, point.client, later_acts)


def _fault_at(recipe_class: type, case: Requirement, point: FaultPoint, fault: ClientEvent) -> Iterator[Game]:
    """Repeat an earlier game up to `point`, inject the fault there, and play on. This yields one or two games."""
    moves = [*point.moves_before, ClientMove(fault, point.client)]
    later_acts = acts_left(case.acts, point.moves_before)  # the calls and writes of the case that are still to come

    game = Game(recipe_class, case).play(moves, then=later_acts)
    if point.is_write:
        # A fault during a write may leave something behind that only hurts when the recipe is used again.
        game.finish(case.second_use())
    yield game

    # The hardest case after a lost write or answer is that somebody else acts before the client has reconnected.
    if later_acts and point.is_write and fault is not ClientEvent.EXPIRE:
        game = Game(recipe_class, case).make_moves(moves)
        yield _finish_with_pause(game, point.client, later_acts)


def _finish_with_pause(game: Game, paused_client: str, acts: Iterable[Act]) -> Game:
    """Pause one client, start the next of the `acts`, and let the other clients run as far as they can.

    Then let the paused client continue, and play the game to its end.
    """
    remaining = list(acts)
    game.start_next_act(remaining)
    game.run_until_idle(paused_client=paused_client)
    return game.finish(remaining)


# -- the same disturbance again and again ------------------------------------------------------------------------------


def repeated_disturbances(recipe_class: type, case: Requirement, faults: bool) -> Iterator[Game]:
    """Play games that expose a recipe that retries only a limited number of times, or retries by recursion."""
    if not faults:
        # Another client keeps getting in ahead of the call. Try that after the case's setup, and also without it.
        yield _always_overtaken(Game(recipe_class, case), case.given)
        if case.given:
            yield _always_overtaken(Game(recipe_class, case), given=[])
        return

    if case.is_endless:  # the call is meant to run forever, so it must survive any number of faults
        first_call = case.acts[0]
        for step in (ClientEvent.EXPIRE, ClientEvent.LOSE_REQUEST):
            # We pass the faults to `finish`, which lets the client recover completely before each. There are more of
            # them than the deepest call stack that we allow, so a recipe that retries by recursion is caught.
            fault = partial(RecipeRun.take, step=step, client="c1")
            many_faults = [fault] * (MOST_DEPTH + 2)
            yield Game(recipe_class, case).finish([first_call, *many_faults])
    yield always_lost(Game(recipe_class, case), WRITES)
    yield always_lost(Game(recipe_class, case), READS)


def _always_overtaken(game: Game, given: Iterable[Act]) -> Game:
    """Let another client interfere with the first call again and again, after the setup actions `given`.

    Whenever the call is about to write, `case.overtake` changes the tree first, so that the write fails. Whenever the
    call waits, `case.overtake` wakes it without giving it what it waits for.
    """
    case = game.requirement
    game.make_moves([*given, case.acts[0]])
    repetitions_left = REPETITIONS
    while game.error is None and repetitions_left > 0 and not game.run.calls[0].ended:
        busy_clients = game.run.busy()
        if not busy_clients or game.is_about_to_write(busy_clients[0]):
            if game.move(case.overtake):
                repetitions_left -= 1
            else:
                repetitions_left = 0  # The requirement has no way to overtake the call here.
        if busy_clients:
            game.advance(busy_clients[0])
    return game.finish()


def always_lost(game: Game, request_types: tuple[type, ...]) -> Game:
    """Play the game's test case, and lose the first `REPETITIONS` requests of these types."""
    game.make_moves(game.requirement.given)  # the setup of the case
    remaining_acts = list(game.requirement.acts)
    losses_left = REPETITIONS
    while game.error is None:
        busy_clients = game.run.busy()
        if busy_clients:
            client = busy_clients[0]
            if losses_left > 0 and isinstance(game.run.next_request(client), request_types):
                losses_left -= 1
                game.move(ClientMove(ClientEvent.LOSE_REQUEST, client))
            else:
                game.advance(client)
        else:
            has_started_act = game.start_next_act(remaining_acts)
            if not has_started_act:
                break  # all clients are idle, and no call or write of the case is left to start
    return game
