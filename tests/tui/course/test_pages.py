"""The pages of the steps, without a screen: their order, what they keep covered, and that they fit 80x24."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.path import path_lessons
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import LessonStep, Unit
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import in_paragraphs, tr, translated
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.board.start import StartPage
from consensus_lab.tui.course import PREFIX
from consensus_lab.tui.course.entries import path_map
from consensus_lab.tui.course.pages import step_page
from consensus_lab.tui.course.panels import Handout, Projector
from consensus_lab.tui.course.progress import Place, Progress, learners_units
from consensus_lab.tui.course.prose import prose
from consensus_lab.tui.course.replayer import Film
from consensus_lab.tui.course.walk import StepPhase, Walk
from tests.language.sentences.untranslated import english_phrases
from tests.shipped_lessons import copy_lesson

LESSON = find_lesson("two-phase-commit")


def walk_at(step: str, lesson: Lesson = LESSON) -> Walk:
    return Walk(Place(lesson, step), Progress(Preferences()))


def letters(text: str) -> str:
    """A text without markup and line breaks."""
    return re.sub(r"[\s*`|]|---", "", text)


def every_page(walk: Walk) -> Iterator[None]:
    """Stop at each page of the present step, with the runs of all of its moves."""
    index = walk.index
    while walk.index == index and walk.part not in (StepPhase.WRITING, StepPhase.ENDING):
        yield
        if walk.awaits_answer:
            walk.choose(0)
        elif walk.part is StepPhase.TURN or walk.shows_verdict:
            untried = [move for move in range(len(walk.current.turn.moves)) if move not in walk.current.tried]
            if untried:
                walk.choose(untried[0])
            else:
                walk.skip()
        else:
            walk.forward()


def texts_of(walk: Walk) -> list[str]:
    """What the learner must be able to read on the page in sight."""
    page = walk.page
    if walk.part is StepPhase.TURN:
        return [walk.current.turn.slide.sentence, *(translated(move.text) for move in walk.current.turn.moves)]
    if walk.shell:
        return [walk.shell.suggestion]
    if walk.shows_verdict:
        outcome = walk.current.turn.outcome(walk.move)
        return [outcome.verdict, outcome.why]
    if page is None:
        text = in_paragraphs(walk.step.situation if walk.part is StepPhase.SITUATION else walk.step.rule)
        return re.split(r"(?m)^- |^```.*", text)
    if page.words == "question":
        return [page.slide.question.question, *page.slide.question.answers]
    return (
        [in_paragraphs(walk.step.harm)] if page.words == "conclusion" else [page.slide.sentence, page.slide.narration]
    )


def all_that_can_be_seen(sheet: Sheet) -> str:
    """The text of a sheet in a window of 80x24, which must say so if it has to be scrolled."""
    window = sheet.window(80, 24, scrolled=0).plain()
    assert len(window.split("\n")) == 24
    assert max(map(columns, sheet.plain().split("\n"))) <= 80, window
    assert len(sheet.lines) == 24 or "↑ ↓" in window, window
    assert tr("q leave") in window or tr("Esc: skip, and more") in window, "the keys never scroll away"
    return sheet.plain()


@pytest.mark.soak(
    in_ci=[f"zh-{unit.name}" for unit in learners_units()], covering="every step and turn, with its translations"
)
@pytest.mark.usefixtures("has_chinese")
@pytest.mark.parametrize("unit", learners_units(), ids=lambda unit: unit.name)
@pytest.mark.parametrize("language", ["en", "zh"])
def test_every_page_fits_80_by_24_or_says_that_it_scrolls(language: str, unit: Unit):
    with speaking(language):
        for lesson, step in unit.all:
            walk = walk_at(step.name, lesson)
            for _ in every_page(walk):
                shown = all_that_can_be_seen(step_page(walk, 80, 24))
                for text in texts_of(walk):
                    assert letters(text) in letters(shown), (step.name, shown)
                if language == "zh" and (walk.page or walk.part is StepPhase.TURN):  # The other pages may show code.
                    assert not english_phrases(shown), step.name


def test_a_story_that_ends_blocked_says_so_once():
    walk = walk_at("blocking")
    pages = [step_page(walk, 80, 24).plain() for _ in every_page(walk) if walk.part is StepPhase.STORY]
    (last_round,) = (page for page in pages if "Both keep asking, and nobody answers." in page)
    assert "Blocked:" not in last_round


def test_the_board_beside_the_editor_says_who_is_blocked():
    """The learner's own run has no narration that would explain it."""
    walk = walk_at("blocking")
    projector = Projector("", Film((walk.current.story[-1],)))
    assert "Blocked: p1 and p2 wait" in projector.sheet(80, 24, progress=1).plain()


def test_the_rule_and_the_verdicts_stay_covered_until_the_turn_is_answered_or_skipped():
    walk = walk_at("in-doubt")
    while walk.part is not StepPhase.TURN:
        assert walk.page is None or walk.page.words != "question", "the turn replaces the story's own question"
        walk.forward()
    walk.forward()
    assert walk.part is StepPhase.TURN
    assert not {"✓", "✗"} & set(step_page(walk, 80, 24).plain().rpartition(" 1  ")[2])
    assert walk.progress.statuses([LessonStep(LESSON, walk.step)]) == ["new"]
    walk.skip()
    assert "A yes vote is a promise." in step_page(walk, 80, 24).plain()
    assert walk.progress.statuses([LessonStep(LESSON, walk.step)]) == ["read"]


def test_a_step_without_a_turn_waits_for_the_answer_to_the_question_of_its_story():
    walk = walk_at("just-tell-them")
    for _ in range(20):
        walk.forward()
    assert walk.awaits_answer
    walk.choose(1 - walk.page.slide.question.right)
    assert {"✗ your answer", "✓ right"} <= set(re.findall(r"[✗✓] [a-z ]+$", step_page(walk, 80, 24).plain(), re.M))


def test_everything_can_be_skipped_and_the_way_back_reaches_every_step():
    main = steps_of(LESSON).main
    walk = walk_at(main[0].name)
    while walk.part is not StepPhase.ENDING:
        walk.skip()
    assert set(walk.progress.statuses(walk.unit.main)) == {"read"}
    visited = []
    while walk.part is not StepPhase.CONTENTS:
        walk.back()
        visited.append(walk.step)
    assert tuple(dict.fromkeys(visited)) == main[::-1]


def test_a_rule_counts_as_written_only_while_it_is_the_one_that_has_passed():
    step = steps_of(LESSON).named("count-the-votes")
    progress = Progress(Preferences())
    progress.mark_read(LESSON, step)
    book = start(LESSON, Path(LESSON.name))
    book.write(LESSON.read("solution.py"))
    book.remember(passed=[step.exercise], versions=book.versions)
    page = StartPage(PREFIX + LESSON.name, path=path_map(progress)).sheet(80, 24).plain()
    assert "○ Two-phase commit" in page
    assert "exercises passed: 1 of" in page
    book.write(book.text.replace("Commit(yes.tx)", "Abort(yes.tx)"))
    assert progress.statuses([LessonStep(LESSON, step)]) == ["read"]


@pytest.mark.parametrize("place", [3, {"lesson": LESSON.name, "step": "gone"}, {"lesson": [], "folder": "/nowhere"}])
def test_a_damaged_or_outdated_place_leads_to_the_beginning(place: object):
    preferences = Preferences()
    preferences.values = {"place": place, "read": 7, "work": []}
    first = path_lessons()[0]
    assert Progress(preferences).next_place() == Place(first, steps_of(first).main[0].name)


def test_the_start_page_lists_a_teachers_lesson_and_survives_a_broken_one():
    for name in ("90_good", "91_broken"):
        exercise = copy_lesson(LESSON, Path(name)) / "exercise.py"
        exercise.write_text(LESSON.read("exercise.py").replace(LESSON.name, name), "utf-8")
    Path("91_broken/steps.toml").write_text("[[step]]\nname = 'a'\n", "utf-8")
    path = path_map(Progress(Preferences()))
    assert "First step: " in StartPage(PREFIX + "90_good", path=path).sheet(80, 24).plain()
    assert "title is missing" in " ".join(StartPage(PREFIX + "91_broken", path=path).sheet(80, 24).plain().split())


def test_a_withheld_solution_is_not_replaced_by_the_method_of_the_library():
    lesson = Lesson(copy_lesson(LESSON, Path("90_own")), own=True)
    assert "self.votes" in Handout(lesson, lesson.exercise(1)).solution.rule
    (lesson.folder / "solution.py").unlink()
    assert Handout(lesson, lesson.exercise(1)).solution is None


def test_markdown_loses_its_markup_but_none_of_its_words():
    blocks = [
        "**A `b`** c*d",
        "- one [link](x.md)\n  two",
        "| | |\n|--|--|\n| `a \\| b` | c |",
        "```\nif a:\n    b\n```",
    ]
    text = "\n\n".join(blocks)
    expected = [" A b c*d", "", " • one link two", "", "    a | b   c", "", "   if a:", "       b"]
    assert prose(text, 40).plain().split("\n") == expected


def test_a_table_that_is_too_wide_becomes_a_list():
    table = "| call | result |\n|--|--|\n| `exists(path)` | the node's stat |"
    assert prose(table, 40).plain().split("\n") == ["    call           result", "    exists(path)   the node's stat"]
    assert prose(table, 33).plain().split() == ["•", "exists(path):", "the", "node's", "stat"]
