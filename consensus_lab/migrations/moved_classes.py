"""Finds the class or recipe that a stored run names as ``MODULE:NAME``, after it has left that module.

The old path serves only as a hint. So a class can move anywhere within its subject without a row in any table.
"""

import re
from functools import cache
from importlib import import_module
from pathlib import Path

PACKAGE = Path(__file__).parents[1]
DEFINITION = re.compile(r"^(?:class|def|async def) (\w+)", re.MULTILINE)

RENAMED = {
    "protocols.zab.runs:RunPeer": "zookeeper.quorum.peer:QuorumPeer",
    "zookeeper.quorum.batches:BatchPeer": "zookeeper.quorum.peer:QuorumPeer",
    "zookeeper.simulation.earlier_recipes:OneRoundBarrier": "migrations.recipes:OneRoundBarrier",
    "old_versions.recipes:OneRoundBarrier": "migrations.recipes:OneRoundBarrier",
    "old_versions.recipes:OneListingQueue": "migrations.recipes:OneListingQueue",
}
"""The classes that a search cannot find, because they have another name now or have left their subject."""

OF_ALL_SUBJECTS = {"analysis", "problems"}
"""Up to 0.5.0, these packages had code of several subjects, so their paths may not tell which."""


def moved_definition(old_module: str, name: str) -> object | None:
    """Return what was once called `name` in this module of ours. None if it can't be found, or is ambiguous."""
    old_path = old_module.removeprefix("consensus_lab.")
    if renamed := RENAMED.get(f"{old_path}:{name}"):
        path, _, name = renamed.partition(":")
    else:
        path = _most_likely_path(set(old_path.split(".")), name)
    return getattr(import_module(f"consensus_lab.{path}"), name, None) if path else None


def _most_likely_path(old_words: set[str], name: str) -> str:
    """Of the modules that define this name, the one whose path shares the most words with the old path, or else ""."""
    shared_counts = {}
    for subject in _subjects_named_in(old_words):
        for path in _definitions_in(subject).get(name, ()):
            shared_counts[path] = len(old_words.intersection(path.split(".")))
    most_shared = max(shared_counts.values(), default=0)
    best_paths = [path for path, count in shared_counts.items() if count == most_shared]
    return best_paths[0] if len(best_paths) == 1 else ""


def _subjects_named_in(words: set[str]) -> list[Path]:
    subjects = [PACKAGE / "zookeeper", *sorted(PACKAGE.glob("protocols/*/"))]
    named = [subject for subject in subjects if subject.name in words]
    return subjects if not named and words & OF_ALL_SUBJECTS else named


@cache
def _definitions_in(subject: Path) -> dict[str, list[str]]:
    """For each name of a class or a function in a subject, the paths of the modules that define it."""
    paths: dict[str, list[str]] = {}
    for file in subject.rglob("*.py"):
        words = file.relative_to(PACKAGE).with_suffix("").parts
        path = ".".join(words).removesuffix(".__init__")
        for name in DEFINITION.findall(file.read_text("utf-8")):
            paths.setdefault(name, []).append(path)
    return paths
