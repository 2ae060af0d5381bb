"""The requirements of lesson 17 ask for what its handout says, and a verdict gives the reason."""

from pathlib import Path

import pytest

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.promises.judge import keeps
from consensus_lab.protocols.raft.teaching.exercises import requirements as raft
from consensus_lab.user_code.user_modules import load_module

REQUIREMENTS = {
    "Voter": raft.votes_once_for_an_up_to_date_log,
    "Candidate": raft.wins_by_a_majority,
    "Follower": raft.takes_the_leaders_entries,
    "CountingLeader": raft.knows_what_followers_have,
}
WRONG = {  # the exercise, a part of the solution, what takes its place, and words of the verdict
    "repeats a vote and leaves the timer": (
        "Voter",
        "if granted:",
        "if granted and self.voted_for is None:",
        "has not restarted its election timer",
    ),
    "gives way to a rival": (
        "Voter",
        "is_free = ",
        "request.term == self.current_term and self.step_down(ctx); is_free = ",
        "A vote request does not show that its sender has won",
    ),
    "tells its commit index": (
        "Candidate",
        "self.current_term, self.last_log_index, self.last_log_term",
        "self.current_term, self.commit_index, self.term_at(self.commit_index)",
        "with the candidate's term and its last entry",
    ),
    "refuses with its own length": (
        "Follower",
        "False, previous - 1",
        "False, self.last_log_index",
        "or the same request is repeated forever",
    ),
    "counts a reply of an earlier term": (
        "CountingLeader",
        " or reply.term != self.current_term",
        "",
        "The server is not the leader of term",
    ),
}


def judge(exercise: str, old: str, new: str, folder: Path) -> None:
    solution, file = find_lesson("17").read("solution.py"), folder / "exercise.py"
    assert solution.count(old) == 1
    file.write_text(solution.replace(old, new), "utf-8")
    keeps(getattr(load_module(file), exercise), REQUIREMENTS[exercise])


@pytest.mark.long
@pytest.mark.parametrize("name", WRONG)
def test_a_wrong_answer_is_told_why(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    exercise, old, new, why = WRONG[name]
    with pytest.raises(Refuted) as refuted:
        judge(exercise, old, new, tmp_path)
    verdict = str(refuted.value).splitlines()[0]
    assert why in verdict
    assert "The rest" not in verdict


@pytest.mark.long
def test_a_vote_may_be_repeated_although_the_voters_log_has_grown(tmp_path: Path):
    again = "granted = is_free and (is_up_to_date or self.voted_for == ctx.sender)"
    assert judge("Voter", "granted = is_free and is_up_to_date", again, tmp_path) is None


@pytest.mark.parametrize(("file", "force"), [("README.md", "| **force** |"), ("README.zh.md", "| **强制写盘** |")])
def test_the_handout_explains_the_word_of_its_diagram_and_spells_out_the_names_of_the_games(file: str, force: str):
    lesson = find_lesson("17")
    handout, tests = lesson.read(file), lesson.read("test_exercise.py")
    names = [part.split('"')[1] for part in tests.split("    game(\n")[1:]]
    assert force in handout
    assert [f'`"{name}"`' in handout for name in names] == [True, True]
