"""The screen, which shows a run in a terminal and lets the viewer inject any fault. It knows no protocol.

It has two views of a run: `board` shows it round by round, and `step_view` step by step. `course` leads a learner
through the steps of a unit. Begin with `session.py`, which holds the run that both views show, and then read `app.py`.
A fault in the middle of a story starts a new branch:

    >>> from consensus_lab.sim import Crash
    >>> from consensus_lab.tui.opening import open_session
    >>> session = open_session("ping/answered", step=1)
    >>> session.take(Crash("server"))
    True
    >>> len(session.branches)
    2
    >>> [str(step.choice) for step in session.steps]
    ['submit caller Book(A1)', 'crash server']

The functions here import the rest of the package only when they are called, because Textual is slow to load.
"""

import builtins
import gc
import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from consensus_lab.course.steps.units import Unit
    from consensus_lab.grading.workbook import Workbook
    from consensus_lab.presentation.journey import Journeys
    from consensus_lab.tui.app import SteppingApp
    from consensus_lab.tui.board.lecture import Talk
    from consensus_lab.tui.live.run import Servers
    from consensus_lab.tui.session import LiveSession, Session

# With the kitty keyboard protocol, Textual loses keys and garbles the text of input methods, and we need none of its
# extra keys. Textual reads this setting when it is imported. On Windows it would still ask the terminal for the
# protocol, but no longer understand it, so there `textual_fixes.plain_key` translates the keys.
if sys.platform != "win32":
    os.environ.setdefault("TEXTUAL_DISABLE_KITTY_KEY", "1")


def run(name: str | None = None, *, step: int | None = None, view: str = "board") -> None:
    """Open a scenario (its name or file) or a trace file, by default the start page. Return when the user leaves.

    `step` opens it after this number of steps, and `view` is board or steps. Without a name, either opens the first
    scenario. Raises BadInput if it cannot be opened, and SystemExit with code 1 if the screen fails.
    """
    if name is None and step is None and view == "board":
        view = "start"
    with _collector_paused() as resume:
        session = None
        if view != "start" or not _has_built_in_story():
            from consensus_lab.tui.opening import open_session

            # Open the session before Textual takes over the terminal, so that bad input is reported as plain text.
            session = open_session(name, step=step)
        _show(session, view, talk=None, when_shown=resume)


def _has_built_in_story() -> bool:
    """Our own stories are known to open, so the start page need not try one."""
    from consensus_lab.plugins.catalogue import scenario_files
    from consensus_lab.plugins.descriptor import is_ours

    return any(is_ours(name.partition("/")[0]) for name in scenario_files())


def show(session: Session, *, view: str = "board", talk: Talk | None = None) -> None:
    """Open the screen on a session, which is a run with its branches. Return when the user leaves.

    `talk` is a lecture to present, if any. Raises SystemExit if the screen fails.
    """
    with _collector_paused() as resume:
        _show(session, view, talk, when_shown=resume)


def _show(session: Session | None, view: str, talk: Talk | None, when_shown: Callable[[], None]) -> None:
    from consensus_lab.course.steps.preferences import Preferences
    from consensus_lab.tui.app import SteppingApp

    preferences = Preferences.of_user()
    app = SteppingApp(
        session, view=view, preferences=preferences, when_read=gc.freeze, talk=talk, when_shown=when_shown
    )
    _run(app)


def show_notes(lecture: str) -> None:
    """Open the speaker's terminal for the lecture with this name or path, and return when the user leaves.

    Raises BadInput if there is no such lecture, and SystemExit if the screen fails.
    """
    from consensus_lab.course.steps.preferences import Preferences
    from consensus_lab.tui.presenting.link import link_of_user
    from consensus_lab.tui.presenting.remote import Remote
    from consensus_lab.tui.presenting.speaker import SpeakerApp

    link = link_of_user(lecture, "speaker")
    app = SpeakerApp(Remote(link), lecture, theme=Preferences.of_user().get("theme"))
    try:
        app.run()
    finally:
        link.withdraw()
    if app.return_code:
        sys.exit(app.return_code)


def learn(work: list[Workbook] | Unit | None = None) -> None:
    """Open the steps of a unit or of these workbooks' lessons, or else the place where the learner has stopped.

    Raises BadInput if there are no such steps, and SystemExit if the screen fails.
    """
    from consensus_lab.course.steps.preferences import Preferences
    from consensus_lab.tui.app import SteppingApp
    from consensus_lab.tui.course.entries import walk_for
    from consensus_lab.tui.opening import open_session

    app = SteppingApp(open_session(), view="board", preferences=Preferences.of_user(), when_read=gc.freeze)
    if isinstance(work, list) and len(work) > 1:
        app.progress.continue_in(work, export=None)
        app.walk = walk_for(None, app.progress)
    else:
        app.walk = walk_for(work[0] if isinstance(work, list) else work, app.progress)
    _run(app)


def follow(
    session: LiveSession, journeys: Journeys | None, warnings: list[str], *, view: str, real: Servers | None
) -> None:
    """Open the screen on a running cluster of real servers, and return when the user leaves.

    `journeys` are the client requests that the servers have recorded. If `real` is given, the keys can crash and pause
    these servers. Otherwise the screen only watches.
    """
    # A live board draws often, and a key that follows a picture waits for up to two of Textual's frames. Shorter frames
    # cost nothing while the screen is still. Textual reads this setting when it is imported.
    os.environ.setdefault("TEXTUAL_FPS", "240")
    from consensus_lab.course.steps.preferences import Preferences
    from consensus_lab.tui.live.app import LiveApp

    _run(LiveApp(session, journeys, real, warnings, view=view, preferences=Preferences.of_user()))


@contextmanager
def refusing_input() -> Iterator[None]:
    """In this block `input` fails. A user's rule that called it would stop the screen, and take its keys."""

    def refuse(prompt: object = "", /) -> str:
        raise OSError("input() cannot be used here, because the screen has the keyboard")

    usual_input = builtins.input
    builtins.input = refuse
    try:
        yield
    finally:
        builtins.input = usual_input


@contextmanager
def _collector_paused() -> Iterator[Callable[[], None]]:
    """Pause the garbage collector, and yield the function that an app calls after its first frame.

    What is loaded until then stays in memory until the program ends, so scanning it would only delay the user.
    """
    was_enabled = gc.isenabled()

    def resume() -> None:
        gc.freeze()  # Later collections skip all that exists now.
        if was_enabled:
            gc.enable()

    gc.disable()
    try:
        yield resume
    finally:
        if was_enabled:
            gc.enable()


@contextmanager
def printing_unsaved_rules(app: SteppingApp) -> Iterator[None]:
    """However the app ends in this block, print the rules that the disk has refused, so that the learner has them."""

    def terminate(number: int, _frame: object) -> None:
        if app.drafts_at_risk:
            sys.exit(128 + number)  # This is the code that a shell reports for a signal.
        signal.signal(number, signal.SIG_DFL)
        signal.raise_signal(number)

    usual_handler = signal.signal(signal.SIGTERM, terminate)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, usual_handler)
        if app.drafts_at_risk:
            from consensus_lab.tui.course.unsaved import unsaved_text

            print(unsaved_text(app.drafts_at_risk), file=sys.stderr, flush=True)


def _run(app: SteppingApp) -> None:
    with refusing_input(), printing_unsaved_rules(app):
        app.run()
    if app.return_code:
        sys.exit(app.return_code)
