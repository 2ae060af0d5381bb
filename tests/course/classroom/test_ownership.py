"""Whose a file is, and which files make one submission."""

import io
import struct
import zipfile
import zlib
from pathlib import Path

import pytest

from consensus_lab.course.classroom.class_list import Student, owners_of, read_class_list, students_called
from consensus_lab.course.classroom.submissions import downloaded
from consensus_lab.course.work.archives import MOST_OF_A_STUDENT, path_of_member
from consensus_lab.course.work.packs import pack_lessons
from consensus_lab.grading.lessons import find_lesson
from tests.cli.test_commands import invoke
from tests.course.sweep.test_class_results import elsewhere  # noqa: F401 - a fixture
from tests.course.work.students import found_in, zipped

PING = find_lesson("ping").read("solution.py")
PAXOS = find_lesson("paxos").read("solution.py")
BLANK = find_lesson("ping").read("exercise.py")
LISTED = [Student("Ada", "11"), Student("Bob", "12"), Student("Wei", "13"), Student("Wei", "14")]
MOODLE = "Bob_7_assignsubmission_file"


def single(student, text, day=1):
    about = f'{{"format": "consensus-lab-pack", "version": 1, "student": "{student}", "packed": "{day}"}}'
    return zipped({"exercise.py": text, "pack.json": about})


def whole(student, ping=PING, paxos=PAXOS):
    return pack_lessons(
        {"00_ping": {"exercise.py": ping.encode()}, "03_paxos": {"exercise.py": paxos.encode()}}, student
    )


def unzipped(data, folder):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return {folder + name: archive.read(name) for name in archive.namelist()}


CLASSES = {
    "the uploader comes first": ({f"{MOODLE}/11.zip": whole("Ada")}, {"Bob (7)": 2}),
    "then a listed file name": ({"12.zip": whole("Ada"), "x.zip": whole("Ada")}, {"12": 2, "Ada": 2}),
    "a pack's usual name": (
        {"Ada-consensus-lab.zip": "", "13-Wei-03_paxos.zip": whole("Wei")},
        {"Ada": 1, "13-Wei": 2},
    ),
    "a pack and its unzipped copy": ({"a.zip": single("Cy", PING)} | unzipped(single("Cy", PING), "a/"), {"Cy": 1}),
    "equal answers of one student": ({"11.zip": single("A", PING), "b.zip": single("Ada", PING, day=2)}, {"11": 1}),
    "equal answers of namesakes": (
        {"a.zip": single("Wei", PING), "b.zip": single("Wei", PING, day=2)},
        {"Wei / 1": 1, "Wei / 2": 1},
    ),
    "single lessons": ({"a.zip": single("Ada", PING), "late/b.zip": single("Ada", PAXOS)}, {"Ada": 2}),
    "of namesakes": ({"a.zip": single("Wei", PING), "b.zip": single("Wei", PAXOS)}, {"Wei / 1": 1, "Wei / 2": 1}),
    "uploads": ({f"{MOODLE}/a.py": PING, f"{MOODLE}/b.zip": single("B", PAXOS)}, {"Bob (7)": 2}),
    "an untouched upload": ({f"{MOODLE}/exercise.py": BLANK, f"{MOODLE}/mine.py": PING}, {"Bob (7)": 1}),
    "an untouched pack": ({"a.zip": single("Ada", BLANK), "b.zip": whole("Ada")}, {"Ada": 2}),
    "backups": ({"cy/exercise.py": PING, "cy/old.py": PING + "#", "cy/a.zip": single("C", PING + "##")}, {"cy": 1}),
    "an unzipped backup": (
        unzipped(whole("C"), "cy/old/") | {"cy/00_ping/exercise.py": PING + "#", "cy/03_paxos/exercise.py": PAXOS},
        {"cy": 2},
    ),
    "a backup with more": ({"cy/exercise.py": PING + "#", "cy/a.zip": whole("C")}, {"cy": 1, "C": 2}),
    "listed files in a subfolder": ({"late/ada.py": PING, "late/bob/exercise.py": PAXOS}, {"ada": 1, "bob": 1}),
    "a nameless neighbor": ({"late/a.zip": whole("Ada"), "late/cy.py": PING}, {"Ada": 2, "cy": 1}),
    "a zip of packs": ({"late.zip": zipped({"a.zip": whole("Cy"), "b.zip": whole("Di")})}, {"Cy": 2, "Di": 2}),
    "unzipped among others": (unzipped(whole("Ada"), "") | {"cy.py": PING}, {"Ada": 2, "cy": 1}),
    "a lesson was added": (unzipped(single("Ada", PING), "x/") | {"x/03_paxos/exercise.py": PAXOS}, {"Ada": 2}),
    "a huge neighbor": (
        {"late/a.zip": zipped({"exercise.py": " " * (MOST_OF_A_STUDENT + 1)}), "late/b.zip": whole("Bob")},
        {"a": 1, "Bob": 2},
    ),
}
"""The files of a class, and the number of files that each row grades."""


def rows_in(path):
    with downloaded([Path(path)], LISTED) as everyone:
        return {name: len(files) for name, (_, files) in everyone.handed_in.items()}


@pytest.mark.parametrize("case", CLASSES)
def test_a_class_gets_these_rows(case):
    files, rows = CLASSES[case]
    with zipfile.ZipFile(io.BytesIO(zipped(files))) as archive:
        archive.extractall("class")
    assert rows_in("class") == rows


ROSTER = [
    Student("Ada Li", "2027001", first="Ada", last="Li", account="11"),
    Student("Bob", "2027002", account="12", group="Red"),
    Student("Li", "27003", account="13"),
    Student("Wei", "0456"),
    Student("Wei", "00456"),
]


def owners_of_files(names, students=ROSTER):
    """The IDs of the students who get each of these packs. All have different answers, and Ada's name inside."""
    Path("all.zip").write_bytes(zipped({name: single("Ada Li", f"{PING}# {name}") for name in names}))
    rows = {Path(row["file"]).parent.name: row for row in found_in(Path("all.zip"), students=students).rows}
    return [" ".join(student.id for student in owners_of(rows[name]["student"], students)) for name in names]


@pytest.mark.parametrize(
    "files",
    [
        {"HW_1_2027001_Ada_Li.zip": "2027001", "HW_1_2027002_Bob.zip": "2027002", "HW_1_2027009_Cy.zip": ""},
        {"CS_425_2027002_Robert.zip": "2027002", "Li_27003_20270103_final.zip": "27003"},
        {"hw1-2027002-bob.zip": "2027002", "lab 27003.zip": "2027001"},
        {"HW_1_27003_Bob.zip": "", "HW_1_2027002_Ada_Li.zip": "2027001"},
        {"HW_1_0027003_Li.zip": "27003", "HW_1_0456_Wei.zip": "0456", "HW_1_456_Wei.zip": ""},
        {"0027003.zip": "27003"},
        {"bob_12_9001_2027001.zip": "2027002", "red_12_9002_2027001.zip": "2027002"},
        {"liada_99_9001_Ada-Li-consensus-lab.zip": ""},
        {"liada_11_9001_a.zip": "2027001", "zed_99_9002_Ada-Li.zip": "", "yan_98_2027001_a.zip": ""},
        {"by email.zip": "2027001", "zed_99_9002_HW_1_2027001_Ada_Li.zip": ""},
        {"Zed_99_assignsubmission_file_2027001.zip": "", "zed99_question_5_9001_2027001.zip": ""},
    ],
    ids=lambda files: next(iter(files)),
)
def test_a_guess_from_a_file_name_must_fit_the_class_list(files):
    assert owners_of_files(files) == list(files.values())


@pytest.mark.parametrize(
    ("file", "name_in_pack", "owners"),
    [
        ("HW_1_27001_27002_Red.zip", "Red", ["Ada", "Bob"]),
        ("HW_1_27001_Ada.zip", "Red", ["Ada", "Bob"]),
        ("27002.zip", "Red", ["Ada", "Bob"]),
        ("27003.zip", "Red", ["Cy"]),
        ("HW1_27002_Bobby.zip", "Bobby", ["Bob"]),
    ],
)
def test_a_group_or_a_nickname_in_a_pack_is_weighed_against_the_file_name(file, name_in_pack, owners):
    students = [Student("Ada", "27001", group="Red"), Student("Bob", "27002", group="Red"), Student("Cy", "27003")]
    Path(file).write_bytes(single(name_in_pack, PING))
    (row,) = found_in(Path(), students=students).rows
    assert [student.name for student in owners_of(row["student"], students)] == owners


@pytest.mark.parametrize("text", [PING, PAXOS], ids=["equal answers", "another lesson"])
@pytest.mark.parametrize(("students", "rows"), [((), ["Cy", "Di"]), (ROSTER, ["HW (1) / 1", "HW (1) / 2"])])
def test_a_guess_never_joins_packs_with_different_names(text, students, rows):
    Path("all.zip").write_bytes(zipped({"HW_1_901_a.zip": single("Cy", PING), "HW_1_902_a.zip": single("Di", text)}))
    with downloaded([Path("all.zip")], students) as everyone:
        assert list(everyone.handed_in) == rows


def test_grade_does_not_add_up_the_packs_of_two_students():
    Path("late.zip").write_bytes(zipped({"a.zip": single("Ada", PING), "b.zip": single("Bob", PAXOS)}))
    shown = invoke("grade", "late.zip")
    assert (shown.exit_code, "several students (Ada, Bob)" in shown.output) == (2, True)


def test_a_pack_that_was_zipped_again_is_not_taken_for_a_class():
    Path("again.zip").write_bytes(zipped(unzipped(whole("Ada"), "Ada-consensus-lab/")))
    assert rows_in("again.zip") == {"Ada": 2}


@pytest.mark.parametrize("label", ["2027001 张三", "张三（2027001）", "zs3", "张三 zs3"])
def test_a_name_with_an_id_or_a_login_matches(label):
    Path("list.csv").write_text(
        "Student,ID,SIS User ID,SIS Login ID\n张三,1,2027001,zs3\n张三,2,2027002,zs4\n", "utf-8"
    )
    assert [student.id for student in students_called(label, read_class_list(Path("list.csv")))] == ["2027001"]


def test_a_folder_with_a_backslash_is_no_file():
    Path("all.zip").write_bytes(zipped({"class\\": "", "class\\ada.py": PING, "class\\bob.py": PING}))
    assert rows_in("all.zip") == {"ada": 1, "bob": 1}


def zipped_without_flag(files, encoding):
    """A zip as Finder or Windows writes it, which does not say how its names are encoded."""
    names = [name.encode(encoding) for name in files]
    placeholders = [chr(ord("A") + index) * len(name) for index, name in enumerate(names)]
    data = zipped(dict(zip(placeholders, files.values(), strict=True)))
    for placeholder, name in zip(placeholders, names, strict=True):
        data = data.replace(placeholder.encode(), name)
    return data


def test_the_names_in_a_zip_from_finder_are_read_as_utf8():
    Path("all.zip").write_bytes(zipped_without_flag({"Müller.py": PING, "王喆.py": PING}, "utf-8"))
    assert rows_in("all.zip") == {"Müller": 1, "王喆": 1}


@pytest.mark.parametrize(("name", "encoding"), [("João Simões.py", "cp850"), ("王喆/exercise.py", "gbk")])
def test_a_zip_of_a_class_with_other_names_must_be_unzipped(name, encoding):
    Path("all.zip").write_bytes(zipped_without_flag({"adalovelace.py": PING, name: PING}, encoding))
    refused = invoke("sweep", "submissions", "all.zip")
    assert refused.exit_code == 2
    assert "Unzip it, and pass the folder" in refused.output


def test_names_that_decide_nothing_may_have_any_encoding():
    files = {"作业/ada.py": PING, "作业/bob.py": PING, "作业/说明.txt": ""}
    Path("all.zip").write_bytes(zipped_without_flag(files, "gbk"))
    assert rows_in("all.zip") == {"ada": 1, "bob": 1}


def test_a_students_own_zip_is_graded_whatever_its_names_are():
    own = zipped_without_flag({"第一课/答案.py": PING, "第二课/答案.py": PAXOS}, "gbk")
    Path("all.zip").write_bytes(zipped({"ada.zip": own, "bob.py": PING}))
    assert rows_in("all.zip") == {"ada": 2, "bob": 1}


def test_a_name_in_unicode_beside_it_is_preferred():
    encoded = "Иван.py".encode("cp866")
    member = zipfile.ZipInfo(encoded.decode("cp437"))
    field = struct.pack("<BI", 1, zlib.crc32(encoded)) + "Иван.py".encode()
    member.extra = struct.pack("<HH", 0x7075, len(field)) + field
    assert path_of_member(member) == ["Иван.py"]


def test_a_damaged_member_is_named_and_stops_nobody_else():
    with zipfile.ZipFile("all.zip", "w", zipfile.ZIP_LZMA) as archive:
        archive.writestr("ada.py", PING)
        archive.writestr("bob.py", PING)
    data = bytearray(Path("all.zip").read_bytes())
    data[45:60] = b"\xff" * 15
    Path("all.zip").write_bytes(data)
    ada, bob = found_in(Path("all.zip")).rows
    assert ("cannot be unzipped" in ada["unreadable"], bob["text"]) == (True, PING)
    shown = invoke("grade", "all.zip")
    assert (shown.exit_code, "not a complete zip" in shown.output) == (2, True)


def test_a_bare_file_among_prescribed_names_goes_by_the_teachers_folder():
    Path("week 1").mkdir()
    Path("week 1/HW_1_2027001_Ada.zip").write_bytes(whole("Ada"))
    Path("week 1/exercise.py").write_text(PING, "utf-8")
    assert rows_in("week 1") == {"11 Ada": 2, "week 1": 1}
