"""Whoever follows "Next" meets every chapter, then its lesson, and nothing that needs what was not yet taught."""

import re
from functools import cache

import pytest
import yaml
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.path import lesson_after, stops, unit_after
from consensus_lab.course.steps.units import listed_units, unit_named, units
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.site import handouts
from consensus_lab.site.build import SOURCES
from consensus_lab.site.chapters import PATHS, chapters, map_entries
from consensus_lab.site.course_map import name_on_map
from consensus_lab.site.handouts import number_of
from consensus_lab.site.menu import with_menu
from consensus_lab.site.page_frame import lessons_of, opening, pages_before
from consensus_lab.site.sources import metadata_of
from tests.site.menu import pages_in

AFTER_BOTH = "lesson-own-zookeeper"
PROTOCOLS = {"two-phase-commit", "three-phase-commit", "paxos", "multi-paxos", "election", "zab"}


@cache
def fronts() -> dict[str, dict]:
    texts = {page.name: page.read_text("utf-8") for page in (SOURCES / "pages").glob("*.md")}
    texts |= {name: handouts.page(lesson) for name, lesson in handouts.lessons_by_page().items()}
    metadata = {file.removesuffix(".md"): metadata_of(text) for file, text in texts.items()}
    return {page: keys | {"before": pages_before(page, keys)} for page, keys in metadata.items()}


def minutes_in_course(page: str) -> float:
    """A chapter's own minutes are those of reading, so a lesson's exercises count only once."""
    return fronts()[page]["minutes"]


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


def test_the_chapters_have_the_order_of_the_menu_which_shows_no_numbers():
    menu = with_menu((SOURCES / "mkdocs.yml").read_text("utf-8"))
    assert not re.findall(r'- "?\d+\. .+', menu)
    wanted = [page for page in course() if not page.startswith("lesson-")]
    assert list(enumerate(wanted, 1)) == [(each.number, each.page) for each in chapters()]


def test_every_chapter_and_stop_has_its_question_and_its_emblem():
    given = {page: set(entry) for page, entry in map_entries().items()}
    names = [chapter.page for chapter in chapters()] + [name_on_map(stop) for stop in stops()]
    assert given == {name: {"en", "zh", "emblem"} for name in names}


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_getting_started_gives_the_time_of_the_whole_course(folder):
    hours = re.search(r"(\d+) (?:hours|小时)", (SOURCES / folder / "getting-started.md").read_text("utf-8"))
    assert abs(sum(map(minutes_in_course, course())) - 60 * int(hours[1])) <= 120


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_plan_of_twelve_weeks_reaches_every_chapter_lesson_and_project(folder):
    plan = (SOURCES / folder / "plans.md").read_text("utf-8").split("\n### ")[4].partition("\n## ")[0]
    rows = [line for line in plan.splitlines() if re.match(r"\| \d", line)]
    assert len(rows) == 12
    planned = set(re.findall(r"\]\((?!lecture-)([\w-]+)\.md\)", plan))
    assert planned == {*course(), "testing"}


def test_every_chapter_and_lesson_is_a_stop_or_a_side_trip():
    places = [place for stop in stops() for place in (stop, *stop.side_trips)]
    assert {place.page for place in places} - {"index", *course()} == set()
    assert {chapter.page for chapter in chapters()} <= {place.page for place in places}
    named = sorted(place.lesson for place in places if place.lesson)
    assert named == [lesson.name for lesson in lessons() if not lesson.is_project]


def test_the_next_lesson_follows_the_path_and_ends_with_the_projects():
    visited = [find_lesson("ping")]
    while following := lesson_after(visited[-1]):
        assert following not in visited
        visited.append(following)
    assert [number_of(lesson) for lesson in visited] == [0, 1, 2, 3, 5, 6, 7, 9, 8, *range(12, 17), 21, 23, 24]


def test_the_commit_project_leads_back_to_the_path():
    assert lesson_after(find_lesson("20_commit")).name == "02_three_phase_commit"


def test_a_teachers_lesson_leads_only_to_her_next_one(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("first", "second"):
        assert CliRunner().invoke(main, ["new", "lesson", name]).exit_code == 0
    first, second = find_lesson("01_first"), find_lesson("02_second")
    monkeypatch.setattr("consensus_lab.course.steps.path.course", lambda: (first, second, *lessons()))
    assert (lesson_after(first), lesson_after(second)) == (second, None)


def test_a_kit_with_some_of_the_lessons_leads_through_those(monkeypatch):
    kit = tuple(map(find_lesson, ["01", "03", "04", "13"]))
    for name in ("lessons", "course"):
        monkeypatch.setattr(f"consensus_lab.course.steps.path.{name}", lambda: kit)
        monkeypatch.setattr(f"consensus_lab.course.steps.units.{name}", lambda: kit)
    assert [lesson_after(lesson) for lesson in kit] == [*kit[1:], None]
    assert not any(stop.system for stop in stops())


def test_every_step_is_in_one_unit_and_every_unit_is_a_stop_or_a_side_trip():
    keys = [f"{lesson.name}/{step.name}" for lesson in lessons() for step in steps_of(lesson).all]
    assert sorted(each.key for unit in units() for each in unit.all) == sorted(keys)
    pages = {place.unit: place.page for stop in stops() for place in (stop, *stop.side_trips) if place.unit}
    assert set(pages) == {unit.name for unit in units()}
    for unit in listed_units():
        assert tuple(each.key for each in unit.all) == unit.file.steps
        assert unit.main
        assert pages[unit.name] == unit.file.page


def test_the_second_entrance_leads_through_the_clients_and_then_through_the_server():
    visited = [unit_named(stop.unit) for stop in stops() if stop.entrance]
    while following := unit_after(visited[-1]):
        assert following not in visited
        visited.append(following)
    is_server = [any(step.side == "server" and step.exercise for _, step in unit.main) for unit in visited]
    assert is_server[:7] == [False] * 4 + [True] * 3
    assert (visited[3].name, visited[-1].name) == ("locks", "ensemble")


def test_nothing_on_the_path_asks_for_what_is_off_it_or_may_be_skipped():
    certain: set[str] = set()
    for stop in stops():
        if stop.lesson:
            pages = {stop.page, f"lesson-{find_lesson(stop.lesson).short}"}
            for page in pages:
                assert set(fronts()[page]["before"]) <= certain | pages, page
            if not stop.optional:
                certain |= pages
    assert fronts()["paxos"]["before"] == ["two-phase-commit"]


def test_a_chapters_time_includes_the_time_that_its_lesson_gives():
    exercises = fronts()["lesson-zab"]["minutes"]
    total = fronts()["zab"]["minutes"] + exercises
    box = opening(fronts()["zab"], {"election": ""}, "zab")
    assert f"minutes for the main steps. The whole chapter takes {total}," in box
