"""Reads the two archives of each earlier release: its stories, and its simulator.

An archive is either whole, or names an earlier release as its base and holds only what has changed since then. The
repository and the wheel have the changes. The site serves each release's stories whole, and all simulators together.
`story_archives.py` and `simulator_archives.py` in `tests/released/` write the archives from git history.
"""

import gzip
import json
from pathlib import Path
from typing import Any

PACKAGE = Path(__file__).parents[1]
ARCHIVES = PACKAGE / "old_versions" / "stories"
_SITE = PACKAGE / "_site" if (PACKAGE / "_site").is_dir() else PACKAGE.parent / "site"
SIMULATORS = _SITE / "simulators"
"""The simulators are among the site's sources, which the wheel includes and a student's kit does not."""
BORROWED = "borrowed.json"
"""The file in a simulator's archive that lists what it takes from other archives."""


# -- stories -----------------------------------------------------------------------------------------------------------


def archive_file(release: str) -> Path:
    """Where the stories of a release belong. A browser has the file only after the page has fetched it."""
    return ARCHIVES / f"{release}.json.gz"


def stories_in(release: str) -> dict[str, Any]:
    """Return all that is archived about a release's stories. `scenarios.releases.Archive` describes the keys."""
    content: dict[str, Any] = json.loads(gzip.decompress(archive_file(release).read_bytes()))
    if "base" in content:
        return with_changes(stories_in(content["base"]), content["changes"])
    return content


def with_changes(base: dict[str, Any], changes: list[Any]) -> dict[str, Any]:
    """Build a dictionary from an earlier one. `changes` has an item for each entry of the result, in order."""
    base_entries = list(base.items())
    result = {}
    for change in changes:
        if isinstance(change, int):  # the position of an entry that has not changed
            key, value = base_entries[change]
        elif isinstance(change, dict):  # an inner dictionary of which a part has changed
            key = change["in"]
            value = with_changes(base[key], change["changes"])
        else:
            key, value = change
        result[key] = value
    return result


def packed_stories(content: dict[str, Any]) -> bytes:
    """Return the bytes of an archive of stories."""
    text = json.dumps(content, ensure_ascii=False, separators=(",", ":"))
    return gzip.compress(text.encode(), compresslevel=6, mtime=0)


# -- simulators --------------------------------------------------------------------------------------------------------


def simulator_file(release: str) -> Path:
    """Where the simulator of a release belongs. A browser has the file only after the page has fetched it."""
    return SIMULATORS / f"{release}.tar.xz"


def simulator_in(release: str, *, with_older_stories: bool = True) -> dict[str, bytes]:
    """Return all files of a release's simulator, by their paths."""
    import tarfile  # here, because most pages never need it

    files = {}
    with tarfile.open(simulator_file(release), "r:xz") as archive:
        for member in archive:
            if content := archive.extractfile(member):
                files[member.name] = content.read()
    if BORROWED in files:
        borrowed = json.loads(files.pop(BORROWED))
        # The archives of older stories are slow to pack, and no simulator borrows them from its base.
        base_files = simulator_in(borrowed["base"], with_older_stories=False)
        for path, path_in_base in borrowed["files"].items():
            files[path] = base_files[path_in_base]
        if with_older_stories:
            for path, older_release in borrowed["stories"].items():
                files[path] = packed_stories(stories_in(older_release))
    return files
