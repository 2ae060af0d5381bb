"""At 80x24 the board hides its narration, but a question still needs its premise, and an answer its question."""

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import translated
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.page import page
from consensus_lab.tui.opening import open_session

pytestmark = pytest.mark.long

ASKING = [story for story, file in scenario_files().items() if "\nask " in file.read_text("utf-8")]


def assert_in_sight(model, text):
    sheet = page(model, None, 80, 24)
    assert len(sheet.lines) <= 24, sheet.plain()
    assert "".join(text.split()) in "".join(sheet.plain().split())


@pytest.mark.soak(
    in_ci=[
        "two-phase-commit/crash-before-telling-en",
        "two-phase-commit/crash-before-telling-zh",
        "paxos/chosen-but-unknown-en",
        "paxos/chosen-but-unknown-zh",
    ],
    covering="questions that need their narration, in both languages",
)
@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("story", ASKING)
def test_a_question_shows_its_premise_and_an_answer_its_question(story, language):
    with speaking(language):
        session = open_session(story)
        session.load(10_000)
        model = BoardModel(session)
        answer_count = 0
        while model.at < model.deck.last:
            model.forward()
            if model.asking is not None:
                assert_in_sight(model, model.slide.narration)
                continue
            for votes in model.verdicts:
                assert_in_sight(model, translated(votes.poll.question))
                answer_count += 1
        assert answer_count > 0
