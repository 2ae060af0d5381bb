"""Writes marks in the form that Moodle or Canvas takes back: their own class list, with one column filled in.

**An uploaded mark is one that the teacher means.**

1. It is for the one lesson or assignment that counts, and is scaled to the maximum in the list.
2. It is final. Late work and work that lacks an exercise keep their marks, and the summary lists them.
3. It changes no grade that the list already has, unless the teacher names that student. The list doesn't say who gave
   a grade, so this also holds for one that was uploaded from an earlier grading.

No other student gets a row, and only the columns that the upload needs are kept. So the upload changes nothing else:
Canvas would take an empty cell for a mark to delete, and Moodle would take an older comment for a new one.

A student's *account* is the number by which Moodle or Canvas knows the student.
"""

import csv
import io
import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from consensus_lab.course.classroom import Row
from consensus_lab.course.classroom.cells import letters, number_in, visible
from consensus_lab.course.classroom.class_list import (
    Student,
    candidates_for,
    for_each_student,
    participant_of,
    student_of,
)
from consensus_lab.course.classroom.list_file import read_table
from consensus_lab.course.classroom.worksheet import Participant, Worksheet
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import spreadsheet_cell
from consensus_lab.language.sentences import tr

CANVAS_ASSIGNMENT = re.compile(r"(?P<title>.*) \((?P<number>\d+)\)")
"""The heading of an assignment's column in Canvas, such as "Paxos (4711)"."""
CANVAS_TOTAL = re.compile(r"(Current|Final|Override) (Score|Points|Grade)")
"""Marks a column of totals. Its heading may end with a year in parentheses, and so look like that of an assignment."""

NO_FORM = (
    "{path} cannot be uploaded again, because it is not clear which column should receive the grades. Use Canvas's "
    "gradebook export, or Moodle's grading worksheet with its columns unchanged. If that fails, download it in "
    "English. The assignment must be graded in points and not on a scale"
)
NO_MAXIMUM = (
    '{path} needs the same number of points in every row under "{heading}". The assignment must be graded in points '
    "and not on a scale"
)
NO_POINTS_POSSIBLE = (
    'the grades cannot be scaled, because {path} has no maximum for "{heading}" in a row "Points Possible". Give the '
    "assignment its points in Canvas, and export the gradebook again"
)
CHANGED_SINCE_EXPORT = (
    "Canvas replaces a grade that was entered after you exported the gradebook, so export it again for each grading"
)
MUST_HAVE_POINTS = (
    'in Canvas, the assignment must display its grade as points. If it is set to "Complete/Incomplete", which the '
    "export does not show, any grade above 0 becomes full credit"
)
ZERO_IS_DISGUISED = "a grade of 0 is written as {cell}, which Moodle stores as 0, because Moodle 5.3 skips a plain 0"
WHICH_STUDENT = "--replace {name} must fit exactly one student of the class list. Use a full name or an ID"
WHICH_ASSIGNMENT = "use --assignment to choose one of the assignments in {path}, by title or number: {assignments}"

ZERO = "0.00"
ZERO_FOR_MOODLE = "0.000001"
"""Moodle 5.3 takes a number that equals 0 for no grade (mod/assign/feedback/offline/locallib.php). This one passes that
test, and every version then rounds it to 0, because the database keeps five decimals of a grade."""

EVERYONE = "all"
"""Lets the marks replace the grades of all students, except those who are excused."""


class HeldBack(NamedTuple):
    """A mark that is left out of the upload, because the list has another grade."""

    account: str
    student: str
    grade: str  # as the list has it
    mark: str

    @property
    def is_excused(self) -> bool:
        return _is_excuse(self.grade)


class Upload(NamedTuple):
    """A gradebook that has been filled in."""

    text: str  # of the CSV file
    notes: list[str]  # for the teacher, on what the file contains
    held_back: list[HeldBack]


@dataclass(frozen=True)
class Gradebook:
    """A form in which the marks of one assignment can be uploaded."""

    headings: list[str]  # the last column takes the mark
    cells: dict[str, list[str]]  # by the student's number in Moodle or Canvas (the account): the cells before the mark
    grades: dict[str, str]  # by account: the cell with the grade that the list already has
    maximum: float  # the assignment's full points
    allows_extra_points: bool  # whether a mark may exceed the maximum; Moodle silently skips such a mark
    worksheet: Worksheet | None = None  # only for Moodle
    participants: dict[str, Participant] = field(default_factory=dict)  # only for Moodle, by account

    @classmethod
    def of(cls, path: Path, assignment: str = "", encoding: str = "") -> Gradebook:
        """Read Moodle's grading worksheet or Canvas's gradebook as a form to fill in. Raises BadInput."""
        headings, *rows = read_table(path, encoding=encoding)
        worksheet = Worksheet.of(headings, rows)
        if worksheet:
            return cls._of_moodle(path, worksheet)
        return cls._of_canvas(path, headings, rows, assignment)

    @classmethod
    def _of_canvas(cls, path: Path, headings: list[str], rows: list[list[str]], assignment: str) -> Gradebook:
        """Read Canvas's export of a gradebook, which has a column for each assignment."""
        rows = [row + [""] * (len(headings) - len(row)) for row in rows]  # pad the short rows
        students = [student_of(headings, row) for row in rows]
        plain_headings = [letters(heading) for heading in headings]  # in lowercase, without spaces or punctuation
        # An export begins either with "Student, ID" or with "LastName, FirstName, ID".
        begins_like_canvas = plain_headings[:2] == ["student", "id"] or plain_headings[1:3] == ["firstname", "id"]
        has_accounts = any(student.account for student in students)
        if not (has_accounts and begins_like_canvas and "section" in plain_headings):
            raise BadInput(tr(NO_FORM, path=path))
        mark_column = _assignment_column(path, headings, assignment)
        section_column = plain_headings.index("section")

        cells = {}
        grades = {}
        for student, row in zip(students, rows, strict=True):
            if student.account:
                cells[student.account] = [_last_name_first(student), student.account, row[section_column]]
                grades[student.account] = visible(row[mark_column])

        mark_heading = headings[mark_column].strip()
        maximum_cells = [row[mark_column] for row in rows if letters(row[0]) == "pointspossible"]
        maximum = number_in(maximum_cells[0]) if maximum_cells else None
        if not maximum:
            raise BadInput(tr(NO_POINTS_POSSIBLE, path=path, heading=mark_heading))
        return cls(["Student", "ID", "Section", mark_heading], cells, grades, maximum, allows_extra_points=True)

    @classmethod
    def _of_moodle(cls, path: Path, worksheet: Worksheet) -> Gradebook:
        """Read Moodle's grading worksheet, which belongs to a single assignment."""
        headings = worksheet.table.headings
        columns = worksheet.columns
        maximum = worksheet.maximum
        if not maximum:
            raise BadInput(tr(NO_MAXIMUM, path=path, heading=headings[columns.maximum]))
        cells = {}
        grades = {}
        participants = {}
        for row in worksheet.table.rows:
            student = participant_of(worksheet, row)
            # The date of the last grading goes back, too. Moodle skips a mark if the grade has changed since then.
            cells[student.account] = [row[columns.identifier], student.name, row[columns.modified]]
            grades[student.account] = visible(row[columns.grade])
            participants[student.account] = Participant(student.name, row)
        # Moodle looks for its headings in the teacher's language, so they go back as they came.
        upload_headings = [headings[columns.identifier], "Name", headings[columns.modified], headings[columns.grade]]
        return cls(
            upload_headings,
            cells,
            grades,
            maximum,
            allows_extra_points=False,
            worksheet=worksheet,
            participants=participants,
        )

    def accounts_of(self, names: Iterable[str], students: Sequence[Student]) -> set[str]:
        """The accounts of the students whose grades the teacher allows us to replace. Raises BadInput."""
        accounts = set()
        for name in names:
            if name == EVERYONE:
                accounts |= {account for account, grade in self.grades.items() if not _is_excuse(grade)}
                continue
            # A comma is either a part of one name, as in "Lovelace, Ada", or it separates several.
            for part in [name] if _students_meant_by(name, students) else re.split("[,，]", name):
                meant = _students_meant_by(part.strip(), students)
                if len(meant) != 1:
                    raise BadInput(tr(WHICH_STUDENT, name=part.strip()))
                accounts.add(meant.pop().account)
        return accounts

    def filled(self, results: list[Row], lesson: str, replaceable: Collection[str] = ()) -> Upload:
        """Fill in the marks for a lesson or an assignment. They may replace the grades of the `replaceable` accounts.

        `results` has a row for each graded submission. `class_list.identify` has added its "account", which is the
        student's number in Moodle or Canvas. A row whose mark is held back gains the field "held_back".
        """
        output = io.StringIO()
        writer = csv.writer(output, lineterminator="\n")
        writer.writerow([spreadsheet_cell(heading) for heading in self.headings])

        marks: dict[str, str] = {}  # by account
        held_back: list[HeldBack] = []
        omissions: list[str] = []
        for row in sorted(results, key=lambda row: row["student"]):
            # There is no mark for another lesson, for a submission without any points to earn, or for an unjudged one.
            has_final_mark = row["lesson"] == lesson and row["max_score"] and row["status"] != "unjudged"
            for result in for_each_student([row]):
                account = result.get("account", "")
                if not has_final_mark or account not in self.cells:
                    if "id" in result and row["status"] != "unjudged":  # The others are among the teacher's decisions.
                        omissions.append(tr("no grade to upload for {student}", student=result["student"]))
                    continue
                mark = self._mark(row)
                row["mark"] = {"mark": float(mark), "maximum": self.maximum}  # for the student's report
                if _would_change(self.grades[account], mark) and account not in replaceable:
                    held_back.append(HeldBack(account, self._name_of(account), self.grades[account], mark))
                    row["held_back"] = True
                    continue
                cells = [*self.cells[account], self._as_written(account, mark)]
                writer.writerow([spreadsheet_cell(cell) for cell in cells])
                marks[account] = mark
        return Upload(output.getvalue(), self._notes(lesson, marks) + omissions, held_back)

    def _as_written(self, account: str, mark: str) -> str:
        """Return a student's mark in a form that the importer does not drop."""
        is_new_zero = mark == ZERO and not _is_same(self.grades[account], mark)
        return ZERO_FOR_MOODLE if self.worksheet and is_new_zero else mark

    def _name_of(self, account: str) -> str:
        return self.participants[account].name if self.worksheet else self.cells[account][0]

    def _notes(self, lesson: str, marks: dict[str, str]) -> list[str]:
        """Tell the teacher how many marks the file has, how they are scaled, and which of them Moodle may skip."""
        sentence = 'grades for {lesson} written to the column "{column}": {count}'
        notes = [tr(sentence, column=self.headings[-1], count=len(marks), lesson=lesson or "-")]
        notes.append(tr("they are scaled to the assignment's maximum of {maximum:g}", maximum=self.maximum))
        if self.worksheet:
            # It doesn't matter if Moodle skips a grade that it already has.
            new = [account for account, mark in marks.items() if not _is_same(self.grades[account], mark)]
            if any(marks[account] == ZERO for account in new):
                notes.append(tr(ZERO_IS_DISGUISED, cell=ZERO_FOR_MOODLE))
            notes += self.worksheet.warnings([self.participants[account] for account in new])
        elif marks:
            notes += [tr(MUST_HAVE_POINTS), tr(CHANGED_SINCE_EXPORT)]
        return notes

    def _mark(self, result: Row) -> str:
        """Scale a student's score to the assignment's maximum. Both systems read a decimal point in every language."""
        fraction = result["score"] / result["max_score"]
        if not self.allows_extra_points:
            fraction = min(fraction, 1)
        return f"{fraction * self.maximum:.2f}"


def _would_change(grade: str, mark: str) -> bool:
    """Whether a cell has a grade other than this mark. A dash is no grade."""
    return bool(letters(grade)) and not _is_same(grade, mark)


def _is_same(grade: str, mark: str) -> bool:
    """Compare a cell with a mark by their values, so that 60 and 60,00 are both 60.00."""
    number = number_in(grade)
    return number is not None and f"{number:.2f}" == mark


def _is_excuse(grade: str) -> bool:
    """Canvas writes "EX" for a student who is excused. Uploading a mark would cancel that."""
    return letters(grade) in ("ex", "excused")


def typed_name(student: Student, students: Sequence[Student]) -> str:
    """The name by which `Gradebook.accounts_of` finds this student and no other."""
    is_clear = student.name != EVERYONE and _students_meant_by(student.name, students) == {student}
    return student.name if is_clear else f"{student.name} ({student.account})"


def _students_meant_by(name: str, students: Sequence[Student]) -> set[Student]:
    """The students with this name, ID, email address or account."""
    with_account = [student for student in students if student.account]
    return {*candidates_for(name, with_account), *(student for student in with_account if student.account == name)}


def _assignment_column(path: Path, headings: list[str], wanted: str) -> int:
    """Find the column of the `wanted` assignment in Canvas's gradebook. Raises BadInput unless exactly one fits.

    The assignment can be named by its title, its number or its whole heading. An empty name fits every assignment.
    """
    assignment_headings = []
    matching_columns = []
    for column, heading in enumerate(map(str.strip, headings)):
        match = CANVAS_ASSIGNMENT.fullmatch(heading)
        if not match or CANVAS_TOTAL.search(heading):
            continue
        assignment_headings.append(heading)
        if wanted in ("", heading, match["title"], match["number"]):
            matching_columns.append(column)
    if len(matching_columns) != 1:
        raise BadInput(tr(WHICH_ASSIGNMENT, path=path, assignments=", ".join(assignment_headings) or "-"))
    return matching_columns[0]


def _last_name_first(student: Student) -> str:
    """Write a name as Canvas does, such as "Lovelace, Ada"."""
    parts = [part for part in (student.last, student.first) if part]
    return ", ".join(parts) or student.name
