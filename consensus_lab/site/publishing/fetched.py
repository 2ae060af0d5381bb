"""The files of the local server that need a download: Python, the editor and the fonts. A worker gets each of them."""

import shutil
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from consensus_lab.grading.lessons import lessons
from consensus_lab.site.fetching.fonts import add_fonts
from consensus_lab.site.handouts import own_lessons
from consensus_lab.site.laboratory import add_laboratory
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.workbench.editor import add_editor


class Fetched(NamedTuple):
    """Files of the site that need a download, by their paths, and a sentence if some of them are missing."""

    files: dict[str, bytes]
    note: str | None


def python_files(contents: Contents) -> Fetched:
    """Return Python for the browser, with this package and the lessons."""

    def add(site: Path) -> str | None:
        # The name of the build, by which a browser recognizes its snapshots of Python, depends on this script, too.
        (site / "player").mkdir()
        shutil.copy(contents.sources / "pages" / "player" / "worker.js", site / "player")
        return add_laboratory(site, (*lessons(), *own_lessons(contents.lessons)))

    fetched = _written_by(add)
    advice = "Start the site again when that is fixed. Meanwhile, 'consensus-lab learn' grades lessons in a terminal."
    return fetched._replace(note=f"{fetched.note}. {advice}") if fetched.note else fetched


def editor_files(contents: Contents) -> Fetched:
    """Return the editor. Most students have no Node.js and need none, so only a failure with Node.js gets a note."""
    fetched = _written_by(add_editor)
    has_node = shutil.which("node") and shutil.which("npm")
    return fetched if has_node else fetched._replace(note=None)


def font_files(contents: Contents) -> Fetched:
    """Return the fonts."""
    return _written_by(lambda site: add_fonts(site / "fonts"))


def _written_by(add: Callable[[Path], str | None]) -> Fetched:
    with tempfile.TemporaryDirectory(prefix="consensus-lab-site-") as temporary:
        site = Path(temporary)
        note = add(site)
        files = {file.relative_to(site).as_posix(): file.read_bytes() for file in site.rglob("*") if file.is_file()}
    return Fetched(files, note)
