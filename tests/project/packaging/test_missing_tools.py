"""Without the test tools, a bare `pytest` suggests a lesson's folder that exists."""

import re
from pathlib import Path

import pytest

from tests import missing_tools
from tests.conftest import REPO


@pytest.mark.parametrize("working_folder", [".", "tests"])
def test_the_suggested_folder_is_a_lesson(working_folder: str, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(REPO / working_folder)
    monkeypatch.setattr(missing_tools, "TOOLS", ("a_missing_tool",))
    with pytest.raises(pytest.UsageError, match="a_missing_tool") as refusal:
        missing_tools.require_test_tools()
    folder = re.search(r"such as (.+)\.$", str(refusal.value))[1]
    assert Path(folder).resolve() == REPO / "lessons" / "01_two_phase_commit"
