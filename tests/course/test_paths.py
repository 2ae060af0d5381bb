"""Whoever follows "Next" meets every chapter, then its lesson, and nothing that needs what was not yet taught."""

import json
import re
from functools import cache

import pytest
import yaml

from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.language.catalogue import speaking
from consensus_lab.site import handouts
from consensus_lab.site.build import SOURCES
from consensus_lab.site.chapters import PATHS, chapters, map_entries
from consensus_lab.site.handouts import number_of, with_menu
from consensus_lab.site.page_frame import lessons_of, opening
from consensus_lab.site.sources import metadata_of
from consensus_lab.steps.files import steps_of
from tests.site.menu import pages_in

AFTER_BOTH = "lesson-own-zookeeper"
PROTOCOLS = {"two-phase-commit", "three-phase-commit", "paxos", "multi-paxos", "election", "zab"}


@cache
def fronts() -> dict[str, dict]:
    texts = {page.name: page.read_text("utf-8") for page in (SOURCES / "pages").glob("*.md")}
    texts |= {name: handouts.page(lesson) for name, lesson in handouts.lessons_by_page().items()}
    return {file.removesuffix(".md"): metadata_of(text) for file, text in texts.items()}


@cache
def minutes_in_course(page: str) -> float:
    """The time of a page for a student who also reads its chapter, and so does the exercises in steps there."""
    minutes = fronts()[page]["minutes"]
    lesson = handouts.lessons_by_page().get(page)
    if lesson is None or lesson.is_project:
        return minutes
    in_steps = {step.exercise for step in steps_of(lesson).all}
    remaining = [exercise for exercise in lesson.exercises if exercise.name not in in_steps]
    return minutes * len(remaining) / len(lesson.exercises)


@cache
def tab(name: str) -> list[str]:
    menu = yaml.safe_load(with_menu((SOURCES / "mkdocs.yml").read_text("utf-8")))["nav"]
    return [page.removesuffix(".md") for part in menu if name in part for page in pages_in(part)]


def course() -> list[str]:
    return tab("Build consensus") + tab("Use ZooKeeper")


def test_a_chapter_is_followed_by_its_lessons():
    pages, followed = course(), set()
    for place, page in enumerate(pages, 1):
        own = [f"lesson-{find_lesson(name).short}" for name in lessons_of(fronts()[page])]
        assert pages[place : place + len(own)] == own, page
        followed.update(own)
    assert {f"lesson-{lesson.short}" for lesson in lessons() if not lesson.is_project} == followed


@pytest.mark.parametrize("path", PATHS)
def test_a_page_needs_only_what_comes_before_it_on_its_own_path(path):
    pages = [page for page in tab(path) if page != AFTER_BOTH]
    lacking = {page: set(fronts()[page].get("before", ())) - set(pages[:place]) for place, page in enumerate(pages)}
    assert {page: needs for page, needs in lacking.items() if needs} == {}
    assert [page for page in pages if "footer" in fronts()[page].get("hide", ())] == [], "the footer has Next"


def test_the_chapter_on_raft_is_enough_for_the_project_of_the_log():
    titles = {"election": "Election", "zab": "ZAB", "raft": "Raft"}
    read = "**Read before**: [Election](election.md) and [ZAB](zab.md). Or read only [Raft](raft.md)"
    assert read in opening(fronts()["lesson-log"], titles, "lesson-log")


def test_the_path_of_users_has_no_protocol_and_the_project_that_needs_both_paths_comes_last():
    assert not PROTOCOLS & set(tab("Use ZooKeeper"))
    assert course()[-1] == AFTER_BOTH


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_numbers_in_the_menu_are_those_of_the_chapters_and_never_jump(language):
    with speaking(language):
        menu = with_menu((SOURCES / "mkdocs.yml").read_text("utf-8"))
    lines = [(json.loads(title), page) for title, page in re.findall(r'- (".+"): ([\w-]+)\.md', menu)]
    shown = [(int(number), page) for title, page in lines if page in course() for number in re.findall(r"\d+", title)]
    wanted = [page for page in course() if not page.startswith("lesson-") and page != "using-zookeeper"]
    assert shown == list(enumerate(wanted, 1)) == [(each.number, each.page) for each in chapters()]


def test_every_chapter_has_its_question_and_its_emblem_on_the_map():
    given = {page: set(entry) for page, entry in map_entries().items()}
    assert given == {each.page: {"en", "zh", "emblem"} for each in chapters()}


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_getting_started_gives_the_time_of_the_whole_course(folder):
    hours = re.search(r"(\d+) (?:hours|小时)", (SOURCES / folder / "getting-started.md").read_text("utf-8"))
    assert abs(sum(map(minutes_in_course, course())) - 60 * int(hours[1])) <= 120


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_plan_of_twelve_weeks_reaches_every_chapter_lesson_and_project(folder):
    plan = (SOURCES / folder / "teaching.md").read_text("utf-8").split("\n### ")[4].partition("\n## ")[0]
    rows = [line.split("|") for line in plan.splitlines() if re.match(r"\| \d", line)]
    numbers = {int(number) for row in rows for number in re.findall(r"\d+", row[3])}
    planned = {f"lesson-{lesson.short}" for lesson in lessons() if number_of(lesson) in numbers}
    assert len(rows) == 12
    read = set(re.findall(r"\]\((?!lecture-)([\w-]+)\.md\)", plan))
    assert planned | read == {*course(), "testing"} - {"using-zookeeper"}
