"""Moves the step view forward, by a key or by a timer, and stops at the questions of the story."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from rich.text import Text
from textual.binding import Binding
from textual.containers import Vertical
from textual.timer import Timer
from textual.widgets import Static

from consensus_lab.language.sentences import tr, translated
from consensus_lab.tui.quiz import VOTING_KEYS, Votes
from consensus_lab.tui.screens.dialog import Dialog
from consensus_lab.tui.session import open_questions, proofs, score, take_votes

if TYPE_CHECKING:
    from consensus_lab.tui.app import SteppingApp

READING = 0.3
"""Seconds to read a word, at the usual speed of playing."""


class Playback:
    """Every move forward goes through `advance`, so that no key skips a question."""

    def __init__(self, app: SteppingApp) -> None:
        self.app = app
        self._timer: Timer | None = None

    def play(self, playing: bool) -> None:
        """Start or stop taking steps. Each waits until the narration that stands here can have been read.

        While a dialog is open, no step is taken.
        """
        self.app.model.playing = playing
        if self._timer is not None:
            self._timer.stop()
        self._timer = self.app.set_timer(self._pause(), self._tick) if playing else None

    def _pause(self) -> float:
        words = sum(len(sentence.split()) for sentence in self.app.model.session.narration())
        return max(1, 2 * READING * words) / self.app.model.speed

    def _tick(self) -> None:
        """Take one step. Stop where nothing can happen, at a breakpoint, and where an invariant is violated.

        When playing is fast, this call may already be on its way while a key ends playing or opens a dialog.
        """
        if not (self.app.model.playing and self.app.stepping.is_active):
            return
        model, session = self.app.model, self.app.model.session
        violated, before = len(session.violations), session.cursor
        going = self.advance(model.forward) and session.cursor > before and len(session.violations) <= violated
        self.play(going and model.reached_breakpoint() is None)
        self.app.show()

    def advance(self, move: Callable[[], object], answered: int = -1) -> bool:
        """Make a move. If it passes a question, stop there instead, ask, and make it again afterwards: then False.

        Where a move ends is known only when it has been made, so it is made and taken back. The diagram draws all
        steps that were seen, so these must not count as seen. `answered` is the question that was just asked.
        """
        session = self.app.model.session
        branch, before, seen = session.branch, session.cursor, session.branch.seen
        move()
        due = next((at for at in open_questions(session) if max(before, answered + 1) <= at < session.cursor), None)
        if due is None or session.branch is not branch:
            self._reveal(before)
            return True
        branch.seen = seen
        session.goto(due)
        self._reveal(before)
        self.app.model.playing = False
        self._ask(due, move)
        return False

    def _ask(self, due: int, move: Callable[[], object]) -> None:
        session = self.app.model.session
        votes = Votes(session.polls[due])

        def answered(go_on: bool | None) -> None:
            if go_on:
                take_votes(session, due, votes)
                self.advance(move, due)
                self.app.show()

        self.app.push_screen(PollDialog(votes), answered)

    def _reveal(self, before: int) -> None:
        """Show the answers that the steps since then have proved."""
        session = self.app.model.session
        for steps, votes in proofs(session):
            if before < steps <= session.cursor:
                votes.revealed = True
                session.notice = f"{session.notice} {votes.verdict}".lstrip()
        self.app.model.score = score(session)


# -- a question --------------------------------------------------------------------------------------------------------
# A question to the audience in the step view. It stands below the diagram, and leaves the last step in sight.


class PollDialog(Dialog[bool]):
    """Answers with True to go on, and with None to stay before the question."""

    BINDINGS = [
        *(Binding(key, f"vote('{key}')", "vote") for key in VOTING_KEYS.split(",")),
        Binding("right,pagedown,full_stop,right_square_bracket,end", "dismiss(True)", "go on"),
        Binding("left,pageup", "dismiss(None)", "back"),
    ]

    def __init__(self, votes: Votes) -> None:
        super().__init__(tr("what happens next?"), votes.hint)
        self.votes = votes
        self.add_class("question")

    def content(self) -> list[Any]:
        return [Static(self._text(), id="poll")]

    def _text(self) -> Text:
        answers = "\n".join(self.votes.answers(self.app.size.width - 4))
        return Text.assemble((translated(self.votes.poll.question), "bold"), f"\n{answers}")

    def action_vote(self, key: str) -> None:
        if self.votes.press(key):
            self.query_one("#poll", Static).update(self._text())
            self.query_one(Vertical).border_subtitle = Text(self.votes.hint)
        elif key != "comma":
            self.dismiss(None if key == "escape" else True)
