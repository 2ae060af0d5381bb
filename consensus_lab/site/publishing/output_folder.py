"""Puts a finished build into the teacher's folder, and removes the earlier build but nothing else.

The file MARK in that folder lists what builds have written, with checksums. No path is ever taken from that list: we
walk through the folder, without following links, and look each file up.
"""

import json
import os
import re
import shutil
from collections.abc import Collection, Iterable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path, PurePosixPath

from consensus_lab.site.fetching.archives import checksum
from consensus_lab.site.sources import BuildFailed
from consensus_lab.whole_files import write_whole

MARK = ".consensus-lab-site"
FORMAT = 1
WORKSPACE = ".consensus-lab-site-unfinished"
"""The subfolder that holds the new and the old files while they change places."""

Checksums = dict[str, list[str]]
"""The checksums that a build's file may have, by its path. There are two while one build is replacing another."""


def refuse_unfit(target: Path, inputs: Iterable[Path]) -> None:
    """Raise BuildFailed unless it is safe to build into `target`, which must be a resolved path."""
    if target.is_file():
        raise BuildFailed(f"{target} is a file; name a folder")
    if not target.exists():
        return
    for source in inputs:
        resolved = source.resolve()
        if any(place.exists() and place.samefile(target) for place in (resolved, *resolved.parents)):
            raise BuildFailed(f"the site is made from {source}, so it cannot go into {target}; name another folder")
    # Without this rule, a slip could scatter the site over a teacher's home folder.
    if not os.path.lexists(target / MARK) and any(target.glob("[!.]*")):
        raise BuildFailed(f"{target} contains files that are not from a build; name a new or an empty folder")
    _files_of_builds(target)


def refuse_to_empty(target: Path) -> None:
    """Raise BuildFailed unless builds have written all files in `target`. `mkdocs build` begins by deleting them."""
    if not target.is_dir():
        return
    ours = _files_of_builds(target)
    others = [name for name in _files_in(target) if name not in ours]
    if others:
        raise BuildFailed(
            f"mkdocs would delete files in {target} that are not known to be from a build: {_listing(others)}. "
            "Move or delete them, or build with 'python -m consensus_lab.site FOLDER', which keeps your files"
        )


def mark_as_built(target: Path) -> None:
    """Record that a build has written all files in `target`, so that the next one may replace them."""
    if target.is_dir():
        _write_mark(target, {name: [_checksum_of(target / name)] for name in _files_in(target)})


def replace_build(target: Path, built: Path) -> list[str]:
    """Put the files of `built` in the place of the earlier build. Return sentences on what else was in `target`.

    If this fails or is interrupted, the earlier build is put back. Raises BuildFailed or OSError.
    """
    target.mkdir(parents=True, exist_ok=True)
    new = {name: [_checksum_of(built / name)] for name in _files_in(built)}
    old = _files_of_builds(target)
    for name in _files_in(target):
        if name in new and name not in old and [_checksum_of(target / name)] == new[name]:
            old[name] = new[name]  # Nothing is lost if a file is replaced by its copy.
    others = [name for name in _files_in(target) if name not in old]
    _refuse_collisions(target, others, new)

    notes = []
    replaced_folders = sorted(UNLISTED_FOLDERS & {name.partition("/")[0] for name in old})
    if replaced_folders and _is_unlisted_build(target):
        notes.append(f"An earlier release built {target}, so its folders {_listing(replaced_folders)} were replaced.")
    if others:
        notes.append(f"These files in {target} are not from a build, and were kept: {_listing(others)}")

    workspace = target / WORKSPACE
    shutil.rmtree(workspace, ignore_errors=True)  # A build that was killed has left it behind.
    workspace.mkdir()
    try:
        shutil.move(built, workspace / "new")  # If the disk is full, we find out before anything is replaced.
        _exchange(target, old, new)
    finally:
        shutil.rmtree(workspace, ignore_errors=True)
    return notes


def _exchange(target: Path, old: Checksums, new: Checksums) -> None:
    """Move the old files into the workspace, and the new ones out of it. Undo all of that after an error."""
    workspace = target / WORKSPACE
    with ExitStack() as undo:
        if (target / MARK).exists():
            undo.callback(write_whole, target / MARK, (target / MARK).read_bytes())
        else:
            undo.callback((target / MARK).unlink, missing_ok=True)
        # If the process is killed from here on, the next build recognizes the files of both builds.
        _write_mark(target, {name: [*old.get(name, []), *new.get(name, [])] for name in old | new})
        for name in old:
            undo.callback(_move, name, workspace / "old", target)
            _move(name, target, workspace / "old")
        for name in new:
            undo.callback(_take_back, name, workspace / "new", target)
            _move(name, workspace / "new", target)
        _write_mark(target, new)
        undo.pop_all()


def _move(name: str, source: Path, destination: Path) -> None:
    """Move a file, if it exists, to the same path in another folder. Remove the subfolders that this leaves empty."""
    if not os.path.lexists(source / name):
        return
    (destination / name).parent.mkdir(parents=True, exist_ok=True)
    with suppress(OSError):
        (destination / name).rmdir()  # An empty folder may be in the file's place.
    (source / name).replace(destination / name)
    _remove_empty_parents(name, source)


def _take_back(name: str, origin: Path, target: Path) -> None:
    has_left_origin = not os.path.lexists(origin / name)
    if has_left_origin:
        _move(name, target, origin)
    else:
        _remove_empty_parents(name, target)


def _remove_empty_parents(name: str, site: Path) -> None:
    with suppress(OSError):  # The folder is not empty.
        for folder in PurePosixPath(name).parents[:-1]:
            (site / folder).rmdir()


def _refuse_collisions(target: Path, others: Iterable[str], new: Collection[str]) -> None:
    """Raise BuildFailed if the new build needs the place of another file. macOS and Windows ignore case in names."""
    files = {PurePosixPath(name.casefold()) for name in new}
    needed = files | {folder for file in files for folder in file.parents}
    in_the_way = []
    for name in others:
        path = PurePosixPath(name.casefold())
        if path in needed or not files.isdisjoint(path.parents):
            in_the_way.append(name)
    if in_the_way:
        raise BuildFailed(
            f"it would replace files in {target} that no build has written: {_listing(in_the_way)}. "
            "Move or delete them, and build again"
        )


def _listing(names: list[str]) -> str:
    most = 20
    rest = f" and {len(names) - most} more" if len(names) > most else ""
    return ", ".join(names[:most]) + rest


# -- what is in the folder ---------------------------------------------------------------------------------------------


def _files_in(site: Path, subfolder: str = "") -> Iterator[str]:
    """Yield the paths of all files and links, except for hidden ones at the top, such as .git and MARK."""
    for path in sorted((site / subfolder).iterdir()):
        name = subfolder + path.name
        if name.startswith("."):
            continue
        if path.is_dir() and not _is_link(path):
            yield from _files_in(site, f"{name}/")
        else:
            yield name


def _is_link(path: Path) -> bool:
    """Return whether this is a symbolic link, or a junction on Windows."""
    return path.is_symlink() or (path.is_dir() and path.resolve() != path.parent.resolve() / path.name)


def _checksum_of(path: Path) -> str:
    """Return a checksum that ignores the kind of line ends, which Git changes when it checks a site out on Windows."""
    if _is_link(path) or not path.is_file():
        return "no plain file"
    return checksum([path.read_bytes().replace(b"\r\n", b"\n")])


def _files_of_builds(target: Path) -> Checksums:
    """Return the files in `target` that a build has written. Raises BuildFailed if one has been edited since."""
    if not os.path.lexists(target / MARK):
        return {}
    if _is_unlisted_build(target):
        return {name: [_checksum_of(target / name)] for name in _files_of_unlisted_build(target)}
    listed = _read_mark(target)
    present = {name: _checksum_of(target / name) for name in _files_in(target) if name in listed}
    edited = [name for name in present if present[name] not in listed[name]]
    if edited:
        raise BuildFailed(
            f"it would replace files in {target} that have been changed since the last build: {_listing(edited)}. "
            "Move or delete them, and build again"
        )
    return {name: [present[name]] for name in present}


def _read_mark(target: Path) -> Checksums:
    mark = target / MARK
    with suppress(OSError, ValueError, KeyError, TypeError, AttributeError):
        stored = json.loads(mark.read_bytes())
        if stored["format"] == FORMAT and not mark.is_symlink():
            return {name: list(checksums) for name, checksums in stored["files"].items()}
    raise BuildFailed(
        f"{mark} is damaged, or from a newer release, so the build cannot tell its own files from yours; "
        "name a new or an empty folder"
    )


def _write_mark(target: Path, files: Checksums) -> None:
    write_whole(target / MARK, json.dumps({"format": FORMAT, "files": files}, separators=(",", ":")))


# -- builds of release 0.12.0 and earlier ------------------------------------------------------------------------------
# Their mark is empty. They have published a teacher's solutions and hidden tests, so their subfolders must go whole.

UNLISTED_FOLDERS = {"assets", "figures", "fonts", "histories", "laboratory", "player", "search", "work", "zh"}
UNLISTED_FILES = {"glossary.txt", "offline.json", "service-worker.js", "sitemap.xml", "sitemap.xml.gz"}
MADE_BY_MKDOCS = re.compile(rb'<meta name="generator" content="mkdocs')


def _is_unlisted_build(target: Path) -> bool:
    mark = target / MARK
    return mark.is_file() and not mark.is_symlink() and mark.stat().st_size == 0


def _files_of_unlisted_build(target: Path) -> Iterator[str]:
    home_page = target / "index.html"
    has_book = home_page.is_file() and b'href="book.pdf"' in home_page.read_bytes()
    for name in _files_in(target):
        folder, slash, _ = name.partition("/")
        path = target / name
        if slash:
            is_from_build = folder in UNLISTED_FOLDERS
        elif path.is_symlink() or not path.is_file():
            is_from_build = False
        elif path.suffix == ".html":
            is_from_build = MADE_BY_MKDOCS.search(path.read_bytes()) is not None
        else:
            is_from_build = name in UNLISTED_FILES or (name == "book.pdf" and has_book)
        if is_from_build:
            yield name
