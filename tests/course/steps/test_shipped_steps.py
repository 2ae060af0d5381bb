"""Every step and turn of the course is true."""

import re

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg.caption import caption_of_trouble
from consensus_lab.course.steps import checking
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.replay import replay, story_of
from consensus_lab.course.turns.checking import problems_of as problems_of_turn
from consensus_lab.course.turns.file_format import FORMAT
from consensus_lab.course.turns.files import load_turn, turns_of
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import lessons
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import translated
from consensus_lab.plugins.descriptor import built_in
from consensus_lab.scenarios.releases import current_release
from consensus_lab.tui.course.examiner import ExerciseResult, result_panel
from tests.course.steps.first_screen import ROWS_FOR_THE_CAUSE, STARTING_RULES, missing_on_screen

STEPS = {f"{lesson.short}/{step.name}": (lesson, step) for lesson in lessons() for step in steps_of(lesson).all}
OF_ZOOKEEPER = [name for name, (lesson, _) in STEPS.items() if "07" <= lesson.name[:2] <= "16"]
"""These steps run a whole server and its clients, which makes their searches costly."""
TURNS = [name for protocol in built_in() for name in turns_of(protocol)]
TELLTALE_WORDS = {
    "en": r"(?i)\b(since|because|so that|in case|safe|now|at once|right away|as soon as|immediately|meanwhile|"
    r"although|even if|anyway)\b",
    "zh": "因为|既然|以便|以免|以防|反正|保险|立即|马上|立刻|现在|即使|虽然|尽管",
}
"""A reason or a hurry makes a move sound wrong, and a concession makes it sound right."""


def grade_and_check_the_first_screen(book, only, **options):
    """Grade a starting rule. The cause of its failure must be in sight in a window of 100x30."""
    report = grade(book, only=only, **{**options, "explain": True})
    verdict = ExerciseResult(only, report)
    panel = result_panel(verdict, book, 100)
    assert panel.rows_of_cause <= ROWS_FOR_THE_CAUSE, panel.sheet.plain()
    in_sight = panel.sheet.plain().splitlines()[: panel.rows_of_cause]
    assert missing_on_screen(verdict.failure, " ".join(in_sight)) == []
    return report


@pytest.mark.long
@pytest.mark.parametrize("name", STEPS)
def test_the_parts_of_a_step_show_what_they_claim(name):
    grader = grade_and_check_the_first_screen if name in STARTING_RULES else grade
    assert list(checking.problems_of(*STEPS[name], grader, searches=name not in OF_ZOOKEEPER)) == []


@pytest.mark.soak(
    in_ci=["znodes/compare-and-set", "server/group-commit"],
    covering="a recipe without faults, and a part of the server with a crash",
)
@pytest.mark.parametrize("name", [name for name in OF_ZOOKEEPER if STEPS[name][1].turn])
def test_a_search_agrees_with_a_turn_of_zookeeper(name):
    _, step = STEPS[name]
    assert list(problems_of_turn(load_turn(step.turn))) == []


@pytest.mark.parametrize("name", [name for name, (_, step) in STEPS.items() if step.story and not step.further])
def test_a_caption_says_a_violation_or_a_stall_once(name):
    """tests/board/svg/test_stories.py checks that the player's pictures leave both to the caption."""
    _, step = STEPS[name]
    deck = deck_of(story_of(step.story))
    for slide in map(deck.slide, range(deck.last + 1)):
        scene = slide.scene
        caption = caption_of_trouble(deck, slide.at)
        assert (caption is not None) == bool(scene.alarm or scene.stuck)
        words = " ".join(caption or ())
        assert words.count("✗") == bool(scene.alarm)
        # An author's narration takes the place of the generated explanation.
        explanation = scene.brief_alarm.partition(": ")[2] or scene.stuck
        if explanation:
            assert (slide.narration or explanation) in words
            assert not (slide.narration and explanation in words)


@pytest.mark.parametrize("name", TURNS)
def test_the_stored_runs_of_a_turn_support_its_verdicts(name):
    assert list(problems_of_turn(load_turn(name), searches=False)) == []


def test_steps_and_turns_play_todays_stories():
    """A teacher's copy of one of these files then keeps its meaning in later releases."""
    files = {lesson.name: steps_of(lesson) for lesson, _ in STEPS.values()} | {name: load_turn(name) for name in TURNS}
    assert [name for name, keys in files.items() if (keys.format, keys.release) != (FORMAT, current_release())] == []


def test_every_turn_belongs_to_a_step():
    assert sorted(TURNS) == sorted({step.turn for _, step in STEPS.values() if step.turn})


@pytest.mark.parametrize("name", TURNS)
def test_a_turn_fits_a_small_terminal_and_explains_each_move(name):
    turn = load_turn(name)
    assert len(turn.question) <= 150
    for move in turn.moves:
        assert len(move.text) <= 70
        assert 0 < len(move.why) <= 150
    stored = {file.name for file in turn.path.parent.glob(f"{turn.path.stem}.*.txt")}
    assert stored == {turn.run_file(move).name for move in turn.moves}


@pytest.mark.parametrize("language", TELLTALE_WORDS)
def test_the_wording_of_the_moves_does_not_give_the_answer_away(language):
    with speaking(language):
        turns = [{move: translated(move.text) for move in load_turn(name).moves} for name in TURNS]
    assert [text for texts in turns for text in texts.values() if re.search(TELLTALE_WORDS[language], text)] == []
    for extreme in (min, max):
        score = 0.0
        for texts in turns:
            length = extreme(map(len, texts.values()))
            guesses = [move for move, text in texts.items() if len(text) == length]
            score += sum(move.is_protocols for move in guesses) / len(guesses)
        assert score < len(turns) / 2, f"the move of {extreme.__name__} length is usually right"


@pytest.mark.long
def test_a_run_on_the_right_rule_ends_with_its_last_decision():
    lesson, step = STEPS["paxos/different-votes"]
    deck = replay(lesson, step, lesson.folder / "solution.py").deck
    assert "learns that blue is chosen" in deck.sentence(deck.last)
