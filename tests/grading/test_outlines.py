"""A built-in lesson stays the same lesson, whatever a student writes into its template."""

import ast
import json
import shutil
from dataclasses import asdict

import pytest

from consensus_lab.grading.credit.signed_log import orders_for
from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.grading.outlines import OUTLINES, ClassOutline, checksum_of_class, checksum_of_file, source_of
from consensus_lab.language.line_breaks import summary_line
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.steps.methods import is_unwritten
from consensus_lab.work.written import has_work
from tests.conftest import REPO

HELPERS = "class Helper:\n    def help(self):\n        raise NotImplementedError\n\nimport no_such_module\n"
EDITS = {
    "solved": lambda lesson: HELPERS + lesson.read("solution.py"),
    "half-typed": lambda lesson: lesson.read("exercise.py").replace("raise NotImplementedError(", "return min((", 1),
    "emptied": lambda lesson: "",
}


def header_of(method):
    for argument in ast.walk(method.args):
        if isinstance(argument, ast.arg):
            argument.annotation = None
    keyword = "async def" if isinstance(method, ast.AsyncFunctionDef) else "def"
    decorators = "".join(f"@{ast.unparse(decorator)}\n    " for decorator in method.decorator_list)
    return f"{decorators}{keyword} {method.name}({ast.unparse(method.args)}):"


def entry_of(folder):
    lesson = Lesson(folder, own=True)  # Such a lesson is read without its outline.
    text = read_text(folder / "exercise.py")
    rules = {exercise.name: exercise.rules for exercise in lesson.exercises}
    preamble = []
    classes = []
    for node in ast.parse(text).body[1:]:
        if isinstance(node, ast.Import | ast.ImportFrom | ast.Try):
            preamble.append(ast.unparse(node))
        elif isinstance(node, Function):
            preamble.append(f"\n\n{header_of(node)}\n    raise NotImplementedError")
        elif isinstance(node, ast.ClassDef):
            methods = [part for part in node.body if isinstance(part, Function)]
            headers = tuple(header_of(method) for method in methods if method.name in rules.get(node.name, ()))
            bases = ", ".join(map(ast.unparse, node.bases))
            title = summary_line(ast.get_docstring(node))
            checksum = checksum_of_class(source_of(node.name, text))
            classes.append(asdict(ClassOutline(node.name, bases, title, headers, checksum)))
    return {"checksum": checksum_of_file(text), "preamble": preamble, "classes": classes}


def test_the_outlines_are_those_of_todays_templates(golden):
    entries = [f"{json.dumps(lesson.name)}: {json.dumps(entry_of(lesson.folder))}" for lesson in lessons()]
    golden(REPO / "lessons" / OUTLINES, "{\n" + ",\n".join(entries) + "\n}\n")


def in_a_clone(lesson, tmp_path):
    shutil.copytree(lesson.folder, tmp_path / lesson.name)
    shutil.copy(lesson.folder.with_name(OUTLINES), tmp_path)
    return Lesson(tmp_path / lesson.name)


@pytest.mark.soak(
    in_ci=[
        "03_paxos-solved",
        "09_sessions-emptied",
        "16_ensemble-half-typed",
        "21_log-solved",
        "23_own_zookeeper-solved",
    ],
    covering="each edit, an import for older kits, several rules in a class, and projects",
)
@pytest.mark.parametrize("edit", EDITS)
@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_an_edited_template_gives_the_same_exercises(lesson, edit, tmp_path):
    edited = in_a_clone(lesson, tmp_path)
    text = EDITS[edit](lesson)
    (edited.folder / "exercise.py").write_text(text, "utf-8")
    assert [asdict(each) for each in edited.exercises] == [asdict(each) for each in lesson.exercises]
    assert orders_for(edited).bases == orders_for(lesson).bases
    assert has_work(text, edited, ())
    assert not has_work(lesson.read("exercise.py"), edited, ()), "a true blank elsewhere is still no work"
    assert not has_work(edited.read("exercise.py"), edited, ())
    names = {name for name in vars(lesson.load_blanks()) if not name.startswith("__")}
    assert names <= set(vars(edited.load_blanks()))


def test_only_the_answered_class_is_replaced_even_in_a_file_from_windows(tmp_path):
    paxos = find_lesson("paxos")
    edited = in_a_clone(paxos, tmp_path)
    text = EDITS["half-typed"](paxos)
    (edited.folder / "exercise.py").write_text(text, "utf-8-sig", newline="\r\n")
    assert [each.name for each in paxos.exercises if not is_unwritten(text, edited, each.name)] == [
        "ForeseeingAcceptor"
    ]
    assert source_of("VotingAcceptor", paxos.read("exercise.py")) in edited.read("exercise.py")
    assert "min((" not in edited.read("exercise.py")


def test_an_exercise_that_a_teacher_has_added_is_not_taken_for_an_answer(tmp_path):
    edited = in_a_clone(find_lesson("paxos"), tmp_path)
    blank = 'class Eighth(Acceptor):\n    """Exercise 8: why?"""\n    def refuse(self): raise NotImplementedError\n'
    for name, code in {"exercise.py": blank, "solution.py": blank, "test_exercise.py": "class TestEighth: ..."}.items():
        (edited.folder / name).write_text(f"{read_text(edited.folder / name)}\n\n{code}", "utf-8")
    assert edited.exercises[-1].asked == "Eighth.refuse"
