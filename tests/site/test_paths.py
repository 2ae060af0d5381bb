"""The ways through the course: the path, the lessons that "Next" skips, and the links to exercises."""

import re

import pytest

from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.site import home
from consensus_lab.site.chapters import chapters
from consensus_lab.site.handouts import needs_servers
from consensus_lab.site.page_frame import EXERCISE, framed, link_to_exercise
from consensus_lab.site.sources import SOURCES, BuildFailed
from consensus_lab.steps.path import stops

FOLDERS = ("pages", "zh")
STEP = "<!-- step: three-phase-commit first -->"
CHAPTER = "---\nminutes: 5\ngoals: [a]\nsummary: [b]\nlesson: three-phase-commit\n---\n\n# Title\n\n{text}\n"
HEADING = re.compile(r"^(#{2,3} .*)$", re.MULTILINE)
SOURCE = re.compile(r"<!-- source: \S+ \S*\.(\w+) -->")


class Titles(dict):
    def __missing__(self, page: str) -> str:
        return page


def text_of(page: str, folder: str = "pages") -> str:
    return (SOURCES / folder / f"{page}.md").read_text("utf-8")


def neighbors(page: str, path: str) -> dict[str, str]:
    """The pages to which a path changes the links at the foot of a page."""
    added = home.path_neighbors(text_of("index"), page, Titles(), home.pages_of_lessons_in_steps())
    element = re.search(rf'data-on-path="{path}"[^>]*', added)
    return dict(re.findall(r'data-(prev|next)="([\w-]+)\.html"', element[0])) if element else {}


@pytest.mark.parametrize("folder", FOLDERS)
def test_the_home_page_draws_the_path_and_a_chapter_offers_its_side_trips(folder):
    index = text_of("index", folder)
    assert home.short_paths(index) == home.short_paths(text_of("index"))
    assert "<!-- path: -->" in index
    assert re.findall(r'href="(.*?)"', home.path_row()) == [stop.address() for stop in stops()]
    assert "](multi-paxos.md)" in home.path_neighbors(index, "paxos", Titles(), skipped=set())

    # An anchor would skip the introduction, which explains the transfer and the words commit and abort.
    assert "](two-phase-commit.md)" in index.partition('"tour-end"')[2].partition("</div>")[0]


@pytest.mark.parametrize(
    ("page", "following"),
    [
        ("paxos", "election"),
        ("lesson-paxos", "election"),
        ("raft", "election"),
        ("zab", "tree"),
        ("tree", "lesson-znodes"),
        ("lesson-watches", "locks"),
    ],
)
def test_next_follows_the_path_and_leads_back_to_it_from_a_side_trip(page, following):
    assert neighbors(page, home.CORE)["next"] == following


def test_next_skips_a_lesson_only_if_a_chapter_has_its_steps(monkeypatch):
    monkeypatch.setattr(home, "read_page", lambda file: "")
    assert neighbors("three-phase-commit", home.MENU) == {}
    assert neighbors("raft", "raft")["next"] == "lesson-raft"

    steps = {"three-phase-commit": STEP, "zab": "<!-- step: zab first -->", "raft": "<!-- step: raft first -->"}
    monkeypatch.setattr(home, "read_page", lambda file: steps.get(file.stem, ""))
    assert neighbors("three-phase-commit", home.MENU) == {"next": "paxos"}
    assert neighbors("paxos", home.MENU) == {"prev": "three-phase-commit"}
    assert neighbors("zab", home.MENU) == {"next": "lesson-ensemble"}
    assert neighbors("lesson-three-phase-commit", home.MENU) == {}
    assert neighbors("raft", "raft")["next"] == "index"


def test_a_chapter_with_steps_does_not_ask_for_its_rules_again():
    plain, with_steps = (framed(CHAPTER.format(text=text), "pages/own.md", {}) for text in ("", STEP))
    assert "Now write it" in plain
    assert "Now write it" not in with_steps
    assert "(lesson-three-phase-commit.md)" in with_steps


def sections(folder: str) -> list[str]:
    """The text of each section of each chapter that links to an exercise."""
    texts = [text for chapter in chapters() for text in HEADING.split(text_of(chapter.page, folder))]
    return [text for text in texts if EXERCISE.search(text)]


@pytest.mark.long
def test_each_exercise_on_zookeeper_is_linked_once_in_both_languages():
    on_zookeeper = [lesson for lesson in lessons() if "07" <= lesson.name[:2] <= "16"]
    wanted = [(lesson.short, exercise.name) for lesson in on_zookeeper for exercise in lesson.exercises]
    english, chinese = ([EXERCISE.findall(text) for text in sections(folder)] for folder in FOLDERS)
    assert english == chinese
    assert sorted(link for section in english for link in section) == sorted(wanted)
    assert not any(map(needs_servers, on_zookeeper)), "such a lesson has no editor that a link could open"


@pytest.mark.long
def test_a_section_that_prints_the_rule_of_an_exercise_is_the_one_that_links_to_it():
    compared = 0
    for chapter in chapters():
        text = text_of(chapter.page)
        for section in HEADING.split(text):
            for lesson, name in EXERCISE.findall(section):
                [rules] = [set(exercise.rules) for exercise in find_lesson(lesson).exercises if exercise.name == name]
                if rules.intersection(SOURCE.findall(text)):
                    assert rules.intersection(SOURCE.findall(section)), name
                    compared += 1
    assert compared > 10


def test_a_link_has_the_number_of_its_exercise_and_is_not_for_paper():
    link = link_to_exercise("znodes", "Guard", "tree.md")
    assert 'href="lesson-znodes.html#do&amp;exercise=5"' in link
    assert link.startswith('<p class="course-exercise screen"')
    with pytest.raises(BuildFailed, match=r"tree\.md: the lesson znodes has no exercise Gard"):
        link_to_exercise("znodes", "Gard", "tree.md")
    with pytest.raises(BuildFailed, match=r"tree\.md: there is no lesson"):
        link_to_exercise("znods", "Guard", "tree.md")
