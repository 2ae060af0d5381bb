"""Kits for teachers: an autograder for Gradescope, and a starter repository whose GitHub workflow grades each push.

Both kits contain this package, so the network is needed only for the dependencies. Neither contains a solution, and nor
does the wheel that a teacher can give to students. The autograder follows Gradescope's "Autograder Specifications".
"""

from __future__ import annotations

import base64
import hashlib
import io
import re
import shlex
import tomllib
import zipfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, distribution, requires
from pathlib import Path

from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet

from consensus_lab import __version__
from consensus_lab.grading.handing_out import unused_files
from consensus_lab.grading.lessons import HOMES, PACKAGE, PATH, UNITS, Lesson, is_secret, lessons
from consensus_lab.grading.originals import original_file
from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.user_files import read_text

WHEEL = f"consensus_lab-{__version__}-py3-none-any.whl"  # pip reads the name, so it cannot be chosen
WHEEL_DESCRIPTION = "Wheel-Version: 1.0\nGenerator: consensus-lab\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
REQUIRES = "Requires-Dist: "
"""How each line of a wheel's METADATA begins that names a dependency."""
OLDEST_PYTHON = 11
"""The minor version of the oldest Python 3 that this package supports."""
EXECUTABLES = ("setup.sh", "run_autograder")
ONLY_FOR_THE_SITE = ("certifi", "mkdocs", "mkdocs-material")
"""A kit has no course site, so it does not install the libraries that build it."""
SKIPPED_FOLDERS = frozenset({"__pycache__", "_lessons", "_site"})
"""The folders of the package that are not copied into a kit. `_lessons` is filled again, without the solutions."""


# -- the kits ----------------------------------------------------------------------------------------------------------


def gradescope_zip(lesson: Lesson, hidden: Path | None = None) -> bytes:
    """Build an autograder to upload to Gradescope. `hidden` is a file of further tests, which also count."""
    return _autograder([lesson], [lesson.name], hidden)


def gradescope_zip_for_units(its_lessons: Sequence[Lesson], options: Sequence[str]) -> bytes:
    """The same for an assignment, which these `options` name."""
    return _autograder(its_lessons, options, hidden=None)


def _autograder(its_lessons: Sequence[Lesson], arguments: Sequence[str], hidden: Path | None) -> bytes:
    texts = {
        "setup.sh": _template("setup.sh"),
        "run_autograder": _template("run_autograder.sh").replace("@ASSIGNED@", shlex.join(arguments)),
        "requirements.txt": "\n".join(requirements()) + "\n",
    }
    if hidden is not None:
        texts["hidden_tests.py"] = read_text(hidden, errors="replace")
    files = {name: text.encode() for name, text in texts.items()}
    files.update(_package_with(its_lessons))
    return _zipped(files)


def github_repository(lesson: Lesson, folder: Path, package: str | None = None) -> None:
    """Write a starter repository for an assignment into an empty folder. Raises BadInput.

    `package` is what the workflow asks pip to install. By default, the repository gets a wheel of this package.
    """
    _write_repository({lesson: folder}, folder, package, graded=["exercise.py"])


def github_repository_for_units(
    its_lessons: Sequence[Lesson], options: Sequence[str], folder: Path, package: str | None = None
) -> None:
    """The same for an assignment, which these `options` name. Each lesson gets a folder of its own."""
    _write_repository({lesson: folder / lesson.name for lesson in its_lessons}, folder, package, [".", *options])


def _write_repository(places: Mapping[Lesson, Path], folder: Path, package: str | None, graded: Sequence[str]) -> None:
    if folder.exists() and any(folder.iterdir()):
        raise BadInput(f"{folder} is not empty; choose a new folder")
    workflow_file = folder / ".github" / "workflows" / "classroom.yml"
    workflow_file.parent.mkdir(parents=True)
    if package is None:
        package = f".github/{WHEEL}"
        (folder / package).write_bytes(wheel(*places))
    workflow = _template("workflow.yml").replace("@GRADED@", shlex.join(graded)).replace("@PACKAGE@", package)
    workflow_file.write_text(workflow, encoding="utf-8")
    (folder / ".gitignore").write_text(".consensus-lab/\n__pycache__/\n", encoding="utf-8")
    for lesson, place in places.items():
        place.mkdir(exist_ok=True)
        for name in lesson.files:
            (place / name).write_bytes(lesson.shipped_bytes(name))


def _template(name: str) -> str:
    return (Path(__file__).parent / "templates" / name).read_text("utf-8")


# -- the wheel ---------------------------------------------------------------------------------------------------------


def wheel(*own: Lesson) -> bytes:
    """Build a wheel of this package for pip, with the teacher's `own` lessons added, and without any solutions."""
    installed = distribution("consensus-lab")
    # A lesson of the teacher's replaces a lesson of the course that has the same name.
    lessons_by_name = {lesson.name: lesson for lesson in (*lessons(), *own)}
    files = _package_with(lessons_by_name.values())

    info_folder = f"consensus_lab-{__version__}.dist-info"
    metadata = _with_pinned_dependencies(installed.read_text("METADATA") or "")
    # After `git pull` in a checkout, pip's record still has the old version. pip rejects a wheel with two versions.
    metadata = re.sub(r"^Version: .*", f"Version: {__version__}", metadata, count=1, flags=re.MULTILINE)
    entry_points = installed.read_text("entry_points.txt") or ""
    files[f"{info_folder}/METADATA"] = metadata.encode()
    files[f"{info_folder}/entry_points.txt"] = entry_points.encode()
    files[f"{info_folder}/WHEEL"] = WHEEL_DESCRIPTION.encode()

    # RECORD lists every file with its hash and size, and finally itself with neither.
    record_file = f"{info_folder}/RECORD"
    record_lines = [f"{name},sha256={_digest(data)},{len(data)}\n" for name, data in files.items()]
    record_lines.append(f"{record_file},,\n")
    files[record_file] = "".join(record_lines).encode()
    return _zipped(files)


def _with_pinned_dependencies(metadata: str) -> str:
    """Replace the required dependencies in a wheel's METADATA with exact versions. The optional ones stay."""
    lines = metadata.splitlines(keepends=True)
    kept = [line for line in lines if not line.startswith(REQUIRES) or _is_optional(line[len(REQUIRES) :].strip())]
    # The new lines go above the first optional dependency.
    pinned = "".join(f"{REQUIRES}{requirement}\n" for requirement in requirements())
    return "".join(kept).replace(REQUIRES, pinned + REQUIRES, 1)


def _digest(data: bytes) -> str:
    """Hash a file as the wheel format requires: SHA-256 in URL-safe base64, without the padding."""
    digest = hashlib.sha256(data).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


# -- the contents of a kit ---------------------------------------------------------------------------------------------


def requirements() -> Iterator[str]:
    """Yield this package's required dependencies as lines for pip, pinned to the versions that are installed here.

    That way the autograder gives the same marks all term as when the teacher tried it. But it may run on an older
    Python than the teacher's. For a Python that an installed version does not support, a second line gives the declared
    range of versions instead.
    """
    for declared in _declared_dependencies():
        name = Requirement(declared).name
        if name in ONLY_FOR_THE_SITE:
            continue
        try:
            installed = distribution(name)
        except PackageNotFoundError:
            yield declared
            continue
        pinned = f"{name}=={installed.version}"
        supported = SpecifierSet(",".join(installed.metadata.get_all("Requires-Python", [])))
        # Ask about a late release of each Python, because a library may exclude the first few.
        minors = [minor for minor in range(OLDEST_PYTHON, 100) if f"3.{minor}.99" in supported]
        if minors and minors[0] > OLDEST_PYTHON:
            needed_python = f"3.{minors[0]}"
            yield f'{pinned}; python_version >= "{needed_python}"'
            yield f'{declared}; python_version < "{needed_python}"'
        else:
            yield pinned


def _declared_dependencies() -> list[str]:
    """Return the required dependencies with their ranges of versions."""
    # In a checkout, prefer pyproject.toml. A kit gets the current code, but what pip has recorded may be out of date.
    with suppress(OSError, ValueError, KeyError):
        pyproject_text = (PACKAGE.parent / "pyproject.toml").read_text("utf-8")
        project = tomllib.loads(pyproject_text)["project"]
        if project["name"] == "consensus-lab":
            return list(project["dependencies"])
    recorded = requires("consensus-lab") or []
    return [dependency for dependency in recorded if not _is_optional(dependency)]


def _is_optional(dependency: str) -> bool:
    """Return whether a dependency belongs to an extra, as ``uvloop; extra == "fast"`` does."""
    return "extra ==" in str(Requirement(dependency).marker)


def _package_with(course: Iterable[Lesson]) -> dict[str, bytes]:
    """Return the files of this package by their paths in a kit, with only these lessons and without solutions."""
    sources: dict[Path, Path] = {}  # for each path inside the package, the file to read
    for source in sorted(PACKAGE.rglob("*")):
        target = source.relative_to(PACKAGE)
        if SKIPPED_FOLDERS.isdisjoint(target.parts):
            sources[target] = source
    for home in HOMES:
        for source in (*home.glob(PATH), *sorted(home.glob(f"{UNITS}/*.toml"))):
            sources["_lessons" / source.relative_to(home)] = source

    files = {}
    for target, source in sources.items():
        if source.is_file():
            files[f"consensus_lab/{target.as_posix()}"] = source.read_bytes()
    for lesson in course:
        folder = Path("consensus_lab", "_lessons", lesson.name)
        unused = unused_files(lesson)
        for source in sorted(lesson.folder.iterdir()):
            if source.is_file() and not is_secret(source.name) and source not in unused:
                files[(folder / source.name).as_posix()] = lesson.shipped_bytes(source.name)
        files[original_file(folder).as_posix()] = lesson.shipped_bytes("exercise.py")
    return files


def _zipped(files: dict[str, bytes]) -> bytes:
    """Return a zip archive of these files. All have the same fixed date, so equal files give an equal archive."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name, date_time=(2024, 1, 1, 0, 0, 0))
            permissions = 0o755 if name in EXECUTABLES else 0o644
            entry.external_attr = permissions << 16  # zip keeps Unix permissions in the upper 16 bits
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return buffer.getvalue()
