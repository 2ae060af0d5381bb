"""Chooses what a kit copies from this package and from lessons/, where a teacher may keep anything in her clone.

A file of the package is copied if it is of a kind that the package has, and no solution. If git does not track it, it
must also be used: either it is material of a protocol, or it is a module that a copied file imports or names.
"""

import re
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from consensus_lab.grading.lesson_files import CLUTTER, NAMED_LIKE_HIDDEN_TESTS, is_named_like_a_solution
from consensus_lab.grading.lessons import HOMES, PACKAGE, PATH, UNITS, Lesson, lessons
from consensus_lab.grading.originals import original_file
from consensus_lab.installation import HANDOUT_VERSION
from consensus_lab.plugins.descriptor import FILE as DESCRIPTOR
from consensus_lab.user_code.user_files import read_text

SKIPPED = frozenset({"_lessons", "_site", HANDOUT_VERSION.name})
"""What is never copied from the top of the package. `_lessons` is filled again, without the solutions."""
USUAL_NAME = re.compile(r"\w+\.py|[\w.-]+\.(toml|txt|lecture|po|md|html|xml|json\.gz|jsonl|tcss|sh|yml|typed)")
MATERIAL = re.compile(rf".*/({re.escape(DESCRIPTOR)}|\w+\.po|[^/]+\.lecture|(stories|turns)/.+\.(txt|toml))")
"""Matches the paths of the files that a protocol offers just by having them."""


class PackageFiles(NamedTuple):
    """Paths inside the package, with forward slashes."""

    copied: list[str]
    left_out: list[str]


def package_files(course: Iterable[Lesson]) -> PackageFiles:
    """Divide the files of this package, for a kit with these lessons. Hidden files and caches are on neither list."""
    names = []
    for file in sorted(PACKAGE.rglob("*")):
        path = file.relative_to(PACKAGE)
        if path.parts[0] not in SKIPPED and not any(map(CLUTTER.fullmatch, path.parts)) and file.is_file():
            names.append(path.as_posix())
    secrets = {file.read_bytes() for lesson in lessons() for file in lesson.secrets if file.is_file()} - {b""}
    allowed = [name for name in names if _is_allowed(name, secrets)]
    unused = _unused(_untracked().intersection(allowed), allowed, course)
    copied = [name for name in allowed if name not in unused]
    return PackageFiles(copied, sorted(set(names).difference(copied)))


def _is_allowed(name: str, secrets: set[bytes]) -> bool:
    file = PACKAGE / name
    if not USUAL_NAME.fullmatch(file.name) or file.read_bytes() in secrets:
        return False
    if NAMED_LIKE_HIDDEN_TESTS.match(file.name):
        return False
    is_ours = file.parent == Path(__file__).parent  # Our wrong_answers.py makes wrong answers, and has none.
    return is_ours or file.suffix not in (".py", ".md") or not is_named_like_a_solution(name)


def _untracked() -> set[str]:
    """The files of the package that git does not track, including the ignored ones. Empty outside of a clone."""
    if not (PACKAGE.parent / ".git").exists():
        return set()
    command = ["git", "-C", str(PACKAGE), "ls-files", "--others", "-z"]
    try:
        listed = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except OSError:
        return set()
    return set(listed.stdout.decode(errors="replace").split("\0"))


def _unused(untracked: set[str], allowed: Iterable[str], course: Iterable[Lesson]) -> set[str]:
    """Those of the untracked files that neither the rest of the package nor a lesson refers to."""
    unused = {name for name in untracked if not MATERIAL.fullmatch(name)}
    if not unused:
        return unused
    waiting = [PACKAGE / name for name in allowed if name not in unused]
    waiting += [lesson.folder / name for lesson in course for name in lesson.files]
    while waiting and unused:
        file = waiting.pop()
        if file.suffix in (".py", ".toml", ".txt", ".lecture") and file.is_file():
            text = read_text(file, "replace")
            used = {name for name in unused if _refers_to(file, text, PACKAGE / name)}
            unused -= used
            waiting += [PACKAGE / name for name in used]
    return unused


def _refers_to(file: Path, text: str, other: Path) -> bool:
    """Whether a file with this text needs the `other` file of the package."""
    if other.name == "__init__.py" and file.is_relative_to(other.parent):
        return True
    if other.stem not in text:
        return False
    # A protocol's files may refer to each other by any name, as its descriptor does with "teaching.board:draw".
    protocol = next((folder for folder in other.parents if (folder / DESCRIPTOR).is_file()), None)
    is_in_same_protocol = protocol is not None and file.is_relative_to(protocol)
    if other.suffix != ".py":
        return is_in_same_protocol and other.name in text
    module = ".".join(other.relative_to(PACKAGE.parent).with_suffix("").parts)
    package = re.escape(module.rpartition(".")[0])
    ways = [rf"{re.escape(module)}\b", rf"from {package} import (\([^)]*|.*)\b{other.stem}\b"]
    if is_in_same_protocol:
        ways += [rf"from \.[\w.]* import (\([^)]*|.*)\b{other.stem}\b", rf"from \.[\w.]*\b{other.stem}\b"]
        ways.append(rf"\b{other.stem}(\.py)?:\w")
    return any(re.search(way, text) for way in ways)


def path_files() -> dict[str, Path]:
    """The files that state the path and its units, by their names in lessons/."""
    files = {}
    for home in HOMES:
        for file in (*home.glob(PATH), *sorted(home.glob(f"{UNITS}/*.toml"))):
            files[file.relative_to(home).as_posix()] = file
    return files


def drafts() -> list[Lesson]:
    """The folders that a teacher has added to lessons/, but has neither adopted nor put on the path."""
    added = [lesson for lesson in lessons() if lesson.lacks_original and not original_file(lesson.folder).exists()]
    path_text = "".join(read_text(file) for file in path_files().values())
    return [lesson for lesson in added if lesson.name not in path_text]
