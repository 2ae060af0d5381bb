"""An import combines the stories of a prediction, and the games of an adversary, that each copy has answered."""

from collections.abc import Mapping
from dataclasses import replace

import pytest

from consensus_lab.course.work.ancestry import fingerprint
from consensus_lab.course.work.merging import Copy, Merged, StoredResult, merged
from consensus_lab.course.work.packs import ANSWERS
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.stories.questions import choices_in, with_choices
from consensus_lab.site.browser.grading.importing import merged_record
from consensus_lab.site.workbench.data import outline_of

LESSON = find_lesson("two-phase-commit")
FORECAST = "Forecast"
GAMES = "BlockingAdversary"


def copy_with(exercise: str, choices: Mapping[str, str], verdict: StoredResult | None = None) -> Copy:
    text = with_choices(LESSON.read(ANSWERS), LESSON.exercise_named(exercise), choices)
    return Copy({ANSWERS: text}, {exercise: verdict} if verdict else {})


def choices_of(files: Mapping[str, str], exercise: str) -> dict[str, list[str]]:
    choices = choices_in(files[ANSWERS], LESSON.exercise_named(exercise))
    assert choices is not None
    return {name: choice.split() for name, choice in choices.items()}


def told(result: Merged) -> str:
    return " ".join(result.sentences(LESSON, "the file", "OURS", "THEIRS"))


def test_stories_from_both_copies_are_combined() -> None:
    result = merged(LESSON, (), copy_with(FORECAST, {"one": "a"}), copy_with(FORECAST, {"two": "b", "three": "c"}))
    assert choices_of(result.files, FORECAST) == {"one": ["a"], "two": ["b"], "three": ["c"]}
    assert (result.combined, result.stayed, result.replaced) == ([FORECAST], [], [])
    assert told(result).startswith("In the file, the answers to foretell from both copies were combined.")


def test_a_game_that_was_not_begun_or_was_played_less_far_gives_way() -> None:
    ours = copy_with(GAMES, {"one": "a\nb", "two": "", "three": "e", "four": "g\nh"})
    theirs = copy_with(GAMES, {"one": "", "two": "c\nd", "three": "e\nf", "four": "g"})
    result = merged(LESSON, (), ours, theirs)
    expected = {"one": ["a", "b"], "two": ["c", "d"], "three": ["e", "f"], "four": ["g", "h"]}
    assert (choices_of(result.files, GAMES), result.stayed) == (expected, [])


@pytest.mark.parametrize(("their_points", "choice", "place_of_other"), [(1, "ours", "THEIRS"), (2, "theirs", "OURS")])
def test_the_points_decide_between_two_answers_to_a_story(their_points: int, choice: str, place_of_other: str) -> None:
    ours = copy_with(FORECAST, {"both": "ours", "one": "a"}, StoredResult(False, 1))
    theirs = copy_with(FORECAST, {"both": "theirs", "two": "b"}, StoredResult(False, their_points))
    result = merged(LESSON, (), ours, theirs)
    assert choices_of(result.files, FORECAST) == {"both": [choice], "one": ["a"], "two": ["b"]}
    assert [*result.stayed, *result.replaced] == [FORECAST]
    assert told(result).endswith(f"kept in {place_of_other}.")


def test_a_version_that_has_passed_is_not_edited() -> None:
    passed = copy_with(FORECAST, {"one": "a"}, StoredResult(True, 6))
    other = copy_with(FORECAST, {"a story of an earlier release": "b"})
    assert merged(LESSON, (), passed, other).files == passed.files
    assert choices_of(merged(LESSON, (), other, passed).files, FORECAST) == {"one": ["a"]}


def test_a_students_own_code_is_not_rewritten() -> None:
    clicked = copy_with(FORECAST, {"one": "a"})
    typed = Copy({ANSWERS: clicked.files[ANSWERS].replace('"one": "a"', '"two": story.claims[0]')})
    for ours, theirs in ((clicked, typed), (typed, clicked)):
        result = merged(LESSON, (), ours, theirs)
        assert (result.files, result.stayed) == (ours.files, [FORECAST])


def test_a_continuation_that_has_started_over_erases_no_story() -> None:
    earlier = copy_with(FORECAST, {"one": "a"})
    later = replace(copy_with(FORECAST, {"two": "b"}), ancestors=[fingerprint(earlier.files)])
    for ours, theirs in ((earlier, later), (later, earlier)):
        assert choices_of(merged(LESSON, (), ours, theirs).files, FORECAST) == {"one": ["a"], "two": ["b"]}


def test_the_site_combines_them_too_and_keeps_no_mark_for_the_untested_result() -> None:
    facts = {"name": LESSON.name, "title": "2PC", "shipped": LESSON.read(ANSWERS), "project": False, "starts": {}}
    history = {"marks": {FORECAST: {"passed": False, "earned": 1}}, "oncePassed": []}
    ours, theirs = (history | {"files": copy_with(FORECAST, {story: "a"}).files} for story in ("one", "two"))
    result = merged_record(facts | {"outline": outline_of(LESSON)}, ours, theirs)
    assert choices_of(result["files"], FORECAST) == {"one": ["a"], "two": ["a"]}
    assert result["marks"] == {}
