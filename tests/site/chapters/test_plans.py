"""The course plans in plans.md are complete, have weeks of similar length, and respect the prerequisites.

That goes for their lectures, too.
"""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import Lecture, load_lecture
from consensus_lab.course.steps.path import stops
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.language.catalogue import speaking
from consensus_lab.site.chapters import chapters
from consensus_lab.site.handouts import lessons_by_page
from consensus_lab.site.lectures import page_of
from consensus_lab.site.page_frame import opening
from consensus_lab.site.sources import SOURCES
from tests.cli.test_commands import invoke
from tests.site.chapters.chapter_stories import lessons_in, stories_in, turns_in
from tests.site.chapters.test_paths import course, fronts

LINKED_PAGE = re.compile(r"\]\(([\w-]+)\.md\)")
TERMS = {
    "three-phase-commit": ["three-phase commit", "precommit"],
    "paxos": ["Paxos", "ballot", "acceptor"],
    "multi-paxos": ["Multi-Paxos", "slot", "no-op"],
    "election": ["epoch", "zxid"],
    "zab": ["ZAB", "primary order"],
    "raft": ["Raft", "AppendEntries"],
}
"""The chapter that teaches each term."""
INTRODUCED = {
    "lecture/clocks": {"Paxos", "ballot", "ZAB", "epoch", "Raft"},
    "lecture/two-phase-commit": {"Paxos", "three-phase commit"},
    "lecture/three-phase-commit": {"Paxos"},
    "lecture/multi-paxos": {"ZAB", "Raft"},
    "lecture/election": {"Raft"},
    "lecture/zab": {"Raft"},
    "lecture/raft": {"Paxos", "ZAB", "no-op"},
    "lecture/raft-2": {"no-op"},
    "lecture/linearizability": {"epoch"},
    "lecture/guarantees": {"epoch", "zxid"},
}
"""The terms that a lecture explains itself, or names only as an outlook."""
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
    _, reading, *exercises, lectures, problems, hours = cells
    read = LINKED_PAGE.findall(reading)
    if exercises:
        assigned = LINKED_PAGE.findall(exercises[0])
    else:  # The two-week unit has no column for lessons. Each of its chapters brings its own.
        assigned = [f"lesson-{find_lesson(stop.lesson).short}" for stop in stops() if stop.lesson and stop.page in read]
    return Week(
        pages=read + assigned,
        lectures=LINKED_PAGE.findall(lectures),
        problems=re.findall(r"`(.+?)`", problems),
        hours=float(hours),
    )


def plans(folder: str) -> list[list[Week]]:
    tables = re.findall(r"(?m)(?:^\| \d+ \|.*\n)+", (SOURCES / folder / "plans.md").read_text("utf-8"))
    assert [len(table.splitlines()) for table in tables] == [2, 4, 4, 8, 12, 5]
    return [[read_week(row) for row in table.splitlines()] for table in tables]


def minutes_at_top(page: str) -> int:
    """The time that the site prints at the top of a page. Of several numbers, the largest is for the whole page."""
    box = opening(fronts()[page], defaultdict(str), page)
    time = re.search(r"\*\*Time\*\*[^*\n]*", box)[0]
    number = max(map(int, re.findall(r"\d+", time)))
    return 60 * number if "hours" in time else number


def minutes_of(week: Week, plan: list[Week]) -> float:
    """The chapters include the lessons' exercises. A project that spans several weeks is divided equally among them."""
    in_chapters = {f"lesson-{lesson.short}" for lesson in lessons() if not lesson.is_project}
    minutes = 0.0
    for page in set(week.pages) - in_chapters:
        weeks_with_page = [other for other in plan if page in other.pages]
        minutes += minutes_at_top(page) / len(weeks_with_page)
    return minutes


def weeks_with_all_read(folder: str) -> Iterator[tuple[Week, set[str]]]:
    """Each week of each plan, with the pages of that week and of the earlier ones."""
    for plan in plans(folder):
        read: set[str] = set()
        for week in plan:
            read = read | set(week.pages)
            yield week, read


def known_in(name: str) -> set[str]:
    """The chapters that a lecture covers, and those that every plan has assigned by the week of that lecture."""
    read_by_plan = [read for week, read in weeks_with_all_read("pages") if page_of(name) in week.lectures]
    read = set.intersection(*read_by_plan) | set(load_lecture(name).chapters)
    return {page for page in read if not page.startswith("lesson-")}


def words_of(lecture: Lecture) -> str:
    texts = [lecture.point]
    for slide in lecture.parts:
        texts += [slide.heading, *slide.lines, *slide.notes]
        if slide.kind == "table":
            texts += [" ".join(row) for table in slide.tables for row in (table.head, *table.rows)]
    return " ".join(texts)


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
            assert abs(hours - week.hours) <= 0.25, f"{hours:.2f} hours in {week}"


@both_languages
def test_a_lesson_is_assigned_with_the_last_chapter_that_has_its_exercises(folder):
    lessons_by_chapter = {chapter.page: lessons_in(chapter.page) for chapter in chapters()}
    for lesson in lessons():
        needed = {page for page, names in lessons_by_chapter.items() if lesson.name in names}
        for week, read in weeks_with_all_read(folder) if needed else ():
            is_completed = needed <= read and not needed.isdisjoint(week.pages)
            assert (f"lesson-{lesson.short}" in week.pages) == is_completed, (lesson.name, week)


@pytest.mark.parametrize(("folder", "language"), [("pages", "en"), ("zh", "zh")])
def test_a_plan_calls_each_lesson_by_its_title(folder, language):
    text = (SOURCES / folder / "plans.md").read_text("utf-8")
    rows = "\n".join(re.findall(r"(?m)^\| \d+ \|.*", text))
    with speaking(language):
        titles = {(lesson.title, page) for page, lesson in lessons_by_page().items()}
    assert set(re.findall(r"\[([^]]+)\]\((lesson-[\w-]+)\.md\)", rows)) == titles
    without_weeks_and_hours = " ".join(cell for row in rows.splitlines() for cell in row.split("|")[2:-2])
    assert re.findall(r"\b\d+\b", LINKED_PAGE.sub("]", without_weeks_and_hours)) == []


def test_both_languages_have_the_same_plans():
    assert plans("pages") == plans("zh")


@pytest.mark.parametrize("name", lecture_files())
def test_a_lecture_plays_the_stories_and_turns_of_its_chapters_or_of_earlier_ones(name):
    slides = load_lecture(name).parts
    stories = {stretch.name for slide in slides if slide.kind != "free" for stretch in slide.stretches}
    stories |= {slide.subject[0] for slide in slides if slide.kind == "flow"}
    turns = {slide.subject[0].rpartition("/")[2] for slide in slides if slide.kind == "turn"}
    known = known_in(name)
    assert stories.difference(*map(stories_in, known)) == set()
    assert turns.difference(*map(turns_in, known)) == set()


@pytest.mark.parametrize("name", lecture_files())
def test_a_lecture_assumes_only_what_its_plans_have_taught(name):
    words = words_of(load_lecture(name))
    untaught = [term for page in TERMS.keys() - known_in(name) for term in TERMS[page]]
    used = {term for term in untaught if re.search(rf"\b{term}s?\b", words, re.IGNORECASE)}
    assert used == INTRODUCED.get(name, set())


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


@pytest.mark.long
def test_the_first_page_for_teachers_has_the_points_of_each_unit():
    path = Assignment.of([], with_path=True)
    without_work = path.joined(list(path.reports({}, grade_lesson=None)), "")
    points = {unit["unit"]: unit["max_score"] for unit in without_work.units}
    for folder in ("pages", "zh"):
        cells = re.findall(r"`([\w-]+)` \| (\d+)", (SOURCES / folder / "teaching.md").read_text("utf-8"))
        assert {name: int(number) for name, number in cells} == points
