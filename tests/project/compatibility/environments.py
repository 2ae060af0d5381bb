"""Environments of other Pythons. Their packages come from the usual index, and they are thrown away."""

import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from tests.conftest import missing, needs_python, version_of
from tests.project.compatibility.short_set import REPO
from tests.shared_folders import shared_folder


def requirements(*extras: str, with_site: bool = False) -> list[str]:
    """What the package needs, with these extras. The site's libraries are slow to install, so most tests omit them."""
    project = tomllib.loads((REPO / "pyproject.toml").read_text("utf-8"))["project"]
    required = [line for line in project["dependencies"] if with_site or not line.startswith("mkdocs")]
    return [*required, *(line for extra in extras for line in project["optional-dependencies"][extra])]


def environment(folder: Path, version: str, *wanted: str, by_its_pip: bool = False) -> str:
    """A new environment with these packages; its interpreter.

    Our own pip, which is compiled already, fills it in a third of the time. But pip reads conditions such as
    `python_version < "3.15"` for the Python that runs it, so it would leave out packages that an older one needs.
    It would also choose the wrong pins for a Python that has its own in constraints.txt, which needs `by_its_pip`.
    """
    python = str(folder / "bin" / "python")
    numbers = version_of(needs_python(version))
    by_our_pip = sys.version_info[:2] <= numbers and not by_its_pip
    numbered = ".".join(map(str, numbers))
    subprocess.run([needs_python(version), "-m", "venv", *["--without-pip"] * by_our_pip, folder], check=True)
    options = ["--quiet", "--no-compile", "--disable-pip-version-check"]
    if by_our_pip:
        packages = folder / "lib" / f"python{numbered}" / "site-packages"
        options += ["--only-binary=:all:", f"--python-version={numbered}", f"--target={packages}", "pip"]
        options += ["--no-warn-conflicts"]  # it would look for them in our own environment
    install = [sys.executable if by_our_pip else python, "-m", "pip", "install", *options, *wanted]
    done = subprocess.run(install, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        missing(f"needs packages that pip could not install; is there a network? {done.stderr.strip()[-1000:]}")
    return python


def built_wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The wheel of this working tree. It is built once for all tests, without a download."""
    with shared_folder(tmp_path_factory, "wheel") as folder:
        if not any(folder.glob("*.whl")):
            options = ["--quiet", "--no-deps", "--no-index", "--no-build-isolation", "--wheel-dir", folder]
            subprocess.run([sys.executable, "-m", "pip", "wheel", *options, REPO], timeout=600, check=True)
    return next(folder.glob("consensus_lab-*.whl"))
