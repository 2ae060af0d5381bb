"""Keeps a built-in lesson whole when a student writes answers into its template, lessons/NAME/exercise.py.

That file is the lesson's only template, and the grader reads the exercises from it. So lessons/outlines.json has an
outline of each template: its imports, and each class with its title, the names of its rules, and a checksum. An
untouched class is recognized by its checksum. In place of any other, we make a plain blank from the outline.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from functools import cache, lru_cache
from pathlib import Path
from zlib import crc32

from consensus_lab.grading.exercise_text import QUESTION, class_block, syntax_error_in, with_plain_line_ends
from consensus_lab.old_versions.blanks import checksum

OUTLINES = "outlines.json"
NO_STARTING_CODE = "# Its starting code was overwritten in lessons/. The repository has the original."


@dataclass(frozen=True)
class ClassOutline:
    name: str
    base: str
    title: str  # the first paragraph of its docstring
    rules: tuple[str, ...]  # the first line of each method to write, without annotations
    checksum: int

    def untouched_in(self, text: str) -> str:
        """The source of this class in a file, if the student has not changed it. Otherwise empty."""
        source = source_of(self.name, text)
        is_untouched = checksum_of_class(source) == self.checksum and syntax_error_in(source) is None
        return source if is_untouched else ""

    def plain_blank(self) -> str:
        lines = [f"class {self.name}({self.base}):"]
        if self.title:
            lines.append(f'    """{self.title}"""')
        question = self.title.partition(": ")[2]
        for rule in self.rules:
            lines += ["", f"    {rule}", f"        raise NotImplementedError({question!r})"]
        if not self.rules:  # A project prescribes no methods.
            lines += [f"    {NO_STARTING_CODE}", "    pass"]
        return "\n".join(lines)


@dataclass(frozen=True)
class Outline:
    lesson: str
    checksum: int  # of the whole file
    preamble: tuple[str, ...]  # its imports, and a stub for each function outside of the classes
    classes: tuple[ClassOutline, ...]

    def is_untouched(self, text: str) -> bool:
        """Whether a text is the whole template, as it was shipped."""
        return checksum_of_file(text) == self.checksum

    def has_untouched_class(self, text: str, name: str) -> bool:
        return any(each.untouched_in(text) for each in self.classes if each.name == name)


@lru_cache(maxsize=32)
def without_answers(text: str, outline: Outline) -> str:
    """Make a template from an edited one. Python can load the result, whatever the student has typed."""
    heading = f'"""Lesson {outline.lesson}: README.md explains what to write."""'
    preamble = "\n".join(outline.preamble)
    classes = [each.untouched_in(text) or each.plain_blank() for each in outline.classes]
    return "\n\n\n".join([f"{heading}\n\n{preamble}", *classes]) + "\n"


@cache
def outlines_in(folder: Path) -> dict[str, Outline]:
    """The outlines of the lessons in this folder, by their names. Only the course's own folder has any."""
    try:
        entries = json.loads((folder / OUTLINES).read_bytes())
    except (OSError, ValueError):
        return {}
    outlines = {}
    for lesson, entry in entries.items():
        classes = [ClassOutline(**each | {"rules": tuple(each["rules"])}) for each in entry["classes"]]
        outlines[lesson] = Outline(lesson, entry["checksum"], tuple(entry["preamble"]), tuple(classes))
    return outlines


def source_of(class_name: str, text: str) -> str:
    text = with_plain_line_ends(text)
    start, end = class_block(text, class_name) or (0, 0)
    return text[start:end].rstrip()


def checksum_of_class(source: str) -> int:
    """As for the blanks of earlier releases, neither the layout nor the wording of a question counts."""
    return checksum(QUESTION.sub("", source))


def checksum_of_file(text: str) -> int:
    return crc32(with_plain_line_ends(text).strip().encode(errors="replace"))
