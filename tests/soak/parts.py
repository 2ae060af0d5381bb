"""The parts of the soak. Each one can run alone, on another machine or on another day."""

from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]

NAMED_PARTS = {
    "servers": ("net", "zookeeper"),
    "ensembles": ("ensemble", "interop"),
    "checker": ("check",),
    "protocols": ("conformance", "kernel", "protocols", "scenarios", "sim", "stories"),
    "grader": ("grading", "narrator", "problems", "sweep", "work"),
    "boards": ("board", "lectures"),
    "screen": ("text", "tui"),
    "site": ("course", "site"),
    "platforms": ("compatibility",),
    "releases": ("migrations", "released"),
}
"""The folders of `tests/` that each part runs."""
REST = "rest"
"""This part runs every folder that no other part names, so a new folder can't be forgotten."""
PARTS = (*NAMED_PARTS, REST)


def folders_of(part: str, tests: Path = TESTS) -> list[Path]:
    """The folders with the tests of one part."""
    if part != REST:
        return [tests / name for name in NAMED_PARTS[part]]
    named = {name for names in NAMED_PARTS.values() for name in names}
    others = [folder for folder in sorted(tests.iterdir()) if folder.name not in named]
    return [folder for folder in others if folder.is_dir() and any(folder.rglob("test_*.py"))]
