"""What every screen may use of its app: the session, the settings, and the ways to the other screens.

The screens import this module, and `app.py` imports the screens. So no screen depends on the app that opens it.
"""

from collections.abc import Callable
from functools import cached_property
from typing import TYPE_CHECKING, Any, Protocol

from textual.screen import Screen

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.language.typed_commands import runnable
from consensus_lab.tui.colours import Colours, colours_of
from consensus_lab.tui.preloading import Preloader
from consensus_lab.tui.textual_fixes import KeysInOrder

if TYPE_CHECKING:
    from consensus_lab.tui.board.menus import Offer
    from consensus_lab.tui.board.model import BoardModel
    from consensus_lab.tui.course.draft import Draft
    from consensus_lab.tui.course.progress import Progress
    from consensus_lab.tui.course.walk import Walk
    from consensus_lab.tui.session import Session


class RunningLecture(Protocol):
    """What the board asks of the lecture that it shows. `Talk` in `board/lecture.py` explains each member."""

    @property
    def is_at_home(self) -> bool: ...
    @property
    def on_detour(self) -> bool: ...
    @property
    def shows_outcome_of_what_if(self) -> bool: ...
    @property
    def status_on_board(self) -> str: ...
    @property
    def title_on_board(self) -> str: ...
    def offers(self) -> list[Offer]: ...
    def click(self, by: int) -> bool: ...
    def turn(self, by: int) -> None: ...
    def blank(self) -> None: ...
    def resume(self) -> None: ...


class Shell(KeysInOrder):
    """Holds what outlasts a screen. Above all, that is one `Session`, which is a run with the viewer's branches."""

    talk: RunningLecture | None = None  # the lecture that is being given, if any

    def __init__(self, session: Session | None, preferences: Preferences | None) -> None:
        super().__init__()
        if session is not None:
            self.session = session
        self._rounds: BoardModel | None = None
        self.earlier_sessions: list[Session] = []  # those that the viewer has left with unsaved branches
        # The steps of a lesson: before the app starts, those to open with. Later, those that the learner has left for
        # the board with their own protocol.
        self.walk: Walk | None = None
        self.drafts: list[Draft] = []  # the rule that was opened last, and earlier ones that could not be saved
        self.preloader = Preloader(self)
        self.preferences = preferences or Preferences()
        theme = self.preferences.get("theme")
        if isinstance(theme, str) and theme in self.available_themes:
            self.theme = theme

    # -- the session ---------------------------------------------------------------------------------------------------

    @cached_property
    def session(self) -> Session:
        """An app that has started without a session opens the first story when it needs one."""
        from consensus_lab.tui.opening import open_session

        return open_session()

    @property
    def rounds(self) -> BoardModel:
        """The board's model, which has the session as rounds. It is kept while the step view is in front."""
        from consensus_lab.tui.board.model import BoardModel

        if self._rounds is None or self._rounds.session is not self.session:
            self._rounds = BoardModel(self.session)
        return self._rounds

    def say(self, sentence: str) -> None:
        """Show a sentence in the "why" pane, or below the board, until the next key."""
        self.session.notice = runnable(sentence)

    @cached_property
    def progress(self) -> Progress:
        """The learner's progress through the steps of the lessons."""
        from consensus_lab.tui.course.progress import Progress  # Playing a story needs no lessons.

        return Progress(self.preferences)

    @property
    def drafts_at_risk(self) -> list[Draft]:
        """The rules whose text the disk has refused. They are printed when the program ends."""
        return [draft for draft in self.drafts if draft.is_at_risk]

    # -- the settings --------------------------------------------------------------------------------------------------

    @property
    def colours(self) -> Colours:
        return colours_of(self.current_theme.name)

    def get_css_variables(self) -> dict[str, str]:
        return super().get_css_variables() | self.colours.variables()

    @property
    def wants_motion(self) -> bool:
        """The viewer's setting."""
        return self.preferences.get("motion") is not False

    @property
    def is_watched(self) -> bool:
        """Without a terminal nobody watches, and a program that saves a picture of the screen wants the still."""
        return not self.is_headless

    @property
    def has_motion(self) -> bool:
        """Whether pictures move. TEXTUAL_ANIMATIONS sets the `animation_level`."""
        return self.wants_motion and self.animation_level != "none" and self.is_watched

    # -- the ways to other screens -------------------------------------------------------------------------------------

    def ask(self, dialog: Screen[Any], then: Callable[[Any], object]) -> None:
        """Open a dialog, call `then` with its answer unless it is closed without one, and draw what has changed."""

        def answered(result: object) -> None:
            if result is not None:
                then(result)
            self.show()

        self.push_screen(dialog, answered)

    def open(self, name: str) -> None:
        """Open another scenario, a lecture or the tour at its beginning, or the steps of a lesson."""
        raise NotImplementedError

    def change_to(self, session: Session) -> None:
        """Show another session in the same view."""
        raise NotImplementedError

    def show_steps(self, walk: Walk) -> None:
        """Open the steps of a lesson."""
        raise NotImplementedError

    def leave_steps_for(self, session: Session, walk: Walk) -> None:
        """Show a free board, from which Escape returns to these steps."""
        raise NotImplementedError
