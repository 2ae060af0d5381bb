"""The board of a learner's protocol names the fields of its messages, and says which fields a step has changed."""

from pathlib import Path

import pytest

from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.opening import open_session
from tests.tools.bench.projects_audit import Attempt

STORY = """\
title: An election
protocol: replicated-log
cast: servers=3, commands=0, server=exercise.py:Server
run for 0.35 s
"""


@pytest.fixture
def model(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> BoardModel:
    monkeypatch.chdir(tmp_path)
    Path("exercise.py").write_text(Attempt("21", "3.2").text(), "utf-8")
    Path("story.txt").write_text(STORY, "utf-8")
    return BoardModel(open_session("story.txt"))


def screens(model: BoardModel, width: int = 80, height: int = 24) -> list[str]:
    texts = []
    for number in range(model.deck.last + 1):
        model.show(number)
        texts.append(" ".join(page(model, None, width, height).plain().split()))
    return texts


@pytest.mark.parametrize("details", [False, True])
def test_a_round_shows_the_fields_of_its_message_and_what_they_have_changed(model: BoardModel, details: bool):
    model.details = details
    shown = screens(model)
    assert any("NewEpoch(epoch=5)" in screen and "accepted_epoch=5" in screen for screen in shown)
    assert any("Ack(epoch=5, index=0)" in screen and "phase=BROADCAST" in screen for screen in shown)
    assert not any("Ack 5 0" in screen for screen in shown)


def test_the_sequence_diagram_names_the_fields_too(model: BoardModel):
    model.shows_diagram = True
    assert any("NewEpoch(epoch=5)" in screen for screen in screens(model, 100, 30))
