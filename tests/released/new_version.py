"""``python -m tests.released.new_version VERSION`` gives the package, and the files that it ships, a new version.

Lectures, turns, their runs and steps name the release whose stories they show. Ours always show the current stories.
"""

import re
import sys
from pathlib import Path

import consensus_lab
from tests.released.history import REPO

SUFFIXES = (".lecture", ".toml", ".txt")


def rewrite(repository: Path, old: str, new: str) -> list[Path]:
    """Replace the version in `__version__` and in every `release` line. Return the files that have changed."""
    line = re.compile(rf'^(__version__ = "|release = "|release: ){re.escape(old)}(?="?$)', re.MULTILINE)
    files = [repository / "consensus_lab" / "__init__.py"]
    for folder in ("consensus_lab", "lessons"):
        files += [file for file in sorted((repository / folder).rglob("*")) if file.suffix in SUFFIXES]
    changed = []
    for file in files:
        if "old_versions" in file.relative_to(repository).parts:
            continue
        text, count = line.subn(rf"\g<1>{new}", file.read_text(encoding="utf-8"))
        if count:
            file.write_text(text, encoding="utf-8", newline="\n")
            changed.append(file)
    return changed


if __name__ == "__main__":
    if len(sys.argv) != 2 or not re.fullmatch(r"\d+\.\d+\.\d+", sys.argv[1]):
        sys.exit("usage: python -m tests.released.new_version VERSION, such as 1.2.0")
    print(f"{len(rewrite(REPO, consensus_lab.__version__, sys.argv[1]))} files now name {sys.argv[1]}")
