"""Plays the step view's run, by key or by timer, and stops at the polls of its story."""

from collections.abc import Callable

from rich.text import Text
from textual.binding import Binding
from textual.timer import Timer
from textual.widgets import Static

from consensus_lab.language.sentences import tr, translated
from consensus_lab.tui.quiz import VOTING_KEYS, Votes
from consensus_lab.tui.run_screen import RunScreen
from consensus_lab.tui.screens.dialog import Dialog
from consensus_lab.tui.step_view.view_model import ViewModel

SECONDS_PER_WORD = 0.3
"""The seconds that a viewer gets for each word of narration, at the default speed of 2 steps a second."""


class Playback:
    """Moves the cursor of the step view, on a key press or by a timer.

    A story may have polls, which ask the audience what happens next. Every move goes through `advance`, so that no move
    skips a poll.
    """

    def __init__(self, screen: RunScreen, current_model: Callable[[], ViewModel]) -> None:
        self.app = screen.app
        self._screen = screen
        self._current_model = current_model
        self._timer: Timer | None = None

    def play(self, playing: bool) -> None:
        """Start or stop taking steps by timer. While a dialog is open, no step is taken."""
        self._current_model().playing = playing
        if self._timer is not None:
            self._timer.stop()
        self._timer = self.app.set_timer(self._pause(), self._tick) if playing else None

    def restart_timer(self) -> None:
        """If the run is playing, let the pause before its next step begin again."""
        self.play(self._current_model().playing)

    def _pause(self) -> float:
        """The seconds until the next step. Where there is narration, that is long enough to read it."""
        word_count = sum(len(sentence.split()) for sentence in self.app.session.narration())
        default_speed = 2  # steps a second
        # Count in steps, so that a higher speed shortens the time for reading, too.
        reading_time_in_steps = default_speed * SECONDS_PER_WORD * word_count
        return max(1, reading_time_in_steps) / self._current_model().speed

    def _tick(self) -> None:
        """Take one step. Stop where nothing can happen, at a breakpoint, and where an invariant is violated."""
        model = self._current_model()
        session = self.app.session
        if not (model.playing and self._screen.is_active):
            # At a high speed, this call may already be on its way when a key stops playing or opens a dialog.
            return
        old_violation_count = len(session.violations)
        old_cursor = session.cursor
        has_moved = self.advance(model.forward) and session.cursor > old_cursor
        goes_on = has_moved and len(session.violations) <= old_violation_count
        self.play(goes_on and model.reached_breakpoint() is None)
        self.app.show()

    def advance(self, move: Callable[[], object], answered_position: int = -1) -> bool:
        """Call `move`, which moves the cursor, and return True. If it skips a poll, stop there and return False.

        A poll asks the audience what happens next. Once they have voted, the move is made again, with that poll's
        position as `answered_position`, so that it is not asked twice.
        """
        session = self.app.session
        old_branch = session.branch
        old_cursor = session.cursor
        old_seen = old_branch.seen
        # Only by making the move do we learn where it ends.
        move()
        first_unasked = max(old_cursor, answered_position + 1)
        poll_positions = session.open_questions
        skipped_polls = [position for position in poll_positions if first_unasked <= position < session.cursor]
        if not skipped_polls or session.branch is not old_branch:
            self._reveal_answers(since=old_cursor)
            return True

        # Take the move back. Its steps must not count as seen, or the diagram would give the answer away.
        position = skipped_polls[0]
        old_branch.seen = old_seen
        session.goto(position)
        self._reveal_answers(since=old_cursor)
        self._current_model().playing = False
        votes = Votes(session.polls[position])

        def go_on(_: bool) -> None:
            session.take_votes(position, votes)
            self.advance(move, answered_position=position)

        self.app.ask(PollDialog(votes), go_on)
        return False

    def _reveal_answers(self, since: int) -> None:
        """Announce the right answer of each poll whose outcome lies between the position `since` and the cursor."""
        session = self.app.session
        for outcome_position, votes in session.proofs:  # one pair for each poll that the audience has voted on
            if since < outcome_position <= session.cursor:
                votes.revealed = True
                session.notice = f"{session.notice} {votes.verdict}".lstrip()


class PollDialog(Dialog):
    """Asks the audience what happens next, and counts their votes. It closes with True to go on, or None to stay."""

    BINDINGS = [
        *(Binding(key, f"vote('{key}')", "vote") for key in VOTING_KEYS.split(",")),
        Binding("right,pagedown,full_stop,right_square_bracket,end", "dismiss(True)", "go on"),
        Binding("left,pageup", "dismiss(None)", "back"),
    ]

    def __init__(self, votes: Votes) -> None:
        self.votes = votes
        self.text = Static()
        super().__init__(tr("what happens next?"), self.text)
        self._draw()

    def _draw(self) -> None:
        question = translated(self.votes.poll.question)
        answers = "\n".join(self.votes.answers(self.app.size.width - 4))
        self.text.update(Text.assemble((question, "bold"), f"\n{answers}"))
        self.box.border_subtitle = Text(self.votes.hint)

    def action_vote(self, key: str) -> None:
        """Count a key as a vote if it is one. Otherwise Escape stays before the poll, and Enter or Space goes on."""
        if self.votes.press(key):
            self._draw()
        elif key == "escape":
            self.dismiss(None)
        elif key != "comma":  # A comma only separates typed totals, and means nothing otherwise.
            self.dismiss(True)
