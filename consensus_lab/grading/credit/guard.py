"""Sets up all of this package in the tests' process, between the import of the tests and that of the submission."""

from __future__ import annotations

from pathlib import Path
from types import ModuleType

from consensus_lab.grading.credit.callers import Callers
from consensus_lab.grading.credit.insides import Originals
from consensus_lab.grading.credit.library_use import LibraryUse
from consensus_lab.grading.credit.orders import Orders
from consensus_lab.grading.credit.other_user import become
from consensus_lab.grading.credit.refusals import Refusals
from consensus_lab.grading.credit.signed_log import SignedLog
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.same_marks import probes
from consensus_lab.language.sentences import tr

MOST_MARKS = 20


class Guard:
    """Writes to the log which exercises the library answers, and what a teacher should look at.

    Refusals, and the look after each test, add about a tenth to the time. A student who is practising does not pay it.
    """

    def __init__(self, orders: Orders, log: SignedLog, submission: Path, traces: Path, desk: Path) -> None:
        self._log, self._is_strict = log, orders.strict
        self._marks: set[str] = set()
        self.callers = callers = Callers(
            submission, {*Lesson(Path(orders.lesson)).modules, "test_exercise.py", "conftest.py"}
        )
        self._library = LibraryUse(orders, callers, lambda exercise: log.write({"borrowed": exercise}))
        self._originals = Originals()
        if orders.user:
            become(orders.user[0], orders.user[1], desk / "home", traces)
        if orders.strict:
            Refusals(orders, callers, desk, self._mark).install()

    def begin_test(self, exercise: str) -> None:
        """Raises NotJudged if the points depend on whether the library answers, and that cannot be seen."""
        probes.require(probes.TRIPWIRES or not self._is_strict)
        self._library.tested = exercise

    def after_loading(self, module: ModuleType | None) -> None:
        """The submission has been loaded, or has failed to load."""
        if not self._library.is_loaded:
            self._look()
        self._library.note_classes(module)

    def end_test(self) -> None:
        if self._is_strict:
            self._look()

    def _look(self) -> None:
        """Notice what has been replaced since the submission was loaded."""
        for name in self._originals.replaced():
            self._mark(tr("it replaced {name}", name=name))

    def _mark(self, what: str) -> None:
        if what not in self._marks and len(self._marks) < MOST_MARKS:
            self._marks.add(what)
            self._log.write({"suspicious": what})
