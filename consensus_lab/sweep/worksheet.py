"""Recognizes Moodle's grading worksheet in any language, and predicts which rows its upload will skip.

Moodle translates the headings, but always writes the columns in this order. Those in brackets are optional:

    identifier, [full name, [email address and other identity fields]], status, [three deadlines], [group], [markers],
    grade, maximum grade or scale, [workflow state], grade can be changed,
    [date of the submission, [online text]], date of the grade, [feedback comments], [outcomes]

So we find the columns by what their cells hold. The anchor is the maximum grade, which is the same in every row and is
followed by a yes or no and by dates. If the cells allow two readings, the file is not taken for a worksheet.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.sweep.cells import letters, number_in, visible, words

KNOWN_HEADINGS = (
    ("Identifier", "Grade", "Maximum grade", "Last modified (grade)", "Grade can be changed"),
    ("ID", "Bewertung", "Bestwertung", "Zuletzt geändert (Bewertung)", "Bewertung kann geändert werden"),
    ("标识符", "成绩", "最高分", "上次修改（评分）", "允许更改成绩"),
    ("识别码", "成绩", "最高成绩", "最后修改（教师）", "允许更改成绩"),  # before Moodle 3.8
)
"""In the order of `Columns`. With these headings, the teacher may even have deleted or moved columns."""

STATUS = words(
    "Status, Statut, Stato, Estado, Estat, Egoera, Būsena, Durum, Κατάσταση, Статус, "
    "الحالة, حالت, ステータス, 상태, 状态, 狀態"
)
GROUP = words(
    "Group, Groupe, Groep, Gruppe, Gruppo, Grupo, Grupp, Grup, Grupė, Taldea, Ομάδα, Группы, Група, المجموعة, گروپ, "
    "グループ, 그룹, 모둠, 小组, 群组, 群組"
)
YES = words(
    "Yes, Ja, Oui, Sí, Sim, Bai, Da, Tak, Ano, Taip, Igen, Kyllä, Evet, Ya, Có, Ναι, Да, Так, "
    "نعم, ہاں, بله, כן, 是, 是的, 예"
)
NO = words(
    "No, Non, Não, Nein, Nee, Nej, Nei, Ne, Nie, Nu, Nem, Ez, Ei, Hayır, Tidak, Không, Όχι, Нет, Ні, Не, "
    "لا, نہیں, خیر, לא, 否, 아니오"
)
"""No cell shows which of two words means no. In a language that is not listed, the summary quotes the word."""

IDENTIFIERS = (
    re.compile(r"(?P<alias>\D+?) ?(?P<number>\d{1,18})"),
    re.compile(r"(?P<number>\d{1,18}) ?(?P<alias>\D+)"),
)
ENGLISH_DATE = re.compile(
    r"(Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day, +\d\d? "
    r"(January|February|March|April|May|June|July|August|September|October|November|December) "
    r"\d{4}, +\d\d?:\d\d( [AP]M)?",
    re.IGNORECASE,
)

WILL_SKIP = "of these marks, Moodle will skip {count}, because the worksheet says that the grade cannot be changed:"
UNLOCK = (
    "to prevent that, remove the lock or the override in Moodle's gradebook, or set the marking workflow back to a "
    "state that you may edit"
)
UNKNOWN_ANSWER = 'if "{answer}" under "{heading}" means no, Moodle will skip {count} of these marks:'
MAY_SKIP = (
    "of these marks, Moodle may skip {count}, because it may misread the date of the grade and then takes the row for "
    "outdated:"
)
ALLOW_UPDATING = (
    'to prevent that, download the worksheet in English, or select "Allow updating records that have been modified '
    'more recently in Moodle than in the spreadsheet" when you upload'
)
CHANGED_SINCE = (
    "Moodle skips any grade that was changed after you downloaded the worksheet, which the file cannot show. To "
    "overwrite such grades, allow updating more recent records when you upload"
)


class Identifier(NamedTuple):
    """``Participant 17``. The alias is translated, and the number is also in the names of the student's files."""

    alias: str
    number: str


def identifier_in(cell: str) -> Identifier | None:
    """The identifier in a cell, or None if it holds anything else."""
    for pattern in IDENTIFIERS:
        found = pattern.fullmatch(visible(cell))
        if found and letters(found["alias"]):
            return Identifier(found["alias"].strip(), str(int(found["number"])))
    return None


class Columns(NamedTuple):
    """The positions of the columns that matter for an upload."""

    identifier: int
    grade: int
    maximum: int  # or the steps of a scale
    modified: int  # the date of the grade
    changeable: int | None

    @property
    def has_workflow(self) -> bool:
        """Whether a workflow state may follow the maximum."""
        return self.changeable != self.maximum + 1


@dataclass(frozen=True)
class Table:
    """The headings, and the rows that have an identifier. All rows are at least as long as the headings."""

    headings: list[str]
    rows: list[list[str]]

    def cells(self, column: int) -> list[str]:
        """What the rows have in one column."""
        return [row[column].strip() for row in self.rows]

    def heading(self, column: int) -> str:
        """The heading of a column, as `letters` spells it."""
        return letters(self.headings[column])


@dataclass(frozen=True)
class Worksheet:
    """A grading worksheet whose columns have been found."""

    table: Table
    columns: Columns
    alias: str
    english_headings: list[str]
    """The headings, with those of the name, the email address and the group translated."""

    @classmethod
    def of(cls, headings: list[str], rows: list[list[str]]) -> Worksheet | None:
        """The worksheet with these headings and rows, or None if they are not surely those of a worksheet."""
        filled_rows = [row + [""] * (len(headings) - len(row)) for row in rows if any(map(str.strip, row))]
        if not filled_rows:
            return None
        first_row = filled_rows[0][: len(headings)]
        named = _columns_by_headings(headings)
        start = named.identifier if named else _first_column_with_text(first_row)
        first = identifier_in(first_row[start]) if start is not None else None
        if start is None or first is None:
            return None
        table = Table(headings, [row for row in filled_rows if _has_alias(row[start], first.alias)])
        if named:
            return cls(table, named, first.alias, headings)
        readings = list(_columns_by_cells(table, start))
        if len(readings) != 1:
            return None
        return cls(table, readings[0], first.alias, _english_headings(table, readings[0]))

    @property
    def maximum(self) -> float | None:
        """The full points of the assignment. None if it is graded on a scale, or if the rows disagree."""
        numbers = set(map(number_in, self.table.cells(self.columns.maximum)))
        return numbers.pop() if len(numbers) == 1 else None

    def identifier(self, row: list[str]) -> Identifier | None:
        """The identifier of a row. A row that the teacher has added has none."""
        column = self.columns.identifier
        if column < len(row) and _has_alias(row[column], self.alias):
            return identifier_in(row[column])
        return None

    def warnings(self, marked: list[tuple[str, list[str]]]) -> list[str]:
        """Which of these students' marks Moodle will or may skip, and what to do. Each comes as a name and a row."""
        locked: list[str] = []
        by_unknown_answer: dict[str, list[str]] = {}
        misdated: list[str] = []
        for name, row in marked:
            answer = "" if self.columns.changeable is None else visible(row[self.columns.changeable])
            if letters(answer) in NO:
                locked.append(name)
                continue
            if answer and letters(answer) not in YES:
                by_unknown_answer.setdefault(answer, []).append(name)
            if _may_be_misread(row[self.columns.modified]):
                misdated.append(name)

        lines = _listed(tr(WILL_SKIP, count=len(locked)), locked)
        for answer, names in by_unknown_answer.items():
            assert self.columns.changeable is not None
            heading = self.table.headings[self.columns.changeable]
            lines += _listed(tr(UNKNOWN_ANSWER, answer=answer, heading=heading, count=len(names)), names)
        if lines:
            lines.append(tr(UNLOCK))
        if misdated:
            lines += [*_listed(tr(MAY_SKIP, count=len(misdated)), misdated), tr(ALLOW_UPDATING)]
        if marked:
            lines.append(tr(CHANGED_SINCE))
        return lines


def _listed(sentence: str, names: list[str]) -> list[str]:
    return [sentence, *(f"- {name}" for name in names)] if names else []


def _may_be_misread(date: str) -> bool:
    """Moodle writes a date in the teacher's language, but reads it back with PHP's strtotime, which knows English.

    An unreadable date counts as older than any grade. A dash means that there was no grade to protect.
    """
    return bool(letters(date)) and not ENGLISH_DATE.fullmatch(visible(date))


def _has_alias(cell: str, alias: str) -> bool:
    found = identifier_in(cell)
    return found is not None and letters(found.alias) == letters(alias)


def _first_column_with_text(row: list[str]) -> int | None:
    """A spreadsheet may have put an empty column or row numbers before the identifier."""
    return next((column for column, cell in enumerate(row) if any(map(str.isalpha, cell))), None)


def _columns_by_headings(headings: list[str]) -> Columns | None:
    spelled = list(map(letters, headings))
    for *needed, changeable in (map(letters, language) for language in KNOWN_HEADINGS):
        if all(spelled.count(heading) == 1 for heading in needed):
            identifier, grade, maximum, modified = map(spelled.index, needed)
            optional = spelled.index(changeable) if changeable in spelled else None
            return Columns(identifier, grade, maximum, modified, optional)
    return None


def _columns_by_cells(table: Table, identifier: int) -> Iterator[Columns]:
    """Every way to read the table as a worksheet."""
    width = len(table.headings)
    for maximum in range(identifier + 2, width):
        grade = maximum - 1
        grade_word = _stem(table.heading(grade))
        if not grade_word or not _holds_maximum_or_scale(table.cells(maximum), table.cells(grade)):
            continue
        for changeable in range(maximum + 1, min(maximum + 3, width - 1)):  # the workflow state may come between them
            if not _holds_yes_or_no(table.cells(changeable)) or not _holds_dates(table.cells(changeable + 1)):
                continue
            modified = _date_of_the_grade(table, changeable + 1, grade_word)
            if modified is None:
                continue
            columns = Columns(identifier, grade, maximum, modified, changeable)
            if _is_surely_the_grade(table, columns):
                yield columns


def _is_surely_the_grade(table: Table, columns: Columns) -> bool:
    """An empty column before the maximum proves nothing: the teacher may have inserted it, or deleted the grades.

    In most languages the grade's heading recurs in others, as in "Maximum grade" and "Grade can be changed". A partly
    translated worksheet lacks that evidence, so there no other column may be able to pass for the grade's.
    """
    related = (columns.maximum, columns.changeable, columns.modified)
    later = [table.heading(column) for column in related if column is not None]

    def recurs(column: int) -> bool:
        word = _stem(table.heading(column))
        return bool(word) and any(word in heading for heading in later)

    if recurs(columns.grade):
        return True
    if columns.has_workflow or any(map(recurs, range(columns.identifier + 1, columns.grade))):
        return False  # with a workflow, the empty column may be the marker's
    # Without a workflow the grade follows the status or the group, whose cells are words. An inserted column would
    # follow the grades, and without the grades an empty deadline would follow another deadline.
    before = table.cells(columns.grade - 1)
    return all(any(map(str.isalpha, cell)) for cell in before) and not _holds_dates(before)


def _stem(word: str) -> str:
    """Many languages change a word's last letter. A shorter stem would also fit the word for a marker."""
    return word[:-1] if len(word) > 4 else word


def _holds_maximum_or_scale(cells: list[str], grades: list[str]) -> bool:
    if len(set(cells)) == 1 and "\n" in cells[0]:
        return True
    numbers = set(map(number_in, cells))
    return len(numbers) == 1 and all(numbers) and all(number_in(grade) is not None for grade in grades if grade)


def _holds_yes_or_no(cells: list[str]) -> bool:
    answers = set(map(letters, cells))
    return len(answers) <= 2 and all(answer.isalpha() for answer in answers)


def _holds_dates(cells: list[str]) -> bool:
    """Each cell has a dash or a date. In every language, a date has several numbers."""
    return any(cells) and all(not letters(cell) or len(re.findall(r"\d+", cell)) > 1 for cell in cells)


def _date_of_the_grade(table: Table, first_date: int, grade_word: str) -> int | None:
    """Which column has the date of the grade. Online text and comments may look like dates, so the headings decide."""
    dates = [column for column in range(first_date, len(table.headings)) if _holds_dates(table.cells(column))]
    naming_the_grade = [column for column in dates if grade_word in table.heading(column)]
    if len(naming_the_grade) == 1:
        return naming_the_grade[0]
    # "Last modified (submission)" and "Last modified (grade)" begin alike.
    alike = [column for column in dates if table.heading(column)[:2] == table.heading(first_date)[:2]]
    return alike[1] if len(alike) == 2 else None


def _english_headings(table: Table, columns: Columns) -> list[str]:
    headings = list(table.headings)
    about_the_student = range(columns.identifier + 1, columns.grade)
    has_names = len(about_the_student) > 1 and _holds_names(table, about_the_student[0])
    if has_names:
        headings[about_the_student[0]] = "Full name"
    after_the_status = about_the_student[2:] if has_names else about_the_student[1:]

    addresses = [column for column in about_the_student[1:-1] if any("@" in cell for cell in table.cells(column))]
    if has_names and addresses:
        headings[addresses[0]] = "Email address"

    groups = [column for column in after_the_status if table.heading(column) in GROUP]
    if groups:
        headings[groups[-1]] = "Group"
    elif after_the_status and not columns.has_workflow and table.heading(after_the_status[-1]) not in STATUS:
        # Only a marking workflow puts a marker between the group and the grade. If this column is a status or a
        # deadline instead of a group, no harm is done, because no submission is named after it.
        headings[after_the_status[-1]] = "Group"
    return headings


def _holds_names(table: Table, column: int) -> bool:
    """Blind marking leaves out the names, so that the status follows the identifier. Unlike names, statuses repeat."""
    if table.heading(column) in STATUS:
        return False
    beginnings = {cell.partition(" - ")[0] for cell in table.cells(column)}  # as in "Submitted - 2 hours late"
    return 2 * len(beginnings) > len(table.rows)
