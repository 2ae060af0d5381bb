"""Environments of other Pythons. Their packages come from the usual index, and they are thrown away."""

import subprocess
import tomllib
from pathlib import Path

from tests.compatibility.short_set import REPO
from tests.conftest import missing, needs_python


def requirements(*extras: str) -> list[str]:
    """What the package needs, with these extras."""
    project = tomllib.loads((REPO / "pyproject.toml").read_text("utf-8"))["project"]
    return [*project["dependencies"], *(line for extra in extras for line in project["optional-dependencies"][extra])]


def environment(folder: Path, version: str, *wanted: str) -> str:
    """A new environment with these packages; its interpreter."""
    subprocess.run([needs_python(version), "-m", "venv", folder], check=True, timeout=120)
    python = str(folder / "bin" / "python")
    install = [python, "-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", *wanted]
    done = subprocess.run(install, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        missing(f"needs packages that pip could not install; is there a network? {done.stderr.strip()[-1000:]}")
    return python
