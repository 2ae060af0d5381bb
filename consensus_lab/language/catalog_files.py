"""Reads one .po file. Parsing ours takes about as long as the rest of a start, so the result is kept on disk.

The copies are in the user's cache folder, because an installation may be read-only. They can be deleted at any time.
"""

import json
import sys
import zlib
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple


class Entries(NamedTuple):
    """The entries of a file as three columns, which load faster than a record for each entry."""

    english: list[str]
    translations: list[str]
    flags: list[str]  # those of one entry are separated by blanks

    def as_catalog(self, without: str = "") -> dict[str, str]:
        """The translations by their English sentence. Entries with the flag `without` are left out."""
        if not without:
            return dict(zip(self.english, self.translations, strict=True))
        rows = zip(self.english, self.translations, self.flags, strict=True)
        return {english: translation for english, translation, flags in rows if without not in flags.split()}


def entries_of(file: Path) -> Entries:
    """The entries whose translation is up to date. A file that cannot be read is reported, and has none."""
    try:
        content = file.read_bytes()
        # A copy begins with a line that identifies the content from which it was made.
        heading = f"entries 1 {len(content)} {zlib.crc32(content)}\n".encode()
        entries = _read_copy(file, heading)
        if entries is None:
            entries = _parse(file)
            _write_copy(file, heading, entries)
    except (OSError, ValueError) as error:  # a teacher's file; its sentences stay in English
        print(f"{file} cannot be read: {error}", file=sys.stderr)
        return Entries([], [], [])
    return entries


def folder_of_copies() -> Path:
    """Raises RuntimeError if the user has no home folder."""
    from platformdirs import user_cache_path  # The browser imports this module, but lacks that package.

    return user_cache_path("consensus-lab", appauthor=False) / "catalogs"


def _parse(file: Path) -> Entries:
    import polib  # imported here: nobody who reads English needs it

    entries = polib.pofile(str(file), encoding="utf-8").translated_entries()
    return Entries(
        english=[entry.msgid for entry in entries],
        translations=[entry.msgstr for entry in entries],
        flags=[" ".join(entry.flags) for entry in entries],
    )


def _copy_of(file: Path) -> Path:
    """The end of the path names the copy. Installations share it, so the folder doesn't grow with each new one."""
    return folder_of_copies() / f"{file.parent.parent.name}.{file.parent.name}.{file.name}.json"


def _read_copy(file: Path, heading: bytes) -> Entries | None:
    """None if the copy is missing, outdated or damaged. One that another process is still writing is invalid JSON."""
    with suppress(OSError, RuntimeError, ValueError, TypeError):
        stored = _copy_of(file).read_bytes()
        if stored.startswith(heading):
            return Entries(*json.loads(stored[len(heading) :]))
    return None


def _write_copy(file: Path, heading: bytes, entries: Entries) -> None:
    with suppress(OSError, RuntimeError):
        copy = _copy_of(file)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(heading + json.dumps(entries, ensure_ascii=False).encode())
