"""Makes the data for "Do it here", the page on which a student works on a lesson in the browser.

The texts of each lesson go into JavaScript files, so that the page can show them before Python has started there.
"""

import hashlib
import json
import re
from contextlib import suppress
from functools import cache, lru_cache
from html import escape
from typing import Any

from consensus_lab.course.steps.earlier_work import filler_of
from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.first_stages import opens_with_first_stage
from consensus_lab.course.steps.own_rules import own_boards
from consensus_lab.course.steps.path import (
    destination_of,
    lesson_after,
    stops,
    stops_after_project,
    system_for,
    units_with,
)
from consensus_lab.course.steps.searchable import can_search
from consensus_lab.course.work.assignments import tasks_of
from consensus_lab.course.work.unit_progress import units_of
from consensus_lab.grading.lessons import Exercise, Lesson, part_of_hint
from consensus_lab.grading.tasks import available_calls, experiment_after, parts_of, task_of
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.migrations.blanks import CHECKSUMS
from consensus_lab.migrations.lesson_editions import edition_for
from consensus_lab.migrations.starts import STARTS
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.site.browser.completions import members_of
from consensus_lab.site.handouts import CHAPTERS, convert_markdown, opens_on_editor, whole_handout
from consensus_lab.site.linked_files import FOLDER, with_file_links
from consensus_lab.site.workbench.own_solutions import published_modules, solved_exercises, withholds_solution

CLICKABLE_KINDS = {"Prediction": "prediction", "Adversary": "game"}
"""The kinds of exercises that can be answered by clicks, by the name of their base class."""


def lesson_files(lesson: Lesson, *, is_published: bool = False) -> dict[str, str]:
    """Return two scripts for a lesson, in the current language: one with its texts, and one with its solutions.

    The page loads the solutions only on demand. A teacher's own are among them if `is_published`. Raises BadInput.
    """
    html_of_solutions = solutions(lesson, is_published=is_published)
    texts = described(lesson) | {"solutions": list(html_of_solutions)}
    data_by_name = {lesson.name: texts, f"{lesson.name}.solutions": html_of_solutions}
    files = {}
    for name, data in data_by_name.items():
        script = f"ConsensusLab.receive({json.dumps(name)},{json.dumps(data, ensure_ascii=False)});\n"
        files[f"{FOLDER}/{name}.js"] = script
    return files


def described(lesson: Lesson) -> dict[str, Any]:
    """Return all that the page's scripts need to know about a lesson, except its solutions."""
    with_title = CHAPTERS.sub("](", whole_handout(lesson))  # Links to chapters lose their folders.
    handout = with_title.partition("\n")[2]
    shipped_code = lesson.read("exercise.py")
    namespace = vars(lesson.load_blanks())
    classes = re.findall(r"^class (\w+)", shipped_code, re.MULTILINE)
    # The page stores this version with a student's text. It depends only on code, so all languages share it.
    version = hashlib.sha256((shipped_code + lesson.read("test_exercise.py")).encode()).hexdigest()[:12]
    return {
        "name": lesson.name,
        "title": lesson.title,
        "edition": edition_for(version),
        "project": lesson.is_project,
        "opens_on_editor": opens_on_editor(lesson),
        "opens_with_first_stage": opens_with_first_stage(lesson),
        "class_to_write": classes[-1] if lesson.is_project and classes else "",
        "live_command": _live_command(lesson),
        "check_arguments": " ".join(lesson.check_arguments),
        "onward": _link_after(lesson),
        "playable": "consensus-lab play exercise.py " in handout,
        # The buttons that end the lesson, such as "Run my Raft". A browser cannot run a project's own command.
        "own_boards": [] if lesson.command else [[board.offer, board.number] for board in own_boards(lesson)],
        "system": _link_to_system(lesson),
        "chapter": _chapter_of(lesson),
        "steps": addresses_of_steps(lesson),
        "starts": {step.exercise: step.start for step in steps_of(lesson).all if step.start},
        "can_be_filled_in": filler_of(lesson) is not None,
        "uses": lesson.uses,
        "units": [{"title": unit.title, "tasks": tasks_of(unit)} for unit in units_of(lesson)],
        "outline": outline_of(lesson),
        "shipped": shipped_code,
        "released_blanks": {name: sums for name, sums in CHECKSUMS.items() if name in namespace and not lesson.own},
        "released_starts": {
            name: old for (owner, name), old in STARTS.items() if owner == lesson.name and not lesson.own
        },
        "handout": "" if opens_on_editor(lesson) else as_html(handout, "handout"),  # "" for the page's own text
        "exercises": [_described_exercise(lesson, exercise, handout) for exercise in lesson.exercises],
        "members": {name: members_of(value) for name, value in namespace.items() if isinstance(value, type)},
    }


def outline_of(lesson: Lesson) -> dict[str, Any]:
    """Return what an import needs to know. The Python in a page has only the files of that page's lesson."""
    return {
        "exercises": [[exercise.name, exercise.rule, exercise.extra] for exercise in lesson.exercises],
        "bases": {exercise.name: exercise.base for exercise in lesson.exercises},
        "needed_by_tests": {exercise.name: lesson.needed_by_tests(exercise.name) for exercise in lesson.exercises},
        "modules": published_modules(lesson),
    }


def _chapter_of(lesson: Lesson) -> str:
    """Return the address of a lesson's chapter, or "" if it has none."""
    destination = destination_of(lesson)
    return f"{destination.page}.html" if destination else ""


def addresses_of_steps(lesson: Lesson) -> dict[str, str]:
    """Return the address of the step in which each exercise is written, by the exercise's name."""
    addresses = {}
    for unit in units_with(lesson):
        page = f"{unit.file.page}.html" if unit.file else _chapter_of(lesson)
        for home, step in unit.all:
            if home == lesson and step.exercise and page:
                addresses[step.exercise] = f"{page}#step-{step.name}"
    return addresses


def _link_to_system(lesson: Lesson) -> dict[str, str] | None:
    """Return the link to the real system that runs on the learner's rules, if this lesson offers one."""
    system = system_for(lesson)
    if system is None:
        return None
    stop = next(stop for stop in stops() if stop.own_system == system)
    return {"address": stop.address(), "label": translated(system.offer)}


def _live_command(lesson: Lesson) -> str:
    """Return the command that runs real servers on a project's downloaded file, or "" if there is none."""
    words = [word.replace("{exercise}", "exercise.py") for word in lesson.live_command]
    return " ".join(["consensus-lab", *words]) if words else ""


def _link_after(lesson: Lesson) -> dict[str, str] | None:
    """Return where a project leads that the path has offered. Any other lesson leads to the site's next page."""
    following = lesson_after(lesson) if opens_with_first_stage(lesson) else None
    if following is None:
        return None
    ahead = stops_after_project(lesson)
    return {"address": ahead[0].address() if ahead else f"lesson-{following.short}.html", "title": following.title}


def _described_exercise(lesson: Lesson, exercise: Exercise, handout: str) -> dict[str, Any]:
    """Return what the page shows of one exercise."""
    task = TABLES_OF_CHOICES.sub("", task_of(exercise, handout))
    if exercise.base in CLICKABLE_KINDS:
        # This exercise is answered by clicks, so the student needs no instructions for writing code.
        task = TYPING_INSTRUCTION.sub("", TABLES_OF_STORIES.sub("", task))
        calls_html = ""
    elif exercise.number == 1 and opens_with_first_stage(lesson):
        calls_html = ""  # The stage's section names the few calls that it needs.
    else:
        calls_html = as_html(available_calls(lesson, exercise, handout), "calls")
    parts = []
    for part in parts_of(exercise, handout) if lesson.is_project else ():
        html = FOLDED_HTML.sub("", as_html(part.text, "task"))
        parts.append({"number": part.number, "title": part.title, "html": html})
    hints = []
    for hint in lesson.hints(exercise):
        heading, _, body = hint.partition("\n")
        title = heading.partition(" {#")[0]  # without its anchor
        html = as_html(with_file_links(lesson, body), "hint")
        hints.append({"title": title, "part": part_of_hint(hint), "html": html})
    return {
        "name": exercise.name,
        "rules": exercise.rules,
        "question": exercise.question,
        "extra": exercise.extra,
        "warmUp": exercise.warm_up,
        "kind": CLICKABLE_KINDS.get(exercise.base, "code"),
        "task": FOLDED_HTML.sub("", as_html(task, "task")),
        "parts": parts,
        "experiment": as_html(experiment_after(exercise, handout), "experiment"),
        "calls": calls_html,
        "hints": hints,
        "isSearchable": can_search(lesson, exercise),
    }


def asks_for_a_rule(lesson: Lesson, step: CourseStep) -> bool:
    """Return whether a step has an exercise that is answered with code, and not by clicks."""
    exercise = step.exercise_in(lesson)
    return exercise is not None and exercise.base not in CLICKABLE_KINDS


def solutions(lesson: Lesson, *, is_published: bool = False) -> dict[str, str]:
    """Return the HTML of each exercise's solution, by the exercise's name.

    A project has a single solution for all its stages, which is stored under the name of the first stage.
    """
    html_by_name = {}
    for exercise in solved_exercises(lesson):
        if withholds_solution(lesson, exercise, is_published=is_published):
            continue
        with suppress(BadInput):  # A project has no solution in an installation for students.
            solution = lesson.solution(exercise)
            markdown = f"{solution.reasons}\n\n```python\n{solution.rule}\n```"
            html_by_name[exercise.name] = as_html(markdown, "solution")
    return html_by_name


# -- handout -----------------------------------------------------------------------------------------------------------
# This part adapts a handout for a student who has no terminal.
#
# A lesson has only one handout, which is written for the terminal, so a teacher never has to write a second text. For
# the page, a command that plays a story becomes a button, the commands that the page's buttons replace are dropped, and
# whatever else names a command is folded away under "With the installed program".

EXTENSIONS = ("admonition", "attr_list", "md_in_html", "tables", "toc", "pymdownx.highlight", "pymdownx.superfences")
PLAY_COMMAND = re.compile(r"consensus-lab play (?P<target>[\w./:-]+) *(?:#.*)?")
"""Matches a command that plays a story, perhaps with a comment."""
REPLACED_COMMAND = re.compile(r"consensus-lab (learn|grade)\b|cd |pytest ")
"""Matches the start of a command that the page's own buttons replace."""
HOW_TO_WORK = re.compile(r"^## (?:How to work|.*\{#how-to-work\})\n(.*?)(?=^## |\Z)", re.MULTILINE | re.DOTALL)
"""Matches the section on working in a terminal. Its group is the section's text without the heading."""
TABLES_OF_STORIES = re.compile(r"^\| `story\.name`.*(?:\n+\|.*)*", re.MULTILINE)
TABLES_OF_CHOICES = re.compile(rf"^`consensus-lab learn`.*\n(?:.+\n)*\n{TABLES_OF_STORIES.pattern}", re.MULTILINE)
"""Matches a handout's tables of stories and choices. The page asks these questions one by one instead."""
TYPING_INSTRUCTION = re.compile(
    r"(?:[^.。?？`\n]|\n(?!\n))*"  # the beginning of a sentence
    r"`(?:story|game)\.\w+`"  # code such as `story.name`
    r"(?:`[^`]+`|[^.。:：`])*[.。:：]"  # the rest of the sentence
    r"(?:\n\n```[^`]*```)?"  # an example below it
)
"""Matches a sentence on how to type the answer to a prediction or a game. On the page, the student clicks instead."""
FOLDED_HTML = re.compile(r'<details class="work-installed".*?</details>', re.DOTALL)
"""Matches the HTML that `_folded` produces."""


def as_html(text: str, prefix: str) -> str:
    """Convert a handout's Markdown for the page. The page holds a text more than once, so anchors get a prefix."""
    adapted = ""
    without_tables = TABLES_OF_CHOICES.sub("", text)  # The page offers those choices as buttons.
    # The pattern has one group, so `split` returns the sections on working in a terminal at the odd indexes.
    for index, part in enumerate(HOW_TO_WORK.split(without_tables)):
        if index % 2 == 1:
            adapted += _folded(part)
        else:
            adapted += convert_markdown(part, prose=_adapted_prose, code=_adapted_commands)
    html = _converted(adapted)
    html = re.sub(r'(<h\d id=")', rf"\1{prefix}-", html)
    html = html.replace('<a href="#', '<a href="#handout-')  # Links within the text lead to the whole handout.
    return re.sub(r'(<a href="[\w-]+)\.md\b', r"\1.html", html)


@lru_cache(maxsize=16)
def _converted(text: str) -> str:
    """Convert Markdown to HTML. The cache is for the tables of calls, which most exercises of a lesson share."""
    html: str = _converter().reset().convert(text)
    return html


@cache
def _converter() -> Any:
    """Return the one `Markdown` object for all texts, because making it takes longer than converting a hint."""
    import markdown  # type: ignore[import-untyped,unused-ignore]  # mkdocs brings it

    return markdown.Markdown(extensions=EXTENSIONS)


def _adapted_commands(block: str) -> str:
    """Turn a block of shell commands into buttons, and fold the commands that the page cannot replace."""
    opening_fence, *lines, closing_fence = block.split("\n")
    if opening_fence != "```sh":
        return block
    buttons = []
    other_lines = []
    for line in lines:
        if play_command := PLAY_COMMAND.fullmatch(line):
            buttons.append(_button(play_command["target"]))
        elif not REPLACED_COMMAND.match(line):
            other_lines.append(line)
    adapted = f"\n{' '.join(buttons)}\n"
    if other_lines:
        adapted += _folded("\n".join([opening_fence, *other_lines, closing_fence]))
    return adapted


def _adapted_prose(prose: str) -> str:
    """Turn the stories in a text into buttons, and fold each paragraph that still names a command."""
    paragraphs = []
    for paragraph in prose.split("\n\n"):
        with_buttons = re.sub(r"`([^`]+)`", _button_for_story, paragraph)
        paragraphs.append(_folded(with_buttons) if "`consensus-lab " in with_buttons else with_buttons)
    return "\n\n".join(paragraphs)


def _button_for_story(inline_code: re.Match[str]) -> str:
    """Return a button if this piece of inline code names or plays a story. Otherwise return it unchanged."""
    code = inline_code[1]
    if play_command := PLAY_COMMAND.fullmatch(code):
        return _button(play_command["target"])
    if "/" in code and code in scenario_files():
        return _button(code)
    return inline_code[0]


def _button(target: str) -> str:
    return f'<button type="button" class="work-play" data-play="{escape(target)}">{escape(target)}</button>'


def _folded(text: str) -> str:
    """Return the text inside a closed <details> element with the title "With the installed program"."""
    summary = f"<summary>{tr('With the installed program')}</summary>"
    return f'\n\n<details class="work-installed" markdown>{summary}\n\n{text.strip()}\n\n</details>\n\n'
