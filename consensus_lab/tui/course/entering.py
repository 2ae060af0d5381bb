"""Opens a place of the course: as a walk through its steps, or in another command that borrows the terminal."""

from collections.abc import Callable, Sequence
from functools import partial

from textual.app import SuspendNotSupported

from consensus_lab.course.steps.units import has_steps
from consensus_lab.grading.lessons import Lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import OwnSystem
from consensus_lab.tui.course import CONTINUE, child_commands
from consensus_lab.tui.course.entries import place_named, system_named
from consensus_lab.tui.course.progress import Place
from consensus_lab.tui.course.walk import Walk
from consensus_lab.tui.shell import Shell


def enter_row(app: Shell, name: str) -> Walk | None:
    """Open the lesson or the real system to which a row of the start page leads. Raises BadInput.

    Return the steps that come next, if there are any.
    """
    system = system_named(name)
    place = visit_own_system(app, system) if system else place_named(name, app.progress)
    walk = enter_lesson(app, place) if place else None
    if walk is not None and system:
        walk.return_to(system, origin=None)
    return walk


def enter_lesson(app: Shell, place: Place) -> Walk | None:
    """Return the walk that begins at a place. A lesson without steps runs in `learn` instead. Raises BadInput."""
    if has_steps(place.lesson):
        return Walk(place, app.progress)
    app.progress.visit(place)
    app.preferences.remember("story", CONTINUE)
    enter_learn(app, place.lesson)
    return None


def enter_learn(app: Shell, lesson: Lesson) -> None:
    """Let `learn` take over the terminal for a whole lesson. Raises BadInput."""
    folders = app.progress.folders
    book = folders.find(lesson)
    if book is None or not book.is_template:  # `learn` itself says so if a template's answers move.
        book = folders.open(lesson)
    _lend_terminal(app, partial(child_commands.run_learn, book, folders), ["learn", "continue", lesson.name])


def visit_own_system(app: Shell, system: OwnSystem) -> Place | None:
    """Return the place of the lesson that the learner has picked there, if any. Raises BadInput."""
    # The system's own command would have to name each of the learner's files, which the start page finds itself.
    return _lend_terminal(app, partial(child_commands.run_own_system, system, app.progress.folders), ["play"])


def _lend_terminal(app: Shell, run: Callable[[], Place | None], words: Sequence[str]) -> Place | None:
    """Call `run` while the screen is suspended. Raises BadInput, with the command `words` if it has no terminal."""
    picked = None
    trouble = ""
    try:
        with app.suspend():
            try:
                picked = run()
            except (BadInput, OSError) as error:  # Textual would not resume after an exception.
                trouble = str(error)
    except SuspendNotSupported:
        trouble = tr("This needs a terminal: consensus-lab {words}", words=" ".join(words))
    if trouble:
        raise BadInput(trouble)
    return picked
