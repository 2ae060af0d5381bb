"""A link to the notes on a slide keeps working after the slide has been reworded or moved."""

import re

import markdown
import pytest

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.lectures.runs import notes, runs_of
from consensus_lab.course.turns.slides import turns_in
from consensus_lab.language.catalogue import speaking
from consensus_lab.migrations.lecture_anchors import TABLE, released_anchors
from consensus_lab.site.lectures import quoted, with_released_anchors

RELEASED = list(dict.fromkeys(re.findall(r"(?m)^lecture/\S+", TABLE.read_text("utf-8"))))


def page_of(name):
    lecture = load_lecture(name)
    turns_in(lecture)
    paragraphs = with_released_anchors(name, list(notes(lecture, runs_of(lecture), quoted)))
    return markdown.markdown("\n\n".join(paragraphs), extensions=["toc"])


def test_every_released_lecture_still_has_its_name():
    assert len(RELEASED) == 16
    assert set(RELEASED) <= set(lecture_files())


@pytest.mark.soak(
    in_ci=["lecture/raft-en", "lecture/raft-2-zh", "lecture/zab-en"],
    covering="slides that have moved, and both languages",
)
@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("name", RELEASED)
def test_each_released_anchor_leads_to_one_place(name, language):
    with speaking(language):
        page = page_of(name)
    for anchors in released_anchors(name).values():
        assert [anchor for anchor in anchors if page.count(f'id="{anchor}"') != 1] == []


@pytest.mark.long
def test_an_anchor_follows_its_slide():
    (heading,) = re.findall(r'<h2.*id="9-every-appendentries-checks-the-log".*', page_of("lecture/raft"))
    assert ">8. Every AppendEntries checks the log<" in heading
