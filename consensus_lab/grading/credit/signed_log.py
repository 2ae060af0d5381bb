"""How the grader and the process of the tests communicate: the grader's orders go in, and a signed log comes out.

A submission can write to any file that its process has open. So each line of the log is signed, together with its
position. By the time the submission is loaded, the key is in no file, argument or environment variable. A line that the
submission adds or repeats is ignored. If it removes a line, such as the news that it used the library, all later lines
become invalid, because their positions no longer match.
"""

import ast
import hmac
import json
import os
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, BinaryIO

from consensus_lab.grading.leftover_raise import given_statements
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.runner import full_disk
from consensus_lab.language.sentences import tr

FORGED = "it wrote to the grader's log"


class SignedLog:
    """Writes the log. The file stays open, because the process may become a user who cannot open it."""

    def __init__(self, file: BinaryIO, key: str) -> None:
        self._file = file
        self._key = key
        self._written = 0

    def write(self, event: dict[str, Any]) -> None:
        """Write one event to the file at once, so that the grader can read it even if this process dies."""
        text = json.dumps(event).encode()
        signature = _signature(self._key, self._written, text)
        # The first newline separates the event from any unfinished line that the submission has written.
        try:
            self._file.write(b"\n%s %s\n" % (signature, text))
            self._file.flush()
        except OSError as error:
            if error.errno in full_disk.ERRORS:
                os._exit(full_disk.CANNOT_WRITE)  # An exception would fail the test that is running.
            raise
        self._written += 1


def signed_events(log: bytes, key: str) -> list[dict[str, Any]]:
    """The events of a log that were signed with this key. If it has any other line, a last event reports forgery."""
    events: list[dict[str, Any]] = []
    is_forged = False
    *lines, _unfinished = log.split(b"\n")  # The process may have died in the middle of its last line.
    for line in lines:
        if not line:
            continue
        signature, _, text = line.partition(b" ")
        expected = _signature(key, len(events), text)
        if hmac.compare_digest(signature, expected):
            events.append(json.loads(text))
        else:
            is_forged = True
    if is_forged:
        events.append({"suspicious": tr(FORGED)})
    return events


def _signature(key: str, position: int, text: bytes) -> bytes:
    return hmac.digest(key.encode(), b"%d %s" % (position, text), "sha256").hex().encode()


# -- the orders --------------------------------------------------------------------------------------------------------
# The orders contain the key, so the grader passes them in a private file that is deleted before the submission loads.


@dataclass(frozen=True)
class Orders:
    """The settings that the grader passes to the process of the tests, as JSON. The defaults suit plain pytest."""

    key: str = ""  # the key that signs the log

    # The lesson
    lesson: str = ""  # the path of its folder
    bases: dict[str, str] = field(default_factory=dict)  # by exercise: the library's class, as MODULE:CLASS
    rules: dict[str, list[str]] = field(default_factory=dict)  # by exercise: the methods to write
    given: list[str] = field(default_factory=list)  # the statements that the template has in those methods
    library: list[str] = field(default_factory=list)  # the library's classes that would solve a project
    modules: str = ""  # the folder from which the lesson's own modules are imported, if it has any

    # Which tests to run, and how
    only: str = ""  # the class of the one exercise to test; if it is empty, all are tested
    assigned: list[str] = field(default_factory=list)  # if any, only these exercises count, and none as an extra
    selected: list[str] = field(default_factory=list)  # the ids of the tests to run; if it is empty, all are run
    done: list[str] = field(default_factory=list)  # the ids of the tests that an earlier process has run
    collects_only: bool = False  # List the tests, but run none of them.
    is_additional: bool = False  # The tests are not the lesson's. They need no `points` mark, and are kept secret.
    briefly: bool = False  # Stop each exercise at its first failure. That gives a verdict, but no meaningful points.
    explain: bool = True  # Spend extra time on explaining failures. It is off when an author checks a lesson.
    omitted_runs: str = "none"  # the failures that get neither steps nor a trace: see `findings.omitted_runs`
    coverage: bool = False  # Log which rules the tests reach.

    # Limits and precautions
    patience: float = 0.0  # the seconds of CPU time for all tests together; 0 means no limit
    memory: float = 0.0  # the megabytes that the process may hold; 0 means no limit
    hidden: list[str] = field(default_factory=list)  # the files that the submission must not open, such as hidden tests
    kept_back: list[str] = field(default_factory=list)  # the same for files that the hidden tests themselves need
    user: list[int] = field(default_factory=list)  # the ids of the user and the group to become, if any
    strict: bool = False  # Deny access to secret files and to programs, and look for monkey-patched functions.

    def leave(self, path: Path) -> None:
        """Leave the orders for the process of the tests, in a file that only this user can read."""
        path.touch(0o600)
        path.write_text(json.dumps(asdict(self)), encoding="utf-8")


def take_orders(path: Path) -> Orders:
    """Read the orders from their file, and delete the file."""
    orders = Orders(**json.loads(path.read_text(encoding="utf-8")))
    path.unlink()
    return orders


def orders_for(lesson: Lesson, **other_fields: Any) -> Orders:
    """Make the settings for testing a lesson, with these `other_fields` of `Orders`.

    The exercises and their base classes are read from the lesson's original file, because a submission could lie.
    """
    imported: dict[str, str] = {}  # by the name that exercise.py uses: MODULE:NAME
    template = lesson.parsed("exercise.py")
    for node in ast.walk(template):  # A teacher's template may have an import inside a `try`.
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                imported[alias.asname or alias.name] = f"{node.module}:{alias.name}"
    return Orders(
        lesson=str(lesson.folder.absolute()),
        # For each exercise, the library's class from which it derives, and then the methods that the student writes.
        bases={exercise.name: imported[exercise.base] for exercise in lesson.exercises if exercise.base in imported},
        rules={exercise.name: list(exercise.rules) for exercise in lesson.exercises},
        given=given_statements(template),
        library=list(lesson.library),
        # A lesson may bring Python files of its own, which the tests then import from its folder.
        modules=str(lesson.folder) if lesson.modules else "",
        **other_fields,
    )
