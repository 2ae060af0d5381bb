"""Keeps a student's queue.py or random.py from replacing a module that the tests need, in a run of plain `pytest`.

pytest puts a lesson's folder first on the import path, and does so again for each file of tests. Moving the folder
would therefore not last. Instead, the folder gets a finder that overlooks such files.
"""

import os
import sys
from importlib.machinery import SOURCE_SUFFIXES, FileFinder, ModuleSpec, SourceFileLoader
from types import ModuleType

RESERVED_NAMES = sys.stdlib_module_names | {"hypothesis", "kazoo"}


class LessonFinder(FileFinder):
    def find_spec(self, fullname: str, target: ModuleType | None = None) -> ModuleSpec | None:
        return None if fullname in RESERVED_NAMES else super().find_spec(fullname, target)


def is_loading_a_lesson() -> bool:
    """Whether a lesson's folder is first on the import path, as it is while pytest loads that lesson's conftest.py."""
    folder = sys.path[0]
    return bool(folder) and os.path.isfile(os.path.join(folder, "exercise.py"))


def prevent_shadowing() -> None:
    """Call this while pytest loads a lesson's conftest.py."""
    if is_loading_a_lesson():
        folder = sys.path[0]
        sys.path_importer_cache[folder] = LessonFinder(folder, (SourceFileLoader, SOURCE_SUFFIXES))
