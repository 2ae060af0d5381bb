"""In a real browser, "Check every schedule" judges the text that the reader sees."""

import pytest
from selenium.webdriver.support.select import Select

from tests.site.player import Figure


@pytest.mark.long
def test_a_rule_that_was_typed_and_not_replayed_is_the_one_that_is_checked(browser, address):
    browser.get(address + "distribution.html")
    figure = Figure(browser, "partition-consistent").take_over()
    Select(figure.find(".lab-rule")).select_by_value("ConsistentCopy.refuse")
    figure.until(lambda: figure.find(".lab-text").get_attribute("data-rule") == "ConsistentCopy.refuse")
    for answer, verdict in (("(", "has an error"), ("Found(self.version)", "a write is answered as a write")):
        text = f"def refuse(self, overdue, ctx):\n    self.answer({answer}, ctx)"
        browser.execute_script("arguments[0].value = arguments[1]", figure.find(".lab-text"), text)
        figure.find(".lab-check").click()
        figure.said(".lab-verdict", verdict)
    assert "counterexample" in figure.texts(".lab-branch")
    assert not figure.find(".lab-schedules [type=checkbox]").is_selected()
