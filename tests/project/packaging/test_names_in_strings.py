"""Every module that is named in a string exists. Neither an import nor mypy notices when one of them has moved.

tests/site/test_downloads.py does the same for the lists of the browser's downloads.
"""

import ast
import pkgutil
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conftest import REPO
from tests.tui.test_first_frame import NEVER_IN_FIRST_FRAME, NOT_FOR_START_PAGE

PACKAGE = REPO / "consensus_lab"
FULL_NAME = re.compile(r"(?<![\w./-])consensus_lab(?:\.[a-z_]\w*)+")
SIBLING = re.compile(r"\{__package__\}((?:\.\w+)+)")
IMPORT = re.compile(r"^from consensus_lab\S* import [\w, ]+$", re.MULTILINE)
FILE_IN_CATALOG = re.compile(r"^#\. (\w+/[\w/]+\.py)$", re.MULTILINE)
NO_MODULES = {"consensus_lab.audit", "consensus_lab.serve", "consensus_lab.lessons"}
"""Two loggers and a group of entry points."""


def exists(name: str) -> bool:
    """Whether a full name is that of a module, or of something inside one. Only the latter needs an import."""
    path = REPO.joinpath(*name.split("."))
    if (path / "__init__.py").is_file() or path.with_suffix(".py").is_file():
        return True
    try:
        pkgutil.resolve_name(name)
    except ImportError, AttributeError:
        return False
    return not path.is_dir()  # A folder that git has left behind for its __pycache__ can be imported, too.


def names_in(file: Path) -> Iterator[str]:
    text = file.read_text("utf-8")
    if file.suffix == ".py":
        package = ".".join(file.relative_to(REPO).parts[:-1])
        yield from (package + rest for rest in SIBLING.findall(text))
        text = IMPORT.sub("", text)
    yield from FULL_NAME.findall(text)


def test_a_stale_name_is_noticed():
    assert exists("consensus_lab.course.steps.own_rules.joined")
    assert not exists("consensus_lab.course.steps.own_rules.gone")
    assert not exists("consensus_lab.steps.own_rules")


@pytest.mark.parametrize(
    "pattern",
    [
        "consensus_lab/**/*.py",  # the modules that a child Python runs with -m, and those that are imported late
        "consensus_lab/**/templates/**/*.*",  # kits, and the files of `new`
        "site/pages/**/*.js",
    ],
)
def test_every_full_name_exists(pattern):
    """The migrations are left out, because they have to name what is gone."""
    files = [file for file in REPO.glob(pattern) if "migrations" not in file.relative_to(REPO).parts]
    named = {name: file for file in files for name in names_in(file)}
    assert named
    assert {name: file for name, file in named.items() if name not in NO_MODULES and not exists(name)} == {}


def test_every_module_that_the_screen_preloads_or_must_not_load_exists():
    names = [*NEVER_IN_FIRST_FRAME, *NOT_FOR_START_PAGE]
    sources = [(PACKAGE / "tui" / file).read_text("utf-8") for file in ("app.py", "preloading.py")]
    for node in ast.walk(ast.parse("\n".join(sources))):
        match node:
            case ast.Call(ast.Name("imports"), arguments):
                names += [argument.value for argument in arguments]
    assert "narrator.rounds" in names
    assert [name for name in names if not exists(f"consensus_lab.{name}")] == []


def test_every_file_that_a_catalog_names_exists():
    catalogs = PACKAGE.glob("language/*/*.po")
    named = {name for catalog in catalogs for name in FILE_IN_CATALOG.findall(catalog.read_text("utf-8"))}
    assert named
    assert [name for name in sorted(named) if not (PACKAGE / name).is_file()] == []
