"""Keeps the versions of a rule that were replaced, so that a learner can bring them back."""

from contextlib import suppress
from pathlib import Path

from consensus_lab.course.steps.methods import is_unwritten, method_in, tidy
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.whole_files import write_whole


class Versions:
    """The earlier versions of one exercise's methods. They are files among the workbook's backups."""

    def __init__(self, book: Workbook, exercise: str) -> None:
        self._book = book
        self._exercise = exercise
        self._kept: list[str] = []  # by this window, which so has them even if the disk refuses them
        self._unsaved: str | None = None  # what this window knows to be in `_unsaved_file`

    def keep(self, method: str) -> None:
        method = tidy(method)
        if not method.strip() or method in self._kept[-1:]:
            return
        self._kept.append(method)
        with suppress(OSError):
            _write(self._book.unused_backup(Path(f"rule_{self._exercise}.py")), method)

    def newest_first(self) -> list[str]:
        """Each version once. Those in the backups of the whole file count, too, such as the one of `learn reset`."""
        dated = []
        for file in self._book.backups.glob("*-*.py"):
            with suppress(OSError, BadInput, ValueError):
                kind, _, number = file.stem.rpartition("-")
                dated.append((file.stat().st_mtime_ns, int(number), self._method_in(file, kind)))
        methods = [method for _, _, method in sorted(dated, reverse=True) if method.strip()]
        return list(dict.fromkeys([*methods, *reversed(self._kept)]))

    def _method_in(self, file: Path, kind: str) -> str:
        if kind in (f"rule_{self._exercise}", f"unsaved_{self._exercise}"):  # The second is the name in 0.7.0.
            return tidy(_read(file))
        if kind != self._book.exercise.stem:
            return ""
        text = Workbook(self._book.lesson, file).text
        return "" if is_unwritten(text, self._book.lesson, self._exercise) else method_in(text, self._exercise) or ""

    # -- the editor's text, while exercise.py cannot take it -----------------------------------------------------------

    @property
    def _unsaved_file(self) -> Path:
        return self._book.private / f"unsaved_{self._exercise}.py"

    def resume_unsaved(self) -> str | None:
        """The text that an earlier window could not save, if any."""
        with suppress(OSError):
            self._unsaved = _read(self._unsaved_file)
        return self._unsaved

    def hold_unsaved(self, text: str) -> None:
        """Store the editor's text for the next start, in case the program ends before it is saved."""
        with suppress(OSError):
            stored = _read(self._unsaved_file) if self._unsaved_file.exists() else None
            if stored is not None and stored != self._unsaved:
                self.keep(stored)  # It is another window's.
            if stored != text:
                _write(self._unsaved_file, text)
            self._unsaved = text

    def holds_unsaved(self, text: str) -> bool:
        """Whether the next start will find this text."""
        return self._unsaved == text

    def drop_unsaved(self) -> None:
        with suppress(OSError):
            if self._unsaved is not None and _read(self._unsaved_file) == self._unsaved:
                self._unsaved_file.unlink()
        self._unsaved = None


def _read(file: Path) -> str:
    return file.read_bytes().decode("utf-8", "surrogateescape")


def _write(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    write_whole(file, text.encode("utf-8", "surrogateescape"))
