"""The loader translates the imports of a stored file, and leaves everything else about it alone."""

import ast
import pkgutil
import random
import subprocess
import sys

import pytest

from consensus_lab.course.steps.own_rules import FILE_HEADER
from consensus_lab.grading.lessons import course, find_lesson
from consensus_lab.grading.loading import load_remainder
from consensus_lab.grading.projects.used_files import used_file
from consensus_lab.language.bad_input import BadInput
from consensus_lab.migrations.moved_modules import MOVED, with_present_imports
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.saved_scenario import FILE as SAVED_TEST
from consensus_lab.site.reference import declared
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.teaching.own_server.own_lock import FILE_TEXT
from consensus_lab.zookeeper.teaching.simulation.messages import Write
from tests.conftest import REPO
from tests.migrations.lists import listed

STORED = listed("stored_imports.txt")
PUBLIC = {(module, name) for part in declared().values() for module, names in part.items() for name in names}
OLD = "consensus_lab.zookeeper.simulation"


def loaded(text, folder):
    file = folder / "exercise.py"
    file.write_text(text, "utf-8")
    return load_module(file)


def imports_in(text):
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.ImportFrom) and node.module.startswith("consensus_lab"):
            yield from ((node.module, alias.name) for alias in node.names)


def test_every_import_that_a_release_has_left_in_users_files_loads(tmp_path):
    module = loaded("".join(f"from {module} import {name}\n" for module, name in STORED), tmp_path)
    assert {name for _, name in STORED} <= set(vars(module))


def test_the_list_has_the_private_names_that_todays_files_import():
    """Otherwise a later move would break the files that users store today, and no test would notice."""
    stories = [file.read_text("utf-8") for file in scenario_files().values() if file.suffix == ".py"]
    templates = [file.read_text("utf-8") for file in REPO.glob("consensus_lab/cli/templates/*/*.py.txt")]
    generated = [FILE_HEADER.format(exercise=""), FILE_TEXT.format(sources=[])]
    assert stories
    assert templates
    imported = {pair for text in (*stories, *templates, *generated) for pair in imports_in(text)}
    assert imported - PUBLIC - set(STORED) == set()


def test_a_saved_test_imports_only_public_names_since_pytest_loads_it_without_us():
    text = SAVED_TEST.format(title="", name="", script="", function="test_it")
    assert set(imports_in(text)) <= PUBLIC


@pytest.mark.parametrize(("old", "new"), MOVED.items(), ids=list(MOVED))
def test_a_row_leads_from_a_path_that_is_gone_to_one_that_exists(old, new):
    assert pkgutil.resolve_name(f"consensus_lab.{new}")
    assert not (REPO / "consensus_lab" / f"{old.replace('.', '/')}.py").exists()
    assert not list((REPO / "consensus_lab" / old.replace(".", "/")).glob("*.py"))


@pytest.mark.parametrize(
    "text",
    [
        f"from {OLD}.messages import Write as found",
        f"from {OLD}.messages import *\nfound = Write",
        f"from {OLD}.messages import (  # noqa: F401 (some are unused)\n    Create,\n    Write,\n)\nfound = Write",
        f"from {OLD}.messages import Create, \\\n    Write\nfound = Write",
        f"from {OLD}.messages import(Write); found = Write",
        f"from {OLD} import messages\nfound = messages.Write",
        "from consensus_lab.zookeeper import simulation, jute, client\nfound = simulation.messages.Write",
        f"import {OLD}.messages as m\nfound = m.Write",
        f"from importlib import import_module\nfound = import_module('{OLD}.messages').Write",
        f"def late():\n    from {OLD}.messages import Write\n    return Write\nfound = late()",
        f"try:\n    from {OLD}.messages import Write as found\nexcept ImportError:\n    found = None",
    ],
)
def test_each_way_to_write_an_old_import_finds_todays_class(text, tmp_path):
    assert loaded(text, tmp_path).found is Write
    assert (tmp_path / "exercise.py").read_text("utf-8") == text


def test_names_that_have_gone_to_different_modules_keep_their_names_and_lines(tmp_path):
    text = "from consensus_lab.kernel.picture import (\n    Board,  # one\n    Event as E,\n)\nBoard, E\n1 / 0\n"
    with pytest.raises(BadInput, match="line 6: ZeroDivisionError"):
        loaded(text, tmp_path)


def test_a_misspelled_name_in_an_old_import_costs_only_that_name(tmp_path):
    file = tmp_path / "exercise.py"
    file.write_text(f"from {OLD}.messages import (\n    Wirte,\n    Write,\n)\n", "utf-8")
    assert load_remainder(file).module.Write is Write


def test_a_file_of_today_is_left_as_it_is():
    for lesson in course():
        for name in ("exercise.py", "solution.py", "test_exercise.py"):
            text = lesson.read(name)
            assert with_present_imports(text) == text, (lesson.name, name)


def test_any_text_keeps_the_numbers_of_its_lines(first_seed, amount):
    pieces = [f"from {OLD} import ", "from consensus_lab.kernel.picture import ", f"import {OLD}"]
    pieces += ["(", ")", "\n", "\n", ", ", " as ", "Event", "Board", "*", "# ", "\\", "'", ";"]
    chance = random.Random(first_seed)
    for _ in range(amount(2000, soak=200_000)):
        text = "".join(chance.choices(pieces, k=12))
        assert with_present_imports(f"{text}\nend").count("\n") == text.count("\n") + 1, text


def test_an_untouched_copy_with_old_imports_does_not_hide_the_answer_from_a_project(tmp_path):
    template = find_lesson("12").read("exercise.py")
    old_template = template.replace("zookeeper.teaching.simulation", "zookeeper.simulation")
    assert old_template != template
    answer = tmp_path / "lessons" / "12_locks" / "exercise.py"
    for file, text in {
        tmp_path / "12_locks" / "exercise.py": old_template,
        answer: find_lesson("12").read("solution.py"),
        tmp_path / "lessons" / "path.toml": "",
    }.items():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, "utf-8")
    assert used_file(tmp_path / "23_own_zookeeper" / "exercise.py", "12_locks") == answer


def test_importing_the_package_runs_no_migration():
    code = "import sys, consensus_lab.kernel; print([name for name in sys.modules if 'migrations' in name])"
    assert subprocess.check_output([sys.executable, "-c", code], text=True).strip() == "[]"
