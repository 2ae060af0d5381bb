"""Fetches Pyodide, which is Python for the browser."""

from pathlib import Path

from consensus_lab.site.fetching.archives import archive, checksum
from consensus_lab.site.fetching.package_cache import cache_folder, cached
from consensus_lab.site.fetching.pinned import Package, Pin, pinned_files

VERSION = "314.0.8"
"""The version of Pyodide. player/worker.js uses undocumented parts of it, so check that file when you change this."""
PYODIDE = Package(
    "pyodide",
    VERSION,
    {
        "pyodide.mjs": Pin(17_758, "1bb8cc14f9405aaa7cd4e00c12edd0a8539de9cc026618d6ee5a9663f367dc70"),
        "pyodide-lock.json": Pin(119_077, "5dc2fc119108bc148c7457dc86e7675b5c87e1cafd420b9c34c1eaef7b36c010"),
        "pyodide.asm.mjs": Pin(1_250_259, "22514b8be6980e28a02c8b1d6387ce8dfe666fc4edf8d547cff5dce29ff4d972"),
        "pyodide.asm.wasm": Pin(9_597_892, "e14d49ceca9b4a0e274ea918f3a898de2d3880b6e5573a6cfe1a2267ecc70329"),
        "python_stdlib.zip": Pin(2_545_550, "2bd3394a145bfbbe5bbc9d9d6ab9136abbb986c6fef6c142b3a2962227aa5c28"),
    },
)
NOTICE = f"""This folder contains Pyodide {VERSION}, which is licensed under the Mozilla Public License 2.0.
Its source code and its license are at https://github.com/pyodide/pyodide.
"""


def pyodide_folder() -> Path | str:
    """Return the cached folder with Pyodide's files as the site serves them, or a sentence on why there is none."""
    version = checksum([repr(PYODIDE).encode(), NOTICE.encode()])
    return cached(cache_folder() / f"pyodide-served-{version}", _fetch_pyodide)


def _fetch_pyodide(workspace: Path) -> Path | str:
    files = pinned_files(PYODIDE)
    if isinstance(files, str):  # These are no files, but the reason why they could not be fetched.
        return files
    served = workspace / "served"
    served.mkdir()
    # Some servers send .mjs with a content type that browsers reject.
    (served / "pyodide.js").write_bytes(files.pop("pyodide.mjs"))
    (served / "python_stdlib.zip").write_bytes(files.pop("python_stdlib.zip"))  # It is compressed already.
    (served / "pyodide.tgz").write_bytes(archive(files))
    (served / "pyodide-licence.txt").write_bytes(NOTICE.encode())
    return served
