"""Reads the module paths in stored files: the imports of an answer, and the classes that a run names.

Only the readers of such files call this. The file itself is never changed, so its checksums and line numbers hold.
"""

from __future__ import annotations

import ast
import re
from importlib import import_module
from pathlib import Path

ROOT = "consensus_lab."
PACKAGE = Path(__file__).parents[1]

# -- the imports of an answer ------------------------------------------------------------------------------------------

_CORE = "acl acl_cache authority change_record changes connection data_node data_tree sessions watches"
MODULES = {
    # The starting files of 0.1.0
    "lab.predictions": "grading.predictions",
    "lab.schedules": "grading.schedules",
    # The stories in Python of 0.1.0, which users have copied
    "lab.scenario": "scenarios.scenario",
    "lab.stage": "scenarios.script_runner",
    "check.adversary": "sim.adversary",
    # The starting files of 0.2.0
    "grading.real_ensemble": "zookeeper.teaching.exercises.servers.real_ensemble",
    **{f"zookeeper.{name}": f"zookeeper.core.{name}" for name in _CORE.split()},
    **{f"zookeeper.processors.{name}": f"zookeeper.core.processors.{name}" for name in ("prep", "sync")},
    **{f"zookeeper.{name}": f"zookeeper.wire.{name}" for name in ("errors", "jute", "numbers", "opcodes")},
    # The starting files of lessons 12 and 16, up to 0.12.0
    "zookeeper.simulation.messages": "zookeeper.teaching.simulation.messages",
    "zookeeper.simulation.store_process": "zookeeper.teaching.simulation.store_process",
    "grading.servers.real_ensemble": "zookeeper.teaching.exercises.servers.real_ensemble",
}
"""The modules that a released starting file or story imported, each with its present path."""


def with_present_imports(tree: ast.Module) -> ast.Module:
    """Change the imports of an answer to today's paths, in place."""
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module and node.module.startswith(ROOT):
            path = node.module.removeprefix(ROOT)
            node.module = ROOT + MODULES.get(path, path)
    return tree


# -- the classes that a run names --------------------------------------------------------------------------------------

RENAMED = {
    "zookeeper.simulation.earlier_recipes:OneRoundBarrier": "old_versions.recipes:OneRoundBarrier",
}
"""The names that a search cannot find, because they have changed or have left their subject."""


def moved_definition(module: str, name: str) -> object | None:
    """Find the class or recipe that a stored run calls ``module:name``, when that module no longer has it.

    The old path only tells the subject. So a class can move within its subject without a row in any table.
    """
    path = module.removeprefix(ROOT)
    if renamed := RENAMED.get(f"{path}:{name}"):
        place, _, name = renamed.partition(":")
        return getattr(import_module(ROOT + place), name)
    if not name.isidentifier():
        return None
    definition = re.compile(rf"^(?:class|def|async def) {name}\b", re.MULTILINE)
    words = set(path.split("."))
    files = [file for file in _subject_of(words) if definition.search(file.read_text("utf-8"))]
    places = [file.relative_to(PACKAGE).with_suffix("").parts for file in files]
    # Of several classes with this name, take the one whose path has the most words in common with the old one.
    scores = [len(words.intersection(place)) for place in places]
    if not places or scores.count(max(scores)) > 1:
        return None
    place = ".".join(places[scores.index(max(scores))]).removesuffix(".__init__")
    return getattr(import_module(ROOT + place), name)


def _subject_of(words: set[str]) -> list[Path]:
    """The source files of the subjects that these words of a path name."""
    subjects = [PACKAGE / "zookeeper", *(path for path in (PACKAGE / "protocols").iterdir() if path.is_dir())]
    named = [folder for folder in subjects if folder.name in words]
    if not named and words & {"analysis", "problems"}:  # Up to 0.5.0, these packages had code of several subjects.
        named = subjects
    return [file for folder in named for file in sorted(folder.rglob("*.py"))]
