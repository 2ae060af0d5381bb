"""The list of a build's files, from which `player/offline.js` makes the reader's offline copy."""

import gzip
import json
from collections.abc import Collection
from pathlib import Path

from consensus_lab.language.catalogue import ENGLISH
from consensus_lab.site.edition import CHINESE
from consensus_lab.site.fetching.archives import checksum

LIST = "offline.json"
FORMAT = 1
"""An older build's script reads this list when it updates itself, so a new format would need a file of its own."""
NOT_FOR_READERS = (".*", "*.map", "*.md", "sitemap.xml*", "404.html", "book.pdf", "search_index.js", LIST)
"""The files that the offline copy leaves out. No page from a host loads them, and hosts may hide or convert some."""
ICON = "assets/favicon.svg"
"""A translation has its own copy of this file, but its pages use the English one."""
WORTH_PACKING = 0.9
"""The copy keeps a file packed if that leaves less than this share of its size. Archives and fonts stay as they are."""


def list_files(site: Path) -> None:
    """Write the list with the checksum and the size of each file. The checksum of the whole list names the build."""
    files = {}
    for path in sorted(site.rglob("*")):
        is_left_out = any(path.match(pattern) for pattern in NOT_FOR_READERS)
        if path.is_file() and not is_left_out:
            files[path.relative_to(site).as_posix()] = _entry(path)
    build = checksum([json.dumps(files).encode()])
    listing = {"format": FORMAT, "build": build, "files": files, "languages": _files_by_language(files)}
    (site / LIST).write_text(json.dumps(listing, separators=(",", ":")), encoding="utf-8")


def _files_by_language(files: Collection[str]) -> dict[str, list[str]]:
    """Return the files that only the readers of one language need. All others are shared."""
    sentences_for_python = (f"laboratory/simulator-{CHINESE}.tgz", f"laboratory/grader-{CHINESE}.tgz")
    chinese = [name for name in files if name.startswith(f"{CHINESE}/") or name in sentences_for_python]
    english = [name for name in files if f"{CHINESE}/{name}" in files and name != ICON]
    return {ENGLISH: english, CHINESE: chinese}


def _entry(path: Path) -> list[str | int | None]:
    """Return a file's checksum and size. An archive has a second checksum, and a file to be packed a second size."""
    data = path.read_bytes()
    entry: list[str | int | None] = [checksum([data]), len(data)]
    if path.suffix == ".tgz":
        # From some hosts a browser gets an archive already decompressed, so add the checksum of that form.
        return [*entry, checksum([gzip.decompress(data)])]
    packed_size = len(gzip.compress(data, compresslevel=6))  # Browsers pack at this level.
    if packed_size < WORTH_PACKING * len(data):
        return [*entry, None, packed_size]
    return entry
