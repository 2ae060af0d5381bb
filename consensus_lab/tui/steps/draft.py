"""Keeps the text of a step's editor and its method in exercise.py the same, whichever of the two changes.

Each edit is saved at once. A save reads the file again and replaces only that one method, so whatever another program
has changed elsewhere in the file stays. If both have changed the method itself, nothing is written to the file until
the learner has chosen one version, and the other one is backed up.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from consensus_lab.grading.exercise_text import parse
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import writing
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim.trace_files import write_whole
from consensus_lab.steps.files import Step
from consensus_lab.steps.methods import editor_text, method_in, starting_method, with_method
from consensus_lab.tui.steps.folders import Folders, is_writable


class Draft:
    """The method that a learner is writing. Raises BadInput if the lesson's folder can be neither read nor created."""

    def __init__(self, lesson: Lesson, step: Step, folders: Folders) -> None:
        self._lesson = lesson
        self._step = step
        self._folders = folders
        self.book = folders.open(lesson)
        self.file_text = self.book.text  # the whole file, as it was last read or written
        self.text = editor_text(self.file_text, lesson, step)  # what the editor holds
        self.is_saved = True  # false while the editor has a change that the file lacks
        self.has_conflict = False
        self.notice = ""  # for the learner, about the last save or the last change of the file
        self.changes = 0  # counts the changes of the text and of the file, so that a verdict can tell that it is old
        self._given = starting_method(lesson, step)
        self._replaced = {method_in(lesson.read("exercise.py"), step.exercise)}  # the older versions of the method
        self._has_own_text = not self.is_as_given  # false once the text comes from another program
        self._resume_conflict()

    @property
    def in_file(self) -> str | None:
        """The method as the file has it. None if the file lacks its class."""
        return method_in(self.file_text, self._step.exercise)

    @property
    def first_line(self) -> int:
        """The number that the editor's first line has in the file, and thus in every message."""
        marker = "\0"
        before, _, _ = with_method(self.file_text, self._lesson, self._step.exercise, marker).partition(marker)
        leading_blanks = self.text.removesuffix(self.text.lstrip())
        return before.count("\n") + 1 - leading_blanks.count("\n")  # Blank lines at the top are not saved.

    def syntax_error(self) -> SyntaxError | None:
        """The first syntax error in the file. Looking for it runs none of the learner's code."""
        return _syntax_error_in(self.file_text)

    def parses_without_text(self) -> bool:
        """Whether the rest of the file is free of syntax errors."""
        return _syntax_error_in(with_method(self.file_text, self._lesson, self._step.exercise, "pass")) is None

    @property
    def is_as_given(self) -> bool:
        """Whether the editor still holds the text with which the step starts."""
        return self.text == self._given

    # -- from the editor to the file -----------------------------------------------------------------------------------

    def edit(self, text: str) -> None:
        self.text = text
        self.changes += 1
        self._has_own_text = True
        self.save()

    def save(self) -> None:
        """Put the text into the file, unless somebody else has changed the method there. Sets `is_saved`."""
        self.is_saved = False
        known = self.in_file
        try:
            if os.path.lexists(self.book.exercise):  # A file that was deleted is written anew.
                self._take_file_text(self.book.text)
            merged = self._merged()
            is_same = self.in_file == method_in(merged, self._step.exercise)
            if self.has_conflict or (self.in_file != known and not is_same):
                self._begin_conflict()
                return
            if not is_same or not self.book.exercise.exists():
                self._write(merged)
        except BadInput as error:
            self.notice = tr("Your last change is not saved: {reason}", reason=error)
            return
        self.is_saved = True

    def _merged(self) -> str:
        return with_method(self.file_text, self._lesson, self._step.exercise, self.text)

    def _write(self, file_text: str) -> None:
        """Replace the file. If that is impossible, the work moves to another folder. Raises BadInput."""
        try:
            if not is_writable(self.book.exercise):
                raise BadInput(tr("{file} is read-only", file=self.book.exercise))
            self.book.write(file_text)
        except BadInput as error:
            self.book = self._folders.move(self.book)
            self.book.write(file_text)
            sentence = "Your work has moved to {file}, because {reason}."
            self.notice = tr(sentence, file=self.book.exercise, reason=error)
        self._replaced.add(self.in_file)
        self.file_text = self.book.text

    # -- from the file to the editor -----------------------------------------------------------------------------------

    def refresh(self) -> bool:
        """Take up what another program has changed in the file. Returns whether it has changed anything."""
        try:
            file_text = self.book.text
        except BadInput:
            return False  # An editor may just be replacing the file.
        if file_text == self.file_text or not file_text.strip():
            return False
        known = self.in_file
        self._take_file_text(file_text)
        if self.in_file == known or self.has_conflict:
            return True
        # An editor that has not noticed our saves puts an older method back when it saves any other part of the file.
        is_step_back = self._has_own_text and (self.in_file is None or self.in_file in self._replaced)
        if is_step_back or not self.is_saved:
            self._begin_conflict()
            return True
        if self._has_own_text:
            self._back_up_text()
        self._take_method()
        self.notice = tr("Another program has changed this rule, so the editor now shows that version.")
        return True

    def _take_file_text(self, file_text: str) -> None:
        if file_text != self.file_text:
            self.file_text = file_text
            self.changes += 1

    def _take_method(self) -> None:
        self.text = editor_text(self.file_text, self._lesson, self._step)
        self.is_saved = True
        self._has_own_text = False

    # -- conflicts -----------------------------------------------------------------------------------------------------

    @property
    def _kept_file(self) -> Path:
        """Holds the editor's text while a conflict is open, so that a crash loses neither version."""
        return self.book.private / f"unsaved_{self._step.exercise}.py"

    def _begin_conflict(self) -> None:
        self.has_conflict = True
        self.is_saved = False
        with suppress(BadInput):
            self._keep_text()

    def _resume_conflict(self) -> None:
        with suppress(OSError):
            self.text = self._kept_file.read_bytes().decode("utf-8", "surrogateescape")
            self.has_conflict = True
            self.is_saved = False
            self._has_own_text = True

    def _keep_text(self) -> None:
        with writing(self._kept_file):
            self._kept_file.parent.mkdir(exist_ok=True)
            write_whole(self._kept_file, self.text.encode("utf-8", "surrogateescape"))

    def _back_up_text(self) -> Path | None:
        """Put the editor's text among the backups. None if that is impossible."""
        try:
            self._keep_text()
            backup = self.book.back_up(self._kept_file)
        except BadInput:
            return None
        self._drop_kept_file()
        return backup

    def _drop_kept_file(self) -> None:
        with suppress(OSError):
            self._kept_file.unlink()

    def keep_mine(self) -> None:
        """End a conflict by saving the editor's text."""
        self.has_conflict = False
        with suppress(BadInput):  # Then the folder cannot be written to, and the file in it stays as it is.
            self._tell_of(self.book.back_up(self.book.exercise))
        self.save()
        if self.is_saved:
            self._drop_kept_file()

    def take_theirs(self) -> None:
        """End a conflict by showing the file's method."""
        self.has_conflict = False
        self._tell_of(self._back_up_text())
        self._take_method()
        self.changes += 1

    def _tell_of(self, backup: Path | None) -> None:
        self.notice = tr("The other version is kept in {file}.", file=backup) if backup else ""


def _syntax_error_in(file_text: str) -> SyntaxError | None:
    try:
        parse(file_text.encode(errors="replace").decode())
    except SyntaxError as error:
        return error
    except (ValueError, RecursionError, MemoryError):
        return None  # The tests will report it.
    return None
