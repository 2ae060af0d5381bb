"""Recognizes Moodle's grading worksheet in any language, and predicts which rows its upload will skip.

Moodle translates the headings, but always writes the columns in this order. Those in brackets are optional:

    identifier, [full name, [email address and other identity fields]], status, [three deadlines], [group], [markers],
    grade, maximum grade or scale, [workflow state], grade can be changed,
    [date of the submission, [online text]], date of the grade, [feedback comments], [outcomes]

So we find the columns by what their cells hold. The anchor is the maximum grade, which is the same in every row and is
followed by a yes or no and by dates. If the cells allow two readings, the file is not taken for a worksheet.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from consensus_lab.course.classroom.cells import letters, number_in, visible, words
from consensus_lab.course.classroom.headings import fields_in
from consensus_lab.language.sentences import tr

KNOWN_HEADINGS = (
    ("Identifier", "Grade", "Maximum grade", "Last modified (grade)", "Grade can be changed"),
    ("ID", "Bewertung", "Bestwertung", "Zuletzt geändert (Bewertung)", "Bewertung kann geändert werden"),
    ("标识符", "成绩", "最高分", "上次修改（评分）", "允许更改成绩"),
    ("识别码", "成绩", "最高成绩", "最后修改（教师）", "允许更改成绩"),  # before Moodle 3.8
)
"""The headings in a few languages, in the order of `Columns`. With these, a worksheet is recognized even if the teacher
has deleted or moved columns."""
# An incomplete language pack leaves some headings in English, so each known heading also counts on its own.
GRADE_HEADINGS = frozenset(letters(headings[1]) for headings in KNOWN_HEADINGS)
GRADE_DATE_HEADINGS = frozenset(letters(headings[3]) for headings in KNOWN_HEADINGS)

# Moodle's words for "Status", "Group", "Yes" and "No" in many languages.
STATUS = words(
    "Status, Statut, Stato, Estado, Estat, Egoera, Būsena, Durum, Κατάσταση, Статус, "
    "الحالة, حالت, ステータス, 상태, 状态, 狀態"
)
GROUP = words(
    "Group, Groupe, Groep, Gruppe, Gruppo, Grupo, Grupp, Grup, Grupė, Taldea, Ομάδα, Группы, Група, المجموعة, گروپ, "
    "グループ, 그룹, 모둠, 小组, 群组, 群組"
)
# The cells alone do not show which of two words means no. So for a word that is in neither list, a warning quotes it.
YES = words(
    "Yes, Ja, Oui, Sí, Sim, Bai, Da, Tak, Ano, Taip, Igen, Kyllä, Evet, Ya, Có, Ναι, Да, Так, "
    "نعم, ہاں, بله, כן, 是, 是的, 예"
)
NO = words(
    "No, Non, Não, Nein, Nee, Nej, Nei, Ne, Nie, Nu, Nem, Ez, Ei, Hayır, Tidak, Không, Όχι, Нет, Ні, Не, "
    "لا, نہیں, خیر, לא, 否, 아니오"
)

IDENTIFIERS = (
    re.compile(r"(?P<alias>\D+?) ?(?P<number>\d{1,18})"),
    re.compile(r"(?P<number>\d{1,18}) ?(?P<alias>\D+)"),
)
"""The two forms of an identifier such as "Participant 17". Some languages put the number first."""
ENGLISH_DATE = re.compile(
    r"(Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day, +\d\d? "
    r"(January|February|March|April|May|June|July|August|September|October|November|December) "
    r"\d{4}, +\d\d?:\d\d( [AP]M)?",
    re.IGNORECASE,
)
YEAR_OR_TIME = re.compile(r"\d{4}|\d:\d\d")
"""Tells a date from a duration, in any language."""

WILL_SKIP = "Moodle will skip {count} of these grades, because the worksheet says that they cannot be changed:"
UNLOCK = (
    "to prevent that, remove the lock or the override in Moodle's gradebook, or set the marking workflow back to a "
    "state that you may edit"
)
UNKNOWN_ANSWER = 'if "{answer}" under "{heading}" means no, Moodle will skip {count} of these grades:'
MAY_SKIP = (
    "Moodle may skip {count} of these grades, because it may misread the grading date and treat the row as outdated:"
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
    """The two parts of a cell such as ``Participant 17``, by which Moodle identifies a student."""

    alias: str  # the word "Participant" in the teacher's language
    number: str  # also appears in the names of the student's files


def identifier_in(cell: str) -> Identifier | None:
    """Return the identifier in a cell, or None if the cell holds anything else."""
    for pattern in IDENTIFIERS:
        match = pattern.fullmatch(visible(cell))
        if match and letters(match["alias"]):
            ascii_digits = str(int(match["number"]))  # the digits may be those of another script, such as Arabic
            return Identifier(match["alias"].strip(), ascii_digits)
    return None


class Participant(NamedTuple):
    """A student's name, with the student's row in the worksheet."""

    name: str
    row: list[str]


class Columns(NamedTuple):
    """The positions of the columns that matter for an upload."""

    identifier: int
    grade: int
    maximum: int  # the maximum grade, or the steps of a scale
    modified: int  # the date of the grade
    changeable: int | None  # "Grade can be changed", unless the teacher has deleted that column

    @property
    def has_workflow(self) -> bool:
        """Whether the assignment may have a marking workflow, whose state is a column after the maximum."""
        return self.changeable != self.maximum + 1


@dataclass(frozen=True)
class Table:
    """The headings, and the rows that have an identifier. All rows are at least as long as the headings."""

    headings: list[str]
    rows: list[list[str]]

    def cells(self, column: int) -> list[str]:
        """Return the cells of one column, from top to bottom."""
        return [row[column].strip() for row in self.rows]

    def heading(self, column: int) -> str:
        """Return the heading of a column, reduced to its lowercase letters and digits."""
        return letters(self.headings[column])


@dataclass(frozen=True)
class Worksheet:
    """A grading worksheet whose columns have been found."""

    table: Table
    columns: Columns
    alias: str  # "Participant" in the teacher's language, as in the identifier "Participant 17"
    english_headings: list[str]  # the headings, with those of the name, the email address and the group translated

    @classmethod
    def of(cls, headings: list[str], rows: list[list[str]]) -> Worksheet | None:
        """Recognize a table as Moodle's grading worksheet, and find its columns. None unless that is certain."""
        filled_rows = []
        for row in rows:
            if any(cell.strip() for cell in row):
                padding = [""] * (len(headings) - len(row))
                filled_rows.append(row + padding)
        if not filled_rows:
            return None

        # The first row must have an identifier such as "Participant 17". Later rows without one are the teacher's own.
        first_row = filled_rows[0][: len(headings)]
        known_columns = _columns_by_headings(headings)
        identifier_column = known_columns.identifier if known_columns else _first_column_with_text(first_row)
        if identifier_column is None:
            return None
        first_identifier = identifier_in(first_row[identifier_column])
        if first_identifier is None:
            return None
        alias = first_identifier.alias  # "Participant", in the teacher's language
        table = Table(headings, [row for row in filled_rows if _has_alias(row[identifier_column], alias)])

        if known_columns:
            has_name_heading = fields_in(headings) & {"name", "first", "last"}
            english_headings = headings if has_name_heading else _english_headings(table, known_columns)
            return cls(table, known_columns, alias, english_headings)
        # The headings are in an unknown language or in several, so the columns must be found by their contents.
        possible_layouts = list(_columns_by_cells(table, identifier_column))
        if len(possible_layouts) != 1:
            return None
        columns = possible_layouts[0]
        return cls(table, columns, alias, _english_headings(table, columns))

    @property
    def maximum(self) -> float | None:
        """The full points of the assignment. None if it is graded on a scale, or if the rows disagree."""
        numbers = {number_in(cell) for cell in self.table.cells(self.columns.maximum)}
        return numbers.pop() if len(numbers) == 1 else None

    def identifier(self, row: list[str]) -> Identifier | None:
        """Return the identifier of a row. A row that the teacher has added has none."""
        column = self.columns.identifier
        if column < len(row) and _has_alias(row[column], self.alias):
            return identifier_in(row[column])
        return None

    def is_late(self, row: list[str]) -> bool:
        """Whether the status in a row says that the work was handed in late.

        Moodle adds remarks to a status, as in "Submitted for grading - 2 days 3 hours late - Graded", or in Chinese
        "已提交请评分 - 迟2 天 3 小时". Their words vary by language and version, but only a remark on lateness has a
        duration. That on an extension has a date, and the others have no number.
        """
        _, *remarks = self._status_and_remarks(row)
        return any(re.search(r"\d", remark) and not YEAR_OR_TIME.search(remark) for remark in remarks)

    def draft_status(self, row: list[str]) -> str:
        """Return the status in a row if it says that the work is a draft, and otherwise "".

        Moodle's download includes drafts. Their status is "Draft (not submitted)", or in Chinese "草稿（未提交）". The
        translations keep the parentheses, which no other status has.
        """
        status, *_ = self._status_and_remarks(row)
        return visible(status) if re.search("[(（]", status) else ""

    def _status_and_remarks(self, row: list[str]) -> list[str]:
        for heading, cell in zip(self.table.headings, row, strict=False):
            if letters(heading) in STATUS:
                return cell.split(" - ")
        return [""]

    def warnings(self, marked: list[Participant]) -> list[str]:
        """Say which of these students' marks Moodle will or may skip in an upload, and how to prevent that."""
        locked: list[str] = []  # students who have a no under "Grade can be changed"
        by_unknown_answer: dict[str, list[str]] = {}  # students for whom that column has a word that we do not know
        misdated: list[str] = []  # students whose grade has a date that Moodle may not understand
        for name, row in marked:
            can_be_changed = "" if self.columns.changeable is None else visible(row[self.columns.changeable])
            if letters(can_be_changed) in NO:
                locked.append(name)
                continue
            if can_be_changed and letters(can_be_changed) not in YES:
                by_unknown_answer.setdefault(can_be_changed, []).append(name)
            if _may_be_misread(row[self.columns.modified]):
                misdated.append(name)

        lines = _bullet_list(tr(WILL_SKIP, count=len(locked)), locked)
        for answer, names in by_unknown_answer.items():
            assert self.columns.changeable is not None
            heading = self.table.headings[self.columns.changeable]
            lines += _bullet_list(tr(UNKNOWN_ANSWER, answer=answer, heading=heading, count=len(names)), names)
        if lines:
            lines.append(tr(UNLOCK))
        if misdated:
            lines += _bullet_list(tr(MAY_SKIP, count=len(misdated)), misdated)
            lines.append(tr(ALLOW_UPDATING))
        if marked:
            lines.append(tr(CHANGED_SINCE))
        return lines


def _bullet_list(introduction: str, names: list[str]) -> list[str]:
    """Return the lines of a list of names under its introduction. Without names there are no lines at all."""
    if not names:
        return []
    return [introduction, *(f"- {name}" for name in names)]


def _may_be_misread(date: str) -> bool:
    """Whether Moodle may fail to read this date of a grade, and so take the row for outdated.

    Moodle writes a date in the teacher's language, but reads it back with PHP's strtotime, which knows only English. An
    unreadable date counts as older than any grade. A dash means that there was no grade to protect.
    """
    return bool(letters(date)) and not ENGLISH_DATE.fullmatch(visible(date))


def _has_alias(cell: str, alias: str) -> bool:
    """Whether a cell holds an identifier with this word, as "Participant 17" does for the alias "Participant"."""
    identifier = identifier_in(cell)
    return identifier is not None and letters(identifier.alias) == letters(alias)


def _has_letter(cell: str) -> bool:
    return any(character.isalpha() for character in cell)


def _first_column_with_text(row: list[str]) -> int | None:
    """Find the first cell with a letter. A spreadsheet may put empty cells or row numbers before the identifier."""
    for column, cell in enumerate(row):
        if _has_letter(cell):
            return column
    return None


# -- finding the columns -----------------------------------------------------------------------------------------------


def _columns_by_headings(headings: list[str]) -> Columns | None:
    """Find the columns by their headings, if the worksheet is in one of the languages of KNOWN_HEADINGS."""
    actual = [letters(heading) for heading in headings]
    for headings_of_language in KNOWN_HEADINGS:
        # The last heading is "Grade can be changed", a column that the teacher may have deleted.
        *required, optional = [letters(heading) for heading in headings_of_language]
        if all(actual.count(heading) == 1 for heading in required):
            identifier, grade, maximum, modified = [actual.index(heading) for heading in required]
            changeable = actual.index(optional) if optional in actual else None
            return Columns(identifier, grade, maximum, modified, changeable)
    return None


def _columns_by_cells(table: Table, identifier: int) -> Iterator[Columns]:
    """Yield every way to read the table as a worksheet, judging by what its cells hold.

    We look for these adjacent columns: grade, maximum, perhaps a workflow state, a yes or no, and a date.
    """
    last_column = len(table.headings) - 1
    for grade in range(identifier + 1, last_column):
        maximum = grade + 1
        grade_word = _stem(table.heading(grade))  # the beginning of "Grade", in the worksheet's language
        if not grade_word or not _holds_maximum_or_scale(table.cells(maximum), table.cells(grade)):
            continue
        # The column "Grade can be changed" follows the maximum, either directly or after a workflow state.
        for changeable in (maximum + 1, maximum + 2):
            first_date = changeable + 1
            if first_date > last_column:
                break
            if not _holds_yes_or_no(table.cells(changeable)) or not _holds_dates(table.cells(first_date)):
                continue
            modified = _date_of_the_grade(table, first_date, grade_word)
            if modified is None:
                continue
            columns = Columns(identifier, grade, maximum, modified, changeable)
            if _is_surely_the_grade(table, columns):
                yield columns


def _is_surely_the_grade(table: Table, columns: Columns) -> bool:
    """Whether the column before the maximum really takes the grades. The teacher may have inserted or deleted columns.

    In most languages the word for "Grade" also occurs in other headings, as in "Maximum grade" and "Grade can be
    changed". In a partly translated worksheet it may not. The column is then accepted only if no other column could be
    the one for grades.
    """
    related_columns = (columns.maximum, columns.changeable, columns.modified)
    related_headings = [table.heading(column) for column in related_columns if column is not None]

    def heading_recurs(column: int) -> bool:
        word = _stem(table.heading(column))
        return bool(word) and any(word in heading for heading in related_headings)

    if heading_recurs(columns.grade) or table.heading(columns.grade) in GRADE_HEADINGS:
        return True
    if table.heading(columns.grade - 1) == "marker":
        return True
    if columns.has_workflow and not any(table.cells(columns.grade)):
        return False  # a marking workflow adds a column for the marker's name, which this might be
    earlier_columns = range(columns.identifier + 1, columns.grade)
    if any(heading_recurs(column) for column in earlier_columns):
        return False
    # The last evidence is the column to the left. Before the real grades, that is the status or the group, which hold
    # words, or the last of three deadlines. If our column was inserted by the teacher, its neighbor holds grades. If
    # the grades were deleted and our column is an empty deadline, fewer than three deadlines come before it.
    neighbors = earlier_columns[-3:]
    has_some_date = any(_holds_dates(table.cells(column)) for column in neighbors)
    if has_some_date and len(neighbors) == 3 and all(_may_be_deadline(table, column) for column in neighbors):
        return True
    cells_before = table.cells(columns.grade - 1)
    if columns.has_workflow and any(cells_before):
        cells_before = [cell for cell in cells_before if cell]  # some students may have no marker yet
    return all(_has_letter(cell) for cell in cells_before) and not _holds_dates(cells_before)


def _may_be_deadline(table: Table, column: int) -> bool:
    """Whether a column holds dates. A deadline that the assignment doesn't have is an empty column or a dash."""
    return _holds_dates([*table.cells(column), "-"])


def _stem(word: str) -> str:
    """Drop the last letter of a long word, because many languages change it with the word's grammatical role.

    No more is dropped, because the stem of the word for "grade" could then also match the word for "marker".
    """
    return word[:-1] if len(word) > 4 else word


def _holds_maximum_or_scale(cells: list[str], grades: list[str]) -> bool:
    """Whether all cells hold the same scale, or the same number other than 0 while all given grades are numbers."""
    is_scale = len(set(cells)) == 1 and "\n" in cells[0]  # a scale has one step on each line
    if is_scale:
        return True
    numbers = {number_in(cell) for cell in cells}
    has_one_maximum = len(numbers) == 1 and bool(numbers.pop())  # neither 0 nor None, which stands for no number
    return has_one_maximum and all(number_in(grade) is not None for grade in grades if grade)


def _holds_yes_or_no(cells: list[str]) -> bool:
    """Whether each cell holds a word, and there are at most two different ones."""
    answers = {letters(cell) for cell in cells}
    return len(answers) <= 2 and all(answer.isalpha() for answer in answers)


def _holds_dates(cells: list[str]) -> bool:
    """Whether each cell holds a date or a placeholder such as a dash. In every language, a date has several numbers."""
    for cell in cells:
        is_placeholder = not letters(cell)
        if not is_placeholder and len(re.findall(r"\d+", cell)) < 2:
            return False
    return any(cells)  # a column that is entirely empty does not count


def _date_of_the_grade(table: Table, first_date: int, grade_word: str) -> int | None:
    """Find the column "Last modified (grade)", at or after the column `first_date`. None if it is not clear.

    Online text and comments may look like dates, too, so the headings decide. `grade_word` is the stem of "Grade" in
    the worksheet's language.
    """
    date_columns = [column for column in range(first_date, len(table.headings)) if _holds_dates(table.cells(column))]
    for column in date_columns:
        if table.heading(column) in GRADE_DATE_HEADINGS:
            return column
    naming_the_grade = [column for column in date_columns if grade_word in table.heading(column)]
    if len(naming_the_grade) == 1:
        return naming_the_grade[0]
    # "Last modified (submission)" and "Last modified (grade)" begin alike, and the date of the grade is the second.
    beginning = table.heading(first_date)[:2]
    beginning_alike = [column for column in date_columns if table.heading(column)[:2] == beginning]
    if len(beginning_alike) == 2:
        return beginning_alike[1]
    # If only one of the two is translated, they still have parentheses, which at most one translation has dropped.
    with_parentheses = [column for column in date_columns if re.search("[(（]", table.headings[column])]
    if len(with_parentheses) == 2:
        return with_parentheses[1]
    return date_columns[1] if with_parentheses and len(date_columns) == 2 else None


def _english_headings(table: Table, columns: Columns) -> list[str]:
    """Find the columns with the name, the email address and the group, and give them their English headings.

    They lie between the identifier and the grade, in the order: [name, [email and other fields]], status, [group].
    """
    headings = list(table.headings)
    student_columns = range(columns.identifier + 1, columns.grade)
    has_names = len(student_columns) > 1 and _holds_names(table, student_columns[0])
    if has_names:
        headings[student_columns[0]] = "Full name"
        for column in student_columns[1:-1]:
            if any("@" in cell for cell in table.cells(column)):
                headings[column] = "Email address"
                break

    # The group cannot come before the name and the status.
    group_candidates = student_columns[2:] if has_names else student_columns[1:]
    known_group_columns = [column for column in group_candidates if table.heading(column) in GROUP]
    if known_group_columns:
        headings[known_group_columns[-1]] = "Group"
    elif group_candidates and not columns.has_workflow and table.heading(group_candidates[-1]) not in STATUS:
        # Without a marking workflow, a column of groups comes directly before the grades, so we guess that this is one.
        # A wrong guess does no harm, because no submission is named like a status or a deadline.
        headings[group_candidates[-1]] = "Group"
    return headings


def _holds_names(table: Table, column: int) -> bool:
    """Whether the column after the identifier holds names. In blind marking it holds the status instead."""
    if table.heading(column) in STATUS:
        return False
    # Most names are different, whereas a status repeats, at least up to the dash in "Submitted - 2 hours late".
    distinct_values = {cell.partition(" - ")[0] for cell in table.cells(column)}
    return 2 * len(distinct_values) > len(table.rows)
