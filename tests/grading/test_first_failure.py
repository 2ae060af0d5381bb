"""The first failure that a student reads says why the rule is wrong."""

import pytest

from consensus_lab.grading.exercise_checks import Refuted, script
from consensus_lab.grading.findings import title
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.protocols.two_phase_commit import cast

SILENT = """
from consensus_lab.protocols.ping.caller import Caller

class SendingCaller(Caller):
    def send_request(self, seat, ctx):
        pass
"""


def test_an_unmet_expectation_names_its_story_and_the_comment_on_its_line():
    story = """
        submit coordinator Begin

        expect p1 decided      # nobody may wait
    """
    token = title.set("All decide")
    with pytest.raises(Refuted) as failure:
        script(cast(2), story)
    title.reset(token)
    assert str(failure.value).partition("\n")[0] == (
        'p1 is up and decided nothing, so the story "All decide" does not play out as written. '
        "It needs p1 decided (nobody may wait) here."
    )


@pytest.mark.long
def test_a_broken_promise_is_read_before_the_story_that_failed_earlier(tmp_path, pytestconfig):
    (tmp_path / "exercise.py").write_text(SILENT, encoding="utf-8")
    book = Workbook(Lesson(pytestconfig.rootpath / "lessons" / "00_ping"), tmp_path / "exercise.py")
    promise, story, *_ = grade(book, only="SendingCaller", briefly=True).results
    assert "Your node did not send Request(A1) to server." in promise.message
    assert (story.number, story.status) == ("1.1", "fail")
    assert story.message.splitlines()[1].startswith("  SendingCaller.send_request fails at step")
    assert f'the story "{story.name}" does not play out as written' in story.message
