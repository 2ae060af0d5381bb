"""The examples in the packages' docstrings run, and each package at the top has one."""

import ast
import doctest
from pathlib import Path

import pytest

from tests.conftest import REPO

PACKAGE = REPO / "consensus_lab"


def example_in(file: Path) -> doctest.DocTest:
    """The example starts without any names, as it does for a reader who types it in, so it must show its imports."""
    docstring = ast.get_docstring(ast.parse(file.read_text("utf-8")), clean=False) or ""
    name = ".".join(file.parent.relative_to(REPO).parts)
    return doctest.DocTestParser().get_doctest(docstring, {"__name__": "__main__"}, name, str(file), lineno=0)


WITH_EXAMPLES = [file for file in sorted(PACKAGE.rglob("__init__.py")) if b">>> " in file.read_bytes()]


def test_each_package_at_the_top_has_an_example():
    files = sorted(PACKAGE.glob("*/__init__.py"))
    assert PACKAGE / "kernel" / "__init__.py" in files
    assert [file.parent.name for file in files if not example_in(file).examples] == []


@pytest.mark.parametrize("file", WITH_EXAMPLES, ids=lambda file: file.parent.relative_to(REPO).as_posix())
def test_the_example_prints_what_it_shows(file: Path):
    report: list[str] = []
    results = doctest.DocTestRunner(verbose=False).run(example_in(file), out=report.append)
    assert results.attempted > 0
    assert results.failed == 0, "".join(report)
