"""Every project of the course is whole, and earns nothing as it is shipped. Each has its own tests of its bank."""

from pathlib import Path

import pytest

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import CHINESE, FILES, Lesson, is_secret, lesson_of, lessons
from consensus_lab.grading.projects.bank import known_bugs
from consensus_lab.grading.projects.project_check import incomplete
from consensus_lab.grading.workbook import start
from consensus_lab.site.handouts import whole_handout

PROJECTS = pytest.mark.parametrize("project", [each for each in lessons() if each.is_project], ids=lambda p: p.name)


@PROJECTS
def test_a_project_is_whole(project: Lesson):
    assert list(incomplete(project)) == []
    assert {*FILES, *CHINESE} <= set(project.files)
    assert not any(map(is_secret, project.files))
    assert f"Lesson {project.name}:" in project.read("exercise.py").partition("\n")[0]
    assert 3 <= len(project.exercises) <= 9, "learn goes to a stage by one key"
    assert len(project.solution(project.exercises[0]).reasons.split()) > 10
    assert all(bug.what != bug.name for bug in known_bugs(project)), "each says what is wrong with it"


@pytest.mark.long
@PROJECTS
def test_as_shipped_its_first_stage_is_not_begun(project: Lesson, tmp_path: Path):
    report = grade(start(project, tmp_path / project.name), only=project.exercises[0].name, briefly=True)
    assert (report.status, report.score) == ("fail", 0.0)
    assert not report.results[0].written


def test_the_guides_of_a_project_are_sections_of_its_page(tmp_path: Path):
    texts = {
        "test_exercise.py": "@stage\nclass TestOne: pass\n",
        "README.md": "# Log\n\n## Stages\n\nRead [this](raft.md), [that](raft.md#votes), and [more](zab.md).\n",
        "raft.md": "# Raft\n\n## Votes\n\nSee [above](README.md#stages).\n\n```sh\n# a comment\n```\n",
    }
    for name, text in texts.items():
        (tmp_path / name).write_text(text, "utf-8")
    assert whole_handout(Lesson(tmp_path)).split("\n\n") == [
        *("# Log", "## Stages", "Read [this](#guide-raft), [that](#guide-raft-votes), and [more](zab.md)."),
        *("## Raft {#guide-raft}", "### Votes {#guide-raft-votes}", "See [above](#stages).", "```sh\n# a comment\n```"),
    ]


@PROJECTS
def test_its_title_says_that_it_is_a_project(project: Lesson):
    assert project.read("README.md").startswith("# Project: ")
    assert project.read("README.zh.md").startswith("# 项目：")


def test_a_folder_that_was_started_under_the_earlier_title_is_still_known(tmp_path: Path):
    book = start(next(each for each in lessons() if each.name == "21_log"), tmp_path / "mine")
    book.exercise.write_text("", "utf-8")
    book.exercise.with_name("README.md").write_text("# A replicated log\n", "utf-8")
    assert lesson_of(book.exercise).name == "21_log"
