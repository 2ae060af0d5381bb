"""Projects, in which a student writes a whole protocol from an almost empty file. Tests judge only its behavior.

A project is a lesson whose tests stand in classes marked `@stage`. A stage takes the place of an exercise in every
command, so `learn`, `grade`, the kits and the site need to know little about projects.

- `outline`: the stages of a project, read from its tests without running them.
- `runs`: `survives`, which lets the fuzzer play a student's protocol and reports a run that fails.
- `searches`: `survives_every_schedule`, which does the same with the model checker.
- `guards`: what a rule must not do in any stage. The guards are `clocks`, `floods` and `shared_variables`, and they
  find the line to blame with `student_source`.
- `used_files`: the student's files of other lessons, which a project can build on.
- `bank`: the solutions and the known bugs of a project; `project_check` tries them for `lesson check`.

Begin with `runs`.
"""

from collections.abc import Callable
from typing import Any, overload

__all__ = ["bug", "stage"]


@overload
def stage[T](tests: type[T], /) -> type[T]: ...


@overload
def stage[T](*, extra: bool = False) -> Callable[[type[T]], type[T]]: ...


def stage(tests: Any = None, /, *, extra: bool = False) -> Any:
    """Mark a class of tests as a stage. The points of an `extra` stage come on top: the project is done without it."""

    def mark(test_class: Any) -> Any:
        test_class.is_stage = True
        test_class.is_extra = extra
        return test_class

    if tests is None:  # used as ``@stage(extra=True)``
        return mark
    return mark(tests)  # used as a bare ``@stage``


def bug[T](stage: str = "", *, replaces: str = "", lesson: str = "", unseen: str = "") -> Callable[[T], T]:
    """Mark a class of wrong_answers.py as a known bug, which the tests of the stage named `stage` must catch.

    The docstring of the class says what is wrong. The class is graded in place of its base class, or of the class that
    `replaces` names. If the bug belongs in the file of another lesson that the project uses, `lesson` names that
    lesson. If no stage can catch the bug, `unseen` says why.

    The decorator does nothing when it runs. The module `bank` reads its arguments from the source, so they must be
    string literals.
    """
    return lambda wrong_class: wrong_class
