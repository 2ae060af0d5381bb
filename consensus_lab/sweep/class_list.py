"""Reads a class list, and finds the student of each submission in it.

The list is a CSV file as Excel, Moodle or Canvas saves it, or has one name on each line.
"""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput, decoded, read_whole
from consensus_lab.sweep.submissions import author
from consensus_lab.sweep.work import Row

MOST_BYTES, MOST_TITLE_ROWS = 5_000_000, 10
COLUMNS = {
    "name": "fullname studentname student name vollstandigername 姓名 全名 学生姓名 学生",
    "first": "firstname givenname first vorname prenom 名 名字",
    "last": "lastname surname familyname last nachname nom 姓 姓氏",
    "id": "idnumber sisuserid studentid studentnumber matrikelnummer 学号 sisloginid username id",
    "email": "emailaddress email mail emailadresse 邮箱 电子邮件 电子邮件地址 email地址",
    "account": "identifier id 标识符",
}
"""The headings of each field, as `letters` spells them. If a row has several, the first that is filled counts."""
NOBODY = ("pointspossible", "studenttest", "teststudent")  # rows that Canvas adds
GARBLED = {
    "gb18030": r"[A-Za-z][^\0-~]|[^\0-~][a-z]|[^\0-~·\u3000-\u9fff\uff00-\uffef]",
    **dict.fromkeys(("cp1252", "mac_roman"), r"[a-z][À-ÞŠŽŸŒ]|[^\0-~]{4}|[^\0-~À-ſ\xa0’“”–€]"),
}
"""Excel saves a plain CSV in the encoding of the system, and does not say which. Each of these can decode most files,
so one counts only if it gives nothing that names never have, such as a Chinese character inside a Latin word."""


@dataclass(frozen=True)
class Student:
    """`account` is the number that Moodle or Canvas puts into the names of the student's files."""

    name: str
    id: str = ""
    email: str = ""
    first: str = ""
    last: str = ""
    account: str = ""

    @property
    def spellings(self) -> set[str]:
        """What a file of this student may be called."""
        names = (self.name, self.first + self.last, self.last + self.first)
        return set(map(letters, (*names, self.id, self.email, self.email.partition("@")[0]))) - {""}


def letters(text: str) -> str:
    """A name without case, accents, spaces and punctuation."""
    return "".join(filter(str.isalnum, unicodedata.normalize("NFKD", text).casefold()))


def read_class_list(path: Path) -> list[Student]:
    """The students, in the order of the file. Raises BadInput."""
    text = _text(path)
    tables = []
    for separator in ",;\t|":
        with suppress(csv.Error):
            tables.append(list(csv.reader(io.StringIO(text), delimiter=separator, skipinitialspace=True, strict=True)))
    headed = [table[row:] for table in tables for row in range(min(len(table), MOST_TITLE_ROWS))]
    table = max([[[""]], *headed], key=lambda rows: _known(rows[0]))
    if not _known(table[0]):  # then only a single column is clear
        table = [[]] if re.search(r'[,;\t|"]', text) else [["name"], *([line] for line in text.split("\n"))]
    headings = list(map(letters, table[0]))
    students = [_student(dict(zip(headings, row, strict=False))) for row in table[1:] if row != table[0]]
    if found := [student for student in students if letters(student.name) not in ("", *NOBODY)]:
        return found
    raise BadInput(tr("{path} names no student: it needs a heading such as Name, and quotes in pairs", path=path))


def _known(row: list[str]) -> int:
    """How many fields have a heading in this row."""
    return sum(not set(map(letters, row)).isdisjoint(headings.split()) for headings in COLUMNS.values())


def _student(row: dict[str, str]) -> Student:
    cells = {heading: " ".join(unicodedata.normalize("NFC", cell).split()) for heading, cell in row.items()}
    fields = {field: next(filter(None, map(cells.get, names.split())), "") for field, names in COLUMNS.items()}
    name, first, last = fields["name"], fields["first"], fields["last"]
    if name and not (first and last):  # beside "Surname", the column "Name" has the other half
        halves = (last or name, "", first or name) if (first or last) not in name else name.partition(", ")
        name, first, last = "", halves[2], halves[0]
    name = name or (last + first if re.fullmatch("[一-鿿]+", last + first) else f"{first} {last}".strip())
    is_canvas = "student" in row or list(row)[:3] == ["lastname", "firstname", "id"]
    account = fields["account"].rpartition(" ")[2] if is_canvas or "id" not in row else ""
    return Student(name or fields["id"] or fields["email"], fields["id"], fields["email"], first, last, account)


def _text(path: Path) -> str:
    data = read_whole(path, MOST_BYTES)
    with suppress(UnicodeDecodeError):
        if "\0" not in (text := decoded(data)):
            return text
    for encoding, garbled in GARBLED.items():
        if not re.search(f"\0|{garbled}", text := data.decode(encoding, "replace")):
            return decoded(text.encode())
    raise BadInput(tr('{path} is a workbook, or text in an unknown encoding: save it as "CSV UTF-8"', path=path))


def identify(rows: list[Row], students: list[Student]) -> list[Row]:
    """Add to each row what the list says of its student. Returns the students who are left.

    Nothing is guessed: a row that fits two students, or shares its student and lesson with another row, gets none.
    """
    rows_of: list[list[Row]] = [[] for _ in students]
    spellings = [student.spellings for student in students]
    for row in rows:
        name, _, account = author(row["student"]).removesuffix(")").partition("(")
        named = [at for at, known in enumerate(spellings) if letters(name) in known]
        # The number only tells namesakes apart: in a group assignment of Moodle it is that of the group.
        fitting = [at for at in named if account and students[at].account == account] or named
        if len(fitting) == 1:
            rows_of[fitting[0]].append(row)
    left = []
    for student, own in zip(students, rows_of, strict=True):
        facts = {"id": student.id, "last_name": student.last, "first_name": student.first, "email": student.email}
        lessons, is_one = [row.get("lesson") for row in own], len({author(row["student"]) for row in own}) == 1
        sure = [row for row in own if is_one and lessons.count(row.get("lesson")) == 1]
        for row in own:
            row.update(facts if row in sure else {"undecided_for": student.name})
        left += [] if sure else [facts | {"student": student.name} | ({"submissions": len(own)} if own else {})]
    return left
