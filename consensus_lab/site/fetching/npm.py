"""Fetches a package with npm, which follows the user's settings for registries and proxies."""

import shutil
import tarfile
from pathlib import Path

from consensus_lab.site.fetching.package_cache import cache_folder, cached, run_in


def npm_package(name: str, version: str) -> Path | str:
    """Return the cached folder of an npm package, or a sentence on why it could not be fetched."""

    def fetch(workspace: Path) -> Path | str:
        npm = shutil.which("npm")
        if not npm:
            return "npm is not installed; it comes with Node.js, from nodejs.org"
        result = run_in([npm, "pack", "--silent", f"{name}@{version}", "--pack-destination", str(workspace)], workspace)
        archives = list(workspace.glob("*.tgz"))
        if result.returncode or not archives:
            return f"npm could not fetch {name}: {result.stderr.strip()[-300:]}"
        unpack(archives[0], workspace / "package")
        return workspace / "package"

    return cached(cache_folder() / f"{name}-{version}", fetch)


def unpack(archive: Path, folder: Path) -> None:
    """Write the plain files of an npm package into this folder, and nothing outside it. Links are left out."""
    folder.mkdir()
    with tarfile.open(archive) as tar:
        for member in tar:
            # The paths in an npm archive begin with "package/", which is the name of `folder`.
            target = (folder.parent / member.name).resolve()
            content = tar.extractfile(member) if member.isfile() else None
            if content is not None and target.is_relative_to(folder.resolve()):
                target.parent.mkdir(parents=True, exist_ok=True)
                target.write_bytes(content.read())
