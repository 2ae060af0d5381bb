"""Rules cards, tables and flows in a terminal."""

import re
from collections import Counter
from pathlib import Path

import pytest

from consensus_lab.board.lectures.reading import Segment, read_lecture
from consensus_lab.board.lectures.runs import played
from consensus_lab.board.rules_card import card_file, plain
from consensus_lab.board.stills import Still, still_of
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.line_breaks import columns
from consensus_lab.plugins.descriptor import built_in
from consensus_lab.tui.board.lecture_pages import pages_of


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("name", [name for name in built_in() if card_file(name)])
def test_a_card_loses_no_letter_on_its_few_screens(name, language):
    with speaking(language):
        part = read_lecture(f"consensus-lab lecture 2\ntitle: A\nrules {name}", Path()).parts[1]
    screens = [page.plain().splitlines() for page in pages_of(part, 80, 23)]
    assert len(screens) <= len(part.tables) + 2  # about one screen for each part
    assert max(map(len, screens)) <= 23
    assert max(columns(line) for lines in screens for line in lines) <= 80
    wanted = "".join(plain(cell) for table in part.tables for row in table.rows for cell in row)
    assert not Counter(wanted.replace(" ", "")) - Counter("".join(map("".join, screens)))


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("story", ["three-phase-commit/commits", "zab/new-leader"])
def test_a_long_flow_fits_on_two_screens_and_keeps_each_note_whole(story, language):
    with speaking(language):
        still = still_of(played(story))
        screens = [page.plain() for page in pages_of(Segment("flow", 1, "A", still=still), 80, 23)]
    assert [len(screen.splitlines()) <= 23 for screen in screens] == [True, True]
    assert still.notes
    for note in still.notes:
        assert any("".join(note.split()) in "".join(screen.split()) for screen in screens), note


def flow(*events):
    still = Still("", dict.fromkeys("abc", ""), events, notes=(), times=(), clock=False, legend=())
    (page,) = pages_of(Segment("flow", 1, "A", still=still), 80, 23)
    return [" ".join(re.findall(r"[\w●✗▶◀→]+", line)) for line in page.plain().splitlines()[2:]]


def message(text, sender, to, sent, arrived, fate="arrived"):
    return StillEvent("message", sent, sender, "", text, to=to, ended=arrived, fate=fate)


def test_a_broadcast_is_one_line_and_a_lost_message_has_no_head():
    asked = message("Ask", "a", "b", 1, 2), message("Ask", "a", "c", 1, 3)
    assert flow(*asked, message("Yes", "b", "a", 2, 4, "lost")) == ["● ▶ ▶ Ask a → b c", "✗ ● Yes b → a lost"]


def test_a_message_that_is_overtaken_is_not_drawn_as_arriving_first():
    lines = flow(message("Old", "a", "b", 1, 4), message("New", "a", "b", 2, 3))
    assert lines == ["● ▶ New a → b", "● ▶ Old a → b sent earlier"]
