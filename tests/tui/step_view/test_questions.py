"""Why something is so, and why something has not happened yet."""

import pytest
from textual.widgets import SelectionList

from consensus_lab.tui.opening import open_session
from consensus_lab.tui.step_view.questions import answer, questions
from consensus_lab.tui.step_view.view_model import ViewModel
from tests.tui.screens import SIZES, do, on_screen, running, screen_text


def asked(scenario: str, step: int, text: str) -> tuple[list[str], tuple[str, ...]]:
    """The sentences of the answer, and what is missing."""
    model = ViewModel(open_session(scenario, step=step))
    question = next(question for question in questions(model) if text in question.text)
    return [sentence for sentence, _ in answer(question, model.session)], question.answer


def test_the_missing_condition_for_a_decision_is_named() -> None:
    told, missing = asked("two-phase-commit/coordinator-crashes-undecided", 8, "not yet: every participant decides")
    assert told == []
    assert "p1 waits for the decision: none so far, and coordinator cannot answer" in missing


def test_an_incomplete_quorum_shows_how_many_votes_are_missing() -> None:
    _, missing = asked("paxos/duel", 5, "not yet")
    assert "p1 waits for promises for 1.p1: so far only from a1, and 1 more is needed" in missing


def test_a_violated_invariant_leads_back_to_both_decisions() -> None:
    told, _ = asked("three-phase-commit/partition-splits", 15, "AC1 is violated")
    assert sum("decides" in sentence for sentence in told) >= 2


@pytest.mark.long
@on_screen
async def test_the_steps_of_an_answer_are_marked_until_the_key_comes_again() -> None:
    async with running(open_session("paxos/duel", step=24), SIZES["normal"]) as (app, pilot):
        await pilot.press("y", "enter")
        assert "a2 receives Accept 1.p1 red from p1, and rejects it" in " ".join(screen_text(app).split())
        await pilot.press("escape")
        assert 24 in app.stepping.model.marked
        assert 20 not in app.stepping.model.marked, "what a3 promised has nothing to do with a2"
        await pilot.press("y")
        assert not app.stepping.model.marked


@pytest.mark.long
@on_screen
async def test_fields_are_added_and_removed_for_all_nodes_of_a_role() -> None:
    async with running(open_session("paxos/duel", step=24), SIZES["wide"]) as (app, pilot):
        assert "votes" in screen_text(app)
        await do(app, pilot, "fields")
        listed = app.screen.query_one(SelectionList)
        listed.select(("p1", "tries"))
        listed.deselect(("l1", "votes"))
        await pilot.press("escape")
        nodes = [line.plain for line in app.stepping.query_one("#nodes").lines]
        assert sum(line.count("tries 0") for line in nodes) == 2
        assert not any("votes" in line for line in nodes)
