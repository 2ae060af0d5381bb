"""An extra stage may be open, but a run that breaks a promise in it is a failure."""

import pytest

from consensus_lab.cli.grade_report import verdict_line
from consensus_lab.grading.failure import Failure
from consensus_lab.grading.reports import Result


@pytest.mark.parametrize(
    ("unsafe", "has_raised", "word"), [(True, False, "failed"), (False, True, "failed"), (False, False, "still open")]
)
def test_only_what_an_unwritten_stage_may_do_leaves_it_open(unsafe, has_raised, word):
    parts = Failure("It fails.", has_raised=has_raised)
    result = Result(
        "", "", "8.1", "Snapshots", "", 10, 0, "", False, "fail", "", extra=True, unsafe=unsafe, parts=parts
    )
    assert word in verdict_line(8, (result,))
