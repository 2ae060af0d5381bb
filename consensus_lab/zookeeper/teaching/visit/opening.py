"""Opens the guided visit in the terminal, and afterwards the lesson that the learner has chosen there."""

import asyncio
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, nullcontext
from pathlib import Path

import click

from consensus_lab import tui
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.teaching.own_server.lock_words import CLIENTS
from consensus_lab.zookeeper.teaching.own_server.own_lock import OwnLock
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, unit_with
from consensus_lab.zookeeper.teaching.recordings.live_screen import THREAD_TURN
from consensus_lab.zookeeper.teaching.visit.audience import Page
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contest
from consensus_lab.zookeeper.teaching.visit.lock_script import LockVisit
from consensus_lab.zookeeper.teaching.visit.servers import Servers, running, temporary_servers
from consensus_lab.zookeeper.teaching.visit.whole_script import CONTENDERS


def visit(
    ensemble: LocalEnsemble, own: OwnRules, lock: OwnLock | None = None, *, keep_command: str = ""
) -> tuple[str, str]:
    """Run a prepared ensemble until the learner leaves. Return the lesson and the exercise to open next, if any.

    With a `lock`, the visit is about that. With a `keep_command` too, it is "Run my whole ZooKeeper", whose last page
    prints that command. Raises ServeError and BadInput, and SystemExit if the screen fails.
    """
    os.environ.setdefault("TEXTUAL_FPS", "240")  # See `tui.follow`. It must come before Textual is imported.
    sys.setswitchinterval(THREAD_TURN)
    with tui.refusing_input(), running(ensemble, own) as servers, ThreadPoolExecutor(max_workers=1) as executor:
        from consensus_lab.zookeeper.teaching.visit.app import VisitApp, WholeApp

        names = CONTENDERS if keep_command else CLIENTS
        with closing(Contest(servers, lock, names)) if lock else nullcontext() as contest:
            app: VisitApp
            if contest and keep_command:
                app = WholeApp(contest, executor, Preferences.of_user(), keep_command)
            else:
                app = VisitApp(servers, executor, Preferences.of_user(), contest)
            app.run()
        click.echo(tr("Your servers are shutting down."))
    if app.return_code:
        sys.exit(app.return_code)
    return app.state.chosen_lesson, app.state.chosen_exercise


def print_lock_visit(own: OwnRules, lock: OwnLock) -> bool:
    """Run the experiments on a lock without a screen, and return whether it has survived. Raises like `visit`."""
    with temporary_servers(own) as servers, closing(Contest(servers, lock)) as contest:
        return asyncio.run(LockVisit(contest, Transcript(contest)).run())


class Transcript:
    """An `Audience` that prints each page, with a line in place of its picture, and waits for no key."""

    def __init__(self, contest: Contest) -> None:
        self._contest = contest

    def turn_to(self, servers: Servers, title: str) -> None:
        click.secho(title, bold=True)

    def announce(self, activity: str, command: str = "") -> None:
        click.echo(f"  {activity}")

    async def tell(self, page: Page) -> None:
        from consensus_lab.zookeeper.teaching.visit.lock_picture import state_of  # It imports Textual: see `visit`.

        states = [f"{client.name}: {state_of(self._contest, client).text}" for client in self._contest.clients]
        for line in (" | ".join(states), page.sentence, *page.notes):
            click.echo(f"  {one_line(line)}")
        for line in page.code.splitlines():
            click.echo(f"    {line}")


def open_lesson(name: str, exercise: str, choice_file: Path | None) -> None:
    """Open a lesson. If the steps have lent us their window, they do that, and read both names from `choice_file`."""
    from consensus_lab.tui.screens.again import open_screen

    if choice_file is not None:
        choice_file.write_text(f"{name}\n{exercise}", encoding="utf-8")
    elif find_lesson(name).is_project:
        open_screen(["learn", find_lesson(name).short])
    else:
        open_screen(["learn", "steps", unit_with(name, exercise).name])
