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
from consensus_lab.scenarios import time_limit
from consensus_lab.site.sources import SOURCES

SIMULATORS = SOURCES / "simulators"
"""They are among the sources of the site, which are in the wheel but in no kit."""
STYLE = "board.css"
"""In an archive: the style sheet of the pictures that this release draws."""


def simulator_file(release: str) -> Path:
    """Where the archive of a release belongs. A browser has the file only after the page has fetched it."""
    return SIMULATORS / f"{release}.tar.xz"


def sentences_file(code: str) -> str:
    """In an archive: all that this release says, in one language."""
    return f"sentences.{code}.json"


class ArchivedSimulator:
    """One release's package. Like today's, it keeps the runs of each figure that it has opened."""

    def __init__(self, folder: Path, code: str) -> None:
        """`folder` has the files of the archive, and `code` is the reader's language."""
        self.style = (folder / STYLE).read_text("utf-8")
        others = [finder for finder in sys.meta_path if not _is_ours(type(finder).__module__)]
        self._imports = Imports(modules={}, finders=others, path=[str(folder), *sys.path])
        with self._in_place():
            self._answer = import_module("consensus_lab.site.browser.questions").answer
            if (sentences := folder / sentences_file(code)).is_file():
                import_module("consensus_lab.language.sentences").speak(json.loads(sentences.read_bytes()), code)
            if time_limit.web_worker is not None:
                # Today's limit would not recognize this release's processes, so it could not stop an endless rule.
                limits = import_module("consensus_lab.scenarios.time_limit")
                limits.enter_browser(time_limit.web_worker)
                self._answer = limits.rule_limit()(self._answer)

    def answer(self, question: dict[str, Any], tell: Callable[[dict[str, Any]], None]) -> Any:
        """What `questions.answer` of this release says."""
        with self._in_place():
            answer = self._answer(json.dumps(question), lambda progress: tell(json.loads(progress)))
        return json.loads(answer)

    @contextmanager
    def _in_place(self) -> Iterator[None]:
        todays = self._imports.swap_in()
        try:
            yield
        finally:
            self._imports = todays.swap_in()


@dataclass(frozen=True)
class Imports:
    """All that decides what ``import consensus_lab...`` finds."""

    modules: dict[str, ModuleType]
    finders: list[Any]  # each release has its own for the import paths of still earlier ones
    path: list[str]

    def swap_in(self) -> Imports:
        """Let Python import from these, and return the ones that they have replaced."""
        ours = [name for name in sys.modules if _is_ours(name)]
        replaced = Imports({name: sys.modules.pop(name) for name in ours}, list(sys.meta_path), list(sys.path))
        sys.modules.update(self.modules)
        sys.meta_path[:] = self.finders
        sys.path[:] = self.path
        return replaced


def _is_ours(module: str) -> bool:
    return module.partition(".")[0] in ("consensus_lab", "consensus_lab_entry_points")


def archived_simulator(release: str) -> ArchivedSimulator:
    """The simulator of a release whose file is there. It is loaded when it is first needed."""
    return _loaded(release, language())


@cache
def _loaded(release: str, code: str) -> ArchivedSimulator:
    import tarfile  # here, because most pages never need it

    # The package needs real files: it lists its folders of stories, and shows the source of its rules.
    folder = Path(tempfile.mkdtemp(prefix=f"consensus-lab-{release}-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    with tarfile.open(simulator_file(release), "r|xz") as archive:
        for member in archive:
            if content := archive.extractfile(member):
                file = folder / member.name
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_bytes(content.read())
    return ArchivedSimulator(folder, code)
