"""Moodle's grading worksheet in any language and with any of its optional columns, and the rows that Moodle skips.

The order of the columns follows Moodle's mod/assign/gradingtable.php. All people are invented.
"""

import csv
import io
from itertools import product
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from consensus_lab.course.classroom.class_list import identify, read_class_list
from consensus_lab.course.classroom.gradebook import Gradebook
from consensus_lab.language.bad_input import BadInput
from tests.cli.test_commands import invoke
from tests.course.sweep.test_class_results import elsewhere  # noqa: F401 - a fixture

WORDS = ("identifier", "name", "status", "grade", "maximum", "changeable", "submitted", "modified", "yes", "no")
LANGUAGES = {
    "en": "Identifier|Full name|Status|Grade|Maximum grade|Grade can be changed|"
    "Last modified (submission)|Last modified (grade)|Yes|No",
    "zh_cn": "标识符|全名|状态|成绩|最高分|允许更改成绩|上次修改（作业）|上次修改（评分）|是的|否",
    "zh_tw": "識別碼|名稱|狀態|成績|最高成績|分數可以被更改|最後修改的(作業)|最後修改的(得分)|是|否",
    "fr": "Identifiant|Nom complet|Statut|Note|Note maximale|La note peut être modifiée|"
    "Dernière modification (travail remis)|Dernière modification (note)|Oui|Non",
    "ja": "ID|フルネーム|ステータス|評点|最大評点|評点変更可|最終更新日時 (提出)|最終更新日時 (評定)|Yes|No",
    "ar": "المُعرَّف|الاسم|الحالة|الدرجة|أعلى تقدير|يمكن تغيير الدرجة|آخر تعديل (التسليم)|آخر تعديل (التقدير)|نعم|لا",
    "invented": "Zib|Plonk|Wug|Florp|Big florp|Florp wobbles|Blick (dax)|Blick (tove)|Yip|Nop",
}
IDENTIFIERS = {
    "en": "Participant {}", "zh_cn": "参与人{}", "zh_tw": "參與者{}", "fr": "Participant{}", "ja": "参加者{}",
    "ar": "\N{RIGHT-TO-LEFT MARK}المشارك{}", "invented": "{}. snark",
}  # fmt: skip
NAMES = ["Ada Quill", "Cy Tarn", "李娜", "Dee Fenn"]
ENGLISH_DATE, FRENCH_DATE = "Monday, 2 March 2026, 9:15 AM", "lundi 2 mars 2026, 09:15"
OPTIONS = ("blind", "identity", "deadlines", "group", "workflow", "texts")


def columns_of(language, *options):
    """The heading and the four cells of each column, by the column's role. The second student has a grade already."""
    word = dict(zip(WORDS, LANGUAGES[language].split("|"), strict=True))
    columns = {"identifier": [word["identifier"], *map(IDENTIFIERS[language].format, range(7, 11))]}
    if "blind" not in options:
        columns["name"] = [word["name"], *NAMES]
    if "identity" in options and "blind" not in options:
        columns["email"] = ["Xa", *(f"s{number}@example.org" for number in range(7, 11))]
        columns["phone"] = ["Xb", "", "", "", ""]
        columns["department"] = ["Xc", "40", "40", "40", "40"]
    columns["status"] = [word["status"], "Done", "Done - 2 h late", "Done - 3 h late", "Missing"]
    if "deadlines" in options:
        columns |= {deadline: [deadline, *[FRENCH_DATE] * 4] for deadline in ("Xd", "Xe", "Xf")}
    if "group" in options:
        columns["group"] = ["Xg", "Red", "Red", "Blue", "Blue"]
    if "workflow" in options:
        columns["marker"] = ["Xh", "Pat Ray", "Pat Ray", "", ""]
    columns["grade"] = [word["grade"], "", "3,50", "", ""]
    columns["maximum"] = [word["maximum"], *["50,00"] * 4]
    if "workflow" in options:
        columns["state"] = ["Xi", "Open", "Released", "Open", "Open"]
    columns["changeable"] = [word["changeable"], *[word["yes"]] * 4]
    columns["submitted"] = [word["submitted"], FRENCH_DATE, FRENCH_DATE, FRENCH_DATE, "-"]
    if "texts" in options:
        columns["online text"] = ["Xj", "-", FRENCH_DATE, "", ""]
    columns["modified"] = [word["modified"], "-", ENGLISH_DATE, "-", "-"]
    if "texts" in options:
        columns["comments"] = ["Xk", "-", "-", "-", "-"]
    return columns


def saved(columns, separator=",", above="", below="", encoding="utf-8-sig"):
    text = io.StringIO()
    csv.writer(text, delimiter=separator).writerows(zip(*columns.values(), strict=True))
    path = Path("worksheet.csv")
    path.write_bytes((above + text.getvalue() + below).encode(encoding))
    return path


def uploaded(path, submissions=("Ada Quill (7)", "Cy Tarn (8)"), encoding=""):
    """The rows of the file for upload and the lines of the summary, if these submissions get half of the points."""
    result = {"lesson": "00_ping", "score": 4.5, "max_score": 9.0, "status": "fail"}
    rows = [result | {"student": name} for name in submissions]
    identify(rows, read_class_list(path, encoding=encoding))
    form = Gradebook.of(path, encoding=encoding)
    text, lines, _ = form.filled(rows, "00_ping", replaceable=form.grades)
    return list(csv.reader(io.StringIO(text))), lines


@pytest.mark.long
@pytest.mark.parametrize("language", LANGUAGES)
def test_the_columns_are_found_with_any_of_the_optional_ones(language):
    for chosen in product((False, True), repeat=len(OPTIONS)):
        options = [option for option, is_chosen in zip(OPTIONS, chosen, strict=True) if is_chosen]
        columns = columns_of(language, *options)
        form = Gradebook.of(saved(columns))
        identifier = columns["identifier"][2]
        name = identifier if "blind" in options else "Cy Tarn"
        assert form.headings == [columns["identifier"][0], "Name", columns["modified"][0], columns["grade"][0]], options
        assert (form.cells["8"], form.maximum) == ([identifier, name, ENGLISH_DATE], 50), options


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("options", [(), ("blind",)])
def test_the_marks_reach_their_rows(language, options):
    columns = columns_of(language, *options)
    alias = IDENTIFIERS[language].format("")
    submissions = (f"{alias} (7)", f"{alias} (9)") if options else ("Ada Quill (7)", "李娜 (9)")
    rows, _ = uploaded(saved(columns), submissions)
    assert {row[0]: row[-1] for row in rows[1:]} == dict.fromkeys(columns["identifier"][1::2], "25.00")


@pytest.mark.parametrize(("separator", "encoding"), [(";", "cp1252"), ("\t", "utf-16"), (",", "mac_roman")])
def test_a_spreadsheet_may_have_saved_it_with_a_title_and_a_total(separator, encoding):
    columns = columns_of("fr")
    columns["name"][3] = "Zoë Li"
    expected = uploaded(saved(columns))
    columns = {"margin": [""] * 5} | columns
    path = saved(columns, separator, "Devoir 1\r\n\r\n", f"\r\n{separator}Total{separator}4\r\n", encoding)
    assert uploaded(path, encoding=encoding) == expected
    assert [student.name for student in read_class_list(path, encoding=encoding)] == columns["name"][1:]


@pytest.mark.parametrize("language", ["en", "fr"])
def test_a_site_may_have_its_own_word_for_the_grade(language):
    columns = columns_of(language)
    columns["grade"][0] = "Points"
    assert Gradebook.of(saved(columns)).headings[-1] == "Points"


@pytest.mark.parametrize("language", ["zh_cn", "zh_tw", "fr", "ja", "invented"])
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(options=st.sets(st.sampled_from(OPTIONS)), untranslated=st.sets(st.sampled_from(WORDS[:-2])))
def test_any_headings_may_be_left_in_english(language, options, untranslated):
    columns = columns_of(language, *options)
    for role, english in columns_of("en", *options).items():
        if role in untranslated:
            columns[role][0] = english[0]
    form = Gradebook.of(saved(columns))
    assert form.headings == [columns["identifier"][0], "Name", columns["modified"][0], columns["grade"][0]]
    assert form.cells["8"][1] == (columns["identifier"][2] if "blind" in options else "Cy Tarn")


def test_a_long_online_text_is_no_obstacle():
    columns = columns_of("fr", "texts")
    columns["online text"][1] = "word\n" * 30_000
    assert Gradebook.of(saved(columns)).maximum == 50


@pytest.mark.parametrize("maximum", ["50", "50.00000", "5,00E+01", "５０．００", "50\N{ARABIC FULL STOP}00", "٥٠٫٠٠"])
def test_the_maximum_is_read_in_any_notation(maximum):
    columns = columns_of("ar")
    columns["maximum"][1:] = [maximum] * 4
    assert Gradebook.of(saved(columns)).maximum == 50


def test_the_email_address_and_the_group_are_found_without_their_headings():
    path = saved(columns_of("invented", "identity", "deadlines", "group"))
    assert read_class_list(path)[0].email == "s7@example.org"
    rows, _ = uploaded(path, ["Blue (7)"])
    assert [row[1] for row in rows[1:]] == ["李娜", "Dee Fenn"]


def test_a_marker_is_not_taken_for_a_group():
    rows, _ = uploaded(saved(columns_of("invented", "workflow")), ["Pat Ray (3)"])
    assert rows[1:] == []


def test_known_headings_are_followed_when_columns_have_moved():
    columns = columns_of("en", "texts")
    moved = {role: columns[role] for role in ("name", "grade", "comments", "maximum", "modified", "identifier")}
    assert uploaded(saved(moved))[0] == uploaded(saved(columns))[0]


@pytest.mark.long
def test_a_worksheet_keeps_the_problem_sheets_of_earlier_releases():
    """A sheet's seed depends on its file's name. Release 0.5.0 did not find the email address in this worksheet."""
    path = saved(columns_of("fr", "identity"))
    assert invoke("problems", "who-wins", "--class", str(path), "--out", "out").exit_code == 0
    assert Path("out/sheets/ada-quill.md").exists()


@pytest.mark.parametrize("row", ["", "Points Possible,,,\n", "Points Possible,,,0.00\n"])
def test_a_gradebook_of_canvas_without_a_maximum_is_refused(row):
    Path("canvas.csv").write_text(f'Student,ID,Section,Ping (51)\n{row}"Quill, Ada",7,A,\n', encoding="utf-8")
    with pytest.raises(BadInput, match="cannot be scaled"):
        Gradebook.of(Path("canvas.csv"))


@pytest.mark.parametrize("language", ["en", "zh_cn", "zh_tw"])
@pytest.mark.parametrize(
    ("status", "is_late"),
    [
        ("Submitted for grading - 2 days 3 hours late", True),
        ("Submitted for grading - 5 secs late - Graded", True),
        ("已提交请评分 - 迟2 天 3 小时 - 已评分", True),
        ("已经提交等待评分 - 1 小时之后", True),
        ("已繳交，等待評分中 - 過期3 分鐘", True),
        ("Submitted for grading - Graded - follow-up submission received", False),
        (f"Submitted for grading - Extension granted until: {ENGLISH_DATE}", False),
        ("已提交请评分 - 延期到：2026年03月2日 星期一 09:15", False),
    ],
)
def test_the_status_says_who_was_late(language, status, is_late):
    columns = columns_of(language, "group")
    columns["status"][1] = status
    columns["group"][1] = "Team - 2"
    assert read_class_list(saved(columns))[0].is_late == is_late


def test_a_spreadsheet_may_have_reformatted_the_gradebook_of_canvas():
    text = 'Student ,ID ,Section ,Ping (51) \nPoints Possible,,,5.00E+01\n"Quill, Ada","104,711",A,\n'
    Path("canvas.csv").write_text(text, encoding="utf-8")
    rows, _ = uploaded(Path("canvas.csv"), ["quillada (104711)"])
    assert rows == [["Student", "ID", "Section", "Ping (51)"], ["Quill, Ada", "104711", "A", "25.00"]]


# -- what is refused ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("language", ["en", "fr", "invented"])
@pytest.mark.parametrize("role", ["identifier", "grade", "maximum", "modified"])
def test_a_worksheet_without_a_needed_column_is_refused(language, role):
    columns = columns_of(language, "workflow", "texts")
    columns["marker"] = [columns["grade"][0] + "ing person", "", "", "", ""]  # it looks like a column of grades
    del columns[role]
    with pytest.raises(BadInput):
        Gradebook.of(saved(columns))


def test_a_column_that_was_inserted_after_the_grade_gets_no_mark():
    columns = list(columns_of("fr").items())
    columns.insert(4, ("own", ["Bonus", "", "1", "", ""]))
    with pytest.raises(BadInput, match="not clear which column should receive the grades"):
        Gradebook.of(saved(dict(columns)))


@pytest.mark.parametrize("language", ["en", "invented"])
@pytest.mark.parametrize("steps", ["Bad\nGood", "1\n2\n3"])
def test_a_scale_takes_no_marks_but_its_worksheet_is_a_class_list(language, steps):
    columns = columns_of(language)
    columns["maximum"] = ["Scale", *[steps] * 4]
    path = saved(columns)
    assert [student.name for student in read_class_list(path)] == NAMES
    with pytest.raises(BadInput, match="not on a scale"):
        Gradebook.of(path)


def test_rows_of_assignments_with_different_maximums_are_refused():
    columns = columns_of("en")
    columns["maximum"][2] = "20,00"
    with pytest.raises(BadInput, match="same number of points in every row"):
        Gradebook.of(saved(columns))


@pytest.mark.parametrize(
    "text",
    [
        "ID,Name,Score,Max score,Passed,Enrolled,Seen\nstud17,Ada,,100,Yes,2026-03-02,2026-03-09\n",
        "Username,Name,Grade,Maximum grade\nstud17,Ada,,100\n",
        "Student,ID,Section,Ping (51),Paxos (52)\nAda 2,17,A,,100\n",
    ],
)
def test_another_list_is_not_taken_for_a_worksheet(text):
    Path("class.csv").write_text(text, encoding="utf-8")
    assert not read_class_list(Path("class.csv"))[0].alias
    with pytest.raises(BadInput):
        Gradebook.of(Path("class.csv"))


# -- the rows that Moodle skips ----------------------------------------------------------------------------------------


def named_in(lines):
    return [line.removeprefix("- ") for line in lines if line.startswith("- ")]


@pytest.mark.parametrize("language", sorted(LANGUAGES.keys() - {"invented"}))
def test_a_locked_grade_is_named_and_counted_if_it_gets_a_mark(language):
    columns = columns_of(language, "workflow")
    no = LANGUAGES[language].split("|")[-1]
    columns["changeable"][2:4] = [no, no]
    rows, lines = uploaded(saved(columns))
    assert len(rows) == 3, "the row stays, so that the same file serves once the lock is removed"
    assert lines[0].endswith(": 2")
    assert lines[2].startswith("Moodle will skip 1 of these grades, because")
    assert named_in(lines) == ["Cy Tarn"]
    assert "remove the lock" in lines[4]


def test_nobody_is_named_for_a_grade_that_moodle_already_has():
    columns = columns_of("fr")
    columns["grade"][2] = "25,00"
    columns["modified"][2] = FRENCH_DATE
    assert named_in(uploaded(saved(columns))[1]) == []


def test_an_unknown_word_is_quoted_and_not_guessed():
    columns = columns_of("invented")
    columns["changeable"][2] = "Nop"
    _, lines = uploaded(saved(columns))
    assert lines[2:6] == [
        'if "Yip" under "Florp wobbles" means no, Moodle will skip 1 of these grades:',
        "- Ada Quill",
        'if "Nop" under "Florp wobbles" means no, Moodle will skip 1 of these grades:',
        "- Cy Tarn",
    ]


@pytest.mark.parametrize("language", ["en", "zh_tw"])
@pytest.mark.parametrize("date", [FRENCH_DATE, "2026年03月2日 星期一 09:15", "02/03/2026 09:15"])
def test_a_date_that_moodle_may_misread_is_named_with_the_remedy(language, date):
    columns = columns_of(language)
    columns["modified"][2] = date
    rows, lines = uploaded(saved(columns))
    assert rows[2][2] == date
    assert lines[2].startswith("Moodle may skip 1 of these grades, because")
    assert named_in(lines) == ["Cy Tarn"]
    assert "Allow updating records" in lines[4]


@pytest.mark.parametrize("date", ["-", "'-", ENGLISH_DATE, "Monday, 2 March 2026, 21:15"])
def test_nobody_is_named_if_the_file_shows_no_obstacle(date):
    columns = columns_of("fr")
    columns["modified"][2] = date
    _, lines = uploaded(saved(columns))
    assert len(lines) == 3
    assert "changed after you downloaded the worksheet, which the file cannot show" in lines[2]
