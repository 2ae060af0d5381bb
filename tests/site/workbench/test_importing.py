"""An export from another browser is merged rule by rule, and continued work is taken whole."""

import json

import pytest

from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.work.packs import pack
from consensus_lab.grading.lessons import course, find_lesson
from consensus_lab.grading.workbook import start
from tests.course.work.students import export_of, record_of
from tests.course.work.test_continued_work import take
from tests.course.work.test_unpacking import work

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


def test_a_draft_goes_to_the_terminal_and_back_and_handing_in_loads_it(student, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ping = find_lesson("ping")
    book = start(ping, tmp_path / ping.name)

    def draft(day):
        rule = f"def {ping.exercises[0].rule}(self):\n    return '第 {day} 天'\n"
        return with_method(ping.read("exercise.py"), ping, ping.exercises[0].name, rule)

    student.visit()
    for day in (1, 2):  # The second export continues the first, by a checksum that the page has computed.
        student.paste(draft(day))
        export = student.downloaded(tmp_path / f"day{day}", lambda: student.menu("export"))
        take(export.read_bytes(), book)
        assert book.text == draft(day)

    book.write(draft(3) + "from collections import Set\n")
    (tmp_path / "ada.zip").write_bytes(pack(book, "Ada"))
    student.menu("import")
    assert student.upload(tmp_path / "ada.zip") == ""
    assert student.text == book.text

    # This page's Python must be able to load all the other lessons, too.
    lessons = [lesson for lesson in course() if lesson.name not in (ping.name, "23_own_zookeeper")]
    for lesson in lessons:
        record = record_of(book) | {"files": {"exercise.py": lesson.read("exercise.py") + "import nowhere\n"}}
        student.browser.execute_script("ConsensusLab.storage.write(...arguments)", lesson.name, record)
    student.browser.execute_script("ConsensusLab.lesson.handingIn.offerAll(ConsensusLab.lesson.bench)")
    assert "cannot import name 'Set'" in student.read("dialog .work-unfinished p")
    assert student.read("dialog .work-unfinished").count("No module named 'nowhere'") == len(lessons)
