"""Opens a free board on which the nodes run the rules that a student has written in a lesson: "Run my Raft".

Each exercise is a class that replaces one rule. The classes for one role are joined into a single class. A cast names
its classes as FILE.py:CLASS, so the joined ones are defined in a small file beside the student's traces.
A project says in its tests how it is run: see `Lesson.board`.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache
from inspect import getattr_static
from typing import NamedTuple

from consensus_lab.course.steps.exercise_code import ExerciseCode
from consensus_lab.grading.admission import Additions, admit
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.grading.projects.used_files import used_files
from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.cast import cast_words, quoted
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import RECIPE, make_cast, part_of, roles
from consensus_lab.plugins.descriptor import Descriptor, descriptor, descriptors
from consensus_lab.scenarios.free.boards import anew, free_board, variants
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.user_code.joining import join
from consensus_lab.user_code.user_modules import is_recipe
from consensus_lab.whole_files import write_whole

FILE = "my_rules.py"
FILE_HEADER = '''\
"""Your classes, joined into one for each role. "consensus-lab learn run" writes this file anew each time."""

from importlib import import_module
from pathlib import Path

from consensus_lab.course.steps.own_rules import joined, listing, without
from consensus_lab.user_code.user_modules import load_module

exercise = load_module(Path(__file__).absolute().parents[1] / {exercise!r})
'''
ROLE_IN_FILE = (
    "{name} = joined({name!r}, __name__, import_module({base.__module__!r}).{base.__name__}, [{classes}], {rules!r})\n"
)
PARTS_IN_FILE = "{name} = listing({name!r}, __name__, [{classes}], {rules!r})\n"
PART = "part"
"""The parameter of a cast for a class that replaces an object inside a node, such as a server's table of watches."""


class RunnableExercise(NamedTuple):
    """An exercise whose class can run in a protocol, and the place of that class there."""

    exercise: Exercise
    base: type  # the library's class from which it derives
    protocol: str
    role: str  # the parameter of the protocol's cast that takes the class: a role of nodes, RECIPE or PART


class OwnBoard(NamedTuple):
    """A free board that runs some of a lesson's exercises."""

    offer: str  # such as "Run my Raft"
    parts: tuple[RunnableExercise, ...] = ()  # A project has none, because all its stages judge one file.
    cast: Cast | None = None  # the cast with the library's classes; None for a project

    @property
    def number(self) -> int:
        """The number of an exercise by which a student can choose this board."""
        return self.parts[0].exercise.number if self.parts else 1


# -- where the class of an exercise can run ----------------------------------------------------------------------------


@cache
def parts_of(lesson: Lesson) -> tuple[RunnableExercise, ...]:
    """The exercises of a lesson whose classes can run in a protocol. No code of the student's is loaded for this."""
    if lesson.is_project:
        return ()
    shipped = lesson.load_blanks()
    parts = []
    for exercise in lesson.exercises:
        base = getattr(shipped, exercise.name).__mro__[1]
        with suppress(BadInput):  # No protocol takes this class.
            parts.append(RunnableExercise(exercise, base, *_place_of(base)))
    return tuple(parts)


def _place_of(base: type) -> tuple[str, str]:
    """The protocol that can run a subclass of this class, and the parameter that takes it. Raises BadInput."""
    if issubclass(base, Process):
        return part_of(base)
    role = RECIPE if is_recipe(base) else PART
    for subject in descriptors():
        if subject.package and base.__module__.startswith(f"{subject.package}."):
            make_cast(subject.name, cast_words({role: base}))  # It refuses a class for which it has no place.
            return subject.name, role
    raise BadInput(f"{base.__name__} belongs to no protocol")


def class_in_role(cast: Cast, role: str) -> type[Process] | None:
    """The class of the nodes that have this role in a cast."""
    role_class = dict(roles(cast.protocol)).get(role)
    for process in cast.processes.values():
        if role_class and isinstance(process, role_class):
            # A cast may wrap a class in a subclass of the same name, which adds what its invariants observe.
            kind = type(process)
            return [base for base in kind.__mro__ if base.__qualname__ == kind.__qualname__][-1]
    return None


def casts_of(protocol: str) -> Iterator[Cast]:
    """Yield the cast of a protocol's free board, and then that of each of its variants."""
    usual = free_board(protocol).cast
    yield usual
    for variant in variants(usual):
        parameter, _, value = variant.partition("=")
        with suppress(BadInput):
            yield anew(usual, parameters=[(parameter, value)]).cast


def further_casts_of(protocol: str) -> Iterator[Cast]:
    """Yield the casts of the further free boards that a protocol's descriptor lists."""
    for key in descriptor(protocol).boards:
        yield free_board(f"{protocol}:{key}").cast


def _parts_that_fit(parts: Sequence[RunnableExercise], cast: Cast) -> list[RunnableExercise]:
    """The parts whose rules this cast would run. A variant that replaces such a rule must keep its own."""
    fitting = []
    for part in parts:
        running = class_in_role(cast, part.role) if part.protocol == cast.protocol else None
        is_derived = running is not None and issubclass(running, part.base)
        if is_derived and all(getattr(running, rule) is getattr(part.base, rule) for rule in part.exercise.rules):
            fitting.append(part)
    return fitting


# -- the boards of a lesson --------------------------------------------------------------------------------------------


def own_boards(lesson: Lesson) -> list[OwnBoard]:
    """The free boards that run a lesson's code, in the order of their exercises.

    The classes of nodes share one board, and so do the parts inside nodes. Each recipe needs a board of its own,
    because all clients run the same recipe.
    """
    if lesson.is_project:
        return [OwnBoard(_offer_of_project(lesson))] if lesson.board or lesson.command else []
    boards = []
    for cast, parts in _casts_with_parts(lesson):
        has_recipe = RECIPE in cast.parameters
        offer = offer_of_name(parts[0].exercise.name) if has_recipe else _offer_of_protocol(descriptor(cast.protocol))
        boards.append(OwnBoard(offer, tuple(parts), cast))
    return sorted(boards, key=lambda board: board.number)


def board_for(lesson: Lesson, exercise: Exercise | None) -> OwnBoard | None:
    """The board on which this exercise runs, or else the lesson's first one. None if the lesson has no board."""
    boards = own_boards(lesson)
    for board in boards:
        if any(part.exercise == exercise for part in board.parts):
            return board
    return boards[0] if boards else None


@cache
def _casts_with_parts(lesson: Lesson) -> list[tuple[Cast, list[RunnableExercise]]]:
    """The cast of each board, with the parts that run on it."""
    parts = parts_of(lesson)
    plans = []
    nodes = [part for part in parts if part.role not in (RECIPE, PART)]
    if nodes:
        plans.append(_best_cast(nodes))
    inner_parts = [part for part in parts if part.role == PART]
    if inner_parts:
        plans.append((free_board(inner_parts[0].protocol).cast, inner_parts))
    for part in parts:
        if part.role == RECIPE:
            plans.append((_cast_of_recipe(part), [part]))
    return [(cast, fitting) for cast, fitting in plans if fitting]


def _best_cast(parts: Sequence[RunnableExercise]) -> tuple[Cast, list[RunnableExercise]]:
    """The free board for these classes of nodes, and those that run on it. A variant must run more of them."""
    protocol = parts[0].protocol
    best, *others = casts_of(protocol)
    best_parts = _parts_that_fit(parts, best)
    if not best_parts:  # The usual board has no node in their role.
        others += further_casts_of(protocol)
    for cast in others:
        fitting = _parts_that_fit(parts, cast)
        if set(fitting) > set(best_parts):
            best = cast
            best_parts = fitting
    return best, best_parts


def _cast_of_recipe(part: RunnableExercise) -> Cast:
    """The protocol's own board for the library's recipe, which has a suitable number of clients, or a plain one."""
    for cast in further_casts_of(part.protocol):
        if cast.parameters.get(RECIPE) is part.base:
            return cast
    return make_cast(part.protocol, cast_words({RECIPE: part.base}))


def offer_of_name(name: str) -> str:
    return tr("Run my {protocol}", protocol=name)


def _offer_of_protocol(subject: Descriptor) -> str:
    if subject.own_system is not None:  # "Run my ..." is the name of its real servers.
        return tr("Simulate my {protocol}", protocol=subject.own_system.name)
    title = subject.title or subject.name
    if title.startswith(("A ", "The ")):  # It describes the protocol, and is no name.
        return tr("Run my protocol")
    is_proper_name = " " not in title  # "Multi-Paxos" keeps its capital, and "Two-phase commit" does not.
    return offer_of_name(translated(title) if is_proper_name else translated(title).lower())


def _offer_of_project(project: Lesson) -> str:
    """A project that runs a subject's command is named after that subject, and a recipe after its class."""
    for subject in descriptors():
        if project.command and project.command[0] in subject.subcommands:
            return tr("Run {protocol} on my project", protocol=translated(subject.title))
    for parameter in project.board[1:]:
        if parameter.startswith(f"{RECIPE}="):
            return offer_of_name(parameter.rpartition(":")[2])
    return tr("Run my protocol")


# -- opening a board ---------------------------------------------------------------------------------------------------


def own_board(book: Workbook, exercise: Exercise | None = None, *, may_be_unwritten: bool = False) -> Scenario:
    """The free board on which the student's answer to this exercise runs, or else the first one. Raises BadInput.

    With `may_be_unwritten`, a student who has begun no exercise gets the library's own board.
    """
    if book.lesson.board:
        return _board_of_project(book)
    plan = board_for(book.lesson, exercise)
    if plan is None or plan.cast is None:
        raise BadInput(tr("The code of {lesson} does not run as the nodes of a free board.", lesson=book.lesson.name))

    plan = _with_written_parts(book, plan)
    assert plan.cast is not None
    if may_be_unwritten and not _written(book, plan.parts):
        return free_board(plan.cast.protocol)

    first = plan.parts[0]
    if first.role == RECIPE:
        parameters = [(RECIPE, quoted(f"{book.exercise.absolute()}:{first.exercise.name}"))]
    else:
        parameters = _joined_classes(book, plan.cast, plan.parts)
    board = anew(plan.cast, parameters=parameters)
    name = translated(board.title) if first.role != RECIPE else first.exercise.name
    if len(plan.parts) > 1 and all(part in plan.parts for part in _written(book, parts_of(book.lesson))):
        # No written rule is left out, so a long list of names would say nothing.
        title = tr("{protocol} with your rules", protocol=name)
    else:
        rules = tr(", ").join(rule for part in plan.parts for rule in part.exercise.rules)
        title = tr("{protocol} with your rules ({rules})", protocol=name, rules=rules)
    return Scenario(title, board.cast, board.script, name=board.name)


def _written(book: Workbook, parts: Sequence[RunnableExercise]) -> list[RunnableExercise]:
    code = ExerciseCode(book.lesson, book.text)
    return [part for part in parts if code.written_rules(part.exercise.name)]


def _with_written_parts(book: Workbook, plan: OwnBoard) -> OwnBoard:
    """Leave out the exercises that the student has not written, so that the library's rules take their place.

    If none is written, all stay, and the board reports the first missing rule.
    """
    written = _written(book, plan.parts)
    if not written or len(written) == len(plan.parts):
        return plan
    if plan.parts[0].role == PART:
        return plan._replace(parts=tuple(written))
    cast, fitting = _best_cast(written)  # The plan may have a variant only for an exercise that is left out.
    return plan._replace(cast=cast, parts=tuple(fitting))


def _joined_classes(book: Workbook, cast: Cast, parts: Sequence[RunnableExercise]) -> list[tuple[str, str]]:
    """Write the file with one class for each role. Return the parameters that put these classes into the cast."""
    file = (book.traces / FILE).absolute()
    exercise = book.exercise.absolute()
    # Saved runs refer to this file, so it must still find the answers after the lesson's folder has moved.
    is_in_lessons_folder = exercise.parent == file.parents[1]
    text = FILE_HEADER.format(exercise=exercise.name if is_in_lessons_folder else str(exercise))
    code = ExerciseCode(book.lesson, book.text)
    parameters = []
    for role in dict.fromkeys(part.role for part in parts):
        name = "My" + role.title().replace("_", "")
        classes = ", ".join(_class_in_file(part.exercise, code) for part in parts if part.role == role)
        rules = [rule for part in parts if part.role == role for rule in part.exercise.rules]
        if role == PART:
            text += PARTS_IN_FILE.format(name=name, classes=classes, rules=rules)
        else:
            text += ROLE_IN_FILE.format(name=name, base=class_in_role(cast, role), classes=classes, rules=rules)
        parameters.append((role, quoted(f"{file}:{name}")))
    with writing(file):
        file.parent.mkdir(parents=True, exist_ok=True)
        write_whole(file, text)
    return parameters


def _class_in_file(exercise: Exercise, code: ExerciseCode) -> str:
    """The expression for an exercise's class. If only some of its rules are written, it leaves out the others."""
    written = code.written_rules(exercise.name)
    unwritten = [rule for rule in exercise.rules if rule not in written]
    if written and unwritten:
        return f"without(exercise.{exercise.name}, {unwritten!r})"
    return f"exercise.{exercise.name}"


def _files_of_project(book: Workbook) -> dict[str, str]:
    """The paths for the placeholders in a project's BOARD or COMMAND. Raises BadInput if a file is missing."""
    files = {"exercise": book.exercise, **used_files(book.lesson, book.exercise)}
    for lesson in book.lesson.uses:
        if lesson not in files:
            raise BadInput(tr("This project needs your exercise.py from {lesson}, which is missing.", lesson=lesson))
    return {name: str(file.absolute()) for name, file in files.items()}


def _board_of_project(book: Workbook) -> Scenario:
    files = _files_of_project(book)
    quoted_files = {name: quoted(file) for name, file in files.items()}
    target, *settings = book.lesson.board
    parameters = []
    for setting in settings:
        name, _, value = setting.partition("=")
        parameters.append((name, value.format_map(quoted_files)))
    return free_board(target.format_map(files), parameters=parameters)


def own_command(book: Workbook) -> list[str]:
    """The words of the command that runs a finished project on real servers. Raises BadInput."""
    files = _files_of_project(book)
    return [word.format_map(files) for word in book.lesson.command]


def live_command(book: Workbook) -> list[str]:
    """The words of the command that runs real servers after any stage of a project. Raises BadInput."""
    files = _files_of_project(book)
    return [word.format_map(files) for word in book.lesson.live_command]


# -- the functions that the written file calls -------------------------------------------------------------------------


def without(kind: type, rules: Sequence[str]) -> type:
    """A subclass of a learner's class that has the library's versions of these rules again."""
    base = Additions(kind).base
    subclass: type = join(kind, ())
    for rule in rules:
        setattr(subclass, rule, getattr_static(base, rule))
    return subclass


def listing(name: str, module: str, classes: Sequence[type], rules: Sequence[str] = ()) -> type:
    """Make the class for a cast's PART that stands for all of these. Raises BadInput if they get in the way."""
    for base in dict.fromkeys(Additions(kind).base for kind in classes):
        admit([kind for kind in classes if Additions(kind).base is base], rules)
    return type(name, (), {"__module__": module, "PARTS": tuple(classes)})


def joined(
    name: str, module: str, base: type[Process], classes: Sequence[type[Process]], rules: Sequence[str] = ()
) -> type[Process]:
    """Make one class of several that each replace some rules of `base`. Raises BadInput if they get in the way."""
    admit(classes, rules)
    return join(base, classes[::-1], name=name, module=module)  # In a stored file, the first class counts.
