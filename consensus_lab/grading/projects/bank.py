"""The answers that come with a project: its solutions, and its bank of known bugs.

Each of them can be written into a folder and graded like a student's submission (see `hand_in`).
"""

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.projects.outline import DecoratorArguments, decorator_arguments
from consensus_lab.grading.projects.used_files import handed_in_as
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.line_breaks import summary_line

SECRET_IMPORT = re.compile(r"^(\s*)(from|import) ((?:solution|wrong_answers)(?:_\w+)?)\b( as\b)?", re.MULTILINE)
"""The beginning of a line that imports solutions or wrong answers, such as ``from solution_raft``."""


@dataclass(frozen=True)
class Answer:
    """An answer that comes with a project: either a correct solution, or a solution with one known bug.

    A bug is a class or function that takes the place of one in a solution. For a correct solution only `module` is set.
    """

    module: str  # the file that contains the solution or the bug, without .py
    name: str = ""  # the buggy class or function
    what: str = ""  # what is wrong with it
    stage: str = ""  # the stage (class of tests) that must catch the bug
    unseen: str = ""  # if no stage can catch the bug, the reason
    replaces: str = ""  # the name in the solution whose place it takes
    solution: str = ""  # the module of that solution
    lesson: str = ""  # the earlier lesson in whose file the bug is; empty if it is in the project's own file


def solutions(project: Lesson) -> list[Answer]:
    """Return solution.py, and then the files solution_NAME.py."""
    return [Answer(file.stem) for file in sorted(project.folder.glob("solution*.py"))]


def known_bugs(project: Lesson) -> list[Answer]:
    """Return all that is marked `@bug` in wrong_answers.py and wrong_answers_NAME.py. Raises BadInput."""
    bugs: list[Answer] = []
    for file in sorted(project.folder.glob("wrong_answers*.py")):
        bugs += _bugs_in(project, file)
    return bugs


def _bugs_in(project: Lesson, file: Path) -> Iterator[Answer]:
    module = project.parsed(file.name)
    for definition in module.body:
        if not isinstance(definition, ast.ClassDef | Function):
            continue
        arguments = decorator_arguments(definition, "bug")
        if arguments is not None:
            yield _read_bug(project, file, module, definition, arguments)


def _read_bug(
    project: Lesson, file: Path, module: ast.Module, definition: ast.ClassDef | Function, arguments: DecoratorArguments
) -> Answer:
    """Describe one definition that is marked `@bug`, and fill in what the decorator's arguments leave open."""
    # The first argument of `@bug` names the stage (class of tests) that must catch the bug.
    positional_stage = arguments.positional[0] if arguments.positional else ""
    used_lesson = arguments.keywords.get("lesson", "")
    base_module, base_name = _imported_base(module, definition.name)

    # By default a bug replaces its base class, if exercise.py has a class of that name, and else the first class there.
    required_names = _names_to_hand_in(find_lesson(used_lesson) if used_lesson else project)
    default_target = base_name if base_name in required_names else required_names[0]

    # A bug is only one class or function, so a solution supplies all the others. If the project has several
    # solutions, it is the one that defines the bug's base class.
    if used_lesson:
        solution = f"solution_{used_lesson}"
    elif base_module.startswith("solution") and (project.folder / f"{base_module}.py").is_file():
        solution = base_module
    else:
        solution = Path(SOLUTIONS).stem

    return Answer(
        module=file.stem,
        name=definition.name,
        what=summary_line(ast.get_docstring(definition)) or definition.name,
        stage=arguments.keywords.get("stage", positional_stage),
        unseen=arguments.keywords.get("unseen", ""),  # why no stage can catch this bug, if that is so
        replaces=arguments.keywords.get("replaces") or default_target,
        solution=solution,
        lesson=used_lesson,
    )


def _names_to_hand_in(lesson: Lesson) -> list[str]:
    """Return the names of the classes in exercise.py, and then those of its functions. The default is ``Server``."""
    statements = lesson.parsed("exercise.py").body
    classes = [node.name for node in statements if isinstance(node, ast.ClassDef)]
    functions = [node.name for node in statements if isinstance(node, Function)]
    return (classes + functions) or ["Server"]


def _imported_base(module: ast.Module, class_name: str) -> tuple[str, str]:
    """Return the module and the name of the nearest imported class from which this one inherits, or two empty texts."""
    local_classes = {node.name: node for node in module.body if isinstance(node, ast.ClassDef)}
    imported: dict[str, tuple[str, str]] = {}
    for node in module.body:
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                imported[alias.asname or alias.name] = (node.module or "", alias.name)

    queue = [class_name]
    while queue:
        name = queue.pop(0)
        if name in local_classes:
            # Each class is visited once. So in ``class Server(Server)``, the base is looked up among the imports.
            bases = local_classes.pop(name).bases
            queue += [ast.unparse(base) for base in bases]
        elif name in imported:
            return imported[name]
    return "", ""


# -- handing in --------------------------------------------------------------------------------------------------------
# The grader lets no submission import a module that is named like a solution or like wrong answers. So the copies of
# those modules get the prefix ``bank_``, and all imports of them are rewritten.


def hand_in(project: Lesson, answer: Answer | None, folder: Path) -> Workbook:
    """Write an answer into a folder, as a student would have it. For None, write the project as it is shipped."""
    texts = _supporting_files(project)  # the contents of the files to write, by name
    if answer is None:
        texts = {"exercise.py": project.read("exercise.py")}
    elif not answer.name:  # a correct solution
        texts["exercise.py"] = project.read(f"{answer.module}.py")
    elif answer.lesson:  # a bug in the file of an earlier lesson that the project uses
        texts["exercise.py"] = project.read(SOLUTIONS)
        texts[handed_in_as(answer.lesson)] = _file_with_bug(answer, answer.lesson)
    else:  # a bug in the project's own file
        texts["exercise.py"] = _file_with_bug(answer, project.name)

    folder.mkdir(parents=True, exist_ok=True)
    for file_name, text in texts.items():
        (folder / file_name).write_text(SECRET_IMPORT.sub(_import_of_copy, text), encoding="utf-8")
    return Workbook(project, folder / "exercise.py")


def _supporting_files(project: Lesson) -> dict[str, str]:
    """Return the files that an answer may import, as texts by file name.

    They are copies of the project's solutions and wrong answers, and a solution of each lesson that it builds on. The
    copies get the prefix ``bank_``, because the grader blocks imports under their real names.
    """
    texts = {}
    for file in project.secrets:
        if file.suffix == ".py":
            texts[f"bank_{file.name}"] = project.read(file.name)
    for used_lesson in project.uses:
        solution = find_lesson(used_lesson).read(SOLUTIONS)
        texts[f"bank_solution_{used_lesson}.py"] = solution
        texts[handed_in_as(used_lesson)] = solution
    return texts


def _file_with_bug(bug: Answer, lesson_name: str) -> str:
    """Write a module that imports a whole solution, and then replaces one of its names with the known bug."""
    return (
        f'"""Lesson {lesson_name}: with the known bug {bug.name}."""\n\n'
        f"from {bug.solution} import *\n"
        f"from {bug.module} import {bug.name} as {bug.replaces}\n"
    )


def _import_of_copy(match: re.Match[str]) -> str:
    """Rewrite an import of a solution so that it imports the copy, but binds the same names as before.

    For example, ``import solution`` becomes ``import bank_solution as solution``.
    """
    indent, keyword, module, as_keyword = match.groups("")
    if keyword == "import" and not as_keyword:
        return f"{indent}import bank_{module} as {module}"
    return f"{indent}{keyword} bank_{module}{as_keyword}"
