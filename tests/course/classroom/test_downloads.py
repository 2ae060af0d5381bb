"""Each way in which Moodle and Canvas name a download, and the marks on their way back.

The names follow Moodle's mod/assign/classes/downloader.php and gradingtable.php, and Canvas's content_zipper.rb,
quiz_submission_zipper.rb and gradebook_exporter.rb. All people are invented.
"""

import csv
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.course.classroom.class_list import for_each_student, identify, read_class_list
from consensus_lab.course.classroom.gradebook import Gradebook
from consensus_lab.course.sweep.class_summary import unmatched
from consensus_lab.course.work.archives import MOST_OF_A_STUDENT
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.course.work.packs import pack
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.still_fails import graded_as
from consensus_lab.grading.workbook import start
from consensus_lab.language.bad_input import BadInput
from tests.cli.test_commands import invoke
from tests.course.classroom.test_submissions import sweep
from tests.course.sweep.test_class_results import download, elsewhere, zipped  # noqa: F401 - a fixture
from tests.course.work.students import found_in

PING = find_lesson("ping")
WORKSHEET = """\
Identifier,Full name,Status,Group,Grade,Maximum grade,Last modified (grade),Feedback comments
Participant 7,Cy Tarn,,Team Blue,,50.00,-,
Participant 8,Ada (Addie) Quill,,Team_Red,3.00,50.00,"Monday, 2 March 2026, 9:15 AM",- late
Participant 9,李娜,,Team_Red,,50.00,-,
Participant 10,Dee Fenn,,Default group,,50.00,-,
"""
BLIND = "Identifier,Status,Grade,Maximum grade,Last modified (grade)\nParticipant 7,,,50,-\nParticipant 8,,,50,-\n"
GERMAN = "ID;Vollständiger Name;Bewertung;Bestwertung;Zuletzt geändert (Bewertung)\nTeilnehmer/in7;Cy Tarn;;50,00;-\n"
FRENCH = "Identifiant,Nom complet,Statut,Groupe,Note\nParticipant7,Cy Tarn,,Les Bleus,\n"
CHINESE = "识别码,姓名,状态,成绩,最高成绩,最后修改（教师）\n参与者7,李娜,,,50.00,-\n"
GRADEBOOK = """\
Student,ID,SIS Login ID,Section,Ping (51),Paxos (52),Current Score (2026)
,,,,Manual Posting,,
    Points Possible,,,,"1,000.00",20.00,(read only)
"Müller, José",7,jm,A,,,
"O_Neil-Ray, Pat",8,po,A,,,
"李, 娜",9,ln,B,,,
"Student, Test",99,,A,,,
"""
GROUPS = 'name,canvas_user_id,login_id,group_name\n"Tarn, Cy",7,ct,Team_1\n"Fenn, Dee",8,df,Team_1\nAl,9,al,\n'


def listed(text: str) -> Path:
    Path("class.csv").write_text(text, encoding="utf-8")
    return Path("class.csv")


def matched(text: str, *names: str) -> tuple[list[dict], list[str]]:
    """The rows of a download with these files, and what the summary says of them."""
    found = found_in(download(dict.fromkeys(names, "")))
    graded = {"lesson": PING.name, "score": 3.0, "max_score": 9.0, "status": "fail"}
    rows = [row | graded for row in found.rows]
    return rows, list(unmatched(rows, identify(rows, read_class_list(listed(text)))))


@pytest.mark.parametrize(
    ("text", "name", "accounts"),
    [
        (WORKSHEET, "Cy Tarn_7_assignsubmission_file/exercise.py", ["7"]),
        (WORKSHEET, "Ada (Addie) Quill_8_assignsubmission_file_exercise.py", ["8"]),
        (WORKSHEET, "Team Red_7_assignsubmission_file/exercise.py", ["8", "9"]),
        (WORKSHEET, "Team Red-李娜_9_assignsubmission_file_/exercise.py", ["9"]),
        (WORKSHEET, "Default group_assignsubmission_file/exercise.py", ["10"]),
        (WORKSHEET, "Default group_assignsubmission_file_exercise.py", ["10"]),
        (WORKSHEET, "Participant_8_assignsubmission_file/exercise.py", ["8"]),
        (BLIND, "Participant_8_assignsubmission_file/exercise.py", ["8"]),
        (BLIND, "Team Red-Participant_7_assignsubmission_file_exercise.py", ["7"]),
        (GERMAN, "Teilnehmerin_7_assignsubmission_file/exercise.py", ["7"]),
        (CHINESE, "参与者_7_assignsubmission_file/exercise.py", ["7"]),
        (GRADEBOOK, "müllerjosé_LATE_7_9001_exercise-1.py", ["7"]),
        (GRADEBOOK, "mllerjos_7_9001_exercise.py", ["7"]),
        (GRADEBOOK, "o_neilraypat_8_9001_exercise.py", ["8"]),
        (GRADEBOOK, "李娜_9_9001_exercise.py", ["9"]),
        (GRADEBOOK, "o_neil-ray_pat8_question_31_9001_exercise.py", ["8"]),
        (GRADEBOOK, "_9_question_31_9001_exercise.py", ["9"]),
        (GROUPS, "team_1_7_9001_exercise.py", ["7", "8"]),
        (GROUPS.replace("7", "4711"), "team_1_4711_9001_exercise.py", ["4711", "8"]),
        (GRADEBOOK, "o_neilraypat_8_9001_2024001_exercise.py", ["8"]),
        (WORKSHEET.replace("Team_Red", "Ada & Na"), "Ada amp; Na_7_assignsubmission_file/exercise.py", ["8", "9"]),
        (FRENCH, "Cy Tarn_7_assignsubmission_file/exercise.py", ["7"]),
        (FRENCH, "Les Bleus_2_assignsubmission_file/exercise.py", ["7"]),
    ],
)
def test_a_mark_reaches_its_students_and_nobody_else(text, name, accounts):
    rows, _ = matched(text, name)
    assert [row["account"] for row in for_each_student(rows)] == accounts


@pytest.mark.parametrize(
    ("text", "name", "says"),
    [
        (WORKSHEET, "Cy Tarn_8_assignsubmission_file/exercise.py", "the list gives Cy Tarn the number 7"),
        (WORKSHEET, "Team Green_7_assignsubmission_file/exercise.py", "its number belongs to Cy Tarn"),
        (WORKSHEET, "🚀_9_assignsubmission_file/exercise.py", "its number belongs to 李娜"),
        (
            WORKSHEET.replace("Team Blue", "team red"),
            "Team Red_1_assignsubmission_file/exercise.py",
            "not match exactly one",
        ),
        (
            WORKSHEET.replace("Team Blue", "Team 12"),
            "Team 1_2_assignsubmission_file/exercise.py",
            "not match exactly one",
        ),
        (BLIND, "Team Red_7_assignsubmission_file/exercise.py", "needs a Group column"),
        ("Name,ID\nCy Tarn,1\n", "1_5_assignsubmission_file/exercise.py", "not match exactly one"),
        ("Name,ID\nCy Tarn,7\n", "Participant_7_assignsubmission_file/exercise.py", "not match exactly one"),
        (GRADEBOOK, "müllerjosé_70_9001_exercise.py", "the list gives José Müller the number 7"),
        (GRADEBOOK, "teamred_7_9001_exercise.py", "needs a Group column"),
        (GRADEBOOK, "anon_aB3xZ_9001_exercise.py", "Canvas hides the names"),
        (GRADEBOOK, "LATE_anon_12345_9001_exercise.py", "Canvas hides the names"),
    ],
)
def test_a_doubtful_file_gets_no_student_and_the_summary_says_why(text, name, says):
    (row,), lines = matched(text, name)
    assert not {"id", "members"} & row.keys()
    assert lines[-1].startswith(row["student"])
    assert says in lines[-1]


def test_the_ids_of_a_teachers_own_list_are_not_moodles_numbers():
    rows, _ = matched("Student,ID\nCy Tarn,2024001\n", "Cy Tarn_7_assignsubmission_file/exercise.py")
    assert rows[0]["id"] == "2024001"


def test_a_text_or_a_link_is_named_by_its_student():
    path = download({"tarncy_7_text.html": "", "fenndee_LATE_8_link.html": "", "al_9_100_exercise.py": ""})
    assert found_in(path).ignored == ["fenndee_LATE_8_link.html", "tarncy_7_text.html"]


# -- the way back ----------------------------------------------------------------------------------------------------


def test_moodle_gets_its_own_headings_and_no_mark_above_the_maximum():
    names = [f"{who}_assignsubmission_file/exercise.py" for who in ("Team Blue_2", "Team Red_7")]
    (blue, red), lines = matched(WORKSHEET, *names)
    assert lines == ["no result for Dee Fenn"]
    text = Gradebook.of(Path("class.csv")).filled([blue | {"score": 10.0}, red], PING.name, replaceable={"8"}).text
    assert [(row[0], row[3]) for row in csv.reader(text.splitlines())] == [
        ("Identifier", "Grade"), ("Participant 7", "50.00"), ("Participant 8", "16.67"), ("Participant 9", "16.67")
    ]  # fmt: skip
    assert "Last modified (grade)" in text
    assert "Monday, 2 March 2026, 9:15 AM" in text, "by it Moodle notices a mark that was given meanwhile"


@pytest.mark.parametrize(("text", "grade"), [(BLIND, "Grade"), (GERMAN, "Bewertung"), (CHINESE, "成绩")])
def test_a_worksheet_may_be_blind_or_translated(text, grade):
    form = Gradebook.of(listed(text))
    assert (form.headings[-1], form.maximum, "7" in form.cells) == (grade, 50, True)


def test_canvas_gets_only_final_marks_of_one_lesson():
    names = ("müllerjosé_7_100_a.py", "o_neilraypat_8_101_a.py", "李娜_9_102_a.py")
    (jose, pat, na), _ = matched(GRADEBOOK, *names)
    rows = [jose, pat | {"lesson": "03_paxos"}, na | {"status": "unjudged"}]
    text, lines, _ = Gradebook.of(Path("class.csv"), "Ping").filled(rows, PING.name)
    assert text == 'Student,ID,Section,Ping (51)\n"Müller, José",7,A,333.33\n'
    assert lines[-1] == "no grade to upload for o_neilraypat (8)"


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (GRADEBOOK, r"--assignment.*: Ping \(51\), Paxos \(52\)$"),
        (WORKSHEET.replace("Maximum grade", "Scale"), "not on a scale"),
        (GROUPS, "cannot be uploaded"),
    ],
)
def test_a_list_that_is_no_form_is_refused_before_any_grading(text, says):
    with pytest.raises(BadInput, match=says):
        Gradebook.of(listed(text))


@pytest.mark.long
def test_a_groups_mark_goes_from_the_download_to_both_files():
    path = download({"Team Red_7_assignsubmission_file/exercise.py": PING.read("solution.py")})
    files = ("--class", listed(WORKSHEET), "--gradebook", "up.csv", "--csv", "g.csv", "--replace", "all")
    assert "no result for Cy Tarn" in sweep("submissions", path, *files, "--workers", 1).output
    upload, grades = (csv.DictReader(Path(name).read_text("utf-8-sig").splitlines()) for name in ("up.csv", "g.csv"))
    assert {row["Identifier"]: row["Grade"] for row in upload} == {"Participant 8": "50.00", "Participant 9": "50.00"}
    assert [row["student_id"] for row in grades if row["score"]] == ["Ada (Addie) Quill", "李娜"]


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="only there does the locale decide how files are named")
def test_a_locale_that_cannot_spell_a_name_is_named_as_the_cause():
    path = download({"Zoë Li_7_assignsubmission_file/exercise.py": ""})
    locale = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    command = [sys.executable, "-m", "consensus_lab", "sweep", "submissions", path]
    done = subprocess.run(command, capture_output=True, env=os.environ | locale, check=False)
    assert (done.returncode, b"set PYTHONUTF8=1" in done.stderr) == (2, True)


# -- one student's zip -----------------------------------------------------------------------------------------------


@pytest.mark.long
def test_grade_takes_a_zipped_folder_with_the_lessons_tests_and_its_commands_work():
    wrong = PING.read("solution.py").replace("Request(seat))", "Request('Z'))")
    path = download({f"{PING.name}/exercise.py": wrong, f"{PING.name}/test_exercise.py": ""})
    shown = invoke("grade", str(path), "1")
    assert shown.exit_code == 1
    trace = re.findall(r"consensus-lab play (\S+)", shown.output)[0]
    assert "Request(Z)" in invoke("grade", *graded_as(Path(trace)), "--again").output


def test_a_pack_keeps_the_other_files_of_its_project_and_work_on_the_copy_is_not_lost():
    book = start(find_lesson("commit"), Path("work"))
    Path("work/helper.py").write_text("LIMIT = 3\n")
    Path("mine.zip").write_bytes(pack(book, "Ada"))
    copy = open_workbook("mine.zip").exercise
    assert copy.with_name("helper.py").read_text() == "LIMIT = 3\n"
    copy.write_text("# a fix")
    assert open_workbook("mine.zip").exercise.read_bytes() == book.exercise.read_bytes()
    assert [file.read_text() for file in copy.parent.glob("*/backups/*")] == ["# a fix"]


@pytest.mark.parametrize(
    ("data", "says"),
    [
        (b"PK", "cannot read"),
        (zipped({"essay.pdf": ""}), "no other Python file"),
        (zipped({f"{who}/exercise.py": f"# {who}\n" + PING.read("solution.py") for who in "ab"}), "several files"),
        (zipped({"exercise.py": " " * (MOST_OF_A_STUDENT + 1)}), "too large when unzipped: the limit is 5 MB"),
        (zipped({"exercise.py": "", "pack.json": '{"format": "consensus-lab-pack", "student": ""}'}), "newer version"),
    ],
    ids=["damaged", "empty", "class", "large", "newer"],
)
def test_grade_says_what_is_wrong_with_a_zip(data, says):
    Path("mine.ZIP").write_bytes(data)
    shown = invoke("grade", "mine.ZIP")
    assert (shown.exit_code, says in shown.output) == (2, True), shown.output
