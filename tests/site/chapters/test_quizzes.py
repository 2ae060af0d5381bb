"""A chapter asks only a few of the questions that its stories ask in a lecture."""

import re
from pathlib import Path

import pytest

from consensus_lab.site.figures import figure, performed

SITE = Path(__file__).parents[3] / "site"
CHAPTERS = (
    "distribution",
    "time-and-order",
    "transactions",
    "two-phase-commit",
    "three-phase-commit",
    "paxos",
    "multi-paxos",
    "raft",
    "election",
    "zab",
    "tree",
    "sessions",
    "watches",
    "locks",
)


def quizzes_in(page: Path) -> list[str]:
    """The stories whose figures on this page ask a question."""
    markers = re.findall(r"<!-- trace: (\S+)(.*?)-->", page.read_text("utf-8"))
    return [story for story, options in markers if "no-quiz" not in options and performed(story).polls]


@pytest.mark.parametrize("chapter", CHAPTERS)
def test_a_chapter_asks_about_three_questions_and_the_same_ones_in_both_languages(chapter):
    page = SITE / "pages" / f"{chapter}.md"
    quizzes = quizzes_in(page)
    has_steps = "<!-- step: " in page.read_text("utf-8")  # Its steps ask questions of their own.
    assert len(quizzes) <= 4
    assert len(quizzes) >= 2 or has_steps
    assert quizzes == quizzes_in(SITE / "zh" / f"{chapter}.md")


@pytest.mark.parametrize("chapter", CHAPTERS)
def test_no_quiz_asks_about_a_term_that_its_chapter_defines_only_afterward(chapter):
    """A chapter defines a term where it first has it in bold."""
    page = SITE / "pages" / f"{chapter}.md"
    text = page.read_text("utf-8")
    for story in quizzes_in(page):
        before, _, after = text.partition(f"<!-- trace: {story} ")
        polls = performed(story).polls
        question = polls[min(polls)].question
        until_next_figure = after.partition("<!-- trace:")[0]
        terms = [term for term in re.findall(r"\*\*([\w -]+)\*\*", until_next_figure) if f"**{term}**" not in before]
        assert [term for term in terms if re.search(rf"\b{term}\b", question)] == [], story


def test_a_figure_without_its_quiz_prints_no_question_and_tells_the_player():
    asking = figure("two-phase-commit/one-phase", "lock")
    assert "story-answer" in asking
    assert 'data-quiz="off"' not in asking
    silent = figure("two-phase-commit/one-phase", "lock", "no-quiz")
    assert "story-answer" not in silent
    assert 'data-quiz="off"' in silent
    assert 'data-held="lock"' in silent
