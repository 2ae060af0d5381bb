"""One sweep gives the marks, the teacher's decisions, and a report for each student."""

import csv
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from consensus_lab.course.sweep import kinds
from consensus_lab.course.sweep.feedback import write_feedback
from consensus_lab.course.sweep.outputs import written_together
from tests.cli.test_commands import invoke
from tests.course.classroom.test_ownership import PING, single
from tests.course.classroom.test_submissions import sweep
from tests.course.sweep.test_class_results import download, elsewhere  # noqa: F401 - a fixture

HIDDEN = """
def test_secret_failure(exercise):
    assert False, "secret message"

def test_secret_pass(exercise):
    pass
"""
TELLS_PATHS = (
    "\nimport os, consensus_lab\nraise ValueError(os.__file__, consensus_lab.__file__, __file__, os.getcwd())\n"
)


def write_reports(rows):
    with written_together() as outputs:
        return write_feedback(rows, Path("out"), outputs)


def reports():
    return {file.name: file.read_text("utf-8") for file in Path("out").glob("*.txt")}


@pytest.mark.long
def test_a_report_has_the_failure_but_no_hidden_test_and_no_path(tmp_path, monkeypatch):
    files = {
        "ada_LATE_1_100_a.zip": single("Bob", PING + TELLS_PATHS),
        "red_2_200_a.zip": single("Bob", PING.replace("Request(seat))", "Request(sead))", 1)),
        "cy_3_300_a.zip": b"PK",
    }
    Path("list.csv").write_text("Name,Group\nAda,\nBob,Red\nCy,\nDi,Red\n")
    Path("hidden.py").write_text(HIDDEN)
    command = ["submissions", download(files).absolute(), "--class", "list.csv", "--tests", "hidden.py", "--workers", 1]
    command += ["--csv", "g.csv", "--feedback", "out", "--resume", "results"]
    shown = sweep(*command).stdout
    assert shown.count("counts for Ada, but its pack has the name of another student, Bob") == 1
    assert "counts for Bob, Di" in shown

    rows = {row["last_name"]: row for row in csv.DictReader(Path("g.csv").read_text("utf-8-sig").splitlines())}
    assert list(rows["Ada"])[-4:] == ["files", "late", "name_in_pack", "feedback"]
    written = reports()
    texts = {name: written[row["feedback"]] for name, row in rows.items()}
    assert (rows["Ada"]["score"], "9 of 9 points" in texts["Ada"], "ValueError" in texts["Ada"]) == ("10.0", True, True)
    assert "name 'sead' is not defined" in texts["Di"]
    assert "cannot read cy_3_300_a.zip" in texts["Cy"]
    package = Path(kinds.__file__).parents[2]
    for private in ("secret", "consensus-lab-", tmp_path, sys.base_prefix, package):
        assert str(private) not in "".join(texts.values())

    monkeypatch.setitem(kinds.KINDS, "submissions", replace(kinds.KINDS["submissions"], check=None))
    sweep(*command)
    assert reports() == written, "a resumed sweep has the reports without grading again"


@pytest.mark.long
def test_other_processes_write_the_reports_in_the_teachers_language():
    Path("ada.py").write_text(PING, "utf-8")
    invoke("--lang", "zh", "sweep", "submissions", "ada.py", "--workers", "2", "--feedback", "out")
    (report,) = reports().values()
    assert ("分" in report, "points" in report) == (True, False)


def test_no_name_leads_out_of_the_folder_or_onto_another_report(tmp_path):
    names = ["../../x", "/etc/x", "C:\\x", "CON", "..", "", "ada", "Ada", "a\0\n\x1b[2J", "李" * 300]
    rows = [{"student": name, "report": f"report {number}"} for number, name in enumerate(names)]
    write_reports(rows)
    assert {file.parent.name for file in tmp_path.rglob("*.txt")} == {"out"}
    assert [reports()[row["feedback"]].splitlines()[-1] for row in rows] == [row["report"] for row in rows]


def test_the_next_sweep_removes_outdated_reports_but_not_the_teachers_words():
    write_reports([{"student": name, "report": "old"} for name in ("Ada", "Bob")])
    Path("out/001-Ada.txt").write_text("Well done")
    assert write_reports([{"student": "Ada", "report": "new"}]) == ["001-Ada.txt"]
    assert reports() == {"001-Ada.txt": "Well done", "001-Ada-new.txt": "Ada\n\nnew\n"}


@pytest.mark.parametrize("renames", range(4))
def test_no_outdated_report_survives_a_sweep_that_was_killed_while_it_wrote(renames, monkeypatch):
    write_reports([{"student": name, "report": "first"} for name in ("Ada", "Bob", "Cy")])
    allowed = iter(range(renames))
    rename = Path.replace

    def rename_until_killed(draft, target):
        if next(allowed, None) is None:
            raise SystemExit
        rename(draft, target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "replace", rename_until_killed)
        with pytest.raises(SystemExit):
            write_reports([{"student": name, "report": "second"} for name in ("Ada", "Al", "Bob")])
    write_reports([{"student": name, "report": "third"} for name in ("Ada", "Bob")])
    assert reports() == {"001-Ada.txt": "Ada\n\nthird\n", "002-Bob.txt": "Bob\n\nthird\n"}
