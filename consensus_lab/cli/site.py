"""``consensus-lab site``: the course in a browser, served from this machine."""

import threading
import webbrowser
from contextlib import closing, suppress
from pathlib import Path

import click

from consensus_lab.cli import command_with_examples
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.language.catalogue import ENGLISH, wanted

PORT = 8210
"""The default port must never change. A browser stores a student's work per address, including the port."""


@command_with_examples("site", "site --lesson 41_my_raft --no-open")
@click.option("--lesson", "lessons", multiple=True, metavar="FOLDER", help="Add a lesson of your own. May be repeated.")
@click.option(
    "--publish-solutions",
    "solutions",
    multiple=True,
    metavar="LESSON",
    help="Show your own solutions to this lesson, which are otherwise withheld. May be repeated.",
)
@click.option(
    "--port",
    type=click.IntRange(0, 65535),
    default=PORT,
    show_default=True,
    metavar="PORT",
    help="Loopback port to serve on. Your browser stores your saved work separately for each port.",
)
@click.option("--no-open", is_flag=True, help="Print the address without opening a browser.")
def command(lessons: tuple[str, ...], solutions: tuple[str, ...], port: int, no_open: bool) -> None:
    """Serve the course site on this machine, and open it in a browser.

    Each page is made when you open it, and the other figures are made in the background and kept for next time. An open
    page reloads when you save a page, a story, a lesson or the code. For the pages to run Python, the first start needs
    a network connection. Node.js is optional, and gives the editor colors and completion.
    """
    # These imports are delayed, because building the site imports all commands to list them.
    from consensus_lab.site.build import notes_on_lessons, require_tools
    from consensus_lab.site.handouts import own_lessons
    from consensus_lab.site.publishing.contents import Addresses, Contents
    from consensus_lab.site.publishing.local import Application, SiteServer
    from consensus_lab.site.publishing.preview import Preview
    from consensus_lab.site.publishing.repository import known_address
    from consensus_lab.site.sources import SOURCES
    from consensus_lab.site.workbench.own_solutions import lessons_to_publish

    require_tools(SOURCES)
    own = own_lessons(map(Path, lessons))
    contents = Contents(
        addresses=Addresses(repository=known_address()),
        lessons=tuple(lesson.folder for lesson in own),
        published=lessons_to_publish(solutions, own, SOURCES),
    )
    for note in notes_on_lessons(contents):
        click.echo(note, err=True)
    language_path = "" if wanted() == ENGLISH else f"{wanted()}/"

    with SiteServer(port) as server, suppress(KeyboardInterrupt):
        url = server.address + language_path
        click.echo(f"The course is at {url} until you press Ctrl-C.")
        with closing(Status()) as status, Preview(contents, status.say, status.show_progress, wanted()) as preview:
            server.set_app(Application(preview))
            if not no_open:
                # This needs a thread, because with some browsers the call returns only when they are closed.
                threading.Thread(target=webbrowser.open, args=(url,), daemon=True).start()
            server.serve_forever()


class Status:
    """Tells the user what happens in the background. Any thread may call it."""

    def __init__(self) -> None:
        self._line: ProgressLine | None = None  # It exists while figures are being made.
        self._lock = threading.Lock()

    def show_progress(self, done: int, total: int) -> None:
        with self._lock:
            if self._line is None and done < total:
                self._line = ProgressLine(with_time=False)
                if not self._line.visible:
                    click.echo("Making the other figures in the background.", err=True)
            if self._line is None:
                return
            self._line.show("Making the other figures", done, total)
            if done == total:
                self.close()
                click.echo("All figures are ready.", err=True)

    def say(self, sentence: str) -> None:
        with self._lock:
            if self._line is not None and self._line.visible:
                self.close()  # The next progress draws a new line below the sentence.
            click.echo(sentence, err=True)

    def close(self) -> None:
        """Erase the progress line."""
        if self._line is not None:
            self._line.__exit__()
            self._line = None
