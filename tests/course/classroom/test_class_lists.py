"""Class lists as Excel, Moodle and Canvas save them, and which submission is whose."""

import pytest

from consensus_lab.course.classroom.class_list import Student, identify, read_class_list
from consensus_lab.course.sweep.class_summary import unmatched
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.bad_input import BadInput
from tests.cli.test_commands import invoke

MOODLE = '"First name","Last name","ID number","Email address"\nJosé,Müller,007,jm@example.org\n'
CANVAS = 'Student,ID,SIS User ID\n    Points Possible,,\n"Müller, José",17,007\n"Student, Test",99,\n'
JOSE = Student("José Müller", "007", "jm@example.org", "José", "Müller")


@pytest.fixture
def read(tmp_path):
    def from_text(text, encoding="utf-8"):
        (tmp_path / "class.csv").write_bytes(text.encode(encoding))
        return read_class_list(tmp_path / "class.csv", encoding="" if encoding.startswith("utf") else encoding)

    return from_text


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252", "mac_roman"])
@pytest.mark.parametrize("separator", ",;\t")
def test_encodings_separators_and_a_title_make_no_difference(read, encoding, separator):
    text = f"Consensus 101\n\n{MOODLE},,,\n".replace(",", separator).replace("\n", "\r\n")
    assert read(text, encoding) == [JOSE]


def test_the_rows_that_canvas_adds_are_no_students(read):
    assert read(CANVAS) == [Student("José Müller", "007", "", "José", "Müller", "17")]


@pytest.mark.parametrize("text", ["学号,姓名\n1,李娜\n", "ID,Name\n1,李娜\n", "名,姓\n娜,李\n", "李娜\n"])
def test_a_chinese_excel_saves_gbk(read, text):
    assert [student.name for student in read(text, "gbk")] == ["李娜"]


@pytest.mark.parametrize("text", ["Name;Vorname\nLi;Ada", "Name,Surname\nAda,Li", "Name,Surname\nAda Li,Li", "Ada Li"])
def test_a_name_is_put_together(read, text):
    assert [student.name for student in read(text)] == ["Ada Li"]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("", "lists no students"),
        ("1,Ada\n2,Bob\n", "needs a column heading"),
        ("Grace Hopper\nLovelace, Ada\n", 'the row "Lovelace, Ada" could be one name or several columns'),
        ('Name\n"Ada\nBob\n', "quotes must be balanced"),
        ("PK\3\4\0\0", "CSV UTF-8"),
    ],
)
def test_what_is_unclear_is_refused(read, text, says):
    with pytest.raises(BadInput, match=says):
        read(text)


@pytest.mark.parametrize(
    ("data", "encoding", "says"),
    [
        ("Name\nAda\n李娜\n".encode("gbk"), "", 'line 3 is not valid UTF-8. .*"CSV UTF-8".* --encoding gbk'),
        ("Name\r\nAyşe Yılmaz\r\n".encode("cp1254"), "", "line 2 is not valid UTF-8"),
        ("Name\nJosé\n".encode("cp1252"), "gbk", "line 2 is not valid gbk"),
        ("Name\n李娜\n".encode(), "gbk", "seems to be in UTF-8"),
        (b"PK\3\4\0\0\xff", "", "is a workbook"),
        (b"PK\3\4\0\0\xff", "gbk", "is a workbook"),
    ],
)
def test_a_name_is_never_garbled(tmp_path, data, encoding, says):
    (tmp_path / "class.csv").write_bytes(data)
    with pytest.raises(BadInput, match=says):
        read_class_list(tmp_path / "class.csv", encoding=encoding)


@pytest.mark.parametrize(("saved", "named"), [("utf-8-sig", "gbk"), ("utf-16", "gbk"), ("utf-8", "UTF8")])
def test_a_list_that_was_saved_again_as_unicode_is_read_despite_the_option(tmp_path, saved, named):
    (tmp_path / "class.csv").write_text("姓名\n李娜\n", saved)
    assert [student.name for student in read_class_list(tmp_path / "class.csv", encoding=named)] == ["李娜"]


@pytest.mark.parametrize("command", ["problems who-wins", "sweep submissions ."])
@pytest.mark.parametrize("name", ["chinese-excel", "base64", "idna", "undefined", ""])
def test_the_option_takes_only_the_name_of_a_text_encoding(command, name):
    refused = invoke(*command.split(), "--class", "class.csv", "--encoding", name)
    assert refused.exit_code == 2
    assert "is not the name of a text encoding" in refused.output


def test_the_option_needs_a_class_list():
    assert "needs --class" in invoke("sweep", "submissions", ".", "--encoding", "gbk").output


@pytest.mark.long
def test_the_marks_for_a_list_in_gbk_are_uploaded_in_utf8(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    gradebook = "Student,ID,SIS User ID,Section,Ping (1)\n    Points Possible,,,,9\n李娜,17,007,一班,\n"
    (tmp_path / "class.csv").write_text(gradebook, "gbk")
    (tmp_path / "李娜.py").write_text(find_lesson("ping").read("solution.py"), "utf-8")
    options = ["--class", "class.csv", "--encoding", "gbk", "--gradebook", "up.csv", "--assignment", "Ping"]
    assert invoke("sweep", "submissions", "李娜.py", "--workers", "1", *options).exit_code == 0
    assert "李娜,17,一班,9.00" in (tmp_path / "up.csv").read_text("utf-8")


@pytest.mark.parametrize("name", ["José Müller (4)", "mullerjose (4)", "007", "jm", "JOSE_MULLER"])
def test_a_submission_is_found_by_any_spelling(name):
    rows = [{"student": name}]
    assert [row["student"] for row in identify(rows, [JOSE, Student("Ada", "4")])] == ["Ada"]
    assert rows[0]["id"] == "007"


def test_namesakes_are_told_apart_only_by_their_accounts():
    rows = [{"student": "Li Na (2)"}, {"student": "Li Na"}, {"student": "jm"}, {"student": "007"}]
    identify(rows, [Student("Li Na", "a", account="1"), Student("Li Na", "b", account="2"), JOSE])
    assert [row.get("id") for row in rows] == ["b", None, None, None]


def test_two_versions_of_one_lesson_are_not_reported_as_no_result():
    rows = [{"student": f"jm / {version}", "lesson": "03_paxos", "file": f"{version}.py"} for version in (1, 2)]
    assert list(unmatched(rows, identify(rows, [JOSE, Student("Ada", "4")]))) == [
        "no result for Ada (4)",
        "several submissions claim José Müller, so none counts. Keep one, and grade again: 1.py, 2.py",
    ]


def test_the_number_of_a_group_is_not_taken_for_that_of_a_student():
    rows = [{"student": "Team Red (7)"}]
    identify(rows, [Student("Cy Tarn", "a", account="7")])
    assert "id" not in rows[0]


def test_canvas_may_give_last_and_first_names_a_column_each(read):
    students = read("LastName,FirstName,ID,SIS User ID\nQuill,Ada,101,S1\nQuill,Ada,102,S2\n")
    rows = [{"student": "quillada (102)"}, {"student": "quillada (101)"}]
    identify(rows, students)
    assert [row["id"] for row in rows] == ["S2", "S1"]


@pytest.mark.parametrize("written", ["17", "17.0", '"17,00"'])
def test_a_spreadsheet_may_have_taken_an_id_for_a_number(read, written):
    (student,) = read(f"Student,ID,Section\nAda,{written},A\n")
    assert (student.id, student.account) == ("17", "17")


@pytest.mark.parametrize("written", ["2.02412E+11", "2E+11"])
def test_an_id_that_a_spreadsheet_has_rounded_is_refused(read, written):
    with pytest.raises(BadInput, match="digits were truncated"):
        read(f"Name,ID\nAda,{written}\n")


# -- rows such as "Total" ----------------------------------------------------------------------------------------------

WITH_IDS = "No.,Name,ID,Score\n1,Ada Li,2024001,80\n2,Cy Tarn,2024002,90\n"
ONLY_NAMES = "Name\nAda Li\nCy Tarn\n"


def names_and_notes(tmp_path, text):
    (tmp_path / "class.csv").write_text(text, encoding="utf-8")
    notes = []
    return [student.name for student in read_class_list(tmp_path / "class.csv", notes.append)], notes


@pytest.mark.parametrize(
    ("text", "labels"),
    [
        (WITH_IDS + ",Total,,170\n", ["Total"]),
        (WITH_IDS + ",TOTALS:,2,170\n,,,\n", ["TOTALS:"]),
        (WITH_IDS + ",Total,4048003,170\n", ["Total"]),
        (WITH_IDS + ",,Average,85\n", ["Average"]),
        (WITH_IDS + "合计,2人,,\n", ["合计"]),
        (WITH_IDS + "总 计,,,170\n", ["总 计"]),
        (WITH_IDS + ",Sum,,170\n", ["Sum"]),
        (WITH_IDS + ",Total,,170\n\n,Average,,85\n,Max,,90\n", ["Total", "Average", "Max"]),
        (ONLY_NAMES + "Total: 2 students\n", ["Total: 2 students"]),
        (ONLY_NAMES + "共 2 人\n", ["共 2 人"]),
        ("First name,Last name\nAda,Li\nCy,Tarn\nTotal,2\n", ["Total 2"]),
        ('Student,ID,Section\n"Li, Ada",7,A\n"Tarn, Cy",8,A\n"Student, Test",9,A\nAverage,,\n', ["Average"]),
    ],
)
def test_summary_rows_at_the_end_are_left_out_and_named(tmp_path, text, labels):
    names, notes = names_and_notes(tmp_path, text)
    assert names == ["Ada Li", "Cy Tarn"]
    assert [note.split('"')[1] for note in notes] == labels


@pytest.mark.parametrize(
    "text",
    [
        WITH_IDS + "3,Total,2024017,70\n",
        WITH_IDS + "3,Total,S17,70\n",
        WITH_IDS + "3,Ann Total,,70\n",
        WITH_IDS + "3,Max,,70\n",
        WITH_IDS + "3,Dee Fenn,,Average\n",
        ONLY_NAMES + "Sum\n",
        "Name\nAda Li\nTotal\nCy Tarn\n",
        "Name,ID\nAda,1\nCy,2\nTotal,3\n",
        "Name,Email\nAda,\nCy,\nTotal,total@example.org\n",
    ],
)
def test_a_row_that_may_be_a_student_stays(tmp_path, text):
    names, notes = names_and_notes(tmp_path, text)
    assert (len(names), notes) == (3, [])


@pytest.mark.long
@pytest.mark.parametrize("command", ["problems who-wins --out out", "sweep submissions ada_li.py --workers 1"])
def test_both_commands_say_that_the_total_is_no_student(tmp_path, monkeypatch, command):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "class.csv").write_text(WITH_IDS + ",Total,,170\n", encoding="utf-8")
    (tmp_path / "ada_li.py").write_text("", encoding="utf-8")
    told = invoke(*command.split(), "--class", "class.csv").output
    assert [line for line in told.splitlines() if "Total" in line] == [
        'The row "Total" at the end of class.csv is not a student, so it is left out.'
    ]
    assert not list(tmp_path.rglob("total*"))
