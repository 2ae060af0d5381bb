"""Finds the lock and the store that a learner has written, for "Run my lock" in the terminal and on the site."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.kernel.cast import quoted
from consensus_lab.language.sentences import tr
from consensus_lab.whole_files import write_whole
from consensus_lab.zookeeper.teaching.own_server.parts import GIVEN_LOCK_RULE, LOCK_PARTS, LOCK_RULES
from consensus_lab.zookeeper.teaching.own_server.site_picture import box_of
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules

FILE = "my_lock.py"
FILE_TEXT = '''\
"""Your lock and your store. "Run my lock" writes this file anew each time."""

from consensus_lab.zookeeper.serve.own_rules.sources import ClassSource
from consensus_lab.zookeeper.teaching.own_server.lock_classes import lock_and_store

MyLock, MyStore = lock_and_store({sources!a}, __name__)
'''


class OwnLock(OwnRules):
    """The learner's rules of the lock and the store. `lock_classes.lock_and_store` combines its `sources`."""

    ASKED = LOCK_RULES

    def _add_class(self, reference: str) -> None:
        """A class from outside the lessons is meant for the servers."""

    def credits(self) -> list[str]:
        """Sentences that say whose rules run."""
        yours = tr(", ").join(rule.name for rule in LOCK_RULES if rule.name in self.written)
        others = tr(", ").join(
            rule.name for rule in LOCK_RULES if rule.name not in self.written and rule != GIVEN_LOCK_RULE
        )
        if not yours:
            sentence = tr("The lock and the store run only the library's rules.")
        elif others:
            sentence = tr("You wrote {yours}, and the library supplies {others}.", yours=yours, others=others)
        else:
            sentence = tr("The lock and the store run your rules: {yours}.", yours=yours)
        return [sentence, *self.notes]


def lock_in(places: Iterable[str | Path]) -> OwnLock:
    """The lock in these files, folders and exports of the site. Raises BadInput."""
    own = OwnLock()
    for place in places:
        own.add_path(str(place))
    return own


# -- for the site ------------------------------------------------------------------------------------------------------


def _lock_of(book: Workbook) -> OwnLock:
    own = OwnLock()
    own.add_workbook(book)
    return own


def cast_parameters(book: Workbook) -> list[tuple[str, str]]:
    """The parameters that put the learner's lock and store into a simulated cast. Raises BadInput.

    A cast names its classes as FILE.py:CLASS, so they are defined in a small file beside the learner's traces.
    """
    file = (book.traces / FILE).absolute()
    with writing(file):
        file.parent.mkdir(parents=True, exist_ok=True)
        write_whole(file, FILE_TEXT.format(sources=_lock_of(book).sources))
    return [("recipe", quoted(f"{file}:MyLock")), ("store", "fenced"), ("store_kind", quoted(f"{file}:MyStore"))]


def credits(book: Workbook) -> list[str]:
    return _lock_of(book).credits()


def boxes() -> list[dict[str, Any]]:
    """Like `site_picture.boxes`, for the parts of the lock."""
    return [box_of(part, 1, column, "left" if column > 1 else "") for column, part in enumerate(LOCK_PARTS, 1)]
