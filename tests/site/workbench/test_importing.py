"""An export from another browser is merged rule by rule."""

import json

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.steps.methods import method_in
from tests.work.students import export_of, record_of
from tests.work.test_unpacking import work

pytestmark = pytest.mark.long

PAXOS = find_lesson("paxos")
STAMPED = """const [record] = arguments;
    for (const [name, mark] of Object.entries(record.marks))
        Object.assign(mark, ConsensusLab.lesson.marks.stampsOf({}, name, record.files));
    return JSON.stringify(record);"""
HAS_PASSED = "return ConsensusLab.passes.hasPassed(ConsensusLab.storage.read('03_paxos').record, arguments[0])"


def test_an_export_repairs_a_rule_and_blanks_none(student, tmp_path):
    run = student.browser.execute_script
    ours = work(tmp_path / "ours", PAXOS, VotingAcceptor="right", ListeningProposer="wrong")
    theirs = work(tmp_path / "theirs", PAXOS, ListeningProposer="right")
    student.visit()
    run("ConsensusLab.storage.write('03_paxos', JSON.parse(arguments[0]))", run(STAMPED, record_of(ours)))
    export = tmp_path / "progress.json"
    export.write_text(export_of({}, lessons={PAXOS.name: json.loads(run(STAMPED, record_of(theirs)))}))

    student.menu("import")
    assert student.upload(export) == ""
    assert "the imported version of choose_value did better" in student.read(".work-news")
    record = run("return ConsensusLab.storage.read('03_paxos').record")
    for exercise, better in {"VotingAcceptor": ours, "ListeningProposer": theirs}.items():
        assert method_in(record["files"]["exercise.py"], exercise) == method_in(better.text, exercise)
        assert run(HAS_PASSED, exercise)
    kept = {version["why"]: version["files"]["exercise.py"] for version in record["earlier"]}
    assert kept == {"import": ours.text, "imported": theirs.text}
