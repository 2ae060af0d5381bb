"""Classes end where Python ends them, and a half-written one does not keep the others from running."""

import pytest

from consensus_lab.course.steps.methods import blocking_flaw, hand_in_notice, method_in, missing_def_advice, with_method
from consensus_lab.grading.exercise_text import set_aside_broken, with_exercise_of
from consensus_lab.grading.lessons import find_lesson, lessons
from tests.course.steps.sample_files import HALF_WRITTEN, NAME, NEXT, NEXT_METHOD, SAMPLES, TOP, VALID

LESSON = find_lesson("two-phase-commit")


@pytest.mark.parametrize("name", SAMPLES)
def test_the_editor_holds_the_whole_method_and_nothing_else(name):
    sample = SAMPLES[name]
    for line_end in ("\n", "\r\n", "\r"):
        for ending in ("", "\n\nclass Broken:\n    if (\n"):
            text = (sample.text + ending).replace("\n", line_end)
            assert method_in(text, NAME) == sample.shown
            assert method_in(text, "Next") == NEXT_METHOD
    assert with_method(sample.text, LESSON, NAME, sample.shown) == sample.text
    indent = sample.source.partition("def")[0].rpartition("\n")[2]
    assert with_method(sample.text, LESSON, NAME, "pass") == f"{sample.before}{indent}pass\n{sample.after}"
    reset = with_exercise_of(sample.text, f"class {NAME}:\n    blank = 1\n", NAME)
    assert reset.endswith(f"class {NAME}:\n    blank = 1\n{sample.after}")


@pytest.mark.parametrize("name", VALID)
def test_typing_a_line_and_deleting_it_restores_every_byte(name):
    sample = VALID[name]
    for typed in ("if (", "'", "x"):
        changed = with_method(sample.text, LESSON, NAME, f"{sample.shown}{typed}\n")
        assert with_method(changed, LESSON, NAME, sample.shown) == sample.text
    assert not hand_in_notice(sample.text)


@pytest.mark.parametrize("name", HALF_WRITTEN)
def test_the_other_classes_run_on_their_own_lines(name):
    text = HALF_WRITTEN[name].text
    namespace = {}
    exec(set_aside_broken(text).text, namespace)
    assert NAME not in namespace
    assert namespace["Next"].rule.__code__.co_firstlineno == text.count("\n") - 1
    assert blocking_flaw(text, LESSON, "Next") is None
    assert blocking_flaw(text, LESSON, NAME).name == NAME
    assert NAME in hand_in_notice(text)


@pytest.mark.parametrize("broken", ["def limit(:\n    pass", "limit = (", "from math import limit,", "limit = typo"])
def test_a_class_is_blocked_by_what_it_needs(broken):
    text = f"{broken}\n\ndef helper():\n    return limit\n\n{TOP}    def rule(self):\n        helper()\n{NEXT}"
    assert blocking_flaw(text, LESSON, NAME).line == 1
    assert blocking_flaw(text, LESSON, "Next") is None


def test_nothing_is_set_aside_in_a_file_that_loads():
    texts = [lesson.read("solution.py") for lesson in lessons() if not lesson.is_project]
    texts += ["from math import *\na = pi\n", "try:\n    unicode\nexcept NameError:\n    pass\n", "a = lambda b: b\n"]
    for text in texts:
        assert not set_aside_broken(text).flaws


def test_code_on_the_line_of_its_class_is_shown():
    assert method_in(f"class {NAME}: rule = 1\n", NAME) == "rule = 1\n"


def test_a_deleted_first_line_is_given_back():
    blank = LESSON.read("exercise.py")
    assert not missing_def_advice(blank, LESSON, NAME)
    assert "def count_vote(self, " in missing_def_advice(with_method(blank, LESSON, NAME, "self.a = 1"), LESSON, NAME)
