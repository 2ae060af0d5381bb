"""The contract in pyproject.toml reports an import that breaks the layers. `make check` holds the package to it."""

import shutil
import subprocess
import sysconfig
import tomllib
from pathlib import Path

import pytest

from tests.conftest import REPO

pytestmark = pytest.mark.long

LAYERS = (
    *("exit_codes", "kernel", "presentation", "sim", "user_code", "plugins", "scenarios", "narrator", "net"),
    *("board", "check", "grading", "problems"),
    *("course", "course/turns", "course/steps", "course/work", "course/classroom", "course/sweep"),
    *("tui", "site", "site/browser", "cli", "migrations"),
    *("protocols", "protocols/replicated_log", "protocols/atomic_commit", "protocols/single_decree"),
    *("protocols/paxos", "protocols/paxos/teaching", "zookeeper"),
    *(f"zookeeper/{part}" for part in ("wire", "core", "quorum", "on_log", "client", "recipes", "serve", "connect")),
    *(f"zookeeper/{part}" for part in ("own_parts", "shell", "testing", "teaching", "teaching/simulation")),
)


def lint_imports(folder: Path) -> subprocess.CompletedProcess[str]:
    command = [str(Path(sysconfig.get_path("scripts"), "lint-imports")), "--no-cache", "--no-logo"]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=60, check=False)


def readers_of_stored_files() -> list[list[str]]:
    """The parts of each module's path that the contract on the migrations names. All of them must exist."""
    contracts = tomllib.loads((REPO / "pyproject.toml").read_text("utf-8"))["tool"]["importlinter"]["contracts"]
    (contract,) = [each for each in contracts if each.get("protected_modules") == ["consensus_lab.migrations"]]
    return [reader.split(".") for reader in contract["allowed_importers"]]


@pytest.fixture
def empty_package(tmp_path: Path) -> Path:
    """A package with every layer and no code, under the same contract."""
    shutil.copy(REPO / "pyproject.toml", tmp_path)
    for layer in ("", *LAYERS):
        folder = tmp_path / "consensus_lab" / layer
        folder.mkdir()
        (folder / "__init__.py").touch()
    for reader in readers_of_stored_files():
        for length in range(2, len(reader) + 1):
            folder = tmp_path.joinpath(*reader[:length])
            folder.mkdir(exist_ok=True)
            (folder / "__init__.py").touch()
    return tmp_path


def test_an_empty_package_keeps_the_contract(empty_package: Path):
    linted = lint_imports(empty_package)
    assert linted.returncode == 0, linted.stdout + linted.stderr


FORBIDDEN = [
    ("kernel", "import networkx", "consensus_lab.kernel is not allowed to import networkx"),
    ("protocols", "from .. import sim", "consensus_lab.protocols is not allowed to import consensus_lab.sim"),
    ("check", "from .. import protocols", "consensus_lab.check is not allowed to import consensus_lab.protocols"),
    ("net", "from .. import zookeeper", "consensus_lab.net is not allowed to import consensus_lab.zookeeper"),
    ("sim", "import random", "consensus_lab.sim is not allowed to import random"),
    ("zookeeper/core", "import time", "consensus_lab.zookeeper.core is not allowed to import time"),
    ("zookeeper/quorum", "from ... import net", "zookeeper.quorum is not allowed to import consensus_lab.net"),
    ("zookeeper/core", "from .. import serve", "core is not allowed to import consensus_lab.zookeeper.serve"),
    ("site", "from ..protocols import paxos", "consensus_lab.site is not allowed to import consensus_lab.protocols"),
    ("cli", "from .. import zookeeper", "consensus_lab.cli is not allowed to import consensus_lab.zookeeper"),
    ("protocols/paxos", "from . import teaching", "Rules never import what teaches them BROKEN"),
    ("protocols/replicated_log", "from .. import paxos", "replicated_log is not allowed to import"),
    ("zookeeper/serve", "from .. import teaching", "serve is not allowed to import consensus_lab.zookeeper.teaching"),
    ("tui", "from .. import cli", "consensus_lab.tui is not allowed to import consensus_lab.cli"),
    ("course/steps", "from .. import work", "steps is not allowed to import consensus_lab.course.work"),
    ("cli", "from ..site import browser", "Only the site imports its code for the browser BROKEN"),
    ("tui", "from .. import migrations", "Only the readers of stored files import the migrations BROKEN"),
    ("attic", "from .. import kernel", "not listed as layers: - consensus_lab.attic"),
]


def test_each_forbidden_import_is_reported(empty_package: Path):
    for number, (layer, line, _) in enumerate(FORBIDDEN):
        folder = empty_package / "consensus_lab" / layer
        folder.mkdir(exist_ok=True)
        (folder / "__init__.py").touch()
        (folder / f"intruder_{number}.py").write_text(line + "\n", "utf-8")
    linted = lint_imports(empty_package)
    assert linted.returncode == 1
    said = " ".join(linted.stdout.split())
    assert [verdict for _, _, verdict in FORBIDDEN if verdict not in said] == [], linted.stdout
