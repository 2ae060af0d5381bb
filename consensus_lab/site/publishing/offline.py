"""The list of a build's files, from which `player/offline.js` makes the reader's offline copy."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

from consensus_lab.site.laboratory import checksum

LIST = "offline.json"
FORMAT = 1
"""The script of an older build reads this list when it updates itself, so a later format needs a file of its own."""
NOT_FOR_READERS = (".*", "*.map", "*.md", "sitemap.xml*", "404.html", "book.pdf", LIST)
"""No page asks for these, and hosts treat them in their own ways: they hide them, convert them, or answer with 404."""


def list_files(site: Path) -> None:
    """Write the checksum and the size of each file. The checksum of the whole list names the build."""
    files = {
        path.relative_to(site).as_posix(): _entry(path)
        for path in sorted(site.rglob("*"))
        if path.is_file() and not any(map(path.match, NOT_FOR_READERS))
    }
    listed = {"format": FORMAT, "build": checksum([json.dumps(files).encode()]), "files": files}
    (site / LIST).write_text(json.dumps(listed, separators=(",", ":")), encoding="utf-8")


def _entry(path: Path) -> list[str | int]:
    """An archive has a second checksum, of its unpacked form: that is what a browser gets from some hosts."""
    data = path.read_bytes()
    return [checksum([data]), len(data), *([checksum([gzip.decompress(data)])] if path.suffix == ".tgz" else [])]
