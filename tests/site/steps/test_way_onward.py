"""Where the endings lead, and how the steps are numbered along the path."""

from html import unescape

import pytest

from consensus_lab.course.steps.path import destination_of, path_units, stops
from consensus_lab.course.steps.units import unit_named, units
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.catalogue import speaking
from consensus_lab.site.chapters import address_of
from consensus_lab.site.workbench.step_html import ending_html
from consensus_lab.site.workbench.step_markers import counted_steps
from consensus_lab.site.workbench.way_onward import way_onward
from tests.site.steps.learner import Place
from tests.site.steps.test_step import editor_of
from tests.site.waiting import until


@pytest.mark.parametrize("name", ["two-phase-commit", "zab"])
def test_a_chinese_ending_runs_the_same_rules_and_translates_its_offer(name):
    english = unescape(ending_html(name))
    with speaking("zh"):
        chinese = unescape(ending_html(name))
    assert chinese.count('"isOnBoard":true') == english.count('"isOnBoard":true') > 0
    assert "yourself (about" in english
    assert "yourself (about" not in chinese


def test_every_side_trip_after_the_tour_is_offered_by_one_ending():
    offered = [link["address"] for unit in path_units() for link in way_onward(unit)["trips"]]
    assert offered == [address_of(trip) for stop in stops()[1:] for trip in stop.side_trips]


def test_following_next_from_any_ending_leads_to_a_whole_protocol():
    by_address = {address_of(place): unit for unit in units() if (place := destination_of(unit))}
    for address in by_address:
        visited = []
        while address in by_address and address not in visited:
            visited.append(address)
            address = way_onward(by_address[address])["next"]["address"]
        assert address == "lesson-log.html#stage-1", visited


@pytest.mark.parametrize(("unit", "project"), [("two-phase-commit", "commit"), ("paxos", "consensus"), ("zab", "log")])
def test_a_protocols_ending_offers_the_first_stage_of_its_project(unit, project):
    way = way_onward(unit_named(unit))
    assert [link["address"] for link in way["projects"]] == [f"lesson-{project}.html#stage-1"]
    assert way["lastProject"]["address"] == "lesson-own-zookeeper.html"


def test_only_the_last_ending_says_that_the_path_ends():
    ways = {unit.name: way_onward(unit) for unit in units()}
    assert {name for name, way in ways.items() if way.get("endsPath")} == {"watches-server"}


@pytest.mark.parametrize("names", ["locks", "masters", "tree-server sessions-server watches-server", "zab", "services"])
def test_the_steps_of_a_chapter_are_counted_together(names):
    together = [unit_named(name) for name in names.split()]
    steps = [placed for unit in together for placed in unit.main]
    assert all(counted_steps(unit) == steps for unit in together)


@pytest.mark.soak_only(
    ci_runs="test_a_newcomer_gets_from_the_tour_to_their_own_protocol", in_file="tests/site/steps/test_core_path.py"
)
def test_the_end_of_the_path_credits_only_rules_that_pass(newcomer, address):
    newcomer.get(f"{address}build-the-server.html")
    card = Place(newcomer, "#run-my-whole-zookeeper")
    card.click(".step-way .system-title")
    assert card.numbers(".system-count")[0] == 0
    assert not card.all(".system-achievement")
    assert [link.get_dom_attribute("href") for link in card.all(".step-next")] == ["lesson-log.html#stage-1"]
    assert not card.all(".step-trips a")
    card.click(".step-more > summary")
    assert len(until(lambda: card.all(".step-trips a"))) == len(stops()[-1].side_trips)

    lesson = find_lesson("watches")
    step = unit_named("watches-server").main[0]
    editor = editor_of(newcomer, step.step.name)
    editor.write(lesson.solution(step.exercise).rule)
    card.click(".step-way .system-title")
    card.find(".system-part [data-state=untested]")
    assert not card.all(".system-achievement")

    assert editor.run().startswith("✓")
    card.click(".step-way .system-title")
    passed = until(lambda: card.all(".system-part [data-state=passed]"))
    assert card.numbers(".system-achievement") == [len(passed), card.numbers(".system-count")[1]]
