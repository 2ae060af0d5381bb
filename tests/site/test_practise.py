"""At the end of a chapter the page's Python makes problems, and the page checks the answers."""

import pytest
from selenium.webdriver.common.by import By

from consensus_lab.site.browser.practise import practise
from tests.site.player import STARTS
from tests.site.waiting import until

pytestmark = pytest.mark.long


def test_right_and_wrong_answers_are_told_apart_and_the_run_is_shown(browser, address):
    def find(selector):
        return until(lambda: box.find_element(By.CSS_SELECTOR, selector), STARTS)

    def click(selector):
        browser.execute_script("arguments[0].click()", find(selector))

    browser.get(address + "paxos.html#practise")
    box = browser.find_element(By.CLASS_NAME, "practise")
    browser.execute_script("arguments[0].dataset.seed = 'fixed'", box)
    for number, verdict in enumerate(("That is right.", "Not quite.", "That is right.")):
        problem = practise("paxos", number, "fixed", "")
        click(".practise-foot button")
        click("[type=submit]")
        assert find(".practise-status").text == "Give an answer first."
        if not problem["options"]:
            find("[type=text]").send_keys(" ".join(problem["right"][0].lower()))
        for option in problem["options"]:
            if (option in problem["right"]) != (verdict == "Not quite."):
                click(f'[value="{option}"]')
        click("[type=submit]")
        assert find(".practise-verdict").text.startswith(verdict)
        first = find("svg").get_attribute("outerHTML")
        click(".practise-run button + button")
        assert find("svg").get_attribute("outerHTML") != first
    assert find(".practise-status").text == "2 of 3 right"
