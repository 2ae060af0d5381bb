"""Opens a story again when its file is saved, and stays at the same place in it."""

from pathlib import Path

from consensus_lab.board.lectures.reading import line_of_mistake
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.saved_files import SaveDetector, stamp_of
from consensus_lab.tui.board.screen import BoardScreen
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.run_screen import RunScreen
from consensus_lab.tui.session import Session
from consensus_lab.tui.shell import Shell


class StoryReloader:
    def __init__(self, app: Shell) -> None:
        self.app = app
        self._detector = SaveDetector()

    def look(self) -> None:
        """Call this a few times a second."""
        session = self.app.session
        if not (self._shows_the_story() and self._detector.has_new_save(session.stamps)):
            return
        session.stamps = {path: stamp_of(path) for path in session.stamps}  # A mistake is reported only once.
        try:
            newer = open_session(session.source)
            if newer.failure and not session.failure:
                raise BadInput(newer.failure)
        except BadInput as error:
            self.app.say(_sentence_about(error, next(iter(session.stamps))))
        else:
            self._change_to(newer)
        self.app.show()

    def _shows_the_story(self) -> bool:
        """A branch keeps its old story until it is left, and a menu or a dialog is not disturbed."""
        app = self.app
        if app.talk is not None and app.talk.is_at_home:
            return False  # The lecture reloads its own stories.
        has_menu = isinstance(app.screen, BoardScreen) and app.screen.menu is not None
        return isinstance(app.screen, RunScreen) and not has_menu and app.session.branch.parent is None

    def _change_to(self, newer: Session) -> None:
        """The board stays at its round, and the step view at its step. Unsaved branches stay in the list of `b`."""
        app = self.app
        older = app.session
        newer.load()
        newer.votes = {at: votes for at, votes in older.votes.items() if newer.polls.get(at) == votes.poll}
        if not isinstance(app.screen, BoardScreen):
            newer.goto(older.cursor)
            app.change_to(newer)
        else:
            old_rounds = app.rounds
            at = old_rounds.at
            app.change_to(newer)
            if old_rounds.board in app.rounds.deck.boards:
                app.rounds.board = old_rounds.board
            app.rounds.show(min(at, app.rounds.deck.last))
            if old_rounds.asking is not None:
                app.rounds.ask_again(old_rounds.asking[1])
        newer.notice = newer.warning or tr("Reloaded.")


def _sentence_about(error: BadInput, file: Path) -> str:
    """A class may be watching, so this quotes nothing of the file."""
    line = line_of_mistake(error)
    if line is None:
        return tr("{file} has a mistake, so the last good version stays. R shows it.", file=file.name)
    sentence = "{file} has a mistake in line {line}, so the last good version stays. R shows it."
    return tr(sentence, file=file.name, line=line)
