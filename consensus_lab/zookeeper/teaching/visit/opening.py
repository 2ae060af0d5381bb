"""Opens the guided visit in the terminal, and afterwards the lesson that the learner has chosen there."""

from __future__ import annotations

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import click

from consensus_lab import tui
from consensus_lab.language.sentences import tr
from consensus_lab.tui.preferences import Preferences
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules
from consensus_lab.zookeeper.teaching.recordings.live_screen import THREAD_TURN
from consensus_lab.zookeeper.teaching.visit.servers import running


def visit(ensemble: LocalEnsemble, own: OwnRules) -> tuple[str, str]:
    """Run a prepared ensemble until the learner leaves. Return the lesson and the exercise to open next, if any.

    Raises ServeError and BadInput, and SystemExit if the screen fails.
    """
    os.environ.setdefault("TEXTUAL_FPS", "240")  # See `tui.follow`. It must come before Textual is imported.
    sys.setswitchinterval(THREAD_TURN)
    with tui.refusing_input(), running(ensemble, own) as servers, ThreadPoolExecutor(max_workers=1) as executor:
        from consensus_lab.zookeeper.teaching.visit.screen import VisitApp

        app = VisitApp(servers, executor, Preferences.of_user())
        app.run()
        click.echo(tr("Your servers are shutting down."))
    if app.return_code:
        sys.exit(app.return_code)
    return app.chosen_lesson, app.chosen_exercise


def open_lesson(name: str, exercise: str, choice_file: Path | None) -> None:
    """Open a lesson. If the steps have lent us their window, they do that, and read both names from `choice_file`."""
    from consensus_lab.tui.screens.again import open_screen

    if choice_file is not None:
        choice_file.write_text(f"{name}\n{exercise}", encoding="utf-8")
    else:
        open_screen(["learn", "continue", name])
