"""Class lists that teachers have typed. Each is read correctly, with a note on any guess, or refused with the cause."""

import tempfile
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.course.classroom.class_list import read_class_list
from consensus_lab.language.bad_input import BadInput


def read(text, encoding="utf-8"):
    """The name and ID of each student, such as "Ada Li/17", and all the notes for the teacher."""
    notes = []
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "class.csv")
        path.write_bytes(text.encode(encoding))
        students = read_class_list(path, notes.append, "" if encoding.startswith("utf") else encoding)
    return [f"{student.name}/{student.id}".removesuffix("/") for student in students], "\n".join(notes)


@pytest.mark.parametrize(
    ("text", "students"),
    [
        ("Name;Vorname\nJansen;Jan\nJan;Jansen\nHans-Peters;Hans", ["Jan Jansen", "Jansen Jan", "Hans Hans-Peters"]),
        ("Name,Surname\nLin,Li\nLi,Li\nLin Li,Li\nAda LI,Li", ["Lin Li", "Li Li", "Lin Li", "Ada LI"]),
        ("Name,Surname\n林,林\n张伟,张", ["林林", "张伟"]),
        ("Full name,First name\nBob Ray,Robert\nSukarno,Sukarno", ["Bob Ray", "Sukarno"]),
        ("Forename,Surname\nAda,Li", ["Ada Li"]),
        ("First name(s),Last name\nAda May,Li", ["Ada May Li"]),
        ("Nombre;Apellidos\nAna;Ruiz Gil", ["Ana Ruiz Gil"]),
        ("Students\nAda Li", ["Ada Li"]),
        ("Names,ID\nAda Li,17", ["Ada Li/17"]),
        ("Students\n\nName\nAda Li", ["Ada Li"]),
        ("First name,Last name,Participants\nAda,Li,3", ["Ada Li"]),
        ("学号，姓名\n1，张伟\n2,李娜\n3、王芳", ["张伟/1", "李娜/2", "王芳/3"]),
        ("学号,姓名\n1,张伟\n2，李娜\n3 王芳", ["张伟/1", "李娜/2", "王芳/3"]),
        ("Name,ID\nAda Li,sis:1\nCy Tarn,sis:2", ["Ada Li/sis:1", "Cy Tarn/sis:2"]),
        ("Name,ID,Remark\nAda Li,1,\nCy Tarn,,ID: lost", ["Ada Li/1", "Cy Tarn"]),
        ('Name,ID\n"Li, Ada"\nCy Tarn,2,', ["Ada Li", "Cy Tarn/2"]),
        ("Name,ID\nAda Li,1\nCy Tarn (note: late),\nDee 2,", ["Ada Li/1", "Cy Tarn (note: late)", "Dee 2"]),
    ],
)
def test_a_clear_list_needs_no_note(text, students):
    assert read(text) == (students, "")


@pytest.mark.parametrize(
    ("text", "students", "note"),
    [
        ("Name\nLi, Ada\nvan Dam, Cy\nDee Fenn", ["Ada Li", "Cy van Dam", "Dee Fenn"], '"Li, Ada" were read as a last'),
        ("Name,ID\nvan Dam, Cy,17", ["Cy van Dam/17"], '"van Dam, Cy" were read as a last name'),
        ("Name\nAda Li, Absent", ["Ada Li"], 'ignored, such as "Absent"'),
        ("Name,ID\nAda,17,Late", ["Ada/17"], 'ignored, such as "Late"'),
        ("Name,\nLi,Ada", ["Li"], 'ignored, such as "Ada"'),
        ("Name\nAda Li;17", ["Ada Li;17"], "was read as one name"),
        ("学号 姓名\n1 张伟\n2\u3000李娜\n共 2 人", ["张伟/1", "李娜/2"], '学号 "1", 姓名 "张伟"'),
        ("Student ID Name\n17 Ada May Li", ["Ada May Li/17"], 'Student ID "17", Name "Ada May Li"'),
        ("First name  Last name\nAda May  Li", ["Ada May Li"], "split into columns at its spaces"),
        ("Class list\n学号 姓名\n1 张伟", ["张伟/1"], "split into columns at its spaces"),
        ("Class list\n17,Ada Li", ["17"], '"17" was read as one name'),
        ("Name,ID\n姓名,学号\nAda Li,17", ["Ada Li/17"], '"姓名 学号" in'),
        ("Red: Ada Li\nBlue: Cy Tarn\nTotal", ["Red: Ada Li", "Blue: Cy Tarn"], '"Total" at the end'),
        ("Spring term\nAda Li", ["Spring term", "Ada Li"], 'beginning with "Spring term"'),
        ("ID,Who\n17,Ada Li", ["17/17"], "known only by their ID"),
        ("姓名\n张伟\n任课教师：王老师", ["张伟"], '"任课教师：王老师" in'),
        ("任课教师：王老师\n张伟", ["张伟"], '"任课教师：王老师" in'),
        ("学号,姓名\n1,张伟\n任课教师,王老师", ["张伟/1"], '"任课教师 王老师" in'),
        ("No.,Name,ID\n1,Ada Li,17\nTeacher:,Pat Ray,", ["Ada Li/17"], '"Teacher: Pat Ray" in'),
        ("ID,Name\n17,Ada Li\nTotal,1\nExported by the registrar,", ["Ada Li/17"], '"Exported by the registrar" in'),
        ("Name,ID\nAda Li,17\nPrinted on 2 March 2026,", ["Ada Li/17"], '"Printed on 2 March 2026" in'),
    ],
)
def test_the_teacher_is_told_how_an_unclear_list_was_read(text, students, note):
    found, notes = read(text)
    assert found == students
    assert note in notes


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("1，张伟\n2，李娜", "needs a column heading"),
        ("First name Last name\nAda May Li", 'the row "Ada May Li" in .* does not fit the headings'),
        ("Name ID\nAda Li", 'the row "Ada Li"'),
        ("Name,Group\nLi, Ada,Red", 'the row "Li, Ada, Red"'),
    ],
)
def test_a_list_that_allows_no_good_guess_is_refused(text, cause):
    with pytest.raises(BadInput, match=cause):
        read(text)


HALVES = st.sampled_from(["Jan", "Jansen", "Li", "Lin", "An", "Ana", "Müller", "O'Neil", "Anna-Lena"])


@given(
    names=st.lists(st.tuples(HALVES, HALVES), min_size=1, max_size=4),
    columns=st.sampled_from(
        [
            {"Name": "{last}", "Vorname": "{first}"},
            {"Name": "{first}", "Surname": "{last}"},
            {"Forename": "{first}", "Surname": "{last}"},
            {"Students": "{first} {last}"},
        ]
    ),
    has_id_first=st.booleans(),
    separator=st.sampled_from([",", ", ", ";", "\t", "，", "；", " ", "   "]),
    title=st.sampled_from(["", "Consensus 101\n\n"]),
    footer=st.sampled_from(["", "\nTeacher: Pat Ray", "\n\nTotal: 4 students"]),
    encoding=st.sampled_from(["utf-8", "utf-16", "gbk"]),
)
def test_every_student_keeps_the_whole_name_and_the_id(
    names, columns, has_id_first, separator, title, footer, encoding
):
    columns = {"ID": "{id}"} | columns if has_id_first else columns | {"ID": "{id}"}
    lines = [separator.join(columns)]
    expected = []
    for student_id, (first, last) in enumerate(names, 2024001):
        lines.append(separator.join(columns.values()).format(first=first, last=last, id=student_id))
        expected.append(f"{first} {last}/{student_id}")
    assert read(title + "\n".join(lines) + footer, encoding)[0] == expected


PIECES = ["Name", "ID", "Surname", "Students", "Li", "17", "张", ",", "，", ";", " ", "  ", "\n", "\n", '"', ":", "@"]


@given(st.lists(st.sampled_from(PIECES), max_size=20).map("".join))
def test_any_typed_text_has_students_or_is_refused(text):
    try:
        students, _ = read(text)
    except BadInput as error:
        assert "class.csv" in str(error)  # noqa: PT017 - the same text may also be accepted
    else:
        assert students
