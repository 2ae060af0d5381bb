"""Reads the archive of an earlier release's stories. It is whole, or holds what has changed since its base."""

import gzip
import json
from pathlib import Path
from typing import Any

PACKAGE = Path(__file__).parents[1]
ARCHIVES = PACKAGE / "migrations" / "stories"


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
