"""What the tests of a project call to try a student's log on real servers."""

from types import ModuleType
from typing import TYPE_CHECKING

from consensus_lab.grading.findings import NotWritten, Refuted, unwritten
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import passes

if TYPE_CHECKING:
    from consensus_lab.grading.pytest_plugin.submission import Submission

PROGRAM = "consensus_lab.zookeeper.teaching.exercises.servers.on_log.trials"
PARTS = ("ExclusiveLock", "SturdyLock")
"""The classes of lesson 12 that a lock needs."""


def serves(log: Submission) -> None:
    """Require that three servers on a student's log serve kazoo, and keep its writes when all of them are killed.

    `log` is the student's file with the class `Server`. Raises Refuted.
    """
    __tracebackhide__ = True
    passes(PROGRAM, [f"{log.path}:Server"])


def survives_with_locks(log: Submission, exercise: Submission, locks: Submission) -> None:
    """Require that three servers on a student's log lose no write while they are killed and partitioned.

    Meanwhile, clients take turns with the student's lock and with kazoo's. `log`, `exercise` and `locks` are the
    student's files with the log, of this project, and of lesson 12. Raises Refuted.
    """
    __tracebackhide__ = True
    lock_of(exercise, locks)  # This reports a wrong class before any server is started.
    passes(PROGRAM, [f"{log.path}:Server", str(exercise.path), str(locks.path)])


def lock_of(exercise: Submission | ModuleType, locks: Submission | ModuleType) -> type[Lock]:
    """Return the lock class that the student's `my_lock` builds from the classes of lesson 12. Raises Refuted."""
    __tracebackhide__ = True
    required_bases = {name: getattr(locks, name) for name in PARTS}  # the student's classes from lesson 12
    try:
        lock = exercise.my_lock(locks)
    except NotImplementedError as error:
        raise NotWritten(unwritten(error)) from None
    except (Exception, TimeLimit) as error:
        raise Refuted(tr("{rule} raised {error}", rule="my_lock", error=f"{type(error).__name__}: {error}")) from None
    if not (isinstance(lock, type) and issubclass(lock, Lock)):
        raise Refuted(tr("my_lock must return a lock class, not {value}.", value=repr(lock)[:60]))
    missing = [name for name, base in required_bases.items() if not issubclass(lock, base)]
    if missing:
        message = tr(
            "The class that my_lock returns does not inherit from your {name}, so the library's rules would run in "
            "place of yours.",
            name=missing[0],
        )
        raise Refuted(message)
    return lock
