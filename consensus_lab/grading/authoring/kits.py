"""Kits for teachers: an autograder for Gradescope, and a starter repository whose GitHub workflow grades each push.

Both kits contain this package, so the network is needed only for the dependencies. Neither contains a solution, and nor
does the wheel that a teacher can give to students. The autograder follows Gradescope's "Autograder Specifications".
"""

from __future__ import annotations

import base64
import hashlib
import io
import re
import shutil
import tomllib
import zipfile
from collections.abc import Iterator
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, distribution, requires
from pathlib import Path

from consensus_lab import __version__
from consensus_lab.grading.lessons import PACKAGE, Lesson, is_secret, lessons
from consensus_lab.scenarios.user_files import BadInput, read_text

WHEEL = f"consensus_lab-{__version__}-py3-none-any.whl"  # pip reads the name, so it cannot be chosen
EXTRA = re.compile(r";.*\bextra\b")
REQUIRED = re.compile(r"^Requires-Dist: (?!.*;.*\bextra\b).*\n", re.MULTILINE)
OLDEST_PYTHON = 11  # of Python 3


def _template(name: str) -> str:
    return Path(__file__).with_name("templates").joinpath(name).read_text("utf-8")


def gradescope_zip(lesson: Lesson, hidden: Path | None = None) -> bytes:
    """An autograder to upload to Gradescope. `hidden`: more tests, which count, too."""
    whole = io.BytesIO()
    with zipfile.ZipFile(whole, "w", zipfile.ZIP_DEFLATED) as kit:
        _add(kit, "setup.sh", _template("setup.sh"), executable=True)
        _add(kit, "run_autograder", _template("run_autograder.sh").replace("@LESSON@", lesson.name), executable=True)
        _add(kit, "requirements.txt", "\n".join(requirements()) + "\n")
        if hidden is not None:
            _add(kit, "hidden_tests.py", read_text(hidden, errors="replace"))
        for name, path in (*package_files(), *lesson_files(lesson)):
            kit.write(path, name)
    return whole.getvalue()


def wheel(*own: Lesson) -> bytes:
    """This package as a wheel that pip can install, with these lessons of the teacher's own, and without solutions."""
    about = f"consensus_lab-{__version__}.dist-info"
    installed = distribution("consensus-lab")
    kind = "Wheel-Version: 1.0\nGenerator: consensus-lab\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
    course = {lesson.name: lesson for lesson in (*lessons(), *own)}
    places = [*package_files(), *(place for lesson in course.values() for place in lesson_files(lesson))]
    files = [(name, path.read_bytes()) for name, path in places]
    first, _, rest = REQUIRED.sub("", installed.read_text("METADATA") or "").partition("Requires-Dist: ")
    pinned = "".join(f"Requires-Dist: {line}\n" for line in requirements())
    files.append((f"{about}/METADATA", f"{first}{pinned}Requires-Dist: {rest}".encode()))
    files.append((f"{about}/entry_points.txt", (installed.read_text("entry_points.txt") or "").encode()))
    files.append((f"{about}/WHEEL", kind.encode()))
    record = "".join(f"{name},sha256={_digest(data)},{len(data)}\n" for name, data in files)
    files.append((f"{about}/RECORD", f"{record}{about}/RECORD,,\n".encode()))
    whole = io.BytesIO()
    with zipfile.ZipFile(whole, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files:
            _add(archive, name, data)
    return whole.getvalue()


def _digest(data: bytes) -> str:
    """As the format of wheels asks: without the padding."""
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()


def _add(kit: zipfile.ZipFile, name: str, text: str | bytes, *, executable: bool = False) -> None:
    entry = zipfile.ZipInfo(name, (2024, 1, 1, 0, 0, 0))
    entry.external_attr = (0o755 if executable else 0o644) << 16
    entry.compress_type = zipfile.ZIP_DEFLATED
    kit.writestr(entry, text)


def requirements() -> Iterator[str]:
    """The dependencies of this package, without its extras, in the versions that are installed here.

    So a kit grades all term as it did when the teacher tried it. It may run on an older Python than the teacher's, and
    falls back on the declared range there if the installed version does not support that Python.
    """
    for line in _declared():
        name = re.split(r"[^\w.-]", line)[0]
        try:
            installed = distribution(name)
        except PackageNotFoundError:
            yield line
            continue
        needed = re.search(r">=\s*3\.(\d+)", str(installed.metadata.get_all("Requires-Python")))
        if needed and int(needed[1]) > OLDEST_PYTHON:
            yield f'{name}=={installed.version}; python_version >= "3.{needed[1]}"'
            yield f'{line}; python_version < "3.{needed[1]}"'
        else:
            yield f"{name}=={installed.version}"


def _declared() -> list[str]:
    """In a checkout they come from pyproject.toml: a kit has its code of today, but pip's record may be old."""
    with suppress(OSError, ValueError, KeyError):
        project = tomllib.loads((PACKAGE.parent / "pyproject.toml").read_text("utf-8"))["project"]
        if project["name"] == "consensus-lab":
            return list(project["dependencies"])
    return [line for line in requires("consensus-lab") or () if not EXTRA.search(line)]


def package_files() -> Iterator[tuple[str, Path]]:
    """The files of this package without its lessons, and where each goes in the kit."""
    for path in sorted(PACKAGE.rglob("*")):
        place = path.relative_to(PACKAGE)
        if path.is_file() and not {"__pycache__", "_lessons", "_site"} & set(place.parts):
            yield f"consensus_lab/{place.as_posix()}", path


def lesson_files(lesson: Lesson) -> Iterator[tuple[str, Path]]:
    """The files of a lesson, without its solutions, and where each goes in the kit."""
    for path in sorted(lesson.folder.iterdir()):
        if path.is_file() and not is_secret(path.name):
            yield f"consensus_lab/_lessons/{lesson.name}/{path.name}", path


def github_repository(lesson: Lesson, folder: Path, package: str | None = None) -> None:
    """Write a starter repository for an assignment. `package` is what pip is to install; by default the repository
    contains this package. Raises BadInput.
    """
    if folder.exists() and any(folder.iterdir()):
        raise BadInput(f"{folder} is not empty; choose a new folder")
    workflow = folder / ".github" / "workflows" / "classroom.yml"
    workflow.parent.mkdir(parents=True)
    if package is None:
        package = f".github/{WHEEL}"
        (folder / package).write_bytes(wheel(lesson))
    workflow.write_text(_template("workflow.yml").replace("@PACKAGE@", package), encoding="utf-8")
    (folder / ".gitignore").write_text(".consensus-lab/\n__pycache__/\n", encoding="utf-8")
    for name in lesson.files:
        shutil.copyfile(lesson.folder / name, folder / name)
