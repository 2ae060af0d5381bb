"""For some likely slips, the verdict and its picture give the reason that applies to that very slip."""

from dataclasses import replace
from pathlib import Path

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import with_method
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.presentation.facts import Arrival
from consensus_lab.protocols.election.cast import cast as election_cast
from consensus_lab.protocols.election.messages import Notification, State
from consensus_lab.protocols.election.teaching.words.thoughts import reaction
from tests.grading.failures import Failure, first_failure_of


def failure_after(step_key: str, old: str, new: str, folder: Path) -> Failure:
    """The first failure of a step's starting code, after one change."""
    lesson_name, step_name = step_key.split("/")
    lesson = find_lesson(lesson_name)
    step = steps_of(lesson).named(step_name)
    assert step.start.count(old) == 1
    text = with_method(lesson.read("exercise.py"), lesson, step.exercise, step.start.replace(old, new))
    return first_failure_of(lesson, step.exercise, text, folder)


@pytest.mark.parametrize(
    ("step", "old", "new", "verdict"),
    [
        (
            "two-phase-commit/count-the-votes",
            "Commit(yes.tx)",
            "Commit(yes.tx) if len(self.participants) == 1 else Abort(yes.tx)",
            "Your coordinator aborted before p2 had voted. p2 may still vote yes.",
        ),
        (
            "paxos/make-the-promise",
            "ctx.reply(",
            "ctx.force(prepare.ballot); ctx.reply(",
            "wrote a value of type Ballot to disk, which restore() cannot read after a crash.",
        ),
        ("paxos/keep-the-promise", "ctx.force(accept)", "ballot", "). Did you mean accept.ballot?"),
    ],
)
def test_the_verdict_names_the_cause(step: str, old: str, new: str, verdict: str, tmp_path: Path):
    assert verdict in failure_after(step, old, new, tmp_path).error.failure.headline


def test_the_facts_of_a_new_epoch_have_every_report(tmp_path: Path):
    forgets_earlier_reports = "max(self.accepted_epoch, accepted)"
    failure = failure_after("zab/a-new-epoch", "self.history.last_logged.epoch", forgets_earlier_reports, tmp_path)
    facts = "the leader has accepted epoch 0; n2 has accepted epoch 4; n3 has accepted epoch 0"
    assert facts in failure.picture.in_words()


def test_a_server_that_enters_the_wrong_round_still_reads_the_round_of_the_vote():
    old = replace(election_cast().processes["n1"], logical_clock=1)
    new = replace(old, logical_clock=2)
    vote = Notification(State.LOOKING, old.initial_vote(), election_epoch=3)
    arrival = Arrival("n2", "n1", vote, "", (), old, new, before=None, after=None)
    assert reaction(arrival) == "This vote is from round 3, and I move from round 1 to 2."
