"""The drafts and the progress that the steps of release 0.7.0 have stored in a browser open whole."""

import json

import pytest

from consensus_lab.steps.methods import method_in
from tests.conftest import REPO
from tests.site.conftest import look
from tests.site.steps.learner import StepOnPage
from tests.site.steps.test_step import store, stored

pytestmark = pytest.mark.long


def test_a_learner_finds_the_drafts_the_moves_and_the_points_again(newcomer, address):
    record = json.loads((REPO / "tests/released/0.7.0/browser_work.json").read_bytes())
    look(newcomer, width=390, height=844)  # so that Python does not start
    newcomer.get(f"{address}two-phase-commit.html")
    store(newcomer, record)
    newcomer.refresh()

    assert StepOnPage(newcomer, "after-a-crash").subtitle("exercise") == "Read, but not written"
    assert StepOnPage(newcomer, "count-the-votes").text == "def count_vote(self, yes, ctx):\n    pass  # 还没写完"
    card = StepOnPage(newcomer, "in-doubt")
    assert card.text == method_in(record["files"]["exercise.py"], "DoubtfulParticipant").rstrip()
    assert card.subtitle("turn") == "Try another move"
    assert card.shows_its_rule

    now = stored(newcomer)
    assert now["steps"] == record["steps"]
    assert now["marks"]["DoubtfulParticipant"]["earned"] == record["marks"]["DoubtfulParticipant"]["earned"] > 0
    # If the lesson has changed since that release, the rule has to pass its tests again.
    is_same_lesson = now["edition"] == record["edition"]
    assert card.subtitle("exercise") == ("Written, and tested" if is_same_lesson else "Not tested yet")
