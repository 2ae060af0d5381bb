"""Decides for which exercises to offer the search for harm (`course/steps/harm.py`).

A verdict must not wait for this, so it only reads the lesson's files. It loads neither the tests nor the model checker.
"""

import ast
from importlib import import_module

from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.kernel import Process
from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.language.bad_input import BadInput

WHOLE_RUN_JUDGES = frozenset({"script", "storm", "crash_at_every_point", "withstands", "every_schedule"})
"""The names of the functions with which a test plays whole runs."""


def can_search(lesson: Lesson, exercise: Exercise) -> bool:
    """Whether the search can be expected to find the harm of a wrong answer to this exercise.

    It can if the tests search whole runs themselves, or if the rule is that of a node, which the protocol's invariants
    judge. For a part inside a node, such as a server's table of watches, the usual load hardly ever shows a mistake.
    """
    if lesson.is_project:  # Its failing test is a whole run already.
        return False
    try:
        judges = WHOLE_RUN_JUDGES & _names_in_tests(lesson, exercise)
        return _is_a_node(lesson, exercise) if judges == {"script"} else bool(judges)
    except BadInput, ImportError, AttributeError:
        # In a lesson that is not installed, exercise.py is the learner's own file, which may be half-written.
        return True


def _names_in_tests(lesson: Lesson, exercise: Exercise) -> set[str]:
    for statement in lesson.parsed("test_exercise.py").body:
        if isinstance(statement, ast.ClassDef) and statement.name == f"Test{exercise.name}":
            return {node.id for node in ast.walk(statement) if isinstance(node, ast.Name)}
    return set()


def _is_a_node(lesson: Lesson, exercise: Exercise) -> bool:
    """Whether the exercise derives from a process. A class that a teacher's lesson brings with it is taken for one."""
    for statement in lesson.parsed("exercise.py").body:
        if not (isinstance(statement, ast.ImportFrom) and (statement.module or "").startswith(PACKAGE_PREFIX)):
            continue
        for name in statement.names:
            if (name.asname or name.name) == exercise.base:
                base = getattr(import_module(str(statement.module)), name.name)
                return isinstance(base, type) and issubclass(base, Process)
    return True
