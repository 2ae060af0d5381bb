"""Runs beside a lecture: it serves the speaker's terminal, keeps the bookmark, and notices when the file is saved."""

import time

from textual import events

from consensus_lab.tui.board.lecture import Place, Talk
from consensus_lab.tui.presenting.bookmark import remember_place
from consensus_lab.tui.presenting.link import POLL_SECONDS, Clock, Link, folder_for
from consensus_lab.tui.presenting.messages import Cues, FromProjector, FromSpeaker, Keystroke
from consensus_lab.tui.presenting.prompting import cues_of
from consensus_lab.tui.presenting.saved_talk import TalkReloader


class Projector:
    """The app calls `look` a few times a second. Only while a speaker's terminal is open does `poll` run more often."""

    def __init__(self, talk: Talk, now: Clock = time.time) -> None:
        self.talk = talk
        self.app = talk.app
        self.reloader = TalkReloader(talk)
        folder = folder_for(self.app.preferences)
        self.link = Link(folder, talk.key, "projector", now) if folder else None
        self._noted_place = Place(0)
        self._cues: Cues | None = None  # None if they must be made again
        self._pressed: dict[str, int] = {}  # for each speaker's terminal, the number of its last key that we have taken
        self._handled: dict[str, int] = {}  # and of the last one that has had its effect
        self._clock_start: float | None = None
        self._timer = self.app.set_interval(POLL_SECONDS, self.poll, pause=True)

    def look(self) -> None:
        self.reloader.look()
        self._keep_bookmark()
        self.forget_cues()  # A dialog, or a board that runs by itself, changes without telling us.
        self.poll()

    def forget_cues(self) -> None:
        self._cues = None

    def close(self) -> None:
        self._timer.stop()
        self._keep_bookmark()
        if self.link is not None:
            self.link.withdraw()
            self.link = None

    def _keep_bookmark(self) -> None:
        """We don't wait for the lecture to be closed, because its window may be closed without warning."""
        place = self.talk.present_place
        if place != self._noted_place:
            self._noted_place = place
            remember_place(self.app.preferences, self.talk)

    def poll(self) -> None:
        """Take the speaker's keys, and send the cues. Without a speaker's terminal, nothing is written."""
        if self.link is None or not self.app.screen_stack:
            return
        messages = self.link.receive()
        if not messages:
            self._timer.pause()
            self.link.withdraw()
            return
        if self.app.is_watched:
            self._timer.resume()
        for speaker, message in messages.items():
            news = FromSpeaker.read(message)
            if news is not None and news.projector == self.link.name:
                self._clock_start = news.clock_start
                self._press(self.link, speaker, news.keys)
        self._send_cues()

    def _press(self, link: Link, speaker: str, keys: list[Keystroke]) -> None:
        """Put the keys into the app's queue, as the terminal does. Each is taken once, and an old one not at all."""
        new_keys = [keystroke for keystroke in keys if keystroke.number > self._pressed.get(speaker, 0)]
        if not new_keys:
            return
        # The terminal has reported that our window has lost the focus, and without it the keys could lose their order.
        self.app.app_focus = True
        for key, text, typed_at, _ in new_keys:
            if link.is_recent(typed_at):
                self.app.post_message(events.Key(key, text) if key else events.Paste(text or ""))
        self._pressed[speaker] = new_keys[-1].number
        self.app.call_later(self._confirm, speaker, new_keys[-1].number)  # This waits in the same queue.

    def _confirm(self, speaker: str, number: int) -> None:
        self._handled[speaker] = number
        self.forget_cues()
        self._send_cues()

    def _send_cues(self) -> None:
        if self.link is None:
            return
        if self._cues is None:
            self._cues = cues_of(self.talk, self.reloader.alert)
        self.link.send(FromProjector(self._cues, self._handled, self._clock_start).as_message())
