"""The table of old import paths: the script that writes it, and where its rows lead."""

import importlib
import importlib.util
import subprocess
import symtable
import sys
from pathlib import Path

import pytest

from consensus_lab.migrations.import_paths import _present_path, moved
from tests.released.history import COMMITS
from tests.released.moves import rows, sources_at

VOTE = 'def count(votes, members):\n    """Whether most members agree."""\n    return len(votes) > len(members) // 2\n'
TIMER = 'class Timer:\n    """Fires once, after some seconds."""\n    seconds: float = 1.0\n'
LIMIT = "LIMIT = 3\n"


@pytest.mark.parametrize(
    ("now", "expected"),
    [
        ({"a/votes.py": VOTE + TIMER + LIMIT}, {}),
        ({"b/votes.py": VOTE + TIMER + LIMIT}, {"a.votes": "b.votes"}),
        ({"a/__init__.py": LIMIT + VOTE + TIMER}, {"a.votes": "a"}),
        ({"a/votes.py": VOTE + LIMIT, "a/time.py": TIMER}, {"a.votes:Timer": "a.time:Timer"}),
        ({"a/one.py": VOTE + LIMIT, "a/two.py": TIMER}, {"a.votes": "a.one", "a.votes:Timer": "a.two:Timer"}),
        ({"a/votes.py": VOTE + LIMIT + TIMER.replace("Timer", "Alarm")}, {"a.votes:Timer": "a.votes:Alarm"}),
        ({"a/votes.py": TIMER + LIMIT, "b/other.py": "def count(text):\n    return text.count(' ')\n"}, {}),
        ({"a/__init__.py": '"""A package."""\n'}, {"a.votes": "a"}),
    ],
    ids=["same", "moved", "folded", "one name moved", "split", "renamed", "a stranger of that name", "deleted"],
)
def test_the_script_finds_where_things_went(now: dict[str, str], expected: dict[str, str]):
    assert rows({"a/votes.py": VOTE + TIMER + LIMIT}, now) == expected


@pytest.mark.long
def test_every_row_leads_to_something():
    lost = []
    for old in moved():
        module, _, name = old.partition(":")
        try:
            getattr(importlib.import_module(module), name or "__name__")
        except (ImportError, AttributeError):
            lost.append(old)
    assert lost == [], "run 'python -m tests.released.moves'"


@pytest.mark.long
def test_no_old_path_hides_a_name_of_today():
    """Python stores an imported module in its parent, where it would replace a function or a table of that name.

    The parent's text is read, because in a running Python an earlier test may have replaced that name already.
    """
    hidden = []
    for old in (path for path in moved() if ":" not in path):
        parent, _, last = old.rpartition(".")
        module, file = vars(importlib.import_module(old)), vars(importlib.import_module(parent)).get("__file__")
        if "__file__" not in module and file and last in names_in(Path(file)):
            hidden.append(old)
    assert hidden == []


def names_in(file: Path) -> set[str]:
    table = symtable.symtable(file.read_text("utf-8"), str(file), "exec")
    return {name.get_name() for name in table.get_symbols() if name.is_assigned() or name.is_imported()}


def test_a_name_that_never_was_there_is_an_ordinary_error():
    with pytest.raises(ImportError, match="cannot import name 'nothing'"):
        exec("from consensus_lab.lab.catalogue import nothing")
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("consensus_lab.serve.nothing")


@pytest.mark.parametrize("module", ["check.liveness", "check.liveness.eventually", "check.symmetry"])
def test_a_missing_name_is_an_ordinary_error_where_rows_lead_in_a_circle(module: str):
    """`check.liveness` became a package with the module `eventually`, and later one module again."""
    assert not hasattr(importlib.import_module(f"consensus_lab.{module}"), "nothing")
    with pytest.raises(ImportError, match="cannot import name 'nothing'"):
        exec(f"from consensus_lab.{module} import nothing")
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module(f"consensus_lab.{module}.nothing")


@pytest.mark.parametrize(
    "table",
    [{"gone": "gone"}, {"gone": "lost", "lost": "gone"}, {"gone": "gone.deeper"}],
    ids=["to itself", "there and back", "ever deeper"],
)
def test_rows_that_never_reach_a_module_are_an_ordinary_error(table: dict[str, str], monkeypatch: pytest.MonkeyPatch):
    extra_rows = {f"consensus_lab.{old}": f"consensus_lab.{new}" for old, new in table.items()}
    for old, new in extra_rows.items():
        monkeypatch.setitem(moved(), old, new)
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("consensus_lab.gone")


@pytest.mark.long
@pytest.mark.parametrize("release", COMMITS)
def test_each_module_that_a_release_could_run_leads_to_one_that_can_be_run(release: str):
    guard = 'if __name__ == "__main__":'
    programs = [path for path, source in sources_at(COMMITS[release]).items() if guard in source]
    assert programs
    for path in programs:
        successor = _present_path("consensus_lab." + path.removesuffix(".py").replace("/", "."))
        assert guard in Path(importlib.util.find_spec(successor).origin).read_text("utf-8"), path


@pytest.mark.long
def test_python_runs_a_moved_module_by_its_old_path_with_its_arguments(tmp_path: Path):
    module = "consensus_lab.grading.servers.workers.process"
    line = [sys.executable, "-m", module, "missing.py", "master", "no-servers"]
    done = subprocess.run(line, cwd=tmp_path, capture_output=True, encoding="utf-8", check=False)
    assert (done.returncode, "missing.py" in done.stderr) == (2, True), done.stderr
