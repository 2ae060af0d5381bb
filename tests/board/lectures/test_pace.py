"""Every lecture leaves time for questions, according to the estimate in `pace.py`."""

from pathlib import Path

import pytest

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import load_lecture, read_lecture
from consensus_lab.language.catalogue import speaking
from tests.board.lectures.pace import Pace, pace_of, paces_of

MOST_PLANNED_MINUTES = 40  # of 45
MOST_MINUTES_WITH_OPTIONAL_SLIDES = 48
OPTIONAL = {"en": "This slide is optional.", "zh": "这一页是选讲。"}


def test_the_estimate_counts_screens_words_polls_and_questions():
    text = "consensus-lab lecture 2\ntitle: A\nask Is it safe? | *yes | no\n- It is.\nnote: Ask why. Let the class try."
    pace = pace_of(read_lecture(text, Path()).parts[1], [])
    assert pace == Pace(screens=2, words=13, polls=1, questions=2)
    assert pace.minutes == pytest.approx(13 / 130 + 2 / 6 + 1 + 2 / 2)


@pytest.mark.long
@pytest.mark.parametrize("name", lecture_files())
def test_a_lecture_leaves_time_for_questions(name):
    minutes = [pace.minutes for pace in paces_of(name)]
    slides = load_lecture(name).parts
    planned = [estimate for estimate, slide in zip(minutes, slides, strict=True) if slide.minutes]
    assert sum(planned) <= MOST_PLANNED_MINUTES
    assert sum(minutes) <= MOST_MINUTES_WITH_OPTIONAL_SLIDES


@pytest.mark.parametrize("language", OPTIONAL)
def test_the_notes_say_which_slides_are_outside_the_plan(language):
    with speaking(language):
        for name in lecture_files():
            for slide in load_lecture(name).parts:
                is_called_optional = "".join(slide.notes).startswith(OPTIONAL[language])
                assert is_called_optional == (slide.minutes == 0), f"{name}, line {slide.line}"
