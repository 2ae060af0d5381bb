"""Whoever follows "Next" meets every chapter, then its lesson, and nothing that needs what was not yet taught."""

import re
from functools import cache

import pytest
import yaml

from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.site.build import SOURCES
from consensus_lab.site.front_matter import metadata_of
from consensus_lab.site.generators import pages_in
from consensus_lab.site.handouts import handout_pages, number_of, with_menu
from consensus_lab.site.page_frame import lessons_of

PROTOCOLS = {"two-phase-commit", "three-phase-commit", "paxos", "multi-paxos", "election", "zab"}


@cache
def fronts() -> dict[str, dict]:
    texts = {page.name: page.read_text("utf-8") for page in (SOURCES / "pages").glob("*.md")} | handout_pages()
    return {file.removesuffix(".md"): metadata_of(text) for file, text in texts.items()}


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


def test_the_path_of_users_needs_no_protocol_and_nothing_that_comes_later():
    pages = tab("Use ZooKeeper")
    for place, page in enumerate(pages):
        assert set(fronts()[page].get("before", ())) <= {*pages[:place], "distribution"}, page
    assert not PROTOCOLS & set(pages)


def test_builders_learn_what_zookeeper_is_for_before_its_protocol():
    pages = tab("Build consensus")
    last = fronts()[pages[pages.index("election") - 1]]
    assert (list(last["onward"]), last["hide"]) == (["what-zookeeper-is-for"], ["footer"])
    assert set(fronts()["what-zookeeper-is-for"]["onward"]) == {"tree", "election"}


def test_the_first_page_gives_the_time_of_the_whole_course():
    assert abs(sum(fronts()[page]["minutes"] for page in course()) - fronts()["index"]["minutes"]) <= 120


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_plan_of_twelve_weeks_reaches_every_chapter_lesson_and_project(folder):
    plan = (SOURCES / folder / "teaching.md").read_text("utf-8").split("\n### ")[3].partition("\n## ")[0]
    rows = [line.split("|") for line in plan.splitlines() if re.match(r"\| \d", line)]
    numbers = {int(number) for row in rows for number in re.findall(r"\d+", row[3])}
    planned = {f"lesson-{lesson.short}" for lesson in lessons() if number_of(lesson) in numbers}
    assert len(rows) == 12
    assert planned | set(re.findall(r"\]\(([\w-]+)\.md\)", plan)) == set(course()) - {"using-zookeeper"}
