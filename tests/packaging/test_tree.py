"""What a visitor finds in the repository: few names at the top, short files, short functions, exact versions."""

import ast
import re
import subprocess
import tomllib
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from tests.conftest import REPO, needs

pytestmark = pytest.mark.long

REQUIRED = {"pyproject.toml", "README.md", "consensus_lab", "lessons", "tests", "site"}
"""The project's owner has fixed these names."""
ALLOWED = {
    *("ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md", "LICENSE"),
    *("constraints.txt", "Makefile", ".ci", ".github", ".gitignore", ".gitattributes"),
}
LONGEST_FILE = 400
LONGER = {
    "consensus_lab/tui/app.py": "one class with a short method for each key: Textual looks up actions on the app",
}
"""Files that may be longer, with the reason why each is one thing."""
LONGEST_FUNCTION = 50
WIDEST_FOLDER = 32


@cache
def files() -> tuple[Path, ...]:
    """Every file of the next commit, relative to the repository."""
    command = [needs("git"), "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    listed = subprocess.run(command, cwd=REPO, capture_output=True, text=True, check=True)
    return tuple(Path(name) for name in listed.stdout.split("\0") if name and (REPO / name).is_file())


def sources() -> Iterator[tuple[Path, str]]:
    return ((path, (REPO / path).read_text("utf-8")) for path in files() if path.suffix == ".py")


def length(function: ast.AST) -> int:
    return function.end_lineno - function.lineno + 1


def test_the_top_level_has_the_required_names_and_only_what_a_reader_or_a_tool_needs_besides():
    assert {path.parts[0] for path in files()} - ALLOWED == REQUIRED


def test_no_file_is_too_long_to_read_in_one_sitting():
    lines = {str(path): text.count("\n") for path, text in sources()}
    assert {path for path, count in lines.items() if count > LONGEST_FILE} == set(LONGER)


def test_no_folder_of_the_package_has_more_modules_than_a_reader_can_survey():
    modules = Counter(path.parent for path in files() if path.suffix == ".py" and path.parts[0] == "consensus_lab")
    assert {str(folder): count for folder, count in modules.items() if count > WIDEST_FOLDER} == {}


def test_no_function_is_longer_than_a_screen():
    functions = {
        f"{path}:{node.lineno} {node.name}": length(node)
        for path, text in sources()
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
    }
    assert {name: count for name, count in functions.items() if count > LONGEST_FUNCTION} == {}


def test_every_pinned_version_is_exact_and_names_no_place_to_download_from():
    pins = [line for line in (REPO / "constraints.txt").read_text("utf-8").splitlines() if not line.startswith("#")]
    assert [pin for pin in pins if not re.fullmatch(r"[a-z0-9.-]+==[\w.]+( ; [^@/]+)?", pin)] == []


def test_the_build_backend_is_pinned_to_the_version_that_the_tests_build_with():
    backend = tomllib.loads((REPO / "pyproject.toml").read_text("utf-8"))["build-system"]["requires"]
    pins = (REPO / "constraints.txt").read_text("utf-8").splitlines()
    assert [pin for pin in pins if pin.startswith("hatchling==")] == backend
