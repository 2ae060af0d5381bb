"""A game (test run) in which a student's recipe has failed: why, how to repeat it, and which call the recipe lacks."""

import ast
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from inspect import getmembers, iscoroutinefunction
from pathlib import Path
from types import CodeType

from consensus_lab.grading.failing_case import ReplayedCase
from consensus_lab.grading.findings import Finding, SubjectCase
from consensus_lab.grading.promises.common_errors import it_raised
from consensus_lab.grading.promises.missing_calls import lines_in_file, traced_lines
from consensus_lab.grading.still_fails import no_longer_fails, still_fails
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.failure import WrongReturn, files_of, last_own_line
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.rounds import joined
from consensus_lab.presentation.comparison import Comparison, Section
from consensus_lab.sim.printing import Printed
from consensus_lab.zookeeper import client
from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    SessionExpiredError,
    ZooKeeper,
    ZookeeperError,
)
from consensus_lab.zookeeper.teaching.exercises.recipes.game import ClientMove, Game
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import Act, Broken, Requirement
from consensus_lab.zookeeper.teaching.simulation.recipe_errors import RecipeMistake

METHODS_BY_WRITE = {
    "delete": ["delete"],
    "set": ["set", "set_data"],
    "create": ["create", "create_node", "ensure_path"],
}
"""The methods of `zk` and of a transaction that make each kind of write.

We report the first kind that a recipe lacks. "create" comes last, because it often only prepares for another write.
"""


@dataclass(frozen=True)
class LostGame(SubjectCase):
    """A failed test run of a recipe. The test's failure carries it, so the grader can repeat it and give advice."""

    game: Game
    sections: tuple[Section, ...] = ()  # the run as its report tells it, if a project has its own way to do so

    @property
    def error(self) -> BaseException | None:
        return self.game.error

    def replay(self) -> Callable[[], ReplayedCase]:
        return partial(_play_again, self.game.recipe_class, self.game.requirement, self.game.moves)

    def picture(self, finding: Finding, promise: str, files: Sequence[Path]) -> Comparison:
        # Only a failure needs the code that draws.
        from consensus_lab.zookeeper.teaching.exercises.pictures import picture_of_game
        from consensus_lab.zookeeper.teaching.exercises.recipes.own_lines import path_of_game

        if self.sections:
            path = path_of_game(self.game, files)
            return Comparison.of_project([Section(path.heading, lines=path.lines), *self.sections])
        return picture_of_game(self.game, finding, promise)._replace(path=path_of_game(self.game, files))

    def advice(self, code: ast.AST, file: Path) -> str:
        """Return a hint such as "Our recipe calls self.zk.delete in this case, but yours does not", or else "".

        We repeat the failed run with the library's correct recipe and with the student's, and compare which writes they
        call. Reads are left out, because one read can often replace another. So is any write without which our recipe
        passes, too, such as one that only cleans up. `code` and `file` are the student's.
        """
        game = self.game
        if not isinstance(game.error, Broken) or game.run.busy():
            return ""  # the recipe has raised an error, or it is still running and may make the write later
        library_recipe = game.recipe_class.__mro__[1]  # the student's class inherits from our solution
        with traced_lines() as library_lines:
            library_game = Game(library_recipe, game.requirement).make_moves(game.moves)
        with traced_lines() as student_lines:
            Game(game.recipe_class, game.requirement).make_moves(game.moves)
        if library_game.error is not None:
            return ""

        library_calls = _client_calls(library_lines)
        student_calls = _client_calls(student_lines)
        for write, methods in METHODS_BY_WRITE.items():  # such as "set", with ["set", "set_data"]
            is_missing = write in library_calls and student_calls.isdisjoint(methods)
            if is_missing and _fails_without(write, library_game):
                lines_that_ran = lines_in_file(file, student_lines)
                for helper in _skipped_helpers(game.recipe_class, student_lines):
                    if _makes_write(helper, write, library_game):
                        return _missing_call(f"self.{helper}", [helper], code, file, lines_that_ran)
                return _missing_call(f"self.zk.{write}", methods, code, file, lines_that_ran)
        return ""


def _skipped_helpers(student_class: type, student_lines: Iterable[tuple[CodeType, int]]) -> Iterator[str]:
    """The recipe's public methods, such as "release", that our answer mentions and the student's has not run."""
    library_recipe = student_class.__mro__[1]
    methods = dict(getmembers(library_recipe, iscoroutinefunction))
    have_run = {function for function, _ in student_lines}
    for rule in sorted(methods.keys() & vars(student_class).keys()):
        for name in methods[rule].__code__.co_names:
            if name in methods and methods[name].__code__ not in have_run and not name.startswith("_"):
                yield name


def _makes_write(helper: str, write: str, passed_game: Game) -> bool:
    """Whether the recipe of a game that it has passed would omit this write, and fail, if `helper` did nothing."""

    async def do_nothing(*arguments: object, **options: object) -> None:
        pass

    recipe = passed_game.recipe_class
    without_helper = type(recipe.__name__, (recipe,), {helper: do_nothing})
    with traced_lines() as lines:
        game = Game(without_helper, passed_game.requirement).play(passed_game.moves)
    return isinstance(game.error, Broken) and write not in _client_calls(lines)


def _fails_without(write: str, passed_game: Game) -> bool:
    """Whether the recipe of a game that it has passed would fail if a method of `zk`, such as "delete", did nothing."""
    game = Game(passed_game.recipe_class, passed_game.requirement)
    for called_client in game.run.clients.values():
        setattr(called_client.zk, write, partial(_read_instead, called_client.zk))
    return game.play(passed_game.moves).error is not None


async def _read_instead(zk: ZooKeeper, path: str, *arguments: object, **options: object) -> None:
    """Stand in for a write. It still takes one request, so the game's moves keep their meaning."""
    await zk.exists(path)


def _client_calls(lines: Iterable[tuple[CodeType, int]]) -> set[str]:
    """The names of the methods of `zk` that have run, given the executed lines as (function, line number) pairs."""
    # The client's public methods are defined in client/api.py.
    return {function.co_name for function, _ in lines if function.co_filename.endswith("api.py")}


def _missing_call(call: str, methods: list[str], code: ast.AST, file: Path, lines_that_ran: set[int]) -> str:
    """The hint for a `call`, such as "self.zk.delete", that the student has made with none of these `methods`.

    If the student's `code` contains such a call, we point to its line, which never ran. Otherwise we name the call.
    """
    attributes = (node for node in ast.walk(code) if isinstance(node, ast.Attribute))
    lines_with_call = [node.lineno for node in attributes if node.attr in methods]
    if lines_with_call and lines_that_ran.isdisjoint(lines_with_call):
        skipped = "The line with {call} never ran in this case ({file}, line {number})."
        return tr(skipped, call=call, file=file.name, number=lines_with_call[0])
    return tr("Our recipe calls {call} in this case, but yours does not.", call=call)


def _play_again(recipe: type, requirement: Requirement, moves: list[ClientMove | Act]) -> ReplayedCase:
    """Make the same moves against the recipe as it is now, for ``grade --again``."""
    game = Game(recipe, requirement)
    # The run describes itself in clauses. Each printed text is stored with the number of clauses so far.
    with Printed(lambda: len(game.run.clauses)) as printed:
        game.play(moves)
    verdict = still_fails(what_happened(game.error, recipe)) if game.error else no_longer_fails()
    return ReplayedCase(verdict, printed.text, sentences=game.run.clauses)


def what_happened(error: BaseException, recipe_class: type) -> str:
    """Explain to the student the error that has ended a test run: what happened, and why that is bad."""
    if isinstance(error, Broken):
        return str(error)
    if isinstance(error, RecipeMistake):
        return explain_mistake(error, recipe_class)
    if isinstance(error, WrongReturn):
        # The error's text ends with the method's file and line in parentheses, which we drop.
        without_parenthesis = translated(str(error)).rpartition(" (")[0]
        return tr(
            "{returned}. Its caller cannot continue. Is a return missing, or does a loop give up?",
            returned=without_parenthesis or str(error),
        )

    place = _place_of(error, recipe_class)
    if place and isinstance(error, ZookeeperError):
        ending = tr("it gave up with {error} ({place}).", error=_error_in_words(error), place=place)
        return joined([ending, _meaning_of(error)])
    if place and (line := _missing_import(error)):
        return tr("it uses a name that is not imported ({place}). Add the line `{line}`.", place=place, line=line)
    return it_raised(error, files_of(_student_methods(recipe_class)))


def uncaught_error_plainly(error: BaseException, recipe_class: type) -> str:
    """The verdict on a common error that a recipe has not handled, beginning with the mistake. Empty for any other."""
    mistakes: dict[type, str] = {
        ConnectionLoss: tr("Your client gave up when its connection broke."),
        SessionExpiredError: tr("Your client gave up when its session expired."),
        BadVersionError: tr("Your client gave up when its write was rejected."),
        NoNodeError: tr("Your client gave up when a node was missing."),
        NodeExistsError: tr("Your client gave up when a node already existed."),
    }
    place = _place_of(error, recipe_class)
    if type(error) not in mistakes or not place:
        return ""
    evidence = tr("The error was {error} ({place}).", error=_error_in_words(error), place=place)
    return joined([mistakes[type(error)], evidence, _meaning_of(error)])


def explain_mistake(mistake: RecipeMistake, recipe_class: type) -> str:
    """The simulator's own sentence about a mistake, with its place in the student's file if that is known."""
    sentence = translated(str(mistake))
    files = files_of(_student_methods(recipe_class))
    if len(files) != 1 or not mistake.place.startswith("line "):
        return sentence
    place = tr("{file}, line {number}", file=Path(files.pop()).name, number=mistake.place.removeprefix("line "))
    return tr("{happened}.", happened=f"{sentence} ({place})")


def _student_methods(recipe_class: type) -> list[object]:
    """Return all attributes of the student's class, and of those base classes that are not from the library."""
    methods: list[object] = list(vars(recipe_class).values())
    for base in recipe_class.__mro__[1:]:
        if not base.__module__.startswith(PACKAGE_PREFIX):
            methods.extend(vars(base).values())
    return methods


def _place_of(error: BaseException, recipe_class: type) -> str:
    """The student's line through which an error has come, such as "exercise.py, line 7". Empty if there is none."""
    line = last_own_line(error, files_of(_student_methods(recipe_class)))
    return tr("{file}, line {number}", file=Path(line.filename).name, number=line.lineno) if line else ""


def _error_in_words(error: BaseException) -> str:
    """The name of one of ZooKeeper's errors, and its path if that may be the mistake."""
    if isinstance(error, ConnectionLoss | SessionExpiredError | BadVersionError):
        return type(error).__name__
    return f"{type(error).__name__}: {error}".removesuffix(": ")


def _meaning_of(error: BaseException) -> str:
    """What an error means for a recipe. Empty for one that a wrong request can cause, too, such as NoNodeError."""
    meanings: dict[type, str] = {
        ConnectionLoss: tr("A session can outlast its connection, so the call must continue."),
        SessionExpiredError: tr("The call must continue with a new session."),
        BadVersionError: tr(
            "The node's version was not the one in the request, which can happen whenever another client writes first."
        ),
    }
    return meanings.get(type(error), "")


def _missing_import(error: BaseException) -> str:
    """The line to add if a recipe uses one of the client's names, such as Watcher, that its file does not import."""
    if isinstance(error, NameError) and error.name in client.__all__:
        return f"from {client.__name__} import {error.name}"
    return ""
