"""At the end of a chapter the page's Python makes problems, and the page checks the answers."""

from itertools import cycle

import pytest
from selenium.webdriver.common.by import By

from consensus_lab.board.svg import NARROW
from consensus_lab.site.browser.practise import practise
from tests.site.conftest import look
from tests.site.player import STARTS
from tests.site.waiting import until

pytestmark = pytest.mark.long

SLOWER_CLOCK = "const every = setInterval; window.setInterval = (act, pause) => every(act, 10 * pause);"
"""The page stops a Python that is silent for 30 seconds. On a busy machine, drawing a problem can take longer."""


class Reader:
    def __init__(self, browser, address):
        browser.get(address + "paxos.html#practise")
        self.browser, self.box = browser, browser.find_element(By.CLASS_NAME, "practise")
        browser.execute_script("arguments[0].dataset.seed = 'fixed'", self.box)
        browser.execute_script(SLOWER_CLOCK)
        self.number = 0
        self.endings = cycle("。.")

    def find(self, selector):
        return until(lambda: self.box.find_element(By.CSS_SELECTOR, selector), STARTS)

    def reload(self):
        self.browser.refresh()
        self.box = self.browser.find_element(By.CLASS_NAME, "practise")

    def click(self, selector):
        self.browser.execute_script("arguments[0].click()", self.find(selector))

    def next(self, easy=False):
        """The parts of the next problem."""
        parts = practise("paxos", self.number, "fixed", "", easy=easy)["parts"]
        self.number += 1
        old = self.box.find_elements(By.TAG_NAME, "form")
        self.click(".practise-foot button + button" if easy else ".practise-foot button")
        until(lambda: self.box.find_elements(By.TAG_NAME, "form") != old, STARTS)
        self.click("[type=submit]")
        assert self.find(".practise-status").text in ("Give an answer first.", "Answer each case first.")
        assert self.find(".practise-title").text.startswith("Warm-up") == easy
        return parts

    def answer(self, parts, answers):
        """The verdict on each part."""
        for at, (part, answer) in enumerate(zip(parts, answers, strict=True)):
            if not part["options"]:
                self.find("[type=text]").send_keys(
                    ", ".join(answer[-1].lower()) + next(self.endings) if part["outcomes"] else answer[0].lower()
                )
            for option in answer if part["options"] else ():
                self.click(f'[name=answer{at}][value="{option}"]')
        self.click("[type=submit]")
        first = self.find("svg").get_attribute("outerHTML")
        self.click(".practise-run button + button")
        assert self.find("svg").get_attribute("outerHTML") != first
        return [each.text for each in self.box.find_elements(By.CLASS_NAME, "practise-verdict")]


def test_right_and_wrong_answers_are_told_apart_and_the_run_is_shown(browser, address):
    reader = Reader(browser, address)
    parts = reader.next()
    verdicts = reader.answer(parts, [part["right"] for part in parts])
    assert verdicts == [f"Case {at}: That's correct. {part['reason']}" for at, part in enumerate(parts, 1)]

    parts, idea = reader.next(), "Votes for the same value add up across ballots."
    verdicts = reader.answer(parts, [part["mistakes"][idea] for part in parts])
    wrong = [part["mistakes"][idea] != part["right"] for part in parts]
    assert [("Not quite." in each, idea in each) for each in verdicts] == list(zip(wrong, wrong, strict=True))
    assert reader.find(".practise-run div").text == f"The run of case {wrong.index(True) + 1}"

    [part] = reader.next(easy=True)
    [verdict] = reader.answer([part], [part["right"]])
    assert verdict.startswith("That's correct.")
    assert "a misconception also leads to the right answer" in verdict

    [part] = reader.next()
    assert reader.answer([part], [part["right"]])[0].startswith("That's correct.")
    for _ in range(4):
        reader.next()
    [part], idea = reader.next(), "A ballot ends before the next one begins."
    [verdict] = reader.answer([part], [order := part["mistakes"][idea]])
    assert f"{part['outcomes'][order[0]]} This misconception leads to your answer: “{idea}”" in verdict
    assert reader.find(".practise-status").text == "3 of 5 correct"

    look(browser, width=390)
    reader.click(".practise-run button")
    reader.find(f'.practise-run svg[width="{NARROW.width}"]')

    reader.reload()
    assert reader.find(".practise-verdict").text == verdict
    assert reader.find(".practise-status").text == "3 of 5 correct"
    assert browser.execute_script("return ConsensusLab.python.life") == 0, "a reload starts no Python"
    browser.execute_script("sessionStorage.clear()")
