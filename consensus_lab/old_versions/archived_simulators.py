"""The simulators of earlier releases, which run the edited rules in links of those releases.

An edited rule is a piece of its release's source. It may call any private helper and read any private field of that
release, and the rule that it replaces may not even exist any more. So nothing of today's code runs it. The whole
package is imported once more from the archive of that release, and answers the page's questions as it did then.

Both packages are called `consensus_lab`, and both import modules inside functions. So the archived one takes the place
of today's in Python's import system while it answers a question, and only then. They exchange nothing but JSON.
`tests/released/simulator_archives.py` writes the archives from git history.
"""

from __future__ import annotations

import atexit
import json
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

from consensus_lab.language.sentences import language
from consensus_lab.old_versions.archives import simulator_in
from consensus_lab.scenarios import time_limit

STYLE = "board.css"
"""The file in an archive that has the style sheet for the pictures of that release."""


def sentences_file(language_code: str) -> str:
    """Return the name of the file in an archive that has the translations into one language."""
    return f"sentences.{language_code}.json"


class ArchivedPackage:
    """The package `consensus_lab` of an earlier release, which is imported beside today's."""

    def __init__(self, folder: Path) -> None:
        """`folder` has the unpacked archive of the release."""
        self.folder = folder
        # The release begins with none of our modules and none of our import hooks, and its folder comes first on the
        # path.
        foreign_finders = [finder for finder in sys.meta_path if not _is_ours(type(finder).__module__)]
        self._imports = Imports(modules={}, finders=foreign_finders, path=[str(folder), *sys.path])

    def translations(self, language_code: str) -> dict[str, str]:
        """Return the release's translations into a language, by their English sentences."""
        file = self.folder / sentences_file(language_code)
        return dict(json.loads(file.read_bytes())) if file.is_file() else {}

    @contextmanager
    def _replacing_todays_package(self) -> Iterator[None]:
        """Make ``import consensus_lab`` find this release until the end of the block."""
        todays_imports = self._imports.swap_in()
        try:
            yield
        finally:
            # Keep what was swapped out, because the release may have imported more modules meanwhile.
            self._imports = todays_imports.swap_in()


class ArchivedSimulator(ArchivedPackage):
    """An earlier release that answers the page's questions about an old link."""

    def __init__(self, folder: Path, language_code: str) -> None:
        """Import the release from `folder`, and set it to the reader's language."""
        super().__init__(folder)
        self.style = (folder / STYLE).read_text("utf-8")
        with self._replacing_todays_package():
            self._answer = import_module("consensus_lab.site.browser.questions").answer
            if translations := self.translations(language_code):
                import_module("consensus_lab.language.sentences").speak(translations, language_code)
            if time_limit.web_worker is not None:  # We are running in a browser.
                # Use the release's own time limit. Today's limit would not recognize that release's classes, so it
                # could not stop a rule that loops forever.
                archived_time_limit = import_module("consensus_lab.scenarios.time_limit")
                archived_time_limit.enter_browser(time_limit.web_worker)
                with_time_limit = archived_time_limit.rule_limit()
                self._answer = with_time_limit(self._answer)

    def answer(self, question: dict[str, Any], on_progress: Callable[[dict[str, Any]], None]) -> Any:
        """Pass a request of the page to `questions.answer` of this release, and return its reply."""
        with self._replacing_todays_package():
            answer = self._answer(json.dumps(question), lambda progress: on_progress(json.loads(progress)))
        return json.loads(answer)


@dataclass(frozen=True)
class Imports:
    """The state of the import system that decides what ``import consensus_lab`` finds."""

    modules: dict[str, ModuleType]  # our part of `sys.modules`
    finders: list[Any]  # `sys.meta_path`, to which a release adds its own finder for renamed modules
    path: list[str]  # `sys.path`

    def swap_in(self) -> Imports:
        """Install this state in Python's import system, and return the state that it has replaced."""
        our_names = [name for name in sys.modules if _is_ours(name)]
        removed_modules = {name: sys.modules.pop(name) for name in our_names}
        replaced = Imports(removed_modules, list(sys.meta_path), list(sys.path))
        sys.modules.update(self.modules)
        sys.meta_path[:] = self.finders
        sys.path[:] = self.path
        return replaced


def _is_ours(module: str) -> bool:
    """Return whether a module's name belongs to this project, in any of its releases."""
    top_level_package = module.partition(".")[0]
    if top_level_package.startswith("consensus_lab_user_"):  # Each release numbers the files that it loads from 1.
        return True
    return top_level_package in ("consensus_lab", "consensus_lab_entry_points")


def archived_simulator(release: str) -> ArchivedSimulator:
    """Return the simulator of a release, and load it the first time. Its archive must have been fetched."""
    return _loaded(release, language())


@cache
def _loaded(release: str, language_code: str) -> ArchivedSimulator:
    return ArchivedSimulator(unpacked(release), language_code)


@cache
def unpacked(release: str) -> Path:
    """Unpack the simulator of a release into a temporary folder, which lasts until this process ends."""
    # The package needs real files: it lists its folders of stories, and shows the source of its rules.
    folder = Path(tempfile.mkdtemp(prefix=f"consensus-lab-{release}-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    for path, content in simulator_in(release).items():
        file = folder / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
    return folder
