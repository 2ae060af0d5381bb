"""The course plans in teaching.md are complete, have weeks of similar length, and respect the prerequisites."""

import re
from dataclasses import dataclass

import pytest

from consensus_lab.board.lectures import lecture_files
from consensus_lab.grading.lessons import lessons
from consensus_lab.site.handouts import number_of
from consensus_lab.site.lectures import page_of
from consensus_lab.site.sources import SOURCES
from consensus_lab.steps.path import stops
from tests.cli.test_commands import invoke
from tests.course.test_paths import course, fronts, minutes_in_course

LINKED_PAGE = re.compile(r"\]\(([\w-]+)\.md\)")
both_languages = pytest.mark.parametrize("folder", ["pages", "zh"])


@dataclass
class Week:
    pages: list[str]  # the reading, and then the lessons and projects, in the order in which students do them
    lectures: list[str]
    problems: list[str]
    hours: float


def read_week(row: str) -> Week:
    cells = [cell.strip() for cell in row.strip("|").split("|")]
    assert all(cells), row
    _, reading, exercises, lectures, problems, hours = cells
    lesson_pages = {number_of(lesson): f"lesson-{lesson.short}" for lesson in lessons()}
    assigned = [lesson_pages[int(number)] for number in re.findall(r"\d+", exercises)]
    return Week(
        pages=LINKED_PAGE.findall(reading) + assigned,
        lectures=LINKED_PAGE.findall(lectures),
        problems=re.findall(r"`(.+?)`", problems),
        hours=float(hours),
    )


def plans(folder: str) -> list[list[Week]]:
    tables = re.findall(r"(?m)(?:^\| \d+ \|.*\n)+", (SOURCES / folder / "teaching.md").read_text("utf-8"))
    assert [len(table.splitlines()) for table in tables] == [2, 4, 4, 8, 12, 5]
    return [[read_week(row) for row in table.splitlines()] for table in tables]


def minutes_of(week: Week, plan: list[Week]) -> float:
    """A project that spans several weeks is divided equally among them."""
    minutes = 0.0
    for page in week.pages:
        weeks_with_page = [other for other in plan if page in other.pages]
        minutes += minutes_in_course(page) / len(weeks_with_page)
    return minutes


@both_languages
def test_each_week_names_problems_and_lectures_that_exist(folder):
    known_problems = set(re.findall(r"[\w-]+", invoke("problems", "--list").output))
    known_lectures = {page_of(name) for name in lecture_files()}
    for plan in plans(folder):
        for week in plan:
            assert set() < set(week.problems) <= known_problems, week
            assert set(week.lectures) <= known_lectures, week
    whole_course = plans(folder)[4]
    assert {lecture for week in whole_course for lecture in week.lectures} == known_lectures


@both_languages
def test_each_week_takes_three_to_eight_hours_as_its_row_says(folder):
    for plan in plans(folder):
        for week in plan:
            hours = minutes_of(week, plan) / 60
            assert 3 <= week.hours <= 8, week
            assert abs(hours - week.hours) <= 0.25, week


@both_languages
def test_no_lesson_or_chapter_comes_before_its_prerequisites(folder):
    for plan in plans(folder):
        order = [page for week in plan for page in week.pages]
        for page in set(order) & set(course()):
            start = order.index(page)
            finished = set(order[:start]) - set(order[start:])
            has_prerequisites = set(fronts()[page].get("before", ())) <= finished
            has_alternative = not finished.isdisjoint(fronts()[page].get("instead", ()))
            assert has_prerequisites or has_alternative, page


@both_languages
def test_the_plan_on_raft_gives_its_two_projects_weeks_of_their_own(folder):
    exercises = [[page for page in week.pages if page.startswith("lesson-")] for week in plans(folder)[5]]
    assert exercises[2:] == [["lesson-log"], ["lesson-log"], ["lesson-store"]]


@both_languages
def test_each_plan_keeps_the_order_of_the_path_and_skips_only_what_is_optional(folder):
    for plan in plans(folder):
        read = [page for week in plan for page in week.pages]
        path = [stop.page for stop in stops() if stop.lesson and (stop.page in read or not stop.optional)]
        planned = [page for page in read if page in path]
        first = path.index(planned[0])
        assert planned == path[first : first + len(planned)]
