"""Finds the answers for credit that students could copy from a file which a teacher hands out.

The usual case is the lesson's own protocol, which students get because its tests run it. A file has an answer if it has
the solution's code, or a method of the same name that passes the exercise's tests. Only the second needs a grading.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress

from consensus_lab.grading.course_solutions import COURSE_SOLUTIONS
from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.grade import GraderFailed, grade_text
from consensus_lab.grading.lessons import SOLUTIONS, Exercise, Lesson
from consensus_lab.grading.workbook import relative_to_cwd
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

GIVEN_AWAY = (
    "Students can copy the answer to {exercise} from {file}, although it earns points. Ask for a rule that only "
    "solution.py has, or give its tests 0 points."
)
FEWEST_CHARACTERS = 15
"""Shorter code, such as ``return True``, may stand in any file by chance."""
COMMENT = re.compile(r"#.*")


def notes_on_answers(lessons: Iterable[Lesson]) -> Iterator[str]:
    """Yield a sentence for each answer that is given away, and each file that has it."""
    for lesson in lessons:
        with suppress(BadInput, GraderFailed):  # Whoever checks the lesson reports why it cannot be read or run.
            for name, file in answers_given_away(lesson):
                yield tr(GIVEN_AWAY, exercise=name, file=relative_to_cwd(lesson.folder / file))


def answers_given_away(lesson: Lesson) -> Iterator[tuple[str, str]]:
    """Yield the name of a class that students must write, and that of a handed-out file with its answer."""
    of_the_course = () if lesson.own else COURSE_SOLUTIONS.get(lesson.name, ())
    exercises = [exercise for exercise in lesson.exercises if exercise.name not in of_the_course]
    if not exercises or not (lesson.folder / SOLUTIONS).is_file() or (lesson.is_project and of_the_course):
        return
    solutions = _classes_in(lesson.parsed(SOLUTIONS))
    texts = _texts_for_students(lesson)
    if lesson.is_project:  # Its stages share one answer, which consists of the classes in its template.
        for name in sorted(solutions.keys() & _classes_in(lesson.parsed("exercise.py")).keys()):
            methods = [member for member in solutions[name].body if isinstance(member, Function)]
            yield from ((name, file) for file, text in texts.items() if _has_code_of(methods, text))
        return
    for exercise in exercises:
        if exercise.name in solutions and _is_for_credit(lesson, exercise):
            rules = _rules_in(solutions[exercise.name], exercise)
            for file, text in texts.items():
                if _has_code_of(rules, text) or _has_passing_rules(lesson, exercise, file):
                    yield exercise.name, file


def _classes_in(module: ast.Module) -> dict[str, ast.ClassDef]:
    return {node.name: node for node in module.body if isinstance(node, ast.ClassDef)}


def _rules_in(definition: ast.ClassDef, exercise: Exercise) -> list[Function]:
    return [member for member in definition.body if isinstance(member, Function) and member.name in exercise.rules]


def _is_for_credit(lesson: Lesson, exercise: Exercise) -> bool:
    """False only if the exercise has no hidden tests, and each of its visible ones is plainly marked `points(0)`."""
    name = f"Test{exercise.name}"
    if lesson.hidden_tests is not None and name in read_text(lesson.hidden_tests):
        return True
    tests = _classes_in(lesson.parsed("test_exercise.py")).get(name)
    calls = [node for node in ast.walk(tests) if isinstance(node, ast.Call)] if tests else []
    marks = [call for call in calls if ast.unparse(call.func).rpartition(".")[2] == "points"]
    points = {ast.unparse(mark.args[0]) if mark.args else "1" for mark in marks}
    return not points or not points <= {"0", "0.0"}


# -- the same code -----------------------------------------------------------------------------------------------------


def _texts_for_students(lesson: Lesson) -> dict[str, str]:
    """The text files on the lesson's list, each in the form of `_without_layout`."""
    texts = {}
    for file in lesson.files:
        with suppress(BadInput):  # It is a picture, for example.
            texts[file] = _without_layout(lesson.read(file))
    return texts


def _without_layout(code: str) -> str:
    """This works on code inside a handout or a string, too, which could not be parsed."""
    without_comments = COMMENT.sub("", code).replace("'", '"')
    return re.sub(r"[\s(),]", "", without_comments)


def _has_code_of(methods: list[Function], text: str) -> bool:
    bodies = []
    for method in methods:
        statements = method.body if ast.get_docstring(method) is None else method.body[1:]
        bodies.append(_without_layout("\n".join(map(ast.unparse, statements))))
    return sum(map(len, bodies)) >= FEWEST_CHARACTERS and all(body in text for body in bodies)


# -- other code that passes --------------------------------------------------------------------------------------------


def _has_passing_rules(lesson: Lesson, exercise: Exercise, file: str) -> bool:
    """Whether some class of a module has rules that pass the tests when they are pasted into the exercise."""
    if not file.endswith(".py") or file == "exercise.py":
        return False
    try:
        classes = _classes_in(lesson.parsed(file))
    except BadInput:
        return False
    for definition in classes.values():
        if rules := _rules_in(definition, exercise):
            pasted = _solution_with(lesson, exercise, rules, file)
            report = grade_text(lesson, pasted, only=exercise.name, briefly=True, explain=False)
            if exercise.name in report.own_work().passed:
                return True
    return False


def _solution_with(lesson: Lesson, exercise: Exercise, rules: list[Function], file: str) -> str:
    """The text of solution.py with these rules in place of its own, and with the names that their file offers."""
    module = lesson.parsed(SOLUTIONS)
    solution = _classes_in(module)[exercise.name]
    by_name = {rule.name: rule for rule in rules}
    for own_rule in _rules_in(solution, exercise):
        if own_rule.name in by_name:
            own_rule.args = by_name[own_rule.name].args
            own_rule.body = by_name[own_rule.name].body
    if file in lesson.modules:
        # The import goes first, so that it can't replace any of the solution's own names.
        has_docstring = ast.get_docstring(module) is not None
        futures = [node for node in module.body if isinstance(node, ast.ImportFrom) and node.module == "__future__"]
        position = len(futures) + (1 if has_docstring else 0)
        module.body.insert(position, ast.ImportFrom(file.removesuffix(".py"), [ast.alias("*")], level=0))
    return ast.unparse(module)
