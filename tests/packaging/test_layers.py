"""The contract in pyproject.toml reports an import that breaks the layers. `make check` holds the package to it."""

import shutil
import subprocess
import sysconfig
from pathlib import Path

import pytest

from tests.conftest import REPO

pytestmark = pytest.mark.long

LAYERS = (
    *("kernel", "protocols", "zookeeper", "sim", "net", "check", "check/fuzz", "scenarios"),
    *(f"zookeeper/{part}" for part in ("wire", "core", "quorum", "on_log", "client", "recipes", "simulation", "serve")),
    *("zookeeper/testing", "exit_codes", "presentation"),
    *("mutants", "grading", "analysis", "sweep", "tui", "site", "cli"),
)


def lint_imports(folder: Path) -> subprocess.CompletedProcess[str]:
    command = [str(Path(sysconfig.get_path("scripts"), "lint-imports")), "--no-cache", "--no-logo"]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=60, check=False)


@pytest.fixture
def empty_package(tmp_path: Path) -> Path:
    """A package with every layer and no code, under the same contract."""
    shutil.copy(REPO / "pyproject.toml", tmp_path)
    for layer in ("", *LAYERS):
        folder = tmp_path / "consensus_lab" / layer
        folder.mkdir()
        (folder / "__init__.py").touch()
    return tmp_path


def test_an_empty_package_keeps_the_contract(empty_package: Path):
    linted = lint_imports(empty_package)
    assert linted.returncode == 0, linted.stdout + linted.stderr


FORBIDDEN = [
    ("kernel", "import networkx", "consensus_lab.kernel is not allowed to import networkx"),
    ("protocols", "from ..sim import world", "consensus_lab.protocols is not allowed to import consensus_lab.sim"),
    ("check", "from .. import protocols", "consensus_lab.check is not allowed to import consensus_lab.protocols"),
    ("net", "from .. import zookeeper", "consensus_lab.net is not allowed to import consensus_lab.zookeeper"),
    ("sim", "import random", "consensus_lab.sim is not allowed to import random"),
    ("zookeeper/core", "import time", "consensus_lab.zookeeper.core is not allowed to import time"),
    ("zookeeper/quorum", "from ... import net", "zookeeper.quorum is not allowed to import consensus_lab.net"),
    ("zookeeper/core", "from .. import serve", "core is not allowed to import consensus_lab.zookeeper.serve"),
    ("tui", "from .. import cli", "consensus_lab.tui is not allowed to import consensus_lab.cli"),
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
