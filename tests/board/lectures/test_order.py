"""The slides of a lecture fit together, and lead where the chapter does."""

import re

import pytest

from consensus_lab.board.deck import Deck
from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.lectures.runs import runs_of
from consensus_lab.course.turns.slides import turns_in
from consensus_lab.language.catalogue import speaking
from consensus_lab.site.sources import SOURCES


def line_in(deck: Deck) -> list[str]:
    """The clients in the order in which their first creates reach the server."""
    choices = "\n".join(str(step.choice) for step in deck.steps)
    return list(dict.fromkeys(re.findall(r"deliver (c\d) -> zk Create", choices)))


@pytest.mark.long
def test_the_line_keeps_its_order_in_the_runs_before_and_after_a_turn():
    lecture = load_lecture("lecture/locks")
    lines = {place: line_in(runs[0].deck) for place, runs in enumerate(runs_of(lecture)) if runs}
    turns = turns_in(lecture)
    assert turns
    for place, turn in turns.items():
        at_turn = line_in(turn.outcomes[turn.poll.right].deck)
        neighbors = [lines[max(other for other in lines if other < place)], lines.get(place + 1, [])]
        for line in neighbors:
            assert line[: len(at_turn)] == at_turn[: len(line)], f"slide {place + 1}"


def test_the_lecture_on_zab_shows_one_write_before_primary_order():
    stories = [stretch.name for slide in load_lecture("lecture/zab").parts for stretch in slide.stretches]
    assert stories[0] == "zab/one-write"
    assert "zab/primary-order" in stories


@pytest.mark.parametrize(("language", "folder"), [("en", "pages"), ("zh", "zh")])
@pytest.mark.parametrize(("name", "option"), [("lecture/zab", "--guided"), ("lecture/locks", "--lock")])
def test_a_lecture_ends_at_the_real_servers_that_the_manuals_name(name, option, language, folder):
    command = f"consensus-lab zk show {option}"
    with speaking(language):
        assert command in load_lecture(name).parts[-1].lines
    for page in ("lectures.md", "plans.md"):
        assert command in (SOURCES / folder / page).read_text("utf-8")
