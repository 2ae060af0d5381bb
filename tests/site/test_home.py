"""The home page: the tour, the paths, and the map with the reader's progress. Also the cluster of the second path."""

import json
import re
from collections import defaultdict

import pytest
from selenium.webdriver import ActionChains
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import WebDriverWait

from consensus_lab.board import tour
from consensus_lab.board.svg import svg
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.units import has_steps, unit_named
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.language.catalogue import speaking
from consensus_lab.protocols.zab.teaching.cluster_figure import DEPTH, cluster_figure
from consensus_lab.site.page_frame import closing
from tests.board.svg.reading import Reading
from tests.conftest import REPO
from tests.patience import PATIENCE
from tests.site.conftest import look
from tests.site.waiting import until

pytestmark = pytest.mark.long

PROTOCOLS_ON_PATH = ["two-phase-commit", "three-phase-commit", "paxos", "election", "zab"]
LOADED = "return [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')]"
COVERED_LINKS = """
const isCovered = (part) => {
  part.scrollIntoView({ block: "center", behavior: "instant" });
  const { x, y, width, height } = part.getBoundingClientRect();
  return document.elementFromPoint(x + width / 2, y + height / 2).closest("a") !== part.closest("a");
};
const parts = [...document.querySelectorAll(".map a, .map a > *")].filter((part) => part.checkVisibility());
return parts.filter(isCovered).map((part) => part.closest("a").getAttribute("href"));
"""
"""The links of the map in which a click on the middle of the link, or of one of its parts, hits something else."""


def opened(browser, page: str, **window) -> None:
    """With less motion the page shows the last round of each click at once."""
    look(browser, prefers_reduced_motion="reduce", **window)
    browser.get(page)
    WebDriverWait(browser, PATIENCE).until(lambda _: browser.find_elements(By.CSS_SELECTOR, ".home-server, .tour-next"))


def click(browser, selector: str) -> str:
    """Returns what the page says of the result."""
    box = browser.find_element(By.CSS_SELECTOR, ".home-cluster")
    before = box.get_attribute("data-clicks")
    box.find_element(By.CSS_SELECTOR, selector).click()
    WebDriverWait(browser, PATIENCE, 0.05).until(lambda _: box.get_attribute("data-clicks") != before)
    return box.find_element(By.CSS_SELECTOR, ".home-result").text


@pytest.mark.parametrize(("page", "width", "height"), [("", 1440, 900), ("", 390, 664), ("zh/", 390, 664)])
def test_the_first_screen_of_a_short_page_has_the_tour_and_the_button_to_begin(newcomer, address, page, width, height):
    browser = newcomer
    opened(browser, f"{address}{page}index.html", width=width, height=height)
    for selector in (".tour-next", ".home .md-button"):
        box = browser.find_element(By.CSS_SELECTOR, selector).rect
        assert box["x"] + box["width"] <= width
        assert box["y"] + box["height"] <= height
    first_words = browser.find_element(By.CSS_SELECTOR, ".home h1 + p").text
    assert all(protocol in first_words for protocol in ("2PC", "3PC", "Paxos", "ZAB"))
    whole = browser.find_element(By.TAG_NAME, "html")
    assert whole.get_property("scrollHeight") <= 3500
    assert whole.get_property("scrollWidth") <= width
    assert browser.execute_script(COVERED_LINKS) == []


def press_until(button, label: str) -> None:
    for _ in range(30):  # more than the tour has rounds
        if button.text == label:
            return
        button.click()
    pytest.fail(f"the button never says {label!r}")


def test_the_tour_waits_for_the_visitor_and_ends_with_the_paths_even_in_a_file(browser, site):
    opened(browser, (site / "index.html").as_uri())
    button = browser.find_element(By.CSS_SELECTOR, ".tour-next")
    button.send_keys(Keys.ARROW_RIGHT * 10)
    assert button.text == "Your turn: Write A"
    press_until(button, "Your turn: Crash the leader")
    browser.find_element(By.CSS_SELECTOR, ".tour [data-node=s1]").click()
    assert browser.find_element(By.CSS_SELECTOR, ".tour [data-node=s1]").get_attribute("data-status") == "down"
    ending = browser.find_element(By.CSS_SELECTOR, ".tour-end")
    assert not ending.is_displayed()
    press_until(button, "Start again")
    assert "consensus-lab learn" in ending.text


@pytest.mark.soak_only(ci_runs="test_the_tour_waits_for_the_visitor_and_ends_with_the_paths_even_in_a_file")
def test_the_visitor_writes_a_value_of_their_own(browser, site):
    opened(browser, (site / "index.html").as_uri())
    button = browser.find_element(By.CSS_SELECTOR, ".tour-next")
    field = browser.find_element(By.CSS_SELECTOR, ".tour-value input")
    press_until(button, "Your turn: Write A")
    field.send_keys("B")
    assert button.text == "Your turn: Write b", "a later write has the value B"
    field.send_keys("<", Keys.ENTER)
    assert browser.find_element(By.CSS_SELECTOR, ".tour-sentence").text.startswith("The leader adds your < to")
    assert not field.is_displayed()
    press_until(button, "Start again")
    log = browser.find_elements(By.CSS_SELECTOR, '.tour [data-key^="cell s5"] text')
    assert [cell.text for cell in log] == ["<", "C"]


def test_a_run_of_the_tour_with_another_value_differs_only_in_that_letter(monkeypatch):
    """The page puts the visitor's value into the pictures that were built, which must be those of a real run."""

    def words_in_pictures() -> list[str]:
        return [words for slide, _ in tour.tour_stops() for words in Reading(svg(slide)).words]

    reworded = [re.sub(r"\bA\b", "V", words) for words in words_in_pictures()]
    assert "V" in reworded
    monkeypatch.setattr(tour, "read_text", lambda file: file.read_text("utf-8").replace('b"A"', 'b"V"'))
    assert words_in_pictures() == reworded


def next_page(browser) -> str:
    return browser.find_element(By.CSS_SELECTOR, ".md-footer__link--next").get_dom_attribute("href")


@pytest.fixture
def newcomer(browser, address):
    """A browser that has not chosen a path."""
    opened(browser, address + "index.html")
    browser.execute_script("localStorage.clear()")
    yield browser
    browser.execute_script("localStorage.clear()")


def test_next_stays_on_the_chosen_path(newcomer, address):
    def next_after_replicas(choice: str) -> str:
        opened(newcomer, address + "index.html")
        newcomer.find_element(By.CSS_SELECTOR, choice).click()
        newcomer.get(address + "time-and-order.html")
        return next_page(newcomer)

    assert next_after_replicas("[data-path=raft] p a") == "raft.html"
    assert next_after_replicas(".map-branches a") == "election.html"


@pytest.mark.parametrize("folder", ["", "zh/"], ids=["en", "zh"])
@pytest.mark.soak(in_ci=["en"], covering="the keys, which are the same in both languages")
def test_keys_alone_lead_through_the_tour_to_the_core_path(newcomer, address, folder):
    opened(newcomer, f"{address}{folder}index.html")
    keyboard = ActionChains(newcomer)
    keyboard.send_keys(Keys.ARROW_RIGHT * 10).perform()  # The tour stops at the visitor's first turn.
    for _ in range(int(newcomer.find_element(By.ID, "tour").get_attribute("data-round")), len(tour.tour_stops())):
        keyboard.send_keys(Keys.ENTER).perform()
    until(lambda: newcomer.current_url.endswith(f"{folder}two-phase-commit.html"))
    until(lambda: next_page(newcomer) == "three-phase-commit.html")


@pytest.mark.soak_only(ci_runs="test_next_stays_on_the_chosen_path")
def test_next_follows_the_path_unless_the_reader_has_come_to_use_zookeeper(newcomer, address):
    newcomer.get(address + "lesson-watches.html")
    assert next_page(newcomer) == "locks.html"
    newcomer.get(address + "using-zookeeper.html#which-chapter")
    until(lambda: newcomer.current_url.endswith("what-zookeeper-is-for.html#which-chapter"))
    until(lambda: newcomer.find_elements(By.CSS_SELECTOR, "a[data-path=use]"))
    newcomer.execute_script("document.querySelector('a[data-path=use]').click()")
    until(lambda: newcomer.current_url.endswith("tree.html"))
    newcomer.get(address + "lesson-watches.html")
    assert next_page(newcomer) == "guarantees.html"


def store_passes(browser, lesson: str, exercises: list[str]) -> None:
    # The stamp identifies the code that has passed, which here is the empty file.
    marks = {exercise: {"passed": True, "earned": 1, "stamp": 0} for exercise in exercises if exercise}
    record = {"version": 1, "files": {"exercise.py": ""}, "edition": "", "known": [], "marks": marks}
    record |= {"hints": {}, "writes": {}, "points": 9, "earlier": []}
    script = "ConsensusLab.storage.write(...arguments); dispatchEvent(new Event('storage'))"
    browser.execute_script(script, lesson, record)


def test_a_stop_is_done_with_its_unit_and_a_chapter_only_with_all_of_its_units(newcomer, address):
    def finish(*names: str) -> None:
        passed = defaultdict(list)
        for name in names:
            for lesson, step in unit_named(name).main:
                passed[lesson.name].append(step.exercise)
        for lesson_name, exercises in passed.items():
            store_passes(newcomer, lesson_name, exercises)

    first_parts = ["tree", "sessions", "watches", "locks"]
    opened(newcomer, address + "index.html")
    finish(*first_parts)
    on_map = newcomer.find_elements(By.CSS_SELECTOR, ".map .course-ticked")
    assert [link.get_dom_attribute("href") for link in on_map] == [f"{page}.html" for page in first_parts]
    assert (in_menu(newcomer, ".course-begun"), in_menu(newcomer, ".course-ticked")) == (["locks"], first_parts[:3])
    finish(*first_parts, "tree-server", "masters")
    assert in_menu(newcomer, ".course-begun") == ["build-the-server"]
    assert in_menu(newcomer, ".course-ticked") == first_parts
    assert newcomer.find_element(By.CSS_SELECTOR, ".map .course-ticked[href='build-the-server.html']")


def test_the_home_page_says_what_is_finished_and_then_leads_through_the_projects(newcomer, address):
    def after_reaching(*names: str) -> list[str]:
        newcomer.execute_script("for (const name of arguments) ConsensusLab.course.reach(name)", *names)
        return [newcomer.find_element(By.CSS_SELECTOR, part).text for part in (".home-finished", ".home-continue")]

    opened(newcomer, address + "index.html")
    server = "build-the-server"  # The tick for this page covers its three units.
    assert after_reaching("tree", "watches", "locks", "run-my-lock", server) == ["", "Continue: Your whole ZooKeeper"]
    assert after_reaching("run-my-whole-zookeeper") == ["", "Continue: Sessions"]
    note, button = after_reaching("sessions")
    assert note.startswith("You have finished the half on ZooKeeper")
    assert button == "Begin: Two-phase commit"
    assert after_reaching("two-phase-commit", "paxos", "election", "zab") == ["", "Continue: Your ZooKeeper"]
    assert after_reaching("run-my-zookeeper") == ["You have finished the path.", "Begin a project: atomic commit"]
    assert after_reaching("lesson-commit")[1] == "Begin a project: agree on one value"
    assert after_reaching("lesson-consensus")[1] == "Begin a project: a replicated log"
    store_passes(newcomer, "22_store", [find_lesson("store").exercises[0].name])
    assert after_reaching()[1] == "Continue your project: a key-value store"
    assert newcomer.find_element(By.CSS_SELECTOR, ".home-continue").get_attribute("href").endswith("#do&exercise=2")
    projects = [f"lesson-{lesson.short}" for lesson in lessons() if lesson.is_project]
    assert after_reaching(*projects) == ["You have finished the path.", ""]


def test_the_main_button_continues_after_the_rules_that_have_passed(newcomer, address):
    def after_passing(name: str, count: int | None = None) -> tuple[str, str]:
        lesson = find_lesson(name)
        store_passes(newcomer, lesson.name, [step.exercise for step in steps_of(lesson).main][:count])
        return button.text, button.get_dom_attribute("href")

    opened(newcomer, address + "index.html")
    button = newcomer.find_element(By.CSS_SELECTOR, ".home-continue")
    assert not button.is_displayed()
    third = steps_of(find_lesson("01")).main[2].name
    assert after_passing("01", 2) == ("Continue: Two-phase commit", f"two-phase-commit.html#step-{third}")
    assert newcomer.find_elements(By.CSS_SELECTOR, ".map .course-begun[href='two-phase-commit.html']")
    assert after_passing("01") == ("Continue: Three-phase commit", "three-phase-commit.html")
    assert newcomer.find_element(By.CSS_SELECTOR, ".path-progress").text == "1 of 16 done", "the tour was skipped"
    assert newcomer.find_elements(By.CSS_SELECTOR, ".map .course-ticked[href='two-phase-commit.html']")
    assert after_passing("zab") == ("Continue: Your ZooKeeper", "zab.html#run-my-zookeeper")
    newcomer.execute_script("ConsensusLab.course.noteWork({ unit: '01_two_phase_commit' })")
    assert after_passing("zab")[1] == "three-phase-commit.html", "it follows the last work, and not the furthest"


def test_whoever_had_finished_paxos_before_its_step_on_livelock_has_still_finished_it(newcomer, address):
    lesson = find_lesson("paxos")
    read = json.loads((REPO / "tests/project/released/0.9.0/screen.json").read_bytes())["read"]
    earlier_steps = [steps_of(lesson).named(key.partition("/")[2]) for key in read]
    assert steps_of(lesson).main[-1] not in earlier_steps
    opened(newcomer, address + "index.html")
    newcomer.execute_script("ConsensusLab.course.noteWork({ unit: arguments[0] })", lesson.name)
    store_passes(newcomer, lesson.name, [step.exercise for step in earlier_steps])
    assert newcomer.find_elements(By.CSS_SELECTOR, ".map .course-ticked[href='paxos.html']")
    assert in_menu(newcomer, ".course-ticked") == ["paxos"]
    assert newcomer.find_element(By.CSS_SELECTOR, ".home-continue").get_dom_attribute("href") == "election.html"


def test_a_protocols_chapter_links_to_its_playground():
    for name in ("two-phase-commit", "three-phase-commit", "paxos", "multi-paxos", "election", "zab", "raft"):
        assert f"(playground.md?board={name})" in closing({"summary": []}, name)
    assert "playground" not in closing({"summary": []}, "locks")


def test_the_clusters_first_clicks_need_no_python_so_they_work_in_a_file(browser, site):
    opened(browser, (site / "what-zookeeper-is-for.html").as_uri())
    assert click(browser, "[data-node=n3]").startswith("n1 and n2 are a majority")
    assert click(browser, ".home-server[name=n1]").startswith("n2 alone is not a majority")
    assert click(browser, "[data-node=n3]").startswith("n2 and n3 are a majority")
    assert DEPTH == 3
    browser.find_element(By.CSS_SELECTOR, "[data-node=n1]").click()
    WebDriverWait(browser, PATIENCE).until(lambda _: "python -m http.server" in browser.page_source)
    assert click(browser, ".home-again").startswith("Click a server")


def test_the_page_is_light(browser, address):
    opened(browser, address + "index.html")
    assert sum(entry["decodedBodySize"] for entry in browser.execute_script(LOADED)) < 1_550_000
    assert not browser.execute_script("return ConsensusLab.python.life")


def in_menu(browser, selector: str) -> list[str]:
    """The pages of the menu's links that match a selector."""
    links = browser.find_elements(By.CSS_SELECTOR, f".md-nav--primary a.md-nav__link{selector}")
    return [link.get_dom_attribute("href").removesuffix(".html") for link in links]


def test_a_ticked_page_stays_ticked_and_the_map_shows_what_is_done_and_where_to_go_on(browser, address):
    browser.get(address + "time-and-order.html")
    browser.execute_script("localStorage.clear()")
    browser.execute_script("arguments[0].click()", browser.find_element(By.CSS_SELECTOR, "input[data-page]"))
    browser.refresh()
    assert browser.find_element(By.CSS_SELECTOR, "input[data-page]").is_selected()
    browser.execute_script("ConsensusLab.course.tick(['distribution', 'lesson-ping', 'paxos'])")
    assert in_menu(browser, ".course-ticked") == ["distribution", "lesson-ping", "paxos"]
    on_zookeeper = ["tree", "sessions", "watches", "locks", "build-the-server"]
    assert in_menu(browser, ".course-stop") == [*PROTOCOLS_ON_PATH, *on_zookeeper]
    assert {"raft", "time-and-order"} < set(in_menu(browser, ".course-side-trip"))
    without_steps = {f"lesson-{lesson.short}" for lesson in lessons() if not has_steps(lesson)}
    assert set(in_menu(browser, "[href^='lesson-']")) == without_steps
    opened(browser, address + "index.html")
    done = [link.get_dom_attribute("href") for link in browser.find_elements(By.CSS_SELECTOR, ".map .course-ticked")]
    onward = browser.find_element(By.CSS_SELECTOR, ".home-continue").get_attribute("href")
    browser.execute_script("ConsensusLab.course.tick([])")
    assert done == ["distribution.html", "lesson-ping.html", "paxos.html"]
    assert onward == address + "election.html"


@pytest.mark.parametrize("folder", ["", "zh/"])
def test_an_old_link_to_the_home_page_arrives_at_its_section(browser, address, site, folder):
    home = (site / folder / "index.html").read_text("utf-8")
    kept = "learn-consensus-by-running-it start the-pages the-course build-consensus use-zookeeper projects"
    kept += " core raft"
    moved = "more install extras macos-and-windows browsers how-to-read-a-figure take-a-figure-over in-short"
    assert [anchor for anchor in f"{kept} {moved}".split() if f'id="{anchor}"' not in home] == []
    browser.get(f"{address}{folder}index.html#how-to-read-a-figure")
    WebDriverWait(browser, PATIENCE).until(lambda _: browser.find_elements(By.CSS_SELECTOR, "[data-marks] li svg"))
    assert browser.current_url == f"{address}{folder}figures.html#how-to-read-a-figure"


def test_the_cluster_speaks_chinese_after_the_english_page_was_built():
    assert "n3 tells" in cluster_figure()
    with speaking("zh"):
        assert "n3 tells" not in cluster_figure()
