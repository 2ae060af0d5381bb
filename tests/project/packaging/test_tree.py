"""What a visitor finds in the repository: few names at the top, nothing overgrown, and exact versions."""

import ast
import re
import subprocess
import tomllib
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import grimp
import networkx
import pytest

from tests.conftest import REPO, needs

pytestmark = pytest.mark.long

REQUIRED = {"pyproject.toml", "README.md", "consensus_lab", "lessons", "tests", "site"}
"""The project's owner has fixed these names."""
ALLOWED = {
    *("ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md", "LICENSE"),
    *("constraints.txt", "Makefile", ".ci", ".github", ".gitignore", ".gitattributes", ".python-version"),
}
LONGEST_FILE = 1_000
LONGEST_FUNCTION = 50
WIDEST_PACKAGE = 40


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


def test_no_file_is_too_long_to_be_one_concept():
    assert {str(path): count for path, text in sources() if (count := text.count("\n")) > LONGEST_FILE} == {}


def test_no_package_has_more_modules_and_packages_than_a_reader_can_survey():
    modules = [path for path, _ in sources() if path.parts[0] == "consensus_lab" and path.stem != "__main__"]
    entries = Counter(path.parents[path.stem == "__init__"] for path in modules)
    assert {str(folder): count for folder, count in entries.items() if count > WIDEST_PACKAGE} == {}


def test_no_modules_import_each_other_in_a_circle():
    """Also not inside of functions. Annotations do not count: a part may name the type of the whole that holds it."""
    graph = grimp.build_graph("consensus_lab", exclude_type_checking_imports=True, cache_dir=None)
    imports = networkx.DiGraph({module: graph.find_modules_directly_imported_by(module) for module in graph.modules})
    circles = [sorted(part) for part in networkx.strongly_connected_components(imports) if len(part) > 1]
    assert not circles, circles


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
