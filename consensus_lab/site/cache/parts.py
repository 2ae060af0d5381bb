"""Makes the parts of the site, and decides on which inputs each of them depends."""

import hashlib
import os
from pathlib import Path

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.stills import still_file
from consensus_lab.course.steps.units import listed_units
from consensus_lab.grading.lessons import Lesson, lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import ENGLISH
from consensus_lab.plugins.catalogue import scenario_path
from consensus_lab.site.cache.inputs import Group, Inputs
from consensus_lab.site.cache.store import CacheKey, Made, Product, Store
from consensus_lab.site.lectures import lecture_page
from consensus_lab.site.pages import KINDS, marker_files, marker_text, subject_markers
from consensus_lab.site.workbench.data import lesson_files
from consensus_lab.site.workbench.step_markers import RULE, STEP, STEPS_END


def make(part: CacheKey) -> Made:
    """Make a part. The part's language must be the one that is spoken. Raises BadInput."""
    if part.product is Product.TEXT:
        return marker_text(part)
    if part.product is Product.FILES:
        return marker_files(part)
    [name] = part.arguments
    if part.product is Product.LECTURE:
        return lecture_page(name)
    lesson = _built_in_lesson(name) or Lesson(Path(name), own=True)
    return Made(files=lesson_files(lesson, is_published=part.is_published))


def _built_in_lesson(name: str) -> Lesson | None:
    return next((lesson for lesson in lessons() if lesson.name == name), None)


# -- what a part depends on --------------------------------------------------------------------------------------------
# tests/site/cache/test_dependencies.py watches which files the parts really open, and compares them with these lists.

UNCACHED_MARKERS = ("map",)
"""These are quick to make, and they depend on the whole course."""


def groups_of(part: CacheKey) -> list[Group]:
    """Return the groups of inputs on all of whose files a part may depend. `own_files_of` adds single files."""
    if part.product is Product.SEARCH:
        return list(Group)
    groups = [Group.CODE]
    if part.language != ENGLISH:
        groups.append(Group.TRANSLATIONS)
    if own_files_of(part):
        return groups
    groups += [Group.STORIES, Group.MATERIAL]
    if part.product is Product.LECTURE:
        groups.append(Group.LECTURES)
    if part.product is Product.LESSON or part.kind in (STEP, RULE, STEPS_END):
        groups.append(Group.HANDOUTS)
    return groups


def own_files_of(part: CacheKey) -> list[Path]:
    """Return the story and the still that a story's figure is drawn from. For any other part, the list is empty.

    A story in Python may read other stories, so its figure is treated like any other part.
    """
    if part.kind != "trace" or not part.arguments:
        return []
    try:
        story = scenario_path(part.arguments[0])
    except BadInput:  # It is a free board, which has no file, or a mistake.
        return []
    if story.suffix != ".txt":
        return []
    still = still_file(story)
    return [story, still] if still else [story]


def is_cacheable(part: CacheKey) -> bool:
    """Return whether we know all that a part depends on. A teacher's own files may refer to any other file."""
    if part.product is Product.LECTURE:
        return part.arguments[0] in lecture_files()
    if part.product is Product.LESSON:
        return _built_in_lesson(part.arguments[0]) is not None
    if part.kind == STEPS_END and any(unit.name in part.arguments for unit in listed_units()):
        return True
    if part.kind in (STEP, RULE, STEPS_END):
        return any(name in part.arguments[:1] for lesson in lessons() for name in (lesson.short, lesson.name))
    if part.product is not Product.SEARCH and part.kind not in KINDS:  # A subject has added this kind of marker.
        cached_kinds = [kind for kind, (_, marker) in subject_markers().items() if marker.cache]
        if part.kind not in cached_kinds:
            return False
    return part.kind not in UNCACHED_MARKERS and not any(map(_names_a_users_file, part.arguments))


def _names_a_users_file(argument: str) -> bool:
    """Return whether a marker's argument leads out of the inputs, as `my_protocol.py:Voter` or `../run.txt` do."""
    file_name = argument.partition(":")[0]
    return ".." in argument or os.path.isfile(argument) or os.path.isfile(file_name)


class Parts:
    """Gives out the parts that belong to one state of the inputs."""

    def __init__(self, inputs: Inputs) -> None:
        self.inputs = inputs
        self.store = Store()
        self._keys: dict[CacheKey, bytes] = {}

    def key_of(self, part: CacheKey) -> bytes:
        """Return a checksum of everything that a part depends on."""
        if part not in self._keys:
            checksums = [self.inputs.checksums[group] for group in groups_of(part)]
            for file in own_files_of(part):
                checksums.append(f"{file} {self.inputs.checksum_of_story(file)}")
            self._keys[part] = hashlib.sha256(os.fsencode("\n".join(checksums))).digest()
        return self._keys[part]

    def is_missing(self, part: CacheKey) -> bool:
        """Return whether a part belongs in the cache, but is not there."""
        return is_cacheable(part) and not self.store.has(part, self.key_of(part))

    def cached(self, part: CacheKey) -> Made | None:
        """Return a part if the cache has it."""
        return self.store.get(part, self.key_of(part)) if is_cacheable(part) else None

    def get(self, part: CacheKey) -> Made:
        """Return a part from the cache, or else make it without storing it. Raises BadInput."""
        return self.cached(part) or make(part)
