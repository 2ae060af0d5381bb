"""A rule that is written above its leftover raise is told to delete it, and a blank rule is not."""

import textwrap
from pathlib import Path

import pytest

from consensus_lab.grading.credit.signed_log import orders_for
from consensus_lab.grading.failure import Failure
from consensus_lab.grading.findings import NotWritten
from consensus_lab.grading.grade import grade
from consensus_lab.grading.leftover_raise import explain_leftover_raise
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.language.catalogue import speaking
from consensus_lab.site.browser.grading.verdicts import _renumbered

RAISE = 'raise NotImplementedError(\n    "Why?"\n)'


def explained(folder: Path, body: str) -> NotWritten:
    file = folder / "exercise.py"
    file.write_text("class Voter:\n    def vote(self):\n" + textwrap.indent(body, " " * 8))
    error = NotWritten(Failure("not written yet", unwritten_rule="Voter.vote"))
    explain_leftover_raise(error, file, orders_for(find_lesson("zab")).given)
    return error


@pytest.mark.parametrize(
    ("body", "place"),
    [
        (f"self.voted = True\n{RAISE}", "lines 4 to 6"),
        ("if self.voted:\n    return\nraise NotImplementedError", "line 5"),
    ],
)
def test_the_lines_of_the_raise_are_named(tmp_path, body, place):
    error = explained(tmp_path, body)
    assert error.is_begun
    assert str(error).endswith(f"delete that raise (exercise.py, {place}).")


@pytest.mark.parametrize(
    "body",
    [
        RAISE,
        f'"""Vote."""\n# self.voted = True\nassert self.me\nbreakpoint()\nif self.me:\n    print(self.me)\n{RAISE}',
        f"handler = self.handlers[learner]\n{RAISE}",  # as in the template of ZAB
        "if self.voted:\n    self.reject()\nelse:\n    raise NotImplementedError",
    ],
    ids=["blank", "nothing of an answer", "given code", "an open branch"],
)
def test_a_rule_without_an_answer_above_its_raise_is_not_written_yet(tmp_path, body):
    error = explained(tmp_path, body)
    assert (error.is_begun, str(error)) == (False, "not written yet")


@pytest.mark.parametrize(("language", "lines"), [("en", "(lines 3 to 5)"), ("zh", "（第 3 到 5 行）")])
def test_the_editor_of_a_step_counts_both_lines_in_its_own_way(tmp_path, language, lines):
    with speaking(language):
        error = explained(tmp_path, f"self.voted = True\n{RAISE}")
    sentence, _ = _renumbered(str(error), {"first": 3, "last": 6, "next": 8, "top": 2})
    assert lines in sentence


@pytest.mark.long
def test_such_a_rule_counts_as_written_and_earns_nothing(tmp_path):
    book = start(find_lesson("ping"), tmp_path / "00_ping")
    book.write(book.text.replace("raise NotImplementedError", "asked = True\n        raise NotImplementedError", 1))
    report = grade(book)
    begun, *blank = (results[0] for results in report.exercises.values())
    assert (report.score, begun.status, begun.written, begun.has_leftover_raise) == (0, "fail", True, True)
    assert begun.shown.headline.startswith("SendingCaller.send_request has your code, but still raises")
    assert not begun.can_be_repeated
    assert not any(result.written or result.has_leftover_raise for result in blank)
