"""Lets the tests run on a file that has half-written code, so that only the exercises which need that code fail.

Most such mistakes show in the text (see `exercise_text.set_aside_broken`). Any other error that a class raises while it
is being defined is found by the first run of the tests, which is then repeated without that class.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from consensus_lab.grading.exercise_text import (
    Flaw,
    Remainder,
    class_block,
    flaw_on_loading,
    set_aside_broken,
    syntax_error_in,
)
from consensus_lab.grading.runner.events import Ending, Events
from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.kernel.python_errors import explained, followed, may_stand_for
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import nearest, read_text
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
        # Every stage of a project tests the whole file, so nothing can be set aside there.
        self._text = "" if book.lesson.is_project else read_text(book.exercise)
        self._found_by_tests: dict[Flaw, str] = {}  # with the sentence that the tests gave for each
        self.book = book
        self.remainder = Remainder(self._text, flaws=(), lost={})
        remainder = set_aside_broken(self._text)
        # If no exercise would be left, the tests get the whole file, and report Python's own error.
        if remainder.flaws and any(class_block(remainder.text, exercise.name) for exercise in book.lesson.exercises):
            self._use(remainder)

    def _use(self, remainder: Remainder) -> None:
        self.remainder = remainder
        if self._is_disposable:
            with writing(self.book.exercise):
                write_whole(self.book.exercise, remainder.text)
        else:
            self.book = self._original.copy_with(self.remainder.text, self._secret_files)

    def set_aside_more(self, events: Events) -> bool:
        """If a class has kept the file from loading in this run, set it aside too, and return True."""
        message = next((ending.message for ending in events.ended.values() if ending.unloadable), "")
        place = re.match(rf"{re.escape(str(self.book.exercise))}, line (\d+): ", message)
        flaw = flaw_on_loading(self._text, int(place[1]), message[place.end() :]) if place else None
        if flaw is None or flaw.name in self.remainder.lost or syntax_error_in(self.remainder.text):
            return False
        self._found_by_tests[flaw] = self._with_original_path(message)
        self._use(set_aside_broken(self._text, tuple(self._found_by_tests)))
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
            if flaw.name:
                notes.append(followed(sentence, tr("The tests ran without {name}.", name=flaw.name)))
            else:
                notes.append(followed(sentence, tr("The tests ran without that statement.")))
        return notes

    def _sentence_on(self, flaw: Flaw) -> str:
        if flaw in self._found_by_tests:
            return self._found_by_tests[flaw]
        sentence = f"{self._original.exercise}, line {flaw.line}: {flaw.message}"
        if isinstance(flaw.error, NameError) and flaw.error.name:
            other_words = set(re.findall(r"\w+", self.remainder.text)) - {flaw.error.name}
            candidates = [word for word in sorted(other_words) if may_stand_for(flaw.error.name, word)]
            similar = nearest(flaw.error.name, candidates)
            if similar:
                return followed(sentence, tr("Did you mean {name}?", name=similar[0]))
        return explained(sentence, flaw.error)

    def _with_original_path(self, value: Any) -> Any:
        """Name the student's own file instead of the copy, in a text or in the lists that JSON has made of texts."""
        if isinstance(value, list):
            return [self._with_original_path(item) for item in value]
        if not isinstance(value, str):
            return value
        copy = self.book.exercise
        original = str(self._original.exercise)
        return value.replace(os.path.abspath(copy), original).replace(str(copy), original)
