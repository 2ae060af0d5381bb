"""Project 21 aims its cases at the numbers in a student's code. Every version of Python must find the same ones."""

from types import SimpleNamespace
from unittest.mock import patch

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.kernel import Process
from consensus_lab.user_code.user_modules import load_module

BATCH = 50


class Design(Process):
    window = 8

    def first_entries(self, log):
        return log[:16]

    def is_full(self, batch):
        return len(batch) >= BATCH or len(batch) == 20

    def long_batches(self, batches):
        return [batch for batch in batches if len(batch) > 32]

    def is_neither_small_nor_huge(self, count):
        return 3 < count < 1000


def test_the_limits_are_the_numbers_in_the_code_and_not_those_of_its_lines():
    with patch("pytest.mark", SimpleNamespace(points=lambda *_, **__: lambda test: test)):  # only the grader has it
        tests = load_module(find_lesson("log").folder / "test_exercise.py")
    assert tests.limits_of(Design) == [8, 16, 20, 32, 50]
