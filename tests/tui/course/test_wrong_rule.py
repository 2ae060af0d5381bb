"""What the screen shows after a failed test: one run's sentence and picture, and the way to a run that ends in harm."""

import pytest
from textual import events

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.catalogue import speaking
from tests.course.steps.first_screen import STARTING_RULES, missing_on_screen
from tests.tui.course.test_writing import HEADER, PASSES, RIGHT, STEP, in_editor
from tests.tui.screens import on_screen

pytestmark = pytest.mark.long

OFFER = "run it until it breaks"
FAILING_CASE = "What must happen"
HARM = "A run in which your rule does harm"
SEARCHING = "Searching for a run"
DOES_NOTHING = HEADER + "    pass"
ZAB = find_lesson("zab")
TWO_ACKS = "def may_commit(self, zxid):\n    return zxid == min(self.outstanding) and len(self.outstanding[zxid]) >= 2"


@on_screen
async def test_the_sentence_and_the_picture_come_from_one_run_at_every_width():
    async with in_editor((160, 45)) as learner:

        async def on_each_width() -> list[str]:
            screens = []
            for columns in (80, 160):
                await learner.pilot.resize_terminal(columns, 45)
                screens.append(await learner.press())
            return screens

        await learner.run(STEP.start)
        mistake = learner.screen.verdict.failure.shown.headline[:40]
        assert learner.screen.projector is None
        for shown in await on_each_width():
            assert mistake in shown
            assert FAILING_CASE in shown

        await learner.press("escape", "f")
        assert learner.screen.projector.film is learner.screen.films.story, "the story shows the harm without a search"
        assert learner.screen.projector.film.slides[-1].scene.alarm
        assert mistake not in learner.sees()
        await learner.pilot.resize_terminal(80, 45)
        await learner.press("b")
        for shown in await on_each_width():
            assert HARM in shown
            assert mistake not in shown
            assert FAILING_CASE not in shown

        await learner.press("r")
        for shown in await on_each_width():
            assert mistake in shown
            assert HARM not in shown
        assert mistake in await learner.press("e", "x"), "it stays in sight during the repair"

        shown = await learner.run(DOES_NOTHING)
        assert learner.screen.projector is None
        assert FAILING_CASE in shown

        assert PASSES in await learner.run(RIGHT)
        assert "This has held" in learner.screen.projector.film.slides[-1].narration
        await learner.run(HEADER + "    if")
        assert learner.screen.projector is None, "the harmless run does not stay beside a syntax error"


@pytest.mark.soak_only(
    ci_runs="test_one_key_finds_a_whole_run_that_ends_at_the_harm", cases=["paxos/count-the-votes-zh"]
)
@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("name", STARTING_RULES)
@on_screen
async def test_the_cause_of_a_failure_is_in_sight(name: str, language: str, monkeypatch: pytest.MonkeyPatch):
    """tests/course/steps/test_shipped_steps.py checks every starting rule in CI, but without a screen."""
    lesson, step = STARTING_RULES[name]
    monkeypatch.setenv("CONSENSUS_LAB_LANG", language)  # for the process of the tests
    with speaking(language):
        async with in_editor((100, 30), lesson, step.name) as learner:
            await learner.press("ctrl+r")
            shown = await learner.wait()
            assert missing_on_screen(learner.screen.verdict.failure, shown) == []


@on_screen
async def test_one_key_finds_a_whole_run_that_ends_at_the_harm():
    async with in_editor((100, 30), ZAB, "when-to-commit") as learner:
        long_rule = TWO_ACKS.replace("\n", "\n" + "    pass\n" * 12)  # Its editor must make way for the cause.
        shown = await learner.run(long_rule)
        assert missing_on_screen(learner.screen.verdict.failure, shown) == []
        assert OFFER in shown
        await learner.press("escape", "f")
        shown = await learner.wait()
        assert HARM in shown
        assert FAILING_CASE not in shown
        slides = learner.screen.projector.film.slides
        shown = await learner.press(*["right"] * len(slides))
        assert "2 of 4 disks" in shown
        assert "has a quorum of ACKs" not in shown
        assert "played by the test" not in shown


@pytest.mark.soak_only(ci_runs="test_one_key_finds_a_whole_run_that_ends_at_the_harm")
@on_screen
async def test_an_edit_cancels_the_search_and_a_fruitless_one_keeps_the_failing_case():
    forgets_to_decide = "def resume(self, recovered, ctx):\n    self.tell(self.verdict, ctx)"
    async with in_editor((100, 30), step="after-a-crash") as learner:
        await learner.run(forgets_to_decide)
        learner.screen.action_run_until_it_breaks()
        assert learner.screen.films.is_searching
        await learner.screen.take_key(events.Paste(" "))
        assert not learner.screen.films.is_searching
        assert SEARCHING not in await learner.press()

        await learner.run(forgets_to_decide)
        await learner.press("escape", "f")
        shown = await learner.wait()
        assert "The search found no run" in shown
        assert FAILING_CASE in shown
        assert OFFER not in shown


@pytest.mark.soak_only(ci_runs="test_one_key_finds_a_whole_run_that_ends_at_the_harm")
@on_screen
async def test_the_search_is_not_offered_where_it_cannot_apply():
    async with in_editor((100, 30), find_lesson("znodes"), "number-a-node") as learner:
        shown = await learner.run("def numbered(self, path, parent):\n    return path + str(parent.cversion)")
        assert FAILING_CASE in shown
        assert OFFER not in shown + await learner.press("escape")
