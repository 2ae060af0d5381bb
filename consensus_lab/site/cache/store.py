"""The parts of the site that are slow to make, and the folder in which they are kept between builds."""

import hashlib
import marshal
import zlib
from collections.abc import Mapping
from contextlib import suppress
from enum import Enum
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

from platformdirs import user_cache_path

from consensus_lab.site.sources import PACKAGE
from consensus_lab.whole_files import write_whole


class Product(Enum):
    """What a part of the site consists of."""

    TEXT = "the text that replaces a marker"
    FILES = "the files that a marker's figure loads"
    LECTURE = "a lecture's page and its slides"
    LESSON = "the data for working on a lesson in the browser"
    SEARCH = "the search index"


class CacheKey(NamedTuple):
    """Names something that can be made and cached by itself."""

    language: str
    product: Product
    arguments: tuple[str, ...] = ()  # those of a marker, or the name of a lecture or a lesson
    kind: str = ""  # the kind of a marker, such as "trace"
    on_page: tuple[str, ...] = ()  # the page's other stories, as far as the ids in the marker's text depend on them
    is_published: bool = False  # for a lesson or a step, whether the teacher has asked to publish her solutions to it

    @property
    def topic(self) -> tuple[str, ...]:
        """The story, protocol or lesson that the part is about. Parts with one topic are made from the same runs."""
        return self.arguments[:1] or (self.kind,)


class Made(NamedTuple):
    """The contents of a part."""

    text: str = ""
    files: Mapping[str, str] = MappingProxyType({})  # by their paths relative to the pages
    words: Mapping[str, str] = MappingProxyType({})  # the translations that a figure's player needs


def folder_in_cache(purpose: str, *identity: object) -> Path:
    """Return a folder in the user's cache that belongs to this installation, and to `identity`."""
    short_hash = hashlib.sha256(repr([PACKAGE, *identity]).encode()).hexdigest()[:8]
    return user_cache_path("consensus-lab", appauthor=False) / f"{purpose}-{short_hash}"


class Store:
    """Keeps one file for each part. The file begins with a key, which says from which inputs the part was made.

    A newer version of a part replaces the older one, so the folder does not grow while an author works.
    """

    def __init__(self) -> None:
        self.folder = folder_in_cache("site-parts")

    def has(self, part: CacheKey, key: bytes) -> bool:
        """Return whether the part is stored under this key. This reads only the key, so `get` may still fail."""
        with suppress(OSError), self._file_of(part).open("rb") as file:
            return file.read(len(key)) == key
        return False

    def get(self, part: CacheKey, key: bytes) -> Made | None:
        """Return the part, or None if it is missing, outdated or damaged."""
        file = self._file_of(part)
        try:
            stored = file.read_bytes()
        except OSError:
            return None
        if not stored.startswith(key):
            return None
        try:
            # The compressed data ends with a checksum, which reveals a file that a power failure has cut short.
            return Made(*marshal.loads(zlib.decompress(stored[len(key) :])))
        except zlib.error:
            with suppress(OSError):
                file.unlink()  # Otherwise `has` would keep the workers from making it again.
            return None

    def put(self, part: CacheKey, key: bytes, made: Made) -> None:
        """Store a part. Other processes see either the old file or the whole new one. Raises OSError."""
        data = marshal.dumps((made.text, dict(made.files), dict(made.words)))
        self.folder.mkdir(parents=True, exist_ok=True)
        write_whole(self._file_of(part), key + zlib.compress(data, level=1))

    def _file_of(self, part: CacheKey) -> Path:
        return self.folder / hashlib.sha256(repr(part).encode()).hexdigest()[:32]
