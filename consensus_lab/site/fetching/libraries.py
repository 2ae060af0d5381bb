"""Fetches the libraries that the grader needs in the browser, with pip."""

import importlib.util
import os
import re
import shutil
import zipfile
from pathlib import Path

from consensus_lab.grading.promises import HYPOTHESIS
from consensus_lab.installation import python_command
from consensus_lab.language.typed_commands import program_to_type
from consensus_lab.site.fetching.archives import Files, archive, checksum
from consensus_lab.site.fetching.package_cache import cache_folder, cached, run_in

PLATFORM = ("--python-version=3.14", "--platform=pyemscripten_2026_0_wasm32")
"""The options that make pip choose wheels for our version of Pyodide."""
LIBRARIES = (
    f"hypothesis=={HYPOTHESIS}",
    "iniconfig==2.3.1",
    "kazoo==2.11.0",
    "packaging==26.4",
    "pluggy==1.7.0",
    "pygments==2.21.1",
    "pytest==9.2.0",
    "sortedcontainers==2.4.0",
)
"""The libraries that the grader needs, including all their dependencies."""
UNUSED = re.compile(
    r"pygments/lexers/(?!(__init__|_mapping|python|diff)\.py)"
    r"|hypothesis/extra/(?!(__init__|_patching|pytestplugin)\.py)"  # for numpy, Django and other absent libraries
    r"|kazoo/tests/|.*/(RECORD)?$"
)
"""Matches the files of these libraries that grading never reads."""


def libraries_folder() -> Path | str:
    """Return the cached folder with one archive of the libraries, or a sentence on why there is none."""
    version = checksum([repr((LIBRARIES, PLATFORM, UNUSED)).encode()])
    return cached(cache_folder() / f"libraries-{version}", _fetch_libraries)


def _fetch_libraries(workspace: Path) -> Path | str:
    """Return a folder with one archive of the grader's libraries, or a sentence on why pip could not fetch them."""
    pip = _pip_command()
    if not pip:
        with_ensurepip = f"{program_to_type('python')} -m ensurepip"
        remedy = "apt install python3-pip" if shutil.which("apt-get") else with_ensurepip
        return f"pip is not installed; to install it, run: {remedy}"
    result = run_in([*pip, "download", "--quiet", "--no-deps", "--only-binary=:all:", *PLATFORM, *LIBRARIES], workspace)
    if result.returncode:
        return f"pip could not fetch pytest and hypothesis; build once with a network: {result.stderr.strip()[-300:]}"
    files: Files = {}
    for wheel_file in workspace.glob("*.whl"):
        with zipfile.ZipFile(wheel_file) as wheel:
            files |= {name: wheel.read(name) for name in wheel.namelist() if not UNUSED.match(name)}
    # For a fast start, the page takes a snapshot of Python's memory, and Pyodide refuses that if it finds installed
    # packages. So rename the folders .dist-info, by which it finds them. Deleting them would lose the licenses.
    files = {name.replace(".dist-info/", "-info/"): data for name, data in files.items()}
    served = workspace / "served"
    served.mkdir()
    (served / "libraries.tgz").write_bytes(archive(files))
    return served


def _pip_command() -> list[str]:
    """Return a command that runs pip, or an empty list if there is none."""
    if importlib.util.find_spec("pip"):
        return python_command("-m", "pip")
    # An environment of uv or pipx has no pip. But most Pythons come with its wheel, which runs without installation.
    standard_library = Path(os.__file__).parent
    wheels = list(standard_library.glob("ensurepip/*/pip-*.whl"))
    if wheels:
        return python_command(str(wheels[0] / "pip"))
    for name, *arguments in (["pip3"], ["pip"], ["uv", "tool", "run", "pip"], ["pipx", "run", "pip"]):
        if program := shutil.which(name):
            return [program, *arguments]
    return []
