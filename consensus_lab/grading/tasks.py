"""Finds in a lesson's handout the task of one exercise, and the calls that its code can use. Both are Markdown."""

from __future__ import annotations

import inspect
import re
import textwrap

from consensus_lab.grading import is_of_grader
from consensus_lab.grading.lessons import Exercise, Lesson, find_lesson
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_modules import load_module

EXPLAINS_CONTEXT = "01_two_phase_commit"
"""The lesson whose handout has the table of the methods of `ctx`. Lessons without such a table borrow it."""


def task_of(exercise: Exercise, readme: str) -> str:
    """Return the part of a handout about one exercise: the section with its number, or the list item with its name."""
    text = readme + "\n"
    section_pattern = (
        rf"^### (?:\d+\. .*\D)?{exercise.number}\. .*\n"  # a heading with its number, perhaps after other numbers
        r"((?:(?!###? ).*\n)*)"  # the lines up to the next heading
    )
    if section := re.search(section_pattern, text, re.MULTILINE):
        return section[1]
    item_pattern = (
        rf"^\d+\. \*\*`?{exercise.name}\b.*?\*\*"  # a numbered item that begins with the name in bold
        r"(.*\n(?: .*\n|\n)*)"  # the rest of its line, and the indented or empty lines below
    )
    item = re.search(item_pattern, text, re.MULTILINE)
    item_text = item[1] if item else ""
    first_paragraph, _, rest = item_text.partition("\n\n")
    return f"{first_paragraph.strip()}\n\n{textwrap.dedent(rest)}"


def available_calls(lesson: Lesson, exercise: Exercise, handout: str) -> str:
    """Return Markdown that lists what an exercise's code can use: tables of calls, and the imported message classes.

    The tables come from the handout, except those that are already part of an exercise's task.
    """
    namespace = vars(load_module(lesson.folder / "exercise.py"))
    all_tasks = "".join(task_of(other, handout) for other in lesson.exercises)
    tables = [table for table in _tables_of_calls(handout) if table not in all_tasks]
    if not lesson.is_project:
        # Show a table of the methods of `ctx` exactly if the exercise uses `ctx`. If necessary, borrow the table.
        if not _uses_context(namespace[exercise.name]):
            tables = [table for table in tables if "`ctx." not in table]
        elif not any("`ctx." in table for table in tables):
            lender = find_lesson(EXPLAINS_CONTEXT)
            tables += _tables_of_calls(lender.read(lender.in_my_language("README.md")))

    # In a lesson without messages, an exercise needs only the values that its task or its signatures name.
    has_messages = lesson.is_project or any(_uses_context(namespace[other.name]) for other in lesson.exercises)
    mentions = "" if has_messages else task_of(exercise, handout) + _signatures(namespace[exercise.name])
    all_tables = "".join(tables)
    unlisted_forms = []  # constructor calls, such as `Vote(term)`, that no table mentions
    for value in namespace.values():
        if isinstance(value, type) and _is_value(value):
            fields = ", ".join(inspect.signature(value).parameters)
            form = f"`{value.__name__}({fields})`"
            is_needed = has_messages or value.__name__ in mentions
            if is_needed and form not in all_tables:
                unlisted_forms.append(form)
    paragraphs = list(tables)
    if unlisted_forms:
        paragraphs.append(tr("Messages, records and other values: {forms}", forms=", ".join(unlisted_forms)))
    return "\n".join(paragraphs).strip()


def _signatures(exercise_class: type) -> str:
    """Return the signatures of the methods that the student writes in this class, as one text."""
    methods = filter(inspect.isfunction, vars(exercise_class).values())
    return " ".join(str(inspect.signature(method)) for method in methods)


def _uses_context(exercise_class: type) -> bool:
    """Return whether any method that the student writes in this class has a parameter `ctx`."""
    methods = [member for member in vars(exercise_class).values() if inspect.isfunction(member)]
    return any("ctx" in inspect.signature(method).parameters for method in methods)


def _tables_of_calls(handout: str) -> list[str]:
    """Return the Markdown tables in which at least a third of the rows begin with a call, such as `ctx.send(...)`."""
    tables = []
    for table in re.findall(r"(?:^\|.*\n)+", handout, re.MULTILINE):
        rows = table.count("\n") - 2  # The first two lines are the table's header.
        rows_with_call = len(re.findall(r"^\| `[^|]*\(", table, re.MULTILINE))
        if 3 * rows_with_call >= rows:
            tables.append(table)
    return tables


def _is_value(candidate: type) -> bool:
    """Return whether a class is a frozen dataclass or a named tuple, as messages are, and is not the grader's own."""
    dataclass_options = getattr(candidate, "__dataclass_params__", None)
    is_frozen_dataclass = getattr(dataclass_options, "frozen", False)
    is_named_tuple = hasattr(candidate, "_fields")
    return (is_frozen_dataclass or is_named_tuple) and not is_of_grader(candidate.__module__)
