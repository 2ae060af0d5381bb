"""What the steps and the endings offer where only real servers can run a learner's rules."""

import json

import pytest
from bs4 import BeautifulSoup

from consensus_lab.site.workbench.step_html import ending_html, step_html

pytestmark = pytest.mark.long


def facts_of_ending(unit: str) -> dict:
    return json.loads(BeautifulSoup(ending_html(unit), "html.parser").find("lesson-ending")["data-facts"])


def test_a_step_that_a_browser_cannot_test_has_commands_in_place_of_an_editor():
    trial = step_html("ensemble", "real-trial")
    assert "consensus-lab learn steps ensemble" in trial
    assert "<lesson-step" not in trial
    assert "<lesson-step" in step_html("ensemble", "elect-and-commit")


def test_the_parts_of_a_server_get_no_empty_board():
    assert "board" not in facts_of_ending("watches-server")


def test_only_the_card_of_the_lock_lists_its_rules():
    assert [rule["step"] for rule in facts_of_ending("locks")["rules"]] == ["readers-share"]
