"""Text that the disk refuses is never dropped in silence, however the learner leaves."""

import signal
from contextlib import suppress
from types import SimpleNamespace

import pytest

from consensus_lab.grading import workbook
from consensus_lab.tui import printing_unsaved_rules
from consensus_lab.tui.course import versions
from consensus_lab.tui.course.progress import Place
from consensus_lab.tui.course.unsaved import UnsavedDialog
from consensus_lab.tui.course.walk import Walk
from consensus_lab.tui.course.writing import WritingScreen
from tests.tui.course.test_saved_work import MINE, THEIRS, draft_of, edit_elsewhere
from tests.tui.course.test_writing import LESSON, STEP, in_editor, saved
from tests.tui.screens import on_screen


def fill_the_disk(patch: pytest.MonkeyPatch) -> None:
    def refuse(*arguments):
        raise OSError(28, "No space left on device")

    patch.setattr(workbook, "write_whole", refuse)
    patch.setattr(versions, "write_whole", refuse)


@pytest.mark.long
@on_screen
async def test_every_way_out_asks_and_the_text_waits_until_the_disk_takes_it():
    async with in_editor() as learner:
        app = learner.app
        with pytest.MonkeyPatch.context() as patch:
            fill_the_disk(patch)
            await learner.write(MINE)
            assert "mine = 1" in await learner.press("ctrl+q")
            assert isinstance(app.screen, UnsavedDialog)
            await learner.press("enter", "escape")
            for key in ("q", "ctrl+c", "n", "p", "l"):
                await learner.press(key)
                assert isinstance(app.screen, UnsavedDialog), key
                await learner.press("q")
                assert app.screen is learner.screen

            await learner.press("l", "y")
            assert not isinstance(app.screen, WritingScreen | UnsavedDialog)
            assert "print this text in the terminal" in await learner.press("q")
            await learner.press("escape")
            app.show_steps(Walk(Place(LESSON, STEP.name, is_writing=True), app.progress))
            await learner.press()
            assert "mine = 1" in app.screen.editor.text
            await learner.press("escape", "l", "y")
        await app.action_quit()
        assert (saved(), app.drafts_at_risk, app.return_code) == (MINE, [], 0)


@pytest.mark.parametrize("ending", ["quit", "error", "signal"])
def test_the_text_is_printed_however_the_program_ends(ending: str, monkeypatch, capsys):
    draft = draft_of()
    fill_the_disk(monkeypatch)
    draft.edit(MINE)
    assert draft.is_at_risk

    app = SimpleNamespace(drafts_at_risk=[draft])
    with suppress(KeyboardInterrupt, SystemExit), printing_unsaved_rules(app):
        if ending == "error":
            raise KeyboardInterrupt
        if ending == "signal":
            signal.raise_signal(signal.SIGTERM)
    assert MINE in capsys.readouterr().err


def test_a_conflict_is_at_risk_only_if_the_next_start_cannot_resume_it(monkeypatch):
    draft = draft_of()
    edit_elsewhere(THEIRS)
    draft.edit(MINE)
    assert (draft.has_conflict, draft.is_at_risk) == (True, False)
    fill_the_disk(monkeypatch)
    draft.edit(MINE + "    more = 2\n")
    assert draft.is_at_risk
