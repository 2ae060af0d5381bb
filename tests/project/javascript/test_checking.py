"""`make check` fails for a type error or a lint error in a new JavaScript file, and for none in an old one."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import REPO, needs
from tests.project.javascript import checking

pytestmark = pytest.mark.long

OLD = "tests/project/compatibility/pyodide.mjs"
BAD = "export var twice = (number) => 2 * number;\n'text'.nothing();\n"
CLEAN = {
    "site/pages/player/new.js": """(function (lab) {
        /** @param {string} title */
        lab.rename = (title) => { document.title = lab.tr(title); };
    })(window.ConsensusLab);""",
    "tests/new.mjs": """import { hostname } from "node:os";
        import { twice } from "./project/compatibility/pyodide.mjs";
        console.log(twice(hostname().length), process.argv);""",
    "tests/new.cjs": 'console.log(require("node:os").hostname());',
}


def check(repo: Path, files: dict[str, str]) -> tuple[int, str]:
    """The result in a repository with these files, and an old one that is full of errors. Only tests/ is tracked."""
    needs("npm")
    for name, text in ({OLD: BAD} | files).items():
        (repo / name).parent.mkdir(parents=True, exist_ok=True)
        (repo / name).write_text(text, "utf-8")
    for words in (["init", "-q"], ["add", "tests"]):
        subprocess.run([needs("git"), *words], cwd=repo, check=True)
    command, variables = [sys.executable, "-m", "tests.project.javascript"], os.environ | {"PYTHONPATH": str(REPO)}
    done = subprocess.run(command, cwd=repo, env=variables, capture_output=True, text=True, check=False)
    return done.returncode, done.stderr


def test_clean_files_pass_even_if_they_import_an_old_one(tmp_path: Path):
    assert check(tmp_path, CLEAN) == (0, "")


@pytest.mark.parametrize(
    ("name", "text", "error"),
    [
        ("site/pages/new.js", "document.title = process.argv[0];", "Cannot find name 'process'"),
        ("tests/new.mjs", 'import { twice } from "./project/compatibility/pyodide.mjs";\ntwice(1).trim();', "TS2339"),
        ("site/a new (one).js", "debugger;", "no-debugger"),
    ],
)
def test_an_error_in_a_new_file_fails(tmp_path: Path, name: str, text: str, error: str):
    code, said = check(tmp_path, {name: text})
    assert code == 1
    assert name in said
    assert error in said
    assert OLD not in said


def test_npm_is_needed_only_for_a_new_file_and_its_absence_is_no_pass(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    check(tmp_path, {})
    monkeypatch.setattr(checking.shutil, "which", lambda name: None)
    assert checking.problems(tmp_path) == []
    (tmp_path / "new.js").touch()
    assert "npm is not installed" in checking.problems(tmp_path)[0]


def test_the_list_of_old_files_leaves_no_name_free_for_a_new_one():
    needs("git")
    assert checking.UNCHECKED - checking.scripts(REPO) == set()
