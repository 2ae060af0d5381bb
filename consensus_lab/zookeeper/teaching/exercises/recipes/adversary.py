"""The adversary, which tries to make a student's recipe fail.

Before every request, including reads, it may let another client go first, or lose the request, the answer or the whole
session. A "game" is one such test run. The adversary plays its games in this order, and stops at the first one in which
the recipe fails:

1. the simplest case, disturbed once before each of its steps in turn (`disturbances`);
2. the edge cases (`edge_cases`);
3. larger and larger cases with random disturbances (`random_games`);
4. the simplest case, with one disturbance that is repeated very often (`disturbances`).

The seeds are fixed, so the same file always gets the same grade.

Other exercises use the library hypothesis to draw and shrink their cases. We do not, because a game has dozens of
choices, and each depends on the requests so far. It is quicker to shrink it by removing moves from it (`shrinking`).
"""

from collections import Counter
from collections.abc import Callable, Iterator

from consensus_lab.grading.findings import overridden_by
from consensus_lab.grading.judged import tally
from consensus_lab.sim.printing import Printed
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.zookeeper.teaching.exercises.recipes.disturbances import repeated_disturbances, single_disturbances
from consensus_lab.zookeeper.teaching.exercises.recipes.edge_cases import edge_case_games
from consensus_lab.zookeeper.teaching.exercises.recipes.game import ClientMove, Game
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import CaseRandom, Requirement
from consensus_lab.zookeeper.teaching.exercises.recipes.random_games import random_games
from consensus_lab.zookeeper.teaching.exercises.recipes.report import Retell, refute, remember_class_attributes
from consensus_lab.zookeeper.teaching.exercises.recipes.run import ClientEvent
from consensus_lab.zookeeper.teaching.exercises.recipes.shrinking import shrink
from consensus_lab.zookeeper.teaching.simulation.called import CalledClient

# The number of random games, unless a test asks for another number.
RUNS = 60
RUNS_WITH_FAULTS = 100


def withstands(kind: type, promise: Callable[[CaseRandom], Requirement], *, faults: bool = True, runs: int = 0) -> None:
    """Test the student's recipe class `kind` in many games, each of which is one run with its own schedule and faults.

    `promise` is the subclass of `Requirement` that draws the test cases and checks the results. `runs` is the number of
    random games. Without `faults`, other clients interfere, but no message or session is lost.

    Raises Refuted with the smallest case that fails, or NotWritten.
    """
    __tracebackhide__ = True
    if not runs:
        runs = RUNS_WITH_FAULTS if faults else RUNS
    wins(kind, _all_games(kind, promise, faults, runs))


def _all_games(
    recipe_class: type, draw_case: Callable[[CaseRandom], Requirement], faults: bool, runs: int
) -> Iterator[Game]:
    """Play the test runs one by one. Simple ones come first, because their failures are the easiest to understand."""
    simplest_case = draw_case(CaseRandom(seed=0, size=0))
    yield from single_disturbances(recipe_class, simplest_case, faults)
    yield from edge_case_games(recipe_class, simplest_case, faults)
    yield from random_games(recipe_class, draw_case, faults, runs)
    yield from repeated_disturbances(recipe_class, simplest_case, faults)


def wins(recipe_class: type, games: Iterator[Game], rule: str = "", retell: Retell | None = None) -> None:
    """Require that the recipe passes all these games (test runs). Otherwise shrink the first failing one and report it.

    `games` must be lazy, so that the student's code runs here, under the time limit and with its output captured.
    `rule` is the name that the report blames; by default we look for a method. `retell` chooses the report's lines.
    """
    __tracebackhide__ = True
    remember_class_attributes(recipe_class)
    lost_game = None
    # `Printed` swallows what the student's code prints. `rule_limit` interrupts a method of a `CalledClient`, which
    # runs that code, if it takes too long.
    with Printed(step=lambda: 0), rule_limit(roles=(CalledClient,)):
        for game in games:
            _add_to_tally(game)
            if game.error is not None:
                lost_game = shrink(game)
                break
    if lost_game is not None:
        refute(lost_game, rule or _method_to_blame(lost_game), retell)


def _add_to_tally(game: Game) -> None:
    """Count the game and its faults, for the sentence that tells a student what the answer has survived."""
    step_counts = Counter(move.step for move in game.moves if isinstance(move, ClientMove))
    tally.update(
        games=1,
        answers=step_counts[ClientEvent.LOSE_ANSWER],
        requests=step_counts[ClientEvent.LOSE_REQUEST],
        sessions=step_counts[ClientEvent.EXPIRE],
        crashes=len(game.run.crashed),
    )


def _method_to_blame(game: Game) -> str:
    """The name for the report's headline, such as ``Counter.add``. It must be a method that the student has written.

    We prefer the method that the requirement names, and then the method of the call that has failed.
    """
    recipe_class = game.recipe_class
    candidates = [game.requirement.rule]
    if game.checked_call is not None:
        candidates.append(game.checked_call.method)
    for method in candidates:
        is_written_by_student = method in vars(recipe_class)  # and not only inherited
        if is_written_by_student:
            return f"{recipe_class.__name__}.{method}"
    return overridden_by(recipe_class)
