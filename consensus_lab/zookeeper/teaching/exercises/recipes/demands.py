"""What a failed check demands of one znode. The picture of the failure draws it beside that node's row.

As in `grading.promises.due`, a demand judges nothing, and it must hold for every recipe that passes the check.
"""

from consensus_lab.grading.promises.due import Demand, Words, has
from consensus_lab.language.sentences import tr


class Number(Words):
    """A description of the number that a node must hold."""


def holds(path: str, data: bytes) -> Demand:
    return has(path, data)


def holds_number(path: str, number: int) -> Demand:
    return has(path, b"%d" % number)


def holds_any_number(path: str) -> Demand:
    return has(path, Number(tr("a number in digits")))


def holds_between(path: str, least: int, most: int) -> Demand:
    if least == most:
        return holds_number(path, least)
    return has(path, Number(tr("a value from {least} to {most}", least=least, most=most)))


def holds_at_least(path: str, least: int) -> Demand:
    return has(path, Number(tr("{least} or more", least=least)))


def exists(path: str) -> Demand:
    return has(path, Words(tr("exists")))


def stays(path: str) -> Demand:
    return has(path, Words(tr("still exists")))


def is_gone(path: str) -> Demand:
    return has(path, Words(tr("gone")))


def is_persistent(path: str) -> Demand:
    return has(path, Words(tr("persistent")))


def is_ephemeral(path: str) -> Demand:
    return has(path, Words(tr("ephemeral")))


def is_watched(path: str, client: str) -> Demand:
    return has(path, Words(tr("{client} watches it", client=client)))


def is_not_watched(path: str, client: str) -> Demand:
    return has(path, Words(tr("no watch by {client}", client=client)))
