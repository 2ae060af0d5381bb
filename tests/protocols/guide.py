"""The files and commands of the guide `protocols/AUTHORS_GUIDE.md`, and what a folder holds for tests."""

import re
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from consensus_lab.plugins.descriptor import built_in
from tests.conftest import REPO

GUIDE = (REPO / "consensus_lab" / "protocols" / "AUTHORS_GUIDE.md").read_text("utf-8")
FILE = re.compile(r'^```\w+ title="(.+?)"\n(.*?)^```', re.MULTILINE | re.DOTALL)
FILES = dict(FILE.findall(GUIDE)) | {"abd.py": Path(__file__).with_name("abd.py").read_text("utf-8")}
"""By their names. The guide shows the descriptor twice, and the later one counts. It only links to `abd.py`."""
REQUIRED_FILES = dict(FILE.findall(GUIDE.partition("\n## 4. ")[0])) | {"pyproject.toml": FILES["pyproject.toml"]}
"""Those of steps 1 to 3, and the file that installs them."""
SHELL = "".join(re.findall(r"^```sh\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL))
COMMANDS = {
    line.strip(): int(bool(refuted)) for line, refuted in re.findall(r"consensus-lab ([^#\n]+)(# refuted)?", SHELL)
}
"""Each command of the guide with its exit code."""


def write(folder: Path, files: dict[str, str] = FILES) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")


def declare_installed(folder: Path, name: str, module: str) -> None:
    """Write the two files by which Python takes a protocol for installed, if this folder is on its path."""
    metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n"
    entry_points = f"[consensus_lab.protocols]\n{name} = {module}\n"
    home = f"{name.replace('-', '_')}-1.0.dist-info"
    write(folder, {f"{home}/METADATA": metadata, f"{home}/entry_points.txt": entry_points})


def taught(protocol: str, name: str, default: Any) -> Any:
    """A name of the module `teaching.wrong_variants` in a protocol's folder."""
    place = f"{built_in()[protocol].package}.teaching.wrong_variants"
    return getattr(import_module(place), name, default) if find_spec(place) else default
