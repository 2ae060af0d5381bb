"""Python doesn't evaluate a type hint, so one with an undefined name must not break a student's rule anywhere."""

from types import CellType

from consensus_lab.grading.pictures.recording import _named
from consensus_lab.zookeeper.serve.ensemble.user_rules import copy_for_class


def rule(self, message: Misspelled) -> int:  # noqa: F821
    return message + 1


def test_the_picture_of_a_failure_names_its_arguments():
    assert _named(rule, [1], {}) == {"message": 1}


def test_a_real_server_can_take_it_over():
    assert copy_for_class(rule, CellType(object))(None, 1) == 2
