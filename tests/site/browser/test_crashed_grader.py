"""What the page says about a test during which its Python has crashed."""

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.site.browser.grading.verdicts import verdict

TEST = {"id": "a", "name": "It waits", "exercise": "WaitingCaller", "title": "", "points": 1.0, "rubric": ""}
TEST |= {"hidden": False, "extra": False, "file": "test_exercise.py", "line": 1}
LOG = [{"collected": [TEST], "has_tests": True, "left_out": [], "offered": {}, "positions": {}}, {"started": "a"}]
CRASH = {"log": LOG, "traces": {}, "returncode": -9}


@pytest.mark.parametrize("editor", [None, {"first": 1, "last": 2, "next": 3, "top": 1}], ids=["lesson", "step"])
def test_the_page_names_the_installed_command_and_does_not_blame_the_memory(tmp_path, editor):
    book = start(find_lesson("ping"), tmp_path / "00_ping")
    (test,) = verdict(book, records=[CRASH, CRASH], depth=150, editor=editor)["tests"]
    assert test["status"] == "unjudged"
    assert "`consensus-lab grade 00_ping.zip 2`" in test["sentence"]
    assert "memory" not in str(test)
