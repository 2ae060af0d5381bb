"""Finds every file from which the site is made, sorts the files into groups, and takes a checksum of each group."""

import hashlib
import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from enum import IntEnum, auto
from functools import lru_cache
from importlib.util import find_spec
from pathlib import Path
from typing import NamedTuple

from consensus_lab.grading.lessons import HOMES, Lesson
from consensus_lab.grading.originals import ORIGINALS
from consensus_lab.installation import LESSONS, PROTOCOLS, offered
from consensus_lab.language.catalogue import languages
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.sources import PACKAGE, SOURCES


class Group(IntEnum):
    """A kind of input. `parts.groups_of` says which groups a part depends on."""

    CODE = auto()  # this package and installed protocols, except for the next three groups
    TRANSLATIONS = auto()
    STORIES = auto()  # with their stills
    LECTURES = auto()
    MATERIAL = auto()  # the lessons' code, the menu, the histories, and the site's other data
    HANDOUTS = auto()  # the lessons' Markdown
    PAGES = auto()
    APPEARANCE = auto()  # the site's scripts, styles and templates
    TEACHERS = auto()  # a teacher's own lessons, lectures and copy of the site, on which no cached figure depends


class File(NamedTuple):
    """An input, with what the file system says about its last change."""

    path: str
    group: Group
    modified: int
    size: int


@dataclass(frozen=True)
class Inputs:
    """The state of all inputs at one moment."""

    checksums: Mapping[Group, str]
    story_checksums: Mapping[str, str]  # for each file of the group STORIES, by its path
    stamp: str
    """Changes whenever a file is saved that a running process may already have imported or read, even if the file gets
    its old contents back. That is any input but the text of a page."""

    def checksum_of_story(self, file: Path) -> str:
        """Return the checksum of a story or a still. If it was found under another name, that of them all has to do."""
        return self.story_checksums.get(os.path.realpath(file), self.checksums[Group.STORIES])

    @property
    def version(self) -> str:
        """A checksum of all inputs."""
        return _checksum(self.checksums.values())


def read_inputs(contents: Contents) -> Inputs:
    """Return the present state of the inputs. Only files that have changed since the last call are read again."""
    return _inputs_of(tuple(input_files(contents)), tuple(_environment()))


@lru_cache(maxsize=1)  # A server asks twice a second, and usually nothing has changed.
def _inputs_of(files: tuple[File, ...], environment: tuple[str, ...]) -> Inputs:
    lines: dict[Group, list[str]] = {group: [] for group in Group}
    lines[Group.CODE] += environment
    story_checksums = {}
    for file in files:
        checksum = _checksum_of(file)
        lines[file.group].append(f"{file.path} {checksum}")
        if file.group is Group.STORIES:
            story_checksums[file.path] = checksum
    checksums = {group: _checksum(lines[group]) for group in Group}
    return Inputs(checksums, story_checksums, _stamp_of(files))


def current_stamp(contents: Contents) -> str:
    """Return the present `Inputs.stamp`, without reading any file."""
    return _stamp_of(input_files(contents))


def _stamp_of(files: Iterable[File]) -> str:
    return _checksum(
        file.path if file.group is Group.PAGES else f"{file.path} {file.modified} {file.size}" for file in files
    )


def _checksum(lines: Iterable[str]) -> str:
    return hashlib.sha256(os.fsencode("\n".join(lines))).hexdigest()


@lru_cache(maxsize=10_000)
def _checksum_of(file: File) -> str:
    """Return the checksum of a file's contents. A saved file is another `File`, so the cache misses."""
    try:
        return hashlib.sha256(Path(file.path).read_bytes()).hexdigest()
    except OSError:
        return "unreadable"


def _environment() -> list[str]:
    """Return the versions of Python and of all installed libraries, and what those libraries add to the course."""
    libraries: set[str] = set()
    for folder in sys.path:
        if os.path.isdir(folder):
            libraries.update(name for name in os.listdir(folder) if name.endswith(".dist-info"))
    return [sys.version, *sorted(libraries), repr(offered(PROTOCOLS)), repr(offered(LESSONS))]


# -- finding the files -------------------------------------------------------------------------------------------------

SKIPPED = re.compile(r"[.#].*|.*~|__pycache__|_site|_lessons")
"""Matches hidden files, editors' backups, and the two folders inside an installed package that are listed apart."""
STORY = re.compile(r"[\\/]stories[\\/]\d[^\\/]*\.(txt|py)$|[\\/]stills[\\/][^\\/]*\.toml$")
SOURCE_FOLDERS = ("pages", "lessons", "theme", "editor", "preview")
"""The folders of `site/` that hold sources, besides the translations. Any other folder may be the output of mkdocs."""
LESSON_SUFFIXES = (".py", ".md", ".txt", ".toml", ".po")
APPEARANCE_SUFFIXES = (".js", ".css", ".html", ".svg")


def input_files(contents: Contents) -> Iterator[File]:
    """Yield every file that the site may depend on, always in the same order."""
    for place in (PACKAGE, *_installed_places()):
        for path, status in _files_in(place):
            if not path.endswith("README.md"):  # These are the guides for contributors.
                yield File(path, _group_in_package(path), status.st_mtime_ns, status.st_size)

    for home in (*HOMES, *(home / ORIGINALS for home in HOMES)):  # `_files_in` skips hidden folders.
        for path, status in _files_in(home):
            group = Group.HANDOUTS if path.endswith(".md") else Group.MATERIAL
            yield File(path, group, status.st_mtime_ns, status.st_size)

    yield from _files_in_sources(SOURCES)
    if contents.sources != SOURCES:  # Only the pages come from this folder. Markers read the installed sources.
        for file in _files_in_sources(contents.sources):
            yield file if file.group is Group.PAGES else file._replace(group=Group.TEACHERS)

    in_lessons = [file for folder in contents.lessons for file in _files_of_own_lesson(folder)]
    for place in (*in_lessons, *map(Path, contents.lectures)):
        for path, status in _files_in(place):
            yield File(path, Group.TEACHERS, status.st_mtime_ns, status.st_size)


def _files_of_own_lesson(folder: Path) -> list[Path]:
    """Return a lesson's code and texts, and its pictures and data as far as students get them."""
    files = {file for file in folder.glob("*.*") if file.suffix in LESSON_SUFFIXES}
    return sorted(files | {folder / name for name in Lesson(folder, own=True).files})


def _files_in_sources(sources: Path) -> Iterator[File]:
    folders = [sources / name for name in (*SOURCE_FOLDERS, *languages())]
    for place in (*sorted(sources.glob("*.yml")), *folders):
        for path, status in _files_in(place):
            yield File(path, _group_in_sources(path, place.name), status.st_mtime_ns, status.st_size)


def _group_in_package(path: str) -> Group:
    if path.endswith(".po"):
        return Group.TRANSLATIONS
    if path.endswith(".lecture"):
        return Group.LECTURES
    return Group.STORIES if STORY.search(path) else Group.CODE


def _group_in_sources(path: str, folder_name: str) -> Group:
    if path.endswith(".md"):
        return Group.HANDOUTS if folder_name == "lessons" else Group.PAGES
    return Group.APPEARANCE if path.endswith(APPEARANCE_SUFFIXES) else Group.MATERIAL


def _installed_places() -> Iterator[Path]:
    """Yield the folders of the other packages that offer protocols or lessons, without importing them."""
    modules = (*offered(PROTOCOLS).values(), *offered(LESSONS).values())
    for name in sorted({module.partition(".")[0] for module in modules} - {PACKAGE.name}):
        try:
            spec = find_spec(name)
        except ImportError, ValueError:
            continue  # A broken package adds nothing to the site.
        if spec and spec.submodule_search_locations:
            yield from (Path(folder).resolve() for folder in spec.submodule_search_locations)
        elif spec and spec.origin:
            # This protocol is a single module, which may use the files beside it.
            beside = sorted(Path(spec.origin).parent.glob("*"))
            yield from (file for file in beside if file.suffix in (".py", ".toml", ".po"))


def _files_in(place: Path | str) -> Iterator[tuple[str, os.stat_result]]:
    """Yield the files below a folder, or the file itself. A server does this twice a second, so it avoids `Path`."""
    try:
        if not os.path.isdir(place):
            yield os.fspath(place), os.stat(place)
            return
        entries = sorted(os.scandir(place), key=lambda entry: entry.name)
    except OSError:  # It does not exist, or an editor is just replacing it.
        return
    for entry in entries:
        if SKIPPED.fullmatch(entry.name):
            continue
        try:
            if entry.is_dir():
                yield from _files_in(entry.path)
            else:
                yield entry.path, entry.stat()
        except OSError:
            continue
