"""Kits for teachers: an autograder for Gradescope, and a starter repository whose GitHub workflow grades each push.

Both kits contain this package, so the network is needed only for the dependencies. Neither contains a solution, and nor
does the wheel that a teacher can give to students. The autograder follows Gradescope's "Autograder Specifications".
"""

import base64
import hashlib
import io
import re
import shlex
import zipfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from importlib.metadata import distribution
from pathlib import Path
from typing import NamedTuple

from packaging.version import Version

from consensus_lab import __version__
from consensus_lab.grading.authoring.package_files import drafts, package_files, path_files
from consensus_lab.grading.authoring.pinning import is_optional, requirements
from consensus_lab.grading.authoring.readiness import files_with, require_ready
from consensus_lab.grading.lesson_files import HIDDEN_FILES
from consensus_lab.grading.lessons import PACKAGE, Lesson, lessons
from consensus_lab.grading.originals import original_file
from consensus_lab.installation import HANDOUT_VERSION
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import read_text

WHEEL_DESCRIPTION = "Wheel-Version: 1.0\nGenerator: consensus-lab\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
REQUIRES = "Requires-Dist: "
"""How each line of a wheel's METADATA begins that names a dependency."""
LONGEST_LABEL = 30
EXECUTABLES = ("setup.sh", "run_autograder")


# -- the kits ----------------------------------------------------------------------------------------------------------


def gradescope_zip(lesson: Lesson, hidden: Path | None = None) -> bytes:
    """Build an autograder to upload to Gradescope. `hidden` is a file of further tests, which also count."""
    return _autograder([lesson], [lesson.name], hidden)


def gradescope_zip_for_units(its_lessons: Sequence[Lesson], options: Sequence[str]) -> bytes:
    """The same for an assignment, which these `options` name."""
    return _autograder(its_lessons, options, hidden=None)


def _autograder(its_lessons: Sequence[Lesson], arguments: Sequence[str], hidden: Path | None) -> bytes:
    require_ready(its_lessons, hidden)
    texts = {
        "setup.sh": _template("setup.sh"),
        "run_autograder": _template("run_autograder.sh").replace("@ASSIGNED@", shlex.join(arguments)),
        "requirements.txt": "\n".join(requirements()) + "\n",
    }
    if hidden is not None:
        texts["hidden_tests.py"] = read_text(hidden, errors="replace")
    files = {name: text.encode() for name, text in texts.items()}
    files.update(_package_with(its_lessons, hidden))
    return _zipped(files)


def github_repository(lesson: Lesson, folder: Path, package: str | None = None) -> None:
    """Write a starter repository for an assignment into an empty folder. Raises BadInput.

    `package` is what the workflow asks pip to install. By default, the repository gets a wheel of this package.
    """
    _write_new_folder(folder, _repository({lesson: ""}, folder, package, graded=["exercise.py"]))


def github_repository_for_units(
    its_lessons: Sequence[Lesson], options: Sequence[str], readme: str, folder: Path, package: str | None = None
) -> None:
    """The same for an assignment, which these `options` name. Each lesson gets a folder of its own."""
    places = {lesson: f"{lesson.name}/" for lesson in its_lessons}
    files = _repository(places, folder, package, graded=[".", *options])
    _write_new_folder(folder, files | {"README.md": readme.encode()})


def _repository(
    places: Mapping[Lesson, str], folder: Path, package: str | None, graded: Sequence[str]
) -> dict[str, bytes]:
    """Return the files of a starter repository. `places` has the beginning of the paths of each lesson's files."""
    if folder.exists() and any(folder.iterdir()):
        raise BadInput(f"{folder} is not empty; choose a new folder")
    files = {".gitignore": b".consensus-lab/\n__pycache__/\n"}
    if package is None:
        built = wheel(*places, label=folder.resolve().name)
        package = f".github/{built.file_name}"
        files[package] = built.content
    else:
        require_ready(places)
    workflow = _template("workflow.yml").replace("@GRADED@", shlex.join(graded)).replace("@PACKAGE@", package)
    files[".github/workflows/classroom.yml"] = workflow.encode()
    for lesson, place in places.items():
        files |= {place + name: lesson.shipped_bytes(name) for name in lesson.files}
    return files


def _write_new_folder(folder: Path, files: Mapping[str, bytes]) -> None:
    """Write all of these files into an empty folder, or else none, so that half a kit is never taken for a whole."""
    created: list[Path] = []
    try:
        for name, content in files.items():
            file = folder / name
            for parent in reversed(file.parents):
                if not parent.exists():
                    created.append(parent)
                    parent.mkdir()
            created.append(file)
            file.write_bytes(content)
    except BaseException:
        for path in reversed(created):
            with suppress(OSError):
                if path.is_dir():
                    path.rmdir()
                else:
                    path.unlink()
        raise


def _template(name: str) -> str:
    return (Path(__file__).parent / "templates" / name).read_text("utf-8")


# -- the wheel ---------------------------------------------------------------------------------------------------------


class Wheel(NamedTuple):
    version: str
    content: bytes

    @property
    def file_name(self) -> str:
        """pip reads the name, so it cannot be chosen."""
        return f"consensus_lab-{self.version}-py3-none-any.whl"


def lessons_in_wheel(*named: Lesson) -> list[Lesson]:
    """The course, and the `named` lessons. One of those replaces a lesson of the course that has the same name."""
    unfinished = drafts()
    course = [lesson for lesson in lessons() if lesson not in unfinished]
    return list({lesson.name: lesson for lesson in (*course, *named)}.values())


def wheel(*own: Lesson, label: str = "") -> Wheel:
    """Build a wheel of this package for pip, with the teacher's `own` lessons added, and without any solutions.

    The `label` goes into its version. Raises BadInput if a lesson cannot be handed out.
    """
    installed = distribution("consensus-lab")
    course = lessons_in_wheel(*own)
    require_ready(course)
    files = _package_with(course)
    metadata = _with_pinned_dependencies(installed.read_text("METADATA") or "")
    version = _version_of(files, metadata, label)
    files[f"consensus_lab/{HANDOUT_VERSION.name}"] = version.encode()

    info_folder = f"consensus_lab-{version}.dist-info"
    metadata = re.sub(r"^Version: .*", f"Version: {version}", metadata, count=1, flags=re.MULTILINE)
    entry_points = installed.read_text("entry_points.txt") or ""
    files[f"{info_folder}/METADATA"] = metadata.encode()
    files[f"{info_folder}/entry_points.txt"] = entry_points.encode()
    files[f"{info_folder}/WHEEL"] = WHEEL_DESCRIPTION.encode()

    # RECORD lists every file with its hash and size, and finally itself with neither.
    record_file = f"{info_folder}/RECORD"
    record_lines = [f"{name},sha256={_digest(data)},{len(data)}\n" for name, data in files.items()]
    record_lines.append(f"{record_file},,\n")
    files[record_file] = "".join(record_lines).encode()
    return Wheel(version, _zipped(files))


def _version_of(files: Mapping[str, bytes], metadata: str, label: str) -> str:
    """Return a version such as 0.13.0+week1.3fa9c2d1, which ends in a checksum of the contents.

    pip skips a wheel whose version is already installed, and otherwise replaces what is there. The code's own
    `__version__` stays that of the release, because stories, traces and links record it.
    """
    checksum = hashlib.sha256(metadata.encode())
    for name, data in files.items():
        checksum.update(f"{name} {_digest(data)}\n".encode())
    words = re.findall(r"[a-z0-9]+", label.lower()[:LONGEST_LABEL]) or ["handout"]
    return str(Version(f"{__version__}+{'.'.join(words)}.{checksum.hexdigest()[:8]}"))


def _with_pinned_dependencies(metadata: str) -> str:
    """Replace the required dependencies in a wheel's METADATA with exact versions. The optional ones stay."""
    lines = metadata.splitlines(keepends=True)
    kept = [line for line in lines if not line.startswith(REQUIRES) or is_optional(line[len(REQUIRES) :].strip())]
    # The new lines go above the first optional dependency.
    pinned = "".join(f"{REQUIRES}{requirement}\n" for requirement in requirements())
    return "".join(kept).replace(REQUIRES, pinned + REQUIRES, 1)


def _digest(data: bytes) -> str:
    """Hash a file as the wheel format requires: SHA-256 in URL-safe base64, without the padding."""
    digest = hashlib.sha256(data).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


# -- the contents of a kit ---------------------------------------------------------------------------------------------


def _package_with(course: Sequence[Lesson], hidden_tests: Path | None = None) -> dict[str, bytes]:
    """Return the files of this package by their paths in a kit, with only these lessons and without solutions."""
    files = {f"consensus_lab/{name}": (PACKAGE / name).read_bytes() for name in package_files(course).copied}
    home = Path("consensus_lab", "_lessons")
    for name, file in path_files().items():
        files[(home / name).as_posix()] = file.read_bytes()
    for lesson in course:
        names = files_with(lesson, hidden_tests)
        for name in names:
            files[(home / lesson.name / name).as_posix()] = lesson.shipped_bytes(name)
        if kept_back := sorted(set(names).difference(lesson.files)):
            files[(home / lesson.name / HIDDEN_FILES).as_posix()] = "\n".join(kept_back).encode()
        files[original_file(home / lesson.name).as_posix()] = lesson.shipped_bytes("exercise.py")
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
