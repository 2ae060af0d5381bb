"""The recipes of the lessons' solutions pass the tests of the library's recipes. `taught.py` is the table of cases.

Sharing a path with Curator is left out for all of them, because no exercise asks for it.
"""

import ast
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from consensus_lab.check import Falsified
from tests.zookeeper.recipes import trials_of_data as data
from tests.zookeeper.recipes.searching import Bound, Trial, search
from tests.zookeeper.recipes.taught import LESSONS, LOST_CONNECTION, REPLACED_CLIENT, TAUGHT, WITHOUT_TESTS, Taught
from tests.zookeeper.recipes.test_repeated_use import LARGE, SMALL, WITH_AN_EXPIRY, named

ROOT = LESSONS.parent
ON_A_REAL_SERVER = (
    "tests/zookeeper/recipes/test_first_use.py",
    "tests/zookeeper/connect/test_recipes_in_one_client.py",
    "tests/zookeeper/connect/test_cancelled_recipes.py",
    "tests/zookeeper/connect/test_long_use.py",
    "tests/zookeeper/connect/test_ended_waits.py",
    "tests/zookeeper/interop/test_recipes_beside_kazoo.py",
)


def recipes_in(file: Path) -> Iterator[str]:
    """The names of the classes that extend a recipe of the library, or send requests of their own."""
    module = ast.parse(file.read_text(encoding="utf-8"))
    from_library = set()
    for node in ast.walk(module):
        if isinstance(node, ast.ImportFrom) and ".zookeeper.recipes" in (node.module or ""):
            from_library |= {alias.asname or alias.name for alias in node.names}
    for node in module.body:
        if isinstance(node, ast.ClassDef):
            extends_a_recipe = any(ast.unparse(base) in from_library for base in node.bases)
            if extends_a_recipe or "self.zk." in ast.unparse(node):
                yield node.name


def test_the_table_has_every_recipe_of_every_lesson() -> None:
    recipes = {name for file in LESSONS.glob("*/solution*.py") for name in recipes_in(file)}
    assert recipes == {*TAUGHT, *WITHOUT_TESTS} - {"WholeLock"}


def test_the_table_leaves_out_only_tests_that_exist() -> None:
    sources = "".join((ROOT / file).read_text(encoding="utf-8") for file in ON_A_REAL_SERVER)
    left_out = {name for recipe in TAUGHT.values() for name in recipe.left_out}
    assert left_out <= set(re.findall(r"^def (test_\w+)", sources, re.MULTILINE))


# -- in all schedules ------------------------------------------------------------------------------------------------

LIBRARY_BOUNDS = [*SMALL.items(), *WITH_AN_EXPIRY, *LARGE]


def bounds_of(recipe: Taught, trial: type[Trial]) -> list[Bound]:
    """The bounds of this trial, or of the one that it adapts, without the faults that the recipe need not survive."""
    trials_with_bounds = {each for each, _ in LIBRARY_BOUNDS}
    library_trial = next(base for base in trial.__mro__ if base in trials_with_bounds)
    bounds = [bound for each, bound in LIBRARY_BOUNDS if each is library_trial]
    if recipe.needs_its_nodes:
        bounds = [bound._replace(path_exists=True) for bound in bounds]
    if LOST_CONNECTION in recipe.lacks:
        bounds = [bound._replace(unlucky=(), resets=0) for bound in bounds]
    if REPLACED_CLIENT in recipe.lacks:
        bounds = [bound for bound in bounds if not bound.expiries]
    return list(dict.fromkeys(bounds))


SEARCHES = [
    (name, trial, bound)
    for name, recipe in TAUGHT.items()
    for trial in recipe.trials
    for bound in bounds_of(recipe, trial)
]


@pytest.fixture
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A search saves its counterexample in the working folder."""
    monkeypatch.chdir(tmp_path)


@pytest.mark.long
@pytest.mark.soak(
    in_ci=["WholeLock-Lock-2+1, c1 unlucky", "Increment-Counter-2+1, c1 unlucky"],
    covering="the two recipes that look for their own write after a lost reply",
)
@pytest.mark.parametrize(("name", "trial", "bound"), SEARCHES, ids=named)
@pytest.mark.usefixtures("_in_an_empty_folder")
def test_it_keeps_the_promise_of_the_librarys_recipe(name: str, trial: type[Trial], bound: Bound) -> None:
    assert search(trial(TAUGHT[name].kind), bound).proved


@pytest.mark.long
@pytest.mark.usefixtures("_in_an_empty_folder")
def test_the_search_refutes_a_solution_whose_assumption_is_broken() -> None:
    with pytest.raises(Falsified, match="ConnectionLoss"):
        search(data.Counter(TAUGHT["CompareAndSet"].kind), SMALL[data.Counter])


# -- on a real server ------------------------------------------------------------------------------------------------


def run_library_tests(name: str, tmp_path: Path, selection: str = "not Apache") -> subprocess.CompletedProcess[str]:
    """Run them in a process of their own, because the plugin changes the library's classes."""
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", f"--basetemp={tmp_path / 'child'}"]
    command += ["-p", "tests.zookeeper.recipes.stand_in", f"--stand-in={name}"]
    command += ["-k", f"not eager and {selection}", *ON_A_REAL_SERVER]
    return subprocess.run(command, cwd=ROOT, capture_output=True, encoding="utf-8", check=False)


@pytest.mark.soak_only(ci_runs="test_those_tests_refute_a_lock_that_overlooks_its_deleted_node", cases=["WholeLock"])
@pytest.mark.parametrize("name", [name for name, recipe in TAUGHT.items() if recipe.replaces])
def test_it_passes_the_librarys_tests_on_a_real_server(name: str, tmp_path: Path) -> None:
    run = run_library_tests(name, tmp_path)
    assert run.returncode == 0, run.stdout + run.stderr
    callers = re.search(r"^[1-9]\d* tests have called the lesson's recipe", run.stdout, re.MULTILINE)
    assert callers, run.stdout
    print(f"{name}: {callers[0]}")


@pytest.mark.long
def test_those_tests_refute_a_lock_that_overlooks_its_deleted_node(tmp_path: Path) -> None:
    run = run_library_tests("OverlooksItsDeletedNode", tmp_path, "place_in_line_is_deleted")
    assert run.returncode == 1
    assert "DID NOT RAISE" in run.stdout
