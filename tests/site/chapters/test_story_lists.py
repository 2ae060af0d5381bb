"""Lists of stories have each failure once, in the order of the chapters."""

import pytest

from consensus_lab.plugins.catalogue import protocols, scenario_files
from consensus_lab.plugins.chapters import key_stories, listed_stories, topics
from consensus_lab.site.chapters import chapters
from tests.cli.test_commands import invoke
from tests.site.chapters.chapter_stories import stories_in

LISTED_INSTEAD = {
    "zookeeper/lost-update": "zookeeper/uncounted-job",
    "zookeeper/look-then-write": "zookeeper/both-become-master",
    "zookeeper/missed-notification": "zookeeper/watches-too-late",
    "zookeeper/lock-answer-lost": "zookeeper/waits-for-itself",
    "zookeeper/holder-paused": "zookeeper/late-write",
}


def first_chapters() -> dict[str, int]:
    """The number of the first chapter that plays each story."""
    numbers: dict[str, int] = {}
    for chapter in chapters():
        for story in stories_in(chapter.page):
            numbers.setdefault(story, chapter.number)
    return numbers


def test_of_two_stories_about_the_same_failure_the_one_in_a_chapter_is_listed():
    assert sorted(listed_stories()) == sorted(scenario_files().keys() - LISTED_INSTEAD.keys())
    assert set(LISTED_INSTEAD.values()) <= first_chapters().keys()
    recommended = {*first_chapters(), *key_stories(), *(name for _, names in topics() for name in names)}
    assert recommended.isdisjoint(LISTED_INSTEAD)


@pytest.mark.parametrize("name", LISTED_INSTEAD)
def test_a_story_that_is_not_listed_still_runs(name):
    assert invoke("run", name).exit_code == 0


@pytest.mark.parametrize("protocol", protocols())
def test_a_protocols_stories_are_in_the_order_of_the_chapters(protocol):
    numbers = first_chapters()
    names = [name for name in listed_stories() if name.startswith(f"{protocol}/") and name in numbers]
    assert names == sorted(names, key=numbers.get), "order them with first_stories in the protocol.toml"


@pytest.mark.parametrize("protocol", ["two-phase-commit", "election", "zab"])
def test_a_chapter_that_shows_all_its_stories_lacks_none(protocol):
    names = {name for name in scenario_files() if name.startswith(f"{protocol}/")}
    assert names
    assert names - set(stories_in(protocol)) == set(), f"add <!-- trace: STORY --> to {protocol}.md in both languages"
