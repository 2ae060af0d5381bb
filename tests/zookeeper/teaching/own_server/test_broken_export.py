"""A learner who works on the site has no file, so a half-written rule is found by its step."""

import json

from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.work.archives import EXPORT_FORMAT
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.zookeeper.teaching.own_server.written import rules_in


def test_the_notes_name_the_step_and_the_rule_that_runs_instead(tmp_path):
    lesson = find_lesson("06_zab")
    half_written = "def may_commit(self, zxid):\n    return zxid ==\n"
    text = with_method(lesson.read("exercise.py"), lesson, "CommittingLeader", half_written)
    records = {lesson.name: {"files": {"exercise.py": text}, "marks": {}}}
    export = tmp_path / "progress.json"
    export.write_text(json.dumps({"format": EXPORT_FORMAT, "version": 1, "lessons": records}), encoding="utf-8")
    assert rules_in([export]).notes == [
        "Your rule may_commit cannot run. Repair it on the site, in step 3 of “ZAB”.",
        "The servers run the library's may_commit instead.",
    ]
