"""The parts of the soak. Each one can run alone, on another machine or on another day."""

from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]

NAMED_PARTS = {
    "servers": ("net", "zookeeper"),
    "ensembles": ("zookeeper/ensemble", "zookeeper/interop"),
    "checker": ("check",),
    "protocols": ("kernel", "plugins", "protocols", "scenarios", "sim", "user_code"),
    "grader": ("course", "grading", "problems"),
    "boards": ("board", "narrator"),
    "screen": ("language/text", "tui"),
    "site": ("site",),
    "platforms": ("project/compatibility",),
    "releases": ("migrations", "project/released"),
}
"""The folders of `tests/` that each part runs, without any folders inside them that another part names."""
REST = "rest"
"""This part runs every folder that no other part names, so a new folder can't be forgotten."""
PARTS = (*NAMED_PARTS, REST)
NAMED_FOLDERS = [TESTS / name for names in NAMED_PARTS.values() for name in names]


def folders_of(part: str) -> list[Path]:
    """The folders with the tests of one part."""
    if part != REST:
        return [TESTS / name for name in NAMED_PARTS[part]]
    others = [folder for folder in sorted(TESTS.iterdir()) if folder not in NAMED_FOLDERS]
    return [folder for folder in others if folder.is_dir() and any(folder.rglob("test_*.py"))]


def left_to_others(part: str) -> list[Path]:
    """The folders inside those of one part that another part runs."""
    own = set(folders_of(part))
    return [folder for folder in NAMED_FOLDERS if not own.isdisjoint(folder.parents)]
