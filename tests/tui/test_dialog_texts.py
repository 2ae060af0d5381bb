"""The tables in dialogs show their sentences whole. A Chinese sentence has no spaces at which rich could break it."""

import io

import pytest
from rich.console import Console

from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import tr, translated
from consensus_lab.tui.colours import colours_of
from consensus_lab.tui.keys import BOARD_GROUPS
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens import help as help_module
from consensus_lab.tui.screens import reports

WIDTH = 60


@pytest.fixture(autouse=True)
def dialogs_as_text(monkeypatch):
    """A dialog becomes the characters of its table, without the spaces and line breaks."""

    def printed(title, table, hint=""):
        console = Console(width=WIDTH, file=io.StringIO(), color_system=None)
        console.print(table)
        return without_spaces(console.file.getvalue())

    monkeypatch.setattr(help_module, "TextDialog", printed)
    monkeypatch.setattr(reports, "TextDialog", printed)


def without_spaces(text):
    return "".join(text.split())


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_help_cuts_no_sentence_short(language):
    with speaking(language):
        shown = help_module.help_dialog(BOARD_GROUPS)
        for keys in BOARD_GROUPS.values():
            assert [key.shown for key in keys if without_spaces(tr(key.does)) not in shown] == []


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_list_of_invariants_cuts_no_sentence_short(language):
    world = open_session("raft/figure-8").start
    with speaking(language):
        shown = reports.invariants_dialog(world, [], colours_of("textual-dark"))
        for invariant in world.cast.invariants:
            assert without_spaces(invariant.name + translated(invariant.sentence)) in shown
