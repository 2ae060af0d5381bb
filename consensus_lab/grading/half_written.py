"""Lets the tests run on a file that has half-written code.

**Whatever fails while the file loads costs only the exercises that need it.** That may be a class, one name of an
import, or any other statement. All stages of a project need the same class, so they keep or lose their points together.

Most such mistakes show in the text (see `exercise_text.set_aside_broken`). Any other is found by a run of the tests,
which is then repeated without that statement.
"""

import os
import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from consensus_lab.grading.exercise_text import (
    Flaw,
    Remainder,
    flaw_on_loading,
    set_aside_broken,
)
from consensus_lab.grading.loading import MOST_FLAWS
from consensus_lab.grading.runner.events import Ending, Events
from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.kernel.python_errors import explained, followed, is_feature_of_3_15, may_stand_for
from consensus_lab.language.escaping import shortened
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.syntax_trees import NestingError
from consensus_lab.user_code.user_files import nearest, read_text
from consensus_lab.whole_files import write_whole


class JudgedFile:
    """The student's file as the tests get it. Raises BadInput.

    That is a copy without the half-written code, if there is any. With `is_disposable`, the file is already a temporary
    copy, and is changed in place. The `secret_files` are never copied along.
    """

    def __init__(self, book: Workbook, secret_files: Sequence[Path], *, is_disposable: bool) -> None:
        self._original = book
        self._secret_files = secret_files
        self._is_disposable = is_disposable
        self._text = read_text(book.exercise)
        self._found_by_tests: list[Flaw] = []
        self.book = book
        self.remainder = Remainder(self._text, flaws=(), lost={})
        remainder = set_aside_broken(self._text)
        is_too_deep = any(isinstance(flaw.error, NestingError) for flaw in remainder.flaws)  # Python would not object.
        if is_too_deep or (remainder.flaws and self._leaves_an_exercise(remainder)):
            self._use(remainder)

    def _leaves_an_exercise(self, remainder: Remainder) -> bool:
        """If none is left, there is no point in setting code aside, and the tests report Python's own error."""
        lesson = self._original.lesson
        if lesson.is_project:
            return self._original.can_run(remainder)
        # A class may also be imported from a module beside the file.
        return "import *" in remainder.text or any(exercise.name in remainder.text for exercise in lesson.exercises)

    def _use(self, remainder: Remainder) -> None:
        self.remainder = remainder
        if self._is_disposable:
            with writing(self.book.exercise):
                write_whole(self.book.exercise, remainder.text)
        else:
            self.book = self._original.copy_with(self.remainder.text, self._secret_files)

    def set_aside_more(self, events: Events) -> bool:
        """If a statement has kept the file from loading in this run, set it aside too, and return True."""
        ending = next((ending for ending in events.ended.values() if ending.failed_line), None)
        if ending is None or len(self._found_by_tests) == MOST_FLAWS:
            return False
        flaw = flaw_on_loading(self.remainder.text, ending.failed_line, self._with_original_path(ending.message))
        if flaw is None:
            return False
        remainder = set_aside_broken(self._text, (*self._found_by_tests, flaw))
        if not self._leaves_an_exercise(remainder):
            return False
        self._found_by_tests.append(flaw)
        self._use(remainder)
        return True

    def explain(self, events: Events) -> None:
        """Give each test that has missed a half-written class the mistake in that class as its result."""
        if not self.remainder.flaws:
            return
        lost = self.remainder.lost
        for entry in events.collected:
            ending = events.ended[entry["id"]]
            flaw = lost.get(entry["exercise"]) or lost.get(ending.missing_class)
            if flaw is not None:
                ending = Ending("error", self._sentence_on(flaw), unloadable=True)
            elif self.book != self._original:
                # A student who is sent to the copy would edit it, and lose that work.
                fields = {name: getattr(ending, name) for name in ("message", "parts", "picture")}
                ending = replace(ending, **{name: self._with_original_path(value) for name, value in fields.items()})
            events.ended[entry["id"]] = ending

    def notes(self, errors: Sequence[str]) -> list[str]:
        """A sentence on each mistake that is not among the `errors` of the report."""
        notes = []
        for flaw in self.remainder.flaws:
            sentence = self._sentence_on(flaw)
            if sentence in errors:
                continue
            name = flaw.name or flaw.alias or f"“{shortened(flaw.code)}”"
            notes.append(followed(sentence, tr("The tests ran without {name}.", name=name)))
        return notes

    def _sentence_on(self, flaw: Flaw) -> str:
        if flaw.sentence:
            return flaw.sentence
        sentence = f"{self._original.exercise}, line {flaw.line}: {flaw.message}"
        if isinstance(flaw.error, NameError) and flaw.error.name and not is_feature_of_3_15(flaw.error):
            other_words = set(re.findall(r"\w+", self.remainder.text)) - {flaw.error.name}
            candidates = [word for word in sorted(other_words) if may_stand_for(flaw.error.name, word)]
            similar = nearest(flaw.error.name, candidates)
            if similar:
                return followed(sentence, tr("Did you mean {name}?", name=similar[0]))
        return explained(sentence, flaw.error)

    def _with_original_path(self, value: Any) -> Any:
        """Name the student's own files instead of the copies, in a text or in the lists that JSON has made of texts."""
        if isinstance(value, list):
            return [self._with_original_path(item) for item in value]
        if not isinstance(value, str):
            return value
        if self.book == self._original:
            return value
        name = self.book.exercise.name
        original_folder = str(self._original.exercise).removesuffix(name)
        for copy in (os.path.abspath(self.book.exercise), str(self.book.exercise)):
            value = value.replace(copy.removesuffix(name), original_folder)
        return value
