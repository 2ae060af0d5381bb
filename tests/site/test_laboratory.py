"""A story that a reader takes to the playground: the real simulator, in a real browser."""

import pytest
from selenium.webdriver import ActionChains
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import Select

from consensus_lab.board.svg import NARROW
from consensus_lab.site.browser.live_story import as_written
from tests.site.conftest import look
from tests.site.player import Figure, in_playground, wait_for_picture
from tests.site.test_playground import packed
from tests.site.waiting import until

pytestmark = pytest.mark.long

VOTE = "def vote(self, request, ctx):\n    self.refuse(request.tx, ctx)  # <b>no</b>"


@pytest.fixture(scope="module")
def taken(chromium, address) -> Figure:
    look(chromium, width=1440)
    return in_playground(chromium, address, "two-phase-commit/commits")


@pytest.fixture
def story(taken) -> Figure:
    """On the board, at the round in which the first request for a vote arrives."""
    taken.find(".lab-branch").click()
    taken.do("switchTo('board')")
    taken.do("go(2)")
    return taken


def test_the_board_goes_on_as_the_reader_chooses_and_keeps_every_run(story):
    whole = story.choices
    assert story.choose(".arrow[data-to=p1]", "lose it") == "drop coordinator -> p1 VoteRequest(T1)"
    assert story.choose("[data-node=p2]", "crash it") == "crash p2"
    assert story.find("[data-node=p2]").get_attribute("data-status") == "down"
    assert story.choose(".lab-network", "cut p1 off").startswith("partition")
    assert story.choose(".lab-network", "repair") == "heal all"
    assert story.choose(".lab-message", "lose it") == "drop coordinator -> p2 VoteRequest(T1)"
    story.find(".tp-do-step").click()  # at the end of a branch: what happens by itself
    story.until(lambda: any(choice.startswith("fire") for choice in story.choices))
    assert story.texts(".lab-branch") == ["first run", "branch 1"]
    assert story.find(".lab-variant").text.startswith("A branch of the story")
    story.find(".lab-branch").click()
    assert story.choices == whole


def test_the_button_for_a_changed_rule_is_directly_below_its_code(story):
    story.until(lambda: story.find(".cm-editor"))
    code, button = story.find(".cm-editor").rect, story.find(".lab-play").rect
    assert button["y"] - code["y"] - code["height"] < button["height"]


def test_the_diagram_of_steps_takes_choices_from_the_keyboard(story):
    story.find(".tp-view").click()
    story.until(lambda: story.find(".tp-lanes [aria-label=p1]").send_keys(Keys.ENTER) or story.find(".lab-menu"))
    ActionChains(story.browser).send_keys(Keys.ARROW_UP, Keys.ENTER).perform()  # the last item: more
    items = story.texts(".lab-menu button")
    down = items.index("cut the link to coordinator") - items.index(story.browser.switch_to.active_element.text)
    ActionChains(story.browser).send_keys(*[Keys.ARROW_DOWN] * down, Keys.ENTER).perform()
    story.until(lambda: story.choices[2:] == ["cut p1 -> coordinator"])


def test_a_changed_rule_sends_the_same_steps_another_way(story):
    story.edit("Participant.vote", "def vote(self, request, ctx):\n    self.refuse(request.tx, ctx)")
    story.said(".lab-status", "This is where your rule first makes a difference")
    assert story.do("deck.rounds.filter((round) => round.narration)") == []
    story.edit("Participant.vote", "def vote(self, request, ctx):\n    return nobody")
    story.said(".lab-status", "Line 2 of your rule")
    story.edit("Participant.vote", "def vote(self, request, ctx):\n    while True:\n        pass")
    story.said(".lab-status", "is there a loop that never ends? (your rule, line")
    story.find(".lab-undo").click()
    story.until(lambda: story.do("deck.rounds.filter((round) => round.narration)"))


def test_every_schedule_is_checked_and_a_counterexample_plays_on_the_board_and_from_a_link(story):
    story.find(".lab-check").click()
    story.said(".lab-verdict", "proved within this bound")
    story.edit("Coordinator.give_up", "def give_up(self, overdue, ctx):\n    self.conclude(Commit(overdue.tx), ctx)")
    story.said(".lab-status", "Your rule is now active")
    story.do("go(0)")  # before anybody has voted
    story.find(".lab-check").click()
    story.until(lambda: "counterexample" in story.texts(".lab-branch"))
    story.do("go(0)")
    link_from_the_start = story.link()
    story.find(".tp-do-last").click()
    assert story.link() == link_from_the_start, "a link has the whole counterexample"
    assert story.find(".lab-verdict").get_dom_attribute("data-ruling") == "falsified"
    assert story.do("view") == "board"
    assert story.do("deck.rounds.at(-1).alarm")
    a_link_shows_the_changed_rule_and_runs_it_once_the_reader_agrees(story)
    restoring_the_rule_brings_the_story_back(story)
    typed_code_outlasts_a_link_whose_question_stands_above_its_own_protocol(story)


def restoring_the_rule_brings_the_story_back(figure):
    figure.until(lambda: "Commit(overdue.tx)" in figure.find(".lab-text").get_property("value"))
    figure.find(".lab-undo").click()
    figure.until(lambda: figure.do("laboratory.edits") == {})
    assert figure.choices == [str(step.choice) for step in as_written("two-phase-commit/commits")[0].trace]
    assert figure.do("laboratory.branch.saved.origin") == {}
    assert "diverges" not in figure.find(".lab-status").text


def typed_code_outlasts_a_link_whose_question_stands_above_its_own_protocol(figure):
    figure.until(lambda: "Abort(" in figure.find(".lab-text").get_property("value"))
    figure.find(".cm-content").send_keys("# mine")
    figure.until(lambda: "# mine" in figure.find(".lab-text").get_property("value"))
    run = packed(story="paxos", edits={"Acceptor.promise": "def promise(self, prepare, ctx):\n    pass"})
    figure.browser.execute_script("location.hash = arguments[0]", f"board&run={run}")
    figure.until(lambda: figure.find("[data-node=a1]").is_displayed())
    assert "It has not run yet" in figure.find(".lab-consent").text
    assert figure.do("laboratory.edits") == {}
    Select(figure.find(".lab-boards")).select_by_value("two-phase-commit/commits")
    figure.until(lambda: figure.find("[data-node=coordinator]"))
    figure.until(lambda: "# mine" in figure.find(".lab-text").get_property("value"))


def a_link_shows_the_changed_rule_and_runs_it_once_the_reader_agrees(figure):
    link, choices = figure.link(), figure.choices
    a_link_of_the_first_version_opens_and_its_code_can_be_declined(figure)
    figure.browser.execute_script("location.hash = arguments[0]", link.partition("#")[2])
    figure.said(".lab-linked", "Commit(overdue.tx)")
    assert figure.do("laboratory.edits") == {}
    figure.find(".lab-agree").click()
    figure.until(lambda: figure.choices == choices)
    assert figure.do("deck.rounds.at(-1).alarm")


def a_link_of_the_first_version_opens_and_its_code_can_be_declined(figure):
    taken = ["submit coordinator Begin(T1)", "deliver coordinator -> p1 VoteRequest(T1)", "crash p2"]
    run = packed(version=1, story="two-phase-commit/commits", edits={"Participant.vote": VOTE}, taken=taken)
    figure.browser.execute_script("location.hash = arguments[0]", f"board&run={run}")
    figure.said(".lab-linked", "<b>no</b>")
    figure.find(".lab-decline").click()
    figure.until(lambda: figure.choices == taken)
    assert figure.do("laboratory.edits") == {}


@pytest.mark.soak_only(ci_runs="test_a_changed_rule_sends_the_same_steps_another_way")
def test_a_branch_with_an_edited_rule_gets_its_other_pictures_on_request_even_from_a_new_python(browser, address):
    figure = in_playground(browser, address, "two-phase-commit/commits")
    figure.edit("Participant.vote", VOTE)
    figure.said(".lab-status", "first makes a difference")
    figure.choose("[data-node=p2]", "crash it")
    plain = wait_for_picture(figure.player, "wide")
    place = figure.do("round")
    assert not figure.do("deck.rounds.some((round) => round.narrow || round.details.wide || round.details.narrow)")

    figure.find(".tp-details").click()
    assert wait_for_picture(figure.player, "wide", details=True) != plain
    assert figure.do("deck.rounds.at(-1).wide") == plain, "switching back needs no Python"

    browser.execute_script("ConsensusLab.python.retire()")
    look(browser, width=390)
    wait_for_picture(figure.player, "narrow", details=True)
    figure.do("act('details')")
    wait_for_picture(figure.player, "narrow")
    assert figure.find("svg.board").get_dom_attribute("width") == str(NARROW.width)
    assert figure.do("round") == place
    figure.until(lambda: figure.find("[data-node=p2][data-status=down].lab-choice"))


def test_a_page_that_was_opened_as_a_file_says_how_to_get_more(browser, site):
    browser.get((site / "distribution.html").as_uri())
    figure = Figure(browser, "partition-consistent")
    figure.find(".lab-take").click()
    figure.said(".lab-note", "python -m http.server")
    assert "consensus-lab play copies/partition-consistent" in figure.find(".lab-note").text


@pytest.mark.soak_only(
    ci_runs="test_code_in_a_link_is_shown_first_and_never_stored", in_file="tests/site/workbench/test_stored_work.py"
)
def test_a_link_runs_no_code_unasked_and_a_rule_that_was_only_typed_is_the_one_that_is_checked(browser, address):
    edits = {"ConsistentCopy.refuse": "def refuse(self, overdue, ctx):\n    pass"}
    run = packed(story="copies/partition-consistent", edits=edits)
    browser.get(f"{address}distribution.html#story-partition-consistent&run={run}")
    until(lambda: "playground.html" in browser.current_url)
    figure = Figure(browser)
    figure.said(".lab-consent", "It has not run yet")
    figure.until(lambda: figure.find("[data-node=left]").is_displayed())
    assert figure.do("laboratory.edits") == {}

    figure = in_playground(browser, address, "copies/partition-consistent&rule=ConsistentCopy.refuse")
    figure.until(lambda: figure.find(".lab-text").get_attribute("data-rule") == "ConsistentCopy.refuse")
    for answer, verdict in (("(", "has an error"), ("Found(self.version)", "a write is answered as a write")):
        text = f"def refuse(self, overdue, ctx):\n    self.answer({answer}, ctx)"
        browser.execute_script("arguments[0].value = arguments[1]", figure.find(".lab-text"), text)
        figure.find(".lab-check").click()
        figure.said(".lab-verdict", verdict)
    assert "counterexample" in figure.texts(".lab-branch")
    assert not figure.find(".lab-schedules [type=checkbox]").is_selected()
