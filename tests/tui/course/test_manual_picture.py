"""The manual's picture is a real step. `pytest tests/tui/course/test_manual_picture.py --record` takes it again."""

import pytest

from tests.conftest import REPO
from tests.tui.course.test_writing import PASSES, RIGHT, in_editor
from tests.tui.screens import on_screen
from tests.tui.test_picture import self_contained

PICTURE = "site/pages/assets/step.svg"
SIZE = (156, 24)
"""Wide enough for the whole board to stand beside the editor."""


@pytest.mark.long
@on_screen
async def test_the_picture_is_the_first_rule_after_its_repair(golden, monkeypatch) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    async with in_editor(SIZE) as learner:
        assert PASSES in await learner.run(RIGHT)
        await learner.press(*["right"] * len(learner.screen.projector.film.slides))  # to the last round
        screenshot = learner.app.export_screenshot(title="consensus-lab learn steps", simplify=True)
        golden(REPO / PICTURE, self_contained(screenshot))


def test_the_manual_shows_the_picture() -> None:
    assert "](assets/step.svg)" in (REPO / "site/pages/in-the-terminal.md").read_text("utf-8")
