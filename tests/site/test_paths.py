"""The ways through the course: the path, where its links land, and the lessons that "Next" skips."""

import re
from itertools import pairwise

import pytest

from consensus_lab.course.steps.path import stops
from consensus_lab.course.steps.units import has_steps
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.site import handouts, home
from consensus_lab.site.chapters import PATHS, address_of, chapters, is_later_unit
from consensus_lab.site.course_map import half_of_map
from consensus_lab.site.page_frame import framed
from consensus_lab.site.sources import SOURCES

FOLDERS = ("pages", "zh")
STEP = "<!-- step: three-phase-commit decide-alone -->"
CHAPTER = "---\nminutes: 5\ngoals: [a]\nsummary: [b]\nlesson: three-phase-commit\n---\n\n# Title\n\n{text}\n"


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
    assert home.short_paths(index)["raft"][-1] == "raft"
    assert re.findall(r"<!-- map: (.*) -->", index) == list(PATHS)
    assert 'href="multi-paxos.html"' in home.path_neighbors(index, "paxos", Titles(), skipped=set())

    # An anchor would skip the introduction, which explains the transfer and the words commit and abort.
    assert "](two-phase-commit.md)" in index.partition('"tour-end"')[2].partition("</div>")[0]


def stops_on(html: str) -> dict[str, str]:
    """The title of each stop on a map, by its address."""
    return dict(re.findall(r'class="map-stop" href="(.*?)".*?<strong>(.*?)</strong>', html))


def test_the_maps_line_is_the_path_in_two_halves_and_has_an_end():
    first, second = map(half_of_map, PATHS)
    assert list(stops_on(first + second)) == [address_of(stop) for stop in stops()]
    assert list(stops_on(first).values())[-1] == "Your ZooKeeper"
    assert stops_on(second)["locks.html"] == "Locks", "the chapter's masters are a side trip"
    assert (first.count("map-end"), second.count("map-end")) == (0, 1)


def test_the_map_leads_to_every_chapter_and_to_every_lesson_that_has_no_steps():
    linked = set(re.findall(r'href="([\w-]+)\.html', "".join(map(half_of_map, PATHS))))
    without_steps = {f"lesson-{lesson.short}" for lesson in lessons() if not has_steps(lesson)}
    assert {"lesson-ping", "lesson-own-zookeeper"} < without_steps
    assert linked == {"index", *(chapter.page for chapter in chapters()), *without_steps}


def test_every_lesson_that_the_map_leaves_out_has_its_steps_in_a_chapter():
    assert home.pages_of_lessons_in_steps() == {f"lesson-{lesson.short}" for lesson in lessons() if has_steps(lesson)}


def test_the_map_of_a_kit_has_only_its_lessons_and_ends_with_the_last(monkeypatch):
    kit = tuple(map(find_lesson, ["01", "03", "20"]))
    for name in ("lessons", "course"):
        monkeypatch.setattr(f"consensus_lab.course.steps.path.{name}", lambda: kit)
        monkeypatch.setattr(f"consensus_lab.course.steps.units.{name}", lambda: kit)
    first, second = map(half_of_map, PATHS)
    assert list(stops_on(first + second).values()) == ["The tour", "Two-phase commit", "Paxos"]
    assert re.findall(r"lesson-[\w-]+", first + second) == ["lesson-commit"]
    assert "map-end" in first


@pytest.mark.parametrize(
    ("page", "following"),
    [
        ("paxos", "election"),
        ("lesson-paxos", "election"),
        ("raft", "election"),
        ("zab", "tree"),
        ("tree", "sessions"),
        ("lesson-watches", "locks"),
    ],
)
def test_next_follows_the_path_and_leads_back_to_it_from_a_side_trip(page, following):
    assert neighbors(page, home.CORE)["next"] == following


@pytest.mark.parametrize(("page", "is_last"), [("paxos", False), ("build-the-server", True)])
def test_the_last_chapter_leaves_its_side_trips_to_the_finale_and_ends_the_path(page, is_last):
    added = home.path_neighbors(text_of("index"), page, Titles(), skipped=set())
    assert ("side-trips" not in added) == is_last
    assert ("data-ends-path" in added) == is_last


def test_next_skips_a_lesson_only_if_a_chapter_has_its_steps(monkeypatch):
    monkeypatch.setattr(home, "read_page", lambda file: "")
    assert neighbors("three-phase-commit", home.MENU) == {}

    steps = {
        "three-phase-commit": STEP,
        "zab": "<!-- step: zab when-to-commit -->",
        "raft": "<!-- step: raft a-higher-term -->",
    }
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


@pytest.mark.parametrize("folder", FOLDERS)
def test_a_later_unit_of_a_chapter_begins_at_a_heading(folder):
    later = [place for stop in stops() for place in (stop, *stop.side_trips) if is_later_unit(place)]
    assert later
    for place in later:
        text = framed(text_of(place.page, folder), f"{place.page}.md", {chapter.page: "" for chapter in chapters()})
        anchor = address_of(place).partition("#")[2]
        assert re.search(rf'id="{anchor}"></div>\s+##', text), anchor


@pytest.mark.parametrize("folder", FOLDERS)
def test_the_link_to_a_stop_passes_over_no_text_of_the_path(folder):
    titles = {chapter.page: "" for chapter in chapters()}
    for previous, stop in pairwise(stops()):
        anchor = address_of(stop).partition("#")[2]
        if previous.page != stop.page:
            assert not anchor, "a chapter is entered at its introduction"
            assert stop.page not in [earlier.page for earlier in stops()[: stops().index(stop)]]
        elif stop.unit:  # The card of a real system is a part of the ending before it.
            text = framed(text_of(stop.page, folder), f"{stop.page}.md", titles)
            assert re.search(rf'<!-- steps-end: {previous.unit} -->\s*<div [^>]*id="{anchor}"', text), anchor


@pytest.mark.parametrize("folder", FOLDERS)
def test_no_section_follows_the_end_of_the_path(folder):
    *_, last_unit, finale = stops()
    text = framed(text_of(finale.page, folder), f"{finale.page}.md", {"locks": ""})
    _, ending, rest = text.partition(f"<!-- steps-end: {last_unit.unit} -->")
    assert ending
    assert not re.search(r"^#", rest, re.MULTILINE)


def test_a_lesson_leads_to_the_heading_that_introduces_its_first_step():
    assert 'href="locks.html#unit-masters"' in handouts.page(find_lesson("cluster"))


def test_next_leads_from_the_lock_to_the_server():
    assert neighbors("locks", "core")["next"] == "build-the-server"
    assert neighbors("build-the-server", "core")["prev"] == "locks"


def test_a_chapter_claims_no_exercises_of_a_lesson_from_which_it_shows_only_a_story():
    page = framed(CHAPTER.format(text="<!-- step: services stale-read -->"), "pages/own.md", {})
    assert "lesson-services" not in page


def test_a_teachers_page_can_still_link_to_an_exercise():
    page = framed(CHAPTER.format(text="<!-- exercise znodes Guard -->"), "pages/own.md", {})
    assert 'href="lesson-znodes.html#do&amp;exercise=5"' in page
