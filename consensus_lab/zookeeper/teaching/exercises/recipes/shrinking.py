"""Makes a failing game (test run) smaller, so that the report mentions only what matters.

We remove faults and "acts", which are the calls of the recipe and the writes of other clients. The method is that of
delta debugging: remove a chunk of them, and play the rest again. If the recipe still fails, keep the smaller game. With
eight acts and faults, we try chunks of four, then of two, and then single ones until none can be removed.

The ordinary steps of clients need no such search: a step that has become impossible is skipped, and `Game.play` adds
any that are missing at the end.
"""

from collections.abc import Collection, Iterator

from consensus_lab.user_code.breakpoints import breakpoints
from consensus_lab.zookeeper.teaching.exercises.recipes.game import ClientMove, Game, Move, is_ordinary_step
from consensus_lab.zookeeper.teaching.exercises.recipes.replay import is_final
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent

MOST_MOVES_TO_SHRINK = 2_000
"""The budget for all attempts together. It counts moves instead of seconds, so every machine gets the same result."""
COST_OF_A_GAME = 5
"""Setting up a game counts as this many moves."""


@breakpoints()
def shrink(failing_game: Game) -> Game:
    """Return the smallest version of this game that could be found in which the recipe still fails."""
    shrinker = _Shrinker(failing_game)
    chunk_size = max(1, len(_acts_and_faults(failing_game)) // 2)
    # Some errors are not worth shrinking, such as an unwritten method or an endless loop.
    while not is_final(shrinker.smallest.error):
        has_shrunk = shrinker.remove_chunks(chunk_size)
        if chunk_size > 1:
            chunk_size //= 2
        elif not has_shrunk:
            break
    return shrinker.smallest


class _Shrinker:
    """The smallest failing game so far, and what is left of the budget."""

    def __init__(self, failing_game: Game) -> None:
        self.smallest = failing_game
        self.budget = MOST_MOVES_TO_SHRINK

    def remove_chunks(self, chunk_size: int) -> bool:
        """Try to remove each chunk of this many acts and faults. Returns whether any could be removed."""
        has_shrunk = False
        start = 0
        while self.budget > 0:
            chunk = _acts_and_faults(self.smallest)[start : start + chunk_size]
            if not chunk:
                break
            if self._try_to_remove(chunk):
                has_shrunk = True  # The next chunk has moved up, so `start` stays.
            else:
                start += chunk_size
        return has_shrunk

    def _try_to_remove(self, indices: list[int]) -> bool:
        """Play the game without the moves at these indices. If the recipe still fails, keep it and return True."""
        for moves in _candidates(self.smallest.moves, indices):
            game = Game(self.smallest.recipe_class, self.smallest.requirement).play(moves)
            self.budget -= len(game.moves) + COST_OF_A_GAME
            if game.error is not None:
                self.smallest = game
                return True
        return False


def _acts_and_faults(game: Game) -> list[int]:
    """Return the indices of the moves that may be removed: calls, other clients' writes, and faults."""
    return [index for index, move in enumerate(game.moves) if not is_ordinary_step(move)]


def _candidates(moves: list[Move], indices: list[int]) -> Iterator[list[Move]]:
    """Yield shorter lists of moves to try. Each lacks at least the moves at these indices."""
    yield _remove_indices(moves, indices)

    # After a fault, the client has spent steps on reconnecting. Without the fault, those steps would carry it too far
    # ahead of the other clients. So also try without its next step, and without its next two.
    fault_index = indices[0]
    fault = moves[fault_index]
    if len(indices) == 1 and isinstance(fault, ClientMove):
        step_of_victim = ClientMove(
            ClientEvent.GO_ON, fault.client
        )  # an ordinary step of the client that the fault has hit
        later_steps = [index for index in range(fault_index, len(moves)) if moves[index] == step_of_victim]
        yield _remove_indices(moves, [fault_index, *later_steps[:1]])
        yield _remove_indices(moves, [fault_index, *later_steps[:2]])


def _remove_indices(moves: list[Move], indices: Collection[int]) -> list[Move]:
    return [move for index, move in enumerate(moves) if index not in indices]
