"""Puts the simulator beside the pages, for readers who take a figure over: Pyodide from npm, and this package as a zip.

Pyodide is never committed: npm fetches the pinned version once and it stays in the user's cache. Where npm is missing,
the site is built without the laboratory, and its figures replay only.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tarfile
import zipfile
from functools import partial
from pathlib import Path

import consensus_lab
from consensus_lab.language.catalogue import ENGLISH, languages, translations
from consensus_lab.scenarios.catalogue import protocols
from consensus_lab.site.package_cache import cached

VERSION = "314.0.8"
"""Of Pyodide. Its options to keep and load memory are experimental, so a new version needs a look."""
FILES = ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "python_stdlib.zip", "pyodide-lock.json", "README.md")
FOLDER = "laboratory"
NEEDED = (
    *("language", "kernel", "protocols", "sim", "check", "scenarios", "mutants", "zookeeper"),
    *("board", "site/browser"),
)
"""The packages that run in the reader's browser."""
LEFT_OUT = ("scenarios/on_tcp", "scenarios/contrast", "zookeeper/serve", "zookeeper/connect")
"""The folders in these packages that no figure uses."""
CATALOGUES = ("board", "checker", "reasons", "recipes", "rules", "runs", "site")
"""The catalogues with what they say, besides the narration of the stories."""


def add_laboratory(site: Path) -> str | None:
    """Fill the folder that the player loads Python from. Returns why there is none, as a sentence, or None."""
    pyodide = npm_package("pyodide", VERSION)
    if isinstance(pyodide, str):
        return f"figures replay, but cannot be taken over: {pyodide}"
    folder = site / FOLDER
    folder.mkdir(exist_ok=True)
    for name in FILES:
        shutil.copy(pyodide / name, folder / name)
    pack(folder / "consensus_lab.zip")
    for code in languages():
        if code != ENGLISH:
            (folder / f"{code}.json").write_text(json.dumps(sentences_in(code), ensure_ascii=False), encoding="utf-8")
    return None


def sentences_in(code: str) -> dict[str, str]:
    """All that the simulator says in the browser, in this language."""
    areas = (*CATALOGUES, *(name.replace("-", "_") for name in protocols()))
    return {english: translation for area in areas for english, translation in translations(code, area).items()}


def npm_package(name: str, version: str) -> Path | str:
    """The folder of a package, fetched by npm the first time; or a sentence on why there is none."""
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "consensus-lab")
    return cached(cache / f"{name}-{version}", partial(_fetch, name, version))


def _fetch(name: str, version: str, aside: Path) -> Path | str:
    npm = shutil.which("npm")
    if npm is None:
        return "npm is not installed"
    command = [npm, "pack", "--silent", f"{name}@{version}", "--pack-destination", str(aside)]
    done = subprocess.run(
        command, cwd=aside, stdin=subprocess.DEVNULL, capture_output=True, errors="replace", check=False
    )
    archives = list(aside.glob("*.tgz"))
    if done.returncode or not archives:
        return f"npm could not fetch {name}: {done.stderr.strip()[-300:]}"
    unpack(archives[0], aside / "package")
    return aside / "package"


def unpack(archive: Path, folder: Path) -> None:
    """Write the plain files of an npm package into this folder, and nothing outside it.

    `extractall` does that only with a filter, which Python has since 3.11.4. Debian 12 has 3.11.2.
    """
    folder.mkdir()
    with tarfile.open(archive) as packed:
        for member in packed:
            target = (folder.parent / member.name).resolve()
            content = packed.extractfile(member) if member.isfile() else None
            if content is not None and target.is_relative_to(folder.resolve()):
                target.parent.mkdir(parents=True, exist_ok=True)
                target.write_bytes(content.read())


def pack(target: Path) -> None:
    """This package as a zip, with the parts that the laboratory imports. The same sources give the same bytes."""
    package = Path(consensus_lab.__file__).parent
    files = [package / "__init__.py", package / "old_names.py", package / "site" / "__init__.py"]
    for part in NEEDED:
        files += (path for path in (package / part).rglob("*") if path.suffix in (".py", ".txt"))
    files = [path for path in files if not any(path.is_relative_to(package / part) for part in LEFT_OUT)]
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as packed:
        for path in sorted(files):
            name = zipfile.ZipInfo(path.relative_to(package.parent).as_posix())
            packed.writestr(name, path.read_bytes(), zipfile.ZIP_DEFLATED)
