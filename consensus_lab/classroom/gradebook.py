"""Writes marks in the form that Moodle or Canvas takes back: their own class list, with one column filled in.

Only students with a final mark get a row, and only the columns that the upload needs are kept. So the upload changes
nothing else: Canvas would take an empty cell for a mark to delete, and Moodle would take an older comment for a new
one. A student's *account* is the number by which Moodle or Canvas knows the student.
"""

from __future__ import annotations

import csv
import io
import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from consensus_lab.classroom import Row
from consensus_lab.classroom.cells import letters, number_in
from consensus_lab.classroom.class_list import Student, for_each_student, participant_of, student_of
from consensus_lab.classroom.list_file import read_table
from consensus_lab.classroom.worksheet import Participant, Worksheet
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
NOT_SCALED = (
    'warning: they are not scaled, because the gradebook has no maximum for this assignment in a row "Points '
    'Possible". Export it again with that row, unless the assignment has the same points as the lesson'
)
WHICH_ASSIGNMENT = "use --assignment to choose one of the assignments in {path}, by title or number: {assignments}"


@dataclass(frozen=True)
class Gradebook:
    """A form in which the marks of one assignment can be uploaded."""

    headings: list[str]  # the last column takes the mark
    cells: dict[str, list[str]]  # by the student's number in Moodle or Canvas (the account): the cells before the mark
    maximum: float  # the assignment's full points, or 0 if it has none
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
        for student, row in zip(students, rows, strict=True):
            is_excused = letters(row[mark_column]) == "ex"  # Canvas writes "EX". Uploading a mark would cancel that.
            if student.account and not is_excused:
                cells[student.account] = [_last_name_first(student), student.account, row[section_column]]

        maximum_cells = [row[mark_column] for row in rows if letters(row[0]) == "pointspossible"]
        maximum = number_in(maximum_cells[0]) if maximum_cells else None
        upload_headings = ["Student", "ID", "Section", headings[mark_column].strip()]
        return cls(upload_headings, cells, maximum=maximum or 0, allows_extra_points=True)

    @classmethod
    def _of_moodle(cls, path: Path, worksheet: Worksheet) -> Gradebook:
        """Read Moodle's grading worksheet, which belongs to a single assignment."""
        headings = worksheet.table.headings
        columns = worksheet.columns
        maximum = worksheet.maximum
        if not maximum:
            raise BadInput(tr(NO_MAXIMUM, path=path, heading=headings[columns.maximum]))
        cells = {}
        participants = {}
        for row in worksheet.table.rows:
            student = participant_of(worksheet, row)
            # The date of the last grading goes back, too. Moodle skips a mark if the grade has changed since then.
            cells[student.account] = [row[columns.identifier], student.name, row[columns.modified]]
            participants[student.account] = Participant(student.name, row)
        # Moodle looks for its headings in the teacher's language, so they go back as they came.
        upload_headings = [headings[columns.identifier], "Name", headings[columns.modified], headings[columns.grade]]
        return cls(
            upload_headings, cells, maximum, allows_extra_points=False, worksheet=worksheet, participants=participants
        )

    def filled(self, results: list[Row]) -> tuple[str, list[str]]:
        """Fill in the marks. Return the text of the CSV file, and notes for the teacher on what it contains and lacks.

        `results` has a row for each graded submission. `class_list.identify` has added its "account", which is the
        student's number in Moodle or Canvas.
        """
        lesson = _most_common_lesson(results)  # one column can hold the marks of only one lesson
        output = io.StringIO()
        writer = csv.writer(output, lineterminator="\n")
        writer.writerow([spreadsheet_cell(heading) for heading in self.headings])

        marked_accounts: list[str] = []
        omissions: list[str] = []
        for result in sorted(for_each_student(results), key=lambda result: result["student"]):
            # There is no mark for another lesson, for a submission without any points to earn, or for an unjudged one.
            has_final_mark = result["lesson"] == lesson and result["max_score"] and result["status"] != "unjudged"
            if has_final_mark and result.get("account") in self.cells:
                cells = [*self.cells[result["account"]], self._mark(result)]
                writer.writerow([spreadsheet_cell(cell) for cell in cells])
                marked_accounts.append(result["account"])
            elif "id" in result and result["status"] != "unjudged":  # The others are among the teacher's decisions.
                omissions.append(tr("no grade to upload for {student}", student=result["student"]))
        return output.getvalue(), self._notes(lesson, marked_accounts) + omissions

    def _notes(self, lesson: str | None, marked_accounts: list[str]) -> list[str]:
        """Tell the teacher how many marks the file has, how they are scaled, and which of them Moodle may skip."""
        sentence = 'grades for {lesson} written to the column "{column}": {count}'
        notes = [tr(sentence, column=self.headings[-1], count=len(marked_accounts), lesson=lesson or "-")]
        if self.maximum:
            notes.append(tr("they are scaled to the assignment's maximum of {maximum:g}", maximum=self.maximum))
        else:
            notes.append(tr(NOT_SCALED))
        if self.worksheet:
            notes += self.worksheet.warnings([self.participants[account] for account in marked_accounts])
        return notes

    def _mark(self, result: Row) -> str:
        """Scale a student's score to the assignment's maximum. Both systems read a decimal point in every language."""
        fraction = result["score"] / result["max_score"]
        if not self.allows_extra_points:
            fraction = min(fraction, 1)
        full_points = self.maximum or result["max_score"]
        return f"{fraction * full_points:.2f}"


def _most_common_lesson(results: list[Row]) -> str | None:
    """Return the lesson that most students have handed in. In a tie, that is the first in alphabetical order."""
    counts: Counter[str] = Counter(result["lesson"] for result in results if result["max_score"])
    if not counts:
        return None
    return max(sorted(counts), key=lambda lesson: counts[lesson])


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
