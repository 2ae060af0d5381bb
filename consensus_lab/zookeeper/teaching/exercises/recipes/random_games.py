"""Games (test runs) with random cases, random schedules and random faults."""

from collections.abc import Callable, Iterator
from functools import partial
from random import Random

from consensus_lab.zookeeper.teaching.exercises.recipes.game import FAULTS, ClientMove, Game, is_ordinary_step
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import VALUE_KINDS, CaseRandom, Requirement
from consensus_lab.zookeeper.teaching.exercises.recipes.replay import is_final
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent


def random_games(
    recipe_class: type, draw_case: Callable[[CaseRandom], Requirement], faults: bool, runs: int
) -> Iterator[Game]:
    """Play `runs` random games. The cases grow, and reach their full size after about a third of the games."""

    def play(seed: int, size: float, plain_kinds: tuple[str, ...]) -> Game:
        rng = CaseRandom(seed, size, plain_kinds)
        game = Game(recipe_class, draw_case(rng))
        return _RandomScheduler(game, rng, faults).play()

    for number in range(1, runs + 1):
        seed = 2 * number + 1 if faults else 2 * number  # The tests with and without faults get different cases.
        size = min(1, 0.3 + 2 * number / runs)  # 0 is the simplest case, and 1 allows all values.
        yield _with_fewest_unusual_values(partial(play, seed, size))


def _with_fewest_unusual_values(play: Callable[[tuple[str, ...]], Game]) -> Game:
    """Play a game. If the recipe fails, look for a simpler failing game, with as few unusual values as possible.

    ``play(("data", "path"))`` plays the same game as ``play(())``, but with ordinary data and an ordinary path.
    """
    game = play(())
    if game.error is None or is_final(game.error):  # it has passed, or its error is not worth simplifying
        return game

    all_plain = play(VALUE_KINDS)
    if all_plain.error is not None:
        return all_plain

    # The failure needs some unusual value. Make one kind after another ordinary, and keep that if it still fails.
    plain_kinds: tuple[str, ...] = ()  # the kinds of values, such as "data" or "path", that are ordinary so far
    for value_kind in VALUE_KINDS:
        more_plain_kinds = (*plain_kinds, value_kind)
        simpler_game = play(more_plain_kinds)
        if simpler_game.error is not None:
            game = simpler_game
            plain_kinds = more_plain_kinds
    return game


class _RandomScheduler:
    """Plays one game (test run) with random moves.

    Each game draws its own probabilities, because no single setting finds all mistakes. A missed watch event shows only
    if nothing happens after it, and a race only if something does. Some mistakes need a client that pauses while the
    others do a lot, and some need a second and a third loss right after the first.
    """

    def __init__(self, game: Game, rng: Random, faults: bool) -> None:
        self.game = game
        self.rng = rng
        # The probability that the case's next act (a call, or another client's write) begins while clients are busy.
        self.early_act_chance = rng.choice((0.15, 0.3, 0.6))
        # The probability that we draw a new client for the next step, instead of staying with the last one.
        self.switch_chance = rng.choice((0.15, 0.5, 1))
        self.faults_left = rng.choice((1, 1, 2, 3, 4)) if faults else 0
        self.fault_chance = rng.choice((0.1, 0.2, 0.4))
        self.remaining_acts = list(game.requirement.acts)
        self.current_client = ""  # the client that took the last step
        self.paused_client = ""  # a client that takes no step while another one can
        self.follow_up_losses: dict[str, int] = {}  # how many of each client's next requests suffer a loss, too

    def play(self) -> Game:
        """Make random moves until nothing is left to do, or the recipe has failed."""
        game = self.game
        game.make_moves(game.requirement.given)  # the setup of the test case
        has_moved = True
        while has_moved and game.error is None:
            busy_clients = game.run.busy()
            if busy_clients:
                self._move_while_busy(busy_clients)
            else:
                has_moved = self._move_while_idle()
        return game

    def _move_while_idle(self) -> bool:
        """No client can take a step. Let a waiting client suffer a fault, or else start the test case's next act.

        An act is a call of the recipe, or a write of another client. Return False if nothing has happened, which ends
        the game.
        """
        # `latest` has each client's latest call of the recipe.
        waiting = [call.client for call in self.game.run.latest.values() if not call.ended]
        if waiting:
            victim = self.rng.choice(waiting)
            if self._maybe_inject_fault(victim):
                return True
        return self.game.start_next_act(self.remaining_acts)

    def _move_while_busy(self, busy_clients: list[str]) -> None:
        """Start the case's next call or write early, or let one of the busy clients take a step or suffer a fault."""
        game = self.game
        rng = self.rng
        runnable = [client for client in busy_clients if client != self.paused_client]

        # If only the paused client could run, we probably start a new call or write, so that more happens in its pause.
        act_chance = self.early_act_chance if runnable else 0.6
        if rng.random() < act_chance and game.start_next_act(self.remaining_acts):
            return

        if not runnable:
            self.paused_client = ""  # nobody else can run, so the pause ends
        if self.current_client not in runnable or rng.random() < self.switch_chance:
            self.current_client = rng.choice(runnable or busy_clients)
        client = self.current_client
        if not self._maybe_inject_fault(client):
            game.advance(client)

        if not self.paused_client:
            # A pause is most dangerous right after a fault, when the client must find out what has happened.
            pause_chance = 0.15 if is_ordinary_step(game.moves[-1]) else 0.5
            if rng.random() < pause_chance:
                self.paused_client = client

    def _maybe_inject_fault(self, client: str) -> bool:
        """Perhaps let this client suffer a fault. Returns whether it has."""
        game = self.game
        rng = self.rng
        has_request = game.run.next_request(client) is not None
        is_in_series_of_losses = self.follow_up_losses.get(client, 0) > 0
        if has_request and is_in_series_of_losses:
            self.follow_up_losses[client] -= 1
            loss = rng.choice((ClientEvent.LOSE_ANSWER, ClientEvent.LOSE_REQUEST))
            return game.move(ClientMove(loss, client))

        if self.faults_left == 0:
            return False
        chance = self.fault_chance
        if game.is_about_to_write(client):
            chance *= 2  # A lost write is harder to handle than a lost read.
        if rng.random() >= chance:
            return False

        # Choose one fault. The numbers are relative probabilities.
        weights = {ClientEvent.LOSE_ANSWER: 4, ClientEvent.LOSE_REQUEST: 3, ClientEvent.EXPIRE: 1 if has_request else 2}
        (fault,) = rng.choices(FAULTS, weights=[weights[step] for step in FAULTS])
        if not game.move(ClientMove(fault, client)):
            return False
        self.faults_left -= 1
        # Most faults come alone (18 of 25). After the others, the client's next 1, 2 or 12 requests suffer a loss.
        (series_length,) = rng.choices((0, 1, 2, 12), weights=(18, 4, 2, 1))
        self.follow_up_losses[client] = series_length
        return True
