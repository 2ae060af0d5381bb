"""Reads a class list, and finds the student of each submission in it.

The list is a CSV file as Excel, Moodle or Canvas saves it, or has one name on each line.
"""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path

from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput, decoded, read_whole
from consensus_lab.sweep.cells import letters
from consensus_lab.sweep.submissions import author, name_and_number
from consensus_lab.sweep.summary_rows import ListedRow, summary_rows
from consensus_lab.sweep.work import Row
from consensus_lab.sweep.worksheet import Worksheet

MOST_BYTES, MOST_TITLE_ROWS = 5_000_000, 10
COLUMNS = {
    "name": "fullname studentname student name vollstandigername nomcomplet nombrecompleto 姓名 全名 学生姓名 学生",
    "first": "firstname givenname first vorname prenom 名 名字",
    "last": "lastname surname familyname last nachname nom 姓 姓氏",
    "id": "idnumber sisuserid studentid studentnumber matrikelnummer 学号 sisloginid username id",
    "email": "emailaddress email mail emailadresse 邮箱 电子邮件 电子邮件地址 email地址",
    "account": "identifier canvasuserid id 标识符 识别码 identificador identificativo identifiant",
    "group": "group groupname team gruppe groupe grupo 群组 小组",
}
"""The headings of each field, as `letters` spells them. If a row has several, the first that is filled counts."""
NOBODY = ("pointspossible", "studenttest", "teststudent")  # rows that Canvas adds
PARTICIPANT = re.compile(r"(?P<alias>\D{3,}?) ?(?P<number>\d+)")
"""How Moodle's grading worksheet identifies a student. The word is translated, in some languages without the space."""
WHOLE_NUMBER, ROUNDED = re.compile(r"\A(\d+)[.,]0+\Z"), re.compile(r"\d(?:[.,]\d+)?E\+\d+")
"""What a spreadsheet makes of an ID that it takes for a number."""
LOST_DIGITS = "{path} has the ID {id}: a spreadsheet has cut off its digits. Use the list as it was downloaded"
LEFT_OUT = 'The row "{label}" at the end of {path} is not a student, so it is left out.'
OTHER_NUMBER = "the list gives {student} the number {account}. Is the list of another assignment?"
OTHER_NAME = "its number is that of {student}, but its name is not. If it is a group's, the list needs a column Group"
ANONYMOUS = "Canvas hides the names, and its gradebook cannot tell them. Download again once the grades are posted"
GARBLED = {
    "gb18030": r"[A-Za-z][^\0-~]|[^\0-~][a-z]|[^\0-~·\u3000-\u9fff\uff00-\uffef]",
    **dict.fromkeys(("cp1252", "mac_roman"), r"[a-z][À-ÞŠŽŸŒ]|[^\0-~]{4}|[^\0-~À-ſ\xa0’“”–€]"),
}
"""Excel saves a plain CSV in the encoding of the system, and does not say which. Each of these can decode most files,
so one counts only if it gives nothing that names never have, such as a Chinese character inside a Latin word."""


@dataclass(frozen=True)
class Student:
    """`account` is the number that Moodle or Canvas puts into the names of the student's files.

    `alias` is what Moodle calls every student in blind marking. `written_id` is the ID as the list spells it.
    `by_headings` is what the headings alone say of a student in a translated worksheet, if they say anything.
    """

    name: str
    id: str = ""
    email: str = ""
    first: str = ""
    last: str = ""
    account: str = ""
    group: str = ""
    alias: str = ""
    written_id: str = field(default="", compare=False)
    by_headings: Student | None = field(default=None, compare=False)

    @cached_property
    def names(self) -> set[str]:
        return set(map(letters, (self.name, self.first + self.last, self.last + self.first))) - {""}

    @cached_property
    def spellings(self) -> set[str]:
        """What a file of this student may be called."""
        return self.names | set(map(letters, (self.id, self.email, self.email.partition("@")[0]))) - {""}

    def is_called(self, name: str, number: str) -> bool:
        """Whether a submission with this name is theirs. `number` is the one that a download has added to the name.

        A number alone proves nothing, because Moodle also numbers groups. But it must not contradict the name, and
        where it agrees, the name may be one that only hints at the student. An older Moodle puts a group and a dash
        before it, and in some downloads Canvas drops every letter that is not ASCII, which may leave none.
        """
        if not number or not self.account:
            return letters(name) in (self.names if number else self.spellings)
        if number != self.account:
            return False
        if self.alias:
            endings = (name[at + 1 :] for at, sign in enumerate(name) if sign == "-")
            return not {letters(self.alias), *self.spellings}.isdisjoint(map(letters, (name, *endings)))
        shortened = letters((self.last + self.first or self.name).encode("ascii", "ignore").decode())
        return letters(name) in {shortened, *self.spellings}

    def is_in_group(self, name: str, number: str) -> bool:
        """In Canvas's ``team_1_4711_9001_a.py``, what looks like the number may be the end of the group's name."""
        is_cut = self.group.endswith(f"_{number}") and letters(self.group) == letters(name + number)
        return is_cut or letters(self.group) == letters(name) != ""

    @property
    def facts(self) -> Row:
        """What a row of results says of its student."""
        names = {"last_name": self.last, "first_name": self.first}
        return {"id": self.id, **names, "email": self.email} | ({"account": self.account} if self.account else {})


def read_class_list(path: Path, tell: Callable[[str], object] = lambda sentence: None) -> list[Student]:
    """The students, in the order of the file. `tell` hears of each row such as "Total". Raises BadInput."""
    headings, *rows = read_table(path)
    worksheet = Worksheet.of(headings, rows)
    listed: list[Student] = []
    described: list[ListedRow] = []
    for row in rows:
        student = participant_of(worksheet, row) if worksheet else student_of(headings, row)
        if letters(student.name) not in NOBODY:
            listed.append(student)
            described.append(
                ListedRow(row, student.name, student.id or student.account, (student.email, student.alias))
            )
    labels = summary_rows(described)
    students = [student for position, student in enumerate(listed) if letters(student.name) and position not in labels]
    if rounded := next((student.id for student in students if ROUNDED.fullmatch(student.id)), None):
        raise BadInput(tr(LOST_DIGITS, path=path, id=rounded))
    if not students:
        raise BadInput(tr("{path} names no student: it needs a heading such as Name, and quotes in pairs", path=path))
    for label in labels.values():
        tell(tr(LEFT_OUT, label=label, path=path))
    return students


def read_table(path: Path) -> list[list[str]]:
    """The row of headings, and the rows below it. Raises BadInput."""
    text = _text(path)
    csv.field_size_limit(max(csv.field_size_limit(), MOST_BYTES))  # a worksheet has each online text in one cell
    tables = []
    for separator in ",;\t|":
        with suppress(csv.Error):
            tables.append(list(csv.reader(io.StringIO(text), delimiter=separator, skipinitialspace=True, strict=True)))
    headed = [table[row:] for table in tables for row in range(min(len(table), MOST_TITLE_ROWS))]
    table = next((rows for rows in headed if Worksheet.of(rows[0], rows[1:])), None)
    if table is None:
        table = max([[[""]], *headed], key=lambda rows: _known(rows[0]))
        if not _known(table[0]):  # then only a single column is clear
            table = [[]] if re.search(r'[,;\t|"]', text) else [["name"], *([line] for line in text.split("\n"))]
    return [table[0], *(row for row in table[1:] if row != table[0])]


def _known(row: list[str]) -> int:
    """How many fields have a heading in this row."""
    return sum(not set(map(letters, row)).isdisjoint(headings.split()) for headings in COLUMNS.values())


def student_of(headings: list[str], row: list[str]) -> Student:
    """The student in one row. A row without a student gives one without a name."""
    texts = (" ".join(unicodedata.normalize("NFC", cell).split()) for cell in row)
    cells = dict(zip(map(letters, headings), texts, strict=False))
    fields = {part: next(filter(None, map(cells.get, names.split())), "") for part, names in COLUMNS.items()}
    name, first, last = fields["name"], fields["first"], fields["last"]
    if name and not (first and last):  # beside "Surname", the column "Name" has the other half
        halves = (last or name, "", first or name) if (first or last) not in name else name.partition(", ")
        name, first, last = "", halves[2], halves[0]
    name = name or (last + first if re.fullmatch("[一-鿿]+", last + first) else f"{first} {last}".strip())
    own_id, email, (alias, account) = WHOLE_NUMBER.sub(r"\1", fields["id"]), fields["email"], _account(cells, fields)
    name = name or own_id or email or (alias and fields["account"])
    return Student(name, own_id, email, first, last, account, fields["group"], alias, fields["id"])


def participant_of(worksheet: Worksheet, row: list[str]) -> Student:
    """The student in one row of Moodle's grading worksheet. In blind marking, the identifier serves as the name."""
    student = student_of(worksheet.english_headings, row)
    identifier = worksheet.identifier(row)
    if identifier is None:
        return replace(student, account="", alias="")
    by_headings = student_of(worksheet.table.headings, row)
    return replace(
        student,
        name=student.name or row[worksheet.columns.identifier].strip(),
        account=identifier.number,
        alias=identifier.alias,
        by_headings=by_headings if by_headings.name else None,
    )


def _account(cells: dict[str, str], fields: dict[str, str]) -> tuple[str, str]:
    """The alias and the number. In a teacher's own list, a column ID has nothing to do with Moodle's or Canvas's."""
    account = WHOLE_NUMBER.sub(r"\1", fields["account"])
    is_canvas = cells.keys() & {"sisuserid", "sisloginid"} or list(cells)[:3] == ["student", "id", "section"]
    if "id" in cells and not is_canvas and not account.startswith("Teilnehmer"):  # a German worksheet says ID, too
        return "", ""
    if found := PARTICIPANT.fullmatch(account):
        return found["alias"], found["number"]
    return "", account if account.isdecimal() else ""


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
    """Add to each row what the list says of its student, or of the `members` of its group. Returns who is left.

    Nothing is guessed: a row that fits two students, or shares its student and lesson with another row, gets none.
    """
    rows_of: list[list[Row]] = [[] for _ in students]
    for row in rows:
        name, number = name_and_number(row["student"])
        fitting = [at for at, student in enumerate(students) if student.is_called(name, number)]
        members = [at for at, student in enumerate(students) if student.is_in_group(name, number)]
        if len(fitting) == 1:
            rows_of[fitting[0]].append(row)
        elif not fitting and len({students[at].group for at in members}) == 1:
            row["members"] = []
            for at in members:
                rows_of[at].append(row)
        elif not fitting and (why := _why_nobody(name, number, students)):
            row["unmatched"] = why
    return [left for student, own in zip(students, rows_of, strict=True) for left in _assign(own, student)]


def _assign(own: list[Row], student: Student) -> list[Row]:
    """Give these rows to a student. If none is surely theirs, returns a row that says so."""
    lessons, is_one = [row.get("lesson") for row in own], len({author(row["student"]) for row in own}) == 1
    sure = [row for row in own if is_one and lessons.count(row.get("lesson")) == 1]
    named = student.facts | {"student": student.name}
    for row in own:
        if row not in sure:
            row["undecided_for"] = student.name
        elif "members" in row:
            row["members"].append(named)
        else:
            row.update(student.facts)
    return [] if sure else [named | ({"submissions": len(own)} if own else {})]


def _why_nobody(name: str, number: str, students: list[Student]) -> str:
    if name == "anon":
        return tr(ANONYMOUS)
    if namesake := next((each for each in students if each.account and letters(name) in each.names), None):
        return tr(OTHER_NUMBER, student=namesake.name, account=namesake.account)
    numbered = next((each for each in students if number and each.account == number), None)
    return tr(OTHER_NAME, student=numbered.name) if numbered else ""


def for_each_student(rows: list[Row]) -> list[Row]:
    """The rows after `identify`, with that of a group once for each of its members."""
    return [row | member for row in rows for member in row.get("members") or [{}]]
