"""The start of the real lone server, on a free port of loopback. Each step logs a line, and there the widget looks."""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace
from functools import cache
from tempfile import TemporaryDirectory
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets.disk.pull_the_plug import files_of
from consensus_lab.zookeeper.serve.configuration.config import embedded_config
from consensus_lab.zookeeper.serve.errors import DamagedError
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.standalone import Standalone

STEPS = ("configuration", "purge task", "data", "network", "session tracker", "processors", "serving")
"""The first words of the lines at which the widget stops."""
LAST = 17
HOUR = 3_600_000


class State(NamedTuple):
    """The server after a step. Before the recovery it has no zxid and no sessions."""

    files: int
    zxid: int | None
    sessions: int | None
    listens: bool
    serves: bool


class Watched(Standalone):
    """Notes its state whenever it logs one of the steps."""

    states: dict[str, State]

    def note(self, record: logging.LogRecord) -> bool:
        """A filter of the log, which lets nothing pass."""
        if (step := record.getMessage().partition(":")[0]) in STEPS:
            has_data = hasattr(self, "service")
            self.states[step] = State(
                len(self.folder.logs() + self.folder.snapshots()),
                self.zxid if has_data else None,
                len(self.service.core.sessions.sessions) if has_data else None,
                bool(getattr(self, "ports", ())),
                has_data and self.serving,
            )
        return False

    async def _open_network(self) -> None:
        """The recovered data is in place only now, a moment after its line."""
        self.note(logging.makeLogRecord({"msg": "data"}))
        await super()._open_network()

    async def start_and_stop(self) -> None:
        """Raises DamagedError if the folder cannot be used."""
        try:
            await self.start()
            await self._snapshots.stop()  # the snapshot that follows a replay is not shown, and would fork
        finally:
            await self.stop()


@cache
def started(folder: str) -> list[State]:
    """The state after each step that succeeds. The folder is "empty", "used", or has "no snapshots"."""
    with TemporaryDirectory(prefix="consensus-lab-site-") as name:
        config = embedded_config({"XDG_STATE_HOME": name})
        server = Watched(replace(config, settings=replace(config.settings, client_port=0, purge_interval=HOUR)))
        server.states, level = {}, LOG.level
        server.folder.open()
        for file, data in files_of(LAST, "answered").items():
            if folder == "used" or (folder == "no snapshots" and file.startswith("log")):
                (server.folder.log_dir / file).write_bytes(data)
        LOG.setLevel(logging.INFO)
        LOG.addFilter(server.note)
        try:
            asyncio.run(server.start_and_stop())
        except DamagedError:
            pass  # the steps that are missing say it
        finally:
            LOG.removeFilter(server.note)
            LOG.setLevel(level)
    return [server.states[step] for step in STEPS if step in server.states]


def _chips(state: State, step: int) -> dict[str, Chip]:
    chips = {tr("data folder"): Chip(tr("files: {count}", count=state.files))}
    if state.zxid is not None:
        chips["ZKDatabase"] = Chip(f"zxid {state.zxid:#x}")
    chips[tr("client port")] = Chip(tr("is listening") if state.listens else tr("not open"))
    if step >= STEPS.index("session tracker"):
        chips["SessionTracker"] = Chip(tr("sessions: {count}", count=state.sessions))
    if step >= STEPS.index("processors"):
        chips[tr("the chain")] = Chip("Prep → Sync → Final")
    waiting = tr("is turned away") if state.listens else tr("cannot connect")
    return chips | {tr("a client"): Chip(tr("is served") if state.serves else waiting)}


def show(step: int, folder: str) -> Shown:
    """One row for each part. What this step has changed is solid."""
    states, sentences = started(folder), _sentences(folder)
    reached = min(step, len(states) - 1)
    now, before = _chips(states[reached], reached), _chips(states[reached - 1], reached - 1) if reached else {}
    cells = {
        (row, 0): chip._replace(look="hollow") if before.get(row) == chip else Chip(chip.text, "teal", "solid")
        for row, chip in now.items()
    }
    sentence = sentences[step]
    if reached < step:
        cells["ZKDatabase", 0] = Chip(tr("✗ failed"), "red", "solid")
        sentence = tr("There are logs but no snapshot, so files were lost. The server ends, and has served nobody.")
    rows = (tr("data folder"), "ZKDatabase", tr("client port"), "SessionTracker", tr("the chain"), tr("a client"))
    return Shown(Board({}, Grid(rows, {0: Column()}, cells)), sentence)


def _sentences(folder: str) -> tuple[str, ...]:
    return (
        tr("The server has read its settings. It knows where its files are, but not what is in them."),
        tr("The purge task runs once at the start. It keeps three snapshots and their logs, if there are so many."),
        tr("The folder is empty, so the server begins with a new tree, and writes its first snapshot.")
        if folder == "empty"
        else tr("Recovery loads the newest snapshot, and replays the log after it."),
        tr("The port is open. A client can connect now, but gets no session yet."),
        tr("The session tracker has the sessions that were recovered. Each gets its whole timeout again."),
        tr("The chain of processors is ready for requests."),
        tr("The server serves. A client that comes back finds its session, if the files had it."),
    )


def widget() -> Widget:
    """A slider over the steps, and buttons for what the server finds."""
    words = (
        tr("read the settings"),
        tr("purge"),
        tr("recover the data"),
        tr("open the port"),
        tr("track sessions"),
        tr("build the chain"),
        tr("begin to serve"),
    )
    folders = {"used": tr("has old files"), "empty": tr("is empty"), "no snapshots": tr("has lost its snapshots")}
    controls = (
        Control("step", tr("After step"), dict(enumerate(words)), slider=True, start=3),
        Control("folder", tr("The data folder"), folders),
    )
    return Widget(tr("A lone server starts"), controls, show)
