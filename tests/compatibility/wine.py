"""`make test-windows`: runs tests with conda-forge's Python for Windows under Wine.

    python -m tests.compatibility.wine FOLDER [ARGUMENTS OF PYTEST]

The first run installs that Python in FOLDER, with a virtual environment as a student has it. It is Python 3.11, because
later ones call functions that Debian's Wine 8 lacks. Without arguments it runs the tests in `live/`.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from packaging.requirements import Requirement

from tests.compatibility.environments import requirements
from tests.compatibility.short_set import REPO

VERSION = "3.11"
LIVE = (
    "-v",
    "tests/net/test_platforms.py",
    "tests/zookeeper/teaching/visit/test_guided_visit.py",
    "tests/zookeeper/teaching/visit/test_lock_visit.py",
    *(f"tests/compatibility/live/{name}.py" for name in ("course", "servers", "solutions")),
)
FOR_TESTS = ("colorama", "javaproperties", "numpy", "pytest-timeout", "pytest-xdist", "mkdocs-material", "selenium")
FOR_WINE = ("cramjam==2.8.1", "cryptography==42.0.5")  # later ones need a library that Wine 8 lacks
PROGRAMS = {"wine": "apt install wine wine64", "micromamba": "it brings the Python; see conda-forge.org"}


def wine(folder: Path, *command: object) -> int:
    """Its input and output are pipes, because Python under Wine cannot use a file of Linux for them."""
    kept = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("PYTHONDONT", "PYTHONPATH", "TMP", "XDG_"))
    }
    variables = kept | {"WINEPREFIX": str(folder / "prefix"), "WINEDEBUG": "-all", "LC_ALL": "C.UTF-8"}
    variables["WINEDLLOVERRIDES"] = "ucrtbase=n,b;winedbg.exe=d"  # Microsoft's own C library; no debugger after a crash
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(["wine", *map(str, command)], cwd=REPO, env=variables, **pipes) as running:
        while data := running.stdout.read1():
            print(data.decode("cp1252", "replace").replace("\r", ""), end="", flush=True)
    return running.returncode


def pins_for_windows() -> list[str]:
    """The lines of constraints.txt that apply there. pip would read their conditions for the Python that runs it."""
    there = {"python_version": VERSION, "python_full_version": f"{VERSION}.0", "sys_platform": "win32", "os_name": "nt"}
    lines = (REPO / "constraints.txt").read_text("utf-8").splitlines()
    pins = [Requirement(line) for line in lines if not line.startswith("#")]
    return [f"{pin.name}{pin.specifier}" for pin in pins if pin.marker is None or pin.marker.evaluate(there)]


def install(folder: Path) -> None:
    """Install what is missing or outdated. The package itself is read where it stands."""
    packages, done = folder / "venv/Lib/site-packages", folder / "installed"
    wanted = [*requirements("metrics", "snappy", "tls", "web"), *FOR_TESTS]
    state = f"{wanted}\n{(REPO / 'constraints.txt').read_text()}"
    if not done.exists() or done.read_text() != state:
        folder.mkdir(parents=True, exist_ok=True)
        conda = ["micromamba", "create", "-q", "-y", "--platform", "win-64", "-c", "conda-forge"]
        subprocess.run([*conda, "-p", folder / "python", f"python={VERSION}"], check=True)
        shutil.rmtree(folder / "python/lib", ignore_errors=True)  # for Windows it has the same name as Lib
        wine(folder, "winecfg", "/v", "win10")
        if wine(folder, folder / "python/python.exe", "-m", "venv", "--clear", "--without-pip", f"Z:{folder}/venv"):
            sys.exit("Wine cannot run the Python for Windows")
        pip = [sys.executable, "-m", "pip", "install", "-q", "--no-compile", "--target", packages]
        for_windows = ["--platform", "win_amd64", "--python-version", VERSION, "--only-binary", ":all:"]
        (folder / "constraints.txt").write_text("\n".join(pins_for_windows()), "utf-8")
        subprocess.run([*pip, *for_windows, "-c", folder / "constraints.txt", *wanted], check=True)
        subprocess.run([*pip, *for_windows, "--no-deps", "--upgrade", *FOR_WINE], check=True)
        subprocess.run([*pip, "--no-deps", REPO], check=True)  # for the entry point of the fixtures
        shutil.rmtree(packages / "consensus_lab")
        done.write_text(state)
    (packages / "consensus_lab.pth").write_text(f"Z:{REPO}\n")


def main(folder: str, *arguments: str) -> int:
    for program, how in PROGRAMS.items():
        if shutil.which(program) is None:
            sys.exit(f"This needs {program} ({how}).")
    install(Path(folder))
    python = Path(folder, "venv/Scripts/python.exe")
    return wine(Path(folder), python, "-m", "pytest", "-p", "no:cacheprovider", "--timeout=1800", *(arguments or LIVE))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
