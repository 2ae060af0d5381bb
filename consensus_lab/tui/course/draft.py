"""Keeps the text of a step's editor and its method in exercise.py the same, whichever of the two changes.

Each edit is saved at once. A save reads the file again and replaces only that one method, so whatever another program
has changed elsewhere in the file stays. If both have changed the method itself, nothing is written to the file until
the learner has chosen one version. Whatever is replaced is kept as an earlier version.
"""

import os

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.methods import body_for_writing, editor_text, method_in, starting_method, tidy
from consensus_lab.course.work.folders import Folders, LessonInPlace
from consensus_lab.grading.lessons import Lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.tui.course.versions import Versions


class Draft:
    """The method that a learner is writing. Raises BadInput if the lesson's folder can be neither read nor created."""

    def __init__(self, lesson: Lesson, step: CourseStep, folders: Folders) -> None:
        self.lesson = lesson
        self.step = step
        self._folders = folders
        notice = folders.other_copies_notice(lesson)
        self.book = folders.open(lesson)
        self.notice = folders.news_on(lesson) or notice  # for the learner, until the next key
        self.file_text = self.book.text  # the whole file, as it was last read or written
        # We look for the method again only if another program changes the file. So nothing that is typed can move it.
        self._body = body_for_writing(self.file_text, lesson, step.exercise)
        self.text = editor_text(self.file_text, lesson, step)  # what the editor holds
        self.is_saved = True  # false while the editor has a change that the file lacks
        self.has_conflict = False
        self.changes = 0  # counts the changes of the text and of the file, so that a verdict can tell that it is old
        self._refusal = ""  # why the last save has failed
        self._versions = Versions(self.book, step.exercise)
        self._replaced = {method_in(lesson.read("exercise.py"), step.exercise)}  # the older versions of the method
        self._has_own_text = not self.is_as_given  # false once the text comes from another program
        self._resume_conflict()

    @property
    def in_file(self) -> str | None:
        """The method as the file has it. None if the file lacks its class."""
        return method_in(self.file_text, self.step.exercise)

    @property
    def indent(self) -> str:
        """One level of the file's indentation."""
        return self._body.indent

    @property
    def first_line(self) -> int:
        """The number that the editor's first line has in the file, and thus in every message."""
        leading_blanks = self.text.removesuffix(self.text.lstrip())
        return self._body.before.count("\n") + 1 - leading_blanks.count("\n")  # Blank lines at the top are not saved.

    @property
    def _given(self) -> str:
        return starting_method(self.lesson, self.step, self.indent)

    @property
    def is_as_given(self) -> bool:
        """Whether the editor still holds the text with which the step starts."""
        return self.text == self._given

    @property
    def warning(self) -> str:
        """Says that the work is not in the file in which the learner expects it, for as long as that is so."""
        if not self.is_saved and not self.has_conflict:
            return tr("Your last change is not saved yet, but the editor keeps trying: {reason}", reason=self._refusal)
        return self._folders.move_notice(self.book)

    @property
    def is_at_risk(self) -> bool:
        """Whether the learner has written something that the disk refuses. The text of a conflict has its own file."""
        if self.is_saved or self.is_as_given:
            return False
        return not (self.has_conflict and self._versions.holds_unsaved(self.text))

    # -- from the editor to the file -----------------------------------------------------------------------------------

    def edit(self, text: str) -> None:
        if len(_removed_part(self.text, text).split()) > 1:  # More than a word goes at once, as with a selection.
            self._keep_text()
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
            if self.has_conflict or self.in_file not in (known, tidy(self.text)):
                self._begin_conflict()
                return
            self._write()
        except BadInput as error:
            self._refusal = str(error)
            self._versions.hold_unsaved(self.text)
            return
        self.is_saved = True
        self._refusal = ""
        self._versions.drop_unsaved()

    def _write(self) -> None:
        """Raises BadInput."""
        if self._body.holding(self.text).file_text == self.file_text and self.book.exercise.exists():
            return
        book = self._folders.writable(self.book, was_refused=bool(self._refusal))
        if book != self.book:
            self.book = book
            self._versions = Versions(book, self.step.exercise)
        if self.in_file is None and book.add_absent():  # A new exercise comes with its handout and its tests.
            self._take_file_text(book.text)
        if isinstance(self.lesson, LessonInPlace) and len(self._replaced) == 1:
            self._versions.keep(self._body.method)  # What we take for its blank may have the learner's comments.
        body = self._body.holding(self.text)
        written = book.write(body.file_text)
        self._folders.remember(book)  # It may have been untouched until now.
        self._replaced.add(self.in_file)
        self._body = body
        self.file_text = written

    def close(self) -> None:
        """Keep the text, since another editor may save an old copy of the file while no screen is watching."""
        if not self.is_saved:
            self.save()
        if self.changes:
            self._keep_text()

    # -- from the file to the editor -----------------------------------------------------------------------------------

    def refresh(self) -> bool:
        """Repeat a refused save, or take up what another program has changed. Returns whether anything is new."""
        if not self.is_saved and not self.has_conflict:
            self.save()
            return self.is_saved or self.has_conflict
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
        if self._has_own_text and (self.in_file is None or self.in_file in self._replaced):
            self._begin_conflict()
            return True
        self._take_method()
        self.notice = tr("Another program has changed this rule, so the editor now shows that version.")
        return True

    def _take_file_text(self, file_text: str) -> None:
        if file_text != self.file_text:
            self.file_text = file_text
            self._body = body_for_writing(file_text, self.lesson, self.step.exercise)
            self.changes += 1

    def _take_method(self) -> None:
        self._keep_text()
        self.text = editor_text(self.file_text, self.lesson, self.step)
        self.is_saved = True
        self._has_own_text = False

    # -- earlier versions ----------------------------------------------------------------------------------------------

    def _keep_text(self) -> None:
        if not self.is_as_given:
            self._versions.keep(self.text)

    def earlier_versions(self) -> list[str]:
        """What the learner can bring back, with the newest version first."""
        return [version for version in self._versions.newest_first() if version != tidy(self.text)]

    def bring_back(self, version: str) -> None:
        self._keep_text()
        self.edit(version)
        self._tell_of_other_version()

    def start_over(self) -> None:
        if not self.is_as_given:
            self.bring_back(self._given)
            self.notice = tr("You have started over. Ctrl-Z undoes that, and Esc v shows your earlier versions.")

    def _tell_of_other_version(self) -> None:
        self.notice = tr("The other version is kept. To see it, press Esc and then v.")

    # -- conflicts -----------------------------------------------------------------------------------------------------

    def _begin_conflict(self) -> None:
        self.has_conflict = True
        self.is_saved = False
        self._versions.hold_unsaved(self.text)

    def _resume_conflict(self) -> None:
        unsaved = self._versions.resume_unsaved()
        if unsaved is None or tidy(unsaved) == self.in_file:
            self._versions.drop_unsaved()
            return
        self.text = unsaved
        self._has_own_text = True
        self._begin_conflict()

    def keep_mine(self) -> None:
        """End a conflict by saving the editor's text."""
        self.has_conflict = False
        self._versions.keep(self.in_file or "")
        self.save()
        self._tell_of_other_version()

    def take_theirs(self) -> None:
        """End a conflict by showing the file's method."""
        self.has_conflict = False
        self._take_method()
        self._versions.drop_unsaved()
        self.changes += 1
        self._tell_of_other_version()


def _removed_part(old: str, new: str) -> str:
    """What is left of `old` without the beginning and the end that it shares with `new`."""
    start = _shared_length(old, new)
    end = len(old) - _shared_length(old[start:][::-1], new[start:][::-1])
    return old[start:end]


def _shared_length(first: str, second: str) -> int:
    """The number of characters with which both texts begin."""
    shorter = min(len(first), len(second))
    return next((index for index in range(shorter) if first[index] != second[index]), shorter)
