"""Keeps the slowest ingredients of the browser's Python in the user's cache, to save time at the next start."""

import hashlib
import marshal
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

from consensus_lab.site.cache.store import folder_in_cache
from consensus_lab.site.fetching.archives import Files

KEY_SIZE = hashlib.sha256().digest_size


def packed_once(name: str, sources: Iterable[Path], pack: Callable[[], Files]) -> Files:
    """Return the result of `pack`, which may depend only on the `sources`. It is called again when they change."""
    sources = sorted(sources)
    fingerprint = _fingerprint(sources)
    file = folder_in_cache("site-packed") / name
    with suppress(OSError):
        stored = file.read_bytes()
        data = stored[KEY_SIZE:]
        if stored.startswith(_key(fingerprint, data)):
            return dict(marshal.loads(data))

    files = pack()
    if _fingerprint(sources) == fingerprint:  # Otherwise a file was saved meanwhile, and the result may be a mix.
        data = marshal.dumps(files)
        with suppress(OSError):  # The site also works without a cache.
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(_key(fingerprint, data) + data)
    return files


def _fingerprint(sources: list[Path]) -> bytes:
    checksums = [(str(file), hashlib.sha256(file.read_bytes()).hexdigest()) for file in sources]
    return ascii(checksums).encode()


def _key(fingerprint: bytes, data: bytes) -> bytes:
    """The key also covers the stored data, so a file that is damaged or only half written never matches."""
    return hashlib.sha256(fingerprint + data).digest()
