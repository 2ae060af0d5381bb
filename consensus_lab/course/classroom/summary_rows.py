"""Tells rows such as "Total" or "Teacher: Dr. Ray" from a student in a class list. In doubt, a row is a student's."""

import re
from collections.abc import Container
from dataclasses import dataclass

from consensus_lab.course.classroom.cells import letters, words
from consensus_lab.course.classroom.headings import fields_of

LABELS = words(
    "Total, Totals, Grand total, Subtotal, Class total, Total students, Total number of students, Number of students, "
    "Total count, Average, Averages, Class average, Overall average, Avg, Median, Minimum, Maximum, Summary, "
    "Standard deviation, Gesamt, Gesamtergebnis, Gesamtsumme, Insgesamt, Summe, Anzahl, Durchschnitt, Mittelwert, "
    "Total général, Moyenne, Totale, Totales, Promedio, Totaal, Gemiddelde, Totalt, Итого, Всего, Среднее, "
    "合计, 总计, 小计, 共计, 总数, 总分, 汇总, 人数, 总人数, 合计人数, "
    "平均, 平均分, 平均值, 平均成绩, 最高分, 最低分, 共, 合計, 總計, 小計, 総計, 합계, 평균"
)
"""Words that label a summary row, in many languages. Nobody has such a name."""
RARE_NAMES = words("Sum, Mean, Count, Overall, Summa, Suma, Somme, Media")
"""Labels that are occasionally a person's name, so they need more evidence."""
COMMON_NAMES = words("Max, Min")
"""Labels that are often a person's name, so they need the most evidence."""
ALL_LABELS = LABELS | RARE_NAMES | COMMON_NAMES
QUANTITY = re.compile(r"\d[\d.,\s]*(人|名学生|名|students?)?", re.IGNORECASE)
"""A number with an optional word for students, such as "25 students"."""
CAPTION = re.compile(r"[^\d:：(（]{1,30}[:：]")
"""The beginning of a remark such as "Teacher: Dr. Ray". No name has a colon."""
CAPTION_WORDS = words(
    "Teacher, Instructor, Lecturer, Signature, Date, Note, Notes, Remarks, Dozent, Dozentin, Unterschrift, Enseignant, "
    "任课教师, 授课教师, 教师, 教师签名, 教师签字, 辅导员, 班主任, 制表人, 日期, 打印日期, 备注"
)
"""Words that begin a remark even without a colon."""


@dataclass(frozen=True)
class ListedRow:
    """A row of a class list, with the details that it gives if it is read as a student's row."""

    cells: list[str]
    name: str
    number: str  # the student's ID, or else the number that Moodle or Canvas has given
    other_details: tuple[str, ...]  # such as the email address

    def label(self, students_above: list[ListedRow], follows_a_summary: bool) -> str:
        """Return the label of this row, such as "Total", if it sums up the students above it. Otherwise return "".

        `follows_a_summary` says whether a summary row stands between the last student and this row.
        """
        label = self._first_possible_label()
        if not label:
            return ""
        label_word = _word_in(label)

        # The row is a student's if its name, ID or email has a word other than the label, or if its ID is plausible.
        for detail in (self.name, self.number, *self.other_details):
            if _word_in(detail) not in ("", label_word):
                return ""
        if self._has_an_id_like(students_above):
            return ""

        has_colon = ":" in label or "：" in label
        if label_word in LABELS or follows_a_summary or has_colon:
            return label
        # A word such as "Sum" could also be a name. It is a label only if this row alone has no ID and no email.
        others_have_details = bool(students_above) and all(row._has_details for row in students_above)
        if label_word in RARE_NAMES and others_have_details and not self._has_details:
            return label
        return ""

    @property
    def text(self) -> str:
        return " ".join(cell.strip() for cell in self.cells if cell.strip())

    def is_a_remark(self, typical: ListedRow) -> bool:
        """Whether this row is a remark such as "Teacher: Dr. Ray". `typical` is a student's row in the same list."""
        has_an_id = self.number.isalnum() and _has_digit(self.number)
        if has_an_id or any(self.other_details) or not letters(self.name):
            return False
        if _word_in(self.name) in ALL_LABELS or _word_in(self.number) in ALL_LABELS:
            return False  # `label` decides about these
        if CAPTION.match(self.name) or letters(self.number) in CAPTION_WORDS:
            return True
        if CAPTION.match(self.number) and not CAPTION.match(typical.number):
            return True

        # Any other remark is recognized only in a list whose students have both a name and an ID.
        if not _has_digit(typical.number) or typical.name == typical.number:
            return False
        if self.name == self.number:  # The row has no name, but perhaps "Exported by the registrar" in place of an ID.
            return not _has_digit(self.number) or len(self.number.split()) > 2
        has_a_year = bool(re.search(r"\d{4}", self.name)) and not _has_digit(typical.name)
        begins_with_caption = bool(CAPTION.match(self.cells[0])) and not CAPTION.match(typical.cells[0])
        return not self.number and (has_a_year or begins_with_caption)

    @property
    def is_second_heading(self) -> bool:
        """Whether this row has only more headings, as in a list in two languages."""
        return "name" in fields_of(self.name) and (not self.number or bool(fields_of(self.number)))

    def _first_possible_label(self) -> str:
        """Return the first cell with a word such as "Total" or "Max", or "" if there is none."""
        for cell in (self.name, *self.cells):
            if _word_in(cell) in ALL_LABELS:
                return cell.strip()
        return ""

    @property
    def _has_details(self) -> bool:
        return bool(self.number) or any(self.other_details)

    def _has_an_id_like(self, students_above: list[ListedRow]) -> bool:
        """Whether this row's number looks like a student's ID, and not like the count or the sum of the IDs above."""
        if not self.number.isdecimal():
            return False
        ids_above = [row.number for row in students_above if row.number.isdecimal()]
        if ids_above and len(self.number) < min(len(other_id) for other_id in ids_above):
            return False  # it is too short for an ID

        # These are floats, because `int` refuses a number with thousands of digits.
        value = float(self.number)
        values_above = [float(other_id) for other_id in ids_above]
        is_next_id = bool(values_above) and value == max(values_above) + 1
        is_count_or_sum = value in (len(students_above), sum(values_above))
        # If students are numbered 1, 2, 3, the next ID may happen to equal a count or a sum. It is still an ID then.
        return is_next_id or not is_count_or_sum


def is_remark(text: str) -> bool:
    """Whether a line or a cell is a remark or a summary, judging by its text alone."""
    return bool(CAPTION.match(text)) or _word_in(text) in LABELS


def remark_rows(rows: list[ListedRow]) -> dict[int, str]:
    """Find the remarks, which may stand anywhere in a list. Return their texts by their positions."""
    remarks = {}
    if len(rows) > 1 and rows[0].is_second_heading:
        remarks[0] = rows[0].text
    likely_students = [row for row in rows[len(remarks) :] if letters(row.name) and not is_remark(row.name)]
    if not likely_students:
        return remarks
    typical = likely_students[0]
    for position, row in enumerate(rows):
        if row is not typical and row.is_a_remark(typical):
            remarks[position] = row.text
    return remarks


def summary_rows(rows: list[ListedRow], skipped: Container[int]) -> dict[int, str]:
    """Find the rows such as "Total" that come after the last student. Return their labels by their positions.

    The rows at the `skipped` positions are already known not to be students.
    """
    students: list[ListedRow] = []
    labels: dict[int, str] = {}
    for position, row in enumerate(rows):
        if position in skipped:
            continue
        label = row.label(students, follows_a_summary=bool(labels))
        if label:
            labels[position] = label
        elif letters(row.name):
            students.append(row)
            labels.clear()  # a row that is followed by a student is no summary after all
    return labels


def _has_digit(text: str) -> bool:
    return any(character.isdecimal() for character in text)


def _word_in(text: str) -> str:
    """Reduce a cell to its letters without any quantity: "Total: 25 students" becomes "total"."""
    return letters(QUANTITY.sub("", text))
