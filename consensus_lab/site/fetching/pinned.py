"""Fetches pinned files of an npm package: with npm if that works, and otherwise from a CDN."""

import hashlib
import shutil
from collections.abc import Mapping
from dataclasses import dataclass

from consensus_lab.site.fetching.archives import Files
from consensus_lab.site.fetching.cdn import DownloadFailed, address_of, download
from consensus_lab.site.fetching.npm import npm_package


@dataclass(frozen=True)
class Pin:
    """The size and the checksum that a file has in its npm package."""

    size: int
    sha256: str

    def matches(self, data: bytes) -> bool:
        return hashlib.sha256(data).hexdigest() == self.sha256


@dataclass(frozen=True)
class Package:
    """One version of an npm package, with a pin for each file that we use, by its path in the package."""

    name: str
    version: str
    pins: Mapping[str, Pin]


def pinned_files(package: Package) -> Files | str:
    """Return the contents of all pinned files, each verified, or a sentence on why they could not be fetched."""
    has_npm = shutil.which("npm") is not None
    files = _with_npm(package) if has_npm else None
    if files is not None:
        return files
    try:
        return {path: _from_cdn(package, path) for path in package.pins}
    except DownloadFailed as failure:
        if has_npm:
            return f"npm could not fetch the pinned files of {package.name}@{package.version}, and {failure}"
        return str(failure)


def _with_npm(package: Package) -> Files | None:
    """Return the pinned files, or None if npm has failed or has fetched other files."""
    folder = npm_package(package.name, package.version)
    if isinstance(folder, str):  # It is no folder, but the reason why npm has failed.
        return None
    files = {}
    for path, pin in package.pins.items():
        if not (folder / path).is_file():
            return None
        files[path] = (folder / path).read_bytes()
        if not pin.matches(files[path]):
            return None
    return files


def _from_cdn(package: Package, path: str) -> bytes:
    address = address_of(package.name, package.version, path)
    pin = package.pins[path]
    data = download(address, pin.size)
    if not pin.matches(data):
        raise DownloadFailed(f"{address} was rejected, because its SHA-256 checksum is not the pinned one")
    return data
