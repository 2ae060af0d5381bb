"""Reads a class list, and finds the student of each submission in it.

The list is a CSV file as Excel, Moodle or Canvas saves it, or a text that a teacher has typed (see `list_file`).
Names and headings are compared after `letters` has reduced them to lowercase letters and digits.
"""

import re
import unicodedata
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import combinations, pairwise, product
from pathlib import Path
from typing import NamedTuple

from consensus_lab.course.classroom import Row
from consensus_lab.course.classroom.cells import letters
from consensus_lab.course.classroom.headings import FULL_NAME, HEADINGS
from consensus_lab.course.classroom.list_file import read_table
from consensus_lab.course.classroom.summary_rows import ListedRow, remark_rows, summary_rows
from consensus_lab.course.classroom.worksheet import Identifier, Worksheet
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

CANVAS_EXTRA_ROWS = ("pointspossible", "studenttest", "teststudent")
"""The names in the rows that Canvas adds to a list of real students."""
PARTICIPANT = re.compile(r"(?P<alias>\D{3,}?) ?(?P<number>\d+)")
"""Moodle's identifier, such as "Participant 17". The word is translated, and some languages omit the space."""
ID_WITH_DECIMALS = re.compile(r"\A(\d+)[.,]0+\Z")
"""An ID that a spreadsheet has taken for a number, such as "4711.00". It can be restored."""
WITH_THOUSANDS = re.compile(r"[1-9]\d{0,2}(?:[,. ]\d{3})+")
"""A number from Canvas whose thousands a spreadsheet has separated, such as "104,711"."""
ROUNDED_ID = re.compile(r"\d(?:[.,]\d+)?E\+\d+")
"""A long ID that a spreadsheet has rounded, such as "2.02E+11". It cannot be restored."""
CHINESE_NAME = re.compile("[一-鿿]+")
UNSPACED_NAME = re.compile("[ぁ-ヿ㐀-鿿가-힣]")
"""Finds a Chinese, Japanese or Korean character. Such names have no space between their halves."""
SEVERAL_CELLS = re.compile(r"[;|，；、｜]|[,\s]\S+@|,\s*\d|^\d+$")
"""Finds a separator, an email address or a number in a name, which probably come from other columns."""
LEADING_ZEROS = re.compile(r"(?<!\d)0+(?=\d)")
WORD = re.compile(r"\d+|[^\W\d_]+")
MOST_WORDS_OF_A_NAME = 8

# Messages for the teacher. The last four say why a submission fits no student.
LOST_DIGITS = (
    "{path} contains the ID {id}, whose digits were truncated by a spreadsheet. Use the list exactly as you "
    "downloaded it"
)
LEFT_OUT = 'The row "{label}" at the end of {path} is not a student, so it is left out.'
REMARK_LEFT_OUT = 'The row "{label}" in {path} is not a student, so it is left out.'
ODD_NAME = 'In {path}, "{name}" was read as one name. If it is not, give each column a heading.'
NO_NAMES = "{path} has no column with a heading such as Name, so students are known only by their ID or email address."
OTHER_NUMBER = "the list gives {student} the number {account}. Is the list from another assignment?"
OTHER_NAME = (
    "its number belongs to {student}, but its name does not. If it is a group submission, the list needs a Group column"
)
NAMESAKES = "several students have that name. Rename the file after its student's ID, as in 1003.zip, and grade again"
ANONYMOUS = "Canvas hides the names, and its gradebook does not reveal them. Download again once the grades are posted"


@dataclass(frozen=True)
class Student:
    """One student of a class list. A field is empty if the list does not have it."""

    name: str
    id: str = ""
    email: str = ""
    first: str = ""
    last: str = ""
    account: str = ""  # the number that Moodle or Canvas puts into the names of the student's files
    group: str = ""
    alias: str = ""  # what Moodle calls every student in blind marking, such as "Participant"
    # For a Moodle worksheet in another language, we guess what the columns mean. This is the same student as read
    # without that guess, from the original headings alone. It is None if those headings give no name.
    by_headings: Student | None = field(default=None, compare=False)
    login: str = field(default="", compare=False)  # the student's user name in Canvas or Moodle
    is_late: bool = field(default=False, compare=False)  # whether Moodle's worksheet says so of the student's work
    draft_status: str = field(default="", compare=False)  # the status in that worksheet, if the work is only a draft

    @cached_property
    def names(self) -> set[str]:
        """The student's name with its parts in either order, reduced by `letters`: "Ada L." becomes "adal"."""
        variants = (self.name, self.first + self.last, self.last + self.first)
        return {letters(variant) for variant in variants} - {""}

    @cached_property
    def spellings(self) -> set[str]:
        """Everything after which a file of this student may be named: a name, an ID, both, or the email address."""
        email_user = self.email.partition("@")[0]
        ids = {letters(self.id), letters(self.login)} - {""}
        spellings = self.names | ids | {letters(self.email), letters(email_user)}
        for name, student_id in product(self.names, ids):
            spellings |= {name + student_id, student_id + name}
        return spellings - {""}

    @cached_property
    def unpadded_spellings(self) -> set[str]:
        """Those with a numeric ID, but without its leading zeros, which a spreadsheet drops."""
        with_id = [spelling for spelling in self.spellings if self.id.isdecimal() and self.id in spelling]
        return {LEADING_ZEROS.sub("", spelling) for spelling in with_id}

    @property
    def label(self) -> str:
        """A name for a row of marks, which tells namesakes apart."""
        words = dict.fromkeys([self.id or self.login, self.name])
        return re.sub(r"[()/\\]", "", " ".join(words)).strip()  # These signs have a meaning in the name of a row.

    def is_called(self, name: str, number: str) -> bool:
        """Whether a submission belongs to this student. Its file has this `name` and `number`.

        For example, Moodle's file "Ada Lovelace_17_..." has the name "Ada Lovelace" and the number "17". A matching
        number alone proves nothing, because Moodle also numbers groups. But a different number rules the student out,
        and with a matching number a looser match of the name is enough.
        """
        if not self.account:  # The class list has no such number to compare with.
            return letters(name) in self.names
        if number != self.account:
            return False

        if self.alias:
            # Only Moodle's lists have an alias. An older Moodle writes "Team-Ada", so also try what follows each dash.
            endings = [name[position + 1 :] for position, character in enumerate(name) if character == "-"]
            accepted = self.spellings | {letters(self.alias)}
            return any(letters(candidate) in accepted for candidate in [name, *endings])
        # In some downloads Canvas drops every letter that is not ASCII, which may leave none at all.
        canvas_name = (self.last + self.first) or self.name
        ascii_name = canvas_name.encode("ascii", "ignore").decode()
        return letters(name) == letters(ascii_name) or letters(name) in self.spellings

    def is_in_group(self, name: str, number: str) -> bool:
        """Whether a submission with this name and number belongs to this student's group."""
        group = letters(self.group)
        # In Canvas's ``team_1_4711_9001_a.py``, what looks like the number may be the end of the group's name.
        if self.group.endswith(f"_{number}") and group == letters(name + number):
            return True
        return group != "" and group == letters(name)

    @property
    def facts(self) -> Row:
        """The details of this student that are added to the student's row of results."""
        facts = {"id": self.id, "last_name": self.last, "first_name": self.first, "email": self.email}
        if self.account:
            facts["account"] = self.account
        return facts


# -- reading the file --------------------------------------------------------------------------------------------------


def read_class_list(
    path: Path, tell: Callable[[str], object] = lambda sentence: None, encoding: str = ""
) -> list[Student]:
    """Return the students in the order of the file. Raises BadInput.

    `tell` is called with a sentence for each row such as "Total" that is left out, and for each guess about the file.
    """
    notes: list[str] = []  # They are told only if the list is accepted.
    headings, *rows = read_table(path, notes.append, encoding)
    worksheet = Worksheet.of(headings, rows)  # None unless the file is Moodle's grading worksheet
    candidates: list[Student] = []
    listed_rows: list[ListedRow] = []
    for row in rows:
        student = participant_of(worksheet, row) if worksheet else student_of(headings, row)
        if letters(student.name) in CANVAS_EXTRA_ROWS:  # `letters` keeps only lowercase letters and digits
            continue
        candidates.append(student)
        number = student.id or student.account
        listed_rows.append(ListedRow(row, student.name, number, other_details=(student.email, student.alias)))

    remarks = {} if worksheet else remark_rows(listed_rows)
    summary_labels = summary_rows(listed_rows, skipped=remarks)
    students = [
        student
        for position, student in enumerate(candidates)
        if letters(student.name) and position not in summary_labels and position not in remarks
    ]
    for student in students:
        if ROUNDED_ID.fullmatch(student.id):
            raise BadInput(tr(LOST_DIGITS, path=path, id=student.id))
    if not students:
        raise BadInput(
            tr(
                "{path} lists no students: it needs a column heading such as Name, and its quotes must be balanced",
                path=path,
            )
        )
    notes += [tr(LEFT_OUT, label=label, path=path) for label in summary_labels.values()]
    notes += [tr(REMARK_LEFT_OUT, label=label, path=path) for label in remarks.values()]
    notes += _doubts_about_names(students, path)
    for note in notes:
        tell(note)
    return students


def _doubts_about_names(students: list[Student], path: Path) -> list[str]:
    """Return a sentence for the teacher if the students have no names, or if a name doesn't look like one."""
    if all(student.name in (student.id, student.email) for student in students):
        return [tr(NO_NAMES, path=path)]
    odd_names = [
        student.name for student in students if student.name != student.id and SEVERAL_CELLS.search(student.name)
    ]
    return [tr(ODD_NAME, path=path, name=odd_names[0])] if odd_names else []


# -- reading one row ---------------------------------------------------------------------------------------------------


def student_of(headings: list[str], row: list[str]) -> Student:
    """Read the student in one row. A row without a student gives a `Student` without a name."""
    cells = {}
    for heading, cell in zip(headings, row, strict=False):
        cells[letters(heading)] = " ".join(unicodedata.normalize("NFC", cell).split())
    fields = {field_name: _first_filled(cells, names.split()) for field_name, names in HEADINGS.items()}

    is_full_name = any(cells.get(heading) for heading in FULL_NAME)
    name, first, last = _complete_name(fields["name"], fields["first"], fields["last"], is_full_name)
    student_id = _without_decimals(fields["id"])
    alias, account = _identifier_of(fields["account"], headings=list(cells))
    if not name:
        name = student_id or fields["email"]
    if not name and alias:
        name = fields["account"]  # in blind marking, a student is known only as "Participant 17"
    return Student(
        name=name,
        id=student_id,
        email=fields["email"],
        first=first,
        last=last,
        account=account,
        group=fields["group"],
        alias=alias,
        login=_first_filled(cells, ["sisloginid", "loginid", "username"]),
    )


def _first_filled(cells: dict[str, str], headings: list[str]) -> str:
    """Return the first cell under one of these headings that is not empty, or "" if there is none."""
    for heading in headings:
        if cells.get(heading):
            return cells[heading]
    return ""


def _complete_name(name: str, first: str, last: str, is_full_name: bool) -> tuple[str, str, str]:
    """Work out the full name, the first name and the last name from those of the three that the list has.

    `is_full_name` says whether the heading above `name` promises a whole name.
    """
    if name and first and last:
        return name, first, last
    if name:
        known_half = first or last
        if known_half and not is_full_name and not _contains_half(name, known_half):
            # Beside a column such as "Surname", the column "Name" has the other half.
            first = first or name
            last = last or name
        else:
            # The name is either "Lovelace, Ada", or it has no comma and counts as a last name as a whole.
            last, _, first = name.partition(", ")
    if CHINESE_NAME.fullmatch(last + first):  # The family name comes first, without a space.
        return last + first, first, last
    return f"{first} {last}".strip(), first, last


def _contains_half(name: str, half: str) -> bool:
    """Whether a name consists of this half and more: "Jan Jansen" contains "Jan", but "Jansen" and "Jan" do not."""
    if UNSPACED_NAME.search(name):
        return half != name and half in name
    name = name.casefold()
    half = half.casefold()
    has_several_words = len(re.findall(r"[^\s,._]+", name)) > 1
    as_whole_words = rf"(?<![^\W_]){re.escape(half)}(?![^\W_])"  # with no letter or digit on either side
    return has_several_words and half != name and bool(re.search(as_whole_words, name))


def _without_decimals(number: str) -> str:
    """Turn "4711.00" back into "4711". Any other text stays as it is."""
    return ID_WITH_DECIMALS.sub(r"\1", number)


def _identifier_of(cell: str, headings: list[str]) -> Identifier:
    """Split a cell such as "Participant 17" into Moodle's word for a student (the alias) and the student's number.

    Canvas has only the number. Each part is empty if the cell does not have it.
    """
    if WITH_THOUSANDS.fullmatch(cell):
        cell = re.sub(r"\D", "", cell)
    cell = _without_decimals(cell)
    # The headings have been reduced to lowercase letters and digits.
    is_canvas = "sisuserid" in headings or "sisloginid" in headings or headings[:3] == ["student", "id", "section"]
    is_german_moodle = cell.startswith("Teilnehmer")  # its column of identifiers is called "ID"
    if "id" in headings and not is_canvas and not is_german_moodle:
        # In a teacher's own list, the column "ID" has nothing to do with the numbers of Moodle or Canvas.
        return Identifier(alias="", number="")
    participant = PARTICIPANT.fullmatch(cell)
    if participant:
        return Identifier(participant["alias"], participant["number"])
    return Identifier(alias="", number=cell if cell.isdecimal() else "")


def participant_of(worksheet: Worksheet, row: list[str]) -> Student:
    """Read the student in one row of Moodle's grading worksheet. In blind marking, the identifier is the name."""
    student = student_of(worksheet.english_headings, row)
    identifier = worksheet.identifier(row)
    if identifier is None:  # the teacher has added this row, so Moodle does not know the student
        return replace(student, account="", alias="")
    by_headings = student_of(worksheet.table.headings, row)
    return replace(
        student,
        name=student.name or row[worksheet.columns.identifier].strip(),
        account=identifier.number,
        alias=identifier.alias,
        by_headings=by_headings if by_headings.name else None,
        is_late=worksheet.is_late(row),
        draft_status=worksheet.draft_status(row),
    )


# -- matching submissions to students ----------------------------------------------------------------------------------


def author(name: str) -> str:
    """Remove the number of a submission from a student's name: ``ada / 2`` gives ``ada``. No file name has a slash."""
    return re.sub(r"( / \d+)+$", "", name)


def name_and_number(student: str) -> tuple[str, str]:
    """Split a name from a download: ``Ada (17) / 2`` gives ``("Ada", "17")``. The number is "" if there is none."""
    without_version = author(student)
    match = re.fullmatch(r"(?P<name>.*?) ?\((?P<number>\w+)\)", without_version)
    if not match:
        return without_version, ""
    # In anonymous grading, Canvas puts a random code in place of the number.
    number = match["number"] if match["number"].isdecimal() else ""
    return match["name"], number


def students_called(label: str, students: Sequence[Student]) -> list[Student]:
    """The students whom the name of a file, or the name in a pack, may mean."""
    spelling = letters(label)
    exact = [student for student in students if spelling in student.spellings]
    unpadded = LEADING_ZEROS.sub("", spelling)
    return exact or [student for student in students if unpadded in student.unpadded_spellings]


class Mention(NamedTuple):
    """A student whom a longer file name includes, such as HW_1_2027001_Ada."""

    student: Student
    has_name: bool
    has_id: bool  # or a login with a digit
    fits_all: bool  # false if another part of the file's name means somebody else


def mention_in(file_name: str, students: Sequence[Student]) -> Mention | None:
    """Find the student in a file name that has other words, too. None unless all that it says fits exactly one."""
    fitting = [mention for mention in mentions_in(file_name, students) if mention.fits_all]
    return fitting[0] if len(fitting) == 1 else None


def mentions_in(file_name: str, students: Sequence[Student]) -> list[Mention]:
    """Find every student whom some consecutive words of a file name may mean."""
    words = WORD.findall(unicodedata.normalize("NFC", file_name))
    phrases: dict[range, list[Student]] = {}  # by the positions of their words
    for start, end in combinations(range(len(words) + 1), 2):
        phrase = "".join(words[start:end])
        is_small_number = phrase.isdecimal() and len(phrase) < 3  # such as the number of the homework
        joins_numbers = any(one.isdecimal() and other.isdecimal() for one, other in pairwise(words[start:end]))
        if end - start <= MOST_WORDS_OF_A_NAME and not is_small_number and not joins_numbers:
            phrases[range(start, end)] = students_called(phrase, students)
    found = [span for span in phrases if phrases[span]]
    # "Ada Li" must not also count as a mention of a student who is just called Li.
    longest = [span for span in found if not any(set(span) < set(other) for other in found)]
    mentions = []
    for student in students:
        fits = [student in phrases[span] for span in longest]
        if any(fits):
            spellings = {letters("".join(words[span.start : span.stop])) for span in found if student in phrases[span]}
            has_id = any(not spelling.isalpha() for spelling in spellings - student.names)
            mentions.append(Mention(student, bool(spellings & student.names), has_id, fits_all=all(fits)))
    return mentions


def candidates_for(label: str, students: Sequence[Student]) -> list[Student]:
    """The students whom the name of a row may mean, such as ``Ada (17)`` or ``2027001``."""
    name, number = name_and_number(label)
    if number:
        return [student for student in students if student.is_called(name, number)]
    return students_called(name, students)


def owners_of(label: str, students: Sequence[Student]) -> list[Student]:
    """The one student of a row with this name, or else the members of its group. Empty if that is not clear."""
    candidates = candidates_for(label, students)
    if candidates:
        return candidates if len(candidates) == 1 else []
    name, number = name_and_number(label)
    members = [student for student in students if student.is_in_group(name, number)]
    return members if len({member.group for member in members}) == 1 else []


def identify(rows: list[Row], students: list[Student]) -> list[Row]:
    """Match the rows of results to the students of a class list. Return a row for each student who gets no result.

    Nothing is guessed. A row stays unassigned if it fits two students, or if another row has the same student and
    lesson. The rows are changed in place, and gain some of these fields:

    - the `Student.facts`, if the row belongs to one student;
    - "members", with the facts of each member, if it belongs to a group;
    - "undecided_for", with a student's name, if it is one of several rows that compete for that student;
    - "unmatched", with a likely reason, if it fits nobody.
    """
    rows_by_student: dict[Student, list[Row]] = {student: [] for student in students}  # those that may be theirs
    for row in rows:
        candidates = candidates_for(row["student"], students)
        owners = owners_of(row["student"], students)
        for student in set(owners):
            rows_by_student[student].append(row)
        if owners and not candidates:
            row["members"] = []  # The row is a group's, and `_assign` fills this list.
        elif not owners:
            reason = tr(NAMESAKES) if candidates else _why_nobody_matches(*name_and_number(row["student"]), students)
            if reason:
                row["unmatched"] = reason

    students_without_result = []
    for student in students:
        candidate_rows = rows_by_student[student]
        has_result = _assign(candidate_rows, student)
        if not has_result:
            absentee = student.facts | {"student": student.name}
            if candidate_rows:
                absentee["submissions"] = len(candidate_rows)
            students_without_result.append(absentee)
    return students_without_result


def _assign(rows: list[Row], student: Student) -> bool:
    """Add a student's details to each of these rows of results that is surely theirs. Return whether any row was."""
    # It is unclear which row counts if two are for the same lesson, or if they were handed in under different names.
    # `author` removes the number of a submission, so "ada / 2" is by "ada".
    has_one_author = len({author(row["student"]) for row in rows}) == 1
    lessons = [row.get("lesson") for row in rows]
    has_assigned = False
    for row in rows:
        if not has_one_author or lessons.count(row.get("lesson")) > 1:
            row["undecided_for"] = student.name
            continue
        has_assigned = True
        if "members" in row:  # The row is a group's.
            row["members"].append(student.facts | {"student": student.name})
        else:
            row.update(student.facts)
    return has_assigned


def _why_nobody_matches(name: str, number: str, students: list[Student]) -> str:
    """Explain why a submission fits no student, if its name or its number alone fits one. Otherwise return ""."""
    if name == "anon":  # Canvas gives every file this name in anonymous grading.
        return tr(ANONYMOUS)
    for student in students:
        if student.account and letters(name) in student.names:
            return tr(OTHER_NUMBER, student=student.name, account=student.account)
    for student in students:
        if number and student.account == number:
            return tr(OTHER_NAME, student=student.name)
    return ""


def for_each_student(rows: list[Row]) -> list[Row]:
    """Copy the rows that `identify` has matched, and replace the row of a group by one row for each of its members."""
    student_rows = []
    for row in rows:
        if row.get("members"):
            student_rows += [row | member for member in row["members"]]
        else:
            student_rows.append(dict(row))
    return student_rows
