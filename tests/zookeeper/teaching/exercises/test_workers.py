"""24_workers: two designs pass, and every known bug is refuted with its cause, by a run that can be opened."""

import re
from pathlib import Path

import pytest

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.grade import grade
from consensus_lab.grading.judged import summed, survived
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import hand_in, known_bugs, solutions
from consensus_lab.grading.projects.project_check import graded
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.zookeeper.teaching.exercises.servers.workers.process import main
from consensus_lab.zookeeper.teaching.exercises.servers.workers.trial import works_for_real

WORKERS = find_lesson("workers")
REFERENCE, INBOXES = solutions(WORKERS)
BUGS = {bug.name: bug for bug in known_bugs(WORKERS)}
CAUSES = {
    "NeedsNoMaster": "CHOSEN: c2 has started t1",
    "WatchesTooLate": "was chosen for it but has not started",
    "CountsFirst": "COUNTED: /count is 1, but the number of results is 0",
    "ReadsTasksFirst": "NoNodeError: /tasks/",
    "Polls": "sends request after request",
    "OneAtATime": "SIDE BY SIDE: t2 is waiting",
    "ForgetsWhatIsTaken": "NO WASTE",
    "CountsWithoutVersion": "A task is never counted",
    "CountsAgain": "COUNTED: /count is 2",
    "AssignsAgain": "NO WASTE",
    "StumblesOverItself": "gave up with NodeExistsError",
    "WorksAgain": "NO WASTE",
    "PersistentWorker": "No master reassigns the task",
    "DeletesTheTaskFirst": "No master reassigns the task",
    "EndsWithItsSession": "must continue with a new session",
    "EndsWithItsSecondSession": "must continue with a new session",
    "DeliversLate": "FINAL: /results/t1 was changed",
    "NoElection": "ONE MASTER",
    "StaysInOffice": "ONE MASTER",
    "RemembersInMemory": "NO WASTE",
    "MasterForLife": "No master has called choose",
    "HerdOfMasters": "NO HERD: the master's crash woke c2, c3",
    "HerdOfWorkers": "NO HERD: one task woke c4, c5, c6, c7",
    "RereadsAllResults": "COSTS: one task took more than 60 requests, most of them from c1",
    "SplitsAtAColon": "NoNodeError: /tasks/",
    "StopsAtAVanishedWorker": "NO WASTE",
    "ReservesAName": "idle has no result",
    "ComparesTheNumberOfWorkers": "DONE",
    "LeadsWhenItsPredecessorGoes": "ONE MASTER",
    "RecountsWhenItTakesOffice": "COUNTED",
    "TriesThreeTimes": "NO WASTE",
    "RemembersItsLastTerm": "NodeExistsError",
    "KeepsItsFirstName": "choose was given its old zk.me",
    "GivesUpOnATask": "t1 is waiting",
    "TrustsItsSecondJoin": "NodeExistsError",
    "RepeatsAnOldAssignment": "NO WASTE",
    "ReadsAHundredResults": "COUNTED",
    "SkipsItsOwnWord": "supervised has no result",
    "StoresInOrder": "SIDE BY SIDE",
}
LOSSES = {
    "CountsAgain": "set is lost.",
    "AssignsAgain": "create is lost.",
    "StumblesOverItself": "create is lost.",
    "WorksAgain": "transaction is lost in transit.",
}
"""These bugs show only after a loss. A report says what went wrong in its first line, and when in its second."""
MASTERS_RACE = (
    r"c1 asks for the children of /tasks[^\n]*: (\w+)\n((?!children of /tasks).)*"
    r"/tasks/\1 is deleted((?!children of /tasks).)*c1 asks for the data((?!children of /tasks).)*choose for \1"
)
"""The master lists a task, the worker deletes it, and the master reads the assignments and chooses a worker again."""
SIMULATED = [stage.name for stage in WORKERS.exercises[:-1]]


@pytest.fixture(scope="module")
def warm():
    with warm_start(WORKERS.folder / "test_exercise.py", 1) as started:
        yield started


@pytest.mark.soak(in_ci=["reference"], covering="the sample solution")
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("design", [REFERENCE, INBOXES], ids=["reference", "inboxes"])
def test_a_right_design_gets_all_points_and_is_told_what_it_has_survived(design, warm):
    report = graded(WORKERS, design, start=warm)
    assert [(result.status, result.message) for result in report.results] == [("pass", "")] * 9
    assert (report.score, report.max_score, report.borrowed) == (100, 100, ())
    told = survived(summed(report.judged.values()))
    assert "crashed nodes" in told
    assert "completed 24 tasks and counted each one once" in told


@pytest.mark.soak(in_ci=["SideBySide"], covering="sharing out tasks")
@pytest.mark.parametrize("stage", SIMULATED)
def test_a_design_with_another_tree_passes(stage: str, warm):
    results = graded(WORKERS, INBOXES, only=stage, start=warm).results
    assert {(result.status, result.message) for result in results} == {("pass", "")}


def test_every_known_bug_has_a_cause_here():
    assert set(CAUSES) == set(BUGS)


@pytest.mark.soak(
    in_ci=[
        "NeedsNoMaster",
        "ReadsTasksFirst",
        "OneAtATime",
        "StumblesOverItself",
        "EndsWithItsSecondSession",
        "MasterForLife",
        "HerdOfMasters",
    ],
    covering="one bug of each simulated stage, and the race between two reads of a master",
)
@pytest.mark.parametrize("name", CAUSES)
def test_a_known_bug_is_refuted_with_its_cause_by_a_run_that_can_be_opened(name: str, warm, tmp_path: Path):
    book = hand_in(WORKERS, BUGS[name], tmp_path)
    result = grade(book, only=BUGS[name].stage, briefly=True, start=warm).results[0]
    what, when, *_ = result.message.splitlines()
    assert CAUSES[name] in what
    if name in LOSSES:
        assert when.endswith(LOSSES[name])
    assert len(result.message.splitlines()) <= 40
    code, run, *_ = result.picture.sections
    assert code.lines
    told_in_picture = [f"{item.label} {item.text}".strip() for item in run.items]
    assert told_in_picture == re.findall(r"(?m)^ +(\d+\. .*)", result.message)
    if name == "ReadsTasksFirst":
        assert re.search(MASTERS_RACE, "\n".join(told_in_picture), re.DOTALL)
    record, cast = load_trace(Path(result.failure.run.trace))
    played = replay(record, cast)
    assert (played.diverged, played.changed) == (None, None)


@pytest.mark.soak_only(
    ci_runs="test_a_known_bug_is_refuted_by_its_stage_with_its_cause",
    in_file="tests/zookeeper/teaching/exercises/test_own_zookeeper.py",
    cases=["NeedsNoMaster"],
)
@pytest.mark.timeout(1200)
@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("NeedsNoMaster", "CHOSEN|NoNodeError"),
        ("DeletesTheTaskFirst", "(?s)nothing is happening anymore.*is killed while working on"),
        ("MasterForLife", "(?s)nothing is happening anymore.*and so is the master"),
    ],
    ids=["NeedsNoMaster", "DeletesTheTaskFirst", "MasterForLife"],
)
def test_real_servers_refute_a_known_bug_without_the_simulator(name: str, cause: str, tmp_path: Path):
    with pytest.raises(Refuted, match=cause):
        works_for_real(hand_in(WORKERS, BUGS[name], tmp_path).exercise)


def test_a_process_that_is_started_by_hand_says_what_it_needs(capsys, tmp_path: Path):
    assert main(["exercise.py", "boss", "nowhere"]) == 2
    assert "master or worker" in capsys.readouterr().err
    assert main([str(tmp_path / "missing.py"), "worker", "nowhere"]) == 2
    assert "missing.py" in capsys.readouterr().err


@pytest.mark.long
def test_a_lost_update_is_told_by_the_reads_and_writes_of_the_count_with_their_steps(warm, tmp_path: Path):
    bug = BUGS["CountsWithoutVersion"]
    result = grade(hand_in(WORKERS, bug, tmp_path), only=bug.stage, briefly=True, start=warm).results[0]
    assert "is deleted (without a version check)" not in result.message, "the remark is about the whole transaction"
    reads = re.findall(r"(\d+)\. (c\d) asks for the data of /count: '0'", result.message)
    assert len({client for _, client in reads}) == result.message.count("/count becomes '1'") == 2
    assert not re.search("deliver|zxid|children", result.message)
    record, cast = load_trace(Path(result.failure.run.trace))
    steps = replay(record, cast).trace
    assert all(str(steps[int(at) - 1].choice) == f"deliver {client} -> zk GetData('/count')" for at, client in reads)
