"""A complete build in the user's cache. The local server needs it only when a reader keeps the course offline."""

import json
import shutil
from contextlib import suppress
from pathlib import Path

from consensus_lab.site.build import build
from consensus_lab.site.cache.store import folder_in_cache
from consensus_lab.site.handouts import own_lessons
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.offline import LIST

FINGERPRINT = ".sources"
"""The file that says from which sources, and with which options, the folder was built."""


def complete_site(contents: Contents, version: str) -> Path:
    """Return the folder with a build of this version of the sources, and build it first if necessary.

    Each choice of a teacher's lessons has its own folder, so two servers never replace each other's build.
    """
    folder = folder_in_cache("site", *(lesson.resolve() for lesson in contents.lessons))
    fingerprint = " ".join([version, contents.addresses.repository, *contents.published])
    if not _is_up_to_date(folder, fingerprint):
        # All files here are ours, but a build could not tell that after a cache cleaner has deleted some of them.
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True, exist_ok=True)
        own = own_lessons(contents.lessons)
        build(folder, contents.sources, contents.addresses, contents.only, own, published=contents.published)
        (folder / FINGERPRINT).write_text(fingerprint, encoding="utf-8")
    return folder


def _is_up_to_date(folder: Path, fingerprint: str) -> bool:
    # These errors mean that there is no build yet, or that a program that cleans caches has damaged it.
    with suppress(OSError, ValueError, KeyError, TypeError):
        last_fingerprint = (folder / FINGERPRINT).read_text(encoding="utf-8")
        listed_files = json.loads((folder / LIST).read_bytes())["files"]
        # Each file's entry begins with its checksum and its size.
        sizes = {name: size for name, (_, size, *_) in listed_files.items()}
        is_whole = all((folder / name).stat().st_size == size for name, size in sizes.items())
        # Python may be available now if its download has failed. So is the full editor, if Node.js has come since.
        lacks_python = json.loads((folder / "laboratory" / "manifest.json").read_bytes())["missing"]
        can_have_editor = "laboratory/editor.js" not in listed_files and shutil.which("npm")
        return bool(last_fingerprint == fingerprint and is_whole and not lacks_python and not can_have_editor)
    return False
