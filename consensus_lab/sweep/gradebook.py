"""Writes marks in the form that Moodle or Canvas takes back: their own class list, with one column filled in.

Only students with a final mark get a row, and only the columns that the upload needs are kept. So the upload changes
nothing else: Canvas would take an empty cell for a mark to delete, and Moodle an older comment for a new one.
"""

from __future__ import annotations

import csv
import io
import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from consensus_lab.language.escaping import spreadsheet_cell
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sweep.cells import letters, number_in
from consensus_lab.sweep.class_list import Student, for_each_student, participant_of, read_table, student_of
from consensus_lab.sweep.work import Row
from consensus_lab.sweep.worksheet import Worksheet

ASSIGNMENT = re.compile(r"(?P<title>.*) \((?P<number>\d+)\)")
NO_FORM = (
    "{path} cannot be uploaded again, because it is not clear which column takes the marks. Give Canvas's export of "
    "the gradebook, or Moodle's grading worksheet with its columns as you downloaded them. If that fails, "
    "download it in English. The assignment must be graded in points and not on a scale"
)
NO_MAXIMUM = (
    '{path} needs the same number of points in every row under "{heading}". The assignment must be graded in points '
    "and not on a scale"
)
WHICH = "name one assignment of {path} with --assignment, by its title or its number: {assignments}"


@dataclass(frozen=True)
class Gradebook:
    """The cells of each student by account. The mark follows them, under the last heading."""

    headings: list[str]
    cells: dict[str, list[str]]
    maximum: float  # of the assignment; 0 if it has none
    has_extra: bool  # whether it takes more than the maximum. Moodle skips such a mark without a word
    worksheet: Worksheet | None = None
    participants: dict[str, tuple[str, list[str]]] = field(default_factory=dict)  # name and worksheet row, by account

    @classmethod
    def of(cls, path: Path, assignment: str = "") -> Gradebook:
        """Read a class list as a form to fill in. Raises BadInput."""
        headings, *rows = read_table(path)
        if worksheet := Worksheet.of(headings, rows):
            return cls._of_worksheet(path, worksheet)
        rows = [row + [""] * (len(headings) - len(row)) for row in rows]
        listed = [(student, row) for row in rows if (student := student_of(headings, row)).account]
        known = list(map(letters, headings))
        if listed and "section" in known and (known[:2] == ["student", "id"] or known[1:3] == ["firstname", "id"]):
            column = _column(path, headings, assignment)
            possible = next((row[column] for row in rows if letters(row[0]) == "pointspossible"), "")
            listed = [(each, row) for each, row in listed if letters(row[column]) != "ex"]  # a mark would end an excuse
            cells = {each.account: [_sortable(each), each.account, row[known.index("section")]] for each, row in listed}
            return cls(["Student", "ID", "Section", headings[column]], cells, number_in(possible) or 0, has_extra=True)
        raise BadInput(tr(NO_FORM, path=path))

    @classmethod
    def _of_worksheet(cls, path: Path, worksheet: Worksheet) -> Gradebook:
        """Moodle looks for its headings in the teacher's language, so they go back as they came."""
        headings, columns, maximum = worksheet.table.headings, worksheet.columns, worksheet.maximum
        if not maximum:
            raise BadInput(tr(NO_MAXIMUM, path=path, heading=headings[columns.maximum]))
        cells, participants = {}, {}
        for row in worksheet.table.rows:
            student = participant_of(worksheet, row)
            cells[student.account] = [row[columns.identifier], student.name, row[columns.modified]]
            participants[student.account] = (student.name, row)
        kept = [headings[columns.identifier], "Name", headings[columns.modified], headings[columns.grade]]
        return cls(kept, cells, maximum, has_extra=False, worksheet=worksheet, participants=participants)

    def filled(self, rows: list[Row]) -> tuple[str, list[str]]:
        """The file for the rows that `identify` has seen, and sentences on what it has and lacks.

        A column holds the marks of one lesson: the one that most have handed in.
        """
        lessons = Counter(sorted(row["lesson"] for row in rows if row["max_score"]))
        lesson = max(lessons, key=lessons.__getitem__, default=None)
        text = io.StringIO()
        writer = csv.writer(text, lineterminator="\n")
        marked: list[str] = []
        lacking: list[str] = []
        writer.writerow(map(spreadsheet_cell, self.headings))
        for row in sorted(for_each_student(rows), key=lambda row: row["student"]):
            is_final = row["lesson"] == lesson and row["max_score"] and row["status"] != "unjudged"
            if is_final and row.get("account") in self.cells:
                writer.writerow(map(spreadsheet_cell, [*self.cells[row["account"]], self._mark(row)]))
                marked.append(row["account"])
            else:
                lacking.append(tr("not in the gradebook: {student}", student=row["student"]))
        facts = {"column": self.headings[-1], "count": len(marked), "lesson": lesson or "-"}
        lines = [tr('number of marks of {lesson} in the column "{column}": {count}', **facts)]
        if self.maximum:
            lines.append(tr("they are scaled to the assignment's maximum of {maximum:g}", maximum=self.maximum))
        if self.worksheet:
            lines += self.worksheet.warnings([self.participants[account] for account in marked])
        return text.getvalue(), [*lines, *lacking]

    def _mark(self, row: Row) -> str:
        """Both systems read a decimal point in every language."""
        share = row["score"] / row["max_score"]
        return f"{(share if self.has_extra else min(share, 1)) * (self.maximum or row['max_score']):.2f}"


def _column(path: Path, headings: list[str], wanted: str) -> int:
    """Which of Canvas's columns is that of the assignment. Those of totals may end with a year in brackets, too."""
    found = {at: ASSIGNMENT.fullmatch(heading) for at, heading in enumerate(headings)}
    totals = re.compile(r"(Current|Final|Override) (Score|Points|Grade)")
    columns = {at: each for at, each in found.items() if each and not totals.search(each[0])}
    fitting = [at for at, each in columns.items() if wanted in ("", each[0], *each.groups())]
    if len(fitting) != 1:
        raise BadInput(tr(WHICH, path=path, assignments=", ".join(each[0] for each in columns.values()) or "-"))
    return fitting[0]


def _sortable(student: Student) -> str:
    return ", ".join(filter(None, (student.last, student.first))) or student.name
