"""The method `MyEnsemble.rules` as `learn fill` writes it, which lists a learner's classes from earlier lessons.

A later fill recognizes this method by its exact text, so the templates must go on matching what releases have written.
"""

import ast
import json
from collections.abc import Mapping
from typing import NamedTuple
from zlib import crc32

from consensus_lab.grading.exercise_text import parse
from consensus_lab.zookeeper.teaching.own_server.parts import REPEATED, RULES

EARLIER_LESSONS = ("05_election", "06_zab")

ONLY_THIS_LESSON = """\
def rules(self) -> Sequence[type]:
{notice}    return MyPeer, AnyServer
"""
WITH_EARLIER_LESSONS = """\
def rules(self) -> Sequence[type]:
{notice}    lessons = {{
{entries}    }}
    earlier = []
    for folder, names in lessons.items():
        try:
            earlier += self.from_lesson(folder, *names)
        except ValueError:
            continue  # If this file is handed in alone, the library's rules run.
    return *earlier, MyPeer, AnyServer
"""
NOTICE = """\
    # `learn fill` adds your later classes, unless you edit this method ({checksum:08x}).
"""
"""Without the checksum, a class that the learner has taken out would look like one that was written later."""


class Entry(NamedTuple):
    """The listed classes of one lesson."""

    folder: str
    classes: set[str]


def listable_classes(lesson: str) -> list[str]:
    """The classes of an earlier lesson that may be listed, in the list's order. The repeated rules are copied."""
    repeated = {rule.name for rule in REPEATED}
    return [rule.exercise for rule in RULES if rule.lesson == lesson and rule.name not in repeated]


def method_that_lists(entries: Mapping[str, Entry], *, with_notice: bool = True) -> str:
    """`entries` are by the names of their lessons. Release 0.8.0 wrote the method without the notice."""
    lines = ""
    for lesson, entry in sorted(entries.items()):
        lines += f"        {json.dumps(entry.folder, ensure_ascii=False)}: [\n"
        lines += "".join(f'            "{name}",\n' for name in listable_classes(lesson) if name in entry.classes)
        lines += "        ],\n"
    checksum = crc32(lines.encode("utf-8", "replace"))
    notice = NOTICE.format(checksum=checksum) if with_notice else ""
    template = WITH_EARLIER_LESSONS if entries else ONLY_THIS_LESSON
    return template.format(notice=notice, entries=lines)


def extended(method: str, found: Mapping[str, Entry]) -> str | None:
    """Add the classes that were found to the method of an earlier fill. None if it was edited, or has them all."""
    entries = _entries_in(method)
    # Without the notice and the list, the method is what a learner would type, too.
    is_from_0_8 = bool(entries) and method == method_that_lists(entries, with_notice=False)
    if method != method_that_lists(entries) and not is_from_0_8:
        return None
    has_grown = False
    for lesson, entry in found.items():
        listed = entries.get(lesson, Entry(entry.folder, set()))
        if is_from_0_8 and listed.folder != entry.folder:
            return None  # The learner may have chosen that folder.
        if entry.classes - listed.classes:
            entries[lesson] = Entry(entry.folder, listed.classes | entry.classes)
            has_grown = True
    return method_that_lists(entries) if has_grown else None


def _entries_in(method: str) -> dict[str, Entry]:
    """Read the method's dictionary of folders. Whatever a fill cannot have written there is left out."""
    try:
        dictionaries = [node for node in ast.walk(parse(method)) if isinstance(node, ast.Dict)]
    except SyntaxError, ValueError:
        return {}
    if not dictionaries:
        return {}
    entries = {}
    for key, value in zip(dictionaries[0].keys, dictionaries[0].values, strict=True):
        if not isinstance(key, ast.Constant) or not isinstance(value, ast.List):
            continue
        names = {item.value for item in value.elts if isinstance(item, ast.Constant)}
        for lesson in EARLIER_LESSONS:
            classes = {name for name in listable_classes(lesson) if name in names}
            if classes:
                entries[lesson] = Entry(str(key.value), classes)
    return entries
