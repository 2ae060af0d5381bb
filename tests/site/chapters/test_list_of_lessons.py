"""lessons/README.md, in both languages, lists the lessons as path.toml orders them, and gives three commands."""

import re
import shlex
from collections.abc import Iterator

import pytest

from consensus_lab.cli import main
from consensus_lab.course.steps.path import stops
from consensus_lab.course.work.unit_progress import units_of
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.language.catalogue import speaking
from tests.shipped_lessons import LESSONS
from tests.site.test_build import understand

FILES = {"en": "README.md", "zh": "README.zh.md"}
SIDE_TRIP = {"en": "Side trip: ", "zh": "支线："}
OPTIONAL = {"en": " (optional)", "zh": "（可跳过）"}

both_languages = pytest.mark.parametrize("language", FILES)


def read(language: str) -> str:
    return (LESSONS / FILES[language]).read_text("utf-8")


def entries_of_the_path(language: str) -> Iterator[tuple[str, str]]:
    """Each lesson's folder and its marked title. The title of a project says that it is one."""
    for stop in stops():
        if stop.lesson:
            mark = OPTIONAL[language] if stop.optional else ""
            yield stop.lesson, f"**{find_lesson(stop.lesson).title}**{mark}"
        for name in stop.side_lessons:
            yield name, SIDE_TRIP[language] + find_lesson(name).title
        for project in stop.projects:
            yield project.lesson, find_lesson(project.lesson).title


def commands_in(language: str) -> list[list[str]]:
    (block,) = re.findall(r"```sh\n(.*?)```", read(language), re.DOTALL)
    return [shlex.split(line, comments=True) for line in block.splitlines()]


@both_languages
def test_the_list_has_every_lesson_in_the_order_of_the_path(language):
    with speaking(language):
        entries = list(entries_of_the_path(language))
    assert sorted(name for name, _ in entries) == [lesson.name for lesson in lessons()]
    rows = [line for line in read(language).splitlines() if line.startswith("| [")]
    assert rows == [f"| [`{name}`]({name}/{FILES[language]}) | {title} |" for name, title in entries]


@both_languages
def test_the_prose_names_the_lessons_without_steps_and_what_the_projects_need(language):
    expected = [lesson.name for lesson in lessons() if not lesson.is_project and not units_of(lesson)]
    for lesson in lessons():
        if lesson.uses:
            expected += [lesson.name, *lesson.uses]
    assert re.findall(r"(?<!\[)`(\d\d_\w+)`", read(language)) == expected


def test_both_languages_have_the_same_three_commands_and_the_program_understands_its_own():
    grade, hint, pack = commands_in("en")
    assert commands_in("zh") == [grade, hint, pack]
    assert grade[0] == "pytest"
    for program, *arguments in (hint, pack):
        assert program == "consensus-lab"
        understand(main, arguments)
