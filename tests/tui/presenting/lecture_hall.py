"""A lecture on a projector without a terminal, and its speakers. The test says when each of them polls."""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from textual import events

from consensus_lab.board.lectures.reading import FIRST_LINE, lecture_key
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.scenarios.releases import current_release
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.board.lecture import Talk
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.presenting.link import Link
from consensus_lab.tui.presenting.remote import Remote
from consensus_lab.tui.presenting.speaker import speaker_page
from tests.tui.screens import nothing_is_ready, settled, without_frames

SMALL = (80, 24)
LECTURE = f"""{FIRST_LINE}
release: {current_release()}
title: Silence
  minutes: 1
card Booking a seat
  minutes: 2
  note: SECRET about [red]paying[/red] twice.
story ping/answered 0-4
  minutes: 4
  note: SECRET about the call.
  what if: What if the server crashes? | 2 | SECRET outcome.
    crash server
    1 round
ask Is the seat booked? | yes | *nobody knows
  minutes: 3
card The end
"""
"""All that the class must not see has the word SECRET."""


def save(file: Path, text: str, encoding: str = "utf-8") -> Path:
    """Save as many editors do, by renaming. Each save has a later time, however coarse the file system's clock is."""
    later = file.stat().st_mtime + 10 if file.exists() else 1_000_000_000
    draft = file.with_name("draft")
    draft.write_bytes(text.encode(encoding))
    os.utime(draft, (later, later))
    draft.replace(file)
    return file


class StoppedClock:
    """It moves only when a test says so."""

    def __init__(self) -> None:
        self.seconds = 1000.0

    def __call__(self) -> float:
        return self.seconds


class Hall:
    def __init__(self, app: SteppingApp, clock: StoppedClock) -> None:
        self.app = app
        self.clock = clock

    @property
    def shown(self) -> str:
        """The words on the projector."""
        return " ".join(self.app.screen.canvas.make(*SMALL).plain().split())

    async def press(self, *keys: str) -> str:
        for key in keys:
            self.app.post_message(events.Key(key, key if len(key) == 1 else None))
        await nothing_is_ready()
        return self.shown

    async def look(self) -> None:
        """Look twice, which is what it takes to notice a save."""
        for _ in range(2):
            self.app.look_at_files()
            await nothing_is_ready()

    async def notes(self, remote: Remote, *keys: str) -> str:
        """Type into the speaker's terminal all at once, let both sides poll until they agree, and read its words."""
        for key in keys:
            remote.press(key, key if len(key) == 1 else None)
        for _ in range(2):
            remote.poll()
            await self.look()
        remote.poll()
        return words_on(remote)


def words_on(remote: Remote) -> str:
    return " ".join(speaker_page(remote, "own.lecture", *SMALL).plain().split())


def remote_for(file: Path, clock: StoppedClock) -> Remote:
    return Remote(Link(file.with_name("presenting"), lecture_key(str(file)), "speaker", clock))


@asynccontextmanager
async def presenting(file: Path, clock: StoppedClock | None = None) -> AsyncIterator[Hall]:
    """Open a lecture or a story. The settings, and so the link, are in its folder."""
    talk = Talk(str(file)) if file.suffix == ".lecture" else None
    session = open_session("ping/answered" if talk else str(file))
    app = SteppingApp(session, view="board", talk=talk, preferences=Preferences(file.with_name("screen.json")))
    hall = Hall(app, clock or StoppedClock())
    with without_frames():
        async with app.run_test(size=SMALL) as pilot:
            await settled(app, pilot)
            app.look_at_files()
            if app.projector:
                app.projector.link.now = hall.clock
            yield hall
