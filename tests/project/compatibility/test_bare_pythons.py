"""The kernel, the rules and the simulator import on each supported Python without any installed package."""

import subprocess
import sys

import pytest

from tests.conftest import REPO, VERSIONS, needs_python

pytestmark = pytest.mark.long

IMPORT_EVERY_MODULE = """
import importlib, pkgutil, sys
sys.path.insert(0, sys.argv[1])

def import_below(name):
    module = importlib.import_module(name)
    print(name)
    for part in pkgutil.iter_modules(getattr(module, "__path__", [])):
        if part.name != "teaching":  # Course material may use the engines, and so their libraries.
            import_below(f"{name}.{part.name}")

for layer in sys.argv[2:]:
    import_below(layer)
"""
BARE = ("-I", "-S", "-B", "-W", "error")  # no environment, no site-packages, no files left, no warning overlooked


@pytest.mark.parametrize("version", VERSIONS)
def test_they_import_on_a_bare_python(version: str):
    layers = [f"consensus_lab.{layer}" for layer in ("kernel", "protocols", "sim")]
    command = [needs_python(version), *BARE, "-c", IMPORT_EVERY_MODULE, str(REPO), *layers]
    imported = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert imported.returncode == 0, imported.stderr
    assert {name.split(".")[1] for name in imported.stdout.split()} == {"kernel", "protocols", "sim"}
    assert "consensus_lab.protocols.paxos.acceptor" in imported.stdout.split()


@pytest.mark.parametrize(("program", "exit_code"), [("consensus-lab", 2), ("mine.py", 1)])
def test_an_older_python_is_told_what_to_install(program: str, exit_code: int):
    code = f"import sys; sys.version_info = (3, 12, 1); sys.argv[0] = {program!r}; import consensus_lab"
    ran = subprocess.run([sys.executable, "-c", code], cwd=REPO, capture_output=True, text=True, check=False)
    assert "needs Python 3.14 or newer, and this is 3.12." in ran.stderr
    assert (ran.returncode, "Traceback" in ran.stderr) == (exit_code, program == "mine.py")
