"""`make test-windows`: runs tests with conda-forge's Python for Windows under Wine.

    python -m tests.project.compatibility.wine FOLDER [ARGUMENTS OF PYTEST]

The first run installs that Python in FOLDER, with a virtual environment as a student has it. Debian 12's Wine 8 is
enough, because `adapt_to_wine` works around what it lacks. Without arguments it runs the tests in `live/`.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from packaging.requirements import Requirement

from tests.project.compatibility.environments import requirements
from tests.project.compatibility.short_set import REPO

VERSION = "3.14"
LIVE = (
    "-v",
    "tests/net/test_platforms.py",
    "tests/zookeeper/teaching/visit/test_guided_visit.py",
    "tests/zookeeper/teaching/visit/test_lock_visit.py",
    *(f"tests/project/compatibility/live/{name}.py" for name in ("course", "servers", "solutions")),
)
FOR_TESTS = ("colorama", "javaproperties", "numpy", "pytest-timeout", "pytest-xdist", "mkdocs-material", "selenium")
PROGRAMS = {
    "wine": "apt install wine wine64",
    "ld": "apt install binutils",
    "micromamba": "it brings the Python; see conda-forge.org",
}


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


def adapt_to_wine(folder: Path) -> None:
    """Work around three functions of Windows that Wine 8 lacks. Only files in the folder change."""
    # Without CopyFile2, shutil and pathlib copy a file by reading and writing it. A .pth file is used because some
    # tests bring their own sitecustomize.py. The base Python needs it, too, since it makes the virtual environment.
    for environment in ("python", "venv"):
        packages = folder / environment / "Lib/site-packages"
        packages.mkdir(parents=True, exist_ok=True)
        (packages / "wine.pth").write_text("import _winapi; vars(_winapi).pop('CopyFile2', None)\n")

    # The module _wmi calls VariantToString. Without that module, `platform` reads the registry and the environment.
    (folder / "python/DLLs/_wmi.pyd").unlink(missing_ok=True)

    # Extensions in Rust, such as cramjam and cryptography, get random bytes from ProcessPrng. This library has no
    # code: it forwards the call to RtlGenRandom, which does the same job and is exported as SystemFunction036.
    exports = folder / "bcryptprimitives.def"
    exports.write_text("EXPORTS\nProcessPrng = advapi32.SystemFunction036\n")
    library = folder / "python/bcryptprimitives.dll"
    subprocess.run(["ld", "-m", "i386pep", "--shared", "--entry=0", "-o", library, exports], check=True)


def install(folder: Path) -> None:
    """Install what is missing or outdated. The package itself is read where it stands."""
    packages, done = folder / "venv/Lib/site-packages", folder / "installed"
    wanted = [*requirements("metrics", "snappy", "tls", "web"), *FOR_TESTS]
    state = f"{VERSION}\n{wanted}\n{(REPO / 'constraints.txt').read_text()}"
    if not done.exists() or done.read_text() != state:
        done.unlink(missing_ok=True)
        for environment in ("python", "venv"):
            shutil.rmtree(folder / environment, ignore_errors=True)
        folder.mkdir(parents=True, exist_ok=True)
        conda = ["micromamba", "create", "-q", "-y", "--platform", "win-64", "-c", "conda-forge"]
        subprocess.run([*conda, "-p", folder / "python", f"python={VERSION}"], check=True)
        shutil.rmtree(folder / "python/lib", ignore_errors=True)  # for Windows it has the same name as Lib
        adapt_to_wine(folder)
        wine(folder, "winecfg", "/v", "win10")
        if wine(folder, folder / "python/python.exe", "-m", "venv", "--without-pip", f"Z:{folder}/venv"):
            sys.exit("Wine cannot run the Python for Windows")
        pip = [sys.executable, "-m", "pip", "install", "-q", "--no-compile", "--target", packages]
        for_windows = ["--platform", "win_amd64", "--python-version", VERSION, "--only-binary", ":all:"]
        (folder / "constraints.txt").write_text("\n".join(pins_for_windows()), "utf-8")
        subprocess.run([*pip, *for_windows, "-c", folder / "constraints.txt", *wanted], check=True)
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
