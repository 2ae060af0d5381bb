"""Predictions as questions: their words, their tables in the handouts, and the choices in a student's file."""

import codecs
import re
import textwrap
from pathlib import Path

import pytest

from consensus_lab.grading.findings import NotWritten, Refuted
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson, lessons
from consensus_lab.grading.predictions import Prediction, Story, foretold
from consensus_lab.grading.stories.questions import choices_in, stories_of, with_choices
from consensus_lab.grading.workbook import start
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import translated
from consensus_lab.protocols.two_phase_commit.teaching.exercises.stories import TWO_PHASE_COMMIT
from consensus_lab.site.tables import markdown_table
from consensus_lab.user_code.user_modules import load_module
from tests.grading.lessons import UNWRITTEN

LESSON = find_lesson("01")
FORECAST = LESSON.exercise_named("Forecast")
SHIPPED = LESSON.read("exercise.py")
STORY = TWO_PHASE_COMMIT["it is back"]
HEADINGS = {
    "en": ("what happens", "the choices in `story.claims`", "choice"),
    "zh": ("发生了什么", "`story.claims` 里的选项", "选项"),
}


def example_answer(stories: tuple[Story, ...]) -> str:
    """A method to copy, which takes the first choice in each story."""
    entries = "".join(f'        "{story.name}": "{story.claims[0]}",\n' for story in stories)
    return f"def foretell(self, story: Story) -> str:\n    return {{\n{entries}    }}[story.name]\n"


def for_the_handout(stories: tuple[Story, ...], language: str) -> str:
    """An example of an answer, a table of the stories, and one of the choices, in Markdown."""
    happens, own_choices, choice = HEADINGS[language]
    is_alike = len({story.claims for story in stories}) == 1
    rows = [["`story.name`", happens, *([] if is_alike else [own_choices])]]
    for story in stories:
        own = "; ".join(f"{story.in_words(claim)} (`{claim}`)" for claim in story.claims)
        rows.append([f"`{story.name}`", translated(story.told), *([] if is_alike else [own])])
    choices = [[choice, "`story.claims`"], *([stories[0].in_words(c), f"`{c}`"] for c in stories[0].claims)]
    example = f"```python\n{example_answer(stories)}```"
    return "\n\n".join([example, markdown_table(rows), *([markdown_table(choices)] if is_alike else [])])


@pytest.mark.long
@pytest.mark.parametrize(
    "lesson", [each for each in lessons() if "(Prediction)" in each.read("exercise.py")], ids=lambda lesson: lesson.name
)
def test_a_handout_lists_the_stories_and_choices_that_learn_asks(lesson: Lesson):
    stories = stories_of(lesson, lesson.exercise_named("Forecast"))
    assert len(stories) >= 4
    assert all(story.told and story.think and story.choices for story in stories)
    solution = load_module(lesson.folder / SOLUTIONS).Forecast()
    assert [story.outcome() for story in stories] == [solution.foretell(story) for story in stories]
    guesses = choices_in("class Forecast:\n" + textwrap.indent(example_answer(stories), "    "), FORECAST)
    assert guesses == {story.name: story.claims[0] for story in stories}
    assert list(guesses.values()) != [story.outcome() for story in stories]
    for language in ("en", "zh"):
        with speaking(language):
            tables = for_the_handout(stories, language)
            assert tables in lesson.read(lesson.in_my_language("README.md")), f"the handout must have:\n{tables}"


def test_choices_are_written_as_code_and_nothing_else_changes():
    assert choices_in(SHIPPED, FORECAST) == {}
    choices = {"it is back": "p1 undecided", 'a "quoted" \\ name': "p1 up"}
    once = with_choices(SHIPPED, FORECAST, {"it is back": "p1 down"})
    text = with_choices(once, FORECAST, choices)
    assert choices_in(text, FORECAST) == choices
    question = re.compile(UNWRITTEN).search(SHIPPED, SHIPPED.index("class Forecast"))
    assert text.startswith(SHIPPED[: question.start()] + "return {")
    assert text.endswith("}[story.name]" + SHIPPED[question.end() :])


def test_a_dictionary_written_by_hand_is_read():
    assert set(choices_in(LESSON.read(SOLUTIONS), FORECAST)) == set(TWO_PHASE_COMMIT)


@pytest.mark.parametrize(
    "body",
    [
        "\n        return story.claims[0]",
        "\n        return {'it is back': story.claims[0]}[story.name]",
        "\n        print(story)\n        raise NotImplementedError",
        " raise NotImplementedError",
        "\n        return {",
    ],
)
def test_other_code_is_never_rewritten(body: str):
    text = f"class Forecast(Prediction):\n    def foretell(self, story):{body}\n"
    assert choices_in(text, FORECAST) is None
    with pytest.raises(BadInput):
        with_choices(text, FORECAST, {})


def test_the_file_keeps_its_bytes_and_a_lost_comment_is_backed_up(tmp_path: Path):
    book = start(LESSON, tmp_path)
    mine = with_choices(SHIPPED, FORECAST, {"a": "b"}).replace('"b",', '"b",  # I think')
    book.exercise.write_bytes(codecs.BOM_UTF8 + mine.replace("\n", "\r\n").encode() + b"# caf\xe9\r\n")
    book.write(with_choices(book.text, FORECAST, {"a": "c"}))
    data = book.exercise.read_bytes()
    assert data.startswith(codecs.BOM_UTF8)
    assert data.endswith(b"# caf\xe9\r\n")
    assert b'"a": "c",\r\n' in data
    assert b"# I think" in (book.private / "backups" / "exercise-1.py").read_bytes()


class Guess(Prediction):
    def foretell(self, story: Story) -> str:
        return {"it is back": "p1 undecided"}[story.name]


def test_a_wrong_guess_is_told_what_to_think_about_and_nothing_of_the_end(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(Refuted) as told:
        foretold(Guess(), STORY)
    assert STORY.think in str(told.value).splitlines()[0]
    assert "Abort" not in str(told.value)
    assert len(told.value.finding.steps) == len(STORY.play(until_it_breaks_off=True).steps)


def test_a_story_without_a_choice_is_not_written_yet(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(NotWritten, match="has no choice for 'a peer knows'"):
        foretold(Guess(), TWO_PHASE_COMMIT["a peer knows"])
