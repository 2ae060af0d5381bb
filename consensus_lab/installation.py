"""What else is installed: this Python, optional libraries, and the protocols and lessons that other packages offer.

A package offers protocols and lessons by entry points in its pyproject.toml::

    [project.entry-points."consensus_lab.protocols"]
    raft = "raft_lab.raft"     # a module with a function `cast`; see protocols/AUTHORS_GUIDE.md

    [project.entry-points."consensus_lab.lessons"]
    raft = "raft_lab.lessons"  # a package whose folders are lessons

If the course later adds a protocol or a lesson with a name that an installed package uses, the package keeps that name.
But the names that the course had in release 0.4.0 are reserved. `plugins/descriptor.py` lists them.
"""

import importlib.util
import sys
from collections.abc import Mapping
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from consensus_lab import __version__
from consensus_lab.language.command_lines import shell_line, shell_program

# These are the two groups of entry points.
PROTOCOLS = "consensus_lab.protocols"
LESSONS = "consensus_lab.lessons"

IN_BROWSER = "consensus_lab_entry_points"
"""Nothing is installed in the browser's Python, so the site's build writes the entry points into this module."""


@cache
def offered(group: str) -> Mapping[str, str]:
    """Return the entry points of a group: the path of each module, by the name that its package gives it."""
    is_in_browser = importlib.util.find_spec(IN_BROWSER) is not None
    if is_in_browser:
        groups = importlib.import_module(IN_BROWSER).GROUPS
        return dict(groups.get(group, {}))
    # This import is delayed, because it takes longer than most commands take to run.
    from importlib.metadata import entry_points

    return {entry.name: entry.value for entry in sorted(entry_points(group=group))}


def file_of(place: str) -> str:
    """Return the file of the module at this import path without importing it, or an empty text if there is none."""
    try:
        spec = importlib.util.find_spec(place)
    except Exception, SystemExit:  # The packages above the module are imported, and they may raise anything.
        return ""
    if spec is None or spec.origin is None:
        return ""
    return spec.origin


HANDOUT_VERSION = Path(__file__).with_name("handout_version.txt")
"""Only a package that a teacher has built for her students has this file."""


def package_version() -> str:
    """Return the version that pip knows this package by. A teacher's package adds a part to that of the release."""
    return HANDOUT_VERSION.read_text("utf-8") if HANDOUT_VERSION.is_file() else __version__


def subject_folders() -> dict[str, Path]:
    """Return the folders of the course's own subjects, by the names of their packages.

    A subject's folder is one that has a `protocol.toml`, either in `protocols/` or at the top level of this package.
    """
    root = Path(__file__).parent
    descriptors = sorted(root.glob("protocols/*/protocol.toml")) + sorted(root.glob("*/protocol.toml"))
    folders = {}
    for descriptor in descriptors:
        folder = descriptor.parent
        package = ".".join(folder.relative_to(root.parent).parts)  # consensus_lab.protocols.NAME
        folders[package] = folder
    return folders


# -- child processes ---------------------------------------------------------------------------------------------------

_SITE_IN_WHEEL = Path(__file__).resolve().with_name("_site")
SITE_SOURCES = _SITE_IN_WHEEL if _SITE_IN_WHEEL.is_dir() else _SITE_IN_WHEEL.parents[1] / "site"
"""The pages of the course. A wheel has them inside the package, and a student's kit has none."""

CHILD_MAIN = str(Path(__file__).absolute().with_name("child_main.py"))


def python_command(*arguments: str, with_working_folder: bool = False) -> list[str]:
    """Return the command for a child Python with these arguments, such as ``"-m", "consensus_lab", "play"``.

    Python would put the working folder first on the import path, where a student's queue.py replaces the standard
    module. The option -P prevents that. `with_working_folder` puts the folder last instead, so that a user's code can
    still import from it. With -m and -c, the child gets this very copy of the package.
    """
    command = [sys.executable, "-P"]
    if arguments[0] in ("-m", "-c"):
        command.append(CHILD_MAIN)
        if with_working_folder:
            command.append("--working-folder")
    return [*command, *arguments]


# -- optional libraries ------------------------------------------------------------------------------------------------

NEEDED = {
    "book": "beautifulsoup4>=4.13 pypdf>=6",
    "cluster": "distributed>=2026.8",
    "metrics": "prometheus-client>=0.21",
    "site": "jieba>=0.42.1",
    "snappy": "cramjam>=2.11",
    "tls": "cryptography>=42",
    "web": "textual-serve>=1.1.3,<2",
}
"""For each of these extras in pyproject.toml, the libraries without which its feature cannot be used."""


def install_command(extra: str) -> str:
    """Return the shell command that installs the libraries of this extra, for the Python that is running.

    The command names the libraries, because consensus-lab is not on PyPI, where pip would look for the extra.
    """
    return command_to_install(*NEEDED[extra].split())


def command_to_install(*libraries: str) -> str:
    """Return the shell command that installs these libraries, for the Python that is running."""
    if find_spec("pip"):
        return f"{shell_program(sys.executable)} -m pip install {shell_line(libraries)}"
    # An environment without pip was made by uv.
    return shell_line(["uv", "pip", "install", "--python", sys.executable, *libraries])
