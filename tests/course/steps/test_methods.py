"""The text of a step's editor gets into exercise.py and back, whatever the learner types."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import editor_text, is_unwritten, method_in, with_method
from consensus_lab.grading.lessons import find_lesson, lessons

LESSON = find_lesson("two-phase-commit")
BLANK = LESSON.read("exercise.py")
NAME = "CountingCoordinator"
RULE = "def count_vote(self, yes, ctx):\n    self.votes |= {ctx.sender}\n"
with_rules = pytest.mark.parametrize(
    "lesson", [each for each in lessons() if not each.is_project], ids=lambda lesson: lesson.name
)


@with_rules
def test_saving_what_the_editor_holds_changes_nothing(lesson):
    text = lesson.read("exercise.py")
    for exercise in lesson.exercises:
        method = method_in(text, exercise.name)
        assert f"def {exercise.rule}(" in method
        assert with_method(text, lesson, exercise.name, method) == text


@with_rules
def test_a_blank_is_unwritten_and_a_solution_is_not(lesson):
    for exercise in lesson.exercises:
        assert is_unwritten(lesson.read("exercise.py"), lesson, exercise.name)
        assert not is_unwritten(lesson.read("solution.py"), lesson, exercise.name)


def test_a_blank_with_the_wording_of_another_release_is_unwritten():
    assert is_unwritten(BLANK.replace("Whose votes", "Which votes"), LESSON, NAME)


@pytest.mark.parametrize(
    "begun",
    [
        "def count_vote(self, yes, ctx):\n    self.votes = set()\n    raise NotImplementedError('?')\n",
        "def count_vote(self, yes, ctx):\n    raise NotImplementedError('?')\n    self.votes = set()\n",
        "def count_vote(self, yes, ctx):\n    # Idea: compare the sets.\n    raise NotImplementedError('?')\n",
    ],
)
def test_work_beside_the_blank_is_never_replaced_by_the_faulty_rule(begun):
    step = steps_of(LESSON).named("count-the-votes")
    assert editor_text(BLANK, LESSON, step) == step.start
    assert editor_text(with_method(BLANK, LESSON, NAME, begun), LESSON, step) == begun


@given(st.lists(st.sampled_from(["def f(", "class A:", "x", "    y", "\ty", "# no", '"""', "'''a'''", "@", "", ")"])))
def test_any_text_stays_in_its_class_and_comes_back(lines):
    typed = "\n".join(["first", *lines, "last\n"])
    saved = with_method(BLANK, LESSON, NAME, typed)
    assert method_in(saved, NAME) == typed
    assert with_method(saved, LESSON, NAME, method_in(BLANK, NAME)) == BLANK


def test_an_empty_editor_leaves_the_class_in_place():
    emptied = with_method(BLANK, LESSON, NAME, "")
    assert method_in(emptied, NAME).strip() == ""
    assert with_method(emptied, LESSON, NAME, method_in(BLANK, NAME)) == BLANK


def test_a_deleted_class_is_added_again():
    saved = with_method('"""Lesson 01_two_phase_commit"""\n', LESSON, NAME, RULE)
    namespace = {}
    exec(saved, namespace)
    assert "count_vote" in vars(namespace[NAME])


@pytest.mark.parametrize("indent", ["\t", "  "])
def test_the_indentation_of_the_students_file_is_kept(indent):
    text = f'class {NAME}(Coordinator):\n{indent}"""Mine."""\n\n{indent}def count_vote(self, yes, ctx): ...\n'
    saved = with_method(text, LESSON, NAME, RULE)
    assert f"\n{indent}def count_vote" in saved
    assert method_in(saved, NAME) == RULE
