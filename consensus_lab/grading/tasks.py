"""Finds in a lesson's handout the task of one exercise, and the calls that its code can use. Both are Markdown."""

# The start page imports this module, and needs no kernel.
__lazy_modules__ = ["consensus_lab.kernel", "consensus_lab.kernel.introspection"]

import inspect
import re
import textwrap
from typing import Any, NamedTuple

from consensus_lab.grading import is_of_grader
from consensus_lab.grading.lessons import Exercise, Lesson, find_lesson
from consensus_lab.kernel import Process
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.language.sentences import tr

EXPLAINS_CONTEXT = "01_two_phase_commit"
"""The lesson whose handout has the table of the methods of `ctx`. Lessons without such a table borrow it."""
RECIPES = "consensus_lab.zookeeper.recipes."
RECIPE_LIMITS = (
    "The simulator has no event loop and no real clock, so a recipe can't use the sleeps, events, tasks or timeouts of "
    "`asyncio`, or the module `time`. Use a `Watcher` to wait for a change, and `await self.zk.sleep(seconds)` to "
    "pause. Retry in a loop rather than by recursion, and prefer `self.zk.new_name()` to a random name."
)
"""What the code of a ZooKeeper client can't use. It is shown with the calls of every such exercise."""
REAL_SERVERS = re.compile(r"^## (?:On real servers|.*\{#on-real-servers\})\n((?:(?!## ).*\n)*)", re.MULTILINE)
KIND_OF_EXERCISE = re.compile(r"\A\n\*\*(Main exercise|Further exercise|主要练习|深入练习)\*\*\n")
"""Matches the line below an exercise's heading that calls it main or further. It is not a part of the task."""
CARD = re.compile(
    r"^<!-- begin card (?P<protocol>[\w-]+)(?: (?P<variant>[\w-]+))? -->\n.*?^<!-- end card -->$",
    re.MULTILINE | re.DOTALL,
)
"""Matches the copy of a protocol's rules card in a handout. `make handouts` writes the text between the comments."""


def heading_pattern(exercise: Exercise) -> str:
    """Return a pattern for the heading of an exercise's section. It has its number, perhaps after other numbers."""
    return rf"^### (?:\d+\. .*\D)?{exercise.number}\. .*\n"


def task_of(exercise: Exercise, readme: str) -> str:
    """Return the part of a handout about one exercise: the section with its number, or the list item with its name."""
    text = readme + "\n"
    section_pattern = heading_pattern(exercise) + r"((?:(?!###? ).*\n)*)"  # the lines up to the next heading
    if section := re.search(section_pattern, text, re.MULTILINE):
        return KIND_OF_EXERCISE.sub("", section[1])
    item_pattern = (
        rf"^\d+\. \*\*`?{exercise.name}\b.*?\*\*"  # a numbered item that begins with the name in bold
        r"(.*\n(?: .*\n|\n)*)"  # the rest of its line, and the indented or empty lines below
    )
    item = re.search(item_pattern, text, re.MULTILINE)
    item_text = item[1] if item else ""
    first_paragraph, _, rest = item_text.partition("\n\n")
    return f"{first_paragraph.strip()}\n\n{textwrap.dedent(rest)}"


class StagePart(NamedTuple):
    """A piece of a project's stage. The heading ``#### 2.1 Title`` begins the text for the stage's test 2.1."""

    number: str
    title: str
    text: str


def parts_of(stage: Exercise, handout: str) -> list[StagePart]:
    """Return the parts of a stage's section, if it has any. Text above the first heading belongs to the first part."""
    heading = rf"^#### ({stage.number}\.\d+) (.*?)(?: \{{#[\w-]+\}})?\n"
    introduction, *pieces = re.split(heading, task_of(stage, handout), flags=re.MULTILINE)
    parts: list[StagePart] = []
    for number, title, text in zip(pieces[::3], pieces[1::3], pieces[2::3], strict=True):
        whole_text = text if parts else introduction + text
        parts.append(StagePart(number, title, whole_text.strip()))
    return parts


def stages_with_parts(lesson: Lesson) -> list[str]:
    """Return the names of a project's stages that have parts. Points depend on this, so no translation is read."""
    if not lesson.is_project or not (lesson.folder / "README.md").is_file():
        return []
    handout = lesson.read("README.md")
    return [stage.name for stage in lesson.exercises if parts_of(stage, handout)]


def experiment_after(stage: Exercise, handout: str) -> str:
    """Return what to try on real servers after a stage: its row in the handout's section "On real servers"."""
    section = REAL_SERVERS.search(handout)
    row = section and re.search(rf"^\|[^|\d]*{stage.number} *\|(.*)\|", section[1], re.MULTILINE)
    return row[1].strip() if row else ""


def available_calls(lesson: Lesson, exercise: Exercise, handout: str) -> str:
    """Return Markdown that lists what an exercise's code can use: tables of calls, and the imported message classes.

    The tables come from the handout, except those that are already part of an exercise's task. A recipe is also told
    what it can't use.
    """
    namespace = vars(lesson.load_blanks())
    all_tasks = "".join(task_of(other, handout) for other in lesson.exercises)
    tables = [table for table in _tables_of_calls(handout) if table not in all_tasks]
    is_recipe = False
    if not lesson.is_project:
        can_await = _can_await(namespace[exercise.name])
        is_recipe = can_await and _extends_recipe(namespace[exercise.name])
        if not can_await:
            tables = [table for table in tables if "`await " not in table]
        # Show a table of the methods of `ctx` exactly if the exercise uses `ctx`. If necessary, borrow the table.
        if not _uses_context(namespace[exercise.name]):
            tables = [table for table in tables if "`ctx." not in table]
        elif not any("`ctx." in table for table in tables):
            lender = find_lesson(EXPLAINS_CONTEXT)
            tables += _tables_of_calls(lender.read(lender.in_my_language("README.md")))

    # An exercise without messages needs only the values that its task or its signatures name.
    has_messages = lesson.is_project or _may_need_messages(lesson, exercise, namespace)
    mentions = "" if has_messages else task_of(exercise, handout) + _signatures(namespace[exercise.name])
    all_tables = "".join(tables)
    unlisted_forms = []  # constructor calls, such as `Vote(term)`, that no table mentions
    for value in namespace.values():
        if isinstance(value, type) and _is_value(value):
            fields = ", ".join(signature_of(value).parameters)
            form = f"`{value.__name__}({fields})`"
            is_needed = has_messages or value.__name__ in mentions
            if is_needed and form not in all_tables:
                unlisted_forms.append(form)
    paragraphs = list(tables)
    if unlisted_forms:
        paragraphs.append(tr("Messages, records and other values: {forms}", forms=", ".join(unlisted_forms)))
    if is_recipe:
        paragraphs.append("\n" + tr(RECIPE_LIMITS))
    return "\n".join(paragraphs).strip()


def _may_need_messages(lesson: Lesson, exercise: Exercise, namespace: dict[str, Any]) -> bool:
    """Return whether a lesson has messages, and this exercise is about a node or a run, in which they occur."""
    if not issubclass(namespace[exercise.name], Process) and exercise.base not in ("Prediction", "Adversary"):
        return False
    return any(_uses_context(namespace[other.name]) for other in lesson.exercises)


def _can_await(exercise_class: type) -> bool:
    """Return whether any method that the student writes in this class is an `async def`."""
    return any(map(inspect.iscoroutinefunction, vars(exercise_class).values()))


def _extends_recipe(exercise_class: type) -> bool:
    """Return whether a class derives from one of the recipes in ZooKeeper's library."""
    return any(base.__module__.startswith(RECIPES) for base in exercise_class.__mro__)


def _signatures(exercise_class: type) -> str:
    """Return the signatures of the methods that the student writes in this class, as one text."""
    methods = filter(inspect.isfunction, vars(exercise_class).values())
    return " ".join(str(signature_of(method)) for method in methods)


def _uses_context(exercise_class: type) -> bool:
    """Return whether any method that the student writes in this class has a parameter `ctx`."""
    methods = [member for member in vars(exercise_class).values() if inspect.isfunction(member)]
    return any("ctx" in signature_of(method).parameters for method in methods)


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
