"""Ties a virtual environment to this copy of the package, so that it survives a move and iCloud. The Makefile runs it:

    .venv/bin/python -P consensus_lab/editable_install.py

pip's editable installation has two weaknesses. Its files name absolute paths, which are wrong once the student has
moved the folder. And it relies on a .pth file, which Python skips if it is hidden. iCloud hides every file in `.venv`.
This script needs no network, changes only what is out of date, and imports nothing of the package.
"""

import os
import re
import sys
import sysconfig
import venv
from pathlib import Path

FORWARDER = '''\
"""Replaces itself with the real package. consensus_lab/editable_install.py has written this file, and explains why."""

import os
import sys

try:
    # Python has loaded these already. Until the real package runs, Ctrl-C during an import would print a traceback.
    from _frozen_importlib import module_from_spec
    from _frozen_importlib_external import PathFinder
except ImportError:
    from importlib.machinery import PathFinder
    from importlib.util import module_from_spec

site_packages = os.path.dirname(os.path.dirname(__file__))
repository = os.path.realpath(os.path.join(site_packages, {way_to_repository!a}))
spec = PathFinder.find_spec(__name__, [repository])
if spec is None:
    raise ModuleNotFoundError(f"consensus_lab is no longer in {{repository}}. Run make where it is now.", name=__name__)
if repository not in sys.path:
    sys.path.append(repository)
sys.modules[__name__] = module_from_spec(spec)
spec.loader.exec_module(sys.modules[__name__])
'''

ABSOLUTE_START = re.compile(rb"#!/.*/bin/python[\d.]*\n|#!/bin/sh\n'''exec' (?:\"?/|\"\$\(dirname ).*\n' '''\n")
"""How pip begins a script. It uses the second form if the path of Python is long or has a space.

The variant with `dirname` is what release 0.10.0 has left in existing environments.
"""
RELATIVE_START = b"""#!/bin/sh
''':'
real_script=$(readlink -f -- "$0" 2>/dev/null) || real_script=$0
case $real_script in */*) ;; *) real_script=./$real_script ;; esac
exec "${real_script%/*}/python" "$0" "$@"
' '''
"""
"""Runs a script with the Python beside it. The shell executes these lines, which Python reads as a string.

`readlink` matters only if the script is reached through a link. Everything else is built into the shell, so the script
also starts if the PATH has nothing but the environment's own folder.
"""


def link_package(site_packages: Path, repository: Path) -> None:
    """Let Python find the package by a relative path, with or without the .pth file."""
    if (site_packages / "consensus_lab" / "__main__.py").exists():
        return  # Somebody has installed a whole copy with `pip install .`, which needs no link.
    way_to_repository = os.path.relpath(repository, site_packages.resolve())
    _update(site_packages / "consensus_lab" / "__init__.py", FORWARDER.format(way_to_repository=way_to_repository))
    for file in site_packages.glob("*_consensus_lab.pth"):
        _update(file, f"{way_to_repository}\n")


def make_relocatable(script: Path) -> None:
    """Take the absolute path out of a command that pip has installed, such as `consensus-lab` or `pytest`."""
    if script.is_symlink() or not script.is_file():
        return
    with script.open("rb") as file:
        start = ABSOLUTE_START.match(file.read(4096))  # Some commands are large compiled programs.
    if start:
        script.write_bytes(RELATIVE_START + script.read_bytes()[start.end() :])


def follow_move(environment: Path, repository: Path) -> None:
    """If the environment is in a new place, renew the files that cannot do without an absolute path."""
    stamp = environment / ".location"
    if stamp.is_file() and stamp.read_bytes() == bytes(environment):
        return
    builder = venv.EnvBuilder()
    builder.setup_scripts(builder.ensure_directories(str(environment)))  # `activate`, for each shell
    # Unlike Python's own compiled files, pytest's keep the old path of their source.
    for folder in ("lessons", "tests"):
        for compiled in (repository / folder).rglob("*-pytest-*.pyc"):
            compiled.unlink(missing_ok=True)
    stamp.write_bytes(bytes(environment))


def _update(file: Path, text: str) -> None:
    if not file.is_file() or file.read_bytes() != text.encode():
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(text.encode())


def main() -> None:
    if sys.prefix == sys.base_prefix:
        sys.exit("Run this script with the Python of a virtual environment.")
    repository = Path(__file__).resolve().parents[1]
    try:
        link_package(Path(sysconfig.get_path("purelib")), repository)
        for script in Path(sysconfig.get_path("scripts")).iterdir():
            make_relocatable(script)
        follow_move(Path(sys.prefix), repository)
    except OSError as error:
        sys.exit(f"The installation cannot be completed: {error.filename}: {error.strerror}")


if __name__ == "__main__":
    main()
