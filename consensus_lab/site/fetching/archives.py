"""Packs files into the archives that a page unpacks, because many servers of static files compress nothing."""

import gzip
import hashlib
import io
import tarfile
from collections.abc import Iterable, Mapping

Files = dict[str, bytes]
"""The contents of files, by their paths."""


def archive(files: Mapping[str, bytes]) -> bytes:
    """Pack files as a compressed tar, which is a fifth smaller than a zip. The same files give the same bytes."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.USTAR_FORMAT, encoding="utf-8") as tar:
        for name, data in sorted(files.items()):
            member = tarfile.TarInfo(name)
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return gzip.compress(buffer.getvalue(), compresslevel=9, mtime=0)


def checksum(parts: Iterable[bytes]) -> str:
    return hashlib.sha256(b"\0".join(parts)).hexdigest()[:16]
